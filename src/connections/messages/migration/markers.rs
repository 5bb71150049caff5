//! What a migration does to queues through the management API, which needs no connection to the virtual host:
//! it lists them, and keeps the marker that shows every machine an unfinished migration.

use super::Migrator;
use crate::http::management::SessionError;
use crate::messages::Ended;
use reqwest::Method;
use rmqtop_model::{IntoTree, Keys, Marker, Pause, QueueName};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;

#[derive(Deserialize)]
struct Listed {
    name: String,
    #[serde(rename = "type")]
    kind: Option<String>,
    #[serde(default)]
    arguments: serde_json::Value,
}

impl Migrator<'_> {
    pub(super) fn vhost(&self) -> &str {
        self.call.vhost.0.raw()
    }

    /// The queues, each with whether it is classic, and with its arguments.
    async fn listed(&self) -> Result<BTreeMap<QueueName, (bool, Keys)>, Ended> {
        let all: Option<Vec<Listed>> = self.api.get(&["queues", self.vhost()]).await?;
        let all =
            all.ok_or_else(|| Ended::Refused(format!("there is no vhost {}", self.call.vhost)))?;
        let entry = |it: Listed| {
            (
                QueueName::new(&it.name),
                (
                    it.kind.is_none_or(|it| it == "classic"),
                    serde_json::from_value(it.arguments).unwrap_or_default(),
                ),
            )
        };
        Ok(all.into_iter().map(entry).into_map())
    }

    pub(super) async fn survey(&self) -> Result<BTreeMap<QueueName, (bool, Keys)>, Ended> {
        let listed = self.listed().await?;
        self.ledger.survey(&listed);
        Ok(listed)
    }

    async fn declare(&self, queue: &QueueName, arguments: &Keys) -> Result<(), Ended> {
        let body = json!({ "durable": true, "auto_delete": false, "arguments": arguments });
        let path = ["queues", self.vhost(), queue.0.raw()];
        self.api.send(Method::PUT, &path, Some(body)).await?;
        Ok(())
    }

    fn marker(&self, pause: Option<Pause>) -> Option<QueueName> {
        let run = self.call.attempt.as_ref()?.run.clone();
        Some(Marker { run, pause }.queue())
    }

    /// A quorum queue outlives the loss of a member.
    async fn declare_marker(&self, marker: &QueueName) -> Result<(), Ended> {
        let arguments = Keys::from([("x-queue-type".to_owned(), "quorum".into())]);
        self.declare(marker, &arguments).await
    }

    /// Declares the marker. If a client could slip in while rmqtop does, also the queues that are missing.
    pub(super) async fn mark(&self) -> Result<(), Ended> {
        let listed = self.survey().await?;
        if let Some(marker) = self
            .marker(self.call.pause)
            .filter(|it| !listed.contains_key(it))
        {
            self.declare_marker(&marker).await?;
        }
        for queue in self.call.queues.iter().filter(|_| !self.call.can_mute_all) {
            if self.ledger.is_gap(&queue.name) && !listed.contains_key(&queue.name) {
                self.declare(&queue.name, &queue.arguments).await?;
            }
        }
        Ok(())
    }

    /// Deletes all markers. While messages wait in a holding queue, one without a pause takes their place.
    pub(super) async fn unmark(&self) -> Result<(), Ended> {
        let kept = self.marker(None).filter(|_| !self.ledger.held().is_empty());
        if let Some(marker) = &kept {
            self.declare_marker(marker).await?;
        }
        let listed = self.listed().await?.into_keys();
        for marker in listed.filter(|it| Marker::of(it).is_some() && Some(it) != kept.as_ref()) {
            let path = ["queues", self.vhost(), marker.0.raw()];
            match self.api.send(Method::DELETE, &path, None).await {
                Ok(_) | Err(SessionError::Absent(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}
