//! Owns whether clients can connect, now or without something: through which host, and how many
//! brokers are left behind it.

use super::canary::{CanaryPath, Greeting};
use super::scenario::Scenario;
use crate::cluster::node::NodeState;
use crate::haproxy::state::BalancerState;
use crate::haproxy::stats::{Backend, BalancerReport, Entrance, Frontend, ServerRow};
use crate::inventory::HostEntry;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::readings::observation::FailureKind;
use crate::subject::Subject;
use crate::vip::VipVerdict;
use crate::vip::takeover::{Failing, Takeover};
use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

/// The things assumed missing in a what-if; none by default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Without {
    /// Brokers.
    pub nodes: BTreeSet<NodeName>,
    /// Hosts whose HAProxy is missing.
    pub balancers: BTreeSet<HostName>,
    /// Whole hosts, with everything on them.
    pub hosts: BTreeSet<HostName>,
    /// A server of the load balancers.
    pub server: Option<Subject>,
    /// A virtual address.
    pub vip: Option<IpAddr>,
}

/// Whether clients can connect at one entry point.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    /// Clients can connect; the text says how.
    Open(String),
    /// Clients cannot connect; the text says why.
    Shut(String),
    /// Unknown; the text says why.
    Unknown(String),
}

impl Reach {
    /// Adds the name of the entry point.
    fn at(self, door: &str) -> Self {
        let named = |words: String| {
            if words.contains(door) {
                words
            } else {
                format!("{door}: {words}")
            }
        };
        match self {
            Self::Open(how) => Self::Open(named(how)),
            Self::Shut(why) => Self::Shut(named(why)),
            Self::Unknown(why) => Self::Unknown(named(why)),
        }
    }
}

impl fmt::Display for Reach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Open(how) => write!(f, "clients can still connect; {how}"),
            Self::Shut(why) => write!(f, "clients cannot connect: {why}"),
            Self::Unknown(why) => write!(f, "whether clients can connect is not known: {why}"),
        }
    }
}

impl Without {
    /// Everything lost with `thing`; for a host, everything on its machine.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "nobody connects through anything else"
    )]
    pub fn thing(model: &Model, thing: &Subject) -> Self {
        let mut without = Self::default();
        match thing {
            Subject::Host(host) => {
                let all = &model.inventory.hosts;
                let machine = model.inventory.host(host).map(|entry| &entry.machine);
                for entry in all.iter().filter(|entry| Some(&entry.machine) == machine) {
                    without.hosts.insert(entry.name.clone());
                    without.nodes.extend(entry.node.clone());
                    let balancer = entry.balancer.as_ref().map(|_| entry.name.clone());
                    without.balancers.extend(balancer);
                }
            }
            Subject::Node(node) => {
                without.nodes.insert(node.clone());
            }
            Subject::Balancer(host) => {
                without.balancers.insert(host.clone());
            }
            Subject::Server { .. } => without.server = Some(thing.clone()),
            Subject::Vip(address) => without.vip = Some(*address),
            _ => {}
        }
        without
    }
}

impl Model {
    /// Whether clients could connect without these things: at each VIP; without VIPs at any
    /// load balancer; without load balancers at any broker.
    pub fn reach(&self, without: &Without, now: Moment) -> Vec<Reach> {
        self.reach_in(&without.clone().into(), now)
    }

    /// The same in any scenario.
    pub fn reach_in(&self, scenario: &Scenario, now: Moment) -> Vec<Reach> {
        if !self.inventory.vips.is_empty() {
            let vips = self.inventory.vips.iter();
            let doors = vips.map(|vip| {
                let proof = self.proof(*vip, scenario, now);
                let door = proof.unwrap_or_else(|| self.at_vip(*vip, scenario, now));
                if self.inventory.vips.len() > 1 {
                    door.at(&vip.to_string())
                } else {
                    door
                }
            });
            return doors.collect();
        }
        let balancers = self.inventory.balancers();
        let doors: Vec<Reach> = balancers
            .map(|(host, _)| self.at_balancer(host, scenario, now))
            .collect();
        if doors.is_empty() {
            return vec![self.at_brokers(scenario, now)];
        }
        // One working entry point is enough.
        let is_open = |door: &Reach| matches!(door, Reach::Open(_));
        let (open, others): (Vec<_>, Vec<_>) = doors.into_iter().partition(is_open);
        if open.is_empty() { others } else { open }
    }

