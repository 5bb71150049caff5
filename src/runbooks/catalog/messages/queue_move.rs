//! Owns `queue-move`: messages go from queues to another one, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::amqp_access;
use super::message_choice::{LIMIT, MATCH, ONLY, selection};
use super::move_steps::{Batch, MoveRequest};
use super::queue_names::{self, QUEUES, named};
use super::target_queue::{CREATE, REKEY, TO, TargetQueue, key_effect};
use crate::action::Selection;
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::policy;
use crate::prelude::*;
use rmqtop_commands::{Destination, Outlet};
use rmqtop_forecast::Queue;
use rmqtop_forecast::routing::topology;

pub(crate) static MOVE: RunbookSpec = RunbookSpec {
    name: "queue-move",
    known_as: &["declare_shovel"],
    group: Group::Queues,
    words: "move messages from queues to another one",
    details: "It is refused if the target would not keep them all. Each message leaves its queue only \
        after the broker has confirmed the copy.",
    args: &[
        QUEUES,
        policy::VHOST_OF_CHOICE,
        TO,
        LIMIT,
        MATCH,
        ONLY,
        CREATE,
        Arg {
            help: "give the messages the target's name as their routing key, and remove CC",
            ..REKEY
        },
        ACCEPT_LOSS,
    ],
    make: Some(|given| {
        let (vhost, queues) = named(given)?;
        if !given.has("to") {
            return Err(Fault::new("to", "name the target queue"));
        }
        let to = QueueName(given.shown("to"));
        Ok(Action::QueueMove {
            vhost,
            queues,
            to,
            which: selection(given)?,
            filter: given.optional(MATCH.key),
            create: given.flag("create"),
            rekey: given.flag("rekey"),
        })
    }),
    harm: |_| Harm::Disruption,
    forbids: no_member_runs,
    patience: amqp_access::COUNTED_WITHIN,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: queue_names::looked_up,
        // A routing key may be the name of any queue.
        follow_ups: whole_vhosts,
        uses_amqp: true,
        permissions: &[Permission::Write, Permission::Read],
        ..API_ONLY
    },
    ..USUAL
};

fn routing_key(action: &Action, to: &QueueName, sink: Option<&Queue>) -> Effect {
    if !action.rekeys() {
        return key_effect(action);
    }
    let unless = match sink.and_then(|queue| queue.settings.dead_letter.as_ref()) {
        Some(route) if route.key.is_none() => {
            ", unless its dead-letter exchange needs the message's own"
        }
        Some(_) | None => "",
    };
    Effect::change(format!(
        "CC is removed, and the routing key becomes {to}{unless}"
    ))
}

fn summary(
    action: &Action,
    batch: &Batch<'_>,
    (vhost, to): (&VhostName, &QueueName),
    sink: Option<&Queue>,
) -> Vec<Effect> {
    let (messages, sources) = (batch.messages(), batch.sources());
    let room = sink.filter(|it| it.settings.limits_properties()).map(|_| {
        Effect::change(format!(
            "properties count towards the byte limit of {to}: the move stops if it is full"
        ))
    });
    let effects = [
        Effect::change(format!(
            "{messages} will move from {sources} to the end of {to} (vhost {vhost})"
        ))
        .leading(),
        routing_key(action, to, sink),
    ];
    effects.into_iter().chain(room).collect()
}

/// The target is the member through which the messages go.
pub(crate) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    to: &QueueName,
    which: &Selection,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let from = target.action.source_queues();
    let sources = topology::of_vhost(target.model, vhost, from, target.now);
    let request = MoveRequest {
        vhost,
        queues: from,
        which,
        filter: target.action.filter(),
        outlet: Outlet::Broker,
    };
    let (mut checks, batch) = Batch::of(target, &sources, request, consent)?;
    if from.contains(to) {
        let reason = format!("{to} is both a source and the target");
        return checks.refuse(reason, "name another target: --to QUEUE");
    }
    let kind = from
        .first()
        .and_then(|it| sources.queue(it)?.row.queue_type.clone());
    let kind = creates_target(target.action).then(|| kind.unwrap_or(QueueType::Classic));
    let mut topology = topology::of_vhost(target.model, vhost, from.iter().chain([to]), target.now);
    let receiver = TargetQueue::of(target, &mut checks, &mut topology, (vhost, to), kind)?;
    let sink = topology.queue(to);
    let fewer = batch.fewer(|load| {
        sink.filter(|it| !it.settings.limits_properties())
            .is_some_and(|it| topology.move_into(it, load).misfits().next().is_none())
    });
    let instead =
        fewer.unwrap_or_else(|| format!("raise the limits of {to}, or name another target"));
    let outcome = receiver.weigh(&mut checks, &topology, (batch.load(), instead), consent)?;
    let mut has = sink.and_then(|it| it.row.figures().messages).unwrap_or(0);
    let mut steps = Vec::from_iter(receiver.step(target, &mut checks)?);
    let scope = receiver.scope(&topology);
    let accepted = consent::queues(outcome.misfits());
    steps.extend(batch.steps(
        &mut checks,
        "move",
        &Destination::Queue(to.clone()),
        (Some(&scope), &accepted),
        |call| {
            let (from, messages) = (&call.from, count(call.count, "message"));
            let proof = Question::queue_moved(vhost, from, to, call.count, (call.had, has));
            has += call.count;
            match target.action.filter() {
                Some(_) => (
                    format!("move the matching messages from {from} to {to}"),
                    Question::queue_served(vhost, from),
                ),
                None => (format!("move {messages} from {from} to {to}"), proof),
            }
        },
    )?);
    let effects = [
        summary(target.action, &batch, (vhost, to), sink),
        consent::effects(&outcome),
        receiver.effects(&topology),
        batch.caveats(),
    ];
    checks.plan(target, effects.concat(), steps)
}

fn creates_target(action: &Action) -> bool {
    matches!(
        action,
        Action::QueueMove {
            create: Some(_),
            ..
        }
    )
}
