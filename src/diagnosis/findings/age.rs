//! Owns the age of a finding's evidence: how long ago each kind of source behind it was asked.

use crate::model::Model;
use crate::model::format;
use crate::model::moment::Moment;
use crate::model::observation::{FailureKind, SourceKind};
use serde::Serialize;
use std::fmt;
use std::time::Duration;

/// The age of the oldest answer of one kind that still counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Age {
    /// The kind of source.
    pub source: SourceKind,
    /// Milliseconds since it answered or failed.
    pub age_ms: u64,
}

impl fmt::Display for Age {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = self.source.to_string().replace('_', " ");
        let age = format::age(Duration::from_millis(self.age_ms));
        write!(f, "{source} {age} ago")
    }
}

/// The ages of these kinds, leaving out those that were not asked recently.
pub(super) fn of(model: &Model, kinds: &[SourceKind], now: Moment) -> Vec<Age> {
    let oldest = |source: &SourceKind| {
        let asked = model.sources.values().filter(|status| {
            let failure = status.failure.as_ref().map(|failure| failure.kind);
            status.source.kind == *source && failure != Some(FailureKind::NotConfigured)
        });
        let ages = asked.map(|status| now.since(status.attempted_at));
        let age = ages
            .filter(|age| *age <= model.spec_of(*source).fresh)
            .max()?;
        Some(Age {
            source: *source,
            age_ms: u64::try_from(age.as_millis()).ok()?,
        })
    };
    kinds.iter().filter_map(oldest).collect()
}
