//! Owns a row of the list of queues, small enough for a hundred thousand of them: facts that many
//! queues share are stored once.

use crate::cluster::broker::Policy;
use crate::name::{NodeName, QueueName, VhostName};
use crate::readings::list::Page;
use crate::text::Shown;
use foldhash::quality::RandomState;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::ops::Deref;
use std::sync::{Arc, LazyLock};

/// The queues of a cluster, and how many there are in all.
pub type QueuePage = Page<QueueRow>;

/// Queue types.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum QueueType {
    /// Classic, mirrored or not.
    Classic,
    /// Raft-replicated.
    Quorum,
    /// Stream.
    Stream,
    /// A type this version does not know.
    Other(Shown),
}

/// A row of `/api/queues`. Shared facts can be read as if they were its own.
#[derive(Debug, Clone, PartialEq)]
pub struct QueueRow {
    /// Name.
    pub name: QueueName,
    facts: Arc<QueueFacts>,
    /// `None` if no metric is known.
    figures: Option<Arc<Counts>>,
}

/// A queue's metrics, as a recording stores them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct Counts {
    #[serde(flatten)]
    figures: QueueFigures,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    delayed: Option<u64>,
    /// The timestamp of the next message, in seconds of the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    head: Option<i64>,
}

/// Everything about a queue except its name and its contents. Many queues have the same facts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueFacts {
    /// Virtual host.
    pub vhost: VhostName,
    /// Type; absent in some old brokers' rows.
    pub queue_type: Option<QueueType>,
    /// Node of the queue leader (quorum, stream) or of the queue itself (classic).
    pub leader: Option<NodeName>,
    /// All members of a quorum queue or stream; a mirrored classic queue's leader and mirrors.
    pub members: Vec<NodeName>,
    /// Members that are online (quorum, stream) or synchronised (mirrored).
    pub online: Vec<NodeName>,
    /// Whether the broker gives two different lists of its synchronised mirrors, or of a stream's replicas.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_settling: bool,
    /// `running`, `idle`, `minority`, `down`, …
    pub state: Option<Shown>,
    /// Survives a restart.
    pub durable: Option<bool>,
    /// Bound to one connection.
    pub exclusive: Option<bool>,
    /// Policy in force.
    pub policy: Option<Shown>,
    /// Operator policy in force.
    pub operator_policy: Option<Shown>,
    /// The combined definition of both, as compact JSON.
    pub effective: Option<Shown>,
    /// Why its messages wait, if earlier lists show that; the model adds this.
    #[serde(skip)]
    pub backlog: Option<BacklogReason>,
}

/// Why the messages of a working queue wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BacklogReason {
    /// It has grown since its last consumer left.
    Deserted,
    /// Its consumers hold messages, and have taken no more for a while.
    Stalled,
}

impl BacklogReason {
    /// A label of at most eleven characters, for a column.
    pub fn short(self) -> &'static str {
        match self {
            Self::Deserted => "no consumer",
            Self::Stalled => "stalled",
        }
    }
}

/// The metrics of a queue.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct QueueFigures {
    /// Messages copied so far, while mirrors are being synchronised.
    pub synced: Option<u64>,
    /// Ready and unacknowledged messages.
    pub messages: Option<u64>,
    /// Ready messages.
    pub ready: Option<u64>,
    /// Unacknowledged messages.
    pub unacknowledged: Option<u64>,
    /// Consumers.
    pub consumers: Option<u64>,
    /// The share of the time, from 0 to 1, in which a consumer could take a message at once;
    /// `None` without consumers.
    pub capacity: Option<f64>,
    /// The bytes of all messages, as the broker counts them.
    pub bytes: Option<u64>,
    /// Messages per second from publishers.
    pub published: Option<f64>,
    /// Messages per second to consumers.
    pub delivered: Option<f64>,
    /// All deliveries that the broker has counted; only short lists ask for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deliveries: Option<u64>,
    /// Whether nearly all deliveries are redeliveries, and nothing is acknowledged. A flag instead of
    /// two more rates keeps long lists small.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_redelivers: bool,
}

