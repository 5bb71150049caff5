//! The requests that search a queue, save or delete chosen messages, import them, and declare a target.

use super::MessageMove;
use crate::shell::argv::Argv;
use jiff::Timestamp;
use rmqtop_model::{FilterError, LargestBody, MessageFilter, QueueName, Unjudged, VhostName};
use serde::{Deserialize, Serialize};
use std::ops::Not;
use std::time::Duration;

/// A request to take chosen messages of a queue.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageScan {
    /// The queue, and how many messages or which. Only `Outlet::Broker` uses its destination.
    pub taken: MessageMove,
    pub outlet: Outlet,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// When the filter was planned. Its ages count from then, so that a resume means the same messages. Older
    /// journals lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filtered_at: Option<Timestamp>,
    /// Set if messages are held until the end, and then put back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holds: Option<Holding>,
    /// Whether the queue outlives a subscription.
    pub may_subscribe: bool,
}

/// How much a broker can be asked to hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Holding {
    pub messages: u64,
    pub time: Duration,
    /// Whether it stops before a message's own TTL runs out, because consumers wait.
    #[serde(default)]
    pub guards_ttls: bool,
    /// It stops if more messages are held and ready, because the queue would drop the excess.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub length_limit: Option<u64>,
}

/// A scan may keep messages from their consumers for this part of their TTL.
pub const TTL_SHARE: u32 = 10;

/// Where the chosen messages go.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outlet {
    /// To other queues.
    Broker,
    /// They are deleted.
    Nowhere,
    /// Into a file, and then they are deleted.
    File(ExportFile),
    /// Into a file, and they stay.
    Copy(ExportFile),
    /// They are shown, and stay.
    Screen,
}

impl Outlet {
    pub fn removes(&self) -> bool {
        match self {
            Self::Broker | Self::Nowhere | Self::File(_) => true,
            Self::Copy(_) | Self::Screen => false,
        }
    }
}

/// A file that an export writes.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ExportFile {
    pub path: String,
    /// When it was planned. Every line has it, so a run knows its own file again.
    pub exported: String,
    pub queue_type: String,
}

impl MessageScan {
    pub fn message_filter(&self) -> Result<Option<MessageFilter>, FilterError> {
        let parse = |typed| match self.filtered_at {
            Some(now) => MessageFilter::parse(typed, now),
            None => MessageFilter::parse_earlier(typed),
        };
        self.filter.as_deref().map(parse).transpose()
    }

    /// The last line of its output, after it has looked at `seen` of `ready` messages.
    pub fn summary(&self, chosen: u64, (seen, ready): (u64, u64), unjudged: &Unjudged) -> String {
        let fate = match &self.outlet {
            Outlet::Broker => "moved",
            Outlet::Nowhere => "deleted",
            Outlet::File(_) => "saved and removed",
            Outlet::Copy(_) => "saved",
            Outlet::Screen => "found",
        };
        let is_search = self.filter.is_some() || !self.taken.only.is_empty();
        let extent = is_search.then(|| format!("; looked at {seen} of {ready} messages"));
        let doubts = unjudged.describe().map(|words| format!("; {words}"));
        format!(
            "{chosen} {fate}{}{}\n",
            extent.unwrap_or_default(),
            doubts.unwrap_or_default()
        )
    }
}

/// A request to publish the messages of a file.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageImport {
    /// The target, and how many of the last messages are left to publish. Its source is the target too.
    pub taken: MessageMove,
    pub path: String,
    /// That of the file which the plan has checked.
    pub digest: String,
    /// Only the messages that were saved from this queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<QueueName>,
    /// How many there are in all.
    pub messages: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub largest: Option<LargestBody>,
    /// Whether a line that no export wrote is persistent unless it says otherwise; false in older journals.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub is_persistent_by_default: bool,
}

/// A request to declare a durable queue without arguments.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NewQueue {
    pub vhost: VhostName,
    pub queue: QueueName,
    pub queue_type: String,
}

impl MessageScan {
    pub(crate) fn argv(&self) -> Argv {
        let MessageMove {
            vhost,
            from,
            to,
            count,
            only,
            ..
        } = &self.taken;
        let (runbook, options) = match &self.outlet {
            Outlet::Broker => to.command(),
            Outlet::Nowhere => ("queue-purge", Vec::new()),
            Outlet::File(file) => ("queue-export", vec!["--output", &file.path, "--remove"]),
            Outlet::Copy(file) => ("queue-export", vec!["--output", &file.path]),
            Outlet::Screen => ("queue-look", Vec::new()),
        };
        let mut argv = Argv::new(
            "rmqtop",
            ["run", runbook, from.0.raw(), "--vhost", vhost.0.raw()],
        );
        argv.args.extend(options.into_iter().map(str::to_owned));
        argv.args
            .extend(self.filter.iter().map(|it| format!("--match={it}")));
        if only.is_empty() {
            argv.args.push(format!("--limit={count}"));
        }
        argv.args
            .extend(only.iter().map(|it| format!("--only={it}")));
        if self.outlet == Outlet::Broker {
            argv.args.extend(self.taken.rekey_option());
        }
        argv
    }
}

impl MessageImport {
    pub(crate) fn argv(&self) -> Argv {
        let (to, vhost) = (self.taken.from.0.raw(), self.taken.vhost.0.raw());
        let mut argv = Argv::new(
            "rmqtop",
            [
                "run",
                "queue-import",
                &self.path,
                "--to",
                to,
                "--vhost",
                vhost,
            ],
        );
        let from = self.from.iter().flat_map(|it| ["--from", it.0.raw()]);
        argv.args.extend(from.map(str::to_owned));
        argv.args.extend(self.taken.rekey_option());
        argv
    }
}

impl NewQueue {
    pub(crate) fn argv(&self, host: &str) -> Argv {
        let (name, vhost) = (self.queue.0.raw(), self.vhost.0.raw());
        let words = [
            "--host",
            host,
            "--vhost",
            vhost,
            "declare",
            "queue",
            "--name",
            name,
            "--type",
            &self.queue_type,
        ];
        Argv::new("rabbitmqadmin", words)
    }
}
