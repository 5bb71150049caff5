//! What a plan knows of a file of exported messages, without their contents.

use crate::model::name::QueueName;
use crate::model::text::Shown;
use std::collections::BTreeMap;

/// A file in which every line is a valid message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ExportSummary {
    /// Its absolute path.
    pub(crate) path: String,
    /// Changes with any of its bytes.
    pub(crate) digest: String,
    /// Its messages by the queue that they came from; `None` for lines that do not say.
    pub(crate) queues: BTreeMap<Option<QueueName>, Exported>,
}

/// The messages of one queue in a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Exported {
    pub(crate) messages: u64,
    /// Of their bodies.
    pub(crate) bytes: u64,
    pub(crate) queue_type: Option<Shown>,
}
