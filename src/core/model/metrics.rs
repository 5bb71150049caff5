//! Figures over time and over the whole cluster.

pub(crate) mod flow;
pub mod history;
mod long_interval;
pub(crate) mod stops;
pub(crate) mod thresholds;
pub mod totals;
pub mod trend;
pub(crate) mod usage;
