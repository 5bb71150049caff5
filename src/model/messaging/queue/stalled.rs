//! Owns the record of queues whose consumers hold messages and take no more, while others wait. A
//! single list cannot show that: every consumer is like that while it works on a message.

use super::is_unavailable;
use crate::model::broker::{Backlog, QueuePage};
use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use std::collections::BTreeMap;
use std::time::Duration;

/// Most consumers finish a message within this time.
pub const STALLS: Duration = Duration::from_secs(60);

/// A queue that delivers nothing, although it has consumers and ready messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stalled {
    /// When it was first seen like that.
    pub since: Moment,
    /// When it was last seen like that.
    pub until: Moment,
    /// The messages that wait.
    pub ready: u64,
    /// The messages that its consumers hold.
    pub unacknowledged: u64,
    /// Its count of deliveries. The rate covers only five seconds, and misses a slow consumer.
    deliveries: u64,
}

/// The queues that deliver nothing, by virtual host and name.
pub type StalledQueues = BTreeMap<(VhostName, QueueName), Stalled>;

impl Stalled {
    /// For how long it was seen like that.
    pub fn lasted(&self) -> Duration {
        self.until.since(self.since)
    }
}

/// The record after one more list. Queues that have been in it for `STALLS` are marked in `seen`.
pub(super) fn note(known: &StalledQueues, seen: &mut QueuePage, at: Moment) -> StalledQueues {
    let stalled = seen.rows.iter_mut().filter_map(|row| {
        let figures = row.figures();
        let unacknowledged = figures.unacknowledged.filter(|count| *count > 0)?;
        let ready = figures.ready.filter(|count| *count > 0)?;
        let deliveries = figures.deliveries?;
        // Statistics that are collected rarely repeat their counts, but also their rate.
        if figures.consumers? == 0 || figures.delivered > Some(0.0) || is_unavailable(row) {
            return None;
        }
        let key = (row.vhost.clone(), row.name.clone());
        let is_same = |it: &&Stalled| {
            (it.deliveries, it.unacknowledged) == (deliveries, unacknowledged) && it.ready <= ready
        };
        let stalled = Stalled {
            since: known.get(&key).filter(is_same).map_or(at, |it| it.since),
            until: at,
            ready,
            unacknowledged,
            deliveries,
        };
        if stalled.lasted() >= STALLS {
            row.facts_mut().backlog = Some(Backlog::Stalled);
        }
        Some((key, stalled))
    });
    stalled.collect()
}
