//! Owns the copies of definitions that are made before a run destroys some: one private file per
//! run and node, on disk before anything is sent.

use crate::journal::state_dir::StateDir;
use rmqtop_model::{NodeName, RunId};
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Why a copy could not be saved.
#[derive(Debug, thiserror::Error)]
#[error("keep the definitions in {path}: {source}")]
pub struct KeepError {
    path: PathBuf,
    source: io::Error,
}

/// Writes the definitions of `node` to a new file of mode 0600, synced, and returns its path.
///
/// # Errors
///
/// If it cannot be written completely.
pub(crate) fn keep(
    state: &StateDir,
    run: &RunId,
    node: &NodeName,
    json: &str,
) -> Result<PathBuf, KeepError> {
    let name = format!("{run}.{}.json", node.short());
    keep_at(&state.definitions().join(name), json)
}

/// The same, for a file that the operator has named.
pub(crate) fn keep_at(path: &Path, json: &str) -> Result<PathBuf, KeepError> {
    let (dir, path) = (path.parent().unwrap_or(path), path.to_owned());
    match write(dir, &path, json) {
        Ok(()) => Ok(path),
        Err(source) => Err(KeepError { path, source }),
    }
}

fn write(dir: &Path, path: &Path, json: &str) -> io::Result<()> {
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    if let Err(error) = file
        .write_all(json.as_bytes())
        .and_then(|()| file.sync_all())
    {
        let _half_a_copy = std::fs::remove_file(path);
        return Err(error);
    }
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::keep;
    use crate::journal::state_dir::StateDir;
    use rmqtop_model::{NodeName, RunId};
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_copy_is_complete_private_and_never_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let state = StateDir::at(dir.path()).unwrap();
        let (run, node) = (RunId("x".to_owned()), NodeName::parse("rabbit@a").unwrap());
        let path = keep(&state, &run, &node, "{}").unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "{}");
        let mode = std::fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let failure = keep(&state, &run, &node, "[]").unwrap_err();
        assert!(failure.to_string().contains("x.a.json"), "{failure}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "{}");
    }
}
