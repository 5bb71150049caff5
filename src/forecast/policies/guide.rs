//! What each policy key means, and how its value is typed. Used by the console's policy editor.

use Unit::{Age, Bytes, Choice, Count, Milliseconds, Mirrors, Name, Suggested};
use rmqtop_model::definitions::policy;
use rmqtop_model::definitions::policy::keys::KEYS;
use rmqtop_model::text::{format, values};
use rmqtop_model::{PolicyKey, Shown, Takes};
use serde_json::Value;
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unit {
    /// A whole number, of at least this much.
    Count(i64),
    Milliseconds,
    Bytes,
    /// A stream's retention, such as `7D`.
    Age,
    Name,
    /// One of the words in `KEYS`.
    Choice,
    /// The usual words; releases differ in which others they accept.
    Suggested(&'static [&'static str]),
    /// A number of copies, or names of nodes.
    Mirrors,
}

#[derive(Debug)]
pub struct Guide {
    pub name: &'static str,
    unit: Unit,
    /// Short enough to stand beside the key in 80 columns.
    pub meaning: &'static str,
    pub details: &'static str,
}

/// Why a text is no value for a key. Each message follows the key's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ValueFault {
    #[error("takes a whole number, {0} or more")]
    Count(i64),
    #[error("takes milliseconds, or a time such as 30s, 5m or 2h")]
    Milliseconds,
    #[error("takes bytes, or a size such as 500MB or 2GiB")]
    Bytes,
    #[error("takes a number and one of Y, M, D, h, m and s, such as 7D")]
    Age,
    #[error("takes one of {}", .0.join(", "))]
    Choice(&'static [&'static str]),
    #[error("needs the number of copies, such as 2, for ha-mode exactly")]
    Copies,
    #[error("needs names such as rabbit@mq1 rabbit@mq2 for ha-mode nodes")]
    Nodes,
    #[error("must be empty for ha-mode all")]
    NeedlessParams,
    #[error("needs ha-mode")]
    NoMode,
}

const fn guide(
    name: &'static str,
    unit: Unit,
    meaning: &'static str,
    details: &'static str,
) -> Guide {
    Guide {
        name,
        unit,
        meaning,
        details,
    }
}

