//! Owns the defaults for the rows of the source table: each row starts from one of these.

use super::source::{Payload, SourceKind};
use super::spec::{Cost, Demand, Scope, SourceSpec, System};
use std::time::Duration;

pub(crate) const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// A query to each node's management API, for runbooks.
pub(super) const NODE: SourceSpec = SourceSpec {
    kind: SourceKind::Management,
    scope: Scope::Node,
    demand: Demand::Runbooks,
    cost: Cost::Little,
    interval: secs(15),
    resting: None,
    limit: secs(10),
    fresh: secs(15),
    silence: None,
    script: None,
    keep: |known, seen| seen.keep(&mut known.brokers, Payload::try_as_management),
};

/// A query that any node's management API answers for the whole cluster.
pub(super) const CLUSTER: SourceSpec = SourceSpec {
    scope: Scope::Cluster,
    demand: Demand::Always,
    interval: secs(60),
    fresh: secs(180),
    silence: Some(System::Api),
    ..NODE
};

/// A query about one thing, polled while it is on screen.
pub(super) const THING: SourceSpec = SourceSpec {
    scope: Scope::Thing,
    demand: Demand::Looking,
    interval: secs(5),
    fresh: secs(30),
    silence: None,
    ..CLUSTER
};

/// A list of clients, which may be long.
pub(super) const CLIENTS: SourceSpec = SourceSpec {
    demand: Demand::Looking,
    cost: Cost::Listing,
    interval: secs(5),
    limit: secs(25),
    fresh: secs(75),
    silence: None,
    ..CLUSTER
};

/// A query to the host of each node over SSH, for runbooks. All hosts are asked in parallel; the first
/// answer is used only after the last one has arrived.
pub(crate) const SSH: SourceSpec = SourceSpec {
    cost: Cost::Runtime,
    limit: secs(7),
    fresh: secs(40),
    silence: Some(System::Host),
    ..NODE
};

/// A host's installed packages and configuration, which rarely change.
pub(crate) const FILES: SourceSpec = SourceSpec {
    scope: Scope::Host,
    limit: secs(20),
    silence: None,
    ..SSH
};

/// Whether the programs of a host run.
pub(super) const DAEMONS: SourceSpec = SourceSpec {
    demand: Demand::Always,
    cost: Cost::Little,
    interval: secs(5),
    limit: secs(5),
    fresh: secs(40),
    ..SSH
};

/// An AMQP handshake, as a client makes it.
pub(super) const CANARY: SourceSpec = SourceSpec {
    scope: Scope::Client,
    demand: Demand::Always,
    // The broker's own `handshake_timeout`.
    limit: secs(10),
    fresh: secs(60),
    silence: Some(System::Amqp),
    ..NODE
};
