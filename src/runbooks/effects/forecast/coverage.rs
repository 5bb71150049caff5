//! What a forecast can vouch for: the steps whose whole effect it knows, and the members that others can stand in for.

use super::Extent;
use crate::conditions::startability::transitions;
use crate::prelude::*;
use rmqtop_commands::{ApiCall, QueuesVerb};
use rmqtop_forecast::outage::impact::{self, is_temporary};
use rmqtop_model::Majority;

/// Whether the other members are known to do without `node`, for a while or for good.
pub(super) fn is_covered(model: &Model, node: &NodeName, extent: Extent, now: Moment) -> bool {
    let (rows, gap) = model.queue_rows(now);
    // A node outside the cluster has queues of its own.
    let are_placed = gap.is_none()
        && model.is_member(node, now) == Some(true)
        && !model.is_blank_member(node, now)
        && rows
            .iter()
            .all(|row| row.leader.is_some() || !row.members.is_empty())
        && impact::removal_impact(model, node, now).unplaced.is_empty();
    if extent == Extent::Removal {
        return are_placed
            && impact::deleted_with(model, node, now)
                .into_iter()
                .all(is_temporary);
    }
    let gone = [node.clone()].into_set();
    let impact = impact::loss_of(model, &gone, now);
    let has_keeper = model.nodes(now).iter().any(|other| {
        other.name != *node
            && other.state == NodeState::Running
            && other.member != Some(false)
            && other.node_type == Some(NodeType::Disc)
    });
    let has_majority = model.majority_without(&gone, now).and_then(Majority::holds);
    are_placed
        && has_keeper
        && has_majority == Some(true)
        && impact.unavailable.is_empty()
        && impact.quorum_lost.is_empty()
}

/// Whether the forecast knows all that the step does to clients and their data.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "a change that is not named here is not known"
)]
pub(super) fn is_plain(step: &Step, model: &Model) -> bool {
    let Some(change) = &step.change else {
        return true;
    };
    match change {
        Change::Ctl { verb, .. } => matches!(
            verb,
            CtlVerb::StopApp
                | CtlVerb::StartApp
                | CtlVerb::AwaitCleanup
                | CtlVerb::Reset
                | CtlVerb::JoinCluster { .. }
                | CtlVerb::ChangeClusterNodeType { .. }
                | CtlVerb::ForgetClusterNode { .. }
                | CtlVerb::ForgetSparingStreams(_)
                | CtlVerb::ForgetQueues(_)
                | CtlVerb::GrowStreams { .. }
                | CtlVerb::ShrinkStreams { .. }
                | CtlVerb::DropReplicas { .. }
                | CtlVerb::RemoveVotes(_)
        ),
        Change::Queues { verb, .. } => {
            matches!(
                verb,
                QueuesVerb::Shrink { .. } | QueuesVerb::GrowEven { .. }
            )
        }
        Change::Service { verb, .. } => {
            let programs = transitions(step, &model.inventory);
            let is_orderly = matches!(
                verb,
                ServiceVerb::Stop
                    | ServiceVerb::Start
                    | ServiceVerb::StartAnew
                    | ServiceVerb::ResetFailed
            );
            is_orderly
                && programs
                    .iter()
                    .all(|(program, _)| *program != Program::Haproxy)
        }
        Change::Api { call, .. } => matches!(call, ApiCall::SyncQueue { .. }),
        Change::Upgrade { .. }
        | Change::Haproxy(_)
        | Change::ShutSessions(_)
        | Change::File { .. } => true,
        _ => false,
    }
}

/// Whether the step has HAProxy or keepalived read its files again, which the forecast cannot follow.
pub(super) fn reloads_front(step: &Step, model: &Model) -> bool {
    let (Some(Change::Service { name, verb }), Some(host)) =
        (&step.change, model.inventory.host(&step.host))
    else {
        return false;
    };
    matches!(verb, ServiceVerb::Reload | ServiceVerb::ReloadProcess)
        && [&host.services.haproxy, &host.services.keepalived].contains(&name)
}
