//! The formats that earlier releases wrote or accepted, kept in `tests/fixtures/released`. A test fails
//! when one of them breaks; a new field, key or flag is no break.

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a test names the variants it is about"
)]

mod advice;
mod journals;
mod outputs;
mod procedures;
mod settings;

use rmqtop_executor::{StateDir, journal};
use rmqtop_model::{QueueType, RunId};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::transcript;
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::TempDir;

/// The commits whose formats are kept, each with a folder of that name.
const RELEASES: [&str; 8] = [
    "8600a5a", "fe559819", "c682250d", "a603a899", "d07d64a6", "bd39ff80", "ffeda0ae", "62626a59",
];

fn fixture(path: &str) -> PathBuf {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released");
    fixtures.join(path)
}

fn text_of(path: &str) -> String {
    fs::read_to_string(fixture(path)).unwrap()
}

/// The name and text of each file in a folder of fixtures.
fn files_in(folder: &str) -> Vec<(String, String)> {
    let entries = fs::read_dir(fixture(folder)).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let paths = names.map(|name| format!("{folder}/{name}"));
    let mut files: Vec<_> = paths.map(|path| (path.clone(), text_of(&path))).collect();
    assert!(!files.is_empty(), "{folder}");
    files.sort();
    files
}

/// The events of a journal, as they were written.
fn written(journal: &str) -> Vec<Value> {
    let event = |line| serde_json::from_str::<Value>(line).unwrap()["event"].take();
    journal.lines().map(event).collect()
}

/// The cluster on which the rolling restarts of the fixtures were planned.
fn cluster() -> Cluster {
    let mut cluster = Cluster::healthy()
        .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
        .with_queue("invoices", QueueType::Quorum, &[1, 2, 0])
        .with_queue("events", QueueType::Quorum, &[2, 0, 1]);
    "4.3.6".clone_into(&mut cluster.version);
    cluster.khepri = Some(true);
    cluster
}

/// An operator's folder, for both state and configuration.
struct Home {
    folder: TempDir,
    state: StateDir,
}

impl Home {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let state = StateDir::at(&folder.path().join("rmqtop")).unwrap();
        Self { folder, state }
    }

    /// A folder with every journal of a release.
    fn of(release: &str) -> Self {
        let home = Self::new();
        for (_, journal) in files_in(&format!("{release}/journals")) {
            home.keep(&journal);
        }
        home
    }

    /// Stores a journal under the id of its run.
    fn keep(&self, journal: &str) -> RunId {
        let run = RunId::parse(written(journal)[0]["run"].as_str().unwrap()).unwrap();
        fs::write(journal::path_of(&self.state, &run), journal).unwrap();
        run
    }

    fn configure(&self, text: &str) {
        fs::write(self.folder.path().join("rmqtop/config.toml"), text).unwrap();
    }

    fn rmqtop(&self, args: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_rmqtop"));
        command
            .args(args.split(' '))
            .env("XDG_STATE_HOME", self.folder.path())
            .env("XDG_CONFIG_HOME", self.folder.path())
            .env("RMQTOP_PASSWORD", "secret")
            .stdin(Stdio::null());
        command
    }

    /// The output of a command that must succeed.
    fn prints(&self, args: &str) -> String {
        let output = self.rmqtop(args).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "rmqtop {args}: {said}");
        String::from_utf8(output.stdout).unwrap()
    }
}

#[rstest::rstest]
fn transcript_of_journals(#[values(0, 1, 2, 3, 4, 5, 6, 7)] place: usize) {
    let release = RELEASES[place];
    let mut text = String::new();
    for (_, journal) in files_in(&format!("{release}/journals")) {
        let home = Home::new();
        let line = format!("runs {}", home.keep(&journal));
        let mut command = home.rmqtop(&line);
        let shown = transcript::of_command(&line, command.env("TZ", "UTC"));
        text += &shown.replace(home.folder.path().to_str().unwrap(), "~");
    }
    transcript::compare(&format!("journals-{release}"), &text);
}
