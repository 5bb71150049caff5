//! Owns the state of the simulated cluster: three hosts with brokers, HAProxy and keepalived on two
//! of them, one VIP, queues, clients, traffic. Pure: time is an argument, randomness comes from a
//! seed, and the same actions at the same times give the same cluster. No I/O, no clock.

mod boot;
mod broker;
mod chance;
mod change;
mod client;
mod ctl;
mod event;
mod file;
mod front;
mod letters;
mod log;
mod look;
mod member_set;
mod population;
mod queue;
mod recovery;
mod release;
mod removal;
mod replicas;
#[cfg(test)]
mod tests;
mod upgrade;
mod vrrp;

pub use broker::{Broker, By, DISK_LIMIT, Data, Life, MEMORY_LIMIT, StartTrouble};
pub use change::{Awaited, Progress, Reply, sealed};
pub use client::Client;
pub use event::Event;
pub use file::{ConfigFile, HAPROXY, KEEPALIVED, LOGROTATE, RSYSLOG};
pub use front::{Balancer, FALL, Met, RISE, Server, Unit};
pub use log::Logged;
pub use look::{PeerView, Traffic};
pub use member_set::MemberSet;
pub use queue::{Kind, Lifetime, Queue};
pub use release::Release;
pub use removal::Refused;
pub use vrrp::{Air, CheckScript, InstanceState, Keepalived};

use chance::Chance;
use jiff::Timestamp;
use log::LogBook;
use look::Mirroring;
use queue::Eager;
use rmqtop_model::{HostName, NodeName, Ordered, PolicyRule, QueueName, ServiceNames};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

/// One step of time.
const TICK: Duration = Duration::from_millis(100);
/// How long members wait for a silent one before they count it as down (`net_ticktime`, a minute);
/// shortened.
const TICKTIME: Duration = Duration::from_secs(5);
/// Uptime of the hosts when the simulation begins.
pub const AGE: Duration = Duration::from_hours(72);
/// The hosts' wall-clock time at the start of the simulation, unless overridden.
const CLOCK: Timestamp = Timestamp::constant(1_795_356_000, 0);
/// The backend of the brokers.
pub const BACKEND: &str = "rabbitmq_cluster";
/// The host addresses used in the article.
const ADDRESSES: [&str; 3] = ["192.168.0.12", "192.168.0.14", "192.168.0.15"];
/// The virtual address.
pub const VIP: &str = "192.168.0.200";
/// The substring that marks the name of a dead-letter queue.
const DEAD: &str = ".dead";
/// The article's `maxconn`.
const MAXCONN: usize = 2000;
/// The number of hosts that run HAProxy and keepalived.
const FRONTS: usize = 2;

/// Whether a host is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Power {
    /// It is running.
    On,
    /// It does not respond.
    Gone,
}

/// A host.
#[derive(Debug, Clone)]
pub struct Host {
    /// Its name.
    pub name: HostName,
    /// Its broker's name.
    pub node: NodeName,
    /// Its address.
    pub address: IpAddr,
    /// Whether it is running.
    pub power: Power,
    /// When it last booted, if that was after the simulation began.
    pub booted: Option<Duration>,
    /// The names of its services.
    pub services: ServiceNames,
    /// Its broker.
    pub broker: Broker,
    /// Its HAProxy.
    pub balancer: Option<Balancer>,
    /// Its HAProxy configuration.
    pub haproxy_cfg: ConfigFile,
    /// rmqtop's rsyslog rules.
    pub rsyslog: ConfigFile,
    /// rmqtop's logrotate rule.
    pub logrotate: ConfigFile,
    /// Its keepalived.
    pub keepalived: Option<Keepalived>,
    /// Represents its Erlang cookie.
    pub cookie: u8,
    /// Data directories that were moved aside.
    pub aside: Vec<String>,
}

/// The size of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    /// Queues.
    pub queues: usize,
    /// Clients.
    pub clients: usize,
}

