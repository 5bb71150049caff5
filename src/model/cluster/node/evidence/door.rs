//! Owns the evidence from our own attempts to reach a member: what its management port does, whether its
//! whole host is silent, and whether its peers have met it since.

use crate::cluster::broker::{NodeRow, ViewScope};
use crate::cluster::node::{self, Liveness, MemberEvidence, Response, SilentHosts};
use crate::collections::IntoTree;
use crate::inventory::HostEntry;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::readings::observation::FailureKind;
use crate::readings::reading::grace;
use crate::readings::source::SourceKind;
use std::collections::BTreeSet;
use std::time::Duration;

/// A host that answered this recently may have died since; a load balancer needs that long to
/// notice with the usual checks (three, two seconds apart).
const JUST_NOW: Duration = Duration::from_secs(30);
/// How long a failure that needs a manual fix stays current.
const SETTLED: Duration = Duration::from_secs(75);

impl Model {
    pub(super) fn try_doors(&self, host: &HostEntry, now: Moment, seen: &mut MemberEvidence) {
        let name = &host.name;
        let limit = model::freshness_limit(SourceKind::Management);
        let status = self.source(SourceKind::Management, name).filter(|status| {
            // Failures that only a person can fix are retried after a minute.
            let settled = status.failure.as_ref().is_some_and(|f| f.kind.is_settled());
            let limit = if settled {
                SETTLED
            } else {
                limit + grace(status.took)
            };
            now.since(status.attempted_at) <= limit
        });
        let failure = status.and_then(|status| status.failure.as_ref());
        seen.door_fault = failure.cloned();
        seen.mute_for = status
            .and_then(|status| status.mute_since)
            .map(|since| now.since(since));
        seen.door = match (status, failure.map(|failure| failure.kind)) {
            (None, _) => Response::Unknown,
            (Some(_), None) => Response::Open,
            (Some(_), Some(kind)) => self.door_that(kind, now),
        };
        seen.silence = self.silence(name, now);
        seen.vouched = host
            .node
            .as_ref()
            .is_some_and(|node| self.is_vouched(node, name, now));
        seen.heard = self.sources.values().any(|status| {
            let at = status.answered_at;
            status.source.host == *name && at.is_some_and(|at| now.since(at) <= JUST_NOW)
        });
        if seen.silence != SilentHosts::Nobody {
            seen.silent_words = self.silent_words(name);
        }
    }

    fn door_that(&self, kind: FailureKind, now: Moment) -> Response {
        match kind {
            FailureKind::Refused => Response::Refused,
            FailureKind::Mute | FailureKind::Slow => Response::Mute,
            // If no member accepts the login, the password is wrong.
            FailureKind::Unauthorized if self.views(now).next().is_some() => Response::OtherUsers,
            FailureKind::Timeout | FailureKind::Unreachable | FailureKind::Lost => Response::Silent,
            FailureKind::Forward
            | FailureKind::NotConfigured
            | FailureKind::Secret
            | FailureKind::Probe
            | FailureKind::OutdatedProbe
            | FailureKind::Local => Response::Unknown,
            FailureKind::HeldUp
            | FailureKind::Unauthorized
            | FailureKind::Forbidden
            | FailureKind::Absent
            | FailureKind::Server
            | FailureKind::Malformed
            | FailureKind::TooLarge
            | FailureKind::HostKey
            | FailureKind::Login
            | FailureKind::Tls => Response::Speaks,
        }
    }

    /// While a peer is silent, a member waits for it and cannot answer for the whole cluster.
    fn is_vouched(&self, node: &NodeName, host: &HostName, now: Moment) -> bool {
        let all = self.sources.values();
        let of_host = all.filter(|status| status.source.host == *host);
        let own = self.source(SourceKind::Management, host);
        let silences = of_host.filter_map(|status| status.silent_since);
        // The member may have frozen just after a query began, and its peer have answered just before.
        let mute_since = own.and_then(|status| Some(status.mute_since?.later(node::ONE_SURVEY)));
        let Some(silent_since) = silences.chain(mute_since).max() else {
            return false;
        };
        self.views_on(node, now).any(|(other, report)| {
            // When the wait ends, 3.10 answers with its earlier list, but has no statistics of the peer.
            let is_met = |row: &&NodeRow| row.stats.is_some() || self.keeps_no_statistics(now);
            let runs = report.node(node).filter(is_met).and_then(|row| row.running) == Some(true);
            let is_whole = report.scope == ViewScope::Cluster;
            let begun = self
                .source(SourceKind::Management, other)
                .map(|status| status.attempted_at.earlier(status.took));
            other != host && runs && is_whole && begun.is_some_and(|begun| begun > silent_since)
        })
    }

    fn silence(&self, host: &HostName, now: Moment) -> SilentHosts {
        if self.liveness(host, now) != Liveness::Silent {
            return SilentHosts::Nobody;
        }
        let hosts = self.inventory.hosts.iter();
        let mut others = hosts.filter(|other| other.name != *host);
        if !self.awaits_retry(host)
            && others.any(|other| self.liveness(&other.name, now) == Liveness::Alive)
        {
            SilentHosts::Host
        } else {
            SilentHosts::Everything
        }
    }

    fn silent_words(&self, host: &HostName) -> Vec<String> {
        let failures: BTreeSet<String> = self
            .sources
            .values()
            .filter(|status| status.source.host == *host)
            .filter_map(|status| Some(status.failure.as_ref()?.message.to_string()))
            .into_set();
        failures.into_iter().collect()
    }
}
