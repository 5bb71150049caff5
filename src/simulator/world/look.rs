//! Owns the queries on the simulated cluster: which members are working, which see each other, how
//! a policy affects a queue, and the traffic. Changes nothing but the traffic statistics.

use super::queue::Eager;
use super::{
    Balancer, Client, Host, InstanceState, Kind, MemberSet, Power, Queue, Release, Unit, World,
};
use crate::world;
use rmqtop_forecast::Ready;
use rmqtop_model::{
    ApplyTo, Definition, NodeName, PolicyName, PolicyRule, QueueFacts, QueueName, QueueRow, Shown,
    Support, VhostName,
};
use serde_json::Value;
use std::time::Duration;

/// The traffic through the cluster, in messages per second.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Traffic {
    /// Published.
    pub published: f64,
    /// Delivered to consumers.
    pub delivered: f64,
    /// Acknowledged by them.
    pub acknowledged: f64,
}

/// How one member sees another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeerView {
    /// It runs.
    Running,
    /// It is a member but is not running.
    Away,
}

/// How many queues change depth every second; the others stay constant.
const LIVELY: usize = 64;
/// Messages that a client publishes per second.
const RATE: f64 = 4.2;

impl World {
    /// Simulated time.
    pub fn now(&self) -> Duration {
        self.now
    }

    /// The release it simulates.
    pub fn release(&self) -> Release {
        self.release
    }

    /// The name of the cluster.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its policies.
    pub fn policies(&self) -> &[PolicyRule] {
        &self.policies
    }

    /// Its queues.
    pub fn queues(&self) -> &[Queue] {
        &self.queues
    }

    /// Its clients.
    pub fn clients(&self) -> &[Client] {
        &self.clients
    }

    /// The current traffic.
    pub fn traffic(&self) -> Traffic {
        self.traffic
    }

    /// The total time that clients were without service.
    pub fn unserved(&self) -> Duration {
        self.unserved
    }

    /// The hosts, in order.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// The host at index `at`.
    pub fn host(&self, at: usize) -> Option<&Host> {
        self.hosts.get(at)
    }

    pub(super) fn places(&self) -> impl Iterator<Item = usize> + use<> {
        0..self.hosts.len()
    }

    /// The index of this node's host.
    pub fn place_of(&self, node: &NodeName) -> Option<usize> {
        self.hosts.iter().position(|host| host.node == *node)
    }

    /// Whether host `at` is running.
    pub fn is_on(&self, at: usize) -> bool {
        self.host(at).is_some_and(|host| host.power == Power::On)
    }

    /// Working brokers, of any cluster.
    pub fn works(&self) -> MemberSet {
        let works =
            |at: &usize| self.is_on(*at) && self.host(*at).is_some_and(|h| h.broker.works());
        self.places().filter(works).collect()
    }

    /// Whether the broker accepts clients: it is listening and responsive.
    pub(crate) fn takes_clients(&self, at: usize) -> bool {
        let takes = |host: &Host| host.broker.listens() && host.broker.works();
        self.is_on(at) && self.host(at).is_some_and(takes)
    }

    /// Whether a client that connects to the VIP reaches a broker.
    pub fn serves_clients(&self) -> bool {
        self.holders().any(|holder| self.serves_through(holder))
    }

    /// Whether a client that connects to HAProxy on this host reaches a broker.
    pub(crate) fn serves_through(&self, host: usize) -> bool {
        let front = self.host(host).and_then(Host::front);
        let servers = front.iter().flat_map(|front| (0..).zip(&front.servers));
        let mut used = servers.filter(|(_, server)| server.is_used());
        used.any(|(at, _)| self.takes_clients(at))
    }

    /// Whether two Erlang VMs can reach each other: both hosts are up, the link is not cut, and the
    /// cookies match.
    pub fn reach(&self, a: usize, b: usize) -> bool {
        let (Some(one), Some(other)) = (self.host(a), self.host(b)) else {
            return false;
        };
        let cut = self.is_cut(a, b);
        let answers = |host: &Host| {
            host.power == Power::On && host.broker.has_runtime() && !host.broker.hangs
        };
        a == b || (answers(one) && answers(other) && !cut && one.cookie == other.cookie)
    }

    /// Whether the link between two hosts is cut.
    pub(crate) fn is_cut(&self, a: usize, b: usize) -> bool {
        self.cuts.contains(&(a.min(b), a.max(b)))
    }

    /// Whether both count each other as members of one cluster.
    pub(super) fn are_mates(&self, a: usize, b: usize) -> bool {
        let (Some(one), Some(other)) = (self.host(a), self.host(b)) else {
            return false;
        };
        let (one, other) = (&one.broker.data, &other.broker.data);
        one.kin == other.kin && one.known_members.has(b) && other.known_members.has(a)
    }

