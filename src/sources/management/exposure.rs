//! Reads an `Exposure`: the queues, clients and messages that a disruptive plan could harm. The planner calls only the
//! `add_` methods that its steps need, because the counts and the statistics cost the broker much.

mod redeliveries;

use super::queue_list::{MIRRORS, PLAIN, count};
use super::wire::{self, text_at};
use super::{Api, CLUSTER_NAME, ClusterView, expect_ok, gaps, parse_aside, rows, tags};
use crate::http::Answer;
use futures_util::future::{join_all, try_join};
use reqwest::StatusCode;
use rmqtop_commands::broker::api::encoded;
use rmqtop_forecast::{Contents, Risk};
use rmqtop_model::{
    Ends, ExposedClient, ExposedQueue, ExposedSubscription, Exposure, FailureKind, HostName,
    NodeName, QueueFigures, QueueId, QueueName, Shown, SourceFailure, SourceKind, VhostName,
};
use serde_json::Value;
use std::collections::BTreeMap;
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

    /// Adds the consumers, the connections, and the cluster's name. If only the name fails, the rest is still added.
    pub async fn add_clients(&self, exposure: &mut Exposure) -> Result<(), SourceFailure> {
        let clients = try_join(
            self.rows(CONSUMERS, subscription),
            self.rows(CONNECTIONS, connection),
        );
        let (clients, name) = tokio::join!(clients, self.cluster_name());
        exposure.cluster_name = name.as_ref().ok().cloned().flatten();
        let (consumers, connections) = clients?;
        let by_queue = exposure.consumers.insert(BTreeMap::new());
        for (queue, consumer) in consumers {
            by_queue.entry(queue).or_default().push(consumer);
        }
        exposure.shovel_connections.clear();
        exposure.connections.clear();
        for Connection {
            vhost,
            shovel,
            client,
        } in connections
        {
            if let Some(shovel) = shovel {
                exposure
                    .shovel_connections
                    .extend([(shovel, client.clone())]);
            }
            if let Some(vhost) = vhost {
                exposure.connections.extend([(vhost, client)]);
            }
        }
        name.map(drop)
    }

    async fn cluster_name(&self) -> Result<Option<Shown>, SourceFailure> {
        let row: Value = wire::whole(&self.get(CLUSTER_NAME).await?)?;
        Ok(text_at(&row, "/name"))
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
                merge_figures(queue, counted.report.figures, sampled.unwrap_or(&unsampled));
            }
        }
        statistics.map(drop)
    }
}

/// Gives `queue` its current counts, and estimates what only the statistics know: bytes, and transient messages.
/// `sampled` is the queue in those statistics, which may be some seconds old.
fn merge_figures(queue: &mut ExposedQueue, counted: QueueFigures, sampled: &ExposedQueue) {
    let figures = sampled.report.figures;
    queue.report.acknowledged = sampled.report.acknowledged;
    queue.report.figures = QueueFigures {
        bytes: counted
            .messages
            .and_then(|messages| Contents(figures).all().part(messages).bytes),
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
    // If more messages are newer than the sample than it had persistent ones, it says too little about them.
    let newer = messages.saturating_sub(persistent.saturating_add(queue.transient));
    queue.unsampled = if newer > persistent { newer } else { 0 };
}

fn client(row: &Value, name: &str) -> ExposedClient {
    let known =
        |pointer: &str| text_at(row, pointer).filter(|text| !matches!(text.raw(), "" | "unknown"));
    let name = known(name);
    ExposedClient {
        ends: name.as_ref().and_then(|name| Ends::from_name(name.raw())),
        user: known("/user"),
        vhost: known("/vhost").map(VhostName),
        node: known("/node").and_then(|node| NodeName::parse(node.raw()).ok()),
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
                .map_or_default(|channel| client(channel, "/connection_name"))
        },
        ends_on_failover: row.pointer("/arguments/x-cancel-on-ha-failover")
            == Some(&Value::Bool(true)),
        acknowledges: row.get("ack_required") != Some(&Value::Bool(false)),
    };
    Some((queue, consumer))
}

struct Connection {
    vhost: Option<VhostName>,
    /// The name of the shovel that has opened it.
    shovel: Option<Shown>,
    client: ExposedClient,
}

#[expect(
    clippy::unnecessary_wraps,
    reason = "`rows` takes parsers that may fail"
)]
fn connection(row: &Value) -> Option<Connection> {
    let label = row
        .pointer("/client_properties/connection_name")
        .and_then(Value::as_str);
    Some(Connection {
        vhost: text_at(row, "/vhost").map(VhostName),
        shovel: label
            .and_then(|label| label.strip_prefix("Shovel "))
            .map(Shown::new),
        client: client(row, "/name"),
    })
}
