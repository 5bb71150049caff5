//! Owns the management API of the simulated brokers: the response to each request, in the format of
//! the recorded releases (`tests/fixtures`). Pure: maps a request and the cluster to a status and a
//! body. `queues` builds the queue rows, `clients` the connection and channel rows, and `json` the
//! rest.

mod admin;
pub(crate) mod clients;
mod declared;
pub(crate) mod haproxy_stats;
pub(crate) mod http;
mod json;
pub(crate) mod listed;
mod node_samples;
mod objects;
mod queues;
mod samples;

use crate::world::{Refused, World};
use queues::{Figures, Listing};
use rmqtop_model::{
    ApplyTo, Definition, DeleteCondition, IntoTree, PolicyName, PolicyRule, Shown, VhostName,
};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The one user of the simulated cluster.
pub(crate) const USER: &str = "demo";

/// A request, and whether its login is valid.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request<'r> {
    /// `GET`, `PUT`, `DELETE`, `POST`.
    pub method: &'r str,
    /// The path after `/api/`.
    pub path: &'r str,
    /// The part after `?`.
    pub query: &'r str,
    /// Whether the credentials are valid.
    pub login: Login,
    /// The body of the request.
    pub body: &'r str,
}

/// Whether the credentials match the demo's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Login {
    /// Valid credentials.
    Right,
    /// Invalid or missing credentials.
    Wrong,
}

/// A response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Answer {
    /// HTTP status.
    pub status: u16,
    /// The body.
    pub body: Body,
}

/// The body of a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Body {
    /// The complete text.
    Whole(String),
    /// A list of queues, generated in chunks while it is sent.
    Queues(Listing),
}

impl Answer {
    fn of(value: &Value) -> Self {
        Self {
            status: 200,
            body: Body::Whole(value.to_string()),
        }
    }

    fn empty(status: u16) -> Self {
        Self {
            status,
            body: Body::Whole(String::new()),
        }
    }

    fn fault(status: u16, error: &str, reason: &str) -> Self {
        Self {
            status,
            body: Body::Whole(json!({ "error": error, "reason": reason }).to_string()),
        }
    }

    fn no(value: &Value) -> Self {
        Self {
            status: 503,
            ..Self::of(value)
        }
    }
}

/// A long list. Its rows take far less memory as text than as trees.
impl FromIterator<Value> for Answer {
    fn from_iter<I: IntoIterator<Item = Value>>(rows: I) -> Self {
        let mut text = String::from("[");
        for (number, row) in rows.into_iter().enumerate() {
            text.extend([if number == 0 { "" } else { "," }, &row.to_string()]);
        }
        Self {
            status: 200,
            body: Body::Whole(text + "]"),
        }
    }
}

/// Whether a node can answer this path without contacting its peers.
pub(crate) fn is_own_word(path: &str) -> bool {
    matches!(path, "whoami" | "version" | "cluster-name")
}

