//! The log of changes: what differs between two readings, and what the hosts' logs say of the time before the first.

pub mod change;
pub(crate) mod change_log;
mod detection;
pub(crate) mod logged;
mod relevance;
pub mod span;
pub(crate) mod splits;
mod wording;
