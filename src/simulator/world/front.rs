//! Owns HAProxy in the simulated cluster: its servers with their health checks, and the choice of a
//! server for a new client.

use super::{BACKEND, Client, Progress, Reply, TICK, World};
use rmqtop_commands::{ServerState, SetServer, ShutSessions};
use rmqtop_model::HaproxyName;
use std::time::Duration;

/// Interval between two checks of a server; the article's five seconds would be too slow to watch.
pub(super) const INTERVAL: Duration = Duration::from_millis(700);
/// Successful checks until a server is used again.
pub const RISE: u64 = 2;
/// Failed checks until a server is no longer used.
pub const FALL: u64 = 3;

/// The state of a service other than the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// It runs.
    Active,
    /// It was stopped.
    Inactive,
    /// It failed.
    Failed,
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Met {
    /// The port accepts connections.
    Open,
    /// The connection is refused.
    Refused,
    /// The host is unreachable.
    NoRoute,
}

/// A server of the backend.
#[derive(Debug, Clone)]
pub struct Server {
    /// The state set by an administrator.
    pub admin: ServerState,
    /// Its share of new clients; with 0 it gets none.
    pub weight: u16,
    /// Whether it is up according to its checks.
    pub up: bool,
    /// Consecutive check results that contradict `up`.
    pub against: u64,
    /// The result of the last check.
    pub met: Met,
    /// When it last came up or went down.
    pub changed: Duration,
    /// The total number of clients sent to it.
    pub total: u64,
    /// Failed checks so far.
    pub failed: u64,
    /// How often it went down.
    pub downs: u64,
}

impl Server {
    fn new() -> Self {
        Self {
            admin: ServerState::Ready,
            weight: 1,
            up: true,
            against: 0,
            met: Met::Open,
            changed: Duration::ZERO,
            total: 0,
            failed: 0,
            downs: 0,
        }
    }

    /// Whether it gets new clients.
    pub fn is_used(&self) -> bool {
        self.up && self.admin == ServerState::Ready && self.weight > 0
    }

    /// Records the result of a check.
    pub(super) fn check(&mut self, met: Met, now: Duration) {
        if self.admin == ServerState::Maint {
            return;
        }
        self.met = met;
        let passed = met == Met::Open;
        self.failed += u64::from(!passed);
        if passed == self.up {
            self.against = 0;
            return;
        }
        self.against += 1;
        if self.against >= if self.up { FALL } else { RISE } {
            self.up = passed;
            self.against = 0;
            self.changed = now;
            self.downs += u64::from(!passed);
        }
    }

    /// Marks it down until enough checks have passed.
    pub(super) fn set_down(&mut self, now: Duration) {
        if self.up {
            (self.up, self.against, self.changed) = (false, 0, now);
            self.downs += 1;
        }
    }

    /// Sets the administrative state. A server that leaves MAINT counts as up until enough checks
    /// fail.
    pub(super) fn set_state(&mut self, state: ServerState, now: Duration) {
        if let ServerState::Weight(weight) = state {
            self.weight = weight;
            return;
        }
        if self.admin == ServerState::Maint && state != ServerState::Maint {
            (self.up, self.against, self.changed) = (true, 0, now);
        }
        self.admin = state;
    }
}

/// An HAProxy instance.
#[derive(Debug, Clone)]
pub struct Balancer {
    /// Its service.
    pub unit: Unit,
    /// Whether its processes are frozen.
    pub hangs: bool,
    /// One server per broker, in host order.
    pub servers: Vec<Server>,
    /// Clients it accepted so far.
    pub total: u64,
    /// The maximum number of concurrent clients (`maxconn`).
    pub limit: usize,
    next: usize,
    checked: Duration,
}

impl Balancer {
    /// A running instance with this many servers and this client limit.
    pub fn new(servers: usize, limit: usize) -> Self {
        Self {
            unit: Unit::Active,
            hangs: false,
            servers: vec![Server::new(); servers],
            total: 0,
            limit,
            next: 0,
            checked: Duration::ZERO,
        }
    }

    /// Whether it accepts clients.
    pub fn runs(&self) -> bool {
        self.unit == Unit::Active && !self.hangs
    }

