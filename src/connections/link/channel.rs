//! Owns what all connections to a host have in common: how to send one command, and how to change
//! the host, which requires a permit and never sends a change twice.

use super::hold::{Hold, HoldError};
use super::outcome::{CommandOutcome, Leftover, RemoteError};
use super::{Observe, Operate, Printed, detached};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::{Argv, Change, HostLock, JournalPart, Permit, Rights, UnitName};
use rmqtop_model::Containers;
use secrecy::SecretString;
use std::time::Duration;

/// A connection that sends single commands to a host, with the rights they need.
pub(crate) trait Channel: Sync {
    /// Sends `argv` once, unaltered, with `input` on standard input, and waits for it to exit.
    fn send<'a>(
        &'a self,
        argv: &'a Argv,
        input: Option<&'a SecretString>,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome>;

    /// Starts a command that takes a lock, unaltered, and keeps it running for as long as the
    /// result lives.
    fn keep<'a>(&'a self, argv: &'a Argv) -> BoxFuture<'a, Result<Hold, HoldError>>;

    /// The user for commands that need root.
    fn rights(&self) -> Rights;

    /// The containers of the host.
    fn containers(&self) -> &Containers;

    /// Lets the next command try to connect at once.
    fn hurry(&self);

    /// A failure of the host itself, described by `words`.
    fn fault(&self, words: &str) -> RemoteError;
}

impl<C: Channel + Observe> Operate for C {
    fn change<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        detached::plain(self, change, limit).boxed()
    }

    fn change_in<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, CommandOutcome> {
        detached::run(self, change, unit, limit, printed).boxed()
    }

    fn change_with<'a>(
        &'a self,
        _permit: &'a Permit,
        change: &'a Change,
        secret: &'a SecretString,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        async move {
            let argv = self.rights().of(change.argv_in(self.containers()));
            self.send(&argv, Some(secret), limit).await
        }
        .boxed()
    }

    fn collect<'a>(
        &'a self,
        _permit: &'a Permit,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        detached::collect(self, unit, limit, printed).boxed()
    }

    fn hold<'a>(
        &'a self,
        _permit: &'a Permit,
        lock: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        async move { self.keep(&self.rights().of(lock.argv())).await }.boxed()
    }

    fn keep_journal<'a>(
        &'a self,
        _permit: &'a Permit,
        part: &'a JournalPart,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        async move {
            let text = SecretString::from(part.text.clone());
            let argv = self.rights().of(part.argv());
            self.send(&argv, Some(&text), limit).await
        }
        .boxed()
    }

    fn line(&self, change: &Change) -> Argv {
        self.rights().of(change.argv_in(self.containers()))
    }

    fn refusal<'a>(&'a self, change: &'a Change) -> BoxFuture<'a, Option<String>> {
        detached::refusal(self, change).boxed()
    }
}
