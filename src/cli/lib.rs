//! The command line: its arguments, a file for each subcommand, and their output. No other crate prints.

pub mod args;
pub mod commands;
pub mod dispatch;
#[cfg(test)]
mod maintenance;
mod output;

pub use args::{Cli, Command};
pub use commands::demo::{Demo, DemoArgs};
pub use commands::status::json::StatusReport;
pub use commands::watch::{Event as WatchEvent, Watcher};