    /// Starts or stops it; states set by an administrator are lost.
    pub(super) fn turn(&mut self, unit: Unit, now: Duration) {
        if unit == Unit::Active && self.unit != unit {
            *self = Self::new(self.servers.len(), self.limit);
            for server in &mut self.servers {
                server.changed = now;
            }
        }
        self.unit = unit;
    }

    /// Puts the servers that haproxy.cfg disables into maintenance, as a start does.
    pub(super) fn read_config(&mut self, lines: &[String], now: Duration) {
        let lines = lines
            .iter()
            .filter(|line| line.trim_start().starts_with("server "));
        for (server, line) in self.servers.iter_mut().zip(lines) {
            if line.contains(" disabled") {
                server.set_state(ServerState::Maint, now);
            }
        }
    }

    /// Checks every server, if a check is due.
    pub(super) fn check(&mut self, now: Duration, meets: impl Fn(usize) -> Met) {
        if !self.runs() || now < self.checked + INTERVAL {
            return;
        }
        self.checked = now;
        for (at, server) in self.servers.iter_mut().enumerate() {
            server.check(meets(at), now);
        }
    }

    /// The next usable server, round-robin. Skips servers whose weight is tiny compared to the
    /// highest.
    pub(super) fn pick(&mut self) -> Option<usize> {
        let count = self.servers.len();
        let used = self.servers.iter().filter(|server| server.is_used());
        let most = used.map(|server| server.weight).max().unwrap_or_default();
        let places = (0..count).map(|step| (self.next + step) % count);
        let mut used = places.filter(|at| {
            let server = self.servers.get(*at);
            server.is_some_and(|it| it.is_used() && it.weight > most / 16)
        });
        let found = used.next()?;
        self.next = found + 1;
        Some(found)
    }

    /// Counts a newly connected client.
    pub(super) fn landed(&mut self, at: usize) {
        self.total += 1;
        if let Some(server) = self.servers.get_mut(at) {
            server.total += 1;
        }
    }
}

/// The commands of HAProxy's runtime socket.
impl World {
    /// The index of a server, if this HAProxy is running and has it.
    fn server_place(
        &self,
        on: usize,
        backend: &HaproxyName,
        server: &HaproxyName,
    ) -> Result<usize, Reply> {
        let balancer = self.host(on).and_then(|host| host.balancer.as_ref());
        let Some(balancer) = balancer.filter(|balancer| balancer.runs()) else {
            return Err(Reply::fails(1, "socat: connect: Connection refused\n"));
        };
        let fails = |words: &str| Reply {
            code: 69,
            ..Reply::says(words)
        };
        if backend.as_str() != BACKEND {
            return Err(fails("No such backend.\n\n"));
        }
        let place = server.as_str().strip_prefix("mq-node");
        let place = place.and_then(|n| n.parse::<usize>().ok()?.checked_sub(1));
        let place = place.filter(|place| *place < balancer.servers.len());
        place.ok_or_else(|| fails("No such server.\n\n"))
    }

    pub(super) fn set_server(&mut self, on: usize, set: &SetServer) -> Progress {
        let place = match self.server_place(on, &set.backend, &set.server) {
            Ok(place) => place,
            Err(reply) => return Progress::Ended(reply),
        };
        let now = self.now;
        let balancer = self.hosts.get_mut(on).and_then(|it| it.balancer.as_mut());
        if let Some(server) = balancer.and_then(|balancer| balancer.servers.get_mut(place)) {
            if set.is_down {
                server.set_down(now);
            }
            server.set_state(set.state, now);
        }
        Progress::Ended(Reply::done())
    }

    /// Closes a server's sessions; the clients then reconnect.
    pub(super) fn shut_sessions(&mut self, through: usize, shut: &ShutSessions) -> Progress {
        let on = match self.server_place(through, &shut.backend, &shut.server) {
            Ok(place) => place,
            Err(reply) => return Progress::Ended(reply),
        };
        let later = Client::Seeking(self.now + TICK);
        let shut = Client::Landed { through, on };
        let all = self.clients.iter_mut();
        all.filter(|client| **client == shut)
            .for_each(|client| *client = later);
        Progress::Ended(Reply::done())
    }
}
