//! The simulated API's limits and its federation link.

use super::Answer;
use crate::world::World;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

pub(super) fn answer(world: &mut World, method: &str, path: &[&str], body: &str) -> Option<Answer> {
    let body: Value = serde_json::from_str(body).unwrap_or_default();
    match (method, path) {
        ("GET", [list @ ("vhost-limits" | "user-limits"), owner @ ..]) => {
            let mut owners: BTreeMap<(&str, &str), Map<String, Value>> = BTreeMap::new();
            for ([kind, name, limit], most) in &world.limits {
                if list.starts_with(kind) && owner.iter().all(|owner| owner == name) {
                    owners
                        .entry((kind, name))
                        .or_default()
                        .insert(limit.clone(), json!(most));
                }
            }
            return Some(
                owners
                    .into_iter()
                    .map(|((kind, name), limits)| json!({ kind: name, "value": limits }))
                    .collect(),
            );
        }
        ("GET", ["federation-links"]) => {
            let upstream =
                ["parameters", "federation-upstream", "/", "warehouse"].map(str::to_owned);
            if world.declared.get(upstream.as_slice()) == Some(&None) {
                return Some(Answer::of(&json!([])));
            }
            return Some(Answer::of(&json!([{
                "upstream": "warehouse", "exchange": "events", "vhost": "/", "id": "0f26b53c", "status": "running",
                "node": world.host(0)?.node, "timestamp": world.clock_at(Duration::from_secs(world.link_restarts)),
            }])));
        }
        ("PUT", ["feature-flags", name, "enable"]) => world.enabled_flags.push((*name).to_owned()),
        ("DELETE", ["federation-links", .., "restart"]) => world.link_restarts += 1,
        ("PUT" | "DELETE", [list @ ("vhost-limits" | "user-limits"), name, limit]) => {
            let key = [list.strip_suffix("-limits")?, name, limit].map(str::to_owned);
            match body.get("value").and_then(Value::as_u64) {
                Some(most) => world.limits.insert(key, most),
                None => world.limits.remove(&key),
            };
        }
        _ => return None,
    }
    Some(Answer::empty(204))
}
