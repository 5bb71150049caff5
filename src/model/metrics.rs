//! Figures over time and over the whole cluster.

pub mod flow;
pub mod history;
mod long_interval;
pub mod stops;
pub(crate) mod thresholds;
pub(crate) mod totals;
pub(crate) mod trend;
pub(crate) mod usage;
