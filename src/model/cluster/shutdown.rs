//! Owns what is known about how a cluster went down: what each node left on its host's disk, and
//! what the journal of this machine recorded. Plain data; the planner decides who must start first.

use super::broker::{MetadataStore, Version};
use crate::hosts::services::UnitState;
use crate::name::{NodeName, QueueName};
use crate::text::Shown;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// What a node left on its host's disk, and how its service ended.
///
/// On Mnesia a node records the members (`cluster_nodes.config`) and those running
/// (`nodes_running_at_shutdown`) at every change that it sees (`rabbit_node_monitor`). On Khepri it
/// records neither.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFiles {
    /// The installed release, which would start.
    pub release: Option<Version>,
    /// Its metadata store; `None` if it has none yet, or that is unknown.
    pub store: Option<MetadataStore>,
    /// Whether there is a data directory.
    pub data: DataDirectory,
    /// The members it last knew, including itself; empty on Khepri.
    pub members: Vec<NodeName>,
    /// The disc members among them.
    pub disc: Vec<NodeName>,
    /// The running members when it last saw one of them come or go, including itself.
    pub ran: Option<Vec<NodeName>>,
    /// Whether it waits for other members at its start.
    pub patience: Patience,
    /// systemd's state of its service.
    pub unit: Option<UnitState>,
    /// How long ago its service ended; `None` if it has not run since its host booted.
    pub ended: Option<Duration>,
    /// What its log says about the latest start, if that failed or is waiting.
    pub log: Vec<Shown>,
}

/// Whether a node has data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataDirectory {
    /// The expected directory is missing, so it would start blank.
    #[default]
    Absent,
    /// The node has a data directory.
    Present,
}

/// Whether a node waits for others at its start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Patience {
    /// On Mnesia it waits for those that stopped after it.
    #[default]
    Waits,
    /// It will load its own data without waiting: `force_boot`, or `forget_cluster_node --offline`.
    /// Mnesia.
    Forced,
}

impl NodeFiles {
    /// Whether it considers itself a RAM member of its cluster; `None` if that is unknown.
    pub fn is_ram(&self, name: &NodeName) -> Option<bool> {
        let known = self.members.len() > 1 && !self.disc.is_empty();
        known.then(|| !self.disc.contains(name))
    }

    /// Why it is not running, in one line; `None` if its log does not say.
    pub fn complaint(&self) -> Option<String> {
        let last = self.log.last()?;
        Some(format!("its log: {last}"))
    }
}

/// A whole cluster, just before it is stopped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WholeStop {
    /// Members in the order in which they are stopped.
    pub order: Vec<NodeName>,
    /// The members among them that were running.
    pub running: Vec<NodeName>,
    /// Queues that survive a restart; `None` if they could not all be listed.
    pub durable_queues: Option<u64>,
    /// Ready and unacknowledged messages; only the persistent ones survive.
    pub messages: Option<u64>,
    /// Classic queues with a usable copy on only one member, grouped by that member.
    pub single: Vec<(NodeName, Vec<QueueName>)>,
}

impl WholeStop {
    /// The queues whose only usable copy was on `node`.
    pub fn only_on(&self, node: &NodeName) -> Option<&[QueueName]> {
        let found = self.single.iter().find(|(name, _)| name == node);
        found.map(|(_, queues)| queues.as_slice())
    }
}

/// A stop of the whole cluster recorded in the journal of this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StopRecord {
    /// The run.
    pub run: String,
    /// The operator: user@machine.
    pub who: String,
    /// The plan, and what was known at that time.
    pub planned: WholeStop,
    /// The members that it stopped, in order, with the time by this machine's clock.
    pub stopped: Vec<(NodeName, Timestamp)>,
}
