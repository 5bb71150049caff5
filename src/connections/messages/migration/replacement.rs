//! Replaces one queue. Its holding queue exists from before its first message leaves until its last one is
//! back, and has its bindings while it is missing. An empty queue that nothing can publish to needs none: the
//! journal has its bindings.

use super::counting::Counted;
use super::declarations::{Declarer, plain, table, typed};
use super::ledger::{Entry, Ledger};
use super::{Migrator, ROUNDS};
use crate::http::totals::Kept;
use crate::messages::parking::Leg;
use crate::messages::{Ended, detours};
use lapin::Connection;
use lapin::types::{AMQPValue, FieldTable};
use rmqtop_forecast::{Edge, Topology};
use rmqtop_model::definitions::vhost::DETOUR;
use rmqtop_model::queues::migration::LARGE;
use rmqtop_model::{Declaration, IntoTree, QueueMigration, QueueName, QueueUsage, TypedBinding};
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::Mutex;

/// No number of kills may use up the deliveries of a message in a holding queue. Before 4.0 a negative
/// limit would drop it at once.
const NO_DELIVERY_LIMIT: i32 = 1_000_000_000;

/// What the queues of an attempt share.
pub(super) struct Replacer<'a> {
    pub(super) migrator: &'a Migrator<'a>,
    pub(super) connection: &'a Connection,
    pub(super) topology: Topology,
    /// The queues when the clients had gone.
    pub(super) live: BTreeMap<QueueName, Declaration>,
    /// Held while a feeder is looked at or emptied.
    pub(super) looking: Mutex<()>,
    /// Held while a large queue has two copies.
    large: Mutex<()>,
    /// The quorum queues that an undo replaces, when the clients had gone.
    counted: BTreeMap<QueueName, Counted>,
}

/// A queue whose turn is over, except that its holding queue is still there.
pub(super) struct Migrated<'q> {
    queue: &'q QueueMigration,
    has_messages_back: bool,
}

fn is_detour(binding: &TypedBinding) -> bool {
    binding.source.text().starts_with(DETOUR)
}

impl<'a> Replacer<'a> {
    pub(super) fn new(
        migrator: &'a Migrator<'a>,
        connection: &'a Connection,
        topology: Topology,
        live: Vec<Declaration>,
    ) -> Self {
        let live: BTreeMap<_, _> = live.into_iter().map(|it| (it.name(), it)).into_map();
        let types = live
            .iter()
            .map(|(name, it)| (name.clone(), (it.is_classic, plain(it.arguments.as_ref()))));
        migrator.ledger.survey(&types.into_map());
        let mut replacer = Self {
            migrator,
            connection,
            topology,
            live,
            looking: Mutex::default(),
            large: Mutex::default(),
            counted: BTreeMap::new(),
        };
        replacer.correct_routes();
        replacer
    }

    /// The routes were read before the pause, and while queues may have been missing.
    fn correct_routes(&mut self) {
        let queues = &self.migrator.call.queues;
        let renamed: BTreeMap<_, _> = queues
            .iter()
            .map(|it| (it.holding(), it.name.clone()))
            .into_map();
        let edge =
            |queue: &QueueName, it: &TypedBinding| (it.source.text(), queue.clone(), it.key.text());
        let mut edges: BTreeSet<Edge> = BTreeSet::new();
        for (name, queue) in self
            .live
            .iter()
            .filter(|(name, _)| !renamed.contains_key(name))
        {
            edges.extend(queue.bindings.iter().map(|it| edge(name, it)));
        }
        for queue in queues {
            edges.extend(self.bindings(queue).iter().map(|it| edge(&queue.name, it)));
        }
        self.topology.rebind(edges, &renamed);
    }

    pub(super) async fn count_quorum_queues(&mut self) {
        let queues = self.migrator.call.queues.iter();
        let queues = queues.filter(|it| self.old(it).is_some_and(|old| !old.is_classic));
        let names: Vec<QueueName> = queues.map(|it| it.name.clone()).collect();
        self.counted = self.migrator.count_all(&names).await;
    }

