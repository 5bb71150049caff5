//! Owns the description of AMQP operations on a queue: moving and inspecting its messages, and
//! deleting it if it has none.

pub mod live;
pub mod migration;
pub mod scan;

use crate::shell::argv::Argv;
use live::{Publication, Tap};
use migration::Migration;
use rmqtop_model::{DeleteCondition, HostName, MessageDigest, QueueName, Shown, Start, VhostName};
use scan::{MessageImport, MessageScan, NewQueue};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Not;

/// How many messages a small move takes at once. If it is killed, this many may be in both queues.
/// It is below the default `quorum_commands_soft_limit` of 32, so that no acknowledgement is held back.
pub const WINDOW: usize = 25;

/// How many messages a move of `count` takes at once. Each window waits for the disks of two queues,
/// so a large move takes more, though never more than a thirtieth of all.
pub fn window(count: u64) -> usize {
    usize::try_from(count / 30).map_or(WIDEST, |share| share.clamp(WINDOW, WIDEST))
}

const WIDEST: usize = 2000;

/// A move holds at most this many messages that stay in their queue, while it fetches those behind them.
pub const HELD: usize = 1000;

/// The exit code of a move that the operator stopped and that left no message in two places. A shell
/// gives the same code to a command that ctrl-c ended.
pub const STOPPED: i32 = 130;

/// An operation on messages.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MessageCall {
    /// Moves messages elsewhere.
    Move(MessageMove),
    /// Fetches, shows and requeues messages.
    Look(MessageLook),
    /// Asks a queue itself for its messages and consumers, and deletes it if the conditions hold.
    Delete(CheckedDelete),
    /// Turns classic queues into quorum queues, or back.
    Migrate(Migration),
    /// Searches a queue, or saves or deletes some of its messages.
    Scan(MessageScan),
    /// Publishes the messages of a file.
    Import(MessageImport),
    /// Declares a queue.
    Declare(NewQueue),
    /// Publishes one message.
    Publish(Publication),
    /// Shows live messages.
    Tap(Tap),
}

/// A request to delete a queue whose type does not check conditions itself.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CheckedDelete {
    /// The vhost of the queue.
    pub vhost: VhostName,
    /// The queue.
    pub queue: QueueName,
    /// The conditions.
    pub only: Vec<DeleteCondition>,
}

impl CheckedDelete {
    /// Why a queue with this many ready messages and consumers stays.
    pub fn unmet(&self, messages: u32, consumers: u32) -> Option<String> {
        let queue = &self.queue;
        let has = |figure: u32, thing: &str| {
            let plural = if figure == 1 { "" } else { "s" };
            (figure > 0)
                .then(|| format!("{queue} has {figure} {thing}{plural} now, and was not deleted"))
        };
        self.only.iter().find_map(|condition| match condition {
            // Its total is seconds old, and a consumer holds new messages at once.
            DeleteCondition::IfEmpty => has(messages, "message").or_else(|| {
                has(consumers, "consumer")
                    .map(|kept| format!("{kept}: a consumer may hold new messages; stop it first"))
            }),
            DeleteCondition::IfUnused => has(consumers, "consumer"),
        })
    }
}

/// How a queue treats the messages that are fetched from it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Taking {
    /// After how many deliveries the broker drops or dead-letters a message; `None` if requeuing
    /// does not count as a delivery.
    pub delivery_limit: Option<u64>,
    /// The limit where requeuing does not count. A message that a lower limit has left beyond it is still dropped
    /// when it is put back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure_limit: Option<u64>,
    /// Whether acknowledgements take effect only once they are replicated; false in older journals.
    #[serde(default)]
    pub is_quorum: bool,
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
    /// Only these messages; if there are none, the first ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<MessageDigest>,
    /// What taking a message means for the queue.
    #[serde(flatten)]
    pub taking: Taking,
    /// How many messages the source queue had when the move was planned; 0 in older journals.
    #[serde(default)]
    pub had: u64,
    /// Whether a message stays rather than lose its routing key or `CC`. False with `--rekey`, and in older journals.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub keeps_keys: bool,
}

