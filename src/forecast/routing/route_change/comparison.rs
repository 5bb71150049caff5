//! Follows the messages of each sender through a virtual host before and after a change, and counts what they push out
//! of the queues that they newly reach.

use super::address::affected;
use super::traffic::{Shovel, Traffic};
use super::{Address, Backlog, Consequences, Diversion, End, Landing, Selector, Sender};
use crate::loss::arrival::{Flow, Forecast, excess};
use crate::loss::{Fate, Share};
use crate::routing::route_trace::Envelope;
use crate::routing::routes::Key;
use crate::routing::topology::{Load, Queue, Topology};
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::{IntoTree, Overflow, QueueKind, QueueName};
use std::collections::{BTreeMap, BTreeSet, HashSet};

pub(super) struct Comparison<'a> {
    before: &'a Topology,
    pub(super) after: &'a Topology,
    addresses: BTreeMap<String, Vec<Address>>,
    pub(super) found: Consequences,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(before: &'a Topology, after: &'a Topology) -> Self {
        Self {
            before,
            after,
            addresses: affected(before, after),
            found: Consequences::default(),
        }
    }

    /// The affected messages of a sender with these keys.
    fn sent_to(&self, exchange: &str, keys: &BTreeSet<Key<'_>>) -> Vec<Address> {
        let affected = self.addresses.get(exchange).into_iter().flatten();
        let mut seen = HashSet::new();
        affected
            .flat_map(|address| keys.iter().map(|key| address.within(*key)))
            .filter(|address| seen.insert(address.clone()))
            .collect()
    }

    fn diversion(&self, sender: Sender, address: Address) -> Diversion {
        Diversion {
            sender,
            backlog: Backlog::None,
            rate: None,
            was: self.before.landing(&address),
            is: self.after.landing(&address),
            address,
        }
    }

    pub(super) fn follow_publishers(&mut self, traffic: &Traffic) {
        let mut fed: BTreeMap<QueueName, bool> = BTreeMap::new();
        for address in self.addresses.values().flatten() {
            let mut both = [self.before, self.after].into_iter();
            let exchange = both
                .find_map(|topology| topology.routes.as_ref()?.exchanges.get(&address.exchange));
            let sender = match exchange {
                Some(exchange) if exchange.is_federated => Sender::FederationLink,
                Some(exchange) if exchange.is_internal => continue,
                Some(_) | None => Sender::Publishers,
            };
            let mut diversion = self.diversion(sender, address.clone());
            diversion.rate = traffic.rates.get(&address.exchange).copied();
            if exchange.is_none() {
                // The default exchange serves every queue, so only the queue's own rate says anything.
                let mut named = diversion
                    .was
                    .queues
                    .iter()
                    .filter_map(|name| self.before.queue(name));
                diversion.rate = diversion
                    .rate
                    .zip(named.find_map(inflow))
                    .map(|(all, own)| all.min(own));
            }
            let waits = if diversion.was.end == End::Closed {
                let is_retried = traffic
                    .retried
                    .as_ref()
                    .is_some_and(|missing| missing.contains(&address.exchange));
                is_retried && address.selector != Selector::Unbound
            } else {
                diversion.was.holds_sender_up()
                    && (diversion.rate.is_some() || diversion.sender == Sender::FederationLink)
            };
            if waits {
                diversion.backlog = Backlog::Uncounted;
            }
            for queue in diversion.is.beyond(&diversion.was) {
                *fed.entry(queue.clone()).or_default() |= waits || diversion.rate.is_some();
            }
            self.found.diversions.push(diversion);
        }
        for (name, is_live) in fed {
            self.feed(&name, is_live);
        }
    }

    /// A queue gets traffic that it did not have.
    fn feed(&mut self, name: &QueueName, is_live: bool) {
        let Some(queue) = self
            .after
            .queue(name)
            .filter(|queue| queue.settings.is_bounded())
        else {
            return;
        };
        self.found.rests_on_statistics |=
            is_live && is_counted_late(queue) && !queue.is_full_for(1);
        let held = queue.contents().all();
        let keeps_up = queue.has_consumers() && !queue.is_full_for(1);
        if held.messages == Some(0) || keeps_up {
            return;
        }
        let limit = queue.settings.max_length;
        let flood = Load {
            messages: limit.or(held.messages),
            bytes: queue.settings.max_bytes,
        };
        let Some(mut share) = self
            .push_out(queue, flood, None)
            .into_iter()
            .find(|share| share.fate.is_loss())
        else {
            return;
        };
        let when = if queue.is_full_for(1) {
            "is full"
        } else {
            "has a limit and no consumer"
        };
        share.count = held.messages;
        if is_live && queue.is_full_for(1) {
            share.fate = Fate::Unknown;
            share.cause = format!("{name} {when}, and the new traffic pushes out its oldest");
        } else {
            share.fate = Fate::Kept;
            share.cause =
                format!("{name} {when}: its oldest messages are dropped to make room for new ones");
            share.count = Some(0);
        }
        self.found.outcome.0.push(share);
    }

    /// What a queue gives up for `load`. Of the keys that its oldest messages may have, the worst counts.
    pub(super) fn push_out(&self, queue: &Queue, load: Load, key: Option<Key<'_>>) -> Vec<Share> {
        let drops = queue.settings.overflow == Overflow::DropHead
            && queue.settings.kind != QueueKind::Stream;
        let Some(excess) =
            excess(&queue.settings, queue.contents().all().and(load)).filter(|_| drops)
        else {
            return Vec::new();
        };
        let outcomes = self
            .before
            .usual_keys(queue.name())
            .into_iter()
            .chain(key)
            .map(|key| {
                let mut forecast = Forecast::new(self.after);
                forecast.overflow(queue, excess.clone(), Flow::new(load, key));
                forecast.outcome
            });
        outcomes
            .max_by_key(|outcome| outcome.losses().count())
            .unwrap_or_default()
            .0
    }

    pub(super) fn follow_dead_letters(&mut self) {
        for queue in self.after.all_queues() {
            let diversions = self.dead_letters(queue);
            let fed: BTreeSet<&QueueName> = diversions
                .iter()
                .flat_map(|diversion| diversion.is.beyond(&diversion.was))
                .into_set();
            if queue.settings.ttl.is_some() && queue.contents().all().messages != Some(0) {
                for target in fed.into_iter().filter_map(|name| self.after.queue(name)) {
                    if target.contents().all().messages != Some(0) {
                        self.record(self.push_out(target, queue.contents().all(), None));
                    }
                }
            }
            let worsened = diversions.into_iter().filter(|diversion| {
                diversion.loses()
                    || (diversion.was.end, diversion.is.end) == (End::Kept, End::Refused)
            });
            let Some(mut worst) = worsened.max_by_key(Diversion::loses) else {
                continue;
            };
            // Where the operator names a new target, `policy` and `redeclaration` count what expires into it.
            if self
                .before
                .queue(queue.name())
                .is_some_and(|was| was.settings.dead_letter == queue.settings.dead_letter)
            {
                worst.backlog = self.bound_for(queue).into();
                self.found.rests_on_statistics |=
                    worst.loses() && worst.backlog == Backlog::None && is_counted_late(queue);
            }
            self.found.diversions.push(worst);
        }
    }

    fn dead_letters(&self, queue: &Queue) -> Vec<Diversion> {
        let Some(target) = &queue.settings.dead_letter else {
            return Vec::new();
        };
        let name = queue.name();
        let unchanged = self
            .before
            .queue(name)
            .filter(|was| was.settings.dead_letter == queue.settings.dead_letter);
        if unchanged.is_some() && !self.addresses.contains_key(&target.exchange) {
            return Vec::new();
        }
        let mut keys = self.before.usual_keys(name);
        match &target.key {
            Some(key) => keys = [Key::Exact(key)].into_set(),
            None if unchanged.is_some() => keys.extend([Key::Exact(name.0.raw())]),
            None if target.exchange.is_empty() => return Vec::new(),
            None if self.before.queue(name).is_none() => keys = [Key::Any].into_set(),
            None => {}
        }
        let addresses = match unchanged {
            Some(_) => self.sent_to(&target.exchange, &keys),
            None => keys
                .iter()
                .map(|key| Address::new(&target.exchange, *key))
                .collect(),
        };
        let diversion = |address: Address| Diversion {
            sender: Sender::Queue(name.clone()),
            backlog: Backlog::None,
            rate: inflow(queue),
            // A new target is only remarked on if it leads nowhere.
            was: unchanged.map_or_else(
                || Landing::nowhere(End::Partly),
                |was| self.before.dead_letter_landing(was, &address),
            ),
            is: self.after.dead_letter_landing(queue, &address),
            address,
        };
        addresses.into_iter().map(diversion).collect()
    }

    /// The messages of a queue, and those of the queues whose dead letters would only pass through it.
    fn bound_for(&self, queue: &Queue) -> Option<u64> {
        let mut chain = vec![queue];
        let mut done = 0;
        while let Some(last) = chain.get(done).copied() {
            done += 1;
            let Some(routes) = self
                .after
                .routes
                .as_ref()
                .filter(|_| last.settings.ttl.is_some())
            else {
                continue;
            };
            let inlets: BTreeSet<&str> = routes
                .addresses_of(last.name())
                .into_iter()
                .map(|(exchange, _)| exchange)
                .chain([""])
                .into_set();
            for source in self.after.all_queues() {
                let Some(target) = source
                    .settings
                    .dead_letter
                    .as_ref()
                    .filter(|target| inlets.contains(target.exchange.as_str()))
                else {
                    continue;
                };
                let keys = target.key.as_deref().map_or_else(
                    || Vec::from_iter(self.before.usual_keys(source.name())),
                    |key| vec![Key::Exact(key)],
                );
                if chain.iter().all(|known| known.name() != source.name())
                    && routes
                        .route(&target.exchange, &keys, None)
                        .contains_key(last.name())
                {
                    chain.push(source);
                }
            }
        }
        chain
            .iter()
            .map(|queue| queue.contents().all().messages)
            .sum()
    }

    pub(super) fn follow_delayed(&mut self, delayed: &BTreeMap<String, Option<u64>>) {
        for (exchange, waiting) in delayed.iter().filter(|(_, waiting)| **waiting != Some(0)) {
            let addresses = self.addresses.get(exchange).into_iter().flatten();
            // Nobody is left to hear of a refusal, or of a missing exchange.
            let lossy = addresses
                .map(|address| self.diversion(Sender::Delay, address.clone()))
                .find(|diversion| {
                    diversion.loses()
                        || diversion.is.end == End::Closed
                        || (diversion.was.end, diversion.is.end) == (End::Kept, End::Refused)
                });
            self.found
                .diversions
                .extend(lossy.map(|diversion| Diversion {
                    backlog: (*waiting).into(),
                    ..diversion
                }));
        }
    }

    pub(super) fn follow_shovels(&mut self, traffic: &Traffic) {
        for shovel in traffic.shovels.iter().flatten() {
            let diversions = self.shovelled(shovel);
            let released = diversions.iter().filter(|diversion| {
                diversion.was.holds_sender_up() && !diversion.is.holds_sender_up()
            });
            let targets: BTreeSet<&QueueName> = released
                .flat_map(|diversion| &diversion.is.queues)
                .into_set();
            for target in targets
                .into_iter()
                .filter_map(|name| self.after.queue(name))
                .filter(|_| shovel.backlog != Some(0))
            {
                let load = Load {
                    messages: shovel.backlog,
                    bytes: None,
                };
                self.record(self.push_out(target, load, shovel.key.as_deref().map(Key::Exact)));
            }
            let fails = |diversion: &Diversion| {
                shovel.has_own_queue
                    && diversion.is.end == End::Closed
                    && diversion.was.end != End::Closed
            };
            let lossy = diversions
                .into_iter()
                .filter(|diversion| diversion.loses() || fails(diversion));
            let Some(mut worst) = lossy.max_by_key(|diversion| diversion.was.holds_sender_up())
            else {
                continue;
            };
            if worst.was.holds_sender_up()
                || shovel.backlog.is_some()
                || (fails(&worst) && traffic.rates.contains_key(&worst.address.exchange))
            {
                worst.backlog = shovel.backlog.into();
            }
            self.found.rests_on_statistics |=
                worst.was.holds_sender_up() && worst.backlog == Backlog::None;
            self.found.diversions.push(worst);
        }
    }

    fn shovelled(&self, shovel: &Shovel) -> Vec<Diversion> {
        let keys = match (&shovel.key, &shovel.local_queue) {
            (Some(key), _) => [Key::Exact(key)].into_set(),
            (None, Some(queue)) => self.before.usual_keys(queue),
            (None, None) => [Key::Any].into_set(),
        };
        self.addresses
            .keys()
            .filter(|exchange| shovel.exchange.as_ref().is_none_or(|own| own == *exchange))
            .flat_map(|exchange| self.sent_to(exchange, &keys))
            .map(|address| self.diversion(Sender::Shovel(shovel.name.clone()), address))
            .collect()
    }

    pub(super) fn publish(&mut self, envelope: &Envelope, bytes: u64) {
        let routes = self.after.routes.iter();
        let reach = routes.flat_map(|routes| {
            routes.route(
                &envelope.exchange,
                &envelope.keys(),
                Some(&envelope.headers),
            )
        });
        let reached: Vec<&Queue> = reach
            .filter(|(name, _)| !is_tap(name.0.raw()))
            .filter_map(|(name, _)| self.after.queue(&name))
            .collect();
        for queue in reached {
            if queue.is_full_for(bytes) {
                let load = Load {
                    messages: Some(1),
                    bytes: Some(bytes),
                };
                self.record(self.push_out(queue, load, Some(Key::Exact(&envelope.key))));
            }
        }
    }

    /// A count replaces a general warning about the same queue.
    pub(super) fn record(&mut self, shares: Vec<Share>) {
        let known = &mut self.found.outcome.0;
        known.retain(|old| {
            shares
                .iter()
                .all(|new| !new.fate.is_loss() || new.queue != old.queue)
        });
        known.extend(shares);
    }
}

fn inflow(queue: &Queue) -> Option<f64> {
    queue.row.figures().published.filter(|rate| *rate > 0.0)
}

/// Only a classic queue counts its messages when it is asked.
fn is_counted_late(queue: &Queue) -> bool {
    queue.settings.kind == QueueKind::Quorum
}
