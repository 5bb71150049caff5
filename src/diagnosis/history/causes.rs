//! Describes episodes to the linker, and puts each below the one that explains it.

use super::changes;
use super::chronicle::Incident;
use super::episodes::Episode;
use super::summary::incident;
use crate::causes::linker::{Occurrence, Onset, Thing};
use crate::causes::mechanisms::{Harm, SLACK};
use rmqtop_model::changes::span::seconds;
use rmqtop_model::{Change, ErrorReason, IncidentKind, Program, Shown, StoppedActivity, VhostName};

pub(super) fn occurrence(episode: &Episode) -> Occurrence {
    let mut harms = harms_of_kind(episode.kind).to_vec();
    harms.extend(harms_of_program(episode));
    harms.extend(harms_of_entries(episode));
    if episode.kind.cuts_off() {
        harms.extend([
            Harm::CutOff,
            Harm::MemberAway,
            Harm::FrontAway,
            Harm::BreaksConnections,
        ]);
    }
    // A holder that takes its VIP again keeps its connections.
    if episode.host == episode.peer {
        harms.retain(|harm| *harm != Harm::Silence);
    }
    harms.extend(match (episode.kind, episode.activity) {
        (IncidentKind::Change, _) if episode.names.len() > 2 => Some(Harm::ManySettings),
        (IncidentKind::Change, _) => Some(Harm::Setting),
        (_, Some(StoppedActivity::Consuming)) => Some(Harm::NoOutput),
        (_, Some(_)) => Some(Harm::NoInput),
        (_, None) => None,
    });
    Occurrence {
        harms,
        onset: Some(onset(episode)),
        end: episode.end,
        things: things(episode),
        host: host(episode),
        peer: episode.peer.clone(),
    }
}

/// A burst has no host of its own, but may come from the log of only one.
fn host(episode: &Episode) -> Option<Shown> {
    match (episode.kind, episode.evidence.as_slice()) {
        (IncidentKind::BrokerErrors, [only]) => Some(only.host.clone()),
        _ => episode.host.clone(),
    }
}

fn onset(episode: &Episode) -> Onset {
    if episode.kind.is_of_queue() {
        // A sample may be a minute long, and a queue reports late.
        Onset::around(episode.start, 70, 60)
    } else if episode.kind == IncidentKind::TrafficGap {
        Onset::around(episode.start, 0, 20)
    } else {
        // A connection that has timed out may have been dead since it was opened.
        let age = episode
            .connected
            .map_or(0, |at| seconds(at, episode.start).unsigned_abs());
        Onset::around(episode.start, age, 0)
    }
}

fn things(episode: &Episode) -> Vec<Thing> {
    let mut things = episode.things.clone();
    if episode.kind >= IncidentKind::MessagesLost {
        let vhost = episode.names.first();
        things.extend(vhost.map(|name| Thing::Vhost(VhostName(name.clone()))));
    } else {
        let names = episode
            .host
            .iter()
            .chain(&episode.peer)
            .chain(&episode.names);
        things.extend(names.cloned().map(Thing::Name));
    }
    things
}

#[rustfmt::skip]
const fn harms_of_kind(kind: IncidentKind) -> &'static [Harm] {
    use IncidentKind as Kind;
    match kind {
        Kind::Run => &[Harm::Run],
        Kind::Reboot => &[Harm::Boot, Harm::Orderable],
        Kind::HostDown => &[Harm::Boot],
        Kind::Frozen => &[Harm::Silence],
        Kind::LinkDown => &[Harm::LinkDown, Harm::Silence],
        Kind::Partition => &[Harm::Partition, Harm::Silence],
        Kind::Unreachable => &[Harm::Unreachable],
        Kind::Paused => &[Harm::Paused],
        Kind::Stop => &[Harm::Stopped, Harm::Orderable],
        Kind::Start => &[Harm::Started, Harm::Orderable],
        Kind::Maintenance => &[Harm::Maintenance, Harm::BreaksConnections, Harm::Orderable],
        Kind::MemoryAlarm | Kind::DiskAlarm => &[Harm::BlocksPublishers],
        Kind::VhostDown => &[Harm::BreaksConnections],
        Kind::DescriptorAlarm => &[Harm::NoDescriptors],
        Kind::Reload | Kind::Change => &[Harm::Orderable],
        Kind::PeerLost => &[Harm::PeerLost],
        Kind::NoMajority => &[Harm::MemberMissed, Harm::NoService, Harm::BlocksPublishers],
        Kind::CheckFailed => &[Harm::CheckFailed, Harm::FrontAway],
        Kind::ServerDisabled => &[Harm::ServerDisabled, Harm::Orderable],
        Kind::ServerDown => &[Harm::ServerDown],
        Kind::NoServer => &[Harm::NoServer, Harm::NoService, Harm::BreaksConnections],
        Kind::VipSplit => &[Harm::VipSplit, Harm::BreaksConnections, Harm::Silence],
        Kind::VipVacant => &[Harm::VipVacant, Harm::NoService, Harm::BreaksConnections],
        Kind::VipMove => &[Harm::VipMove, Harm::BreaksConnections, Harm::Silence, Harm::Orderable],
        Kind::QueuesDeleted => &[Harm::MemberMissed],
        Kind::Elections => &[Harm::Elections],
        Kind::ConnectionsClosed => &[Harm::ClosedByOperator, Harm::BreaksConnections, Harm::Orderable],
        Kind::IdleTimeout => &[Harm::IdleTimeout],
        Kind::MessagesLost | Kind::DeadLettered | Kind::QueueStalled | Kind::Backlog => &[Harm::QueueTrouble, Harm::Stall],
        Kind::TrafficGap => &[Harm::Stall],
        Kind::OutOfMemory | Kind::Crash | Kind::HostTrouble | Kind::ClientErrors | Kind::Disconnects | Kind::BrokerErrors => &[],
    }
}

