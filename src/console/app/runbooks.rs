//! Runbooks in the console: which are offered, and the runs with their events and results.

pub mod fetched_messages;
pub mod offers;
pub(super) mod presets;
mod remedies;
pub(super) mod run_events;
pub mod run_list;
mod run_pane;
pub mod run_progress;
