//! Owns the manual step for a member that no runbook can help: its host is silent, rmqtop has no SSH
//! to it, or it only needs time.

use super::{cut_off, on_cluster, on_member};
use crate::causes::cause::NextStep;
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::rules::Rule;
use rmqtop_model::{Model, Moment, NodeState, NodeView, Rmqtop, ServiceNames};
use rmqtop_runbooks::{Advice, Runbook, advice};

/// Gives a finding about a member its step, or says what follows a step that only looks.
pub(super) fn complete(model: &Model, finding: &mut Finding, now: Moment) {
    let Some(name) = model.node_of(&finding.subject) else {
        return;
    };
    let node = model.node(&name, now);
    cut_off::explain(model, &node, finding, now);
    let needs_one = finding.severity == Severity::Critical
        || finding.rule == Rule::N2
        || node.state == NodeState::Starting;
    if finding.runbook.is_some() || !needs_one {
        return;
    }
    let mut causes = finding.causes.iter_mut();
    match causes.find_map(|cause| cause.step.as_mut()) {
        Some(look) if node.state == NodeState::NotRunning && node.host.is_some() => {
            *look = advice!("{}; then {}", look, by_state(model, &node, now)).into();
        }
        Some(_) => {}
        None => finding.causes.push(by_state(model, &node, now).into()),
    }
}

fn by_state(model: &Model, node: &NodeView<'_>, now: Moment) -> NextStep {
    let usual = ServiceNames::default();
    let services = node.host.map_or(&usual, |host| &host.services);
    let name = &node.name;
    let host = node
        .host
        .map_or_else(|| name.host_part(), |host| host.name.as_str());
    let start = services.ordering(&services.broker, "start");
    let start_app = services.tool("rabbitmqctl start_app");
    NextStep::Manual(match node.state {
        NodeState::Unreachable => silent(model, node, host, now),
        NodeState::Starting | NodeState::Restarting => {
            return NextStep::Wait(advice!(
                "wait for it to start ({} on {host} shows its progress); if that never comes, {}",
                services.log_of(&services.broker),
                on_member(model, Runbook::StopNode, name)
            ));
        }
        NodeState::Hung => advice!(
            "{} on {host}, then {start}",
            services.ordering(&services.broker, "kill -s KILL")
        ),
        NodeState::Running if node.draining == Some(true) => {
            advice!("{} on {host}", services.tool("rabbitmq-upgrade revive"))
        }
        // Starting a node that is no member would not make it one.
        _ if node.state == NodeState::Running || node.member == Some(false) => advice!(
            "take its server out of the load balancers; give rmqtop SSH to {host} (`rmqtop \
             init root@{host}`), and {} names the runbook that makes it a member",
            model.aim.quoted(Rmqtop::Check)
        ),
        NodeState::AppStopped => advice!("{start_app} on {host}"),
        NodeState::Down => advice!("{start} on {host}"),
        NodeState::Running | NodeState::NotRunning | NodeState::Unknown => {
            advice!("{start} on {host}, or {start_app} if only its app is stopped")
        }
    })
}

fn silent(model: &Model, node: &NodeView<'_>, host: &str, now: Moment) -> Advice {
    let back = format!("power {host} on, or restore its network");
    if !node.known.up.is_empty() {
        return advice!("{back}; then {}", model.aim.quoted(Rmqtop::Check));
    }
    let (running, members) = model.strength(now);
    let without = if running * 2 > members {
        on_member(model, Runbook::Forget, &node.name)
    } else {
        on_cluster(
            model,
            Runbook::RecoverLostNode.command().left_open("--fenced"),
        )
    };
    advice!("{back}; if it is lost for good, {}", without)
}
