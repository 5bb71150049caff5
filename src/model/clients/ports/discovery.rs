//! Works out which ports clients use, and from where each can be greeted: the members' listeners, and the ports of
//! HAProxy that lead to them, at each VIP and at each load balancer's own address. Used by the engine before a plan.

use super::{ClientPort, ClientProtocol, PortOwner, PortTest, Requirement, Vantage};
use crate::cluster::broker::Listener;
use crate::haproxy::server_mapping::Protocol;
use crate::hosts::listeners::ListenerReport;
use crate::inventory::{Access, HostEntry, Inventory, Keepalived};
use crate::name::{HostName, NodeName};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

const DEFAULT_AMQP_PORT: u16 = 5672;
/// How many `bind` lines of one load balancer are tried.
const MOST_BINDS: usize = 32;

/// What is known about the ports.
#[derive(Debug)]
pub struct PortSources<'a> {
    pub inventory: &'a Inventory,
    /// Those of the members that run.
    pub listeners: &'a [Listener],
    /// By the hosts that have answered.
    pub reports: &'a BTreeMap<HostName, ListenerReport>,
    /// The hosts whose ports this machine reaches only through SSH.
    pub via_ssh: &'a BTreeSet<HostName>,
    /// A broker without AMQP 1.0 would log an error for each greeting.
    pub may_speak_amqp_1_0: bool,
}

/// A port, whichever address it is at.
#[derive(Debug, Clone, Copy)]
struct PortService {
    number: u16,
    protocol: ClientProtocol,
    has_tls: bool,
    leads_to: Option<u16>,
}

impl PortService {
    fn from_listener(name: &str, number: u16) -> Option<Self> {
        Some(Self {
            number,
            protocol: ClientProtocol::from_listener(name)?,
            has_tls: name.ends_with("/ssl") || name.starts_with("https") || name == "amqps",
            leads_to: Some(number),
        })
    }
}

/// An address, and the machines from which to connect to it.
struct Site {
    owner: PortOwner,
    address: String,
    from: Vec<Vantage>,
    is_proxied: bool,
}

