//! Owns the queue rows. They are generated in chunks, because there may be 100,000 of them and they
//! need not all be in memory at once.

use super::{listed, samples};
use crate::world::{Kind, Lifetime, MemberSet, Queue, Release, World};
use rmqtop_model::QueueName;
use serde_json::{Map, Value, json};
use std::cell::OnceCell;
use std::collections::BTreeSet;

/// Rows per chunk.
const PIECE: usize = 256;

/// Samples in a queue's history.
const SAMPLES: u64 = 20;
/// The size of a message.
const BYTES: u64 = 640;

/// Which statistics a row includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Figures {
    /// All.
    All,
    /// Only the depths.
    Depths,
    /// None.
    None,
}

/// A list of all queues.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Listing {
    /// The broker that lists them.
    pub viewer: usize,
    /// The columns requested; `None` for all.
    pub columns: Option<BTreeSet<String>>,
    /// The statistics requested.
    pub figures: Figures,
}

impl Listing {
    /// The chunk that starts at queue `from`, and the start of the next chunk (`None` after the
    /// last one).
    pub(crate) fn piece(&self, world: &World, from: usize) -> (String, Option<usize>) {
        let ready = Ready::new(world, self.viewer);
        let rows = world.queues().iter().skip(from).take(PIECE);
        let rows: Vec<String> = rows.map(|queue| self.row(world, &ready, queue)).collect();
        let next = from + rows.len();
        let is_last = next >= world.queues().len();
        let begin = if from == 0 { "[" } else { "," };
        let begin = if from > 0 && rows.is_empty() {
            ""
        } else {
            begin
        };
        let end = if is_last { "]" } else { "" };
        (
            format!("{begin}{}{end}", rows.join(",")),
            (!is_last).then_some(next),
        )
    }

    fn row(&self, world: &World, ready: &Ready, queue: &Queue) -> String {
        Value::Object(self.columns_of(world, ready, queue)).to_string()
    }

    fn columns_of(&self, world: &World, ready: &Ready, queue: &Queue) -> Map<String, Value> {
        let mut row = ready.row(queue);
        let rule = world.policy_of(queue);
        row.insert("policy".to_owned(), json!(rule.map(|rule| rule.name.raw())));
        let effective = rule.map_or_default(|rule| rule.definition.keys());
        if self.figures == Figures::All || world.release().always_shows_definitions() {
            row.insert("effective_policy_definition".to_owned(), json!(effective));
        }
        // A queue without a process reports no figures.
        let figures = if ready.state(queue) == "down" {
            Figures::None
        } else {
            self.figures
        };
        if figures != Figures::None {
            let depth = [
                ("messages", queue.messages),
                ("messages_ready", queue.messages - queue.unacknowledged),
                ("messages_unacknowledged", queue.unacknowledged),
            ];
            row.extend(depth.map(|(key, count)| (key.to_owned(), json!(count))));
        }
        if figures == Figures::All {
            row.insert("consumers".to_owned(), json!(queue.consumers));
            row.insert("message_bytes".to_owned(), json!(queue.messages * BYTES));
            match queue.lifetime {
                Lifetime::AutoDelete(_) => drop(row.insert("consumers".to_owned(), json!(1))),
                Lifetime::TransientMessages => {
                    row.insert("messages_persistent".to_owned(), json!(0));
                }
                Lifetime::Durable | Lifetime::NonDurable => {}
            }
            if queue.consumers > 0 {
                let keeps_up = queue.messages == queue.unacknowledged;
                row.insert(
                    "consumer_capacity".to_owned(),
                    json!(if keeps_up { 1.0 } else { 0.6 }),
                );
                row.insert("message_stats".to_owned(), ready.rates(world, queue));
            }
            if self
                .columns
                .as_ref()
                .is_some_and(|it| it.contains("messages_ready_details"))
            {
                row.insert(
                    "messages_ready_details".to_owned(),
                    samples::of_depth(queue),
                );
            }
            if queue.is_poisoned {
                row.extend(samples::of_loop(queue));
            }
        }
        if ready.state(queue) != "down" {
            ready.mirrors(queue, &mut row);
        }
        if let Some(columns) = &self.columns {
            row.retain(|key, _| columns.contains(key));
        }
        row
    }
}

