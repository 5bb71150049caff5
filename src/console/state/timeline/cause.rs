//! Owns the causes in the timeline. A change is seen before its cause, so a recent entry gets a better
//! one as the other sources answer.

use super::{Changes, Event, RunNote, TimelineEntry, VipMove};
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::{Finding, Rule, Trait, VipDeparture};
use rmqtop_model::Change;
use rmqtop_model::ChangeKind;
use rmqtop_model::{Model, Moment, NodeState, ServerStatus, Subject};
use rmqtop_runbooks::RunOutcome;
use std::collections::BTreeSet;
use std::time::Duration;

/// Two polls of keepalived. Anything seen later does not count as the cause of a change.
const EXPLAINED_WITHIN: Duration = Duration::from_secs(11);

/// A change wakes the other sources of its host, and they answer within this time. What differs later is
/// news, and no better cause.
const CORRECTED_WITHIN: Duration = Duration::from_secs(3);

impl<'a> VipMove<'a> {
    /// `None` if no host gave the address up.
    fn departure(self) -> Option<VipDeparture<'a>> {
        let from = self.from.iter().find(|host| !self.to.contains(host))?;
        Some(VipDeparture {
            address: self.address,
            from,
        })
    }
}

impl Changes {
    /// Names the run beside a change that raises no finding. Lists are read after the fact, so the run
    /// may have ended since the last one.
    pub(super) fn beside_run(
        &self,
        change: &Change,
        run: Option<&RunNote>,
        now: Moment,
    ) -> Option<String> {
        let since = change.unseen_for.max(EXPLAINED_WITHIN);
        let change = &change.kind;
        if !matches!(
            change,
            ChangeKind::Leaders { .. }
                | ChangeKind::Policy { .. }
                | ChangeKind::QueuePolicy { .. }
                | ChangeKind::Connections { .. }
                | ChangeKind::File { .. }
                | ChangeKind::Reloaded { .. }
                | ChangeKind::Limit { .. }
        ) {
            return None;
        }
        let mut recent = self
            .entries()
            .take_while(|entry| now.since(entry.at) < since);
        let ended = recent.find_map(|entry| {
            let run = entry.run.as_ref().filter(|run| run.may_cause(change))?;
            let is_done = matches!(
                entry.what,
                Event::Run {
                    outcome: Some(RunOutcome::Done | RunOutcome::Partial(_)),
                    ..
                }
            );
            is_done.then(|| format!("after the run {}", run.words))
        });
        run.filter(|run| run.may_cause(change))
            .map(during)
            .or(ended)
    }

    /// Fills in the cause of the latest VIP move. A move shows up at once, but its cause only shows up
    /// with the next poll of the hosts.
    pub(super) fn explain_move(&mut self, model: &Model, run: Option<&RunNote>, now: Moment) {
        let recent = self.entries.iter_mut().rev();
        let recent = recent.take_while(|entry| now.since(entry.at) < EXPLAINED_WITHIN);
        // A slow handover is two moves, with no holder or two in between.
        for entry in recent {
            let Some(departure) = entry.vip_move().and_then(VipMove::departure) else {
                continue;
            };
            if self.explained != Some(entry.number) {
                let cause = departure.cause(model, now);
                // What made a check fail may show only with a later poll.
                if cause.is_some() && departure.failed_check(model, now).is_none() {
                    self.explained = Some(entry.number);
                }
                let cause = cause.map(|fact| fact.to_string());
                entry.cause = cause.or(entry.cause.take()).or_else(|| run.map(during));
            }
            return;
        }
    }