/// The shared metrics of an unused queue, without statistics and with them: in a long list, most queues
/// are empty.
static EMPTY: LazyLock<[Arc<Counts>; 2]> = LazyLock::new(|| {
    [None, Some(0)].map(|none| {
        let figures = QueueFigures {
            messages: Some(0),
            ready: Some(0),
            unacknowledged: Some(0),
            consumers: none,
            bytes: none,
            ..QueueFigures::default()
        };
        Arc::new(Counts {
            figures,
            ..Counts::default()
        })
    })
});

/// A hash of a queue's vhost and name. It is the same only within one process, so that no client can
/// choose names that collide.
pub fn fingerprint(vhost: &str, queue: &str) -> u64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::default);
    HASHER.hash_one((vhost, queue))
}

impl QueueRow {
    pub fn is_stream(&self) -> bool {
        self.queue_type == Some(QueueType::Stream)
    }

    /// Corrects which replicas are online.
    pub fn retain_online(&mut self, is_online: impl Fn(&NodeName) -> bool) {
        if !self.facts.online.iter().all(&is_online) {
            Arc::make_mut(&mut self.facts).online.retain(is_online);
        }
    }

    /// A queue with these facts, and without metrics.
    pub fn new(name: QueueName, facts: impl Into<Arc<QueueFacts>>) -> Self {
        Self {
            name,
            facts: facts.into(),
            figures: None,
        }
    }

    /// Returns the queue with these metrics.
    #[must_use]
    pub fn counted(mut self, figures: QueueFigures) -> Self {
        self.count(figures);
        self
    }

    /// Replaces the queue's metrics.
    pub fn count(&mut self, figures: QueueFigures) {
        self.keep(Counts {
            figures,
            ..Counts::default()
        });
    }

    fn keep(&mut self, counts: Counts) {
        self.figures = if counts == Counts::default() {
            None
        } else if let Some(empty) = EMPTY.iter().find(|empty| ***empty == counts) {
            Some(Arc::clone(empty))
        } else {
            Some(Arc::new(counts))
        };
    }

    /// Like `counted`, with its delayed messages and the timestamp of its next one.
    #[must_use]
    pub fn counted_in_full(
        mut self,
        figures: QueueFigures,
        delayed: Option<u64>,
        head: Option<i64>,
    ) -> Self {
        let delayed = delayed.filter(|delayed| *delayed > 0);
        self.keep(Counts {
            figures,
            delayed,
            head,
        });
        self
    }

    /// The messages that wait for a retry or for their delivery time, if there are any. They are neither ready nor unacknowledged.
    pub fn delayed(&self) -> Option<u64> {
        self.figures.as_ref()?.delayed
    }

    /// The timestamp that its publisher gave the next message. Only a classic queue reports it.
    pub fn head_timestamp(&self) -> Option<jiff::Timestamp> {
        jiff::Timestamp::from_second(self.figures.as_ref()?.head?).ok()
    }

    /// Copies the metrics of `other`.
    pub fn count_like(&mut self, other: &Self) {
        self.figures.clone_from(&other.figures);
    }

    /// Whether any of the queue's metrics is known.
    pub fn is_counted(&self) -> bool {
        self.figures.is_some()
    }

    /// The queue's metrics.
    pub fn figures(&self) -> QueueFigures {
        self.figures
            .as_ref()
            .map_or_default(|counts| counts.figures)
    }

    /// A hash of its vhost and name, for comparing a hundred thousand queues.
    pub fn fingerprint(&self) -> u64 {
        fingerprint(self.vhost.0.raw(), self.name.0.raw())
    }

    /// Its facts, to be changed for this queue only.
    pub fn facts_mut(&mut self) -> &mut QueueFacts {
        Arc::make_mut(&mut self.facts)
    }

    /// Whether it names a policy, but not what that sets.
    pub fn lacks_definition(&self) -> bool {
        self.policy.is_some() && self.effective.is_none()
    }
}

