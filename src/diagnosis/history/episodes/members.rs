//! The episodes of running members: alarms, maintenance, lost peers and elections.

use super::{Episode, Ledger, services};
use crate::history::chronicle::Context;
use rmqtop_model::IncidentKind;
use rmqtop_model::LogSource;
use rmqtop_model::Record;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::text::format::bytes;
use rmqtop_model::text::words::count;
use rmqtop_model::{Intent, LogEvent};
use rmqtop_model::{LogScope, LogText};
use rmqtop_model::{Program, Shown};

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "other passes follow the other events"
)]
pub(crate) fn follow(
    context: &Context<'_>,
    ledger: &mut Ledger,
    record: &Record,
    event: LogEvent<'_>,
) {
    let host = &record.host;
    follow_divergence(context, ledger, record, event);
    let runs = ledger.outage(host, Program::Broker).is_none();
    let member = |node: &str| {
        if node.is_empty() {
            host.clone()
        } else {
            context.host_of(node)
        }
    };
    match event {
        // The others repeat it, sometimes late.
        LogEvent::AlarmSet(_, node) | LogEvent::AlarmCleared(_, node)
            if member(node) != *host
                && context.covers(&member(node), LogSource::BrokerLog, record.at) => {}
        LogEvent::AlarmSet(kind, node) => {
            ledger.begin(alarm(context, record, kind, member(node), runs));
        }
        LogEvent::AlarmCleared(kind, node) => {
            clear_alarm(context, ledger, record, kind, &member(node));
        }
        LogEvent::Stopping(Program::Broker, _)
        | LogEvent::Exited(Program::Broker, _)
        | LogEvent::Starting(Program::Broker) => {
            ledger.end(record, |open| {
                (IncidentKind::Maintenance..=IncidentKind::DescriptorAlarm).contains(&open.kind)
                    && open.is_on(host)
                    && seconds(open.start, record.at) > 0
            });
        }
        LogEvent::MaintenanceBegan | LogEvent::ListenerStopped if runs => {
            ledger.begin(maintenance(context, record, event));
        }
        LogEvent::VhostDown(name, has_failed) if runs || has_failed => {
            lose_vhost(context, ledger, record, name);
        }
        LogEvent::VhostUp(name) => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::VhostDown && open.is_on(host) && open.has_name(name)
            });
        }
        LogEvent::ListenerStarted => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::Maintenance && open.is_on(host)
            });
        }
        _ => follow_peers(context, ledger, record, event),
    }
}

fn maintenance(context: &Context<'_>, record: &Record, event: LogEvent<'_>) -> Episode {
    let host = &record.host;
    let (title, effect) = if event == LogEvent::MaintenanceBegan {
        (
            format!("{host} was put into maintenance mode"),
            format!("those on {host} were disconnected"),
        )
    } else {
        (
            format!("{host} closed its AMQP listener"),
            format!("new ones could not connect to {host}"),
        )
    };
    let episode =
        Episode::from_record(IncidentKind::Maintenance, record, title).with_effect(&effect);
    services::credit(
        context,
        record,
        LogEvent::Command(Some(Program::Broker), Intent::Stop),
        episode,
    )
}

/// A booting broker logs its limits too, so a new limit only counts if it `has_run`.
fn alarm(
    context: &Context<'_>,
    record: &Record,
    kind: IncidentKind,
    host: Shown,
    has_run: bool,
) -> Episode {
    let (resource, state) = if kind == IncidentKind::MemoryAlarm {
        ("memory", "in use")
    } else {
        ("disk", "free")
    };
    let mut episode = if kind == IncidentKind::DescriptorAlarm {
        Episode::from_record(kind, record, format!("{host} ran out of file descriptors"))
            .with_effect(&format!("new ones could not connect to {host}"))
    } else {
        Episode::from_record(kind, record, format!("{resource} alarm on {host}"))
            .with_effect("publishers were blocked on all members")
    };
    let mut limit_set = None;
    // A given file need not have its member's name, and only the member itself logs these figures.
    let is_own = |other: &Record, event: &LogEvent<'_>| {
        other.host == host
            || (other.host == record.host
                && matches!(event, LogEvent::Usage(..))
                && context.logs_of(&host).is_none())
    };
    for (other, event) in context
        .around(record.at, 12, 0)
        .iter()
        .filter(|(other, event)| is_own(other, event) && other.at <= record.at)
    {
        if let LogEvent::LimitSet(own, limit) = *event
            && own == kind
            && has_run
        {
            limit_set = Some(format!("its limit had just been set to {limit}"));
            episode.quote(other);
        } else if let LogEvent::Usage(own, amount, limit) = *event
            && own == kind
        {
            episode.cause = Some(format!(
                "{} {state}, with a limit of {}",
                bytes(amount),
                bytes(limit)
            ));
            episode.quote(other);
        }
    }
    episode.cause = limit_set.or(episode.cause);
    Episode {
        host: Some(host),
        ..episode
    }
}

