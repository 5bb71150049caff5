//! Owns the alerts for critical findings: one when a finding has lasted for a moment, and one when
//! it clears.

use super::finding::Finding;
use super::{FindingReport, Severity};
use rmqtop_model::{IntoTree, Moment};
use std::collections::BTreeMap;
use std::time::Duration;

/// A shorter finding raises no alert: as a fault begins or ends, its consequences may briefly be
/// reported without their root cause.
const LASTS: Duration = Duration::from_secs(3);

/// A finding must be absent this long to count as cleared: one response may have been late.
const STAYS_AWAY: Duration = Duration::from_secs(30);

/// The critical findings, and which of them were already reported.
#[derive(Debug, Clone, Default)]
pub struct Criticals(BTreeMap<(String, String), Critical>);

#[derive(Debug, Clone)]
struct Critical {
    finding: FindingReport,
    /// Whether the last check still found it.
    is_there: bool,
    /// When it entered this state.
    since: Moment,
    is_reported: bool,
}

/// A critical finding that has begun or ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alert {
    /// The finding as last seen.
    pub finding: FindingReport,
    /// Whether it opened or closed.
    pub edge: Edge,
}

/// Whether an alert opens or closes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Edge {
    /// The finding has lasted long enough to raise an alert.
    Opened,
    /// The finding has cleared.
    Closed,
}

impl Criticals {
    /// Returns the alerts that are due now.
    pub fn look(&mut self, findings: &[Finding], now: Moment) -> Vec<Alert> {
        let key = |finding: &Finding| (finding.id().to_owned(), finding.subject.name());
        // A fault is not over because a run has begun to work on it.
        let stands = |it: &Finding| self.0.get(&key(it)).is_some_and(|it| it.is_reported);
        let critical = findings.iter().filter(|it| {
            it.severity == Severity::Critical && (it.counts() || (it.expected && stands(it)))
        });
        let mut current: BTreeMap<_, _> = critical.map(|it| (key(it), it)).into_map();
        let mut alerts = Vec::new();
        self.0.retain(|key, standing| {
            let found = current.remove(key);
            if found.is_some() != standing.is_there {
                standing.is_there = found.is_some();
                standing.since = now;
            }
            if let Some(finding) = found {
                standing.finding = finding.report();
            }
            let needs = if standing.is_there { LASTS } else { STAYS_AWAY };
            let lasts = now.since(standing.since) >= needs;
            if lasts && standing.is_there != standing.is_reported {
                standing.is_reported = standing.is_there;
                alerts.push(Alert {
                    finding: standing.finding.clone(),
                    edge: if standing.is_there {
                        Edge::Opened
                    } else {
                        Edge::Closed
                    },
                });
            }
            standing.is_there || standing.is_reported
        });
        let new = current.into_iter().map(|(key, finding)| {
            let standing = Critical {
                finding: finding.report(),
                is_there: true,
                since: now,
                is_reported: false,
            };
            (key, standing)
        });
        self.0.extend(new);
        alerts
    }
}
#[cfg(test)]
mod tests {
    use super::{Alert, Criticals};
    use crate::facts::MemberFact;
    use crate::findings::Severity;
    use crate::findings::finding::Finding;
    use crate::rules::Rule;
    use jiff::Timestamp;
    use rmqtop_model::{Moment, Subject};
    use std::time::Duration;

    /// Checks once a second; `#` marks a second in which the finding is present, `e` one in which a
    /// run explains it.
    fn events(seconds: &str) -> Vec<(usize, &'static str)> {
        let mut alerts = Criticals::default();
        let looks = seconds.chars().enumerate();
        let events = looks.flat_map(|(second, there)| {
            let title = MemberFact::NoMemberRuns;
            let finding = Finding::new(Rule::N1, Severity::Critical, Subject::Clients, title);
            let expected = there == 'e';
            let found = if there == '#' || expected {
                vec![Finding {
                    expected,
                    ..finding
                }]
            } else {
                Vec::new()
            };
            let elapsed = Duration::from_secs(second as u64);
            let now = Moment::new(elapsed, Timestamp::UNIX_EPOCH);
            let alerts = alerts.look(&found, now).into_iter();
            alerts.map(move |Alert { edge, .. }| (second, edge.into()))
        });
        events.collect()
    }

    #[test]
    fn a_run_neither_opens_nor_closes_an_alert() {
        let run = "e".repeat(40);
        assert_eq!(events(&run), []);
        assert_eq!(events(&format!("#####{run}")), [(3, "opened")]);
    }

    #[test]
    fn alerts_open_and_close_after_a_delay() {
        assert_eq!(events("..##.."), [], "it was too short");
        assert_eq!(events("#########"), [(3, "opened")]);
        let away = |seconds| format!("#####{}", ".".repeat(seconds));
        assert_eq!(events(&away(30)), [(3, "opened")]);
        assert_eq!(events(&away(40)), [(3, "opened"), (35, "closed")]);
        let gap = format!("{}#####", away(20));
        assert_eq!(events(&gap), [(3, "opened")], "one answer was late");
    }
}
