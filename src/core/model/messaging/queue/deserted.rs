//! The released record of queues that have lost their consumers. `drain` fills it.

use crate::model::moment::Moment;
use crate::model::name::{QueueName, VhostName};
use std::collections::BTreeMap;

/// A queue that has lost all its consumers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Deserted {
    /// Since when its messages have waited.
    pub since: Moment,
    /// How many messages it had then.
    pub messages: u64,
}

/// The deserted queues, by virtual host and name.
pub type DesertedQueues = BTreeMap<(VhostName, QueueName), Deserted>;
