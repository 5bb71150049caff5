//! What a node reports about streams and their coordinator. The management API does not show the
//! coordinator, and lists a stream as online on a member that has lost it.

use crate::model::Model;
use crate::model::broker::QueueType;
use crate::model::moment::Moment;
use crate::model::name::{NodeName, QueueName};
use crate::model::observation::SourceKind;
use serde::{Deserialize, Serialize};

/// The answer of `scripts/read/streams.erl`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamReport {
    /// The members on which the coordinator runs.
    pub(crate) coordinating: Vec<NodeName>,
    /// The running members on which it does not.
    pub(crate) absent: Vec<NodeName>,
    /// The members that it counts; `None` if it has no leader.
    pub(crate) listed: Option<Vec<NodeName>>,
    pub(crate) streams: Vec<Stream>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stream {
    pub(crate) name: QueueName,
    pub(crate) replicas: Vec<NodeName>,
}

impl StreamReport {
    /// Whether the streams of this name, in whichever virtual host, have at least three replicas.
    pub(crate) fn has_spare_replica(&self, name: &QueueName) -> bool {
        let named = self.streams.iter().filter(|it| it.name == *name);
        named.map(|it| it.replicas.len()).min() >= Some(3)
    }

    /// Whether the coordinator counts on a member that does not run it. It never repairs that itself.
    pub(crate) fn has_lost(&self, node: &NodeName) -> bool {
        self.absent.contains(node) && self.listed.as_ref().is_some_and(|it| it.contains(node))
    }
}

impl Model {
    /// Whether the list of queues has a stream.
    pub(crate) fn has_streams(&self) -> bool {
        let mut rows = self.queues.last().into_iter().flat_map(|page| &page.rows);
        rows.any(|row| row.queue_type == Some(QueueType::Stream))
    }

    /// The current report of the member `by`, or why there is none.
    pub(crate) fn streams_of(&self, by: &NodeName, now: Moment) -> Result<&StreamReport, String> {
        let host = self
            .inventory
            .host_of(by)
            .ok_or_else(|| format!("no host is configured for {by}"))?;
        Self::report(&self.streams, &host.name, SourceKind::Streams, now)
    }
}
