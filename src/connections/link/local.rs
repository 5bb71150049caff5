//! Runs commands on this machine, for hosts with `ssh = "local"`. The traits and limits are the
//! same as for SSH; the argv is executed directly, not through a login shell.

use super::channel::Channel;
use super::hold::{self, Hold, HoldError};
use super::login::HostLogin;
use super::outcome::{CommandOutcome, Output, RemoteError};
use super::pipe::{self, LineReader};
use super::{Lines, Observe};
use crate::system;
use crate::trace::Trace;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::{Argv, Read, Rights};
use rmqtop_model::{Containers, FailureKind, Shown};
use secrecy::{ExposeSecret, SecretString};
use std::io;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};
use tokio::sync::mpsc;
use tokio::time::timeout;

/// This machine.
#[derive(Debug, Clone, Default)]
pub struct Local {
    pub(crate) login: HostLogin,
}

impl Local {
    /// Creates a link to this machine; `rights` applies to commands that need root.
    pub fn new(rights: Rights, containers: Containers) -> Self {
        Self {
            login: HostLogin {
                rights,
                containers,
                probe: None,
            },
        }
    }
}

fn fault(kind: FailureKind, message: impl AsRef<str>) -> RemoteError {
    RemoteError {
        destination: Shown::new("local"),
        kind,
        message: Shown::new(message.as_ref()),
    }
}

/// What happens to a command when its future is dropped.
#[derive(Debug, Clone, Copy)]
enum OnDrop {
    Kill,
    /// A change that was started is never interrupted.
    Leave,
}

fn start(argv: &Argv, stdin: Stdio, on_drop: OnDrop) -> Result<Child, RemoteError> {
    if !cfg!(target_os = "linux") {
        return Err(fault(
            FailureKind::NotConfigured,
            "rmqtop runs commands only on Linux hosts; for a broker on this machine, use its URL",
        ));
    }
    Command::from(system::command(&argv.program))
        .args(&argv.args)
        .stdin(stdin)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(matches!(on_drop, OnDrop::Kill))
        .spawn()
        .map_err(|error| {
            if error.kind() == io::ErrorKind::NotFound {
                let text = format!("{}: command not found", argv.program);
                fault(FailureKind::Absent, text)
            } else {
                let text = format!("cannot run {}: {error}", argv.program);
                fault(FailureKind::Server, text)
            }
        })
}

async fn finish(mut child: Child, input: Option<&str>) -> Result<Output, RemoteError> {
    if let (Some(mut stdin), Some(input)) = (child.stdin.take(), input) {
        // A command that does not read its input reports that by its exit status.
        let _unread = stdin.write_all(input.as_bytes()).await;
    }
    let stdout = pipe::capture(child.stdout.take(), pipe::STDOUT_LIMIT);
    let stderr = pipe::capture(child.stderr.take(), pipe::STDERR_LIMIT);
    let (stdout, stderr) = tokio::join!(stdout, stderr);
    if stdout.is_cut {
        let text = format!("more than {} MiB of output", pipe::STDOUT_LIMIT >> 20);
        return Err(fault(FailureKind::TooLarge, text));
    }
    let status = child
        .wait()
        .await
        .map_err(|error| fault(FailureKind::Lost, error.to_string()))?;
    Ok(Output {
        code: status.code(),
        stdout: stdout.text,
        stderr: stderr.text,
    })
}

async fn run(argv: &Argv, input: Option<&str>, limit: Duration) -> Result<Output, RemoteError> {
    let stdin = input.map_or_else(Stdio::null, |_| Stdio::piped());
    let child = start(argv, stdin, OnDrop::Kill)?;
    timeout(limit, finish(child, input))
        .await
        .unwrap_or_else(|_elapsed| {
            let text = format!("{} did not end in time", argv.program);
            Err(fault(FailureKind::Timeout, text))
        })
}

