//! Owns the judgement of a queue, by its state, its leader and its replicas. `report` holds the
//! details that are queried for a single queue only.

pub(crate) mod census;
pub(crate) mod declarations;
pub mod depths;
pub(crate) mod drain;
pub mod exposure;
pub mod family;
mod listing;
pub mod looping;
pub mod migration;
pub mod replicas;
pub mod report;
pub mod retention;
pub mod row;
pub mod settings;
pub(crate) mod stranded;
pub(crate) mod streams;

use crate::collections::Ordered;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::name::{NodeName, QueueName, VhostName};
use crate::queues::row::QueueFigures;
use crate::readings::observation::FailureKind;
use crate::readings::source::SourceKind;
use crate::subject::Subject;
use crate::text::Shown;
use jiff::Timestamp;
use row::{QueueRow, QueueType};
use serde::{Deserialize, Serialize};

/// A condition without which a queue is not deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum DeleteCondition {
    /// It has no messages.
    IfEmpty,
    /// It has no consumers.
    IfUnused,
}

/// A queue's problem.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum QueueTrouble {
    /// The broker reports `down`, `stopped` or `crashed`: no client can use it.
    Stopped(&'static str),
    /// None of its replicas is online.
    NoReplica,
    /// The replicas online are not a majority, or the broker reports `minority`.
    NoMajority,
    /// It has replicas, but no leader.
    NoLeader,
    /// The replicas online are a bare majority: without one more of them it stops.
    Thin,
}

impl QueueTrouble {
    /// A label of at most eleven characters, for a column.
    pub fn short(&self) -> &'static str {
        match self {
            Self::Stopped(state) => state,
            Self::NoReplica => "no replica",
            Self::NoMajority => "no majority",
            Self::NoLeader => "no leader",
            Self::Thin => "at risk",
        }
    }

    /// The end of a sentence about one or several queues.
    pub fn words(&self) -> String {
        match self {
            Self::Stopped(state) => (*state).to_owned(),
            Self::NoReplica => "without a replica online".to_owned(),
            Self::NoMajority => "without a majority of replicas".to_owned(),
            Self::NoLeader => "without a leader".to_owned(),
            Self::Thin => "with a bare majority of replicas online".to_owned(),
        }
    }
}

/// Why there is no row for a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NoQueue {
    /// It does not exist.
    Absent,
    /// The queue may exist; the text says why this is not known.
    Unknown(String),
}

impl Model {
    /// A queue from the latest answer about it alone, if there is one; otherwise from the list.
    ///
    /// # Errors
    ///
    /// If it does not exist, or if that is not known, with the reason.
    pub fn queue_at(
        &self,
        vhost: &VhostName,
        name: &QueueName,
        now: Moment,
    ) -> Result<QueueRow, NoQueue> {
        let thing = Subject::queue(vhost, name);
        let fresh = model::freshness_limit(SourceKind::Queue);
        if let Some(asked) = self.queue.of(&thing) {
            if let Some(report) = asked.current(now, fresh) {
                return Ok(report.row(name));
            }
            let failed = asked.failed_at().filter(|at| now.since(*at) <= fresh);
            if let Some(failure) = asked.failure().filter(|_| failed.is_some()) {
                return Err(if failure.kind == FailureKind::Absent {
                    NoQueue::Absent
                } else {
                    NoQueue::Unknown(failure.to_string())
                });
            }
        }
        let (page, gap) = self.listed_queues(now).map_err(NoQueue::Unknown)?;
        let mut rows = page.rows.iter();
        let row = rows.find(|row| row.vhost == *vhost && row.name == *name);
        row.cloned()
            .ok_or(gap.map_or(NoQueue::Absent, NoQueue::Unknown))
    }

    /// A member on which the list shows this queue as working, but that has gone away since.
    pub fn outdated_by<'r>(&self, row: &'r QueueRow, now: Moment) -> Option<&'r NodeName> {
        // Until the members give up on a dead node, they list its queues without a state.
        let is_outdated = |since| since >= self.queues.seen_at() || row.state.is_none();
        let has_left = |node: &&NodeName| {
            let presence = self.presence.get(*node);
            presence.is_some_and(|(_, since)| is_outdated(*since)) && self.is_absent(node, now)
        };
        let mut nodes = row.leader.iter().chain(row.online.iter());
        nodes.find(has_left).filter(|_| trouble(row).is_none())
    }

    /// The row of the queue that `subject` names, as it was last listed.
    pub fn queue_row(&self, subject: &Subject) -> Option<&QueueRow> {
        let Subject::Queue { vhost, name } = subject else {
            return None;
        };
        let mut rows = self.queues.last()?.rows.iter();
        rows.find(|row| row.name == *name && row.vhost == *vhost)
    }
}

