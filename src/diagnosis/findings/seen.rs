//! Owns the history of findings: when each first appeared, how often it came back, and which have
//! cleared.

use super::Severity;
use super::finding::Finding;
use crate::facts::SymptomFact;
use crate::facts::symptoms::words::{Recurrence, Tally};
use crate::rules::Rule;
use crate::rules::returning::{self, OFTEN};
use jiff::{SignedDuration, Timestamp};
use rmqtop_model::{Ordered, Span, SpanState, Subject};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// How long a cleared finding is remembered.
const KEPT: SignedDuration = SignedDuration::from_hours(24);

/// A finding that was absent for this long has returned; sources disagree for less.
const AWAY: SignedDuration = SignedDuration::from_secs(10);
/// How many returns are counted.
const RETURNS: usize = 50;

/// A finding must be absent longer than this to count as cleared: one response may have been late.
const GAP: SignedDuration = SignedDuration::from_secs(30);

/// The findings of the last day, by rule and subject.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen(BTreeMap<String, SeenFinding>);

/// A finding as last seen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "independent fields of the state file"
)]
pub struct SeenFinding {
    /// Its rule.
    pub id: String,
    /// What it is about.
    pub subject: String,
    /// Its severity.
    pub severity: Severity,
    /// Its title.
    pub title: String,
    /// When it was last seen.
    pub last_seen: Timestamp,
    /// What tells it from another fault with this rule and subject.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    case: Option<String>,
    /// The times at which it opened during the last day.
    begun: Vec<Timestamp>,
    /// Whether the last check still found it, or missed it only briefly.
    is_open: bool,
    /// The time of the last check, if that missed it.
    #[serde(default)]
    missed_at: Option<Timestamp>,
    /// Whether it raised an alarm: it was not accepted, and not a consequence of another finding.
    counted: bool,
    /// Whether a run caused its latest opening, which then is no sign that it comes and goes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    by_run: bool,
    /// The last times at which it appeared as a warning or worse, however briefly it had been away.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    returns: Vec<Timestamp>,
}

impl Seen {
    /// Gives each finding the time at which it was first seen, and adds those that are away only between two turns.
    pub(super) fn recall(&self, findings: &mut Vec<Finding>, now: Timestamp) {
        let mut present = BTreeSet::new();
        for finding in findings.iter_mut() {
            let key = key(finding);
            let open = self.0.get(&key).filter(|known| known.is_open);
            finding.first_seen = finding
                .first_seen
                .or(open.and_then(|known| known.begun.last().copied()));
            present.insert(key);
        }
        if findings.iter().any(|finding| {
            matches!(finding.rule, Rule::F8 | Rule::F9)
                && !finding.is_quiet()
                && finding.severity > Severity::Info
        }) {
            return;
        }
        let absent = self.0.iter().filter(|(key, _)| !present.contains(*key));
        findings.extend(absent.filter_map(|(_, known)| known.returning(now)).take(1));
    }

    /// Records the findings, and annotates each with when it began and whether it is intermittent.
    pub fn record(&mut self, findings: &mut [Finding], now: Timestamp) {
        // Whole seconds, as everywhere in the JSON.
        let now = Timestamp::from_second(now.as_second()).unwrap_or(now);
        for finding in findings {
            let known = self.0.entry(key(finding)).or_insert_with(|| SeenFinding {
                id: finding.id().to_owned(),
                subject: finding.subject.name(),
                severity: finding.severity,
                title: String::new(),
                last_seen: now,
                case: None,
                begun: Vec::new(),
                is_open: false,
                missed_at: None,
                counted: false,
                by_run: false,
                returns: Vec::new(),
            });
            known.note_return(finding, now);
            if let [_, .., last] = known.returns.as_slice() {
                finding.span.began.get_or_insert(*last);
            }
            if !known.is_open || (known.missed_at.is_some() && known.case != finding.case) {
                if std::mem::take(&mut known.by_run) {
                    known.begun.pop();
                }
                known.begun.push(now);
            }
            known.by_run |= finding.expected || finding.is_by_run;
            (known.is_open, known.missed_at) = (true, None);
            known.last_seen = now;
            known.severity = finding.severity;
            known.counted = finding.counts();
            known.title = finding.title.to_string();
            known.case.clone_from(&finding.case);
            let by_run = finding.first_seen.filter(|_| finding.is_by_run);
            finding.first_seen = by_run.into_iter().chain(known.begun.last().copied()).min();
            let times = known.begun.len();
            // Jobs end all day, and share one finding.
            if times >= OFTEN && !known.by_run && finding.rule != Rule::F2 {
                let times = Tally {
                    number: times,
                    origin: finding.title.origin(),
                };
                finding
                    .evidence
                    .push(SymptomFact::Intermittent { times }.into());
            }
        }
        self.0.retain(|_, known| {
            let missing = now.duration_since(known.last_seen);
            known.is_open &= missing <= GAP;
            known.missed_at = missing.is_positive().then_some(now);
            // Always keep the latest start time, which an open finding needs.
            let is_recent = |begun: &Timestamp| now.duration_since(*begun) <= KEPT;
            let last = known.begun.last().copied();
            known
                .begun
                .retain(|begun| is_recent(begun) || Some(*begun) == last);
            missing <= KEPT
        });
    }

    /// Findings that raised an alarm, have cleared, and were last seen after `since`; the latest
    /// first.
    pub fn over(&self, since: Timestamp) -> Vec<&SeenFinding> {
        let all = self.0.values();
        let over = all.filter(|it| it.counted && !it.is_open && it.last_seen >= since);
        let mut over: Vec<&SeenFinding> = over.collect();
        over.order_by_key(|known| std::cmp::Reverse(known.last_seen));
        over
    }
}

