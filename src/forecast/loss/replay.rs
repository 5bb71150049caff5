//! Owns where dead letters go when they are replayed. A plan may not fetch them, so it judges every
//! queue that dead-letters into the source; a run knows each letter, and sends it only where its own
//! queue is certain to get it.

use super::arrival::{self, Flow, Forecast};
use super::{Fate, Outcome};
use crate::routing::detour::original_exchange;
use crate::routing::routes::{Chance, Key, Routes};
use crate::routing::topology::{Load, Queue, Topology};
use rmqtop_model::queues::retention::LONG_ENOUGH;
use rmqtop_model::text::words::some;
use rmqtop_model::{Death, IntoTree, Message, MessageOrigin, OriginPlace, QueueName, Shown};
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::time::Duration;

/// A message with a shorter TTL would be dead-lettered again before any consumer could take it.
const SHORTEST_TTL: Duration = Duration::from_secs(1);

/// Which queues get a replayed letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// All that its original exchange routes it to.
    Bound,
    /// Only the one in which it first died.
    Own,
}

/// Why a letter stays where it is.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Undeliverable {
    #[error("the bindings are not known")]
    Unknown,
    #[error("there is no queue {0} any more")]
    NoQueue(QueueName),
    #[error("there is no exchange {0} any more; --into queue takes it to its queue")]
    NoExchange(Shown),
    #[error(
        "its exchange and routing key are not certain to lead to {0}, where it died: it came by BCC, \
         or a binding has gone; --into queue takes it there"
    )]
    NoRoute(QueueName),
    #[error("it failed in vhost {0}")]
    OtherVhost(Shown),
    #[error("it {0}, which is not certain to lead to any queue now; queue-move takes it to one")]
    NoOrigin(MessageOrigin),
    #[error(
        "it {0}, which leads to several queues; replay it with --into exchange, or use queue-move"
    )]
    SeveralOrigins(MessageOrigin),
}

/// How a letter gets back to its queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Route {
    /// By its original exchange and keys, which may lead to these queues.
    Original(Vec<QueueName>),
    /// To its own queue alone, by whatever way keeps its routing key.
    Alone,
}

impl Topology {
    /// The queues whose dead letters may end in one of `sources`, directly or through others.
    pub fn origins(&self, sources: &[QueueName]) -> Vec<&Queue> {
        let Some(routes) = &self.routes else {
            return Vec::new();
        };
        let mut found: Vec<&Queue> = Vec::new();
        let mut known: BTreeSet<QueueName> = sources.iter().cloned().into_set();
        let mut ends = known.clone();
        while !ends.is_empty() {
            let towards = routes.towards(&ends);
            let leads_there = |queue: &&Queue| {
                queue.settings.dead_letter.as_ref().is_some_and(|it| {
                    let keys = match &it.key {
                        Some(key) => vec![Key::Exact(key)],
                        None => keys_in(routes, queue),
                    };
                    let reach = towards.route(&it.exchange, &keys, None);
                    reach.keys().any(|name| ends.contains(name))
                })
            };
            let others = self.queues.values().filter(|it| !known.contains(it.name()));
            let next: Vec<&Queue> = others.filter(leads_there).collect();
            ends = next.iter().map(|it| it.name().clone()).into_set();
            known.extend(ends.iter().cloned());
            found.extend(next);
        }
        found
    }

    /// What happens if all of `load` died in `origin`, and is replayed.
    pub fn replay(&self, origin: &Queue, load: Load, audience: Audience) -> Outcome {
        let flow = Flow::new(load, Key::Any);
        let mut forecast = Forecast::new(self);
        forecast.fill(origin, &flow);
        // A letter that expires again takes the route that it took before.
        if origin.settings.expires.is_some_and(|it| it < LONG_ENOUGH) && !origin.has_consumers() {
            forecast.abandon(origin, load);
        }
        let routes = self.routes.as_ref().filter(|_| audience == Audience::Bound);
        let reach = routes.into_iter().flat_map(|routes| {
            let addresses = routes.addresses_of(origin.name()).into_iter();
            addresses.flat_map(|(exchange, key)| routes.route(exchange, &[key], None).into_keys())
        });
        let others: BTreeSet<QueueName> = reach.filter(|name| name != origin.name()).into_set();
        for other in others.iter().filter_map(|name| self.queue(name)) {
            forecast.fill(other, &flow);
        }
        let (name, mut outcome) = (origin.name(), forecast.outcome);
        if !others.is_empty() {
            let cause = format!(
                "{} may get a copy of each dead letter from {name}; --into queue avoids that",
                some(&others)
            );
            outcome.note(name, Fate::Duplicated, load.messages, cause);
        }
        if let Some(ttl) = origin.settings.ttl {
            let ttl = arrival::span(ttl);
            let cause = format!("{name} dead-letters them again after {ttl} (its TTL)");
            outcome.note(name, Fate::Altered, load.messages, cause);
        }
        outcome
    }

