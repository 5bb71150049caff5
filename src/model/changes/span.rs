//! When a fault began, when it was last seen, and whether it goes on. Findings, and the series of log entries behind
//! them, take their tense and their age from here.

use crate::text::format::short_age;
use jiff::Timestamp;
use std::time::Duration;

/// A reading of this age may be out of date.
const DATED: Duration = Duration::from_secs(20);
/// Logs and samples are too coarse to show a shorter silence.
const SHORTEST_SILENCE: Duration = Duration::from_secs(10);
/// A series that has turned quiet is mentioned for this long.
pub const QUIET_FOR: Duration = Duration::from_secs(180);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SpanState {
    Ongoing,
    /// A recurring fault has missed two of its turns.
    Quiet,
    /// A newer reading contradicts it, or it has been quiet for long.
    Ended,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// `None` if no evidence dates it.
    pub began: Option<Timestamp>,
    /// The newest reading that shows it, or its last occurrence.
    pub last_seen: Timestamp,
    /// The time between two occurrences; `None` for a state.
    pub interval: Option<Duration>,
    pub state: SpanState,
}

/// The time from `earlier` to `later`; zero if that is negative.
pub fn between(earlier: Timestamp, later: Timestamp) -> Duration {
    Duration::try_from(later.duration_since(earlier)).unwrap_or_default()
}

impl SpanState {
    /// The state of a series whose source, when it was last read, had shown no occurrence for `silence`.
    pub fn after(silence: Duration, interval: Duration) -> Self {
        let patience = interval.saturating_mul(2).max(SHORTEST_SILENCE);
        if silence <= patience {
            Self::Ongoing
        } else if silence <= patience + QUIET_FOR {
            Self::Quiet
        } else {
            Self::Ended
        }
    }
}

impl Span {
    /// A state that a reading showed at this time.
    pub const fn seen(last_seen: Timestamp) -> Self {
        Self {
            began: None,
            last_seen,
            interval: None,
            state: SpanState::Ongoing,
        }
    }

    /// The span of these occurrences, the oldest first, in a source that was read at `read_at`. They may come in
    /// pairs or bursts, so the longest of the last pauses counts as their interval.
    pub fn of_series(times: &[Timestamp], read_at: Timestamp) -> Option<Self> {
        let pauses = times.iter().zip(times.iter().skip(1));
        let pauses = pauses.map(|(earlier, later)| between(*earlier, *later));
        let interval = pauses.rev().take(4).max().unwrap_or_default();
        let last_seen = *times.last()?;
        Some(Self {
            began: times.first().copied(),
            last_seen,
            interval: Some(interval),
            state: SpanState::after(between(last_seen, read_at), interval),
        })
    }

    /// Like `label`, but only if the evidence is not fresh.
    pub fn staleness(&self, now: Timestamp) -> Option<String> {
        self.label(now)
            .filter(|_| between(self.last_seen, now) >= DATED)
    }

    /// What stands beside a title: `last 9s ago`, `as of 40s ago`, `for 3m`. A young, fresh state needs nothing.
    pub fn label(&self, now: Timestamp) -> Option<String> {
        let unseen = between(self.last_seen, now);
        let lasted = self.began.map(|began| between(began, now));
        match (self.state, self.interval) {
            (SpanState::Ended, _) => Some(format!("ended, last seen {} ago", short_age(unseen))),
            (SpanState::Quiet, _) => Some(format!("quiet, last {} ago", short_age(unseen))),
            (SpanState::Ongoing, Some(_)) => Some(format!("last {} ago", short_age(unseen))),
            (SpanState::Ongoing, None) if unseen >= DATED => {
                Some(format!("as of {} ago", short_age(unseen)))
            }
            (SpanState::Ongoing, None) => lasted
                .filter(|lasted| lasted.as_secs() >= 60)
                .map(|lasted| format!("for {}", short_age(lasted))),
        }
    }
}

/// Whole seconds; negative if `to` is earlier.
pub fn seconds(from: Timestamp, to: Timestamp) -> i64 {
    to.duration_since(from).as_secs()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[rstest::rstest]
    #[case::due(&[0, 25, 50], 100, SpanState::Ongoing, "last 50s ago")]
    #[case::overdue(&[0, 25, 50], 101, SpanState::Quiet, "quiet, last 51s ago")]
    #[case::in_pairs(&[0, 5, 60, 65], 120, SpanState::Ongoing, "last 55s ago")]
    #[case::rapid(&[0, 1, 2], 11, SpanState::Ongoing, "last 9s ago")]
    #[case::long_ago(&[0, 1, 2], 302, SpanState::Ended, "ended, last seen 5m ago")]
    fn a_series_turns_quiet_after_two_intervals(
        #[case] times: &[i64],
        #[case] now: i64,
        #[case] state: SpanState,
        #[case] label: &str,
    ) {
        let times: Vec<_> = times.iter().copied().map(at).collect();
        let span = Span::of_series(&times, at(now)).unwrap();
        assert_eq!(
            (span.state, span.label(at(now)).unwrap().as_str()),
            (state, label)
        );
    }

    #[test]
    fn an_old_reading_says_its_age_and_not_the_age_of_the_fault() {
        let span = Span {
            began: Some(at(0)),
            ..Span::seen(at(100))
        };
        assert_eq!(span.label(at(110)).unwrap(), "for 1m");
        assert_eq!(span.label(at(130)).unwrap(), "as of 30s ago");
    }
}
