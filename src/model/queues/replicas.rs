//! What the replicas of quorum queues report about themselves, and where a node keeps their files. The
//! management API shows only whether a replica's process exists, and that some seconds late.

use super::exposure::QueueId;
use super::row::{QueueRow, QueueType};
use crate::cluster::node::NodeState;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{DataPath, NodeName, QueueName, VhostName};
use crate::readings::source::SourceKind;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The answer of `scripts/read/replicas.erl`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaReport {
    pub groups: Vec<ReplicaGroup>,
    /// The members whose repair has removed replicas, and has not seen all new ones current.
    pub unfinished: Vec<NodeName>,
}

/// Queues whose replicas are in the same states.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaGroup {
    pub replicas: BTreeMap<NodeName, ReplicaState>,
    /// The members from which a repair has removed them.
    pub owed: Vec<NodeName>,
    pub queues: Vec<QueueId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReplicaState {
    /// It has applied what its leader had.
    Current,
    /// It is catching up.
    Behind,
    /// It is behind, and made no progress while it was watched.
    Stuck,
    /// Its Erlang VM answers, but has no process for it.
    Dead,
    /// It did not answer in time, as while it reads its log, or its leader cannot reach it.
    Silent,
    /// It runs, but its queue has no leader.
    Leaderless,
    /// Its Erlang VM does not answer.
    Away,
}

/// Whether a queue can do without one of its replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reserve {
    /// A majority is current without it.
    Majority,
    /// A majority runs without it, but is not known to be current.
    Unproved,
    /// Too few others work.
    Minority,
    /// It has no other replica.
    Nothing,
}

impl ReplicaGroup {
    pub fn is_damaged_on(&self, node: &NodeName) -> bool {
        let state = self.replicas.get(node);
        matches!(state, Some(ReplicaState::Dead | ReplicaState::Stuck))
    }

    /// The members besides `node` whose replicas are in one of these states.
    pub fn others<'a>(
        &'a self,
        node: &'a NodeName,
        states: &'a [ReplicaState],
    ) -> impl Iterator<Item = &'a NodeName> {
        let all = self.replicas.iter();
        all.filter(move |(other, state)| *other != node && states.contains(state))
            .map(|(other, _)| other)
    }

    pub fn reserve(&self, node: &NodeName) -> Reserve {
        let are_majority = |states| 2 * self.others(node, states).count() > self.replicas.len();
        if self.replicas.keys().all(|it| it == node) {
            Reserve::Nothing
        } else if are_majority(&[ReplicaState::Current]) {
            Reserve::Majority
        } else if are_majority(ALIVE) {
            Reserve::Unproved
        } else {
            Reserve::Minority
        }
    }
}

/// The states of a replica that may be part of a majority.
pub const ALIVE: &[ReplicaState] = &[
    ReplicaState::Current,
    ReplicaState::Behind,
    ReplicaState::Silent,
    ReplicaState::Leaderless,
];

/// Which of a member's replicas are replaced.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReplicaChoice {
    /// All of a member that does not run: they share its WAL.
    All,
    /// The dead and the stuck ones, in this virtual host or in all.
    Damaged(Option<VhostName>),
    /// Those of these queues.
    Named(VhostName, Vec<QueueName>),
}

impl ReplicaReport {
    /// The chosen queues that have a replica on `node`, or have lost it to a repair.
    pub fn chosen<'a>(
        &'a self,
        node: &'a NodeName,
        choice: &'a ReplicaChoice,
    ) -> impl Iterator<Item = (&'a QueueId, &'a ReplicaGroup)> {
        let groups = self.groups.iter();
        let own = groups.filter(move |it| it.replicas.contains_key(node) || it.owed.contains(node));
        let all = own.flat_map(|group| group.queues.iter().map(move |id| (id, group)));
        all.filter(move |((vhost, name), group)| match choice {
            ReplicaChoice::All => true,
            ReplicaChoice::Damaged(only) => {
                group.is_damaged_on(node) && only.as_ref().is_none_or(|it| it == vhost)
            }
            ReplicaChoice::Named(only, names) => only == vhost && names.contains(name),
        })
    }
}

/// The answer of `scripts/read/replica_folder.sh`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaFolder {
    /// `None` if the path is not a plain one.
    pub dir: Option<DataPath>,
    pub state: FolderState,
    /// The copies that were set aside.
    pub aside: Vec<Shown>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FolderState {
    /// The node has no data directory at all.
    NoData,
    /// Renaming it would fail, or would leave the WAL behind.
    Fixed,
    Filled,
    Empty,
}

impl ReplicaFolder {
    /// `None` if the output is incomplete.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let lines = || text.lines();
        let has = |word: &str| lines().any(|it| it == word);
        let dir = lines().find_map(|it| it.strip_prefix("dir "))?;
        let state = if !has("data") {
            FolderState::NoData
        } else if has("fixed") || has("wal") {
            FolderState::Fixed
        } else if has("filled") {
            FolderState::Filled
        } else {
            FolderState::Empty
        };
        let aside = lines().filter_map(|it| it.strip_prefix("aside "));
        has("end").then(|| Self {
            dir: DataPath::parse(dir).ok(),
            state,
            aside: aside.map(Shown::new).collect(),
        })
    }
}

impl DataPath {
    /// Whether it is the folder of Ra, which has the node's name, and not the directory of all data.
    pub fn holds_replicas_of(&self, node: &NodeName) -> bool {
        self.as_str().rsplit('/').next() == Some(node.as_str())
    }
}

impl Model {
    /// The current report of the member `by`, or why there is none.
    pub fn replicas_by(&self, by: &NodeName, now: Moment) -> Result<&ReplicaReport, String> {
        let host = self.inventory.host_of(by);
        let host = host.ok_or_else(|| format!("no host is configured for {by}"))?;
        Self::report(&self.replicas, &host.name, SourceKind::Replicas, now)
    }

    /// The current report of any member.
    pub fn replica_report(&self, now: Moment) -> Option<&ReplicaReport> {
        let mut hosts = self.replicas.keys();
        hosts.find_map(|host| Self::current(&self.replicas, host, SourceKind::Replicas, now))
    }

    /// Only the replicas themselves can tell. Those of a member that starts or is overloaded are listed as offline too.
    pub fn has_damaged_replicas(&self, node: &NodeName, now: Moment) -> bool {
        self.replica_report(now).is_some_and(|report| {
            let mut damaged = report.chosen(node, &ReplicaChoice::Damaged(None));
            damaged.next().is_some()
        })
    }

    /// Whether all replicas of this member should run.
    pub fn hosts_replicas(&self, node: &NodeName, now: Moment) -> bool {
        let view = self.node(node, now);
        view.state == NodeState::Running
            && view.draining != Some(true)
            && view.member != Some(false)
            && !self.is_blank_member(node, now)
    }

    /// The quorum queues that are listed as offline on a member although that runs, by member.
    pub fn offline_replicas(&self, now: Moment) -> BTreeMap<&NodeName, Vec<&QueueRow>> {
        let mut offline: BTreeMap<&NodeName, Vec<&QueueRow>> = BTreeMap::new();
        let lacks_one = |row: &&QueueRow| {
            row.queue_type == Some(QueueType::Quorum) && row.online.len() < row.members.len()
        };
        for row in self.queue_rows(now).0.iter().filter(lacks_one) {
            for node in row.members.iter().filter(|it| !row.online.contains(it)) {
                offline.entry(node).or_default().push(row);
            }
        }
        offline.retain(|node, _| self.hosts_replicas(node, now));
        offline
    }
}
