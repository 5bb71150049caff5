//! Owns the description of AMQP operations on a queue's messages: moving and inspecting them.

use super::Argv;
use crate::model::message::Start;
use crate::model::name::{QueueName, VhostName};
use serde::{Deserialize, Serialize};
use std::fmt;

/// How many messages are moved at once. If a move is killed, this many may be in both queues.
pub const WINDOW: usize = 50;

/// An operation on messages.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MessageCall {
    /// Moves messages elsewhere.
    Move(MessageMove),
    /// Fetches, shows and requeues messages.
    Look(MessageLook),
}

/// A request to move messages.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageMove {
    /// The vhost of all queues.
    pub vhost: VhostName,
    /// The source queue.
    pub from: QueueName,
    /// The destination.
    pub to: Destination,
    /// The maximum number of messages.
    pub count: u64,
    /// After how many deliveries the broker drops or dead-letters a message; `None` if requeuing
    /// does not count as a delivery.
    pub delivery_limit: Option<u64>,
}

/// Where messages go.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Destination {
    /// To this queue.
    Queue(QueueName),
    /// Each dead letter to the exchange where it was first published, with its original routing
    /// keys.
    Exchange,
    /// Each dead letter to the queue in which it first died, and to no other one.
    OwnQueue,
}

/// A request to inspect messages.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageLook {
    /// The vhost of the queue.
    pub vhost: VhostName,
    /// The queue.
    pub queue: QueueName,
    /// The maximum number of messages.
    pub count: u64,
    /// Where to start reading a stream; `None` for any other queue.
    pub stream: Option<Start>,
    /// The delivery count at which the broker drops or dead-letters a message; `None` if showing a
    /// message does not count as a delivery.
    pub delivery_limit: Option<u64>,
}

/// Where a broker accepts AMQP connections, and the user who logs in.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AmqpAddress {
    /// Host name or address.
    pub host: String,
    /// Port.
    pub port: u16,
    /// User.
    pub user: String,
    /// Whether to use TLS; defaults to false for older journals.
    #[serde(default)]
    pub with_tls: bool,
}

impl fmt::Display for AmqpAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.with_tls { "amqps" } else { "amqp" };
        write!(f, "{scheme}://{}@{}:{}", self.user, self.host, self.port)
    }
}

impl MessageCall {
    /// The vhost.
    pub fn vhost(&self) -> &VhostName {
        match self {
            Self::Move(call) => &call.vhost,
            Self::Look(call) => &call.vhost,
        }
    }

    /// No other program does exactly this, so the command line calls rmqtop.
    pub(super) fn argv(&self) -> Argv {
        let (runbook, queue, count, more) = match self {
            Self::Move(call) => {
                let (runbook, more) = match &call.to {
                    Destination::Queue(to) => ("queue-move", vec!["--to", to.0.raw()]),
                    Destination::Exchange => ("queue-replay", Vec::new()),
                    Destination::OwnQueue => ("queue-replay", vec!["--into", "queue"]),
                };
                (runbook, &call.from, call.count, more)
            }
            Self::Look(call) => ("queue-look", &call.queue, call.count, Vec::new()),
        };
        let (vhost, count) = (self.vhost().0.raw(), count.to_string());
        let mut argv = Argv::new("rmqtop", ["run", runbook, queue.0.raw()]);
        let words = more
            .into_iter()
            .chain(["--vhost", vhost, "--limit", &count]);
        argv.args.extend(words.map(str::to_owned));
        argv
    }

    /// How to do the same by hand, without rmqtop.
    pub(super) fn by_hand(&self) -> &'static str {
        match self {
            Self::Move(_) => {
                "rmqtop moves them itself, over AMQP. By hand: a shovel with ack-mode on-confirm \
                 and src-delete-after queue-length."
            }
            Self::Look(_) => {
                "rmqtop reads them itself, over AMQP. By hand: `Get messages` in the management UI, \
                 with requeue."
            }
        }
    }
}
