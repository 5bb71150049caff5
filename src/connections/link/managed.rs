//! Routes changes to a host: commands go over its link, with a password if they need one;
//! management API writes and message operations are sent from this machine.

use super::filled::FilePasswords;
use super::hold::{Hold, HoldError};
use super::outcome::{CommandOutcome, Leftover, Output, RemoteError};
use super::{Lines, LinkUsage, MoveWatch, Observe, Operate, Printed};
use crate::amqp::connection::AmqpLogin;
use crate::config::Canary;
use crate::http::haproxy_page::PageWriter;
use crate::http::management::ApiWriter;
use crate::http::totals::{ApiQueue, DeleteGuard};
use crate::messages::Courier;
use crate::way::Forward;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::broker::user;
use rmqtop_commands::{
    Account, Argv, Change, FileVerb, HostLock, JournalPart, MessageCall, Permit, Read, UnitName,
};
use rmqtop_model::{DataPath, FailureKind, Shown};
use secrecy::{ExposeSecret, SecretString};
use std::sync::Arc;
use std::time::Duration;

/// A host, with the configuration needed to change it.
#[derive(Debug)]
pub(super) struct ManagedHost {
    link: Arc<dyn Operate>,
    /// `None` without a node.
    api: Option<ApiWriter>,
    /// `None` without a statistics page.
    page: Option<PageWriter>,
    courier: Option<Courier>,
    passwords: FilePasswords,
    /// A new cluster gets its user too.
    canary: Option<Canary>,
    delete_guard: DeleteGuard,
}

impl ManagedHost {
    /// Combines the link with the API writer and the AMQP client. Without an AMQP login, the link
    /// handles messages.
    pub(crate) fn new(
        link: Arc<dyn Operate>,
        api: Option<ApiWriter>,
        page: Option<PageWriter>,
        login: Option<AmqpLogin>,
        passwords: FilePasswords,
        canary: Option<Canary>,
    ) -> Self {
        let courier = login.zip(api.as_ref()).map(|(login, api)| Courier {
            login,
            api: api.clone(),
        });
        Self {
            link,
            api,
            page,
            courier,
            passwords,
            canary,
            delete_guard: DeleteGuard::default(),
        }
    }

    /// Sends a change; one that deletes a queue as empty, only if the queue's total is zero.
    async fn guarded(
        &self,
        permit: &Permit,
        change: &Change,
        sending: impl Future<Output = CommandOutcome>,
    ) -> CommandOutcome {
        if let Some(((vhost, name), api)) = change.deletes_as_empty().zip(self.api.as_ref()) {
            let api = &match api.session(permit).await {
                Ok(api) => api,
                Err(error) => return CommandOutcome::NotSent(error),
            };
            let queue = ApiQueue { api, vhost, name };
            if let Err(kept) = self.delete_guard.require_empty(&queue).await {
                return CommandOutcome::NotSent(RemoteError {
                    destination: Shown::new(api.url()),
                    kind: FailureKind::Refused,
                    message: Shown::new(&kept.to_string()),
                });
            }
        }
        sending.await
    }

    /// Sends a command that reads a secret, if the secret could be fetched.
    async fn with_secret(
        &self,
        permit: &Permit,
        change: &Change,
        secret: Result<Option<SecretString>, RemoteError>,
        limit: Duration,
    ) -> CommandOutcome {
        match secret {
            Ok(Some(secret)) => self.link.change_with(permit, change, &secret, limit).await,
            Ok(None) => self.link.change(permit, change, limit).await,
            Err(error) => CommandOutcome::NotSent(error),
        }
    }

    /// The users of a new cluster with their passwords; `None` on a host without a node.
    async fn users(&self, admin: &str) -> Result<Option<SecretString>, RemoteError> {
        let Some(api) = &self.api else {
            return Ok(None);
        };
        let word = api.password().await?;
        let admin = Account {
            name: admin,
            password: word.expose_secret(),
            vhost: "/",
        };
        let Some(canary) = &self.canary else {
            return Ok(Some(user::definitions(admin, None).into()));
        };
        let word = api.read(canary.password.clone()).await?;
        let (name, vhost) = (&canary.username, &canary.vhost);
        let canary = Account {
            name,
            password: word.expose_secret(),
            vhost,
        };
        Ok(Some(user::definitions(admin, Some(canary)).into()))
    }