/// The last line of a replay, after which the source has `returned` messages again.
pub fn replayed(moved: u64, returned: u64) -> String {
    match returned {
        0 => format!("Replayed {moved}.\n"),
        1 => format!("Replayed {moved}. 1 is in the queue again.\n"),
        some => format!("Replayed {moved}. {some} are in the queue again.\n"),
    }
}

impl MessageMove {
    /// Whether each message names its own destination. A scan that publishes nothing looks the same.
    pub fn is_replay(&self) -> bool {
        self.to.queue().is_none()
    }

    /// The option that stands for `keeps_keys`.
    pub(crate) fn rekey_option(&self) -> Option<String> {
        (!self.keeps_keys).then(|| "--rekey".to_owned())
    }

    /// The line that reports its progress.
    pub fn progress(&self, moved: u64) -> String {
        format!("{moved} of {} moved\n", self.count)
    }

    /// How many messages were left to move at the last line of `progress` in `output`.
    pub fn left_after(&self, output: &[Shown]) -> u64 {
        Self::reported_left(output).unwrap_or(self.count)
    }

    /// The same; `None` without such a line.
    pub fn reported_left(output: &[Shown]) -> Option<u64> {
        let left = |line: &Shown| {
            let (moved, count) = line.raw().split_once(" moved")?.0.split_once(" of ")?;
            count.parse::<u64>().ok()?.checked_sub(moved.parse().ok()?)
        };
        output.iter().rev().find_map(left)
    }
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
    /// To a queue of another virtual host or cluster, over a connection of its own.
    Elsewhere(Box<DistantQueue>),
}

/// A queue that the connection to the source does not reach.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DistantQueue {
    pub vhost: VhostName,
    pub queue: QueueName,
    pub at: AmqpAddress,
}

impl Destination {
    /// The one queue that gets all messages, wherever it is.
    pub fn queue(&self) -> Option<&QueueName> {
        match self {
            Self::Queue(queue) => Some(queue),
            Self::Elsewhere(distant) => Some(&distant.queue),
            Self::Exchange | Self::OwnQueue => None,
        }
    }

    pub fn elsewhere(&self) -> Option<&DistantQueue> {
        if let Self::Elsewhere(distant) = self {
            Some(distant)
        } else {
            None
        }
    }

    /// The other cluster that gets the messages.
    pub fn cluster(&self) -> Option<&str> {
        Some(&self.elsewhere()?.at.other_cluster.as_ref()?.name)
    }

    /// The runbook that sends messages there, with its options.
    fn command(&self) -> (&'static str, Vec<&str>) {
        match self {
            Self::Queue(queue) => ("queue-move", vec!["--to", queue.0.raw()]),
            Self::Exchange => ("queue-replay", vec!["--into", "exchange"]),
            Self::OwnQueue => ("queue-replay", vec!["--into", "queue"]),
            Self::Elsewhere(distant) => {
                let mut options = vec![
                    "--to",
                    distant.queue.0.raw(),
                    "--to-vhost",
                    distant.vhost.0.raw(),
                ];
                if let Some(cluster) = self.cluster() {
                    options.extend(["--to-cluster", cluster]);
                }
                ("queue-move", options)
            }
        }
    }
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
    /// What taking a message means for the queue.
    #[serde(flatten)]
    pub taking: Taking,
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
    /// Set unless the broker belongs to the cluster of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_cluster: Option<OtherCluster>,
}