    /// The load balancers through which no client would reach a broker.
    pub fn shut_balancers(&self, scenario: &Scenario, now: Moment) -> Vec<&HostName> {
        let hosts = self.inventory.balancers().map(|(host, _)| host);
        hosts
            .filter(|host| matches!(self.at_balancer(host, scenario, now), Reach::Shut(_)))
            .map(|host| &host.name)
            .collect()
    }

    /// The canary's result at a VIP, if nothing is assumed missing.
    fn proof(&self, vip: IpAddr, scenario: &Scenario, now: Moment) -> Option<Reach> {
        if *scenario != Scenario::default() {
            return None;
        }
        let way = CanaryPath::Vip(vip);
        match self.greeting(&way, now)? {
            Greeting::Served(_) => Some(Reach::Open(format!("a broker answers at {vip}"))),
            Greeting::Failed(failure) if !self.was_cut_once(&way) => {
                Some(Reach::Shut(failure.to_string()))
            }
            Greeting::Failed(_) | Greeting::Unfit(_) => None,
        }
    }

    fn at_vip(&self, address: IpAddr, scenario: &Scenario, now: Moment) -> Reach {
        let without = &scenario.without;
        if without.vip == Some(address) {
            return Reach::Shut(format!("no host has {address}"));
        }
        let view = self.vip(address, now);
        let holder = match scenario.move_of(address) {
            Some(Takeover::By(next, _)) => Some(next),
            Some(Takeover::Never(why)) => return no_taker(address, why),
            Some(Takeover::Unknown(why)) => return unknown_taker(address, why),
            None if view.verdict == VipVerdict::Split => {
                return Reach::Unknown(format!("they may reach either holder of {address}"));
            }
            None => view.holders.first(),
        };
        let Some(holder) = holder else {
            return if view.verdict == VipVerdict::None {
                Reach::Shut(format!("no host holds {address}"))
            } else {
                self.at_unseen_vip(address, scenario, now)
            };
        };
        let on_it = |hosts: &BTreeSet<HostName>| {
            hosts
                .iter()
                .any(|host| self.inventory.speaker(host) == holder)
        };
        let failing = if on_it(&without.hosts) {
            Failing::Host
        } else if on_it(&without.balancers) {
            Failing::Haproxy
        } else {
            return self.at_holder(address, holder, scenario, now);
        };
        match self.takeover(holder, address, failing, now) {
            Takeover::By(next, within) => {
                let moved = format!(
                    "{next} takes {address} within {:.1} s",
                    within.as_secs_f64()
                );
                match self.at_holder(address, &next, scenario, now) {
                    Reach::Open(how) => Reach::Open(format!("{moved}; {how}")),
                    Reach::Shut(why) => Reach::Shut(format!("{moved}, but {why}")),
                    Reach::Unknown(why) => Reach::Unknown(format!("{moved}; {why}")),
                }
            }
            Takeover::Never(why) if failing == Failing::Host => no_taker(address, &why),
            Takeover::Never(why) => Reach::Shut(format!("{address} stays on {holder}: {why}")),
            Takeover::Unknown(why) => unknown_taker(address, &why),
        }
    }

