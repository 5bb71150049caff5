//! Owns what a host reports over SSH: its addresses and its services; and the result of a canary
//! connection.

use crate::clients::canary::RoundTrip;
use crate::clients::certificate::Validity;
use crate::moment::Moment;
use crate::name::NodeName;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// All addresses of a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressReport {
    /// Streamed (`ip monitor`) or polled.
    pub via: AddressVia,
    /// Addresses in kernel order.
    pub addresses: Vec<HostAddress>,
}

impl AddressReport {
    /// The interface that lists `address`, preferably one on which it is usable.
    pub fn holding(&self, address: IpAddr) -> Option<&HostAddress> {
        let mut listed = self.addresses.iter().filter(|held| held.address == address);
        self.usable(address).or_else(|| listed.next())
    }

    /// The interface on which clients can reach `address`.
    pub fn usable(&self, address: IpAddr) -> Option<&HostAddress> {
        let mut listed = self.addresses.iter().filter(|held| held.address == address);
        listed.find(|held| held.flaw().is_none())
    }
}

/// How addresses are read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum AddressVia {
    /// A live `ip monitor address`: a change is known as it happens.
    #[default]
    Stream,
    /// Listed at intervals, because the stream was refused.
    Poll,
}

/// One address on one interface.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HostAddress {
    /// Interface, such as `eth0`.
    pub interface: Shown,
    /// The address.
    pub address: IpAddr,
    /// Prefix length; 32 if keepalived's configuration gives none.
    pub prefix: u8,
    /// The state of duplicate address detection for an IPv6 address.
    pub dad: Dad,
}

impl HostAddress {
    /// Whether `other` is in the same network.
    pub fn is_near(&self, other: IpAddr) -> bool {
        let (own, other, size) = match (self.address, other) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (u128::from(own.to_bits()), u128::from(other.to_bits()), 32)
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => (own.to_bits(), other.to_bits(), 128),
            (IpAddr::V4(_), IpAddr::V6(_)) | (IpAddr::V6(_), IpAddr::V4(_)) => return false,
        };
        let rest = u32::saturating_sub(size, u32::from(self.prefix));
        (own ^ other).checked_shr(rest).unwrap_or(0) == 0
    }

    /// Why clients do not reach it, if they do not. A deprecated address can be reached: keepalived
    /// adds IPv6 addresses that way, so that the host does not use them as its own
    /// (`vrrp_ipaddress.c`).
    pub fn flaw(&self) -> Option<AddressFlaw> {
        match self.dad {
            Dad::Failed => Some(AddressFlaw::DadFailed),
            Dad::Tentative => Some(AddressFlaw::Tentative),
            Dad::Settled => (self.interface.raw() == "lo").then_some(AddressFlaw::Loopback),
        }
    }
}

/// The state of duplicate address detection (ip-address(8), flags `tentative` and `dadfailed`).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dad {
    /// It has finished, or was not needed.
    #[default]
    Settled,
    /// Duplicate address detection is still running.
    Tentative,
    /// Another host has the address.
    Failed,
}

/// Why a listed address cannot be reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressFlaw {
    /// It is on the loopback interface.
    Loopback,
    /// Duplicate address detection is still running.
    Tentative,
    /// Another host has it.
    DadFailed,
}

impl AddressFlaw {
    /// The text after "it is".
    pub fn words(self) -> &'static str {
        match self {
            Self::Loopback => "a loopback address",
            Self::Tentative => "tentative (not yet known to be free)",
            Self::DadFailed => "dadfailed (another host has it)",
        }
    }
}

/// Services and registrations of a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceReport {
    /// systemd's state of the broker's service.
    pub rabbitmq: Option<UnitState>,
    /// systemd's state of HAProxy's service.
    pub haproxy: Option<UnitState>,
    /// How long after the host's boot HAProxy's service entered that state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub haproxy_changed: Option<Duration>,
    /// Names registered in epmd (the running Erlang VMs); `None` if epmd could not be asked, empty
    /// if it has no names or is not running.
    pub runtimes: Option<Vec<Shown>>,
    /// Details of the broker's service; `None` if systemd does not know it.
    pub broker: Option<ServiceLife>,
    /// The listening TCP sockets; `None` if they could not be listed.
    pub listening: Option<Vec<SocketAddr>>,
    /// What the broker's log says about its latest start, unless it is simply up.
    pub start_log: Vec<Shown>,
}

