//! The simulated API's limits and its federation link.

use super::Answer;
use crate::world::World;
use serde_json::{Value, json};
use std::time::Duration;

pub(super) fn answer(world: &mut World, method: &str, path: &[&str], body: &str) -> Option<Answer> {
    let body: Value = serde_json::from_str(body).unwrap_or_default();
    match (method, path) {
        ("GET", [list @ ("vhost-limits" | "user-limits"), owner @ ..]) => {
            let own = world.limits.iter().filter(|((kind, name), _)| {
                list.starts_with(kind) && owner.iter().all(|owner| owner == name)
            });
            return Some(own.map(|((kind, name), most)| json!({ kind: name, "value": { "max-connections": most } })).collect());
        }
        ("GET", ["federation-links"]) => {
            return Some(Answer::of(&json!([{
                "upstream": "warehouse", "exchange": "events", "vhost": "/", "id": "0f26b53c", "status": "running",
                "node": world.host(0)?.node, "timestamp": world.clock_at(Duration::from_secs(world.link_restarts)),
            }])));
        }
        ("PUT", ["feature-flags", name, "enable"]) => world.enabled_flags.push((*name).to_owned()),
        ("DELETE", ["federation-links", .., "restart"]) => world.link_restarts += 1,
        ("PUT" | "DELETE", [list, name, "max-connections"]) => {
            let key = (list.strip_suffix("-limits")?.to_owned(), (*name).to_owned());
            match body.get("value").and_then(Value::as_u64) {
                Some(most) => world.limits.insert(key, most),
                None => world.limits.remove(&key),
            };
        }
        _ => return None,
    }
    Some(Answer::empty(204))
}
