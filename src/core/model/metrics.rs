//! Figures over time and over the whole cluster.

pub mod flow;
pub mod history;
mod long_interval;
pub mod stops;
pub mod thresholds;
pub mod totals;
pub mod trend;
pub mod usage;