/// Every key of `KEYS`, the most used first.
#[rustfmt::skip]
pub static GUIDES: &[Guide] = &[
    guide("ha-mode", Choice, "mirrors classic queues", "all: a copy on every node. exactly: as many copies as ha-params says. nodes: a copy on each node that ha-params names."),
    guide("ha-params", Mirrors, "number of copies, or nodes", "For exactly: the number of copies, including the leader; a majority of the nodes is enough. For nodes: their names, with spaces between."),
    guide("ha-sync-mode", Choice, "how a new mirror catches up", "manual (the default): it gets only new messages until you synchronise it. automatic: it copies all at once, which blocks the queue."),
    guide("max-length", Count(0), "most ready messages", "A number of messages. A full queue drops or dead-letters its oldest, unless overflow says otherwise."),
    guide("max-length-bytes", Bytes, "most bytes of messages", "A full queue drops or dead-letters its oldest, unless overflow says otherwise."),
    guide("overflow", Choice, "what a full queue does", "drop-head (the default) removes the oldest. reject-publish refuses new ones. reject-publish-dlx also dead-letters those (classic queues)."),
    guide("message-ttl", Milliseconds, "how long a message may wait", "An older message is dropped or dead-lettered."),
    guide("dead-letter-exchange", Name, "where dead letters go", "The exchange for messages that are rejected, expire or overflow. Type \"\" for the default exchange."),
    guide("dead-letter-routing-key", Name, "routing key of dead letters", "Without it, a dead letter keeps its own routing key."),
    guide("dead-letter-strategy", Choice, "guarantee for dead letters", "at-most-once (the default) may lose them. at-least-once holds each until it is confirmed, and needs overflow reject-publish."),
    guide("delivery-limit", Count(-1), "most redeliveries", "A message that returns more often is dropped or dead-lettered. From 4.0 the default is 20, and -1 means no limit."),
    guide("expires", Milliseconds, "deletes an unused queue", "A queue that is unused for this long is deleted with its messages."),
    guide("alternate-exchange", Name, "where unroutable messages go", "The exchange for messages that match no binding."),
    guide("consumer-timeout", Milliseconds, "time to acknowledge", "The broker takes deliveries back from a consumer that needs longer."),
    guide("max-age", Age, "how long a stream keeps data", "A number and Y, M, D, h, m or s, such as 7D. Older segments are deleted."),
    guide("ha-promote-on-failure", Choice, "which mirror follows a crash", "always (the default): even one that lacks messages. when-synced: only a synchronised one, or else the queue stays down."),
    guide("ha-promote-on-shutdown", Choice, "which mirror follows a stop", "when-synced (the default): only a synchronised one, or else the queue stays down. always: even one that lacks messages."),
    guide("ha-sync-batch-size", Count(1), "messages per batch of a sync", "The number of messages that are sent to a new mirror at a time."),
    guide("queue-leader-locator", Suggested(&["client-local", "balanced"]), "where a new leader is placed", "client-local: on the node of the declaring client. balanced (from 3.10): spread over the nodes."),
    guide("queue-master-locator", Suggested(&["client-local", "min-masters", "random"]), "where a new queue is placed", "client-local: on the node of the declaring client. min-masters: on the node with the fewest queues. random: on any node."),
    guide("queue-mode", Choice, "keeps messages on disk", "lazy moves messages to disk early, to save memory. It has no effect from 3.12."),
    guide("queue-version", Count(1), "storage format", "1 or 2; from 4.0 there is only 2. A queue is unavailable while it is converted."),
    guide("target-group-size", Count(1), "replicas to grow to", "The number of replicas, if continuous membership reconciliation is enabled."),
    guide("member-placement-tag", Name, "node tag to spread replicas by", "New quorum queues get replicas on nodes with different values of this tag. Existing ones stay where they are."),
    guide("delayed-retry-type", Suggested(&["disabled", "all", "failed", "returned"]), "which redeliveries wait", "disabled: none. all: every one. failed: those that raise the delivery count. returned: the others."),
    guide("delayed-retry-min", Milliseconds, "shortest wait for a retry", "The wait grows with each failed delivery."),
    guide("delayed-retry-max", Milliseconds, "longest wait for a retry", "The wait grows no further than this."),
    guide("consumer-disconnected-timeout", Milliseconds, "wait for a cut-off consumer", "Its messages return once its node is unreachable for this long."),
    guide("initial-cluster-size", Count(1), "replicas of a new stream", "The number of replicas. Existing streams keep theirs."),
    guide("stream-max-segment-size-bytes", Bytes, "size of a stream's files", "Retention deletes whole files only."),
    guide("stream-filter-size-bytes", Bytes, "size of a stream's filter", "From 16 to 255; a larger Bloom filter is more exact."),
    guide("max-in-memory-length", Count(0), "most messages in memory", "A number of messages. It has no effect from 3.10."),
    guide("max-in-memory-bytes", Bytes, "most bytes in memory", "It has no effect from 3.10."),
];

