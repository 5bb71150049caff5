//! Owns the match between layers: which member is behind a load balancer's server; `brokers`
//! decides which backends balance the brokers. Servers are matched by address and port, and by name
//! only if HAProxy does not show addresses or no address of the host is known; such a match is
//! marked.

mod brokers;
mod listeners;

pub(crate) use listeners::Destination;
pub use listeners::{Protocol, SideServer};

use super::stats::{Backend, BalancerReport, ServerRow};
use crate::cluster::broker::Listener;
use crate::hosts::services::AddressReport;
use crate::inventory::{AmqpTls, HostEntry};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};

/// How a server was matched to a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum MatchBasis {
    /// HAProxy's address is one of the host's.
    Address,
    /// Only the names match; assumed.
    Name,
}

/// The state of a member's server on one load balancer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Placed {
    /// It has a server.
    Served,
    /// The member has no server there.
    Missing,
    /// The readable lines do not show it.
    Unknown,
}

/// The last known state of a load balancer's server.
#[derive(Debug, Clone, Copy)]
pub struct KnownServer<'a> {
    /// The load balancer.
    pub on: &'a HostName,
    /// Its backend.
    pub backend: &'a Backend,
    /// The server.
    pub server: &'a ServerRow,
}

impl KnownServer<'_> {
    /// The server as a subject: as this load balancer sees it, or as all of them do.
    pub fn subject(&self, balancer: Option<&HostName>) -> Subject {
        Subject::Server {
            balancer: balancer.cloned(),
            backend: Some(self.backend.name.clone()),
            name: self.server.name.clone(),
        }
    }
}

impl Model {
    /// Whether HAProxy on this host was last seen with a server that takes clients.
    pub fn reaches_a_broker(&self, on: &HostName) -> bool {
        self.known_servers(on)
            .iter()
            .any(|it| it.server.takes_clients())
    }

