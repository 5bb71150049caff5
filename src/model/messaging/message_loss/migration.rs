//! What a classic queue becomes as a quorum queue, and how its messages get there.

use super::replay::{Audience, Route};
use super::settings::{Overflow, Settings, merged};
use super::topology::{Queue, Topology};
use crate::model::broker::{QueueFacts, QueueFigures};
use crate::model::broker::{QueueRow, QueueType};
use crate::model::definitions::digest;
use crate::model::name::QueueName;
use crate::model::policy::effect::{InForce, Policies};
use crate::model::policy::keys::{self, KEYS};
use crate::model::queue::settings::Keys;
use serde::{Deserialize, Serialize};
use serde_json::Map;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// The start of the name of a queue that holds another's messages meanwhile.
pub(crate) const HOLDING: &str = "rmqtop.holding.";
/// How long a migration waits for messages that are about to be dead-lettered into its queue.
pub(crate) const FEEDER_WAIT: Duration = Duration::from_secs(60);
/// A queue that expires sooner might do so before an interrupted migration is resumed.
pub(crate) const SHORT_EXPIRY: Duration = Duration::from_secs(3600);
/// The size that is assumed for a message's properties, which a quorum queue counts towards its limit.
const PROPERTIES: u64 = 512;

/// One queue of a migration.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct QueueMigration {
    pub(crate) name: QueueName,
    /// Those of the quorum queue.
    pub(crate) arguments: Keys,
    pub(crate) max_length: Option<u64>,
    max_bytes: Option<u64>,
    /// What a message is assumed to count towards `max_bytes`.
    weight: u64,
    pub(crate) feeders: Vec<Feeder>,
}

/// A queue that may dead-letter into another by its name. No binding can catch such a letter while that
/// queue is replaced.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Feeder {
    pub(crate) name: QueueName,
    pub(crate) has_ttl: bool,
}

pub(crate) fn holding(queue: &QueueName) -> QueueName {
    let whole = format!("{HOLDING}{}", queue.0.raw());
    QueueName::new(&if whole.len() <= 200 {
        whole
    } else {
        format!("{HOLDING}{}", digest(&whole))
    })
}

impl Feeder {
    fn of(queue: &Queue) -> Self {
        Self {
            name: queue.name().clone(),
            has_ttl: queue.settings.ttl.is_some(),
        }
    }
}

impl QueueMigration {
    pub(crate) fn holding(&self) -> QueueName {
        holding(&self.name)
    }
}

/// How a queue's settings carry over.
#[derive(Debug)]
pub(crate) struct Conversion {
    pub(crate) migration: QueueMigration,
    /// The definition of a policy that it needs, because none of the present ones would have the same effect.
    pub(crate) policy: Option<Keys>,
    /// Its policy keys and arguments that quorum queues do not have.
    pub(crate) lost: Vec<String>,
    pub(crate) settings: Settings,
    /// Why it cannot be migrated as things are.
    pub(crate) obstacles: Vec<String>,
}

fn lacks(kind: keys::Kind, key: &str) -> bool {
    KEYS.iter()
        .any(|it| it.name == key && !it.of.contains(&kind))
}

fn is_portable(key: &str) -> bool {
    let key = key.strip_prefix("x-").unwrap_or(key);
    key != "max-priority" && !key.starts_with("ha-") && !lacks(keys::Kind::Quorum, key)
}

/// The keys in force; `None` if the broker could choose among several policies.
fn keys_for(policies: &Policies, row: &QueueRow) -> Option<Keys> {
    match policies.in_force(row) {
        _ if !policies.unread.is_empty() => None,
        InForce::Nothing if policies.candidates(row) == [None] => Some(Keys::new()),
        InForce::One(rule) if policies.candidates(row).len() == 1 => Some(rule.definition.keys()),
        InForce::Nothing | InForce::One(_) | InForce::Chance(_) => None,
    }
}

impl Queue {
    pub(crate) fn argument(&self, name: &str) -> Option<&Value> {
        self.arguments.get(name)
    }

