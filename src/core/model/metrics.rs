//! Figures over time and over the whole cluster.

#[doc(hidden)]
pub mod flow;
pub mod history;
mod long_interval;
#[doc(hidden)]
pub mod stops;
#[doc(hidden)]
pub mod thresholds;
pub mod totals;
pub mod trend;
#[doc(hidden)]
pub mod usage;