    /// The last known servers of a load balancer's broker backends, whatever their age.
    pub fn known_servers(&self, host: &HostName) -> Vec<KnownServer<'_>> {
        let report = self.balancers.get(host).and_then(|reading| reading.last());
        let Some((entry, report)) = self.inventory.host(host).zip(report) else {
            return Vec::new();
        };
        let on = &entry.name;
        let backends = self.broker_backends(entry, report).into_iter();
        let servers = backends.flat_map(|backend| {
            let servers = backend.servers.iter();
            servers.map(move |server| KnownServer {
                on,
                backend,
                server,
            })
        });
        servers.collect()
    }

    /// A load balancer's last known state of a server, even if `subject` names it on another load balancer.
    pub fn known_server(&self, host: &HostName, subject: &Subject) -> Option<KnownServer<'_>> {
        let mut known = self.known_servers(host).into_iter();
        known.find(|known| known.subject(None).is_about(subject))
    }

    /// The member behind a server of the load balancer on `on`, and how it was matched.
    pub fn member_behind(
        &self,
        on: &HostName,
        server: &ServerRow,
    ) -> Option<(&NodeName, MatchBasis)> {
        let place = server.address.as_ref();
        let Some((ip, port)) = place.and_then(|address| parse_address(address.raw())) else {
            return Some((self.member_by_name(server)?, MatchBasis::Name));
        };
        let own = self.inventory.host(on);
        let hosts: Vec<&HostEntry> = self
            .inventory
            .hosts
            .iter()
            .filter(|host| {
                if ip.is_loopback() {
                    own.is_some_and(|own| own.machine == host.machine)
                } else {
                    self.has_address(host, ip)
                }
            })
            .collect();
        if hosts.is_empty() {
            // A host without a known address may have any address.
            let node = self.member_by_name(server)?;
            let is_unplaced = self.is_unplaced(self.inventory.host_of(node)?);
            return is_unplaced.then_some((node, MatchBasis::Name));
        }
        let nodes: Vec<&NodeName> = hosts.iter().filter_map(|host| host.node.as_ref()).collect();
        if let [node] = nodes.as_slice() {
            return Some((node, MatchBasis::Address));
        }
        if let Some(node) = port.and_then(|port| self.at_port(&nodes, port)) {
            return Some((node, MatchBasis::Address));
        }
        let node = self.member_by_name(server)?;
        nodes.contains(&node).then_some((node, MatchBasis::Name))
    }

    /// Which of several brokers at one address accepts AMQP on `port`: the one listed with it, or
    /// else the only one that was not listed, because a stopped node is not.
    fn at_port<'a>(&self, nodes: &[&'a NodeName], port: u16) -> Option<&'a NodeName> {
        let only = |listens: Option<bool>| {
            let mut fitting = nodes
                .iter()
                .filter(|node| self.listens_on(node, port) == listens);
            fitting.next().filter(|_| fitting.next().is_none()).copied()
        };
        let is_taken = nodes
            .iter()
            .any(|node| self.listens_on(node, port) == Some(true));
        only(if is_taken { Some(true) } else { None })
    }

    /// Stores the listeners of the members that are listed now.
    pub(crate) fn note_listeners(&mut self) {
        let totals = self.readings.totals.last();
        let listed: &[Listener] = totals.map_or(&[], |totals| &totals.listeners);
        for listener in listed {
            self.listeners.remove(&listener.node);
        }
        for listener in listed {
            let own = self.listeners.entry(listener.node.clone()).or_default();
            own.push(listener.clone());
        }
    }

    /// Copies from `known` the ports on which the brokers listen. A model without data from the
    /// load balancers would have to guess, and might mistake HAProxy on the same host for the
    /// broker.
    pub fn recall_ports(&mut self, known: &Self) {
        self.listeners.clone_from(&known.listeners);
        for (_, node) in known.inventory.nodes() {
            self.listeners.entry(node.clone()).or_insert_with(|| {
                let listener = |port| Listener {
                    node: node.clone(),
                    protocol: Shown::new("amqp"),
                    port,
                    bound: None,
                };
                known.broker_ports(node).into_iter().map(listener).collect()
            });
        }
    }

    /// Whether `node` had an AMQP listener on `port` when it was last listed; `None` if its
    /// listeners are not known.
    pub fn listens_on(&self, node: &NodeName, port: u16) -> Option<bool> {
        let ports = self.amqp_ports(node)?;
        Some(ports.contains(&port))
    }

    /// The AMQP ports of `node`, with and without TLS, when it was last listed.
    pub fn amqp_ports(&self, node: &NodeName) -> Option<Vec<u16>> {
        let amqp =
            |listener: &&Listener| matches!(listener.protocol.raw(), "amqp" | "amqp/ssl" | "amqps");
        let listed = self.listeners.get(node)?.iter();
        let mut ports: Vec<u16> = listed.filter(amqp).map(|listener| listener.port).collect();
        ports.sort_unstable();
        ports.dedup();
        (!ports.is_empty()).then_some(ports)
    }

    /// The AMQP port of `node`, and whether it uses TLS. `None` if the node accepts only TLS and
    /// the configuration has no TLS settings, or if it has no TLS and the management API has.
    pub fn message_port(&self, node: &NodeName) -> Option<(u16, bool)> {
        let wanted = &self.inventory.amqp;
        let listed = self.listeners.get(node);
        let at = |with_tls: bool| {
            let mut own = listed.into_iter().flatten();
            let fits = |it: &&Listener| match it.protocol.raw() {
                "amqp" => !with_tls,
                "amqp/ssl" | "amqps" => with_tls,
                _ => false,
            };
            own.find(|it| fits(it) && wanted.port.is_none_or(|port| port == it.port))
        };
        let needs_tls = at(false).is_none() && at(true).is_some();
        let with_tls = match wanted.tls {
            AmqpTls::LikeApi if at(false).is_some() && at(true).is_none() => return None,
            AmqpTls::Always | AmqpTls::LikeApi => true,
            AmqpTls::IfNeeded => needs_tls,
            AmqpTls::Unconfigured(route) => route.with_tls.unwrap_or(needs_tls),
            AmqpTls::Never if listed.is_some() && at(false).is_none() => return None,
            AmqpTls::Never => false,
        };
        let usual = if with_tls { 5671 } else { 5672 };
        let port = wanted.port.or_else(|| at(with_tls).map(|it| it.port));
        Some((port.unwrap_or(usual), with_tls))
    }

    /// Whether the host has no known address that other hosts could reach.
    pub(crate) fn is_unplaced(&self, host: &HostEntry) -> bool {
        host.addresses.iter().all(IpAddr::is_loopback) && self.last_addresses(host).is_none()
    }

    /// Whether `ip` is one of the host's own addresses, declared or seen; never a VIP.
    pub(crate) fn has_address(&self, host: &HostEntry, ip: IpAddr) -> bool {
        let seen = || self.last_addresses(host);
        host.addresses.contains(&ip)
            || (!ip.is_loopback()
                && !self.inventory.vips.contains(&ip)
                && seen().is_some_and(|report| report.holding(ip).is_some()))
    }

    fn last_addresses(&self, host: &HostEntry) -> Option<&AddressReport> {
        let speaker = self.inventory.speaker(&host.name);
        self.addresses.get(speaker)?.last()
    }

    /// The servers for `node` on one load balancer, each with its backend.
    pub fn servers_of<'a>(
        &self,
        node: &NodeName,
        on: &HostEntry,
        report: &'a BalancerReport,
    ) -> Vec<(&'a Backend, &'a ServerRow)> {
        let is_behind = |server: &ServerRow| {
            let behind = self.member_behind(&on.name, server);
            behind.is_some_and(|(found, _)| found == node)
        };
        let backends = self.broker_backends(on, report).into_iter();
        backends
            .flat_map(|backend| backend.servers.iter().map(move |server| (backend, server)))
            .filter(|(_, server)| is_behind(server))
            .collect()
    }

    /// Whether the load balancer on `on` has a server for `node`. An unread line, or an unmatched
    /// server, may be it.
    pub fn placed(&self, node: &NodeName, on: &HostEntry, now: Moment) -> Placed {
        let Some(report) = self.balancer(&on.name, now) else {
            return Placed::Unknown;
        };
        let backends = self.broker_backends(on, report);
        if backends.is_empty() {
            return Placed::Unknown;
        }
        if !self.servers_of(node, on, report).is_empty() {
            return Placed::Served;
        }
        let is_doubtful = |backend: &&Backend| {
            let is_nobodys = |server| self.member_behind(&on.name, server).is_none();
            report.may_lack_servers(backend.name.raw()) || backend.servers.iter().any(is_nobodys)
        };
        if backends.iter().any(is_doubtful) {
            Placed::Unknown
        } else {
            Placed::Missing
        }
    }

    /// `mq-node3` and `rabbit-node3` share their last number, or one name ends with the other.
    fn member_by_name(&self, server: &ServerRow) -> Option<&NodeName> {
        let name = server.name.raw();
        let mut all = self.inventory.nodes();
        let exact = all.find(|(host, node)| is_named(server, host, node));
        if let Some((_, node)) = exact {
            return Some(node);
        }
        let mut fitting = self
            .inventory
            .nodes()
            .filter(|(host, _)| same_tail(name, host.name.as_str()));
        match (fitting.next(), fitting.next()) {
            (Some((_, node)), None) => Some(node),
            _ => None,
        }
    }
}

