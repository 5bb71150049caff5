//! The exchanges, bindings, users, permissions, links and virtual hosts of the simulated cluster: those that it starts
//! with, and what requests have added and removed. Links and operator policies are only listed; they have no effect.

use super::{Answer, USER, listed};
use crate::world::World;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::IntoTree;
use rmqtop_model::definitions::digest;
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn text<'r>(row: &'r Value, field: &str) -> &'r str {
    row.get(field).and_then(Value::as_str).unwrap_or_default()
}

/// The path of a row, without encoding.
fn key(list: &str, row: &Value) -> Vec<String> {
    let own = |field| text(row, field);
    let parts = match list {
        "exchanges" => vec![
            own("vhost"),
            Some(own("name"))
                .filter(|it| !it.is_empty())
                .unwrap_or("amq.default"),
        ],
        "bindings" => vec![
            own("vhost"),
            "e",
            own("source"),
            own("destination_type").get(..1).unwrap_or_default(),
            own("destination"),
            own("properties_key"),
        ],
        "permissions" => vec![own("vhost"), own("user")],
        "topic-permissions" => vec![own("vhost"), own("user"), own("exchange")],
        "operator-policies" => vec![own("vhost"), own("name")],
        "parameters" => vec![own("component"), own("vhost"), own("name")],
        _ => vec![own("name")],
    };
    std::iter::once(list)
        .chain(parts)
        .map(str::to_owned)
        .collect()
}

/// `None` for another list, and for the bindings, which may be very many, while no request has changed anything.
pub(super) fn rows(world: &World, at: usize, list: &str) -> Option<Vec<Value>> {
    let mut all = match list {
        _ if world.declared.is_empty() && list == "bindings" => return None,
        "exchanges" => listed::exchanges(world),
        "bindings" => listed::bindings(world),
        "users" => listed::users(),
        "permissions" => listed::permissions(),
        "vhosts" => listed::vhosts(world, at),
        "parameters" => vec![json!({
            "component": "federation-upstream", "vhost": "/", "name": "warehouse",
            "value": { "uri": "amqps://link:secret@mq.warehouse.example", "ack-mode": "on-confirm" },
        })],
        "topic-permissions" | "operator-policies" => Vec::new(),
        _ => return None,
    };
    all.retain(|row| !world.declared.contains_key(&key(list, row)));
    let added = world
        .declared
        .iter()
        .filter(|(key, _)| key.first().is_some_and(|it| it == list));
    all.extend(added.filter_map(|(_, row)| row.clone()));
    let queues: BTreeSet<&str> = world
        .queues()
        .iter()
        .filter(|_| list == "bindings")
        .map(|it| it.name.0.raw())
        .into_set();
    all.retain(|row| {
        text(row, "destination_type") != "queue" || queues.contains(text(row, "destination"))
    });
    Some(all)
}

fn add(world: &mut World, list: &str, row: Value) {
    world.declared.insert(key(list, &row), Some(row));
}

/// Removes an object with those that depend on it.
fn remove(world: &mut World, at: usize, path: &[&str]) {
    let depends = |row: &Value| match path {
        ["vhosts", vhost] => text(row, "vhost") == *vhost,
        ["users", user] => text(row, "user") == *user,
        ["exchanges", vhost, name] => {
            text(row, "vhost") == *vhost
                && (text(row, "source") == *name
                    || (text(row, "destination_type"), text(row, "destination"))
                        == ("exchange", name))
        }
        _ => false,
    };
    world
        .declared
        .insert(path.iter().map(|it| (*it).to_owned()).collect(), None);
    for list in [
        "exchanges",
        "bindings",
        "permissions",
        "topic-permissions",
        "operator-policies",
        "parameters",
    ] {
        let gone = rows(world, at, list).into_iter().flatten().filter(depends);
        world
            .declared
            .extend(gone.map(|row| (key(list, &row), None)));
    }
}

fn with(mut row: Value, more: &Value) -> Value {
    if let Some((row, more)) = row.as_object_mut().zip(more.as_object()) {
        row.extend(more.clone());
    }
    row
}

