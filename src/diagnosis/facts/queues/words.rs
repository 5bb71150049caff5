//! The parts of the sentences about queues.

use rmqtop_model::text::words::{and, count};
use rmqtop_model::{NodeName, QueueId, QueueTrouble};
use std::collections::BTreeSet;
use std::fmt;

/// The consumers of a queue, as far as they are known: `the consumer billing (user shop)`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consumers {
    pub(crate) labels: BTreeSet<String>,
    /// How many further connections consume from it.
    pub(crate) others: usize,
}

impl fmt::Display for Consumers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { labels, others } = self;
        if labels.is_empty() {
            return f.write_str("its consumer");
        }
        if labels.len() + others == 1 {
            return write!(f, "the consumer {}", and(labels));
        }
        let more = (*others > 0).then(|| format!("{others} more"));
        write!(
            f,
            "the group of consumers {}",
            and(labels.iter().chain(&more))
        )
    }
}

/// What a queue does at its limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub enum WhenFull {
    #[strum(to_string = "dead-letters its oldest messages")]
    DeadLetters,
    #[strum(to_string = "drops its oldest messages")]
    Drops,
    #[strum(to_string = "refuses new messages")]
    Refuses,
}

/// What ends the growth of a queue. The order decides between limits that are equally near.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum QueueLimit {
    Length(WhenFull),
    Size(WhenFull),
    Disk(NodeName),
}

impl fmt::Display for QueueLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Length(then) => write!(f, "its max-length, and then {then}"),
            Self::Size(then) => write!(f, "its max-length-bytes, and then {then}"),
            Self::Disk(node) => write!(f, "the disk limit of {node}"),
        }
    }
}

pub(super) fn in_vhost((vhost, name): &QueueId) -> String {
    format!("{name} in vhost {vhost}")
}

pub(super) fn place(trouble: &QueueTrouble, nodes: &[NodeName]) -> String {
    match (trouble, nodes) {
        (_, []) => String::new(),
        (QueueTrouble::Stopped(_), nodes) => format!(" on {}", and(nodes)),
        (_, nodes) => format!(": offline on {}", and(nodes)),
    }
}

pub(super) fn acknowledgements(number: u64) -> String {
    if number == 0 {
        "no acknowledgement".to_owned()
    } else {
        count(number, "acknowledgement")
    }
}
