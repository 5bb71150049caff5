//! What the tests of several crates share: a scripted cluster, the console without a terminal, doubles for hosts, and
//! the transcripts.

#![expect(clippy::string_slice, reason = "a test fails by panicking")]
#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a test names the variants it is about"
)]
#![expect(
    async_fn_in_trait,
    missing_debug_implementations,
    clippy::pub_underscore_fields,
    clippy::return_self_not_must_use,
    reason = "only tests use these types"
)]

pub mod cluster;
pub mod doubles;
pub mod effects;
pub mod planning;
pub mod plans;
pub mod recording;
pub mod samples;
pub mod scene;
pub mod stage;
pub mod transcript;

use rmqtop_diagnosis::{Finding, FindingReport, findings};
use rmqtop_model::{Model, Moment};
use std::path::{Path, PathBuf};

/// A file or folder below `tests/fixtures`.
pub fn fixture(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../fixtures")
        .join(path)
}

/// The findings of `model` in words, as `check` prints them.
pub fn reported(model: &Model, now: Moment) -> Vec<FindingReport> {
    findings::all(model, now)
        .iter()
        .map(Finding::report)
        .collect()
}
