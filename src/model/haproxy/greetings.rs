//! What each server of an HAProxy answers to an AMQP greeting from that HAProxy's host. A health check that only
//! connects passes at any open port.

use crate::readings::spec::{Cost, Demand, Scope, SourceSpec};
use crate::readings::usual::{SSH, secs};
use crate::{GreetingFault, Payload, Shown, SourceKind};
use serde::{Deserialize, Serialize};

#[rustfmt::skip]
pub(crate) const ROW: SourceSpec = SourceSpec {
    kind: SourceKind::ServerGreetings, scope: Scope::Balancer, demand: Demand::Looking, cost: Cost::Little,
    interval: secs(10), limit: secs(25), fresh: secs(60), silence: None,
    keep: |known, seen| seen.keep(&mut known.server_greetings, Payload::try_as_server_greetings),
    ..SSH
};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ServerGreeting {
    pub backend: Shown,
    pub server: Shown,
    /// With its port.
    pub address: Shown,
    /// `None` if a broker answered.
    pub fault: Option<GreetingFault>,
}
