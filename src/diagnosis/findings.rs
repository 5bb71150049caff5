//! Owns the findings: descriptions of what is wrong. There is one check per file; each finding has
//! an id, a severity, a subject, a title, evidence, ranked causes and the runbook that fixes it.
//! Pure functions over the model. They work on typed drafts; the released `Finding` is made last.

pub mod accepted;
mod age;
mod applications;
mod broker;
mod cause;
mod certificate;
pub mod claims;
mod client_remedy;
pub mod criticals;
mod damage;
pub mod draft;
pub mod expected;
mod flow;
mod fold;
pub mod follow_up;
mod footprints;
mod front;
mod hidden;
mod holder;
mod impact;
pub mod just_before;
mod links;
mod migration;
pub mod needs;
mod next;
mod queue;
mod released;
mod remedy;
mod replicas;
mod returning;
mod rule;
pub mod runs;
pub mod seen;
mod source;
mod stall;
mod stranded;
mod symptoms;
mod threshold;
mod unread;
pub mod what_if;

pub use age::Age;
pub(crate) use age::is_out_of_sight;
pub use applications::id_for_error;
pub use flow::coverage::growing_backlog;
pub use flow::coverage::traffic;
pub use flow::coverage::unseen;
pub use flow::drain::explain as explain_undrained;
pub(crate) use queue::queue_group;
pub use released::{Cause, Finding, Root};
pub use remedy::Remedy;
pub use source::unanswered;
pub use symptoms::vanishing::describe as describe_deficit;

use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::node::NodeState;
use crate::model::observation::SourceKind;
use draft::Draft;
use seen::Seen;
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

/// A function that searches the model for findings, together with their explanations.
#[derive(Debug, Clone, Copy)]
pub struct Check {
    look: fn(&Model, Moment) -> Vec<Draft>,
    /// The sources that its evidence comes from.
    reads: &'static [SourceKind],
    rules: &'static [rule::Definition],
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
    fn findings(&self, model: &Model, now: Moment) -> Vec<Draft> {
        let mut found = (self.look)(model, now);
        for finding in &mut found {
            finding.evidence_ages = age::of(model, self.reads, now);
            if finding.span.interval.is_none() {
                let read_at = age::newest(model, self.reads).unwrap_or(now);
                finding.span.last_seen = now.earlier(now.since(read_at)).wall;
            }
            if finding.is_quiet() {
                finding.severity = Severity::Info;
                finding.runbook = None;
                finding.causes.clear();
            }
        }
        found.into_iter().map(Draft::says_each_once).collect()
    }
}

/// Every check. Append new ones.
pub(crate) static ALL_CHECKS: &[Check] = &[
    broker::member::CHECK,
    broker::release::CHECK,
    broker::statistics::CHECK,
    broker::near_limits::CHECK,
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
    broker::admission::out_of_descriptors::CHECK,
    broker::admission::unread::CHECK,
    stranded::CHECK,
    migration::CHECK,
    applications::CHECK,
    flow::drain::CHECK,
    front::side_proxies::CHECK,
    broker::slow::CHECK,
    symptoms::vanishing::CHECK,
    symptoms::stopped::CHECK,
    symptoms::repeats::CHECK,
    symptoms::ports::CHECK,
    symptoms::lagging::CHECK,
    runs::CHECK,
    broker::unbuilt::CHECK,
    flow::consumers::CHECK,
    symptoms::reconnects::CHECK,
    returning::CHECK,
];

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
    release(&drafts(model, now))
}

pub fn release(drafts: &[Draft]) -> Vec<Finding> {
    drafts.iter().map(Draft::release).collect()
}

/// The findings of `all`, before they are put into words.
pub fn drafts(model: &Model, now: Moment) -> Vec<Draft> {
    drafts_of(model, None, now, |_| true)
}

/// What the detectors find without the rules that explain it.
pub fn symptoms_alone(model: &Model, now: Moment) -> Vec<Draft> {
    drafts_of(model, None, now, |check| {
        check
            .rules
            .iter()
            .any(|known| known.rule.has(draft::Trait::Symptom))
    })
}

/// Like `drafts`, with what earlier looks have seen: since when each finding is there, and which keep returning.
pub fn review(model: &Model, seen: &mut Seen, now: Moment) -> Vec<Draft> {
    drafts_of(model, Some(seen), now, |_| true)
}

fn drafts_of(
    model: &Model,
    mut seen: Option<&mut Seen>,
    now: Moment,
    is_on: fn(&&Check) -> bool,
) -> Vec<Draft> {
    model.remembering(|| {
        let checks = ALL_CHECKS.iter().filter(is_on);
        let mut found = checks
            .flat_map(|check| check.findings(model, now))
            .collect();
        claims::review(model, &mut found);
        symptoms::drop_explained(&mut found);
        if let Some(seen) = &mut seen {
            seen.recall(&mut found, now.wall);
        }
        let mut found = runs::explain(model, found, now);
        links::link(model, &mut found, now);
        symptoms::merge_loose(model, &mut found);
        let mut findings = fold::fold(model, found, now);
        impact::add(model, &mut findings, now);
        expected::mark(model, &mut findings, now);
        accepted::mark(model, &mut findings, now);
        next::add(model, &mut findings, now);
        if let Some(seen) = seen {
            seen.record(&mut findings, now.wall);
        }
        just_before::add(model, &mut findings, now);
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

/// If no member's state is known, it is unknown whether anything is wrong with the cluster.
fn is_blind(model: &Model, now: Moment) -> bool {
    let mut nodes = model.nodes(now).into_iter();
    nodes.all(|node| node.state == NodeState::Unknown)
}
