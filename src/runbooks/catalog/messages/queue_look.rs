//! Owns `queue-look`: shows messages and leaves them in their queue. It still counts as a change,
//! because brokers mark and count what was delivered.

use super::amqp_access;
use super::message_choice::MATCH;
use super::move_steps::{Batch, MoveRequest};
use super::purge_delete::of_queues;
use super::queue_names::{self, QUEUE};
use crate::action::Selection;
use crate::arguments::consent::{self, ACCEPT_LOSS, Consent};
use crate::catalog::policy::VHOST_OF_CHOICE;
use crate::conditions::judge::queue::unblocked;
use crate::prelude::*;
use rmqtop_commands::{MessageCall, MessageLook, Outlet};
use rmqtop_forecast::Queue;
use rmqtop_forecast::loss::transfer::PAST_LIMIT;
use rmqtop_forecast::routing::topology;
use rmqtop_model::{QueueKind, QueueRow, Start};

pub(crate) static LOOK: RunbookSpec = RunbookSpec {
    name: "queue-look",
    known_as: &["get_messages", "peek", "browse"],
    group: Group::Queues,
    words: "show a queue's next messages without removing them",
    details: "The messages are fetched and requeued; a stream is only read. Their contents are \
        shown and not saved. A body is cut after 64 KiB, except that of the last message: `--limit 3` \
        prints the third one whole.",
    args: &[
        QUEUE,
        VHOST_OF_CHOICE,
        Arg {
            key: "limit",
            takes: Takes::Number(1, 1000),
            value: "N",
            label: "at most",
            help: "how many; at most 1000",
            default: Some("10"),
            ..OPTION
        },
        Arg {
            ask: Some(|_| Prompt::Text(String::new())),
            ..MATCH
        },
        Arg {
            key: "from",
            takes: Takes::Text(|text| fault(Start::parse(text))),
            value: "START",
            ask: Some(|asking| match asking.queues.as_slice() {
                [row] if row.queue_type != Some(QueueType::Stream) => Prompt::Settled,
                _ => Prompt::Text("last".to_owned()),
            }),
            help: "where to start in a stream: first, last, or an offset; other queues ignore it",
            default: Some("last"),
            ..OPTION
        },
        Arg {
            // Only a quorum queue counts deliveries.
            ask: Some(|asking| match asking.queues.as_slice() {
                [row] if row.queue_type != Some(QueueType::Quorum) => Prompt::Settled,
                _ => ACCEPT_LOSS.question(asking),
            }),
            ..ACCEPT_LOSS
        },
    ],
    harm: |_| Harm::None,
    forbids: no_member_runs,
    requires: Requirements {
        asks: amqp_access::ASKS,
        looks_into: queue_names::looked_up,
        uses_amqp: true,
        permissions: &[Permission::Read],
        ..API_ONLY
    },
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(60);
/// More messages are fetched as in a search, which watches the broker's memory and can be stopped.
const AT_ONCE: u64 = 100;

/// The target is the member through which the messages are read.
pub(crate) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    limit: u64,
    from: Start,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let queues = target.action.source_queues();
    let name = queues
        .first()
        .ok_or_else(|| Checks::new(target.action).refused("it names no queue"))?;
    let row = target.model.queue_row(&Subject::queue(vhost, name));
    if target.action.filter().is_some()
        || (limit > AT_ONCE && !row.is_some_and(QueueRow::is_stream))
    {
        return search(
            target,
            (vhost, name),
            (target.action.filter(), limit),
            consent,
        );
    }
    let (mut checks, _) = of_queues(target, vhost, std::slice::from_ref(name))?;
    checks.verdict()?;
    let topology = topology::of_vhost(target.model, vhost, [name], target.now);
    let queue = amqp_access::source(&topology, target, (vhost, name), &mut checks)?;
    let is_stream = queue.settings.kind == QueueKind::Stream;
    let outcome = queue.requeue(limit);
    if queue.may_need_copies() || consent == Consent::Given {
        consent::weigh(
            &mut checks,
            &QUEUE_TAKES_COPIES,
            amqp_access::takes_copies(name, &outcome),
            consent,
        );
        checks.found(&PUBLISHING, unblocked(target.model, target.now));
    }
    let call = MessageCall::Look(MessageLook {
        vhost: vhost.clone(),
        queue: name.clone(),
        count: limit,
        stream: is_stream.then_some(from),
        taking: amqp_access::taking(queue),
    });
    let title = format!("show up to {} of {name}", count(limit, "message"));
    let served = Question::queue_served(vhost, name);
    let step = amqp_access::step(target, &mut checks, "look", title, DEADLINE, call, served)?;
    let effects = [effects(queue), consent::effects(&outcome)].concat();
    checks.plan(target, effects, vec![step])
}

fn search(
    target: Target<'_>,
    (vhost, name): (&VhostName, &QueueName),
    (filter, limit): (Option<&str>, u64),
    consent: Consent,
) -> Result<Draft, Refusal> {
    let topology = topology::of_vhost(target.model, vhost, [name], target.now);
    let request = MoveRequest {
        vhost,
        queues: std::slice::from_ref(name),
        which: &Selection::first(limit),
        filter,
        outlet: Outlet::Screen,
    };
    let (mut checks, batch) = Batch::of(target, &topology, request, consent)?;
    let steps = batch.own_steps(&mut checks, filter.map_or("read", |_| "find"))?;
    let first = Effect::change(format!(
        "{} will be shown, and will stay in {name}",
        batch.messages()
    ))
    .leading();
    checks.plan(target, [vec![first], batch.caveats()].concat(), steps)
}

/// What clients notice.
fn effects(queue: &Queue) -> Vec<Effect> {
    let name = queue.name();
    if queue.settings.kind == QueueKind::Stream {
        return vec![
            Effect::change(format!("{name} is a stream: reading it changes nothing")).leading(),
        ];
    }
    let when = queue
        .settings
        .retry_delay
        .map_or(" within a second", |_| "");
    let put_back = format!("the messages are put back into {name}{when}, marked as redelivered");
    let later = queue
        .has_consumers()
        .then_some("its consumers get them slightly later, perhaps out of order");
    let swapped = (queue.settings.kind == QueueKind::Quorum)
        .then_some("they may change places with messages that were put back before");
    let expired = "a message that has expired behind others is dropped or dead-lettered when the look reaches it";
    let notes = later
        .into_iter()
        .chain(swapped)
        .chain([expired])
        .chain(queue.failure_limit().map(|_| PAST_LIMIT))
        .map(Effect::background);
    std::iter::once(Effect::change(put_back).leading())
        .chain(notes)
        .collect()
}
