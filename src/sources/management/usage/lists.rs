//! Reads the work and the figures of every connection, channel and queue from the management API.

use super::churn::Churn;
use crate::management::wire::{self, count_at, text_at};
use crate::management::{Api, catalog, connections, expect_ok};
use rmqtop_model::{
    FailureKind, FanOut, Figure, HostName, Load, NodeName, Owner, QueueName, Shown, SourceFailure,
    UsageReport, VhostName,
};
use serde_json::Value;
use std::collections::BTreeMap;

/// A longer list with statistics would occupy the broker for many seconds.
const MOST: u64 = 20_000;
const NODES: &str = "nodes?columns=name,running,mem_used,connection_created_details.rate,\
                     connection_closed_details.rate,channel_created_details.rate,\
                     channel_closed_details.rate,queue_declared_details.rate,\
                     queue_created_details.rate,queue_deleted_details.rate";
const CONNECTIONS: &str = "connections?columns=name,node,vhost,user,protocol,channels,\
                           connected_at,container_id,client_properties.connection_name,\
                           client_properties.client_id,client_properties.product,\
                           client_properties.platform,client_properties.version,recv_oct,\
                           recv_oct_details.rate,send_oct_details.rate";
const CHANNELS: &str = "channels?columns=connection_details.name,consumer_count,\
                        messages_uncommitted,messages_unacknowledged,prefetch_count,\
                        global_prefetch_count,message_stats.publish,message_stats.deliver";
const QUEUES: &str = "queues?columns=vhost,name,type,node,messages,messages_unacknowledged,\
                      message_bytes,message_bytes_ram,memory,consumers";
const EXCHANGES: &str = "exchanges?columns=vhost,name,message_stats.publish_in_details.rate,\
                         message_stats.publish_out_details.rate&sort=message_stats.\
                         publish_out_details.rate&sort_reverse=true&page=1&page_size=20";
/// A fan-out is wide from so many copies of each message on, and matters from so many copies a second.
const WIDE: f64 = 10.0;
const COPIES: f64 = 50.0;
/// A channel that takes so many reductions a second for fewer messages than this is busy with other requests.
const BUSY_CHANNEL: f64 = 10_000.0;
const FEW_MESSAGES: f64 = 5.0;
const RATES: [(&str, Figure); 9] = [
    ("publish", Figure::Publishes),
    ("deliver", Figure::Deliveries),
    ("deliver_no_ack", Figure::Deliveries),
    ("redeliver", Figure::Redeliveries),
    ("get", Figure::Fetches),
    ("get_no_ack", Figure::Fetches),
    ("get_empty", Figure::EmptyPolls),
    ("drop_unroutable", Figure::Unroutable),
    ("return_unroutable", Figure::Unroutable),
];
const COUNTS: [(&str, Figure); 9] = [
    ("/channels", Figure::Channels),
    ("/recv_oct_details/rate", Figure::BytesIn),
    ("/send_oct_details/rate", Figure::BytesOut),
    ("/consumer_count", Figure::Consumers),
    ("/consumers", Figure::Consumers),
    ("/messages_uncommitted", Figure::Uncommitted),
    ("/messages_unacknowledged", Figure::Unacknowledged),
    ("/messages", Figure::Messages),
    ("/message_bytes", Figure::MessageBytes),
];

/// The least memory that each of them takes: about half of what idle ones took on 4.3.
const LEAST_BYTES: [(Figure, u64); 3] = [
    (Figure::Connections, 3000),
    (Figure::Channels, 3000),
    (Figure::Consumers, 500),
];

/// A connection with its channels.
struct UsageClient {
    load: Load,
    vhost: Option<Shown>,
    bytes: u64,
    published: u64,
}

impl UsageClient {
    /// The API has no memory of clients. A transaction holds its part of all that the client has sent.
    fn with_least_memory(self) -> Load {
        let figures = &self.load.figures;
        let open = figures.count(Figure::Uncommitted);
        let in_transaction = self.bytes.checked_div(open + self.published).unwrap_or(0) * open;
        let own: u64 = LEAST_BYTES
            .iter()
            .map(|(figure, bytes)| figures.count(*figure) * bytes)
            .sum();
        Load {
            memory: Some(in_transaction + own),
            ..self.load
        }
    }
}

fn number(row: &Value, pointer: &str) -> Option<f64> {
    row.pointer(pointer)?.as_f64().map(|value| value.max(0.0))
}

pub(super) fn node_at(row: &Value, field: &str) -> Option<NodeName> {
    NodeName::parse(row.get(field)?.as_str()?).ok()
}

pub(super) fn owner(connection: &Value) -> Option<Owner> {
    Some(Owner::Client {
        connection: text_at(connection, "/name")?,
        login: catalog::login(connection),
    })
}

