//! What a node reports about streams and their coordinator. The management API does not show the
//! coordinator, and lists a stream as online on a member that has lost it.

use super::exposure::QueueId;
use super::row::QueueType;
use crate::collections::IntoTree;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{NodeName, QueueName, VhostName};
use crate::readings::reading::Reading;
use crate::readings::source::SourceKind;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The answer of `scripts/read/streams.erl`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamReport {
    /// The members on which the coordinator runs.
    pub coordinating: Vec<NodeName>,
    /// The running members on which it does not.
    pub(crate) absent: Vec<NodeName>,
    /// The members that it counts; `None` if it has no leader.
    pub listed: Option<Vec<NodeName>>,
    pub streams: Vec<Stream>,
    /// The members of the cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<NodeName>,
    /// The Raft groups that belong to no queue, by name, without the metadata store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<BTreeMap<Shown, RaftGroup>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaftGroup {
    /// `None` if it has no leader.
    pub voters: Option<Vec<NodeName>>,
    /// The voters as the server of each running member knows them, also without a leader.
    #[serde(default)]
    pub(crate) views: BTreeMap<NodeName, Option<Vec<NodeName>>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stream {
    pub name: QueueName,
    pub replicas: Vec<NodeName>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vhost: Option<VhostName>,
    /// Whether the members' coordinator has a record of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<bool>,
    /// Whether the coordinator knows a writer, and that is alive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) writer: Option<bool>,
}

/// The name of the stream coordinator among the Raft groups.
const COORDINATOR: &str = "rabbit_stream_coordinator";

impl StreamReport {
    /// Whether the streams of this name, in whichever virtual host, have at least three replicas.
    pub fn has_spare_replica(&self, name: &QueueName) -> bool {
        let named = self.streams.iter().filter(|it| it.name == *name);
        named.map(|it| it.replicas.len()).min() >= Some(3)
    }

    /// The streams that clients can read.
    pub fn working_streams(&self) -> BTreeSet<QueueId> {
        let working = self
            .streams
            .iter()
            .filter(|stream| stream.writer == Some(true));
        working
            .filter_map(|stream| Some((stream.vhost.clone()?, stream.name.clone())))
            .into_set()
    }

    /// The streams that exist, but of which the members' coordinator has no record.
    pub fn orphans(&self) -> Vec<&QueueName> {
        let orphans = self
            .streams
            .iter()
            .filter(|stream| stream.known == Some(false));
        orphans.map(|stream| &stream.name).collect()
    }

    /// The nodes that have a vote in the coordinator, though they are no members.
    pub fn strangers(&self) -> BTreeSet<&NodeName> {
        let groups = self.groups.iter().flatten();
        let coordinator = groups.filter(|(name, _)| name.raw() == COORDINATOR);
        let voters = coordinator.flat_map(|(_, group)| match &group.voters {
            Some(voters) => vec![voters],
            None => group.views.values().flatten().collect(),
        });
        voters
            .flatten()
            .filter(|node| !self.members.contains(node))
            .into_set()
    }

    /// Whether more than half of the coordinator's voters run it, apart from these nodes.
    pub fn has_majority_without(&self, gone: &BTreeSet<NodeName>) -> bool {
        let voters = self.listed.as_deref().unwrap_or_default();
        let running = voters
            .iter()
            .filter(|node| self.coordinating.contains(node) && !gone.contains(*node));
        running.count() * 2 > voters.len()
    }

    /// Whether the coordinator counts on a member that does not run it. It never repairs that itself.
    pub fn has_lost(&self, node: &NodeName) -> bool {
        self.absent.contains(node) && self.listed.as_ref().is_some_and(|it| it.contains(node))
    }
}

impl Model {
    /// Whether the list of queues has a stream.
    pub fn has_streams(&self) -> bool {
        let mut rows = self.queues.last().into_iter().flat_map(|page| &page.rows);
        rows.any(|row| row.queue_type == Some(QueueType::Stream))
    }

    /// What the members have said about streams. A node that has left speaks of a cluster of its own.
    pub fn stream_readings(&self, now: Moment) -> impl Iterator<Item = &Reading<StreamReport>> {
        let own = self
            .streams
            .iter()
            .filter(move |(host, _)| self.may_be_member(host, now));
        own.map(|(_, reading)| reading)
    }

    /// The current report of the member `by`, or why there is none.
    pub fn streams_of(&self, by: &NodeName, now: Moment) -> Result<&StreamReport, String> {
        let host = self
            .inventory
            .host_of(by)
            .ok_or_else(|| format!("no host is configured for {by}"))?;
        Self::report(&self.streams, &host.name, SourceKind::Streams, now)
    }
}
