//! Owns the logs of the simulated programs: one line for each change since the last tick, worded as
//! in the real logs.

use super::{AGE, BACKEND, Host, Life, MemberSet, Met, Power, Unit, World};
use rmqtop_model::{Level, Program};
use std::time::Duration;

/// How many lines are kept.
const KEPT: usize = 5000;
/// How long after boot the programs on the hosts started.
const STARTED: Duration = Duration::from_secs(14);

/// A line of a log.
#[derive(Debug, Clone)]
pub struct Logged {
    /// The time since the hosts booted.
    pub at: Duration,
    /// The index of its host.
    pub host: usize,
    /// The program that logged it.
    pub program: Program,
    /// Its severity.
    pub level: Level,
    /// The text; lines from systemd contain the name of the service.
    pub text: String,
}

/// All logs, and the host states as last logged.
#[derive(Debug, Clone, Default)]
pub(super) struct LogBook {
    lines: Vec<Logged>,
    /// How many lines have been discarded.
    gone: usize,
    seen: Vec<Seen>,
}

/// The parts of a host's state whose changes are logged.
#[derive(Debug, Clone, Default, PartialEq)]
struct Seen {
    life: Option<Life>,
    start: Option<String>,
    works: MemberSet,
    memory: bool,
    disk: bool,
    haproxy: Option<Unit>,
    servers: Vec<bool>,
    keepalived: usize,
}

impl Seen {
    fn of(host: &Host, works: MemberSet) -> Self {
        let balancer = host.balancer.as_ref();
        let servers = balancer.into_iter().flat_map(|it| &it.servers);
        Self {
            life: Some(host.broker.life),
            start: host.broker.log.last().cloned(),
            works,
            memory: host.broker.memory_alarm(),
            disk: host.broker.disk_alarm(),
            haproxy: balancer.map(|it| it.unit),
            servers: servers.map(|server| server.up).collect(),
            keepalived: host.keepalived.as_ref().map_or(0, |it| it.logged),
        }
    }
}

impl LogBook {
    fn trim(&mut self) {
        let excess = self.lines.len().saturating_sub(KEPT);
        self.lines.drain(..excess);
        self.gone += excess;
    }
}

impl Logged {
    /// Whether systemd logged it about the service.
    pub fn is_by_systemd(&self) -> bool {
        self.text.contains(".service")
    }
}

impl World {
    /// A host's lines starting at number `from`, and the number of the next line.
    pub fn logged(&self, host: usize, from: usize) -> (impl Iterator<Item = &Logged>, usize) {
        let book = &self.book;
        let lines = book.lines.iter().skip(from.saturating_sub(book.gone));
        let own = lines.filter(move |line| line.host == host);
        (own, book.gone + book.lines.len())
    }

    /// Logs that the kernel is about to kill a broker.
    pub(crate) fn log_out_of_memory(&mut self, host: usize) {
        let text =
            "rabbitmq-server.service: A process of this unit has been killed by the OOM killer."
                .to_owned();
        self.book.lines.push(Logged {
            at: AGE + self.now,
            host,
            program: Program::Broker,
            level: Level::Warning,
            text,
        });
    }

    /// Starts a worker that declares the first queue with one more argument, as if a while ago.
    pub(crate) fn deploy_bad_worker(&mut self) {
        self.bad_worker = Some((AGE + self.now).saturating_sub(Duration::from_secs(90)));
    }

    /// The worker comes through the load balancer every two seconds, and fails.
    pub(super) fn log_bad_worker(&mut self) {
        while let Some(at) = self.bad_worker.filter(|at| *at < AGE + self.now) {
            self.bad_worker = Some(at + Duration::from_secs(2));
            let turn = usize::try_from(at.as_secs() / 2).unwrap_or_default();
            let host = turn % self.hosts.len().max(1);
            let (Some(front), Some(broker), Some(queue)) =
                (self.host(0), self.host(host), self.queues.first())
            else {
                continue;
            };
            if !self.takes_clients(host) {
                continue;
            }
            let ends = format!(
                "{}:{} -> {}:5672",
                front.address,
                40_000 + turn % 20_000,
                broker.address
            );
            let login = format!(
                "connection <0.9.0> ({ends} - billing-v2): user 'billing' authenticated and granted access to vhost '/'"
            );
            let error = format!(
                "Channel error on connection <0.9.0> ({ends}, vhost: '/', user: 'billing'), channel 1:\n\
                 operation queue.declare caused a channel exception precondition_failed: inequivalent arg 'x-message-ttl' \
                 for queue '{}' in vhost '/': received the value '60000' of type 'signedint' but current is none",
                queue.name
            );
            let lines = [(Level::Info, login), (Level::Error, error)];
            let program = Program::Broker;
            self.book.lines.extend(lines.map(|(level, text)| Logged {
                at,
                host,
                program,
                level,
                text,
            }));
        }
        self.book.trim();
    }

    /// Logs what changed since it was last called.
    pub(super) fn write_logs(&mut self) {
        let works = self.works();
        let seen: Vec<Seen> = self
            .hosts
            .iter()
            .map(|host| Seen::of(host, works))
            .collect();
        if seen == self.book.seen {
            return;
        }
        let old = std::mem::replace(&mut self.book.seen, seen.clone());
        let mut lines = Vec::new();
        for (at, new) in seen.iter().enumerate() {
            let Some(host) = self.host(at).filter(|host| host.power == Power::On) else {
                continue;
            };
            let first = Seen::default();
            let old = old.get(at).unwrap_or(&first);
            self.broker_lines(at, old, new, &mut lines);
            haproxy_lines(host, old, new, &mut lines);
            keepalived_lines(host, old, new, &mut lines);
            let is_first = old.life.is_none();
            let when = if is_first { STARTED } else { AGE + self.now };
            let written = lines.drain(..).map(|(program, level, text)| Logged {
                at: when,
                host: at,
                program,
                level,
                text,
            });
            self.book.lines.extend(written);
        }
        self.book.trim();
    }

