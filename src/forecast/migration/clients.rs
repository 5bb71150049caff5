//! What the clients of a classic queue would notice of a quorum queue: in their declarations, their consumers
//! and channels, and their messages (the feature matrix in the guide on quorum queues; `rabbit_quorum_queue`,
//! `rabbit_fifo`).

use crate::routing::topology::Queue;
use rmqtop_model::{
    Bound, Feature, IntoTree, Model, Moment, QueueName, Resource, VhostName, VhostReport,
};
use std::collections::{BTreeMap, BTreeSet};

const RELAXED: &str = "quorum_queue.property_equivalence.relaxed_checks_on_redeclaration";
/// A quorum queue gives a consumer without a prefetch limit this many messages.
const UNLIMITED_PREFETCH: u64 = 2000;

/// What some consumer of a queue does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Habit {
    GlobalQos,
    Exclusive,
    CancelsOnFailover,
    HasPriority,
    NoPrefetchLimit,
    /// It is Celery's, by the names of its queue and the exchanges.
    Celery,
    /// It holds the delayed tasks of Dramatiq until they are due.
    DramatiqDelay,
    Polls,
}

/// What decides whether the clients of a virtual host go on working.
pub(crate) struct ClientHabits<'a> {
    is_relaxed: Option<bool>,
    can_relax: bool,
    /// The type of a queue that is declared without one; none on 3.x unless it was set.
    pub default_type: Option<&'a str>,
    is_before_4: bool,
    /// What could not be seen of the consumers that are connected.
    unseen: Option<&'static str>,
    habits: BTreeMap<QueueName, BTreeSet<Habit>>,
}

impl ClientHabits<'_> {
    fn has(&self, queue: &Queue, habit: Habit) -> bool {
        let habits = self.habits.get(queue.name());
        habits.is_some_and(|it| it.contains(&habit))
    }

    fn declaration(&self, queue: &Queue) -> Option<String> {
        let is_typed = queue.argument("x-queue-type").is_some();
        let has_classic_arguments = ["x-queue-mode", "x-queue-version", "x-queue-master-locator"]
            .iter()
            .any(|it| queue.argument(it).is_some());
        let mut remedies = Vec::new();
        if self.is_relaxed != Some(true)
            && (is_typed || has_classic_arguments || self.default_type != Some("quorum"))
        {
            remedies.push(match (self.can_relax, self.is_relaxed) {
                (false, _) => format!("upgrade to 3.13, which has {RELAXED}"),
                (true, None) => {
                    format!("check that {RELAXED} = true; not every member reported it over SSH")
                }
                (true, Some(_)) => format!("set {RELAXED} = true on every member and restart it"),
            });
        }
        if self.can_relax && !is_typed && self.default_type.is_none() {
            remedies.push(
                "give the vhost a default type (`rabbitmqctl update_vhost_metadata \
                 VHOST --default-queue-type classic`)"
                    .to_owned(),
            );
        }
        (!remedies.is_empty()).then(|| {
            format!(
                "declaring it as before would fail; declare it as a quorum queue, or {}",
                remedies.join(", and ")
            )
        })
    }

    /// Why a client must change first.
    pub(crate) fn objections(&self, queue: &Queue) -> Vec<String> {
        let (has, figures) = (|habit| self.has(queue, habit), queue.row.figures());
        let most = figures.consumers.unwrap_or(0) * UNLIMITED_PREFETCH;
        // A worker that is connected shows what it really does.
        let is_seen = queue.has_consumers() && self.unseen.is_none();
        let rows = [
            (
                queue.argument("x-max-priority").is_some(),
                "quorum queues do not take x-max-priority",
            ),
            (
                queue.argument("x-message-deduplication").is_some(),
                "quorum queues do not deduplicate messages",
            ),
            (
                queue.settings.expires.is_some() && !queue.has_readers(),
                "nobody consumes it, and declaring a quorum queue again does not keep it from expiring",
            ),
            (
                has(Habit::GlobalQos),
                "a consumer uses global QoS, which quorum queues refuse",
            ),
            (
                has(Habit::Celery) && (has(Habit::GlobalQos) || !is_seen),
                "it looks like Celery's, whose workers fail on quorum queues unless they run Celery 5.5 or \
                 later with task_default_queue_type = \"quorum\"",
            ),
            (
                has(Habit::Exclusive),
                "a consumer is exclusive, which quorum queues ignore: use x-single-active-consumer",
            ),
            (
                has(Habit::CancelsOnFailover) && self.is_before_4,
                "a consumer sets x-cancel-on-ha-failover, which quorum queues refuse",
            ),
            (
                has(Habit::Polls) && queue.settings.has_single_active_consumer,
                "it is polled with basic.get, which a quorum queue with a single active consumer refuses",
            ),
            (
                has(Habit::NoPrefetchLimit) && figures.unacknowledged > Some(most),
                "a consumer without a prefetch limit holds more than the 2000 messages that a quorum queue allows",
            ),
        ];
        self.declaration(queue)
            .into_iter()
            .chain(holding(rows))
            .collect()
    }

    /// What was not checked, and what changes without breaking a client.
    pub(crate) fn notes(&self, queue: &Queue) -> Vec<String> {
        let has = |habit| self.has(queue, habit);
        let is_single = queue.settings.has_single_active_consumer;
        holding([
            (
                !queue.has_consumers(),
                "no consumer is connected, so its clients were not checked",
            ),
            (
                queue.has_consumers() && self.unseen.is_some(),
                self.unseen.unwrap_or_default(),
            ),
            (
                has(Habit::HasPriority) && is_single && !self.is_before_4,
                "the consumer with the highest priority will become the active one",
            ),
            (
                has(Habit::DramatiqDelay) && !self.is_before_4,
                "it looks like Dramatiq's: each restart of a worker uses up a delivery of its delayed tasks",
            ),
        ])
        .collect()
    }
}

