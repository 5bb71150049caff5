//! What an application or a queue is doing, as figures and in words.

use crate::collections::Ordered;
use crate::text::format::{self, byte_rate, bytes};
use serde::{Deserialize, Serialize};

/// Rates are per second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Figure {
    Publishes,
    Deliveries,
    Redeliveries,
    Unroutable,
    Fetches,
    EmptyPolls,
    BytesIn,
    BytesOut,
    NewConnections,
    NewChannels,
    /// The member's rate, and this client's work fits it.
    LikelyNewChannels,
    /// The same for declarations.
    LikelyDeclarations,
    Declarations,
    /// Queues that are created and deleted again.
    NewQueues,
    LikelyNewQueues,
    /// Unacknowledged messages on channels without a prefetch limit.
    WithoutPrefetch,
    /// Messages on channels that still hold all that they were ever given.
    NeverAcknowledged,
    /// The reductions of busy channels that move hardly any messages.
    RequestWork,
    Uncommitted,
    Unacknowledged,
    Messages,
    MessageBytes,
    Mailbox,
    Connections,
    Channels,
    Consumers,
    Queues,
}

/// The figures that are not zero.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Figures(Vec<(Figure, f64)>);

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates"
)]
pub(super) fn rounded(value: f64) -> u64 {
    value.round() as u64
}

impl Figure {
    /// Roughly how many reductions one of them costs, or is worth beside those that do. Connections, channels and
    /// declarations were measured on 4.3; the others only decide what is said first.
    pub const fn weight(self) -> f64 {
        match self {
            Self::NewConnections | Self::NewQueues | Self::LikelyNewQueues => 21_000.0,
            Self::Declarations
            | Self::LikelyDeclarations
            | Self::NewChannels
            | Self::LikelyNewChannels => 4000.0,
            Self::Redeliveries | Self::Unroutable | Self::Fetches => 1000.0,
            Self::Publishes | Self::Deliveries | Self::EmptyPolls => 500.0,
            Self::Uncommitted => 2000.0,
            Self::Connections | Self::Queues | Self::NeverAcknowledged => 20.0,
            Self::Channels | Self::Unacknowledged | Self::WithoutPrefetch | Self::Mailbox => 10.0,
            Self::Messages | Self::Consumers => 2.0,
            Self::BytesIn | Self::BytesOut => 0.1,
            Self::MessageBytes | Self::RequestWork => 0.0,
        }
    }

    /// A smaller value is not worth saying.
    const fn least(self) -> f64 {
        match self {
            Self::BytesIn | Self::BytesOut | Self::Mailbox => 100.0,
            Self::Connections | Self::Channels | Self::Consumers | Self::Queues => 2.0,
            Self::MessageBytes
            | Self::WithoutPrefetch
            | Self::NeverAcknowledged
            | Self::RequestWork => f64::INFINITY,
            Self::Publishes
            | Self::Deliveries
            | Self::Redeliveries
            | Self::Unroutable
            | Self::Fetches
            | Self::EmptyPolls
            | Self::NewConnections
            | Self::NewChannels
            | Self::LikelyNewChannels
            | Self::LikelyDeclarations
            | Self::Declarations
            | Self::NewQueues
            | Self::LikelyNewQueues
            | Self::Uncommitted
            | Self::Unacknowledged
            | Self::Messages => 0.1,
        }
    }
}

impl Figures {
    pub fn get(&self, figure: Figure) -> f64 {
        self.0
            .iter()
            .find(|(own, _)| *own == figure)
            .map_or(0.0, |(_, value)| *value)
    }

    pub fn count(&self, figure: Figure) -> u64 {
        rounded(self.get(figure))
    }

    pub fn add(&mut self, figure: Figure, value: f64) {
        if value <= 0.0 {
            return;
        }
        match self.0.iter_mut().find(|(own, _)| *own == figure) {
            Some((_, sum)) => *sum += value,
            None => self.0.push((figure, value)),
        }
    }

