//! Owns the evidence on a member: what it, others, its host and the load balancers report, and the state
//! of its management port. Gathers and describes fresh answers, but judges nothing.

mod door;

use super::{BrokerService, NodeState};
use crate::cluster::broker::ViewScope;
use crate::collections::IntoTree;
use crate::haproxy::server_mapping::port_of;
use crate::haproxy::state::BalancerState;
use crate::haproxy::stats::{ServerRow, ServerStatus, ServerUsage};
use crate::hosts::services::ServiceReport;
use crate::inventory::HostEntry;
use crate::logs::boot_faults::StartFault;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::readings::observation::{FailureKind, SourceFailure};
use crate::readings::source::SourceKind;
use crate::text::Shown;
use std::collections::BTreeSet;
use std::time::Duration;

/// A service that was restarted this recently, and before that too, may crash again at any moment.
const BETWEEN_ENDS: Duration = Duration::from_secs(60);
/// The default AMQP ports.
const AMQP_PORTS: [u16; 2] = [5672, 5671];

/// The state of a node's management API.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Response {
    /// Not asked, or not recently.
    #[default]
    Unknown,
    /// It answers as it should.
    Open,
    /// Connection refused: nothing listens.
    Refused,
    /// Something listens but refuses: TLS, 401, 403, 404, 5xx, another node.
    Speaks,
    /// It refuses a login that other members accept: it has users of its own.
    OtherUsers,
    /// It accepts connections but does not answer.
    Mute,
    /// No connection: no answer, or no route.
    Silent,
}

/// Which hosts do not answer at all.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SilentHosts {
    /// This host answers, or its state is not known.
    #[default]
    Nobody,
    /// This host is silent, while others answer.
    Host,
    /// No host answers.
    Everything,
}

/// The current evidence about one member, by source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is a separate fact, and none excludes another"
)]
pub struct MemberEvidence {
    /// Its own API reports that it runs.
    pub own_runs: bool,
    /// `rabbitmqctl` on its host reports that it runs.
    pub tool_runs: bool,
    /// Members that see it as running.
    pub up: Vec<String>,
    /// A member that sees it running answered for the whole cluster after its host or its API had fallen
    /// silent here: so that member has no silent peer.
    pub vouched: bool,
    /// Members that see it as not running.
    pub down: Vec<String>,
    /// Members disagree, and not only because one was asked before a change and another after it.
    pub disputed: bool,
    /// Whether every other declared member reports itself as running.
    pub others_run: bool,
    /// Whether the other members list it; `None` if none can be asked.
    pub listed: Option<bool>,
    /// Whether another member answers, even if only for itself.
    pub has_peers: bool,
    /// Other members answer, but none for the whole cluster: they are waiting for a silent peer.
    pub peers_wait: bool,
    /// Its declared host.
    pub host: Option<HostName>,
    /// What its host reports.
    pub service: Option<BrokerService>,
    /// Why its host reports nothing.
    pub no_service: Option<SourceFailure>,
    /// Load balancers that use it and whose last check passed.
    pub served_by: Vec<String>,
    /// Load balancers on which it is DOWN, if it is DOWN on all of them.
    pub shunned_by: Vec<String>,
    /// The state of its management API.
    pub door: Response,
    /// How its management API fails.
    pub door_fault: Option<SourceFailure>,
    /// How long its API has been accepting connections without answering.
    pub mute_for: Option<Duration>,
    /// Which hosts do not answer at all.
    pub silence: SilentHosts,
    /// Why nothing on its host answers.
    pub silent_words: Vec<String>,
    /// Something on its host answered very recently.
    pub heard: bool,
}

impl MemberEvidence {
    /// Whether some member reports that it is not running, and none that it runs.
    pub fn is_denied(&self) -> bool {
        !self.down.is_empty() && self.up.is_empty()
    }

    /// Whether it is a member that does not know the cluster's users.
    pub fn may_be_blank(&self) -> bool {
        self.listed == Some(true) && self.door == Response::OtherUsers
    }

