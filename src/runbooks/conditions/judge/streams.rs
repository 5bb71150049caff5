//! Judges the replicas of streams and the members of their coordinator, by a node's own report.

use crate::prelude::*;
use rmqtop_commands::Growth;
use rmqtop_model::{QueuePage, StreamReport};
use serde::{Deserialize, Serialize};

/// A node that must have no vote, and the member that is asked about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Voter {
    /// `None` stands for every node.
    pub(crate) node: Option<NodeName>,
    pub(crate) by: NodeName,
}

impl Voter {
    pub(crate) fn new(node: &NodeName, by: &NodeName) -> Self {
        Self {
            node: Some(node.clone()),
            by: by.clone(),
        }
    }

    pub(crate) fn any(by: &NodeName) -> Self {
        Self {
            node: None,
            by: by.clone(),
        }
    }

    pub(crate) fn statement(&self) -> String {
        match &self.node {
            Some(node) => {
                format!("{node} has no vote in the stream coordinator or the MQTT client tracker")
            }
            None => "the cluster has no stream coordinator and no MQTT client tracker".to_owned(),
        }
    }
}

/// Whether no member's server of a Raft group, other than a queue or the metadata store, counts the node's vote.
pub(crate) fn votes_nowhere(report: &StreamReport, voter: &Voter) -> Result<Judgement, String> {
    let groups = report
        .groups
        .as_ref()
        .ok_or("the report does not list the Raft groups")?;
    let Some(node) = &voter.node else {
        return Ok(so(
            groups.is_empty() && report.streams.is_empty(),
            voter.statement(),
        ));
    };
    if report
        .streams
        .iter()
        .any(|stream| stream.known == Some(false))
    {
        return Ok(no(
            "the members' stream coordinator does not know every stream",
        ));
    }
    let mut gaps = Vec::new();
    for (name, group) in groups {
        match &group.voters {
            Some(voters) if voters.contains(node) => {
                return Ok(no(format!("{node} still votes in {name}")));
            }
            Some(_) => {}
            None => gaps.push(format!("{name} has no leader")),
        }
    }
    Ok(Judgement::weighed(&[], &gaps, voter.statement()))
}

/// Whether `node` takes part in the coordinator, and has the replicas that it should get.
pub(crate) fn grown(report: &StreamReport, node: &NodeName, which: Growth) -> Judgement {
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
pub(crate) fn shrunk(report: &StreamReport, node: &NodeName) -> Judgement {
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

/// The same by the management API, which does not depend on what the scripts know of the broker's internals.
pub(crate) fn listed(page: &QueuePage, node: &NodeName, grown: Option<Growth>) -> Judgement {
    let mut unchanged = Vec::new();
    for row in page
        .rows
        .iter()
        .filter(|row| row.is_stream() && !row.is_settling)
    {
        let is_due = match grown {
            Some(which) => !row.members.is_empty() && which.lacks(&row.members, node),
            None => row.members.len() > 1 && row.members.contains(node),
        };
        if is_due {
            unchanged.push(&row.name);
        }
    }
    if unchanged.is_empty() {
        return yes("the management API agrees");
    }
    let names = some(unchanged);
    no(format!(
        "the management API still lists the former replicas of {names}"
    ))
}

pub(crate) fn serves_sole_connections(report: &StreamReport) -> Judgement {
    let Some(groups) = &report.groups else {
        return unknown("the report does not list the Raft groups");
    };
    let mut groups = groups.iter();
    match groups.find(|(name, _)| name.raw() == "rabbit_sole_conn_ra") {
        None => moot("no client has asked for a sole connection"),
        Some((_, group)) if group.voters.is_some() => yes("sole connections are served"),
        Some(_) => no("the Raft group for sole connections has no leader"),
    }
}
