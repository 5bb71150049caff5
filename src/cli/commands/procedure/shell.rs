//! Runs a program for a step: without a terminal or input, within its time, and with its output bounded.

use super::{Site, processes};
use crate::args::select;
use rmqtop_connections::{SecretSource, system};
use rmqtop_model::Masker;
use rmqtop_model::procedure::variable;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::some;
use rmqtop_runbooks::{ProcedureOutcome, ProcedureSource};
use rmqtop_sources::discover::entry::PASSWORD_ENV;
use secrecy::ExposeSecret;
use std::collections::VecDeque;
use std::ffi::OsStr;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::Receiver;
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

/// How much of the output is kept: the last lines, and the start of each in bytes.
const KEPT_LINES: usize = 100;
const KEPT_BYTES: usize = 500;
/// A line is masked before it is cut: half a URL would not be recognised.
const MASKED_BYTES: usize = 16 << 10;
/// Between two reads, so that a flood cannot occupy the console.
const PACE: Duration = Duration::from_millis(20);

/// In a session of its own, a program gets no `ctrl-c`, and cannot prompt on the terminal.
fn detached(program: impl AsRef<OsStr>) -> Command {
    let mut tools = ["/usr/bin/setsid", "/bin/setsid"].into_iter();
    if let Some(setsid) = tools.find(|tool| Path::new(tool).exists()) {
        let mut command = Command::new(setsid);
        command.arg(program);
        return command;
    }
    let mut command = Command::new(program);
    command.process_group(0);
    command
}

/// A team's command. It gets the values, and none of rmqtop's secrets.
pub(super) fn script(source: &ProcedureSource, script: &str) -> Command {
    let mut command = detached("sh");
    command.args(["-ec", script]).current_dir(&source.directory);
    for (name, _) in std::env::vars_os() {
        if system::is_secret_variable(&name) || name.to_string_lossy().starts_with("ARG_") {
            command.env_remove(name);
        }
    }
    command.envs(
        source
            .values
            .iter()
            .map(|(name, value)| (variable(name), value)),
    );
    command.envs(source.file.parent().map(|folder| ("PROCEDURE_DIR", folder)));
    command
}

/// rmqtop itself, read-only, on the same cluster and with the passwords that were typed.
pub(super) fn reading(site: &Site, words: &[String]) -> anyhow::Result<Command> {
    let mut command = detached(std::env::current_exe()?);
    let (common, mut cluster) = (&site.options.common, site.engine.cluster.clone());
    command.arg("--read-only");
    if let Some(mut url) = site.options.url()? {
        url.user = Some(cluster.management.username.clone());
        command.args(["--url", &url.to_string()]);
    } else if select::is_configured(common) {
        command.args(["--cluster", &cluster.name]);
        command.args(
            common
                .config
                .iter()
                .flat_map(|file| [OsStr::new("--config"), file.as_os_str()]),
        );
        let mut declared = site.options.cluster()?;
        for ((_, declared), (_, used)) in declared.logins_mut().zip(cluster.logins_mut()) {
            if let Some(name) = declared.unset_variable()
                && let Ok(password) = used.read()
            {
                command.env(name, password.expose_secret());
            }
        }
    }
    if let typed @ SecretSource::Typed(_) = &cluster.management.password {
        command.env(PASSWORD_ENV, typed.read()?.expose_secret());
    }
    command.args(words);
    Ok(command)
}

#[derive(Debug, Default)]
struct Tail {
    lines: VecDeque<String>,
    dropped: usize,
    unfinished: Vec<u8>,
    masker: Masker,
}

