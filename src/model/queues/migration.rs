//! What a journal records of a migration's queues, and the queues that rmqtop declares meanwhile.

use super::declarations::{Encoded, TypedBinding};
use super::retention::QueueKind;
use super::row::QueueType;
use super::settings::Keys;
use crate::definitions::digest;
use crate::definitions::policy::PolicyRule;
use crate::definitions::policy::keys::{KEYS, PolicyKey, PolicyTarget};
use crate::name::{QueueName, RunId, VhostName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Not;
use std::time::Duration;

/// The start of the name of a queue that holds another's messages meanwhile.
pub const HOLDING: &str = "rmqtop.holding.";
const MARKER: &str = "rmqtop.migration.";
/// How long a migration waits for messages that are about to be dead-lettered into its queue.
pub const FEEDER_WAIT: Duration = Duration::from_secs(60);
/// A queue that expires sooner might do so before an interrupted migration is resumed.
pub const SHORT_EXPIRY: Duration = Duration::from_secs(3600);
/// How many queues are migrated at a time.
pub const LANES: usize = 8;
/// Of the queues with more bytes than this, only one is migrated at a time.
pub const LARGE: u64 = 32 << 20;

/// The type that the queues get.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Goal {
    #[default]
    Quorum,
    Classic,
}

impl Goal {
    pub fn is_quorum(&self) -> bool {
        *self == Self::Quorum
    }

    /// The type of the queues that it replaces.
    pub fn replaces(self) -> QueueKind {
        match self {
            Self::Quorum => QueueKind::Classic,
            Self::Classic => QueueKind::Quorum,
        }
    }
}

/// Clients are kept out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Pause {
    /// The connection limit that the virtual host gets back.
    pub limit: Option<u64>,
}

/// One queue of a migration.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct QueueMigration {
    pub name: QueueName,
    /// Those of the new queue.
    pub arguments: Keys,
    pub max_length: Option<u64>,
    pub max_bytes: Option<u64>,
    /// What a message is assumed to count towards `max_bytes`.
    pub weight: u64,
    pub feeders: Vec<Feeder>,
    /// The queue that is replaced; journals of earlier releases lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub original: Option<Original>,
    /// The table that has the types of `arguments`, if not that of `original`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub types: Option<Encoded>,
    /// How many it had in the plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages: Option<u64>,
    /// That of the old queue, if putting a message back counts towards it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery_limit: Option<u64>,
    /// Whether it is replaced directly if it is empty, because nothing can publish to it meanwhile.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub skips_holding: bool,
    /// Whether an earlier attempt may have deleted it so, and not have given it all its bindings back.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub may_be_open: bool,
}

/// A queue before its migration.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Original {
    pub is_classic: bool,
    pub arguments: Keys,
    /// The same with their types.
    pub table: Encoded,
    pub bindings: Vec<TypedBinding>,
    /// The keys of its policy.
    pub policy: Keys,
}

/// A queue that may dead-letter into another by its name. No binding can catch such a letter while that
/// queue is replaced.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Feeder {
    pub name: QueueName,
    pub has_ttl: bool,
}

/// A migration in a journal.
#[derive(Debug, Clone)]
pub struct PastMigration {
    pub vhost: VhostName,
    pub goal: Goal,
    pub queues: Vec<QueueMigration>,
    /// The policies that it set for its queues.
    pub policies: Vec<PolicyRule>,
}

/// An empty queue that exists while a migration is under way or unfinished. Its name tells every machine
/// the run, and the connection limit to restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Marker {
    pub run: RunId,
    pub pause: Option<Pause>,
}

impl Marker {
    pub fn queue(&self) -> QueueName {
        let limit = self.pause.map(|Pause { limit }| {
            limit.map_or_else(|| ".limit-none".to_owned(), |it| format!(".limit-{it}"))
        });
        QueueName::new(&format!(
            "{MARKER}{}{}",
            self.run,
            limit.unwrap_or_default()
        ))
    }

    pub fn of(queue: &QueueName) -> Option<Self> {
        let name = queue.0.raw().strip_prefix(MARKER)?;
        let (run, pause) = match name.split_once(".limit-") {
            None => (name, None),
            Some((run, "none")) => (run, Some(None)),
            Some((run, limit)) => (run, Some(Some(limit.parse().ok()?))),
        };
        Some(Self {
            run: RunId::parse(run)?,
            pause: pause.map(|limit| Pause { limit }),
        })
    }
}

pub fn holding(queue: &QueueName) -> QueueName {
    let whole = format!("{HOLDING}{}", queue.0.raw());
    QueueName::new(&if whole.len() <= 200 {
        whole
    } else {
        format!("{HOLDING}{}", digest(&whole))
    })
}

