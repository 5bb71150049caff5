//! The habits that waste a broker's work or memory, each with what to change. Used by the pane Usage and by findings.

use super::{Figure, Figures, figures};
use crate::collections::Ordered;
use crate::text::Shown;
use crate::text::format::{bytes, count, rate};

/// Fewer operations a second are no burden.
const OFTEN: f64 = 5.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Habit {
    ConnectionChurn,
    ChannelChurn,
    QueueChurn,
    Redeclaring,
    Polling,
    Requeueing,
    Unroutable,
    NoPrefetch,
    Hoarding,
    OpenTransaction,
    LargeMessages,
    ManyConnections,
    ManyChannels,
    ManyQueues,
    Backlog,
    FanOut,
    Scraping,
    ManyConsumers,
    /// Work that no message explains, and no other habit.
    Requests,
}

/// A habit of one row.
#[derive(Debug, Clone, PartialEq)]
pub struct UsagePattern {
    pub habit: Habit,
    /// A few words, with the figure that shows it.
    pub words: String,
    /// For the order of a row's patterns, in reductions a second.
    pub(super) weight: f64,
}

/// Each habit with its figure, the least value that counts, and the words around that value.
#[rustfmt::skip]
const SIGNS: [(Habit, Figure, f64, &str, &str); 20] = [
    (Habit::ConnectionChurn, Figure::NewConnections, 1.0, "opens ", " connections/s"),
    (Habit::ChannelChurn, Figure::NewChannels, 2.0, "opens ", " channels/s"),
    (Habit::ChannelChurn, Figure::LikelyNewChannels, 2.0, "probably opens ", " channels/s"),
    (Habit::QueueChurn, Figure::NewQueues, 1.0, "creates ", " queues/s"),
    (Habit::QueueChurn, Figure::LikelyNewQueues, 1.0, "probably creates ", " queues/s"),
    (Habit::Redeclaring, Figure::Declarations, 2.0, "redeclares ", " queues/s"),
    (Habit::Redeclaring, Figure::LikelyDeclarations, 2.0, "probably redeclares ", " queues/s"),
    (Habit::Polling, Figure::EmptyPolls, OFTEN, "", " empty polls/s"),
    (Habit::Polling, Figure::Fetches, OFTEN, "", " polls/s"),
    (Habit::Requeueing, Figure::Redeliveries, OFTEN, "", " redeliveries/s"),
    (Habit::Unroutable, Figure::Unroutable, OFTEN, "", " unroutable/s"),
    (Habit::Hoarding, Figure::NeverAcknowledged, 10.0, "never acked, holds ", ""),
    (Habit::NoPrefetch, Figure::WithoutPrefetch, 100.0, "no prefetch limit, holds ", ""),
    (Habit::Hoarding, Figure::Unacknowledged, 2000.0, "", " unacked"),
    (Habit::OpenTransaction, Figure::Uncommitted, 100.0, "", " uncommitted"),
    (Habit::ManyConnections, Figure::Connections, 100.0, "", " connections"),
    (Habit::ManyChannels, Figure::Channels, 200.0, "", " channels"),
    (Habit::ManyConsumers, Figure::Consumers, 200.0, "", " consumers"),
    (Habit::ManyQueues, Figure::Queues, 100.0, "", " queues"),
    (Habit::Backlog, Figure::Messages, 10_000.0, "backlog of ", ""),
];