impl Tail {
    /// Returns the lines that `bytes` complete.
    fn extend(&mut self, bytes: &[u8]) -> Vec<String> {
        let mut complete = Vec::new();
        for byte in bytes {
            if !matches!(byte, b'\n' | b'\r') {
                if self.unfinished.len() < MASKED_BYTES {
                    self.unfinished.push(*byte);
                }
            } else if !self.unfinished.is_empty() {
                let line = String::from_utf8_lossy(&self.unfinished).replace('\t', "  ");
                let line = self.masker.mask(&line);
                let (kept, rest) = line.split_at(line.floor_char_boundary(KEPT_BYTES));
                let mark = if rest.is_empty() { "" } else { " [cut]" };
                complete.push(format!("{kept}{mark}"));
                self.unfinished.clear();
            }
        }
        self.lines.extend(complete.iter().cloned());
        let excess = self.lines.len().saturating_sub(KEPT_LINES);
        self.lines.drain(..excess);
        self.dropped += excess;
        complete
    }

    fn into_lines(self) -> Vec<String> {
        let gap =
            (self.dropped > 0).then(|| format!("[{} earlier lines were not kept]", self.dropped));
        gap.into_iter().chain(self.lines).collect()
    }
}

#[derive(Debug)]
pub(super) struct Process {
    child: Child,
    pub(super) id: u32,
    output: Receiver,
}

impl Process {
    pub(super) fn spawn(mut command: Command) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        let output = Receiver::from_owned_fd(reader.into())?;
        command
            .stdin(Stdio::null())
            .stdout(writer.try_clone()?)
            .stderr(writer);
        let child = command.spawn()?;
        let id = child.id().unwrap_or_default();
        Ok(Self { child, id, output })
    }

    /// Waits for its end, and ends it after `limit` or once `abort` is ready. Returns the last lines of its output too.
    pub(super) async fn finish(
        mut self,
        limit: Duration,
        abort: impl Future<Output = ()>,
        mut show: impl FnMut(Vec<String>),
    ) -> (ProcedureOutcome, Vec<String>) {
        let (mut tail, mut buffer) = (Tail::default(), vec![0; 1 << 16]);
        let reading = async {
            while let Ok(length @ 1..) = self.output.read(&mut buffer).await {
                show(tail.extend(buffer.get(..length).unwrap_or_default()));
                sleep(PACE).await;
            }
            std::future::pending::<()>().await;
        };
        // A handler for SIGTERM may print, so the output is read until the last process has gone.
        let outcome = tokio::select! {
            outcome = supervise(&mut self.child, self.id, limit, abort) => outcome,
            () = reading => ProcedureOutcome::Unknown("its output was lost".to_owned()),
        };
        // What it has left in the background may keep the pipe open, so its end is not awaited.
        if let Ok(Ok(length)) = timeout(PACE * 5, self.output.read(&mut buffer)).await {
            show(tail.extend(buffer.get(..length).unwrap_or_default()));
        }
        show(tail.extend(b"\n"));
        (outcome, tail.into_lines())
    }
}

/// Waits for the end of `child`, whose id is `leader`. If it must be ended, so are all processes that it has started.
async fn supervise(
    child: &mut Child,
    leader: u32,
    limit: Duration,
    abort: impl Future<Output = ()>,
) -> ProcedureOutcome {
    let reason = tokio::select! {
        status = child.wait() => return status.map_or_else(|error| ProcedureOutcome::Unknown(error.to_string()), judge),
        () = sleep(limit) => format!("it timed out after {}", age(limit)),
        () = abort => "the operator ended it".to_owned(),
    };
    let survivors = processes::end(leader).await;
    if survivors.is_empty() {
        return ProcedureOutcome::Unknown(reason);
    }
    let survivors = some(survivors);
    ProcedureOutcome::Unknown(format!(
        "{reason}; these processes could not be ended: {survivors}"
    ))
}

fn judge(status: ExitStatus) -> ProcedureOutcome {
    match (status.code(), status.signal()) {
        (Some(0), _) => ProcedureOutcome::Done,
        (Some(code), _) => ProcedureOutcome::Failed(format!("exit code {code}")),
        (None, signal) => {
            ProcedureOutcome::Unknown(format!("signal {} ended it", signal.unwrap_or_default()))
        }
    }
}