fn put(world: &mut World, at: usize, path: &[&str], body: Value) -> Option<()> {
    match path {
        [list @ ("exchanges" | "operator-policies"), vhost, name] => add(
            world,
            list,
            with(body, &json!({ "vhost": vhost, "name": name })),
        ),
        [list @ ("permissions" | "topic-permissions"), vhost, user] => add(
            world,
            list,
            with(body, &json!({ "vhost": vhost, "user": user })),
        ),
        ["parameters", component, vhost, name] => add(
            world,
            "parameters",
            with(
                body,
                &json!({ "component": component, "vhost": vhost, "name": name }),
            ),
        ),
        ["users", name] => {
            let tags: Vec<&str> = text(&body, "tags")
                .split(',')
                .filter(|it| !it.is_empty())
                .collect();
            add(
                world,
                "users",
                json!({ "name": name, "tags": tags, "limits": {} }),
            );
        }
        ["vhosts", name] => put_vhost(world, at, name, &body),
        ["bindings", vhost, "e", source, kind, destination] => {
            let name = format!(
                "{}~{:.6}",
                encoded(text(&body, "routing_key")),
                digest(&body.to_string())
            );
            let kind = if *kind == "q" { "queue" } else { "exchange" };
            add(
                world,
                "bindings",
                with(
                    body,
                    &json!({ "vhost": vhost, "source": source, "destination_type": kind, "destination": destination, "properties_key": name }),
                ),
            );
        }
        ["queues", "/", name] => world.declare_queue(name, body.get("arguments")?),
        _ => return None,
    }
    Some(())
}

fn get(world: &World, at: usize, path: &[&str]) -> Option<Answer> {
    let (list, rest) = path.split_first()?;
    match path {
        ["queues" | "consumers", vhost] if *vhost != "/" => return Some(Answer::of(&json!([]))),
        ["queues", "/", name, "bindings"] => {
            let all = rows(world, at, "bindings")?.into_iter();
            return Some(
                all.filter(|it| {
                    (text(it, "destination_type"), text(it, "destination")) == ("queue", name)
                })
                .collect(),
            );
        }
        ["vhosts", vhost, list @ "topic-permissions"] => {
            let all = rows(world, at, list)?.into_iter();
            return Some(all.filter(|row| text(row, "vhost") == *vhost).collect());
        }
        ["shovels"] => return Some(shovels(world, at).collect()),
        _ => {}
    }
    let all = rows(world, at, list)
        .or_else(|| (*list == "bindings" && rest.len() > 1).then(|| listed::bindings(world)))?;
    let mut found = all.into_iter().filter(|row| {
        key(list, row)
            .iter()
            .zip(path)
            .all(|(own, asked)| own == asked)
    });
    let absent = || Answer::fault(404, "Object Not Found", "Not Found");
    Some(match path {
        ["users", _] => found.next().map_or_else(absent, |it| {
            Answer::of(&with(
                it,
                &json!({ "password_hash": "", "hashing_algorithm": "" }),
            ))
        }),
        ["vhosts", _]
        | ["exchanges" | "permissions" | "operator-policies", _, _]
        | ["parameters", _, _, _] => found.next().map_or_else(absent, |it| Answer::of(&it)),
        _ => found.collect(),
    })
}

fn shovels(world: &World, at: usize) -> impl Iterator<Item = Value> {
    let parameters = rows(world, at, "parameters").into_iter().flatten();
    parameters.filter(|row| text(row, "component") == "shovel").map(|row| {
        json!({ "name": text(&row, "name"), "vhost": text(&row, "vhost"), "type": "dynamic", "state": "running", "node": world.host(0).map(|host| &host.node) })
    })
}

pub(super) fn answer(
    world: &mut World,
    at: usize,
    (method, path): (&str, &[&str]),
    body: &str,
) -> Option<Answer> {
    match (method, path) {
        ("GET", _) => return get(world, at, path),
        ("PUT", ["queues", vhost, _]) | ("DELETE", ["vhosts", vhost])
            if (*vhost == "/") == (method == "DELETE") =>
        {
            return Some(Answer::fault(
                400,
                "bad_request",
                "the demo keeps all its queues in the virtual host /",
            ));
        }
        (
            "DELETE",
            ["users" | "vhosts", _]
            | ["exchanges" | "permissions" | "operator-policies", _, _]
            | ["parameters" | "topic-permissions", _, _, _]
            | ["bindings", ..],
        ) => remove(world, at, path),
        ("PUT" | "POST", _) => put(world, at, path, serde_json::from_str(body).ok()?)?,
        _ => return None,
    }
    Some(Answer::empty(204))
}

/// Creates a virtual host. One that exists only takes over the fields of `body`.
fn put_vhost(world: &mut World, at: usize, name: &str, body: &Value) {
    let mut vhosts = rows(world, at, "vhosts").into_iter().flatten();
    if let Some(existing) = vhosts.find(|row| text(row, "name") == name) {
        return add(world, "vhosts", with(existing, body));
    }
    let created = json!({ "name": name, "tags": [], "messages": 0 });
    add(world, "vhosts", with(created, body));
    add(
        world,
        "permissions",
        json!({ "vhost": name, "user": USER, "configure": ".*", "write": ".*", "read": ".*" }),
    );
    for row in listed::exchanges(world)
        .into_iter()
        .filter(|it| text(it, "name") != "events")
    {
        add(
            world,
            "exchanges",
            with(row, &json!({ "vhost": name, "message_stats": {} })),
        );
    }
}
