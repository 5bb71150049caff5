//! Owns the findings, that is, what is wrong, in words. There is one check per file; each finding
//! has an id, severity, subject, a sentence, evidence, ranked causes and the runbook that answers
//! it. Pure functions over the model.

pub mod accepted;
mod alarm;
mod balancer;
mod canary;
mod capacity;
mod clients;
pub mod criticals;
mod fold;
mod impact;
mod member;
mod partition;
mod placed;
mod queue;
mod release;
mod remedy;
pub mod seen;
mod server;
mod source;
mod threshold;
mod unread;
mod vip;
pub mod what_if;

pub use remedy::Remedy;

use crate::action::Runbook;
use crate::model::Model;
use crate::model::front::Front;
use crate::model::inventory::{Access, HostEntry};
use crate::model::moment::Moment;
use crate::model::name::{HostName, NodeName};
use crate::model::node::NodeState;
use crate::model::subject::{self, Subject};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// How bad it is. Ordered: the worst is the greatest.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Severity {
    /// Worth knowing; nothing is wrong.
    Info,
    /// It is unknown whether something is wrong.
    Unknown,
    /// Redundancy or comfort is lost.
    Warning,
    /// Service or data is lost, or the next fault will lose it.
    Critical,
}

/// Something that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// Rule id: `D1` … `D22` of the correlation rules, `N…`, `Q…`, `S…`, `V…` for plain states.
    pub id: String,
    /// Its severity.
    pub severity: Severity,
    /// What it is about.
    #[serde(serialize_with = "subject::by_name")]
    pub subject: Subject,
    /// One sentence.
    pub title: String,
    /// What clients feel, one fact per line; empty for what follows from another finding.
    pub impact: Vec<String>,
    /// The facts behind it, one per line.
    pub evidence: Vec<String>,
    /// Likely causes, the likeliest first.
    pub causes: Vec<String>,
    /// The runbook that answers it.
    pub runbook: Option<Remedy>,
    /// When it was first seen, as far as is remembered.
    pub first_seen: Option<Timestamp>,
    /// Why the operator accepts it; such findings do not count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted: Option<String>,
    /// Whether a run under way causes it; such findings do not alarm.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expected: bool,
    /// Rules of the findings that follow from this one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub consequences: Vec<String>,
    /// The finding it follows from; consequences are shown below their root and do not count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consequence_of: Option<Root>,
}

/// A finding that others follow from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Root {
    /// Its rule.
    pub id: String,
    /// Its subject.
    #[serde(serialize_with = "subject::by_name")]
    pub subject: Subject,
}

impl Root {
    fn new(id: &str, subject: Subject) -> Self {
        let id = id.to_owned();
        Self { id, subject }
    }

    /// N1: a member is not running.
    fn member(node: &NodeName) -> Self {
        Self::new("N1", Subject::Node(node.clone()))
    }

    /// H1: a load balancer is down.
    fn balancer(host: &HostName) -> Self {
        Self::new("H1", Subject::Balancer(host.clone()))
    }

    /// N5: there is no majority of members.
    fn majority(model: &Model) -> Self {
        Self::new("N5", model.subject())
    }
}

/// A function that looks for some findings in the whole model, with what each of them means.
#[derive(Debug)]
pub struct Check {
    look: fn(&Model, Moment) -> Vec<Finding>,
    /// What it can find.
    pub finds: &'static [Explanation],
}

/// Explains a finding to somebody who sees it for the first time. The finding itself carries the
/// current evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Explanation {
    /// Its id.
    pub id: &'static str,
    /// What is wrong.
    pub title: &'static str,
    /// What it means for clients and for the cluster.
    pub means: &'static str,
    /// The sources that must answer for it to be found.
    pub needs: &'static str,
    /// What to do, or to look at first.
    pub next: &'static str,
}

/// Every check; the place to add one.
pub static CHECKS: [Check; 15] = [
    member::CHECK,
    release::CHECK,
    capacity::CHECK,
    alarm::CHECK,
    partition::CHECK,
    vip::CHECK,
    balancer::CHECK,
    server::CHECK,
    canary::CHECK,
    placed::CHECK,
    unread::CHECK,
    queue::CHECK,
    clients::CHECK,
    threshold::CHECK,
    source::CHECK,
];

