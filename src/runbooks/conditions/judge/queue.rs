//! Owns the checks on a single queue before and after it is purged or deleted. Figures are the
//! broker's last statistics, which may be a few seconds old.

use crate::advice::names::queue_advice;
use crate::prelude::*;
use rmqtop_forecast::Contents;
use rmqtop_model::definitions::policy::DEFAULT_VHOST;
use rmqtop_model::queues::{absent, trouble};
use rmqtop_model::{
    Alarm, Cell, KnownSeries, NoQueue, QueueTrouble, Reading, Resource, ResourceRow,
};

/// The row of a queue; otherwise the reason why it is not known.
fn row(
    model: &Model,
    vhost: &VhostName,
    queue: &QueueName,
    now: Moment,
) -> Result<QueueRow, Judgement> {
    let row = model.queue_at(vhost, queue, now);
    row.map_err(|fault| match fault {
        NoQueue::Absent => no(format!("vhost {vhost} has no queue {queue}"))
            .instead(queue_advice(model, vhost, queue)),
        NoQueue::Unknown(why) => unknown(format!(
            "whether vhost {vhost} has a queue {queue} is not known: {why}"
        )),
    })
}

/// The answer of `judge` for a queue, or the reason why the queue is not known.
pub(crate) fn of(
    model: &Model,
    vhost: &VhostName,
    queue: &QueueName,
    now: Moment,
    judge: impl FnOnce(&QueueRow) -> Judgement,
) -> Judgement {
    match row(model, vhost, queue, now) {
        Ok(row) => judge(&row),
        Err(answer) => answer,
    }
}

/// Reads the default queue type from the list of virtual hosts.
pub(crate) fn quorum_by_default(model: &Model) -> Judgement {
    let kind = Resource::Vhosts;
    let column = |id: &str| kind.spec().fields.iter().position(|field| field.id == id);
    let page = model.resources.of(&Subject::Resources(kind));
    let rows = page.and_then(Reading::last).map(|page| &page.rows);
    let word = |row: &ResourceRow, id: &str| match row.cell(column(id)?) {
        Cell::Word(word) => Some(word.clone()),
        Cell::Unknown | Cell::Figure(_) => None,
    };
    let is_first =
        |row: &&ResourceRow| word(row, "vhost").is_some_and(|it| it.raw() == DEFAULT_VHOST);
    let found = rows.and_then(|rows| rows.iter().find(is_first));
    match found.and_then(|row| word(row, "queue_type")) {
        Some(kind) if kind.raw() == "quorum" => yes("a new queue is a quorum queue"),
        Some(kind) => no(format!("a new queue is a {kind} queue")),
        None => unknown("the broker does not report its default queue type"),
    }
}

pub(crate) fn there(
    model: &Model,
    vhost: &VhostName,
    queue: &QueueName,
    now: Moment,
) -> (Judgement, Option<QueueRow>) {
    match row(model, vhost, queue, now) {
        Ok(row) => (yes(format!("{queue} is a {} queue", kind(&row))), Some(row)),
        Err(answer) => (answer, None),
    }
}

fn kind(row: &QueueRow) -> &str {
    match &row.queue_type {
        Some(QueueType::Quorum) => "quorum",
        Some(QueueType::Stream) => "stream",
        Some(QueueType::Other(name)) => name.as_str(),
        Some(QueueType::Classic) | None => "classic",
    }
}

/// Only the connection that declared an exclusive queue may use or delete it.
pub(crate) fn free(row: &QueueRow) -> Judgement {
    // Only a classic queue can be exclusive, and 3.12 leaves the field out for a stream without a leader.
    let is_replicated = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    match row.exclusive.or(is_replicated.then_some(false)) {
        Some(true) => no(format!(
            "{} is exclusive to one connection, and nobody else may change it",
            row.name
        ))
        .instead("close that connection: the broker deletes the queue with it"),
        Some(false) => yes(format!("{} is not exclusive to a connection", row.name)),
        None => unknown(format!(
            "whether {} is exclusive to a connection is not known",
            row.name
        )),
    }
}

/// A broker may refuse to change a queue without a majority, or whose only node is down.
pub(crate) fn served(row: &QueueRow) -> Judgement {
    match trouble(row) {
        Some(trouble) => {
            let away = absent(row);
            let away = (!away.is_empty()).then(|| format!(" (offline: {})", and(away)));
            let (name, away) = (&row.name, away.unwrap_or_default());
            warning(if trouble == QueueTrouble::Thin {
                format!("{name} works, but stops if it loses one more replica{away}")
            } else {
                format!("{name} is {}: the broker may refuse{away}", trouble.words())
            })
        }
        None => yes(format!(
            "{} has a leader and a majority of its replicas",
            row.name
        )),
    }
}