/// Whether a server has exactly the name of a host or its node.
fn is_named(server: &ServerRow, host: &HostEntry, node: &NodeName) -> bool {
    let name = server.name.raw();
    name == host.name.as_str() || name == node.short()
}

/// Whether the last `-`-separated part of both names is the same and ends in a digit.
fn same_tail(a: &str, b: &str) -> bool {
    let tail = |s: &str| {
        s.rsplit(['-', '_', '.'])
            .next()
            .map(str::to_ascii_lowercase)
    };
    let (a, b) = (tail(a), tail(b));
    a == b && a.is_some_and(|tail| tail.ends_with(|c: char| c.is_ascii_digit()))
}

/// The port to which a server leads, if HAProxy shows it.
pub fn port_of(server: &ServerRow) -> Option<u16> {
    parse_address(server.address.as_ref()?.raw())?.1
}

/// HAProxy writes `192.168.0.12:5672` and `[::1]:5672`, and an address alone without a port.
fn parse_address(text: &str) -> Option<(IpAddr, Option<u16>)> {
    if let Ok(socket) = text.parse::<SocketAddr>() {
        return Some((socket.ip().to_canonical(), Some(socket.port())));
    }
    if let Ok(ip) = text.parse::<IpAddr>() {
        return Some((ip.to_canonical(), None));
    }
    let (ip, port) = text.rsplit_once(':')?;
    let ip = ip.parse::<IpAddr>().ok()?;
    Some((ip.to_canonical(), port.parse().ok()))
}

#[cfg(test)]
mod tests {
    use super::{parse_address, same_tail};

    #[test]
    fn names_match_by_suffix_only_if_it_is_numbered() {
        assert!(same_tail("mq-node3", "rabbit-node3"));
        assert!(!same_tail("mq-node3", "rabbit-node1"));
        assert!(!same_tail("mq-node", "rabbit-node"));
    }

    #[test]
    fn parses_every_address_format() {
        let ip = |text: &str| text.parse().unwrap();
        let rows = [
            ("192.168.0.12:5672", Some((ip("192.168.0.12"), Some(5672)))),
            ("[::1]:5672", Some((ip("::1"), Some(5672)))),
            ("::1:5672", Some((ip("::1:5672"), None))),
            (
                "[::ffff:127.0.0.1]:5672",
                Some((ip("127.0.0.1"), Some(5672))),
            ),
            ("192.168.0.12", Some((ip("192.168.0.12"), None))),
            ("unix", None),
        ];
        for (text, place) in rows {
            assert_eq!(parse_address(text), place, "{text}");
        }
    }
}
