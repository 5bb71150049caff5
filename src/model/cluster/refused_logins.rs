//! Owns how many logins a node refused lately. The node only counts them since its start.

use crate::collections::IntoTree;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;
use crate::text::Shown;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// How far back refusals count.
const LATELY: Duration = Duration::from_secs(300);

/// The logins that a node has refused since its start, by protocol.
pub(crate) type Refused = BTreeMap<Shown, u64>;

/// The counts of the last minutes; the latest last.
#[derive(Debug, Clone, Default)]
pub struct Refusals(VecDeque<(Moment, Refused)>);

impl Refusals {
    /// Whether the last count is above the one before it.
    pub fn is_rising(&self) -> bool {
        let mut sums = self.0.iter().rev().map(|(_, it)| it.values().sum::<u64>());
        sums.next()
            .zip(sums.next())
            .is_some_and(|(last, before)| last > before)
    }

    /// The logins refused lately, by protocol, and since when.
    pub fn lately(&self, now: Moment) -> Option<(Refused, Moment)> {
        let mut recent = self.0.iter().filter(|(at, _)| now.since(*at) <= LATELY);
        let ((since, first), (_, last)) = (recent.next()?, recent.next_back()?);
        let grown = last.iter().filter_map(|(protocol, count)| {
            let more = count.checked_sub(first.get(protocol).copied().unwrap_or(0))?;
            (more > 0).then(|| (protocol.clone(), more))
        });
        Some((grown.into_map(), *since))
    }
}

impl Model {
    pub(crate) fn note_refusals(&mut self, host: &HostName, now: Moment) {
        let Some(counts) = self.logins.get(host).and_then(|it| it.last()).cloned() else {
            return;
        };
        let Refusals(kept) = self.refusals.entry(host.clone()).or_default();
        let sum = |counts: &Refused| counts.values().sum::<u64>();
        // A restart resets the counts.
        kept.retain(|(at, before)| now.since(*at) <= LATELY && sum(before) <= sum(&counts));
        kept.push_back((now, counts));
    }
}
