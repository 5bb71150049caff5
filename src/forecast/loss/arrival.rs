//! Owns the core of the model: what a queue does with messages that arrive, that exceed its limits
//! or that expire, and where its dead letters end, from queue to queue.

use super::{Fate, Outcome, Share};
use crate::routing::route_trace::exchange_label;
use crate::routing::routes::{Chance, Key};
use crate::routing::topology::{Load, Queue, Topology};
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::queues::retention::LONG_ENOUGH;
use rmqtop_model::text::format::{age, bytes};
use rmqtop_model::text::words::{count, some};
use rmqtop_model::{IntoTree, Overflow, QueueKind, QueueName, Settings};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Dead letters are followed through this many queues.
const HOPS: usize = 6;

/// Some messages on their way.
#[derive(Debug, Clone)]
pub(crate) struct Flow<'a> {
    pub(crate) load: Load,
    /// The routing key that each of them has.
    pub(crate) key: Key<'a>,
    /// The queues that have dead-lettered them since a consumer last rejected them.
    pub(super) through: Vec<&'a QueueName>,
}

impl<'a> Flow<'a> {
    pub(crate) fn new(load: Load, key: Key<'a>) -> Self {
        let through = Vec::new();
        Self { load, key, through }
    }
}

/// What exceeds the limits of a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Excess {
    /// At most this much.
    pub(crate) load: Load,
    pub(crate) key: &'static str,
    pub(crate) cause: String,
    pub(crate) is_certain: bool,
}

/// Works out an outcome, and remembers what each queue has got so far.
#[derive(Debug)]
pub(crate) struct Forecast<'a> {
    topology: &'a Topology,
    arrived: BTreeMap<&'a QueueName, Load>,
    pub(crate) outcome: Outcome,
}

impl<'a> Forecast<'a> {
    pub(crate) fn new(topology: &'a Topology) -> Self {
        Self {
            topology,
            arrived: BTreeMap::new(),
            outcome: Outcome::default(),
        }
    }

    /// Messages arrive that exist nowhere else.
    pub(super) fn arrive(&mut self, queue: &'a Queue, flow: &Flow<'a>) {
        self.fill(queue, flow);
        let (name, settings) = (queue.name(), &queue.settings);
        if let Some(ttl) = settings.ttl {
            if ttl < LONG_ENOUGH {
                self.expire(queue, flow);
            } else {
                let cause = format!("messages expire in {name} after {} (its TTL)", span(ttl));
                let fate = settings
                    .dead_letter
                    .as_ref()
                    .map_or(Fate::Kept, |_| Fate::Altered);
                self.outcome.note(name, fate, flow.load.messages, cause);
            }
        }
        match settings.expires {
            Some(time) if time < LONG_ENOUGH && !queue.has_consumers() => {
                self.abandon(queue, flow.load);
            }
            Some(time) => {
                let cause = format!(
                    "{name} is deleted with its messages if unused for {}",
                    span(time)
                );
                self.outcome
                    .note(name, Fate::Kept, flow.load.messages, cause);
            }
            None => {}
        }
    }

    /// Messages take up room in a queue.
    pub(super) fn fill(&mut self, queue: &'a Queue, flow: &Flow<'a>) {
        let settings = &queue.settings;
        let earlier = self.arrived.get(queue.name()).copied();
        let held = queue.contents().all().and(earlier.unwrap_or(Load::NOTHING));
        self.arrived.insert(
            queue.name(),
            earlier.map_or(flow.load, |it| it.and(flow.load)),
        );
        if settings.kind == QueueKind::Stream {
            return self.retain(queue, flow.load);
        }
        let Some(mut excess) = excess(settings, held.and(flow.load)) else {
            return;
        };
        if settings.overflow == Overflow::DropHead {
            // The oldest go first, and their keys are not known.
            let key = if held.messages == Some(0) {
                flow.key
            } else {
                Key::Any
            };
            return self.overflow(
                queue,
                excess,
                Flow {
                    key,
                    ..flow.clone()
                },
            );
        }
        excess.load.messages = excess.load.messages.min(flow.load.messages);
        let last = flow
            .through
            .last()
            .and_then(|name| self.topology.queue(name));
        let dead_letter = last.and_then(|it| it.settings.dead_letter.as_ref());
        if dead_letter.is_none_or(|it| it.is_at_least_once) {
            self.record(queue, Fate::Rejected, excess);
        } else if settings.overflow == Overflow::RejectAndDeadLetter {
            self.overflow(queue, excess, flow.clone());
        } else {
            excess.cause += ", and a rejected dead letter is not retried";
            self.record(queue, Fate::Dropped, excess);
        }
    }

    /// A stream deletes whole segments, and does not report its size.
    fn retain(&mut self, queue: &Queue, load: Load) {
        let Some(most) = queue.settings.max_bytes else {
            return;
        };
        let cause = format!(
            "the stream {} keeps only its last {}",
            queue.name(),
            bytes(most)
        );
        if load.bytes.is_some_and(|bytes| bytes <= most) {
            self.outcome
                .note(queue.name(), Fate::Kept, load.messages, cause);
        } else {
            let load = load.and(queue.contents().all());
            let (key, is_certain) = ("max-length-bytes", false);
            self.record(
                queue,
                Fate::Dropped,
                Excess {
                    load,
                    key,
                    cause,
                    is_certain,
                },
            );
        }
    }