/// The response of the broker on host `at`.
pub(crate) fn answer(world: &mut World, at: usize, request: Request<'_>) -> Answer {
    let knows_us = world.host(at).is_some_and(|host| host.broker.data.kin == 0);
    if request.login == Login::Wrong || !knows_us {
        return Answer::fault(401, "not_authorised", "Login failed");
    }
    let path: Vec<String> = request.path.split('/').map(decoded).collect();
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    if let Some(answer) = admin::answer(world, request.method, &path, request.body) {
        return answer;
    }
    if let Some(answer) = declared::answer(world, at, (request.method, &path), request.body) {
        return answer;
    }
    match (request.method, path.as_slice()) {
        ("GET", path) => objects::read(world, request.path)
            .unwrap_or_else(|| get(world, at, path, request.query)),
        ("PUT", ["policies", vhost, name]) => put_policy(world, vhost, name, request.body),
        ("DELETE", ["policies", "/", name]) => {
            if world.clear_policy(name) {
                Answer::empty(204)
            } else {
                Answer::fault(404, "Object Not Found", "Not Found")
            }
        }
        ("DELETE", ["queues", "/", name]) => {
            let given = |it: &DeleteCondition| request.query.contains(&format!("{it}=true"));
            let only = [DeleteCondition::IfEmpty, DeleteCondition::IfUnused];
            let only: Vec<DeleteCondition> = only.into_iter().filter(given).collect();
            removal(world.delete_queue(name, &only))
        }
        ("DELETE", ["queues", "/", name, "contents"]) => removal(world.purge_queue(name)),
        ("DELETE", ["connections", "username", user]) => {
            for number in clients::of_user(world, user) {
                world.hang_up(number);
            }
            Answer::empty(204)
        }
        ("DELETE", ["connections", name]) => match clients::called(world, name) {
            Some(number) => {
                world.hang_up(number);
                Answer::empty(204)
            }
            None => Answer::fault(404, "Object Not Found", "Not Found"),
        },
        ("POST", ["queues", "/", name, "actions"]) => {
            if world.release().has_mirrors() {
                world.sync_queue(name);
                Answer::empty(204)
            } else {
                Answer::fault(400, "bad_request", "unknown action: sync")
            }
        }
        ("PUT" | "POST" | "DELETE", [_, _, ..]) => objects::write(world, request),
        _ => Answer::fault(405, "method_not_allowed", "Method Not Allowed"),
    }
}

fn removal(removed: Result<(), Refused>) -> Answer {
    match removed {
        Ok(()) => Answer::empty(204),
        Err((status, reason)) => Answer::fault(status, "bad_request", &reason),
    }
}

#[expect(clippy::too_many_lines, reason = "a table: the answer to each path")]
fn get(world: &World, at: usize, path: &[&str], query: &str) -> Answer {
    let asked = Query::read(query);
    let release = world.release();
    match path {
        ["whoami"] => Answer::of(&json::whoami()),
        ["version"] if release.has_version_alone() => Answer::of(&json!(world.version_on(at))),
        ["cluster-name"] => Answer::of(&json!({ "name": world.name() })),
        ["overview"] if query.contains("lengths_age=") => Answer::of(&samples::added(
            world,
            json::overview(world, at, Stats::On),
            query,
        )),
        ["overview"] => Answer::of(&asked.only(json::overview(world, at, asked.stats))),
        ["nodes"] if query.contains("node_stats_age=") => node_samples::answer(world, at),
        ["nodes"] => Answer::of(
            &json::nodes(world, at)
                .into_iter()
                .map(|row| asked.only(row))
                .collect(),
        ),
        ["nodes", name] => match json::inside(world, at, name) {
            Some(row) => Answer::of(&asked.only(row)),
            None => Answer::fault(404, "Object Not Found", "Not Found"),
        },
        ["queues"] | ["queues", "/"] => Answer {
            status: 200,
            body: Body::Queues(Listing {
                viewer: at,
                columns: asked.columns.clone(),
                figures: match (asked.stats, asked.totals) {
                    (Stats::On, _) => Figures::All,
                    (Stats::Off, true) => Figures::Depths,
                    (Stats::Off, false) => Figures::None,
                },
            }),
        },
        ["queues", "/", name] => match queues::one(world, at, name, asked.columns.as_ref()) {
            Some(row) => Answer::of(&asked.only(row)),
            None => Answer::fault(404, "Object Not Found", "Not Found"),
        },
        ["queues", "/", name, "bindings"] => Answer::of(&queues::bindings(name)),
        ["auth", "attempts", _] => Answer::of(&json::attempts()),
        ["policies"] => Answer::of(&json::policies(world)),
        ["feature-flags"] => Answer::of(&json::flags(world)),
        ["deprecated-features"] if !release.has_mirrors() => Answer::of(&listed::deprecated()),
        ["bindings"] | ["bindings", "/"] => listed::bindings(world),
        ["consumers"] | ["consumers", "/"] => listed::consumers(world, |_| true),
        ["definitions"] => Answer::of(&listed::definitions(world)),
        ["stream", "consumers"] => clients::readers(world).into_iter().collect(),
        ["stream", "publishers"] => Answer::of(&json!([])),
        ["connections"] => Answer::of(&asked.page(match asked.stats {
            Stats::On => clients::connections(world),
            Stats::Off => clients::tracked(world),
        })),
        ["connections", name] => match clients::connection(world, name) {
            Some(row) => Answer::of(&row),
            None => Answer::fault(404, "Object Not Found", "Not Found"),
        },
        ["channels"] => Answer::of(&asked.page(clients::channels(world))),
        ["health", "checks", "alarms"] => verdict(json::alarms(world, at)),
        ["health", "checks", "node-is-quorum-critical"] => verdict(json::critical(world, at)),
        ["health", "checks", "virtual-hosts"] => verdict(None),
        _ => Answer::fault(404, "Object Not Found", "Not Found"),
    }
}

