//! How the latest attempts of one source ended.

use crate::model::moment::Moment;
use crate::model::observation::{FailureKind, Observation, SourceFailure, SourceId};
use std::time::Duration;

/// The state of one source.
#[derive(Debug, Clone, PartialEq)]
pub struct SourceStatus {
    /// The query, and the host that answered or was asked last.
    pub source: SourceId,
    /// When the last attempt ended.
    pub attempted_at: Moment,
    /// The last good answer.
    pub answered_at: Option<Moment>,
    /// How long the last attempt took.
    pub took: Duration,
    /// Failures since the last good answer.
    pub failures: u32,
    /// The last failure, if there was no good answer since.
    pub failure: Option<SourceFailure>,
    /// The start of the current streak of attempts with no sign of life; `None` if the last attempt
    /// showed one.
    pub silent_since: Option<Moment>,
    /// The start of the current streak of accepted but unanswered attempts; `None` if the last attempt
    /// was not one.
    pub mute_since: Option<Moment>,
}

impl SourceStatus {
    pub(super) fn new(source: SourceId, at: Moment) -> Self {
        Self {
            source,
            attempted_at: at,
            answered_at: None,
            took: Duration::ZERO,
            failures: 0,
            failure: None,
            silent_since: None,
            mute_since: None,
        }
    }

    pub(super) fn note(&mut self, observation: &Observation) {
        let Observation {
            source, at, took, ..
        } = observation;
        if self.source != *source {
            // A different host was asked, so the previous host's silence does not apply.
            (self.silent_since, self.mute_since) = (None, None);
            self.source = source.clone();
        }
        (self.attempted_at, self.took) = (*at, *took);
        self.failure = observation.outcome.as_ref().err().cloned();
        let kind = self.failure.as_ref().map(|failure| failure.kind);
        let begun = at.earlier(*took);
        self.silent_since = kind
            .filter(|kind| kind.suggests_host_dead())
            .map(|_| self.silent_since.unwrap_or(begun));
        self.mute_since = kind
            .filter(|kind| *kind == FailureKind::Mute)
            .map(|_| self.mute_since.unwrap_or(begun));
        if kind.is_some() {
            self.failures = self.failures.saturating_add(1);
        } else {
            self.failures = 0;
            self.answered_at = Some(*at);
        }
    }
}