    /// Whether clients can connect at a VIP whose holder is unknown; this machine may have tested
    /// it.
    fn at_unseen_vip(&self, address: IpAddr, scenario: &Scenario, now: Moment) -> Reach {
        let is_open = self
            .vip_is_open(now)
            .filter(|_| *scenario == Scenario::default());
        if is_open == Some(false) {
            return Reach::Shut(format!("{address} accepts no connections"));
        }
        // HAProxy accepts connections even if it has no broker left.
        let balancers = self.inventory.balancers();
        let doors: Vec<Reach> = balancers
            .map(|(host, _)| self.at_balancer(host, scenario, now))
            .collect();
        // A host that does not answer here may still answer its clients.
        let is_seen = |(host, _)| self.balancer_state(host, now) != BalancerState::Unreachable;
        let are_shut = !doors.is_empty() && doors.iter().all(|door| matches!(door, Reach::Shut(_)));
        if are_shut && self.inventory.balancers().all(is_seen) {
            return Reach::Shut("no load balancer can serve them".to_owned());
        }
        let has_brokers = doors.iter().all(|door| matches!(door, Reach::Open(_)));
        if is_open == Some(true) && has_brokers {
            Reach::Open(format!("{address} accepts connections"))
        } else {
            Reach::Unknown(format!("who holds {address} is not known"))
        }
    }

    /// Whether clients can connect at a VIP on this host: through its HAProxy, or else directly to
    /// its broker.
    fn at_holder(
        &self,
        address: IpAddr,
        holder: &HostName,
        scenario: &Scenario,
        now: Moment,
    ) -> Reach {
        let is_here = |host: &&HostEntry| self.inventory.speaker(&host.name) == holder;
        let mut balancers = self.inventory.balancers().map(|(host, _)| host);
        if let Some(host) = balancers.find(is_here) {
            let door = self.at_balancer(host, scenario, now);
            let is_open = matches!(door, Reach::Open(_));
            let disproof = self.at_standby(address, host, now).filter(|_| is_open);
            return disproof.unwrap_or(door);
        }
        let nodes = self.inventory.nodes();
        let node = nodes
            .filter(|(host, _)| is_here(host))
            .map(|(_, node)| node)
            .next();
        let Some(node) = node else {
            return Reach::Unknown(format!(
                "what listens at {address} on {holder} is not known"
            ));
        };
        let state = self.node(node, now).state;
        let instance = self.instance(holder, address, now);
        if scenario.is_outside(self, node, now) {
            Reach::Shut(format!("{address} leads to {node}, which is no member"))
        } else if scenario.runs(node, state) {
            Reach::Open(format!("{address} leads to {node}"))
        } else if state == NodeState::Running
            && instance.is_some_and(|instance| !instance.checks.is_empty())
        {
            Reach::Unknown(format!(
                "{address} leads to {node}, unless keepalived's check moves it"
            ))
        } else {
            Reach::Shut(format!("{address} leads to {node}, which is not running"))
        }
    }

    /// What the canary says against a load balancer that does not hold the VIP yet: its statistics show no firewall.
    /// The holder's own address must answer, or the fault may lie between this machine and both of them.
    fn at_standby(&self, address: IpAddr, host: &HostEntry, now: Moment) -> Option<Reach> {
        let name = &host.name;
        let greeting = |host: &HostName| self.greeting(&CanaryPath::Balancer(host.clone()), now);
        let Greeting::Failed(failure) = greeting(name)? else {
            return None;
        };
        let view = self.vip(address, now);
        let balancers = self.inventory.balancers().map(|(host, _)| &host.name);
        let mut holders = balancers.filter(|host| view.is_held_on(host, &self.inventory));
        let is_comparable = holders.any(|host| greeting(host).is_some_and(Greeting::is_answered));
        // A connection is cut where no server is left, which the statistics show.
        if !is_comparable || failure.kind == FailureKind::Lost {
            return None;
        }
        let why = format!("the canary gets no broker through HAProxy on {name} ({failure})");
        // It refuses at its own address also if it listens only at the VIP.
        Some(if failure.kind.suggests_host_dead() {
            Reach::Shut(why)
        } else {
            Reach::Unknown(why)
        })
    }

