//! Words the repair of a program that does not start, and of queues without a majority. Findings, refusals and failed
//! steps share these.

use crate::prelude::*;
use rmqtop_model::{Diagnosis, Feature, Repair, Startup};

/// The repair and what follows it, as the words after `next: `.
pub fn of_start(startup: Startup<'_>, diagnosis: &Diagnosis) -> Advice {
    let Startup { model, host, .. } = startup;
    let name = &host.name;
    let on_node = |runbook: Runbook| runbook.command().words(&host.node).run(&model.aim);
    match &diagnosis.repair {
        Repair::Manual(step) if model.takes_commands(host) => {
            advice!("on {name}, {step}; then {}", start(startup).run(&model.aim))
        }
        Repair::Manual(step) => {
            let start = host.services.ordering(startup.service(), "start");
            advice!("on {name}, {step}; then {start} there")
        }
        Repair::Rejoin => advice!(
            "{}, if the running members have the cluster's data; its queue replicas are lost. If \
             they started blank, keep its data: it may be the only copy",
            on_node(Runbook::Rejoin)
        ),
        Repair::AlignCookie => advice!(
            "{}, then {}, which gives it the cookie of the others",
            on_node(Runbook::StopNode),
            on_node(Runbook::CookieAlign)
        ),
        Repair::ReplaceReplicas => on_node(Runbook::ReplicaRepair),
        Repair::Wait => advice!(
            "wait for the other members; if one never comes, {} says how to go on without it",
            model.aim.quoted(Rmqtop::Check)
        ),
        Repair::Start => start(startup).run(&model.aim),
    }
}

/// The runbook that starts the program.
fn start(
    Startup {
        model,
        host,
        program,
        now,
    }: Startup<'_>,
) -> Suggestion {
    let (Some(node), Program::Broker) = (&host.node, program) else {
        return Runbook::Service
            .command()
            .word(&host.name)
            .word(program)
            .word("start");
    };
    let nodes = model.nodes(now);
    let is_off = |state| matches!(state, NodeState::Down | NodeState::Restarting);
    if nodes.len() > 1 && nodes.iter().all(|member| is_off(member.state)) {
        Runbook::StartCluster.command()
    } else if model.node(node, now).state == NodeState::AppStopped {
        Runbook::StartApp.on(node)
    } else {
        Runbook::StartNode.on(node)
    }
}

/// The last resort for queues whose majority cannot return, as a manual step.
pub fn of_lost_majority(
    model: &Model,
    survivor: &NodeName,
    lost: &NodeName,
    now: Moment,
) -> Advice {
    let version = model.capability(now).version;
    if version.is_some_and(|version| !version.has(Feature::ForcedQuorum)) {
        return advice!(
            "this release cannot force-shrink to one replica: keep the data of {survivor}, and \
             restore the data directory of {lost} from a backup"
        );
    }
    advice!(
        "copy the data directory of {survivor}, and run on its host, for each of these \
         queues: `rabbitmqctl eval \
         'rabbit_quorum_queue:force_shrink_member_to_current_member(<<\"VHOST\">>, \
         <<\"QUEUE\">>).'` (its newest messages may be missing); then {}, once that member \
         runs",
        Runbook::QuorumGrow.on(lost).run(&model.aim)
    )
}
