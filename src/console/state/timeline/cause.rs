//! Keeps the causes of the Timeline up to date; diagnosis finds them. A change is seen before its cause, so a
//! recent entry gets a better one as the other sources answer.

use super::{Changes, Event, RunNote, TimelineEntry, VipMove};
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::{Finding, VipDeparture, of_change};
use rmqtop_model::Change;
use rmqtop_model::ChangeKind;
use rmqtop_model::{Model, Moment};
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
    pub(super) fn explain_faults(&mut self, model: &Model, findings: &[Finding], now: Moment) {
        let is_recent = |entry: &&mut Box<TimelineEntry>| now.since(entry.at) < EXPLAINED_WITHIN;
        let mut has_state = BTreeSet::new();
        for entry in self.entries.iter_mut().rev().take_while(is_recent) {
            let cause = match &entry.what {
                // What a run caused stops being expected when the run ends, but it has no other cause.
                Event::Finding(change) if matches!(**change, FindingChange::Opened { .. }) => {
                    of_finding(change, findings, None)
                }
                Event::Cluster(change) => {
                    let is_state = matches!(
                        **change,
                        ChangeKind::Node { .. } | ChangeKind::Server { .. }
                    );
                    // The findings explain only the latest state.
                    let is_outdated = is_state && !has_state.insert(entry.about.clone());
                    let is_settled = is_state
                        && entry.cause.is_some()
                        && now.since(entry.at) >= CORRECTED_WITHIN;
                    if is_outdated || is_settled || matches!(**change, ChangeKind::Vip { .. }) {
                        continue;
                    }
                    of_change::cause(model, change, findings, now).map(|cause| cause.to_string())
                }
                Event::Finding(_) | Event::Run { .. } | Event::Group(_) | Event::Incident(_) => {
                    None
                }
            };
            entry.cause = cause.or(entry.cause.take());
        }
    }
}

/// The run that is expected to cause this new state.
pub(super) fn expected_of(
    model: &Model,
    change: &ChangeKind,
    findings: &[Finding],
    run: Option<&RunNote>,
) -> Option<String> {
    let finding = of_change::reported_by(model, change, findings)?;
    if finding.expected { run.map(by) } else { None }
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
    let same = findings.iter().find(|finding| {
        finding.rule == own.rule && finding.subject == own.subject && !finding.expected
    })?;
    Some(same.cause_among(findings)?.to_string())
}

fn by(run: &RunNote) -> String {
    format!("by the run {}", run.words)
}

fn during(run: &RunNote) -> String {
    format!("during the run {}", run.words)
}