fn harms_of_program(episode: &Episode) -> &'static [Harm] {
    match (episode.program, episode.kind.is_outage()) {
        (Some(Program::Broker), true) if episode.kind == IncidentKind::Stop => &[
            Harm::MemberAway,
            Harm::BreaksConnections,
            Harm::BrokerStopped,
        ],
        (Some(Program::Broker), true) => &[Harm::MemberAway, Harm::BreaksConnections],
        (Some(Program::Haproxy), true) => {
            &[Harm::HaproxyAway, Harm::FrontAway, Harm::BreaksConnections]
        }
        (Some(Program::Haproxy), false) => &[Harm::HaproxyAway, Harm::FrontAway],
        (Some(Program::Keepalived), _) => &[Harm::FrontAway],
        (Some(Program::Broker), false) | (None, _) => &[],
    }
}

/// The harms of a burst in the brokers' logs.
fn harms_of_entries(episode: &Episode) -> Vec<Harm> {
    let Some(reason) = episode.reason else {
        return Vec::new();
    };
    let mut harms = vec![Harm::Errors];
    harms.extend(match (episode.kind, reason) {
        (IncidentKind::DescriptorAlarm | IncidentKind::HostTrouble, _) => Some(Harm::Shortage),
        (IncidentKind::BrokerErrors, ErrorReason::QueueCrashed) => Some(Harm::QueueCrashes),
        (IncidentKind::BrokerErrors, _) => Some(Harm::Remarks),
        (_, ErrorReason::Dropped) => Some(Harm::Dropped),
        (
            _,
            ErrorReason::MissedHeartbeats | ErrorReason::SendTimeout | ErrorReason::ResourceLocked,
        ) => Some(Harm::Lingering),
        (IncidentKind::Disconnects, _) => Some(Harm::QueueUnavailable),
        (_, ErrorReason::NotFound) => Some(Harm::NotFound),
        (_, ErrorReason::AccessRefused | ErrorReason::Other) => Some(Harm::Refusals),
        _ => None,
    });
    if reason == ErrorReason::ProtocolViolation {
        harms.push(Harm::ProtocolViolations);
    } else if matches!(
        episode.kind,
        IncidentKind::ClientErrors | IncidentKind::Disconnects
    ) {
        harms.push(Harm::ChannelErrors);
    }
    let is_long = episode
        .end
        .is_some_and(|end| seconds(episode.start, end) > 60);
    if is_long && (harms.contains(&Harm::Dropped) || harms.contains(&Harm::Lingering)) {
        harms.push(Harm::Retries);
    }
    harms
}

/// An episode explains only those of a higher rank, so none can be its own ancestor.
fn rank(episode: &Episode) -> (IncidentKind, bool) {
    (
        episode.kind,
        episode.reason == Some(ErrorReason::ProtocolViolation),
    )
}

/// The places of the episodes that explain each one.
fn causes_of_each(episodes: &[Episode]) -> Vec<Vec<(usize, &Episode)>> {
    let all: Vec<(&Episode, Occurrence)> = episodes
        .iter()
        .map(|episode| (episode, occurrence(episode)))
        .collect();
    let mut found = Vec::new();
    for (episode, effect) in &all {
        let mut causes = Vec::new();
        for (place, (other, cause)) in all.iter().enumerate() {
            if rank(other) < rank(episode) && cause.explains(effect) {
                causes.push((place, *other));
            }
        }
        found.push(causes);
    }
    found
}