    pub fn at_balancer(&self, host: &HostEntry, scenario: &Scenario, now: Moment) -> Reach {
        let name = &host.name;
        if scenario.without.balancers.contains(name) {
            return Reach::Shut(format!("HAProxy on {name} is not running"));
        }
        if scenario.has_started_haproxy(name) && self.balancer(name, now).is_none() {
            return Reach::Unknown(format!("HAProxy on {name} has yet to check its servers"));
        }
        match self.balancer_state(host, now) {
            BalancerState::Down => return Reach::Shut(format!("HAProxy on {name} is down")),
            BalancerState::Unreachable => return Reach::Shut(format!("{name} does not answer")),
            BalancerState::Up | BalancerState::Unknown => {}
        }
        let Some(report) = self.balancer(name, now) else {
            if self.balancer_hangs(name, now) {
                return Reach::Shut(format!("HAProxy on {name} hangs"));
            }
            return Reach::Unknown(format!("the statistics of HAProxy on {name} are not known"));
        };
        let backends = self.broker_backends(host, report);
        let doors = backends
            .iter()
            .map(|backend| self.at_backend(name, report, backend, scenario, now));
        let doors: Vec<Reach> = doors.collect();
        let open = doors.iter().find(|door| matches!(door, Reach::Open(_)));
        open.or_else(|| doors.first()).cloned().unwrap_or_else(|| {
            Reach::Unknown(format!(
                "HAProxy on {name} shows no backend for the brokers"
            ))
        })
    }

    pub(crate) fn at_backend(
        &self,
        on: &HostName,
        report: &BalancerReport,
        backend: &Backend,
        scenario: &Scenario,
        now: Moment,
    ) -> Reach {
        let entrances = report.entrances(backend.name.raw());
        let shut = |door: &&Frontend| matches!(door.entrance(), Entrance::Closed | Entrance::Full);
        if !entrances.is_empty() && entrances.iter().all(shut) {
            return Reach::Shut(format!("HAProxy on {on} accepts no clients"));
        }
        if report.full_at.is_some() || backend.is_full() {
            return Reach::Shut(format!("HAProxy on {on} is full"));
        }
        let host = self.inventory.host(on);
        if host.is_some_and(|host| self.expects_http(host, backend)) {
            return Reach::Shut(format!("HAProxy on {on} expects HTTP"));
        }
        let all = backend.servers.len();
        let serves = |server: &&ServerRow| scenario.serves(self, (on, backend), server, now);
        let mismatches = backend
            .servers
            .iter()
            .filter(serves)
            .map(|it| self.header_mismatch(on, backend, it, now));
        let usable = mismatches.clone().filter(Option::is_none).count();
        if usable == 0
            && let Some(mismatch) = mismatches.flatten().next()
        {
            return Reach::Shut(mismatch.to_string());
        }
        match usable {
            0 if report.may_lack_servers(backend.name.raw()) => {
                Reach::Unknown(format!("not all servers of HAProxy on {on} could be read"))
            }
            0 => Reach::Shut(format!("HAProxy on {on} has no broker left")),
            _ => Reach::Open(format!("HAProxy on {on} has {usable} of {all} brokers")),
        }
    }

    fn at_brokers(&self, scenario: &Scenario, now: Moment) -> Reach {
        let nodes = self.nodes(now);
        let left = nodes
            .iter()
            .filter(|view| scenario.runs(&view.name, view.state))
            .filter(|view| !scenario.is_outside(self, &view.name, now));
        match left.count() {
            0 if nodes.iter().any(|view| view.state == NodeState::Unknown) => {
                Reach::Unknown("the state of some nodes is not known".to_owned())
            }
            0 if !self.sees_members() => {
                Reach::Unknown("the other members are hidden from this user".to_owned())
            }
            0 => Reach::Shut("no node runs".to_owned()),
            _ if !self.sees_members() => Reach::Open("a node answers".to_owned()),
            1 => Reach::Open("1 node runs".to_owned()),
            several => Reach::Open(format!("{several} nodes run")),
        }
    }
}

fn no_taker(address: IpAddr, why: &str) -> Reach {
    Reach::Shut(format!("no host takes over {address}: {why}"))
}

fn unknown_taker(address: IpAddr, why: &str) -> Reach {
    Reach::Unknown(format!("who would take {address} is not known: {why}"))
}
