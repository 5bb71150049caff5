//! Owns the id of a run, which is also the name of its journal.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::hash::{BuildHasher, Hasher, RandomState};

/// A run's id: time of start and a random tail, such as `20261122-140231-7f3a`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RunId(pub String);

impl RunId {
    /// The id of a run that starts at `at`. The random tail distinguishes runs that start in the
    /// same second.
    pub fn new(at: Timestamp) -> Self {
        // Every hasher of the standard library starts from fresh random keys.
        let tail = RandomState::new().build_hasher().finish() & 0xffff;
        Self(format!("{}-{tail:04x}", at.strftime("%Y%m%d-%H%M%S")))
    }

    /// Parses an id entered by an operator. It becomes a file name, so only the format of `new` is
    /// allowed.
    pub fn parse(text: &str) -> Option<Self> {
        let fits = !text.is_empty()
            && text.len() <= 64
            && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        fits.then(|| Self(text.to_owned()))
    }
}

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
