//! Owns N3 (the brokers report a partition; Mnesia, up to 4.2) and D16 (their views disagree, the
//! only sign of a partition from 4.3 on). Both name the sides: running members that cannot see each
//! other.

use crate::causes::cause::NextStep;
use crate::facts::MemberFact;
use crate::facts::members::Sides;
use crate::findings::finding::{Finding, Root};
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{IntoTree, Model, Moment, NodeName, SourceKind, Subject};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeSet;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management],
    D16 [Partition, ByPartition, ByMemberRun] {
        title: "members disagree on who is running: a network partition",
        impact: "Clients on the smaller side cannot use queues that have most of their replicas on the \
            other one",
        more: "With Mnesia both sides accept changes that are never merged; with Khepri only the side with \
            a majority does.",
        needs: "The management API of at least two members that disagree.",
        next: "Repair the network first. On Khepri the members then recover automatically; on Mnesia the \
            finding becomes N3.",
        check: "Whether each side reaches the other on ports 4369 and 25672. If it does, a member may have paused, or \
            been overloaded.",
        origin: "RabbitMQ documentation, Clustering and Network Partitions; Net Tick Time.",
    }
    N3 [Partition, ShowsReach] {
        title: "a member reports a past partition",
        impact: "The cluster was split, and each side may have accepted changes of its own",
        more: "Until this is resolved, what clients see depends on the node they reach.",
        needs: "The management API. Only clusters on Mnesia report partitions; on Khepri there is only \
            D16.",
        next: "Choose the side to keep, and run recover-partition: the members of the other side restart, \
            and take over the data of the side that stays.",
        plans: [RecoverPartition],
        origin: "RabbitMQ documentation, Clustering and Network Partitions.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut pairs = model.denials(now);
    if let Some(reported) = reported(model, now) {
        // Members that report a partition disagree in their views too. Only other pairs may still be
        // cut off.
        let met: BTreeSet<NodeName> = model
            .partitions(now)
            .into_iter()
            .map(|(it, _)| it)
            .into_set();
        pairs.retain(|(one, other)| !met.contains(one) || !met.contains(other));
        let sides_now = sides(model, &pairs);
        let is_other = !pairs.is_empty() && sides_now != sides(model, &model.partitions(now));
        // With the same beginning, both would look like one finding twice.
        let title = MemberFact::StillApart { sides: sides_now };
        let apart = is_other.then(|| apart(title, model, &pairs, now));
        return std::iter::once(reported).chain(apart).collect();
    }
    if pairs.is_empty() {
        doubts(model, now)
    } else {
        let sides = sides(model, &pairs);
        vec![apart(MemberFact::Partition { sides }, model, &pairs, now)]
    }
}

/// The finding that reports a partition of the cluster, as opposed to doubt about one member;
/// `None` without one.
pub(crate) fn root(model: &Model, now: Moment) -> Option<Root> {
    let rule = if !model.partitions(now).is_empty() {
        Rule::N3
    } else if !model.denials(now).is_empty() {
        Rule::D16
    } else {
        return None;
    };
    Some(Root::new(rule, model.subject()))
}

/// The members on either side of a partition; empty without one.
pub(crate) fn torn(model: &Model, now: Moment) -> BTreeSet<NodeName> {
    let mut pairs = model.partitions(now);
    pairs.extend(model.denials(now));
    pairs.into_iter().flat_map(|(a, b)| [a, b]).into_set()
}

/// One finding for the whole cluster, because all sides of a partition report it.
fn reported(model: &Model, now: Moment) -> Option<Finding> {
    let pairs = model.partitions(now);
    if pairs.is_empty() {
        return None;
    }
    let is_first = |(one, other): &&(NodeName, NodeName)| {
        one < other || !pairs.contains(&(other.clone(), one.clone()))
    };
    let lines = pairs.iter().filter(is_first);
    let lines = lines.map(|(one, other)| MemberFact::WasCutOff {
        node: one.clone(),
        from: other.clone(),
    });
    // While only one side has noticed, the reports hide that it is the smaller one.
    let denials = model.denials(now);
    let trust = model.best_side(now).filter(|trust| {
        let against = denials.iter().filter(|(_, denied)| denied == trust);
        against.count() * 2 <= model.members().len()
    });
    let sides = sides(model, &pairs);
    let title = MemberFact::Partition { sides };
    let finding = Finding::new(Rule::N3, Severity::Critical, model.subject(), title)
        .evidence(lines)
        .causes([MemberFact::PartitionReported]);
    Some(match trust {
        Some(trust) => {
            finding.answered_by(Runbook::RecoverPartition.command().option("trust", trust))
        }
        None => finding,
    })
}