/// Whether most of the ready messages are gone. Publishers do not wait for a purge, so a busy queue may
/// never be seen empty.
pub(crate) fn purged(row: &QueueRow, from: u64, series: KnownSeries) -> Judgement {
    let queue = &row.name;
    match Contents(row.figures()).purgeable(series) {
        Some(0) => yes(format!("no message is ready in {queue}")),
        Some(ready) if ready <= from / 10 => {
            yes(format!("{queue} has {ready} ready, down from {from}"))
        }
        Some(ready) if ready < from => unknown(format!(
            "{queue} has {ready} ready, down from {from}: they are new, or were not removed"
        )),
        Some(ready) => no(format!("{queue} has {ready} ready, no fewer than before")),
        None => unknown(format!(
            "how many messages are ready in {queue} is not known"
        )),
    }
}

pub(crate) fn holds_none(row: &QueueRow) -> Judgement {
    none(row.figures().messages, row, "message")
}

pub(crate) fn has_no_consumer(row: &QueueRow) -> Judgement {
    none(row.figures().consumers, row, "consumer")
}

fn none(figure: Option<u64>, row: &QueueRow, thing: &str) -> Judgement {
    let name = &row.name;
    match figure {
        Some(0) => yes(format!("{name} has no {thing}")),
        Some(figure) => no(format!("{name} has {}", count(figure, thing))),
        None => unknown(format!("how many {thing}s {name} has is not known")),
    }
}

pub(crate) fn gone(model: &Model, vhost: &VhostName, queue: &QueueName, now: Moment) -> Judgement {
    match model.queue_at(vhost, queue, now) {
        Ok(_) => no(format!("vhost {vhost} still has the queue {queue}")),
        Err(NoQueue::Absent) => yes(format!("vhost {vhost} has no queue {queue}")),
        Err(NoQueue::Unknown(why)) => unknown(why),
    }
}

/// Whether copies of messages can be published.
pub(crate) fn unblocked(model: &Model, now: Moment) -> Judgement {
    match model.alarms(now).iter().find(|it| it.resource.has_limit()) {
        Some(Alarm { node, resource }) => no(format!(
            "the {resource} alarm on {node} would block the copies of the messages"
        ))
        .instead(aiming(
            model,
            advice!("end the alarm first: {}", Runbook::AlarmRelief.named()),
        )),
        None if !model.sees_members() && model.checked_alarms(now).is_none() => {
            moot("not checked: the broker does not tell this user about alarms")
        }
        None => yes("no member reports an alarm"),
    }
}

/// Whether `count` messages left `from` or arrived in `to`. `had` holds the earlier message counts
/// of both queues.
pub(crate) fn moved(
    model: &Model,
    vhost: &VhostName,
    from: &QueueName,
    to: &QueueName,
    count: u64,
    had: (u64, u64),
    now: Moment,
) -> Judgement {
    let held = |queue| match row(model, vhost, queue, now) {
        Err(answer) => Err(answer),
        Ok(row) => row
            .figures()
            .messages
            .ok_or_else(|| unknown(format!("how many messages {queue} has is not known"))),
    };
    let (left, come) = match (held(from), held(to)) {
        (Ok(left), Ok(come)) => (left, come),
        (Err(answer), _) | (_, Err(answer)) => return answer,
    };
    let mut words = format!(
        "as last counted, {from} has {left} messages, {} before; {to} has {come}, {} before",
        had.0, had.1
    );
    let more = (left + come).saturating_sub(had.0 + had.1);
    if more > 0 {
        words = format!("{words}; {more} were published since, or are in both");
    }
    let (gone, added) = (had.0.saturating_sub(left), come.saturating_sub(had.1));
    if gone >= count || added >= count {
        yes(words)
    } else {
        unknown(format!("not all have moved: {words}"))
    }
}

/// Whether `count` messages left a queue that held `had`.
pub(crate) fn left(row: &QueueRow, count: u64, had: u64) -> Judgement {
    let queue = &row.name;
    match row.figures().messages {
        Some(held) if had.saturating_sub(held) >= count => {
            yes(format!("{queue} has {held} messages, {had} before"))
        }
        Some(held) => unknown(format!(
            "{queue} has {held} messages, {had} before: not all have left, or some came back"
        )),
        None => unknown(format!("how many messages {queue} has is not known")),
    }
}

/// A condition that the operator did not ask for.
pub(crate) fn not_asked() -> Judgement {
    moot("not asked for")
}