    /// Whether its API is mute, but its host shows that it works.
    pub fn still_works(&self) -> bool {
        self.door_fault
            .as_ref()
            .is_some_and(|fault| fault.kind == FailureKind::Slow)
    }

    /// Whether nothing answers for it. A connection that was open when the link went looks mute.
    pub fn is_unheard(&self) -> bool {
        let has_witness = self.service.is_some()
            || self.has_peers
            || !self.served_by.is_empty()
            || !self.shunned_by.is_empty();
        matches!(self.door, Response::Mute | Response::Silent) && !has_witness
    }

    /// Whether its host confirms this.
    pub fn by_host(&self, so: impl Fn(&BrokerService) -> bool) -> bool {
        self.service.as_ref().is_some_and(so)
    }

    pub const UNLISTED: &str = "the other members do not list it";

    /// The evidence as lines of text.
    pub(super) fn lines(&self, state: NodeState) -> Vec<String> {
        if self.own_runs && state == NodeState::Running {
            return vec!["its own management API says running".to_owned()];
        }
        let mut lines = Vec::new();
        lines.extend(self.peer_lines());
        if self.tool_runs {
            lines.push("`rabbitmqctl cluster_status` on its host says running".to_owned());
        }
        lines.extend(self.host_lines());
        let fault = self.door_fault.as_ref();
        lines.extend(match self.door {
            Response::OtherUsers => {
                Some("its management API refuses a login that other members accept".to_owned())
            }
            Response::Unknown | Response::Open => None,
            Response::Refused | Response::Speaks | Response::Mute | Response::Silent => {
                fault.map(ToString::to_string)
            }
        });
        if !self.served_by.is_empty() {
            let who = joined(&self.served_by);
            lines.push(format!("its server is UP on {who} (HAProxy check passed)"));
        }
        if !self.shunned_by.is_empty() {
            lines.push(format!(
                "its server is DOWN on {}",
                joined(&self.shunned_by)
            ));
        }
        if self.silence != SilentHosts::Nobody {
            // The line about its host has this failure.
            let told = self.no_service.as_ref().filter(|_| self.service.is_none());
            let is_new = |words: &&String| told.is_none_or(|it| it.message.as_str() != *words);
            lines.extend(self.silent_words.iter().filter(is_new).cloned());
        }
        let mut seen = BTreeSet::new();
        lines.retain(|line| seen.insert(line.clone()));
        lines
    }

    fn peer_lines(&self) -> Vec<String> {
        let sees = |who: &[String]| if who.len() == 1 { "sees" } else { "see" };
        let mut lines = Vec::new();
        if !self.up.is_empty() {
            let line = format!("{} {} it running", joined(&self.up), sees(&self.up));
            lines.push(line);
        }
        if !self.down.is_empty() {
            let says = if self.down.len() == 1 { "says" } else { "say" };
            lines.push(format!(
                "{} {says} that it is not running",
                joined(&self.down)
            ));
        }
        if lines.is_empty() {
            let words = match self.listed {
                Some(false) => Self::UNLISTED,
                Some(true) => "the other members do not say whether it runs",
                // This lasts until net_ticktime expires for a silent peer (a minute by default).
                None if self.has_peers => "the other members do not say yet whether it runs",
                None => "no other member can be asked",
            };
            lines.push(words.to_owned());
        }
        lines
    }

    fn host_lines(&self) -> Vec<String> {
        let Some(host) = &self.host else {
            return vec!["its host is not in your configuration".to_owned()];
        };
        let Some(service) = &self.service else {
            let why = self.no_service.as_ref().map(|failure| {
                if failure.kind == FailureKind::NotConfigured {
                    format!("no SSH is configured for {host}, so its services cannot be seen")
                } else {
                    format!("cannot read the services on {host}: {failure}")
                }
            });
            return why.into_iter().collect();
        };
        let mut lines = vec![format!("on {host} {}", service.words())];
        lines.extend(service.log.last().map(|line| format!("its log: {line}")));
        lines
    }
}

