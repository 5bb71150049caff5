//! Judges one consumer beside the others of its queue. Their work hides it from the queue's own figures.

use crate::metrics::flow::{ConsumingClient, QueueFlow, STEP, SampleSeries};
use serde::{Deserialize, Serialize};

/// A consumer that acknowledges once a minute stays below this many steps.
const PATIENCE: usize = 7;
/// Fewer messages may be a few long tasks.
const SEVERAL: u64 = 10;
/// A consumer that holds this many may have filled its prefetch or its socket, and so gets no more.
const MANY: u64 = 100;

/// A consumer that holds messages and acknowledges none, while others do.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StalledConsumer {
    #[serde(flatten)]
    pub client: ConsumingClient,
    #[serde(default)]
    pub held: u64,
    #[serde(default)]
    pub seconds: u64,
}

/// The figures of a consumer's channel.
#[derive(Debug)]
pub struct ConsumerSamples {
    pub delivered: SampleSeries,
    pub acknowledged: SampleSeries,
    pub held: u64,
    /// Zero for no limit.
    pub prefetch: u64,
    /// Celery does that for each task that it keeps for later.
    pub adjusts_prefetch: bool,
}

impl ConsumerSamples {
    /// The steps since its last acknowledgement in which it has had messages.
    fn idle_steps(&self) -> usize {
        let acknowledged = self.acknowledged.rises().iter().position(|rise| *rise > 0);
        let served = self
            .delivered
            .0
            .iter()
            .filter(|count| **count > 0)
            .count()
            .saturating_sub(1);
        let silent = acknowledged.unwrap_or(served);
        // It may have had nothing to do at first.
        let first = self
            .delivered
            .rises()
            .iter()
            .take(silent)
            .rposition(|rise| *rise > 0);
        first.map_or(silent, |back| back + 1)
    }

    /// For how many seconds it has held messages, if that is far longer than before and the queue has `finished` others
    /// all along.
    pub fn idle_for(&self, finished: &SampleSeries) -> Option<u64> {
        let steps = self.idle_steps();
        let (acknowledged, delivered) = (self.acknowledged.rises(), self.delivered.rises());
        let earlier: Vec<(&u64, &u64)> = acknowledged.iter().zip(&delivered).skip(steps).collect();
        let pauses = earlier.split(|(done, _)| **done > 0);
        let usual = pauses
            .filter_map(|pause| pause.iter().rposition(|(_, taken)| **taken > 0))
            .max()
            .map_or(0, |back| back + 1);
        let others_work = finished
            .rises()
            .iter()
            .take(PATIENCE)
            .filter(|rise| **rise > 0)
            .count()
            * 2
            > PATIENCE;
        let taken = self.delivered.increase(steps);
        let rejects =
            taken > self.held * 8 || (self.prefetch > 0 && taken > self.prefetch.max(self.held));
        (steps >= PATIENCE.max(usual * 2) && self.held > 0 && others_work && !rejects)
            .then(|| steps as u64 * STEP.as_secs())
    }

    /// Like `idle_for`, if it has kept taking more.
    pub fn hoards_for(&self, finished: &SampleSeries) -> Option<u64> {
        let takes_more =
            self.delivered.increase(3) > 0 && self.delivered.increase(self.idle_steps()) >= SEVERAL;
        self.idle_for(finished)
            .filter(|_| (takes_more || self.held >= MANY) && !self.adjusts_prefetch)
    }
}

impl QueueFlow {
    pub fn may_hide_stalled_consumer(&self) -> bool {
        let held = self.minutes.unacknowledged.tail(2);
        let least = if held.first() < held.last() {
            SEVERAL
        } else {
            MANY
        };
        self.figures.consumers > Some(1) && self.figures.unacknowledged >= Some(least)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counter(runs: &[(usize, u64)]) -> SampleSeries {
        let rises = runs.iter().flat_map(|(steps, rise)| vec![*rise; *steps]);
        SampleSeries(
            rises
                .scan(0, |sum, rise| {
                    *sum += rise;
                    Some(*sum)
                })
                .collect(),
        )
    }

    #[rstest::rstest]
    #[case::hangs(&[(30, 20)], &[(23, 20), (7, 0)], 140, Some(70))]
    #[case::never_acknowledged(&[(22, 0), (8, 20)], &[], 160, Some(70))]
    #[case::socket_full(&[(20, 90), (10, 0)], &[(15, 90), (15, 0)], 450, Some(150))]
    #[case::just_connected(&[(27, 0), (3, 20)], &[(30, 0)], 60, None)]
    #[case::long_task(&[(10, 1), (20, 0)], &[(9, 1), (21, 0)], 1, None)]
    #[case::batches(&[(30, 20)], &[(15, 0), (1, 320), (14, 0)], 280, None)]
    #[case::rejects(&[(30, 20)], &[(20, 20), (10, 0)], 1, None)]
    fn only_a_consumer_that_keeps_taking_is_named(
        #[case] delivered: &[(usize, u64)],
        #[case] acknowledged: &[(usize, u64)],
        #[case] held: u64,
        #[case] seconds: Option<u64>,
    ) {
        let mut samples = ConsumerSamples {
            delivered: counter(delivered),
            acknowledged: counter(acknowledged),
            held,
            prefetch: 0,
            adjusts_prefetch: false,
        };
        assert_eq!(samples.hoards_for(&counter(&[(30, 20)])), seconds);
        assert_eq!(samples.hoards_for(&counter(&[(29, 0), (1, 600)])), None);
        samples.adjusts_prefetch = true;
        assert_eq!(samples.hoards_for(&counter(&[(30, 20)])), None);
    }
}
