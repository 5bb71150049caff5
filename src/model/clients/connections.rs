//! Owns the clients of the brokers: their connections and channels, and how each connection reached its
//! broker, through a load balancer or directly.

use super::identity::Login;
use super::reachability::Without;
use crate::collections::IntoTree;
use crate::definitions::resource::Resource;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::name::{HostName, NodeName, VhostName};
use crate::readings::list::Page;
use crate::readings::source::SourceKind;
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

/// Up to this many connections are listed with statistics. A queue's statistics cost the broker
/// 0.05 to 0.35 ms (measured at 10,000), and a connection has fewer.
pub const FEW: u64 = 5000;

/// The connections of a cluster, and how many there are in all.
pub type ConnectionPage = Page<ConnectionRow>;
/// The channels of a cluster, and how many there are in all.
pub type ChannelPage = Page<ChannelRow>;

/// A row of `/api/connections`. With very many connections, only the first fields are known.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ConnectionRow {
    /// `192.168.0.12:41602 -> 192.168.0.14:5672`.
    pub name: Shown,
    /// The user who logged in.
    pub user: Option<Shown>,
    /// Virtual host.
    pub vhost: Option<VhostName>,
    /// The node that it is connected to.
    pub node: Option<NodeName>,
    /// Both ends, as the broker sees them.
    pub ends: Option<Ends>,
    /// `AMQP 0-9-1`, `MQTT 3-1-1`, …
    pub protocol: Option<Shown>,
    /// `running`, `flow`, `blocking`, `blocked`, …
    pub state: Option<Shown>,
    /// Whether it is encrypted up to the broker.
    pub tls: Option<bool>,
    /// Channels.
    pub channels: Option<u64>,
    /// Bytes per second from the client.
    pub received: Option<f64>,
    /// Bytes per second to the client.
    pub sent: Option<f64>,
    /// When it began, in milliseconds since 1970 by the broker's clock.
    pub connected_at: Option<u64>,
    /// The name that the application gave to its connection.
    pub given_name: Option<Shown>,
    /// The client library, with its version.
    pub library: Option<Shown>,
    /// How it reached its broker; `None` if that is not known. `Model::trace` adds it.
    pub route: Option<Route>,
    /// When it was seen to become blocked; `None` if it is not, or that was missed. `Model::trace`
    /// adds it.
    pub held_since: Option<Moment>,
}

/// The two ends of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ends {
    /// The address of the client, or of the load balancer in between.
    pub client: SocketAddr,
    /// The broker's address.
    pub broker: SocketAddr,
}

/// How a connection reached its broker.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Route {
    /// Through the load balancer on this host. A client that runs on the same host and connects
    /// directly looks the same.
    Through(HostName),
    /// Directly, bypassing all load balancers: if its broker fails, nothing moves it to another one.
    Direct,
}

impl Model {
    /// The connection that `subject` names or belongs to, as it was last listed. A channel only shows
    /// its connection's user and destination.
    pub fn connection_of(&self, subject: &Subject) -> Option<ConnectionRow> {
        if let Subject::Connection(name) = subject {
            let mut rows = self.connections.last()?.rows.iter();
            return rows.find(|row| row.name == *name).cloned();
        }
        if let Subject::Resource {
            kind: kind @ Resource::Consumers,
            name,
        } = subject
        {
            let spec = kind.spec();
            let page = self.resources.of(&Subject::Resources(*kind))?.last()?;
            let row = page.rows.iter().find(|row| spec.key_of(row) == *name)?;
            let column = spec
                .fields
                .iter()
                .position(|field| field.id == "connection")?;
            return Some(ConnectionRow {
                name: Shown::new(row.cell(column).word()),
                ..ConnectionRow::default()
            });
        }
        let Subject::Channel(name) = subject else {
            return None;
        };
        let mut rows = self.channels.last()?.rows.iter();
        let channel = rows.find(|row| row.name == *name)?;
        Some(ConnectionRow {
            name: Shown::new(channel.connection()),
            user: channel.user.clone(),
            vhost: channel.vhost.clone(),
            node: channel.node.clone(),
            ..ConnectionRow::default()
        })
    }
}

impl Ends {
    /// Both ends from a connection's name, their only source without statistics.
    pub fn from_name(name: &str) -> Option<Self> {
        let (client, broker) = name.split_once(" -> ")?;
        Some(Self {
            client: parse_address(client)?,
            broker: parse_address(broker)?,
        })
    }
}

/// An IPv6 address may lack its brackets, and an IPv4 address may be written as an IPv6 one.
pub(crate) fn parse_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.rsplit_once(':')?;
    let ip: IpAddr = ip.trim_matches(['[', ']']).parse().ok()?;
    Some(SocketAddr::new(ip.to_canonical(), port.parse().ok()?))
}

