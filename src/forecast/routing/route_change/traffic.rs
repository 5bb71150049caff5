//! Who sends messages into a virtual host: the rates of its exchanges, the clients that retry a missing one, and the
//! shovels. A shovel that waits reports no destination, so its definition is read.

use crate::routing::route_trace::exchange_label;
use rmqtop_model::definitions::vhost_in;
use rmqtop_model::{
    ErrorObject, ErrorReason, IntoTree, Model, Moment, ObjectQuery, PolicyPattern, QueueName,
    Shown, Subject, VhostName,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct Traffic {
    /// Messages per second, for the exchanges that get any.
    pub(super) rates: BTreeMap<String, f64>,
    /// The missing exchanges to which clients keep publishing; `None` without the brokers' logs.
    pub(super) retried: Option<BTreeSet<String>>,
    /// The channels that are known never to have published.
    pub(super) quiet_channels: BTreeSet<String>,
    /// `None` if this user cannot list them.
    pub(super) shovels: Option<Vec<Shovel>>,
}

/// A shovel that may deliver to this virtual host.
#[derive(Debug)]
pub(super) struct Shovel {
    pub(super) name: Shown,
    /// `None` if each message keeps its own.
    pub(super) exchange: Option<String>,
    /// Likewise.
    pub(super) key: Option<String>,
    /// Its source, if that is a queue of this virtual host.
    pub(super) local_queue: Option<QueueName>,
    /// Whether it reads an exchange through a queue of its own, which goes whenever the shovel fails.
    pub(super) has_own_queue: bool,
    /// `None` if its source cannot be counted from here.
    pub(super) backlog: Option<u64>,
}

const SHOVEL_FIELDS: [&str; 8] = [
    "name",
    "value.src-uri",
    "value.src-queue",
    "value.src-exchange",
    "value.dest-uri",
    "value.dest-queue",
    "value.dest-exchange",
    "value.dest-exchange-key",
];

fn query(list: &str, columns: &[&str]) -> ObjectQuery {
    ObjectQuery {
        path: format!("{list}?columns={}", columns.join(",")),
        fields: columns
            .iter()
            .map(|column| format!("/{}", column.replace('.', "/")))
            .collect(),
        has_uris: false,
    }
}

fn encoded(vhost: &VhostName) -> impl std::fmt::Display {
    percent_encoding::utf8_percent_encode(vhost.0.raw(), percent_encoding::NON_ALPHANUMERIC)
}

/// Without a range of samples, 3.10 often reports the rate of a steady publisher as 0.
fn rates(vhost: &VhostName) -> Subject {
    let columns = [
        "name",
        "message_stats.publish_in_details.rate",
        "message_stats.publish_in_details.avg_rate",
    ];
    let mut query = query(&format!("exchanges/{}", encoded(vhost)), &columns);
    query.path += "&msg_rates_age=30&msg_rates_incr=5";
    Subject::Object(query)
}

fn channels(vhost: &VhostName) -> Subject {
    Subject::Object(query(
        &format!("vhosts/{}/channels", encoded(vhost)),
        &["name", "message_stats.publish"],
    ))
}

fn shovels() -> Subject {
    Subject::Object(ObjectQuery {
        has_uris: true,
        ..query("parameters/shovel", &SHOVEL_FIELDS)
    })
}

/// What a forecast reads besides the virtual host itself, given what is known so far.
pub fn traffic_subjects(model: &Model, vhost: &VhostName) -> Vec<Subject> {
    let may_list = model
        .user
        .last()
        .is_none_or(|user| user.has_any(&["policymaker", "administrator"]));
    let sources = shovels_into(model, vhost)
        .into_iter()
        .flatten()
        .filter_map(|(_, source)| source);
    let foreign = sources
        .filter(|(own, _)| own != vhost)
        .map(|(own, queue)| Subject::queue(&own, &queue));
    let mut queues = model
        .vhost_report(vhost)
        .into_iter()
        .flat_map(|report| &report.queues);
    let depends_on_channels = queues
        .any(|(_, queue)| queue.auto_delete == Some(true) && queue.figures.messages != Some(0));
    foreign
        .chain(depends_on_channels.then(|| channels(vhost)))
        .chain([rates(vhost)])
        .chain(may_list.then(shovels))
        .collect()
}

/// The virtual host and the name of a shovel's source queue.
type SourceQueue = Option<(VhostName, QueueName)>;

fn rows_of<'a>(model: &'a Model, subject: &Subject) -> Option<&'a [Vec<Value>]> {
    Some(
        model
            .objects
            .of(subject)?
            .last()?
            .rows
            .as_deref()
            .unwrap_or_default(),
    )
}

