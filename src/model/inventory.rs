//! Owns what the operator declared: the hosts, what runs on each, the VIP. Plain data from the
//! configuration, without secrets.

pub mod amqp_route;
mod api_url;

pub use api_url::ApiEntry;

use crate::haproxy::state::Front;
use crate::hosts::installation::Installation;
use crate::logs::lines::Program;
use crate::metrics::thresholds::{ExchangeThresholds, QueueThresholds};
use crate::name::{HostName, NodeName, ServiceName};
use crate::text::Shown;
use amqp_route::AmqpRoute;
use jiff::civil::Date;
use serde::Deserialize;
use std::net::IpAddr;

/// What the canary's user must configure, write and read for a round trip.
pub const CANARY_PERMISSIONS: [&str; 3] = [
    r"^rmqtop\.canary\.",
    r"^amq\.default$",
    r"^rmqtop\.canary\.",
];

/// The declared cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Inventory {
    /// The cluster's name in the configuration; typed to confirm destructive plans.
    pub cluster: String,
    /// Virtual addresses.
    pub vips: Vec<IpAddr>,
    /// Port clients use on the VIP.
    pub amqp_port: Option<u16>,
    /// Hosts in the order of the configuration.
    pub hosts: Vec<HostEntry>,
    /// The address of the management API.
    pub api: ApiEntry,
    /// The AMQP settings for reaching messages, if they differ from the defaults.
    pub amqp: AmqpEntry,
    /// The settings for the files that runbooks write.
    pub blueprint: BlueprintEntry,
    /// The operator's alert thresholds.
    pub thresholds: Thresholds,
    /// Findings that the operator has accepted.
    pub accepted: Vec<Accepted>,
}

/// Thresholds beyond which a finding is reported; none by default.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Thresholds {
    /// The maximum number of messages in one queue.
    pub queue_messages: Option<u64>,
    /// The maximum memory use of a node, in percent of its watermark.
    pub memory_percent: Option<u8>,
    /// The minimum free space on a host's fullest disk, in percent.
    pub disk_free_percent: Option<u8>,
    /// The maximum number of client connections to the cluster.
    pub connections: Option<u64>,
    /// The maximum age of a source's last answer, in seconds.
    pub age_s: Option<u64>,
    /// The percentage by which a member may exceed an even share of the connections.
    pub skew: Option<u64>,
    /// Thresholds for the queues that a pattern names.
    #[serde(default)]
    pub queues: Vec<QueueThresholds>,
    /// Thresholds for the exchanges that a pattern names.
    #[serde(default)]
    pub exchanges: Vec<ExchangeThresholds>,
}

/// A finding that the operator knows and accepts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Accepted {
    /// Its rule.
    pub id: String,
    /// The subject that it applies to; `None` for any.
    pub subject: Option<String>,
    /// Why it is accepted.
    pub reason: String,
    /// The last day on which the finding is accepted.
    pub until: Option<Date>,
}

/// One declared host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostEntry {
    /// Its name.
    pub name: HostName,
    /// The address or name for its HTTP ports.
    pub address: String,
    /// Its known addresses; used to match servers of load balancers to nodes.
    pub addresses: Vec<IpAddr>,
    /// How commands reach it.
    pub access: Access,
    /// The broker on it.
    pub node: Option<NodeName>,
    /// The HAProxy on it.
    pub balancer: Option<BalancerEntry>,
    /// Whether keepalived should run on it.
    pub keepalived: Keepalived,
    /// The first declared host of the same machine; its own name, unless several nodes of one
    /// machine are declared.
    pub machine: HostName,
    /// The port of its node's management API, if it differs from the others'.
    pub port: Option<u16>,
    /// The names of its services.
    pub services: ServiceNames,
}

/// The names of a host's services: the units that systemd is asked about. A container that Docker or
/// Podman starts is a service of its own name.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ServiceNames {
    /// The broker's service.
    pub broker: ServiceName,
    /// HAProxy's service.
    pub haproxy: ServiceName,
    /// keepalived's service.
    pub keepalived: ServiceName,
    /// The containers in which these programs run.
    pub containers: Containers,
}

/// The containers of a host's programs, by their names; `None` for a program that runs on the host
/// itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Containers {
    /// The broker's container.
    pub broker: Option<ServiceName>,
    /// HAProxy's container.
    pub haproxy: Option<ServiceName>,
    /// keepalived's container.
    pub keepalived: Option<ServiceName>,
    /// Where the broker is, if it comes from neither a container nor a package.
    pub installation: Option<Installation>,
}

impl Containers {
    /// The container of a program.
    pub fn of(&self, program: Program) -> Option<&ServiceName> {
        match program {
            Program::Broker => self.broker.as_ref(),
            Program::Haproxy => self.haproxy.as_ref(),
            Program::Keepalived => self.keepalived.as_ref(),
        }
    }

    /// Whether any of the containers has this name.
    pub fn has(&self, name: &ServiceName) -> bool {
        let all = [&self.broker, &self.haproxy, &self.keepalived];
        all.into_iter().flatten().any(|container| container == name)
    }
}

