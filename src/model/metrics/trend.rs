//! Owns how fast a member uses up its disk and its file descriptors. Only a steady decline counts:
//! a jump, a pause or a gap in the readings gives no rate.

use crate::cluster::broker::NodeStats;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::NodeName;
use std::collections::VecDeque;
use std::time::Duration;

/// The time between two samples.
const STEP: Duration = Duration::from_secs(60);

/// How many steps in a row must each use some up.
const STEPS: usize = 10;

/// Something that a member can run out of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Supply {
    /// Bytes on its disk, above the limit at which it raises an alarm.
    Disk,
    /// File descriptors.
    Descriptors,
}

impl Supply {
    /// How much is left.
    pub fn left(self, stats: &NodeStats) -> Option<u64> {
        match self {
            Self::Disk => stats.disk_free?.checked_sub(stats.disk_free_limit?),
            Self::Descriptors => stats.fd_total?.checked_sub(stats.fd_used?),
        }
    }
}

/// What a member had left at one moment.
#[derive(Debug, Clone, Copy)]
struct TrendSample {
    at: Moment,
    disk: Option<u64>,
    descriptors: Option<u64>,
}

/// The last samples of a member, without a gap; the latest last.
#[derive(Debug, Clone, Default)]
pub struct Trend(VecDeque<TrendSample>);

impl Trend {
    /// How long ago the last sample was taken.
    fn age(&self, now: Moment) -> Option<Duration> {
        Some(now.since(self.0.back()?.at))
    }

    fn note(&mut self, sample: TrendSample) {
        if self.age(sample.at) > Some(STEP * 2) {
            self.0.clear();
        }
        if self.0.len() > STEPS {
            self.0.pop_front();
        }
        self.0.push_back(sample);
    }

    /// How much is used up per minute: the median, so that a jump does not count. `None` unless
    /// every step used some up.
    pub fn per_minute(&self, supply: Supply, now: Moment) -> Option<u64> {
        if self.0.len() <= STEPS || self.age(now)? > STEP * 2 {
            return None;
        }
        let left = |sample: &TrendSample| match supply {
            Supply::Disk => sample.disk,
            Supply::Descriptors => sample.descriptors,
        };
        let steps = self.0.iter().zip(self.0.iter().skip(1));
        let rates = steps.map(|(before, after)| {
            let used = left(before)?
                .checked_sub(left(after)?)
                .filter(|used| *used > 0)?;
            used.saturating_mul(60)
                .checked_div(after.at.since(before.at).as_secs())
        });
        let mut rates: Vec<u64> = rates.collect::<Option<_>>()?;
        rates.sort_unstable();
        rates.get((STEPS - 1) / 2).copied()
    }
}

impl Model {
    /// Takes a sample of every member for which one is due.
    pub(crate) fn note_trends(&mut self, now: Moment) {
        let is_due = |name: &NodeName| {
            let age = self.trends.get(name).and_then(|trend| trend.age(now));
            age.is_none_or(|age| age >= STEP)
        };
        let due: Vec<NodeName> = self.members().into_iter().filter(is_due).collect();
        for name in due {
            let sample = self.node(&name, now).stats.map(|stats| TrendSample {
                at: now,
                disk: Supply::Disk.left(stats),
                descriptors: Supply::Descriptors.left(stats),
            });
            if let Some(sample) = sample {
                self.trends.entry(name).or_default().note(sample);
            }
        }
    }
}
