//! A finding in words: the JSON of `status`, `check` and `watch`, and what the timeline keeps of it.

use super::finding::Finding;
use super::{Age, Severity};
use crate::remedies::remedy::Remedy;
use crate::rules::Rule;
use jiff::Timestamp;
use rmqtop_model::{Subject, subject};
use serde::Serialize;
use std::time::Duration;

/// Something that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FindingReport {
    #[serde(skip)]
    pub rule: Rule,
    /// The time between its events, if it tells of repeated events and not of a state.
    #[serde(skip)]
    pub interval: Option<Duration>,
    /// Whether its queue is one of a family that its root names.
    #[serde(skip)]
    pub is_in_family: bool,
    /// The rule id: `D…` for correlation rules; `N…`, `Q…`, `S…`, `V…` for plain states.
    pub id: String,
    /// Its severity.
    pub severity: Severity,
    /// What it is about.
    #[serde(serialize_with = "subject::by_name")]
    pub subject: Subject,
    /// One sentence.
    pub title: String,
    /// The impact on clients, one fact per line; empty for a consequence of another finding.
    pub impact: Vec<String>,
    /// The facts behind it, one per line.
    pub evidence: Vec<String>,
    /// How old the evidence is, by source.
    pub evidence_ages: Vec<Age>,
    /// Its causes, each with the next step.
    pub causes: Vec<String>,

    /// The runbook that fixes it.
    pub runbook: Option<Remedy>,
    /// When it was first seen, according to the history.
    pub first_seen: Option<Timestamp>,
    /// Why the operator accepts it; such findings do not count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted: Option<String>,
    /// Whether a run in progress causes it; such findings raise no alert.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expected: bool,
    /// The rule ids of its consequences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub consequences: Vec<String>,
    /// Its root cause; consequences are shown below their root and do not count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consequence_of: Option<RootReport>,
}

/// A finding that causes other findings.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct RootReport {
    /// Its rule.
    pub id: String,
    /// Its subject.
    #[serde(serialize_with = "subject::by_name")]
    pub subject: Subject,
}

impl Finding {
    /// Puts it into words.
    pub fn report(&self) -> FindingReport {
        let changes = self
            .changed
            .iter()
            .map(|change| format!("changed {change}"));
        let consequences = self.consequences.iter();
        FindingReport {
            rule: self.rule,
            interval: self.span.interval,
            is_in_family: self.is_in_family,
            id: self.id().to_owned(),
            severity: self.severity,
            subject: self.subject.clone(),
            title: self.title.to_string(),
            impact: self.impact.clone(),
            evidence: self
                .evidence
                .iter()
                .map(ToString::to_string)
                .chain(changes)
                .collect(),
            evidence_ages: self.evidence_ages.clone(),
            causes: self.causes.iter().map(ToString::to_string).collect(),

            runbook: self.runbook.clone(),
            first_seen: self.first_seen,
            accepted: self.accepted.clone(),
            expected: self.expected,
            consequences: consequences.map(|rule| rule.id().to_owned()).collect(),
            consequence_of: self.consequence_of.as_ref().map(|root| RootReport {
                id: root.rule.id().to_owned(),
                subject: root.subject.clone(),
            }),
        }
    }
}

impl FindingReport {
    /// Whether it raises an alert: it is not a consequence, not caused by our run, and not accepted.
    pub const fn counts(&self) -> bool {
        !self.expected && self.accepted.is_none() && self.consequence_of.is_none()
    }

    /// The runbook that fixes it, as typed after `plan` or `run`.
    pub fn command(&self) -> Option<String> {
        Some(self.runbook.as_ref()?.on(&self.subject).to_string())
    }
}
