//! The released form of a finding, for JSON and for callers of the library. It is made last, from a `Finding`.

use super::draft::{Finding, Root};
use super::{Age, Severity};
use crate::causes::cause::{Cause, Proof};
use crate::remedies::remedy::Remedy;
use crate::rules::{Rule, Trait};
use jiff::Timestamp;
use rmqtop_model::{Subject, subject};
use serde::Serialize;
use std::borrow::Cow;

/// Something that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FindingJson {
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
    /// Likely causes, the likeliest first.
    pub causes: Vec<String>,
    /// The causes that are only suspected, each with what would prove it wrong.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub suspected: Vec<CauseJson>,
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
    pub consequence_of: Option<RootJson>,
}

/// A finding that causes other findings.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct RootJson {
    /// Its rule.
    pub id: String,
    /// Its subject.
    #[serde(serialize_with = "subject::by_name")]
    pub subject: Subject,
}

/// Why something is wrong, or what to check next.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CauseJson {
    /// The sentence.
    #[serde(rename = "cause")]
    pub words: String,
    /// The observation that would rule it out; `None` if the evidence proves it.
    pub wrong_if: Option<String>,
}

impl From<String> for CauseJson {
    fn from(words: String) -> Self {
        let wrong_if = None;
        Self { words, wrong_if }
    }
}

impl From<&str> for CauseJson {
    fn from(words: &str) -> Self {
        words.to_owned().into()
    }
}

impl Finding {
    /// Puts it into words.
    pub fn release(&self) -> FindingJson {
        let suspected = self.causes.iter().filter(|cause| cause.is_guess());
        let suspected = suspected.map(|cause| CauseJson {
            words: cause.to_string(),
            wrong_if: cause.wrong_if().cloned(),
        });
        let changes = self
            .just_before
            .iter()
            .map(|change| format!("just before: {change}"));
        let consequences = self.consequences.iter();
        FindingJson {
            id: self.id().to_owned(),
            severity: self.severity,
            subject: self.subject.clone(),
            title: self.title.clone(),
            impact: self.impact.clone(),
            evidence: self
                .evidence
                .iter()
                .map(ToString::to_string)
                .chain(changes)
                .collect(),
            evidence_ages: self.evidence_ages.clone(),
            causes: self.causes.iter().map(ToString::to_string).collect(),
            suspected: suspected.collect(),
            runbook: self.runbook.clone(),
            first_seen: self.first_seen,
            accepted: self.accepted.clone(),
            expected: self.expected,
            consequences: consequences.map(|rule| rule.id().to_owned()).collect(),
            consequence_of: self.consequence_of.as_ref().map(|root| RootJson {
                id: root.rule.id().to_owned(),
                subject: root.subject.clone(),
            }),
        }
    }
}

impl FindingJson {
    /// Whether it raises an alert: it is not a consequence, not caused by our run, and not accepted.
    pub const fn counts(&self) -> bool {
        !self.expected && self.accepted.is_none() && self.consequence_of.is_none()
    }

    /// Whether it reports a partition.
    pub fn is_partition(&self) -> bool {
        Rule::from_id(&self.id).has(Trait::Partition)
    }

    /// Whether it only says what happened lately, or what rmqtop does not look at.
    pub fn is_note(&self) -> bool {
        Rule::from_id(&self.id).is_note(self.severity)
    }

    /// What would prove one of its causes wrong, if that cause is only suspected.
    pub fn disproof(&self, cause: &str) -> Option<String> {
        self.cause(cause).disproof()
    }

    /// The runbook that fixes it, as typed after `plan` or `run`.
    pub fn command(&self) -> Option<String> {
        Some(self.runbook.as_ref()?.on(&self.subject).to_string())
    }

    fn cause(&self, words: &str) -> Cause {
        let suspected = self.suspected.iter().find(|cause| cause.words == words);
        match suspected.and_then(|cause| cause.wrong_if.clone()) {
            Some(wrong_if) => Cause::suspected("", words, wrong_if),
            None => Cause::proved(Proof::Caller, words),
        }
    }

    /// The draft among `known` that it was made from, unless a caller has built or changed it.
    pub fn draft_in<'d>(&self, known: &'d [Finding]) -> Cow<'d, Finding> {
        let alike = |draft: &&Finding| draft.id() == self.id && draft.subject == self.subject;
        let own = known.iter().filter(alike).find(|draft| {
            let released = draft.release();
            let (first_seen, evidence) = (self.first_seen, self.evidence.clone());
            // The history may have been noted since.
            *self
                == Self {
                    evidence,
                    first_seen,
                    ..released
                }
        });
        own.map_or_else(|| Cow::Owned(self.to_draft()), Cow::Borrowed)
    }

    /// A caller's finding as a draft. Its sentences are taken as they stand: each cause is known, and has no step.
    pub fn to_draft(&self) -> Finding {
        let root = self.consequence_of.clone();
        let (rule, subject) = (Rule::from_id(&self.id), self.subject.clone());
        let draft = Finding {
            foreign_id: Some(self.id.clone()),
            impact: self.impact.clone(),
            evidence_ages: self.evidence_ages.clone(),
            runbook: self.runbook.clone(),
            first_seen: self.first_seen,
            accepted: self.accepted.clone(),
            expected: self.expected,
            consequence_of: root.map(|root| Root::new(Rule::from_id(&root.id), root.subject)),
            ..Finding::new(rule, self.severity, subject, &self.title)
        };
        draft
            .evidence(self.evidence.clone())
            .causes(self.causes.iter().map(|words| self.cause(words)))
    }
}
