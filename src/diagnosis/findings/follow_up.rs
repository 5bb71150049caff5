//! The sources that are read more often while a finding lasts, so that its repair shows soon. A calm cluster has none.

use super::Severity;
use super::background;
use super::finding::Finding;
use crate::rules::front::greetings;
use crate::rules::{Rule, returning};
use rmqtop_model::changes::span;
use rmqtop_model::{Change, ChangeKind, Demand, Model, Moment, SourceKind, Subject};
use std::collections::BTreeSet;
use std::ops::Range;

/// So many seconds after a change, the samples show what it did to the traffic.
const SAMPLED: Range<u64> = 45..75;

pub fn sources(model: &Model, findings: &[Finding], now: Moment) -> BTreeSet<SourceKind> {
    let is_open = |finding: &&Finding| {
        (finding.severity >= Severity::Warning || finding.rule == Rule::F8)
            && finding.accepted.is_none()
            && !finding.is_quiet()
    };
    let mut kinds = BTreeSet::new();
    for finding in findings.iter().filter(is_open) {
        // The others are read often enough, or on demand.
        let is_rare = |kind: &&SourceKind| {
            kind.spec().demand == Demand::Watchers
                || matches!(kind, SourceKind::Queues | SourceKind::Alarms)
        };
        kinds.extend(finding.rule.reads().iter().filter(is_rare));
        kinds
            .extend(matches!(finding.subject, Subject::Queue { .. }).then_some(SourceKind::Queues));
        kinds.extend(unread_lists(model, finding, now));
        // The logs tell whether a series goes on, and a limit's holder changes.
        let is_logged = finding.span.interval.is_some() && finding.rule != Rule::F9;
        kinds.extend(is_logged.then_some(SourceKind::Admission));
        if finding.rule == Rule::F1 {
            kinds.extend([SourceKind::Policies, SourceKind::OperatorPolicies]);
        }
    }
    let stops = findings.iter().filter(|finding| finding.rule == Rule::F2);
    kinds.extend(stops.flat_map(|finding| unread_lists(model, finding, now)));
    kinds.extend(greetings::could_explain(model, findings).then_some(SourceKind::ServerGreetings));
    let mut changes = model.changes.entries();
    kinds.extend(
        changes
            .any(|change| awaits_samples(model, change, now))
            .then_some(SourceKind::Flow),
    );
    kinds
}

/// The lists that may show what changed before a new finding.
fn unread_lists(model: &Model, finding: &Finding, now: Moment) -> Vec<SourceKind> {
    let is_older = |kind: &SourceKind| {
        let status = model.sources.get(&(*kind, None));
        finding.span.began.is_some()
            && status.is_some_and(|status| Some(status.attempted_at.wall) < finding.first_seen)
    };
    let catalog = model.catalog.last().filter(|catalog| !catalog.is_large());
    let catalog = catalog.map(|_| SourceKind::Catalog).into_iter();
    catalog
        .chain([SourceKind::Policies, SourceKind::ConfigFiles])
        .chain(background::has_few_clients(model, now).then_some(SourceKind::Subscriptions))
        .filter(is_older)
        .collect()
}

/// Whether this change may have stopped traffic, and the samples are too old to show that.
fn awaits_samples(model: &Model, change: &Change, now: Moment) -> bool {
    let age = |at: Moment| span::between(change.at, at.wall).as_secs();
    if !SAMPLED.contains(&age(now))
        || model
            .flow
            .seen_at()
            .is_none_or(|read| age(read) >= SAMPLED.start)
    {
        return false;
    }
    if let ChangeKind::Consumers {
        vhost, queue: name, ..
    } = &change.kind
    {
        let row = model.queue_row(&Subject::queue(vhost, name));
        return row.is_some_and(|row| {
            row.figures().consumers == Some(0) && row.figures().published > Some(0.0)
        });
    }
    returning::disruption(&change.kind).is_some()
}
