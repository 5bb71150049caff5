//! The cause of each obstacle, and the step that removes it. Used by `drain`.

use crate::causes::cause::{Cause, NextStep, WithStep};
use crate::facts::queues::Consumers;
use crate::facts::{ClientFact, QueueFact};
use crate::remedies::{client_remedy, next};
use rmqtop_model::DeadLetter;
use rmqtop_model::Keys;
use rmqtop_model::QueueName;
use rmqtop_model::Settings;
use rmqtop_model::{
    ConsumingClient, DrainObstacle, ErrorReason, IntoTree, MessageRates, Model, Moment, QueueFlow,
    Repeats, Rmqtop, Shown, Undrained,
};
use rmqtop_runbooks::{Advice, Runbook, Suggestion, advice};
use std::collections::BTreeMap;
use std::time::Duration;

/// A message that comes back no sooner than after this many seconds may have outlasted a timeout.
const LONG_JOB: u64 = 20;
/// A command that closes more connections is too long to read.
const MOST_CLOSED: usize = 10;
/// A consumer at work acknowledges something within this many seconds.
const LONG_SILENCE: u64 = 60;
/// The dead-letter routes of more queues are not followed.
const MOST_SOURCES: usize = 50;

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
            vec![
                ClientFact::ClientErrors {
                    account: error.describe(),
                }
                .then(remedy),
            ]
        }
        DrainObstacle::NoConsumer => vec![absent(model, found, gap.as_deref(), now)],
        DrainObstacle::Holding | DrainObstacle::Hoarding
            if queue.clients().iter().any(|it| it.is_blocked) =>
        {
            vec![
                QueueFact::ConsumerBlocked { consumer: who }
                    .then("end the alarm; then give publishing a connection of its own"),
            ]
        }
        DrainObstacle::Holding => vec![holding(model, queue)],
        DrainObstacle::Hoarding => vec![QueueFact::ConsumerHoards { consumer: who }.then(
            "make it acknowledge each message when it is done, and restart it; what it holds is \
             delivered again",
        )],
        DrainObstacle::Loop(repeats) => looping(model, queue, *repeats, gap.as_deref(), now),
        DrainObstacle::Slow(pace) => vec![slow(model, queue, *pace)],
        DrainObstacle::Rework(pace) => vec![rework(who, *pace, gap.as_deref())],
        DrainObstacle::Unknown => vec![Cause::not_known(format!("read the log of {who}"))],
    }
}

