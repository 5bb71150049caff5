//! The episodes in which the brokers kept logging one error. What they log all day at the same pace is left out, unless it
//! refuses work.

use super::Episode;
use crate::causes::linker::Thing;
use crate::history::chronicle::Context;
use rmqtop_model::IncidentKind;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::logs::reader::entries::cut;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{ClientFault, Entry, ErrorReason, IntoTree, Level, Ordered, Shown};
use rmqtop_model::{Count, Record, Writer};
use rmqtop_model::{LogScope, LogText, crash_reason};
use std::collections::{BTreeMap, BTreeSet};

/// Entries that go on for this many minutes are a habit.
const HABIT: usize = 15;
/// Entries that are more seconds apart do not belong together.
const SLOWEST: i64 = 900;

/// Some entries, with an example of them.
#[derive(Clone, Copy)]
struct Sighting<'a> {
    count: Count,
    entry: &'a Entry,
    fault: &'a ClientFault,
    record: &'a Record,
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "all others refuse a client's work"
)]
fn kind_of(fault: &ClientFault) -> Option<IncidentKind> {
    Some(match fault.reason {
        _ if fault.client.is_rmqtop() => return None,
        ErrorReason::Probe | ErrorReason::ExclusiveConsumer => return None,
        ErrorReason::NotAmqp if !fault.has_proxy_header() => return None,
        // Health checks open a connection and drop it.
        ErrorReason::Dropped if fault.client.user.is_none() => return None,
        ErrorReason::Closed => IncidentKind::ConnectionsClosed,
        ErrorReason::Remark if fault.lacks_descriptors() => IncidentKind::DescriptorAlarm,
        ErrorReason::Remark if fault.says(LogText::DiskFull) => IncidentKind::HostTrouble,
        ErrorReason::Dropped
        | ErrorReason::QueueDown
        | ErrorReason::QueueHung
        | ErrorReason::MissedHeartbeats
        | ErrorReason::SendTimeout => IncidentKind::Disconnects,
        ErrorReason::Remark | ErrorReason::QueueCrashed => IncidentKind::BrokerErrors,
        ErrorReason::Other if fault.is_internal() => IncidentKind::Disconnects,
        _ => IncidentKind::ClientErrors,
    })
}

/// How many entries make a burst.
fn least(kind: IncidentKind, reason: ErrorReason) -> u64 {
    if !kind.is_symptom()
        || matches!(
            reason,
            ErrorReason::ConsumerTimeout
                | ErrorReason::QueueCrashed
                | ErrorReason::MessageTooLarge
                | ErrorReason::UnknownDeliveryTag
                | ErrorReason::Closed
        )
    {
        1
    } else if kind == IncidentKind::ClientErrors || reason == ErrorReason::MissedHeartbeats {
        3
    } else {
        10
    }
}

pub(crate) fn find(context: &Context<'_>) -> Vec<Episode> {
    let mut examples = Vec::new();
    for logs in &context.evidence.hosts {
        for (entry, counts) in &logs.complaints {
            // The rest of an entry may hold the state of a process, with messages and logins.
            examples.extend(ClientFault::parse(entry).zip(entry.at).map(|(fault, at)| {
                (
                    logs.record(at, Writer::Broker, fault.words.raw()),
                    entry,
                    fault,
                    counts,
                )
            }));
        }
    }
    let mut groups: BTreeMap<_, Vec<Sighting<'_>>> = BTreeMap::new();
    for (record, entry, fault, counts) in &examples {
        let is_excerpt = context
            .logs_of(&record.host)
            .is_some_and(|logs| logs.is_excerpt)
            && !fault.client.is_rmqtop();
        let minor = if fault.reason == ErrorReason::Dropped {
            IncidentKind::Disconnects
        } else {
            IncidentKind::ClientErrors
        };
        let Some(kind) = kind_of(fault).or(is_excerpt.then_some(minor)) else {
            continue;
        };
        let who = (kind == IncidentKind::ClientErrors).then_some(&fault.client.user);
        // A shortage shows in many wordings, on one host.
        let shape = if kind < IncidentKind::ConnectionsClosed {
            record.host.raw()
        } else {
            &fault.wording
        };
        groups
            .entry((kind, shape, who))
            .or_default()
            .extend(counts.iter().map(|count| Sighting {
                count: *count,
                entry,
                fault,
                record,
            }));
    }
    let mut episodes = Vec::new();
    for ((kind, ..), mut sightings) in groups {
        if kind != IncidentKind::ClientErrors {
            drop_habit(&mut sightings);
        }
        sightings.order_by_key(|sighting| sighting.count.first);
        episodes.extend(series(context, kind, &sightings));
    }
    complete(context, &mut episodes);
    episodes
}

