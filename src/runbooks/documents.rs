//! Plans and runs as text, Markdown, JSON, shell scripts and charts.

mod drill_chart;
pub mod export;
pub mod run_report;
pub mod summary;
mod written;
