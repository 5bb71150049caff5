//! Puts each finding below the one that explains it. A check may say which state its finding only shows; for a symptom,
//! the linker decides.

use super::cause::Why;
use super::linker::Occurrence;
use super::present;
use crate::findings::Severity;
use crate::findings::finding::{Finding, Root};
use crate::rules::broker::{admission, partition};
use crate::rules::flow::drain;
use crate::rules::{Rule, Trait};
use rmqtop_model::{IntoTree, Model, Moment, NodeName, StateRule, Subject};
use std::collections::{BTreeMap, BTreeSet};

/// The findings that can explain others.
struct Roots<'a> {
    model: &'a Model,
    causes: Vec<(&'a Finding, Occurrence)>,
    severities: BTreeMap<Root, Severity>,
    /// The finding that reports a partition, and the members in it.
    partition: Option<Root>,
    torn: BTreeSet<NodeName>,
    now: Moment,
}

pub(crate) fn assign(model: &Model, findings: &mut [Finding], now: Moment) {
    let ongoing = findings.iter().filter(|finding| !finding.is_quiet());
    let causes = ongoing
        .clone()
        .map(|finding| (finding, present::cause(model, finding, now)));
    let roots = Roots {
        model,
        causes: causes
            .filter(|(_, cause)| !cause.harms.is_empty())
            .collect(),
        severities: ongoing
            .map(|finding| (finding.as_root(), finding.severity))
            .into_map(),
        partition: partition::root(model, now),
        torn: partition::torn(model, now),
        now,
    };
    let found: Vec<Option<Root>> = findings.iter().map(|finding| roots.find(finding)).collect();
    let mut confirmed = Vec::new();
    for (finding, root) in findings.iter_mut().zip(found) {
        let Some(root) = root else { continue };
        if finding.rule.has(Trait::Symptom) || finding.blames_peers {
            finding
                .causes
                .retain(|cause| cause.why != Some(Why::NotKnown(None)));
        }
        if finding.rule == Rule::F2 && present::reports_errors(root.rule) {
            confirmed.push(root.clone());
        }
        finding.consequence_of = Some(root);
    }
    // An error that may be a habit is none if the traffic of that client has stopped with it.
    for finding in findings {
        if confirmed.contains(&finding.as_root()) {
            finding.severity = finding.severity.max(Severity::Warning);
        }
    }
}

impl Roots<'_> {
    fn find(&self, finding: &Finding) -> Option<Root> {
        if finding.is_quiet() {
            return None;
        }
        self.state_behind(finding)
            .or_else(|| self.gravest_cause(finding))
    }

    fn gravest_cause(&self, finding: &Finding) -> Option<Root> {
        if present::harms_suffered(finding).is_empty() {
            return None;
        }
        let effect = present::effect(self.model, finding, self.now);
        let causes = self.causes.iter().rev();
        let (gravest, _) = causes
            .filter(|(other, cause)| other.rule != finding.rule && cause.explains(&effect))
            .max_by_key(|(other, _)| other.severity)?;
        Some(gravest.as_root())
    }

    /// The reported state that this finding only shows.
    fn state_behind(&self, finding: &Finding) -> Option<Root> {
        let model = self.model;
        let own = finding.as_root();
        let about = model.node_of(&finding.subject);
        let by_partition = self.partition.clone().filter(|_| {
            finding.rule.has(Trait::ByPartition) && self.follows_partition(finding, about.as_ref())
        });
        let turned_away = admission::explaining(model, finding, about.as_ref());
        let member = about
            .map(Subject::Node)
            .filter(|_| finding.rule.has(Trait::Server));
        let member = member.or_else(|| Some(finding.part_of.as_ref()?.subject.clone()));
        let by_member = member.map(|subject| {
            [Rule::N13, Rule::N1, Rule::N2, Rule::N4, Rule::N10]
                .map(|rule| Root::new(rule, subject.clone()))
        });
        let mut states = by_partition
            .into_iter()
            .chain(turned_away)
            .chain(drain::explaining(
                model,
                finding,
                &self.severities,
                self.now,
            ))
            .chain(self.misconfiguration(finding))
            .chain(by_member.into_iter().flatten())
            .chain(finding.part_of.clone());
        // Clients that cannot connect are never folded into a less severe finding, which may only
        // be a guess. A partition takes on their severity instead.
        let least = if finding.rule.has(Trait::Path) {
            finding.severity
        } else {
            Severity::Info
        };
        states.find(|root| {
            let is_enough =
                |severity: &Severity| *severity >= least || self.partition.as_ref() == Some(root);
            *root != own && self.severities.get(root).is_some_and(is_enough)
        })
    }

    /// The fault on a host that explains a finding whose own check cannot see it.
    fn misconfiguration(&self, finding: &Finding) -> Option<Root> {
        let explains = |root: &&Root| match (root.rule, finding.rule) {
            (Rule::H7, Rule::D19 | Rule::D20 | Rule::D25)
            | (Rule::V4, Rule::D19)
            | (Rule::N15, _)
            | (Rule::N13, Rule::S6) => true,
            (Rule::N13, Rule::N1) => root.subject == finding.subject,
            _ => false,
        };
        self.severities.keys().find(explains).cloned()
    }

    /// Whether a partition explains the finding. Anything that crosses the partition may fail, but the
    /// fault of a single host is not a consequence, nor is a member's fault with evidence beyond its
    /// peers' reports. A source failure counts only if the broker itself is not answering.
    fn follows_partition(&self, finding: &Finding, about: Option<&NodeName>) -> bool {
        let model = self.model;
        let torn = &self.torn;
        match (finding.rule, about) {
            (Rule::N5 | Rule::Q1 | Rule::Q2, None) => {
                model.members().iter().all(|node| torn.contains(node))
            }
            // Beside N3: some members have met again, and others not yet.
            (Rule::D16, _) => about.is_none(),
            // With pause_minority a member stops its own app.
            (Rule::N1, Some(node)) => {
                let rule = model.node(node, self.now).rule;
                let by_peers = matches!(rule, StateRule::PeersAlone | StateRule::Disputed);
                torn.contains(node) && (by_peers || rule == StateRule::AppStopped)
            }
            (Rule::S1, Some(node)) => finding.part_of.is_some() && torn.contains(node),
            _ => about.is_some_and(|node| torn.contains(node)),
        }
    }
}
