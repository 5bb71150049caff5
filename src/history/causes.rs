//! Puts each episode below the one that explains it. Time alone never does: there must be a mechanism from one kind to the other,
//! and they must share a host or a name where they have any.

use crate::chronicle::{Incident, seconds};
use crate::episodes::outages::TICK_TIME;
use crate::episodes::{Episode, IncidentKind};
use crate::summary::incident;
use jiff::Timestamp;
use rmqtop_model::{CausalLink, ErrorReason, Footprint, Program, StoppedActivity, Thing};

/// The clocks of the hosts, and two logs of one host, may differ by this many seconds.
const SLACK: i64 = 2;
/// How many seconds health checks and clients need to notice something.
const REACTION: i64 = 20;
/// A change is listed for this many seconds before a symptom …
const JUST_BEFORE: i64 = 60;
/// … which the samples may date this much too early.
const LAST_SAMPLE: i64 = 10;
/// How many seconds before it is ready a member begins to boot.
const RECOVERY: i64 = 90;

fn takes_member(episode: &Episode) -> bool {
    episode.kind.cuts_off()
        || episode.kind == IncidentKind::Maintenance
        || (episode.kind.is_outage() && episode.program == Some(Program::Broker))
}

fn takes_front(episode: &Episode) -> bool {
    episode.kind.cuts_off()
        || episode.kind == IncidentKind::CheckFailed
        || episode
            .program
            .is_some_and(|program| program != Program::Broker)
}

/// Whether `effect` began within `lag` seconds after the start or the end of `cause`.
fn follows_edge(cause: &Episode, effect: &Episode, lag: i64) -> bool {
    [Some(cause.start), cause.end]
        .into_iter()
        .flatten()
        .any(|edge| (-SLACK..=lag).contains(&seconds(edge, effect.start)))
}

/// Peers notice a silent member up to a tick late, and clients may fail for minutes after a fault has ended.
fn link(cause: &Episode, effect: &Episode) -> Option<CausalLink> {
    let lasts = cause.end.map_or(u64::MAX, |end| {
        seconds(cause.start, end).unsigned_abs() + 600
    });
    let origin = Footprint::around(cause.start, TICK_TIME.unsigned_abs(), lasts);
    let target = Footprint::around(effect.start, 0, 0);
    // Most pairs are far apart, and need no list of names.
    if !origin.may_precede(&target) {
        return None;
    }
    let names = cause
        .names
        .iter()
        .filter(|name| cause.kind == IncidentKind::Run || name.raw() != "/");
    let path =
        (!matches!(cause.kind, IncidentKind::Run | IncidentKind::Change)).then_some(Thing::Path);
    let hit = effect.host.iter().chain(&effect.peer).chain(&effect.names);
    origin
        .touching(names.cloned().map(Thing::Name).chain(path))
        .link_to(&target.touching(hit.cloned().map(Thing::Name).chain([Thing::Path])))
}

/// A client that has lost a channel by one error often goes on using it.
fn is_aftermath(cause: &Episode, effect: &Episode) -> bool {
    cause.kind == IncidentKind::ClientErrors
        && cause.reason != effect.reason
        && effect.reason == Some(ErrorReason::ProtocolViolation)
        && cause.spans(effect.start, 0, SLACK)
        && link(cause, effect) == Some(CausalLink::Follows)
}

pub(crate) fn explains(cause: &Episode, effect: &Episode) -> bool {
    if is_aftermath(cause, effect) {
        return true;
    }
    let Some(link) = (cause.kind < effect.kind)
        .then(|| link(cause, effect))
        .flatten()
    else {
        return false;
    };
    if cause.kind == IncidentKind::Run {
        is_ordered_by(cause, effect)
    } else if effect.kind.is_of_queue() || cause.kind.is_of_queue() {
        explains_flow(cause, effect)
    } else if effect.kind >= IncidentKind::ConnectionsClosed {
        explains_symptom(cause, effect, link)
    } else {
        explains_state(cause, effect)
    }
}

/// Between a queue's trouble and what came before or after it. A sample may be a minute long.
fn explains_flow(cause: &Episode, effect: &Episode) -> bool {
    if cause.kind.is_of_queue() {
        return effect.activity == Some(StoppedActivity::Consuming)
            && cause.spans(effect.start, 60, 0)
            && effect.names.iter().all(|vhost| cause.names.contains(vhost));
    }
    // Clients come back from a short break, so it must last about as long as the queue's trouble.
    let is_lasting = cause.end.is_none() || end_together(cause, effect);
    let reach = if shuts_out_all(cause) && is_lasting {
        Some(Thing::AllClients)
    } else {
        None
    };
    let origin =
        Footprint::around(cause.start, 60, 70).touching(cause.things.iter().cloned().chain(reach));
    let target = Footprint::around(effect.start, 0, 0)
        .touching(effect.things.iter().cloned().chain([Thing::Path]));
    origin.link_to(&target) == Some(CausalLink::Follows)
}

