//! Owns `Reading<T>`: a value that knows its age and the failures since.
//!
//! Missing is never zero and never healthy. The last good value stays when a source fails, but only
//! `current` may be used to claim that something is true now.

use super::observation::SourceFailure;
use super::source::SourceKind;
use crate::moment::Moment;
use crate::name::HostName;
use crate::subject::Subject;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Why there is no value before the first query.
pub(crate) const NOT_ASKED: &str = "not asked yet";

/// The last good value of a source, its time, and the failures since. A copy shares all of it until one of them changes.
#[derive(Debug, Clone, PartialEq)]
pub struct Reading<T>(Arc<ReadingState<T>>);

#[derive(Debug, PartialEq)]
struct ReadingState<T> {
    value: Option<(Arc<T>, Moment)>,
    failures: u32,
    /// Rare, so it takes no room in the many copies that the console keeps.
    failure: Option<Box<(SourceFailure, Moment)>>,
    changed_at: Option<Moment>,
    generation: u64,
    /// How long the last good value took to read, in whole seconds.
    took: Duration,
}

// A derived one would require `T: Clone`.
impl<T> Clone for ReadingState<T> {
    fn clone(&self) -> Self {
        Self {
            value: self.value.clone(),
            failure: self.failure.clone(),
            ..*self
        }
    }
}

/// A slow answer stays current for as much longer as it took, because the next one cannot come sooner.
pub(crate) fn grace(took: Duration) -> Duration {
    Duration::from_secs(took.as_secs().min(60))
}

/// Readings of one kind, by host.
pub type ByHost<T> = BTreeMap<HostName, Reading<T>>;

/// The readings about the last `MOST` subjects queried individually; older ones are dropped.
#[derive(Debug, Clone)]
pub struct OfFew<T, const MOST: usize>(
    BTreeMap<Option<Subject>, Reading<T>>,
    /// How many are kept.
    usize,
);

impl<T, const MOST: usize> Default for OfFew<T, MOST> {
    fn default() -> Self {
        Self(BTreeMap::new(), MOST)
    }
}

impl<T, const MOST: usize> OfFew<T, MOST> {
    /// The reading about `thing`; `None` before its first answer.
    pub fn of(&self, thing: &Subject) -> Option<&Reading<T>> {
        self.0.get(&Some(thing.clone()))
    }

    /// Lifts the limit, for a model that lives as long as one plan, or for things that are few.
    pub fn keep_all(&mut self) {
        self.1 = usize::MAX;
    }

    /// All readings that are kept.
    pub(super) fn all_mut(&mut self) -> impl Iterator<Item = &mut Reading<T>> {
        self.0.values_mut()
    }

    /// The reading to which an answer about `thing` belongs.
    pub(super) fn turn_to(&mut self, thing: Option<Subject>) -> &mut Reading<T> {
        if !self.0.contains_key(&thing) && self.0.len() >= self.1 {
            let last = |reading: &Reading<T>| reading.seen_at().max(reading.failed_at());
            let oldest = self.0.iter().min_by_key(|(_, reading)| last(reading));
            if let Some(oldest) = oldest.map(|(thing, _)| thing.clone()) {
                self.0.remove(&oldest);
            }
        }
        self.0.entry(thing).or_default()
    }
}

/// How far a reading can be trusted now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Freshness {
    /// Asked, but not answered yet.
    Pending,
    /// Good and recent enough.
    Fresh,
    /// A good value exists, but it is old or the source failed since.
    Stale,
    /// The source failed, and there was never a good value.
    Failed,
}

impl<T> Default for Reading<T> {
    fn default() -> Self {
        Self(Arc::new(ReadingState {
            value: None,
            failures: 0,
            failure: None,
            changed_at: None,
            generation: 0,
            took: Duration::ZERO,
        }))
    }
}

impl<T> Reading<T> {
    /// Records a good value.
    pub fn succeed(&mut self, value: T, at: Moment)
    where
        T: PartialEq,
    {
        let state = Arc::make_mut(&mut self.0);
        let is_same = state.value.as_ref().map(|(old, _)| **old == value);
        if is_same == Some(false) {
            state.changed_at = Some(at);
        }
        if is_same != Some(true) {
            state.generation += 1;
        }
        // Keep an unchanged value, so that copies keep sharing it.
        let kept = state.value.take().filter(|_| is_same == Some(true));
        let value = kept.map_or_else(|| Arc::new(value), |(kept, _)| kept);
        state.value = Some((value, at));
        state.failures = 0;
        state.failure = None;
    }

    /// Records how long the last good value took to read.
    pub(super) fn set_took(&mut self, took: Duration) {
        Arc::make_mut(&mut self.0).took = Duration::from_secs(took.as_secs());
    }

    /// Records a failure; the last good value stays.
    pub fn fail(&mut self, failure: SourceFailure, at: Moment) {
        let state = Arc::make_mut(&mut self.0);
        state.failures = state.failures.saturating_add(1);
        state.failure = Some(Box::new((failure, at)));
    }