/// Everything that can be found, in the order of the checks.
pub fn explanations() -> impl Iterator<Item = &'static Explanation> {
    CHECKS.iter().flat_map(|check| check.finds)
}

/// The explanation of the finding with this id.
pub fn explanation(id: &str) -> Option<&'static Explanation> {
    explanations().find(|known| known.id.eq_ignore_ascii_case(id))
}

/// Every finding of the model at this moment: worst first, each with its consequences directly
/// below.
pub fn all(model: &Model, now: Moment) -> Vec<Finding> {
    let found = CHECKS.iter().flat_map(|check| (check.look)(model, now));
    let findings = found.map(Finding::says_each_once).collect();
    let mut findings = fold::fold(model, findings, now);
    impact::add(model, &mut findings, now);
    accepted::mark(model, &mut findings, now);
    findings
}

/// The worst severity, if anything was found.
pub fn worst(findings: &[Finding]) -> Option<Severity> {
    findings
        .iter()
        .filter(|finding| finding.counts())
        .map(|finding| finding.severity)
        .max()
}

impl Finding {
    pub(crate) fn new(
        id: &str,
        severity: Severity,
        subject: Subject,
        title: impl Into<String>,
    ) -> Self {
        Self {
            id: id.to_owned(),
            severity,
            subject,
            title: title.into(),
            impact: Vec::new(),
            evidence: Vec::new(),
            causes: Vec::new(),
            runbook: None,
            first_seen: None,
            accepted: None,
            expected: false,
            consequences: Vec::new(),
            consequence_of: None,
        }
    }

    /// Whether it raises an alert: it is not a consequence, not caused by our run, and not accepted.
    pub const fn counts(&self) -> bool {
        !self.expected && self.accepted.is_none() && self.consequence_of.is_none()
    }

    fn evidence(mut self, lines: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(lines);
        self
    }

    /// Drops lines that a longer line of evidence, or a cause, already contains.
    fn says_each_once(mut self) -> Self {
        let lines = std::mem::take(&mut self.evidence);
        let is_repeated = |(at, line): (usize, &String)| {
            let mut others = lines.iter().enumerate();
            self.causes.iter().any(|cause| cause.contains(line))
                || others.any(|(other, longer)| {
                    other != at && longer.contains(line) && (longer != line || other < at)
                })
        };
        let repeated: Vec<bool> = lines.iter().enumerate().map(is_repeated).collect();
        let kept = lines
            .into_iter()
            .zip(repeated)
            .filter(|(_, repeated)| !repeated);
        self.evidence = kept.map(|(line, _)| line).collect();
        self
    }

    fn causes(mut self, lines: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.causes.extend(lines.into_iter().map(Into::into));
        self
    }

    /// Makes it a consequence of this finding, if that is reported.
    fn follows(mut self, root: impl Into<Option<Root>>) -> Self {
        self.consequence_of = root.into();
        self
    }

    fn answered_by(mut self, remedy: impl Into<Remedy>) -> Self {
        self.runbook = Some(remedy.into());
        self
    }

    /// Offers a runbook with all its arguments.
    fn answered_with(self, runbook: Runbook, arguments: String) -> Self {
        self.answered_by(Remedy::from(runbook).with(arguments))
    }

    /// Offers the start of a program on `host`, or says how a person starts it where no command
    /// reaches the host.
    fn offers_start(self, host: &HostEntry, program: Front) -> Self {
        let name = &host.name;
        if host.access != Access::None {
            return self.answered_with(
                Runbook::Service,
                format!("{name} {} start", <&str>::from(program)),
            );
        }
        let start = host.services.ordering(host.services.of(program), "start");
        self.causes([format!("next: {start} on {name}")])
    }

    /// The runbook that answers it, as it is typed after `plan` or `run`.
    pub fn command(&self) -> Option<String> {
        Some(self.runbook.as_ref()?.command(&self.subject))
    }
}

/// If no member's state is known, it is unknown whether anything is wrong with the cluster.
fn is_blind(model: &Model, now: Moment) -> bool {
    let mut nodes = model.nodes(now).into_iter();
    nodes.all(|node| node.state == NodeState::Unknown)
}
