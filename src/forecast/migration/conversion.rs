//! What a queue becomes as a queue of the other type: its arguments, its policy and its limits.

use crate::policies::in_force::{InForce, Policies};
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::queues::migration::{FEEDER_WAIT, SHORT_EXPIRY, holding};
use rmqtop_model::queues::retention::merged;
use rmqtop_model::{
    Feature, Feeder, Goal, IntoTree, Keys, KnownSeries, Original, Overflow, QueueFacts,
    QueueFigures, QueueMigration, QueueName, QueueRow, QueueType, Settings, VhostName,
};
use serde_json::Value;
use std::collections::BTreeMap;

/// The size that is assumed for a message's properties, which a quorum queue counts towards its limit.
const PROPERTIES: u64 = 512;

/// How a queue's settings carry over.
#[derive(Debug)]
pub struct Conversion {
    pub migration: QueueMigration,
    /// The keys of its present policy.
    pub present: Keys,
    /// The definition of a policy that it needs, because none of the present ones would have the same effect.
    pub policy: Option<Keys>,
    /// Its policy keys and arguments that the other type does not have.
    pub(crate) lost: Vec<String>,
    pub settings: Settings,
    /// Why it cannot be migrated as things are.
    pub obstacles: Vec<String>,
}

/// The policies of a virtual host.
#[derive(Debug)]
pub(crate) struct Rules {
    pub(crate) present: Policies,
    /// Without those that the run removes.
    pub(crate) remaining: Policies,
    pub(crate) operators: Policies,
}

/// Whether this release still takes a key or an argument that a classic queue had.
fn is_current((key, value): (&String, &Value), series: KnownSeries) -> bool {
    let has = |feature: Feature| series.is_some_and(|it| feature.is_in(it));
    match key.strip_prefix("x-").unwrap_or(key) {
        "queue-version" => *value == 2 || !has(Feature::RevisedArguments),
        "queue-master-locator" => !has(Feature::RevisedArguments),
        key => !key.starts_with("ha-") || has(Feature::Mirroring),
    }
}

fn filtered(keys: &Keys, is_kept: impl Fn((&String, &Value)) -> bool) -> Keys {
    let kept = keys.iter().filter(|it| is_kept(*it));
    kept.map(|(key, value)| (key.clone(), value.clone()))
        .into_map()
}

/// The keys in force; `None` if the broker could choose among several policies.
pub(super) fn keys_for(policies: &Policies, row: &QueueRow) -> Option<Keys> {
    match policies.in_force(row) {
        _ if !policies.unread.is_empty() => None,
        InForce::Nothing if policies.candidates(row) == [None] => Some(Keys::new()),
        InForce::One(rule) if policies.candidates(row).len() == 1 => Some(rule.definition.keys()),
        InForce::Nothing | InForce::One(_) | InForce::Chance(_) => None,
    }
}

/// A new queue.
fn new_row(vhost: &VhostName, name: QueueName, goal: Goal) -> QueueRow {
    let facts = QueueFacts {
        vhost: vhost.clone(),
        queue_type: Some(goal.queue_type()),
        durable: Some(true),
        exclusive: Some(false),
        ..QueueFacts::default()
    };
    QueueRow::new(name, facts)
}

impl Queue {
    pub fn argument(&self, name: &str) -> Option<&Value> {
        self.arguments.get(name)
    }

    pub fn arguments(&self) -> &Keys {
        &self.arguments
    }

    pub fn holding_row(&self) -> QueueRow {
        new_row(&self.row.vhost, holding(self.name()), Goal::Quorum)
    }
}