/// Details of a service, beyond its state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceLife {
    /// systemd's sub-state: `running`, `start`, `auto-restart`, `dead`, …
    pub sub_state: Shown,
    /// systemd's result of the last run: `success`, `exit-code`, `start-limit-hit`, …
    pub result: Shown,
    /// How often systemd has restarted it since somebody started it.
    pub restarts: u32,
    /// How its main process ended, if it has ended or is between two starts.
    pub exit: Option<ProcessExit>,
    /// How long it had been in its state at that time.
    pub since: Option<Duration>,
    /// How long a start may take; `None` means for ever.
    pub start_limit: Option<Duration>,
}

/// How a process ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessExit {
    /// systemd's word for it: `exited`, `killed`, `dumped`.
    pub how: Shown,
    /// Its exit status, or the signal that killed it.
    pub status: i32,
}

impl ProcessExit {
    /// The text after the name of the process: `exited with 1`, `was killed by signal 9`.
    pub fn words(&self) -> String {
        match self.how.raw() {
            "exited" => format!("exited with {}", self.status),
            "dumped" => format!("dumped core on signal {}", self.status),
            _ => format!("was {} by signal {}", self.how, self.status),
        }
    }
}

/// The restarts of a service that were observed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Restarts {
    /// systemd's count at the last query.
    pub count: u32,
    /// When the count was seen to increase.
    pub grown: Vec<Moment>,
}

/// Restarts further apart than this do not form a loop. A node that waits for its peers in vain
/// takes five minutes to give up.
const ONE_LOOP: Duration = Duration::from_mins(15);

impl Restarts {
    /// Starts from systemd's count.
    pub fn from(count: u32) -> Self {
        Self {
            count,
            grown: Vec::new(),
        }
    }

    /// Records systemd's count at `at`.
    pub fn note(&mut self, count: u32, at: Moment) {
        if count < self.count {
            self.grown.clear();
        } else if count > self.count {
            self.grown.push(at);
        }
        self.count = count;
        self.grown.retain(|grown| at.since(*grown) <= ONE_LOOP);
    }

    /// Whether two restarts were observed, the last one recently.
    pub fn is_loop(&self, now: Moment) -> bool {
        let in_loop = |grown: &&Moment| now.since(**grown) <= ONE_LOOP;
        self.grown.iter().filter(in_loop).count() >= 2
    }

    /// Whether a restart was observed within `span`.
    pub fn within(&self, span: Duration, now: Moment) -> bool {
        self.grown.last().is_some_and(|at| now.since(*at) <= span)
    }
}

/// The addresses to which a host resolves the names of others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameReport {
    /// Each name that could be resolved, with its address.
    pub found: Vec<(Shown, IpAddr)>,
    /// The ports of the others that were tried; empty if the host cannot try them.
    #[serde(default)]
    pub ports: Vec<PortTried>,
}

/// The result of one host's test of a port on another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortTried {
    /// The other node.
    pub of: Shown,
    /// The service expected on that port.
    pub door: PortKind,
    /// The port.
    pub port: u16,
    /// The result of the attempt.
    pub met: Met,
}

/// The ports that members need on each other's hosts.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::EnumIter,
    strum::EnumString,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum PortKind {
    /// epmd, the registry of Erlang VMs.
    Epmd,
    /// The Erlang distribution port, for other members.
    Erlang,
    /// AMQP.
    Amqp,
    /// The management API.
    Api,
}

impl PortKind {
    /// The name of the service on this port.
    pub fn word(self) -> &'static str {
        match self {
            Self::Epmd => "epmd",
            Self::Erlang => "Erlang",
            Self::Amqp => "AMQP",
            Self::Api => "API",
        }
    }

    /// Whether members cannot form a cluster without it.
    pub fn joins(self) -> bool {
        matches!(self, Self::Epmd | Self::Erlang)
    }
}

