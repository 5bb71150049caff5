//! Judges the replicas of streams and the members of their coordinator, by a node's own report.

use crate::invocation::Growth;
use crate::model::streams::StreamReport;
use crate::runbook::prelude::*;

/// Whether `node` takes part in the coordinator, and has the replicas that it should get.
pub(crate) fn grown(report: &StreamReport, node: &NodeName, which: Growth) -> Answer {
    let Some(listed) = &report.listed else {
        return unknown("the stream coordinator has no leader");
    };
    if listed.is_empty() && report.streams.is_empty() {
        return moot("there are no streams");
    }
    if !listed.contains(node) || !report.coordinating.contains(node) {
        return no(format!("{node} is not a member of the stream coordinator"));
    }
    let lacking = report
        .streams
        .iter()
        .filter(|it| which.lacks(&it.replicas, node));
    let lacking: Vec<&QueueName> = lacking.map(|it| &it.name).collect();
    if !lacking.is_empty() {
        return no(format!("{node} has no replica of {}", some(lacking)));
    }
    let held = report
        .streams
        .iter()
        .filter(|it| it.replicas.contains(node))
        .count();
    yes(format!(
        "{node} is a member of the stream coordinator, and has replicas of {}",
        count(held, "stream")
    ))
}

/// Whether no stream counts on `node`, unless it has no other replica.
pub(crate) fn shrunk(report: &StreamReport, node: &NodeName) -> Answer {
    let left = report
        .streams
        .iter()
        .filter(|it| it.replicas.len() > 1 && it.replicas.contains(node));
    let left: Vec<&QueueName> = left.map(|it| &it.name).collect();
    if left.is_empty() {
        yes(format!("no replicated stream has a replica on {node}"))
    } else {
        no(format!("{node} still has replicas of {}", some(left)))
    }
}
