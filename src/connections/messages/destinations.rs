//! Owns the receiving side of a move: the address of each message, and the watch on the queues that
//! get it. `forecast::loss` decides; this file asks the queues themselves how much they hold.

mod address;

use super::detours::Detours;
use super::looking::history;
use super::parking::Leg;
use super::properties::{own_ttl, size};
use super::{count, may_be_mute};
use crate::amqp::short_strings::StandIns;
use crate::link::MoveWatch;
use lapin::message::Delivery;
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Connection};
use rmqtop_commands::{Destination, MessageMove};
use rmqtop_forecast::{NoRoom, Queue, Room, Route, Topology, Undeliverable};
use rmqtop_model::text::format::bytes;
use rmqtop_model::{Death, QueueKind, QueueName};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// How long statistics may take to show the size of messages that a queue has just got.
const STATISTICS: Duration = Duration::from_secs(12);

/// Where one message goes, and with which properties.
pub(super) struct Parcel {
    pub(super) exchange: String,
    pub(super) key: String,
    pub(crate) properties: BasicProperties,
    /// The queue that must get it.
    pub(super) own: QueueName,
    /// Other queues that may get it.
    pub(super) others: Vec<QueueName>,
    /// Whether the name of its queue is a second routing key, in `BCC`.
    has_name_as_key: bool,
}

/// Why a message stays in its queue.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Stay {
    #[error(
        "it was never dead-lettered, and no header names its origin; queue-move takes it to a queue"
    )]
    NotDead,
    #[error(transparent)]
    Undeliverable(#[from] Undeliverable),
    #[error(transparent)]
    NoRoom(#[from] NoRoom),
    #[error("{0}")]
    Doomed(String),
    #[error(
        "it has {}, more than the broker's max_message_size of {}: consume it, or raise that setting",
        bytes(*.size), bytes(*.most)
    )]
    TooLarge { size: u64, most: u64 },
    #[error("the exchange {0} cannot be declared, without which it would lose its routing key")]
    NoDetour(String),
    #[error(
        "a message can keep its routing key and CC only through a temporary exchange: get the permissions to \
         configure, write and read rmqtop.via.* and to write to {0}, or add --rekey"
    )]
    KeyNotKept(QueueName),
    #[error(
        "reaching its queue alone takes the permission to write to amq.default; --into exchange sends it through \
         its original exchange, to every queue that is bound with its key"
    )]
    NoDefaultExchange,
}

/// What is known about one receiving queue.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Receiver {
    room: Room,
    /// How many messages were ready before it got any; `None` if it may not be counted.
    began_with: Option<u64>,
    has_consumers: bool,
    /// Whether it was counted for the current window.
    is_counted: bool,
    /// Whether any message must have reached it.
    is_own: bool,
}

/// The queues that get the messages of a move.
pub(super) struct Destinations<'a> {
    connection: &'a Connection,
    to: &'a Destination,
    /// Whether a message stays rather than lose its routing key or `CC`.
    keeps_keys: bool,
    user: &'a str,
    stand_ins: &'a StandIns,
    watch: MoveWatch,
    topology: Arc<Topology>,
    receivers: BTreeMap<QueueName, Receiver>,
    /// The route of the last letter; most letters of a queue share it.
    last_route: Option<(Death, Result<Route, Undeliverable>)>,
    /// The channel for counting. The broker closes it if a queue may not be counted.
    counter: Option<Channel>,
    detours: Detours,
    /// Whether this user may publish to each exchange that was tried.
    writable: BTreeMap<String, bool>,
    /// Set in a migration and an import.
    pub(super) leg: Option<Leg<'a>>,
}

impl<'a> Destinations<'a> {
    pub(crate) fn new(
        connection: &'a Connection,
        (call, user): (&'a MessageMove, &'a str),
        stand_ins: &'a StandIns,
        watch: MoveWatch,
    ) -> Self {
        let topology = Arc::clone(&watch.topology.borrow());
        Self {
            connection,
            to: &call.to,
            keeps_keys: call.keeps_keys,
            user,
            stand_ins,
            watch,
            topology,
            receivers: BTreeMap::new(),
            last_route: None,
            detours: Detours::default(),
            writable: BTreeMap::new(),
            leg: None,
            counter: None,
        }
    }