/// Another cluster of the configuration, and its host whose login and management API go with an address.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct OtherCluster {
    pub name: String,
    pub host: HostName,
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
            Self::Delete(call) => &call.vhost,
            Self::Migrate(call) => &call.vhost,
            Self::Scan(call) => &call.taken.vhost,
            Self::Import(call) => &call.taken.vhost,
            Self::Declare(call) => &call.vhost,
            Self::Publish(call) => &call.vhost,
            Self::Tap(call) => &call.vhost,
        }
    }

    /// The messages that it takes from one place to another. Only such a call can be half done.
    pub fn taken(&self) -> Option<&MessageMove> {
        match self {
            Self::Move(call) => Some(call),
            Self::Scan(call) => call.outlet.removes().then_some(&call.taken),
            Self::Import(call) => Some(&call.taken),
            Self::Look(_)
            | Self::Delete(_)
            | Self::Migrate(_)
            | Self::Declare(_)
            | Self::Publish(_)
            | Self::Tap(_) => None,
        }
    }

    /// The same call for only the `rest` of those messages.
    #[must_use]
    pub fn only_for(&self, rest: MessageMove) -> Self {
        let mut call = self.clone();
        if let Self::Move(taken)
        | Self::Scan(MessageScan { taken, .. })
        | Self::Import(MessageImport { taken, .. }) = &mut call
        {
            *taken = rest;
        }
        call
    }

    /// No other program does exactly this, so the command line calls rmqtop.
    pub(crate) fn argv(&self, at: &AmqpAddress) -> Argv {
        let option =
            |name: &str, value: &dyn fmt::Display| vec![format!("--{name}"), value.to_string()];
        let vhost = option("vhost", &self.vhost().0.raw());
        let (runbook, queue, options) = match self {
            Self::Migrate(call) => return call.argv(),
            Self::Scan(call) => return call.argv(),
            Self::Import(call) => return call.argv(),
            Self::Declare(call) => return call.argv(&at.host),
            Self::Publish(call) => return call.argv(),
            Self::Tap(call) => return call.argv(),
            Self::Move(call) => {
                let (runbook, to) = call.to.command();
                let to = to.into_iter().map(str::to_owned).collect();
                let only = call.only.iter().map(ToString::to_string);
                let which = if call.only.is_empty() {
                    option("limit", &call.count)
                } else {
                    std::iter::once("--only".to_owned()).chain(only).collect()
                };
                let rekey = Vec::from_iter(call.rekey_option());
                (runbook, &call.from, [to, vhost, which, rekey].concat())
            }
            Self::Look(call) => {
                let from = call
                    .stream
                    .map_or_else(Vec::new, |start| option("from", &start));
                (
                    "queue-look",
                    &call.queue,
                    [vhost, option("limit", &call.count), from].concat(),
                )
            }
            Self::Delete(call) => {
                let only = call.only.iter().map(|it| format!("--{it}")).collect();
                ("queue-delete", &call.queue, [vhost, only].concat())
            }
        };
        let mut argv = Argv::new("rmqtop", ["run", runbook, queue.0.raw()]);
        argv.args.extend(options);
        argv
    }

    /// How to do the same by hand, without rmqtop.
    pub(crate) fn by_hand(&self) -> &'static str {
        match self {
            Self::Move(_) => {
                "rmqtop moves them itself, over AMQP. By hand: a shovel with ack-mode on-confirm \
                 and src-delete-after queue-length."
            }
            Self::Migrate(_) => {
                "rmqtop does this itself. By hand: stop the clients, shovel each queue to another one, \
                 declare and bind it anew, and shovel back."
            }
            Self::Scan(_) => {
                "rmqtop takes them itself, over AMQP. By hand: a consumer that acknowledges only the \
                 chosen messages, and requeues the others at its end."
            }
            Self::Import(_) => {
                "rmqtop publishes them itself, over AMQP. By hand: a publisher that waits for confirms."
            }
            Self::Publish(_) => "rmqtop publishes it itself, over AMQP; no plan has its contents.",
            Self::Tap(_) => "rmqtop reads them itself, over AMQP.",
            Self::Declare(_) => "rmqtop declares it itself, over AMQP.",
            Self::Look(_) => {
                "rmqtop reads them itself, over AMQP. By hand: `Get messages` in the management UI, \
                 with requeue."
            }
            Self::Delete(_) => {
                "rmqtop counts and deletes over AMQP. By hand: stop its clients, check its figures, \
                 then `rabbitmqctl delete_queue`."
            }
        }
    }
}
