//! How a message reaches one queue alone and keeps its routing keys, which decide where it goes as a dead
//! letter. If its own exchange would lead to other queues too, it takes a detour: a fanout exchange that is
//! bound to that queue for as long as the move lasts. The name of the detour ends with that of the original
//! exchange, so a replay finds it again.

use super::routes::{Chance, Key, Reach, Routes};
use super::topology::{Queue, Topology};
use rmqtop_model::QueueName;
use rmqtop_model::definitions::digest;
use rmqtop_model::definitions::vhost::DETOUR;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

const LONGEST_NAME: usize = 255;

/// A binding of a queue: its exchange, the queue, and its key.
pub type Edge = (String, QueueName, String);

/// The detour to `queue` for messages that were published to `exchange`.
pub fn detour(queue: &QueueName, exchange: &str) -> String {
    let start = format!("{DETOUR}{:.12}.", digest(queue.0.raw()));
    if start.len() + exchange.len() <= LONGEST_NAME {
        start + exchange
    } else {
        start
    }
}

/// The exchange to which a message that shows `exchange` was first published.
pub fn original_exchange(exchange: &str) -> &str {
    let rest = exchange.strip_prefix(DETOUR);
    rest.and_then(|it| it.split_once('.'))
        .map_or(exchange, |(_, original)| original)
}

/// What the name of its queue does as a second, hidden routing key of a message that is dead-lettered there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NameAsKey {
    /// It leads to no queue that the message's own key would not reach.
    Harmless,
    /// The dead-letter exchange may route only the name, so the message could be dropped without it.
    Needed,
    /// Another queue would get a copy of the dead letter.
    Duplicates,
}

/// What reaches queues without a client that publishes.
#[derive(Debug)]
pub struct Inflow<'a> {
    routes: Option<&'a Routes>,
    /// `None` if dead letters may reach any queue.
    dead_letters: Option<Reach>,
}

impl Inflow<'_> {
    pub fn gets_dead_letters(&self, queue: &QueueName) -> bool {
        let targets = self.dead_letters.as_ref();
        targets.is_none_or(|it| it.contains_key(queue))
    }

    /// The broker publishes logs, events and traces, and a plugin's exchange may hold messages back.
    pub fn feeds(&self, queue: &QueueName) -> bool {
        let has_own_source = |routes: &Routes| {
            let mut sources = routes.addresses_of(queue).into_iter();
            sources.any(|(it, _)| it.starts_with("amq.rabbitmq.") || !routes.is_built_in(it))
        };
        self.gets_dead_letters(queue) || self.routes.is_none_or(has_own_source)
    }
}