/// What is wrong with a queue; the first match decides. Up to 3.12 a quorum queue without a
/// majority is reported as `running`, so its replicas are counted too.
pub fn trouble(row: &QueueRow) -> Option<QueueTrouble> {
    let state = row.state.as_ref().map(Shown::raw);
    let mut stopped = ["down", "stopped", "crashed"].into_iter();
    if let Some(state) = stopped.find(|word| state == Some(word)) {
        return Some(QueueTrouble::Stopped(state));
    }
    let is_raft = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    let (online, all) = (row.online.len(), row.members.len());
    let majority = all / 2 + 1;
    // The row of a new queue has no replicas for a while (up to five seconds, seen on 3.10.8).
    let counts = is_raft && all > 0;
    if counts && online == 0 {
        Some(QueueTrouble::NoReplica)
    } else if state == Some("minority") || (counts && online < majority) {
        Some(QueueTrouble::NoMajority)
    } else if counts && row.leader.is_none() {
        Some(QueueTrouble::NoLeader)
    } else if counts && online < all && online == majority {
        Some(QueueTrouble::Thin)
    } else {
        None
    }
}

/// Whether nothing is wrong with the queue or its replicas.
pub fn is_well(row: &QueueRow) -> bool {
    trouble(row).is_none() && !is_unsynchronised(row)
}

/// Whether a policy gives the queue mirrors.
pub fn is_mirrored(row: &QueueRow) -> bool {
    let has_mirror = row.queue_type == Some(QueueType::Classic) && row.members.len() > 1;
    has_mirror || in_force(row, "ha-mode").is_some()
}

/// Whether the queue may have mirrors that its row lacks: not every answer without statistics shows them.
pub fn may_hide_mirrors(row: &QueueRow) -> bool {
    row.members.len() < 2 && row.figures().consumers.is_none() && is_mirrored(row)
}

/// Whether the queue's leader alone has its older messages, and no mirror will copy them unasked
/// (RabbitMQ 3.13 documentation, Classic Queue Mirroring: unsynchronised mirrors).
pub fn is_unsynchronised(row: &QueueRow) -> bool {
    let figures = row.figures();
    row.members.len() > 1
        && row.online.len() == 1
        && row.queue_type == Some(QueueType::Classic)
        // A long list has no counts, but the mirrors of an empty queue are in sync at once.
        && figures.messages != Some(0)
        && figures.synced.is_none()
        && !row.is_settling
        && in_force(row, "ha-sync-mode").is_none_or(|mode| mode != "automatic")
        && !is_stopped(row)
}

/// The value of a key in the queue's effective policy.
fn in_force(row: &QueueRow, key: &str) -> Option<serde_json::Value> {
    // Most policies lack the key, and are not parsed for each of 100,000 rows.
    let definition = row.effective.as_ref().filter(|it| it.raw().contains(key))?;
    let mut keys: serde_json::Value = serde_json::from_str(definition.raw()).ok()?;
    keys.get_mut(key).map(serde_json::Value::take)
}

/// Whether the queue's process does not run.
pub fn is_stopped(row: &QueueRow) -> bool {
    matches!(trouble(row), Some(QueueTrouble::Stopped(_)))
}

/// The nodes that are missing: replicas that are not online; for a queue without replicas, the node
/// it is on.
pub fn absent(row: &QueueRow) -> Vec<&NodeName> {
    let is_raft = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    if !is_raft || row.members.is_empty() {
        return row.leader.iter().collect();
    }
    let mut absent: Vec<&NodeName> = row
        .members
        .iter()
        .filter(|member| !row.online.contains(member))
        .collect();
    absent.order();
    absent
}

/// Whether clients cannot use the queue.
pub fn is_unavailable(row: &QueueRow) -> bool {
    trouble(row).is_some_and(|it| it != QueueTrouble::Thin)
}

/// What a list of queues says about one of them.
#[derive(Debug, Clone, Copy)]
pub enum Listed<'a> {
    Row(&'a QueueRow),
    Deleted,
}

