//! Judges whether a member can stop without costing a queue, a stream or the metadata store its quorum.

use super::replicas;
use crate::prelude::*;
use rmqtop_forecast::outage::impact;
use rmqtop_model::{Feature, QuorumMember, QuorumVerdict};

/// The member itself is asked, because the endpoint judges the node that answers. If it cannot be
/// asked, a list of queues may still prove a loss. That list proves the opposite only if it is
/// complete and the member is in maintenance mode, because then its API is closed and it leads
/// nothing.
pub(crate) fn not_critical(model: &Model, node: &NodeName, now: Moment) -> Judgement {
    let loses = |members: &[QuorumMember], basis: &str| {
        let names = some(members);
        // Replicas of members that just started come online.
        no(format!(
            "stopping {node} would lose the quorum of {names}{basis}"
        ))
        .instead(others_first(model, node, now))
        .passing()
    };
    let verdict = model.inventory.host_of(node).and_then(|host| {
        Model::current(&model.quorum, &host.name, SourceKind::QuorumCritical, now)
    });
    match verdict {
        Some(QuorumVerdict::Safe) => {
            let streams = streams_lost(model, node, now);
            if !streams.is_empty() {
                return loses(&streams, ", according to the members shown online");
            }
            return left_out(model, node, now)
                .unwrap_or_else(|| yes(format!("{node} reports that no quorum depends on it")));
        }
        Some(QuorumVerdict::Critical(members)) => return loses(members, ""),
        None => {}
    }
    let lost = impact::stop_impact(model, node, now).quorum_lost;
    if !lost.is_empty() {
        loses(&lost, ", according to the members shown online")
    } else if model.node(node, now).draining == Some(true) && model.all_queues(now).is_ok() {
        yes(format!(
            "{node} is in maintenance mode and does not answer; according to the members shown \
            online, no queue loses its quorum without it"
        ))
    } else {
        unknown(format!(
            "{node} did not report whether a quorum depends on it"
        ))
    }
}

/// The doubt about the queues that the member's check has left out for this user, if there may be any.
fn left_out(model: &Model, node: &NodeName, now: Moment) -> Option<Judgement> {
    let version = model.node(node, now).version;
    let is_administrator = model
        .user
        .last()
        .is_some_and(|user| user.has_any(&["administrator"]));
    if is_administrator || version.is_some_and(|version| !version.has(Feature::ScopedQuorumCheck)) {
        return None;
    }
    let gap = match model.listed_queues(now) {
        Ok((page, _)) if page.exist.is_some() && page.exist <= page.total => return None,
        Ok((_, gap)) => gap?,
        Err(gap) => gap,
    };
    let doubt = unknown(format!(
        "{node} checks only the quorums that this user may see, and {gap}"
    ));
    Some(
        doubt.instead("give the user a permission in every virtual host; '^$' '^$' '^$' is enough"),
    )
}

/// The broker's own check overlooks streams on 3.10.8.
fn streams_lost(model: &Model, node: &NodeName, now: Moment) -> Vec<QuorumMember> {
    let rows = model.queue_rows(now).0.iter();
    let streams: BTreeSet<_> = rows
        .filter(|row| row.queue_type == Some(QueueType::Stream))
        .map(|row| (&row.vhost, &row.name))
        .into_set();
    let mut lost = impact::stop_impact(model, node, now).quorum_lost;
    lost.retain(|it| streams.contains(&(&it.vhost, &it.name)));
    lost
}

pub(crate) fn majority(target: Target<'_>) -> Judgement {
    let (model, node, now) = (target.model, target.node, target.now);
    let (left, members) = model.running_without(node, now);
    if members <= 1 {
        return moot("it is the only member: the whole cluster is down while it is stopped");
    }
    let least = members / 2 + 1;
    let count = format!("{left} of {members} members would keep running; a majority needs {least}");
    if left >= least {
        return yes(count);
    }
    // Whether a Raft group exists. "None" is only believed if the list is complete and current.
    let store = model.capability(now).needs_majority();
    match (store, model.has_quorum_queues(now)) {
        (Some(true), _) | (_, Some(true)) => {
            no(format!("stopping {node} would lose the majority: {count}"))
                .instead(others_first(model, node, now))
        }
        (Some(false), Some(false)) => warning(format!(
            "{count}; nothing here needs a majority (no Khepri, quorum queue or stream), but with cluster_partition_handling = pause_minority the remaining members would stop serving"
        )),
        (None, _) | (_, None) => unknown(match model.all_queues(now) {
            Ok(_) => format!("{count}; the metadata store is not known"),
            Err(gap) => format!("{count}; whether any queue needs one is not known: {gap}"),
        }),
    }
}

pub(super) fn others_first(model: &Model, node: &NodeName, now: Moment) -> Advice {
    let mut away = model.nodes(now);
    away.retain(|view| view.name != *node && view.state != NodeState::Running);
    if away.is_empty() {
        let mut others = model.nodes(now).into_iter();
        if let Some(drained) = others.find(|view| view.name != *node && view.draining == Some(true))
        {
            return advice!(
                "end the other member's maintenance first: {}",
                Runbook::Revive.on(&drained.name)
            );
        }
        return replicas::strengthen(model, node, now);
    }
    let words = |view: &NodeView<'_>| format!("{} ({})", view.name, view.state.words());
    aiming(
        model,
        format!("bring back {} first", and(away.iter().map(words))),
    )
}
