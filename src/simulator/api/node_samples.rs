//! A past for the memory and the disk of the simulated members: an hour that ends at today's figures.

use super::Answer;
use super::json::nodes;
use crate::world::World;
use serde_json::{Value, json};

pub(super) fn answer(world: &World, at: usize) -> Answer {
    nodes(world, at)
        .into_iter()
        .zip(0..)
        .map(|(node, place)| with_samples(node, place))
        .collect()
}

fn with_samples(mut node: Value, place: u64) -> Value {
    let minutes = node.get("uptime").and_then(Value::as_u64).unwrap_or(0) / 60_000;
    for (figure, alarm, swing) in [
        ("mem_used", "mem_alarm", 4),
        ("disk_free", "disk_free_alarm", 0),
    ] {
        // The simulator does not know how an alarm came about.
        let is_calm = node.get(alarm) == Some(&Value::Bool(false));
        let Some(value) = node.get(figure).and_then(Value::as_u64).filter(|_| is_calm) else {
            continue;
        };
        let samples: Value = (0..=minutes.min(60))
            .map(|back| json!({ "sample": value - value / 100 * swing * (back % (5 + place)) }))
            .collect();
        if let Some(fields) = node.as_object_mut() {
            fields.insert(format!("{figure}_details"), json!({ "samples": samples }));
        }
    }
    node
}