impl Model {
    /// The queue in a list that was read after `time`. Samples and logs are read less often, so this replaces what they say.
    pub fn queue_since(&self, queue: &Subject, time: Timestamp) -> Option<Listed<'_>> {
        if self.counts_apart || self.queues.seen_at()?.wall <= time {
            return None;
        }
        match self.queue_row(queue) {
            Some(row) => Some(Listed::Row(row)),
            None => self.changes.has_deleted(queue).then_some(Listed::Deleted),
        }
    }

    /// The figures of a queue in a list that is no older than its samples. A queue that was deleted is empty.
    pub fn figures_since_samples(&self, queue: &Subject) -> Option<QueueFigures> {
        // The last whole step of the samples ended about this long before they were read.
        let sampled = self.flow.asked_at()?.earlier(crate::metrics::flow::STEP);
        let Listed::Row(row) = self.queue_since(queue, sampled.wall)? else {
            return Some(QueueFigures {
                messages: Some(0),
                ..QueueFigures::default()
            });
        };
        let mut figures = row.figures();
        // On 3.10 a new leader has no statistics for some seconds, and meanwhile says that its queue is empty.
        if row.queue_type == Some(QueueType::Quorum) && figures.consumers.is_none() {
            figures.messages = figures.messages.filter(|count| *count > 0);
        }
        Some(figures)
    }

    /// Whether a newer list shows less than half of these messages. A batch or a consumer's prefetch may take a little.
    pub fn has_drained(&self, queue: &Subject, held: u64) -> bool {
        self.figures_since_samples(queue)
            .and_then(|figures| figures.messages)
            .is_some_and(|left| left < held / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::row::{QueueFacts, QueueRow, QueueType};
    use super::{QueueTrouble, absent, trouble};
    use crate::name::{NodeName, QueueName, VhostName};
    use crate::text::Shown;
    use rstest::rstest;

    fn row(kind: QueueType, state: &str, members: usize, online: usize) -> QueueRow {
        let nodes = |count: usize| -> Vec<NodeName> {
            let name = |at| NodeName::parse(&format!("rabbit@mq{at}")).unwrap();
            (1..=count).map(name).collect()
        };
        let facts = QueueFacts {
            vhost: VhostName::new("/"),
            queue_type: Some(kind),
            leader: nodes(1).pop(),
            members: nodes(members),
            online: nodes(online),
            state: (!state.is_empty()).then(|| Shown::new(state)),
            durable: Some(true),
            exclusive: Some(false),
            ..QueueFacts::default()
        };
        QueueRow::new(QueueName::new("q"), facts)
    }

    #[rstest]
    #[case(QueueType::Classic, "running", 1, 1, None)]
    #[case(QueueType::Classic, "idle", 1, 1, None)]
    #[case(QueueType::Classic, "", 1, 1, None)]
    #[case(QueueType::Classic, "down", 1, 1, Some(QueueTrouble::Stopped("down")))]
    #[case(
        QueueType::Classic,
        "stopped",
        1,
        1,
        Some(QueueTrouble::Stopped("stopped"))
    )]
    #[case(
        QueueType::Classic,
        "crashed",
        1,
        1,
        Some(QueueTrouble::Stopped("crashed"))
    )]
    #[case(QueueType::Quorum, "down", 3, 0, Some(QueueTrouble::Stopped("down")))]
    #[case(QueueType::Quorum, "running", 3, 0, Some(QueueTrouble::NoReplica))]
    #[case(QueueType::Quorum, "minority", 3, 3, Some(QueueTrouble::NoMajority))]
    #[case(QueueType::Quorum, "running", 3, 1, Some(QueueTrouble::NoMajority))]
    #[case(QueueType::Stream, "running", 3, 1, Some(QueueTrouble::NoMajority))]
    #[case(QueueType::Quorum, "running", 3, 2, Some(QueueTrouble::Thin))]
    #[case(QueueType::Quorum, "running", 5, 4, None)]
    #[case(QueueType::Quorum, "running", 5, 3, Some(QueueTrouble::Thin))]
    #[case(QueueType::Quorum, "running", 3, 3, None)]
    // Deliberately fewer than three replicas.
    #[case(QueueType::Quorum, "running", 1, 1, None)]
    #[case(QueueType::Quorum, "running", 2, 2, None)]
    #[case(QueueType::Quorum, "running", 2, 1, Some(QueueTrouble::NoMajority))]
    // New: its replicas are not known yet.
    #[case(QueueType::Quorum, "running", 0, 0, None)]
    // Clients can use a queue whose mirrors lag.
    #[case(QueueType::Classic, "running", 2, 1, None)]
    fn a_queue_is_judged_by_the_first_matching_row(
        #[case] kind: QueueType,
        #[case] state: &str,
        #[case] members: usize,
        #[case] online: usize,
        #[case] expected: Option<QueueTrouble>,
    ) {
        assert_eq!(trouble(&row(kind, state, members, online)), expected);
    }

    #[rstest]
    fn queue_with_replicas_but_no_leader_is_in_trouble() {
        let mut leaderless = row(QueueType::Quorum, "running", 3, 3);
        leaderless.facts_mut().leader = None;
        assert_eq!(trouble(&leaderless), Some(QueueTrouble::NoLeader));
    }

    #[rstest]
    #[case(QueueType::Classic, 1, 1, &["rabbit@mq1"])]
    #[case(QueueType::Quorum, 3, 2, &["rabbit@mq3"])]
    #[case(QueueType::Quorum, 3, 3, &[])]
    fn the_missing_nodes_are_named(
        #[case] kind: QueueType,
        #[case] members: usize,
        #[case] online: usize,
        #[case] expected: &[&str],
    ) {
        let row = row(kind, "running", members, online);
        let names: Vec<&str> = absent(&row).into_iter().map(NodeName::as_str).collect();
        assert_eq!(names, expected);
    }
}