/// Whether a migration declared this queue for its own use.
pub fn is_auxiliary(queue: &QueueName) -> bool {
    queue.0.raw().starts_with(HOLDING) || Marker::of(queue).is_some()
}

impl QueueMigration {
    pub fn holding(&self) -> QueueName {
        holding(&self.name)
    }

    /// How much it adds to a migration, by `tests/lab/measure pause migrate`.
    pub fn effort(&self) -> Duration {
        let messages = self.messages.unwrap_or(0);
        let declaring = if self.skips_holding && messages == 0 {
            20
        } else {
            100
        };
        let moving = messages / 4 + messages.saturating_mul(self.weight) / 20_000;
        Duration::from_millis(moving.saturating_add(declaring))
    }
}

/// The queues in groups that may be migrated at the same time, one group after another. A queue and its
/// feeders keep their order: a feeder that gets its messages back could let one expire into the gap.
pub fn waves(queues: &[QueueMigration]) -> Vec<Vec<&QueueMigration>> {
    let mut neighbours: BTreeMap<&QueueName, BTreeSet<&QueueName>> = BTreeMap::new();
    for queue in queues {
        for feeder in &queue.feeders {
            let (target, feeder) = (&queue.name, &feeder.name);
            neighbours.entry(target).or_default().insert(feeder);
            neighbours.entry(feeder).or_default().insert(target);
        }
    }
    let mut places: BTreeMap<&QueueName, usize> = BTreeMap::new();
    let mut groups: BTreeMap<usize, Vec<&QueueMigration>> = BTreeMap::new();
    for queue in queues {
        let others = neighbours.get(&queue.name).into_iter().flatten();
        let after = others.filter_map(|it| places.get(it)).max();
        let place = after.map_or(0, |it| it + 1);
        places.insert(&queue.name, place);
        groups.entry(place).or_default().push(queue);
    }
    groups.into_values().collect()
}

impl Goal {
    pub fn queue_type(self) -> QueueType {
        match self {
            Self::Quorum => QueueType::Quorum,
            Self::Classic => QueueType::Classic,
        }
    }

    #[must_use]
    pub fn other(self) -> Self {
        match self {
            Self::Quorum => Self::Classic,
            Self::Classic => Self::Quorum,
        }
    }

    /// Whether this type takes a policy key or an argument.
    pub fn takes(self, key: &str) -> bool {
        let key = key.strip_prefix("x-").unwrap_or(key);
        let (kind, is_foreign) = match self {
            Self::Quorum => (
                PolicyTarget::Quorum,
                key == "max-priority" || key.starts_with("ha-"),
            ),
            Self::Classic => (PolicyTarget::Classic, false),
        };
        let is_lacking = |it: &PolicyKey| it.name == key && !it.of.contains(&kind);
        !is_foreign && !KEYS.iter().any(is_lacking)
    }

    /// A policy cannot be empty; this one repeats a default.
    pub fn neutral_policy(self) -> Keys {
        let (key, value) = match self {
            Self::Quorum => ("dead-letter-strategy", "at-most-once"),
            Self::Classic => ("overflow", "drop-head"),
        };
        Keys::from([(key.to_owned(), value.into())])
    }
}

#[cfg(test)]
mod tests {
    use super::{Marker, Pause, QueueMigration, waves};
    use crate::name::{QueueName, RunId};
    use serde_json::json;

    #[test]
    fn a_marker_gives_back_its_run_and_the_limit() {
        for pause in [None, Some(None), Some(Some(0)), Some(Some(500))] {
            let marker = Marker {
                run: RunId("20260101-101010-ab12".to_owned()),
                pause: pause.map(|limit| Pause { limit }),
            };
            assert_eq!(Marker::of(&marker.queue()), Some(marker));
        }
        assert_eq!(Marker::of(&QueueName::new("rmqtop.migration.a b")), None);
    }

    #[test]
    fn a_queue_never_goes_together_with_its_feeder() {
        let queue = |name: &str, feeders: &[&str]| -> QueueMigration {
            let feeders = feeders
                .iter()
                .map(|it| json!({ "name": it, "has_ttl": true }));
            let feeders: Vec<_> = feeders.collect();
            let fields = json!({ "name": name, "arguments": {}, "weight": 1, "feeders": feeders });
            serde_json::from_value(fields).unwrap()
        };
        let queues = [
            queue("dead", &["work", "other"]),
            queue("alone", &[]),
            queue("work", &["retry"]),
            queue("other", &[]),
            queue("retry", &["work"]),
        ];
        let names: Vec<Vec<&str>> = waves(&queues)
            .iter()
            .map(|wave| wave.iter().map(|it| it.name.0.raw()).collect())
            .collect();
        assert_eq!(
            names,
            [vec!["dead", "alone"], vec!["work", "other"], vec!["retry"]]
        );
    }
}
