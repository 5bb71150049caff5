//! A journal with an injected fault.

use rmqtop_executor::{Audit, Durability, Journal, JournalError};
use rmqtop_runbooks::{RunEvent, RunEventKind};
use std::io;
use std::path::Path;

/// A journal that fails at a chosen event and from then on, as on a full disk.
#[derive(Debug)]
pub(super) struct FullDisc {
    journal: Journal,
    fails_at: fn(&RunEventKind) -> bool,
    full: bool,
}

impl FullDisc {
    /// Behaves like `journal` until `fails_at` returns true.
    pub(super) fn new(journal: Journal, fails_at: fn(&RunEventKind) -> bool) -> Self {
        Self {
            journal,
            fails_at,
            full: false,
        }
    }
}

impl Audit for FullDisc {
    fn append(&mut self, event: &RunEvent, durability: Durability) -> Result<(), JournalError> {
        self.full |= (self.fails_at)(&event.what);
        if self.full {
            if !matches!(event.what, RunEventKind::Sending { .. }) {
                self.journal.publish(event);
            }
            return Err(JournalError::File {
                path: "/state/run.jsonl".into(),
                source: io::Error::from(io::ErrorKind::StorageFull),
            });
        }
        self.journal.append(event, durability)
    }

    fn kept(&self) -> (&Path, u64) {
        self.journal.kept()
    }
}
