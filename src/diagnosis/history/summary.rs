//! Sums up an episode and all that it explains as one incident.

use crate::history::chronicle::{Incident, length};
use crate::history::episodes::{Episode, services};
use rmqtop_model::IncidentKind;
use rmqtop_model::Record;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::text::words::{and, count};
use rmqtop_model::{ErrorReason, IntoTree, Ordered, Program, StoppedActivity};
use std::cmp::Reverse;
use std::collections::BTreeSet;

const MOST_EVIDENCE: usize = 100;
/// The gravity of an outage that hits all clients.
const TOTAL: u8 = 6;

pub(crate) fn incident(mut root: Episode, effects: &[&Episode]) -> Incident {
    prolong(&mut root, effects);
    let mut clients = Vec::from_iter(root.effect.clone());
    let mut consequences = Vec::from_iter(services::failed_starts(&root));
    consequences.extend(queue_crashes(effects));
    consequences.extend(flaps(&root, effects));
    for effect in merged(&root, effects) {
        let words = describe(&effect);
        if effect.kind.is_outage()
            || (IncidentKind::VipSplit..=IncidentKind::VipMove).contains(&effect.kind)
            || effect.kind == IncidentKind::Maintenance
        {
            clients.extend(effect.effect.clone().filter(|own| {
                !clients.contains(own)
                    && (root.kind == IncidentKind::Run
                        || effect
                            .program
                            .is_none_or(|program| program == Program::Broker))
            }));
        }
        if is_felt_by_clients(effect.kind) {
            clients.push(words);
        } else if !(root.kind.cuts_off()
            && matches!(effect.kind, IncidentKind::Stop | IncidentKind::Start)
            && effect.count == 0
            && effect.end.is_some())
        {
            consequences.push(words);
        }
    }
    let worst = worst(&root, effects);
    Incident {
        gravity: gravity(worst.unwrap_or(&root)),
        worst_effect: worst
            .filter(|effect| gravity(effect) >= TOTAL)
            .map(describe),
        remedy: root.remedy.clone().or_else(|| alarm_remedy(&root)),
        title: title(&root, effects),
        evidence: evidence(&root, effects),
        kind: root.kind,
        host: root.host,
        start: root.start,
        end: root.end,
        cause: root.cause,
        just_before: Vec::new(),
        names: root.names,
        effects: effects
            .iter()
            .map(|effect| (effect.kind, effect.names.clone()))
            .collect(),
        clients,
        consequences,
    }
}

fn is_felt_by_clients(kind: IncidentKind) -> bool {
    kind.is_of_queue()
        || matches!(
            kind,
            IncidentKind::NoServer
                | IncidentKind::NoMajority
                | IncidentKind::VipVacant
                | IncidentKind::TrafficGap
                | IncidentKind::ClientErrors
        )
}

/// For an alarm that has not ended.
fn alarm_remedy(alarm: &Episode) -> Option<String> {
    let remedies = [
        (
            IncidentKind::DiskAlarm,
            "free space on the disk of RabbitMQ's data, or enlarge it; never delete files in the data directory",
        ),
        (
            IncidentKind::MemoryAlarm,
            "get the longest queues consumed, or add memory; Usage shows who holds it",
        ),
    ];
    let (_, remedy) = remedies
        .iter()
        .find(|(kind, _)| *kind == alarm.kind && alarm.end.is_none())?;
    Some((*remedy).to_owned())
}

/// One episode for each kind and host. What only shows the root once more is left out.
fn merged(root: &Episode, effects: &[&Episode]) -> Vec<Episode> {
    let is_view_of_root = |effect: &Episode| {
        effect.kind == IncidentKind::ServerDown
            && effect.peer == root.host
            && effect.host != root.host
            && root.kind.cuts_off()
    };
    let mut told: Vec<&Episode> = effects
        .iter()
        .copied()
        .filter(|effect| {
            (effect.kind != root.kind
                || effect.kind.is_of_queue()
                || (effect.kind == IncidentKind::ClientErrors && effect.reason != root.reason)
                || effect.program != root.program)
                && !matches!(
                    effect.kind,
                    IncidentKind::PeerLost
                        | IncidentKind::IdleTimeout
                        | IncidentKind::BrokerErrors
                        | IncidentKind::CheckFailed
                )
                && !is_view_of_root(effect)
        })
        .collect();
    told.order_by_key(|effect| {
        (
            effect.kind,
            effect.kind == IncidentKind::TrafficGap && !effect.names.is_empty(),
            Reverse(effect.count),
        )
    });
    let mut all: Vec<Episode> = Vec::new();
    for effect in told {
        let is_listed = effect.kind.is_of_queue()
            && all.iter().filter(|known| known.kind == effect.kind).count() < 3;
        let is_same = |known: &&mut Episode| {
            known.kind == effect.kind
                && !is_listed
                && (known.kind == IncidentKind::VipMove
                    || (known.host == effect.host && known.program == effect.program))
        };
        match all.iter_mut().find(is_same) {
            Some(known) if known.kind == IncidentKind::VipMove => known.count += 1,
            Some(known)
                if matches!(
                    known.kind,
                    IncidentKind::TrafficGap
                        | IncidentKind::ClientErrors
                        | IncidentKind::Disconnects
                        | IncidentKind::QueuesDeleted
                ) => {}
            Some(known) => {
                known.count += effect.count;
                known.extend_to(effect.end);
            }
            None => all.push(effect.clone()),
        }
    }
    all
}

