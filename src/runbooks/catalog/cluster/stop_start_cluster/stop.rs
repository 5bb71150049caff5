//! Owns `stop-cluster`: every member stops, the one on the VIP's host last. On Mnesia the last one
//! must be a disc member, because a RAM member cannot start a cluster; on Khepri the order does not
//! matter.

use super::{id, members};
use crate::effects::blast;
use crate::prelude::*;
use rmqtop_forecast::outage::impact;
use rmqtop_model::WholeStop;

const DEADLINE: Duration = Duration::from_secs(180);

/// Plans the stop of every member.
pub(crate) fn plan(asked: Asked<'_>) -> Result<Draft, Refusal> {
    let mut checks = Checks::new(asked.action);
    let (order, away) = in_order(asked)?;
    let Some(first) = order.first().copied() else {
        return Err(checks.refused("no member's host answers, so nothing can be stopped"));
    };
    checks.make(&FRESH_EVERYWHERE, first);
    for target in &order {
        let unseen = "so rmqtop cannot tell what it would stop";
        checks.require(*target, Target::is_seen, unseen)?;
    }
    let running: Vec<_> = running(&order).collect();
    check(&mut checks, first, &order, &running);
    for target in &away {
        checks.found(&OUT_OF_REACH, left_out(*target));
    }
    let names: Vec<_> = order.iter().map(|target| target.node.clone()).collect();
    let steps = order.iter().enumerate().map(|(at, target)| {
        let (before, rest) = names.split_at(at);
        step(*target, before, rest.get(1..).unwrap_or_default())
    });
    let steps = steps.collect();
    if running.is_empty() {
        return checks.plan(first, Vec::new(), steps);
    }
    let blast = blast::of_whole_stop(asked.model, asked.now);
    let mut draft = checks.plan(first, blast, steps)?;
    draft.plan.stop = Some(record(asked, &order));
    Ok(draft)
}

fn running<'g, 'a>(order: &'g [Target<'a>]) -> impl Iterator<Item = Target<'a>> + 'g {
    let all = order.iter().copied();
    all.filter(|target| target.state == NodeState::Running)
}

/// The members in the order in which they stop, and those whose hosts are unreachable. First the
/// ones that are already stopped, then RAM members, then those that lead few queues; last the one
/// on the VIP's host.
fn in_order(asked: Asked<'_>) -> Result<(Vec<Target<'_>>, Vec<Target<'_>>), Refusal> {
    let (away, mut order): (Vec<_>, Vec<_>) = members(asked)?
        .into_iter()
        .partition(|target| target.state == NodeState::Unreachable);
    order.order_by_key(|target| {
        let state = target.state;
        (
            state == NodeState::Running,
            state != NodeState::Down,
            !is_ram(*target),
            asked.model.holds_a_vip(&target.host.name, asked.now),
            impact::stop_impact(asked.model, target.node, asked.now).leaders,
        )
    });
    Ok((order, away))
}

fn is_ram(target: Target<'_>) -> bool {
    let view = target.model.node(target.node, target.now);
    view.node_type == Some(NodeType::Ram)
}

fn check(checks: &mut Checks<'_>, first: Target<'_>, order: &[Target<'_>], running: &[Target<'_>]) {
    let Target { model, now, .. } = first;
    let Some(last_to_run) = running.last() else {
        for check in [&CAPABILITY, &PARTITION, &CONNECTIONS] {
            checks.skip(check, "no member runs: nothing is stopped");
        }
        return;
    };
    checks.make(&CAPABILITY, first);
    checks.advise(&PARTITION, first);
    for check in [&QUORUM, &MAJORITY] {
        let why = "every member is stopped on purpose: quorums return when the members start";
        checks.skip(check, why);
    }
    let last = order.last().unwrap_or(last_to_run).node;
    let can_start = if model.capability(now).store == Some(MetadataStore::Khepri) {
        moot("on Khepri the order does not matter: a majority starts together")
    } else if is_ram(*last_to_run) {
        no(format!(
            "{last} would stop last, and is a RAM member: it cannot start alone"
        ))
        .instead(advice!(
            "start a disc member first: {}",
            Runbook::StartNode.command().placeholder("NODE")
        ))
    } else {
        yes(format!("{last} stops last, and has to start first"))
    };
    checks.found(&LAST_CAN_START, can_start);
    let connections = match model.connection_count(now) {
        Some(0) => yes("none"),
        Some(open) => no(format!("{} would be closed", count(open, "connection"))),
        None => unknown("the number of connections that would be closed is not known"),
    };
    checks.found(&CONNECTIONS, connections);
}

/// A member that is out of reach is not stopped, and must not be running.
fn left_out(target: Target<'_>) -> Judgement {
    let (node, host) = (target.node, &target.host.name);
    let peers = target.model.peers_say(node, target.now);
    if peers.iter().any(|(_, runs)| *runs) {
        no(format!(
            "{node} runs according to the others, but {host} does not answer"
        ))
        .instead(aiming(
            target.model,
            format!("restore {host} or the connection to it first"),
        ))
    } else if peers.is_empty() {
        warning(format!(
            "{host} does not answer, and no other member can be asked"
        ))
    } else {
        warning(format!(
            "{node} is left out: {host} does not answer, and no member sees it"
        ))
    }
}

fn step(target: Target<'_>, before: &[NodeName], after: &[NodeName]) -> Step {
    let (node, service) = (target.node, target.service());
    let title = if after.is_empty() {
        format!("stop {service} of {node}, as the last one")
    } else {
        format!("stop {service} of {node}, before {}", and(after))
    };
    // The members that stopped before must still be stopped, or the recorded order is wrong.
    let stayed = (!before.is_empty()).then(|| Question::stopped(before.to_vec()));
    target
        .step(&id("stop", node), title, DEADLINE)
        .sends(target.systemd(ServiceVerb::Stop))
        .only_if(Vec::from_iter(stayed))
        .proved_by([Question::stopped(vec![node.clone()])])
}

/// Facts that help when the cluster starts again.
fn record(asked: Asked<'_>, order: &[Target<'_>]) -> WholeStop {
    let Asked { model, now, .. } = asked;
    let rows = model.all_queues(now).ok().map(|page| &page.rows);
    let survives = |row: &&QueueRow| row.durable == Some(true) && row.exclusive != Some(true);
    let single = order.iter().filter(|_| rows.is_some()).map(|target| {
        let node = target.node;
        (
            node.clone(),
            impact::removal_impact(model, node, now).deleted,
        )
    });
    WholeStop {
        order: order.iter().map(|target| target.node.clone()).collect(),
        running: running(order).map(|target| target.node.clone()).collect(),
        durable_queues: rows.map(|rows| rows.iter().filter(survives).count() as u64),
        messages: model.figures(now).messages,
        single: single.collect(),
    }
}
