//! Owns the disk space that is reserved before the first action, so that a disk that fills up
//! during a run does not leave a member stopped: the reserve is released for the final lines of the
//! run. If there is no room for it, the disk counts as full, and nothing is started.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The size of the reserve: several times what a whole run writes.
const BYTES: usize = 128 << 10;

/// A file next to the journal that only takes up space. Removed with its owner.
#[derive(Debug)]
pub(super) struct Reserve(PathBuf);

impl Reserve {
    /// Reserves the space, durably, for the journal at `path`.
    pub(super) fn set_aside(path: &Path) -> io::Result<Self> {
        let reserve = Self(path.with_extension("reserve"));
        let mut file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&reserve.0)?;
        // Write the bytes instead of just setting the size, because a sparse file takes no space.
        file.write_all(&vec![0; BYTES])?;
        file.sync_all()?;
        Ok(reserve)
    }
}

impl Drop for Reserve {
    fn drop(&mut self) {
        // A file that cannot be removed stays; it has no content of value.
        fs::remove_file(&self.0).ok();
    }
}
