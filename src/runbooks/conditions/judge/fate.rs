//! Owns the questions that a run puts to the model of messages right before it acts, and what must be
//! read so that the model can answer.

use super::queue::there;
use crate::arguments::consent;
use crate::prelude::*;
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Load, Policies, PolicyChange, PolicyOutcome, Queue, Topology};
use rmqtop_model::{PolicyLayer, PolicyName, PolicyRule, Support};

/// A queue with its settings; otherwise the answer that says why it is not known.
pub(crate) fn known<'t>(
    topology: &'t Topology,
    model: &Model,
    vhost: &VhostName,
    name: &QueueName,
    now: Moment,
) -> Result<&'t Queue, Judgement> {
    topology
        .queue(name)
        .ok_or_else(|| match there(model, vhost, name, now) {
            (answer, None) => answer,
            (_, Some(_)) => unknown(format!("how many messages {name} may hold is not known")),
        })
}

/// Whether `queue` has places for `count` more messages. The move itself watches their size.
pub(crate) fn takes(
    model: &Model,
    vhost: &VhostName,
    queue: &QueueName,
    count: u64,
    now: Moment,
) -> Judgement {
    let topology = topology::of_vhost(model, vhost, [queue], now);
    let to = match known(&topology, model, vhost, queue, now) {
        Ok(to) => to,
        Err(answer) => return answer,
    };
    let load = Load {
        messages: Some(count),
        ..Load::NOTHING
    };
    let outcome = topology.move_into(to, load);
    let full = outcome
        .misfits()
        .filter(|it| it.queue == *queue && it.key == Some("max-length"));
    consent::answer(
        full,
        format!("{queue} has room for them"),
        "move fewer messages",
    )
}

/// Whether a move can watch the queues that get its messages: the one in `scope`, or all of a vhost.
pub(crate) fn room_known(
    model: &Model,
    vhost: &VhostName,
    scope: &Subject,
    now: Moment,
) -> Judgement {
    if let Subject::Queue { name, .. } = scope {
        let topology = topology::of_vhost(model, vhost, [name], now);
        let found = known(&topology, model, vhost, name, now);
        return found.map_or_else(
            |gap| gap,
            |_| yes(format!("the limits of {name} are known")),
        );
    }
    if topology::of_vhost(model, vhost, [], now).is_whole() {
        yes(format!(
            "the queues and bindings of vhost {vhost} are known"
        ))
    } else {
        unknown(model.vhost_gap(vhost))
    }
}

/// What it does to messages if the policy `name` becomes `rule`, or is removed; `None` if no policy
/// involved has a key that could cost any.
///
/// # Errors
///
/// Says what is not known.
pub(crate) fn of_policy(
    model: &Model,
    (layer, vhost, name): (PolicyLayer, &VhostName, &PolicyName),
    rule: Option<&PolicyRule>,
    now: Moment,
) -> Result<Option<PolicyOutcome>, String> {
    let known = model.policies.last().ok_or("the policies are not known")?;
    let ordinary = Policies::of(known, vhost, Support::of(model, now));
    let operators;
    let before = if layer.is_ordinary() {
        &ordinary
    } else {
        model
            .operator_policies
            .known(SourceKind::OperatorPolicies, now)?;
        operators = Policies::of_operators(model, vhost, now);
        &operators
    };
    let change = PolicyChange { before, name, rule };
    if !change.is_risky() {
        return Ok(None);
    }
    if let Some(unread) = before.unread.iter().find(|it| *it != name) {
        return Err(format!(
            "the policy {unread} cannot be parsed here, and may take over"
        ));
    }
    let topology = topology::of_vhost(model, vhost, [], now);
    if !topology.is_whole() {
        return Err(model.vhost_gap(vhost));
    }
    Ok(Some(match layer {
        PolicyLayer::Ordinary => change.outcome(&topology),
        PolicyLayer::Operator => change.operator_outcome(&topology, &ordinary),
    }))
}

/// Whether a change of policies costs messages only in the queues that its plan `named`.
pub(crate) fn loses_only(outcome: Option<PolicyOutcome>, named: &[QueueName]) -> Judgement {
    let outcome = outcome.unwrap_or_default();
    let losses = outcome
        .intended
        .losses()
        .chain(outcome.side_effects.losses());
    let others = losses.filter(|it| !named.contains(&it.queue));
    consent::answer(
        others,
        "no other queue loses messages".to_owned(),
        "plan it again",
    )
}
