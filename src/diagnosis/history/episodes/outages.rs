//! The episodes that no single entry reports: partitions, silent members, and a lost majority.

use super::{Episode, front};
use crate::causes::linker::Occurrence;
use crate::causes::mechanisms::TICK_TIME;
use crate::history::causes;
use crate::history::chronicle::Context;
use rmqtop_model::IncidentKind;
use rmqtop_model::LogEvent;
use rmqtop_model::LogSource;
use rmqtop_model::changes::span::seconds;
use rmqtop_model::text::words::and;
use rmqtop_model::{IntoTree, Ordered, Program, Shown};
use std::collections::{BTreeMap, BTreeSet};

const USUAL_SILENCE: jiff::SignedDuration = jiff::SignedDuration::from_secs(62);

pub(crate) fn infer(context: &Context<'_>, episodes: &mut Vec<Episode>) {
    episodes.retain(|episode| {
        episode.kind != IncidentKind::VipVacant
            || episode
                .end
                .is_none_or(|end| seconds(episode.start, end) > front::HANDOVER)
    });
    let divergences: Vec<Episode> = episodes
        .extract_if(.., |episode| episode.kind == IncidentKind::Partition)
        .collect();
    let all: Vec<Occurrence> = episodes.iter().map(causes::occurrence).collect();
    let is_unexplained = |episode: &&Episode| {
        let effect = causes::occurrence(episode);
        !all.iter().any(|cause| cause.explains(&effect))
    };
    let losses: Vec<&Episode> = episodes
        .iter()
        .filter(|episode| episode.kind == IncidentKind::PeerLost)
        .filter(is_unexplained)
        .collect();
    let signs: Vec<&Episode> = episodes
        .iter()
        .filter(|episode| {
            matches!(
                episode.kind,
                IncidentKind::ServerDown
                    | IncidentKind::VipSplit
                    | IncidentKind::VipMove
                    | IncidentKind::Elections
            )
        })
        .filter(is_unexplained)
        .collect();
    let isolations: Vec<Episode> = losses
        .chunk_by(|one, next| one.spans(next.start, 0, 10))
        .filter_map(|losses| isolation(context, losses, &signs))
        .collect();
    episodes.extend(isolations);
    add_divergences(episodes, divergences);
    let minorities = minorities(context, episodes);
    episodes.extend(minorities);
    for place in 0..episodes.len() {
        let effect = episodes
            .get(place)
            .and_then(|episode| effect_of_front(context, episodes, episode));
        if let Some(episode) = episodes.get_mut(place).filter(|_| effect.is_some()) {
            episode.effect = effect;
        }
    }
    episodes.order_by_key(|episode| (episode.start, episode.kind));
}

/// A partition lasts for as long as the databases stay split.
fn add_divergences(episodes: &mut Vec<Episode>, divergences: Vec<Episode>) {
    for mut split in divergences {
        split.remedy = split.end.is_none().then(|| "the sides stay split until one is restarted, which loses its changes; the runbook recover-partition does that".to_owned());
        let Some(cut) = episodes.iter_mut().find(|known| {
            (IncidentKind::Frozen..=IncidentKind::Unreachable).contains(&known.kind)
                && known.spans(split.start, 0, TICK_TIME)
        }) else {
            episodes.push(split);
            continue;
        };
        cut.extend_to(split.end);
        cut.remedy = cut.remedy.take().or(split.remedy);
        cut.evidence.append(&mut split.evidence);
        if cut.kind == IncidentKind::Unreachable {
            (cut.kind, cut.cause) = (IncidentKind::Partition, split.cause);
        }
    }
}

fn has_timed_out(loss: &Episode) -> bool {
    loss.evidence.iter().any(|record| {
        matches!(
            LogEvent::recognise(record),
            Some(LogEvent::PeerDown(_, true))
        )
    })
}

/// Members lost each other although all kept running, as far as is known.
fn isolation(context: &Context<'_>, losses: &[&Episode], signs: &[&Episode]) -> Option<Episode> {
    let first = losses.first()?;
    let mut missed: BTreeMap<&Shown, usize> = BTreeMap::new();
    for host in losses.iter().filter_map(|loss| loss.host.as_ref()) {
        *missed.entry(host).or_default() += 1;
    }
    // A member that is cut off misses all others.
    let witness = first
        .peer
        .as_ref()
        .filter(|_| missed.len() > 1 && losses.iter().all(|loss| loss.peer == first.peer));
    let host = witness.or(missed
        .into_iter()
        .max_by_key(|(host, times)| (*times, first.is_on(host)))
        .map(|(host, _)| host))?;

    let is_silence = losses.iter().any(|loss| has_timed_out(loss));
    let (kind, title, cause) = witness
        .map(|host| one_sided(host, losses))
        .or_else(|| diagnose(context, host, losses, signs))?;
    let earlier = signs.iter().filter(|sign| {
        is_silence
            && (0..=TICK_TIME).contains(&seconds(sign.start, first.start))
            && (sign.host.is_none() || sign.is_on(host) || sign.peer.as_ref() == Some(host))
    });
    let start = earlier.map(|sign| sign.start).min();
    let title = if is_silence && start.is_none() {
        format!("{title} (start estimated)")
    } else {
        title
    };
    let estimate = first
        .start
        .checked_sub(USUAL_SILENCE)
        .ok()
        .filter(|_| is_silence);
    let mut episode = Episode {
        host: Some(host.clone()),
        cause: Some(cause),
        end: first.end,
        ..Episode::new(kind, start.or(estimate).unwrap_or(first.start), title)
    };
    for loss in losses {
        episode.extend_to(loss.end);
    }
    for (record, event) in context.around(episode.end.unwrap_or(first.start), 10, 10) {
        if *event == LogEvent::PartitionHandling {
            episode.quote(record);
        }
    }
    Some(episode.with_effect(&format!("those on {host} stalled or were disconnected")))
}

