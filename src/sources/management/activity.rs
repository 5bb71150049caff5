//! The publishers and stream readers that the management API knows.

use super::wire::{self, count_at, text_at};
use super::{Api, expect_ok};
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{
    ClientActivity, FailureKind, HostName, Ordered, Publication, QueueName, Shown, SourceFailure,
    StreamReader, Target, VhostName,
};
use serde_json::Value;
use std::collections::BTreeSet;

const RATES_MODE: &str = "overview?disable_stats=true&columns=node,rates_mode";
/// Without a range, old releases often give a rate of zero.
const RANGE: &str = "msg_rates_age=30&msg_rates_incr=5";
/// Each channel and each exchange takes a request.
const MOST_OBJECTS: usize = 40;
const AT_ONCE: usize = 4;
const MOST_ROWS: usize = 5000;

pub(super) fn reader(row: &Value) -> Option<StreamReader> {
    // The broker reports zeros for a reader that has not got anything yet.
    let has_read = count_at(row, "/consumed") != Some(0);
    Some(StreamReader {
        connection: text_at(row, "/connection_details/name"),
        user: text_at(row, "/connection_details/user"),
        vhost: VhostName(text_at(row, "/queue/vhost")?),
        stream: QueueName(text_at(row, "/queue/name")?),
        name: text_at(row, "/properties/name"),
        offset: count_at(row, "/offset").filter(|_| has_read),
        lag: count_at(row, "/offset_lag").filter(|_| has_read),
    })
}

fn stream_publisher(row: &Value) -> Option<Publication> {
    Some(Publication {
        connection: text_at(row, "/connection_details/name"),
        user: text_at(row, "/connection_details/user"),
        vhost: VhostName(text_at(row, "/queue/vhost")?),
        exchange: None,
        target: Target::Queue(QueueName(text_at(row, "/queue/name")?)),
        messages: count_at(row, "/published")?,
        rate: None,
    })
}

pub(super) async fn of_streams(
    api: &Api,
    host: &HostName,
) -> Result<ClientActivity, SourceFailure> {
    let (readers, publishers) = tokio::try_join!(
        api.optional_rows(host, "stream/consumers", reader),
        api.optional_rows(host, "stream/publishers", stream_publisher)
    )?;
    let readers = readers.ok_or_else(|| {
        SourceFailure::new(
            FailureKind::Absent,
            "the plugin rabbitmq_stream_management is off",
        )
    })?;
    Ok(ClientActivity {
        publications: publishers.unwrap_or_default().rows,
        readers: readers.rows,
        ..ClientActivity::default()
    })
}

/// The objects at these paths; `Null` for one that has gone.
async fn objects(
    api: &Api,
    host: &HostName,
    paths: Vec<String>,
) -> Result<Vec<Value>, SourceFailure> {
    let mut all = Vec::new();
    for some in paths.chunks(AT_ONCE) {
        let asked: Vec<_> = some.iter().map(|path| api.get(host, path)).collect();
        for answer in join_all(asked).await {
            all.push(match answer.and_then(expect_ok) {
                Err(failure) if failure.kind == FailureKind::Absent => Value::Null,
                answer => wire::whole(&answer?)?,
            });
        }
    }
    Ok(all)
}

fn list<'a>(object: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    object
        .get(field)
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
}

/// An exchange lists its channels too, but names only those of the member that is asked.
fn of_channel(channel: &Value) -> impl Iterator<Item = Publication> {
    list(channel, "publishes").filter_map(|row| {
        Some(Publication {
            connection: text_at(channel, "/connection_details/name"),
            user: text_at(channel, "/user"),
            vhost: VhostName(text_at(channel, "/vhost")?),
            exchange: Some(text_at(row, "/exchange/name")?),
            target: Target::Exchange,
            messages: count_at(row, "/stats/publish")?,
            rate: row
                .pointer("/stats/publish_details/avg_rate")
                .or(row.pointer("/stats/publish_details/rate"))
                .and_then(Value::as_f64),
        })
    })
}

fn exchange_path(row: &Publication) -> String {
    let name = row
        .exchange
        .as_ref()
        .filter(|name| !name.is_empty())
        .map_or("amq.default", Shown::raw);
    format!("exchanges/{}/{}", encoded(row.vhost.0.raw()), encoded(name))
}

/// The API tells which exchanges a channel feeds, and which queues those feed, but not whose messages go where.
pub(super) async fn of_exchanges(
    api: &Api,
    host: &HostName,
) -> Result<ClientActivity, SourceFailure> {
    let overview: Value = wire::whole(&expect_ok(api.get(host, RATES_MODE).await?)?)?;
    if overview
        .get("rates_mode")
        .is_none_or(|mode| mode != "detailed")
    {
        return Ok(ClientActivity::default());
    }
    let channels = busiest_channels(api, host).await?;
    let paths = channels
        .iter()
        .take(MOST_OBJECTS)
        .map(|(_, name)| format!("channels/{}?{RANGE}", encoded(name.raw())))
        .collect();
    let mut rows: Vec<Publication> = objects(api, host, paths)
        .await?
        .iter()
        .flat_map(of_channel)
        .collect();
    rows.order_by_key(Publication::rank);
    let mut seen = BTreeSet::new();
    let mut paths: Vec<String> = rows
        .iter()
        .map(exchange_path)
        .filter(|path| seen.insert(path.clone()))
        .collect();
    paths.truncate(MOST_OBJECTS);
    let exchanges = objects(api, host, paths.clone()).await?;
    let onward = paths.iter().zip(&exchanges).flat_map(|(path, exchange)| {
        rows.iter()
            .filter(move |row| exchange_path(row) == *path)
            .flat_map(|row| {
                let queues =
                    list(exchange, "outgoing").filter_map(|link| text_at(link, "/queue/name"));
                queues.map(|name| Publication {
                    target: Target::Towards(QueueName(name)),
                    ..row.clone()
                })
            })
    });
    let publications: Vec<Publication> =
        rows.iter().cloned().chain(onward).take(MOST_ROWS).collect();
    Ok(ClientActivity {
        counts_channels: true,
        is_cut: channels.len().max(seen.len()) > MOST_OBJECTS || publications.len() >= MOST_ROWS,
        publications,
        readers: Vec::new(),
    })
}

async fn busiest_channels(api: &Api, host: &HostName) -> Result<Vec<(f64, Shown)>, SourceFailure> {
    let busy = |row: &Value| {
        let rate = row
            .pointer("/message_stats/publish_details/avg_rate")?
            .as_f64()
            .filter(|rate| *rate > 0.0)?;
        Some((rate, text_at(row, "/name")?))
    };
    let path = format!("channels?{RANGE}&columns=name,message_stats.publish_details.avg_rate");
    let mut channels = api
        .optional_rows(host, &path, busy)
        .await?
        .unwrap_or_default()
        .rows;
    channels.order_by(|one, other| other.0.total_cmp(&one.0));
    Ok(channels)
}
