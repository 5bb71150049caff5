//! The requests that publish one message, and that show live ones.

use super::scan::ExportFile;
use crate::shell::argv::Argv;
use jiff::Timestamp;
use rmqtop_model::definitions::vhost;
use rmqtop_model::{BindingRow, Bound, Keys, QueueName, Shown, Upstream, VhostName, Withheld};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// How the name of a tap's queue begins.
pub const TAP: &str = vhost::TAP;
/// What that queue holds at most.
pub const TAP_MESSAGES: u64 = 10_000;
pub const TAP_BYTES: u64 = 64_000_000;
/// A tap ends after so many bytes of bodies.
pub const TAP_OUTPUT: u64 = 256_000_000;

/// A request to publish one message.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Publication {
    pub vhost: VhostName,
    pub exchange: String,
    pub key: String,
    /// The queues that the plan names.
    pub queues: Vec<QueueName>,
    /// Whether the broker returns the message even if it arrives, as it does with delayed messages and old direct replies.
    #[serde(skip)]
    pub is_always_returned: bool,
    #[serde(skip)]
    pub content: Withheld<Option<Content>>,
}

#[expect(missing_debug_implementations, reason = "it may hold a secret")]
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Content {
    pub body: Vec<u8>,
    pub headers: Keys,
    /// As in an export.
    pub properties: Keys,
}

/// A request to show live messages.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Tap {
    pub vhost: VhostName,
    pub source: Bound,
    pub feed: Feed,
    /// A topic pattern for the routing keys.
    pub key: Option<String>,
    pub filter: Option<String>,
    /// The ages of the filter count from then.
    pub planned: Timestamp,
    /// 0 for no limit.
    pub limit: u64,
    pub duration: Duration,
    /// Its path is empty if the messages go to the operator.
    pub file: ExportFile,
}

/// Where a tap gets its messages.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Feed {
    Copies(Copies),
    Stream(StreamStart),
}

/// A queue of the tap's own, with copies of bindings.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Copies {
    pub queue: QueueName,
    pub bindings: Vec<BindingRow>,
    /// Only messages that were published to one of these are shown; empty for all.
    pub origins: BTreeSet<String>,
    /// Set if messages from these origins can also reach the copies without passing the tapped exchange.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upstream: Option<Box<Upstream>>,
    /// The queue drops nothing while it has fewer messages and bytes than this.
    pub room: (u64, u64),
    /// A policy lets its messages expire after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StreamStart {
    Next,
    First,
    Offset(u64),
    Time(Timestamp),
}

impl Publication {
    pub(crate) fn argv(&self) -> Argv {
        let exchange = Shown::new(if self.exchange.is_empty() {
            "amq.default"
        } else {
            &self.exchange
        });
        let mut argv = Argv::new(
            "rmqtop",
            [
                "run",
                "publish",
                exchange.raw(),
                "--vhost",
                self.vhost.0.raw(),
            ],
        );
        argv.args
            .extend((!self.key.is_empty()).then(|| format!("--key={}", self.key)));
        argv
    }
}

impl Tap {
    pub(crate) fn argv(&self) -> Argv {
        let option = match self.source {
            Bound::Queue(_) => "--queue",
            Bound::Exchange(_) => "--exchange",
        };
        Argv::new(
            "rmqtop",
            [
                "run",
                "tap",
                option,
                self.source.name().raw(),
                "--vhost",
                self.vhost.0.raw(),
            ],
        )
    }
}
