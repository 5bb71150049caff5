//! Owns the input of the model: the queues of a virtual host with their settings and contents, and
//! the routes between them, assembled from whatever was read.
//!
//! Settings are worked out from the policies themselves, because the statistics of a queue show a new
//! policy only after some seconds.

use super::routes::{self, Chance, Key, Routes};
use crate::policies::in_force::Policies;
use rmqtop_model::model::freshness_limit;
use rmqtop_model::queues::retention::merged;
use rmqtop_model::{
    ApplyTo, DeadLetter, ExchangeRow, Exposure, Feature, IntoTree, Keys, KnownSeries, Model,
    Moment, Policy, PolicyName, PolicyRule, QueueFigures, QueueName, QueueReport, QueueRow,
    QueueType, Reading, Settings, Shown, SourceKind, Subject, Support, VhostName, VhostReport,
};
use std::collections::BTreeMap;

/// An amount of messages; a part is `None` if the broker has not counted it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Load {
    pub messages: Option<u64>,
    pub bytes: Option<u64>,
}

impl Load {
    pub const NOTHING: Self = Self {
        messages: Some(0),
        bytes: Some(0),
    };

    /// A message whose size does not matter.
    pub(crate) const ONE: Self = Self {
        messages: Some(1),
        ..Self::NOTHING
    };

    /// Both together.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        let sum = |one: Option<u64>, other: Option<u64>| Some(one?.saturating_add(other?));
        Self {
            messages: sum(self.messages, other.messages),
            bytes: sum(self.bytes, other.bytes),
        }
    }

    /// This many of the messages, taken to be of average size.
    #[must_use]
    pub fn part(self, messages: u64) -> Self {
        let bytes = self.bytes.zip(self.messages).and_then(|(bytes, all)| {
            let share = u128::from(bytes) * u128::from(messages);
            u64::try_from(share.div_ceil(u128::from(all.max(1)))).ok()
        });
        Self {
            messages: Some(messages),
            bytes: bytes.filter(|_| self.messages != Some(0) || messages == 0),
        }
    }
}

/// What a queue holds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Contents(pub QueueFigures);

impl Contents {
    /// Everything. Unacknowledged messages count against a limit too, because they may come back.
    pub fn all(self) -> Load {
        let QueueFigures {
            messages, bytes, ..
        } = self.0;
        Load {
            messages,
            bytes: bytes.or(messages.filter(|messages| *messages == 0)),
        }
    }

    /// The messages that a quorum queue holds back: dead letters that no queue has confirmed yet, and
    /// delayed messages.
    pub fn withheld(self) -> Option<u64> {
        let known = self.0.ready?.saturating_add(self.0.unacknowledged?);
        Some(self.0.messages?.saturating_sub(known))
    }

    /// The messages that a purge deletes: the ready ones, and since 4.3 those that are withheld.
    pub fn purgeable(self, series: KnownSeries) -> Option<u64> {
        let withheld = self
            .withheld()
            .filter(|_| series.is_none_or(|it| Feature::PurgesDeadLetters.is_in(it)));
        Some(self.0.ready?.saturating_add(withheld.unwrap_or(0)))
    }
}

/// A queue.
#[derive(Debug, Clone, PartialEq)]
pub struct Queue {
    pub row: QueueRow,
    pub settings: Settings,
    /// Whether it is deleted when its last consumer has gone; `None` if that is not known.
    pub auto_delete: Option<bool>,
    /// How many of its ready messages have been delivered before, if it says.
    pub(crate) returned: Option<u64>,
    pub(crate) arguments: Keys,
    /// The keys of its operator policy.
    pub(crate) imposed: Keys,
}

impl Queue {
    pub fn name(&self) -> &QueueName {
        &self.row.name
    }

    pub fn contents(&self) -> Contents {
        Contents(self.row.figures())
    }

    /// Whether it is known to have a consumer.
    pub fn has_consumers(&self) -> bool {
        self.row.figures().consumers > Some(0)
    }

    /// A client that polls with `basic.get` is no consumer, and shows only in the statistics.
    pub fn has_readers(&self) -> bool {
        let figures = self.row.figures();
        self.has_consumers() || figures.deliveries > Some(0) || figures.unacknowledged > Some(0)
    }

    /// The same queue under another policy.
    pub(crate) fn under(&self, policy: Option<&PolicyRule>, series: KnownSeries) -> Self {
        let keys = merged(&keys_of(policy), &self.imposed);
        Self {
            settings: Settings::of(self.row.queue_type.as_ref(), &self.arguments, &keys, series),
            ..self.clone()
        }
    }
}

/// The queues of a virtual host that were read, and the routes between them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Topology {
    pub(crate) queues: BTreeMap<QueueName, Queue>,
    /// `None` if only single queues were read.
    pub(crate) routes: Option<Routes>,
    pub(crate) series: KnownSeries,
}

