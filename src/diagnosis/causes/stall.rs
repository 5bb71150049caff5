//! The minute in which members wait for a silent one. Clients can still connect then, but whatever needs that member
//! stands still. Used for the impact of findings.

use crate::facts::members::Awaited;
use crate::findings::finding::Finding;
use crate::rules::Rule;
use rmqtop_model::{FailureKind, Met, Model, Moment, NodeState, NodeView, SourceKind};

/// Whether every other host has tried this member's ports for clustering in vain.
pub(crate) fn is_barred(model: &Model, node: &NodeView<'_>, now: Moment) -> bool {
    let mut others = model
        .inventory
        .nodes()
        .filter(|(_, other)| **other != node.name)
        .peekable();
    others.peek().is_some()
        && others.all(|(host, _)| {
            Model::current(&model.names, &host.name, SourceKind::Names, now).is_some_and(|report| {
                report.ports_of(&node.name).any(|port| {
                    port.door.joins() && matches!(port.met, Met::Silent | Met::Rejected)
                })
            })
        })
}

/// Whom the members wait for; `None` if they do not wait.
pub(crate) fn awaited(model: &Model, now: Moment) -> Option<Awaited> {
    let nodes = model.nodes(now);
    let is_lost = |node: &&NodeView<'_>| {
        matches!(node.state, NodeState::Unreachable | NodeState::Hung)
            && node.known.has_peers
            && node.member != Some(false)
            && node.known.down.is_empty()
            && !node.known.vouched
    };
    let lost: Vec<_> = nodes
        .iter()
        .filter(is_lost)
        .map(|node| node.name.clone())
        .collect();
    if !lost.is_empty() {
        return Some(Awaited::Silent(lost));
    }
    nodes.iter().any(|node| node.known.peers_wait).then(|| {
        let barred = nodes.iter().find(|node| is_barred(model, node, now));
        barred.map_or(Awaited::Unknown, |node| Awaited::Barred(node.name.clone()))
    })
}

/// Whether this finding is all that shows of the wait.
pub(crate) fn is_reported_by(model: &Model, finding: &Finding, now: Moment) -> bool {
    finding.rule == Rule::S1
        && finding.failure == Some(FailureKind::HeldUp)
        && awaited(model, now).is_some()
}
