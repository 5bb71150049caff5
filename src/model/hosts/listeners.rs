//! What a client meets at the ports of one host. The host says where clients are sent, and `sources::client_ports` tries those
//! ports from here.

use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::{Cost, Demand, Script, SourceSpec};
use crate::readings::usual::{FILES, secs};
use crate::text::Shown;
use rmqtop_scripts::read::LISTENERS;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

#[rustfmt::skip]
pub(crate) const ROW: SourceSpec = SourceSpec {
    kind: SourceKind::Listeners, demand: Demand::Watchers, cost: Cost::Little, interval: secs(120), resting: Some(secs(240)), fresh: secs(360),
    script: Some(Script { text: LISTENERS, read: |text| ListenerReport::parse(text).map(Payload::Listeners) }),
    keep: |known, seen| seen.keep(&mut known.ports, Payload::try_as_listeners),
    ..FILES
};

/// The ports of one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ListenerReport {
    /// The settings that advertise a name which does not resolve, each with that name.
    pub unresolved: Vec<(Shown, Shown)>,
    /// Whether the broker logs an error for each connection without a PROXY header.
    pub is_proxied: bool,
    pub addresses: Vec<IpAddr>,
    /// The broker's `connection_max`.
    pub most_connections: Option<u64>,
    pub binds: Vec<Bind>,
    /// The addresses for which its firewall drops or diverts some packets.
    pub filtered: Vec<IpAddr>,
    pub probes: Vec<PortProbe>,
}

/// A `bind` line of HAProxy, with one of the servers behind it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Bind {
    pub address: String,
    pub port: u16,
    pub ends_tls: bool,
    pub server: String,
    pub server_port: u16,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PortProbe {
    pub address: String,
    pub port: u16,
    /// As the broker names it.
    pub protocol: Shown,
    /// The brokers' port, if this one is HAProxy's.
    pub leads_to: Option<u16>,
    pub fault: Option<PortFault>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PortFault {
    Closed(Shown),
    /// HAProxy forwards it to a port on which no member listens.
    NoListener,
    NoHandshake(Shown),
    /// The name of the issuer that is neither served, nor trusted here.
    MissingIssuer(Shown),
    /// The name of the certificate that is not valid now.
    Lapsed(Shown),
}

impl ListenerReport {
    fn parse(text: &str) -> Option<Self> {
        let mut report = Self::default();
        let endpoint = |text: &str| {
            let (address, port) = text.rsplit('@').next()?.rsplit_once(':')?;
            Some((
                address.trim_matches(['[', ']']).to_owned(),
                port.parse::<u16>().ok()?,
            ))
        };
        for line in text.trim_end().strip_suffix("end")?.lines() {
            match *line.split(' ').collect::<Vec<_>>() {
                ["unresolved", key, name] => report.unresolved.push((key.into(), name.into())),
                ["proxied"] => report.is_proxied = true,
                ["address", address] => report.addresses.extend(address.parse::<IpAddr>().ok()),
                ["most", number] => report.most_connections = number.parse().ok(),
                ["filters", address] => report.filtered.extend(address.parse::<IpAddr>().ok()),
                ["front", bind, mode, server] => {
                    if let Some(((address, port), (server, server_port))) =
                        endpoint(bind).zip(endpoint(server))
                    {
                        report.binds.push(Bind {
                            address,
                            port,
                            ends_tls: mode == "tls",
                            server,
                            server_port,
                        });
                    }
                }
                _ => {}
            }
        }
        Some(report)
    }
}

impl Model {
    pub fn probed_ports(&self, host: &HostName, now: Moment) -> Option<&ListenerReport> {
        Self::current(&self.ports, host, SourceKind::Listeners, now)
    }
}