impl Topology {
    /// Whether the queue outlives its clients. One that is not listed has just come or gone.
    pub fn is_lasting(&self, name: &QueueName) -> bool {
        self.queues.get(name).is_some_and(|queue| {
            queue.row.exclusive != Some(true)
                && queue.auto_delete != Some(true)
                && !queue.arguments.contains_key("x-expires")
        })
    }

    pub fn queue(&self, name: &QueueName) -> Option<&Queue> {
        self.queues.get(name)
    }

    /// Whether it has every queue and route of its virtual host.
    pub fn is_whole(&self) -> bool {
        self.routes.is_some()
    }
}

/// The whole virtual host if it was read, and otherwise those of `queues` that were looked up.
pub fn of_vhost<'a>(
    model: &Model,
    vhost: &VhostName,
    queues: impl IntoIterator<Item = &'a QueueName>,
    now: Moment,
) -> Topology {
    let layers = layers(model, vhost, now);
    let whole = model.current_vhost(vhost, now);
    let listed = whole.iter().flat_map(|it| &it.queues);
    let listed = listed.map(|(name, report)| layers.queue(name, report));
    let single = queues.into_iter().filter_map(|name| {
        let report = model.queue.of(&Subject::queue(vhost, name))?;
        let report = report.current(now, freshness_limit(SourceKind::Queue))?;
        Some(layers.queue(name, report))
    });
    // A list is counted by the queues themselves, so it has the last word.
    let queues = single.chain(listed).map(|it| (it.name().clone(), it));
    Topology {
        queues: queues.into_map(),
        routes: whole
            .map(|it| Routes::new(&it.exchanges, &it.bindings, |row| layers.exchange(row))),
        series: layers.series,
    }
}

/// Adds an empty queue that does not exist yet, under the policies that it would get.
pub fn add_queue(
    model: &Model,
    topology: &mut Topology,
    (vhost, name): (&VhostName, &QueueName),
    kind: QueueType,
    now: Moment,
) {
    let queue = new_queue(model, (vhost, name), kind, Keys::new(), now);
    topology.queues.insert(name.clone(), queue);
}

/// The queue that a declaration would make.
pub fn new_queue(
    model: &Model,
    (vhost, name): (&VhostName, &QueueName),
    kind: QueueType,
    arguments: Keys,
    now: Moment,
) -> Queue {
    let mut report = QueueReport {
        auto_delete: Some(false),
        arguments,
        ..QueueReport::default()
    };
    let (facts, figures) = (&mut report.facts, &mut report.figures);
    (facts.vhost, facts.queue_type, facts.durable) = (vhost.clone(), Some(kind), Some(true));
    (figures.messages, figures.ready, figures.consumers) = (Some(0), Some(0), Some(0));
    layers(model, vhost, now).queue(name, &report)
}

/// Every virtual host of `exposure`, with its routes if those were read.
pub(crate) fn of_all_vhosts(
    model: &Model,
    exposure: &Exposure,
    now: Moment,
) -> BTreeMap<VhostName, Topology> {
    let mut all = BTreeMap::new();
    for ((vhost, name), queue) in &exposure.queues {
        let (layers, topology) = all.entry(vhost).or_insert_with(|| {
            let layers = layers(model, vhost, now);
            let whole = model
                .vhost
                .of(&Subject::Vhost(vhost.clone()))
                .and_then(Reading::last);
            let topology = Topology {
                queues: BTreeMap::new(),
                routes: whole
                    .map(|it| Routes::new(&it.exchanges, &it.bindings, |row| layers.exchange(row))),
                series: layers.series,
            };
            (layers, topology)
        });
        topology
            .queues
            .insert(name.clone(), layers.queue(name, &queue.report));
    }
    all.into_iter()
        .map(|(vhost, (_, topology))| (vhost.clone(), topology))
        .into_map()
}

/// The policy that an exchange of this name gets.
pub fn policy_for_exchange(
    model: &Model,
    vhost: &VhostName,
    name: &str,
    now: Moment,
) -> Option<Shown> {
    layers(model, vhost, now).policy_for_exchange(name)
}

pub(super) fn layers(model: &Model, vhost: &VhostName, now: Moment) -> Layers {
    let support = Support::of(model, now);
    let parsed = |all: &Reading<Vec<Policy>>| Some(Policies::of(all.last()?, vhost, support));
    Layers {
        policies: parsed(&model.policies),
        operators: parsed(&model.operator_policies),
        series: model.series(now),
    }
}

/// The alternate exchange of an exchange, by its arguments or its policy.
pub fn alternate_of(
    model: &Model,
    vhost: &VhostName,
    exchange: &ExchangeRow,
    now: Moment,
) -> Option<String> {
    routes::alternate(exchange, &layers(model, vhost, now).exchange(exchange))
}

