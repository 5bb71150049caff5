//! Majorities: how many members run and see each other, and which Raft groups depend on one.

use super::node::{NodeState, NodeView};
use crate::collections::IntoTree;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{NodeName, QueueName, VhostName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Whether a node reports that stopping it would lose a quorum (`node-is-quorum-critical`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QuorumVerdict {
    /// Every quorum it takes part in survives without it.
    Safe,
    /// These would lose their quorum.
    Critical(Vec<QuorumMember>),
}

/// Something replicated by Raft: a quorum queue, a stream, or the metadata store itself.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct QuorumMember {
    /// Virtual host; empty for a process such as `rabbitmq_metadata`.
    pub vhost: VhostName,
    /// Name.
    pub name: QueueName,
}

impl Model {
    /// How many members would still run without `node`, and of how many.
    pub fn running_without(&self, node: &NodeName, now: Moment) -> (usize, usize) {
        let mut nodes = self.nodes(now);
        // A node that left, or has yet to join, does not count for any majority.
        nodes.retain(|view| view.name == *node || self.is_member(&view.name, now) != Some(false));
        let gone = [node.clone()].into_set();
        (self.together(&nodes, &gone, now), nodes.len())
    }

    /// How many of these members run and see each other, without those that are gone. While the network
    /// is cut, that is the larger side.
    pub fn together(
        &self,
        nodes: &[NodeView<'_>],
        gone: &BTreeSet<NodeName>,
        now: Moment,
    ) -> usize {
        let runs =
            |view: &&NodeView<'_>| view.state == NodeState::Running && !gone.contains(&view.name);
        let running: Vec<&NodeName> = nodes.iter().filter(runs).map(|view| &view.name).collect();
        let denies = |by: &NodeName, of: &NodeName| {
            let host = self.inventory.host_of(by);
            let row = host.and_then(|host| self.broker(&host.name, now)?.node(of));
            row.and_then(|row| row.running) == Some(false)
        };
        let side = |one: &&NodeName| {
            let meets = |other: &&&NodeName| !denies(one, other) && !denies(other, one);
            running.iter().filter(meets).count()
        };
        running.iter().map(side).max().unwrap_or(0)
    }
}

impl std::fmt::Display for QuorumMember {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.vhost.0.is_empty() {
            write!(f, "{}", self.name)
        } else {
            write!(f, "{} in vhost {}", self.name, self.vhost)
        }
    }
}