    /// A new quorum queue of its virtual host.
    pub(crate) fn quorum_row(&self, name: QueueName) -> QueueRow {
        QueueRow::new(
            name,
            QueueFacts {
                queue_type: Some(QueueType::Quorum),
                policy: None,
                ..QueueFacts::clone(&self.row)
            },
        )
    }
}

impl Topology {
    pub(crate) fn all_queues(&self) -> impl Iterator<Item = &Queue> {
        self.queues.values()
    }

    /// The queues that dead-letter through the default exchange, by the queue that gets their letters.
    /// Without a routing key of their own, that is one whose name is among their bindings' keys.
    pub(crate) fn feeders<'a>(
        &'a self,
        keys: &BTreeMap<&QueueName, Vec<&'a str>>,
    ) -> BTreeMap<&'a str, Vec<&'a Queue>> {
        let mut feeders: BTreeMap<&str, Vec<&Queue>> = BTreeMap::new();
        for queue in self.all_queues() {
            let Some(to) = queue
                .settings
                .dead_letter
                .as_ref()
                .filter(|it| it.exchange.is_empty())
            else {
                continue;
            };
            let names = to.key.as_deref().map_or_else(
                || keys.get(queue.name()).cloned().unwrap_or_default(),
                |key| vec![key],
            );
            for name in names.into_iter().filter(|it| *it != queue.name().0.raw()) {
                feeders.entry(name).or_default().push(queue);
            }
        }
        feeders
    }

    pub(crate) fn conversion(
        &self,
        queue: &Queue,
        (policies, operators): (&Policies, &Policies),
        feeders: &[&Queue],
    ) -> Conversion {
        let (name, mut obstacles) = (queue.name(), Vec::new());
        let row = queue.quorum_row(name.clone());
        let mut known = |policies: &Policies, row: &QueueRow| {
            keys_for(policies, row).unwrap_or_else(|| {
                obstacles.push(
                    "several policies could apply to it: give them different priorities".to_owned(),
                );
                Keys::new()
            })
        };
        let (own, imposed, on_holding) = (
            known(policies, &queue.row),
            known(operators, &row),
            known(operators, &queue.quorum_row(holding(name))),
        );

        let (mut wanted, mut arguments, future) = (
            portable(&own),
            portable(&queue.arguments),
            keys_for(policies, &row),
        );
        wanted.extend(
            future
                .clone()
                .into_iter()
                .flatten()
                .filter(|(key, _)| lacks(keys::Kind::Classic, key)),
        );
        arguments.insert("x-queue-type".to_owned(), "quorum".into());
        let quorum = |arguments: &Keys, keys: &Keys| {
            Settings::of(Some(&QueueType::Quorum), arguments, keys, self.series)
        };
        let (settings, held) = (
            quorum(&arguments, &merged(&wanted, &imposed)),
            quorum(&Keys::new(), &on_holding),
        );
        let load = queue.contents().all();
        let lower = |one: Option<u64>, other: Option<u64>| one.into_iter().chain(other).min();
        let migration = QueueMigration {
            name: name.clone(),
            arguments,
            max_length: lower(settings.max_length, held.max_length),
            max_bytes: lower(settings.max_bytes, held.max_bytes),
            weight: load.part(1).bytes.unwrap_or(0) + PROPERTIES,
            feeders: feeders.iter().copied().map(Feeder::of).collect(),
        };
        obstacles.extend(misfits(queue, &migration, (&settings, &held)));
        obstacles.extend(slow_feeders(feeders));
        let all = [&own, &queue.imposed, &queue.arguments];
        let keys = all.into_iter().flat_map(Keys::keys);
        Conversion {
            lost: keys.filter(|it| !is_portable(it)).cloned().collect(),
            policy: Some(wanted).filter(|it| future.as_ref() != Some(it)),
            migration,
            settings,
            obstacles,
        }
    }

    /// Enters a queue of a migration that has this many messages. Only its limits can stop a message: a TTL
    /// does to it what it did in the old queue.
    pub(crate) fn enter(&mut self, migration: &QueueMigration, name: &QueueName, messages: u64) {
        let figures = QueueFigures {
            messages: Some(messages),
            ready: Some(messages),
            bytes: Some(messages * migration.weight),
            ..QueueFigures::default()
        };
        let (max_length, max_bytes) = (migration.max_length, migration.max_bytes);
        let settings = Settings {
            max_length,
            max_bytes,
            ..Settings::of(
                Some(&QueueType::Quorum),
                &Keys::new(),
                &Keys::new(),
                self.series,
            )
        };
        let Some(row) = self
            .all_queues()
            .next()
            .map(|it| it.quorum_row(name.clone()).counted(figures))
        else {
            return;
        };
        self.queues.insert(
            name.clone(),
            Queue {
                row,
                settings,
                auto_delete: Some(false),
                arguments: Keys::new(),
                imposed: Keys::new(),
            },
        );
    }

    /// The route into `own` alone that keeps most of a message's address.
    pub(crate) fn route_alone(
        &self,
        own: &QueueName,
        (exchange, key): (Option<&str>, &str),
        headers: &Map<String, Value>,
    ) -> Route {
        let keys = [key.to_owned()];
        // A resumed run may have read the bindings while the holding queue had them.
        let both = [own.clone(), holding(own)];
        let is_alone = |exchange| {
            both.iter().any(|queue| {
                let route = self.route_back(queue, (exchange, &keys), headers, Audience::Bound);
                matches!(route, Ok(Route::Original(all)) if all.iter().all(|it| both.contains(it)))
            })
        };
        if exchange.is_some_and(is_alone) {
            return Route::Original(Vec::new());
        }
        self.route_back(own, ("", &keys), headers, Audience::Own)
            .unwrap_or(Route::Direct)
    }
}

