//! The queues of a large cluster may be listed and sampled only once a minute. In between, the totals of the
//! virtual hosts are watched: if messages begin to pile up in one, or to miss its queues, those readings come early.

use crate::management::Api;
use crate::management::vhost_totals::{self, VhostTotals};
use rmqtop_model::{Pace, VhostName};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_secs(10);
/// The totals may take one part in this many of the broker's time.
const SHARE: u32 = 50;
/// The pause after a failure, and on a cluster with few queues.
const LONG_PAUSE: Duration = Duration::from_secs(120);
/// The samples are read so many readings after a surge. The detectors need 40 to 80 s of a fault in them.
const SAMPLED_AFTER: [usize; 2] = [2, 5];
/// A surge is a rise in so many readings in a row …
const STEPS: usize = 3;
/// … by at least so many messages.
const LEAST: u64 = 10;
/// How many readings are kept to tell what is usual.
const KEPT: usize = 60;

/// The last readings of one figure; the oldest first.
#[derive(Debug, Default)]
struct Trail(VecDeque<u64>);

impl Trail {
    /// Adds a reading. Returns whether the figure has just risen steadily, and twice as much as at any time before.
    fn surges_with(&mut self, value: u64) -> bool {
        if self.0.len() >= KEPT {
            self.0.pop_front();
        }
        self.0.push_back(value);
        let values: &[u64] = self.0.make_contiguous();
        let Some((_, latest @ [first, .., last])) = values.split_last_chunk::<{ STEPS + 1 }>()
        else {
            return false;
        };
        let rise = last.saturating_sub(*first);
        let earlier = values.array_windows::<{ STEPS + 1 }>().rev().skip(STEPS);
        let usual = earlier.map(|[from, .., to]| to.saturating_sub(*from)).max();
        latest.is_sorted_by(|before, after| before < after)
            && rise >= LEAST
            && usual.is_some_and(|usual| rise > usual * 2)
    }
}

#[derive(Debug, Default)]
struct Trails(BTreeMap<VhostName, [Trail; 2]>);

impl Trails {
    fn surge_with(&mut self, all: Vec<VhostTotals>) -> bool {
        let mut earlier = std::mem::take(&mut self.0);
        let mut has_surge = false;
        for totals in all {
            let [mut waiting, mut unroutable] = earlier.remove(&totals.vhost).unwrap_or_default();
            has_surge |= waiting.surges_with(totals.waiting);
            has_surge |= unroutable.surges_with(totals.unroutable);
            self.0.insert(totals.vhost, [waiting, unroutable]);
        }
        has_surge
    }
}

/// Watches for as long as `pace` has a sender. `list` ends the pauses of the list of queues and of the logs, `sample` that of
/// the samples.
pub(super) async fn follow(
    api: Arc<Api>,
    mut pace: watch::Receiver<Pace>,
    list: impl Fn(),
    sample: impl Fn(),
) {
    let mut trails = Trails::default();
    // How many readings there have been since the surge that is being followed.
    let mut age: Option<usize> = None;
    while pace.wait_for(|pace| *pace != Pace::Paused).await.is_ok() {
        // A failure is for the sources to report.
        let Ok(Some((totals, work))) = Box::pin(vhost_totals::read(&api)).await else {
            trails = Trails::default();
            sleep(LONG_PAUSE).await;
            continue;
        };
        age = age
            .map(|age| age + 1)
            .filter(|age| SAMPLED_AFTER.last() >= Some(age));
        if trails.surge_with(totals) && age.is_none() {
            age = Some(0);
            list();
        }
        if age.is_some_and(|age| SAMPLED_AFTER.contains(&age)) {
            sample();
        }
        sleep(INTERVAL.max(work * SHARE)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::Trail;
    use rstest::rstest;

    #[rstest]
    #[case::a_stuck_queue(&[5, 5, 6, 5, 15, 25, 35], true)]
    #[case::beside_a_slow_stream(&[0, 2, 4, 6, 18, 30, 42], true)]
    #[case::a_steady_stream(&[0, 100, 200, 300, 400, 500, 600], false)]
    #[case::one_burst(&[5, 5, 5, 5, 500, 500, 500], false)]
    #[case::the_usual_batch(&[0, 10, 20, 30, 0, 0, 10, 20, 30], false)]
    #[case::a_trickle(&[0, 0, 0, 0, 1, 2, 3], false)]
    #[case::nothing_to_compare_with(&[5, 15, 25, 35], false)]
    fn only_a_new_and_steady_rise_is_a_surge(#[case] readings: &[u64], #[case] is_surge: bool) {
        let mut trail = Trail::default();
        let verdicts: Vec<bool> = readings
            .iter()
            .map(|value| trail.surges_with(*value))
            .collect();
        assert_eq!(verdicts.last(), Some(&is_surge));
    }
}
