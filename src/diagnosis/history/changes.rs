//! Makes entries for the log of changes out of past incidents, and searches them for what came just before a symptom.

use super::causes::occurrence;
use super::chronicle::Incident;
use super::episodes::Episode;
use crate::causes::changed::{self, LISTED, ON_PATH};
use crate::causes::mechanisms::Harm;
use jiff::Timestamp;
use rmqtop_model::{Change, ChangeKind, IncidentKind, LoggedChange};
use std::cmp::Reverse;
use std::time::Duration;

/// `None` for a symptom.
pub(super) fn of_incident(
    incident: &Incident,
    root: &Episode,
    effects: &[&Episode],
) -> Option<Change> {
    if root.kind >= IncidentKind::IdleTimeout || root.kind == IncidentKind::Elections {
        return None;
    }
    let logged = LoggedChange {
        title: incident.title.clone(),
        end: incident.end,
        disturbs_path: disturbs_path(root) || effects.iter().any(|effect| disturbs_path(effect)),
        ..describe(root)
    };
    Some(entry(root.start, logged))
}

/// Incidents fold the moves of the VIP and the failed checks of HAProxy into their causes, but the panes list each.
pub(super) fn of_consequence<'a>(
    episode: &Episode,
    causes: impl Iterator<Item = &'a Episode>,
) -> Option<Change> {
    if !episode.kind.is_of_vip() && episode.kind != IncidentKind::ServerDown {
        return None;
    }
    let root = causes.min_by_key(|cause| (cause.kind, Reverse(cause.start)));
    let logged = LoggedChange {
        cause: episode
            .cause
            .clone()
            .or_else(|| root.map(|root| reason(root, episode))),
        is_consequence: true,
        ..describe(episode)
    };
    Some(entry(episode.start, logged))
}

fn reason(root: &Episode, effect: &Episode) -> String {
    let is_return = effect.kind == IncidentKind::VipMove
        && root.kind != IncidentKind::Run
        && root.host == effect.host
        && effect.host != effect.peer;
    if is_return {
        format!("it returned after this had ended: {}", root.title)
    } else {
        root.title.clone()
    }
}

fn describe(episode: &Episode) -> LoggedChange {
    LoggedChange {
        kind: episode.kind,
        host: episode.host.clone(),
        peer: episode.peer.clone(),
        program: episode.program,
        names: episode.names.clone(),
        end: episode.end,
        title: episode.title.clone(),
        cause: episode.cause.clone(),
        is_consequence: false,
        disturbs_path: false,
    }
}

fn entry(at: Timestamp, logged: LoggedChange) -> Change {
    Change {
        at,
        unseen_for: Duration::ZERO,
        kind: ChangeKind::Logged(Box::new(logged)),
    }
}

/// Connections are closed one by one, a virtual host has only its own clients, and what starts has none yet.
fn disturbs_path(episode: &Episode) -> bool {
    let spares_others = matches!(
        episode.kind,
        IncidentKind::ConnectionsClosed
            | IncidentKind::VhostDown
            | IncidentKind::Start
            | IncidentKind::Reboot
    );
    episode.kind == IncidentKind::Reload
        || (!spares_others && occurrence(episode).has_any(&[Harm::BreaksConnections]))
}

/// The last changes on the clients' path, and of what the symptom names; the latest first.
pub(super) fn just_before(symptom: &Incident, log: &[Change]) -> Vec<(Timestamp, String)> {
    let mut found: Vec<(Timestamp, String)> = Vec::new();
    if !symptom.kind.is_symptom() {
        return found;
    }
    // Only samples can date a symptom too early.
    let is_sampled = symptom.kind >= IncidentKind::MessagesLost;
    for change in log.iter().rev() {
        let Some(logged) = change.kind.logged().filter(|logged| !logged.is_consequence) else {
            continue;
        };
        if changed::is_near(change, symptom.start, ON_PATH)
            && (is_sampled || change.at <= symptom.start)
            && (logged.disturbs_path
                || logged.names.iter().any(|name| symptom.names.contains(name)))
            && found.len() < LISTED
            && found.iter().all(|(_, title)| *title != logged.title)
        {
            found.push((change.at, logged.title.clone()));
        }
    }
    found
}
