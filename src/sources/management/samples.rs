//! Reads the samples that the brokers keep of the last day. Used by `history` and by charts of an hour or a day.

mod queues;

use super::flow::series;
use super::wire::{self, count_at, text_at};
use super::{Api, ClusterView, expect_ok};
use crate::polling::poller::unhurried;
use jiff::Timestamp;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{ChartSeries, ChartStep, PastTraffic, SampleQuery, Window};
use rmqtop_model::{DatedSamples, HostName, SourceFailure, SourceKind, Subject, VhostName, clock};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

/// For how many seconds the brokers keep samples by default, and how far apart. Queues have only the first two.
const RETENTION: [(i64, i64); 4] = [(600, 10), (3600, 60), (28_800, 600), (86_400, 1800)];
const RATES: &str = "name,message_stats.publish_details.samples,message_stats.deliver_get_details.samples,\
    message_stats.drop_unroutable_details.samples";
const LENGTHS: &str = "queue_totals,messages_ready_details,messages_unacknowledged_details";
/// The counter rises with every report of a member, and so dates its uptime.
const UPTIMES: &str = "nodes?node_stats_age=600&node_stats_incr=5&columns=name,running,uptime,context_switches_details.samples";
const UPTIME_STEP: Duration = Duration::from_secs(5);
const MOST_VHOSTS: usize = 200;
const LIMIT: Duration = Duration::from_secs(20);

/// The member that is asked.
#[derive(Debug)]
pub struct SampleReader {
    api: Arc<Api>,
    host: HostName,
    traffic: PastTraffic,
    queues: Option<u64>,
}

/// The resolutions that cover so many seconds, the finest first.
fn resolutions(seconds: i64) -> impl Iterator<Item = (String, i64)> {
    let needed = RETENTION.iter().filter(|(age, _)| *age < seconds).count() + 1;
    RETENTION.into_iter().take(needed).map(|(age, step)| {
        (
            format!(
                "msg_rates_age={age}&msg_rates_incr={step}&lengths_age={age}&lengths_incr={step}"
            ),
            step,
        )
    })
}

/// How long a member has run. The API's figure is as old as the member's last report.
fn uptime(node: &Value) -> Option<Duration> {
    if node.get("running") != Some(&Value::Bool(true)) {
        return None;
    }
    let reported = count_at(node, "/uptime")?;
    let counter = series(node, "/context_switches").0;
    let unchanged = counter.chunk_by(u64::eq).next_back();
    let unchanged = unchanged.filter(|run| run.first() > Some(&0));
    let steps = unchanged.map_or(0, |run| run.len().saturating_sub(1));
    Some(Duration::from_millis(reported) + UPTIME_STEP * u32::try_from(steps).ok()?)
}

impl SampleReader {
    pub(crate) async fn open(api: Arc<Api>) -> Result<Self, SourceFailure> {
        let (host, counted) = ClusterView::new(Arc::clone(&api), SourceKind::Flow)
            .responder()
            .await;

        let mut reader = Self {
            api,
            host,
            traffic: PastTraffic::default(),
            queues: counted?,
        };
        // A user without the tag monitoring may not list the members.
        let nodes = reader.list(UPTIMES).await.unwrap_or_default();
        for node in &nodes {
            let start = uptime(node).map(|uptime| clock::now().earlier(uptime).wall);
            reader
                .traffic
                .starts
                .extend(text_at(node, "/name").map(|name| (name, start)));
        }
        Ok(reader)
    }

    async fn get(&self, path: &str) -> Result<Value, SourceFailure> {
        wire::whole(&expect_ok(
            self.api.get_within(&self.host, path, LIMIT, None).await?,
        )?)
    }

    async fn list(&self, path: &str) -> Result<Vec<Value>, SourceFailure> {
        Ok(Box::pin(
            self.api
                .optional_rows(&self.host, path, |row| Some(row.clone())),
        )
        .await?
        .unwrap_or_default()
        .rows)
    }

    /// The brokers report zeros for the time before they started.
    fn first_start(&self) -> Option<Timestamp> {
        self.traffic.starts.values().flatten().min().copied()
    }

    pub async fn chart(&self, query: &SampleQuery) -> Result<ChartSeries, SourceFailure> {
        let (path, minutes) = match &query.queue {
            Some(Subject::Queue { vhost, name }) => (
                format!(
                    "queues/{}/{}",
                    encoded(vhost.0.raw()),
                    encoded(name.0.raw())
                ),
                query.minutes.min(60),
            ),
            Some(Subject::Vhost(vhost)) => (
                format!("vhosts/{}", encoded(vhost.0.raw())),
                query.minutes.min(60),
            ),
            _ => ("overview".to_owned(), query.minutes),
        };
        let mut samples = ChartSeries::default();
        for (range, step) in resolutions(i64::from(minutes) * 60) {
            let row = self
                .get(&format!("{path}?{range}&columns=node,{RATES},{LENGTHS}"))
                .await?;
            add_older(&mut samples, &row, step, self.first_start());
        }
        Ok(samples)
    }

