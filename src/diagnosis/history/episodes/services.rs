//! The episodes of programs: stops, crashes and failed starts.

use super::{Episode, Ledger};
use crate::history::chronicle::Context;
use rmqtop_model::IncidentKind;
use rmqtop_model::LogSource;
use rmqtop_model::Program;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::text::words::count;
use rmqtop_model::{Exit, Intent, LogEvent, StopBy};
use rmqtop_model::{Record, Writer};

pub(super) fn label(program: Program, record: &Record) -> String {
    let name = match program {
        Program::Broker => "the broker",
        Program::Haproxy => "HAProxy",
        Program::Keepalived => "keepalived",
    };
    format!("{name} on {}", record.host)
}

fn outage(kind: IncidentKind, program: Program, record: &Record, what: &str) -> Episode {
    Episode {
        program: Some(program),
        effect: (program == Program::Broker && kind != IncidentKind::Start)
            .then(|| format!("those on {} were disconnected", record.host)),
        ..Episode::from_record(kind, record, format!("{} {what}", label(program, record)))
    }
}

/// The latest entry of the same host that reports `wanted`, from `before` seconds before `record` until just after it.
pub(super) fn nearby<'a>(
    context: &Context<'a>,
    record: &Record,
    before: i64,
    wanted: LogEvent<'_>,
) -> Option<&'a Record> {
    let mut events = context.around(record.at, before, 1).iter().rev();
    events
        .find(|(other, event)| other.host == record.host && *event == wanted)
        .map(|(other, _)| *other)
}

/// Names who ran the command that led to `record`, if sudo logged one.
pub(super) fn credit(
    context: &Context<'_>,
    record: &Record,
    command: LogEvent<'_>,
    mut episode: Episode,
) -> Episode {
    if let Some(command) = nearby(context, record, 10, command) {
        episode.cause = Some(command.text.to_string());
        episode.quote(command);
    }
    episode
}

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
    match event {
        LogEvent::Stopping(program, _)
        | LogEvent::Starting(program)
        | LogEvent::Exited(program, _)
        | LogEvent::LastWords(program)
        | LogEvent::OutOfMemory(Some(program)) => {
            if let Some(open) = ledger.outage(host, program) {
                continue_outage(open, record, event);
            } else if let Some(episode) = begin_outage(context, ledger, record, event) {
                ledger.begin(episode);
            }
        }
        LogEvent::Ready(program) => {
            // A unit of the type `simple` counts as started before the broker has booted.
            let is_early = record.writer == Writer::Systemd(Program::Broker)
                && context
                    .around(record.at, 0, 60)
                    .iter()
                    .any(|(later, event)| {
                        later.host == *host
                            && later.writer == Writer::Broker
                            && *event == LogEvent::Ready(program)
                    });
            if !is_early {
                ledger.end(record, |open| {
                    open.kind.is_outage() && open.is_on(host) && open.program == Some(program)
                });
            }
        }
        LogEvent::Reloaded(program) => {
            let reload = Episode {
                program: Some(program),
                ..Episode::from_record(
                    IncidentKind::Reload,
                    record,
                    format!("{} was reloaded", label(program, record)),
                )
            };
            ledger.note(credit(
                context,
                record,
                LogEvent::Command(Some(program), Intent::Configure),
                reload,
            ));
        }
        _ => {}
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "no other event begins one")]
fn begin_outage(
    context: &Context<'_>,
    ledger: &Ledger,
    record: &Record,
    event: LogEvent<'_>,
) -> Option<Episode> {
    Some(match event {
        LogEvent::Stopping(program, by) => stop(context, record, program, by),
        LogEvent::Exited(program, exit) => crash(context, record, program, exit),
        LogEvent::LastWords(Program::Broker) if record.writer != Writer::Console => Episode {
            cause: Some(cut(record.text.as_str(), 200)),
            ..outage(IncidentKind::Crash, Program::Broker, record, "crashed")
        },
        LogEvent::Starting(program) => unannounced_start(context, ledger, record, program),
        // The victim may be another Erlang program, or only a helper of the service.
        LogEvent::OutOfMemory(Some(program)) => {
            let has_ended = |(later, event): &(&Record, LogEvent<'_>)| {
                later.host == record.host
                    && matches!(event, LogEvent::Exited(own, _) | LogEvent::Starting(own) if *own == program)
            };
            context
                .around(record.at, 0, 120)
                .iter()
                .any(has_ended)
                .then(|| out_of_memory(record, program))?
        }
        _ => return None,
    })
}

fn out_of_memory(record: &Record, program: Program) -> Episode {
    Episode {
        cause: Some("the out-of-memory killer ended it".to_owned()),
        ..outage(
            IncidentKind::OutOfMemory,
            program,
            record,
            "ran out of memory",
        )
    }
}

