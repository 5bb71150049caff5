//! The queries for the side effects of a plan: all queues as they were declared, their consumers, and
//! what they hold. Only the last costs the broker much.

use super::lists::{MIRRORS, PLAIN, count};
use super::wire::text_at;
use super::{Api, CLUSTER_NAME, ClusterView, expect_ok, parse_aside, rows, tags, wire};
use crate::model::broker::QueueFigures;
use crate::model::collections::IntoTree;
use crate::model::exposure::{
    Client, ExposedQueue, Exposure, QueueId, Subscription, USUAL_DELIVERY_LIMIT,
};
use crate::model::fate::side_effects::Risk;
use crate::model::fate::topology::Contents;
use crate::model::name::{HostName, NodeName, QueueName, VhostName};
use crate::model::observation::{SourceFailure, SourceKind};
use crate::model::text::Shown;
use crate::sources::client::Answer;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;

const CONSUMERS: &str = "consumers?columns=queue,ack_required,channel_details";
const CONNECTIONS: &str =
    "connections?columns=name,user,vhost,node,client_properties.connection_name";
const COUNTS: &str = "queues?disable_stats=true&enable_queue_totals=true&columns=vhost,name,messages,\
    messages_ready,messages_unacknowledged";
const STATISTICS: &str = "queues?columns=vhost,name,type,messages,messages_persistent,message_bytes,\
    consumers,message_stats.ack_details";
const REDELIVERIES: &str =
    "queues?columns=vhost,name,messages_unacknowledged,message_stats.redeliver";

/// A member that answers for the cluster.
#[derive(Debug)]
pub(crate) struct ExposureReader {
    api: Arc<Api>,
    host: HostName,
    /// The number of queues, with those that the user may not see.
    queues: Option<u64>,
}

impl ExposureReader {
    pub(crate) async fn open(api: Arc<Api>) -> Result<Self, SourceFailure> {
        api.prepare().await?;
        let (host, queues) = ClusterView::new(Arc::clone(&api), SourceKind::Queues)
            .responder()
            .await;
        Ok(Self {
            api,
            host,
            queues: queues?,
        })
    }

    async fn get(&self, path: &str) -> Result<Answer, SourceFailure> {
        let asked =
            self.api
                .get_within(&self.host, path, SourceKind::Statistics.spec().limit, None);
        expect_ok(Box::pin(asked).await?)
    }

    async fn rows<T>(
        &self,
        path: &str,
        read: fn(&Value) -> Option<T>,
    ) -> Result<Vec<T>, SourceFailure> {
        Ok(wire::rows(&self.get(path).await?, |row| read(&wire::exactly(row)?))?.rows)
    }

    async fn list(&self, path: &str) -> Result<BTreeMap<QueueId, ExposedQueue>, SourceFailure> {
        parse_aside(self.get(path).await?, rows::exposed_queues).await
    }

    /// Every queue, without figures.
    pub(crate) async fn queues(&self) -> Result<Exposure, SourceFailure> {
        let queues = self
            .list(&format!(
                "queues?disable_stats=true&columns={PLAIN},{MIRRORS},arguments,auto_delete"
            ))
            .await?;
        // Queues that were deleted since the first count are not hidden.
        let all = self.queues.min(count(&self.api, &self.host).await?);
        let hidden = all.filter(|all| *all > queues.len() as u64);
        let hidden = hidden.map(|all| format!("{} of {all} queues are visible", queues.len()));
        // For such a user the broker does not count the others either.
        let is_tenant = tags::is_tenant(&self.api, &self.host).await?;
        let own = "only the queues of this user's virtual hosts are visible";
        Ok(Exposure {
            hidden: hidden.or_else(|| is_tenant.then(|| own.to_owned())),
            queues,
            ..Exposure::default()
        })
    }

    /// Adds the consumers, and the connections of shovels.
    pub(crate) async fn add_clients(&self, exposure: &mut Exposure) {
        let (clients, name) = tokio::join!(
            async {
                tokio::try_join!(
                    self.rows(CONSUMERS, subscription),
                    self.rows(CONNECTIONS, |row| Some((
                        shovel_connection(row),
                        text_at(row, "/vhost")
                            .map(|vhost| (VhostName(vhost), client(row, "/name")))
                    )))
                )
            },
            self.get(CLUSTER_NAME)
        );
        exposure.cluster_name = name
            .ok()
            .and_then(|it| text_at(&serde_json::from_str(&it.body).ok()?, "/name"));
        match clients {
            Ok((consumers, connections)) => {
                let by_queue = exposure.consumers.insert(BTreeMap::new());
                for (queue, consumer) in consumers {
                    by_queue.entry(queue).or_default().push(consumer);
                }
                let (shovels, all): (Vec<_>, Vec<_>) = connections.into_iter().unzip();
                exposure.shovel_connections = shovels.into_iter().flatten().collect();
                exposure.connections = all.into_iter().flatten().collect();
            }
            Err(failure) => exposure
                .gaps
                .push(format!("the consumers are not known: {failure}")),
        }
    }