    /// Adds to the last good value what another source knows; its age stays.
    pub(crate) fn amend(&mut self, change: impl FnOnce(&mut T))
    where
        T: Clone,
    {
        let state = Arc::make_mut(&mut self.0);
        if let Some((value, _)) = &mut state.value {
            change(Arc::make_mut(value));
            state.generation += 1;
        }
    }

    /// Forgets the value, as if the source had never answered.
    pub fn forget(&mut self) {
        let state = Arc::make_mut(&mut self.0);
        state.value = None;
        state.generation += 1;
    }

    /// The last good value, whatever its age. It may be drawn, but never relied on alone.
    pub fn last(&self) -> Option<&T> {
        self.0.value.as_ref().map(|(value, _)| &**value)
    }

    /// The value if it is current: no failure since, and not older than `limit`.
    pub fn current(&self, now: Moment, limit: Duration) -> Option<&T> {
        (self.freshness(now, limit) == Freshness::Fresh)
            .then(|| self.last())
            .flatten()
    }

    /// The current answer of this kind of source, or why there is none.
    pub fn known(&self, kind: SourceKind, now: Moment) -> Result<&T, String> {
        self.current(now, kind.spec().fresh)
            .ok_or_else(|| self.absence(now))
    }

    /// How far this reading can be trusted.
    pub fn freshness(&self, now: Moment, limit: Duration) -> Freshness {
        match (&self.0.value, self.0.failures) {
            (Some((_, at)), 0) if now.since(*at) <= limit.saturating_add(grace(self.0.took)) => {
                Freshness::Fresh
            }
            (Some(_), _) => Freshness::Stale,
            (None, 0) => Freshness::Pending,
            (None, _) => Freshness::Failed,
        }
    }

    /// Why there is no current value, as a message.
    pub fn absence(&self, now: Moment) -> String {
        match (self.0.failure.as_deref(), self.age(now)) {
            (Some((failure, _)), _) => failure.to_string(),
            (None, Some(age)) => format!("the last answer is {} s old", age.as_secs()),
            (None, None) => NOT_ASKED.to_owned(),
        }
    }

    /// The time of the last good value.
    pub fn seen_at(&self) -> Option<Moment> {
        self.0.value.as_ref().map(|(_, at)| *at)
    }

    /// When the query for the last good value began.
    pub fn asked_at(&self) -> Option<Moment> {
        self.seen_at().map(|at| at.earlier(self.0.took))
    }

    /// When the value last changed; `None` if it never did.
    pub fn changed_at(&self) -> Option<Moment> {
        self.0.changed_at
    }

    /// Counts the values that differed from the one before, so that anything derived from the value
    /// knows when it is out of date.
    pub fn generation(&self) -> u64 {
        self.0.generation
    }

    /// The age of the last good value.
    pub fn age(&self, now: Moment) -> Option<Duration> {
        self.seen_at().map(|at| now.since(at))
    }

    /// Failures since the last good value.
    pub fn failures(&self) -> u32 {
        self.0.failures
    }

    /// When the source last failed, if there was no good answer since.
    pub fn failed_at(&self) -> Option<Moment> {
        self.0.failure.as_deref().map(|(_, at)| *at)
    }

    /// The last failure, if there was no good answer since.
    pub fn failure(&self) -> Option<&SourceFailure> {
        self.0.failure.as_deref().map(|(failure, _)| failure)
    }
}

#[cfg(test)]
mod tests {
    use super::{Freshness, Reading};
    use crate::moment::Moment;
    use crate::readings::observation::{FailureKind, SourceFailure};
    use std::time::Duration;

    const LIMIT: Duration = Duration::from_secs(10);

    #[test]
    fn after_a_failure_the_value_stays_but_is_not_current() {
        let mut reading = Reading::default();
        assert_eq!(reading.freshness(Moment::ORIGIN, LIMIT), Freshness::Pending);
        assert_eq!(reading.absence(Moment::ORIGIN), "not asked yet");
        reading.succeed(7, Moment::ORIGIN);
        assert_eq!(reading.current(Moment::ORIGIN, LIMIT), Some(&7));
        let later = Moment::ORIGIN.later(Duration::from_secs(1));
        reading.fail(SourceFailure::new(FailureKind::Timeout, "no answer"), later);
        assert_eq!(reading.current(later, LIMIT), None);
        assert_eq!(reading.last(), Some(&7));
        assert_eq!(reading.absence(later), "no answer");
        assert_eq!(reading.age(later), Some(Duration::from_secs(1)));
        assert_eq!(reading.freshness(later, LIMIT), Freshness::Stale);
    }

    #[test]
    fn age_alone_makes_a_value_stale() {
        let mut reading = Reading::default();
        reading.succeed(7, Moment::ORIGIN);
        let old = Moment::ORIGIN.later(LIMIT + Duration::from_millis(1));
        assert_eq!(reading.current(old, LIMIT), None);
        assert_eq!(reading.absence(old), "the last answer is 10 s old");
    }

    #[test]
    fn a_source_that_only_ever_failed_is_not_pending() {
        let mut reading: Reading<u8> = Reading::default();
        reading.fail(
            SourceFailure::new(FailureKind::Refused, "refused"),
            Moment::ORIGIN,
        );
        assert_eq!(reading.freshness(Moment::ORIGIN, LIMIT), Freshness::Failed);
    }
}
