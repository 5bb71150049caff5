//! Follows the findings as they open and close. `watch` and the Timeline list that beside the model's changes.

mod queue_groups;

use crate::findings::finding::Finding;
use crate::findings::{FindingReport, Severity};
use crate::rules::Rule;
use crate::rules::queues::replicas;
use crate::rules::symptoms::stopped;
use queue_groups::QueueGroups;
use rmqtop_model::{Demand, IntoTree, Model, Moment, SourceKey, SourceKind, Subject};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "event")]
pub enum FindingChange {
    #[serde(rename = "finding_opened")]
    Opened { finding: FindingReport },
    /// It cleared, or it goes on with another severity or subject; in that case it also opens again.
    #[serde(rename = "finding_closed")]
    Closed {
        finding: FindingReport,
        /// Its new severity, if it continues.
        #[serde(skip)]
        now: Option<Severity>,
        /// Whether it ends only because a source of its evidence has failed, or is no longer polled.
        #[serde(rename = "out_of_sight", skip_serializing_if = "std::ops::Not::not")]
        is_out_of_sight: bool,
    },
}

/// A change of severity makes a finding a new one, because somebody who waits for critical ones must be notified.
type FindingKey = (Rule, Subject, Severity);

/// The findings at the last look.
#[derive(Debug, Clone, Default)]
pub struct OpenFindings {
    findings: BTreeMap<FindingKey, FindingReport>,
    /// The sources with a current answer.
    current: Vec<(SourceKey, SourceKind)>,
    queue_groups: QueueGroups,
}

impl OpenFindings {
    /// What has closed since the last call, and then what has opened, causes before their consequences.
    pub fn look(&mut self, model: &Model, findings: &[Finding], now: Moment) -> Vec<FindingChange> {
        let lost = self.lost_sources(model, now);
        let key = |finding: &Finding| (finding.rule, finding.subject.clone(), finding.severity);
        let open = findings
            .iter()
            .map(|finding| (key(finding), finding.report()))
            .into_map();
        let mut changes = Vec::new();
        for (old, finding) in &self.findings {
            if open.contains_key(old) {
                continue;
            }
            let successor = open
                .keys()
                .find(|(rule, subject, _)| *rule == old.0 && *subject == old.1);
            let severity = successor
                .map(|(.., severity)| *severity)
                .or_else(|| self.queue_groups.lasting_severity(finding, model, now));
            changes.push(FindingChange::Closed {
                finding: finding.clone(),
                now: severity,
                is_out_of_sight: is_out_of_sight(finding, &lost, model, now),
            });
        }
        let mut known: BTreeSet<FindingKey> = self.findings.keys().cloned().into_set();
        for finding in findings {
            if known.insert(key(finding)) {
                changes.push(FindingChange::Opened {
                    finding: finding.report(),
                });
            }
        }
        self.findings = open;
        self.queue_groups.update(model, now);
        changes
    }

    /// The kinds of the sources that had a current answer at the last call, and have none now.
    fn lost_sources(&mut self, model: &Model, now: Moment) -> Vec<SourceKind> {
        let answering = model
            .sources
            .iter()
            .filter(|(_, status)| model.is_answering(status, now));
        let current = answering
            .map(|(key, status)| (key.clone(), status.source.kind))
            .collect();
        let before = std::mem::replace(&mut self.current, current);
        let has_member = self
            .current
            .iter()
            .any(|(_, kind)| *kind == SourceKind::Management);
        let mut lost = Vec::new();
        for source in before {
            // Each member reports on all of them.
            let is_covered = source.1 == SourceKind::Management && has_member;
            if !is_covered && !self.current.contains(&source) {
                lost.push(source.1);
            }
        }
        lost.extend(
            model
                .current_flow(now)
                .is_none()
                .then_some(SourceKind::Flow),
        );
        lost.extend(model.links.failure().map(|_| SourceKind::Links));
        lost
    }
}

/// Whether a finding that has gone may only be out of sight. `lost` are the sources that have stopped answering.
fn is_out_of_sight(
    finding: &FindingReport,
    lost: &[SourceKind],
    model: &Model,
    now: Moment,
) -> bool {
    let rule = finding.rule;
    finding
        .evidence_ages
        .iter()
        .any(|age| rule.reads().contains(&age.source) && lost.contains(&age.source))
        || rule
            .sole_source()
            .is_some_and(|kind| kind.spec().demand == Demand::Watchers && lost.contains(&kind))
        || replicas::is_suspended(rule, model, now)
        || (rule == Rule::F2 && !stopped::is_flowing(model, &finding.subject, now))
}

impl FindingChange {
    pub const fn finding(&self) -> &FindingReport {
        let (Self::Opened { finding } | Self::Closed { finding, .. }) = self;
        finding
    }
}

impl fmt::Display for FindingChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FindingReport {
            severity, title, ..
        } = self.finding();
        match self {
            Self::Opened { .. } => write!(f, "{severity}: {title}"),
            Self::Closed { now: Some(now), .. } if now == severity => {
                write!(f, "still {now}: {title}")
            }
            Self::Closed { now: Some(now), .. } => write!(f, "now {now}, was {severity}: {title}"),
            Self::Closed {
                is_out_of_sight: true,
                ..
            } => write!(f, "no longer known: {title}"),
            Self::Closed { .. } => write!(f, "cleared: {title}"),
        }
    }
}
