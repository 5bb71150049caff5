//! Figures over time and over the whole cluster.

pub mod history;
pub mod totals;
pub mod trend;
