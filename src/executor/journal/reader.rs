//! Reads the bytes of a journal, up to a limit. Used for those of runs and of procedures.

use super::state_dir::StateDir;
use super::{JournalError, ids, path_of};
use rmqtop_model::RunId;
use rmqtop_model::input::{self, JOURNAL_MB};
use std::io;

pub(super) fn load(state: &StateDir, run: &RunId) -> Result<Vec<u8>, JournalError> {
    let path = path_of(state, run);
    match input::read_bytes(&path, JOURNAL_MB) {
        Ok(bytes) => Ok(bytes),
        Err(source) if source.kind() == io::ErrorKind::NotFound => {
            Err(JournalError::NoSuchRun { run: run.clone() })
        }
        Err(source) => Err(JournalError::File { path, source }),
    }
}

/// An error for each journal that is too large to be read.
pub fn oversized(state: &StateDir) -> Vec<JournalError> {
    let mut errors = Vec::new();
    for run in ids(state).unwrap_or_default() {
        let path = path_of(state, &run);
        if let Ok(file) = path.metadata()
            && let Err(source) = input::check_size(file.len(), JOURNAL_MB)
        {
            errors.push(JournalError::File { path, source });
        }
    }
    errors
}
