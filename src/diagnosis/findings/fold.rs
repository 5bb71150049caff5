//! Owns the order of findings: the worst cause first, each followed by its consequences.

use super::Severity;
use super::finding::{Finding, Root};
use crate::facts::SymptomFact;
use crate::rules::broker::partition;
use crate::rules::{Rule, Trait};
use rmqtop_model::queues::family;
use rmqtop_model::{IntoTree, Membership, Model, Moment, Ordered, QueueGroup, StateRule, Subject};
use std::collections::{BTreeMap, BTreeSet};

/// The longest chain of consequences is partition, majority, backend, server.
const LEVELS: usize = 3;

/// Up to this many findings of one rule stand apart.
const APART: usize = 5;

/// Groups and sorts findings that have been linked.
pub(super) fn fold(model: &Model, mut findings: Vec<Finding>, now: Moment) -> Vec<Finding> {
    let apart = partition::root(model, now);
    group(model, &mut findings);
    settle(&mut findings, apart.as_ref());
    let is_blind = model
        .nodes(now)
        .iter()
        .all(|node| node.rule == StateRule::NothingAnswers);
    in_order(
        findings,
        apart.as_ref(),
        is_blind.then_some(Severity::Warning),
    )
}

/// Puts many findings of one rule that have no other root below a common one.
fn group(model: &Model, findings: &mut Vec<Finding>) {
    let is_loose = |it: &Finding| it.unlisted.is_some() && it.consequence_of.is_none();
    let loose = findings.iter().filter(|it| is_loose(it));
    for rule in loose.map(|it| it.rule).into_set() {
        let members = findings
            .iter_mut()
            .filter(|it| it.rule == rule && is_loose(it));
        let members: Vec<&mut Finding> = members.collect();
        let families = families(&members);
        let worst = members.iter().rev().max_by_key(|it| it.severity);
        let Some(worst) = worst.filter(|_| members.len() > APART || !families.is_empty()) else {
            continue;
        };
        let unlisted = members.iter().filter_map(|it| it.unlisted).max();
        let others = members.len() - 1 + unlisted.unwrap_or(0);
        let fact = Box::new(worst.title.clone());
        let common = Finding {
            title: SymptomFact::MoreLikeIt { fact, others }.into(),
            subject: model.subject(),
            unlisted: None,
            ..Finding::clone(worst)
        };
        for member in members {
            member.consequence_of = Some(common.as_root());
            member.is_in_family = families.contains_key(&member.subject);
        }
        let families: BTreeSet<QueueGroup> = families.into_values().into_set();
        let names = families
            .iter()
            .take(APART)
            .cloned()
            .map(|family| SymptomFact::FamilyConcerned { family });
        findings.push(
            common
                .evidence(names)
                .also_about(families.into_iter().map(Subject::QueueGroup)),
        );
    }
}

/// The family of each of these findings' queues that has one among them.
fn families(findings: &[&mut Finding]) -> BTreeMap<Subject, QueueGroup> {
    let queues = findings.iter().filter_map(|finding| {
        let Subject::Queue { vhost, name } = &finding.subject else {
            return None;
        };
        Some((vhost, name))
    });
    let queues: Vec<_> = queues.collect();
    let mut families = BTreeMap::new();
    for group in family::group(&queues, |(vhost, name)| (*vhost, name.0.raw())) {
        let Some(pattern) = group.pattern else {
            continue;
        };
        for &(vhost, name) in group.members {
            families.insert(
                Subject::queue(vhost, name),
                QueueGroup(Membership::Family(vhost.clone(), pattern.clone())),
            );
        }
    }
    families
}

/// Attaches indirect consequences directly to the root cause.
fn settle(findings: &mut [Finding], apart: Option<&Root>) {
    let causes: BTreeMap<Root, Root> = findings
        .iter()
        .filter_map(|finding| Some((finding.as_root(), finding.consequence_of.clone()?)))
        .into_map();
    for finding in &mut *findings {
        for _level in 0..LEVELS {
            let root = finding.consequence_of.as_ref();
            if let Some(above) = root.and_then(|root| causes.get(root)) {
                finding.consequence_of = Some(above.clone());
            }
        }
    }
    let follows: BTreeSet<Root> = findings
        .iter()
        .filter(|finding| finding.consequence_of.is_some())
        .map(Finding::as_root)
        .into_set();
    let mut below: BTreeMap<Root, (BTreeSet<Rule>, Severity)> = BTreeMap::new();
    for finding in &mut *findings {
        let root = finding.consequence_of.as_ref();
        if root.is_some_and(|root| follows.contains(root)) {
            finding.consequence_of = None;
        }
        if let Some(root) = &finding.consequence_of {
            let first = (BTreeSet::new(), Severity::Info);
            let (ids, worst) = below.entry(root.clone()).or_insert(first);
            ids.insert(finding.rule);
            if apart == Some(root) || finding.rule.has(Trait::Queues) {
                *worst = finding.severity.max(*worst);
            }
        }
    }
    for finding in findings {
        let Some((ids, worst)) = below.remove(&finding.as_root()) else {
            continue;
        };
        finding.consequences = ids.into_iter().collect();
        // A cause is as severe as its effect on queues, and a partition as any of its effects.
        finding.severity = finding.severity.max(worst);
    }
}

/// The cluster as a whole comes before its members: partition, then majority, then the rest.
fn rank(finding: &Finding, apart: Option<&Root>) -> u8 {
    if apart == Some(&finding.as_root())
        || (finding.severity == Severity::Info
            && finding.rule.has(Trait::Symptom)
            && !finding.is_note())
    {
        0
    } else if matches!(finding.rule, Rule::N5 | Rule::R1) {
        1
    } else {
        2 + u8::from(finding.rule.has(Trait::Late))
    }
}

fn in_order(
    findings: Vec<Finding>,
    apart: Option<&Root>,
    outdated: Option<Severity>,
) -> Vec<Finding> {
    let (mut below, mut roots): (Vec<_>, Vec<_>) = findings
        .into_iter()
        .partition(|finding| finding.consequence_of.is_some());
    let by_weight = |a: &Finding, b: &Finding| {
        b.severity
            .cmp(&a.severity)
            .then_with(|| rank(a, apart).cmp(&rank(b, apart)))
            .then_with(|| a.as_root().cmp(&b.as_root()))
    };
    roots.order_by(by_weight);
    // While no host answers, that matters more than the last warnings.
    roots.order_by_key(|root| Some(root.severity) == outdated || root.severity == Severity::Info);
    below.order_by(by_weight);
    let mut all = Vec::new();
    for root in roots {
        let own = root.as_root();
        all.push(root);
        let (its, rest) = below
            .into_iter()
            .partition(|finding: &Finding| finding.consequence_of.as_ref() == Some(&own));
        below = rest;
        all.extend::<Vec<Finding>>(its);
    }
    all
}