/// A failed health check answers with 503.
fn verdict(fault: Option<Value>) -> Answer {
    match fault {
        None => Answer::of(&json!({ "status": "ok" })),
        Some(fault) => Answer::no(&fault),
    }
}

fn put_policy(world: &mut World, vhost: &str, name: &str, body: &str) -> Answer {
    let rule = serde_json::from_str(body).ok().and_then(|body: Value| {
        Some(PolicyRule {
            vhost: VhostName::new(vhost),
            name: PolicyName(Shown::new(name)),
            pattern: Shown::new(body.get("pattern")?.as_str()?),
            apply_to: ApplyTo::parse(body.get("apply-to")?.as_str()?).ok()?,
            priority: body.get("priority")?.as_i64()?,
            definition: Definition::parse(&body.get("definition")?.to_string()).ok()?,
        })
    });
    let Some(rule) = rule else {
        return Answer::fault(400, "bad_request", "the policy cannot be understood");
    };
    let mirrors = rule.definition.mirroring();
    if let Some(key) = mirrors.first().filter(|_| !world.release().has_mirrors()) {
        let reason = format!(
            "Validation failed\n\n[{{<<\"{key}\">>}}] are not recognised policy settings\n"
        );
        return Answer::fault(400, "bad_request", &reason);
    }
    let is_new = !world
        .policies()
        .iter()
        .any(|known| known.is(&rule.vhost, &rule.name));
    world.set_policy(rule);
    Answer::empty(if is_new { 201 } else { 204 })
}

/// Whether statistics are requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stats {
    /// Statistics are included.
    On,
    /// `disable_stats=true`.
    Off,
}

/// The query string.
struct Query {
    columns: Option<BTreeSet<String>>,
    stats: Stats,
    totals: bool,
    page_size: Option<usize>,
}

impl Query {
    fn read(text: &str) -> Self {
        let mut query = Self {
            columns: None,
            stats: Stats::On,
            totals: false,
            page_size: None,
        };
        for (key, value) in text.split('&').filter_map(|part| part.split_once('=')) {
            match (key, value) {
                ("columns", names) => {
                    // Return the whole object, even if only a nested field is requested.
                    let outer = |name: &str| decoded(name.split('.').next().unwrap_or(name));
                    query.columns = Some(names.split(',').map(outer).into_set());
                }
                ("page_size", size) => query.page_size = size.parse().ok(),
                ("disable_stats", "true") => query.stats = Stats::Off,
                ("enable_queue_totals", "true") => query.totals = true,
                _ => {}
            }
        }
        query
    }

    /// The rows with the requested columns, or the first page of them.
    fn page(&self, rows: Vec<Value>) -> Value {
        let all = rows.len();
        let size = self.page_size.unwrap_or(all);
        let rows = rows.into_iter().take(size).map(|row| self.only(row));
        let rows: Vec<Value> = rows.collect();
        if self.page_size.is_none() {
            return Value::Array(rows);
        }
        json!({
            "total_count": all, "filtered_count": all, "item_count": rows.len(),
            "page": 1, "page_size": size, "page_count": all.div_ceil(size.max(1)), "items": rows,
        })
    }