    /// One request follows the other, to spare the broker. With more than `most_queues`, these are left out.
    /// A console does this when it starts, so plans and a reading of Usage go first.
    pub async fn traffic(
        self,
        window: Window,
        most_queues: u64,
    ) -> Result<PastTraffic, SourceFailure> {
        unhurried(Box::pin(self.read_traffic(window, most_queues))).await
    }

    async fn read_traffic(
        mut self,
        window: Window,
        most_queues: u64,
    ) -> Result<PastTraffic, SourceFailure> {
        let since = self
            .first_start()
            .map_or(window.since, |first| first.max(window.since));
        let seconds = clock::now().wall.duration_since(since).as_secs();
        let vhosts = self
            .list("vhosts?disable_stats=true&columns=name")
            .await
            .unwrap_or_default();
        for (range, step) in resolutions(seconds) {
            let cluster = self
                .get(&format!("overview?{range}&columns=node,{RATES}"))
                .await?;
            self.traffic
                .flows
                .entry(None)
                .or_default()
                .push(dated(&cluster, step));
            if !(2..=MOST_VHOSTS).contains(&vhosts.len()) {
                continue;
            }
            let named = |row: &Value| Some((VhostName(text_at(row, "/name")?), dated(row, step)));
            let page = Box::pin(self.api.optional_rows(
                &self.host,
                &format!("vhosts?{range}&columns={RATES}"),
                named,
            ))
            .await?;
            for (name, samples) in page.unwrap_or_default().rows {
                self.traffic
                    .flows
                    .entry(Some(name))
                    .or_default()
                    .push(samples);
            }
        }
        if let Err(failure) = Box::pin(self.add_queues(window, most_queues)).await {
            self.traffic
                .missing
                .push(format!("the queues' samples: {failure}"));
        }
        Ok(self.traffic)
    }
}

/// The broker's clock counts unless it is plainly wrong.
fn sample_time(sample: Option<&Value>, step: i64) -> i64 {
    let now = clock::now().wall.as_second();
    let stamp = sample.and_then(|sample| Some(sample.get("timestamp")?.as_i64()? / 1000));
    stamp
        .filter(|at| (-step..=3 * step).contains(&(now - at)))
        .unwrap_or(now - step / 2)
}

fn dated(row: &Value, step: i64) -> DatedSamples {
    // Lengths are one sample ahead of the counters.
    let newest = [
        "/message_stats/publish_details/samples/0",
        "/message_stats/deliver_get_details/samples/0",
        "/messages_ready_details/samples/1",
    ]
    .into_iter()
    .find_map(|pointer| row.pointer(pointer));
    DatedSamples {
        samples: super::flow::queues::samples(row),
        end: sample_time(newest, step),
        step: step.unsigned_abs(),
    }
}

/// Puts the steps of `row` before those that `samples` has already.
fn add_older(samples: &mut ChartSeries, row: &Value, step: i64, first: Option<Timestamp>) {
    let lengths = row.get("queue_totals").unwrap_or(row);
    for (known, details, is_counter) in [
        (
            &mut samples.published,
            row.pointer("/message_stats/publish_details"),
            true,
        ),
        (
            &mut samples.delivered,
            row.pointer("/message_stats/deliver_get_details"),
            true,
        ),
        (
            &mut samples.ready,
            lengths.get("messages_ready_details"),
            false,
        ),
        (
            &mut samples.unacknowledged,
            lengths.get("messages_unacknowledged_details"),
            false,
        ),
    ] {
        let Some(all) = details.and_then(|details| details.get("samples")?.as_array()) else {
            continue;
        };
        let newest = sample_time(all.first(), step);
        let older =
            all.iter()
                .zip(all.iter().skip(1))
                .zip(0..)
                .filter_map(|((later, earlier), back)| {
                    // Without the uptimes, only a counter shows when the samples begin.
                    let value = count_at(later, "/sample")
                        .filter(|value| *value > 0 || !is_counter || first.is_some())?;
                    let value = if is_counter {
                        value.checked_sub(count_at(earlier, "/sample")?)? as f64 / step as f64
                    } else {
                        value as f64
                    };
                    let to = Timestamp::from_second(newest - back * step).ok()?;
                    let to = known.first().map_or(to, |next| next.from.min(to));
                    let from = Timestamp::from_second(newest - (back + 1) * step).ok()?;
                    (from < to && Some(from) >= first).then_some(ChartStep { from, to, value })
                });
        let older: Vec<ChartStep> = older.collect();
        known.splice(..0, older.into_iter().rev());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[rstest::rstest]
    #[case::just_reported(&[9, 8, 7], 100)]
    #[case::rare_statistics(&[9, 9, 9, 9, 9, 8, 8], 120)]
    #[case::no_samples(&[], 100)]
    #[case::no_counter(&[0, 0, 0], 100)]
    fn an_uptime_includes_the_age_of_its_report(
        #[case] newest_first: &[u64],
        #[case] seconds: u64,
    ) {
        let samples: Value = newest_first
            .iter()
            .map(|sample| json!({"sample": sample}))
            .collect();
        let node = json!({"running": true, "uptime": 100_000, "context_switches_details": {"samples": samples}});
        assert_eq!(uptime(&node), Some(Duration::from_secs(seconds)));
    }
}
