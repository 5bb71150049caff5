//! F9: a disruptive change, or a fault that heals by itself, keeps returning. Each moment between two of them looks
//! healthy.

use super::{Rule, define_check};
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use jiff::Timestamp;
use rmqtop_model::changes::span;
use rmqtop_model::text::format::age;
use rmqtop_model::{ChangeKind, Model, Moment, SourceKind, Span, Subject, Switch};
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

pub(crate) const fn is_disruptive(kind: &ChangeKind) -> bool {
    matches!(
        kind,
        ChangeKind::VipMoved(..)
            | ChangeKind::VipDropped(..)
            | ChangeKind::HaproxyReloaded(_)
            | ChangeKind::Off(Switch::Member(_) | Switch::Contact(_))
    )
}

/// The last of these times that are no further apart than `LONGEST_PAUSE`.
pub(crate) fn last_run(times: &[Timestamp]) -> &[Timestamp] {
    let runs = times.chunk_by(|earlier, later| span::between(*earlier, *later) <= LONGEST_PAUSE);
    runs.last().unwrap_or_default()
}

/// `6 times in 2m 30s`.
pub(crate) fn how_often(times: usize, span: &Span) -> String {
    let lasted = span::between(span.began.unwrap_or(span.last_seen), span.last_seen);
    format!(
        "{times} times in {}",
        age(Duration::from_secs(lasted.as_secs()))
    )
}

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut series: Vec<(&ChangeKind, Vec<Timestamp>)> = Vec::new();
    let changes = model.changes.entries();
    for change in
        changes.filter(|change| is_disruptive(&change.kind) && !model.is_during_run(change.at))
    {
        match series
            .iter_mut()
            .find(|(kind, _)| kind.repeats(&change.kind))
        {
            Some((_, times)) => times.push(change.at),
            None => series.push((&change.kind, vec![change.at])),
        }
    }
    let found = series
        .iter()
        .filter_map(|(kind, times)| finding(kind, last_run(times), now));
    found.collect()
}

fn finding(kind: &ChangeKind, times: &[Timestamp], now: Moment) -> Option<Finding> {
    let span = Span::of_series(times, now.wall).filter(|_| times.len() >= OFTEN)?;
    let often = how_often(times.len(), &span);
    let draft = |severity, subject, title| Finding::new(Rule::F9, severity, subject, title);
    let finding = match kind {
        ChangeKind::VipMoved(address, _) => {
            let title = format!("the VIP {address} moved {often}");
            let mut finding = draft(Severity::Warning, Subject::Vip(*address), title);
            finding
                .impact
                .push("each move breaks the connections through it".to_owned());
            finding
                .step("read keepalived's log on both hosts, which says why it gave the address up")
        }
        ChangeKind::VipDropped(address, host) => {
            let title = format!("{host} lost the VIP {address} and took it back {often}");
            draft(Severity::Warning, Subject::Vip(*address), title).step(format!(
                "read keepalived's log on {host}, and find what removes the address"
            ))
        }
        ChangeKind::Off(Switch::Contact(node)) => {
            let title = format!("{node} lost contact with its peers {often}");
            draft(Severity::Warning, Subject::Node(node.clone()), title)
                .step("look at its network, and at its load: the brokers' logs say how each connection ended")
        }
        // Some sites reload it all day, and their clients stay.
        ChangeKind::HaproxyReloaded(host) => {
            let title = format!("HAProxy on {host} was reloaded or restarted {often}");
            draft(Severity::Info, Subject::Balancer(host.clone()), title).step(format!(
                "find what reloads it: `journalctl -u haproxy` on {host} has each time"
            ))
        }
        ChangeKind::Off(Switch::Member(node)) => {
            let title = format!("{node} went away {often}");
            draft(Severity::Warning, Subject::Node(node.clone()), title).follows(Root::member(node))
        }
        ChangeKind::On(_)
        | ChangeKind::Off(_)
        | ChangeKind::KeepalivedReloaded(_)
        | ChangeKind::Policy(..)
        | ChangeKind::Topology(..) => return None,
    };
    Some(Finding { span, ..finding })
}
