//! Owns the commands whose output is read line by line while they run, and the reason why such a
//! stream has ended.

use super::master::{Master, Target};
use super::{KeepOpen, Link, OPEN_LIMIT, OpenError};
use crate::link::outcome::RemoteError;
use crate::link::pipe::{self, LineReader};
use crate::link::{self, Lines};
use crate::trace::Trace;
use openssh::{Child, ChildStderr, Stdio};
use rmqtop_commands::shell::delivery;
use rmqtop_commands::{Argv, FrameError, Framing, Read};
use rmqtop_model::FailureKind;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::sync::mpsc;
use tokio::time::timeout;

/// How many lines may wait for their reader.
const LINES_QUEUED: usize = 256;
/// How long a login's profile may take.
const LOGIN_LIMIT: Duration = link::SLOW_HOST;

impl Link {
    /// Starts `read`, and passes its lines on.
    pub(super) async fn stream(&self, read: &Read) -> Result<Lines, RemoteError> {
        let master = self.live_master().await?;
        // Standard input stays open for as long as the lines are needed: closing it stops the
        // command on the host, even if this process is killed.
        let child = self
            .open(&master, &self.argv_of(read), Stdio::piped, Framing::Stream)
            .await
            .map_err(OpenError::into_inner)?;
        let (sender, lines) = mpsc::channel(LINES_QUEUED);
        let link = Self {
            target: self.target.clone(),
            login: self.login.clone(),
            state: Arc::clone(&self.state),
        };
        tokio::spawn(async move { link.pump(master, child, &sender).await });
        Ok(lines)
    }

    /// Reads what the login prints, up to the first byte of the command's own output.
    pub(super) async fn skip_login(
        &self,
        argv: &Argv,
        mut child: Child<KeepOpen>,
    ) -> Result<Child<KeepOpen>, RemoteError> {
        let trace = Trace::command(&self.target.destination, argv);
        let skipped = timeout(LOGIN_LIMIT, async {
            let (mark, mut seen) = (delivery::mark(), Vec::new());
            let stdout = child.stdout().as_mut()?;
            while !seen.ends_with(mark.as_bytes()) {
                seen.push(stdout.read_u8().await.ok()?);
            }
            Some(())
        });
        let begun = match skipped.await {
            Ok(Some(())) => Ok(child),
            Ok(None) => Err(self
                .target
                .error(FailureKind::Lost, FrameError::NotBegun.to_string())),
            Err(_elapsed) => Err(self.late(LOGIN_LIMIT)),
        };
        trace.end(begun.as_ref().map(|_| "started"));
        begun
    }

    /// Forwards lines until the command or the connection ends, or the receiver is dropped.
    async fn pump(
        &self,
        master: Arc<Master>,
        mut child: Child<KeepOpen>,
        sender: &mpsc::Sender<Result<String, RemoteError>>,
    ) {
        let Some(stdout) = child.stdout().take() else {
            return;
        };
        let stderr = child.stderr().take();
        let mut reader = LineReader::new(stdout);
        loop {
            let line = tokio::select! {
                () = sender.closed() => return,
                line = reader.next() => line,
            };
            match line {
                Some(line) => {
                    if sender.send(Ok(line)).await.is_err() {
                        return;
                    }
                }
                None => break,
            }
        }
        let error = self.why_ended(&master, child, stderr).await;
        // The receiver may be gone.
        let _unheard = sender.send(Err(error)).await;
    }

    async fn why_ended(
        &self,
        master: &Arc<Master>,
        mut child: Child<KeepOpen>,
        stderr: Option<ChildStderr>,
    ) -> RemoteError {
        drop(child.stdin().take());
        let ended = async {
            let stderr = pipe::capture(stderr, pipe::STDERR_LIMIT).await;
            (self.exit_code(master, child).await, stderr.text)
        };
        match timeout(OPEN_LIMIT, ended).await {
            Ok((Err(error), _)) => error,
            Ok((Ok(code), stderr)) => {
                ended_error(&self.target, code, delivery::unwrap_errors(&stderr))
            }
            Err(_elapsed) => self
                .target
                .error(FailureKind::Lost, "the command closed its output"),
        }
    }
}

fn ended_error(target: &Target, code: Option<i32>, stderr: &str) -> RemoteError {
    let kind = if code == Some(127) || stderr.contains("not found") {
        FailureKind::Absent
    } else {
        FailureKind::Server
    };
    let words = stderr.lines().next().unwrap_or("no reason given");
    target.error(kind, format!("the command ended: {words}"))
}