fn describe(episode: &Episode) -> String {
    let title = &episode.title;
    match (episode.kind, episode.end) {
        (IncidentKind::VipMove, _) if episode.count == 1 => format!("{title}, and back"),
        (IncidentKind::VipMove, _) if episode.count > 1 => {
            format!("the VIP moved {} times", episode.count + 1)
        }
        (IncidentKind::Elections, _) => format!(
            "quorum queues elected {}",
            count(episode.count, "new leader")
        ),
        (IncidentKind::ClientErrors, _) => {
            format!("{title} ({})", episode.cause.as_deref().unwrap_or_default())
        }
        (
            IncidentKind::MessagesLost
            | IncidentKind::DeadLettered
            | IncidentKind::Backlog
            | IncidentKind::QueueStalled
            | IncidentKind::Disconnects
            | IncidentKind::ConnectionsClosed
            | IncidentKind::IdleTimeout,
            _,
        ) => title.clone(),
        (kind, _) if kind.is_outage() && episode.count > 0 => [
            Some(title.clone()),
            services::failed_starts(episode),
            episode
                .end
                .map(|end| format!("ready after {}", length(episode.start, end))),
            episode.cause.clone(),
        ]
        .into_iter()
        .flatten()
        .collect::<Vec<_>>()
        .join(", "),
        (_, Some(end)) if seconds(episode.start, end) > 0 => {
            format!("{title} for {}", length(episode.start, end))
        }
        (_, Some(_)) => title.clone(),
        (_, None) => format!("{title}, with no end"),
    }
}

/// If there are too many entries, those of the symptoms are left out.
fn evidence(root: &Episode, effects: &[&Episode]) -> Vec<Record> {
    let mut by_weight = effects.to_vec();
    by_weight.order_by_key(|effect| effect.kind);
    let mut evidence: Vec<_> = root
        .evidence
        .iter()
        .chain(by_weight.iter().flat_map(|effect| &effect.evidence))
        .take(MOST_EVIDENCE)
        .cloned()
        .collect();
    evidence.order_by_key(|record| record.at);
    evidence.dedup();
    evidence
}

fn title(root: &Episode, effects: &[&Episode]) -> String {
    let twins = effects
        .iter()
        .filter(|effect| effect.kind == root.kind && effect.host != root.host);
    let others: BTreeSet<_> = twins.filter_map(|twin| twin.host.as_ref()).into_set();
    if root.kind == IncidentKind::Elections {
        describe(root)
    } else if others.is_empty() {
        root.title.clone()
    } else {
        format!("{} (the same on {})", root.title, and(others))
    }
}

/// It is over when the programs run again.
fn prolong(root: &mut Episode, effects: &[&Episode]) {
    for effect in effects {
        if effect.kind == root.kind
            || root.kind == IncidentKind::Change
            || (root.kind != IncidentKind::Run && effect.kind.is_outage())
        {
            root.extend_to(effect.end);
        }
    }
}

fn queue_crashes(effects: &[&Episode]) -> Option<String> {
    let crashes: u64 = effects
        .iter()
        .filter(|effect| effect.reason == Some(ErrorReason::QueueCrashed))
        .map(|effect| effect.count)
        .sum();
    (crashes > 0).then(|| format!("queues crashed {}", count(crashes, "time")))
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the others are in between")]
fn gravity(episode: &Episode) -> u8 {
    match episode.kind {
        IncidentKind::NoServer | IncidentKind::NoMajority | IncidentKind::VipVacant => TOTAL + 2,
        IncidentKind::MessagesLost => TOTAL + 1,
        IncidentKind::MemoryAlarm | IncidentKind::DiskAlarm | IncidentKind::Partition => TOTAL,
        IncidentKind::TrafficGap
            if episode.names.is_empty()
                && episode.activity == Some(StoppedActivity::Publishing) =>
        {
            TOTAL
        }
        kind if kind.is_outage() && (episode.count > 0 || episode.end.is_none()) => 5,
        IncidentKind::Crash
        | IncidentKind::OutOfMemory
        | IncidentKind::HostDown
        | IncidentKind::Frozen
        | IncidentKind::LinkDown
        | IncidentKind::Unreachable
        | IncidentKind::Paused
        | IncidentKind::VhostDown
        | IncidentKind::DescriptorAlarm => 4,
        IncidentKind::QueueStalled | IncidentKind::ClientErrors | IncidentKind::Backlog => 3,
        IncidentKind::Run | IncidentKind::Change | IncidentKind::Reload => 0,
        IncidentKind::Start => 1,
        _ => 2,
    }
}

fn worst<'a>(root: &Episode, effects: &[&'a Episode]) -> Option<&'a Episode> {
    effects
        .iter()
        .copied()
        .filter(|effect| gravity(effect) > gravity(root))
        .max_by_key(|effect| gravity(effect))
}

fn flaps(root: &Episode, effects: &[&Episode]) -> Option<String> {
    let again = effects
        .iter()
        .filter(|effect| effect.kind == root.kind && effect.host == root.host)
        .count();
    let what = if root.kind == IncidentKind::Crash {
        "crashed again"
    } else {
        "cleared and came back"
    };
    (again > 0
        && matches!(
            root.kind,
            IncidentKind::MemoryAlarm | IncidentKind::DiskAlarm | IncidentKind::Crash
        ))
    .then(|| format!("it {what} {}", count(again, "time")))
}
