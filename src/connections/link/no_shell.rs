//! Stands in for the link of a host that takes no commands, so that its node's API and AMQP port can
//! be used like those of any other.

use super::hold::{Hold, HoldError};
use super::outcome::{CommandOutcome, Leftover, Output, RemoteError};
use super::{Lines, Observe, Operate, Printed};
use futures_util::future::{BoxFuture, ready};
use rmqtop_commands::{Change, HostLock, JournalPart, Permit, Read, UnitName};
use rmqtop_model::{FailureKind, HostName, Shown};
use std::time::Duration;

#[derive(Debug)]
pub(super) struct NoShell(pub(super) HostName);

impl NoShell {
    fn error(&self) -> RemoteError {
        RemoteError {
            destination: Shown::new(self.0.as_str()),
            kind: FailureKind::NotConfigured,
            message: Shown::new("no commands can be run on it"),
        }
    }
}

impl Observe for NoShell {
    fn read<'a>(&'a self, _: &'a Read, _: Duration) -> BoxFuture<'a, Result<Output, RemoteError>> {
        Box::pin(ready(Err(self.error())))
    }

    fn lines<'a>(&'a self, _: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        Box::pin(ready(Err(self.error())))
    }
}

impl Operate for NoShell {
    fn change<'a>(
        &'a self,
        _: &'a Permit,
        _: &'a Change,
        _: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        Box::pin(ready(CommandOutcome::NotSent(self.error())))
    }

    fn collect<'a>(
        &'a self,
        _: &'a Permit,
        _: &'a UnitName,
        _: Duration,
        _: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        Box::pin(ready(Leftover::Unseen(self.error())))
    }

    fn hold<'a>(
        &'a self,
        _: &'a Permit,
        _: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        Box::pin(ready(Err(HoldError::Failed(self.error()))))
    }

    fn keep_journal<'a>(
        &'a self,
        _: &'a Permit,
        _: &'a JournalPart,
        _: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        Box::pin(ready(CommandOutcome::NotSent(self.error())))
    }
}