fn misfits(
    queue: &Queue,
    migration: &QueueMigration,
    (new, held): (&Settings, &Settings),
) -> Vec<String> {
    let (old, messages) = (&queue.settings, queue.row.figures().messages.unwrap_or(0));
    let limits = |it: &Settings| (it.max_length, it.max_bytes, it.ttl, it.expires);
    let is_dlx = old.overflow == Overflow::RejectAndDeadLetter;
    [
        (
            is_dlx,
            "quorum queues have no overflow mode reject-publish-dlx",
        ),
        (
            !is_dlx && old.overflow != new.overflow,
            "its policy and its arguments name different overflow modes",
        ),
        (
            limits(old) != limits(new),
            "an operator policy would give it other limits as a quorum queue",
        ),
        (
            held.ttl.is_some() || held.expires.is_some_and(|it| it < SHORT_EXPIRY),
            "an operator policy would let its messages expire on the way: \
                 exclude rmqtop.holding.* from its pattern",
        ),
        (
            migration.max_length.is_some_and(|most| messages > most),
            "it has more messages than its max-length",
        ),
        (
            migration
                .max_bytes
                .is_some_and(|most| messages * migration.weight > most),
            "it is too close to its max-length-bytes, towards which a quorum \
                 queue also counts properties",
        ),
    ]
    .into_iter()
    .filter(|(holds, _)| *holds)
    .map(|(_, words)| words.to_owned())
    .collect()
}

fn portable(keys: &Keys) -> Keys {
    keys.clone()
        .into_iter()
        .filter(|(key, _)| is_portable(key))
        .collect()
}

fn slow_feeders(feeders: &[&Queue]) -> Vec<String> {
    let slow = feeders
        .iter()
        .filter(|it| it.settings.ttl > Some(FEEDER_WAIT) && it.row.figures().messages != Some(0));
    slow.map(|it| {
        format!(
            "{0} dead-letters into it by name, and a letter could be lost while it is \
                 replaced: wait until {0} is empty",
            it.name()
        )
    })
    .collect()
}