    /// Drops what a queue shares with the client that uses it.
    pub fn keep_contents(&mut self) {
        self.0.retain(|(figure, _)| {
            matches!(
                figure,
                Figure::Queues | Figure::Messages | Figure::MessageBytes
            )
        });
    }

    pub fn add_all(&mut self, other: &Self) {
        other
            .0
            .iter()
            .for_each(|(figure, value)| self.add(*figure, *value));
    }

    /// Messages a second that go in, and that go out.
    pub fn traffic(&self) -> (f64, f64) {
        (
            self.get(Figure::Publishes),
            self.get(Figure::Deliveries) + self.get(Figure::Fetches),
        )
    }

    /// The three that matter most.
    pub(super) fn describe(&self) -> Option<String> {
        let mut all: Vec<_> = self
            .0
            .iter()
            .copied()
            .filter(|(figure, value)| *value >= figure.least())
            .collect();
        all.retain(|(figure, value)| {
            *figure != Figure::Channels || *value > self.get(Figure::Connections)
        });
        all.order_by(|one, other| {
            (other.1 * other.0.weight()).total_cmp(&(one.1 * one.0.weight()))
        });
        let phrases: Vec<String> = all
            .into_iter()
            .take(3)
            .map(|(figure, value)| self.phrase(figure, value))
            .collect();
        (!phrases.is_empty()).then(|| phrases.join("; "))
    }

    fn phrase(&self, figure: Figure, value: f64) -> String {
        let count = format::count(rounded(value));
        let rate = if value < 9.95 {
            format!("{value:.1}")
        } else {
            count.clone()
        };
        let messages = if rounded(value) == 1 {
            "message"
        } else {
            "messages"
        };
        let is_queue = self.get(Figure::Queues) > 0.0 && self.get(Figure::Connections) < 1.0;
        match figure {
            Figure::Publishes => format!("in {rate}/s"),
            Figure::Deliveries => format!("out {rate}/s"),
            Figure::Redeliveries if is_queue => format!("redelivers {rate} messages a second"),
            Figure::Redeliveries => format!("gets {rate} redeliveries a second"),
            Figure::Unroutable => format!("sends {rate} unroutable messages a second"),
            Figure::Fetches if is_queue => format!("is polled for {rate} messages a second"),
            Figure::Fetches => format!("polls for {rate} messages a second"),
            Figure::EmptyPolls if is_queue => format!("is polled in vain {rate} times a second"),
            Figure::EmptyPolls => format!("polls an empty queue {rate} times a second"),
            Figure::BytesIn => format!("sends {}", byte_rate(value)),
            Figure::BytesOut => format!("receives {}", byte_rate(value)),
            Figure::NewConnections => format!("opens {rate} connections a second"),
            Figure::NewChannels => format!("opens {rate} channels a second"),
            Figure::LikelyNewChannels => format!("probably opens {rate} channels a second"),
            Figure::Declarations => format!("declares {rate} queues a second"),
            Figure::LikelyDeclarations => format!("probably declares {rate} queues a second"),
            Figure::NewQueues => format!("creates {rate} queues a second"),
            Figure::LikelyNewQueues => format!("probably creates {rate} queues a second"),
            Figure::Uncommitted => format!("has {count} {messages} in an open transaction"),
            Figure::Unacknowledged | Figure::WithoutPrefetch | Figure::NeverAcknowledged => {
                format!("holds {count} unacknowledged {messages}")
            }
            Figure::Messages if self.get(Figure::MessageBytes) > 0.0 => format!(
                "holds {count} {messages} ({})",
                self.phrase(Figure::MessageBytes, self.get(Figure::MessageBytes))
            ),
            Figure::Messages => format!("holds {count} {messages}"),
            Figure::MessageBytes => bytes(rounded(value)),
            Figure::RequestWork => "makes many requests".to_owned(),
            Figure::Mailbox => format!("is {count} tasks behind"),
            Figure::Connections => format!("has {count} connections"),
            Figure::Channels => format!("has {count} channels"),
            Figure::Consumers => format!("has {count} consumers"),
            Figure::Queues if is_queue => format!("{count} queues"),
            Figure::Queues => format!("has {count} queues"),
        }
    }
}
