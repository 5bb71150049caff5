//! Gives a finding the changes that came close to its onset: those of its own subject, and those on the clients' path.
//! They are facts, and claim no cause.

use crate::causes::linker::Thing;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::{Rule, Trait, returning};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_model::IncidentKind;
use rmqtop_model::changes::span;
use rmqtop_model::text::format::short_age;
use rmqtop_model::{Change, ChangeKind, Model, Moment, ObjectKind, Ordered, Resource, Subject};
use std::cmp::Reverse;
use std::fmt;
use std::mem::discriminant;
use std::time::Duration;

pub(crate) const LISTED: usize = 3;
/// Samples and retries may date a finding this much too early.
const SLACK: Duration = Duration::from_secs(15);
/// Clients feel a change of their path within this time.
pub(crate) const ON_PATH: Duration = Duration::from_secs(60);
/// A setting may take effect only with the next message, or the next login.
const OF_SETTINGS: Duration = Duration::from_secs(300);

/// A change near the onset of a finding.
#[derive(Debug, Clone, PartialEq)]
pub struct NearChange {
    pub kind: ChangeKind,
    /// Its distance from the onset, or the time within which it happened.
    when: String,
}

impl fmt::Display for NearChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.when, self.kind)
    }
}

/// How close a change is to a finding, the farthest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Closeness {
    Path,
    Vhost,
    Subject,
}

pub(crate) fn add(model: &Model, findings: &mut [Finding], now: Moment) {
    for finding in findings {
        let is_own_fault =
            finding.consequence_of.is_none() && !finding.is_by_run && !finding.expected;
        if is_own_fault && (finding.severity > Severity::Info || finding.rule.has(Trait::Symptom)) {
            finding.changed = near_changes(model, finding, now);
        }
    }
}

/// The binding of its queue that was removed at its onset, and has not been added again.
pub(crate) fn lost_binding(model: &Model, finding: &Finding, now: Moment) -> Option<String> {
    let subjects = subjects(finding);
    let mut own = model.changes_of(&subjects);
    let last =
        own.find(|change| matches!(change.kind.object_change(), Some((ObjectKind::Binding, _))))?;
    let ChangeKind::Object { name, to: None, .. } = &last.kind else {
        return None;
    };
    is_near(last, onset(finding, now), ON_PATH).then(|| name.clone())
}

/// When it began; a fault that returns at long intervals begins anew each time.
fn onset(finding: &Finding, now: Moment) -> Timestamp {
    if finding.span.interval > Some(SLACK) {
        return finding.span.last_seen;
    }
    finding
        .span
        .began
        .or(finding.first_seen)
        .unwrap_or(now.wall)
}

pub(crate) fn is_near(change: &Change, onset: Timestamp, reach: Duration) -> bool {
    span::between(onset, change.earliest()) <= SLACK
        && span::between(change.latest(), onset) <= reach
}

/// The things that it is about, or that its evidence names.
fn subjects(finding: &Finding) -> Vec<Subject> {
    let mut subjects: Vec<Subject> = finding.things().cloned().collect();
    for thing in &finding.touches {
        if let Thing::Queue(vhost, name) = thing {
            subjects.push(Subject::queue(vhost, name));
        } else if let Thing::User(name) = thing {
            subjects.push(Subject::Resource {
                kind: Resource::Users,
                name: name.clone(),
            });
        }
    }
    subjects
}

/// Whether it reports what happens to clients, so that their path matters.
fn is_of_clients(finding: &Finding) -> bool {
    finding.rule.has(Trait::Symptom)
        || finding.span.interval.is_some()
        || matches!(
            finding.subject,
            Subject::Queue { .. } | Subject::Clients | Subject::Vip(_)
        )
}

/// Whether it can cut clients off, or send them astray.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others leave the path as it is"
)]
fn disturbs_path(kind: &ChangeKind) -> bool {
    match kind {
        ChangeKind::File { .. }
        | ChangeKind::Program { to: false, .. }
        | ChangeKind::Maintenance { to: true, .. }
        | ChangeKind::Limit {
            subject: Subject::Proxy { .. },
            ..
        } => true,
        ChangeKind::Logged(logged) => logged.disturbs_path,
        ChangeKind::Server { from, to, .. } => {
            to.is_set_aside()
                && !from
                    .as_ref()
                    .is_some_and(rmqtop_model::ServerStatus::is_set_aside)
        }
        _ => returning::disruption(kind).is_some(),
    }
}

/// Whether somebody has set something, as opposed to a state that follows from others.
const fn is_setting(kind: &ChangeKind) -> bool {
    matches!(
        kind,
        ChangeKind::File { .. }
            | ChangeKind::Policy { .. }
            | ChangeKind::QueuePolicy { .. }
            | ChangeKind::Limit { .. }
            | ChangeKind::Object { .. }
    )
}