fn clear_alarm(
    context: &Context<'_>,
    ledger: &mut Ledger,
    record: &Record,
    kind: IncidentKind,
    host: &Shown,
) {
    let is_alarm = |known: &Episode| known.kind == kind && known.is_on(host);
    if !ledger.end(record, is_alarm) && !ledger.closed.iter().any(is_alarm) {
        let mut episode = alarm(context, record, kind, host.clone(), false);
        episode.title += " ended; it began before the time that was searched";
        ledger.note(episode);
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "other passes follow the other events"
)]
fn follow_peers(context: &Context<'_>, ledger: &mut Ledger, record: &Record, event: LogEvent<'_>) {
    let host = &record.host;
    let runs = ledger.outage(host, Program::Broker).is_none();
    let member = |node| context.host_of(node);
    match event {
        LogEvent::PeerDown(node, _) if runs && member(node) != *host => {
            let title = format!("{host} lost contact with {}", member(node));
            ledger.begin(Episode {
                host: Some(member(node)),
                peer: Some(host.clone()),
                ..Episode::from_record(IncidentKind::PeerLost, record, title)
            });
        }
        LogEvent::PeerUp(node, _) => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::PeerLost
                    && open.is_on(&member(node))
                    && open.peer.as_ref() == Some(host)
            });
        }
        LogEvent::Ready(Program::Broker) => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::PeerLost
                    && (open.is_on(host) || open.peer.as_ref() == Some(host))
            });
        }
        LogEvent::Election => ledger.tally(
            Episode {
                host: None,
                ..Episode::from_record(
                    IncidentKind::Elections,
                    record,
                    "quorum queues elected new leaders".to_owned(),
                )
            },
            5,
        ),
        LogEvent::QueuesDeleted(number @ 1.., node) => {
            let title = format!("{} lost {}", member(node), count(number, "transient queue"));
            ledger.note(Episode {
                host: Some(member(node)),
                ..Episode::from_record(IncidentKind::QueuesDeleted, record, title)
            });
        }
        _ => {}
    }
}

/// A virtual host also stops when it is deleted.
fn lose_vhost(context: &Context<'_>, ledger: &mut Ledger, record: &Record, name: &str) {
    let events = context.around(record.at, 30, 2);
    let failure = events.iter().find(|(other, event)| {
        other.host == record.host && *event == LogEvent::VhostDown(name, true)
    });
    let is_deleted = events
        .iter()
        .any(|(_, event)| *event == LogEvent::VhostDeleted(name));
    if failure.is_some() || !is_deleted {
        let episode = Episode::from_record(
            IncidentKind::VhostDown,
            record,
            format!("the vhost {name} was down on {}", record.host),
        )
        .named(name);
        let failure = failure.map(|(entry, _)| entry.text.as_str());
        let known = failure.and_then(|entry| LogText::of_entry(entry, LogScope::Entry));
        let words = failure
            .and_then(|text| text.split(" Stacktrace").next())
            .map(|text| cut(text, 240));
        ledger.begin(Episode {
            cause: words.map(|words| {
                known.map_or_else(
                    || words.clone(),
                    |known| format!("{}; logged as: {words}", known.meaning()),
                )
            }),
            remedy: known.map(|known| known.remedy().to_owned()),
            ..episode.with_effect("those of this vhost were disconnected and refused there")
        });
    }
}

/// The link between two members returns by itself, but Mnesia stays split until one of them restarts.
fn follow_divergence(
    context: &Context<'_>,
    ledger: &mut Ledger,
    record: &Record,
    event: LogEvent<'_>,
) {
    let host = &record.host;
    if let LogEvent::Diverged(node) = event {
        let other = context.host_of(node);
        let title = format!("a network partition cut {other} off from {host}");
        ledger.begin(Episode {
            host: Some(other),
            peer: Some(host.clone()),
            cause: Some("both sides kept running, and their databases diverged".to_owned()),
            ..Episode::from_record(IncidentKind::Partition, record, title)
        });
        return;
    }
    let restarted = if let LogEvent::PeerUp(node, true) = event {
        context.host_of(node)
    } else if matches!(
        event,
        LogEvent::Starting(Program::Broker) | LogEvent::Ready(Program::Broker)
    ) {
        host.clone()
    } else {
        return;
    };
    ledger.end(record, |open| {
        open.kind == IncidentKind::Partition
            && (open.is_on(&restarted) || open.peer.as_ref() == Some(&restarted))
            && (restarted == *host || seconds(open.start, record.at) > 1)
    });
}