/// RabbitMQ's own libraries all have the same name, and differ in their platform.
pub fn library(
    product: Option<&str>,
    platform: Option<&str>,
    version: Option<&str>,
) -> Option<Shown> {
    let name = product
        .filter(|name| *name != "RabbitMQ")
        .or(platform)
        .or(product)?;
    Some(Shown::new(
        format!("{name} {}", version.unwrap_or_default()).trim_end(),
    ))
}

/// The protocol of a connection, if its messages pass no channel: only a channel counts them. The "channels" of AMQP 1.0
/// are its sessions. The STOMP of 4.4 reports one that does not exist, and writes its version as `1-2`, not `1.2`.
pub fn uncounted_protocol(protocol: Option<&Shown>, channels: Option<u64>) -> Option<Shown> {
    let protocol = protocol?.raw();
    if protocol.contains("AMQP 1") {
        return Some("AMQP 1.0".into());
    }
    let name = ["MQTT", "STOMP", "stream"]
        .into_iter()
        .find(|name| protocol.contains(name))?;
    (channels <= Some(0) || protocol.contains("STOMP 1-")).then(|| name.into())
}

impl ConnectionRow {
    pub fn login(&self) -> Login {
        Login {
            name: self.given_name.clone(),
            user: self.user.clone(),
            connected_at: self.connected_at,
            library: self.library.clone(),
            uncounted: uncounted_protocol(self.protocol.as_ref(), self.channels),
        }
    }

    /// Whether an alarm is blocking a publish on this connection.
    pub fn is_blocked(&self) -> bool {
        self.state.as_ref().map(Shown::raw) == Some("blocked")
    }

    /// Whether it is blocked, or will be as soon as it publishes (`blocking`).
    pub fn is_held(&self) -> bool {
        self.is_blocked() || self.state.as_ref().map(Shown::raw) == Some("blocking")
    }
}

/// A row of `/api/channels`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChannelRow {
    /// The name of its connection, with its number in brackets.
    pub name: Shown,
    /// The user who logged in.
    pub user: Option<Shown>,
    /// Virtual host.
    pub vhost: Option<VhostName>,
    /// The node that it is on.
    pub node: Option<NodeName>,
    /// Both ends of its connection, as the broker sees them.
    pub ends: Option<Ends>,
    /// How its connection reaches the broker; the model adds this.
    #[serde(skip)]
    pub route: Option<Route>,
    /// `running`, `idle`, `flow`, …
    pub state: Option<Shown>,
    /// Consumers.
    pub consumers: Option<u64>,
    /// How many messages a new consumer may hold unacknowledged; 0 for any number.
    pub prefetch: Option<u64>,
    /// The prefetch limit that all consumers of the channel share.
    pub shared_prefetch: Option<u64>,
    /// Messages that were delivered and not yet acknowledged.
    pub unacknowledged: Option<u64>,
    /// Messages that were published and not yet confirmed.
    pub unconfirmed: Option<u64>,
    /// Messages per second from the client.
    pub published: Option<f64>,
    /// Messages per second to the client.
    pub delivered: Option<f64>,
    /// Acknowledgements per second.
    pub acknowledged: Option<f64>,
}

impl ChannelRow {
    /// The name of its connection.
    pub fn connection(&self) -> &str {
        let name = self.name.raw();
        name.rsplit_once(" (")
            .map_or(name, |(connection, _)| connection)
    }

    /// How many messages it may hold unacknowledged: all consumers together, or else each of them; 0
    /// for any number.
    pub fn limit(&self) -> Option<u64> {
        self.shared_prefetch
            .filter(|all| *all > 0)
            .or(self.prefetch)
    }

    /// Whether its consumers have reached their prefetch limit and acknowledge nothing, so they get no
    /// more messages.
    pub fn is_stuck(&self) -> bool {
        let is_shared = self.shared_prefetch > Some(0);
        let holders = if is_shared { Some(1) } else { self.consumers };
        let limit = self
            .limit()
            .zip(holders)
            .map(|(each, holders)| each * holders);
        let is_full = limit.is_some_and(|limit| limit > 0 && self.unacknowledged >= Some(limit));
        is_full && self.acknowledged == Some(0.0)
    }
}

impl Model {
    /// Adds to each connection what the broker does not report: its route, and since when it is
    /// blocked.
    pub(crate) fn trace(&self, page: &mut ConnectionPage, at: Moment) {
        let limit = model::freshness_limit(SourceKind::Connections);
        let last = self.connections.current(at, limit);
        let rows = last.iter().flat_map(|page| &page.rows);
        let held = rows.filter(|row| row.is_held());
        let held: BTreeMap<&Shown, Option<Moment>> =
            held.map(|row| (&row.name, row.held_since)).into_map();
        // Connections may not have been listed when the alarm was raised, but alarms are always
        // polled.
        let begun = match last {
            Some(_) => Some(at),
            None => self.alarm_check.changed_at(),
        };
        for row in &mut page.rows {
            row.route = self.route(row);
            let is_held = row.is_held();
            row.held_since = match held.get(&row.name) {
                Some(since) => *since,
                None => begun,
            }
            .filter(|_| is_held);
        }
    }