/// `title` is for a disagreement that lasts.
fn apart(
    title: MemberFact,
    model: &Model,
    pairs: &BTreeSet<(NodeName, NodeName)>,
    now: Moment,
) -> Finding {
    let lines = pairs.iter().map(|(by, node)| MemberFact::Denied {
        by: by.clone(),
        node: node.clone(),
    });
    let since = pairs
        .iter()
        .filter_map(|(_, name)| Some(model.disagreements.get(name)?.since))
        .min();
    let seconds = since.map_or(0, |since| now.since(since).as_secs());
    let finding = if pairs.iter().any(|(_, name)| model.is_settled(name, now)) {
        Finding::new(Rule::D16, Severity::Critical, model.subject(), title)
    } else {
        let title = doubt(model, pairs);
        Finding::new(Rule::D16, Severity::Warning, model.subject(), title).step(NextStep::Wait(
            "wait a moment: members disagree while one starts or stops, and go on disagreeing if \
             the network is cut"
                .into(),
        ))
    };
    finding
        .evidence(lines)
        .evidence((seconds > 0).then_some(MemberFact::DisagreementAge { seconds }))
}

/// A disagreement that may still pass.
fn doubt(model: &Model, pairs: &BTreeSet<(NodeName, NodeName)>) -> MemberFact {
    let doubters = pairs.iter().map(|(by, _)| by).into_set();
    let doubted = pairs.iter().map(|(_, name)| name).into_set();
    if doubters.is_disjoint(&doubted) {
        MemberFact::OneSidedDoubt {
            doubters: doubters.into_iter().cloned().collect(),
            doubted: doubted.into_iter().cloned().collect(),
        }
    } else {
        MemberFact::MutualDoubt {
            sides: sides(model, pairs),
        }
    }
}

fn sides(model: &Model, pairs: &BTreeSet<(NodeName, NodeName)>) -> Sides {
    let torn: BTreeSet<&NodeName> = pairs.iter().flat_map(|(a, b)| [a, b]).into_set();
    let meets = |a: &NodeName, b: &NodeName| {
        let apart = |x: &NodeName, y: &NodeName| pairs.contains(&(x.clone(), y.clone()));
        !apart(a, b) && !apart(b, a)
    };
    let mut sides: Vec<Vec<NodeName>> = Vec::new();
    let members = model.members();
    for name in members.iter().filter(|name| torn.contains(name)) {
        let fits = |side: &&mut Vec<NodeName>| side.iter().all(|other| meets(other, name));
        match sides.iter_mut().find(fits) {
            Some(side) => side.push(name.clone()),
            None => sides.push(vec![name.clone()]),
        }
    }
    // If a member can reach a member on another side, only some links are cut.
    let crossed = sides.iter().enumerate().any(|(at, side)| {
        let others = sides.iter().skip(at + 1).flatten();
        let mut links = others.flat_map(|other| side.iter().map(move |one| (one, other)));
        links.any(|(one, other)| meets(one, other))
    });
    if !crossed {
        return Sides::Clear(sides);
    }
    let cut = pairs
        .iter()
        .map(|(a, b)| (a.min(b).clone(), a.max(b).clone()));
    Sides::CutLinks(cut.into_set().into_iter().collect())
}

/// Reports members that do not answer and that their peers disagree about: they may be going down.
fn doubts(model: &Model, now: Moment) -> Vec<Finding> {
    model
        .members()
        .iter()
        .filter(|name| model.is_disputed(name, now))
        .filter_map(|name| {
            let since = model.disagreements.get(name)?.since;
            let says = model.views_on(name, now).filter_map(|(host, report)| {
                let by = host.clone();
                Some(if report.node(name)?.running? {
                    MemberFact::SeenRunning { by }
                } else {
                    MemberFact::SeenNotRunning { by }
                })
            });
            let title = MemberFact::PeersDisagree { node: name.clone() };
            let seconds = now.since(since).as_secs();
            Some(
                Finding::new(
                    Rule::D16,
                    Severity::Warning,
                    Subject::Node(name.clone()),
                    title,
                )
                .evidence(says)
                .evidence((seconds > 0).then_some(MemberFact::DisagreementAge { seconds }))
                .follows(Root::member(name)),
            )
        })
        .collect()
}