/// The queues that the catalog lets a dead letter of `queue` reach, each with whether that is certain.
pub fn dead_letter_queues(
    model: &Model,
    (vhost, queue): (&VhostName, &QueueName),
    target: &DeadLetter,
    now: Moment,
) -> Option<Vec<(QueueName, bool)>> {
    let (routing, layers) = (
        model.catalog.last()?.vhosts.get(vhost)?,
        layers(model, vhost, now),
    );
    let routes = Routes::new(&routing.exchanges, &routing.bindings, |row| {
        layers.exchange(row)
    });
    let bound = routes.addresses_of(queue).into_iter().map(|(_, key)| key);
    let own = bound.chain([Key::Exact(queue.0.raw())]).collect();
    let keys: Vec<Key<'_>> = target
        .key
        .as_deref()
        .map_or(own, |key| vec![Key::Exact(key)]);
    let each: Vec<_> = keys
        .iter()
        .map(|key| routes.route(&target.exchange, &[*key], None))
        .collect();
    // The queue's name, which comes last, is the usual key only of a queue without bindings.
    let usual = each.iter().take(each.len().saturating_sub(1).max(1));
    let is_certain = |name: &QueueName| {
        usual
            .clone()
            .all(|it| it.get(name) == Some(&Chance::Always))
    };
    let reached: std::collections::BTreeSet<&QueueName> =
        each.iter().flat_map(BTreeMap::keys).into_set();
    let existing = reached
        .into_iter()
        .filter(|name| model.queue_row(&Subject::queue(vhost, name)).is_some());
    Some(
        existing
            .map(|name| (name.clone(), is_certain(name)))
            .collect(),
    )
}

/// What sets the keys of a queue besides its arguments; `None` for a list that could not be read.
pub(super) struct Layers {
    pub(crate) policies: Option<Policies>,
    pub(crate) operators: Option<Policies>,
    pub(crate) series: KnownSeries,
}

impl Layers {
    pub(crate) fn topology(&self, report: &VhostReport) -> Topology {
        Topology {
            queues: report
                .queues
                .iter()
                .map(|(name, queue)| (name.clone(), self.queue(name, queue)))
                .into_map(),
            routes: Some(Routes::new(&report.exchanges, &report.bindings, |row| {
                self.exchange(row)
            })),
            series: self.series,
        }
    }

    pub(super) fn policy_for_exchange(&self, name: &str) -> Option<Shown> {
        let matching = self.policies.as_ref()?.ready.iter().filter(|policy| {
            matches!(policy.rule.apply_to, ApplyTo::All | ApplyTo::Exchanges)
                && policy.pattern.matches(name) == Some(true)
        });
        Some(
            matching
                .max_by_key(|policy| policy.rule.priority)?
                .rule
                .name
                .0
                .clone(),
        )
    }

    /// Sets or removes a policy. Where it ties with another on an exchange, it is taken to win.
    pub(super) fn change_policy(
        &mut self,
        name: &PolicyName,
        rule: Option<&PolicyRule>,
        exchanges: &mut [ExchangeRow],
    ) {
        if let Some(policies) = &mut self.policies {
            *policies = rule.map_or_else(|| policies.without(name), |rule| policies.with(rule));
        }
        for exchange in exchanges {
            let new = self.policy_for_exchange(&exchange.name);
            if [new.as_ref(), exchange.policy.as_ref()].contains(&Some(&name.0)) {
                exchange.policy = new;
            }
        }
    }

    fn queue(&self, name: &QueueName, report: &QueueReport) -> Queue {
        let row = report.row(name);
        // Without the policies, what the broker last reported for both layers is all that is known.
        let layer = |all: Option<&Policies>, reported: Option<&Shown>| {
            let keys = all.and_then(|all| in_force(all, &row, reported));
            keys.unwrap_or_else(|| reported.map_or_default(|_| report.effective.clone()))
        };
        let policy = layer(self.policies.as_ref(), row.policy.as_ref());
        let imposed = layer(self.operators.as_ref(), row.operator_policy.as_ref());
        let (keys, kind) = (merged(&policy, &imposed), row.queue_type.as_ref());
        Queue {
            settings: Settings::of(kind, &report.arguments, &keys, self.series),
            auto_delete: report.auto_delete,
            returned: report.returned,
            arguments: report.arguments.clone(),
            imposed,
            row,
        }
    }

    fn exchange(&self, row: &ExchangeRow) -> Keys {
        let name = row.policy.clone().map(PolicyName);
        keys_of(name.and_then(|name| self.policies.as_ref()?.named(&name)))
    }
}

/// The keys of the policy in force on `row`; `None` if it is one that cannot be parsed. If several
/// may be in force and the broker names none of them, the lowest limits of all count.
fn in_force(policies: &Policies, row: &QueueRow, reported: Option<&Shown>) -> Option<Keys> {
    if policies.unread.iter().any(|name| Some(&name.0) == reported) {
        return None;
    }
    let mut candidates = policies.candidates(row);
    let is_reported = |it: Option<&PolicyRule>| it.map(|rule| &rule.name.0) == reported;
    if candidates.iter().copied().any(is_reported) {
        candidates.retain(|it| is_reported(*it));
    }
    let all = candidates.into_iter().map(keys_of);
    all.reduce(|one, other| merged(&one, &other))
}

fn keys_of(policy: Option<&PolicyRule>) -> Keys {
    policy.map_or_default(|it| it.definition.keys())
}