/// A single queue, including the details that listings omit.
pub(super) fn one(
    world: &World,
    viewer: usize,
    name: &str,
    columns: Option<&BTreeSet<String>>,
) -> Option<Value> {
    let queue = world.queues().iter().find(|it| it.name.0.raw() == name)?;
    let listing = Listing {
        viewer,
        columns: None,
        figures: Figures::All,
    };
    let mut row = listing.columns_of(world, &Ready::new(world, viewer), queue);
    // The latest comes first.
    let samples = (0..SAMPLES).map(|ago| queue.messages * (100 - (ago * 7) % 23) / 100);
    let samples: Vec<Value> = samples.map(|count| json!({ "sample": count })).collect();
    let arguments = world.arguments.get(&queue.name).cloned();
    row.insert(
        "arguments".to_owned(),
        arguments.unwrap_or_else(|| json!({ "x-queue-type": queue.type_name() })),
    );
    if queue.kind == Kind::Quorum && world.release() >= Release::R43 {
        row.insert("messages_ready_returned".to_owned(), 0.into());
    }
    // The invented past is for the charts. It would not fit the samples of the ready messages.
    if columns.is_none_or(|columns| !columns.contains("messages_ready_details")) {
        row.insert("messages_details".to_owned(), json!({ "samples": samples }));
        if columns.is_some_and(|columns| columns.contains("messages_details"))
            && let Some(counters) = row.get_mut("message_stats")
        {
            samples::add_counters(counters, SAMPLES);
        }
    }
    if queue.is_stream {
        row.insert(
            "messages_ready_details".to_owned(),
            samples::of_stream(queue),
        );
    }
    // Pairing the consumers with their channels scans all queues, and a list asks for each of its rows.
    if columns.is_none_or(|it| it.contains("consumer_details")) {
        let consumers = listed::consumers(world, |it| it.name == queue.name);
        row.insert("consumer_details".to_owned(), Value::Array(consumers));
    }
    Some(Value::Object(row))
}

/// Every queue is bound by name to the default exchange and to the applications' exchange.
pub(super) fn bindings(name: &str) -> Value {
    let binding = |source: &str| {
        json!({
            "source": source, "vhost": "/", "destination": name, "destination_type": "queue",
            "routing_key": name, "arguments": {},
        })
    };
    json!([binding(""), binding("events")])
}

/// From how many queues the sum of all weights is estimated.
const SAMPLED: usize = 4096;

/// Values shared by all rows of a chunk.
struct Ready {
    names: Vec<String>,
    seen: MemberSet,
    current: MemberSet,
    drained: MemberSet,
    reports_minority: bool,
    arguments: std::collections::BTreeMap<QueueName, Value>,
    /// The sum of all weights, computed on first use.
    weights: OnceCell<f64>,
}

impl Ready {
    fn new(world: &World, viewer: usize) -> Self {
        Self {
            names: world
                .hosts()
                .iter()
                .map(|host| host.node.to_string())
                .collect(),
            seen: world.seen_by(viewer),
            current: world.current_for(viewer),
            drained: world.drained(),
            weights: OnceCell::new(),
            arguments: world.arguments.clone(),
            // Up to 3.12 a quorum queue without a majority is reported as running.
            reports_minority: !world.release().has_mirrors(),
        }
    }

    /// A queue's share of the traffic.
    fn share(&self, world: &World, queue: &Queue) -> f64 {
        let up = world.leading();
        let flows =
            |it: &Queue| it.is_served(up) && (it.messages > 0 || world.traffic().published > 0.0);
        let working = |it: &Queue| if flows(it) { it.weight() } else { 0.0 };
        // A list asks for each of its rows, so the first queues stand for all.
        let all = || {
            let first = world.queues().iter().take(SAMPLED);
            let scale = world.queues().len() as f64 / first.len().max(1) as f64;
            first.map(working).sum::<f64>() * scale
        };
        working(queue) / self.weights.get_or_init(all).max(1.0)
    }

