//! Owns the metrics of the last few minutes, for charts. An unknown value is a gap, never zero.

use super::flow::{STEP, SampleSeries};
use crate::model::Model;
use crate::moment::Moment;
use std::collections::VecDeque;
use std::time::Duration;

/// How far back a chart reaches.
pub const SPAN: Duration = Duration::from_mins(15);

/// How long samples are kept: enough for a full chart of half an hour ago.
const KEPT: Duration = Duration::from_mins(45);

/// The metrics at one moment.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct MetricsSample {
    /// The time of the sample.
    pub at: Moment,
    /// Messages published per second.
    pub publish: Option<f64>,
    /// Messages delivered per second.
    pub deliver: Option<f64>,
    /// Messages acknowledged per second.
    pub ack: Option<f64>,
    /// Ready messages.
    pub ready: Option<f64>,
    /// Unacknowledged messages.
    pub unacknowledged: Option<f64>,
    /// Client connections.
    pub connections: Option<f64>,
    /// Whether the messages of unavailable queues are missing from the counts.
    pub lacks_queues: bool,
}

/// The metrics of the last few minutes, the latest last.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct MetricsHistory {
    samples: VecDeque<MetricsSample>,
    /// When the totals of the latest sample were read.
    seen_at: Option<Moment>,
    /// Whether the brokers' own earlier samples have been added.
    is_backfilled: bool,
    /// Whether `ready` leaves out the messages that streams keep.
    omits_streams: bool,
    /// Whether the latest sample is the empty one that marks a time without answers.
    is_silent: bool,
}

impl MetricsHistory {
    /// Takes a sample if the totals were queried again, successfully or not. They lack the messages
    /// of `unavailable` queues.
    pub fn take_sample(&mut self, model: &Model, unavailable: usize, now: Moment) {
        if !self.omits_streams && model.separates_streams() {
            // The samples so far include what the streams keep.
            self.omits_streams = true;
            if self.seen_at.take().is_some() {
                // The latest is taken again below.
                self.samples.pop_back();
            }
            self.samples
                .iter_mut()
                .for_each(|sample| sample.ready = None);
        }
        self.backfill(model, now);
        let seen_at = model.totals.seen_at();
        // One empty sample keeps a chart from drawing through the time without answers.
        let is_silent = model.totals.failure().is_some() && model.current_totals(now).is_none();
        let was_silent = std::mem::replace(&mut self.is_silent, is_silent);
        if seen_at.is_none() || (seen_at == self.seen_at && is_silent == was_silent) {
            return;
        }
        self.seen_at = seen_at;
        let figures = if model.sees_members() {
            model.figures(now)
        } else {
            model.figures_of_one_side(now)
        };
        let count = |figure: Option<u64>| figure.map(|figure| figure as f64);
        self.samples.push_back(MetricsSample {
            at: now,
            publish: figures.publish_rate,
            deliver: figures.deliver_rate,
            ack: figures.ack_rate,
            ready: count(model.waiting_messages(figures.ready)),
            unacknowledged: count(figures.unacknowledged),
            connections: count(model.connection_count(now)),
            lacks_queues: unavailable > 0,
        });
        while self
            .samples
            .front()
            .is_some_and(|it| now.since(it.at) > KEPT)
        {
            self.samples.pop_front();
        }
    }

    /// Puts the brokers' own samples before the first of ours, once.
    fn backfill(&mut self, model: &Model, now: Moment) {
        if self.is_backfilled {
            return;
        }
        let Some((flow, at)) = model.flow.last().zip(model.flow.seen_at()) else {
            return;
        };
        // Only the list of queues says whether streams are left out.
        if !flow.earlier_waiting.0.is_empty() && model.queues.last().is_none() {
            return;
        }
        // The brokers report zeros for the time before they started.
        let uptimes = model
            .nodes(now)
            .into_iter()
            .filter_map(|it| it.stats?.uptime_ms);
        let Some(uptime) = uptimes.max().map(Duration::from_millis) else {
            return;
        };
        self.is_backfilled = true;
        for (totals, step) in [
            (&flow.totals, STEP),
            (&flow.earlier, Duration::from_secs(60)),
        ] {
            let mut age = Duration::ZERO;
            // `back` counts from the newest sample. The oldest has no predecessor, and so no rates.
            for back in 0..totals.ready.0.len().saturating_sub(1) {
                age += step;
                if age > uptime {
                    break;
                }
                let count =
                    |series: &SampleSeries| series.0.iter().nth_back(back).map(|it| *it as f64);
                let per_second = |series: &SampleSeries| {
                    series
                        .steps(series.0.len())
                        .nth_back(back)
                        .map(|(before, after)| {
                            after.saturating_sub(before) as f64 / step.as_secs_f64()
                        })
                };
                let sample = MetricsSample {
                    at: at.earlier(age),
                    publish: per_second(&totals.published),
                    deliver: per_second(&totals.delivered),
                    ack: per_second(&totals.acknowledged),
                    ready: if self.omits_streams {
                        between_minutes(&flow.earlier_waiting, age)
                    } else {
                        count(&totals.ready)
                    },
                    unacknowledged: count(&totals.unacknowledged),
                    connections: None,
                    lacks_queues: false,
                };
                if self
                    .samples
                    .front()
                    .is_none_or(|first| sample.at.wall < first.at.wall)
                {
                    self.samples.push_front(sample);
                }
            }
        }
    }

    /// The samples as they were at `at`.
    #[must_use]
    pub fn until(&self, at: Moment) -> Self {
        let samples = self.samples.iter().filter(|sample| sample.at <= at);
        Self {
            samples: samples.copied().collect(),
            seen_at: self.seen_at,
            is_backfilled: self.is_backfilled,
            omits_streams: self.omits_streams,
            is_silent: self.is_silent,
        }
    }

    /// The samples, the latest last.
    pub fn samples(&self) -> &VecDeque<MetricsSample> {
        &self.samples
    }
}

/// The value of a series of minutes at this age, on the line between two of its samples.
fn between_minutes(series: &SampleSeries, age: Duration) -> Option<f64> {
    let back = usize::try_from(age.as_secs() / 60).ok()?;
    let sample = |back: usize| series.0.iter().nth_back(back).map(|count| *count as f64);
    let newer = sample(back.saturating_sub(1))?;
    Some(newer + (sample(back)? - newer) * (age.as_secs() % 60) as f64 / 60.0)
}

impl MetricsSample {
    /// Its age. A backfilled sample is older than rmqtop's monotonic clock, which shows zero for it, so it goes by the
    /// wall clock.
    pub fn age(&self, now: Moment) -> Duration {
        if self.at.elapsed.is_zero() {
            now.wall.duration_since(self.at.wall).unsigned_abs()
        } else {
            now.since(self.at)
        }
    }
}
