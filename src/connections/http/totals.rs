//! Reads a queue's total before it is deleted as empty. AMQP and the broker's own `if-empty` count only ready
//! messages, and a delete also takes those that are unacknowledged, delayed, or held for dead lettering. Used by
//! `queue-delete` and by migrations.

use super::management::{Session, SessionError};
use rmqtop_model::text::words::count;
use rmqtop_model::{Feature, QueueName, Version, VhostName};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

/// These work without statistics.
const TOTALS: &str =
    "?disable_stats=true&enable_queue_totals=true&columns=name,type,messages,messages_ready";
const STATISTICS: &str = "?columns=name,type,messages,messages_ready";
const RELEASE: &str = "?disable_stats=true&columns=rabbitmq_version";
const SETTINGS: &str = "?columns=arguments,policy,effective_policy_definition";
/// The leader of a quorum queue or a stream records its total every five seconds.
const TICK: Duration = Duration::from_secs(6);
/// The management plugin takes this long to show what a leader has recorded.
const COLLECTED: Duration = Duration::from_secs(5);
/// Deletes that follow each other within this time are a series.
const SERIES: Duration = Duration::from_secs(20);

/// All messages of a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub(crate) struct Total {
    pub(crate) messages: u64,
    pub(crate) ready: u64,
}

/// Why a queue is not deleted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Kept {
    #[error("{0} has {messages} now, and was not deleted", messages = count(*.1, "message"))]
    Ready(QueueName, u64),
    #[error(
        "{0} has {messages} that no client can fetch now (delayed, unacknowledged, or held for dead \
         lettering), and was not deleted",
        messages = count(*.1, "message")
    )]
    Withheld(QueueName, u64),
    #[error("the broker did not count the messages of {0}, so it was not deleted")]
    Uncounted(QueueName),
    #[error("{0} could not be counted, and was not deleted: {1}")]
    Unread(QueueName, SessionError),
}

impl Total {
    /// Passes only if a delete would take no message.
    pub(crate) fn require_empty(self, queue: &QueueName) -> Result<(), Kept> {
        match (self.messages, self.messages.saturating_sub(self.ready)) {
            (0, _) => Ok(()),
            (ready, 0) => Err(Kept::Ready(queue.clone(), ready)),
            (_, withheld) => Err(Kept::Withheld(queue.clone(), withheld)),
        }
    }
}

#[derive(Deserialize)]
struct Row {
    name: String,
    #[serde(rename = "type")]
    kind: Option<String>,
    messages: Option<u64>,
    messages_ready: Option<u64>,
}

impl Row {
    fn is_classic(&self) -> bool {
        self.kind.as_ref().is_none_or(|it| it == "classic")
    }

    fn is_stream(&self) -> bool {
        self.kind.as_ref().is_some_and(|it| it == "stream")
    }

    fn total(&self, queue: &QueueName) -> Result<Total, Kept> {
        let figures = self.messages.zip(self.messages_ready);
        let (messages, ready) = figures.ok_or_else(|| Kept::Uncounted(queue.clone()))?;
        Ok(Total { messages, ready })
    }
}

#[derive(Deserialize)]
struct Settings {
    #[serde(default)]
    arguments: Value,
    policy: Option<String>,
    #[serde(default)]
    effective_policy_definition: Value,
}

impl Settings {
    fn may_withhold(&self) -> bool {
        let policy = self.effective_policy_definition.as_object();
        let is_unknown = policy.is_none() && self.policy.as_ref().is_some_and(|it| !it.is_empty());
        let tables = policy.into_iter().chain(self.arguments.as_object());
        let mut keys = tables.flat_map(Map::keys);
        is_unknown || keys.any(|key| key.contains("dead-letter-strategy"))
    }
}

#[derive(Deserialize)]
struct Overview {
    rabbitmq_version: String,
}

/// A queue in the management API.
pub(crate) struct ApiQueue<'a> {
    pub(crate) api: &'a Session<'a>,
    pub(crate) vhost: &'a VhostName,
    pub(crate) name: &'a QueueName,
}

impl ApiQueue<'_> {
    async fn read<T: serde::de::DeserializeOwned>(
        &self,
        path: &[&str],
        query: &str,
    ) -> Result<T, Kept> {
        let answer = self.api.query(path, query).await;
        answer.map_err(|error| Kept::Unread(self.name.clone(), error))
    }

    fn path(&self) -> [&str; 3] {
        ["queues", self.vhost.0.raw(), self.name.0.raw()]
    }

    async fn row(&self) -> Result<Row, Kept> {
        self.read(&self.path(), TOTALS).await
    }

    /// The broker asks a classic queue itself; `None` before 3.13, which does so only for a list. For another
    /// type, every node but the leader's would answer with zeros.
    pub(crate) async fn classic_total(&self) -> Result<Option<Total>, Kept> {
        let row = self.row().await?;
        Ok(row.total(self.name).ok().filter(|_| row.is_classic()))
    }

    /// A list asks each classic queue, and each other one's node for what its leader recorded last.
    pub(crate) async fn listed_total(&self) -> Result<Total, Kept> {
        let rows: Vec<Row> = self.read(&["queues", self.vhost.0.raw()], TOTALS).await?;
        let row = rows.iter().find(|row| row.name == self.name.0.raw());
        row.ok_or_else(|| Kept::Uncounted(self.name.clone()))?
            .total(self.name)
    }

    /// Whether it can have a message that was never ready.
    async fn may_withhold(&self) -> Result<bool, Kept> {
        let overview: Overview = self.read(&["overview"], RELEASE).await?;
        if Version::parse(&overview.rabbitmq_version).has(Feature::DelaysOnRequest) {
            return Ok(true);
        }
        let settings: Settings = self.read(&self.path(), SETTINGS).await?;
        Ok(settings.may_withhold())
    }

    /// What the leader has recorded by now. On 4.3 only the statistics have that of a stream.
    async fn recorded_total(&self) -> Result<Total, Kept> {
        match self.listed_total().await {
            Err(Kept::Uncounted(_)) if self.row().await?.is_stream() => {
                sleep(COLLECTED).await;
                let row: Row = self.read(&self.path(), STATISTICS).await?;
                row.total(self.name)
            }
            listed => listed,
        }
    }
}

/// The guard of `queue-delete`, which has only the management API.
#[derive(Debug, Default)]
pub(crate) struct DeleteGuard {
    /// When it last passed a queue that has a leader.
    passed_at: Mutex<Option<Instant>>,
}

impl DeleteGuard {
    /// Waits until the leader has recorded a new total. In a series of deletes, only the first does, and each
    /// whose queue can withhold messages.
    pub(crate) async fn require_empty(&self, queue: &ApiQueue<'_>) -> Result<(), Kept> {
        let row = queue.row().await?;
        if row.is_classic() {
            let total = match row.total(queue.name) {
                Ok(total) => total,
                Err(_before_3_13) => queue.listed_total().await?,
            };
            return total.require_empty(queue.name);
        }
        let mut passed_at = self.passed_at.lock().await;
        let is_in_series = passed_at.take().is_some_and(|it| it.elapsed() < SERIES);
        let may_hurry = is_in_series && !queue.may_withhold().await?;
        if !may_hurry || queue.recorded_total().await?.messages > 0 {
            sleep(TICK).await;
            queue.recorded_total().await?.require_empty(queue.name)?;
        }
        *passed_at = Some(Instant::now());
        Ok(())
    }
}
