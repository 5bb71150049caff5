//! The ways back for members, servers and the VIP: the opposite of a finished run, and the return to service of what an
//! unfinished one left out.

use crate::action::{Runbook, ServiceOrder};
use crate::catalog::restore_replicas;
use crate::conditions::contained;
use crate::prelude::*;
use crate::steps::rotation::{self, BalancerCommand, Seen};
use rmqtop_commands::ServerState;
use rmqtop_model::{ClusterPart, PartCondition, Trace};

fn on_node(runbook: Runbook, node: &NodeName) -> Option<Action> {
    runbook.with([("node", node.as_str())])
}

fn start(host: &HostName, program: Front) -> Action {
    Action::Service {
        host: host.clone(),
        program,
        order: ServiceOrder::Start,
    }
}

/// The action that reverses a finished plan.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others have no opposite"
)]
pub(super) fn of_finished(done: &Plan) -> Option<Action> {
    let mut opposite = done.action.clone();
    match &mut opposite {
        Action::StopApp { node } => return on_node(Runbook::StartApp, node),
        Action::StartApp { node } => return on_node(Runbook::StopApp, node),
        Action::StopNode { node, .. } => return on_node(Runbook::StartNode, node),
        Action::StartNode { node } => return on_node(Runbook::StopNode, node),
        Action::Drain { node } => return on_node(Runbook::Revive, node),
        Action::Revive { node } => return on_node(Runbook::Drain, node),
        Action::QuorumShrink { node } => return on_node(Runbook::QuorumGrow, node),
        Action::Leave { node } => return on_node(Runbook::Join, node),
        Action::Forget { node, .. } => return on_node(Runbook::Rejoin, node),
        Action::Join { node, .. } => return on_node(Runbook::Leave, node),
        Action::StopCluster => return Some(Action::StartCluster),
        Action::StartCluster => return Some(Action::StopCluster),
        Action::NodeType {
            kind: kind @ NodeType::Disc,
            ..
        } => *kind = NodeType::Ram,
        Action::NodeType { kind, .. } => *kind = NodeType::Disc,
        Action::Service {
            order: order @ ServiceOrder::Start,
            ..
        } => *order = ServiceOrder::Stop,
        Action::Service {
            order: order @ ServiceOrder::Stop,
            ..
        } => *order = ServiceOrder::Start,
        Action::VipMove { to } => match done
            .steps
            .iter()
            .filter(|step| step.takes_back.is_none())
            .filter_map(Step::leaves)
            .next_back()?
        {
            // It would have taken the VIP back, and does so now.
            (ClusterPart::Program(from, program), PartCondition::Stopped) => {
                return Some(start(&from, program));
            }
            (ClusterPart::Program(from, _), _) => *to = Some(from),
            _ => return None,
        },
        // Earlier releases kept the old state only in the steps for a failure.
        Action::LbServer { .. } => {
            let old = done
                .steps
                .iter()
                .filter_map(|step| match (&step.change, step.takes_back) {
                    (Some(Change::Haproxy(set)), Some(_)) => Some(set.state),
                    _ => None,
                });
            return with_old_state(&done.action, old.collect());
        }
        _ => return None,
    }
    Some(opposite)
}

/// `lb-server` for the state that the servers had; `None` unless all had the same.
pub(crate) fn with_old_state(action: &Action, mut old: Vec<ServerState>) -> Option<Action> {
    old.dedup();
    let (Action::LbServer { server, manner, .. }, [to]) = (action, old.as_slice()) else {
        return None;
    };
    Some(Action::LbServer {
        server: server.clone(),
        to: *to,
        shut_after: None,
        manner: *manner,
    })
}

