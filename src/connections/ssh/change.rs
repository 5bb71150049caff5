//! Sends a change or a lock request over a host's connection. Each is sent once, and the result
//! states accurately whether it was sent.

use super::{Link, OpenError};
use crate::link::Observe;
use crate::link::channel::Channel;
use crate::link::hold::{self, Hold, HoldError};
use crate::link::outcome::{CommandOutcome, RemoteError};
use crate::trace::Trace;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use openssh::Stdio;
use rmqtop_commands::{Argv, Framing, Rights};
use rmqtop_model::{Containers, FailureKind};
use secrecy::{ExposeSecret, SecretString};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

impl Channel for Link {
    fn send<'a>(
        &'a self,
        argv: &'a Argv,
        input: Option<&'a SecretString>,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        let trace = Trace::command(&self.target.destination, argv);
        async move {
            let deadline = Instant::now() + limit;
            let master = match timeout_at(deadline, self.live_master()).await {
                Ok(Ok(master)) => master,
                Ok(Err(error)) => return CommandOutcome::NotSent(error),
                Err(_elapsed) => return CommandOutcome::NotSent(self.late(limit)),
            };
            let work = async {
                let stdin = match input {
                    Some(_) => Stdio::piped,
                    None => Stdio::null,
                };
                let input = input.map(SecretString::expose_secret);
                match self.open(&master, argv, stdin, Framing::Whole).await {
                    Ok(child) => match self.finish(&master, child, input).await {
                        Ok(output) => CommandOutcome::Ended(output),
                        Err(error) => CommandOutcome::Lost(error),
                    },
                    Err(OpenError::NotSent(error)) => CommandOutcome::NotSent(error),
                    Err(OpenError::InDoubt(error)) => CommandOutcome::Lost(error),
                }
            };
            timeout_at(deadline, work)
                .await
                .unwrap_or(CommandOutcome::TimedOut)
        }
        .inspect(|outcome| trace.end_change(outcome))
        .boxed()
    }

    fn keep<'a>(&'a self, argv: &'a Argv) -> BoxFuture<'a, Result<Hold, HoldError>> {
        async move {
            let master = self.live_master().await.map_err(HoldError::Failed)?;
            let mut child = self
                .open(&master, argv, Stdio::piped, Framing::Stream)
                .await
                .map_err(|error| HoldError::Failed(error.into_inner()))?;
            let (stdin, stdout) = (child.stdin().take(), child.stdout().take());
            hold::begin(child, stdin, stdout, |words| {
                self.target.error(FailureKind::Server, words)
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

    fn hurry(&self) {
        self.retry_now();
    }

    fn fault(&self, words: &str) -> RemoteError {
        self.target.error(FailureKind::Server, words)
    }
}