impl Guide {
    pub fn key(&self) -> Option<&'static PolicyKey> {
        KEYS.iter().find(|key| key.name == self.name)
    }

    /// The words to choose from; none if the value is typed.
    pub fn choices(&self) -> &'static [&'static str] {
        match (self.unit, self.key().map(|key| key.takes)) {
            (Suggested(words), _) | (_, Some(Takes::OneOf(words))) => words,
            _ => &[],
        }
    }

    /// How to type a time or a size.
    pub fn units(&self) -> Option<&'static str> {
        match self.unit {
            Milliseconds => Some("Milliseconds, or 30s, 5m, 2h."),
            Bytes => Some("Bytes, or 500MB, 2GiB."),
            Count(_) | Age | Name | Choice | Suggested(_) | Mirrors => None,
        }
    }

    pub fn parse(&self, text: &str) -> Result<Value, ValueFault> {
        let text = text.trim();
        let at_least = |least: i64| text.parse::<i64>().ok().filter(|number| *number >= least);
        match self.unit {
            Count(least) => at_least(least)
                .map(Value::from)
                .ok_or(ValueFault::Count(least)),
            Milliseconds => at_least(0)
                .or_else(|| milliseconds(text))
                .map(Value::from)
                .ok_or(ValueFault::Milliseconds),
            Bytes => at_least(0)
                .or_else(|| i64::try_from(values::size(text).ok()?).ok())
                .map(Value::from)
                .ok_or(ValueFault::Bytes),
            Age => text
                .strip_suffix(['Y', 'M', 'D', 'h', 'm', 's'])
                .filter(|number| number.parse::<u64>().is_ok())
                .map(|_| text.into())
                .ok_or(ValueFault::Age),
            Choice if !self.choices().contains(&text) => Err(ValueFault::Choice(self.choices())),
            Choice | Suggested(_) | Name => {
                Ok(serde_json::from_str::<String>(text).map_or_else(|_| text.into(), Value::from))
            }
            Mirrors => Ok(serde_json::from_str(text).unwrap_or_else(|_| {
                text.split([' ', ','])
                    .filter(|node| !node.is_empty())
                    .collect()
            })),
        }
    }

    /// A time or a size in its other notation: `1m` for `60000`, and `60000 ms` for `1m`.
    pub fn conversion(&self, text: &str) -> Option<String> {
        let number = self.parse(text).ok()?.as_u64()?;
        match (self.unit, text.trim().parse::<u64>().is_ok()) {
            (Milliseconds, true) if number % 1000 == 0 => {
                Some(format::age(Duration::from_millis(number)))
            }
            (Milliseconds, _) => Some(format!("{number} ms")),
            (Bytes, true) => Some(format::bytes(number)),
            (Bytes, false) => Some(format!("{number} bytes")),
            _ => None,
        }
    }
}

/// A fraction is not rounded: a TTL of 0 would drop every message that has to wait.
fn milliseconds(text: &str) -> Option<i64> {
    let span = values::duration(text)
        .ok()
        .filter(|span| span.subsec_nanos() % 1_000_000 == 0)?;
    i64::try_from(span.as_millis()).ok()
}

/// The value of a key without a guide: JSON, or else text.
pub fn parse_unknown(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| text.trim().into())
}

/// A value as it is typed. Text has quotes only where it would be read as something else.
pub fn spell(value: &Value) -> String {
    let is_plain = |text: &&str| {
        !text.is_empty() && parse_unknown(text) == *value && Shown::new(text).as_str() == *text
    };
    value
        .as_str()
        .filter(is_plain)
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// Why the broker refuses this value of the key `name`, or its absence, beside this `ha-mode`.
pub fn mirroring_fault(
    name: &str,
    value: Option<&Value>,
    mode: Option<&str>,
) -> Option<ValueFault> {
    let has_nodes = value
        .and_then(Value::as_array)
        .is_some_and(|nodes| !nodes.is_empty());
    match (name, mode) {
        ("ha-params", Some("exactly")) if value.and_then(Value::as_u64) < Some(1) => {
            Some(ValueFault::Copies)
        }
        ("ha-params", Some("nodes")) if !has_nodes => Some(ValueFault::Nodes),
        ("ha-params", Some("all")) if value.is_some() => Some(ValueFault::NeedlessParams),
        (_, None) if value.is_some() && policy::MIRRORING.contains(&name) => {
            Some(ValueFault::NoMode)
        }
        _ => None,
    }
}
