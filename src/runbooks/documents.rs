//! Plans and runs as text, Markdown, JSON, shell scripts and charts.

mod drill_chart;
pub mod json;
mod plan;
pub mod run_report;
pub mod script;
pub mod summary;

pub use plan::{Repeats, plan, refusal};
