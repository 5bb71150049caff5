//! The queries for the side effects of a plan: all queues as they were declared, their consumers, and
//! what they hold. Only the last costs the broker much.

use super::lists::{MIRRORS, PLAIN, count};
use super::wire::{self, text_at};
use super::{Api, CLUSTER_NAME, ClusterView, expect_ok, gaps, parse_aside, rows, tags};
use crate::http::Answer;
use futures_util::future::join_all;
use reqwest::StatusCode;
use rmqtop_commands::broker::api::encoded;
use rmqtop_forecast::{Contents, Risk};
use rmqtop_model::queues::exposure::USUAL_DELIVERY_LIMIT;
use rmqtop_model::{
    Ends, ExposedClient, ExposedQueue, ExposedSubscription, Exposure, FailureKind, HostName,
    NodeName, QueueFigures, QueueId, QueueName, Shown, SourceFailure, SourceKind, VhostName,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::time::timeout;

const CONSUMERS: &str = "consumers?columns=queue,ack_required,arguments,channel_details";
const CONNECTIONS: &str =
    "connections?columns=name,user,vhost,node,client_properties.connection_name";
const EXCHANGES: &str = "exchanges?disable_stats=true&columns=vhost,auto_delete";
const COUNTS: &str = "queues?disable_stats=true&enable_queue_totals=true&columns=vhost,name,messages,\
    messages_ready,messages_unacknowledged";
const STATISTICS: &str = "queues?columns=vhost,name,type,messages,messages_persistent,message_bytes,\
    consumers,message_stats.ack_details";
const REDELIVERIES: &str = "queues?columns=vhost,name,message_stats.redeliver";
/// Longer than the 30 minutes for which the broker lets a consumer hold a message by default.
const PAST_REDELIVERIES: &str =
    "columns=message_stats.redeliver_details&msg_rates_age=2400&msg_rates_incr=60";
/// How many queues are asked one by one.
const SINGLY: usize = 50;
/// How many of them at once.
const AT_ONCE: usize = 8;

/// A member that answers for the cluster.
#[derive(Debug)]
pub struct ExposureReader {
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
        let answer = Box::pin(asked).await?;
        // The broker's answer for a list that it does not keep, because its statistics are disabled.
        let is_disabled = answer.status == StatusCode::BAD_REQUEST
            && wire::reason(&answer).is_some_and(|reason| reason.contains("disabled"));
        expect_ok(answer).map_err(|failure| SourceFailure {
            kind: if is_disabled {
                FailureKind::Absent
            } else {
                failure.kind
            },
            ..failure
        })
    }

    async fn rows<T>(
        &self,
        path: &str,
        read: fn(&Value) -> Option<T>,
    ) -> Result<Vec<T>, SourceFailure> {
        wire::every_row(&self.get(path).await?, |row| read(&wire::exactly(row)?))
    }

    async fn list(&self, path: &str) -> Result<BTreeMap<QueueId, ExposedQueue>, SourceFailure> {
        parse_aside(self.get(path).await?, rows::exposed_queues).await
    }

    /// Every queue, without figures.
    pub async fn queues(&self) -> Result<Exposure, SourceFailure> {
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

    /// Adds the consumers, the connections of shovels, and the cluster's name.
    pub async fn add_clients(&self, exposure: &mut Exposure) -> Result<(), SourceFailure> {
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
        let name = name.and_then(|answer| wire::whole::<Value>(&answer));
        exposure.cluster_name = name.as_ref().ok().and_then(|row| text_at(row, "/name"));
        let (consumers, connections) = clients?;
        let by_queue = exposure.consumers.insert(BTreeMap::new());
        for (queue, consumer) in consumers {
            by_queue.entry(queue).or_default().push(consumer);
        }
        let (shovels, all): (Vec<_>, Vec<_>) = connections.into_iter().unzip();
        exposure.shovel_connections = shovels.into_iter().flatten().collect();
        exposure.connections = all.into_iter().flatten().collect();
        name.map(drop)
    }

    /// Adds the virtual hosts that have auto-delete exchanges.
    pub async fn add_exchanges(&self, exposure: &mut Exposure) -> Result<(), SourceFailure> {
        let read = |row: &Value| {
            let is_auto_delete = row.get("auto_delete") == Some(&Value::Bool(true));
            Some(is_auto_delete.then_some(VhostName(text_at(row, "/vhost")?)))
        };
        let vhosts = self.rows(EXCHANGES, read).await?;
        exposure.with_auto_delete_exchanges = vhosts.into_iter().flatten().collect();
        Ok(())
    }

    /// Gives up on a small request for which a member waits, perhaps for a dead peer.
    async fn promptly<T>(
        &self,
        path: &str,
        asked: impl Future<Output = Result<T, SourceFailure>>,
    ) -> Result<T, SourceFailure> {
        let limit = self.api.stretch(gaps::LIMIT);
        let answer = timeout(limit, Box::pin(asked)).await;
        answer.unwrap_or_else(|_elapsed| {
            let route = path.split('?').next().unwrap_or_default();
            let words = format!("/api/{route}: no answer within {} s", limit.as_secs());
            Err(SourceFailure::new(FailureKind::Mute, words))
        })
    }

    /// One queue as the member on `host` reports it.
    async fn queue(
        &self,
        host: &HostName,
        (vhost, name): &QueueId,
        query: &str,
    ) -> Result<Value, SourceFailure> {
        let (vhost, name) = (encoded(vhost.0.raw()), encoded(name.0.raw()));
        let path = format!("queues/{vhost}/{name}?{query}");
        let answer = self.promptly(&path, self.api.get(host, &path)).await?;
        wire::whole(&expect_ok(answer)?)
    }

    /// Adds the owners of the first of these exclusive queues. Only the member on a queue's own host names its owner
    /// (seen on 3.9.9), and only once the queue has reported.
    pub async fn add_owners(
        &self,
        exposure: &mut Exposure,
        queues: &[(QueueId, Option<HostName>)],
    ) -> Result<(), SourceFailure> {
        let owner = async |(id, host): &(QueueId, Option<HostName>)| {
            let host = host.as_ref().unwrap_or(&self.host);
            self.queue(host, id, "columns=name,owner_pid_details").await
        };
        exposure
            .owners
            .extend(queues.iter().map(|(id, _)| (id.clone(), None)));
        let (asked, _) = queues.split_at(queues.len().min(SINGLY));
        let mut outcome = Ok(());
        for some in asked.chunks(AT_ONCE) {
            let asking: Vec<_> = some.iter().map(&owner).collect();
            for ((id, _), row) in some.iter().zip(join_all(asking).await) {
                match row {
                    Ok(row) => {
                        let name = text_at(&row, "/owner_pid_details/name");
                        exposure.owners.insert(id.clone(), name);
                    }
                    // The queue has gone with its client.
                    Err(failure) if failure.kind == FailureKind::Absent => {}
                    Err(failure) => outcome = Err(failure),
                }
            }
        }
        outcome
    }

    /// Adds those of `queues` whose statistics prove that no held message is at its delivery limit. A reading that
    /// fails proves nothing, so its queues stay at risk.
    pub async fn add_redeliveries(&self, exposure: &mut Exposure, queues: &BTreeSet<QueueId>) {
        let rows = self.rows(REDELIVERIES, |row| {
            let id = (
                VhostName(text_at(row, "/vhost")?),
                QueueName(text_at(row, "/name")?),
            );
            Some((id, Redeliveries::of(row)))
        });
        let mut few = Vec::new();
        for (id, redeliveries) in rows.await.into_iter().flatten() {
            match redeliveries {
                Redeliveries::Harmless => exposure.rarely_redelivering.extend([id]),
                Redeliveries::Few(total) if queues.contains(&id) => few.push((id, total)),
                Redeliveries::Few(_) | Redeliveries::Unproved => {}
            }
        }
        if few.is_empty() {
            return;
        }
        // The statistics go on calling a queue empty for some seconds, so it is asked itself.
        let counts = self.counts().await.unwrap_or_default();
        let is_empty = |id: &QueueId| {
            let counted = counts.get(id);
            counted.is_some_and(|it| it.report.figures.messages == Some(0))
        };
        let (empty, mut few): (Vec<_>, Vec<_>) = few.into_iter().partition(|(id, _)| is_empty(id));
        exposure
            .rarely_redelivering
            .extend(empty.into_iter().map(|(id, _)| id));
        let settled = async |(id, total): &(QueueId, u64)| {
            let row = self.queue(&self.host, id, PAST_REDELIVERIES).await.ok()?;
            has_stood_at(&row, *total).then(|| id.clone())
        };
        few.truncate(SINGLY);
        for some in few.chunks(AT_ONCE) {
            let asking: Vec<_> = some.iter().map(&settled).collect();
            let found = join_all(asking).await.into_iter().flatten();
            exposure.rarely_redelivering.extend(found);
        }
    }

    /// What each queue says that it holds now. It fails if a member is slow to ask them.
    pub async fn counts(&self) -> Result<BTreeMap<QueueId, ExposedQueue>, SourceFailure> {
        self.promptly(COUNTS, self.list(COUNTS)).await
    }

    /// The kinds of messages that plugins keep on one node, outside any queue.
    pub async fn node_local_messages(&self) -> Result<Vec<Risk>, SourceFailure> {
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
    pub async fn add_counts(&self, exposure: &mut Exposure) -> Result<(), SourceFailure> {
        let (counts, statistics) = tokio::join!(self.list(COUNTS), self.list(STATISTICS));
        let counts = counts?;
        // An auto-delete queue that is not listed any more has gone with its consumers.
        exposure
            .queues
            .retain(|id, queue| queue.report.auto_delete != Some(true) || counts.contains_key(id));
        let unsampled = ExposedQueue::default();
        for (id, counted) in counts {
            let sampled = statistics.as_ref().ok().and_then(|all| all.get(&id));
            if let Some(queue) = exposure.queues.get_mut(&id) {
                update(queue, counted.report.figures, sampled.unwrap_or(&unsampled));
            }
        }
        statistics.map(drop)
    }
}

/// What the count of a queue's redeliveries says about the messages that its consumers hold.
///
/// Each member counts for its own clients, and starts from zero with its app. So a low count does not bound how often
/// a message has come back. It does include the last delivery of each held message, because the holder's member has
/// run since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Redeliveries {
    /// Every held message is at its first delivery.
    Harmless,
    /// Harmless too, if the queue is empty or all of them are older than any held message.
    Few(u64),
    Unproved,
}

impl Redeliveries {
    fn of(row: &Value) -> Self {
        let count = row.pointer("/message_stats/redeliver");
        match count.and_then(Value::as_u64) {
            Some(USUAL_DELIVERY_LIMIT..) | None => Self::Unproved,
            Some(0) => Self::Harmless,
            Some(few) => Self::Few(few),
        }
    }
}

/// Whether the count of redeliveries was `total` in every sample. The broker gives 0 for the time before a count began.
fn has_stood_at(row: &Value, total: u64) -> bool {
    let samples = row.pointer("/message_stats/redeliver_details/samples");
    samples.and_then(Value::as_array).is_some_and(|samples| {
        let is_total = |sample: &Value| sample.get("sample").and_then(Value::as_u64) == Some(total);
        samples.len() > 1 && samples.iter().all(is_total)
    })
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
    let newer = messages.saturating_sub(persistent.saturating_add(queue.transient));
    queue.unsampled = if newer > persistent { newer } else { 0 };
}

fn client(row: &Value, name: &str) -> ExposedClient {
    let known =
        |pointer: &str| text_at(row, pointer).filter(|it| !matches!(it.raw(), "" | "unknown"));
    let name = known(name);
    ExposedClient {
        ends: name.as_ref().and_then(|it| Ends::from_name(it.raw())),
        user: known("/user"),
        vhost: known("/vhost").map(VhostName),
        node: known("/node").and_then(|it| NodeName::parse(it.raw()).ok()),
        name,
    }
}

fn subscription(row: &Value) -> Option<(QueueId, ExposedSubscription)> {
    let queue = (
        VhostName(text_at(row, "/queue/vhost")?),
        QueueName(text_at(row, "/queue/name")?),
    );
    let consumer = ExposedSubscription {
        client: ExposedClient {
            vhost: Some(queue.0.clone()),
            ..row
                .get("channel_details")
                .map_or_default(|it| client(it, "/connection_name"))
        },
        ends_on_failover: row.pointer("/arguments/x-cancel-on-ha-failover")
            == Some(&Value::Bool(true)),
        acknowledges: row.get("ack_required") != Some(&Value::Bool(false)),
    };
    Some((queue, consumer))
}

fn shovel_connection(row: &Value) -> Option<(Shown, ExposedClient)> {
    let given = row
        .pointer("/client_properties/connection_name")?
        .as_str()?;
    Some((
        Shown::new(given.strip_prefix("Shovel ")?),
        client(row, "/name"),
    ))
}
