//! What a plan knows of a file of exported messages, without their contents.

use crate::name::QueueName;
use crate::queues::retention::LONG_ENOUGH;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// A file in which every line is a valid message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExportSummary {
    /// Its absolute path.
    pub path: String,
    /// Changes with any of its bytes.
    pub digest: String,
    /// Its messages by the queue that they came from; `None` for lines that do not say.
    pub queues: BTreeMap<Option<QueueName>, Exported>,
}

/// The messages of one queue in a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exported {
    pub messages: u64,
    /// Of their bodies.
    pub bytes: u64,
    pub queue_type: Option<Shown>,
    pub largest: Option<LargestBody>,
    /// How many have a TTL of their own that leaves nobody time to act, and their bodies' bytes.
    pub short_lived: u64,
    pub short_lived_bytes: u64,
    pub shortest_ttl: Option<Duration>,
}

/// Where a message is in its file, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Position {
    Line(u64),
    /// In a file that is one JSON array.
    Element(u64),
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Line(number) => write!(f, "line {number}"),
            Self::Element(number) => write!(f, "element {number}"),
        }
    }
}

/// The message that a broker's size limit would refuse first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LargestBody {
    pub bytes: u64,
    pub position: Position,
}

impl Exported {
    /// One message.
    pub fn single(position: Position, bytes: u64, ttl: Option<Duration>) -> Self {
        let shortest_ttl = ttl.filter(|ttl| *ttl < LONG_ENOUGH);
        Self {
            messages: 1,
            bytes,
            queue_type: None,
            largest: Some(LargestBody { bytes, position }),
            short_lived: shortest_ttl.is_some().into(),
            short_lived_bytes: shortest_ttl.map_or(0, |_| bytes),
            shortest_ttl,
        }
    }

    pub fn add(&mut self, other: &Self) {
        self.messages += other.messages;
        self.bytes += other.bytes;
        if self.queue_type.is_none() {
            self.queue_type.clone_from(&other.queue_type);
        }
        self.largest = self.largest.max(other.largest);
        self.short_lived += other.short_lived;
        self.short_lived_bytes += other.short_lived_bytes;
        self.shortest_ttl = self
            .shortest_ttl
            .into_iter()
            .chain(other.shortest_ttl)
            .min();
    }
}

/// The folder on this machine for copies of purged messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyFolder {
    pub path: String,
    /// In bytes.
    pub free: u64,
}
