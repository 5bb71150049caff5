//! Gives a finding the changes that came just before it, to its subject or on the clients' path. They are facts, and
//! claim no cause.

use super::cause::NextStep;
use super::footprints;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::{Rule, Trait, returning};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_history::chronicle::host_of;
use rmqtop_history::{Chronicle, IncidentKind};
use rmqtop_model::changes::{change_log, span};
use rmqtop_model::text::format::age;
use rmqtop_model::{
    Change, ChangeKind, Closeness, Model, Moment, ObjectKind, Ordered, PolicyKind, Span, Subject,
    Switch, Thing, Verb,
};
use rmqtop_runbooks::advice;
use std::cmp::Reverse;
use std::fmt;
use std::time::Duration;

const LISTED: usize = 3;
/// Samples and retries may date a finding this much too early.
const SLACK: Duration = Duration::from_secs(15);

/// Clients feel a change of their path within this time.
const ON_PATH: Duration = Duration::from_secs(60);

/// A change before a finding.
#[derive(Debug, Clone)]
pub struct EarlierChange {
    /// `None` for an entry of the logs that were read at the start.
    pub kind: Option<ChangeKind>,
    time: String,
    words: String,
}

impl fmt::Display for EarlierChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.time, self.words)
    }
}

/// How long before a finding a change is still worth naming.
const fn reach(kind: &ChangeKind, closeness: Closeness) -> Duration {
    match closeness {
        // Such a change may take effect only with the next message, or the next login.
        Closeness::Subject if matches!(kind, ChangeKind::Policy(..) | ChangeKind::Topology(..)) => {
            Duration::from_secs(600)
        }
        Closeness::Subject | Closeness::Vhost => Duration::from_secs(180),
        Closeness::Path => ON_PATH,
    }
}

pub(crate) fn add(
    model: &Model,
    chronicle: Option<&Chronicle>,
    findings: &mut [Finding],
    now: Moment,
) {
    let is_wanted = |finding: &&mut Finding| {
        finding.consequence_of.is_none()
            && !finding.is_by_run
            && !finding.expected
            && (finding.severity > Severity::Info || finding.rule.has(Trait::Symptom))
    };
    for finding in findings.iter_mut().filter(is_wanted) {
        let mut changes = observed(model, finding, now);
        if let Some(chronicle) = chronicle {
            changes.extend(logged(model, chronicle, finding, now));
        }
        changes.truncate(LISTED);
        finding.just_before = changes;
        suggest_undo(finding);
    }
}

/// If somebody has just changed the settings of its subject, the first thing to try is to change them back.
fn suggest_undo(finding: &mut Finding) {
    let things = things(finding);
    let is_setting = |kind: &ChangeKind| {
        let is_made = matches!(kind, ChangeKind::Policy(..))
            || matches!(
                kind,
                ChangeKind::Topology(
                    ObjectKind::Binding | ObjectKind::User | ObjectKind::Permission,
                    Verb::Removed | Verb::Changed,
                    ..
                )
            );
        is_made && kind.closeness(&things) == Some(Closeness::Subject)
    };
    let first = finding
        .just_before
        .first()
        .and_then(|change| change.kind.as_ref());
    if finding.is_quiet() || finding.runbook.is_some() || !first.is_some_and(is_setting) {
        return;
    }
    let mut steps = finding
        .causes
        .iter_mut()
        .filter_map(|cause| cause.step.as_mut());
    if let Some(step @ NextStep::Manual(_)) = steps.next() {
        *step = advice!(
            "if the change before it was a mistake, undo it; otherwise: {}",
            step.clone()
        )
        .into();
    }
}

/// Whether a binding of its queue was removed just before it, and has not been added again.
pub(crate) fn has_lost_binding(model: &Model, finding: &Finding, now: Moment) -> bool {
    let (things, onset) = (things(finding), onset(finding, now));
    let last = model.changes.entries().rfind(|change| {
        matches!(change.kind, ChangeKind::Topology(ObjectKind::Binding, ..))
            && change.kind.closeness(&things) == Some(Closeness::Subject)
    });
    last.is_some_and(|change| {
        matches!(change.kind, ChangeKind::Topology(_, Verb::Removed, ..))
            && span::between(onset, change.earliest()) <= SLACK
            && span::between(change.at, onset) <= ON_PATH
    })
}

/// When it began; a fault that returns at long intervals begins anew each time.
fn onset(finding: &Finding, now: Moment) -> Timestamp {
    let Span {
        began,
        last_seen,
        interval,
        ..
    } = finding.span;
    if interval > Some(SLACK) {
        last_seen
    } else {
        began.or(finding.first_seen).unwrap_or(now.wall)
    }
}

fn things(finding: &Finding) -> Vec<Thing> {
    let mut things = footprints::things(finding);
    let is_of_clients = finding.rule.has(Trait::Symptom)
        || finding.span.interval.is_some()
        || matches!(
            finding.subject,
            Subject::Queue { .. } | Subject::Clients | Subject::Vip(_)
        );
    things.extend(is_of_clients.then_some(Thing::Path));
    things
}

/// Whether the finding itself reports the state after this change.
fn is_reported(finding: &Finding, change: &Change, closeness: Closeness) -> bool {
    closeness == Closeness::Subject
        && match &change.kind {
            ChangeKind::Off(Switch::Member(_)) | ChangeKind::On(Switch::Maintenance(_)) => {
                finding.rule.has(Trait::Member)
            }
            ChangeKind::Off(Switch::Program(..)) => finding.rule == Rule::H1,
            kind @ (ChangeKind::On(_)
            | ChangeKind::Off(_)
            | ChangeKind::HaproxyReloaded(_)
            | ChangeKind::VipDropped(..)
            | ChangeKind::VipMoved(..)) => {
                finding.rule == Rule::F9 && returning::is_disruptive(kind)
            }
            ChangeKind::KeepalivedReloaded(_)
            | ChangeKind::Policy(..)
            | ChangeKind::Topology(..) => false,
        }
}

