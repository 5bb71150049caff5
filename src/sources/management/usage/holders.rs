//! Counts a queue towards the client that answers for it: its MQTT sessions, the exclusive queues of which it has many or
//! large ones, and a large queue whose messages it does not acknowledge.

use crate::management::wire::{self, count_at, text_at};
use crate::management::{Api, expect_ok};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::queues::family;
use rmqtop_model::{Figure, HostName, Load, Ordered, Owner, QueueName, Shown, VhostName};
use serde_json::Value;
use std::collections::BTreeMap;

/// How many of the largest families are looked at, from what size in bytes or queues, and how many queues of each.
const FAMILIES: usize = 4;
const LARGE: u64 = 8_000_000;
const MANY: usize = 100;
const WITNESSES: usize = 3;

type HeldQueue = (VhostName, QueueName);
type ClientsByName<'a> = BTreeMap<&'a Shown, &'a Load>;

/// What tells one application from another.
fn application(client: &Load) -> Option<(String, Option<&Shown>)> {
    let Owner::Client { login, .. } = &client.owner else {
        return None;
    };
    Some((
        family::pattern(login.name.as_ref().map_or("", Shown::raw)),
        login.user.as_ref(),
    ))
}

async fn holder<'a>(
    api: &Api,
    host: &HostName,
    (vhost, name): &HeldQueue,
    clients: &ClientsByName<'a>,
) -> Option<&'a Load> {
    let path = format!(
        "queues/{}/{}?columns=exclusive,owner_pid_details,consumer_details,messages,messages_unacknowledged",
        encoded(vhost.0.raw()),
        encoded(name.0.raw())
    );
    let row: Value = wire::whole(&api.get(host, &path).await.and_then(expect_ok).ok()?).ok()?;
    let consumers = row
        .get("consumer_details")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let names = consumers
        .filter_map(|consumer| text_at(consumer, "/channel_details/connection_name"))
        .chain(text_at(&row, "/owner_pid_details/name"));
    let client = names
        .filter_map(|name| clients.get(&name).copied())
        .max_by_key(|client| client.figures.count(Figure::Unacknowledged))?;
    let is_held = count_at(&row, "/messages_unacknowledged")
        .filter(|held| *held >= 100)
        .is_some_and(|held| Some(held * 2) > count_at(&row, "/messages"));
    (is_held || row.get("exclusive") == Some(&Value::Bool(true))).then_some(client)
}

fn mqtt_sessions(
    queues: &[(HeldQueue, u64)],
    clients: &ClientsByName<'_>,
) -> BTreeMap<HeldQueue, Owner> {
    let is_mqtt = |client: &&&Load| matches!(&client.owner, Owner::Client { login, .. } if login.uncounted.as_ref().is_some_and(|protocol| protocol.raw() == "MQTT"));
    let mut devices = BTreeMap::new();
    devices.extend(
        clients
            .values()
            .filter(is_mqtt)
            .filter_map(|client| Some((application(client)?.0, &client.owner))),
    );
    let mut owners = BTreeMap::new();
    owners.extend(queues.iter().filter_map(|(key, _)| {
        let (id, _) = key
            .1
            .0
            .raw()
            .strip_prefix("mqtt-subscription-")?
            .rsplit_once("qos")?;
        Some((
            key.clone(),
            Owner::clone(devices.get(&family::pattern(id))?),
        ))
    }));
    owners
}

async fn owners(api: &Api, host: &HostName, loads: &[Load]) -> BTreeMap<HeldQueue, Owner> {
    let mut clients = ClientsByName::new();
    let mut sizes: BTreeMap<HeldQueue, u64> = BTreeMap::new();
    for load in loads {
        match &load.owner {
            Owner::Client { connection, .. } => {
                clients.entry(connection).or_insert(load);
            }
            Owner::Queue { vhost, name } => {
                *sizes.entry((vhost.clone(), name.clone())).or_default() +=
                    load.memory.unwrap_or(0);
            }
            Owner::Part(_) => {}
        }
    }
    let mut queues = Vec::from_iter(sizes);
    let mut owners = mqtt_sessions(&queues, &clients);
    queues.retain(|(key, _)| !owners.contains_key(key));
    let groups = family::group(&queues, |((vhost, name), _)| (vhost, name.0.raw()));
    let mut families: Vec<_> = groups
        .into_iter()
        .map(|group| {
            (
                group.members.iter().map(|(_, size)| size).sum::<u64>(),
                group.members,
            )
        })
        .filter(|(size, members)| *size >= LARGE || members.len() >= MANY)
        .collect();
    families.order_by_key(|(size, _)| std::cmp::Reverse(*size));
    families.truncate(FAMILIES);
    for (_, members) in families {
        let mut found = Vec::new();
        for (key, _) in members.iter().step_by(members.len().div_ceil(WITNESSES)) {
            found.push(holder(api, host, key, &clients).await);
        }
        if let Some(Some(first)) = found.first()
            && found
                .iter()
                .all(|other| other.and_then(application) == application(first))
        {
            owners.extend(
                members
                    .iter()
                    .map(|(key, _)| (key.clone(), first.owner.clone())),
            );
        }
    }
    owners
}

pub(super) async fn assign(api: &Api, host: &HostName, loads: &mut [Load]) {
    let owners = owners(api, host, loads).await;
    for load in loads {
        if let Owner::Queue { vhost, name } = &load.owner
            && let Some(owner) = owners.get(&(vhost.clone(), name.clone()))
        {
            load.owner = owner.clone();
            load.figures.keep_contents();
        }
    }
}
