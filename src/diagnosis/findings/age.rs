//! Owns the age of a finding's evidence: how long ago each kind of source behind it was asked.

use super::FindingReport;
use crate::rules::Rule;
use crate::rules::queues::replicas;
use crate::rules::symptoms::stopped;
use rmqtop_model::text::format;
use rmqtop_model::{ByHost, Demand, FailureKind, Model, Moment, Reading, SourceKind};
use serde::Serialize;
use std::fmt;
use std::time::Duration;

/// The age of the oldest answer of one kind that still counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Age {
    /// The kind of source.
    pub source: SourceKind,
    /// Milliseconds since it answered or failed.
    pub age_ms: u64,
}

impl fmt::Display for Age {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = self.source.to_string().replace('_', " ");
        let age = format::age(Duration::from_millis(self.age_ms));
        write!(f, "{source} {age} ago")
    }
}

/// The ages of these kinds, leaving out those that were not asked recently.
pub(super) fn of(model: &Model, kinds: &[SourceKind], now: Moment) -> Vec<Age> {
    let oldest = |source: &SourceKind| {
        let asked = model.sources.values().filter(|status| {
            let failure = status.failure.as_ref().map(|failure| failure.kind);
            status.source.kind == *source && failure != Some(FailureKind::NotConfigured)
        });
        let counted = asked.filter(|status| {
            model.is_answering(status, now)
                || now.since(status.attempted_at) <= model.spec_of(*source).fresh
        });
        let age = counted.map(|status| now.since(status.attempted_at)).max()?;
        Some(Age {
            source: *source,
            age_ms: u64::try_from(age.as_millis()).ok()?,
        })
    };
    kinds.iter().filter_map(oldest).collect()
}

/// When any of these kinds last answered or failed.
pub(super) fn newest(model: &Model, kinds: &[SourceKind]) -> Option<Moment> {
    fn of_hosts<T>(readings: &ByHost<T>) -> Option<Moment> {
        readings.values().filter_map(Reading::seen_at).max()
    }
    let polled = model
        .sources
        .values()
        .filter(|status| kinds.contains(&status.source.kind));
    // The model keeps no status of the sources that only findings need.
    let rare = [
        // It takes many requests, and the totals come first.
        (SourceKind::Flow, model.flow.asked_at()),
        (SourceKind::Links, model.links.seen_at()),
        (SourceKind::Admission, of_hosts(&model.admissions)),
        (SourceKind::Listeners, of_hosts(&model.ports)),
        (SourceKind::Logins, of_hosts(&model.logins)),
        (SourceKind::VirtualHosts, of_hosts(&model.vhosts_down)),
    ];
    let rare = rare
        .into_iter()
        .filter_map(|(kind, at)| at.filter(|_| kinds.contains(&kind)));
    polled.map(|status| status.attempted_at).chain(rare).max()
}

/// Whether a finding that has gone may only be out of sight. `lost` are the sources that have stopped answering.
pub(crate) fn is_out_of_sight(
    finding: &FindingReport,
    lost: &[SourceKind],
    model: &Model,
    now: Moment,
) -> bool {
    let rule = finding.rule;
    let mut ages = finding.evidence_ages.iter();
    ages.any(|age| lost.contains(&age.source))
        || rule
            .sole_source()
            .is_some_and(|kind| kind.spec().demand == Demand::Watchers && lost.contains(&kind))
        || replicas::is_suspended(rule, model, now)
        || (rule == Rule::F2 && !stopped::is_flowing(model, &finding.subject, now))
}