    /// Replaces the first cause of a recent fault: an API refuses connections a moment
    /// before its host shows whether the app has stopped or the process was killed.
    pub(super) fn explain_faults(&mut self, findings: &[Finding], now: Moment) {
        let is_recent = |entry: &&mut Box<TimelineEntry>| now.since(entry.at) < EXPLAINED_WITHIN;
        let mut has_state = BTreeSet::new();
        for entry in self.entries.iter_mut().rev().take_while(is_recent) {
            let about = &entry.about;
            let all = findings.iter().filter(|finding| !finding.expected);
            // What a run caused stops being expected when the run ends, but it has no other cause.
            if let Event::Finding(change) = &entry.what
                && let FindingChange::Opened { finding } = &**change
                && !finding.expected
            {
                let same = all
                    .clone()
                    .find(|other| other.rule == finding.rule && other.subject == *about);
                entry.cause = same
                    .and_then(|same| behind(same, findings))
                    .or(entry.cause.take());
            }
            let Event::Cluster(change) = &entry.what else {
                continue;
            };
            let cause = if matches!(**change, ChangeKind::Leaders { .. }) {
                of_leaders(change, findings)
            } else if matches!(**change, ChangeKind::Source { error: Some(_), .. }) {
                let silences = all.filter(|it| it.rule == Rule::S1 && it.subject == *about);
                silences
                    .filter_map(|it| root(it, findings))
                    .map(|finding| finding.title.to_string())
                    .next()
            } else if matches!(
                **change,
                ChangeKind::Node { .. } | ChangeKind::Server { .. }
            ) {
                // The findings explain only the latest state.
                let is_latest = has_state.insert(about.clone()) && !has_recovered(change);
                let is_open = entry.cause.is_none() || now.since(entry.at) < CORRECTED_WITHIN;
                let same = findings.iter().find(|it| describes(it, about, change));
                same.filter(|it| is_latest && is_open && !it.expected)
                    .and_then(|it| behind(it, findings))
            } else {
                None
            };
            entry.cause = cause.or(entry.cause.take());
        }
    }
}

/// The cause of a new state: the run behind it, or else the root or cause of its subject's finding.
pub(super) fn of_state(
    subject: &Subject,
    change: &ChangeKind,
    findings: &[Finding],
    run: Option<&RunNote>,
) -> Option<String> {
    let finding = findings
        .iter()
        .find(|finding| describes(finding, subject, change))?;
    if finding.expected {
        return run.map(by);
    }
    if has_recovered(change) {
        return None;
    }
    behind(finding, findings)
}

pub(super) fn of_finding(
    change: &FindingChange,
    findings: &[Finding],
    run: Option<&RunNote>,
) -> Option<String> {
    let own = change.finding();
    if own.expected {
        return run.map(by);
    }
    behind(
        findings
            .iter()
            .find(|finding| finding.rule == own.rule && finding.subject == own.subject)?,
        findings,
    )
}

fn by(run: &RunNote) -> String {
    format!("by the run {}", run.words)
}

/// Leaders leave a member that is away or drained; nothing on their new member explains it.
pub(super) fn of_leaders(change: &ChangeKind, findings: &[Finding]) -> Option<String> {
    let ChangeKind::Leaders { from: member, .. } = change else {
        return None;
    };
    let member = Subject::Node(member.clone());
    let mut all = findings
        .iter()
        .filter(|it| it.subject == member && !it.expected);
    let away = all.find(|it| matches!(it.rule, Rule::N1 | Rule::N2));
    away.map(|finding| finding.title.to_string())
}

/// Whether the finding reports the state after this change. One about a member's disk does not say why it stopped.
fn describes(finding: &Finding, subject: &Subject, change: &ChangeKind) -> bool {
    finding.subject.is_about(subject)
        && (!matches!(change, ChangeKind::Node { .. })
            || finding.rule.has(Trait::Member)
            || finding.expected)
}

fn during(run: &RunNote) -> String {
    format!("during the run {}", run.words)
}

/// Whether something is well again; what is still wrong does not explain that.
fn has_recovered(change: &ChangeKind) -> bool {
    matches!(
        change,
        ChangeKind::Source { error: None, .. }
            | ChangeKind::Node {
                to: NodeState::Running,
                ..
            }
            | ChangeKind::Server {
                to: ServerStatus::Up(None),
                ..
            }
    )
}

/// The title of the root of `finding`, or else its first cause.
fn behind(finding: &Finding, all: &[Finding]) -> Option<String> {
    let mut causes = finding.causes.iter();
    let proved = causes.find(|cause| cause.fact().is_some());
    let root = root(finding, all).map(|root| root.title.to_string());
    root.or_else(|| proved.map(ToString::to_string))
}

/// The finding from which `finding` follows.
fn root<'a>(finding: &Finding, all: &'a [Finding]) -> Option<&'a Finding> {
    let root = finding.consequence_of.as_ref()?;
    all.iter()
        .find(|it| it.rule == root.rule && it.subject == root.subject)
}