fn chunks<'s, 'a>(sightings: &'s [Sighting<'a>], pause: i64) -> Vec<&'s [Sighting<'a>]> {
    let mut end = None;
    sightings
        .chunk_by(|one, next| {
            end = end.max(Some(one.count.last));
            end.is_some_and(|end| seconds(end, next.count.first) <= pause)
        })
        .collect()
}

/// The bursts among the sightings of one error, and the times in which it kept coming slowly.
fn series(context: &Context<'_>, kind: IncidentKind, sightings: &[Sighting<'_>]) -> Vec<Episode> {
    // Whoever gives a few lines of a log wants to hear of each error in them.
    if context.evidence.hosts.iter().all(|logs| logs.is_excerpt) {
        return chunks(sightings, SLOWEST)
            .into_iter()
            .filter_map(|all| episode(kind, all))
            .collect();
    }
    let is_burst = |some: &&[Sighting<'_>]| {
        some.first().is_some_and(|first| {
            some.iter()
                .map(|sighting| sighting.count.number)
                .sum::<u64>()
                >= least(kind, first.fault.reason)
        })
    };
    let (mut bursts, few): (Vec<_>, Vec<_>) = chunks(
        sightings,
        if kind == IncidentKind::ClientErrors {
            120
        } else {
            15
        },
    )
    .into_iter()
    .partition(is_burst);
    let mut rest = few.concat();
    rest.retain(|sighting| sighting.fault.reason != ErrorReason::Dropped);
    // Restarts leave similar entries too, but at no fixed pace.
    let is_series = |some: &&[Sighting<'_>]| {
        let times = chunks(some, 15);
        let gaps: Vec<i64> = times
            .iter()
            .zip(times.iter().skip(1))
            .filter_map(|(one, next)| {
                Some(seconds(one.first()?.count.first, next.first()?.count.first))
            })
            .collect();
        gaps.len()
            >= if kind == IncidentKind::BrokerErrors {
                5
            } else {
                2
            }
            && (kind == IncidentKind::ClientErrors
                || gaps.iter().max().copied() <= gaps.iter().min().map(|least| least * 4))
    };
    bursts.extend(
        chunks(&rest, SLOWEST)
            .into_iter()
            .filter(is_burst)
            .filter(is_series),
    );
    bursts
        .into_iter()
        .filter_map(|burst| episode(kind, burst))
        .collect()
}

/// Keeps only the minutes that stand out, if there are entries in most of them.
fn drop_habit(sightings: &mut Vec<Sighting<'_>>) {
    let minute = |sighting: &Sighting<'_>| sighting.count.first.as_second() / 60;
    let mut minutes: BTreeMap<i64, u64> = BTreeMap::new();
    for sighting in &*sightings {
        *minutes.entry(minute(sighting)).or_default() += sighting.count.number;
    }
    let is_dropped = sightings
        .iter()
        .all(|sighting| sighting.fault.reason == ErrorReason::Dropped);
    if minutes.len() >= if is_dropped { HABIT } else { HABIT * 48 } {
        let mut numbers: Vec<u64> = minutes.values().copied().collect();
        let usual = *numbers.select_nth_unstable(minutes.len() / 2).1;
        sightings.retain(|sighting| minutes.get(&minute(sighting)) > Some(&(usual * 4 + 10)));
    }
}