impl QueuePage {
    /// Gives the rows that only name their policy its definition. Shared facts stay shared.
    pub fn define(&mut self, policies: &[Policy]) {
        let mut defined = BTreeMap::new();
        for row in self.rows.iter_mut().filter(|row| row.lacks_definition()) {
            let facts = defined.entry(Arc::as_ptr(&row.facts)).or_insert_with(|| {
                let mut all = policies.iter();
                let own =
                    all.find(|it| it.vhost == row.vhost && row.policy.as_ref() == Some(&it.name));
                Arc::new(QueueFacts {
                    effective: own.map(|it| it.definition.clone()),
                    ..QueueFacts::clone(row)
                })
            });
            row.facts = Arc::clone(facts);
        }
    }
}

/// The serialised form of a page: facts that many queues share are written once, as in memory. It
/// exists only while a page is written or read.
#[derive(Serialize, Deserialize)]
struct Written {
    exist: Option<u64>,
    total: Option<u64>,
    skipped_rows: usize,
    user: Option<Shown>,
    facts: Vec<QueueFacts>,
    /// Each row's name, the index of its facts, and its metrics.
    rows: Vec<(QueueName, usize, Option<Counts>)>,
}

impl Serialize for QueuePage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (mut places, mut facts) = (BTreeMap::new(), Vec::new());
        let rows = self.rows.iter().map(|row| {
            let place = *places.entry(Arc::as_ptr(&row.facts)).or_insert_with(|| {
                facts.push(QueueFacts::clone(&row.facts));
                facts.len() - 1
            });
            (row.name.clone(), place, row.figures.as_deref().copied())
        });
        let rows = rows.collect();
        let written = Written {
            exist: self.exist,
            total: self.total,
            skipped_rows: self.skipped_rows,
            user: self.user.clone(),
            facts,
            rows,
        };
        written.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for QueuePage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let written = Written::deserialize(deserializer)?;
        let facts: Vec<Arc<QueueFacts>> = written.facts.into_iter().map(Arc::new).collect();
        let rows = written.rows.into_iter().map(|(name, place, figures)| {
            let facts = facts.get(place).ok_or_else(|| {
                let text = format!("the facts of queue {name} are missing");
                D::Error::custom(text)
            })?;
            let mut row = QueueRow::new(name, Arc::clone(facts));
            row.keep(figures.unwrap_or_default());
            Ok(row)
        });
        Ok(Self {
            exist: written.exist,
            total: written.total,
            rows: rows.collect::<Result<_, _>>()?,
            skipped_rows: written.skipped_rows,
            user: written.user,
        })
    }
}

impl Deref for QueueRow {
    type Target = QueueFacts;

    fn deref(&self) -> &QueueFacts {
        &self.facts
    }
}

#[cfg(test)]
mod tests {
    use super::{QueueFacts, QueuePage, QueueRow};
    use crate::name::QueueName;
    use std::sync::Arc;

    /// With a hundred thousand rows, two lists are in memory at once: the last one, and the one
    /// being read.
    #[test]
    fn a_row_is_small() {
        assert!(size_of::<QueueRow>() <= 32, "{}", size_of::<QueueRow>());
    }

    #[test]
    fn shared_queue_fields_are_serialised_once_and_shared_when_read() {
        let facts = Arc::new(QueueFacts::default());
        let row = |at: usize| QueueRow::new(QueueName::new(&format!("q{at}")), Arc::clone(&facts));
        let page = QueuePage {
            rows: (0..1000).map(row).collect(),
            ..QueuePage::default()
        };
        let text = serde_json::to_string(&page).unwrap();
        assert_eq!(text.matches("vhost").count(), 1);
        let read: QueuePage = serde_json::from_str(&text).unwrap();
        assert_eq!(read, page);
        let first = &read.rows.first().unwrap().facts;
        assert!(read.rows.iter().all(|row| Arc::ptr_eq(&row.facts, first)));
    }
}