impl Habit {
    /// What to change.
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::ConnectionChurn => {
                "keep one connection open and reuse it, or put a pooling proxy in front"
            }
            Self::ChannelChurn => "keep one channel open for each thread, and reuse it",
            Self::QueueChurn => {
                "reuse one reply queue, or use direct reply-to (amq.rabbitmq.reply-to)"
            }
            Self::Redeclaring => "declare queues once, when the application connects",
            Self::Polling => "subscribe with basic.consume instead of polling with basic.get",
            Self::Requeueing => {
                "the consumer should reject without requeue, so that the message is dead-lettered"
            }
            Self::Unroutable => "bind a queue for these messages, or stop publishing them",
            Self::NoPrefetch => {
                "set a prefetch limit with basic.qos, such as 100, before subscribing"
            }
            Self::Hoarding => {
                "acknowledge each message when it is done, and keep the prefetch limit low"
            }
            Self::OpenTransaction => {
                "commit sooner, or use publisher confirms instead of transactions"
            }
            Self::LargeMessages => "store large payloads elsewhere, and send a reference",
            Self::ManyConnections => "close connections after use, and share one in each process",
            Self::ManyChannels => "close channels after use, and reuse one for each thread",
            Self::ManyQueues => {
                "delete queues after use, or let a policy with `expires` remove unused ones"
            }
            Self::ManyConsumers => {
                "subscribe once to each queue, and cancel a consumer before replacing it"
            }
            Self::Requests => {
                "look for a loop of declare, bind, or consume and cancel, and do each only once"
            }
            Self::Backlog => {
                "add consumers, or cap the queue with a policy (max-length or message-ttl)"
            }
            Self::FanOut => {
                "bind fewer queues, with narrower keys, or let the readers share a stream"
            }
            Self::Scraping => {
                "poll less often and ask only for some columns, or use the Prometheus plugin"
            }
        }
    }
}

impl UsagePattern {
    pub(super) fn fan_out(copies: f64, words: String) -> Self {
        Self {
            habit: Habit::FanOut,
            words,
            weight: copies * Figure::Publishes.weight(),
        }
    }

    pub(super) fn busy_api() -> Self {
        Self {
            habit: Habit::Scraping,
            words: "heavy polling".to_owned(),
            weight: f64::INFINITY,
        }
    }

    pub(super) fn scraping(address: &Shown, percent: u8) -> Self {
        let words = format!("{address} polls it {percent} % of the time");
        Self {
            habit: Habit::Scraping,
            words,
            weight: f64::INFINITY,
        }
    }
}

impl Figures {
    /// Whether so many channels, consumers or queues are explained by what uses them.
    fn is_in_proportion(&self, habit: Habit, value: f64) -> bool {
        let connections = self.get(Figure::Connections);
        let is_in_use = value < connections * 10.0 || value < self.get(Figure::Consumers) * 2.0;
        (habit == Habit::ManyChannels && value < connections * 10.0)
            || (habit == Habit::ManyConsumers
                && (connections < 1.0 || value < self.get(Figure::Channels) * 50.0))
            || (habit == Habit::ManyQueues && value < 500.0 && is_in_use)
    }

    /// The costliest first.
    pub(super) fn patterns(&self) -> Vec<UsagePattern> {
        let mut found: Vec<UsagePattern> = Vec::new();
        for (habit, figure, least, before, after) in SIGNS {
            let value = self.get(figure);
            let is_covered = found.iter().any(|known| {
                known.habit == habit || (known.habit, habit) == (Habit::NoPrefetch, Habit::Hoarding)
            });
            if value >= least && !is_covered && !self.is_in_proportion(habit, value) {
                let words = format!("{before}{}{after}", count(self.count(figure)));
                found.push(UsagePattern {
                    habit,
                    words,
                    weight: value * figure.weight(),
                });
            }
        }
        let (sent, published) = (self.get(Figure::BytesIn), self.get(Figure::Publishes));
        if published > 0.0 && sent / published >= 500_000.0 {
            let words = format!(
                "{} messages, {}",
                bytes(figures::rounded(sent / published)),
                rate(published)
            );
            found.push(UsagePattern {
                habit: Habit::LargeMessages,
                words,
                weight: sent * Figure::BytesIn.weight(),
            });
        }
        if found.is_empty() && self.get(Figure::RequestWork) > 0.0 {
            found.push(UsagePattern {
                habit: Habit::Requests,
                words: "busy, with few messages".to_owned(),
                weight: self.get(Figure::RequestWork),
            });
        }
        found.order_by(|one, other| other.weight.total_cmp(&one.weight));
        found
    }
}
