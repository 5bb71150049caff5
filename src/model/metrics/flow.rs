//! How messages and clients have moved in the last minutes, by the samples that the brokers keep. One
//! answer shows a trend, so `check` sees what the console sees.

use super::stops::{IdleChannel, Stop};
use crate::clients::identity::{Identity, Login};
use crate::model::{Model, freshness_limit};
use crate::moment::Moment;
use crate::name::{NodeName, QueueName, VhostName};
use crate::queues::drain::consumer::StalledConsumer;
use crate::queues::retention::Settings;
use crate::queues::row::{QueueFigures, QueueRow, QueueType};
use crate::queues::settings::Keys;
use crate::readings::source::SourceKind;
use crate::subject::Subject;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The time between two samples of the cluster's figures.
pub const STEP: Duration = Duration::from_secs(10);
/// How long unroutable messages are reported.
pub const UNROUTABLE_SPAN: Duration = Duration::from_secs(300);
/// How long churn must last.
pub const CHURN_MINUTES: usize = 3;

/// Samples at equal distances, the oldest first.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SampleSeries(pub Vec<u64>);

/// Samples at one resolution, for the past.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct DatedSamples {
    pub samples: Samples,
    /// The time of the counters' last sample, in seconds of the Unix epoch.
    pub end: i64,
    /// The seconds between two samples.
    pub step: u64,
}

/// What the samples show.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct FlowReport {
    pub totals: Totals,
    /// The same figures for an hour, a minute apart; only the first answer has them.
    pub earlier: Totals,
    /// The ready messages of that hour without what streams keep; empty without streams, or if it is not known.
    #[serde(default)]
    pub earlier_waiting: SampleSeries,
    /// The queues that hold messages, or that a threshold names.
    pub queues: Vec<QueueFlow>,
    pub exchanges: Vec<ExchangeFlow>,
    /// The clients that have published unroutable messages.
    pub unrouted_by: Vec<ConsumingClient>,
    /// The connections with the most channels.
    pub channel_users: Vec<ChannelUse>,
    /// The newest connections, during churn.
    pub newest_clients: Vec<ConsumingClient>,
    /// Each member's free disk space in the last hour, a minute apart.
    pub disks: BTreeMap<NodeName, SampleSeries>,
    /// Each member's memory, likewise.
    #[serde(default)]
    pub memory_used: BTreeMap<NodeName, SampleSeries>,
    /// The same for ten minutes, in finer steps.
    #[serde(default)]
    pub recent_memory: BTreeMap<NodeName, SampleSeries>,
    /// What uses the memory of each member with a memory alarm, the largest first.
    #[serde(default)]
    pub memory: BTreeMap<NodeName, Vec<(Shown, u64)>>,
    /// What the brokers do not count, or what would cost them too much.
    pub omitted: Vec<Shown>,
    #[serde(default)]
    pub stops: Vec<Stop>,
    #[serde(default)]
    pub idle_channels: Vec<IdleChannel>,
    #[serde(default)]
    pub stalled_readers: Vec<StalledReader>,
    /// The seconds between two reports of a classic queue, a connection or a member, if that is more than a step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub long_interval: Option<u64>,
    /// The virtual hosts with unroutable messages.
    #[serde(default)]
    pub unrouted: BTreeMap<VhostName, Unrouted>,
}

/// A reader of a stream that is behind, and takes no data.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StalledReader {
    pub vhost: VhostName,
    pub stream: QueueName,
    pub client: ConsumingClient,
    pub lag: u64,
    pub seconds: u64,
}

/// What the broker counts as unroutable in one virtual host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unrouted {
    pub messages: SampleSeries,
    /// Whether clients seem to use direct replies, which count as unroutable before 4.2 although they arrive.
    pub has_direct_replies: bool,
}

/// The figures of the whole cluster. All but the first two are counters.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Totals {
    pub ready: SampleSeries,
    pub unacknowledged: SampleSeries,
    pub published: SampleSeries,
    pub delivered: SampleSeries,
    pub acknowledged: SampleSeries,
    pub dropped: SampleSeries,
    pub returned: SampleSeries,
    pub opened: SampleSeries,
    #[serde(default)]
    pub closed: SampleSeries,
    pub connections: Option<u64>,
}