    /// What a broker, or systemd, logs when it enters a state.
    fn turn_line(&self, life: Life) -> (Level, String) {
        let (release, erlang) = (self.release.version(), self.release.erlang());
        let (level, text) = match life {
            Life::Running => (Level::Info, "Server startup complete; 3 plugins started."),
            Life::Booting(..) => {
                let text = format!("Starting RabbitMQ {release} on Erlang {erlang} [jit]");
                return (Level::Info, text);
            }
            Life::Stopping(..) => (Level::Info, "RabbitMQ is asked to stop..."),
            Life::AppStopped => (
                Level::Info,
                "Successfully stopped RabbitMQ and its dependencies",
            ),
            Life::Failed => (
                Level::Warning,
                "rabbitmq-server.service: Main process exited, code=killed, status=9/KILL",
            ),
            Life::Between(_) => (
                Level::Warning,
                "rabbitmq-server.service: Failed with result 'exit-code'.",
            ),
            Life::Off => (
                Level::Info,
                "rabbitmq-server.service: Deactivated successfully.",
            ),
        };
        (level, text.to_owned())
    }

    fn broker_lines(&self, at: usize, old: &Seen, new: &Seen, lines: &mut Vec<Line>) {
        let mut say = |level, text: String| lines.push((Program::Broker, level, text));
        if let Some(life) = new.life.filter(|_| old.life != new.life) {
            let (level, text) = self.turn_line(life);
            say(level, text);
        }
        if let Some(text) = new.start.as_ref().filter(|_| new.start != old.start) {
            say(Level::Error, text.clone());
        }
        let runs = matches!(new.life, Some(Life::Running)) && old.life.is_some();
        if !runs {
            return;
        }
        for (peer, other) in self
            .hosts
            .iter()
            .enumerate()
            .filter(|(peer, _)| *peer != at)
        {
            let is_up = new.works.has(peer);
            if is_up != old.works.has(peer) {
                let word = if is_up { "up" } else { "down" };
                say(
                    Level::Info,
                    format!("rabbit on node '{}' {word}", other.node),
                );
            }
        }
        for (was, is, what) in [
            (old.memory, new.memory, "memory"),
            (old.disk, new.disk, "disk"),
        ] {
            let node = self.host(at).map_or_default(|host| host.node.as_str());
            match (was, is) {
                (false, true) => {
                    let text = format!(
                        "{what} resource limit alarm set on node '{node}'.\n\n\
                         **********************************************************\n\
                         *** Publishers will be blocked until this alarm clears ***\n\
                         **********************************************************\n"
                    );
                    say(Level::Warning, text);
                }
                (true, false) => {
                    let text = format!("{what} resource limit alarm cleared on node '{node}'");
                    say(Level::Warning, text);
                }
                _ => {}
            }
        }
    }
}

/// The program, the level and the text.
type Line = (Program, Level, String);

fn haproxy_lines(host: &Host, old: &Seen, new: &Seen, lines: &mut Vec<Line>) {
    let mut say = |level, text: String| lines.push((Program::Haproxy, level, text));
    if old.haproxy != new.haproxy {
        match new.haproxy {
            Some(Unit::Active) => say(
                Level::Info,
                "Started haproxy.service - HAProxy Load Balancer.".to_owned(),
            ),
            Some(Unit::Inactive) => say(
                Level::Info,
                "Stopped haproxy.service - HAProxy Load Balancer.".to_owned(),
            ),
            Some(Unit::Failed) => say(
                Level::Warning,
                "haproxy.service: Main process exited, code=killed, status=9/KILL".to_owned(),
            ),
            None => {}
        }
    }
    let Some(balancer) = host.balancer.as_ref().filter(|it| it.runs()) else {
        return;
    };
    let active = new.servers.iter().filter(|up| **up).count();
    for (at, (server, was)) in balancer.servers.iter().zip(&old.servers).enumerate() {
        let name = format!("Server {BACKEND}/mq-node{}", at + 1);
        match (was, server.up) {
            (true, false) => {
                let info = match server.met {
                    Met::NoRoute => "No route to host",
                    Met::Open | Met::Refused => "Connection refused",
                };
                let text = format!(
                    "{name} is DOWN, reason: Layer4 connection problem, info: \"{info}\", check \
                     duration: 0ms. {active} active and 0 backup servers left. 0 sessions active, \
                     0 requeued, 0 remaining in queue."
                );
                say(Level::Critical, text);
                if active == 0 {
                    let text = format!("backend {BACKEND} has no server available!");
                    say(Level::Critical, text);
                }
            }
            (false, true) => {
                let text = format!(
                    "{name} is UP, reason: Layer4 check passed, check duration: 0ms. {active} \
                     active and 0 backup servers online. 0 sessions requeued, 0 total in queue."
                );
                say(Level::Notice, text);
            }
            _ => {}
        }
    }
}

fn keepalived_lines(host: &Host, old: &Seen, new: &Seen, lines: &mut Vec<Line>) {
    let Some(keepalived) = &host.keepalived else {
        return;
    };
    let more = new.keepalived.saturating_sub(old.keepalived);
    let known = keepalived.log.len().saturating_sub(more);
    let said = keepalived.log.iter().skip(known);
    lines.extend(said.map(|text| (Program::Keepalived, Level::Info, text.clone())));
}