    /// Whether the route of a letter depends on more than its exchange and keys.
    pub fn routes_by_headers(&self) -> bool {
        self.routes.as_ref().is_some_and(Routes::reads_headers)
    }

    /// The death that a message in the error queue `from` would have, had the broker dead-lettered it.
    pub fn death_at(
        &self,
        origin: &MessageOrigin,
        (from, letter): (&QueueName, &Message),
        audience: Audience,
    ) -> Result<Death, Undeliverable> {
        let (queue, exchange, key) = match &origin.place {
            OriginPlace::Queue { queue, vhost } => {
                let own = self.queue(from).map(|it| &it.row.vhost.0);
                if let Some(other) = vhost.as_ref().filter(|it| Some(*it) != own) {
                    return Err(Undeliverable::OtherVhost(other.clone()));
                }
                // Old releases of NServiceBus add the machine.
                let short = queue
                    .raw()
                    .rsplit_once('@')
                    .map(|(name, _)| Shown::new(name));
                let is_known = self.queue(&QueueName(queue.clone())).is_some();
                let queue = short.filter(|_| !is_known).unwrap_or_else(|| queue.clone());
                let has_own_key = !letter.key.is_empty() && letter.key != from.0;
                let key = if has_own_key { &letter.key } else { &queue }.clone();
                (queue, Shown::default(), key)
            }
            OriginPlace::Address { exchange, key } => {
                let routes = self.routes.as_ref().ok_or(Undeliverable::Unknown)?;
                let (name, keys) = (original_exchange(exchange.raw()), [Key::Exact(key.raw())]);
                let mut reach = routes.route(name, &keys, Some(&letter.headers));
                reach.retain(|name, _| name != from && self.queue(name).is_some());
                if audience == Audience::Own && reach.len() > 1 {
                    return Err(Undeliverable::SeveralOrigins(origin.clone()));
                }
                let certain = reach.into_iter().find(|(_, it)| *it == Chance::Always);
                let (queue, _) = certain.ok_or_else(|| Undeliverable::NoOrigin(origin.clone()))?;
                (queue.0, exchange.clone(), key.clone())
            }
        };
        Ok(Death {
            queue,
            exchange,
            keys: vec![key],
            ..Death::default()
        })
    }

    /// The route of a letter that died in `own`, after it was published to `exchange` with `keys`.
    pub fn route_back(
        &self,
        own: &QueueName,
        (exchange, keys): (&str, &[String]),
        headers: &Map<String, Value>,
    ) -> Result<Route, Undeliverable> {
        let routes = self.routes.as_ref().ok_or(Undeliverable::Unknown)?;
        if self.queue(own).is_none() {
            return Err(Undeliverable::NoQueue(own.clone()));
        }
        let exact: Vec<Key<'_>> = keys.iter().map(|key| Key::Exact(key)).collect();
        let reach = routes.route(exchange, &exact, Some(headers));
        if reach.get(own) == Some(&Chance::Always) {
            let queues = reach.into_keys().filter(|name| self.queue(name).is_some());
            Ok(Route::Original(queues.collect()))
        } else if !routes.has_exchange(exchange) {
            Err(Undeliverable::NoExchange(Shown::new(exchange)))
        } else if exchange.is_empty() {
            Ok(Route::Alone)
        } else {
            Err(Undeliverable::NoRoute(own.clone()))
        }
    }

    /// Whether a letter with this key may have its own TTL back: it must not be dropped when that ends.
    pub fn may_restore_ttl(&self, own: &Queue, key: &str, ttl: Duration) -> bool {
        let is_routed = || {
            let (dead_letter, routes) = own
                .settings
                .dead_letter
                .as_ref()
                .zip(self.routes.as_ref())?;
            let key = [Key::Exact(dead_letter.key.as_deref().unwrap_or(key))];
            let mut reach = routes.route(&dead_letter.exchange, &key, None).into_iter();
            Some(reach.any(|(name, chance)| {
                chance == Chance::Always && name != *own.name() && self.queue(&name).is_some()
            }))
        };
        ttl >= LONG_ENOUGH || (ttl >= SHORTEST_TTL && is_routed() == Some(true))
    }
}

/// The routing keys that the messages of a queue may have.
fn keys_in<'a>(routes: &'a Routes, queue: &'a Queue) -> Vec<Key<'a>> {
    let bound = routes
        .addresses_of(queue.name())
        .into_iter()
        .map(|(_, key)| key);
    bound.chain([Key::Exact(queue.name().0.raw())]).collect()
}
