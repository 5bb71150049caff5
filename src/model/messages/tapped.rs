//! What a tap passes on to its screen or its output.

use super::Message;
use crate::name::{QueueName, VhostName};

/// The next messages that a tap has seen.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tapped {
    pub vhost: VhostName,
    /// The queue or the exchange.
    pub source: QueueName,
    /// The last of them, for a screen.
    pub messages: Vec<Message>,
    /// All of them as lines of an export, unless they go to a file.
    pub lines: Vec<String>,
}

impl Tapped {
    /// How many messages a screen keeps.
    pub const KEPT: usize = 200;
}
