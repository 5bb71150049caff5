//! Owns `queue-move`: messages go from queues to another one, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::move_steps::{Batch, LIMIT, ONLY, selection};
use super::purge_delete::{QUEUES, named};
use crate::action::Selection;
use crate::invocation::messages::Destination;
use crate::model::fate::Fate;
use crate::model::policy::given_name;
use crate::runbook::judge::fate::known;
use crate::runbook::judge::queue::{free, there};
use crate::runbook::loss::{self, ACCEPT_LOSS, Consent};
use crate::runbook::prelude::*;

pub(in crate::runbook) static MOVE: Entry = RunbookSpec {
    name: "queue-move",
    group: Group::Queues,
    words: "move messages from queues to another one",
    details: "It is refused if the target would not keep them all. Each message leaves its queue only \
        after the broker has confirmed the copy.",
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
        })
    }),
    tier: |_| Tier::Disrupt,
    forbids: no_member_runs,
    ..USUAL
}
.requires(Requirements {
    asks: super::amqp_access::ASKS,
    looks_into: super::purge_delete::looked_up,
    follow_ups,
    uses_amqp: true,
    permissions: &[Permission::Write, Permission::Read],
    ..API_ONLY
});

/// The routes matter only if the target dead-letters.
fn follow_ups(Asked { action, model, now }: Asked<'_>) -> Vec<Fact> {
    let Action::QueueMove { vhost, to, .. } = action else {
        return Vec::new();
    };
    let topology = model.topology(vhost, [to], now);
    let dead_letters = topology
        .queue(to)
        .is_some_and(|it| it.settings.dead_letter.is_some());
    Vec::from_iter(dead_letters.then(|| Fact::Details(Subject::Vhost(vhost.clone()))))
}

/// The target is the member through which the messages go.
pub(in crate::runbook) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    from: &[QueueName],
    to: &QueueName,
    which: &Selection,
    consent: Consent,
) -> Result<Plan, Refusal> {
    let Target { model, now, .. } = target;
    let topology = model.topology(vhost, from.iter().chain([to]), now);
    let (mut checks, batch) = Batch::of(target, &topology, (vhost, from), which, consent)?;
    if from.contains(to) {
        return checks.refuse(
            format!("{to} is both a source and the target"),
            "name another target: --to QUEUE",
        );
    }
    let (answer, row) = there(model, vhost, to, now);
    checks.found(&QUEUE_TARGET, row.as_ref().map_or(answer, free));
    checks.verdict()?;
    let sink =
        known(&topology, model, vhost, to, now).map_err(|gap| checks.refused(gap.words()))?;
    let outcome = topology.move_into(sink, batch.load());
    let fewer = batch.fewer(|load| topology.move_into(sink, load).misfits().next().is_none());
    let instead =
        fewer.unwrap_or_else(|| format!("raise the limits of {to}, or name another target"));
    let answer = loss::answer(
        outcome.misfits(),
        format!("{to} has room for them"),
        instead,
    );
    if outcome
        .misfits()
        .any(|it| it.queue == *to && it.fate == Fate::Rejected)
    {
        // Nothing would be lost, and no consent makes them fit.
        checks.found(&QUEUE_ROOM, answer);
    } else {
        loss::weigh(&mut checks, &QUEUE_ROOM, answer, consent);
    }
    let scope = if topology.is_whole() {
        Subject::Vhost(vhost.clone())
    } else {
        Subject::queue(vhost, to)
    };
    let mut has = sink.row.figures().messages.unwrap_or(0);
    let steps = batch.steps(
        &mut checks,
        "move",
        &Destination::Queue(to.clone()),
        (&scope, &loss::queues(outcome.misfits())),
        |call| {
            let (from, messages) = (&call.from, count(call.count, "message"));
            let proof = Question::queue_moved(vhost, from, to, call.count, (call.had, has));
            has += call.count;
            (format!("move {messages} from {from} to {to}"), proof)
        },
    )?;
    let unless = match &sink.settings.dead_letter {
        Some(it) if it.key.is_none() => ", unless its dead-letter exchange needs the message's own",
        Some(_) | None => "",
    };
    let mut effects = vec![format!(
        "{} move from {} to the end of {to} (vhost {vhost}); the routing key becomes {to}{unless}",
        count(batch.count(), "ready message"),
        batch.sources()
    )];
    effects.extend(loss::effects(&outcome));
    if sink.has_consumers() {
        effects.push(format!("{to} has consumers, who get them at once"));
    }
    effects.extend(batch.caveats());
    checks.plan(target, effects, steps)
}