impl ServiceNames {
    /// The service of HAProxy or keepalived.
    pub fn of(&self, program: Front) -> &ServiceName {
        match program {
            Front::Haproxy => &self.haproxy,
            Front::Keepalived => &self.keepalived,
        }
    }

    /// Whether this service is a container that Docker or Podman starts, rather than a systemd unit.
    pub fn is_container(&self, service: &ServiceName) -> bool {
        self.containers.has(service)
    }

    /// The supervisor that starts and watches this service.
    pub fn keeper_of(&self, service: &ServiceName) -> &'static str {
        if self.is_container(service) {
            "its container engine"
        } else {
            "systemd"
        }
    }

    /// The command that makes this service start at boot.
    pub fn enabling(&self, service: &ServiceName) -> String {
        if self.is_container(service) {
            format!(
                "docker update --restart=always {service}; with Podman: podman update \
                 --restart=always {service}, and systemctl enable podman-restart"
            )
        } else {
            format!("systemctl enable {service}")
        }
    }

    /// What to call this service.
    pub fn noun_of(&self, service: &ServiceName) -> &'static str {
        if self.is_container(service) {
            "container"
        } else {
            "service"
        }
    }

    /// The command that applies a verb such as `start` to this service, in backticks.
    pub fn ordering(&self, service: &ServiceName, order: &str) -> String {
        if self.is_container(service) {
            format!("`docker {order} {service}` or `podman {order} {service}`")
        } else {
            format!("`systemctl {order} {service}`")
        }
    }

    /// A command of the broker's own tools, as it is typed on the host, in backticks.
    pub fn tool(&self, command: &str) -> String {
        match &self.containers.broker {
            Some(name) => {
                format!("`docker exec {name} {command}` or `podman exec {name} {command}`")
            }
            None => format!("`{command}`"),
        }
    }

    /// The command that shows the state of this service, in backticks.
    pub fn status_of(&self, service: &ServiceName) -> String {
        if self.is_container(service) {
            format!("`docker inspect {service}` or `podman inspect {service}`")
        } else {
            format!("`systemctl status {service}`")
        }
    }

    /// The command that shows the log of this service, in backticks.
    pub fn log_of(&self, service: &ServiceName) -> String {
        if self.is_container(service) {
            format!("`docker logs {service}` or `podman logs {service}`")
        } else {
            format!("`journalctl -u {service}`")
        }
    }
}

impl Default for ServiceNames {
    fn default() -> Self {
        Self {
            broker: ServiceName::rabbitmq_server(),
            haproxy: ServiceName::haproxy(),
            keepalived: ServiceName::keepalived(),
            containers: Containers::default(),
        }
    }
}

/// How commands reach a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// Over SSH.
    Ssh,
    /// This machine.
    Local,
    /// The host cannot be reached; features that need access report this.
    None,
}

/// Whether a host takes part in VRRP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keepalived {
    /// It may hold the VIP.
    Expected,
    /// It may not hold the VIP.
    Absent,
}

/// A declared HAProxy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BalancerEntry {
    /// The proxy whose servers are the brokers; `None` for whichever has matching servers.
    pub backend: Option<String>,
    /// Statistics page, without `;csv`.
    pub stats_url: Option<String>,
    /// The user of that page, if it asks for a login.
    pub login: Option<String>,
    /// Runtime socket's path on the host.
    pub socket: Option<String>,
}

/// How runbooks reach messages of the brokers over AMQP, as far as it is declared; contains no secret.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct AmqpEntry {
    /// The port on every node.
    pub port: Option<u16>,
    /// The user; `None` to use the management API's.
    pub user: Option<String>,
    /// Whether to use TLS.
    pub tls: AmqpTls,
}

/// Whether AMQP connections for messages use TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum AmqpTls {
    /// The configuration says nothing about AMQP.
    #[default]
    Never,
    /// Only if a broker accepts nothing else.
    IfNeeded,
    /// The configuration names certificates.
    Always,
    /// Always, because the management API has TLS and the configuration says nothing else.
    LikeApi,
    /// No configuration decides: the command line names the address, or rmqtop guesses it.
    Unconfigured(AmqpRoute),
}

/// How new queues are replicated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum QueueDefault {
    /// As quorum queues.
    Quorum,
    /// As classic queues with mirrors, which exist until 3.13.
    Mirrored,
}

/// The settings for what runbooks write, as far as they are declared.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BlueprintEntry {
    /// The network interface that the hosts use for VRRP.
    pub interface: Option<String>,
    /// Their virtual router id, 1 to 255.
    pub router_id: Option<u8>,
    /// Their priorities, in the order of the configuration.
    pub priorities: Vec<u8>,
    /// How new queues are replicated; `None` leaves that to the clients.
    pub queue_default: Option<QueueDefault>,
    /// Whether the configuration has a password for their adverts.
    pub has_vrrp_password: bool,
    /// Where brokers accept AMQP without TLS, as load balancers reach them.
    pub broker_port: Option<u16>,
    /// The client-facing certificate on the load balancers, where HAProxy terminates TLS.
    pub certificate: Option<String>,
}