fn consumers(model: &Model, queue: &QueueFlow) -> Consumers {
    let name = |client: &ConsumingClient| {
        let name = client.identity(model).name;
        // Without a name of its own, it goes by its user.
        let user = client.application.as_ref().and(client.user.as_ref());
        user.map_or_else(|| name.to_string(), |user| format!("{name} (user {user})"))
    };
    Consumers {
        labels: queue.clients().iter().map(name).into_set(),
        others: queue.other_connections().len(),
    }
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

fn absent(model: &Model, found: &Undrained<'_>, gap: Option<&str>, now: Moment) -> Cause {
    let queue = &found.queue;
    if let Some(cause) = of_dead_letters(model, queue, now) {
        return cause;
    }
    let if_it_runs = match gap {
        Some(gap) => format!("if it runs, restart it; if the broker turns it away, {gap}"),
        None => "if it runs, it has lost its subscription: restart it, and read its log".to_owned(),
    };
    let start = format!("start the application that consumes it; {if_it_runs}");
    if queue.was_consumed {
        return QueueFact::NoConsumer.then(start);
    }
    let delete = advice!(
        "{}{}",
        on_queue(Runbook::QueueDelete, queue).run(&model.aim),
        needs_permission(model)
    );
    let cause = QueueFact::NeverConsumed;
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
    let fact = match queue.figures.unacknowledged.unwrap_or(0) {
        0 => QueueFact::ConsumerTakesNothing { consumer: who },
        held => QueueFact::ConsumerHolds {
            consumer: who,
            held,
        },
    };
    if let Some(cause) = silent_client(model, queue.clients()) {
        return cause;
    }
    let close = closing(model, queue)
        .map(|close| advice!("; if it reconnects by itself, {} does the same", close));
    fact.then(advice!(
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
    let every = Duration::from_secs(repeats.gap);
    if repeats.gap >= LONG_JOB && is_dropped(model, queue, now) {
        return vec![
            QueueFact::ConsumerDropped {
                consumer: who,
                every,
            }
            .then(advice!(
                "give it a heartbeat below the idle timeout of every proxy on its way, or raise \
                 that (`timeout client` and `timeout server` in HAProxy); if its process dies on \
                 this message, {}",
                aside
            )),
        ];
    }
    if let Some(cause) = timed_out(queue, repeats) {
        return vec![cause];
    }
    if let Some(gap) = gap.filter(|_| repeats.gap >= LONG_JOB) {
        let seen = QueueFact::ReturningMessage {
            consumer: who,
            every,
        };
        let step = advice!("{gap}; if it has none, {}", aside);
        return vec![Cause::unexplained(seen).then(step)];
    }
    let cause = QueueFact::Redelivers { consumer: who };
    let aside = if repeats.gap >= LONG_JOB {
        advice!(
            "read in its log whether it is cut off during a long job, as for missed heartbeats, \
             or fails on one message; for that, {}",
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
    Some(
        NextStep::from(format!(
            "to stop it from here, with every other client of its user: {}, then {}; {} lets them \
             in again",
            limit("0").words(),
            closing(model, queue)?.words(),
            limit("none").words()
        ))
        .into(),
    )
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

fn rework(consumer: Consumers, pace: MessageRates, gap: Option<&str>) -> Cause {
    let gap = gap.map(|gap| format!("; if the broker closes its channel, {gap}"));
    QueueFact::RepeatsWork { consumer, pace }.then(format!(
        "its log says why it requeues messages or loses its channel{}",
        gap.unwrap_or_default()
    ))
}

fn slow(model: &Model, queue: &QueueFlow, pace: MessageRates) -> Cause {
    let arriving = pace.finished + pace.growth;
    let factor = arriving / pace.finished;
    let faster = format!("more than {factor:.1} times as fast");

    let consumers = queue.figures.consumers.unwrap_or(0);
    if consumers == 0 {
        return QueueFact::SlowPollers { pace }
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
    QueueFact::SlowConsumers { pace }.then(step)
}

/// From 4.3 on, a consumer that times out is cancelled without a word in the log.
fn timed_out(queue: &QueueFlow, repeats: Repeats) -> Option<Cause> {
    let timeout = queue
        .settings()
        .consumer_timeout
        .unwrap_or(Duration::from_mins(30));
    if repeats.gap + 10 < timeout.as_secs() || repeats.gap < LONG_JOB {
        return None;
    }
    let every = Duration::from_secs(repeats.gap);
    let seen = QueueFact::ReturnsAfterTimeout { every, timeout };
    Some(Cause::unexplained(seen).then(
        "if its jobs take that long, raise `consumer-timeout` in the queue's policy or arguments, \
         and lower its prefetch",
    ))
}

/// The first of these clients from which the broker has long received nothing, and which it will never time out.
pub(crate) fn silent_client(model: &Model, clients: &[ConsumingClient]) -> Option<Cause> {
    let client = clients
        .iter()
        .find(|client| client.heartbeat == Some(0) && client.silent_for >= Some(LONG_SILENCE))?;
    let fact = QueueFact::SilentConnection {
        client: client.describe(model),
        silence: Duration::from_secs(client.silent_for?),
    };
    let close = next::on_cluster(
        model,
        Runbook::ConnectionClose.command().word(&client.connection),
    );
    Some(fact.then(advice!(
        "{} requeues what it holds; see whether its process still has that connection, and give \
         it heartbeats",
        close
    )))
}

/// Which consumers still send heartbeats. That rules out a dead connection.
pub(super) fn heartbeats(model: &Model, queue: &QueueFlow) -> Option<QueueFact> {
    let is_alive = |client: &&ConsumingClient| {
        client.heartbeat > Some(0)
            && client.silent_for.is_some()
            && client.silent_for <= client.heartbeat
    };
    let alive = queue.clients().iter().filter(is_alive);
    let clients = alive.map(|client| client.describe(model)).into_set();
    (!clients.is_empty()).then_some(QueueFact::LiveConnections { clients })
}

/// The queues whose dead letters arrive in this one, as far as their policies or samples show.
fn dead_letter_sources(model: &Model, queue: &QueueFlow, now: Moment) -> Vec<QueueName> {
    let sampled = model
        .sampled_queues(now)
        .iter()
        .filter(|other| other.vhost == queue.vhost);
    let mut targets: BTreeMap<&QueueName, DeadLetter> = sampled
        .filter_map(|other| Some((&other.name, other.settings().dead_letter?)))
        .into_map();
    for row in model
        .queue_rows(now)
        .0
        .iter()
        .filter(|row| row.vhost == queue.vhost)
    {
        let Some(keys) = row
            .effective
            .as_ref()
            .filter(|json| json.raw().contains("dead-letter-exchange"))
            .and_then(|json| serde_json::from_str(json.raw()).ok())
        else {
            continue;
        };
        if let Some(target) = Settings::of(
            row.queue_type.as_ref(),
            &Keys::default(),
            &keys,
            model.series(now),
        )
        .dead_letter
        {
            targets.entry(&row.name).or_insert(target);
        }
    }
    let mut sources = Vec::new();
    for (name, target) in targets.into_iter().take(MOST_SOURCES) {
        let reached = rmqtop_forecast::routing::topology::dead_letter_queues(
            model,
            (&queue.vhost, name),
            &target,
            now,
        );
        if *name != queue.name
            && reached.is_some_and(|reached| reached.iter().any(|(other, _)| *other == queue.name))
        {
            sources.push(name.clone());
        }
    }
    sources
}

/// For a queue that nobody consumes because it only collects dead letters.
pub(crate) fn of_dead_letters(model: &Model, queue: &QueueFlow, now: Moment) -> Option<Cause> {
    let sources = dead_letter_sources(model, queue, now);
    if sources.is_empty() || queue.was_consumed {
        return None;
    }
    let step = advice!(
        "{} shows why they were dead-lettered; once that is repaired, {} brings them back{}",
        on_queue(Runbook::QueueLook, queue).run(&model.aim),
        on_queue(Runbook::QueueReplay, queue).run(&model.aim),
        needs_permission(model)
    );
    Some(QueueFact::HoldsDeadLetters { sources }.then(step))
}
