//! The timeline's entries for findings that open and close.

use super::passing::MOMENT;
use super::{Changes, Event, RunNote, cause};
use rmqtop_diagnosis::{Finding, FindingChange, FindingReport, Trait};
use rmqtop_model::{Moment, Subject};

impl Changes {
    /// `states` are the things whose new state has just got an entry.
    pub(super) fn add_findings(
        &mut self,
        changes: &[FindingChange],
        states: &[Subject],
        findings: &[Finding],
        run: Option<&RunNote>,
        now: Moment,
    ) {
        for change in changes {
            let finding = change.finding();
            let has_passed = self.forget_passing_finding(change, now);
            if !(self.is_announced(changes, states, change)
                || has_passed
                || goes_on(change, changes))
            {
                let cause = cause::of_finding(change, findings, run);
                self.add(
                    Event::Finding(Box::new(change.clone())),
                    finding.subject.clone(),
                    cause,
                    now,
                );
            }
        }
    }

    /// Whether `change` opens or closes the finding of one queue of a family.
    pub(super) fn is_folded(&mut self, change: &FindingChange) -> bool {
        match change {
            FindingChange::Closed { finding, .. } => self.folded.remove(&key(finding)),
            FindingChange::Opened { finding } => {
                self.folded
                    .extend(finding.is_in_family.then(|| key(finding)));
                finding.is_in_family
            }
        }
    }

    /// Whether to leave a finding out because its subject has a new state, as whose cause it appears. A finding's end is
    /// listed whenever its start was.
    fn is_announced(
        &mut self,
        all: &[FindingChange],
        states: &[Subject],
        change: &FindingChange,
    ) -> bool {
        let key = key(change.finding());
        let has_state = states.iter().any(|state| state.is_about(&key.1));
        match change {
            FindingChange::Closed { now: None, .. } => return self.announced.remove(&key),
            FindingChange::Closed { .. } => return has_state || self.announced.contains(&key),
            FindingChange::Opened { .. } => {}
        }
        // A finding that changes severity closes and reopens at once, which is one change.
        let is_old = all.iter().any(|other| {
            matches!(other, FindingChange::Closed { .. }) && self::key(other.finding()) == key
        });
        if is_old && !self.announced.contains(&key) {
            return true;
        }
        if has_state {
            self.announced.insert(key);
        } else {
            self.announced.remove(&key);
        }
        has_state
    }

    /// Removes the last entry of a finding that clears within a moment of it. Returns whether that was its start.
    fn forget_passing_finding(&mut self, change: &FindingChange, now: Moment) -> bool {
        let FindingChange::Closed {
            finding: over,
            now: None,
            ..
        } = change
        else {
            return false;
        };
        let ended = self
            .entries()
            .take_while(|entry| now.since(entry.at) < MOMENT)
            .find_map(|entry| {
                let Event::Finding(before) = &entry.what else {
                    return None;
                };
                let is_open = !matches!(**before, FindingChange::Closed { now: None, .. });
                (is_open && key(before.finding()) == key(over)).then_some((
                    entry.number,
                    matches!(**before, FindingChange::Opened { .. }),
                ))
            });
        let Some((number, was_start)) = ended else {
            return false;
        };
        self.entries.retain(|entry| entry.number != number);
        was_start
    }
}

fn key(finding: &FindingReport) -> (String, Subject) {
    (finding.id.clone(), finding.subject.clone())
}

/// Whether a finding closes although it is not over: a series pauses or resumes, or another rule now reports a partition.
fn goes_on(change: &FindingChange, all: &[FindingChange]) -> bool {
    let FindingChange::Closed {
        finding: old, now, ..
    } = change
    else {
        return false;
    };
    if now.is_some() {
        return old.interval.is_some() && *now < Some(rmqtop_diagnosis::Severity::Critical);
    }
    let takes_over = |other: &FindingChange| {
        let FindingChange::Opened { finding } = other else {
            return false;
        };
        finding.subject == old.subject && finding.rule.has(Trait::Partition)
    };
    old.rule.has(Trait::Partition) && all.iter().any(takes_over)
}
