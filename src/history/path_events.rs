//! The moves of the VIP and the failed checks of HAProxy, one by one. Incidents fold these into their causes; the VIP
//! and HAProxy panes list them.

use crate::causes::explains;
use crate::episodes::{Episode, IncidentKind};
use jiff::Timestamp;
use rmqtop_model::Shown;

#[derive(Debug, Clone, PartialEq)]
pub struct PathEvent {
    pub kind: IncidentKind,
    pub host: Option<Shown>,
    /// The host that lost the VIP, or whose HAProxy made the check.
    pub peer: Option<Shown>,
    /// The server, as `proxy/server`.
    pub names: Vec<Shown>,
    pub start: Timestamp,
    pub end: Option<Timestamp>,
    pub title: String,
    pub cause: Option<String>,
}

pub(crate) fn collect(episodes: &[Episode], since: Timestamp) -> Vec<PathEvent> {
    let is_wanted = |episode: &&Episode| {
        matches!(
            episode.kind,
            IncidentKind::ServerDown
                | IncidentKind::VipSplit
                | IncidentKind::VipVacant
                | IncidentKind::VipMove
        ) && episode.end.is_none_or(|end| end >= since)
    };
    let event = |episode: &Episode| PathEvent {
        kind: episode.kind,
        host: episode.host.clone(),
        peer: episode.peer.clone(),
        names: episode.names.clone(),
        start: episode.start,
        end: episode.end,
        title: episode.title.clone(),
        cause: episode.cause.clone().or_else(|| cause(episodes, episode)),
    };
    episodes.iter().filter(is_wanted).map(event).collect()
}

fn cause(episodes: &[Episode], effect: &Episode) -> Option<String> {
    let causes = episodes.iter().filter(|cause| explains(cause, effect));
    let root = causes.min_by_key(|cause| (cause.kind, std::cmp::Reverse(cause.start)))?;
    let is_return = effect.kind == IncidentKind::VipMove
        && root.kind != IncidentKind::Run
        && root.host == effect.host
        && effect.host != effect.peer;
    Some(if is_return {
        format!("it returned after this had ended: {}", root.title)
    } else {
        root.title.clone()
    })
}
