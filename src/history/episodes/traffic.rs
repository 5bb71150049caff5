//! The brokers' samples of the last day, and the gaps in them. They are kept in memory, and a member that restarts takes its
//! share of the past with it.

use super::{Episode, IncidentKind};
use crate::chronicle::Context;
use crate::evidence::coverage::LogSource;
use crate::evidence::event::Event;
use jiff::Timestamp;
use rmqtop_model::text::format::rate;
use rmqtop_model::{
    DatedSamples, IntoTree, Program, QueuePast, SampleSeries, Shown, StoppedActivity, Subject,
    VhostName,
};
use std::collections::BTreeMap;

/// A flow is steady after this many active steps in a row.
const STEADY: usize = 4;
/// A flow with this many gaps comes in batches.
const BATCHES: usize = 5;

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
    pub(crate) fn reach(&self) -> Option<Timestamp> {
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

/// The silences that the live detector would have found at some sample, each with the rate before it.
fn gaps(dated: &DatedSamples, counter: &SampleSeries) -> Vec<(Timestamp, Option<Timestamp>, f64)> {
    let time = |ago: u64| Timestamp::from_second(dated.end.saturating_sub_unsigned(ago)).ok();
    let mut found: Vec<(Timestamp, Option<Timestamp>, f64)> = Vec::new();
    let mut until = counter.clone();
    for ago in (0..counter.0.len() as u64).map(|back| back * dated.step) {
        let silence = until.silence(dated.step).filter(|silence| {
            let quiet = usize::try_from(silence.seconds / dated.step).unwrap_or(0);
            let is_usual = |rise: &u64| *rise as f64 * 3.0 >= silence.rate * dated.step as f64;
            silence.rate * silence.seconds as f64 >= 20.0
                && until
                    .rises()
                    .into_iter()
                    .skip(quiet + 1)
                    .take_while(is_usual)
                    .count()
                    >= STEADY
        });
        if let Some(silence) = silence
            && found
                .last()
                .is_none_or(|(start, ..)| time(ago) < Some(*start))
        {
            found.extend(
                time(ago + silence.seconds)
                    .map(|start| (start, time(ago).filter(|_| ago > 0), silence.rate)),
            );
        }
        until.0.pop();
    }
    found
}

/// The gaps of the cluster, and those that only one virtual host had.
pub(crate) fn episodes(context: &Context<'_>) -> Vec<Episode> {
    let traffic = &context.evidence.traffic;
    let last_start = traffic.starts.values().flatten().max();
    let mut found: Vec<Episode> = Vec::new();
    for (vhost, dated) in traffic
        .flows
        .iter()
        .flat_map(|(vhost, all)| all.iter().map(move |dated| (vhost.as_ref(), dated)))
    {
        let names = Vec::from_iter(vhost.map(|vhost| vhost.0.clone()));
        let place = vhost.map_or_default(|vhost| format!(" in the vhost {vhost}"));
        for (activity, verb, counter) in [
            (
                StoppedActivity::Publishing,
                "publishing",
                &dated.samples.published,
            ),
            (
                StoppedActivity::Consuming,
                "consuming",
                &dated.samples.delivered,
            ),
        ] {
            let gaps = gaps(dated, counter);
            for (start, end, usual) in gaps
                .iter()
                .filter(|_| vhost.is_none() || gaps.len() < BATCHES)
            {
                // Its clients may only have moved to a member that has restarted since.
                let is_partial =
                    last_start > Some(start) || traffic.starts.values().any(Option::is_none);
                let is_known = found.iter().any(|known| {
                    (known.names.is_empty() || known.names == names) && known.spans(*start, 60, 0)
                });
                if is_known || (is_partial && vhost.is_some()) {
                    continue;
                }
                let members = if is_partial {
                    " on the members that have run since"
                } else {
                    ""
                };
                let title = format!("{verb}{place} ({} before) stopped{members}", rate(*usual));
                found.push(Episode {
                    end: *end,
                    names: names.clone(),
                    activity: Some(activity),
                    ..Episode::new(IncidentKind::TrafficGap, *start, title)
                });
            }
        }
    }
    found
}

/// The starts of the members whose logs do not tell them.
pub(crate) fn unlogged_starts(context: &Context<'_>) -> Vec<Episode> {
    let mut found = Vec::new();
    for (node, start) in &context.evidence.traffic.starts {
        let host = context.host_of(node.raw());
        let is_logged = |at: &Timestamp| {
            context.covers(&host, LogSource::Journal, *at)
                || context.around(*at, 10, 90).iter().any(|(record, event)| {
                    record.host == host && *event == Event::Starting(Program::Broker)
                })
        };
        found.extend(start.filter(|at| !is_logged(at)).map(|at| Episode {
            host: Some(host.clone()),
            program: Some(Program::Broker),
            end: Some(at),
            ..Episode::new(
                IncidentKind::Start,
                at,
                format!("the broker on {host} started"),
            )
        }));
    }
    found
}