impl BlueprintEntry {
    /// The usual port for clients that use TLS, if they do.
    pub fn client_port(&self) -> Option<u16> {
        self.certificate.as_ref().map(|_| 5671)
    }
}

impl Inventory {
    /// The host of this name.
    pub fn host(&self, name: &HostName) -> Option<&HostEntry> {
        self.hosts.iter().find(|host| host.name == *name)
    }

    /// Whether the broker of this host runs in a container, whoever starts that.
    pub fn has_broker_container(&self, name: &HostName) -> bool {
        let services = self.host(name).map(|host| &host.services);
        services.is_some_and(|services| services.containers.broker.is_some())
    }

    /// The host that runs `node`; none if only an address in front of all members is declared.
    pub fn host_of(&self, node: &NodeName) -> Option<&HostEntry> {
        let mut hosts = self.hosts.iter().filter(|_| !self.api.is_shared);
        hosts.find(|host| host.node.as_ref() == Some(node))
    }

    /// The name of a member's host, or else the part after its `@`.
    pub fn host_name_of(&self, node: &str) -> Shown {
        let declared = NodeName::parse(node)
            .ok()
            .and_then(|node| self.host_of(&node));
        match declared {
            Some(host) => Shown::new(host.name.as_str()),
            None => Shown::new(node.rsplit('@').next().unwrap_or(node)),
        }
    }

    /// The machines, each represented by one declared host: the one with keepalived, or else the
    /// first. A machine has one set of addresses, however many of its nodes are declared.
    pub fn machines(&self) -> impl Iterator<Item = &HostEntry> {
        let speaks = |host: &&HostEntry| self.speaker(&host.name) == &host.name;
        self.hosts.iter().filter(speaks)
    }

    /// The declared host that represents the machine of `name`.
    pub fn speaker<'a>(&'a self, name: &'a HostName) -> &'a HostName {
        let Some(host) = self.host(name) else {
            return name;
        };
        let mut same = self.hosts.iter().filter(|o| o.machine == host.machine);
        let vrrp = same
            .clone()
            .find(|other| other.keepalived == Keepalived::Expected);
        let speaker = vrrp.or_else(|| same.next());
        speaker.map_or(name, |speaker| &speaker.name)
    }

    /// All declared nodes, in order.
    pub fn nodes(&self) -> impl Iterator<Item = (&HostEntry, &NodeName)> {
        self.hosts
            .iter()
            .filter_map(|host| Some((host, host.node.as_ref()?)))
    }

    /// The declared node, if there is only one.
    pub fn only_node(&self) -> Option<(&HostEntry, &NodeName)> {
        let mut nodes = self.nodes();
        nodes.next().filter(|_| nodes.next().is_none())
    }

    /// All declared load balancers, in order.
    pub fn balancers(&self) -> impl Iterator<Item = (&HostEntry, &BalancerEntry)> {
        self.hosts
            .iter()
            .filter_map(|host| Some((host, host.balancer.as_ref()?)))
    }

    /// The name of the canary through a VIP: `vip`, the next `vip-2`.
    pub fn canary_of(&self, vip: IpAddr) -> Option<HostName> {
        let name = match self.vips.iter().position(|known| *known == vip)? {
            0 => "vip".to_owned(),
            place => format!("vip-{}", place + 1),
        };
        HostName::parse(&name).ok()
    }

    /// All hosts that may hold the VIP, in order.
    pub fn vrrp_hosts(&self) -> impl Iterator<Item = &HostEntry> {
        self.hosts
            .iter()
            .filter(|host| host.keepalived == Keepalived::Expected)
    }
}

#[cfg(test)]
mod tests {
    use super::{Access, ApiEntry, HostEntry, Keepalived, ServiceNames};
    use crate::name::HostName;

    #[test]
    fn a_url_has_brackets_for_ipv6_and_the_port_of_its_node() {
        let api = ApiEntry {
            scheme: "http".to_owned(),
            port: 15672,
            ..ApiEntry::default()
        };
        let url = |address: &str, port| {
            api.url(&HostEntry {
                name: HostName::parse("rabbit-node1").unwrap(),
                address: address.to_owned(),
                addresses: Vec::new(),
                access: Access::None,
                node: None,
                balancer: None,
                keepalived: Keepalived::Absent,
                machine: HostName::parse("rabbit-node1").unwrap(),
                port,
                services: ServiceNames::default(),
            })
        };
        assert_eq!(url("fe80::1", None), "http://[fe80::1]:15672/api/");
        assert_eq!(url("192.168.0.12", None), "http://192.168.0.12:15672/api/");
        assert_eq!(
            url("rabbit-node1", Some(15673)),
            "http://rabbit-node1:15673/api/"
        );
    }
}