    fn rates(&self, world: &World, queue: &Queue) -> Value {
        let share = self.share(world, queue);
        let (traffic, rate) = (
            world.traffic(),
            |whole: f64| json!({ "rate": whole * share }),
        );
        json!({
            "publish_details": rate(traffic.published),
            "deliver_get_details": rate(traffic.delivered),
            "ack_details": rate(traffic.acknowledged),
            "redeliver": 0,
        })
    }

    fn names(&self, members: MemberSet) -> Vec<&str> {
        members
            .iter()
            .filter_map(|at| self.names.get(at))
            .map(String::as_str)
            .collect()
    }

    fn row(&self, queue: &Queue) -> Map<String, Value> {
        let leader = self.names.get(queue.leader);
        let mut row = Map::new();
        let mut put = |key: &str, value: Value| row.insert(key.to_owned(), value);
        put("name", json!(queue.name.0.raw()));
        put("vhost", json!("/"));
        put("type", json!(queue.type_name()));
        put("durable", json!(queue.lifetime != Lifetime::NonDurable));
        put("exclusive", json!(false));
        put(
            "auto_delete",
            json!(matches!(queue.lifetime, Lifetime::AutoDelete(_))),
        );
        put(
            "arguments",
            self.arguments
                .get(&queue.name)
                .cloned()
                .unwrap_or_else(|| json!({})),
        );
        put("node", json!(leader));
        put("state", json!(self.state(queue)));
        if queue.kind == Kind::Quorum {
            put("leader", json!(leader));
            put("members", json!(self.names(queue.replicas)));
            let online = queue.online(self.current.without(self.drained));
            put("online", json!(self.names(online)));
        }
        row
    }

    fn state(&self, queue: &Queue) -> &'static str {
        let online = queue.online(self.seen.without(self.drained));
        match queue.kind {
            Kind::Classic if !self.seen.has(queue.leader) => "down",
            Kind::Quorum if self.reports_minority && !queue.replicas.is_majority(online) => {
                "minority"
            }
            Kind::Classic | Kind::Quorum => "running",
        }
    }

    /// Adds the mirrors of a classic queue, if it has any.
    fn mirrors(&self, queue: &Queue, row: &mut Map<String, Value>) {
        if queue.kind != Kind::Classic || self.reports_minority {
            return;
        }
        let others = queue.replicas.without(MemberSet::only(queue.leader));
        let synced = others.and(queue.synced).and(self.current);
        row.insert("slave_nodes".to_owned(), json!(self.names(others)));
        row.insert(
            "synchronised_slave_nodes".to_owned(),
            json!(self.names(synced)),
        );
    }
}

/// The first queues, each with its share of the traffic.
pub(super) fn shares(world: &World) -> impl Iterator<Item = (&Queue, f64)> {
    let ready = Ready::new(world, 0);
    world
        .queues()
        .iter()
        .take(PIECE)
        .map(move |queue| (queue, ready.share(world, queue)))
}

#[cfg(test)]
mod tests {
    use super::{Figures, Listing};
    use crate::world::{Release, Size, World};
    use serde_json::Value;

    #[test]
    fn chunks_concatenate_to_one_json_array() {
        for queues in [0, 1, 256, 600] {
            let world = World::new(Release::R310, Size { queues, clients: 3 }, 7);
            let listing = Listing {
                viewer: 0,
                columns: None,
                figures: Figures::All,
            };
            let (mut text, mut next) = (String::new(), Some(0));
            while let Some(from) = next {
                let (piece, then) = listing.piece(&world, from);
                text.push_str(&piece);
                next = then;
            }
            let rows: Vec<Value> = serde_json::from_str(&text).unwrap();
            assert_eq!(rows.len(), queues);
        }
    }
}