/// A queue, and its last ten minutes.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct QueueFlow {
    pub vhost: VhostName,
    pub name: QueueName,
    pub queue_type: Option<QueueType>,
    pub arguments: Keys,
    pub policies: Keys,
    pub policy: Option<Shown>,
    pub operator_policy: Option<Shown>,
    pub figures: QueueFigures,
    /// A minute apart.
    #[serde(flatten)]
    pub minutes: Samples,
    /// Only for a queue that may not drain.
    pub close_look: Option<CloseLook>,
    /// Whether a client has ever finished one of its messages.
    pub was_consumed: bool,
    /// Whether most deliveries were asked for with `basic.get`.
    pub is_polled: bool,
    /// Whether it holds messages that their publisher wanted on disk.
    pub is_persistent: bool,
    pub ready_bytes: Option<u64>,
    /// The memory of its process, and of the messages that it keeps there.
    pub memory: u64,
    /// The least that the segment files of a stream take, if the broker counts them.
    pub segment_bytes: Option<u64>,
    /// The members that have a copy.
    pub nodes: Vec<NodeName>,
    /// Dead letters that their target has not taken for a while.
    pub stuck_letters: u64,
    /// The `timestamp` that the publisher gave its first message, in seconds.
    pub head_timestamp: Option<i64>,
}

/// A queue's samples. The first two are lengths, whose last sample is the present. The others are
/// counters, which end one sample earlier.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Samples {
    pub ready: SampleSeries,
    pub unacknowledged: SampleSeries,
    /// The messages that are delayed, or held for dead lettering; empty if there were none.
    #[serde(skip_serializing_if = "SampleSeries::is_empty")]
    pub withheld: SampleSeries,
    pub published: SampleSeries,
    pub delivered: SampleSeries,
    pub redelivered: SampleSeries,
    /// The deliveries by `basic.get` that need an acknowledgement, as those of a look.
    pub fetched: SampleSeries,
    /// Acknowledgements, and deliveries that need none. In a list, only the more frequent of the two.
    pub finished: SampleSeries,
    /// The messages that no queue took; only of the cluster and of virtual hosts.
    pub dropped: SampleSeries,
}

/// What the broker says about a single queue.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CloseLook {
    /// Ten minutes, `STEP` apart.
    pub recent: Samples,
    /// An hour, a minute apart.
    pub hour: Samples,
    /// The most steps for which the queue worked without reporting its depth.
    pub unreported_steps: usize,
    /// The first few connections that consume, without rmqtop's own.
    pub clients: Vec<ConsumingClient>,
    /// The names of the other connections that consume.
    pub other_connections: Vec<Shown>,
    /// Whether a consumer has no channel. The samples then lack what it takes and acknowledges.
    pub has_uncounted_consumers: bool,
    /// The clients that hold messages and acknowledge none, while other consumers do.
    pub stalled: Vec<StalledConsumer>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ConsumingClient {
    pub connection: Shown,
    pub user: Option<Shown>,
    /// The name that the client gave its connection.
    pub application: Option<Shown>,
    /// When it connected, in seconds.
    pub connected_at: Option<i64>,
    /// Whether an alarm keeps the broker from reading it.
    pub is_blocked: bool,
    pub is_mqtt: bool,
    /// Its heartbeat timeout in seconds; zero if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heartbeat: Option<u64>,
    /// For how many seconds the broker has received nothing from it, at least.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub silent_for: Option<u64>,
}

impl ConsumingClient {
    pub fn identity(&self, model: &Model) -> Identity {
        let login = Login {
            name: self.application.clone(),
            user: self.user.clone(),
            connected_at: self
                .connected_at
                .map(|seconds| seconds.unsigned_abs().saturating_mul(1000)),
            ..Login::default()
        };
        model.identity_by(&self.connection, &login).into_owned()
    }