fn observed(model: &Model, finding: &Finding, now: Moment) -> Vec<EarlierChange> {
    let (things, onset) = (things(finding), onset(finding, now));
    // What was there at the first look may be days old.
    let is_dated =
        |change: &Change| finding.span.began.is_some() || change.at >= model.changes.since();
    let near = model.changes.entries().filter_map(|change| {
        let closeness = change.kind.closeness(&things)?;
        let is_before = span::between(onset, change.earliest()) <= SLACK
            && span::between(change.at, onset) <= reach(&change.kind, closeness);
        (is_before && is_dated(change) && !is_reported(finding, change, closeness))
            .then_some((closeness, change))
    });
    let mut near: Vec<_> = near.collect();
    near.order_by_key(|(closeness, change)| Reverse((*closeness, change.earliest())));
    let mut found: Vec<EarlierChange> = Vec::new();
    for (_, change) in near {
        let is_known = |known: &EarlierChange| {
            known
                .kind
                .as_ref()
                .is_some_and(|kind| kind.repeats(&change.kind))
        };
        if !found.iter().any(is_known) && found.len() < LISTED {
            found.push(describe(model, finding, change));
        }
    }
    found
}

fn clock(model: &Model, at: Timestamp) -> String {
    let zone = model.zone.clone().unwrap_or(TimeZone::UTC);
    at.to_zoned_datetime(zone).strftime("%T").to_string()
}

fn describe(model: &Model, finding: &Finding, change: &Change) -> EarlierChange {
    let time = if change.unseen_for > SLACK {
        format!("by {}", clock(model, change.at))
    } else {
        clock(model, change.at)
    };
    let is_earlier_turn = |other: &&Change| {
        other.kind.repeats(&change.kind)
            && other.at < change.at
            && finding
                .span
                .began
                .is_some_and(|began| span::between(other.at, began) <= ON_PATH)
    };
    let again = match model.changes.entries().filter(is_earlier_turn).count() {
        0 | 1 => String::new(),
        times => format!(", and {times} times before"),
    };
    EarlierChange {
        kind: Some(change.kind.clone()),
        time,
        words: format!(
            "{}{again}{}",
            change.kind.describe(),
            expiry(model, change).unwrap_or_default()
        ),
    }
}

/// The policy that lets the broker delete this queue.
fn expiry(model: &Model, change: &Change) -> Option<String> {
    let ChangeKind::Topology(ObjectKind::Queue, Verb::Removed, _, item) = &change.kind else {
        return None;
    };
    let Some(Subject::Queue { vhost, name }) = &item.about else {
        return None;
    };
    [
        (&model.policies, PolicyKind::Regular),
        (&model.operator_policies, PolicyKind::Operator),
    ]
    .into_iter()
    .find_map(|(policies, kind)| {
        let matching = policies
            .last()?
            .iter()
            .filter(|policy| change_log::matches(policy, vhost, name));
        let policy = matching.max_by_key(|policy| policy.priority)?;
        let definition: serde_json::Value = serde_json::from_str(policy.definition.raw()).ok()?;
        let unused = Duration::from_millis(definition.get("expires")?.as_u64()?);
        Some(format!(
            "; the {kind} {} expires it after {} without use",
            policy.name,
            age(unused)
        ))
    })
}

/// What the logs say about the time before the first look: the incident that was open on its host, and for a
/// dated finding those on the clients' path.
fn logged(
    model: &Model,
    chronicle: &Chronicle,
    finding: &Finding,
    now: Moment,
) -> Vec<EarlierChange> {
    let onset = onset(finding, now);
    let host = if let Subject::Node(node) = &finding.subject {
        Some(host_of(&model.inventory, node.as_str()))
    } else if let Subject::Host(host) | Subject::Balancer(host) = &finding.subject {
        Some(host.as_str().into())
    } else {
        None
    };
    let is_on_path = finding.span.began.is_some() && things(finding).contains(&Thing::Path);
    let own_names: Vec<_> = things(finding)
        .into_iter()
        .filter_map(|thing| {
            let Thing::User(name) = thing else {
                return None;
            };
            Some(name)
        })
        .collect();
    let was_there = span::between(chronicle.window.until, onset) <= SLACK;
    let near = chronicle.incidents.iter().rev().filter(|incident| {
        let is_open =
            was_there && incident.end.is_none() && host.is_some() && incident.host == host;
        let is_before = incident.start < model.changes.since()
            && span::between(onset, incident.start) <= SLACK
            && span::between(incident.end.unwrap_or(incident.start), onset) <= ON_PATH;
        // A user, a permission or a policy is not on everybody's path.
        let is_near = if incident.kind == IncidentKind::Change {
            incident.names.iter().any(|name| own_names.contains(name))
        } else {
            is_on_path
        };
        is_open || (is_near && is_before && incident.kind.is_change())
    });
    let changes = near.map(|incident| EarlierChange {
        kind: None,
        time: clock(model, incident.start),
        words: match &incident.cause {
            Some(cause) => format!("{}: {cause}", incident.title),
            None => incident.title.clone(),
        },
    });
    changes.collect()
}
