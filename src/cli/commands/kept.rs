//! Owns the state stored next to the journal between commands: the console's list settings, and
//! when each finding was first seen. Each file is replaced atomically.

use anyhow::Context;
use rmqtop_diagnosis::{Finding, Seen, findings};
use rmqtop_executor::StateDir;
use rmqtop_model::{Model, Moment};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

/// Writes a file.
///
/// # Errors
///
/// If it cannot be written.
pub fn write(path: &Path, content: &impl Serialize) -> anyhow::Result<()> {
    let folder = path.parent().context("the path has no parent folder")?;
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    serde_json::to_writer_pretty(&mut file, content)?;
    file.persist(path)
        .with_context(|| format!("write {}", path.display()))?;
    Ok(())
}

/// Parses the file, or returns the default if it does not exist.
///
/// # Errors
///
/// If it exists and cannot be read.
pub fn read<T: DeserializeOwned + Default>(path: &Path) -> anyhow::Result<T> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(T::default()),
        Err(error) => Err(error).with_context(|| format!("read {}", path.display())),
        Ok(text) => {
            serde_json::from_slice(&text).with_context(|| format!("parse {}", path.display()))
        }
    }
}

/// The findings of `model`, with what earlier commands on this machine have seen of that cluster.
pub(super) fn review(cluster: &str, model: &Model, now: Moment) -> (Vec<Finding>, Seen) {
    let mut found = Vec::new();
    let seen = update_history(cluster, |seen| {
        found = findings::review(model, seen, now);
    });
    (found, seen)
}

fn update_history(cluster: &str, note: impl FnOnce(&mut Seen)) -> Seen {
    let path = StateDir::of_user().map(|state| state.findings(cluster));
    let mut seen: Seen = path.as_ref().map_or_else(
        |_error| Seen::default(),
        |path| read(path).unwrap_or_default(),
    );
    note(&mut seen);
    if let Ok(path) = path {
        drop(write(&path, &seen));
    }
    seen
}