    /// Adds the queues that hold nothing back, or have redelivered too little for any message to be at its limit.
    pub(crate) async fn add_redeliveries(&self, exposure: &mut Exposure) {
        let rows = self.rows(REDELIVERIES, |row| {
            let number = |pointer: &str| row.pointer(pointer).and_then(Value::as_u64);
            let is_rare = match number("/message_stats/redeliver") {
                Some(redelivered) => redelivered < USUAL_DELIVERY_LIMIT,
                None => number("/messages_unacknowledged") == Some(0),
            };
            let id = (
                VhostName(text_at(row, "/vhost")?),
                QueueName(text_at(row, "/name")?),
            );
            Some(is_rare.then_some(id))
        });
        exposure.rarely_redelivering = rows.await.into_iter().flatten().flatten().into_set();
    }

    /// The kinds of messages that plugins keep on one node, outside any queue.
    pub(crate) async fn node_local_messages(&self) -> Result<Vec<Risk>, SourceFailure> {
        let answer = self.get("overview").await?;
        let overview: Option<Value> = serde_json::from_str(&answer.body).ok();
        // What cannot be read rules nothing out.
        let may_list = |list: &str, field: &str, name: &str| {
            overview.as_ref().is_none_or(|overview| {
                let mut rows = overview
                    .get(list)
                    .and_then(Value::as_array)
                    .into_iter()
                    .flatten();
                rows.any(|row| text_at(row, field).is_some_and(|text| text.raw().contains(name)))
            })
        };
        let delayed =
            may_list("exchange_types", "/name", "x-delayed-message").then_some(Risk::Delayed);
        let retained = may_list("listeners", "/protocol", "mqtt").then_some(Risk::Retained);
        Ok(delayed.into_iter().chain(retained).collect())
    }

    /// Adds what the queues say that they hold now, and what only their statistics tell.
    pub(crate) async fn add_counts(&self, exposure: &mut Exposure) {
        let (counts, statistics) = tokio::join!(self.list(COUNTS), self.list(STATISTICS));
        let mut statistics = statistics.unwrap_or_default();
        let counts = match counts {
            Ok(counts) => counts,
            Err(failure) => {
                return exposure
                    .gaps
                    .push(format!("the messages could not be counted: {failure}"));
            }
        };
        for (id, counted) in counts {
            if let Some(queue) = exposure.queues.get_mut(&id) {
                update(
                    queue,
                    counted.report.figures,
                    &statistics.remove(&id).unwrap_or_default(),
                );
            }
        }
    }
}

fn update(queue: &mut ExposedQueue, counted: QueueFigures, sampled: &ExposedQueue) {
    let figures = sampled.report.figures;
    queue.report.acknowledged = sampled.report.acknowledged;
    queue.report.figures = QueueFigures {
        bytes: counted
            .messages
            .and_then(|it| Contents(figures).all().part(it).bytes),
        consumers: figures.consumers,
        ..counted
    };
    // Messages that came since the sample count as persistent, unless none in it was.
    let persistent = figures
        .messages
        .unwrap_or(0)
        .saturating_sub(sampled.transient);
    let messages = counted.messages.unwrap_or(0);
    queue.transient = if persistent == 0 && sampled.transient > 0 {
        messages
    } else {
        sampled.transient.min(messages.saturating_sub(persistent))
    };
}

fn client(row: &Value, name: &str) -> Client {
    let known =
        |pointer: &str| text_at(row, pointer).filter(|it| !matches!(it.raw(), "" | "unknown"));
    let name = known(name);
    Client {
        ends: name
            .as_ref()
            .and_then(|it| crate::model::client::Ends::from_name(it.raw())),
        user: known("/user"),
        node: known("/node").and_then(|it| NodeName::parse(it.raw()).ok()),
        name,
    }
}

fn subscription(row: &Value) -> Option<(QueueId, Subscription)> {
    let queue = (
        VhostName(text_at(row, "/queue/vhost")?),
        QueueName(text_at(row, "/queue/name")?),
    );
    let consumer = Subscription {
        client: row
            .get("channel_details")
            .map(|it| client(it, "/connection_name"))
            .unwrap_or_default(),
        acknowledges: row.get("ack_required") != Some(&Value::Bool(false)),
    };
    Some((queue, consumer))
}

fn shovel_connection(row: &Value) -> Option<(Shown, Client)> {
    let given = row
        .pointer("/client_properties/connection_name")?
        .as_str()?;
    Some((
        Shown::new(given.strip_prefix("Shovel ")?),
        client(row, "/name"),
    ))
}
