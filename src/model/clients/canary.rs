//! Owns what the canary proves: how the latest AMQP handshake ended on each path that clients can take,
//! and whether anything may be concluded from it now.

use crate::hosts::services::CanaryReport;
use crate::inventory::Inventory;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::readings::observation::{FailureKind, SourceFailure, SourceId};
use crate::readings::reading::ByHost;
use crate::readings::source::SourceKind;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::time::Duration;

/// A handshake that starts within this time after a VIP move may have reached neither host.
const HANDOVER: Duration = Duration::from_secs(1);

/// Where a handshake goes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CanaryPath {
    /// Through a VIP.
    Vip(IpAddr),
    /// Through the load balancer on this host, at the host's own address.
    Balancer(HostName),
    /// To the broker on this host, bypassing the load balancers.
    Broker(HostName),
}

/// How a message fared that the canary published to a queue of its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RoundTrip {
    /// It was confirmed, and came back.
    Done {
        /// The time from publishing it until it was back.
        took: Duration,
        /// The member that served the connection, if the management API said so.
        by: Option<NodeName>,
    },
    /// The canary's user lacks a permission, in the broker's words.
    Denied(Shown),
    /// The broker blocks publishers, for this reason.
    Blocked(Shown),
    /// Anything else.
    Failed(Shown),
}

impl RoundTrip {
    /// Why the message did not come back.
    pub fn failure(&self) -> Option<String> {
        match self {
            Self::Done { .. } => None,
            Self::Blocked(why) => Some(format!("the broker blocks publishers: {why}")),
            Self::Denied(why) | Self::Failed(why) => Some(why.to_string()),
        }
    }
}

/// How a handshake ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Greeting<'a> {
    /// A client could work now.
    Served(&'a CanaryReport),
    /// The canary's own settings are wrong: its login, its virtual host, or its TLS.
    Unfit(&'a SourceFailure),
    /// No broker answered, it could not serve, or the certificate is not valid now.
    Failed(&'a SourceFailure),
}

impl Greeting<'_> {
    /// Whether a broker answered, even if only to refuse the login.
    pub fn is_answered(self) -> bool {
        match self {
            Self::Served(_) => true,
            Self::Unfit(failure) => matches!(
                failure.kind,
                FailureKind::Unauthorized | FailureKind::Forbidden
            ),
            Self::Failed(_) => false,
        }
    }

    /// Why there was no channel.
    pub fn failure(&self) -> Option<&SourceFailure> {
        match self {
            Self::Served(_) => None,
            Self::Unfit(failure) | Self::Failed(failure) => Some(failure),
        }
    }
}

impl CanaryPath {
    /// The path that this source tests.
    pub fn of(source: &SourceId, inventory: &Inventory) -> Option<Self> {
        let host = &source.host;
        if source.kind == SourceKind::DirectCanary {
            return Some(Self::Broker(host.clone()));
        }
        if source.kind != SourceKind::Canary {
            return None;
        }
        let mut vips = inventory.vips.iter();
        let vip = vips.find(|vip| inventory.canary_of(**vip).as_ref() == Some(host));
        Some(vip.map_or_else(|| Self::Balancer(host.clone()), |vip| Self::Vip(*vip)))
    }

    fn source(&self, inventory: &Inventory) -> Option<(SourceKind, HostName)> {
        Some(match self {
            Self::Vip(address) => (SourceKind::Canary, inventory.canary_of(*address)?),
            Self::Balancer(host) => (SourceKind::Canary, host.clone()),
            Self::Broker(host) => (SourceKind::DirectCanary, host.clone()),
        })
    }
}

impl Model {
    /// How the latest handshake on this path ended, and when; `None` if it was never tried.
    pub fn last_greeting(&self, way: &CanaryPath) -> Option<(Greeting<'_>, Moment)> {
        let (kind, target) = way.source(&self.inventory)?;
        let status = self.source(kind, &target)?;
        let Some(failure) = &status.failure else {
            let reports: &ByHost<CanaryReport> = if kind == SourceKind::DirectCanary {
                &self.direct_canaries
            } else {
                &self.canaries
            };
            let report = reports.get(&target)?.last()?;
            return Some((Greeting::Served(report), status.attempted_at));
        };
        let is_own = failure.kind.is_of_login()
            || matches!(failure.kind, FailureKind::Tls | FailureKind::Local);
        // A certificate that is out of date locks out every client, not only the canary.
        let greeting = if is_own && failure.lapse.is_none() {
            Greeting::Unfit(failure)
        } else {
            Greeting::Failed(failure)
        };
        Some((greeting, status.attempted_at))
    }

    /// The latest handshake on this path, if it is recent enough to draw conclusions from.
    pub fn greeting(&self, way: &CanaryPath, now: Moment) -> Option<Greeting<'_>> {
        let (greeting, at) = self.last_greeting(way)?;
        let (kind, target) = way.source(&self.inventory)?;
        let fresh = model::freshness_limit(kind);
        let is_settled = greeting.failure().is_some_and(|it| it.kind.is_settled());
        // Failures that need a manual fix are retried only once a minute.
        let limit = if is_settled { fresh * 2 } else { fresh };
        if now.since(at) > limit {
            return None;
        }
        let moved = match way {
            CanaryPath::Vip(address) => self.holders_changed(*address),
            CanaryPath::Balancer(_) | CanaryPath::Broker(_) => None,
        };
        let took = self.source(kind, &target)?.took;
        let begun = at.earlier(took);
        let is_of_before = moved.is_some_and(|moved| match greeting {
            Greeting::Served(_) => at < moved,
            Greeting::Unfit(_) | Greeting::Failed(_) => begun < moved.later(HANDOVER),
        });
        (!is_of_before).then_some(greeting)
    }

    /// Whether the latest handshake on this path was cut and the previous one was not. It may have hit a
    /// broker that had just stopped, which clients get past on their next attempt.
    pub fn was_cut_once(&self, way: &CanaryPath) -> bool {
        let source = way.source(&self.inventory);
        let status = source.and_then(|(kind, target)| self.source(kind, &target));
        status.is_some_and(|status| {
            let kind = status.failure.as_ref().map(|failure| failure.kind);
            kind == Some(FailureKind::Lost) && status.failures < 2
        })
    }
}
