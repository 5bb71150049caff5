//! Runs every check on the model, and completes what they find: links, impact, remedies and recent changes.

pub(crate) mod accepted;
pub mod background;
mod evidence_age;

pub(crate) mod criticals;
mod expected;
pub(crate) mod finding;
mod fold;
pub mod follow_up;
mod impact;
pub mod needs;
mod report;
pub(crate) mod seen;

pub use evidence_age::Age;

pub use report::{FindingReport, RootReport};

use crate::causes::cause::Cause;
use crate::causes::{changed, roots};
use crate::facts::{Fact, Origin};
use crate::remedies::next;
use crate::rules::broker::admission::{denials, out_of_descriptors};
use crate::rules::broker::{
    alarm, logins, member, near_limits, partition, release, renamed, restart, slow, statistics,
    unbuilt, vhost,
};
use crate::rules::flow::{backlog, consumers, coverage, drain, links, unroutable};
use crate::rules::front::greetings;
use crate::rules::front::{
    balancer, canary, clients, missing_server, outage, server, side_proxies, strain, vip,
    vrrp_advert,
};
use crate::rules::queues::{availability, damage, migration, replicas, stranded};
use crate::rules::sources::{hidden, silent, unread};
use crate::rules::symptoms::{self, lagging, ports, reconnects, repeats, stopped, vanishing};
use crate::rules::{Definition, applications, returning, runs, threshold};
use finding::Finding;
use rmqtop_model::SpanState;
use rmqtop_model::{Model, Moment, NodeState, SourceKind};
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
    pub(crate) look: fn(&Model, Moment) -> Vec<Finding>,
    /// The sources that its evidence comes from.
    pub(crate) reads: &'static [SourceKind],
    pub(crate) rules: &'static [Definition],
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
    /// Its usual causes, as things to check; empty if it has none.
    pub check: &'static str,
}

impl Check {
    pub(crate) fn findings(&self, model: &Model, now: Moment) -> Vec<Finding> {
        let mut found = (self.look)(model, now);
        found.retain(|finding| finding.span.state != SpanState::Ended);
        for finding in &mut found {
            // A cause may come from a source that the check does not always read.
            let mut sources = self.reads.to_vec();
            for fact in finding.causes.iter().filter_map(Cause::fact) {
                if let Origin::Reading(source) = fact.origin()
                    && !sources.contains(&source)
                {
                    sources.push(source);
                }
            }
            finding.evidence_ages = evidence_age::of_sources(model, &sources, now);
            if finding.span.interval.is_none() {
                let read_at = self.read_at(&finding.title, model, now);
                finding.span.last_seen = now.earlier(now.since(read_at)).wall;
            }
            if finding.is_quiet() {
                finding.severity = Severity::Info;
                finding.runbook = None;
                finding.causes.clear();
            }
        }
        found.into_iter().map(Finding::says_each_once).collect()
    }

    /// When `fact` was read. The check's other sources date it only if its own has no current answer.
    fn read_at(&self, fact: &Fact, model: &Model, now: Moment) -> Moment {
        if let Origin::Reading(source) = fact.origin()
            && let Some(at) = evidence_age::latest_answer(model, &[source], now)
        {
            return at;
        }
        evidence_age::latest_answer(model, self.reads, now).unwrap_or(now)
    }
}

/// Every check. Append new ones.
pub(crate) static ALL_CHECKS: &[Check] = &[
    member::CHECK,
    release::CHECK,
    statistics::CHECK,
    near_limits::CHECK,
    alarm::CHECK,
    partition::CHECK,
    vip::CHECK,
    vrrp_advert::CHECK,
    balancer::CHECK,
    server::CHECK,
    canary::CHECK,
    missing_server::CHECK,
    unread::CHECK,
    availability::CHECK,
    vhost::CHECK,
    clients::CHECK,
    logins::CHECK,
    threshold::CHECK,
    silent::CHECK,
    replicas::CHECK,
    unroutable::CHECK,
    backlog::CHECK,
    links::CHECK,
    crate::rules::flow::clients::CHECK,
    coverage::CHECK,
    outage::CHECK,
    strain::CHECK,
    restart::CHECK,
    renamed::CHECK,
    hidden::CHECK,
    damage::CHECK,
    denials::CHECK,
    out_of_descriptors::CHECK,
    crate::rules::broker::admission::unread::CHECK,
    stranded::CHECK,
    migration::CHECK,
    applications::CHECK,
    drain::CHECK,
    side_proxies::CHECK,
    slow::CHECK,
    vanishing::CHECK,
    stopped::CHECK,
    repeats::CHECK,
    ports::CHECK,
    lagging::CHECK,
    runs::CHECK,
    unbuilt::CHECK,
    consumers::CHECK,
    reconnects::CHECK,
    returning::CHECK,
    greetings::CHECK,
];

/// The explanations of all possible findings, in check order.
pub fn explanations() -> impl Iterator<Item = &'static Explanation> {
    ALL_CHECKS.iter().flat_map(|check| check.finds)
}

/// The explanation of the finding with this id.
pub fn explanation(id: &str) -> Option<&'static Explanation> {
    explanations().find(|known| known.id.eq_ignore_ascii_case(id))
}

/// Every finding of the model at this moment: worst first, each with its consequences directly below.
pub fn all(model: &Model, now: Moment) -> Vec<Finding> {
    run_checks(model, None, now)
}

/// Like `all`, with what earlier looks have seen: since when each finding is there, and which keep returning.
pub fn review(model: &Model, seen: &mut Seen, now: Moment) -> Vec<Finding> {
    run_checks(model, Some(seen), now)
}

fn run_checks(model: &Model, mut seen: Option<&mut Seen>, now: Moment) -> Vec<Finding> {
    model.remembering(|| {
        let checks = ALL_CHECKS.iter();
        let mut found = checks
            .flat_map(|check| check.findings(model, now))
            .collect();

        symptoms::drop_explained(&mut found);
        if let Some(seen) = &mut seen {
            seen.recall(&mut found, now.wall);
        }
        let mut found = runs::explain(model, found, now);
        roots::assign(model, &mut found, now);
        symptoms::merge_loose(model, &mut found);
        let mut findings = fold::fold(model, found, now);
        impact::add(model, &mut findings, now);
        expected::mark(model, &mut findings, now);
        accepted::mark(model, &mut findings, now);
        next::add(model, &mut findings, now);
        if let Some(seen) = seen {
            seen.record(&mut findings, now.wall);
        }
        changed::add(model, &mut findings, now);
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
pub(crate) fn is_blind(model: &Model, now: Moment) -> bool {
    let mut nodes = model.nodes(now).into_iter();
    nodes.all(|node| node.state == NodeState::Unknown)
}
