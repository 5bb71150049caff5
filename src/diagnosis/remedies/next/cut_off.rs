//! Owns why a stopped member cannot come back although others run: its host reaches none of them. Its
//! start would only wait, and its log does not say for what.

use super::{access, names};
use crate::causes::cause::{Cause, NextStep};
use crate::facts::MemberFact;
use crate::findings::finding::Finding;
use crate::remedies::remedy::Remedy;
use rmqtop_model::text::words::and;
use rmqtop_model::{Found, Met, Model, Moment, NodeState, NodeView, Rmqtop, SourceKind};
use rmqtop_runbooks::{Runbook, advice};
use std::net::IpAddr;

/// Whether the hosts should try each other's ports. A silent one would only delay the answer.
pub(crate) fn needs_ports(model: &Model, now: Moment) -> bool {
    let nodes = model.nodes(now);
    let any = |states: &[NodeState]| nodes.iter().any(|it| states.contains(&it.state));
    let waits = nodes.iter().any(could_start) && any(&[NodeState::Running, NodeState::Starting]);
    model.expected.is_empty()
        && (waits || nodes.iter().any(|it| it.known.peers_wait) || !model.denials(now).is_empty())
        && !any(&[NodeState::Unreachable, NodeState::Hung])
}

fn could_start(node: &NodeView<'_>) -> bool {
    matches!(
        node.state,
        NodeState::Down | NodeState::AppStopped | NodeState::Starting | NodeState::Restarting
    )
}

/// Puts the repair of the network before the member's start, and before any other repair.
pub(super) fn explain(model: &Model, node: &NodeView<'_>, finding: &mut Finding, now: Moment) {
    let Some((cause, repair)) = obstacle(model, node, now) else {
        return;
    };
    let starts = |it: &&Remedy| it.runbook != Runbook::StopNode;
    let then = finding.runbook.as_ref().filter(starts);
    let then = then.and_then(|_| access::own_step(model, finding));
    let then = then.unwrap_or_else(|| model.aim.quoted(Rmqtop::Check).into());
    finding.runbook = None;
    finding.drop_steps();
    finding.causes.insert(0, cause);
    let step = NextStep::Manual(advice!("{repair}; then {}", then));
    finding.causes.push(step.into());
}

/// The cause and its repair.
fn obstacle(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<(Cause, String)> {
    let host = &node.host.filter(|_| could_start(node))?.name;
    let report = Model::current(&model.names, host, SourceKind::Names, now)?;
    let mut running = model.nodes(now);
    // After a restart of all hosts, those that are starting wait for each other.
    let has_running = running.iter().any(|it| it.state == NodeState::Running);
    let wanted = if has_running {
        NodeState::Running
    } else {
        NodeState::Starting
    };
    running.retain(|it| it.state == wanted && it.host.is_some() && it.name != node.name);
    let peers: Vec<String> = running
        .iter()
        .map(|peer| peer.name.host_part().to_owned())
        .collect();
    let others = and(&peers);
    running.first()?;
    let is_unknown = |it: &NodeView<'_>| {
        it.name.host_part().parse::<IpAddr>().is_err()
            && matches!(report.finds(&it.name, &[]), Found::Nowhere)
    };
    if running.iter().all(is_unknown) {
        let cause = Cause::from(MemberFact::NamesUnknown {
            host: host.clone(),
            names: peers,
        });
        let repair = format!("put the name and address of every member into /etc/hosts on {host}");
        return Some((cause, repair));
    }
    let is_barred = |it: &NodeView<'_>| {
        let mut ports = report.ports_of(&it.name);
        ports.any(|port| port.door.joins() && matches!(port.met, Met::Silent | Met::Rejected))
    };
    let stale = names::stale(model, now);
    let is_stale = |it: &NodeView<'_>| {
        stale
            .iter()
            .any(|name| name.on == host && *name.node == it.name)
    };
    if running.iter().any(is_stale) && running.iter().all(|it| is_stale(it) || is_barred(it)) {
        return names::blame(&stale, host);
    }
    running.iter().all(is_barred).then(|| {
        let cause = Cause::from(MemberFact::PeersUnreachable {
            host: host.clone(),
            peers,
        });
        let repair = format!(
            "restore the network from {host} to {others} (ports 4369 and 25672, in both directions)"
        );
        (cause, repair)
    })
}