    /// How member `viewer` sees `other`; `None` if that is not a member of its cluster.
    pub fn sees(&self, viewer: usize, other: usize) -> Option<PeerView> {
        let listed = self.host(viewer)?.broker.data.known_members.has(other);
        let works = self.works();
        let runs = works.has(other) && self.reach(viewer, other) || self.is_awaited(other);
        // Mnesia keeps the sides of a partition apart even after the network heals.
        let is_split = self.host(viewer)?.broker.partitions.has(other);
        let runs = runs && !is_split && self.are_mates(viewer, other);
        listed.then_some(if runs {
            PeerView::Running
        } else {
            PeerView::Away
        })
    }

    /// Whether the node stopped responding so recently that its peers still wait for it.
    fn is_awaited(&self, at: usize) -> bool {
        let silent = self.host(at).and_then(|host| host.broker.silent);
        silent.is_some_and(|since| self.now < since + world::TICKTIME)
    }

    /// Whether the broker on host `at` stalls on cluster-wide requests because it is waiting for an
    /// unresponsive member.
    pub fn is_held_up(&self, at: usize) -> bool {
        let mut others = self.places().filter(|other| *other != at);
        others.any(|other| self.is_awaited(other) && self.are_mates(at, other))
    }

    /// All members that `viewer` sees running, including itself.
    pub fn seen_by(&self, viewer: usize) -> MemberSet {
        let runs = |at: &usize| self.sees(viewer, *at) == Some(PeerView::Running);
        self.places().filter(runs).collect()
    }

    /// The members of the demo's cluster that can lead queues: the largest connected group, minus
    /// drained members.
    pub fn leading(&self) -> MemberSet {
        let is_kin = |at: &usize| self.host(*at).is_some_and(|h| h.broker.data.kin == 0);
        let parts = self
            .works()
            .iter()
            .filter(is_kin)
            .map(|at| self.seen_by(at));
        let largest = parts.max_by_key(|part| part.len()).unwrap_or_default();
        largest.without(self.drained())
    }

    /// Members in maintenance mode: they lead no queues, and their replicas of quorum queues are
    /// stopped.
    pub fn drained(&self) -> MemberSet {
        let drained = |at: &usize| self.host(*at).is_some_and(|host| host.broker.drained);
        self.places().filter(drained).collect()
    }

    /// Replicas that have caught up, as `viewer` sees them.
    pub fn current_for(&self, viewer: usize) -> MemberSet {
        let seen = self.seen_by(viewer);
        let is_new = |at: &usize| {
            self.host(*at)
                .is_some_and(|h| h.broker.caught_up > self.now)
        };
        let behind: MemberSet = seen.iter().filter(is_new).collect();
        seen.without(behind)
    }

    /// The indexes of the hosts that hold the VIP.
    pub fn holders(&self) -> impl Iterator<Item = usize> {
        let holds = |host: &Host| {
            let master = host.keepalived.as_ref().is_some_and(|keepalived| {
                keepalived.unit == Unit::Active && keepalived.state == InstanceState::Master
            });
            master && host.power == Power::On
        };
        self.hosts
            .iter()
            .enumerate()
            .filter(move |(_, host)| holds(host))
            .map(|(at, _)| at)
    }

    /// The number of clients connected to this broker through this HAProxy.
    pub fn sessions(&self, front: usize, broker: usize) -> usize {
        let wanted = Client::Landed {
            through: front,
            on: broker,
        };
        self.clients
            .iter()
            .filter(|client| **client == wanted)
            .count()
    }

    /// The number of clients connected to a broker.
    pub fn connections(&self, broker: usize) -> usize {
        self.clients
            .iter()
            .filter(|client| client.broker() == Some(broker))
            .count()
    }

    /// Whether an alarm of any member blocks publishers.
    pub fn is_blocked(&self) -> bool {
        let works = self.works();
        let alarmed = |at: usize| {
            self.host(at)
                .is_some_and(|h| h.broker.memory_alarm() || h.broker.disk_alarm())
        };
        works.iter().any(alarmed)
    }

    /// The policy that applies to a queue.
    pub fn policy_of(&self, queue: &Queue) -> Option<&PolicyRule> {
        self.policies.get(usize::from(queue.rule?))
    }

    /// Simulates one second of traffic: updates the rates and queue depths.
    pub(super) fn move_traffic(&mut self) {
        let served = self
            .clients
            .iter()
            .filter(|client| client.broker().is_some())
            .count();
        let blocked = self.is_blocked();
        let swing = 0.9 + self.chance.below(200) as f64 / 1000.0;
        let up = self.leading();
        let used = || {
            self.queues
                .iter()
                .take(LIVELY)
                .filter(|it| it.consumers > 0)
        };
        let working = used().filter(|queue| queue.is_served(up)).count();
        let flow = served as f64 * RATE * swing * working as f64 / used().count().max(1) as f64;
        // Without publishers, consumers only get the messages that are still in the queues.
        let left: u64 = used()
            .filter(|queue| !queue.is_stream)
            .map(|queue| queue.messages)
            .sum();
        let out = if blocked {
            flow.min(left as f64 / 10.0)
        } else {
            flow
        };
        self.traffic = Traffic {
            published: if blocked { 0.0 } else { flow },
            delivered: out * 0.97,
            acknowledged: out * 0.96,
        };
        for queue in self
            .queues
            .iter_mut()
            .take(LIVELY)
            .filter(|queue| queue.is_served(up) && queue.consumers > 0)
        {
            let (come, go) = (self.chance.below(40), self.chance.below(42));
            let come = if blocked || served == 0 { 0 } else { come };
            queue.messages += come;
            if queue.is_stream {
                continue;
            }
            queue.messages = queue.messages.min(5000 + go);
            if !queue.is_poisoned {
                queue.consume(go);
                queue.unacknowledged = queue.messages.min(self.chance.below(20));
            }
        }
    }
}

