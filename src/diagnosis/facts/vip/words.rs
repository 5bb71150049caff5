//! The places that the facts about paths and certificates name, and the sentences that are too long for a row.

use crate::facts::Origin;
use jiff::Timestamp;
use rmqtop_model::text::words::some;
use rmqtop_model::{HostName, Lapse, NodeName, Shown, SourceKind};
use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

/// Where a client connects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientEndpoint {
    Vip(IpAddr),
    Balancer(HostName),
    Broker(NodeName),
    Api(HostName),
}

impl fmt::Display for ClientEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Vip(address) => write!(f, "the VIP {address}"),
            Self::Balancer(host) => write!(f, "HAProxy on {host}"),
            Self::Broker(node) => write!(f, "{node}"),
            Self::Api(host) => write!(f, "the management API of {host}"),
        }
    }
}

impl ClientEndpoint {
    /// The source that connects there.
    pub(crate) const fn source(&self) -> SourceKind {
        match self {
            Self::Vip(_) | Self::Balancer(_) => SourceKind::Canary,
            Self::Broker(_) => SourceKind::DirectCanary,
            Self::Api(_) => SourceKind::Management,
        }
    }
}

pub(super) fn tried_by(endpoints: &[ClientEndpoint]) -> Origin {
    let first = endpoints.first();
    Origin::Reading(first.map_or(SourceKind::Canary, ClientEndpoint::source))
}

/// Where a certificate is served, and the source that has seen it there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificatePlace {
    pub endpoint: ClientEndpoint,
    pub source: SourceKind,
}

/// As a connection to it shows it.
impl From<ClientEndpoint> for CertificatePlace {
    fn from(endpoint: ClientEndpoint) -> Self {
        let source = endpoint.source();
        Self { endpoint, source }
    }
}

impl fmt::Display for CertificatePlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.endpoint.fmt(f)
    }
}

pub(super) fn seen_by(places: &[CertificatePlace]) -> Origin {
    let first = places.first();
    Origin::Reading(first.map_or(SourceKind::Canary, |place| place.source))
}

/// The places of failures that have the same reason, and then that reason.
pub(super) fn one_reason(messages: &[Shown]) -> String {
    let parts = messages.iter().map(Shown::place_and_words);
    let reason = parts.clone().next().map_or("", |(_, reason)| reason);
    let places: BTreeSet<&str> = parts.map(|(place, _)| place).collect();
    let places = some(places.into_iter().filter(|place| !place.is_empty()));
    if places.is_empty() {
        reason.to_owned()
    } else {
        format!("{places}: {reason}")
    }
}

pub(super) fn lapsed(lapse: Lapse) -> String {
    match lapse {
        Lapse::Expired(Some(end)) => format!("expired on {}", date(end)),
        Lapse::Expired(None) => "expired".to_owned(),
        Lapse::Early(Some(start)) => format!("not valid before {}", date(start)),
        Lapse::Early(None) => "not valid yet".to_owned(),
    }
}

pub(super) fn date(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d %H:%M UTC").to_string()
}
