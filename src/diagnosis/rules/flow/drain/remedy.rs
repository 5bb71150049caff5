//! The cause of each obstacle in words, and the step that removes it. Used by `drain`.

use crate::causes::cause::{Cause, NextStep, Proof, Why};
use crate::remedies::{client_remedy, next};
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{
    ConsumingClient, DrainObstacle, ErrorReason, IntoTree, MessageRates, Model, Moment, QueueFlow,
    Repeats, Rmqtop, Shown, SourceKind, Undrained,
};
use rmqtop_runbooks::{Advice, Runbook, Suggestion, advice};
use std::collections::BTreeSet;
use std::time::Duration;

/// A message that comes back no sooner than after this many seconds may have outlasted a timeout.
const LONG_JOB: u64 = 20;
/// A command that closes more connections is too long to read.
const MOST_CLOSED: usize = 10;

pub(super) fn causes(model: &Model, found: &Undrained<'_>, now: Moment) -> Vec<Cause> {
    let queue = &*found.queue;
    // Where the reason can be read, if no log was.
    let gap = model.broker_logs(now).is_empty().then(|| {
        format!(
            "the broker's log has the reason: {}",
            model.aim.quoted(Rmqtop::CheckLog)
        )
    });
    let who = consumers(model, queue);
    match &found.obstacle {
        DrainObstacle::TurnedAway(error) => {
            let remedy = client_remedy::advice(error, &model.aim);
            vec![Cause::proved(Proof::Log, error.describe()).then(remedy)]
        }
        DrainObstacle::NoConsumer => vec![absent(model, found, gap.as_deref())],
        DrainObstacle::Holding | DrainObstacle::Hoarding if queue.clients().iter().any(|it| it.is_blocked) => vec![
            Cause::proved(SourceKind::Flow, format!("{who} publishes on the same connection, so the alarm blocks its acknowledgements too"))
                .then("end the alarm; then give publishing a connection of its own"),
        ],
        DrainObstacle::Holding => vec![holding(model, queue)],
        DrainObstacle::Hoarding => vec![
            Cause::proved(SourceKind::Flow, format!("{who} keeps taking messages, and does not acknowledge them"))
            .then("make it acknowledge each message when it is done, and restart it; what it holds is delivered again"),
        ],
        DrainObstacle::Loop(repeats) => looping(model, queue, *repeats, gap.as_deref(), now),
        DrainObstacle::Slow(pace) => vec![slow(model, queue, *pace)],
        DrainObstacle::Rework(pace) => vec![rework(&who, *pace, gap.as_deref())],
        DrainObstacle::Unknown => vec![Cause::not_known(format!("read the log of {who}"))],
    }
}

/// `the consumer billing (user shop)`, as far as that is known.
fn consumers(model: &Model, queue: &QueueFlow) -> String {
    let name = |client: &ConsumingClient| {
        let name = client.identity(model).name;
        // Without a name of its own, it goes by its user.
        let user = client.application.as_ref().and(client.user.as_ref());
        user.map_or_else(|| name.to_string(), |user| format!("{name} (user {user})"))
    };
    let names: BTreeSet<String> = queue.clients().iter().map(name).into_set();
    if names.is_empty() {
        return "its consumer".to_owned();
    }
    let others = queue.other_connections().len();
    if names.len() + others == 1 {
        return format!("the consumer {}", and(names));
    }
    let more = (others > 0).then(|| format!("{others} more"));
    format!(
        "the group of consumers {}",
        and(names.into_iter().chain(more))
    )
}

/// The command of a runbook for this queue.
pub(crate) fn on_queue(runbook: Runbook, queue: &QueueFlow) -> Suggestion {
    runbook
        .command()
        .word(queue.name.0.raw())
        .in_vhost(queue.vhost.0.raw())
}

fn is_administrator(model: &Model) -> bool {
    model
        .user
        .last()
        .is_some_and(|user| user.has_any(&["administrator"]))
}

/// What this user or this configuration lacks in order to touch messages.
pub(crate) fn needs_permission(model: &Model) -> &'static str {
    let watches = model
        .user
        .last()
        .is_some_and(|user| user.has_any(&["monitoring"]));
    if !next::may_run(model, Runbook::QueuePurge, None) {
        " (with a configuration that may make changes)"
    } else if watches && !is_administrator(model) {
        " (as a user with permissions on the queue)"
    } else {
        ""
    }
}