fn shuts_out_all(episode: &Episode) -> bool {
    matches!(
        episode.kind,
        IncidentKind::NoServer | IncidentKind::VipVacant | IncidentKind::NoMajority
    )
}

fn end_together(one: &Episode, other: &Episode) -> bool {
    match (one.end, other.end) {
        (Some(one), Some(other)) => seconds(one, other).abs() <= REACTION * 2,
        (one, other) => one == other,
    }
}

fn is_ordered_by(run: &Episode, effect: &Episode) -> bool {
    let can_be_ordered = matches!(
        effect.kind,
        IncidentKind::Reboot
            | IncidentKind::Stop
            | IncidentKind::Start
            | IncidentKind::Maintenance
            | IncidentKind::Reload
            | IncidentKind::Change
            | IncidentKind::ServerDisabled
            | IncidentKind::VipMove
            | IncidentKind::ConnectionsClosed
    );
    can_be_ordered && run.spans(effect.start, SLACK, SLACK)
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others have no cause that a log shows"
)]
fn explains_state(cause: &Episode, effect: &Episode) -> bool {
    let within = |lag| cause.spans(effect.start, SLACK, lag);
    let same_host = cause.host.is_some() && cause.host == effect.host;
    let is_peer = cause.host.is_some() && cause.host == effect.peer;
    // A host that is cut off loses the others too.
    let is_between = same_host || (is_peer && cause.kind.cuts_off());
    let is_boot = matches!(cause.kind, IncidentKind::Reboot | IncidentKind::HostDown);
    let is_return = same_host
        && cause
            .end
            .is_some_and(|end| (-SLACK..=REACTION * 3).contains(&seconds(end, effect.start)));
    match effect.kind {
        IncidentKind::Stop if cause.kind == IncidentKind::Partition => {
            cause.end.is_some_and(|end| effect.spans(end, 0, 0))
                && effect.program == Some(Program::Broker)
        }
        IncidentKind::LinkDown | IncidentKind::Stop => is_boot && same_host && within(SLACK),
        IncidentKind::Start => {
            same_host
                && ((is_boot && within(180))
                    || (cause.kind == IncidentKind::Unreachable && within(REACTION)))
        }
        IncidentKind::Paused => cause.kind.cuts_off() && within(TICK_TIME),
        IncidentKind::PeerLost | IncidentKind::QueuesDeleted | IncidentKind::NoMajority => {
            takes_member(cause)
                && cause.kind != IncidentKind::Maintenance
                && is_between
                && within(if is_boot { TICK_TIME } else { SLACK * 2 })
        }
        IncidentKind::CheckFailed => {
            same_host && (cause.program == Some(Program::Haproxy) || is_boot) && within(REACTION)
        }
        IncidentKind::ServerDown => {
            (takes_member(cause) || cause.kind == IncidentKind::DescriptorAlarm)
                && (is_between || effect.host.is_none())
                && within(REACTION / 2)
        }
        IncidentKind::NoServer => {
            matches!(
                cause.kind,
                IncidentKind::ServerDown | IncidentKind::ServerDisabled
            ) && cause.peer == effect.peer
                && within(0)
        }
        IncidentKind::VipSplit => cause.kind.cuts_off() && is_between && within(SLACK),
        IncidentKind::VipVacant => takes_front(cause) && same_host && within(SLACK),
        IncidentKind::VipMove => {
            takes_front(cause)
                && (is_return || ((is_peer || effect.peer.is_none()) && within(SLACK * 2)))
        }
        IncidentKind::Elections => takes_member(cause) && within(REACTION),
        _ => false,
    }
}

