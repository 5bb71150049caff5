//! Finds the side servers of a load balancer: those outside the brokers' AMQP backends that point at a member's
//! listener, such as MQTT, STOMP, streams, TLS or the management UI. Runbooks, findings and `what-if` all ask here.
//!
//! Only host and port count. A name proves nothing, because other services on the members' hosts use the same names.

use super::{KnownServer, parse_address};
use crate::clients::ports::ClientProtocol;
use crate::cluster::broker::Listener;
use crate::haproxy::stats::{Backend, ServerRow};
use crate::inventory::HostEntry;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use std::net::IpAddr;

/// The ports of RabbitMQ's networking guide, for when no member lists its listeners.
const DEFAULT_PORTS: [(u16, &str); 15] = [
    (5672, "amqp"),
    (5671, "amqp/ssl"),
    (5552, "stream"),
    (5551, "stream/ssl"),
    (1883, "mqtt"),
    (8883, "mqtt/ssl"),
    (61613, "stomp"),
    (61614, "stomp/ssl"),
    (15672, "http"),
    (15671, "https"),
    (15674, "http/web-stomp"),
    (15673, "https/web-stomp"),
    (15675, "http/web-mqtt"),
    (15676, "https/web-mqtt"),
    (15692, "http/prometheus"),
];

/// Where a server sends its clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Destination {
    /// An address, or a name that HAProxy resolves.
    pub host: String,
    pub port: u16,
}

/// The protocol of a listener, as the broker names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Protocol<'a>(&'a str);

impl Protocol<'_> {
    /// The protocol for which RabbitMQ uses this port by default.
    pub fn usual_on(port: u16) -> Option<&'static str> {
        DEFAULT_PORTS
            .iter()
            .find(|(usual, _)| *usual == port)
            .map(|(_, name)| *name)
    }

    /// Whether applications connect to a listener with this name.
    pub fn is_for_clients(name: &str) -> bool {
        !name.starts_with("clustering") && Protocol(name).carries_messages()
    }

    pub fn of_clients(self) -> Option<ClientProtocol> {
        ClientProtocol::from_listener(self.0)
    }

    /// Whether applications use it, unlike the management UI and the metrics.
    pub fn carries_messages(self) -> bool {
        !matches!(
            self.0,
            "http" | "https" | "http/prometheus" | "https/prometheus"
        )
    }
}

#[derive(Debug, Clone, Copy)]
pub struct SideServer<'a> {
    pub known: KnownServer<'a>,
    pub node: &'a NodeName,
    pub protocol: Protocol<'a>,
}

/// A server that points at a member's host. `S` identifies it.
struct ServerCandidate<'a, S> {
    server: S,
    node: &'a NodeName,
    port: u16,
    /// The listener on that port, if a member has reported one.
    listed: Option<Protocol<'a>>,
}

impl KnownServer<'_> {
    /// `proxy/server`, as HAProxy and `lb-server` take it.
    pub fn full_name(&self) -> String {
        format!("{}/{}", self.backend.name, self.server.name)
    }

    /// Whether it takes on the state of `other` (`track`).
    pub fn tracks(&self, other: &KnownServer<'_>) -> bool {
        let tracked = self.server.tracks.as_ref();
        self.on == other.on && tracked.is_some_and(|name| name.as_str() == other.full_name())
    }
}