impl Topology {
    pub fn all_queues(&self) -> impl Iterator<Item = &Queue> {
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

    /// The arguments of the new queue. With `former`, it becomes that classic queue again.
    pub fn new_arguments(&self, present: &Keys, former: Option<&Original>) -> Keys {
        if let Some(former) = former {
            return filtered(&former.arguments, |it| is_current(it, self.series));
        }
        let mut arguments = filtered(present, |(key, _)| Goal::Quorum.takes(key));
        arguments.insert("x-queue-type".to_owned(), "quorum".into());
        arguments
    }

    /// How `queue` becomes a quorum queue, or the classic queue that it was as `former`.
    pub(crate) fn conversion(
        &self,
        (queue, former): (&Queue, Option<&Original>),
        rules: &Rules,
        feeders: &[&Queue],
    ) -> Conversion {
        let goal = former.map_or(Goal::Quorum, |_| Goal::Classic);
        let row = new_row(&queue.row.vhost, queue.name().clone(), goal);
        let mut obstacles = Vec::new();
        let mut known = |policies: &Policies, row: &QueueRow| {
            keys_for(policies, row).unwrap_or_else(|| {
                let several = "several policies could apply to it: give them different priorities";
                obstacles.push(several.to_owned());
                Keys::new()
            })
        };
        let present = known(&rules.present, &queue.row);
        let imposed = known(&rules.operators, &row);
        let on_holding = known(&rules.operators, &queue.holding_row());

        let future = keys_for(&rules.remaining, &row);
        let mut wanted = filtered(&present, |(key, _)| goal.takes(key));
        for keys in former.map(|it| &it.policy).into_iter().chain(&future) {
            let is_special = |it: (&String, &Value)| {
                !goal.other().takes(it.0) && goal.takes(it.0) && is_current(it, self.series)
            };
            wanted.extend(filtered(keys, is_special));
        }
        let arguments = self.new_arguments(&queue.arguments, former);
        let of = |goal: Goal, arguments: &Keys, keys: &Keys| {
            Settings::of(Some(&goal.queue_type()), arguments, keys, self.series)
        };
        let settings = of(goal, &arguments, &merged(&wanted, &imposed));
        let held = of(Goal::Quorum, &Keys::new(), &on_holding);
        let migration = migration(queue, arguments, (&settings, &held), feeders);
        obstacles.extend(misfits((queue, goal), &migration, (&settings, &held)));
        obstacles.extend(slow_feeders(feeders));
        let neutral = goal.other().neutral_policy();
        let all = [&present, &queue.imposed, &queue.arguments];
        let lost = all.into_iter().flatten();
        let lost = lost.filter(|(key, value)| !goal.takes(key) && neutral.get(*key) != Some(value));
        Conversion {
            lost: lost.map(|(key, _)| key.clone()).collect(),
            policy: Some(wanted).filter(|it| future.as_ref() != Some(it)),
            present,
            migration,
            settings,
            obstacles,
        }
    }

    /// Only the two queues of a migration's move, each with its messages. Only their limits can stop a
    /// message: a TTL does to it what it did in the old queue.
    #[must_use]
    pub fn of_move(
        &self,
        (vhost, migration): (&VhostName, &QueueMigration),
        ends: [(&QueueName, u64); 2],
    ) -> Self {
        let none = Keys::new();
        let settings = Settings {
            max_length: migration.max_length,
            max_bytes: migration.max_bytes,
            ..Settings::of(Some(&QueueType::Quorum), &none, &none, self.series)
        };
        let queues = ends.map(|(name, messages)| {
            let figures = QueueFigures {
                messages: Some(messages),
                ready: Some(messages),
                bytes: Some(messages * migration.weight),
                ..QueueFigures::default()
            };
            let queue = Queue {
                row: new_row(vhost, name.clone(), Goal::Quorum).counted(figures),
                settings: settings.clone(),
                auto_delete: Some(false),
                returned: Some(0),
                arguments: Keys::new(),
                imposed: Keys::new(),
            };
            (name.clone(), queue)
        });
        Self {
            queues: queues.into_map(),
            routes: None,
            series: self.series,
        }
    }
}

pub(super) fn migration(
    queue: &Queue,
    arguments: Keys,
    (new, held): (&Settings, &Settings),
    feeders: &[&Queue],
) -> QueueMigration {
    let load = queue.contents().all();
    let lower = |one: Option<u64>, other: Option<u64>| one.into_iter().chain(other).min();
    let feeders = feeders.iter().map(|it| Feeder {
        name: it.name().clone(),
        has_ttl: it.settings.ttl.is_some(),
    });
    QueueMigration {
        name: queue.name().clone(),
        arguments,
        max_length: lower(new.max_length, held.max_length),
        max_bytes: lower(new.max_bytes, held.max_bytes),
        weight: load.part(1).bytes.unwrap_or(0) + PROPERTIES,
        feeders: feeders.collect(),
        original: None,
        types: None,
        messages: load.messages,
        delivery_limit: queue.settings.requeue_limit(),
        skips_holding: false,
        may_be_open: false,
    }
}

fn misfits(
    (queue, goal): (&Queue, Goal),
    migration: &QueueMigration,
    (new, held): (&Settings, &Settings),
) -> Vec<String> {
    let old = &queue.settings;
    let limits = |it: &Settings| (it.max_length, it.max_bytes, it.ttl, it.expires);
    let is_dlx = old.overflow == Overflow::RejectAndDeadLetter && goal.is_quorum();
    let other_limits = format!("an operator policy would give it other limits as a {goal} queue");
    let own = [
        (
            is_dlx,
            "quorum queues have no overflow mode reject-publish-dlx",
        ),
        (
            !is_dlx && old.overflow != new.overflow,
            "its policy and its arguments name different overflow modes",
        ),
        (limits(old) != limits(new), other_limits.as_str()),
    ];
    let own = own
        .into_iter()
        .filter(|(holds, _)| *holds)
        .map(|(_, words)| words.to_owned());
    own.chain(unmovable((queue, !goal.is_quorum()), migration, held))
        .collect()
}

/// Why the messages of a queue cannot all go to its holding queue and back.
pub(super) fn unmovable(
    (queue, is_quorum): (&Queue, bool),
    migration: &QueueMigration,
    held: &Settings,
) -> Vec<String> {
    let (old, messages) = (&queue.settings, queue.row.figures().messages.unwrap_or(0));
    let is_sure = old
        .dead_letter
        .as_ref()
        .is_some_and(|it| it.is_at_least_once);
    [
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
        (
            is_quorum && (is_sure || old.delays_retries),
            "it can hold back dead letters or retries, which no client can fetch: remove \
                 dead-letter-strategy and the delayed-retry keys from its policy first",
        ),
        (
            is_quorum && queue.contents().withheld() > Some(0),
            "it holds back dead letters or delayed messages, which no client can fetch: wait until all its \
                 messages are ready",
        ),
    ]
    .into_iter()
    .filter(|(holds, _)| *holds)
    .map(|(_, words)| words.to_owned())
    .collect()
}

pub(super) fn slow_feeders(feeders: &[&Queue]) -> Vec<String> {
    let slow = feeders
        .iter()
        .filter(|it| it.settings.ttl > Some(FEEDER_WAIT) && it.row.figures().messages != Some(0));
    slow.map(|it| {
        format!(
            "{0} dead-letters into it by name, and a message could be lost while it is \
                 replaced: wait until {0} is empty",
            it.name()
        )
    })
    .collect()
}
