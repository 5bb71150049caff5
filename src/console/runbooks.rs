//! Runbooks in the console: which are offered, and the runs with their events and results.

pub(crate) mod fetched_messages;
pub(crate) mod message_browser;
pub(crate) mod offers;
pub(crate) mod presets;
pub(crate) mod procedures;
pub(crate) mod refreshing;
mod remedies;
mod run_events;
pub(crate) mod run_list;
mod run_pane;
pub(crate) mod run_progress;
