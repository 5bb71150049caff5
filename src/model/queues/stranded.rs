//! Queues that count on nodes which will not come back as members. Waiting does not repair them.

use super::is_unavailable;
use super::row::{QueueRow, QueueType};
use crate::cluster::broker::ViewScope;
use crate::cluster::node::Liveness;
use crate::collections::{IntoTree, Ordered};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use std::collections::BTreeSet;

/// What is left of such a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stranded {
    /// Some replicas, but no majority.
    Minority,
    /// No copy.
    NoCopy,
}

/// The members that stay.
#[derive(Debug)]
pub struct Survivors<'a>(BTreeSet<&'a NodeName>);

impl<'a> Survivors<'a> {
    #[must_use]
    pub fn without(mut self, lost: &[NodeName]) -> Self {
        self.0.retain(|node| !lost.contains(node));
        self
    }

    /// The other nodes that the queue counts on.
    pub fn missed_by<'r>(&self, row: &'r QueueRow) -> Vec<&'r NodeName> {
        let holders = holders(row).iter();
        let mut missed: Vec<_> = holders.filter(|it| !self.0.contains(it)).collect();
        missed.order();
        missed
    }

    /// `None` if the queue can work with these members, or its replicas are not known.
    pub fn leave(&self, row: &QueueRow) -> Option<Stranded> {
        let (missed, all) = (self.missed_by(row).len(), holders(row).len());
        if missed == 0 || missed * 2 < all {
            None
        } else if missed == all && !is_leaderless_stream(row) {
            Some(Stranded::NoCopy)
        } else {
            Some(Stranded::Minority)
        }
    }

    /// Like `leave`, if the queue is unavailable. The list of 3.10 shows a stream without a majority as running.
    pub fn strand(&self, row: &QueueRow) -> Option<Stranded> {
        let is_suspect = row.queue_type == Some(QueueType::Stream) || is_unavailable(row);
        is_suspect.then(|| self.leave(row)).flatten()
    }

    fn of(names: impl Iterator<Item = &'a NodeName>) -> Option<Self> {
        let names: BTreeSet<_> = names.into_set();
        (!names.is_empty()).then_some(Self(names))
    }
}

/// 3.10 lists only the last leader of a stream that has none now. Other members may have replicas.
fn is_leaderless_stream(row: &QueueRow) -> bool {
    row.queue_type == Some(QueueType::Stream) && row.members.is_empty()
}

/// A classic queue depends on its leader alone: a mirror that can take over has done so.
fn holders(row: &QueueRow) -> &[NodeName] {
    let is_replicated = matches!(row.queue_type, Some(QueueType::Quorum | QueueType::Stream));
    if is_replicated && !is_leaderless_stream(row) {
        &row.members
    } else {
        row.leader.as_slice()
    }
}

impl Model {
    /// Every node that some member lists; `None` without a complete list.
    pub fn survivors(&self, now: Moment) -> Option<Survivors<'_>> {
        let reports = self.views(now).map(|(_, report)| report);
        let complete = reports.filter(|it| it.scope == ViewScope::Cluster && it.skipped_rows == 0);
        Survivors::of(complete.flat_map(|it| &it.nodes).map(|row| &row.name))
    }

    /// Whether the queue is unavailable because nodes have been removed from the cluster.
    pub fn is_stranded(&self, row: &QueueRow, now: Moment) -> bool {
        let may_be = row.queue_type == Some(QueueType::Stream) || is_unavailable(row);
        may_be
            && self
                .survivors(now)
                .is_some_and(|it| it.leave(row).is_some())
    }

    /// The host of the only node that answers, if that lists only itself and has queues. A node that has left or
    /// lost its data has none, so this is usually what remains of the cluster.
    pub fn last_member(&self, now: Moment) -> Option<&HostName> {
        let mut views = self.views(now);
        let (host, report) = views.next().filter(|_| views.next().is_none())?;
        let is_alone =
            report.scope == ViewScope::Cluster && report.nodes.len() + report.skipped_rows == 1;
        (is_alone && report.objects.queues.is_some_and(|count| count > 0)).then_some(host)
    }

    /// Whether the last member does without the node on this silent host. A host that answers may have the better
    /// data, so nothing is concluded about it.
    pub(crate) fn is_given_up(&self, host: &HostName, now: Moment) -> bool {
        self.last_member(now).is_some_and(|last| last != host)
            && self.liveness(host, now) == Liveness::Silent
    }
}