fn episode(kind: IncidentKind, burst: &[Sighting<'_>]) -> Option<Episode> {
    let first = burst.first()?;
    let number: u64 = burst.iter().map(|sighting| sighting.count.number).sum();
    let (cause, remedy) = explain(first);
    let users: BTreeSet<_> = burst
        .iter()
        .filter_map(|sighting| sighting.fault.client.user.clone())
        .into_set();
    let whose = users
        .first()
        .filter(|_| users.len() == 1)
        .map_or_default(|user| {
            first.fault.client.application.as_ref().map_or_else(
                || format!(" of user {user}"),
                |name| format!(" of user {user} (such as {name})"),
            )
        });
    let evidence = evidence(burst);
    let place = and(evidence.iter().map(|record| &record.host));
    let title = describe(kind, first, number, &whose, &place);
    let vhosts = burst.iter().filter_map(|sighting| {
        sighting
            .fault
            .client
            .vhost
            .as_ref()
            .map(|vhost| vhost.0.clone())
    });
    let names: BTreeSet<_> = users
        .into_iter()
        .chain(vhosts)
        .chain(first.fault.quoted_names())
        .into_set();

    Some(Episode {
        end: burst.iter().map(|sighting| sighting.count.last).max(),
        cause: Some(cause),
        effect: (kind == IncidentKind::DescriptorAlarm)
            .then(|| format!("new ones could not connect to {place}")),
        count: number,
        reason: Some(first.fault.reason),
        remedy,
        names: names.into_iter().collect(),
        things: Vec::from_iter(
            first
                .fault
                .queue()
                .map(|(vhost, name)| Thing::Queue(vhost, name)),
        ),
        host: (kind < IncidentKind::ConnectionsClosed).then(|| first.record.host.clone()),
        evidence,
        ..Episode::new(kind, first.count.first, title)
    })
}

/// The broker's words with their meaning, and the remedy.
fn explain(Sighting { entry, fault, .. }: &Sighting<'_>) -> (String, Option<String>) {
    let mut words = cut(fault.words.as_str(), 180);
    if let Some(reason) = crash_reason(&entry.lines).filter(|reason| !words.contains(reason)) {
        words = format!("{words}; reason: {reason}");
    }
    match LogText::of_entry(&entry.lines.join(" "), LogScope::Entry) {
        Some(known) => (
            format!("{}; logged as: {words}", known.meaning()),
            Some(known.remedy().to_owned()),
        ),
        None => (words, fault.remedy()),
    }
}

fn describe(
    kind: IncidentKind,
    first: &Sighting<'_>,
    number: u64,
    whose: &str,
    hosts: &str,
) -> String {
    let remark = if first.entry.level == Some(Level::Warning) {
        "a warning"
    } else {
        "an error"
    };
    let [connections, requests] =
        ["connection", "request"].map(|thing| count(number, thing) + whose);
    match (kind, first.fault.reason) {
        (IncidentKind::DescriptorAlarm, _) => format!("{hosts} ran out of file descriptors"),
        (IncidentKind::HostTrouble, _) => format!("the disk of {hosts} was full"),
        (IncidentKind::ConnectionsClosed, _) => {
            format!("an operator or a script closed {connections}")
        }
        (IncidentKind::BrokerErrors, _) if number == 1 => format!("{hosts} logged {remark}"),
        (IncidentKind::BrokerErrors, _) => format!("{hosts} logged {remark} {number} times"),
        (_, ErrorReason::Dropped | ErrorReason::MissedHeartbeats | ErrorReason::SendTimeout) => {
            format!("{connections} broke")
        }
        (_, ErrorReason::QueueDown | ErrorReason::QueueHung) => {
            format!("{requests} met an unavailable queue")
        }
        (_, ErrorReason::ConsumerTimeout) => {
            format!("{}{whose} timed out", count(number, "consumer"))
        }
        (
            _,
            ErrorReason::Negotiation
            | ErrorReason::NotAmqp
            | ErrorReason::TlsOnPlainPort
            | ErrorReason::TlsAlert,
        ) => {
            format!("{connections} failed")
        }
        _ => format!("{requests} failed"),
    }
}

/// A burst that reaches the present, or the end of the given logs, has no end yet. A shortage concerns the queues that crashed during it.
fn complete(context: &Context<'_>, episodes: &mut [Episode]) {
    let present = context
        .evidence
        .hosts
        .iter()
        .filter_map(|logs| logs.read_at)
        .min();
    let last_entry = context
        .evidence
        .hosts
        .iter()
        .filter_map(|logs| logs.ends_at)
        .max();
    let crashes: Vec<Episode> = episodes
        .iter()
        .filter(|episode| episode.reason == Some(ErrorReason::QueueCrashed))
        .cloned()
        .collect();
    for episode in episodes {
        if episode.host.is_some() {
            episode.names = crashes
                .iter()
                .filter(|crash| episode.spans(crash.start, 2, 2))
                .flat_map(|crash| crash.names.clone())
                .collect();
        }
        episode.end.take_if(|end| {
            let reaches =
                |edge: Option<jiff::Timestamp>| edge.is_some_and(|edge| seconds(*end, edge) <= 10);
            let length = seconds(episode.start, *end);
            (length >= 30 && reaches(present)) || (length > 0 && reaches(last_entry))
        });
    }
}

/// For each host, when its first entry was, and an example of their shape.
fn evidence(burst: &[Sighting<'_>]) -> Vec<Record> {
    let hosts: BTreeMap<_, _> = burst
        .iter()
        .rev()
        .map(|sighting| (&sighting.record.host, sighting))
        .into_map();
    let number = |host: Shown| -> u64 {
        burst
            .iter()
            .filter(|sighting| sighting.record.host == host)
            .map(|sighting| sighting.count.number)
            .sum()
    };
    let record = |Sighting { count, record, .. }: &Sighting<'_>| Record {
        at: count.first,
        text: format!("{} like this: {}", number(record.host.clone()), record.text)
            .as_str()
            .into(),
        ..(*record).clone()
    };
    hosts.into_values().map(record).collect()
}