/// The times in which half of the members or more did not run.
fn minorities(context: &Context<'_>, episodes: &[Episode]) -> Vec<Episode> {
    let members = context.inventory.nodes().count();
    let is_member = |episode: &Episode| {
        context
            .inventory
            .nodes()
            .any(|(host, _)| episode.is_on(&host.name.as_str().into()))
    };
    let outages: Vec<&Episode> = episodes
        .iter()
        .filter(|episode| {
            is_member(episode)
                && (episode.kind == IncidentKind::HostDown
                    || episode.kind.is_outage()
                        && episode.kind != IncidentKind::Start
                        && episode.program == Some(Program::Broker))
        })
        .collect();
    let is_lost = |at| {
        let down: BTreeSet<_> = outages
            .iter()
            .filter(|outage| outage.start <= at && outage.end.is_none_or(|end| end > at))
            .map(|outage| &outage.host)
            .into_set();
        members > 1 && down.len() * 2 >= members
    };
    let mut found: Vec<Episode> = Vec::new();
    for outage in &outages {
        if is_lost(outage.start) && !found.iter().any(|known| known.spans(outage.start, 0, 0)) {
            let end = outages
                .iter()
                .filter_map(|other| other.end)
                .filter(|end| *end > outage.start && !is_lost(*end))
                .min();
            found.push(Episode {
                host: outage.host.clone(),
                end,
                ..Episode::new(
                    IncidentKind::NoMajority,
                    outage.start,
                    "too few members ran for a quorum".to_owned(),
                )
            });
        }
    }
    found
}

/// What clients felt of a load balancer's outage depends on whether it held the VIP.
fn effect_of_front(
    context: &Context<'_>,
    episodes: &[Episode],
    outage: &Episode,
) -> Option<String> {
    let program = outage.program.filter(|program| {
        *program != Program::Broker && outage.kind.is_outage() && outage.kind != IncidentKind::Start
    })?;
    let moves = || {
        episodes
            .iter()
            .filter(|episode| episode.kind == IncidentKind::VipMove)
    };
    let holder = match (
        moves().rfind(|moved| moved.start < outage.start),
        moves().next(),
    ) {
        _ if context.inventory.vips.len() != 1 => None,
        (Some(last), _) => last.host.as_ref(),
        (None, Some(next)) => next.peer.as_ref(),
        (None, None) => context
            .evidence
            .hosts
            .iter()
            .find(|logs| {
                logs.addresses
                    .iter()
                    .any(|address| context.inventory.vips.contains(address))
            })
            .map(|logs| &logs.host),
    };
    if holder.is_some_and(|holder| !outage.is_on(holder)) {
        Some("none on the VIP, since this was the standby".to_owned())
    } else {
        (program == Program::Haproxy).then(|| "all connections through it were cut".to_owned())
    }
}

/// The kind, the title and the cause, by which side noticed what.
fn diagnose(
    context: &Context<'_>,
    host: &Shown,
    losses: &[&Episode],
    signs: &[&Episode],
) -> Option<(IncidentKind, String, String)> {
    let first = losses.first()?;
    let is_silence = losses.iter().any(|loss| has_timed_out(loss));
    let hosts = losses
        .iter()
        .flat_map(|loss| loss.host.iter().chain(&loss.peer));
    let others: BTreeSet<&Shown> = hosts.filter(|other| *other != host).into_set();
    let was_awake = losses
        .iter()
        .any(|loss| loss.peer.as_ref() == Some(host) && has_timed_out(loss))
        || signs.iter().any(|sign| {
            sign.kind == IncidentKind::ServerDown
                && sign.peer.as_ref() == Some(host)
                && !sign.is_on(host)
                && first.spans(sign.start, TICK_TIME, 0)
        });
    let (kind, title, cause) = if !context.covers(host, LogSource::BrokerLog, first.start) {
        (
            IncidentKind::Unreachable,
            format!("{} lost contact with {host}", and(&others)),
            format!(
                "it {}; its own log was not read",
                if is_silence {
                    "fell silent"
                } else {
                    "stopped, or closed its connections"
                }
            ),
        )
    } else if is_silence && !was_awake {
        (
            IncidentKind::Unreachable,
            format!("the broker on {host} stopped answering its peers"),
            "they timed out and it did not, as when a process or a machine is frozen".to_owned(),
        )
    } else if losses.iter().all(|loss| loss.is_on(host)) && !is_silence {
        (
            IncidentKind::Unreachable,
            format!("the broker on {host} vanished"),
            "its connections closed, and it logged no stop".to_owned(),
        )
    } else {
        (
            IncidentKind::Partition,
            format!("a network partition cut {host} off from {}", and(&others)),
            format!(
                "both sides kept running, and {}",
                if is_silence {
                    "timed out on each other"
                } else {
                    "their connection broke"
                }
            ),
        )
    };
    Some((kind, title, cause))
}

fn one_sided(witness: &Shown, losses: &[&Episode]) -> (IncidentKind, String, String) {
    let missed: BTreeSet<&Shown> = losses
        .iter()
        .filter_map(|loss| loss.host.as_ref())
        .into_set();
    (
        IncidentKind::Unreachable,
        format!("{witness} lost contact with {}", and(missed)),
        "either it was cut off, or they stopped; only its own log shows this".to_owned(),
    )
}
