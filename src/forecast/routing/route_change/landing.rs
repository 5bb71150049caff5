//! Where some messages end in one state of a virtual host. A tap is never an end.

use super::Address;
use crate::routing::routes::{Chance, Key, Routes, matches};
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{Bound, Feature, IntoTree, Overflow, QueueKind, QueueName};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Kept,
    /// A queue is full or down, so their publisher gets no confirm.
    Refused,
    /// Some of them reach no queue.
    Partly,
    /// The broker confirms them, and no queue gets them.
    Dropped,
    /// The exchange is missing, so the broker closes the channel.
    Closed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Landing {
    pub end: End,
    /// The queues that are offered any of them.
    pub queues: BTreeSet<QueueName>,
    /// Those of them that are full or down.
    pub refusing: BTreeSet<QueueName>,
}

impl Landing {
    pub(super) fn nowhere(end: End) -> Self {
        Self {
            end,
            queues: BTreeSet::new(),
            refusing: BTreeSet::new(),
        }
    }

    /// Its queues that `other` lacks.
    pub fn beyond<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a QueueName> {
        self.queues.difference(&other.queues)
    }

    /// Whether a sender that awaits confirms still has these messages.
    pub fn holds_sender_up(&self) -> bool {
        self.end == End::Closed || !self.refusing.is_empty()
    }
}

impl Queue {
    /// Whether it would not take another message.
    pub(super) fn refuses(&self) -> bool {
        is_unavailable(&self.row)
            || (self.settings.overflow != Overflow::DropHead && self.is_full_for(1))
    }
}

impl Topology {
    pub(super) fn has_exchange(&self, name: &str) -> bool {
        self.routes
            .as_ref()
            .is_some_and(|routes| routes.has_exchange(name))
    }

    /// The queues that are down, on a release that then omits their bindings from every list.
    pub fn hidden_queues(&self) -> Vec<QueueName> {
        let omits = self
            .series
            .is_none_or(|series| Feature::UnroutesDownQueues.is_in(series));
        let is_down = |queue: &&Queue| {
            omits
                && queue.settings.kind == QueueKind::Classic
                && queue
                    .row
                    .state
                    .as_ref()
                    .is_some_and(|state| state.raw() == "down")
        };
        self.all_queues()
            .filter(is_down)
            .map(|queue| queue.name().clone())
            .collect()
    }

    pub(super) fn landing(&self, address: &Address) -> Landing {
        self.landing_among(address, |_| true)
    }

    /// Nobody retries a dead letter that is refused, unless its queue dead-letters at least once.
    pub(super) fn dead_letter_landing(&self, source: &Queue, address: &Address) -> Landing {
        let is_cycle = |queue: &Queue| queue.name() == source.name() && source.settings.discards();
        let mut landing = self.landing_among(address, |queue| !queue.refuses() && !is_cycle(queue));
        let is_held = source
            .settings
            .dead_letter
            .as_ref()
            .is_some_and(|target| target.is_at_least_once);
        let is_tapped = || {
            let mut reached = self.routes.iter().flat_map(|routes| {
                routes.route(&address.exchange, &[address.selector.key()], None)
            });
            reached.any(|(name, _)| is_tap(name.0.raw()))
        };
        if landing.end != End::Kept && is_held && !is_tapped() {
            landing.end = End::Refused;
        } else if landing.end == End::Closed {
            landing.end = End::Dropped;
        }
        landing
    }

    fn landing_among(&self, address: &Address, counts: impl Fn(&Queue) -> bool) -> Landing {
        let Some(routes) = self
            .routes
            .as_ref()
            .filter(|routes| routes.has_exchange(&address.exchange))
        else {
            return Landing::nowhere(End::Closed);
        };
        let reach = routes.route(
            &address.exchange,
            &[address.selector.key()],
            address.headers.as_ref(),
        );
        let queues: BTreeSet<QueueName> = reach
            .into_keys()
            .filter(|name| !is_tap(name.0.raw()) && self.queue(name).is_some_and(&counts))
            .into_set();
        let refusing: BTreeSet<QueueName> = queues
            .iter()
            .filter(|name| self.queue(name).is_some_and(Queue::refuses))
            .cloned()
            .into_set();
        let mut coverage = Coverage {
            routes,
            address,
            queues: &queues,
            known: BTreeMap::new(),
        };
        let end = if queues.is_empty() {
            End::Dropped
        } else if !address.exchange.is_empty() && !coverage.is_whole_from(&address.exchange) {
            End::Partly
        } else if refusing.is_empty() {
            End::Kept
        } else {
            End::Refused
        };
        Landing {
            end,
            queues,
            refusing,
        }
    }

    /// The keys with which the bindings of a queue bring it messages; its name if it has none.
    pub(super) fn usual_keys<'a>(&'a self, queue: &'a QueueName) -> BTreeSet<Key<'a>> {
        let addresses = self
            .routes
            .iter()
            .flat_map(|routes| routes.addresses_of(queue));
        let mut keys: BTreeSet<Key<'a>> = addresses.map(|(_, key)| key).into_set();
        if keys.is_empty() {
            keys.insert(Key::Exact(queue.0.raw()));
        }
        keys
    }
}

/// Finds out whether every message of an address reaches one of `queues`, though no single one may get them all.
struct Coverage<'a> {
    routes: &'a Routes,
    address: &'a Address,
    queues: &'a BTreeSet<QueueName>,
    known: BTreeMap<&'a str, bool>,
}

impl<'a> Coverage<'a> {
    fn is_whole_from(&mut self, name: &'a str) -> bool {
        if let Some(known) = self.known.get(name) {
            return *known;
        }
        let Some(exchange) = self.routes.exchanges.get(name) else {
            return false;
        };
        // The broker does not follow a cycle.
        self.known.insert(name, false);
        let mut has_certain_route = false;
        let mut has_dead_end = false;
        for binding in exchange.bindings_for(&[self.address.selector.key()]) {
            let chance = matches(
                &exchange.kind,
                binding,
                &[self.address.selector.key()],
                self.address.headers.as_ref(),
            );
            let is_kept = match &binding.to {
                _ if chance == Chance::Never => continue,
                Bound::Queue(queue) => self.queues.contains(queue),
                Bound::Exchange(next) => self.is_whole_from(next),
            };
            has_certain_route |= is_kept && chance == Chance::Always;
            has_dead_end |= !is_kept;
        }
        let picks_one = (exchange.kind.ends_with("-hash") || exchange.kind == "x-random")
            && !exchange.bindings.is_empty();
        let is_whole = has_certain_route
            || !has_dead_end
                && (picks_one
                    || exchange
                        .alternate
                        .as_deref()
                        .is_some_and(|next| self.is_whole_from(next)));
        self.known.insert(name, is_whole);
        is_whole
    }
}