    /// `billing of user shop`, or `shop@10.0.0.5` without a name.
    pub fn describe(&self, model: &Model) -> String {
        let identity = self.identity(model);
        match self.user.as_ref().filter(|_| identity.is_named) {
            Some(user) => format!("{} of user {user}", identity.name),
            None => identity.name.to_string(),
        }
    }
}

/// An exchange's messages within `UNROUTABLE_SPAN`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExchangeFlow {
    pub vhost: VhostName,
    pub name: Shown,
    pub incoming: SampleSeries,
    pub routed: u64,
    /// Its type.
    #[serde(default)]
    pub kind: String,
    /// The keys of its bindings, if it loses messages and they were listed.
    #[serde(default)]
    pub keys: Option<Vec<Shown>>,
    /// The clients of its virtual host whose messages reach no queue.
    #[serde(default)]
    pub publishers: Vec<ConsumingClient>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChannelUse {
    pub client: ConsumingClient,
    pub channels: u64,
    pub limit: u64,
}

impl SampleSeries {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The samples that span the last `steps` steps, or all.
    pub fn tail(&self, steps: usize) -> &[u64] {
        self.0
            .get(self.0.len().saturating_sub(steps + 1)..)
            .unwrap_or_default()
    }

    /// The last `steps` steps, each as its two samples.
    pub fn steps(&self, steps: usize) -> impl DoubleEndedIterator<Item = (u64, u64)> {
        let samples = self.tail(steps).iter().copied();
        samples.clone().zip(samples.skip(1))
    }

    /// By how much a counter rose in the last `steps` steps. It falls when a member restarts.
    pub fn increase(&self, steps: usize) -> u64 {
        self.steps(steps)
            .map(|(before, after)| after.saturating_sub(before))
            .sum()
    }

    /// The sum of two counters; one that is missing adds nothing.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        let (mut longer, shorter) = if self.0.len() < other.0.len() {
            (other, self)
        } else {
            (self, other)
        };
        for (sum, sample) in longer.0.iter_mut().rev().zip(shorter.0.iter().rev()) {
            *sum += sample;
        }
        longer
    }

    /// Like `increase`, for samples that are `STEP` apart.
    pub fn increase_within(&self, span: Duration) -> u64 {
        self.increase(usize::try_from(span.as_secs() / STEP.as_secs()).unwrap_or(0))
    }

    /// For how many minutes a length has grown steadily, and by how much. A backlog that builds up fast counts
    /// after five minutes, a slow one after ten. The newest step may be only seconds long.
    pub fn growth(&self) -> Option<(usize, u64)> {
        [(10, 8, 10), (6, 5, 100)]
            .into_iter()
            .find_map(|(minutes, rising, least)| {
                let samples = self.tail(minutes);
                let (early, late) = (samples.first_chunk::<3>()?, samples.last_chunk::<3>()?);
                let grown = samples.last()?.checked_sub(*samples.first()?)?;
                let is_steady = self
                    .steps(minutes)
                    .filter(|(before, after)| after > before)
                    .count()
                    >= rising;
                let goes_on = late.last() > late.first() && late.iter().min() > early.iter().max();
                (is_steady && goes_on && grown > least).then_some((minutes, grown))
            })
    }
}

impl Totals {
    /// Messages that no queue took: those dropped, and those returned to their publishers.
    pub fn unroutable(&self) -> (u64, u64) {
        (
            self.dropped.increase_within(UNROUTABLE_SPAN),
            self.returned.increase_within(UNROUTABLE_SPAN),
        )
    }

    /// For how long no message has been unroutable, if publishing went on.
    pub fn routed_for(&self, of_vhost: Option<&Unrouted>) -> Option<RoutedSpell> {
        let losses = of_vhost.map_or_else(
            || self.dropped.clone().plus(self.returned.clone()).rises(),
            |own| own.messages.rises(),
        );
        let is_lossy = |step: &usize| losses.get(*step) > Some(&0);
        let quiet = (0..losses.len()).find(is_lossy)?;
        let was_steady = (quiet..quiet + 3).all(|step| is_lossy(&step));
        (quiet >= 2 && self.published.increase(quiet - 1) > 0).then(|| RoutedSpell {
            length: STEP * u32::try_from(quiet).unwrap_or(0),
            ends_steady_loss: was_steady,
        })
    }