/// The simulated cluster.
#[derive(Debug, Clone)]
pub struct World {
    release: Release,
    now: Duration,
    chance: Chance,
    hosts: Vec<Host>,
    name: String,
    policies: Vec<PolicyRule>,
    queues: Vec<Queue>,
    /// The number of deleted queues: their names are not reused.
    gone: usize,
    clients: Vec<Client>,
    /// How many times an operator closed each client's connection.
    hung_up: BTreeMap<usize, usize>,
    /// Pairs of brokers that cannot reach each other.
    cuts: BTreeSet<(usize, usize)>,
    air: Air,
    /// Scheduled events, the next one last.
    story: Vec<(Duration, Event)>,
    /// The members that were working at the last tick, and whether queues need updating.
    worked: MemberSet,
    restless: bool,
    kins: u32,
    /// The hosts whose vote in the stream coordinator was removed.
    pub(crate) unseated: MemberSet,
    traffic: Traffic,
    /// The total time that clients were without service.
    unserved: Duration,
    book: LogBook,
    /// When the worker with a wrong declaration tries again, since the hosts booted.
    bad_worker: Option<Duration>,
    /// Whether one application polls an empty queue as fast as it can.
    pub(crate) has_poller: bool,
    /// The hosts' wall-clock time at the start of the simulation.
    clock: Timestamp,
    /// By kind (`vhost` or `user`), name and key.
    pub(crate) limits: BTreeMap<[String; 3], u64>,
    /// What requests have left at the paths that nothing else models; null if it was deleted.
    pub(crate) objects: BTreeMap<String, serde_json::Value>,
    /// The listed objects that requests have made or removed, by their paths.
    pub(crate) declared: BTreeMap<Vec<String>, Option<serde_json::Value>>,
    /// The arguments of the queues that requests have declared.
    pub(crate) arguments: BTreeMap<QueueName, serde_json::Value>,
    /// How often the federation link was restarted.
    pub(crate) link_restarts: u64,
    /// What was installed since the start, by host.
    pub(crate) installed: BTreeMap<usize, String>,
    /// The feature flags that were enabled since the start.
    pub(crate) enabled_flags: Vec<String>,
}

impl World {
    /// The article's cluster on `release`, healthy.
    ///
    /// # Panics
    ///
    /// Never: its names and addresses are constants.
    pub fn new(release: Release, size: Size, seed: u64) -> Self {
        // The article's limit, or a higher one for more clients.
        let limit = MAXCONN.max(size.clients * 2);
        let hosts = ADDRESSES
            .iter()
            .enumerate()
            .map(|(at, address)| host(at, address, limit));
        let mut world = Self {
            release,
            now: Duration::ZERO,
            chance: Chance::new(seed),
            hosts: hosts.collect(),
            name: "my_rabbitmq_cluster".to_owned(),
            policies: Vec::new(),
            queues: Vec::new(),
            gone: 0,
            clients: vec![Client::Seeking(Duration::ZERO); size.clients],
            hung_up: BTreeMap::new(),
            cuts: BTreeSet::new(),
            air: Air::Clear,
            story: Vec::new(),
            worked: MemberSet::first(ADDRESSES.len()),
            restless: true,
            kins: 0,
            unseated: MemberSet::default(),
            traffic: Traffic::default(),
            unserved: Duration::ZERO,
            book: LogBook::default(),
            bad_worker: None,
            has_poller: false,
            clock: CLOCK,
            limits: BTreeMap::new(),
            objects: BTreeMap::new(),
            declared: BTreeMap::new(),
            arguments: BTreeMap::new(),
            link_restarts: 0,
            installed: BTreeMap::new(),
            enabled_flags: Vec::new(),
        };
        world.policies = look::first_policies(release);
        world.declare(size.queues);
        // Start in a steady state: all clients are connected and no downtime has accrued.
        world.move_clients();
        world.move_traffic();
        world.unserved = Duration::ZERO;
        world.write_logs();
        world
    }

    /// Sets the clocks of the hosts.
    pub fn set_clock(&mut self, now: Timestamp) {
        self.clock = now.checked_sub(self.now).unwrap_or(now);
    }

