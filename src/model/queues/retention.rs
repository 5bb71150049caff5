//! Owns the settings that decide what a queue does with messages, resolved as the broker resolves
//! them from arguments, policy, operator policy and the defaults of the release
//! (`args_policy_lookup` in each queue type, `rabbit_policies:merge_policy_value`).

use super::row::QueueType;
use super::settings::{Keys, is_argument_first};
use crate::cluster::broker::Version;
use crate::cluster::releases::Feature;
use crate::model::Model;
use crate::moment::Moment;
use serde_json::Value;
use std::time::Duration;

/// A release series; `None` if it is unknown.
pub type KnownSeries = Option<(u16, u16)>;

/// A message that may wait this long is not in danger from its move: somebody can still act.
pub const LONG_ENOUGH: Duration = Duration::from_secs(300);

/// The default delivery limit of quorum queues, since 4.0.
const USUAL_DELIVERY_LIMIT: u64 = 20;

/// The policy keys through which a change of policy can cost messages.
pub const RISKY_KEYS: [&str; 11] = [
    "alternate-exchange",
    "dead-letter-exchange",
    "dead-letter-routing-key",
    "dead-letter-strategy",
    "delivery-limit",
    "expires",
    "max-age",
    "max-length",
    "max-length-bytes",
    "message-ttl",
    "overflow",
];

/// The type of a queue, as far as it matters to messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum QueueKind {
    #[default]
    Classic,
    Quorum,
    Stream,
}

/// What a full queue does with one more message.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Overflow {
    /// It dead-letters or drops its oldest.
    #[default]
    DropHead,
    /// It rejects the new one.
    Reject,
    /// It rejects the new one, and dead-letters it too.
    RejectAndDeadLetter,
}

/// Where a queue sends its dead letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    pub exchange: String,
    /// `None`: each message keeps its own routing keys.
    pub key: Option<String>,
    /// Whether the queue holds a dead letter until another queue has confirmed it.
    pub is_at_least_once: bool,
}

/// The settings in effect on a queue.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "independent rules of the broker"
)]
pub struct Settings {
    pub kind: QueueKind,
    pub max_length: Option<u64>,
    pub max_bytes: Option<u64>,
    pub overflow: Overflow,
    /// How long a message may wait; in a stream, `max-age`.
    pub ttl: Option<Duration>,
    /// How long the queue may be unused.
    pub expires: Option<Duration>,
    pub dead_letter: Option<DeadLetter>,
    /// After this many deliveries the broker dead-letters or drops a message.
    pub delivery_limit: Option<u64>,
    /// Whether a message that is put back has used up a delivery.
    pub counts_requeues: bool,
    /// How long a message that is put back is withheld, at least.
    pub retry_delay: Option<Duration>,
    /// Whether it delays any retry: of messages that are put back, or of those that have failed.
    pub delays_retries: bool,
    /// How long a consumer may hold a message, if the queue sets that.
    pub consumer_timeout: Option<Duration>,
    pub has_single_active_consumer: bool,
    /// Whether properties and headers count towards `max_bytes`, besides the body.
    pub counts_properties: bool,
    /// Whether an unsynchronised mirror takes over when the leader's node stops.
    pub promotes_on_shutdown: bool,
    /// The same, when that node dies.
    pub promotes_on_failure: bool,
}

fn kind_of(queue_type: Option<&QueueType>) -> QueueKind {
    match queue_type {
        Some(QueueType::Quorum) => QueueKind::Quorum,
        Some(QueueType::Stream) => QueueKind::Stream,
        Some(QueueType::Classic | QueueType::Other(_)) | None => QueueKind::Classic,
    }
}