    /// The row, reduced to the requested columns.
    fn only(&self, mut row: Value) -> Value {
        if let (Some(columns), Some(keys)) = (&self.columns, row.as_object_mut()) {
            keys.retain(|key, _| columns.contains(key));
        }
        row
    }
}

/// Decodes `%2F` and the like.
fn decoded(text: &str) -> String {
    let bytes = text.as_bytes();
    let (mut out, mut at) = (Vec::with_capacity(bytes.len()), 0);
    while let Some(byte) = bytes.get(at) {
        let hex = bytes
            .get(at + 1..at + 3)
            .and_then(|two| std::str::from_utf8(two).ok());
        let hex = hex.filter(|_| *byte == b'%');
        let value = hex.and_then(|hex| u8::from_str_radix(hex, 16).ok());
        out.push(value.unwrap_or(*byte));
        at += if value.is_some() { 3 } else { 1 };
    }
    String::from_utf8_lossy(&out).into_owned()
}

#[cfg(test)]
mod tests {
    use super::{Answer, Body, Login, Request, answer, decoded};
    use crate::world::{Release, Size, World};

    fn ask(world: &mut World, method: &str, path: &str, body: &str) -> Answer {
        let request = Request {
            method,
            path,
            query: "",
            login: Login::Right,
            body,
        };
        answer(world, 0, request)
    }

    #[test]
    fn a_virtual_host_shows_what_was_put() {
        let size = Size {
            queues: 8,
            clients: 2,
        };
        let mut world = World::new(Release::R43, size, 1);
        for path in ["vhosts/%2F", "vhosts/till"] {
            ask(&mut world, "PUT", path, r#"{"description":"hello"}"#);
            let Body::Whole(body) = ask(&mut world, "GET", path, "").body else {
                panic!("a virtual host is no list of queues");
            };
            let vhost: serde_json::Value = serde_json::from_str(&body).unwrap();
            assert_eq!(vhost["description"], "hello", "{path}");
        }
    }

    #[test]
    fn policy_can_be_created_and_deleted() {
        let size = Size {
            queues: 8,
            clients: 2,
        };
        let mut world = World::new(Release::R43, size, 1);
        let body =
            r#"{"pattern":"^mail","definition":{"max-length":5},"priority":9,"apply-to":"queues"}"#;
        assert_eq!(
            ask(&mut world, "PUT", "policies/%2F/short", body).status,
            201
        );
        assert_eq!(
            ask(&mut world, "PUT", "policies/%2F/short", body).status,
            204
        );
        let mail = world
            .queues()
            .iter()
            .find(|queue| queue.name.0.raw() == "mail")
            .unwrap();
        assert_eq!(world.policy_of(mail).unwrap().name.raw(), "short");
        assert_eq!(
            ask(&mut world, "DELETE", "policies/%2F/short", "").status,
            204
        );
        assert_eq!(
            ask(&mut world, "DELETE", "policies/%2F/short", "").status,
            404
        );
        let mirrors = body.replace("max-length\":5", "ha-mode\":\"all\"");
        assert_eq!(
            ask(&mut world, "PUT", "policies/%2F/ha", &mirrors).status,
            400
        );
    }

    #[test]
    fn a_wrong_password_is_refused() {
        let mut world = World::new(
            Release::R310,
            Size {
                queues: 0,
                clients: 0,
            },
            1,
        );
        let request = Request {
            method: "GET",
            path: "whoami",
            query: "",
            login: Login::Wrong,
            body: "",
        };
        let said = answer(&mut world, 0, request);
        assert_eq!(said.status, 401);
        assert!(matches!(said.body, Body::Whole(text) if text.contains("Login failed")));
    }

    #[test]
    fn paths_are_decoded() {
        assert_eq!(decoded("%2F"), "/");
        assert_eq!(decoded("a%3Bb%"), "a;b%");
    }
}
