//! Owns what a host reports about its node's data directory: its path, which setting decides it,
//! and whether it may be moved.

use crate::name::DataPath;
use crate::text::Shown;
use serde::{Deserialize, Serialize};

/// The default data directory (file locations guide, `RABBITMQ_MNESIA_BASE`). Khepri uses the same
/// name.
pub const DEFAULT_BASE: &str = "/var/lib/rabbitmq/mnesia";

/// The data directory of a host's node, and who uses it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataReport {
    /// Where it is.
    pub dir: DataPath,
    /// What decides the path: the default, or a setting with its file.
    pub by: Shown,
    /// The state of the directory.
    pub state: DataState,
    /// The names in it, as far as they were listed.
    pub holds: Vec<Shown>,
    /// Erlang VMs of the user `rabbitmq` on the host, registered in epmd or not.
    pub runtimes: usize,
    /// Full paths of what was moved aside earlier.
    pub aside: Vec<Shown>,
}

/// What is found at the path of a node's data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataState {
    /// Nothing.
    Absent,
    /// A directory with nothing in it.
    Empty,
    /// A directory.
    Directory,
    /// A symbolic link, on the path or at its end.
    Link,
    /// A file system of its own.
    Mount,
    /// Something else.
    Other,
}
