//! Owns the lock that keeps two operators on this machine from changing a cluster at the same time.
//! The kernel releases it when its holder ends, for whatever reason. Knows nothing about the hosts'
//! own locks.

use crate::journal::state_dir::StateDir;
use jiff::Timestamp;
use rmqtop_model::RunId;
use serde::{Deserialize, Serialize};
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The holder of a lock, as shown to others who try to take it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    /// user@machine.
    pub who: String,
    /// The action, in words.
    pub what: String,
    /// Which run.
    pub run: RunId,
    /// When the lock was taken.
    pub since: Timestamp,
    /// Process id.
    pub pid: u32,
}

impl std::fmt::Display for Holder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} runs {} since {} (run {}, process {})",
            self.who,
            self.what,
            self.since.strftime("%Y-%m-%d %H:%M:%SZ"),
            self.run,
            self.pid
        )
    }
}

/// Why the lock was not taken.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Somebody else is running something.
    #[error("lock {cluster}: {}", .holder.as_ref().map_or_else(|| "another run holds it".to_owned(), ToString::to_string))]
    Held {
        /// Which cluster.
        cluster: String,
        /// The holder; `None` in the moment before it has written its details.
        holder: Option<Holder>,
    },
    /// The lock's file cannot be used.
    #[error("lock {cluster} with {path}: {source}")]
    File {
        /// Which cluster.
        cluster: String,
        /// Which file.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
}

/// The right to change a cluster from this machine, until it is dropped.
#[derive(Debug)]
pub struct ClusterLock {
    file: File,
    cluster: String,
    /// The file, if it is that of one run alone.
    own: Option<PathBuf>,
}

/// The name of a lock that only shows that one run is alive.
fn own_name(run: &RunId) -> String {
    format!("run-{run}")
}

impl ClusterLock {
    /// For a tap, which must keep nobody from repairing the cluster.
    pub(crate) fn take_alone(
        state: &StateDir,
        cluster: &str,
        holder: &Holder,
    ) -> Result<Self, LockError> {
        let name = own_name(&holder.run);
        let mut lock = Self::take(state, &name, holder)?;
        (lock.cluster, lock.own) = (cluster.to_owned(), Some(state.lock(&name)));
        Ok(lock)
    }

    /// Takes the lock of `cluster`, or returns its holder. Never waits.
    ///
    /// # Errors
    ///
    /// If another process (or another run of this one) holds it, or its file cannot be used.
    pub fn take(state: &StateDir, cluster: &str, holder: &Holder) -> Result<Self, LockError> {
        let path = state.lock(cluster);
        let fault = |source| LockError::File {
            cluster: cluster.to_owned(),
            path: path.clone(),
            source,
        };
        // Never removed: otherwise two processes could lock different files of the same name.
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(&path)
            .map_err(fault)?;
        match lock_alone(&file) {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let mut text = String::new();
                file.read_to_string(&mut text).map_err(fault)?;
                return Err(LockError::Held {
                    cluster: cluster.to_owned(),
                    holder: serde_json::from_str(&text).ok(),
                });
            }
            Err(TryLockError::Error(source)) => return Err(fault(source)),
        }
        let text = serde_json::to_string(holder).map_err(|error| fault(error.into()))?;
        file.set_len(0).map_err(fault)?;
        file.rewind().map_err(fault)?;
        file.write_all(text.as_bytes()).map_err(fault)?;
        Ok(Self {
            file,
            cluster: cluster.to_owned(),
            own: None,
        })
    }

    /// The run that holds the lock of `cluster` on this machine, according to the file; `None` if
    /// no run holds it, or the file cannot be read. The kernel decides whether the lock is held: the
    /// text of a killed holder stays behind, and its process id may have been reused.
    pub fn holder(state: &StateDir, cluster: &str) -> Option<Holder> {
        let mut file = File::open(state.lock(cluster)).ok()?;
        match file.try_lock_shared() {
            Err(TryLockError::WouldBlock) => {}
            // A lock taken here only for this check is released with the file.
            Ok(()) | Err(TryLockError::Error(_)) => return None,
        }
        let mut text = String::new();
        file.read_to_string(&mut text).ok()?;
        serde_json::from_str(&text).ok()
    }

    /// Whether this run holds the lock of its cluster on this machine: whether its process is alive.
    pub fn is_held_by(state: &StateDir, cluster: &str, run: &RunId) -> bool {
        [cluster, &own_name(run)]
            .iter()
            .any(|name| Self::holder(state, name).is_some_and(|holder| holder.run == *run))
    }

    /// The cluster that it locks.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }
}

impl Drop for ClusterLock {
    fn drop(&mut self) {
        // The lock itself is released with the file; this only removes an outdated name.
        self.file.set_len(0).ok();
        let _removed = self.own.as_ref().map(std::fs::remove_file);
    }
}

/// How long processes that only check may block the lock: each holds it for an instant, but on a busy
/// machine that may last until it is scheduled again.
const ASKING: Duration = Duration::from_millis(500);

/// A process that checks for the holder shares the lock with others for an instant: only an
/// exclusive lock counts.
fn lock_alone(file: &File) -> Result<(), TryLockError> {
    let begun = Instant::now();
    while begun.elapsed() < ASKING {
        match file.try_lock() {
            // If somebody holds it exclusively, this fails.
            Err(TryLockError::WouldBlock) => file.try_lock_shared()?,
            ended => return ended,
        }
        file.unlock().map_err(TryLockError::Error)?;
        std::thread::yield_now();
    }
    Err(TryLockError::WouldBlock)
}