impl Topology {
    pub fn inflow(&self) -> Inflow<'_> {
        Inflow {
            routes: self.routes.as_ref(),
            dead_letters: self.dead_letter_targets(),
        }
    }

    /// Replaces the bindings of queues by `edges`. Those of `renamed` queues count as the others'.
    pub fn rebind(&mut self, edges: BTreeSet<Edge>, renamed: &BTreeMap<QueueName, QueueName>) {
        if let Some(routes) = &mut self.routes {
            routes.rebind(edges, renamed);
        }
    }

    /// Whether this address is certain to lead to `own`, and to no other queue.
    pub fn leads_only_to(
        &self,
        own: &QueueName,
        (exchange, keys): (&str, &[&str]),
        headers: &Map<String, Value>,
    ) -> bool {
        let keys: Vec<Key<'_>> = keys.iter().map(|it| Key::Exact(it)).collect();
        let routes = self.routes.as_ref();
        let reach = routes.map(|it| it.route(exchange, &keys, Some(headers)));
        reach.is_some_and(|it| it.len() == 1 && it.get(own) == Some(&Chance::Always))
    }

    /// Whether some address of `queue` may lead to another queue too.
    pub fn shares_an_address(&self, queue: &QueueName) -> bool {
        self.routes.iter().any(|routes| {
            let mut addresses = routes.addresses_of(queue).into_iter();
            addresses.any(|(exchange, key)| routes.route(exchange, &[key], None).len() > 1)
        })
    }

    /// Whether what is published to `exchange`, or to any for `None`, may reach `queue`.
    pub(crate) fn may_reach(&self, exchange: Option<&str>, queue: &QueueName) -> bool {
        let named = exchange.filter(|it| !it.is_empty());
        named
            .zip(self.routes.as_ref())
            .is_none_or(|(name, routes)| {
                routes.addresses_of(queue).iter().any(|(it, _)| *it == name)
            })
    }

    /// An exchange that chooses among its queues by a hash, and is bound to `queue`. A queue that is bound
    /// anew takes another place there.
    pub fn hashing_source(&self, queue: &QueueName) -> Option<&str> {
        self.routes.as_ref()?.hashing_source(queue)
    }

    /// Whether `exchange` routes at once, by rules that the model knows. A plugin's exchange may not.
    pub fn is_built_in_exchange(&self, exchange: &str) -> bool {
        let routes = self.routes.as_ref();
        exchange.is_empty() || routes.is_some_and(|routes| routes.is_built_in(exchange))
    }

    /// Whether the default exchange is known to deliver this key to nobody: to no queue, and as no direct reply.
    pub fn is_unused_key(&self, key: &str) -> bool {
        self.is_whole() && !key.starts_with("amq.") && self.queue(&QueueName::new(key)).is_none()
    }

    /// What the name of `queue` does beside `key`, once the queue dead-letters the message.
    pub fn name_as_key(&self, queue: &QueueName, key: &str) -> NameAsKey {
        let dead_letter = self
            .queue(queue)
            .and_then(|queue| queue.settings.dead_letter.as_ref());
        let Some(dead_letter) = dead_letter.filter(|route| route.key.is_none()) else {
            return NameAsKey::Harmless;
        };
        let Some(routes) = &self.routes else {
            return NameAsKey::Needed;
        };
        let reach = |key: &str| {
            let mut reach = routes.route(&dead_letter.exchange, &[Key::Exact(key)], None);
            reach.retain(|name, _| name != queue && self.queue(name).is_some());
            reach
        };
        let by_key = reach(key);
        let by_name = reach(queue.0.raw());
        if by_name.is_empty() || by_name == by_key {
            NameAsKey::Harmless
        } else if by_key.values().any(|chance| *chance == Chance::Always) {
            NameAsKey::Duplicates
        } else {
            NameAsKey::Needed
        }
    }

    /// Whether a message that is moved from `source` to `target` needs its own `key` to be dead-lettered as before.
    /// One that was sent to its source by name can follow the target's name, if that is routed.
    pub fn needs_own_key(&self, source: &QueueName, target: &Queue, key: &str) -> bool {
        let dead_letter = target.settings.dead_letter.as_ref();
        let Some((dead_letter, routes)) = dead_letter
            .filter(|it| it.key.is_none())
            .zip(self.routes.as_ref())
        else {
            return false;
        };
        let reach = |key: &str| {
            let mut reach = routes.route(&dead_letter.exchange, &[Key::Exact(key)], None);
            reach.retain(|name, _| name != target.name() && self.queue(name).is_some());
            reach
        };
        let (by_key, by_name) = (reach(key), reach(target.name().0.raw()));
        let is_certain = |reach: &Reach| reach.values().any(|it| *it == Chance::Always);
        let follows_name = key == source.0.raw() && is_certain(&by_name);
        is_certain(&by_key) && by_key != by_name && !follows_name
    }
}

#[cfg(test)]
mod tests {
    use super::{detour, original_exchange};
    use rmqtop_model::QueueName;

    #[test]
    fn a_detour_names_the_original_exchange() {
        let queue = QueueName::new("billing");
        for exchange in ["", "shop", "amq.topic"] {
            assert_eq!(original_exchange(&detour(&queue, exchange)), exchange);
            assert_eq!(original_exchange(exchange), exchange);
        }
        assert!(detour(&queue, &"x".repeat(250)).len() <= 255);
        assert_ne!(detour(&queue, ""), detour(&QueueName::new("orders"), ""));
    }
}
