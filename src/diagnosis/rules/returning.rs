//! F9: a disruptive change, or a fault that heals by itself, keeps returning. Each moment between two of them looks
//! healthy.

use super::{Rule, define_check};
use crate::facts::SymptomFact;
use crate::facts::symptoms::words::Recurrence;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use jiff::Timestamp;
use rmqtop_model::Front;
use rmqtop_model::HostName;
use rmqtop_model::NodeName;
use rmqtop_model::changes::span;
use rmqtop_model::{ChangeKind, Model, Moment, SourceKind, Span, Subject};
use std::net::IpAddr;
use std::time::Duration;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management, SourceKind::Haproxy, SourceKind::Vip],
    F9 [Symptom, General] {
        title: "a disruption keeps returning",
        impact: "Clients may be cut off each time",
        more: "It counts from the third time on, and turns quiet after two of its intervals.",
        needs: "The console or `watch`, or repeated runs of `check`.",
        next: "Find what does it: the Timeline has each time, and `history` the logs.",
        origin: "A rule of rmqtop: a moment alone proves no health.",
    }
};

/// A change and its reversal are everyday work.
pub(crate) const OFTEN: usize = 3;
/// Occurrences that are further apart do not belong together.
pub(super) const LONGEST_PAUSE: Duration = Duration::from_secs(300);

/// A change that cuts clients off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Disruption<'a> {
    VipMoved(IpAddr),
    VipDropped(IpAddr, &'a HostName),
    HaproxyReloaded(&'a HostName),
    MemberLeft(&'a NodeName),
    ContactLost(&'a NodeName),
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the others cut nobody off")]
pub(crate) fn disruption(kind: &ChangeKind) -> Option<Disruption<'_>> {
    Some(match kind {
        ChangeKind::VipMoved {
            address,
            is_handover: true,
            ..
        } => Disruption::VipMoved(*address),
        ChangeKind::VipRegained { address, host } => Disruption::VipDropped(*address, host),
        ChangeKind::Reloaded {
            host,
            program: Front::Haproxy,
        } => Disruption::HaproxyReloaded(host),
        ChangeKind::Node { node, .. } if kind.is_departure() => Disruption::MemberLeft(node),
        ChangeKind::NodeStarted {
            node,
            is_restart: true,
        } => Disruption::MemberLeft(node),
        ChangeKind::Contact { node, to: false } => Disruption::ContactLost(node),
        _ => return None,
    })
}

/// The last of these times that are no further apart than `LONGEST_PAUSE`.
pub(crate) fn last_run(times: &[Timestamp]) -> &[Timestamp] {
    let runs = times.chunk_by(|earlier, later| span::between(*earlier, *later) <= LONGEST_PAUSE);
    runs.last().unwrap_or_default()
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut series: Vec<(Disruption<'_>, Vec<Timestamp>)> = Vec::new();
    for change in model.changes.entries() {
        let Some(kind) = disruption(&change.kind).filter(|_| !model.is_during_run(change.at))
        else {
            continue;
        };
        match series.iter_mut().find(|(known, _)| *known == kind) {
            Some((_, times)) => times.push(change.at),
            None => series.push((kind, vec![change.at])),
        }
    }
    series
        .iter()
        .filter_map(|(kind, times)| finding(*kind, last_run(times), now))
        .collect()
}

fn finding(kind: Disruption<'_>, times: &[Timestamp], now: Moment) -> Option<Finding> {
    let span = Span::of_series(times, now.wall).filter(|_| times.len() >= OFTEN)?;
    let often = Recurrence::new(times.len(), &span);
    let draft = |severity, subject, title| Finding::new(Rule::F9, severity, subject, title);
    let finding = match kind {
        Disruption::VipMoved(address) => {
            let title = SymptomFact::VipMoves { address, often };
            let mut finding = draft(Severity::Warning, Subject::Vip(address), title);
            finding
                .impact
                .push("each move breaks the connections through it".to_owned());
            finding
                .step("read keepalived's log on both hosts, which says why it gave the address up")
        }
        Disruption::VipDropped(address, host) => {
            let title = SymptomFact::VipDrops {
                address,
                host: host.clone(),
                often,
            };
            draft(Severity::Warning, Subject::Vip(address), title).step(format!(
                "read keepalived's log on {host}, and find what removes the address"
            ))
        }
        Disruption::ContactLost(node) => {
            let title = SymptomFact::ContactLosses {
                node: node.clone(),
                often,
            };
            draft(Severity::Warning, Subject::Node(node.clone()), title).step(
                "look at its network, and at its load: the brokers' logs say how each connection \
                 ended",
            )
        }
        // Some sites reload it all day, and their clients stay.
        Disruption::HaproxyReloaded(host) => {
            let title = SymptomFact::HaproxyReloads {
                host: host.clone(),
                often,
            };
            draft(Severity::Info, Subject::Balancer(host.clone()), title).step(format!(
                "find what reloads it: `journalctl -u haproxy` on {host} has each time"
            ))
        }
        Disruption::MemberLeft(node) => {
            let title = SymptomFact::Departures {
                node: node.clone(),
                often,
            };
            draft(Severity::Warning, Subject::Node(node.clone()), title).follows(Root::member(node))
        }
    };
    Some(Finding { span, ..finding })
}