    pub(super) fn connection(&self) -> &'a Connection {
        self.connection
    }

    /// The settings of the source queue. Another virtual host may have a queue of the same name.
    pub(super) fn source(&self, from: &QueueName) -> Option<&Queue> {
        match self.to.elsewhere() {
            Some(_) => self.watch.source.as_deref(),
            None => self.topology.queue(from),
        }
    }

    /// Deletes the exchanges that the move has declared.
    pub(super) async fn remove_detours(&mut self) {
        self.detours.remove(self.connection).await;
    }

    /// Takes up the latest settings and routes; every count is then out of date.
    pub(super) fn begin_window(&mut self) {
        self.topology = Arc::clone(&self.watch.topology.borrow_and_update());
        self.last_route = None;
        self.receivers
            .values_mut()
            .for_each(|it| it.is_counted = false);
    }

    /// How many of `left` messages may be fetched for the one target of a move. Without a consumer that
    /// makes room, it stops as soon as they do not all fit: the rest of the room is other publishers'.
    pub(super) async fn places(&mut self, left: u64) -> Result<u64, NoRoom> {
        let Some(to) = self.to.queue() else {
            return Ok(left);
        };
        self.recount(to).await;
        let known = self.topology.queue(to).zip(self.receivers.get(to));
        let (queue, receiver) = known.ok_or_else(|| NoRoom::Unknown(to.clone()))?;
        let limit = receiver.room.places(queue).zip(queue.settings.max_length);
        match limit.filter(|_| !self.watch.accepted.contains(to)) {
            Some((places, most)) if places == 0 || (places < left && !receiver.has_consumers) => {
                Err(NoRoom::Messages {
                    queue: to.clone(),
                    most,
                })
            }
            Some((places, _)) => Ok(places.min(left)),
            None => Ok(left),
        }
    }

    /// Addresses a message, and reserves its room in every queue that will get it.
    pub(super) async fn admit(
        &mut self,
        from: &QueueName,
        delivery: &Delivery,
    ) -> Result<Parcel, Stay> {
        let history = history(delivery, self.stand_ins);
        let parcel = self.address(from, delivery, &history).await?;
        let queues = || std::iter::once(&parcel.own).chain(&parcel.others);
        for name in queues() {
            self.recount(name).await;
        }
        let (topology, size) = (
            Arc::clone(&self.topology),
            size(delivery, &parcel.properties),
        );
        let key = self.stand_ins.routed(&parcel.key);
        for name in queues().filter(|name| !self.watch.accepted.contains(name)) {
            let known = topology.queue(name).zip(self.receivers.get(name));
            let (queue, receiver) = known.ok_or_else(|| NoRoom::Unknown(name.clone()))?;
            receiver.room.fits(queue, size)?;
            // A replay removes the history, and a copy that expires elsewhere is no loss.
            let is_move = self.to.queue().is_some();
            let deaths = if is_move {
                history.deaths.as_slice()
            } else {
                &[]
            };
            if *name == parcel.own
                && let Some(reason) = topology.drops_soon(queue, &key, deaths)
                && (!parcel.has_name_as_key
                    || topology.drops_soon(queue, name.0.raw(), deaths).is_some())
            {
                return Err(Stay::Doomed(reason));
            }
            if *name == parcel.own
                && self.leg.is_none()
                && !receiver.has_consumers
                && let Some(ttl) = own_ttl(&parcel.properties)
                && let Some(reason) = topology.drops_on_expiry(self.source(from), queue, ttl)
            {
                return Err(Stay::Doomed(reason));
            }
        }
        for name in queues() {
            if let Some((queue, receiver)) = topology.queue(name).zip(self.receivers.get_mut(name))
            {
                receiver.room.add(queue, size);
                receiver.is_own |= *name == parcel.own;
            }
        }
        Ok(parcel)
    }

    /// Asks a queue how much it holds, once in a window. Only a queue with a limit is asked again.
    async fn recount(&mut self, name: &QueueName) {
        let is_bounded = self
            .topology
            .queue(name)
            .is_some_and(|it| it.settings.is_bounded());
        if self
            .receivers
            .get(name)
            .is_some_and(|it| it.is_counted || !is_bounded)
        {
            return;
        }
        let counted = self.count(name).await;
        let waited = timeout(STATISTICS, async {
            while !self.enter(name, counted) && self.watch.topology.changed().await.is_ok() {
                self.topology = Arc::clone(&self.watch.topology.borrow_and_update());
            }
        });
        // The room stays unknown, and the message stays where it is.
        let _in_time = waited.await;
    }

    /// Enters a count; `false` if the room of the queue is not known afterwards.
    fn enter(&mut self, name: &QueueName, counted: Option<(u64, u64)>) -> bool {
        let Some(queue) = self.topology.queue(name) else {
            return true;
        };
        let receiver = self
            .receivers
            .entry(name.clone())
            .or_insert_with(|| Receiver {
                room: Room::of(queue),
                began_with: counted.map(|(ready, _)| ready),
                has_consumers: queue.has_consumers(),
                is_counted: false,
                is_own: false,
            });
        receiver.is_counted = true;
        // A quorum queue whose leader is slow looks empty and unused.
        let is_doubtful = counted == Some((0, 0)) && queue.settings.kind == QueueKind::Quorum;
        if let Some((ready, consumers)) = counted.filter(|_| !is_doubtful) {
            receiver.room.recount(queue, ready);
            receiver.has_consumers = consumers > 0;
        }
        receiver.room.is_known(queue) || self.watch.accepted.contains(name)
    }

    /// The ready messages and the consumers of a queue; `None` if this user may not ask.
    pub(super) async fn count(&mut self, name: &QueueName) -> Option<(u64, u64)> {
        let channel = match self.counter.take() {
            Some(channel) => channel,
            None => self.connection.create_channel().await.ok()?,
        };
        let name = ShortString::from(name.0.raw());
        let mut found = count(&channel, &name).await.ok()?;
        if may_be_mute(&found) {
            found = count(&channel, &name).await.ok()?;
        }
        self.counter = Some(channel);
        Some((found.message_count().into(), found.consumer_count().into()))
    }

    /// Whether the queues that had to get the messages show that they have `moved` more. The consumers
    /// of a move's target count as having got them.
    pub(super) async fn have_got(&mut self, moved: u64) -> bool {
        let own = self.receivers.iter().filter(|(_, it)| it.is_own);
        let own: Vec<_> = own
            .map(|(name, it)| (name.clone(), it.began_with))
            .collect();
        let mut added = 0;
        for (name, before) in own {
            let Some(((ready, consumers), before)) = self.count(&name).await.zip(before) else {
                continue;
            };
            if consumers > 0 && self.to.queue().is_some() {
                return true;
            }
            added += ready.saturating_sub(before);
        }
        added >= moved
    }
}
