//! Owns the copies of journals that runs keep on the hosts: adding to one, and reading them. The
//! scripts are constants, and the journal itself is sent on standard input. Does not interpret the
//! journal's lines.

use crate::shell::argv::{Argv, script};
use rmqtop_model::RunId;
use rmqtop_scripts::change::JOURNAL_APPEND;
use rmqtop_scripts::read::JOURNALS;

/// The exit code if the copy has diverged: another machine has resumed the run.
pub const GOES_ON_OTHERWISE: i32 = 65;
/// The exit code if the copy ends before the offset where the part begins.
pub const TOO_SHORT: i32 = 66;

/// A part of a journal, for the copy on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalPart {
    /// The run that the journal belongs to.
    pub run: RunId,
    /// Where the part begins, in bytes.
    pub from: u64,
    /// Whether this part starts or resumes the run. If so, a copy that has diverged is set aside.
    pub opens: bool,
    /// The lines.
    pub text: String,
}

impl JournalPart {
    /// The command, which reads the lines from standard input.
    pub fn argv(&self) -> Argv {
        let place = if self.opens { "opens" } else { "continues" };
        script(
            JOURNAL_APPEND,
            [&plain(&self.run), &self.from.to_string(), place],
        )
    }
}

pub(crate) fn print(of: Option<&RunId>) -> Argv {
    script(JOURNALS, [&of.map_or_default(plain)])
}

/// Sanitises the run id for use as a file name.
fn plain(run: &RunId) -> String {
    let is_plain = |c: &char| c.is_ascii_alphanumeric() || *c == '-';
    run.0.chars().filter(is_plain).collect()
}

#[cfg(test)]
mod tests {
    use super::{GOES_ON_OTHERWISE, JournalPart, TOO_SHORT};
    use rmqtop_model::RunId;
    use rmqtop_scripts::change::JOURNAL_APPEND;
    use rmqtop_scripts::read::JOURNALS;
    use std::fs;
    use std::io::Write;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;
    use std::process::{Command, Stdio};

    const RUN: &str = "20261122-140231-7f3a";

    /// Runs a script as on a host whose `/var/lib` is in `root`; returns its exit code and output.
    fn on_host(root: &Path, script: &str, words: &[String], input: &str) -> (i32, String) {
        let root = root.to_str().unwrap();
        let script = script
            .replace("/var/lib", root)
            .replace("/run/rmqtop", &format!("{root}/lock"));
        let mut child = Command::new("sh")
            .args(["-c", &script, "rmqtop"])
            .args(words)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stdin = child.stdin.take().unwrap();
        stdin.write_all(input.as_bytes()).unwrap();
        drop(stdin);
        let output = child.wait_with_output().unwrap();
        let said = String::from_utf8(output.stdout).unwrap();
        (output.status.code().unwrap(), said)
    }

    fn add(root: &Path, from: u64, opens: bool, text: &str) -> i32 {
        let part = JournalPart {
            run: RunId(RUN.to_owned()),
            from,
            opens,
            text: text.to_owned(),
        };
        on_host(root, JOURNAL_APPEND, &part.argv().args[3..], text).0
    }

    #[test]
    fn a_copy_grows_and_is_only_readable_by_its_owner() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        assert_eq!(add(root, 0, true, "a\nb\n"), 0);
        assert_eq!(add(root, 4, false, "c\n"), 0);
        // The answer was lost, and the same part is sent again with the next one.
        assert_eq!(add(root, 4, false, "c\nd\n"), 0);
        assert_eq!(add(root, 4, false, "c\n"), 0);
        let runs = root.join("rmqtop/runs");
        let copy = runs.join(format!("{RUN}.jsonl"));
        assert_eq!(fs::read_to_string(&copy).unwrap(), "a\nb\nc\nd\n");
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(&copy), mode(&runs)), (0o600, 0o700));
        assert_eq!(mode(&root.join("rmqtop")), 0o700);
        assert_eq!(add(root, 9, false, "e\n"), TOO_SHORT);
    }

    #[test]
    fn the_first_machine_learns_that_another_resumed_the_run() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        assert_eq!(add(root, 0, true, "a\n"), 0);
        assert_eq!(add(root, 0, true, "a\nresumed\n"), 0);
        assert_eq!(add(root, 2, false, "b\n"), GOES_ON_OTHERWISE);
        // The next process to resume holds the lock and continues from the authoritative journal.
        assert_eq!(add(root, 0, true, "a\nb\n"), 0);
        let runs = root.join("rmqtop/runs");
        let read = |name: &str| fs::read_to_string(runs.join(format!("{RUN}{name}.jsonl")));
        assert_eq!(read("").unwrap(), "a\nb\n");
        assert_eq!(read(".other").unwrap(), "a\nresumed\n");
    }

    #[test]
    fn the_last_fifty_are_kept_and_printed() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        let nothing = on_host(root, JOURNALS, &[], "");
        assert_eq!(nothing, (0, "end\n".to_owned()));
        let runs = root.join("rmqtop/runs");
        fs::create_dir_all(&runs).unwrap();
        for old in 0..60 {
            fs::write(runs.join(format!("old-{old}.jsonl")), "x\n").unwrap();
        }
        assert_eq!(add(root, 0, true, "a\ntor"), 0);
        assert_eq!(fs::read_dir(&runs).unwrap().count(), 51, "50 and the lock");
        let one = on_host(root, JOURNALS, &[RUN.to_owned()], "").1;
        assert_eq!(one, format!("journal {RUN}\na\ntor\nend\n"));
        let all = on_host(root, JOURNALS, &[], "").1;
        assert_eq!(all.matches("journal ").count(), 50);
    }
}
