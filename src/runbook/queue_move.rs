//! Owns `queue-move`: messages go from one queue to another, over AMQP. Each is confirmed there
//! before it is acknowledged here.

use super::amqp;
use super::hint::Hint;
use super::judge::queue::{free, of, room, there, unblocked};
use super::prelude::*;
use super::queue::{QUEUE, purgeable};
use super::queue_look::deliveries;
use crate::invocation::messages::{Destination, MessageCall, MessageMove, WINDOW};
use crate::model::policy::given_name;
use crate::model::subject::Subject;

pub(super) static MOVE: RunbookSpec = RunbookSpec {
    name: "queue-move",
    group: Group::Queues,
    words: "move messages from one queue to another",
    details: "Each message is acknowledged only after the broker has confirmed the copy, so none \
        is lost.",
    args: &[
        QUEUE,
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
    ],
    tier: |_| Tier::Disrupt,
    forbids: no_member_runs,
    looks_into: super::queue::looked_up,
    ..USUAL
};

/// The maximum number of messages to move.
pub(super) const LIMIT: Arg = Arg {
    key: "limit",
    takes: Takes::Number(0, i64::MAX),
    value: "N",
    label: "at most",
    help: "how many, from the head of the queue; 0 for all that are ready now",
    default: Some(ALL),
    ask: Some(marked_or_looked_at),
    hints: |typing| {
        let all = Hint::Effect("all that are ready now".to_owned());
        Vec::from_iter((typing.answers.text("limit") == ALL).then_some(all))
    },
    ..OPTION
};

/// The limit that takes every ready message.
const ALL: &str = "0";

/// The number of marked messages, or else of fetched ones. A broker only delivers from the head of a
/// queue, so the marks must start there and leave no gap.
fn marked_or_looked_at(asking: &Asking<'_>) -> Prompt {
    let Some(looked) = asking.looked else {
        return Prompt::Text(ALL.to_owned());
    };
    if let Some(copies) = looked.copies() {
        return Prompt::Unanswerable(format!("{copies}; look again"));
    }
    if asking.marks.is_empty() {
        return Prompt::Text(looked.messages.len().to_string());
    }
    let mut head = looked.messages.iter().take(asking.marks.len());
    match head.find(|it| !asking.marks.contains(&Subject::Message(it.number))) {
        None => Prompt::Text(asking.marks.len().to_string()),
        Some(gap) => Prompt::Unanswerable(format!(
            "only the first messages can be taken, and message {} is not marked",
            gap.number
        )),
    }
}

/// A few hundred messages move per second; another run moves any that remain.
pub(super) const DEADLINE: Duration = Duration::from_secs(3600);

/// The target is the member through which the messages go.
pub(super) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    from: &QueueName,
    to: &QueueName,
    limit: u64,
) -> Result<Plan, Refusal> {
    let (mut checks, source) = amqp::of_queue(target, vhost, from)?;
    if from == to {
        return checks.refuse("both are the same queue", "name another one: --to QUEUE");
    }
    checks.found(&QUEUE_PURGEABLE, purgeable(&source));
    let (answer, row) = there(target.model, vhost, to, target.now);
    checks.found(&QUEUE_TARGET, row.as_ref().map_or(answer, free));
    checks.verdict()?;
    let Some(sink) = &row else {
        return Err(checks.refused(format!("{to} is not known")));
    };
    let moved = amqp::taken(&source, limit, &mut checks)?;
    checks.found(&QUEUE_ROOM, room(target.model, sink, moved));
    checks.found(&PUBLISHING, unblocked(target.model, target.now));
    let deliveries = deliveries(target, &source);
    let messages = |row: &QueueRow| row.figures().messages.unwrap_or(0);
    let had = (messages(&source).max(moved), messages(sink));
    let call = MessageCall::Move(MessageMove {
        vhost: vhost.clone(),
        from: from.clone(),
        to: Destination::Queue(to.clone()),
        count: moved,
        taking: deliveries.taking(),
        had: had.0,
    });
    let proof = Question::queue_moved(vhost, from, to, moved, had);
    let title = format!("move {} from {from} to {to}", count(moved, "message"));
    let step = amqp::step(target, &mut checks, "move", title, DEADLINE, call, proof)?;
    let mut effects = effects(&source, sink, moved);
    effects.extend(deliveries.if_looked_at(&source, moved));
    effects.extend(deliveries.if_killed(from));
    checks.plan(target, effects, vec![step])
}

/// What clients notice, in sentences.
fn effects(source: &QueueRow, sink: &QueueRow, moved: u64) -> Vec<String> {
    let (from, to) = (&source.name, &sink.name);
    let mut effects = vec![
        format!(
            "{} move from {from} to the end of {to} (vhost {}); body and headers stay the same, the \
             routing key becomes {to}",
            count(moved, "ready message"),
            source.vhost
        ),
        if_interrupted(moved),
    ];
    if sink.figures().consumers > Some(0) {
        effects.push(format!("{to} has consumers, who get them at once"));
    }
    effects
}

/// What an interruption does to a move of this many messages.
pub(super) fn if_interrupted(moved: u64) -> String {
    format!(
        "ctrl-c stops it cleanly, and it can be resumed; if it is killed, no message is lost, but up \
         to {} may be in both places, and if new ones arrive meanwhile, a resume may move more than planned",
        moved.min(WINDOW as u64)
    )
}

/// Why the rest of a move cannot go now: an alarm has begun, or the target has filled up.
pub(crate) fn obstacle(call: &MessageMove, model: &Model, now: Moment) -> Option<String> {
    let mut answers = vec![unblocked(model, now)];
    if let Destination::Queue(to) = &call.to {
        answers.push(of(model, &call.vhost, to, now, |sink| {
            room(model, sink, call.count)
        }));
    }
    let forbids = |it: &&Answer| matches!(it.verdict, Verdict::Failed | Verdict::CannotTell);
    answers.iter().find(forbids).map(Answer::words)
}
