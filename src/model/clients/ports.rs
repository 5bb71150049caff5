//! The ports that clients use, and what a client is offered at each. A run greets them before and after it changes
//! members or the clients' path. `discovery` finds the ports, `connections::knock` greets them, and
//! `steps::verification` compares the replies.

mod discovery;

pub use discovery::PortSources;

use crate::hosts::listeners::ListenerReport;
use crate::name::{HostName, NodeName};
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "snake_case")]
pub enum ClientProtocol {
    #[strum(to_string = "AMQP 0-9-1")]
    Amqp091,
    #[strum(to_string = "AMQP 1.0")]
    Amqp10,
    #[strum(to_string = "MQTT")]
    Mqtt,
    #[strum(to_string = "STOMP")]
    Stomp,
    #[strum(to_string = "the stream protocol")]
    Stream,
    /// Web MQTT and Web STOMP. Only their HTTP server is greeted.
    #[strum(to_string = "WebSocket")]
    WebSocket,
}

impl ClientProtocol {
    /// The protocol of a listener, by the broker's name for it; `None` if applications do not connect to it.
    pub fn from_listener(name: &str) -> Option<Self> {
        match name.trim_end_matches("/ssl") {
            "amqp" | "amqps" => Some(Self::Amqp091),
            "mqtt" => Some(Self::Mqtt),
            "stomp" => Some(Self::Stomp),
            "stream" => Some(Self::Stream),
            other => other.contains("/web-").then_some(Self::WebSocket),
        }
    }

    /// Both versions share their listeners.
    pub fn is_amqp(self) -> bool {
        matches!(self, Self::Amqp091 | Self::Amqp10)
    }
}

/// Whose port it is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PortOwner {
    Vip(IpAddr),
    /// HAProxy, at its host's own address.
    Balancer(HostName),
    Member(NodeName),
}

impl fmt::Display for PortOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Vip(address) => write!(f, "{address}"),
            Self::Balancer(host) => write!(f, "HAProxy on {host}"),
            Self::Member(node) => write!(f, "{node}"),
        }
    }
}

/// One protocol on one port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientPort {
    pub owner: PortOwner,
    pub address: String,
    pub number: u16,
    pub protocol: ClientProtocol,
    /// The members' port on which its clients arrive, if that is known.
    pub leads_to: Option<u16>,
    pub has_tls: bool,
    /// Whether connections may have to begin with a PROXY header.
    pub is_proxied: bool,
}

impl ClientPort {
    /// Whether both are the same protocol on the same port, whatever is known about its TLS.
    pub fn is_same(&self, other: &Self) -> bool {
        self.owner == other.owner && self.number == other.number && self.protocol == other.protocol
    }
}

impl fmt::Display for ClientPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} on port {} of {}",
            self.protocol, self.number, self.owner
        )
    }
}

/// The machine from which a port is greeted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Vantage {
    /// The operator's.
    Here,
    /// A host of the cluster, through its SSH connection.
    Host(HostName),
}

/// Something that a port offers, and on which a client may depend.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Offer {
    /// A broker replies in the port's protocol.
    Greeting,
    /// It does so without TLS.
    Plain,
    /// It does so after a PROXY header.
    ProxyHeader,
    Certificate,
    /// The certificate has not expired.
    ValidCertificate,
    /// A SASL mechanism, such as `PLAIN`.
    Mechanism(Shown),
    /// The canary's user logs in, and opens a channel.
    Login,
}

/// Why a greeting or its login has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GreetingFault {
    /// The other side refused the connection, closed it, or replied with something else.
    Refused(Shown),
    /// Nothing came back.
    Silent(Shown),
    /// The attempt could not be made, so it says nothing about the port.
    Untried(Shown),
}

impl fmt::Display for GreetingFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Refused(words) | Self::Silent(words) | Self::Untried(words)) = self;
        write!(f, "{words}")
    }
}

/// The result of one greeting.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PortReply {
    pub offers: BTreeSet<Offer>,
    pub fault: Option<GreetingFault>,
}

impl PortReply {
    /// A port that demands a client certificate shows no more than its own.
    pub fn works(&self) -> bool {
        self.offers.contains(&Offer::Greeting) || self.offers.contains(&Offer::Certificate)
    }

    /// Whether anything came back, if only a refusal.
    pub fn is_answer(&self) -> bool {
        self.works() || matches!(self.fault, Some(GreetingFault::Refused(_)))
    }

    pub fn is_untried(&self) -> bool {
        matches!(self.fault, Some(GreetingFault::Untried(_)))
    }
}

impl From<GreetingFault> for PortReply {
    fn from(fault: GreetingFault) -> Self {
        Self {
            offers: BTreeSet::new(),
            fault: Some(fault),
        }
    }
}

/// Why a port has to make its offers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Requirement {
    /// It made them before the run.
    AsBefore,
    /// Its member starts or joins, and the others make them. The port may also stay closed.
    LikeOthers,
    /// The run sets the port up.
    New,
}

/// A port to greet, and what it must offer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortTest {
    pub port: ClientPort,
    /// In the order of preference.
    pub from: Vec<Vantage>,
    pub offers: BTreeSet<Offer>,
    pub requirement: Requirement,
}

/// A test with its replies, in the order of its vantages.
#[derive(Debug, Clone)]
pub struct PortTrial {
    pub test: PortTest,
    pub replies: Vec<(Vantage, PortReply)>,
}

impl PortTrial {
    /// The reply that says most about the port. Silence says least from here, where a firewall may be in the way.
    pub fn best(&self) -> Option<&(Vantage, PortReply)> {
        self.replies.iter().min_by_key(|(from, reply)| {
            (
                !reply.works(),
                !reply.is_answer(),
                reply.is_untried() && !reply.works(),
                !reply.is_answer() && *from == Vantage::Here,
            )
        })
    }

    /// The preferred vantage from which the port works, with its reply.
    pub fn working(&self) -> Option<&(Vantage, PortReply)> {
        self.best().filter(|(_, reply)| reply.works())
    }
}

/// The clients' ports before a run.
#[derive(Debug, Clone, Default)]
pub struct PortSurvey {
    pub trials: Vec<PortTrial>,
    /// What the hosts say about their ports.
    pub reports: BTreeMap<HostName, ListenerReport>,
    /// Why the other hosts with SSH did not.
    pub unread_hosts: BTreeMap<HostName, Shown>,
    /// Why the members' listeners are not known.
    pub unread_listeners: Option<Shown>,
}