impl Model {
    /// The side servers of a load balancer, by its last statistics.
    pub fn side_servers(&self, on: &HostName) -> Vec<SideServer<'_>> {
        let Some(host) = self.inventory.host(on) else {
            return Vec::new();
        };
        let on = &host.name;
        let aliases = self.aliases(host);
        let found = self.other_backends(host).into_iter().flat_map(|backend| {
            let servers = backend.servers.iter().filter_map(|server| {
                Some((
                    KnownServer {
                        on,
                        backend,
                        server,
                    },
                    self.destination(host, backend, server)?,
                ))
            });
            self.members_behind(host, &aliases, servers)
        });
        found
            .map(|(known, node, protocol)| SideServer {
                known,
                node,
                protocol,
            })
            .collect()
    }

    /// The side servers of all load balancers that answer.
    pub fn current_side_servers(&self, now: Moment) -> Vec<SideServer<'_>> {
        let hosts = self.inventory.balancers().map(|(host, _)| &host.name);
        let answering = hosts.filter(|on| self.balancer(on, now).is_some());
        answering.flat_map(|on| self.side_servers(on)).collect()
    }

    /// The last known servers of all proxies that lead to the brokers, those for AMQP first, each with its member.
    pub fn all_servers(&self, on: &HostName) -> Vec<(KnownServer<'_>, Option<&NodeName>)> {
        let amqp = self.known_servers(on).into_iter();
        let amqp = amqp.map(|known| {
            (
                known,
                self.member_behind(on, known.server).map(|(node, _)| node),
            )
        });
        let side = self.side_servers(on).into_iter();
        amqp.chain(side.map(|side| (side.known, Some(side.node))))
            .collect()
    }

    /// Every server of a load balancer that points at a listener of `node`, those for AMQP first.
    pub fn all_servers_of(&self, node: &NodeName, on: &HostName) -> Vec<KnownServer<'_>> {
        let all = self.all_servers(on).into_iter();
        all.filter_map(|(known, behind)| (behind == Some(node)).then_some(known))
            .collect()
    }

    /// The same by haproxy.cfg, as proxy and server, for a load balancer that does not run.
    pub fn configured_servers_of(&self, node: &NodeName, on: &HostEntry) -> Vec<(String, String)> {
        let proxies = self
            .destinations(&on.name)
            .chunk_by(|one, next| one.0 == next.0);
        let found = proxies.flat_map(|lines| {
            let servers = lines
                .iter()
                .map(|(proxy, name, to)| ((proxy.clone(), name.clone()), to.clone()));
            self.members_behind(on, &[], servers)
        });
        found
            .filter_map(|(names, behind, _)| (behind == node).then_some(names))
            .collect()
    }

    /// The proxies with a server that is named like `node`, but whose destination is not known.
    pub fn unclear_proxies(&self, node: &NodeName, on: &HostEntry) -> Vec<&Backend> {
        let mut backends = self.other_backends(on);
        backends.retain(|backend| {
            backend.servers.iter().any(|server| {
                self.destination(on, backend, server).is_none()
                    && self.member_by_name(server) == Some(node)
            })
        });
        backends
    }

    fn other_backends(&self, on: &HostEntry) -> Vec<&Backend> {
        let Some(report) = self
            .balancers
            .get(&on.name)
            .and_then(|reading| reading.last())
        else {
            return Vec::new();
        };
        let amqp = self.broker_backends(on, report);
        let is_other = |backend: &&Backend| amqp.iter().all(|known| known.name != backend.name);
        report.backends.iter().filter(is_other).collect()
    }

    /// The statistics lack the address without `show-legends` or a socket, and while its name does not resolve.
    fn destination(
        &self,
        on: &HostEntry,
        backend: &Backend,
        server: &ServerRow,
    ) -> Option<Destination> {
        let configured = || {
            let mut lines = self.destinations(&on.name).iter();
            let line = lines
                .find(|(proxy, name, _)| proxy == backend.name.raw() && name == server.name.raw());
            line.map(|(.., to)| to.clone())
        };
        let Some((ip, port)) = server
            .address
            .as_ref()
            .and_then(|address| parse_address(address.raw()))
        else {
            return configured();
        };
        Some(Destination {
            host: ip.to_string(),
            port: port
                .filter(|port| *port != 0)
                .or_else(|| Some(configured()?.port))?,
        })
    }

    /// Those of one proxy's servers that point at a listener, each with its member.
    fn members_behind<S>(
        &self,
        on: &HostEntry,
        aliases: &[(String, &NodeName)],
        servers: impl Iterator<Item = (S, Destination)>,
    ) -> Vec<(S, &NodeName, Protocol<'_>)> {
        let all: Vec<_> = servers
            .filter_map(|(server, to)| {
                self.candidate(&self.nodes_at(on, aliases, &to.host), server, &to)
            })
            .collect();
        let protocols: Vec<_> = all.iter().map(|own| self.protocol(own, &all)).collect();
        let judged = all.into_iter().zip(protocols);
        judged
            .filter_map(|(own, protocol)| Some((own.server, own.node, protocol?)))
            .collect()
    }

    /// `nodes` are those on the host of the destination.
    fn candidate<'a, S>(
        &'a self,
        nodes: &[&'a NodeName],
        server: S,
        to: &Destination,
    ) -> Option<ServerCandidate<'a, S>> {
        let ip = to.host.parse::<IpAddr>().ok();
        let fits = |listener: &&Listener| {
            listener.port == to.port && listener.protocol.raw() != "clustering"
        };
        let own = nodes
            .iter()
            .filter_map(|node| self.listeners.get(*node))
            .flatten();
        let own = own
            .filter(fits)
            .find(|listener| listener.bound.zip(ip).is_none_or(|(bound, ip)| bound == ip));
        let unlisted: Vec<_> = nodes
            .iter()
            .filter(|node| self.amqp_ports(node).is_none())
            .collect();
        let (node, listener) = match (own, unlisted.as_slice(), nodes) {
            (Some(own), ..) => (&own.node, Some(own)),
            // A node that is down or blank has few listeners listed, or none. It is assumed to listen as the others do.
            (None, [node], _) => {
                let mut others = self.listeners.values().flatten().filter(fits);
                (**node, others.find(|listener| listener.bound.is_none()))
            }
            (None, _, [node]) => (*node, None),
            (None, ..) => return None,
        };
        Some(ServerCandidate {
            server,
            node,
            port: to.port,
            listed: listener.map(|listener| Protocol(listener.protocol.as_str())),
        })
    }

    /// The protocol of a server, if need be by the other servers of its proxy; `None` for another service.
    fn protocol<'a, S>(
        &self,
        own: &ServerCandidate<'a, S>,
        all: &[ServerCandidate<'a, S>],
    ) -> Option<Protocol<'a>> {
        let others: Vec<_> = all.iter().filter(|other| other.node != own.node).collect();
        if others.is_empty() {
            // A proxy to one member's API balances nothing, and may be the only way to that API.
            return own.listed.filter(|protocol| protocol.carries_messages());
        }
        let may_have_any_port =
            self.amqp_ports(own.node).is_none() && others.len() + 1 == all.len();
        let mut alike = others
            .iter()
            .filter(|other| other.port == own.port || may_have_any_port);
        own.listed
            .or_else(|| alike.find_map(|other| other.listed))
            .or_else(|| {
                let (_, name) = DEFAULT_PORTS.iter().find(|(port, _)| *port == own.port)?;
                self.listeners.is_empty().then_some(Protocol(name))
            })
    }

    /// The hosts of the members' AMQP servers, which rmqtop may know under no such name or address.
    fn aliases(&self, on: &HostEntry) -> Vec<(String, &NodeName)> {
        let servers = self.known_servers(&on.name).into_iter();
        let aliases = servers.filter_map(|known| {
            let (node, _) = self.member_behind(&on.name, known.server)?;
            Some((
                self.destination(on, known.backend, known.server)?.host,
                node,
            ))
        });
        aliases.collect()
    }

    /// The nodes that the load balancer on `on` reaches under this address or name.
    fn nodes_at(
        &self,
        on: &HostEntry,
        aliases: &[(String, &NodeName)],
        place: &str,
    ) -> Vec<&NodeName> {
        let is_there = |host: &HostEntry, node: &NodeName| match place.parse::<IpAddr>() {
            _ if aliases
                .iter()
                .any(|(alias, owner)| alias == place && *owner == node) =>
            {
                true
            }
            Ok(ip) if !ip.is_loopback() => self.has_address(host, ip),
            Err(_) if place != "localhost" => {
                let names = [host.name.as_str(), node.host_part(), &host.address];
                names.iter().any(|name| name.eq_ignore_ascii_case(place))
            }
            Ok(_) | Err(_) => on.machine == host.machine,
        };
        let nodes = self.inventory.nodes();
        nodes
            .filter_map(|(host, node)| is_there(host, node).then_some(node))
            .collect()
    }
}
