//! Owns the findings: descriptions of what is wrong. There is one check per file; each finding has
//! an id, a severity, a subject, a title, evidence, ranked causes and the runbook that fixes it.
//! Pure functions over the model.

pub mod accepted;
mod age;
mod broker;
mod cause;
pub mod criticals;
mod damage;
pub mod expected;
mod flow;
mod fold;
mod front;
mod hidden;
mod impact;
mod migration;
pub mod needs;
mod next;
mod queue;
mod remedy;
mod replicas;
pub mod seen;
mod source;
mod stranded;
mod threshold;
mod unread;
pub mod what_if;

pub use age::Age;
pub use cause::Cause;
pub use remedy::Remedy;

use crate::action::Runbook;
use crate::model::Model;
use crate::model::diagnosis::{Diagnosis, Repair, Startup};
use crate::model::front::Front;
use crate::model::inventory::{Access, HostEntry};
use crate::model::moment::Moment;
use crate::model::name::{HostName, NodeName};
use crate::model::node::NodeState;
use crate::model::observation::SourceKind;
use crate::model::subject::{self, Subject};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// How serious a finding is, ordered from least to most severe.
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
    /// Redundancy or convenience is lost.
    Warning,
    /// Service or data is lost, or will be at the next fault.
    Critical,
}

/// Something that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The rule id: `D1` … `D22` for correlation rules; `N…`, `Q…`, `S…`, `V…` for plain states.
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
    pub suspected: Vec<Cause>,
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
    pub consequence_of: Option<Root>,
}

/// A finding that causes other findings.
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

/// A function that searches the model for findings, together with their explanations.
#[derive(Debug, Clone, Copy)]
pub struct Check {
    look: fn(&Model, Moment) -> Vec<Finding>,
    /// The sources that its evidence comes from.
    reads: &'static [SourceKind],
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
    /// The data sources needed to detect it.
    pub needs: &'static str,
    /// What to do or check first.
    pub next: &'static str,
    /// Where the rule comes from.
    pub origin: &'static str,
}

impl Check {
    fn findings(&self, model: &Model, now: Moment) -> Vec<Finding> {
        let found = (self.look)(model, now).into_iter();
        let dated = found.map(|finding| Finding {
            evidence_ages: age::of(model, self.reads, now),
            ..finding.says_each_once()
        });
        dated.collect()
    }
}

/// Every check. Append new ones.
pub(crate) static ALL_CHECKS: &[Check] = &[
    broker::member::CHECK,
    broker::release::CHECK,
    broker::statistics::CHECK,
    broker::capacity::CHECK,
    broker::alarm::CHECK,
    broker::partition::CHECK,
    front::vip::CHECK,
    front::vrrp_advert::CHECK,
    front::balancer::CHECK,
    front::server::CHECK,
    front::canary::CHECK,
    front::missing_server::CHECK,
    unread::CHECK,
    queue::CHECK,
    broker::vhost::CHECK,
    front::clients::CHECK,
    broker::logins::CHECK,
    threshold::CHECK,
    source::CHECK,
    replicas::CHECK,
    flow::unroutable::CHECK,
    flow::backlog::CHECK,
    flow::links::CHECK,
    flow::clients::CHECK,
    flow::coverage::CHECK,
    front::outage::CHECK,
    front::strain::CHECK,
    broker::restart::CHECK,
    broker::renamed::CHECK,
    hidden::CHECK,
    damage::CHECK,
    broker::admission::denials::CHECK,
    broker::admission::descriptors::CHECK,
    broker::admission::unread::CHECK,
    stranded::CHECK,
    migration::CHECK,
];

/// The checks of the first release; `explanations` covers the later ones too.
pub static CHECKS: [Check; 19] = *ALL_CHECKS.first_chunk().expect("rows are only appended");

/// The explanations of all possible findings, in check order.
pub fn explanations() -> impl Iterator<Item = &'static Explanation> {
    ALL_CHECKS.iter().flat_map(|check| check.finds)
}

/// The explanation of the finding with this id.
pub fn explanation(id: &str) -> Option<&'static Explanation> {
    explanations().find(|known| known.id.eq_ignore_ascii_case(id))
}

/// Every finding of the model at this moment: worst first, each with its consequences directly
/// below.
pub fn all(model: &Model, now: Moment) -> Vec<Finding> {
    model.remembering(|| {
        let found = ALL_CHECKS
            .iter()
            .flat_map(|check| check.findings(model, now));
        let mut findings = fold::fold(model, found.collect(), now);
        impact::add(model, &mut findings, now);
        expected::mark(model, &mut findings, now);
        accepted::mark(model, &mut findings, now);
        next::add(model, &mut findings, now);
        findings
    })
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
            evidence_ages: Vec::new(),
            causes: Vec::new(),
            suspected: Vec::new(),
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

    /// Whether it only says what happened lately, or what rmqtop does not look at.
    pub(crate) fn is_note(&self) -> bool {
        self.severity == Severity::Info && matches!(self.id.as_str(), "N12" | "H4" | "S12" | "S13")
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

    fn causes(mut self, causes: impl IntoIterator<Item = impl Into<Cause>>) -> Self {
        for cause in causes.into_iter().map(Into::into) {
            self.causes.push(cause.words.clone());
            if cause.wrong_if.is_some() {
                self.suspected.push(cause);
            }
        }
        self
    }

    /// What would prove one of its causes wrong, if that cause is only suspected.
    pub fn disproof(&self, cause: &str) -> Option<String> {
        let suspected = self.suspected.iter().find(|it| it.words == cause)?;
        Some(format!("ruled out if {}", suspected.wrong_if.as_ref()?))
    }

    /// Marks it as a consequence of `root`, provided that `root` is reported.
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

    /// Puts the diagnosis before the other causes. It replaces their advice.
    fn diagnosed(mut self, startup: Startup<'_>, diagnosis: &Diagnosis) -> Self {
        self.causes.retain(|it| !it.contains("next: "));
        self.causes.insert(0, diagnosis.sentence.clone());
        if matches!(diagnosis.repair, Repair::Manual(_) | Repair::Wait) {
            self.causes
                .push(format!("next: {}", startup.advice(diagnosis)));
        }
        self.evidence(diagnosis.evidence.as_ref().map(ToString::to_string))
    }

    /// Offers the runbook that starts `program` on `host`, or says what to do by hand: a repair that
    /// must come first, or the start if rmqtop has no access to the host.
    fn offers_start(
        mut self,
        model: &Model,
        host: &HostEntry,
        program: Front,
        now: Moment,
    ) -> Self {
        let name = &host.name;
        let startup = model.start_of(host, program.program(), now);
        if let Some(diagnosis) = startup.diagnosis() {
            self = self.diagnosed(startup, &diagnosis);
            if diagnosis.repair != Repair::Start {
                return self;
            }
        }
        if host.access != Access::None {
            return self.answered_with(
                Runbook::Service,
                format!("{name} {} start", <&str>::from(program)),
            );
        }
        let start = host.services.ordering(host.services.of(program), "start");
        self.causes([format!("next: {start} on {name}")])
    }

    /// The runbook that fixes it, as typed after `plan` or `run`.
    pub fn command(&self) -> Option<String> {
        Some(self.runbook.as_ref()?.command(&self.subject))
    }
}

/// If no member's state is known, it is unknown whether anything is wrong with the cluster.
fn is_blind(model: &Model, now: Moment) -> bool {
    let mut nodes = model.nodes(now).into_iter();
    nodes.all(|node| node.state == NodeState::Unknown)
}
