//! A state of the cluster other than the present one: that of a what-if, or the one that a plan's steps lead to.
//! `reachability` says whether clients could connect in it.

use super::reachability::Without;
use crate::cluster::node::NodeState;
use crate::haproxy::stats::{Backend, ServerRow};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HaproxyName, HostName, NodeName};
use crate::subject::Subject;
use crate::vip::takeover::{Failing, Takeover};
use crate::vip::vrrp::Preempts;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

/// A load balancer, one of its backends, and a server of that.
pub(crate) type ServerKey = (HostName, HaproxyName, HaproxyName);

/// How the cluster differs from what was last seen; in nothing by default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scenario {
    pub without: Without,
    /// The brokers that serve, whatever their state is now.
    started_nodes: BTreeSet<NodeName>,
    /// The nodes that have joined the cluster.
    joined_nodes: BTreeSet<NodeName>,
    /// The load balancers that run, whatever their state is now.
    started_balancers: BTreeSet<HostName>,
    /// The servers that were given a state, and whether it lets clients in.
    servers: BTreeMap<ServerKey, bool>,
    /// What has become of the VIPs that their present holders gave up.
    moves: BTreeMap<IpAddr, Takeover>,
}

/// Whether more than half of the members run and see each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Majority {
    pub running: usize,
    /// The members whose state is not known.
    pub unknown: usize,
    pub members: usize,
}

impl Majority {
    /// `None` if the members whose state is not known decide that.
    pub fn holds(self) -> Option<bool> {
        if self.running * 2 > self.members {
            Some(true)
        } else if (self.running + self.unknown) * 2 > self.members {
            None
        } else {
            Some(false)
        }
    }
}

impl From<Without> for Scenario {
    fn from(without: Without) -> Self {
        Self {
            without,
            ..Self::default()
        }
    }
}

impl Scenario {
    pub fn stop_node(&mut self, node: &NodeName) {
        self.started_nodes.remove(node);
        self.without.nodes.insert(node.clone());
    }

    pub fn start_node(&mut self, node: &NodeName) {
        self.without.nodes.remove(node);
        self.started_nodes.insert(node.clone());
    }

    pub fn join_node(&mut self, node: &NodeName) {
        self.joined_nodes.insert(node.clone());
        self.start_node(node);
    }

    pub fn has_started(&self, node: &NodeName) -> bool {
        self.started_nodes.contains(node)
    }

    /// Whether the node is an outsider, and has not joined.
    pub fn is_outside(&self, model: &Model, node: &NodeName, now: Moment) -> bool {
        !self.joined_nodes.contains(node) && model.is_outsider(node, now)
    }

    pub fn stop_haproxy(&mut self, host: &HostName) {
        self.started_balancers.remove(host);
        self.without.balancers.insert(host.clone());
    }

    pub fn start_haproxy(&mut self, host: &HostName) {
        self.without.balancers.remove(host);
        self.started_balancers.insert(host.clone());
    }

    pub fn set_server(&mut self, server: ServerKey, admits_clients: bool) {
        self.servers.insert(server, admits_clients);
    }

    /// Moves the VIPs of `host` to the standby that VRRP would elect.
    pub fn stop_keepalived(&mut self, model: &Model, host: &HostName, now: Moment) {
        let host = model.inventory.speaker(host);
        for vip in model.vips(now) {
            if self.holder(model, vip.address, now).as_ref() != Some(host) {
                continue;
            }
            let takeover = match model.takeover(host, vip.address, Failing::Keepalived, now) {
                // Without its priority, an only standby is still the one that takes over.
                Takeover::Unknown(why) => match vip.standbys.as_slice() {
                    [only] if only != host => Takeover::By(only.clone(), Duration::ZERO),
                    _ => Takeover::Unknown(why),
                },
                known @ (Takeover::By(..) | Takeover::Never(_)) => known,
            };
            self.moves.insert(vip.address, takeover);
        }
    }

