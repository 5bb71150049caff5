//! The episodes of hosts: reboots, power cuts, links that go down, and the kernel's complaints.

use super::services::{credit, label};
use super::{Episode, Ledger};
use crate::history::chronicle::Context;
use jiff::{SignedDuration, Timestamp};
use rmqtop_model::IncidentKind;
use rmqtop_model::LogSource;
use rmqtop_model::Program;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::{Intent, LogEvent};
use rmqtop_model::{Record, Writer};

/// A shutdown takes at most this many seconds.
const SHUTDOWN: i64 = 300;
/// HAProxy notices a dead host within this many seconds.
const NOTICED: i64 = 20;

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
        LogEvent::Boot(last_entry) => {
            let episode = boot(context, ledger, record, last_entry);
            ledger.end(record, |open| ends_with_host(open, record));
            ledger.closed.push(Episode {
                end: Some(record.at),
                ..episode
            });
        }
        LogEvent::HostTrouble | LogEvent::OutOfMemory(None) => {
            ledger.tally(
                Episode::from_record(
                    IncidentKind::HostTrouble,
                    record,
                    format!("{host} logged: {}", cut(record.text.as_str(), 100)),
                ),
                300,
            );
        }
        LogEvent::LinkDown(link) => {
            let title = format!("the link {link} of {host} went down");
            ledger.begin(
                Episode::from_record(IncidentKind::LinkDown, record, title)
                    .named(link)
                    .with_effect("connections over it stalled or broke"),
            );
        }
        LogEvent::Frozen(program) => {
            ledger.begin(freeze(record, program, "was frozen through systemd"));
        }
        LogEvent::Thawed(program) => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::Frozen
                    && open.is_on(host)
                    && open.program == Some(program)
            });
        }
        LogEvent::Stalled(seconds @ 2..) => {
            let start = record
                .at
                .checked_sub(SignedDuration::from_secs(seconds))
                .unwrap_or(record.at);
            ledger.closed.push(Episode {
                start,
                end: Some(record.at),
                ..freeze(
                    record,
                    Program::Keepalived,
                    "got no CPU time, as when a machine is paused",
                )
            });
        }
        LogEvent::LinkUp(link) => {
            ledger.end(record, |open| {
                open.kind == IncidentKind::LinkDown && open.is_on(host) && open.has_name(link)
            });
        }
        _ => {}
    }
}

/// A host forgets its own states and its view of the others, but its programs have yet to start.
fn ends_with_host(open: &Episode, boot: &Record) -> bool {
    if matches!(
        open.kind,
        IncidentKind::PeerLost
            | IncidentKind::ServerDown
            | IncidentKind::ServerDisabled
            | IncidentKind::NoServer
    ) {
        open.peer.as_ref() == Some(&boot.host)
    } else {
        open.is_on(&boot.host) && !open.kind.is_outage() && open.kind != IncidentKind::VipVacant
    }
}

fn boot(
    context: &Context<'_>,
    ledger: &Ledger,
    record: &Record,
    last_entry: Option<Timestamp>,
) -> Episode {
    let host = &record.host;
    let earlier = || context.around(record.at, i64::MAX, 0).iter();
    let own = || earlier().filter(|(other, _)| other.host == *host && other.at < record.at);
    let last_entry = last_entry.max(own().next_back().map(|(other, _)| other.at));
    let previous_boot = own()
        .rfind(|(_, event)| matches!(event, LogEvent::Boot(_)))
        .map(|(other, _)| other.at);
    let shutdown = own().find(|(other, event)| {
        *event == LogEvent::Shutdown
            && Some(other.at) > previous_boot
            && last_entry.is_some_and(|last| seconds(other.at, last) <= SHUTDOWN)
    });
    let has_journal = [LogSource::Journal, LogSource::Syslog]
        .into_iter()
        .any(|source| context.covers(host, source, record.at));
    let stops = ledger
        .open
        .iter()
        .filter(|open| open.kind == IncidentKind::Stop && open.is_on(host));
    let stopped = stops
        .map(|stop| stop.start)
        .filter(|at| {
            shutdown.map_or(
                !has_journal && seconds(*at, record.at) <= SHUTDOWN,
                |(entry, _)| seconds(*at, entry.at) <= 90,
            )
        })
        .min();
    let mut episode = Episode::from_record(IncidentKind::Reboot, record, format!("{host} booted"));
    if let Some(start) = stopped
        .into_iter()
        .chain(shutdown.map(|(entry, _)| entry.at))
        .min()
    {
        episode.title = format!("{host} was rebooted");
        episode.start = start;
        episode.cause = Some("an orderly shutdown".to_owned());
        episode
            .evidence
            .extend(shutdown.map(|(entry, _)| (*entry).clone()));
        let request = Record {
            at: start,
            ..record.clone()
        };
        episode = credit(
            context,
            &request,
            LogEvent::Command(None, Intent::Stop),
            episode,
        );
    } else if has_journal || context.covers(host, LogSource::BrokerLog, record.at) {
        episode.kind = IncidentKind::HostDown;
        episode.title = format!("{host} went down, and booted again");
        episode.start = time_of_death(context, ledger, record, last_entry);
        episode.cause = Some(
            "it logged no shutdown, as after a power cut, a reset or a kernel crash".to_owned(),
        );
        episode.effect = Some(format!("those on {host} were cut off"));
    }
    episode
}

/// A quiet host's last entry may be much older than its failure, so the first sign on another host counts too.
fn time_of_death(
    context: &Context<'_>,
    ledger: &Ledger,
    boot: &Record,
    last_entry: Option<Timestamp>,
) -> Timestamp {
    let host = &boot.host;
    let missed = ledger.open.iter().filter(|open| {
        matches!(open.kind, IncidentKind::PeerLost | IncidentKind::ServerDown) && open.is_on(host)
    });
    let missed = missed
        .map(|open| open.start)
        .filter(|at| Some(*at) >= last_entry)
        .min()
        .unwrap_or(boot.at);
    let earlier = ledger.closed.iter().chain(&ledger.open).filter(|known| {
        known.kind == IncidentKind::Elections
            || matches!(known.kind, IncidentKind::VipMove | IncidentKind::VipSplit)
                && known.peer.as_ref() == Some(host)
    });
    let sign = earlier
        .map(|known| known.start)
        .filter(|at| Some(*at) >= last_entry && (0..=NOTICED).contains(&seconds(*at, missed)))
        .min()
        .unwrap_or(missed);
    let has_witness = sign < boot.at
        || context.evidence.hosts.iter().any(|logs| {
            logs.host != *host
                && !logs.records.iter().any(|other| {
                    matches!(other.writer, Writer::Boot(_))
                        && seconds(other.at, boot.at).abs() < SHUTDOWN
                })
        });
    last_entry
        .filter(|last| !has_witness || seconds(*last, sign) <= NOTICED / 2)
        .unwrap_or(sign)
}

fn freeze(record: &Record, program: Program, what: &str) -> Episode {
    Episode {
        program: Some(program),
        ..Episode::from_record(
            IncidentKind::Frozen,
            record,
            format!("{} {what}", label(program, record)),
        )
    }
}