fn stop(context: &Context<'_>, record: &Record, program: Program, by: StopBy) -> Episode {
    let is_by_systemd = nearby(
        context,
        record,
        1,
        LogEvent::Stopping(program, StopBy::Systemd),
    )
    .is_some();
    if by == StopBy::Tool && nearby(context, record, 1, LogEvent::PartitionHandling).is_some() {
        return outage(
            IncidentKind::Paused,
            program,
            record,
            "stopped itself because of a partition",
        );
    }
    let cause = match by {
        StopBy::Tool if !is_by_systemd => "rabbitmqctl or a script asked it to stop",
        StopBy::Signal if !is_by_systemd => "it got a signal to end",
        StopBy::Systemd | StopBy::Tool | StopBy::Signal => "systemd was told to stop or restart it",
    };
    let episode = Episode {
        cause: Some(cause.to_owned()),
        ..outage(IncidentKind::Stop, program, record, "was stopped")
    };
    credit(
        context,
        record,
        LogEvent::Command(Some(program), Intent::Stop),
        episode,
    )
}

fn crash(context: &Context<'_>, record: &Record, program: Program, exit: Exit<'_>) -> Episode {
    if nearby(context, record, 5, LogEvent::OutOfMemory(Some(program))).is_some() {
        return out_of_memory(record, program);
    }
    let (what, cause) = match exit {
        Exit::Killed if context.covers(&record.host, LogSource::Kernel, record.at) => (
            "was killed",
            "SIGKILL; the kernel logged no lack of memory".to_owned(),
        ),
        Exit::Killed => ("was killed", "SIGKILL, from an unknown sender".to_owned()),
        Exit::Signal(signal) => ("crashed", format!("signal {signal}")),
        Exit::Status(status) => ("crashed", format!("it exited with status {status}")),
    };
    let episode = Episode {
        cause: Some(cause),
        ..outage(IncidentKind::Crash, program, record, what)
    };
    credit(
        context,
        record,
        LogEvent::Command(Some(program), Intent::Stop),
        episode,
    )
}

/// A start without a stop before it. A broker that was running has crashed, which only systemd would have logged.
fn unannounced_start(
    context: &Context<'_>,
    ledger: &Ledger,
    record: &Record,
    program: Program,
) -> Episode {
    let host = &record.host;
    let last = ledger.closed.iter().rfind(|known| {
        known.is_on(host)
            && (matches!(known.kind, IncidentKind::Reboot | IncidentKind::HostDown)
                || known.kind.is_outage() && known.program == Some(program))
    });
    let missed = ledger
        .open
        .iter()
        .chain(ledger.closed.iter().rev().take(20))
        .filter(|known| {
            known.kind == IncidentKind::PeerLost
                && known.is_on(host)
                && known.spans(record.at, 0, 10)
        });
    let missed = missed
        .map(|known| known.start)
        .filter(|at| last.is_none_or(|last| last.end < Some(*at)))
        .min();
    let has_run = missed.is_some() || last.is_some_and(|last| last.kind.is_outage());
    if record.writer != Writer::Broker {
        outage(IncidentKind::Start, program, record, "was started")
    } else if has_run {
        Episode {
            start: missed.unwrap_or(record.at),
            cause: Some("it started again without having logged a stop".to_owned()),
            ..outage(
                IncidentKind::Crash,
                program,
                record,
                "crashed or was killed",
            )
        }
    } else {
        let is_old = context
            .logs_of(host)
            .and_then(|logs| logs.reach.get(&LogSource::BrokerLog))
            .is_some_and(|first| seconds(*first, record.at) > 60);
        Episode {
            cause: is_old
                .then(|| "no stop is logged, so it may have crashed or been killed".to_owned()),
            ..outage(IncidentKind::Start, program, record, "started")
        }
    }
}

/// Counts the failed starts.
fn continue_outage(open: &mut Episode, record: &Record, event: LogEvent<'_>) {
    let was_started = open
        .evidence
        .iter()
        .any(|known| matches!(LogEvent::recognise(known), Some(LogEvent::Starting(_))));
    if record.writer != Writer::Console || was_started {
        open.count += u64::from(was_started && matches!(event, LogEvent::Exited(..)));
        open.quote(record);
    }
}

/// How often the program of an outage failed to start, or that it is still starting.
pub(crate) fn failed_starts(episode: &Episode) -> Option<String> {
    let is_starting = episode.end.is_none()
        && matches!(
            episode.evidence.last().and_then(LogEvent::recognise),
            Some(LogEvent::Starting(_))
        );
    let failed = (episode.kind.is_outage() && episode.count > u64::from(episode.remedy.is_some()))
        .then(|| format!("{} failed", count(episode.count, "start")));
    failed.or_else(|| is_starting.then(|| "it is starting, and not ready yet".to_owned()))
}