/// The action that returns to service what an unfinished plan has `left`; `None` if only its end does that.
#[expect(clippy::wildcard_enum_match_arm, reason = "the others must be resumed")]
pub(super) fn of_unfinished(plan: &Plan, left: &[Trace]) -> Option<Action> {
    let first = left.first()?;
    match Runbook::from(&plan.action) {
        Runbook::LbServer | Runbook::StopCluster => return of_finished(plan),
        // A stopped member may have half of the new release.
        Runbook::Upgrade if first.condition == PartCondition::Stopped => return None,
        Runbook::StopApp
        | Runbook::RestartApp
        | Runbook::StopNode
        | Runbook::RestartNode
        | Runbook::Drain
        | Runbook::RollingRestart
        | Runbook::Upgrade
        | Runbook::Leave
        | Runbook::Forget
        | Runbook::NodeType
        | Runbook::VipMove
        | Runbook::Service => {}
        _ => return None,
    }
    match (&first.part, first.condition) {
        (ClusterPart::Membership(_), _) => of_finished(plan),
        (ClusterPart::Broker(node), PartCondition::Stopped) => on_node(Runbook::StartNode, node),
        (ClusterPart::Broker(node), PartCondition::Drained) => on_node(Runbook::Revive, node),
        (ClusterPart::Broker(node), _) => on_node(Runbook::StartApp, node),
        (ClusterPart::Program(host, program), _) => Some(start(host, *program)),
        // Its app runs, so only the steps for its servers have anything to do. This start needs no further rights.
        _ => {
            let start = match Runbook::from(&plan.action) {
                Runbook::Drain => Runbook::Revive,
                Runbook::StopNode
                | Runbook::RestartNode
                | Runbook::RollingRestart
                | Runbook::Upgrade => Runbook::StartNode,
                _ => Runbook::StartApp,
            };
            on_node(start, taking_out(plan, left).next()?.member()?)
        }
    }
}

/// The steps of `plan` that took out the servers among `left`.
fn taking_out<'p>(plan: &'p Plan, left: &[Trace]) -> impl Iterator<Item = &'p Step> {
    plan.steps.iter().filter(move |step| {
        let Some((part @ ClusterPart::Server { .. }, condition)) = step.leaves() else {
            return false;
        };
        left.iter()
            .any(|trace| trace.part == part && trace.condition == condition)
    })
}

/// Adds to the start of a member the servers and replicas that the `unfinished` plan has taken from it.
pub(super) fn complete_return(
    draft: &mut Draft,
    unfinished: &Plan,
    left: &[Trace],
    asked: Asked<'_>,
) {
    let (Action::StartApp { node } | Action::StartNode { node } | Action::Revive { node }) =
        asked.action
    else {
        return;
    };
    let Ok(target) = asked.at(node) else { return };
    let is_planned = |taken: &Step| {
        let part = |step: &Step| step.leaves().map(|(part, _)| part);
        draft
            .plan
            .steps
            .iter()
            .any(|step| part(step) == part(taken))
    };
    let orders: Vec<BalancerCommand> = taking_out(unfinished, left)
        .filter(|step| !is_planned(step))
        .filter_map(|step| {
            let Some(Change::Haproxy(taken)) = &step.change else {
                return None;
            };
            // The command is made anew, because the journal may come from a host.
            rotation::seen(target).into_iter().find_map(|(on, seen)| {
                let Seen::Server(_, Ok(set)) = seen else {
                    return None;
                };
                (*on == step.host && set.backend == taken.backend && set.server == taken.server)
                    .then(|| (on.clone(), set))
            })
        })
        .collect();
    if orders.len()
        < taking_out(unfinished, left)
            .filter(|step| !is_planned(step))
            .count()
    {
        draft.plan.effects.push(Effect::interruption("its servers stay out on a load balancer that cannot be read now; undo the run again later"));
    }
    let mut steps = rotation::used_again(target, &orders);
    steps.truncate(orders.len());
    if unfinished.action.spec().group == Group::Membership {
        restore_replicas(target, &mut steps, &mut draft.plan.effects);
    }
    // The wait for the load balancers stays last.
    let end = draft
        .plan
        .steps
        .iter()
        .rposition(|step| step.change.is_some())
        .map_or(0, |last| last + 1);
    draft
        .plan
        .steps
        .splice(end..end, contained::as_sent(steps, &asked.model.inventory));
    draft
        .plan
        .effects
        .push(Effect::change(format!("{node} goes back into service")).leading());
}
