//! The queues and bindings of a migration. They go through the management API, which needs no connection to
//! the virtual host.

use super::{Ended, Migrator};
use crate::model::fate::migration::QueueMigration;
use crate::model::name::QueueName;
use crate::model::queue::settings::Keys;
use reqwest::Method;
use serde::Deserialize;
use serde_json::Value;
use serde_json::json;
use std::collections::BTreeSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(super) enum Declared {
    Classic,
    Quorum,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

#[derive(Deserialize)]
struct Binding {
    source: String,
    routing_key: String,
    arguments: Value,
    properties_key: String,
}

impl<'a> Migrator<'a> {
    pub(super) fn vhost(&self) -> &str {
        self.call.vhost.0.raw()
    }

    pub(super) async fn declared(&self, queue: &QueueName) -> Result<Option<Declared>, Ended> {
        Ok(self
            .api
            .get(&["queues", self.vhost(), queue.0.raw()])
            .await?)
    }

    /// The queues that have a holding queue.
    pub(super) async fn unfinished(&self) -> Result<Vec<&'a QueueMigration>, Ended> {
        let all: Option<Vec<Named>> = self.api.get(&["queues", self.vhost()]).await?;
        let all: BTreeSet<String> = all.into_iter().flatten().map(|it| it.name).collect();
        Ok(self
            .call
            .queues
            .iter()
            .filter(|it| all.contains(it.holding().0.raw()))
            .collect())
    }

    pub(super) async fn declare(&self, queue: &QueueName, arguments: &Keys) -> Result<(), Ended> {
        let body = json!({ "durable": true, "auto_delete": false, "arguments": arguments });
        self.api
            .send(
                Method::PUT,
                &["queues", self.vhost(), queue.0.raw()],
                Some(body),
            )
            .await?;
        Ok(())
    }

    async fn bindings(&self, queue: &QueueName) -> Result<Vec<Binding>, Ended> {
        let all: Option<Vec<Binding>> = self
            .api
            .get(&["queues", self.vhost(), queue.0.raw(), "bindings"])
            .await?;
        let all = all.ok_or_else(|| Ended::Refused(format!("{queue} no longer exists")))?;
        Ok(all.into_iter().filter(|it| !it.source.is_empty()).collect())
    }

    pub(super) async fn copy_bindings(
        &self,
        from: &QueueName,
        to: &QueueName,
    ) -> Result<(), Ended> {
        for it in self.bindings(from).await? {
            let body = json!({ "routing_key": it.routing_key, "arguments": it.arguments });
            self.api
                .send(
                    Method::POST,
                    &["bindings", self.vhost(), "e", &it.source, "q", to.0.raw()],
                    Some(body),
                )
                .await?;
        }
        Ok(())
    }

    /// Declares the quorum queue unless a queue has its name, and hands it the bindings of its holding queue.
    pub(super) async fn replace(&self, queue: &QueueMigration) -> Result<Declared, Ended> {
        let (declared, holding) = (self.declared(&queue.name).await?, queue.holding());
        if declared.is_none() {
            self.declare(&queue.name, &queue.arguments).await?;
        }
        self.copy_bindings(&holding, &queue.name).await?;
        for it in self.bindings(&holding).await? {
            self.api
                .send(
                    Method::DELETE,
                    &[
                        "bindings",
                        self.vhost(),
                        "e",
                        &it.source,
                        "q",
                        holding.0.raw(),
                        &it.properties_key,
                    ],
                    None,
                )
                .await?;
        }
        if !self.bindings(&holding).await?.is_empty() {
            return Err(Ended::Refused(format!(
                "the broker did not remove a binding of {holding}"
            )));
        }
        Ok(declared.unwrap_or(Declared::Quorum))
    }
}