fn load(row: &Value, node: NodeName, owner: Owner) -> Load {
    let mut load = Load {
        work: number(row, "/reductions_details/rate"),
        ..Load::new(node, owner)
    };
    for (pointer, figure) in COUNTS {
        load.figures
            .add(figure, number(row, pointer).unwrap_or(0.0));
    }
    for (counter, figure) in RATES
        .into_iter()
        .filter(|_| row.get("message_stats").is_some())
    {
        load.figures.add(
            figure,
            number(row, &format!("/message_stats/{counter}_details/rate")).unwrap_or(0.0),
        );
    }
    let limits = ["/prefetch_count", "/global_prefetch_count"].map(|limit| count_at(row, limit));
    if matches!(limits, [Some(0), Some(0) | None]) && load.figures.get(Figure::Consumers) > 0.0 {
        load.figures.add(
            Figure::WithoutPrefetch,
            load.figures.get(Figure::Unacknowledged),
        );
    }
    let held = load.figures.get(Figure::Unacknowledged);
    if number(row, "/message_stats/deliver").is_some_and(|given| given > 0.0 && given <= held) {
        load.figures.add(Figure::NeverAcknowledged, held);
    }
    load
}

fn queue(row: &Value) -> Option<Load> {
    let owner = Owner::Queue {
        vhost: VhostName(text_at(row, "/vhost")?),
        name: QueueName(text_at(row, "/name")?),
    };
    // What a stream keeps is no backlog.
    let mut counted = row.clone();
    if row.get("type").is_some_and(|kind| kind == "stream") {
        counted.as_object_mut()?.remove("messages");
    }
    let mut load = load(&counted, node_at(row, "node")?, owner);
    load.memory = count_at(row, "/memory")
        .map(|own| own.saturating_add(count_at(row, "/message_bytes_ram").unwrap_or(0)));
    load.figures.add(Figure::Queues, 1.0);
    Some(load)
}

fn client(row: &Value) -> Option<(Shown, UsageClient)> {
    let mut load = load(row, node_at(row, "node")?, owner(row)?);
    load.figures.add(Figure::Connections, 1.0);
    Some((
        text_at(row, "/name")?,
        UsageClient {
            load,
            vhost: text_at(row, "/vhost"),
            bytes: count_at(row, "/recv_oct").unwrap_or(0),
            published: 0,
        },
    ))
}

fn member(row: &Value) -> Option<(Churn, Option<u64>)> {
    let rate = |counter: &str| number(row, &format!("/{counter}_details/rate")).unwrap_or(0.0);
    let churn = Churn {
        node: node_at(row, "name").filter(|_| row.get("running") == Some(&Value::Bool(true)))?,
        connections: rate("connection_created").min(rate("connection_closed")),
        channels: rate("channel_created").min(rate("channel_closed")),
        queues: rate("queue_created").min(rate("queue_deleted")),
        declarations: (rate("queue_declared") - rate("queue_created")).max(0.0),
    };
    Some((churn, count_at(row, "/mem_used")))
}

/// With `management.rates_mode = none`, every channel seems to move no messages.
async fn counts_messages(api: &Api, host: &HostName) -> bool {
    let answer = api
        .get(host, "overview?columns=rates_mode")
        .await
        .and_then(expect_ok);
    let overview: Option<Value> = answer.ok().and_then(|body| wire::whole(&body).ok());
    let mode = overview.and_then(|overview| text_at(&overview, "/rates_mode"));
    mode.is_some_and(|mode| mode.raw() != "none")
}

async fn all_clients(
    api: &Api,
    host: &HostName,
    tail: &str,
) -> Result<BTreeMap<Shown, UsageClient>, SourceFailure> {
    let mut all = BTreeMap::new();
    all.extend(
        api.optional_rows(host, &format!("{CONNECTIONS}{tail}"), client)
            .await?
            .unwrap_or_default()
            .rows,
    );
    let channel = |row: &Value| {
        let connection = text_at(row, "/connection_details/name")?;
        let known: &UsageClient = all.get(&connection)?;
        Some((
            load(row, known.load.node.clone(), known.load.owner.clone()),
            connection,
            count_at(row, "/message_stats/publish"),
        ))
    };
    let channels = api
        .optional_rows(host, &format!("{CHANNELS}{tail}"), channel)
        .await?;
    let mut channels = channels.unwrap_or_default().rows;
    let is_suspect = |(channel, ..): &&mut (Load, Shown, Option<u64>)| {
        let (published, delivered) = channel.figures.traffic();
        channel.work >= Some(BUSY_CHANNEL) && published + delivered < FEW_MESSAGES
    };
    let suspects: Vec<_> = channels.iter_mut().filter(is_suspect).collect();
    if !suspects.is_empty() && counts_messages(api, host).await {
        for (channel, ..) in suspects {
            channel
                .figures
                .add(Figure::RequestWork, channel.work.unwrap_or(0.0));
        }
    }
    for (channel, connection, published) in channels {
        all.entry(connection).and_modify(|client| {
            client.load.work = client
                .load
                .work
                .map(|work| work + channel.work.unwrap_or(0.0))
                .or(channel.work);
            client.load.figures.add_all(&channel.figures);
            client.published += published.unwrap_or(0);
        });
    }
    Ok(all)
}