    /// New connections per second, if there were too many in each of the last minutes. Closed ones are
    /// not counted, because they include HAProxy's health checks.
    pub fn churn(&self) -> Option<f64> {
        let open = self.connections?;
        let most_per_minute = if open >= 100 { open * 3 } else { 600 };
        let in_minute =
            |back: usize| self.opened.increase(6 * (back + 1)) - self.opened.increase(6 * back);
        (0..CHURN_MINUTES)
            .all(|back| in_minute(back) > most_per_minute)
            .then(|| in_minute(0) as f64 / 60.0)
    }
}

impl ExchangeFlow {
    pub fn is_celery_broadcast(&self) -> bool {
        self.name.raw() == "celeryev" || self.name.raw().split('.').next_back() == Some("pidbox")
    }

    /// At least this many of its messages reached no queue.
    pub fn lost(&self) -> u64 {
        self.incoming
            .increase_within(UNROUTABLE_SPAN)
            .saturating_sub(self.routed)
    }
}

impl QueueFlow {
    pub fn settings(&self) -> Settings {
        Settings::of(
            self.queue_type.as_ref(),
            &self.arguments,
            &self.policies,
            None,
        )
    }

    pub fn key(&self) -> (VhostName, QueueName) {
        (self.vhost.clone(), self.name.clone())
    }

    pub fn subject(&self) -> Subject {
        Subject::queue(&self.vhost, &self.name)
    }
}

impl Model {
    pub fn current_flow(&self, now: Moment) -> Option<&FlowReport> {
        if self.changes.splits.includes(self.flow.seen_at()?.wall) {
            return None;
        }
        self.flow
            .current(now, freshness_limit(SourceKind::Flow))
            .map(Box::as_ref)
    }

    /// How many dead letters are stuck in this queue.
    pub fn stuck_letters(&self, row: &QueueRow, now: Moment) -> Option<u64> {
        let mut queues = self.current_flow(now)?.queues.iter();
        queues
            .find(|it| it.stuck_letters > 0 && it.name == row.name && it.vhost == row.vhost)
            .map(|it| it.stuck_letters)
    }
}

/// The time since the last unroutable message.
#[derive(Debug, Clone, Copy)]
pub struct RoutedSpell {
    pub length: Duration,
    /// Otherwise it may only lie between two runs of a job.
    pub ends_steady_loss: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case::slow(&[0, 2, 4, 6, 8, 10, 12, 14, 16, 18, 20], Some((10, 20)))]
    #[case::fast(&[0, 0, 0, 0, 0, 50, 100, 150, 200, 250, 250], Some((6, 250)))]
    #[case::a_batch(&[0, 0, 0, 0, 0, 0, 0, 9000, 9000, 9000, 9000], None)]
    #[case::draining(&[0, 100, 200, 300, 400, 500, 600, 700, 800, 900, 500], None)]
    #[case::swinging(&[0, 500, 20, 600, 10, 400, 0, 700, 30, 500, 900], None)]
    #[case::unknown(&[], None)]
    fn only_steady_growth_counts(#[case] samples: &[u64], #[case] growth: Option<(usize, u64)>) {
        assert_eq!(SampleSeries(samples.to_vec()).growth(), growth);
    }

    #[test]
    fn a_storm_of_reconnections_is_no_churn() {
        let of = |opened: Vec<u64>| {
            Totals {
                opened: SampleSeries(opened),
                connections: Some(100),
                ..Totals::default()
            }
            .churn()
        };
        assert_eq!(of((0..60).map(|step| step * 60).collect()), Some(6.0));
        assert_eq!(
            of((0..60)
                .map(|step| if step < 55 { 0 } else { 9000 })
                .collect()),
            None
        );
    }
}