    pub(super) fn ledger(&self) -> &Ledger<'a> {
        &self.migrator.ledger
    }

    fn declarer(&self) -> Declarer<'_> {
        Declarer::new(self.connection, &self.migrator.stand_ins)
    }

    /// The queue, if it is still the one that is replaced.
    pub(super) fn old(&self, queue: &QueueMigration) -> Option<&Declaration> {
        let call = self.migrator.call;
        self.live
            .get(&queue.name)
            .filter(|it| call.is_old(queue, it.is_classic, &plain(it.arguments.as_ref())))
    }

    /// Its own, those of its holding queue, and those that only the journal may still have.
    fn bindings(&self, queue: &QueueMigration) -> Vec<TypedBinding> {
        let (own, held) = (self.live.get(&queue.name), self.live.get(&queue.holding()));
        let journalled = queue.original.iter().filter(|it| {
            queue.may_be_open
                && held.is_none()
                && own.is_none_or(|own| own.is_classic != it.is_classic)
        });
        let live = own.into_iter().chain(held).flat_map(|it| &it.bindings);
        let all = live.chain(journalled.flat_map(|it| &it.bindings));
        let all: BTreeSet<&TypedBinding> = all.filter(|it| !is_detour(it)).into_set();
        all.into_iter().cloned().collect()
    }

    /// Gives a queue that an earlier attempt has deleted its name and its bindings back.
    pub(super) async fn repair(&self, queue: &QueueMigration) {
        let mut declarer = self.declarer();
        let repaired = if self.live.contains_key(&queue.name) {
            self.bind(&mut declarer, queue).await
        } else {
            self.declare(&mut declarer, queue).await
        };
        declarer.close().await;
        if let Err(failure) = repaired {
            self.ledger().fail(&queue.name, failure);
        }
    }

    /// Returns the queue for `finish`, unless its turn was skipped.
    pub(super) async fn migrate<'q>(&self, queue: &'q QueueMigration) -> Option<Migrated<'q>> {
        let (ledger, name) = (self.ledger(), &queue.name);
        let is_needed = ledger.has(Entry::Held, name) || self.old(queue).is_none();
        if (ledger.is_stopped() && !is_needed) || !self.connection.status().connected() {
            return None;
        }
        ledger.add(Entry::Begun, name);
        let mut has_messages_back = false;
        if !ledger.is_gap(name) {
            let mut declarer = self.declarer();
            match self.replace(&mut declarer, queue).await {
                Ok(()) => has_messages_back = true,
                Err(failure) => ledger.fail(name, failure),
            }
            declarer.close().await;
        }
        Some(Migrated {
            queue,
            has_messages_back,
        })
    }

    pub(super) async fn finish(&self, migrated: Option<Migrated<'_>>) {
        let Some(migrated) = migrated else {
            return;
        };
        let (ledger, queue) = (self.ledger(), migrated.queue);
        if migrated.has_messages_back
            && let Err(failure) = self.delete_holding(queue).await
        {
            ledger.fail(&queue.name, failure);
        }
        ledger.end(queue);
    }

    async fn replace(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        let (ledger, name, live) = (self.ledger(), &queue.name, self.live.get(&queue.name));
        if live.is_none() && !ledger.has(Entry::Replaced, name) {
            return Err(Ended::Refused("it no longer exists".to_owned()));
        } else if live.is_some_and(|it| it.state == Some(QueueUsage::Down)) {
            return Err(Ended::Refused(
                "it is down, and waits for its member".to_owned(),
            ));
        }
        let messages = live.and_then(|it| it.ready).max(queue.messages);
        let _large = match messages.unwrap_or(0).saturating_mul(queue.weight) {
            LARGE.. => Some(self.large.lock().await),
            _ => None,
        };
        for leftover in live
            .iter()
            .flat_map(|it| &it.bindings)
            .filter(|it| is_detour(it))
        {
            detours::delete(self.connection, &leftover.source.text()).await?;
        }
        self.rejoin(declarer, queue).await?;
        if let Some(old) = self.old(queue) {
            match self.remove(declarer, queue, old).await {
                Ok(()) => self.declare(declarer, queue).await?,
                // Only another attempt can keep the order. The last one puts the messages back.
                Err(failure)
                    if ledger.is_last()
                        && ledger.has(Entry::Held, name)
                        && !ledger.is_gap(name) =>
                {
                    ledger.fail(name, failure);
                    self.bind(declarer, queue).await?;
                }
                Err(failure) => return Err(failure),
            }
        }
        self.give_back(declarer, queue).await
    }

    /// Keeps the order of a queue that a run with the other goal has divided: while messages leave, the
    /// holding queue has the older ones, and while they return, the newer ones.
    async fn rejoin(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        let live = self.live.get(&queue.name).filter(|_| {
            self.ledger().has(Entry::Held, &queue.name) && !self.migrator.call.redeclares
        });
        let were_leaving = live
            .zip(queue.original.as_ref())
            .map(|(now, then)| now.is_classic == then.is_classic);
        match (were_leaving, self.old(queue)) {
            (Some(true), None) => self.park(declarer, queue).await,
            (Some(false), Some(_)) => {
                self.bind(declarer, queue).await?;
                self.give_back(declarer, queue).await?;
                self.delete_holding(queue).await
            }
            _ => Ok(()),
        }
    }

    /// Moves the messages of a queue to its holding queue.
    pub(super) async fn park(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        let messages = declarer.idle_count(&queue.name).await?;
        if queue.max_length.is_some_and(|most| messages > most) {
            let name = &queue.name;
            let words = format!("{name} has {messages} messages now, more than its max-length");
            return Err(Ended::Refused(words));
        }
        if !self.ledger().has(Entry::Held, &queue.name) {
            let mut arguments = FieldTable::default();
            arguments.insert(
                "x-queue-type".into(),
                AMQPValue::LongString("quorum".into()),
            );
            arguments.insert(
                "x-delivery-limit".into(),
                AMQPValue::LongInt(NO_DELIVERY_LIMIT),
            );
            declarer.declare(&queue.holding(), arguments).await?;
            self.ledger().add(Entry::Held, &queue.name);
        }
        let out = Leg::Out(self.migrator.call.max_message_size);
        self.transfer(declarer, queue, out).await
    }

    /// Empties the holding queue, if there is one.
    async fn give_back(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        if self.ledger().has(Entry::Held, &queue.name) {
            let (call, holding) = (self.migrator.call, queue.holding());
            declarer.unbind(&holding, &self.bindings(queue)).await?;
            let back = Leg::Back(&self.topology, &call.exchanges);
            self.transfer(declarer, queue, back).await?;
        }
        Ok(())
    }

    async fn delete_holding(&self, queue: &QueueMigration) -> Result<(), Ended> {
        if self.ledger().has(Entry::Held, &queue.name) {
            let (migrator, holding) = (self.migrator, queue.holding());
            let total = migrator.quorum_total(&holding).await?;
            total.require_empty(&holding)?;
            let vhost = &migrator.call.vhost;
            self.declarer().delete_quorum(vhost, &holding).await?;
            self.ledger().remove(Entry::Held, &queue.name);
        }
        Ok(())
    }

    /// Deletes the old queue, once its messages and its bindings are safe.
    async fn remove(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
        old: &Declaration,
    ) -> Result<(), Ended> {
        let (ledger, name, holding) = (self.ledger(), &queue.name, queue.holding());
        let (bindings, is_held) = (self.bindings(queue), ledger.has(Entry::Held, name));
        self.check(declarer, queue, old).await?;
        let is_journalled = queue.original.as_ref().is_some_and(|it| {
            let known = it.bindings.iter().filter(|it| !is_detour(it));
            it.is_classic == old.is_classic && known.into_set().into_iter().eq(&bindings)
        });
        let may_be_empty = old.ready.or(queue.messages) == Some(0);
        if queue.skips_holding
            && is_journalled
            && may_be_empty
            && !is_held
            && self.delete(declarer, queue).await?
        {
            return Ok(());
        }
        self.await_feeders(declarer, queue).await?;
        self.park(declarer, queue).await?;
        declarer.bind(&holding, &bindings).await?;
        for _ in 0..ROUNDS {
            self.await_feeders(declarer, queue).await?;
            if self.delete(declarer, queue).await? {
                return Ok(());
            }
            self.park(declarer, queue).await?;
        }
        Err(Ended::Refused("messages keep arriving in it".to_owned()))
    }

    /// Refuses a queue that is in use, withholds messages, or could not be declared again as it is, before any
    /// of its messages is moved.
    async fn check(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
        old: &Declaration,
    ) -> Result<(), Ended> {
        for binding in self.bindings(queue) {
            table(binding.arguments.as_ref())?;
        }
        self.arguments(queue)?;
        if let Some(counted) = self.counted.get(&queue.name) {
            let fetchable = counted.total.ready + counted.unacknowledged;
            if let withheld @ 1.. = counted.total.messages.saturating_sub(fetchable) {
                return Err(Kept::Withheld(queue.name.clone(), withheld).into());
            }
        }
        let is_open = self.migrator.call.pause.is_none();
        let refusal = if old.state == Some(QueueUsage::Busy) {
            "it is in use: it has consumers or unacknowledged messages"
        } else if is_open
            && old.is_classic
            && Some(declarer.count(&queue.name).await?.0) > old.ready
        {
            "it is in use: messages arrive in it"
        } else {
            return Ok(());
        };
        Err(Ended::Refused(refusal.to_owned()))
    }

    /// Returns whether the old queue was empty and unused, and so is gone.
    async fn delete(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<bool, Ended> {
        let (call, name) = (self.migrator.call, &queue.name);
        // Nothing can reach a queue that needs no holding queue, so its first total still stands.
        let first = self.counted.get(name).map(|it| it.total);
        let total = match first.filter(|it| queue.skips_holding && it.messages == 0) {
            Some(total) => Some(total),
            None if call.replaces_classic() => self.migrator.classic_total(name).await?,
            None => Some(self.migrator.quorum_total(name).await?),
        };
        match total.map_or(Ok(()), |total| total.require_empty(name)) {
            Err(Kept::Ready(..)) => return Ok(false),
            verdict => verdict?,
        }
        self.ledger().add(Entry::Gap, name);
        let deleted = if call.replaces_classic() {
            declarer.delete_classic(name).await
        } else {
            match declarer.delete_quorum(&call.vhost, name).await {
                Err(Ended::Refused(_)) => Ok(false),
                deleted => deleted.map(|()| true),
            }
        };
        if matches!(deleted, Ok(false) | Err(Ended::Refused(_))) {
            self.ledger().remove(Entry::Gap, name);
        }
        deleted
    }

    fn arguments(&self, queue: &QueueMigration) -> Result<FieldTable, Ended> {
        let journalled = queue.original.as_ref().map(|it| &it.table);
        let live = self.old(queue).and_then(|it| it.arguments.as_ref());
        let types = queue.types.as_ref().or(journalled).or(live);
        let types = types.map(|it| table(Some(it))).transpose()?;
        let (types, was) = (
            types.unwrap_or_default(),
            queue.original.as_ref().map(|it| &it.arguments),
        );
        let is_kept = |name: &str| {
            !self.migrator.call.redeclares
                || was.and_then(|it| it.get(name)) == queue.arguments.get(name)
        };
        let kept = types
            .inner()
            .iter()
            .filter(|(name, _)| is_kept(name.as_str()));
        let kept: BTreeMap<_, _> = kept
            .map(|(name, value)| (name.clone(), value.clone()))
            .into_map();
        Ok(typed(&queue.arguments, &kept.into()))
    }

    /// Declares and binds the new queue. If the broker refuses it, the old one is better than none.
    async fn declare(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        self.ledger().add(Entry::Replaced, &queue.name);
        match declarer.declare(&queue.name, self.arguments(queue)?).await {
            Err(Ended::Refused(reason)) => {
                self.ledger().fail(&queue.name, Ended::Refused(reason));
                let live = self.old(queue).and_then(|it| it.arguments.as_ref());
                let old = live.or(queue.original.as_ref().map(|it| &it.table));
                declarer.declare(&queue.name, table(old)?).await?;
            }
            outcome => outcome?,
        }
        self.bind(declarer, queue).await
    }

    async fn bind(&self, declarer: &mut Declarer<'_>, queue: &QueueMigration) -> Result<(), Ended> {
        declarer.bind(&queue.name, &self.bindings(queue)).await?;
        self.ledger().remove(Entry::Gap, &queue.name);
        Ok(())
    }
}
