//! Owns `queue-replay`: dead letters go back to where they came from, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::batch::{Batch, LIMIT, ONLY, selection};
use super::policy::VHOST_OF_CHOICE;
use super::prelude::*;
use super::queue::{QUEUES, named};
use crate::action::{ReplayInto, Selection};
use crate::invocation::messages::Destination;

pub(super) static REPLAY: RunbookSpec = RunbookSpec {
    name: "queue-replay",
    group: Group::Queues,
    words: "republish dead letters to where they came from",
    details: "Each message is acknowledged only after the broker has confirmed the copy, so none \
              is lost. Messages that were never dead-lettered stay.",
    args: &[
        QUEUES,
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
        ONLY,
    ],
    make: Some(|given| {
        let (vhost, queues) = named(given)?;
        let into = given.read("into", |text| serde_json::from_value(text.into()))?;
        Ok(Action::QueueReplay {
            vhost,
            queues,
            into,
            which: selection(given)?,
        })
    }),
    tier: |_| Tier::Disrupt,
    forbids: no_member_runs,
    looks_into: super::queue::looked_up,
    ..USUAL
};

/// The target is the member through which the messages go.
pub(super) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    queues: &[QueueName],
    into: ReplayInto,
    which: &Selection,
) -> Result<Plan, Refusal> {
    let (mut checks, batch) = Batch::of(target, vhost, queues, which)?;
    let to = match into {
        ReplayInto::Exchange => Destination::Exchange,
        ReplayInto::Queue => Destination::OwnQueue,
    };
    let steps = batch.steps(&mut checks, "replay", &to, |call| {
        let (queue, messages) = (&call.from, count(call.count, "message"));
        let title = format!("republish the dead letters among {messages} of {queue}");
        (
            title,
            Question::queue_left(vhost, queue, call.count, call.had),
        )
    })?;
    checks.plan(
        target,
        [effects(&batch, vhost, into), batch.caveats()].concat(),
        steps,
    )
}

/// What clients notice, in sentences.
fn effects(batch: &Batch<'_>, vhost: &VhostName, into: ReplayInto) -> Vec<String> {
    let where_to = match into {
        ReplayInto::Exchange => {
            "to the exchange where it was first published, with its original routing key: every \
             queue bound with that key gets it, even if it had it already (--into queue avoids it)"
        }
        ReplayInto::Queue => "to the queue in which it first died, and to no other one",
    };
    vec![
        format!(
            "{} of {}, vhost {vhost}: each goes {where_to}",
            count(batch.count(), "ready message"),
            batch.sources()
        ),
        "they are published as new: without the x-death headers that consumers use to count \
         attempts"
            .to_owned(),
    ]
}
