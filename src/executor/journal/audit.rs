//! What a run records its events through.

use super::{Durability, JournalError};
use rmqtop_model::{Looked, Tapped};
use rmqtop_runbooks::RunEvent;
use std::path::Path;

/// Where a run records what it does.
pub trait Audit: std::fmt::Debug + Send {
    /// Writes an event; if synced, it is on disk when this returns.
    ///
    /// # Errors
    ///
    /// If it could not be written. The action that it would have announced must not happen.
    fn append(&mut self, event: &RunEvent, durability: Durability) -> Result<(), JournalError>;

    /// The file with the events, and the length of its complete lines, in bytes. The hosts may copy that
    /// much.
    fn kept(&self) -> (&Path, u64);

    /// Passes on the messages that the run fetched for display. They may hold secrets, so they are never
    /// written.
    fn show(&mut self, _looked: &Looked) {}

    /// The same for the next messages of a tap.
    fn show_live(&mut self, _tapped: Tapped) {}
}
