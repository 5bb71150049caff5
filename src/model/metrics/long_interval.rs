//! Makes the samples of brokers with a long `collect_statistics_interval` comparable. There a figure that stands still may
//! only be waiting for its next report. Used by the flow source.

use super::flow::{FlowReport, STEP, SampleSeries, Samples};
use super::stops::StoppedActivity;
use crate::model::Model;

impl FlowReport {
    /// Drops what the next report may yet disprove.
    pub fn allow_for_interval(&mut self) {
        let Some(due) = self
            .long_interval
            .map(|seconds| seconds + 2 * STEP.as_secs())
        else {
            return;
        };
        self.stalled_readers.retain(|reader| reader.seconds > due);
        self.stops.retain_mut(|stop| {
            let is_settled = stop.silence.seconds >= due;
            stop.consumers = stop.consumers.filter(|_| is_settled);
            is_settled
                || !matches!(
                    stop.activity,
                    StoppedActivity::Sending | StoppedActivity::Receiving
                )
        });
    }
}

impl SampleSeries {
    /// Puts a length on a straight line between the ends of two steps, counted back from the newest.
    fn interpolate(&mut self, newer: usize, older: usize) {
        let mut samples: Vec<&mut u64> = self
            .0
            .iter_mut()
            .rev()
            .skip(newer + 1)
            .take(older - newer + 1)
            .collect();
        if let [after, between @ .., before] = samples.as_mut_slice() {
            let steps = between.len() as u64 + 1;
            for (sample, back) in between.iter_mut().zip(1..) {
                **sample = (**after * (steps - back) + **before * back) / steps;
            }
        }
    }
}

impl Samples {
    /// Spreads each reported change of depth over the time that it took, and ends with the last report. The queue's
    /// `reductions` rise with each one. Returns the most steps that had traffic but no report.
    pub fn align(&mut self, reductions: &SampleSeries) -> usize {
        let traffic = self
            .published
            .clone()
            .plus(self.delivered.clone())
            .plus(self.finished.clone())
            .rises();
        let is_busy = |back: &usize| traffic.get(*back) > Some(&0);
        let rises = reductions.rises();
        let reports: Vec<usize> = (0..rises.len())
            .filter(|back| rises.get(*back) > Some(&0))
            .collect();
        let Some(&last) = reports.first() else {
            return 0;
        };
        let pending = (0..last).rfind(is_busy).map_or(0, |back| back + 1);
        let earlier = reports.iter().copied().skip(1).chain([rises.len()]);
        let gaps: Vec<(usize, usize)> = reports
            .iter()
            .zip(earlier)
            .filter_map(|(&newer, older)| Some((newer, (newer..older).rfind(is_busy)?)))
            .collect();
        let longest = gaps
            .iter()
            .map(|(newer, busy)| busy - newer)
            .fold(pending, usize::max);
        if longest < 2 {
            return 0;
        }
        for (newer, busy) in gaps {
            self.ready.interpolate(newer, busy + 1);
            self.unacknowledged.interpolate(newer, busy + 1);
        }
        let Self {
            ready,
            unacknowledged,
            withheld,
            published,
            delivered,
            redelivered,
            fetched,
            finished,
            dropped,
        } = self;
        for series in [
            ready,
            unacknowledged,
            withheld,
            published,
            delivered,
            redelivered,
            fetched,
            finished,
            dropped,
        ] {
            series.0.truncate(series.0.len().saturating_sub(pending));
        }
        longest
    }
}

impl Model {
    /// By how many seconds more than usual the brokers' figures may be late.
    pub fn statistics_delay(&self) -> u64 {
        self.flow
            .last()
            .and_then(|flow| flow.long_interval)
            .unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_depth_that_is_reported_rarely_follows_its_counters() {
        let mut samples = Samples {
            ready: SampleSeries(vec![0, 0, 0, 30, 30, 30, 60, 60, 60, 60]),
            published: SampleSeries((0..9).map(|step| step * 10).collect()),
            ..Samples::default()
        };
        assert_eq!(samples.clone().align(&samples.published), 0);
        assert_eq!(
            samples.align(&SampleSeries(vec![1, 1, 1, 2, 2, 2, 3, 3, 3])),
            2
        );
        assert_eq!(samples.published.0, [0, 10, 20, 30, 40, 50, 60]);
        assert_eq!(samples.ready.0, [0, 10, 20, 30, 40, 50, 60, 60]);
    }
}
