//! Owns `queue-move`: messages go from queues to another one, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::batch::{Batch, LIMIT, ONLY, selection};
use super::judge::queue::{free, room, there};
use super::prelude::*;
use super::queue::{QUEUES, named};
use crate::action::Selection;
use crate::invocation::messages::Destination;
use crate::model::policy::given_name;

pub(super) static MOVE: RunbookSpec = RunbookSpec {
    name: "queue-move",
    group: Group::Queues,
    words: "move messages from queues to another one",
    details: "Each message is acknowledged only after the broker has confirmed the copy, so none \
        is lost.",
    args: &[
        QUEUES,
        super::policy::VHOST_OF_CHOICE,
        Arg {
            key: "to",
            place: Place::Needed,
            takes: Takes::Text(|text| fault(given_name(text, "a queue"))),
            value: "QUEUE",
            help: "the target queue, in the same vhost",
            ..OPTION
        },
        LIMIT,
        ONLY,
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
    from: &[QueueName],
    to: &QueueName,
    which: &Selection,
) -> Result<Plan, Refusal> {
    let (mut checks, batch) = Batch::of(target, vhost, from, which)?;
    if from.contains(to) {
        return checks.refuse(
            format!("{to} is both a source and the target"),
            "name another target: --to QUEUE",
        );
    }
    let (answer, row) = there(target.model, vhost, to, target.now);
    checks.found(&QUEUE_TARGET, row.as_ref().map_or(answer, free));
    checks.verdict()?;
    let sink = row.ok_or_else(|| checks.refused(format!("{to} is not known")))?;
    checks.found(&QUEUE_ROOM, room(target.model, &sink, batch.count()));
    let mut has = sink.figures().messages.unwrap_or(0);
    let steps = batch.steps(
        &mut checks,
        "move",
        &Destination::Queue(to.clone()),
        |call| {
            let (from, messages) = (&call.from, count(call.count, "message"));
            let proof = Question::queue_moved(vhost, from, to, call.count, (call.had, has));
            has += call.count;
            (format!("move {messages} from {from} to {to}"), proof)
        },
    )?;
    let mut effects = vec![format!(
        "{} move from {} to the end of {to} (vhost {vhost}); body and headers stay the same, the \
         routing key becomes {to}",
        count(batch.count(), "ready message"),
        batch.sources()
    )];
    if sink.figures().consumers > Some(0) {
        effects.push(format!("{to} has consumers, who get them at once"));
    }
    effects.extend(batch.caveats());
    checks.plan(target, effects, steps)
}