    /// The messages outlive the TTL of their queue, unless a consumer takes them first.
    pub(crate) fn expire(&mut self, queue: &'a Queue, flow: &Flow<'a>) {
        let ttl = span(queue.settings.ttl.unwrap_or_default());
        let is_stream = queue.settings.kind == QueueKind::Stream;
        let key = if is_stream { "max-age" } else { "message-ttl" };
        let excess = Excess {
            load: flow.load,
            key,
            cause: format!("they expire after {ttl} ({key})"),
            is_certain: !queue.has_readers() && !is_stream,
        };
        self.overflow(queue, excess, flow.clone());
    }

    /// The queue expires, and dead-letters nothing.
    pub(crate) fn abandon(&mut self, queue: &Queue, load: Load) {
        let time = span(queue.settings.expires.unwrap_or_default());
        let excess = Excess {
            load,
            key: "expires",
            cause: format!(
                "it has no consumer, and is deleted with its bindings if unused for {time} (expires)"
            ),
            is_certain: true,
        };
        self.record(queue, Fate::Dropped, excess);
    }

    /// The queue gives messages up: it dead-letters them if it can, and otherwise drops them.
    pub(crate) fn overflow(&mut self, queue: &'a Queue, mut excess: Excess, mut flow: Flow<'a>) {
        let Some(dead_letter) = &queue.settings.dead_letter else {
            return self.record(queue, Fate::Dropped, excess);
        };
        let Some(routes) = self
            .topology
            .routes
            .as_ref()
            .filter(|_| flow.through.len() < HOPS)
        else {
            excess.cause += ", and where its dead letters end is not known";
            return self.record(queue, Fate::Unknown, excess);
        };
        flow.load = excess.load;
        flow.key = dead_letter.key.as_deref().map_or(flow.key, Key::Exact);
        flow.through.push(queue.name());
        let mut reach = routes.route(&dead_letter.exchange, &[flow.key], None);
        let is_cycle = flow.through.iter().any(|name| reach.contains_key(*name));
        reach.retain(|name, _| {
            !flow.through.contains(&name)
                && !is_tap(name.0.raw())
                && self.topology.queue(name).is_some()
        });
        let certain = reach
            .iter()
            .filter(|(_, chance)| **chance == Chance::Always);
        let certain: BTreeSet<&QueueName> = certain.map(|(name, _)| name).into_set();
        let exchange = exchange_label(&dead_letter.exchange);
        let (fate, words) = if !certain.is_empty() {
            (
                Fate::DeadLettered,
                format!("; they go to {}", some(certain)),
            )
        } else if dead_letter.is_at_least_once {
            (
                Fate::DeadLettered,
                format!("; it holds them until {exchange} routes them"),
            )
        } else if !reach.is_empty() || (dead_letter.exchange.is_empty() && flow.key == Key::Any) {
            (
                Fate::Unknown,
                format!(", and its dead-letter exchange {exchange} routes only some keys"),
            )
        } else if is_cycle {
            (
                Fate::Dropped,
                ", and its dead letters go round in a cycle".to_owned(),
            )
        } else {
            (
                Fate::Dropped,
                format!(", and its dead-letter exchange {exchange} routes them nowhere"),
            )
        };
        excess.cause += &words;
        self.record(queue, fate, excess);
        let topology = self.topology;
        for next in reach.keys().filter_map(|name| topology.queue(name)) {
            self.arrive(next, &flow);
        }
    }

    pub(crate) fn record(&mut self, queue: &Queue, fate: Fate, excess: Excess) {
        let is_open = fate == Fate::Dropped && !excess.is_certain;
        self.outcome.0.push(Share {
            queue: queue.name().clone(),
            fate: if is_open { Fate::Unknown } else { fate },
            count: excess.load.messages,
            key: Some(excess.key),
            cause: excess.cause,
        });
    }
}

/// What does not fit if a queue with these settings holds `load`.
pub(crate) fn excess(settings: &Settings, load: Load) -> Option<Excess> {
    if load.messages == Some(0) {
        return None;
    }
    // The sizes of single messages are not known, so any number of them may have to go.
    if let Some(most) = settings
        .max_bytes
        .filter(|most| load.bytes.is_none_or(|all| all > *most))
    {
        let limit = format!("it holds at most {} (max-length-bytes)", bytes(most));
        let cause = load.bytes.zip(load.messages).map(|(all, messages)| {
            let fit = u128::from(most) * u128::from(messages) / u128::from(all);
            let over = u128::from(messages) - fit;
            let all = bytes(all);
            format!(
                "{limit}, and would have {all}: about {over} too many, if they are of equal size"
            )
        });
        return Some(Excess {
            load,
            key: "max-length-bytes",
            cause: cause.unwrap_or_else(|| format!("{limit}, and their size is not known")),
            is_certain: false,
        });
    }
    let most = settings.max_length?;
    let limit = format!("it holds at most {} (max-length)", count(most, "message"));
    let (load, cause, is_certain) = match load.messages {
        Some(all) if all <= most => return None,
        Some(all) => (
            load.part(all - most),
            format!("{limit}, and would have {all}"),
            true,
        ),
        None => (
            load,
            format!("{limit}, and how many it has is not known"),
            false,
        ),
    };
    let key = "max-length";
    Some(Excess {
        load,
        key,
        cause,
        is_certain,
    })
}

/// A time in words, to the millisecond if it is short.
pub(crate) fn span(time: Duration) -> String {
    if time < Duration::from_secs(1) {
        format!("{} ms", time.as_millis())
    } else {
        age(time)
    }
}