fn holding<const N: usize>(rows: [(bool, &str); N]) -> impl Iterator<Item = String> {
    let held = rows.into_iter().filter(|(holds, _)| *holds);
    held.map(|(_, words)| words.to_owned())
}

/// The habits that the names and the statistics of a virtual host show, whether or not a client is there.
fn by_topology(report: &VhostReport) -> Vec<(QueueName, Habit)> {
    let is_celerys = |name: &str| name == "celeryev" || name.ends_with(".pidbox");
    let has_celery = report.exchanges.iter().any(|it| is_celerys(&it.name));
    // Celery binds a queue by its name, to an exchange of that name or to the one of its default queue.
    let celery = report.bindings.iter().filter_map(|it| {
        let Bound::Queue(queue) = &it.to else {
            return None;
        };
        let is_own = it.key == queue.0.raw() && it.source == it.key;
        (it.source == "celery" || has_celery && is_own).then(|| (queue.clone(), Habit::Celery))
    });
    let named = report.queues.iter().filter_map(|(name, _)| {
        let habit = match name.0.raw().rsplit_once('.') {
            Some((_, "DQ")) => Habit::DramatiqDelay,
            None if name.0.raw() == "celery" => Habit::Celery,
            Some(_) | None => return None,
        };
        Some((name.clone(), habit))
    });
    let polled = report.polled.iter().map(|it| (it.clone(), Habit::Polls));
    celery.chain(named).chain(polled).collect()
}

/// The habits of the consumers that are connected.
fn consumer_habits(
    model: &Model,
    vhost: &VhostName,
    report: &VhostReport,
) -> Vec<(QueueName, Habit)> {
    let channels = model.channels.last().into_iter().flat_map(|it| &it.rows);
    let sharing: BTreeSet<&str> = channels
        .filter(|it| it.shared_prefetch > Some(0))
        .map(|it| it.name.raw())
        .into_set();
    let mut found = Vec::new();
    for it in report.consumers.iter().flatten() {
        let habits = [
            (sharing.contains(it.channel.as_str()), Habit::GlobalQos),
            (it.is_exclusive, Habit::Exclusive),
            (it.is_unlimited, Habit::NoPrefetchLimit),
            (it.arguments.contains_key("x-priority"), Habit::HasPriority),
            (
                it.arguments.contains_key("x-cancel-on-ha-failover"),
                Habit::CancelsOnFailover,
            ),
        ];
        let shown = habits.into_iter().filter(|(holds, _)| *holds);
        found.extend(shown.map(|(_, habit)| (it.queue.clone(), habit)));
    }
    let limited = model.declarations.iter().flatten();
    let limited = limited.flat_map(|it| &it.global_qos);
    let limited = limited.filter(|(within, _)| within.text() == vhost.0.raw());
    found.extend(limited.map(|(_, it)| (QueueName::new(&it.text()), Habit::GlobalQos)));
    found
}

pub(crate) fn clients_of<'a>(
    model: &'a Model,
    (vhost, report): (&VhostName, &VhostReport),
    now: Moment,
) -> ClientHabits<'a> {
    let has = |feature| {
        model
            .capability(now)
            .version
            .is_some_and(|it| it.has(feature))
    };
    let vhosts = model
        .listed_words(Resource::Vhosts, ["vhost", "queue_type"])
        .unwrap_or_default();
    let set = vhosts
        .into_iter()
        .find(|[name, kind]| *name == vhost.0.raw() && matches!(*kind, "classic" | "quorum"));
    let mut habits: BTreeMap<QueueName, BTreeSet<Habit>> = BTreeMap::new();
    for (queue, habit) in [by_topology(report), consumer_habits(model, vhost, report)].concat() {
        habits.entry(queue).or_default().insert(habit);
    }
    let is_before_4 = has(Feature::Mirroring);
    ClientHabits {
        is_relaxed: model
            .releases_of_nodes(now)
            .map(|all| all.iter().all(|it| it.is_relaxed)),
        can_relax: has(Feature::RelaxedRedeclaration),
        default_type: set
            .map(|[_, kind]| kind)
            .or((!is_before_4).then_some("classic")),
        is_before_4,
        unseen: match (&report.consumers, &model.declarations) {
            (None, _) => Some("its consumers could not be listed, so they were not checked"),
            (_, Some(Ok(_))) => None,
            _ if is_before_4 && model.channels.last().is_some() => None,
            _ => Some("global QoS was not checked: that needs SSH"),
        },
        habits,
    }
}