/// `a`, `a and b`, `a, b and c`.
fn joined(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}

impl Model {
    pub(super) fn gather_evidence(&self, name: &NodeName, now: Moment) -> MemberEvidence {
        let host = self.inventory.host_of(name);
        let mut seen = MemberEvidence {
            host: host.map(|host| host.name.clone()),
            disputed: self.is_disputed(name, now),
            others_run: self.others_run(name, now),
            listed: self.is_member(name, now),
            ..MemberEvidence::default()
        };
        let peers = self.views_on(name, now).filter(|(at, view)| {
            let node = self.inventory.host(at).and_then(|at| at.node.as_ref());
            node.is_some_and(|node| node != name && view.node(node).is_some())
        });
        let scopes: Vec<ViewScope> = peers.map(|(_, view)| view.scope).collect();
        seen.has_peers = !scopes.is_empty();
        seen.peers_wait = seen.has_peers && scopes.iter().all(|scope| *scope == ViewScope::Itself);
        for (who, running) in self.peers_say(name, now) {
            let said = if running {
                &mut seen.up
            } else {
                &mut seen.down
            };
            said.push(who.to_string());
        }
        if !seen.up.is_empty() && !seen.down.is_empty() && !seen.disputed {
            // One of them was not polled since the change, so the newer report wins.
            match self.latest_word(name, now) {
                Some(true) => seen.down.clear(),
                _ => seen.up.clear(),
            }
        }
        (seen.served_by, seen.shunned_by) = self.served(name, now);
        if let Some(host) = host {
            self.ask_host(name, host, now, &mut seen);
            self.try_doors(host, now, &mut seen);
        }
        seen
    }

    fn ask_host(&self, name: &NodeName, host: &HostEntry, now: Moment, seen: &mut MemberEvidence) {
        let own = self.broker(&host.name, now);
        let row = own.and_then(|report| report.node(name));
        seen.own_runs = row.and_then(|row| row.running) == Some(true);
        let status = Self::current(&self.statuses, &host.name, SourceKind::NodeStatus, now);
        seen.tool_runs = status.is_some_and(|status| status.running.contains(name));
        let reading = self.services.get(&host.name);
        seen.no_service = reading.and_then(|reading| reading.failure().cloned());
        seen.service = self
            .service(&host.name, now)
            .map(|report| self.service_of(name, &host.name, report, now));
    }

    fn service_of(
        &self,
        name: &NodeName,
        host: &HostName,
        report: &ServiceReport,
        now: Moment,
    ) -> BrokerService {
        let age = self.services.get(host).and_then(|reading| reading.age(now));
        let restarts = self.restarts.get(host);
        let ports = self.broker_ports(name);
        let life = report.broker.clone();
        let vips = &self.inventory.vips;
        BrokerService {
            unit: report.rabbitmq.clone(),
            runtime: report
                .runtimes
                .as_ref()
                .map(|names| names.iter().any(|known| known.raw() == name.name_part())),
            listens: report.listening.as_ref().map(|sockets| {
                let is_its = |socket: &std::net::SocketAddr| {
                    ports.contains(&socket.port()) && !vips.contains(&socket.ip())
                };
                sockets.iter().any(is_its)
            }),
            restarts: life.as_ref().map_or(0, |life| life.restarts),
            in_loop: restarts
                .is_some_and(|seen| seen.is_loop(now) && seen.within(BETWEEN_ENDS, now)),
            since: life
                .as_ref()
                .and_then(|life| Some(life.since? + age.unwrap_or_default())),
            life,
            log: report
                .start_log
                .iter()
                .filter(|line| self.is_of_its_own(name, line, now))
                .cloned()
                .collect(),
            is_container: self.inventory.has_broker_container(host),
        }
    }

