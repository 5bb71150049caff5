//! The released record of queues whose consumers acknowledge nothing. `drain` fills it.

use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use std::collections::BTreeMap;
use std::time::Duration;

/// Most consumers finish a message within this time.
pub const STALLS: Duration = Duration::from_secs(180);

/// A queue that delivers nothing, although it has consumers and ready messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(
    clippy::manual_non_exhaustive,
    reason = "it was released with a private field"
)]
pub struct Stalled {
    /// When it was first seen like that.
    pub since: Moment,
    /// When it was last seen like that.
    pub until: Moment,
    /// The messages that wait.
    pub ready: u64,
    /// The messages that its consumers hold.
    pub unacknowledged: u64,
    /// Keeps callers from building one.
    pub(super) sealed: (),
}

/// The queues that deliver nothing, by virtual host and name.
pub type StalledQueues = BTreeMap<(VhostName, QueueName), Stalled>;

impl Stalled {
    /// For how long it was seen like that.
    pub fn lasted(&self) -> Duration {
        self.until.since(self.since)
    }
}