    /// Converts a time since boot to the hosts' wall-clock time.
    pub fn clock_at(&self, since_boot: Duration) -> Timestamp {
        let begun = self.clock.checked_sub(AGE);
        begun
            .and_then(|boot| boot.checked_add(since_boot))
            .unwrap_or(self.clock)
    }

    /// Schedules events.
    pub fn schedule(&mut self, story: impl IntoIterator<Item = (Duration, Event)>) {
        self.story.extend(story);
        self.story.order_by(|(a, _), (b, _)| b.cmp(a));
    }

    /// Advances the time to `now`.
    pub fn step(&mut self, now: Duration) {
        while self.now + TICK <= now {
            self.now += TICK;
            self.tick();
        }
    }

    fn tick(&mut self) {
        while let Some((at, _)) = self.story.last()
            && *at <= self.now
            && let Some((_, event)) = self.story.pop()
        {
            self.happen(&event);
        }
        self.boot_all();
        self.move_queues();
        self.check_servers();
        self.elect();
        self.move_clients();
        if self.now.subsec_millis() == 0 {
            self.move_traffic();
        }
        self.log_bad_worker();
        self.write_logs();
    }

    /// Notes that leaders, mirrors or replicas may have to move.
    fn schedule_placement(&mut self) {
        self.restless = true;
    }

    fn move_queues(&mut self) {
        let works = self.works();
        if works != self.worked || self.restless {
            (self.worked, self.restless) = (works, false);
            self.queues.retain_mut(|queue| queue.outlive(works));
            self.mirror_queues();
            let up = self.leading();
            for queue in &mut self.queues {
                queue.lead(up);
            }
        }
    }

    /// Creates mirrors as the policies demand, on releases that have them.
    fn mirror_queues(&mut self) {
        if !self.release.has_mirrors() {
            return;
        }
        let works = self.works();
        let mirroring: Vec<_> = self.policies.iter().map(Mirroring::of).collect();
        for queue in &mut self.queues {
            if queue.kind != Kind::Classic || !works.has(queue.leader) {
                continue;
            }
            let rule = queue.rule.and_then(|at| *mirroring.get(usize::from(at))?);
            let wanted = rule.map_or(MemberSet::only(queue.leader), |rule| {
                rule.places(queue, works)
            });
            queue.mirror(wanted, rule.map_or(Eager::No, |rule| rule.eager));
        }
    }

    fn check_servers(&mut self) {
        let met: Vec<Met> = self
            .hosts
            .iter()
            .map(|host| match host.power {
                Power::Gone => Met::NoRoute,
                Power::On if host.broker.listens() => Met::Open,
                Power::On => Met::Refused,
            })
            .collect();
        let now = self.now;
        for host in &mut self.hosts {
            if let Some(balancer) = host.balancer.as_mut().filter(|_| host.power == Power::On) {
                balancer.check(now, |at| met.get(at).copied().unwrap_or(Met::NoRoute));
            }
        }
    }

    fn elect(&mut self) {
        let mut all: Vec<(&mut Keepalived, Unit)> = self
            .hosts
            .iter_mut()
            .filter(|host| host.power == Power::On)
            .filter_map(|host| {
                let runs = host.balancer.as_ref().is_some_and(Balancer::runs);
                let haproxy = if runs { Unit::Active } else { Unit::Inactive };
                Some((host.keepalived.as_mut()?, haproxy))
            })
            .filter(|(keepalived, _)| keepalived.unit == Unit::Active)
            .collect();
        vrrp::elect(&mut all, self.air, self.now);
    }

    /// Closes a client's connection; the client then reconnects.
    pub fn hang_up(&mut self, number: usize) {
        *self.hung_up.entry(number).or_default() += 1;
        if let Some(client @ Client::Landed { .. }) = self.clients.get_mut(number) {
            *client = Client::Seeking(self.now + TICK);
        }
    }

    /// Closes this many of a broker's connections; the clients then reconnect.
    fn close_some(&mut self, broker: usize, count: u64) {
        let later = Client::Seeking(self.now + TICK);
        let own = self.clients.iter_mut();
        let own = own.filter(|client| client.broker() == Some(broker));
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        own.take(count).for_each(|client| *client = later);
    }