fn absent(model: &Model, found: &Undrained<'_>, gap: Option<&str>) -> Cause {
    let queue = &found.queue;
    let if_it_runs = match gap {
        Some(gap) => format!("if it runs, restart it; if the broker turns it away, {gap}"),
        None => "if it runs, it has lost its subscription: restart it, and read its log".to_owned(),
    };
    let start = format!("start the application that consumes it; {if_it_runs}");
    if queue.was_consumed {
        return Cause::proved(SourceKind::Flow, "no application consumes from it").then(start);
    }
    let delete = advice!(
        "{}{}",
        on_queue(Runbook::QueueDelete, queue).run(&model.aim),
        needs_permission(model)
    );
    let cause = Cause::proved(
        SourceKind::Flow,
        "no consumers, and no message finished so far",
    );
    cause.then(advice!("{start}; if nobody needs its messages, {}", delete))
}

/// The command that closes the connections of all consumers, if this user may.
fn closing(model: &Model, queue: &QueueFlow) -> Option<Advice> {
    let clients = queue.clients().iter();
    let connections = clients
        .map(|client| &client.connection)
        .chain(queue.other_connections());
    let names: Vec<&str> = connections.map(Shown::raw).collect();
    let may_close = is_administrator(model) && next::may_run(model, Runbook::ConnectionClose, None);
    ((1..=MOST_CLOSED).contains(&names.len()) && may_close).then(|| {
        Runbook::ConnectionClose
            .command()
            .words(names)
            .run(&model.aim)
    })
}

fn holding(model: &Model, queue: &QueueFlow) -> Cause {
    let who = consumers(model, queue);
    let (sign, guess) = match queue.figures.unacknowledged.unwrap_or(0) {
        0 => (
            format!("{who} is subscribed, but takes no messages"),
            "it hangs, or has paused",
        ),
        held => (
            format!(
                "{who} holds {} without acknowledging",
                count(held, "message")
            ),
            "it hangs, or never acknowledges",
        ),
    };
    let close = closing(model, queue)
        .map(|close| advice!("; if it reconnects by itself, {} does the same", close));
    Cause::suspected(sign, guess, "one message may take this long").then(advice!(
        "restart that application, which requeues what it holds{}; if it then sticks again, make \
         it reject, without requeueing, each message that it cannot process",
        close.unwrap_or_default()
    ))
}

fn looping(
    model: &Model,
    queue: &QueueFlow,
    repeats: Repeats,
    gap: Option<&str>,
    now: Moment,
) -> Vec<Cause> {
    let who = consumers(model, queue);
    let aside = advice!(
        "stop that application, set the message aside with {}{}, and start it again; if more \
         fail, make it reject them without requeueing",
        on_queue(Runbook::QueueMove, queue)
            .option("limit", 1)
            .option("to", format!("{}.poison", queue.name.0.raw()))
            .flag("create")
            .run(&model.aim),
        needs_permission(model)
    );
    let every = age(Duration::from_secs(repeats.gap));
    if repeats.gap >= LONG_JOB && is_dropped(model, queue, now) {
        let seen = format!(
            "{who} loses its connection about every {every}, before it has finished a message"
        );
        return vec![Cause::proved(Proof::Log, seen).then(advice!(
            "give it a heartbeat below the idle timeout of every proxy on its way, or raise that \
             (`timeout client` and `timeout server` in HAProxy); if its process dies on this \
             message, {}",
            aside
        ))];
    }
    if let Some(cause) = timed_out(queue, &who, repeats) {
        return vec![cause];
    }
    if let Some(gap) = gap.filter(|_| repeats.gap >= LONG_JOB) {
        let seen = format!(
            "a message comes back about every {every}: {who} fails on it, or is cut off by \
             missed heartbeats, a consumer timeout or a proxy's idle timeout"
        );
        let step = advice!("{gap}; if it has none, {}", aside);
        return vec![Cause::from(Why::NotKnown(Some(seen))).then(step)];
    }
    let cause = Cause::proved(
        SourceKind::Flow,
        format!(
            "a redelivery loop: {who} fails on a message, and requeues it or loses its channel"
        ),
    );
    let aside = if repeats.gap >= LONG_JOB {
        advice!(
            "{}; if it is cut off during long jobs, keep its heartbeat below the idle timeout of \
             every proxy",
            aside
        )
    } else {
        aside
    };
    [cause.then(aside)]
        .into_iter()
        .chain(keep_out(model, queue))
        .collect()
}