impl Host {
    /// The HAProxy of the host, if it answers.
    pub fn front(&self) -> Option<&Balancer> {
        self.balancer
            .as_ref()
            .filter(|balancer| balancer.runs() && self.power == Power::On)
    }
}

/// The initial policies; 3.10 has mirrors.
pub(super) fn first_policies(release: Release) -> Vec<PolicyRule> {
    let rule = |name: &str, pattern: &str, definition: &str| {
        Some(PolicyRule {
            vhost: VhostName::new("/"),
            name: PolicyName(Shown::new(name)),
            pattern: Shown::new(pattern),
            apply_to: ApplyTo::Queues,
            priority: 1,
            definition: Definition::parse(definition).ok()?,
        })
    };
    let limits = rule("limits", "^orders\\.", r#"{"max-length":100000}"#);
    let mirrors = rule(
        "ha-all",
        "^(mail|orders\\.paid)$",
        r#"{"ha-mode":"all","max-length":100000}"#,
    );
    let mirrors = mirrors
        .filter(|_| release.has_mirrors())
        .map(|rule| PolicyRule {
            priority: 2,
            ..rule
        });
    limits.into_iter().chain(mirrors).collect()
}

/// Assigns each queue its effective policy: the matching one with the highest priority.
pub(super) fn judge<'q>(
    queues: impl Iterator<Item = &'q mut Queue>,
    policies: &[PolicyRule],
    release: Release,
) {
    let support = if release == Release::R310 {
        Support::Early
    } else {
        Support::Current
    };
    let rules: Vec<Ready> = policies
        .iter()
        .cloned()
        .map(|rule| Ready::new(rule, support))
        .collect();
    let mut rows = [Kind::Classic, Kind::Quorum].map(bare_row);
    let [classic, quorum] = &mut rows;
    for queue in queues {
        let row = match queue.kind {
            Kind::Classic => &mut *classic,
            Kind::Quorum => &mut *quorum,
        };
        row.name.clone_from(&queue.name);
        let fits = rules
            .iter()
            .enumerate()
            .filter(|(_, ready)| ready.is_for(row) == Some(true));
        let best = fits.max_by_key(|(_, ready)| ready.rule.priority);
        queue.rule = best.and_then(|(at, _)| u16::try_from(at).ok());
    }
}

/// A row with only the queue properties that policies match on.
fn bare_row(kind: Kind) -> QueueRow {
    let facts = QueueFacts {
        vhost: VhostName::new("/"),
        queue_type: Some(kind.of_model()),
        durable: Some(true),
        exclusive: Some(false),
        ..QueueFacts::default()
    };
    QueueRow::new(QueueName::default(), facts)
}

/// How a policy mirrors queues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Mirroring {
    /// The number of copies; `None` for all members.
    count: Option<usize>,
    /// Whether new mirrors are synchronised automatically.
    pub(super) eager: Eager,
}

impl Mirroring {
    /// The mirroring defined by `rule`; `None` if it defines none.
    pub(super) fn of(rule: &PolicyRule) -> Option<Self> {
        let keys = rule.definition.keys();
        let word = |key: &str| keys.get(key).and_then(Value::as_str);
        let count = match word("ha-mode")? {
            "all" => None,
            _ => Some(keys.get("ha-params").and_then(Value::as_u64).unwrap_or(1)),
        };
        Some(Self {
            count: count.and_then(|count| usize::try_from(count).ok()),
            eager: match word("ha-sync-mode") {
                Some("automatic") => Eager::Yes,
                _ => Eager::No,
            },
        })
    }

    /// The members that should hold a copy of a queue, given the working members.
    pub(super) fn places(self, queue: &Queue, works: MemberSet) -> MemberSet {
        let Some(count) = self.count else {
            return works;
        };
        let mut kept = MemberSet::only(queue.leader);
        for at in queue.replicas.and(works).iter().chain(works.iter()) {
            if kept.len() < count {
                kept.add(at);
            }
        }
        kept
    }
}

/// Only classic queues have mirrors.
pub(super) fn is_mirrored(queue: &Queue) -> bool {
    queue.kind == Kind::Classic && queue.replicas.len() > 1
}
