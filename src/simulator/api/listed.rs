//! Owns the JSON of resources that are only listed, such as exchanges, bindings and users. All of
//! it is derived from the queues and clients of the simulated cluster.

use super::clients;
use crate::api;
use crate::world::{Lifetime, Queue, World};
use serde_json::{Value, json};

/// The built-in exchanges of a virtual host, plus one for the applications.
const EXCHANGES: [(&str, &str); 8] = [
    ("", "direct"),
    ("amq.direct", "direct"),
    ("amq.fanout", "fanout"),
    ("amq.headers", "headers"),
    ("amq.match", "headers"),
    ("amq.rabbitmq.trace", "topic"),
    ("amq.topic", "topic"),
    ("events", "topic"),
];

pub(super) fn exchanges(world: &World) -> Vec<Value> {
    let published = world.traffic().published;
    let row = |(name, kind): (&str, &str)| {
        let share = match name {
            "events" => 0.75,
            "" => 0.25,
            _ => 0.0,
        };
        json!({
            "name": name, "vhost": "/", "type": kind, "durable": true, "auto_delete": false,
            "internal": name == "amq.rabbitmq.trace", "arguments": {},
            "message_stats": { "publish_in_details": { "rate": published * share } },
        })
    };
    EXCHANGES.into_iter().map(row).collect()
}

/// Each queue is bound to the default exchange and to the applications' exchange.
pub(super) fn bindings<C: FromIterator<Value>>(world: &World) -> C {
    let names = world.queues().iter().map(|queue| queue.name.0.raw());
    let of = |name: &str| {
        ["", "events"].map(|source| {
            json!({
                "source": source, "vhost": "/", "destination": name, "destination_type": "queue",
                "routing_key": name, "arguments": {}, "properties_key": name,
            })
        })
    };
    names.flat_map(of).collect()
}

pub(super) fn vhosts(world: &World, at: usize) -> Vec<Value> {
    let messages: u64 = world.queues().iter().map(|queue| queue.messages).sum();
    let held: u64 = world
        .queues()
        .iter()
        .map(|queue| queue.unacknowledged)
        .sum();
    let hosts = world
        .seen_by(at)
        .iter()
        .filter_map(|member| world.host(member));
    let state = hosts.map(|host| (host.node.to_string(), Value::from("running")));
    vec![json!({
        "name": "/", "description": "Default virtual host", "tags": [], "tracing": false,
        "default_queue_type": "classic", "cluster_state": state.collect::<Value>(),
        "messages": messages, "messages_ready": messages - held, "messages_unacknowledged": held,
    })]
}

/// The broker's users: rmqtop and the applications.
fn names() -> Vec<&'static str> {
    let mut names: Vec<&str> = clients::users().chain([api::USER]).collect();
    names.sort_unstable();
    names.dedup();
    names
}

pub(super) fn users() -> Vec<Value> {
    let row = |name: &str| {
        let tags: &[&str] = if name == api::USER {
            &["administrator"]
        } else {
            &[]
        };
        json!({ "name": name, "tags": tags, "limits": {} })
    };
    names().into_iter().map(row).collect()
}

pub(super) fn permissions() -> Vec<Value> {
    let row = |name| json!({ "user": name, "vhost": "/", "configure": ".*", "write": ".*", "read": ".*" });
    names().into_iter().map(row).collect()
}

/// The contents of a definitions export, which omits the built-in exchanges.
pub(crate) fn definitions(world: &World) -> Value {
    let own = |row: &Value, key: &str| {
        let name = row[key].as_str().unwrap_or_default();
        !name.is_empty() && !name.starts_with("amq.")
    };
    let mut exchanges = exchanges(world);
    exchanges.retain(|row| own(row, "name"));
    let mut bindings: Vec<Value> = bindings(world);
    bindings.retain(|row| own(row, "source"));
    let queues = world.queues().iter();
    let queues = queues.map(|queue| json!({ "name": queue.name.0.raw(), "vhost": "/", "arguments": { "x-queue-type": queue.type_name() } }));
    json!({
        "rabbitmq_version": world.release().version(),
        "users": users(), "vhosts": [{ "name": "/" }], "permissions": permissions(),
        "topic_permissions": [], "parameters": [], "global_parameters": [],
        "policies": super::json::policies(world), "queues": queues.collect::<Vec<_>>(),
        "exchanges": exchanges, "bindings": bindings,
    })
}

/// The consumers of the wanted queues, pairing all consumers with the consuming channels.
pub(super) fn consumers<C: FromIterator<Value>>(
    world: &World,
    is_wanted: impl Fn(&Queue) -> bool,
) -> C {
    let channels = clients::channels(world);
    let channels = channels.iter().flat_map(|channel| {
        let count = channel["consumer_count"].as_u64().unwrap_or(0);
        (0..count).map(move |_| channel)
    });
    let queues = world.queues().iter();
    let queues = queues.flat_map(|queue| (0..queue.consumers).map(move |_| queue));
    let row = |((number, queue), channel): ((usize, &Queue), &Value)| {
        let name = channel["name"].as_str().unwrap_or_default();
        json!({
            "queue": { "name": queue.name.0.raw(), "vhost": "/" },
            "consumer_tag": format!("ctag-{number}"), "active": true, "ack_required": true,
            "exclusive": false, "prefetch_count": channel["prefetch_count"],
            "channel_details": {
                "name": name, "number": 1,
                "connection_name": name.trim_end_matches(" (1)"), "user": channel["user"],
                "node": channel["node"],
            },
        })
    };
    let pairs = queues.enumerate().zip(channels);
    let wanted = world.queues().iter().filter(|queue| is_wanted(queue));
    pairs
        .filter(|((_, queue), _)| is_wanted(queue))
        .map(row)
        .chain(wanted.filter_map(|queue| idle_consumer(world, queue)))
        .collect()
}

/// The consumer that keeps an auto-delete queue alive.
fn idle_consumer(world: &World, queue: &Queue) -> Option<Value> {
    let Lifetime::AutoDelete(consumer_on) = queue.lifetime else {
        return None;
    };
    Some(json!({
        "queue": { "name": queue.name.0.raw(), "vhost": "/" },
        "consumer_tag": "idle", "active": true, "ack_required": true,
        "channel_details": { "user": "mail", "node": world.host(consumer_on)?.node },
    }))
}

/// Two of the features that RabbitMQ 4 lists as deprecated.
pub(super) fn deprecated() -> Value {
    json!([
        {
            "name": "classic_queue_mirroring", "desc": "", "state": "denied",
            "deprecation_phase": "removed"
        },
        {
            "name": "management_metrics_collection", "desc": "", "state": "permitted",
            "deprecation_phase": "permitted_by_default"
        },
    ])
}
