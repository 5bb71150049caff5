//! Owns when periodic work is due. Waking the process costs more than most polls, so all of them share
//! one beat.

use rmqtop_model::Pace;
use std::time::Duration;
use tokio::time::Instant;

/// Work with this interval or a longer one is rare.
const RARE: Duration = Duration::from_secs(15);
/// Rare work follows the beat by this much, when the connections of the frequent polls are free again.
/// Extra connections would be used only once: a broker closes them after five idle seconds.
const AFTER_THE_RUSH: Duration = Duration::from_millis(150);

/// The moments at which periodic work is done.
#[derive(Debug, Clone, Copy)]
pub struct Beat {
    first: Instant,
}

impl Beat {
    /// The time between two beats: the interval at which the brokers are polled.
    pub(crate) const LENGTH: Duration = Duration::from_secs(5);

    /// Starts to count now.
    pub fn start() -> Self {
        Self {
            first: Instant::now(),
        }
    }

    /// When work that started at `begun` is due again: at the last beat within `interval`. A shorter
    /// interval is kept as it is, except at rest.
    pub fn next(self, begun: Instant, interval: Duration, pace: Pace) -> Instant {
        if interval < Self::LENGTH && pace != Pace::Resting {
            return begun + interval;
        }
        let seconds = (begun + interval.max(Self::LENGTH) - self.first).as_secs();
        let beat = self.first + Duration::from_secs(seconds - seconds % Self::LENGTH.as_secs());
        if interval < RARE {
            beat
        } else {
            beat + AFTER_THE_RUSH
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Beat;
    use rmqtop_model::Pace;
    use rstest::rstest;
    use std::time::Duration;

    #[rstest]
    #[case::a_late_timer_does_not_add_up(10_003, 5, Pace::Running, 15_000)]
    #[case::a_poll_on_demand_returns_to_the_beat(12_400, 10, Pace::Running, 20_000)]
    #[case::rare_work_follows_the_beat(10_151, 15, Pace::Running, 25_150)]
    #[case::a_short_interval_is_kept(12_400, 3, Pace::Running, 15_400)]
    #[case::at_rest_it_waits_for_the_beat(10_003, 2, Pace::Resting, 15_000)]
    #[case::but_for_no_more_than_one(14_900, 2, Pace::Resting, 15_000)]
    fn work_is_due_on_the_beat(
        #[case] begun_ms: u64,
        #[case] seconds: u64,
        #[case] pace: Pace,
        #[case] due_ms: u64,
    ) {
        let beat = Beat::start();
        let at = |ms| beat.first + Duration::from_millis(ms);
        let due = beat.next(at(begun_ms), Duration::from_secs(seconds), pace);
        assert_eq!(due, at(due_ms));
    }
}