    /// How many times an operator closed this client's connection.
    pub fn hung_up(&self, number: usize) -> usize {
        self.hung_up.get(&number).copied().unwrap_or_default()
    }

    /// Drops connections whose path is broken, and lets disconnected clients retry.
    fn move_clients(&mut self) {
        let holders: MemberSet = self.holders().collect();
        let open: MemberSet = self.places().filter(|at| self.takes_clients(*at)).collect();
        let fronts = self
            .places()
            .filter(|at| self.host(*at).is_some_and(Host::balances));
        let fronts: MemberSet = fronts.collect();
        let landed = self
            .clients
            .iter()
            .filter(|client| client.broker().is_some())
            .count();
        let seeking = self.clients.len() - landed;
        self.unserved += TICK * u32::try_from(seeking).unwrap_or(u32::MAX);
        let mut taken = landed;
        let mut clients = std::mem::take(&mut self.clients);
        for client in &mut clients {
            match *client {
                // A connection depends on the broker, on HAProxy, and on the address.
                Client::Landed { through, on }
                    if open.has(on) && fronts.has(through) && holders.has(through) => {}
                Client::Direct { on } if open.has(on) => {}
                Client::Landed { .. } | Client::Direct { .. } => {
                    let pause = 300 + self.chance.below(1200);
                    *client = Client::Seeking(self.now + Duration::from_millis(pause));
                }
                Client::Seeking(at) if at > self.now => {}
                Client::Seeking(_) => {
                    let way = self.way(holders).filter(|at| fronts.has(*at));
                    let landed = way.and_then(|through| self.land(through, open, taken));
                    taken += usize::from(landed.is_some());
                    let later = Client::Seeking(self.now + Duration::from_secs(1));
                    *client = landed.unwrap_or(later);
                }
            }
        }
        self.clients = clients;
    }

    /// The load balancer that a client reaches at the VIP; a random one if two hold it.
    fn way(&mut self, holders: MemberSet) -> Option<usize> {
        let count = holders.len();
        let nth = match count {
            0 | 1 => 0,
            _ => usize::try_from(self.chance.below(count as u64)).unwrap_or(0),
        };
        holders.iter().nth(nth)
    }

    /// Connects a client through this HAProxy, unless it is full or the chosen broker is down.
    fn land(&mut self, through: usize, open: MemberSet, taken: usize) -> Option<Client> {
        let balancer = self.hosts.get_mut(through)?.balancer.as_mut()?;
        if taken >= balancer.limit {
            return None;
        }
        let on = balancer.pick().filter(|on| open.has(*on))?;
        balancer.landed(on);
        Some(Client::Landed { through, on })
    }
}

impl Host {
    /// Whether both the host and its HAProxy are running.
    fn balances(&self) -> bool {
        self.power == Power::On && self.balancer.as_ref().is_some_and(Balancer::runs)
    }
}

fn host(at: usize, address: &str, limit: usize) -> Host {
    let name = format!("rabbit-node{}", at + 1);
    let is_front = at < FRONTS;
    let (base, state) = if at == 0 {
        (100, InstanceState::Master)
    } else {
        (90, InstanceState::Backup)
    };
    Host {
        node: NodeName::parse(&format!("rabbit@{name}")).expect("a constant valid name"),
        name: HostName::parse(&name).expect("a constant valid name"),
        address: address.parse().expect("a constant valid address"),
        power: Power::On,
        booted: None,
        services: ServiceNames::default(),
        broker: Broker::member(at, ADDRESSES.len()),
        balancer: is_front.then(|| Balancer::new(ADDRESSES.len(), limit)),
        haproxy_cfg: ConfigFile::of_haproxy(),
        rsyslog: ConfigFile::default(),
        logrotate: ConfigFile::default(),
        keepalived: is_front.then(|| Keepalived::new(state, ConfigFile::of_keepalived(at, base))),
        cookie: 0,
        aside: Vec::new(),
    }
}
