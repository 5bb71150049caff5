//! Owns the queues of the simulated cluster: leaders, replicas, mirrors, and messages.

use super::MemberSet;
use rmqtop_model::{QueueName, QueueType};

/// The type of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Kind {
    /// One copy; on 3.10 it may have mirrors.
    Classic,
    /// Replicated by majority consensus.
    Quorum,
}

impl Kind {
    /// The model's name for it.
    pub fn of_model(self) -> QueueType {
        match self {
            Self::Classic => QueueType::Classic,
            Self::Quorum => QueueType::Quorum,
        }
    }
}

/// How long a queue and its messages last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lifetime {
    Durable,
    /// It is durable, but goes with its only consumer, which is connected to this member and takes nothing.
    AutoDelete(usize),
    /// It goes when its member stops.
    NonDurable,
    /// It is durable, but its messages go when its member stops.
    TransientMessages,
}

/// Whether new mirrors are synchronised automatically.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Eager {
    /// Synchronised automatically.
    Yes,
    /// Synchronised only on request.
    No,
}

/// A queue.
#[derive(Debug, Clone)]
pub struct Queue {
    /// Its name, in the virtual host `/`.
    pub name: QueueName,
    /// Its kind.
    pub kind: Kind,
    /// The leader; for a classic queue, its home node.
    pub leader: usize,
    /// The members with a copy: the leader and its replicas or mirrors.
    pub replicas: MemberSet,
    /// Members with a complete copy, including the leader.
    pub synced: MemberSet,
    /// How many of its oldest messages the youngest mirror lacks.
    missed: u64,
    /// Messages in it.
    pub messages: u64,
    /// Messages delivered but not yet acknowledged.
    pub unacknowledged: u64,
    /// Consumers.
    pub consumers: u32,
    pub lifetime: Lifetime,
    /// Whether its consumer requeues its first message for ever.
    pub(crate) is_poisoned: bool,
    /// Whether it is a stream. Its replicas behave like those of a quorum queue.
    pub(crate) is_stream: bool,
    /// The index of its effective policy.
    pub(super) rule: Option<u16>,
    /// The members whose replica has crashed.
    pub(super) damaged: MemberSet,
    /// The members from which a repair has removed it.
    pub(super) owed: MemberSet,
}

impl Queue {
    /// A queue on `leader`; a quorum queue also has `replicas`.
    pub fn new(name: &str, kind: Kind, leader: usize, replicas: MemberSet) -> Self {
        Self {
            name: QueueName::new(name),
            kind,
            leader,
            replicas,
            synced: replicas,
            missed: 0,
            messages: 0,
            unacknowledged: 0,
            consumers: 1,
            lifetime: Lifetime::Durable,
            is_poisoned: false,
            is_stream: false,
            rule: None,
            damaged: MemberSet::default(),
            owed: MemberSet::default(),
        }
    }

    /// Its type, as the API names it.
    pub(crate) fn type_name(&self) -> String {
        if self.is_stream {
            "stream".to_owned()
        } else {
            self.kind.to_string()
        }
    }

    /// Its share of the traffic, in relation to the others'. The first queue of each topic gets most.
    pub(crate) fn weight(&self) -> f64 {
        let name = self.name.0.raw();
        let own = name
            .bytes()
            .fold(0, |sum, byte| (sum * 31 + u32::from(byte)) % 97);
        f64::from(self.consumers * (own + 8))
            / if name.ends_with(|c: char| c.is_ascii_digit()) {
                6.0
            } else {
                1.0
            }
    }

    /// The replicas that can serve it when the members in `up` are working.
    pub fn online(&self, up: MemberSet) -> MemberSet {
        match self.kind {
            Kind::Quorum => self.replicas.and(up).without(self.damaged),
            Kind::Classic => self.replicas.and(self.synced).and(up),
        }
    }

    /// Whether clients can use it when the members in `up` are working.
    pub fn is_served(&self, up: MemberSet) -> bool {
        match self.kind {
            Kind::Quorum => self.replicas.is_majority(self.online(up)),
            Kind::Classic => up.has(self.leader),
        }
    }

    /// Drops what does not outlive the members that are not in `works`; returns whether the queue remains.
    pub(super) fn outlive(&mut self, works: MemberSet) -> bool {
        match self.lifetime {
            Lifetime::Durable => true,
            Lifetime::AutoDelete(consumer_on) => works.has(consumer_on),
            Lifetime::NonDurable => works.has(self.leader),
            Lifetime::TransientMessages => {
                if !works.has(self.leader) {
                    self.messages = 0;
                }
                true
            }
        }
    }

    /// Moves leadership off a failed member, if another replica can take over.
    pub(super) fn lead(&mut self, up: MemberSet) {
        if up.without(self.damaged).has(self.leader) {
            return;
        }
        let online = self.online(up);
        let can = match self.kind {
            Kind::Quorum => self.replicas.is_majority(online),
            Kind::Classic => true,
        };
        if let Some(next) = online.iter().next().filter(|_| can) {
            self.leader = next;
        }
    }

    /// Sets its mirrors to `wanted`; a new mirror is empty until it is synchronised.
    pub(super) fn mirror(&mut self, wanted: MemberSet, is_eager: Eager) {
        for new in wanted.iter() {
            if !self.replicas.has(new) {
                self.empty_mirror(new);
            }
        }
        self.replicas = wanted;
        self.replicas.add(self.leader);
        self.synced = self.synced.and(self.replicas);
        self.synced.add(self.leader);
        if self.messages == 0 || is_eager == Eager::Yes {
            self.synced = self.replicas;
        }
    }

    /// Starts the mirror on `at` without the messages that are in the queue now.
    pub(super) fn empty_mirror(&mut self, at: usize) {
        self.synced.remove(at);
        self.missed = self.messages;
    }

    /// Lets consumers take messages. A mirror is in sync once those that it missed are gone (RabbitMQ
    /// 3.13 documentation, Classic Queue Mirroring: unsynchronised mirrors).
    pub(super) fn consume(&mut self, count: u64) {
        self.messages = self.messages.saturating_sub(count);
        self.missed = self.missed.saturating_sub(count).min(self.messages);
        if self.missed == 0 {
            self.synced = self.replicas;
        }
    }

    /// Removes the replica on `at`; returns whether no copy is left.
    pub(super) fn lose(&mut self, at: usize) -> bool {
        self.replicas.remove(at);
        self.damaged.remove(at);
        self.synced.remove(at);
        if self.leader == at
            && let Some(next) = self.synced.iter().next()
        {
            self.leader = next;
        }
        self.replicas.is_empty()
    }
}
