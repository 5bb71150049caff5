//! Owns `queue-look`: shows messages and leaves them in their queue. It still counts as a change,
//! because brokers mark and count what was delivered.

use super::amqp;
use super::judge::queue::{settings, takes_copies, unblocked};
use super::policy::VHOST_OF_CHOICE;
use super::prelude::*;
use super::queue::{QUEUE, of_queues};
use crate::invocation::messages::{MessageCall, MessageLook, Taking};
use crate::model::broker::Version;
use crate::model::message::Start;

pub(super) static LOOK: RunbookSpec = RunbookSpec {
    name: "queue-look",
    known_as: &["get_messages"],
    group: Group::Queues,
    words: "show a queue's next messages without removing them",
    details: "The messages are fetched and requeued; a stream is only read. Their contents are \
        shown and not saved.",
    args: &[
        QUEUE,
        VHOST_OF_CHOICE,
        Arg {
            key: "limit",
            takes: Takes::Number(1, 100),
            value: "N",
            label: "at most",
            help: "how many; at most 100",
            default: Some("10"),
            ..OPTION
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
    ],
    tier: |_| Tier::Change,
    forbids: no_member_runs,
    looks_into: super::queue::looked_up,
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(60);
/// Since this release, a message that is put back has not used up a delivery (seen on 4.3.6; 4.0.5 and
/// 3.10.8 count it).
const UNCOUNTED: (u16, u16) = (4, 3);
/// The default delivery limit of quorum queues, since 4.0.
const USUAL_LIMIT: u64 = 20;

/// The target is the member through which the messages are read.
pub(super) fn plan(
    target: Target<'_>,
    vhost: &VhostName,
    queue: &QueueName,
    limit: u64,
    from: Start,
) -> Result<Plan, Refusal> {
    let (mut checks, mut rows) = of_queues(target, vhost, std::slice::from_ref(queue))?;
    checks.verdict()?;
    let row = rows
        .pop()
        .ok_or_else(|| checks.refused(format!("{queue} is not known")))?;
    let is_stream = row.queue_type == Some(QueueType::Stream);
    if !is_stream {
        amqp::taken(&row, limit, &mut checks)?;
    }
    let deliveries = deliveries(target, &row);
    if deliveries.at_risk().is_some() {
        checks.found(&QUEUE_TAKES_COPIES, takes_copies(target.model, &row, limit));
        checks.found(&PUBLISHING, unblocked(target.model, target.now));
    }
    let call = MessageCall::Look(MessageLook {
        vhost: vhost.clone(),
        queue: queue.clone(),
        count: limit,
        stream: is_stream.then_some(from),
        taking: deliveries.taking(),
    });
    let title = format!("show up to {} of {queue}", count(limit, "message"));
    let served = Question::queue_served(vhost, queue);
    let step = amqp::step(target, &mut checks, "look", title, DEADLINE, call, served)?;
    checks.plan(target, effects(&row, &deliveries), vec![step])
}

/// How a queue counts and limits deliveries.
pub(super) struct Deliveries {
    /// After this many deliveries the broker drops or dead-letters a message.
    limit: Option<u64>,
    /// Whether showing a message counts as a delivery.
    is_counted: bool,
    is_quorum: bool,
}

impl Deliveries {
    /// Whether a message can run out of deliveries.
    pub(super) fn is_limited(&self) -> bool {
        self.limit.is_some()
    }

    /// What it does to messages of `queue` to be put back, in sentences.
    pub(super) fn costs(&self, queue: &QueueName) -> Option<String> {
        (self.is_quorum && self.is_counted).then(|| match self.limit {
            None => format!("messages that are put back go to the end of {queue}"),
            Some(limit) => format!(
                "each look counts as a delivery, and after {limit} a message is dropped or \
                 dead-lettered: a message with no delivery left is replaced by a copy at the end \
                 of {queue}"
            ),
        })
    }

    /// Whether a message that is put back goes to the end of the queue.
    pub(super) fn puts_last(&self) -> bool {
        self.is_quorum && self.is_counted && self.limit.is_none()
    }

    pub(super) fn taking(&self) -> Taking {
        Taking {
            delivery_limit: self.at_risk(),
            is_quorum: self.is_quorum,
        }
    }

    /// The delivery limit, if requeueing a message counts towards it.
    pub(super) fn at_risk(&self) -> Option<u64> {
        self.limit.filter(|_| self.is_counted)
    }
}

pub(super) fn deliveries(target: Target<'_>, row: &QueueRow) -> Deliveries {
    let model = target.model;
    let version = model.capability(target.now).version;
    let series = version.as_ref().map(Version::series);
    let settings = settings(model, row).unwrap_or_default();
    let set = settings
        .iter()
        .filter(|it| it.key.raw() == "delivery-limit");
    // Since 4.0 a negative value sets no limit, but another policy or argument may. 3.10.8 drops every
    // message that is put back.
    let negative = series.is_none_or(|series| series < (4, 0)).then_some(0);
    let set: Vec<Option<u64>> = set
        .map(|it| it.value.raw().parse().ok().or(negative))
        .collect();
    let is_quorum = row.queue_type == Some(QueueType::Quorum);
    let usual = series
        .is_none_or(|series| series >= (4, 0))
        .then_some(USUAL_LIMIT);
    Deliveries {
        limit: match set.as_slice() {
            [] => usual,
            _ => set.iter().copied().flatten().min(),
        }
        .filter(|_| is_quorum),
        is_counted: series.is_none_or(|series| series < UNCOUNTED),
        is_quorum,
    }
}

/// The side effects of showing messages for this queue type and release, as tested on 3.10.8, 4.0.5
/// and 4.3.6.
fn effects(row: &QueueRow, deliveries: &Deliveries) -> Vec<String> {
    let name = &row.name;
    if row.queue_type == Some(QueueType::Stream) {
        return vec![format!("{name} is a stream: reading it changes nothing")];
    }
    let mut effects = vec![format!(
        "the messages are put back into {name} within a second, marked as redelivered"
    )];
    if row.figures().consumers > Some(0) {
        effects.push("its consumers get them slightly later, perhaps out of order".to_owned());
    }
    if deliveries.is_quorum {
        effects.push("they may change places with messages that were put back before".to_owned());
    }
    effects.extend(deliveries.costs(name));
    effects
}