fn explains_symptom(cause: &Episode, effect: &Episode, link: CausalLink) -> bool {
    let breaks_connections = breaks_connections(cause);
    let blocks = blocks_publishers(cause);
    let shares_name = link == CausalLink::Follows;
    if cause.kind == IncidentKind::Change {
        return follows_change(cause, effect);
    }
    if matches!(
        cause.kind,
        IncidentKind::DescriptorAlarm | IncidentKind::HostTrouble | IncidentKind::IdleTimeout
    ) {
        return follows_directly(cause, effect, shares_name);
    }

    match (effect.kind, effect.reason) {
        (IncidentKind::IdleTimeout, _) => {
            is_silent(cause)
                && cause.start <= effect.start
                && effect.connected <= cause.end.max(Some(cause.start))
        }
        (IncidentKind::BrokerErrors | IncidentKind::Disconnects, _)
        | (_, Some(ErrorReason::NotFound))
            if is_recovering(cause, effect) =>
        {
            true
        }
        // The fault itself may have begun a minute before the member noticed it.
        (IncidentKind::BrokerErrors | IncidentKind::Disconnects, _)
            if cause.kind == IncidentKind::PeerLost =>
        {
            (-SLACK..=SLACK * 2).contains(&seconds(cause.start, effect.start))
        }
        // A sample may be a minute long.
        (IncidentKind::TrafficGap, _) => {
            (blocks && cause.spans(effect.start, REACTION, SLACK))
                || ((breaks_connections
                    || (cause.kind == IncidentKind::ClientErrors && shares_name))
                    && (-REACTION..=60).contains(&seconds(cause.start, effect.start)))
        }
        (_, Some(ErrorReason::QueueDown | ErrorReason::QueueHung))
        | (IncidentKind::Disconnects, Some(ErrorReason::Other)) => {
            takes_member(cause) && cause.spans(effect.start, SLACK, REACTION)
        }
        // The broker notices a dead connection only after two heartbeats, and keeps its exclusive queues until then.
        (IncidentKind::Disconnects, _) | (_, Some(ErrorReason::ResourceLocked)) => {
            let is_silent = is_silent(cause) && effect.reason != Some(ErrorReason::Dropped);
            is_retrying(cause, effect)
                || ((breaks_connections || blocks)
                    && follows_edge(cause, effect, if is_silent { 200 } else { REACTION }))
        }
        (_, Some(ErrorReason::NotFound)) => {
            takes_member(cause) && follows_edge(cause, effect, REACTION / 2)
        }
        (IncidentKind::BrokerErrors, _) => {
            let is_echo = matches!(
                cause.kind,
                IncidentKind::ClientErrors | IncidentKind::Disconnects
            ) && seconds(cause.start, effect.start).abs() <= SLACK;
            let is_slow = is_silent(cause) && effect.reason != Some(ErrorReason::QueueCrashed);
            let lag = if is_slow { 200 } else { REACTION };
            is_echo || ((breaks_connections || blocks) && follows_edge(cause, effect, lag))
        }
        _ => false,
    }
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

/// `episodes` are ordered by their start.
pub(crate) fn incidents(episodes: &[Episode]) -> Vec<Incident> {
    let parent_of = |(place, effect): (usize, &Episode)| {
        let causes = episodes
            .iter()
            .enumerate()
            .filter(|(_, cause)| explains(cause, effect));
        // One that was going on comes first, and then the latest.
        let best = causes.max_by_key(|(_, cause)| {
            (
                cause.kind != IncidentKind::Run,
                // Errors are counted by the second.
                cause.start <= effect.start
                    || (effect.reason.is_some() && seconds(effect.start, cause.start) == 0),
                cause.end.is_none_or(|end| end >= effect.start),
                cause.start,
            )
        });
        best.map(|(parent, _)| parent).or_else(|| {
            episodes
                .iter()
                .take(place)
                .rposition(|first| is_twin(first, effect))
        })
    };
    let parents: Vec<Option<usize>> = episodes.iter().enumerate().map(parent_of).collect();
    let mut effects: Vec<Vec<&Episode>> = vec![Vec::new(); episodes.len()];
    for (episode, parent) in episodes.iter().zip(&parents) {
        let root = std::iter::successors(*parent, |place| *parents.get(*place)?).last();
        if let Some(all) = root.and_then(|root| effects.get_mut(root)) {
            all.push(episode);
        }
    }
    let roots = episodes
        .iter()
        .zip(&effects)
        .zip(&parents)
        .filter(|((root, effects), parent)| parent.is_none() && stands_alone(root, effects));
    roots
        .map(|((root, effects), _)| Incident {
            just_before: just_before(root, episodes),
            ..incident(root.clone(), effects)
        })
        .collect()
}

/// The last changes on the path of clients, and the changes and errors in the same virtual host, before a symptom
/// that nothing explains.
fn just_before(symptom: &Episode, episodes: &[Episode]) -> Vec<(Timestamp, String)> {
    let is_near = |change: &&Episode| {
        // Connections are closed one by one.
        let is_single = matches!(
            change.kind,
            IncidentKind::Change | IncidentKind::ConnectionsClosed | IncidentKind::VhostDown
        );
        let is_on_path =
            change.kind == IncidentKind::Reload || (breaks_connections(change) && !is_single);
        let is_its_own = ((is_single
            && (change.kind != IncidentKind::ConnectionsClosed || symptom.kind.is_of_queue()))
            || (change.kind == IncidentKind::ClientErrors && symptom.kind.is_of_queue()))
            && change.names.iter().any(|name| symptom.names.contains(name));
        (is_on_path || is_its_own)
            && (-LAST_SAMPLE..=JUST_BEFORE).contains(&seconds(change.start, symptom.start))
            && (change.start <= symptom.start || symptom.kind >= IncidentKind::MessagesLost)
    };
    let changes = episodes.iter().rev().filter(|_| symptom.kind.is_symptom());
    let mut found: Vec<_> = changes
        .filter(is_near)
        .map(|change| (change.start, change.title.clone()))
        .collect();
    found.dedup_by(|earlier, later| earlier.1 == later.1);
    found.truncate(3);
    found
}

fn follows_change(change: &Episode, effect: &Episode) -> bool {
    let is_refusal = matches!(
        effect.reason,
        Some(ErrorReason::AccessRefused | ErrorReason::Other | ErrorReason::Closed)
    );
    // A client is refused at its next login. Among many changes, a shared name means little.
    let lag = if effect.kind == IncidentKind::ConnectionsClosed || change.names.len() > 2 {
        SLACK * 2
    } else {
        120
    };
    is_refusal && change.spans(effect.start, 0, lag)
}

/// A member that lacks descriptors or disk space fails in many ways, and its crashed queues stay down. The broker takes
/// HAProxy's timeout for a client that has left.
fn follows_directly(cause: &Episode, effect: &Episode, shares_name: bool) -> bool {
    let is_during = cause.spans(effect.start, SLACK, SLACK);
    if cause.kind == IncidentKind::IdleTimeout {
        return is_during && effect.reason == Some(ErrorReason::Dropped);
    }
    let is_of_queue = matches!(
        effect.reason,
        Some(ErrorReason::QueueDown | ErrorReason::QueueHung)
    );
    (is_of_queue && shares_name && effect.start >= cause.start)
        || (is_during
            && cause.reason.is_some()
            && effect.kind.is_symptom()
            && effect.kind != IncidentKind::ClientErrors)
}

fn breaks_connections(cause: &Episode) -> bool {
    takes_member(cause)
        || (IncidentKind::NoServer..=IncidentKind::VipMove).contains(&cause.kind)
        || matches!(
            cause.kind,
            IncidentKind::ConnectionsClosed | IncidentKind::VhostDown
        )
        || (cause.kind.is_outage() && cause.program == Some(Program::Haproxy))
}

/// A booting member recovers its stores, and its transient queues are deleted. One that fails logs much on its way.
fn is_recovering(cause: &Episode, effect: &Episode) -> bool {
    let is_own = cause.kind.is_outage()
        && effect.kind == IncidentKind::BrokerErrors
        && effect
            .evidence
            .iter()
            .all(|record| cause.is_on(&record.host));
    takes_member(cause)
        && ((is_own && cause.spans(effect.start, REACTION / 2, 0))
            || cause.end.is_some_and(|end| {
                effect.start >= cause.start && (0..=RECOVERY).contains(&seconds(effect.start, end))
            }))
}

/// Some clients connect again after each attempt to use a queue that is down.
fn is_retrying(outage: &Episode, disconnects: &Episode) -> bool {
    takes_member(outage)
        && outage.spans(disconnects.start, 0, 0)
        && disconnects
            .end
            .is_some_and(|end| seconds(disconnects.start, end) > 60)
        && end_together(outage, disconnects)
}

/// Whether connections die without either end being told.
fn is_silent(cause: &Episode) -> bool {
    matches!(
        cause.kind,
        IncidentKind::LinkDown
            | IncidentKind::Frozen
            | IncidentKind::Partition
            | IncidentKind::VipMove
            | IncidentKind::VipSplit
    ) && cause.host != cause.peer
}

/// Some episodes are everyday life, unless they are large or have consequences.
fn stands_alone(episode: &Episode, effects: &[&Episode]) -> bool {
    match (episode.kind, episode.count) {
        (IncidentKind::QueuesDeleted, _) | (IncidentKind::Elections, ..3) => false,
        (IncidentKind::IdleTimeout, ..10) => !effects.is_empty(),
        _ => true,
    }
}

fn blocks_publishers(cause: &Episode) -> bool {
    matches!(
        cause.kind,
        IncidentKind::MemoryAlarm | IncidentKind::DiskAlarm | IncidentKind::NoMajority
    )
}