    /// Whether more clients are connected than came through the load balancers; only their list tells
    /// which.
    pub fn may_be_bypassed(&self, now: Moment) -> bool {
        let balancers = self.inventory.balancers().map(|(host, _)| {
            let report = self.balancer(&host.name, now)?;
            Some(self.sessions_on(host, report))
        });
        let mut others = self.side_proxies(&Without::default(), now);
        others.retain(|proxy| proxy.protocol.carries_messages());
        let others = others
            .iter()
            .map(|proxy| Some(proxy.backend.sessions.unwrap_or(0)));
        let through = balancers.chain(others).sum::<Option<u64>>();
        let is_balanced = self.inventory.balancers().next().is_some();
        is_balanced && self.connection_count(now) > through && through.is_some()
    }

    fn route(&self, row: &ConnectionRow) -> Option<Route> {
        let protocol = row.protocol.as_ref().map_or("AMQP", Shown::raw);
        // Other protocols need not have a proxy, so their direct clients bypass nothing.
        let route = self.route_between(row.ends?, row.node.as_ref()?);
        route.filter(|route| protocol.starts_with("AMQP") || *route != Route::Direct)
    }

    /// How the connection between these ends reached `node`; `None` if that is not known.
    pub fn route_between(&self, ends: Ends, node: &NodeName) -> Option<Route> {
        let Ends { client, broker } = ends;
        self.inventory.balancers().next()?;
        if self.cannot_answer_at(node, broker) {
            // With the PROXY protocol, the broker reports the ends of the client's own connection.
            return self.balancer_at(broker.ip(), node).map(Route::Through);
        }
        if self.inventory.vips.contains(&broker.ip()) {
            // The broker itself answered at the VIP, unless the load balancers have the same port.
            let is_direct = self.inventory.amqp_port? != broker.port();
            return is_direct.then_some(Route::Direct);
        }
        match self.balancer_at(client.ip(), node) {
            Some(host) => Some(Route::Through(host)),
            None if self.inventory.vips.contains(&client.ip()) => None,
            None => {
                let mut balancers = self.inventory.balancers();
                let is_known = balancers.all(|(host, _)| !self.is_unplaced(host));
                is_known.then_some(Route::Direct)
            }
        }
    }

    /// Whether `node` cannot be what a client reached at `at`. A load balancer may have a frontend on the
    /// brokers' own port, so the address counts too.
    fn cannot_answer_at(&self, node: &NodeName, at: SocketAddr) -> bool {
        let (ip, inventory) = (at.ip().to_canonical(), &self.inventory);
        let listeners = self.listeners.get(node).into_iter().flatten();
        let mut bound = listeners
            .filter(|it| it.port == at.port())
            .map(|it| it.bound)
            .peekable();
        let has_port = bound.peek().is_some();
        let is_bound_elsewhere =
            has_port && bound.all(|bound| bound.is_some_and(|it| it.to_canonical() != ip));
        let is_of_another_machine = inventory.host_of(node).is_some_and(|own| {
            if !inventory.vips.contains(&ip) {
                let mut balancers = inventory.balancers();
                return !ip.is_loopback()
                    && !self.has_address(own, ip)
                    && balancers.any(|(host, _)| {
                        host.machine != own.machine && self.has_address(host, ip)
                    });
            }
            let speaker = inventory.speaker(&own.name);
            match self
                .holders
                .get(&ip)
                .filter(|(holders, _)| !holders.is_empty())
            {
                Some((holders, _)) => !holders.contains(speaker),
                None => {
                    inventory.vrrp_hosts().next().is_some()
                        && inventory.vrrp_hosts().all(|host| host.name != *speaker)
                }
            }
        });
        (!has_port && self.listens_on(node, at.port()) == Some(false))
            || is_bound_elsewhere
            || is_of_another_machine
    }

    /// The load balancer at this address, as seen from the host of `node`.
    fn balancer_at(&self, ip: IpAddr, node: &NodeName) -> Option<HostName> {
        let mut balancers = self.inventory.balancers().map(|(host, _)| host);
        if let Some((holders, _)) = self.holders.get(&ip) {
            let [holder] = holders.as_slice() else {
                return None;
            };
            let found = balancers.find(|host| host.name == *holder)?;
            return Some(found.name.clone());
        }
        let own = self.inventory.host_of(node).map(|host| &host.machine);
        let found = balancers.find(|host| {
            if ip.is_loopback() {
                Some(&host.machine) == own
            } else {
                self.has_address(host, ip)
            }
        })?;
        Some(found.name.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::uncounted_protocol;

    #[test]
    fn only_the_older_stomp_has_a_channel_that_counts() {
        let uncounted = |protocol: &str| uncounted_protocol(Some(&protocol.into()), Some(1));
        assert_eq!(uncounted("STOMP 1.2"), None);
        assert_eq!(uncounted("STOMP 1-2"), Some("STOMP".into()));
    }
}
