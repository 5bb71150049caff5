//! Owns the place where runs are stored: the user's state directory, readable only by the user.

use etcetera::BaseStrategy;
use rmqtop_runbooks::plan::fingerprint;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Why the state directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    /// The user has no home directory.
    #[error("find the home directory; set XDG_STATE_HOME")]
    NoHome,
    /// A directory could not be made private.
    #[error("prepare {path}: {source}")]
    Prepare {
        /// Which directory.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
}

/// Where runs are stored.
#[derive(Debug, Clone, Default)]
pub enum StatePlace {
    /// In the user's own directory.
    #[default]
    OfUser,
    /// In this existing directory, which is not recreated if it disappears.
    At(StateDir),
}

impl StatePlace {
    /// The directory, created if necessary.
    ///
    /// # Errors
    ///
    /// If there is no home directory, or the directories cannot be created.
    pub fn open(&self) -> Result<StateDir, StateError> {
        match self {
            Self::OfUser => StateDir::of_user(),
            Self::At(state) => Ok(state.clone()),
        }
    }
}

/// `$XDG_STATE_HOME/rmqtop` with its subdirectories, each of mode 0700.
#[derive(Debug, Clone)]
pub struct StateDir {
    root: PathBuf,
}

impl StateDir {
    /// The user's own directory.
    ///
    /// # Errors
    ///
    /// If there is no home directory, or the directories cannot be created.
    pub fn of_user() -> Result<Self, StateError> {
        let strategy = etcetera::choose_base_strategy().map_err(|_error| StateError::NoHome)?;
        let state = strategy.state_dir().unwrap_or_else(|| strategy.data_dir());
        Self::at(&state.join("rmqtop"))
    }

    /// The directory at a given path.
    ///
    /// # Errors
    ///
    /// If the directories cannot be created.
    pub fn at(root: &Path) -> Result<Self, StateError> {
        let state = Self {
            root: root.to_owned(),
        };
        for path in [
            state.root.clone(),
            state.runs(),
            state.locks(),
            state.definitions(),
            state.messages(),
        ] {
            prepare(&path).map_err(|source| StateError::Prepare { path, source })?;
        }
        Ok(state)
    }

    /// One journal per run.
    pub fn runs(&self) -> PathBuf {
        self.root.join("runs")
    }

    /// One journal per procedure; it exists once one has run.
    pub fn procedures(&self) -> PathBuf {
        self.root.join("procedures")
    }

    /// Copies of definitions, by run and node.
    pub fn definitions(&self) -> PathBuf {
        self.root.join("definitions")
    }

    /// Copies of the messages that were purged from the console.
    pub(crate) fn messages(&self) -> PathBuf {
        self.root.join("messages")
    }

    /// The file with the console's list settings.
    pub fn views(&self) -> PathBuf {
        self.root.join("views.json")
    }

    /// The file with the findings last seen on a cluster.
    pub fn findings(&self, cluster: &str) -> PathBuf {
        self.root.join(format!("findings-{}.json", plain(cluster)))
    }

    /// The lock of a cluster.
    pub fn lock(&self, cluster: &str) -> PathBuf {
        self.locks().join(format!("{}.lock", plain(cluster)))
    }

    /// One lock per cluster.
    pub fn locks(&self) -> PathBuf {
        self.root.join("locks")
    }
}

/// A cluster's name may contain any character; a file name may not.
fn plain(cluster: &str) -> String {
    let safe = |c: char| {
        if c.is_ascii_alphanumeric() || c == '-' || c == '_' {
            c
        } else {
            '_'
        }
    };
    let words: String = cluster.chars().take(64).map(safe).collect();
    let digest = fingerprint::digest(cluster.as_bytes());
    format!("{words}-{digest}")
}

fn prepare(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o700))
}

#[cfg(test)]
mod tests {
    use super::{StateDir, StatePlace};

    /// Closing the demo right after it starts leaves nothing behind.
    #[test]
    fn deleted_state_directory_is_not_recreated() {
        let home = tempfile::tempdir().unwrap();
        let place = StatePlace::At(StateDir::at(home.path()).unwrap());
        let path = home.path().to_owned();
        drop(home);
        let state = place.open().unwrap();
        assert!(!path.exists() && !state.runs().exists());
    }
}
