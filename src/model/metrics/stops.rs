//! Finds steady flows that have ended in the brokers' samples. The flow source keeps only
//! the result; the findings group it by time.

use super::flow::{ConsumingClient, STEP, SampleSeries};
use crate::name::{QueueName, VhostName};
use serde::{Deserialize, Serialize};

/// A shorter silence, in seconds, may be a late sample.
const SHORTEST_SILENCE: u64 = 30;
/// A random flow hardly ever misses this many messages in a row.
const MISSED: f64 = 12.0;
/// So many of a flow's last active steps show its pace.
const PACE_STEPS: usize = 8;

/// What has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StoppedActivity {
    Publishing,
    /// Deliveries have ended for lack of messages, whose publishers are not counted.
    Arriving,
    Consuming,
    /// Data from clients, which the broker counts for every protocol.
    Sending,
    /// Data to clients.
    Receiving,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Stop {
    pub activity: StoppedActivity,
    /// `None` for the whole cluster.
    pub vhost: Option<VhostName>,
    pub queue: Option<QueueName>,
    /// The queue's consumers now.
    pub consumers: Option<u64>,
    /// Whether consumers worked until then.
    #[serde(default)]
    pub was_consumed: bool,
    #[serde(flatten)]
    pub silence: Silence,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Silence {
    pub seconds: u64,
    /// Per second, before it.
    pub rate: f64,
    /// Whether not even a trickle is left.
    pub is_total: bool,
}

/// A channel that has published or consumed in a virtual host whose traffic has stopped.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct IdleChannel {
    pub vhost: VhostName,
    pub client: ConsumingClient,
    /// The messages and acknowledgements in its open transaction.
    pub uncommitted: u64,
    pub unconfirmed: u64,
    /// For how long its own steady flow has stood still.
    #[serde(default)]
    pub seconds: u64,
}

impl Stop {
    pub const fn new(activity: StoppedActivity, silence: Silence) -> Self {
        Self {
            activity,
            vhost: None,
            queue: None,
            consumers: None,
            was_consumed: false,
            silence,
        }
    }
}

fn median(values: &[u64]) -> u64 {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    sorted.get(sorted.len() / 2).copied().unwrap_or(0)
}

/// The silence of a counter whose `rises` count as activity above `floor`.
fn silence_above(rises: &[u64], floor: u64, step: u64) -> Option<Silence> {
    let active: Vec<usize> = rises
        .iter()
        .enumerate()
        .filter(|(_, rise)| **rise > floor)
        .map(|(back, _)| back)
        .take(PACE_STEPS)
        .collect();
    let quiet = *active.first()?;
    let flow = rises.get(quiet..=*active.last()?)?;
    let interval = active
        .iter()
        .zip(active.iter().skip(1))
        .map(|(later, earlier)| earlier - later)
        .max()?;
    let seconds = quiet as u64 * step;
    // Its first and last steps are only partly filled.
    let whole = flow.get(1..flow.len() - 1)?;
    let rate = whole.iter().sum::<u64>() as f64 / (whole.len().max(1) as u64 * step) as f64;
    let is_overdue = if interval == 1 {
        active.len() >= 3 && quiet >= 2
    } else {
        active.len() >= 5 && quiet >= 3 * interval
    };
    // After a burst, the usual trickle is no outage.
    let is_usual = rises
        .iter()
        .skip(quiet)
        .filter(|rise| (1..=floor).contains(rise))
        .count()
        >= 3;
    let has_resumed =
        *rises.first()? > floor / 4 && rises.iter().take(quiet).skip(1).all(|rise| *rise == 0);
    (is_overdue
        && !is_usual
        && !has_resumed
        && seconds >= SHORTEST_SILENCE
        && rate * seconds as f64 >= MISSED)
        .then(|| Silence {
            seconds,
            rate,
            is_total: rises.iter().take(quiet - 1).all(|rise| *rise == 0),
        })
}

impl SampleSeries {
    /// By how much a counter rose in each step, the newest first.
    pub fn rises(&self) -> Vec<u64> {
        self.steps(self.0.len())
            .rev()
            .map(|(before, after)| after.saturating_sub(before))
            .collect()
    }

    /// Since when a counter that rose steadily has stood still, or has kept less than a tenth of its pace. Its samples are
    /// `step` seconds apart.
    pub fn silence(&self, step: u64) -> Option<Silence> {
        let rises = self.rises();
        let mut sorted = rises.clone();
        sorted.sort_unstable();
        let floor = sorted.iter().nth_back(2)? / 10;
        silence_above(&rises, floor, step).or_else(|| silence_above(&rises, 0, step))
    }