/// One that was going on comes first, and then the latest.
fn closest(causes: &[(usize, &Episode)], effect: &Episode) -> Option<usize> {
    let (place, _) = causes.iter().max_by_key(|(_, cause)| {
        (
            cause.kind != IncidentKind::Run,
            // Errors are counted by the second.
            cause.start <= effect.start
                || (effect.reason.is_some() && seconds(effect.start, cause.start) == 0),
            cause.end.is_none_or(|end| end >= effect.start),
            cause.start,
        )
    })?;
    Some(*place)
}

/// The incidents, and what they have changed. `episodes` are ordered by their start.
pub(super) fn incidents(episodes: &[Episode]) -> (Vec<Incident>, Vec<Change>) {
    let causes = causes_of_each(episodes);
    let mut parents: Vec<Option<usize>> = Vec::new();
    for (place, (episode, causes)) in episodes.iter().zip(&causes).enumerate() {
        let twin = || {
            episodes
                .iter()
                .take(place)
                .rposition(|first| is_twin(first, episode))
        };
        parents.push(closest(causes, episode).or_else(twin));
    }
    let mut effects: Vec<Vec<&Episode>> = vec![Vec::new(); episodes.len()];
    for (episode, parent) in episodes.iter().zip(&parents) {
        let root = std::iter::successors(*parent, |place| *parents.get(*place)?).last();
        if let Some(all) = root.and_then(|root| effects.get_mut(root)) {
            all.push(episode);
        }
    }
    let mut incidents = Vec::new();
    let mut log = Vec::new();
    for (((episode, effects), parent), causes) in
        episodes.iter().zip(&effects).zip(&parents).zip(&causes)
    {
        if parent.is_some() {
            log.extend(changes::of_consequence(
                episode,
                causes.iter().map(|(_, cause)| *cause),
            ));
        } else if stands_alone(episode, effects) {
            let incident = incident(episode.clone(), effects);
            log.extend(changes::of_incident(&incident, episode, effects));
            incidents.push(incident);
        }
    }
    for incident in &mut incidents {
        incident.just_before = changes::just_before(incident, &log);
    }
    (incidents, log)
}

/// Whether two unexplained episodes are one: a server in several proxies or on both load balancers, one burst of several shapes,
/// or the same on several hosts at once.
fn is_twin(first: &Episode, other: &Episode) -> bool {
    if first.kind != other.kind {
        false
    } else if first.kind.is_outage() && first.remedy.is_some() {
        first.remedy == other.remedy && first.spans(other.start, 0, 0)
    } else if matches!(
        first.kind,
        IncidentKind::MemoryAlarm | IncidentKind::DiskAlarm | IncidentKind::Crash
    ) {
        // An alarm flaps, and a program keeps crashing, while the cause lasts.
        (&first.host, first.program) == (&other.host, other.program)
            && first.spans(other.start, 0, 30)
    } else if matches!(
        first.kind,
        IncidentKind::QueueStalled | IncidentKind::Backlog
    ) {
        // One application may consume many queues.
        first.names.first() == other.names.first()
            && first.start == other.start
            && first.end == other.end
            && first.cause == other.cause
    } else if matches!(
        first.kind,
        IncidentKind::ServerDown
            | IncidentKind::ServerDisabled
            | IncidentKind::Frozen
            | IncidentKind::DescriptorAlarm
    ) {
        first.host == other.host && first.spans(other.start, 0, SLACK)
    } else {
        let is_same = matches!(
            first.kind,
            IncidentKind::Reboot
                | IncidentKind::HostDown
                | IncidentKind::Stop
                | IncidentKind::Reload
        ) && first.program == other.program
            && first.cause == other.cause;
        (is_same
            || matches!(
                first.kind,
                IncidentKind::BrokerErrors | IncidentKind::Disconnects
            ))
            && seconds(first.start, other.start) < SLACK
    }
}

/// Some episodes are everyday life, unless they are large or have consequences.
fn stands_alone(episode: &Episode, effects: &[&Episode]) -> bool {
    match (episode.kind, episode.count) {
        (IncidentKind::QueuesDeleted, _) | (IncidentKind::Elections, ..3) => false,
        (IncidentKind::IdleTimeout, ..10) => !effects.is_empty(),
        _ => true,
    }
}