/// The result of a connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Met {
    /// The connection was accepted.
    Open,
    /// The connection was refused: nothing listens there, or a firewall rejects it.
    Refused,
    /// No packet came back: a firewall drops them, or the host is off.
    Silent,
    /// There is no route, or a firewall claims so.
    Rejected,
}

/// How a host resolves another host's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Found {
    /// The name resolves to a configured address.
    There(IpAddr),
    /// The name resolves to another address.
    Elsewhere(IpAddr),
    /// The name does not resolve.
    Nowhere,
}

impl NameReport {
    /// How this host resolves the host of `node`, given its declared addresses; if there are none, any
    /// address matches.
    pub fn finds(&self, node: &NodeName, declared: &[IpAddr]) -> Found {
        let own = self
            .found
            .iter()
            .filter(|(found, _)| found.raw() == node.host_part());
        let own: Vec<IpAddr> = own.map(|(_, address)| *address).collect();
        match own.first() {
            None => Found::Nowhere,
            Some(first) if declared.is_empty() || own.iter().any(|at| declared.contains(at)) => {
                Found::There(*first)
            }
            Some(first) => Found::Elsewhere(*first),
        }
    }

    /// The ports of the host of `node` that were tried.
    pub fn ports_of(&self, node: &NodeName) -> impl Iterator<Item = &PortTried> {
        self.ports
            .iter()
            .filter(|tried| tried.of.raw() == node.as_str())
    }
}

/// The output of `systemctl is-active`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UnitState {
    /// Running.
    Active,
    /// Not running, or no such unit.
    Inactive,
    /// Failed.
    Failed,
    /// Starting.
    Activating,
    /// Stopping.
    Deactivating,
    /// Reloading its configuration.
    Reloading,
    /// Another state.
    Other(Shown),
}

impl UnitState {
    /// Reads one line of `systemctl is-active`.
    pub fn parse(word: &str) -> Self {
        match word.trim() {
            "active" => Self::Active,
            "inactive" => Self::Inactive,
            "failed" => Self::Failed,
            "activating" => Self::Activating,
            "deactivating" => Self::Deactivating,
            "reloading" => Self::Reloading,
            other => Self::Other(Shown::new(other)),
        }
    }

    /// Whether the service is working now.
    pub fn is_up(&self) -> bool {
        matches!(self, Self::Active | Self::Reloading)
    }

    /// The state of a unit that systemd does not have.
    pub fn missing() -> Self {
        Self::Other(Shown::new("not found"))
    }

    /// The state of every unit on a host where systemd does not run.
    pub fn without_systemd() -> Self {
        Self::Other(Shown::new("no systemd"))
    }

    /// Whether the host does not have the unit.
    pub fn is_missing(&self) -> bool {
        *self == Self::missing() || *self == Self::without_systemd()
    }

    /// Whether systemd knows the unit, and reports a state that we know.
    pub fn is_known(&self) -> bool {
        !matches!(self, Self::Other(_))
    }

    /// systemd's word for it.
    pub fn word(&self) -> &str {
        match self {
            Self::Active => "active",
            Self::Inactive => "inactive",
            Self::Failed => "failed",
            Self::Activating => "activating",
            Self::Deactivating => "deactivating",
            Self::Reloading => "reloading",
            Self::Other(text) => text.as_str(),
        }
    }
}

/// One AMQP handshake that succeeded, as a client makes it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryReport {
    /// The time until the connection was accepted; not known through SSH.
    #[serde(default)]
    pub connect: Option<Duration>,
    /// The time until the channel was open, connecting included.
    pub took: Duration,
    /// The cluster name that the broker announced.
    pub cluster_name: Option<Shown>,
    /// The release that the broker announced.
    pub version: Option<Shown>,
    /// When the server's certificate is valid; `None` without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Validity>,
    /// How a message fared; `None` if none was sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_trip: Option<RoundTrip>,
}
