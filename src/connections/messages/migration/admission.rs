//! Keeps clients out of a virtual host, with a connection limit of 0. That keeps rmqtop out too, so it
//! connects first. A resumed run has to lift the limit for a moment; meanwhile the users' permissions match
//! nothing, so that a client that slips in cannot publish ahead of older messages.

use super::Migrator;
use crate::amqp::connection::ConnectError;
use crate::link::outcome::CommandOutcome;
use crate::messages::Ended;
use lapin::Connection;
use reqwest::Method;
use rmqtop_commands::{Change, CtlVerb};
use rmqtop_model::{Declaration, Declarations, IntoTree, QueueName, QueueUsage};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::sleep;

/// Wraps a permission's pattern so that it matches nothing, and can be restored from the broker alone.
const MUTED: &str = "(?!)(?:";
const QUIET_WITHIN: Duration = Duration::from_secs(120);

#[derive(Deserialize)]
struct Permission {
    user: String,
    configure: String,
    write: String,
    read: String,
}

fn pattern(present: &str, is_muted: bool) -> String {
    let own = present
        .strip_prefix(MUTED)
        .and_then(|it| it.strip_suffix(')'))
        .unwrap_or(present);
    if is_muted {
        format!("{MUTED}{own})")
    } else {
        own.to_owned()
    }
}

impl Migrator<'_> {
    pub(super) async fn limit(&self, limit: Option<u64>) -> Result<(), Ended> {
        let method = if limit.is_some() {
            Method::PUT
        } else {
            Method::DELETE
        };
        self.api
            .send(
                method,
                &["vhost-limits", self.vhost(), "max-connections"],
                limit.map(|it| json!({ "value": it })),
            )
            .await?;
        Ok(())
    }

    pub(super) async fn mute(&self, is_muted: bool) -> Result<(), Ended> {
        let all: Option<Vec<Permission>> = self
            .api
            .get(&["vhosts", self.vhost(), "permissions"])
            .await?;
        for it in all.into_iter().flatten() {
            let [configure, write, read] =
                [&it.configure, &it.write, &it.read].map(|it| pattern(it, is_muted));
            if write != it.write {
                let body = json!({ "configure": configure, "write": write, "read": read });
                self.api
                    .send(
                        Method::PUT,
                        &["permissions", self.vhost(), &it.user],
                        Some(body),
                    )
                    .await?;
            }
        }
        Ok(())
    }

    async fn connect(&self) -> Result<Connection, Ended> {
        let client = (&self.call.vhost, self.name.as_str());
        let connected = self
            .courier
            .connect(self.permit, client, self.at, &self.stand_ins)
            .await;
        connected
            .map(|(connection, _)| connection)
            .map_err(|error| match error {
                ConnectError::Unreachable(_) | ConnectError::Login(_) => {
                    Ended::Lost(error.to_string())
                }
                ConnectError::OtherName(_)
                | ConnectError::OtherBroker
                | ConnectError::Unproved
                | ConnectError::NoTarget(_)
                | ConnectError::NoHost(_) => Ended::Refused(format!("{}: {error}", self.at)),
            })
    }

    pub(super) async fn enter(&self) -> Result<Connection, Ended> {
        match self.connect().await {
            Err(Ended::Lost(words))
                if self.call.pause.is_some() && words.contains("connection limit") =>
            {
                self.mute(true).await?;
                self.limit(None).await?;
                let connection = self.connect().await;
                self.limit(Some(0)).await?;
                connection
            }
            connection => connection,
        }
    }

    /// Pauses the clients if asked to, and returns the queues as they are then.
    pub(super) async fn quiet(&self) -> Result<Vec<Declaration>, Ended> {
        let closes = self.call.pause.is_some();
        if closes {
            self.limit(Some(0)).await?;
            let vhost = &self.call.vhost;
            self.ledger
                .say(&format!("clients are kept out of vhost {vhost}"));
        }
        let verb = CtlVerb::QuietVhost {
            vhost: self.call.vhost.clone(),
            spared: self.name.clone(),
            closes,
        };
        let change = Change::Ctl {
            node: self.call.node.clone(),
            verb,
            limit: QUIET_WITHIN,
        };
        let mut queues = self.described(&change).await?;
        // A queue takes a moment to notice that its consumers have gone.
        let own: BTreeSet<&QueueName> = self.call.queues.iter().map(|it| &it.name).into_set();
        if queues
            .iter()
            .any(|it| it.state == Some(QueueUsage::Busy) && own.contains(&it.name()))
        {
            queues = self.described(&change).await?;
        }
        self.mute(false).await?;
        if !closes {
            // Statistics show a publisher only after some seconds, a second count at once.
            sleep(Duration::from_secs(1)).await;
        }
        Ok(queues)
    }

    async fn described(&self, change: &Change) -> Result<Vec<Declaration>, Ended> {
        let unknown = |why: &str| {
            Ended::Lost(format!(
                "{} did not say which queues are in use: {why}",
                self.call.node
            ))
        };
        let CommandOutcome::Ended(output) =
            self.host.change(self.permit, change, QUIET_WITHIN).await
        else {
            return Err(unknown("no answer over SSH"));
        };
        let answer = Declarations::parse(&output.stdout);
        Ok(answer.ok_or_else(|| unknown(output.stderr.trim()))?.queues)
    }
}

#[cfg(test)]
mod tests {
    use super::pattern;

    #[test]
    fn a_muted_permission_comes_back_as_it_was() {
        for own in ["", ".*", "^(a|b)$", "a|(?!)(?:b)"] {
            assert_ne!(pattern(own, true), own);
            assert_eq!(pattern(&pattern(&pattern(own, true), true), false), own);
        }
    }
}