fn key(finding: &Finding) -> String {
    format!("{} {}", finding.id(), finding.subject.name())
}

impl SeenFinding {
    /// Series have their own span, jobs end all day, and a query that fails is no fault of the cluster.
    fn note_return(&mut self, finding: &Finding, now: Timestamp) {
        let was_away = self.missed_at.is_some() && now.duration_since(self.last_seen) >= AWAY;
        let is_fault = finding.counts()
            && finding.severity >= Severity::Warning
            && !finding.is_by_run
            && finding.span.interval.is_none()
            && !matches!(finding.rule, Rule::F2 | Rule::S1);
        if self.case != finding.case || !is_fault {
            self.returns.clear();
        }
        if is_fault && (was_away || self.returns.is_empty()) {
            self.returns.push(now);
            self.returns = returning::last_run(&self.returns)
                .iter()
                .rev()
                .take(RETURNS)
                .rev()
                .copied()
                .collect();
        }
    }

    /// F9, while its next turn is not overdue.
    fn returning(&self, now: Timestamp) -> Option<Finding> {
        let mut span =
            Span::of_series(&self.returns, now).filter(|_| self.returns.len() >= OFTEN)?;
        let title = SymptomFact::CameAndWent {
            saved_title: self.title.clone(),
            often: Recurrence::new(self.returns.len(), &span),
        };
        span.last_seen = self.last_seen;
        let finding = Finding::new(Rule::F9, Severity::Warning, Subject::Clients, title);
        (span.state == SpanState::Ongoing).then_some(Finding { span, ..finding })
    }
}

#[cfg(test)]
mod tests {
    use super::Seen;
    use crate::facts::MemberFact::{self, AllMembersRefuse, NoMemberRuns};
    use crate::findings::finding::Finding;
    use crate::findings::{FindingReport, Severity};
    use crate::rules::Rule;
    use jiff::{SignedDuration, Timestamp};
    use rmqtop_model::Subject;

    fn at(minute: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_mins(minute)
    }

    fn titled(title: MemberFact) -> Finding {
        Finding::new(Rule::N1, Severity::Critical, Subject::Clients, title)
    }

    fn look(seen: &mut Seen, minute: i64, is_there: bool) -> Vec<FindingReport> {
        let finding = || titled(NoMemberRuns);
        let mut found: Vec<Finding> = is_there.then(finding).into_iter().collect();
        seen.record(&mut found, at(minute));
        found.iter().map(Finding::report).collect()
    }

    #[test]
    fn a_fault_that_keeps_returning_is_reported_between_its_turns() {
        let mut seen = Seen::default();
        let mut between_turns = Vec::new();
        for minute in 0..12 {
            look(&mut seen, minute, minute < 6 && minute % 2 == 0);
            let mut found = Vec::new();
            seen.recall(&mut found, at(minute));
            between_turns.extend((minute % 2 == 1).then(|| found.first().map(|found| found.rule)));
        }
        let returning = Some(Rule::F9);
        assert_eq!(
            between_turns,
            [None, None, returning, returning, None, None]
        );
    }

    #[test]
    fn a_finding_keeps_its_start_time_until_it_clears() {
        let mut seen = Seen::default();
        look(&mut seen, 1, true);
        assert_eq!(look(&mut seen, 5, true)[0].first_seen, Some(at(1)));
        assert!(seen.over(at(0)).is_empty());
        look(&mut seen, 6, false);
        let over = seen.over(at(5));
        assert_eq!((over[0].begun[0], over[0].last_seen), (at(1), at(5)));
        assert!(seen.over(at(6)).is_empty(), "it ended before");
        assert_eq!(look(&mut seen, 7, true)[0].first_seen, Some(at(7)));
    }

    #[test]
    fn a_recurring_finding_is_marked_as_intermittent() {
        let mut seen = Seen::default();
        for minute in 1..6 {
            let found = look(&mut seen, minute, minute % 2 == 1);
            let says = found.iter().any(|it| !it.evidence.is_empty());
            assert_eq!(says, minute == 5);
        }
        look(&mut seen, 3000, false);
        assert_eq!(seen, Seen::default(), "forgotten after a day");
    }

    #[test]
    fn a_draft_is_known_by_its_case_and_not_by_its_title() {
        for (case, title, begun) in [("down", AllMembersRefuse, 0), ("hung", NoMemberRuns, 20)] {
            let draft = |case, title| titled(title).case(case);
            let (mut seen, mut again) = (Seen::default(), [draft(case, title)]);
            seen.record(&mut [draft("down", NoMemberRuns)], at(0));
            seen.record(&mut [], at(0) + SignedDuration::from_secs(10));
            seen.record(&mut again, at(0) + SignedDuration::from_secs(20));
            assert_eq!(again[0].first_seen.unwrap().as_second(), begun);
        }
    }

    #[test]
    fn another_fault_soon_after_a_recovery_has_its_own_age() {
        let begun = |cases: [Option<&str>; 3]| {
            let (mut seen, mut found) = (Seen::default(), Vec::new());
            for (second, case) in [0, 10, 20].into_iter().zip(cases) {
                let finding = |case: &str| Finding {
                    case: Some(case.to_owned()),
                    ..titled(NoMemberRuns)
                };
                found = Vec::from_iter(case.map(finding));
                seen.record(&mut found, at(0) + SignedDuration::from_secs(second));
            }
            found[0].first_seen.unwrap().as_second()
        };
        assert_eq!(begun([Some("stopped"), None, Some("dead")]), 20);
        assert_eq!(
            begun([Some("stopped"), None, Some("stopped")]),
            0,
            "a late answer"
        );
        assert_eq!(
            begun([Some("stopped"), Some("stopped"), Some("dead")]),
            0,
            "it got worse"
        );
    }
}