    /// Moves to `host` the VIPs that nobody holds, and those that it takes back.
    pub fn start_keepalived(&mut self, model: &Model, host: &HostName, now: Moment) {
        let host = model.inventory.speaker(host);
        for vip in model.vips(now) {
            let instance = model.instance(host, vip.address, now);
            let preempts = instance.is_none_or(|instance| instance.preempts() != Preempts::Never);
            let takes_back = preempts && vip.expected.as_ref() == Some(host);
            if takes_back || self.holder(model, vip.address, now).is_none() {
                let takeover = Takeover::By(host.clone(), Duration::ZERO);
                self.moves.insert(vip.address, takeover);
            }
        }
    }

    /// The host that has the VIP, if that is known.
    pub fn holder(&self, model: &Model, address: IpAddr, now: Moment) -> Option<HostName> {
        match self.moves.get(&address) {
            Some(Takeover::By(next, _)) => Some(next.clone()),
            Some(Takeover::Never(_) | Takeover::Unknown(_)) => None,
            None => model.vip(address, now).holders.into_iter().next(),
        }
    }

    pub(super) fn move_of(&self, address: IpAddr) -> Option<&Takeover> {
        self.moves.get(&address)
    }

    pub(super) fn has_started_haproxy(&self, host: &HostName) -> bool {
        self.started_balancers.contains(host)
    }

    /// Whether the broker serves.
    pub(super) fn runs(&self, node: &NodeName, state: NodeState) -> bool {
        self.started_nodes.contains(node)
            || (state == NodeState::Running && !self.without.nodes.contains(node))
    }

    /// Whether clients get through this server. HAProxy may not have noticed yet that its broker is down.
    pub(super) fn serves(
        &self,
        model: &Model,
        (on, backend): (&HostName, &Backend),
        server: &ServerRow,
        now: Moment,
    ) -> bool {
        let behind = model.member_behind(on, server).map(|(node, _)| node);
        let is_started = behind.is_some_and(|node| self.started_nodes.contains(node));
        let is_same = |(host, proxy, name): &ServerKey| {
            host == on && proxy.as_str() == backend.name.raw() && name.as_str() == server.name.raw()
        };
        let set = self.servers.iter().find(|(key, _)| is_same(key));
        let is_down = server.status.is_down();
        let admits = match set {
            Some((_, admits)) => *admits && (is_started || !is_down),
            None => server.takes_clients() || (is_started && is_down && server.weight != Some(0)),
        };
        let is_away = |node: &NodeName| {
            let view = model.node(node, now);
            // A broker that is only unreachable from here may still serve the load balancers.
            let is_lost = view.state != NodeState::Unreachable || view.known.served_by.is_empty();
            self.without.nodes.contains(node)
                || self.is_outside(model, node, now)
                || (view.state.is_away() && is_lost && !is_started)
        };
        let is_missing = |missing: &Subject| {
            missing.is_about(&Subject::Server {
                balancer: Some(on.clone()),
                backend: Some(backend.name.clone()),
                name: server.name.clone(),
            })
        };
        admits
            && !behind.is_some_and(is_away)
            && !self.without.server.as_ref().is_some_and(is_missing)
    }
}

impl Model {
    /// Whether the node is known to have none of this cluster's users and queues. It is then no path for clients, though
    /// it passes HAProxy's checks.
    pub fn is_outsider(&self, node: &NodeName, now: Moment) -> bool {
        self.is_member(node, now) == Some(false) || self.is_blank_member(node, now)
    }

    /// The majority without these nodes; `None` if the members are hidden from this user.
    pub fn majority_without(&self, gone: &BTreeSet<NodeName>, now: Moment) -> Option<Majority> {
        if !self.sees_members() {
            return None;
        }
        let mut members = self.nodes(now);
        members.retain(|node| node.member != Some(false));
        let unknown = members
            .iter()
            .filter(|node| node.state == NodeState::Unknown && !gone.contains(&node.name));
        Some(Majority {
            running: self.together(&members, gone, now),
            unknown: unknown.count(),
            members: members.len(),
        })
    }
}