    /// The new lines of a file with their password; `None` if they have none.
    async fn text(
        &self,
        path: &DataPath,
        verb: &FileVerb,
    ) -> Result<Option<SecretString>, RemoteError> {
        let text = self.passwords.text(verb).await;
        text.map_err(|fault| RemoteError {
            destination: Shown::new(&format!("file://{}", path.as_str())),
            kind: fault.kind,
            message: Shown::new(&fault.words),
        })
    }
}

impl Observe for ManagedHost {
    fn read<'a>(
        &'a self,
        read: &'a Read,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Output, RemoteError>> {
        self.link.read(read, limit)
    }

    fn lines<'a>(&'a self, read: &'a Read) -> BoxFuture<'a, Result<Lines, RemoteError>> {
        self.link.lines(read)
    }

    fn forwards(&self) -> Option<&dyn Forward> {
        self.link.forwards()
    }

    fn expect(&self, usage: LinkUsage) {
        self.link.expect(usage);
    }

    fn retry_now(&self) {
        self.link.retry_now();
    }

    fn close(&self) {
        self.link.close();
    }
}

impl Operate for ManagedHost {
    fn change<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        if let Some((form, page)) = change.form().zip(self.page.as_ref()) {
            return async move { page.send(permit, &form, limit).await }.boxed();
        }
        match change {
            Change::MakeUser { name, .. } => async move {
                let secret = self.users(name).await;
                self.with_secret(permit, change, secret, limit).await
            }
            .boxed(),
            Change::File { path, verb, .. } => async move {
                let text = self.text(path, verb).await;
                self.with_secret(permit, change, text, limit).await
            }
            .boxed(),
            Change::Api { call, at } => match &self.api {
                Some(api) => self
                    .guarded(permit, change, api.send(permit, call, at, limit))
                    .boxed(),
                None => self.link.change(permit, change, limit),
            },
            Change::Ctl { .. }
            | Change::Upgrade { .. }
            | Change::Queues { .. }
            | Change::Service { .. }
            | Change::Reboot
            | Change::Install { .. }
            | Change::Firewall { .. }
            | Change::Messages { .. }
            | Change::Haproxy(_)
            | Change::ShutSessions(_)
            | Change::Drill { .. }
            | Change::Cookie { .. }
            | Change::EnableApi { .. }
            | Change::ForceStandalone { .. }
            | Change::SetAside { .. }
            | Change::CopyData { .. }
            | Change::Release(_) => self.link.change(permit, change, limit),
        }
    }

    fn change_in<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, CommandOutcome> {
        self.change_watching(permit, change, unit, limit, printed, MoveWatch::blind())
    }

    fn change_watching<'a>(
        &'a self,
        permit: &'a Permit,
        change: &'a Change,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
        watch: MoveWatch,
    ) -> BoxFuture<'a, CommandOutcome> {
        if let (
            Change::Messages {
                call: MessageCall::Migrate(call),
                at,
            },
            Some(courier),
            Some(api),
        ) = (change, &self.courier, &self.api)
        {
            courier
                .migrate(permit, (call, at), (api, &*self.link), (printed, watch))
                .boxed()
        } else if let (Change::Messages { call, at }, Some(courier)) = (change, &self.courier) {
            let sending = Box::pin(courier.send(permit, call, at, limit, (printed, watch)));
            self.guarded(permit, change, sending).boxed()
        } else if matches!(
            change,
            Change::Messages {
                call: MessageCall::Tap(_),
                ..
            }
        ) {
            self.link
                .change_watching(permit, change, unit, limit, printed, watch)
        } else if change.needs_unit() {
            self.link.change_in(permit, change, unit, limit, printed)
        } else {
            self.change(permit, change, limit)
        }
    }

    fn collect<'a>(
        &'a self,
        permit: &'a Permit,
        unit: &'a UnitName,
        limit: Duration,
        printed: &'a Printed,
    ) -> BoxFuture<'a, Leftover> {
        self.link.collect(permit, unit, limit, printed)
    }

    fn hold<'a>(
        &'a self,
        permit: &'a Permit,
        lock: &'a HostLock,
    ) -> BoxFuture<'a, Result<Hold, HoldError>> {
        self.link.hold(permit, lock)
    }

    fn keep_journal<'a>(
        &'a self,
        permit: &'a Permit,
        part: &'a JournalPart,
        limit: Duration,
    ) -> BoxFuture<'a, CommandOutcome> {
        self.link.keep_journal(permit, part, limit)
    }

    fn line(&self, change: &Change) -> Argv {
        if change.is_command() {
            self.link.line(change)
        } else {
            change.argv()
        }
    }

    fn refusal<'a>(&'a self, change: &'a Change) -> BoxFuture<'a, Option<String>> {
        self.link.refusal(change)
    }
}
