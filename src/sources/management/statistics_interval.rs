//! Learns `collect_statistics_interval`, which the API does not state. Counters of messages are always current; the
//! depths of classic queues, and the figures of channels, connections and members, change only this often.

use super::Api;
use super::flow::series;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{HostName, SampleSeries};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// This counter rises with every report of a member.
const SAMPLES: &str =
    "nodes?node_stats_age=300&node_stats_incr=10&columns=context_switches_details.samples";
const KEPT: Duration = Duration::from_secs(120);

#[derive(Debug, Default)]
pub(super) struct StatisticsInterval(Mutex<Option<(Instant, Option<u64>)>>);

/// The usual seconds between two rises; `None` for a member that has only just started.
fn between_reports(counter: &SampleSeries) -> Option<u64> {
    let runs = counter
        .0
        .chunk_by(u64::eq)
        .filter(|run| run.first() > Some(&0));
    let mut lengths: Vec<u64> = runs.map(|run| run.len() as u64).collect();
    lengths.sort_unstable();
    lengths
        .get(lengths.len() / 2)
        .filter(|_| lengths.iter().sum::<u64>() >= 3)
        .map(|steps| steps * STEP.as_secs())
}

impl Api {
    /// The interval in seconds, if it is longer than a step of the samples.
    pub(super) async fn long_interval(&self, host: &HostName) -> Option<u64> {
        let known = || {
            self.interval
                .0
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
        };
        if known().is_none_or(|(at, _)| at.elapsed() > KEPT) {
            let asked = self.optional_rows(host, SAMPLES, |row| {
                between_reports(&series(row, "/context_switches"))
            });
            if let Ok(page) = Box::pin(asked).await {
                let shortest = page.unwrap_or_default().rows.into_iter().min();
                *known() = Some((
                    Instant::now(),
                    shortest.filter(|seconds| *seconds > STEP.as_secs()),
                ));
            }
        }
        self.known_long_interval()
    }

    /// The same without a request.
    pub(crate) fn known_long_interval(&self) -> Option<u64> {
        self.interval
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .and_then(|(_, seconds)| seconds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case::usual(&[1, 2, 3, 4], Some(10))]
    #[case::stalled_once(&[1, 2, 2, 2, 2, 3, 4], Some(10))]
    #[case::long(&[1, 2, 2, 2, 3, 3, 3, 4], Some(30))]
    #[case::just_started(&[0, 0, 0, 0, 1], None)]
    fn the_samples_show_the_interval(#[case] samples: &[u64], #[case] seconds: Option<u64>) {
        assert_eq!(between_reports(&SampleSeries(samples.to_vec())), seconds);
    }
}
