//! Owns the metrics of the last few minutes, for charts. An unknown value is a gap, never zero.

use crate::model::Model;
use crate::model::moment::Moment;
use std::collections::VecDeque;
use std::time::Duration;

/// How far back a chart reaches.
pub const SPAN: Duration = Duration::from_secs(15 * 60);

/// How long samples are kept: enough for a full chart of half an hour ago.
const KEPT: Duration = Duration::from_secs(45 * 60);

/// The metrics at one moment.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample {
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
pub struct History {
    samples: VecDeque<Sample>,
    seen_at: Option<Moment>,
}

impl History {
    /// Takes a sample if the totals were queried again, successfully or not. They lack the messages
    /// of `unavailable` queues.
    pub fn look(&mut self, model: &Model, unavailable: usize, now: Moment) {
        let seen_at = model.totals.seen_at();
        if seen_at.is_none() || seen_at == self.seen_at {
            return;
        }
        self.seen_at = seen_at;
        let figures = model.figures(now);
        let count = |figure: Option<u64>| figure.map(|figure| figure as f64);
        self.samples.push_back(Sample {
            at: now,
            publish: figures.publish_rate,
            deliver: figures.deliver_rate,
            ack: figures.ack_rate,
            ready: count(figures.ready),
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

    /// The samples as they were at `at`.
    #[must_use]
    pub fn until(&self, at: Moment) -> Self {
        let samples = self.samples.iter().filter(|sample| sample.at <= at);
        Self {
            samples: samples.copied().collect(),
            seen_at: self.seen_at,
        }
    }

    /// The samples, the latest last.
    pub fn samples(&self) -> &VecDeque<Sample> {
        &self.samples
    }
}
