//! Owns `queue-replay`: dead letters go back to where they came from, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::amqp;
use super::judge::queue::unblocked;
use super::policy::VHOST_OF_CHOICE;
use super::prelude::*;
use super::queue::{QUEUE, purgeable};
use super::queue_look::deliveries;
use super::queue_move::{DEADLINE, LIMIT, if_interrupted};
use crate::action::ReplayInto;
use crate::invocation::messages::{Destination, MessageCall, MessageMove};

pub(super) static REPLAY: RunbookSpec = RunbookSpec {
    name: "queue-replay",
    group: Group::Queues,
    words: "republish dead letters to where they came from",
    details: "Each message is acknowledged only after the broker has confirmed the copy, so none \
              is lost. Messages that were never dead-lettered stay.",
    args: &[
        QUEUE,
        VHOST_OF_CHOICE,
        Arg {
            key: "into",
            takes: Takes::OneOf(&[
                (
                    "exchange",
                    "the exchange where each was first published, with its routing key",
                ),
                ("queue", "only the queue in which each first died"),
            ]),
            value: "PLACE",
            help: "the exchange where each was first published, or only the queue in which it first died",
            default: Some("exchange"),
            ..OPTION
        },
        LIMIT,
    ],
    tier: |_| Tier::Disrupt,
    forbids: no_member_runs,
    looks_into: super::queue::looked_up,
    ..USUAL
};

/// The target is the member through which the messages go.
pub(super) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    queue: &QueueName,
    into: ReplayInto,
    limit: u64,
) -> Result<Plan, Refusal> {
    let (mut checks, row) = amqp::of_queue(target, vhost, queue)?;
    checks.found(&QUEUE_PURGEABLE, purgeable(&row));
    checks.verdict()?;
    let moved = amqp::taken(&row, limit, &mut checks)?;
    checks.found(&PUBLISHING, unblocked(target.model, target.now));
    let deliveries = deliveries(target, &row);
    let had = row.figures().messages.unwrap_or(moved);
    let call = MessageCall::Move(MessageMove {
        vhost: vhost.clone(),
        from: queue.clone(),
        to: match into {
            ReplayInto::Exchange => Destination::Exchange,
            ReplayInto::Queue => Destination::OwnQueue,
        },
        count: moved,
        taking: deliveries.taking(),
        had,
    });
    let proof = Question::queue_left(vhost, queue, moved, had);
    let title = format!(
        "republish the dead letters among {} of {queue}",
        count(moved, "message")
    );
    let step = amqp::step(target, &mut checks, "replay", title, DEADLINE, call, proof)?;
    let mut effects = effects(&row, into, moved);
    effects.extend(deliveries.if_looked_at(&row, moved));
    effects.extend(deliveries.if_killed(queue));
    checks.plan(target, effects, vec![step])
}

/// What clients notice, in sentences.
fn effects(row: &QueueRow, into: ReplayInto, moved: u64) -> Vec<String> {
    let queue = &row.name;
    let where_to = match into {
        ReplayInto::Exchange => {
            "to the exchange where it was first published, with its original routing key: every \
             queue bound with that key gets it, even if it had it already (--into queue avoids it)"
        }
        ReplayInto::Queue => "to the queue in which it first died, and to no other one",
    };
    vec![
        format!(
            "{} of {queue}, vhost {}: each goes {where_to}",
            count(moved, "ready message"),
            row.vhost
        ),
        "they are published as new: without the x-death headers that consumers use to count \
         attempts"
            .to_owned(),
        if_interrupted(moved),
    ]
}