impl Settings {
    /// Resolves the arguments of a queue against the keys that its policies set.
    pub fn of(
        queue_type: Option<&QueueType>,
        arguments: &Keys,
        policies: &Keys,
        series: KnownSeries,
    ) -> Self {
        let kind = kind_of(queue_type);
        let value = |key: &str| match (arguments.get(&format!("x-{key}")), policies.get(key)) {
            (Some(argument), Some(policy)) => {
                let is_first = is_argument_first(queue_type, key, argument, policy);
                Some(if is_first == Some(false) {
                    policy
                } else {
                    argument
                })
            }
            (argument, policy) => argument.or(policy),
        };
        let number = |key: &str| value(key).and_then(Value::as_u64);
        let text = |key: &str| value(key).and_then(Value::as_str);
        let millis = |key: &str| number(key).map(Duration::from_millis);
        let max_bytes = number("max-length-bytes");
        if kind == QueueKind::Stream {
            let ttl = text("max-age").and_then(max_age);
            return Self {
                kind,
                max_bytes,
                ttl,
                ..Self::default()
            };
        }
        let is_quorum = kind == QueueKind::Quorum;
        let is_from = |first: (u16, u16)| series.is_none_or(|series| series >= first);
        let overflow = overflow(kind, text("overflow"));
        let promotes_on_failure = text("ha-promote-on-failure") != Some("when-synced");
        let is_delayed = matches!(text("delayed-retry-type"), Some("all" | "returned"));
        Self {
            kind,
            max_length: number("max-length"),
            max_bytes,
            overflow,
            ttl: millis("message-ttl"),
            expires: millis("expires"),
            consumer_timeout: millis("consumer-timeout"),
            dead_letter: text("dead-letter-exchange").map(|exchange| DeadLetter {
                exchange: exchange.to_owned(),
                key: text("dead-letter-routing-key").map(str::to_owned),
                is_at_least_once: is_quorum
                    && overflow == Overflow::Reject
                    && text("dead-letter-strategy") == Some("at-least-once"),
            }),
            delivery_limit: delivery_limit(value("delivery-limit"), series).filter(|_| is_quorum),
            counts_requeues: is_quorum
                && series.is_none_or(|series| Feature::CountsRequeues.is_in(series)),
            retry_delay: millis("delayed-retry-min")
                .filter(|delay| is_quorum && is_delayed && is_from((4, 3)) && !delay.is_zero()),
            delays_retries: is_quorum
                && is_from((4, 3))
                && text("delayed-retry-type").is_some_and(|it| it != "disabled"),
            has_single_active_consumer: arguments.get("x-single-active-consumer")
                == Some(&Value::Bool(true)),
            counts_properties: is_quorum && is_from((3, 13)),
            promotes_on_shutdown: promotes_on_failure
                && text("ha-promote-on-shutdown") == Some("always"),
            promotes_on_failure,
        }
    }

    /// Whether the queue has a length or byte limit.
    pub fn is_bounded(&self) -> bool {
        self.max_length.is_some() || self.max_bytes.is_some()
    }

    /// Whether its byte limit covers properties, whose size no statistics show in advance.
    pub fn limits_properties(&self) -> bool {
        self.counts_properties && self.max_bytes.is_some()
    }

    /// Whether the queue ever gives up a message that nobody has taken.
    pub fn discards(&self) -> bool {
        self.is_bounded() || self.ttl.is_some() || self.expires.is_some()
    }

    /// The delivery limit, if putting a message back counts towards it.
    pub fn requeue_limit(&self) -> Option<u64> {
        self.delivery_limit.filter(|_| self.counts_requeues)
    }
}

/// A quorum queue falls back to `drop-head` for a mode that it does not have.
fn overflow(kind: QueueKind, mode: Option<&str>) -> Overflow {
    match mode {
        Some("reject-publish") => Overflow::Reject,
        Some("reject-publish-dlx") if kind == QueueKind::Classic => Overflow::RejectAndDeadLetter,
        Some(_) | None => Overflow::DropHead,
    }
}

/// Since 4.0 a negative value sets no limit; 3.10.8 then drops every message that is put back.
fn delivery_limit(set: Option<&Value>, series: KnownSeries) -> Option<u64> {
    match set {
        None => series
            .is_none_or(|it| Feature::DefaultDeliveryLimit.is_in(it))
            .then_some(USUAL_DELIVERY_LIMIT),
        Some(limit) => limit.as_u64().or(series
            .is_none_or(|it| !Feature::DefaultDeliveryLimit.is_in(it))
            .then_some(0)),
    }
}

/// Parses `7D`.
fn max_age(text: &str) -> Option<Duration> {
    const DAY: u64 = 86_400;
    let units = [
        ("Y", 365 * DAY),
        ("M", 30 * DAY),
        ("D", DAY),
        ("h", 3600),
        ("m", 60),
        ("s", 1),
    ];
    units.into_iter().find_map(|(unit, seconds)| {
        let number: u64 = text.strip_suffix(unit)?.parse().ok()?;
        Some(Duration::from_secs(number.saturating_mul(seconds)))
    })
}

/// The keys of a policy under an operator policy: the lower limit wins, and otherwise the operator.
pub fn merged(policy: &Keys, operator: &Keys) -> Keys {
    let mut keys = policy.clone();
    for (key, imposed) in operator {
        let own = policy.get(key).and_then(Value::as_u64);
        let is_lower = own.is_some_and(|own| match imposed.as_i64() {
            Some(imposed) => u64::try_from(imposed).map_or(true, |imposed| own < imposed),
            None => false,
        });
        if !is_lower {
            keys.insert(key.clone(), imposed.clone());
        }
    }
    keys
}

impl Model {
    /// The release series whose rules the model applies.
    pub fn series(&self, now: Moment) -> KnownSeries {
        self.capability(now).version.as_ref().map(Version::series)
    }
}