pub(super) fn observed(model: &Model, vhost: &VhostName, now: Moment) -> Traffic {
    let rate = |row: &Vec<Value>| {
        Some((
            row.first()?.as_str()?.to_owned(),
            row.iter()
                .filter_map(Value::as_f64)
                .find(|rate| *rate > 0.0)?,
        ))
    };
    let counted = |(shovel, source): (Shovel, SourceQueue)| Shovel {
        backlog: source.and_then(|(own, queue)| match model.vhost_report(&own) {
            Some(report) => {
                report
                    .queues
                    .iter()
                    .find(|(name, _)| *name == queue)?
                    .1
                    .figures
                    .messages
            }
            None => {
                model
                    .queue
                    .of(&Subject::queue(&own, &queue))?
                    .last()?
                    .figures
                    .messages
            }
        }),
        ..shovel
    };
    Traffic {
        rates: rows_of(model, &rates(vhost))
            .into_iter()
            .flatten()
            .filter_map(rate)
            .into_map(),
        quiet_channels: rows_of(model, &channels(vhost))
            .into_iter()
            .flatten()
            .filter(|row| rate(row).is_none())
            .filter_map(|row| Some(row.first()?.as_str()?.to_owned()))
            .into_set(),
        retried: retried_exchanges(model, vhost, now),
        shovels: shovels_into(model, vhost).map(|all| all.into_iter().map(counted).collect()),
    }
}

fn retried_exchanges(model: &Model, vhost: &VhostName, now: Moment) -> Option<BTreeSet<String>> {
    let errors = model.all_client_errors(now).ok()?.into_iter();
    let missing = errors
        .filter(|error| {
            error.reason == ErrorReason::NotFound
                && error.vhost.as_ref().is_none_or(|own| own == vhost)
        })
        .filter(|error| {
            error
                .latest
                .operation
                .as_ref()
                .is_none_or(|method| method.raw() == "basic.publish")
        })
        .filter_map(|error| match error.latest.object? {
            ErrorObject::Exchange(name) => Some(name.raw().to_owned()),
            ErrorObject::Queue(_) => None,
        });
    Some(missing.into_set())
}

fn shovels_into(model: &Model, vhost: &VhostName) -> Option<Vec<(Shovel, SourceQueue)>> {
    Some(
        rows_of(model, &shovels())?
            .iter()
            .filter_map(|row| shovel_into(model, vhost, row))
            .collect(),
    )
}

fn shovel_into(model: &Model, vhost: &VhostName, row: &[Value]) -> Option<(Shovel, SourceQueue)> {
    // Several URIs lead to the same place.
    let texts: Vec<Option<&str>> = row
        .iter()
        .map(|value| value.get(0).unwrap_or(value).as_str())
        .collect();
    let [
        name,
        from,
        source_queue,
        source_exchange,
        to,
        queue,
        exchange,
        key,
    ] = texts.try_into().ok()?;
    let starts_here = is_own_uri(model, from?);
    let ends_here = is_own_uri(model, to?);
    // A name that is not known may still lead here, unless the shovel's other end is this cluster.
    if vhost_in(to?)? != vhost.0.raw() || (starts_here && !ends_here) {
        return None;
    }
    let source = vhost_in(from?)
        .zip(source_queue)
        .filter(|_| starts_here == ends_here);
    let source = source.map(|(own, queue)| (VhostName::new(&own), QueueName::new(queue)));
    let shovel = Shovel {
        name: Shown::new(name?),
        exchange: queue
            .map(|_| "")
            .or(exchange)
            .or(source_exchange)
            .map(str::to_owned),
        key: queue.or(key).map(str::to_owned),
        local_queue: source
            .clone()
            .filter(|(own, _)| own == vhost)
            .map(|(_, queue)| queue),
        has_own_queue: source_queue.is_none() && source_exchange.is_some(),
        backlog: None,
    };
    Some((shovel, source))
}

fn is_own_uri(model: &Model, uri: &str) -> bool {
    let place = uri.split_once("://").map_or(uri, |(_, place)| place);
    let host = place.split(['/', ':']).next().unwrap_or_default();
    ["", "localhost", "127.0.0.1"].contains(&host)
        || model
            .inventory
            .vips
            .iter()
            .any(|vip| vip.to_string() == host)
        || model
            .inventory
            .hosts
            .iter()
            .any(|own| own.name.as_str() == host || own.address == host)
}

impl Traffic {
    /// Whether some exchanges that `old` permits get messages, and `new` permits all of those.
    pub(super) fn stays_permitted(&self, old: &PolicyPattern, new: &PolicyPattern) -> bool {
        let live = self.rates.keys().map(|name| exchange_label(name));
        let mut used = live
            .filter(|name| old.matches(name.raw()) != Some(false))
            .peekable();
        used.peek().is_some() && used.all(|name| new.matches(name.raw()) == Some(true))
    }
}
