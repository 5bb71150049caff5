//! The brokers' samples of the last day. They are kept in memory, and a member that restarts takes its share with it.

use crate::{DatedSamples, IntoTree, QueuePast, Shown, Subject, VhostName};
use jiff::Timestamp;
use std::collections::BTreeMap;

/// A length, or a rate per second, during some time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ChartStep {
    pub from: Timestamp,
    pub to: Timestamp,
    pub value: f64,
}

/// What a chart draws of the cluster or a queue. Older steps come first, and are longer.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ChartSeries {
    pub published: Vec<ChartStep>,
    pub delivered: Vec<ChartStep>,
    pub ready: Vec<ChartStep>,
    pub unacknowledged: Vec<ChartStep>,
}

/// A request for the samples of a chart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SampleQuery {
    /// `None` for the whole cluster.
    pub queue: Option<Subject>,
    pub minutes: u32,
}

#[derive(Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct PastTraffic {
    /// Of the cluster, which has no name, and of each virtual host; the finest first.
    #[serde(serialize_with = "to_list", deserialize_with = "from_list")]
    pub flows: Flows,
    pub queues: Vec<QueuePast>,
    /// How far back the queues were screened.
    pub queues_since: Option<Timestamp>,
    /// How old a queue's depth may be, in seconds.
    pub delay: u64,
    /// What was left out.
    pub missing: Vec<String>,
    /// Each member, and when it started if it runs.
    pub starts: BTreeMap<Shown, Option<Timestamp>>,
}

type Flows = BTreeMap<Option<VhostName>, Vec<DatedSamples>>;

/// The keys of a JSON object cannot be null.
fn to_list<S: serde::Serializer>(flows: &Flows, out: S) -> Result<S::Ok, S::Error> {
    out.collect_seq(flows)
}

fn from_list<'de, D: serde::Deserializer<'de>>(list: D) -> Result<Flows, D::Error> {
    let list: Vec<_> = serde::Deserialize::deserialize(list)?;
    Ok(list.into_iter().into_map())
}

impl PastTraffic {
    /// The time of the oldest sample.
    pub fn reach(&self) -> Option<Timestamp> {
        let coarsest = self.flows.get(&None)?.last()?;
        let steps = coarsest
            .samples
            .published
            .0
            .len()
            .max(coarsest.samples.ready.0.len())
            .checked_sub(1);
        let oldest = steps.and_then(|steps| {
            Timestamp::from_second(
                coarsest
                    .end
                    .saturating_sub_unsigned(steps as u64 * coarsest.step),
            )
            .ok()
        });
        oldest.max(self.starts.values().flatten().min().copied())
    }
}
