//! Owns the node details that are fetched only on demand: memory use and plugins.

use crate::text::Shown;
use serde::{Deserialize, Serialize};

/// A node's memory use and plugins.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InsideReport {
    /// Bytes per memory category, the largest first; empty if the node did not report them in time.
    pub memory: Vec<(Shown, u64)>,
    /// The plugins that are enabled.
    pub plugins: Vec<Shown>,
}
