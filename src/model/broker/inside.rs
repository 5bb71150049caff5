//! Owns the node details that are fetched only on demand: memory use and plugins.

use crate::model::text::Shown;
use serde::{Deserialize, Serialize};

/// A node's memory use and plugins.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InsideReport {
    /// Bytes by who uses them, the most first; empty if the node could not say it in time.
    pub memory: Vec<(Shown, u64)>,
    /// The plugins that are enabled.
    pub plugins: Vec<Shown>,
}
