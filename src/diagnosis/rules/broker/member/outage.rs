//! Owns the way out of a lost majority (N5): start what can be started, repair a member first, or choose between
//! waiting for silent hosts and giving them up. Only the operator can make that choice.

use crate::causes::cause::{Cause, NextStep};
use crate::facts::members::{MemberFact, state_reasons};
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::remedies::next::{on_cluster, on_member};
use crate::remedies::remedy::Remedy;
use crate::rules::Rule;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    MetadataStore, Model, Moment, NodeFiles, NodeState, NodeView, Patience, StartFault,
};
use rmqtop_runbooks::{Runbook, advice};

/// What a member that is away needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Need {
    /// Its host.
    Host,
    Start,
    /// The other members.
    Peers,
    /// What its own finding says.
    Repair,
}

fn need(node: &NodeView<'_>, own: Option<&Finding>) -> Need {
    let runbook = own.and_then(|it| it.runbook.as_ref()).map(|it| it.runbook);
    let log = node.known.service.as_ref().map(|it| it.log.as_slice());
    let fault = log.and_then(StartFault::read).map(|(fault, _)| fault);
    if node.state == NodeState::Unreachable {
        Need::Host
    } else if matches!(runbook, Some(Runbook::StartNode | Runbook::StartApp)) {
        Need::Start
    } else if !matches!(node.state, NodeState::Starting | NodeState::Restarting) {
        Need::Repair
    } else if fault.map_or(node.state == NodeState::Starting, StartFault::waits) {
        Need::Peers
    } else {
        Need::Repair
    }
}

fn disks(model: &Model, now: Moment) -> impl Iterator<Item = &NodeFiles> {
    let hosts = model.inventory.nodes();
    hosts.filter_map(move |(host, _)| model.files_of(&host.name, now))
}

/// The metadata store according to the brokers, or else to their disks.
pub(super) fn store(model: &Model, now: Moment) -> Option<MetadataStore> {
    let of_disks = || disks(model, now).find_map(|files| files.store);
    model.capability(now).store.or_else(of_disks)
}

/// Whether the members whose hosts answer can start without the `silent` ones.
fn can_start(
    model: &Model,
    silent: &[&NodeView<'_>],
    (away, all): (usize, usize),
    now: Moment,
) -> bool {
    let outlived_them = |files: &NodeFiles| {
        let saw_none = |ran: &Vec<_>| silent.iter().all(|node| !ran.contains(&node.name));
        files.patience == Patience::Forced || files.ran.as_ref().is_some_and(saw_none)
    };
    let is_majority = silent.len() * 2 < all;
    silent.is_empty()
        || match store(model, now) {
            // A minority on Mnesia would start too, but serve no quorum queue, or pause again.
            Some(MetadataStore::Mnesia) => {
                is_majority && (away < all || disks(model, now).any(outlived_them))
            }
            Some(MetadataStore::Khepri) => is_majority,
            None => false,
        }
}

/// Gives N5 its advice. `found` has the members' own findings; while none runs, one member cannot be started
/// alone, so theirs get the same advice.
pub(super) fn advise(
    model: &Model,
    finding: Finding,
    (away, all): (&[&NodeView<'_>], usize),
    found: &mut [Finding],
    now: Moment,
) -> Finding {
    let own = |node: &NodeView<'_>| found.iter().find(|it| it.subject == node.subject());
    let with = |wanted: Need| -> Vec<&NodeView<'_>> {
        away.iter()
            .copied()
            .filter(|it| need(it, own(it)) == wanted)
            .collect()
    };
    let (silent, stopped, broken) = (with(Need::Host), with(Need::Start), with(Need::Repair));
    if !broken.is_empty() {
        // start-cluster refuses beside a broken member, so N5 borrows the step of a member.
        return finding.evidence([MemberFact::EachHasFinding]);
    }
    let names = |nodes: &[&NodeView<'_>]| and(nodes.iter().map(|it| &it.name));
    let can_start = can_start(model, &silent, (away.len(), all), now);
    let next = if can_start && !stopped.is_empty() {
        None
    } else if silent.is_empty() {
        Some(NextStep::Wait(advice!(
            "wait for {} to start; if that never comes, {}",
            names(away),
            match on_cluster(model, Runbook::StartCluster) {
                NextStep::Run(..) => advice!(
                    "{} reports what each waits for",
                    Runbook::StartCluster.command().run(&model.aim)
                ),
                NextStep::Manual(_) | NextStep::Wait(_) =>
                    "the end of each log says what it waits for".into(),
            }
        )))
    } else if silent.len() == all {
        Some(NextStep::Wait(
            "wait for the hosts, or restore the network path to them; \
             nothing can be done from here"
                .into(),
        ))
    } else {
        Some(NextStep::Wait(advice!(
            "wait for the host of {}, and then {} loses nothing; if that never comes, make sure \
             that the lost hosts stay off, and then {}",
            names(&silent),
            Runbook::StartCluster.named(),
            on_cluster(
                model,
                Runbook::RecoverLostNode.command().left_open("--fenced")
            )
        )))
    };
    let runbook = next.is_none().then(|| Remedy::from(Runbook::StartCluster));
    let starts_alone = |it: &&mut Finding| {
        away.len() == all && stopped.iter().any(|node| node.subject() == it.subject)
    };
    for member in found.iter_mut().filter(starts_alone) {
        member.runbook.clone_from(&runbook);
        member.causes.extend(next.clone().map(Cause::from));
    }
    Finding {
        runbook,
        ..finding.causes(next)
    }
}

/// N1 for a node that the cluster does without, and whose host is silent.
pub(super) fn given_up(model: &Model, node: &NodeView<'_>) -> Finding {
    let name = &node.name;
    let title = MemberFact::FormerMemberSilent { node: name.clone() };
    Finding::new(Rule::N1, Severity::Warning, node.subject(), title)
        .evidence(state_reasons(node))
        .step(advice!(
            "if its host returns, {}; if not, remove it from your configuration",
            on_member(model, Runbook::Rejoin, name)
        ))
}

/// The only node that answers is a cluster of its own, with queues. Another one that would start, or is waiting, has
/// either been given up, or has the data that the first has lost.
pub(super) fn beside_last_member(model: &Model, nodes: &[NodeView<'_>], found: &mut [Finding]) {
    for node in nodes {
        let own = found.iter_mut().find(|it| it.subject == node.subject());
        let Some(own) = own.filter(|it| matches!(need(node, Some(it)), Need::Start | Need::Peers))
        else {
            continue;
        };
        own.runbook = None;
        own.drop_steps();
        let step = NextStep::Manual(advice!(
            "the running node does not list it. If the cluster has continued without it, {}; if \
             this node has the cluster's data, {}",
            on_member(model, Runbook::Rejoin, &node.name),
            Runbook::StartCluster.command()
        ));
        own.causes.push(step.into());
    }
}
