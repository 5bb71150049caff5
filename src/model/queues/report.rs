//! Owns the details polled for a single queue while they are on screen: its consumers, its bindings, how
//! it was declared, and its depth over the last few minutes.

use super::row::{QueueFacts, QueueFigures, QueueRow};
use super::settings::Keys;
use crate::clients::connections::Ends;
use crate::name::{NodeName, QueueName};
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The time between two samples of a queue's history.
pub const SAMPLE: Duration = Duration::from_secs(30);

/// One queue as the management API describes it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueReport {
    /// The facts that the list of queues also has.
    pub facts: QueueFacts,
    /// Its messages and consumers.
    pub figures: QueueFigures,
    /// The arguments with which it was declared.
    pub arguments: Keys,
    /// The combined keys of its policies.
    pub effective: Keys,
    /// Whether it is deleted after its last consumer has gone.
    pub auto_delete: Option<bool>,
    /// How many of its ready messages have been delivered before. Only a quorum queue says, from 4.3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub returned: Option<u64>,
    /// Its consumers; `None` if the broker keeps no statistics.
    pub consumers: Option<Vec<Consumer>>,
    /// The bindings that route messages to it.
    pub bindings: Vec<Binding>,
    /// Acknowledgements per second.
    pub acknowledged: Option<f64>,
    /// How many messages it had, every `SAMPLE`, the latest last.
    pub depths: Vec<u64>,
    /// How many messages were published to it in each `SAMPLE`, the latest last.
    #[serde(default)]
    pub published: Vec<u64>,
    /// How many messages it delivered in each `SAMPLE`, the latest last.
    #[serde(default)]
    pub delivered: Vec<u64>,
}

impl QueueReport {
    /// Whether a consumer has no channel, so that the broker does not count what it takes.
    pub fn has_uncounted_consumers(&self) -> bool {
        self.consumers
            .iter()
            .flatten()
            .any(|consumer| consumer.channel.as_ref().is_none_or(Shown::is_empty))
    }

    /// The queue as a row of the queue list.
    pub fn row(&self, name: &QueueName) -> QueueRow {
        QueueRow::new(name.clone(), self.facts.clone()).counted(self.figures)
    }
}

/// A consumer of a queue.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Consumer {
    /// Its tag, which is unique on its channel.
    pub tag: Shown,
    /// The channel name: the connection name, with a number in brackets.
    pub channel: Option<Shown>,
    /// The user who logged in.
    pub user: Option<Shown>,
    /// The node that it is connected to.
    pub node: Option<NodeName>,
    /// Both ends of its connection, as the broker sees them.
    pub ends: Option<Ends>,
    /// How many messages it may hold unacknowledged; 0 for any number.
    pub prefetch: Option<u64>,
    /// Whether it acknowledges messages; otherwise each is gone as soon as it is sent.
    pub acknowledges: Option<bool>,
    /// Whether it gets messages: another one may be the single active consumer.
    pub active: Option<bool>,
}

/// A binding of a queue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Binding {
    /// The exchange; empty for the default one, to which every queue is bound by its name.
    pub source: Shown,
    /// The routing key.
    pub key: Shown,
    /// Its arguments, which only exchanges of some types read.
    pub arguments: Keys,
}
