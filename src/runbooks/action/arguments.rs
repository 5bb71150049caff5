//! The arguments of a runbook that has no fields of its own in `Action`. Its planner reads them from `Action::fields`.

use rmqtop_model::{QueueName, Shown, VhostName, Withheld};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The answers to a runbook's arguments, by their keys. `queue` or `user` is its target, and `vhost` must exist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arguments {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) vhost: Option<VhostName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) queue: Option<QueueName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) user: Option<Shown>,
    #[serde(flatten)]
    pub(super) others: Map<String, Value>,
    /// The answers that may be secret. No command line, plan or journal has them.
    #[serde(skip)]
    pub(crate) withheld: Withheld<Map<String, Value>>,
}
