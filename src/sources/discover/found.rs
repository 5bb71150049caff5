//! Owns the result of a discovery: plain data, without a secret in it.

use rmqtop_model::NodeName;
use std::net::IpAddr;

/// The cluster that was found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Discovered {
    /// The cluster's own name.
    pub name: Option<String>,
    /// The version of the broker that was asked.
    pub version: Option<String>,
    /// Whether it uses Khepri as its metadata store.
    pub is_khepri: Option<bool>,
    /// Whether its management API is reached with TLS.
    pub is_https: bool,
    /// The port of the management API on most members.
    pub port: Option<u16>,
    /// The path prefix of the management API.
    pub prefix: String,
    /// The port for clients.
    pub amqp_port: Option<u16>,
    /// Virtual addresses.
    pub vips: Vec<IpAddr>,
    /// Hosts, members first.
    pub hosts: Vec<FoundHost>,
    /// The user given in a URL.
    pub user: Option<String>,
    /// The broker's users with their tags, where they could be listed.
    pub users: Option<Vec<(String, Vec<String>)>>,
    /// Virtual hosts, where they could be listed.
    pub vhosts: Option<Vec<String>>,
    /// What could not be learnt, and why.
    pub gaps: Vec<String>,
}

/// What an address points to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum LeadsTo {
    /// One specific host.
    #[default]
    Host,
    /// Any member, for example through a load balancer.
    Cluster,
}

/// How this machine reaches the ports of a host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Reached {
    /// Over the network, as far as is known.
    #[default]
    Directly,
    /// Only through SSH.
    ViaSsh,
}

/// A host of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FoundHost {
    /// Its name.
    pub name: String,
    /// Its SSH destination; `None` if it was not reached over SSH.
    pub ssh: Option<String>,
    /// The first SSH destination tried, and why it failed.
    pub unreached: Option<(String, String)>,
    /// The address on which its services listen.
    pub address: String,
    /// What its address points to.
    pub leads_to: LeadsTo,
    /// The broker on this host, or one of the brokers behind its address.
    pub node: Option<NodeName>,
    /// The port of its management API, if it differs from that of most members.
    pub port: Option<u16>,
    /// Whether the login needs `sudo`.
    pub sudo: bool,
    /// How this machine reaches its ports.
    pub ports: Reached,
    /// The HAProxy on it.
    pub balancer: Option<FoundBalancer>,
    /// Whether keepalived is configured there.
    pub keepalived: bool,
    /// Services with non-default names.
    pub services: Vec<(&'static str, String)>,
    /// Programs that run in Docker or Podman containers.
    pub containers: Vec<(&'static str, String)>,
    /// The keys of `install`, for a broker outside a package.
    pub install: Vec<(&'static str, String)>,
}

/// An HAProxy in front of the members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FoundBalancer {
    /// URL of its statistics page.
    pub stats: Option<String>,
    /// The user for the page.
    pub user: Option<String>,
    /// Its runtime socket.
    pub socket: Option<String>,
    /// The proxy whose servers are the members.
    pub backend: Option<String>,
}