fn is_loopback(address: &str) -> bool {
    address == "localhost" || address.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

fn own_vantage(host: &HostEntry) -> Option<Vantage> {
    match host.access {
        Access::Ssh => Some(Vantage::Host(host.name.clone())),
        Access::Local => Some(Vantage::Here),
        Access::None => None,
    }
}

impl PortSources<'_> {
    /// A test for each port, which requires nothing yet.
    pub fn tests(&self) -> Vec<PortTest> {
        let mut tests = Vec::new();
        let services = self.front_services();
        for site in self.front_sites() {
            for service in &services {
                self.add(&site, *service, &mut tests);
            }
        }
        for (host, node) in self.inventory.nodes() {
            for (service, bound) in self.member_services(node) {
                self.add(&self.member_site(host, node, bound), service, &mut tests);
            }
        }
        tests
    }

    fn add(&self, site: &Site, service: PortService, tests: &mut Vec<PortTest>) {
        let mut protocols = vec![service.protocol];
        if service.protocol.is_amqp() && self.may_speak_amqp_1_0 {
            protocols.push(ClientProtocol::Amqp10);
        }
        for protocol in protocols {
            let is_known = tests.iter().any(|PortTest { port, .. }| {
                port.owner == site.owner
                    && port.number == service.number
                    && port.protocol == protocol
            });
            if is_known {
                continue;
            }
            tests.push(PortTest {
                port: ClientPort {
                    owner: site.owner.clone(),
                    address: site.address.clone(),
                    number: service.number,
                    protocol,
                    leads_to: service.leads_to,
                    has_tls: service.has_tls,
                    is_proxied: site.is_proxied,
                },
                from: site.from.clone(),
                offers: BTreeSet::new(),
                requirement: Requirement::AsBefore,
            });
        }
    }

    /// The ports of all load balancers together, so that one which lacks a port is found out.
    fn front_services(&self) -> Vec<PortService> {
        let mut services = Vec::new();
        for (host, _) in self.inventory.balancers() {
            let report = self.reports.get(&host.name);
            let binds = report.into_iter().flat_map(|report| &report.binds);
            let own = binds.filter_map(|bind| {
                let mut listeners = self.listeners.iter();
                let listed = listeners.find(|listener| listener.port == bind.server_port);
                let name = match listed {
                    Some(listener) => listener.protocol.raw(),
                    None => Protocol::usual_on(bind.server_port)?,
                };
                let behind = PortService::from_listener(name, bind.server_port)?;
                Some(PortService {
                    number: bind.port,
                    has_tls: behind.has_tls || bind.ends_tls,
                    ..behind
                })
            });
            services.extend(own.take(MOST_BINDS));
        }
        if self.inventory.balancers().next().is_none() {
            // The VIP leads straight to the broker of its holder.
            services.extend(self.listeners.iter().filter_map(|listener| {
                PortService::from_listener(listener.protocol.raw(), listener.port)
            }));
        }
        services.extend(self.inventory.amqp_port.map(|number| PortService {
            number,
            protocol: ClientProtocol::Amqp091,
            has_tls: self.inventory.blueprint.certificate.is_some(),
            leads_to: None,
        }));
        services
    }

    fn front_sites(&self) -> Vec<Site> {
        let mut holders = self.inventory.vrrp_hosts().peekable();
        let needs_ssh =
            holders.peek().is_some() && holders.all(|host| self.via_ssh.contains(&host.name));
        let mut from = Vec::from_iter((!needs_ssh).then_some(Vantage::Here));
        from.extend(self.other_host(None));
        let vips = self.inventory.vips.iter().map(|vip| Site {
            owner: PortOwner::Vip(*vip),
            address: vip.to_string(),
            from: from.clone(),
            is_proxied: false,
        });
        let balancers = self.inventory.balancers().map(|(host, _)| Site {
            owner: PortOwner::Balancer(host.name.clone()),
            address: host.address.clone(),
            from: self.vantages(host),
            is_proxied: false,
        });
        vips.chain(balancers).collect()
    }

    /// The ports of `node`, each with its only address. One that is not listed is taken to listen like the others.
    fn member_services(&self, node: &NodeName) -> Vec<(PortService, Option<IpAddr>)> {
        let is_listed = self.listeners.iter().any(|listener| listener.node == *node);
        let mut services = Vec::new();
        for listener in self.listeners {
            let service = PortService::from_listener(listener.protocol.raw(), listener.port);
            if listener.node == *node || (!is_listed && listener.bound.is_none()) {
                services.extend(service.map(|service| (service, listener.bound)));
            }
        }
        if !is_listed {
            let number = self.inventory.blueprint.broker_port;
            let usual = PortService::from_listener("amqp", number.unwrap_or(DEFAULT_AMQP_PORT));
            services.extend(usual.map(|service| (service, None)));
        }
        services
    }

    fn member_site(&self, host: &HostEntry, node: &NodeName, bound: Option<IpAddr>) -> Site {
        // If the API is reached at another port than its own, the address is that of a tunnel or a proxy.
        let api_port = host.port.unwrap_or(self.inventory.api.port);
        let mut ports = self.listeners.iter().map(|listener| listener.port);
        let is_direct = self.listeners.is_empty() || ports.any(|port| port == api_port);
        let (address, from) = match bound {
            Some(bound) if !host.addresses.contains(&bound) || bound.is_loopback() => {
                (bound.to_string(), Vec::from_iter(own_vantage(host)))
            }
            Some(bound) => (bound.to_string(), self.vantages(host)),
            None if is_direct => (host.address.clone(), self.vantages(host)),
            None => ("localhost".to_owned(), Vec::from_iter(own_vantage(host))),
        };
        let report = self.reports.get(&host.name);
        Site {
            owner: PortOwner::Member(node.clone()),
            address,
            from,
            is_proxied: report.is_some_and(|report| report.is_proxied),
        }
    }

    /// Two at most. The host itself comes last, because its firewall may let its own connections pass.
    fn vantages(&self, host: &HostEntry) -> Vec<Vantage> {
        if is_loopback(&host.address) {
            return Vec::from_iter(own_vantage(host));
        }
        let mut from = Vec::new();
        if !self.via_ssh.contains(&host.name) {
            from.push(Vantage::Here);
        }
        from.extend(self.other_host(Some(host)));
        from.extend(own_vantage(host));
        from.dedup();
        from.truncate(2);
        from
    }

    /// A host that answers over SSH, on another machine than `target`; if possible one that cannot hold a VIP.
    fn other_host(&self, target: Option<&HostEntry>) -> Option<Vantage> {
        let others = self.inventory.hosts.iter().filter(|host| {
            host.access == Access::Ssh
                && self.reports.contains_key(&host.name)
                && target.is_none_or(|target| target.machine != host.machine)
        });
        let best = others.min_by_key(|host| host.keepalived == Keepalived::Expected)?;
        Some(Vantage::Host(best.name.clone()))
    }
}