/// How to stop the consumer of a queue from here.
fn keep_out(model: &Model, queue: &QueueFlow) -> Option<Cause> {
    let user = queue.clients().first()?.user.as_ref()?;
    // rmqtop itself must still get in.
    if model.user.last()?.name == *user {
        return None;
    }
    let limit = |most: &str| {
        let command = Runbook::ConnectionLimit.command().word(most);
        command.option("user", user.raw()).run(&model.aim)
    };
    Some(NextStep::from(format!(
        "to stop it from here, with every other client of its user: {}, then {}; {} lets them in \
         again",
        limit("0").words(),
        closing(model, queue)?.words(),
        limit("none").words()
    )).into())
}

/// Whether the logs show that connections like those of its consumers keep ending without being closed.
fn is_dropped(model: &Model, queue: &QueueFlow, now: Moment) -> bool {
    let errors = model.all_client_errors(now).unwrap_or_default();
    let mut dropped = errors
        .iter()
        .filter(|error| error.reason == ErrorReason::Dropped);
    dropped.any(|error| {
        queue.clients().iter().any(|client| {
            let name = client.application.as_ref();
            client.user == error.user && name.is_none_or(|name| error.applications.contains(name))
        })
    })
}

fn rework(who: &str, pace: MessageRates, gap: Option<&str>) -> Cause {
    let (again, finished) = (rate(pace.redelivered), rate(pace.finished));
    let gap = gap.map(|gap| format!("; if the broker closes its channel, {gap}"));
    Cause::proved(
        SourceKind::Flow,
        format!("{who} repeats its work: {again} are delivered again, and {finished} are finished"),
    )
    .then(format!(
        "its log says why it requeues messages or loses its channel{}",
        gap.unwrap_or_default()
    ))
}

fn slow(model: &Model, queue: &QueueFlow, pace: MessageRates) -> Cause {
    let arriving = pace.finished + pace.growth;
    let factor = arriving / pace.finished;
    let faster = format!("more than {factor:.1} times as fast");
    let figures = format!(
        "{} arrive, and {} are finished",
        rate(arriving),
        rate(pace.finished)
    );
    let consumers = queue.figures.consumers.unwrap_or(0);
    if consumers == 0 {
        return Cause::proved(
            SourceKind::Flow,
            format!("the clients that poll it fetch too little: {figures}"),
        )
        .then(format!("make them fetch {faster}, or let them subscribe"));
    }
    let step = if queue.settings().has_single_active_consumer {
        format!(
            "make {} {faster}; only one consumer of this queue is active",
            self::consumers(model, queue)
        )
    } else {
        let needed = (consumers as f64 * factor).floor() + 1.0;
        format!("run at least {needed:.0} consumers instead of {consumers}, or make them {faster}")
    };
    Cause::proved(
        SourceKind::Flow,
        format!("its consumers are slower than its publishers: {figures}"),
    )
    .then(step)
}

/// From 4.3 on, a consumer that times out is cancelled without a word in the log.
fn timed_out(queue: &QueueFlow, who: &str, repeats: Repeats) -> Option<Cause> {
    let timeout = queue
        .settings()
        .consumer_timeout
        .unwrap_or(Duration::from_mins(30));
    let fits = repeats.gap + 10 >= timeout.as_secs() && repeats.gap >= LONG_JOB;
    let words = format!(
        "{who} holds a message for longer than the consumer timeout of {}, so the broker takes it back",
        age(timeout)
    );
    let sign = format!(
        "it comes back about every {}",
        age(Duration::from_secs(repeats.gap))
    );
    fits.then(|| Cause::suspected(sign, words, "its log shows that it fails on the message").then("raise `consumer-timeout` in the queue's policy or arguments above its longest job, and lower its prefetch"))
}