    /// The rate of a counter in the last `seconds`, if it has been rising far faster than before. Its samples are `STEP` apart.
    pub fn surge(&self, seconds: u64) -> Option<f64> {
        let rises = self.rises();
        let (since, before) =
            rises.split_at_checked(usize::try_from(seconds / STEP.as_secs()).ok()?)?;
        let usual = median(before.get(2..before.len().min(14))?);
        let is_raised = |rise: &u64| *rise >= usual + (usual / 2).max(3);
        (since.len() >= 3 && since.iter().all(is_raised))
            .then(|| (median(since) - usual) as f64 / STEP.as_secs_f64())
    }
}

/// How many seconds ago far more connections closed than opened. Refused logins and health checks count as closed too, so
/// this only corroborates other evidence.
pub fn burst_of_closings(opened: &SampleSeries, closed: &SampleSeries, open: u64) -> Option<u64> {
    let opened = opened.rises();
    let closed = closed.rises();
    let excess = |rises: &[u64], usual: u64| {
        rises
            .iter()
            .sum::<u64>()
            .saturating_sub(usual * rises.len() as u64)
    };
    (3..closed.len()).find_map(|back| {
        let before = back + 3..closed.len().min(back + 15);
        let usual = median(closed.get(before.clone())?).max(median(closed.get(..back)?));
        let is_end =
            *closed.get(back)? > usual * 3 / 2 + 1 && *closed.get(back - 1)? <= usual * 3 / 2 + 1;
        let gone = excess(closed.get(back..back + 3)?, usual);
        // A deployment opens the new connections first.
        let come = excess(
            opened.get(..opened.len().min(back + 5))?,
            median(opened.get(before)?),
        );
        let left = gone.saturating_sub(come);
        (is_end && left >= 5 + usual && left * 2 >= gone && left * 20 >= open)
            .then(|| back as u64 * STEP.as_secs())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use rstest::rstest;

    /// A counter from runs of equal rises.
    fn counter(runs: &[(usize, u64)]) -> SampleSeries {
        let rises = runs.iter().flat_map(|(steps, rise)| vec![*rise; *steps]);
        SampleSeries(
            std::iter::once(0)
                .chain(rises)
                .scan(0, |sum, rise| {
                    *sum += rise;
                    Some(*sum)
                })
                .collect(),
        )
    }

    #[rstest]
    #[case::ended(&[(20, 50), (4, 0)], Some(40))]
    #[case::young(&[(9, 0), (3, 50), (3, 0)], Some(30))]
    #[case::only_heartbeats(&[(20, 5000), (4, 8)], Some(40))]
    #[case::ended_again(&[(9, 50), (12, 0), (9, 50), (4, 0)], Some(40))]
    #[case::resumed(&[(20, 50), (9, 0), (1, 4)], None)]
    #[case::late_sample(&[(20, 50), (2, 0)], None)]
    #[case::one_batch(&[(9, 0), (2, 5000), (9, 0)], None)]
    #[case::batches(&[(3, 50), (9, 0), (3, 50), (9, 0)], None)]
    #[case::after_a_burst(&[(9, 20), (5, 5000), (9, 20)], None)]
    #[case::sparse(&[(9, 1), (5, 0)], None)]
    #[case::not_counted(&[], None)]
    fn only_a_steady_flow_can_stop(#[case] runs: &[(usize, u64)], #[case] seconds: Option<u64>) {
        assert_eq!(
            counter(runs).silence(10).map(|silence| silence.seconds),
            seconds
        );
    }

    #[test]
    fn clients_have_left_unless_they_come_back() {
        let closed = counter(&[(20, 17), (1, 117), (5, 17)]);
        let left = |opened: &[(usize, u64)]| burst_of_closings(&counter(opened), &closed, 800);
        assert_eq!(left(&[(26, 5)]), Some(50));
        assert_eq!(left(&[(22, 5), (2, 55), (2, 5)]), None);
    }

    #[test]
    fn a_start_is_no_surge_of_reconnects() {
        assert_eq!(counter(&[(20, 5), (5, 15)]).surge(40), Some(1.0));
        assert_eq!(counter(&[(20, 5), (2, 300), (3, 5)]).surge(40), None);
    }
}