/// The exchanges that make many copies. They are listed only if the queues take in far more than the clients publish.
async fn fan_outs(
    api: &Api,
    host: &HostName,
    clients: &BTreeMap<Shown, UsageClient>,
    queues: &[Load],
    range: &str,
) -> Vec<FanOut> {
    let published = |load: &Load| load.figures.get(Figure::Publishes);
    let sent: f64 = clients.values().map(|client| published(&client.load)).sum();
    if queues.iter().map(published).sum::<f64>() < sent * 1.2 + COPIES {
        return Vec::new();
    }
    let fan_out = |row: &Value| {
        let incoming =
            number(row, "/message_stats/publish_in_details/rate").filter(|rate| *rate > 0.0)?;
        let copies = number(row, "/message_stats/publish_out_details/rate")?;
        let vhost = text_at(row, "/vhost")?;
        let own = clients.iter().filter(|(_, client)| {
            client.vhost.as_ref() == Some(&vhost) && published(&client.load) > 0.0
        });
        (copies >= COPIES && copies >= incoming * WIDE).then_some(FanOut {
            publishers: own.map(|(name, _)| name.clone()).collect(),
            exchange: text_at(row, "/name")?,
            vhost: VhostName(vhost),
            incoming,
            copies,
        })
    };
    let page = api
        .optional_rows(host, &format!("{EXCHANGES}{range}"), fan_out)
        .await;
    page.ok().flatten().unwrap_or_default().rows
}

async fn members(
    api: &Api,
    host: &HostName,
    range: &str,
) -> Result<Vec<(Churn, Option<u64>)>, SourceFailure> {
    let page = api
        .optional_rows(host, &format!("{NODES}{range}"), member)
        .await?;
    let page = page
        .ok_or_else(|| SourceFailure::new(FailureKind::Forbidden, "it needs the tag monitoring"))?;
    if page.rows.iter().all(|(_, memory)| memory.is_none()) {
        return Err(SourceFailure::new(
            FailureKind::Absent,
            "the brokers keep no statistics",
        ));
    }
    Ok(page.rows)
}

/// Returns what comes and goes on each member.
pub(super) async fn add(
    api: &Api,
    host: &HostName,
    queues: Option<u64>,
    report: &mut UsageReport,
) -> Result<Vec<Churn>, SourceFailure> {
    // The rate of the last five seconds would be zero between two reports.
    let range = api.long_interval(host).await.map_or_default(|seconds| {
        ["data_rates", "msg_rates", "node_stats"]
            .map(|kind| format!("&{kind}_age={seconds}&{kind}_incr={seconds}"))
            .concat()
    });
    let rates = RATES
        .map(|(counter, _)| format!(",message_stats.{counter}_details.rate"))
        .concat();
    let tail = format!(",reductions_details.rate{rates}{range}");
    let members = members(api, host, &range).await?;
    for (churn, memory) in &members {
        report.members.entry(churn.node.clone()).or_default().memory = *memory;
    }
    let mut clients = BTreeMap::new();
    if connections::count(api, host).await? <= Some(MOST) {
        clients = all_clients(api, host, &tail).await?;
    } else {
        report
            .gaps
            .push("there are too many connections to list them".into());
    }
    if queues <= Some(MOST) {
        let page = api
            .optional_rows(host, &format!("{QUEUES}{tail}"), queue)
            .await?;
        let rows = page.unwrap_or_default().rows;
        report
            .gaps
            .extend(hidden(api, host, queues, rows.len() as u64).await);
        report.fan_outs = Box::pin(fan_outs(api, host, &clients, &rows, &range)).await;
        report.loads = rows;
    } else {
        report
            .gaps
            .push("there are too many queues to list them".into());
    }
    report.loads.splice(
        ..0,
        clients.into_values().map(UsageClient::with_least_memory),
    );
    // The statistics of a member that has stopped stay listed for a while.
    report
        .loads
        .retain(|load| report.members.contains_key(&load.node));
    Ok(members.into_iter().map(|(churn, _)| churn).collect())
}

async fn hidden(api: &Api, host: &HostName, queues: Option<u64>, listed: u64) -> Option<Shown> {
    let missing = queues?.saturating_sub(listed);
    let is_restricted = !api
        .known_user(host)
        .await
        .ok()??
        .has_any(&["administrator"]);
    (is_restricted && missing > 3 + listed / 20).then(|| {
        Shown::new(&format!(
            "{missing} queues are hidden: this user needs a permission in their vhosts"
        ))
    })
}