impl Observe for Local {
    fn read<'a>(
        &'a self,
        read: &'a Read,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        async move {
            let (argv, input) = self.login.command(read);
            let trace = Trace::command("local", &argv);
            let output = run(&argv, input, limit).await;
            trace.end_read(output.as_ref());
            let answer = self.login.answer(read, output?);
            answer.map_err(|error| fault(HostLogin::failure(&error), error.to_string()))
        }
        .boxed()
    }

    fn lines<'a>(&'a self, read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        async move {
            let child = start(&self.login.command(read).0, Stdio::piped(), OnDrop::Kill)?;
            let (sender, lines) = mpsc::channel(256);
            tokio::spawn(async move { pump(child, &sender).await });
            Ok(lines)
        }
        .boxed()
    }
}

async fn pump(mut child: Child, sender: &mpsc::Sender<Result<String, RemoteError>>) {
    let Some(stdout) = child.stdout.take() else {
        return;
    };
    // Kept open: the command ends when its input ends.
    let stdin = child.stdin.take();
    let mut reader = LineReader::new(stdout);
    loop {
        let line = tokio::select! {
            () = sender.closed() => break,
            line = reader.next() => line,
        };
        let Some(line) = line else {
            drop(stdin);
            let stderr = pipe::capture(child.stderr.take(), pipe::STDERR_LIMIT).await;
            let words = stderr.text.lines().next().unwrap_or("no reason given");
            let kind = if words.contains("not found") {
                FailureKind::Absent
            } else {
                FailureKind::Server
            };
            let error = fault(kind, format!("the command ended: {words}"));
            // The receiver may be gone.
            let _unheard = sender.send(Err(error)).await;
            return;
        };
        if sender.send(Ok(line)).await.is_err() {
            break;
        }
    }
    drop(stdin);
    // Its input has ended, so it should end; otherwise it is killed with this task.
    let _ended = timeout(Duration::from_secs(1), child.wait()).await;
}

impl Channel for Local {
    fn send<'a>(
        &'a self,
        argv: &'a Argv,
        input: Option<&'a SecretString>,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        let trace = Trace::command("local", argv);
        async move {
            let stdin = input.map_or_else(Stdio::null, |_| Stdio::piped());
            let input = input.map(SecretString::expose_secret);
            let child = match start(argv, stdin, OnDrop::Leave) {
                Ok(child) => child,
                Err(error) => return CommandOutcome::NotSent(error),
            };
            match timeout(limit, finish(child, input)).await {
                Ok(Ok(output)) => CommandOutcome::Ended(output),
                Ok(Err(error)) => CommandOutcome::Lost(error),
                Err(_elapsed) => CommandOutcome::TimedOut,
            }
        }
        .inspect(|outcome| trace.end_change(outcome))
        .boxed()
    }

    fn keep<'a>(&'a self, argv: &'a Argv) -> BoxFuture<'a, Result<Hold, HoldError>> {
        async move {
            let mut child = start(argv, Stdio::piped(), OnDrop::Kill).map_err(HoldError::Failed)?;
            let (stdin, stdout) = (child.stdin.take(), child.stdout.take());
            hold::begin(child, stdin, stdout, |words| {
                fault(FailureKind::Server, words)
            })
            .await
        }
        .boxed()
    }

    fn rights(&self) -> Rights {
        self.login.rights
    }

    fn containers(&self) -> &Containers {
        &self.login.containers
    }

    fn hurry(&self) {}

    fn fault(&self, words: &str) -> RemoteError {
        fault(FailureKind::Server, words)
    }
}

#[cfg(test)]
mod tests {
    use super::Local;
    use crate::link::Observe;
    use rmqtop_commands::Read;
    use rmqtop_model::FailureKind;
    use std::time::Duration;

    #[tokio::test]
    async fn runs_local_commands_and_reports_missing_ones() {
        let limit = Duration::from_secs(5);
        let output = Local::default().read(&Read::Nothing, limit).await.unwrap();
        assert_eq!(output.code, Some(0));
        let socket = "/nonexistent/socket".to_owned();
        let read = Read::HaproxyStatistics { socket };
        // The command fails if socat is installed and is missing otherwise; it never succeeds.
        match Local::default().read(&read, limit).await {
            Ok(output) => assert_ne!(output.code, Some(0)),
            Err(error) => assert_eq!(error.kind, FailureKind::Absent),
        }
    }
}
