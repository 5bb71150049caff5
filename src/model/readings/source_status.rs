//! How the latest attempts of one source ended.

use super::observation::{FailureKind, Observation, SourceFailure, SourceId};
use super::reading::grace;
use super::source::SourceKind;
use crate::cluster::node::Liveness;
use crate::inventory::HostEntry;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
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

impl Model {
    /// How long a slow answer counts. An overloaded broker gives some quick ones in between.
    pub const DELAY_MEMORY: Duration = Duration::from_secs(10);

    pub(crate) fn note_delay(&mut self, seen: &Observation) {
        let kind = seen.source.kind;
        let is_shared = matches!(kind, SourceKind::Totals | SourceKind::Queues);
        if is_shared && seen.outcome.is_ok() && self.longest_delay(kind, seen.at) <= Some(seen.took)
        {
            self.slowest.insert(kind, (seen.took, seen.at));
        }
    }

    pub(crate) fn note_reconnection(&mut self, seen: &Observation) {
        let is_silent = |host: &HostEntry| self.liveness(&host.name, seen.at) == Liveness::Silent;
        let was_asked = || self.sources.contains_key(&seen.source.key());
        if seen.outcome.is_ok() && was_asked() && self.inventory.hosts.iter().all(is_silent) {
            self.reconnected_at = Some(seen.at);
        }
    }

    /// Whether this machine's link has just come back, and no attempt at `host` has begun and ended since.
    pub(crate) fn awaits_retry(&self, host: &HostName) -> bool {
        let mut attempts = self
            .sources
            .values()
            .filter(|status| status.source.host == *host);
        self.reconnected_at.is_some_and(|back| {
            attempts.all(|status| status.attempted_at.earlier(status.took) < back)
        })
    }

    /// How long the totals or the list of queues took when they were last slow.
    pub fn longest_delay(&self, kind: SourceKind, now: Moment) -> Option<Duration> {
        let &(took, at) = self.slowest.get(&kind)?;
        (now.since(at) <= Self::DELAY_MEMORY + grace(took)).then_some(took)
    }

    /// Whether the last attempt at a source succeeded, and is recent enough to rely on.
    pub fn is_answering(&self, status: &SourceStatus, now: Moment) -> bool {
        let lasts = self.spec_of(status.source.kind).fresh + grace(status.took);
        status.failure.is_none() && status.answered_at.is_some_and(|at| now.since(at) <= lasts)
    }
}

impl SourceStatus {
    /// Whether the last attempt, however it ended, still tells how things are.
    pub fn is_recent(&self, now: Moment) -> bool {
        now.since(self.attempted_at) <= self.source.kind.spec().fresh + grace(self.took)
    }

    pub(crate) fn new(source: SourceId, at: Moment) -> Self {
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

    pub(crate) fn note(&mut self, observation: &Observation) {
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