    /// Whether a line of its log is about its own fault. The side that accepts a connection logs
    /// that the cookies differ, which may be caused by a tool with a different cookie, or by a peer
    /// whose cookie is wrong, unless other members see that peer running.
    fn is_of_its_own(&self, name: &NodeName, line: &Shown, now: Moment) -> bool {
        let Some(other) = StartFault::turned_away(line) else {
            return true;
        };
        let Ok(other) = NodeName::parse(other) else {
            return false;
        };
        if !self.members().contains(&other) {
            return false;
        }
        let own = self.inventory.host_of(name).map(|host| &host.name);
        let said = self.peers_say(&other, now).into_iter();
        let mut said = said.filter(|(host, _)| Some(*host) != own).peekable();
        said.peek().is_none() || said.any(|(_, runs)| runs)
    }

    /// The AMQP ports of `name`: its last reported ones, or else those in the load balancers and
    /// the default ones.
    pub(crate) fn broker_ports(&self, name: &NodeName) -> BTreeSet<u16> {
        if let Some(ports) = self.amqp_ports(name) {
            return ports.into_iter().into_set();
        }
        let mut ports = BTreeSet::new();
        for (host, _) in self.inventory.balancers() {
            let report = self.balancers.get(&host.name).and_then(|it| it.last());
            let servers = report.map(|report| self.servers_of(name, host, report));
            let servers = servers.into_iter().flatten();
            ports.extend(servers.filter_map(|(_, server)| port_of(server)));
        }
        if ports.is_empty() {
            // Not the port of a load balancer, or of another broker on the same machine.
            let front = self.inventory.amqp_port;
            let taken = self.ports_of_neighbours(name);
            let is_free = |port: &u16| Some(*port) != front && !taken.contains(port);
            ports.extend(AMQP_PORTS.into_iter().filter(is_free));
        }
        ports
    }

    /// The AMQP ports of other brokers on the same machine; if unknown, the default ones.
    fn ports_of_neighbours(&self, name: &NodeName) -> BTreeSet<u16> {
        let machine = self.inventory.host_of(name).map(|host| &host.machine);
        let neighbours = self.inventory.nodes();
        let neighbours =
            neighbours.filter(|(host, other)| *other != name && Some(&host.machine) == machine);
        let usual = || AMQP_PORTS.to_vec();
        let ports = neighbours.map(|(_, other)| self.amqp_ports(other).unwrap_or_else(usual));
        ports.flatten().into_set()
    }

    /// The load balancers that use `name` and whose last check passed; and those on which it is
    /// DOWN, if it is DOWN on all of them.
    fn served(&self, name: &NodeName, now: Moment) -> (Vec<String>, Vec<String>) {
        let (mut used, mut down, mut other) = (Vec::new(), Vec::new(), false);
        for (host, _) in self.inventory.balancers() {
            let Some(report) = self.balancer(&host.name, now) else {
                // A load balancer that cannot be read may use it, unless it is down itself.
                other |= self.balancer_state(host, now) != BalancerState::Down;
                continue;
            };
            for (backend, server) in self.servers_of(name, host, report) {
                let said = host.name.to_string();
                match backend.usage(server) {
                    ServerUsage::Usable if has_passed(server) => used.push(said),
                    ServerUsage::Down => down.push(said),
                    ServerUsage::Usable
                    | ServerUsage::Reserve
                    | ServerUsage::Aside
                    | ServerUsage::Unknown => other = true,
                }
            }
        }
        let all_down = used.is_empty() && !other;
        used.dedup();
        down.dedup();
        (used, if all_down { down } else { Vec::new() })
    }
}

/// Whether the last check of a server passed; without checks it proves nothing.
fn has_passed(server: &ServerRow) -> bool {
    let code = server.check_status.as_ref();
    server.status != ServerStatus::NoCheck
        && code.is_none_or(|code| {
            let code = code.raw().trim_start_matches(['*', ' ']);
            matches!(code, "L4OK" | "L6OK" | "L7OK" | "L7OKC" | "PROCOK")
        })
}