/// Whether the change would only repeat the finding, or is a mere effect of faults.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "no finding repeats the others"
)]
fn says_nothing_new(finding: &Finding, kind: &ChangeKind) -> bool {
    match kind {
        ChangeKind::Vip { .. }
        | ChangeKind::Leaders { .. }
        | ChangeKind::VipMoved {
            is_handover: false, ..
        } => true,
        ChangeKind::Logged(logged) => {
            logged.is_consequence
                || matches!(
                    logged.kind,
                    IncidentKind::VipSplit | IncidentKind::VipVacant
                )
                || (logged.kind.is_of_server() && matches!(finding.subject, Subject::Server { .. }))
        }
        _ if finding.rule == Rule::F9 => returning::disruption(kind).is_some(),
        ChangeKind::Node { .. } | ChangeKind::Maintenance { .. } => {
            finding.rule.has(Trait::Member) || !disturbs_path(kind)
        }
        ChangeKind::Server { .. } => matches!(finding.subject, Subject::Server { .. }),
        ChangeKind::Program { .. } => finding.rule == Rule::H1,
        ChangeKind::Consumers { .. } => finding.lacks_input(),
        _ => false,
    }
}

fn closeness(
    model: &Model,
    finding: &Finding,
    subjects: &[Subject],
    kind: &ChangeKind,
) -> Option<Closeness> {
    if subjects.iter().any(|subject| kind.concerns(subject, model)) {
        return Some(Closeness::Subject);
    }
    // A virtual host counts only if no single queue or user is known.
    let is_narrow = |subject: &Subject| {
        matches!(
            subject,
            Subject::Queue { .. }
                | Subject::Resource {
                    kind: Resource::Users,
                    ..
                }
        )
    };
    let is_in_vhost = kind
        .vhost()
        .is_some_and(|vhost| finding.touches.contains(&Thing::Vhost(vhost.clone())));
    if is_in_vhost && !subjects.iter().any(is_narrow) {
        return Some(Closeness::Vhost);
    }
    // No list says who published to a queue.
    let may_have_fed_it =
        finding.lacks_input() && matches!(kind, ChangeKind::Application { to: 0, .. });
    (may_have_fed_it || (is_of_clients(finding) && disturbs_path(kind))).then_some(Closeness::Path)
}

fn near_changes(model: &Model, finding: &Finding, now: Moment) -> Vec<NearChange> {
    let subjects = subjects(finding);
    // What was set after the first turn of a returning fault may well be its repair.
    let onset_for = |change: &Change| match finding.span.began {
        Some(began) if is_setting(&change.kind) => began,
        _ => onset(finding, now),
    };
    let mut near = Vec::new();
    for change in model.changes.with_earlier() {
        // What was there at the first look may be days old.
        let is_dated = finding.span.began.is_some() || change.at >= model.changes.since();
        let onset = onset_for(change);
        let was_going_on = change.is_open() && span::between(model.changes.since(), onset) <= SLACK;
        let is_close = is_dated && is_near(change, onset, OF_SETTINGS);
        if !(is_close || was_going_on) || says_nothing_new(finding, &change.kind) {
            continue;
        }
        let Some(closeness) = closeness(model, finding, &subjects, &change.kind) else {
            continue;
        };
        // A sample dates a stop to the second, but a first sighting may come minutes after the onset.
        let may_be_slow = closeness > Closeness::Path
            && (is_setting(&change.kind) || finding.span.began.is_none());
        if (is_close && (may_be_slow || is_near(change, onset, ON_PATH)))
            || (was_going_on && closeness == Closeness::Subject)
        {
            near.push((closeness, change));
        }
    }
    near.order_by_key(|(closeness, change)| {
        Reverse((*closeness, is_setting(&change.kind), change.earliest()))
    });
    // Of a change that keeps returning, the last turn is enough.
    let mut listed: Vec<&Change> = Vec::new();
    for (_, change) in near {
        let repeats = |other: &&Change| {
            !is_setting(&change.kind)
                && change.kind.logged().is_none()
                && discriminant(&other.kind) == discriminant(&change.kind)
                && other.kind.subject(model) == change.kind.subject(model)
        };
        if listed.len() < LISTED && !listed.iter().any(repeats) {
            listed.push(change);
        }
    }
    let describe = |change: &Change| NearChange {
        kind: change.kind.clone(),
        when: when(
            model,
            finding,
            change.earliest(),
            change.at,
            onset_for(change),
        ),
    };
    listed.into_iter().map(describe).collect()
}

/// Without a known onset, or for a change that a rare reading has shown, no distance would be true.
fn when(
    model: &Model,
    finding: &Finding,
    earliest: Timestamp,
    latest: Timestamp,
    onset: Timestamp,
) -> String {
    let zone = model.zone.clone().unwrap_or(TimeZone::UTC);
    let clock = |at: Timestamp| zone.to_datetime(at).strftime("%T").to_string();
    if span::between(earliest, latest) > SLACK {
        return format!("between {} and {}", clock(earliest), clock(latest));
    }
    if finding.span.began.is_none() {
        return format!("at {}", clock(latest));
    }
    match span::between(latest, onset) {
        before if before.as_secs() == 0 => "at its onset".to_owned(),
        before => format!("{} before", short_age(before)),
    }
}
