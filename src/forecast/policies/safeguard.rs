//! Finds the queues that lose mirroring or dead-lettering when a policy changes, and the keys that would prevent it.
//! RabbitMQ never merges policies, so a new one silently drops the keys of the one that it overrides. Used by the
//! policy editor and by plans.

use super::in_force::Policies;
use rmqtop_model::definitions::policy::MIRRORING;
use rmqtop_model::messages::pairs;
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    Definition, IntoTree, Keys, Model, Moment, PolicyName, PolicyRule, QueueName, QueueRow,
    QueueType, Shown, Support, VhostName,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Safeguard {
    Mirroring,
    DeadLettering,
}

impl Safeguard {
    /// The key that turns it on.
    pub fn key(self) -> &'static str {
        match self {
            Self::Mirroring => "ha-mode",
            Self::DeadLettering => "dead-letter-exchange",
        }
    }

    fn owns(self, key: &str) -> bool {
        match self {
            Self::Mirroring => MIRRORING.contains(&key),
            Self::DeadLettering => key.starts_with("dead-letter-"),
        }
    }

    /// Its keys in `rule`; `None` if the rule does not provide it.
    fn keys_in(self, rule: &PolicyRule) -> Option<Keys> {
        let mut keys = rule.definition.keys();
        // At-least-once dead-lettering works only together with its `overflow`.
        let needs_overflow = self == Self::DeadLettering
            && keys.get("dead-letter-strategy").and_then(Value::as_str) == Some("at-least-once");
        keys.retain(|key, _| self.owns(key) || (needs_overflow && key == "overflow"));
        let is_one_copy = keys.get("ha-params").is_some_and(|params| {
            params.as_u64() == Some(1) || params.as_array().is_some_and(|nodes| nodes.len() == 1)
        });
        (keys.contains_key(self.key()) && !is_one_copy).then_some(keys)
    }

    fn providers(self, policies: &Policies) -> BTreeMap<&PolicyName, Keys> {
        let rules = policies.ready.iter().map(|ready| &ready.rule);
        rules
            .filter_map(|rule| Some((&rule.name, self.keys_in(rule)?)))
            .into_map()
    }
}

/// The queues that lose one safeguard.
#[derive(Debug, Clone)]
pub struct Lapse {
    pub safeguard: Safeguard,
    pub queues: BTreeSet<QueueName>,
    /// The policies that provide it now, with its keys.
    sources: BTreeMap<PolicyName, Keys>,
    /// Not so if the broker chooses among policies, or if a queue's own arguments are unknown.
    is_certain: bool,
}

impl Lapse {
    /// Its sentence, without the names of the queues.
    pub fn headline(&self) -> String {
        let verb = match (self.is_certain, self.queues.len()) {
            (false, _) => "may lose",
            (true, 1) => "loses",
            (true, _) => "lose",
        };
        let safeguard = match self.safeguard {
            Safeguard::Mirroring => "mirroring",
            Safeguard::DeadLettering => "dead-lettering",
        };
        format!(
            "{} {verb} {safeguard}, now set by {}",
            count(self.queues.len(), "queue"),
            some(self.sources.keys())
        )
    }

    /// `None` if the sources disagree: the values of one would reconfigure the queues of another.
    fn common_keys(&self) -> Option<&Keys> {
        let first = self.sources.values().next()?;
        self.sources
            .values()
            .all(|keys| keys == first)
            .then_some(first)
    }

    fn covers(&self, other: &Self) -> bool {
        self.safeguard == other.safeguard && other.queues.is_subset(&self.queues)
    }
}

/// A policy to set instead, with which fewer queues lose a safeguard.
#[derive(Debug, Clone)]
pub struct KeptKeys {
    pub rule: PolicyRule,
    keys: Keys,
    /// How many queues it no longer applies to, because their type does not support these keys.
    skipped: usize,
    replaces_removal: bool,
}

/// What is kept: the object of "keeps".
impl fmt::Display for KeptKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = Shown::new(&and(pairs::written(&self.keys)));
        match self.skipped {
            _ if self.replaces_removal => write!(f, "the policy with only {keys}"),
            0 => write!(f, "{keys} in this policy"),
            skipped => write!(
                f,
                "{keys} in this policy, which then skips {} of another type",
                count(skipped, "queue")
            ),
        }
    }
}

/// What a change of one policy does to the safeguards of queues.
#[derive(Debug, Clone, Default)]
pub struct Exposure {
    pub lapses: Vec<Lapse>,
    pub kept: Option<KeptKeys>,
}

/// The safeguards that the queues of one virtual host have now.
#[derive(Debug)]
pub struct Safeguards<'a> {
    policies: Policies,
    operators: Policies,
    rows: &'a [QueueRow],
    has_mirroring: bool,
    /// Whether a queue was declared with a dead-letter exchange, where its arguments are known.
    declared: BTreeMap<&'a QueueName, bool>,
}

impl<'a> Safeguards<'a> {
    pub fn new(model: &'a Model, vhost: &VhostName, rows: &'a [QueueRow], now: Moment) -> Self {
        let known = model.policies.last().map_or(&[][..], Vec::as_slice);
        let reports = model
            .vhost_report(vhost)
            .into_iter()
            .flat_map(|report| &report.queues);
        Self {
            policies: Policies::of(known, vhost, Support::of(model, now)),
            operators: Policies::of_operators(model, vhost, now),
            rows,
            has_mirroring: model.capability(now).has_mirroring() != Some(false),
            declared: reports
                .map(|(name, report)| {
                    (
                        name,
                        report.arguments.contains_key("x-dead-letter-exchange"),
                    )
                })
                .into_map(),
        }
    }

    pub fn after_setting(&self, rule: &PolicyRule) -> Exposure {
        let lapses = self.lapses(&self.policies.with(rule));
        let kept = self.keep(rule, rule.definition.keys(), &lapses);
        Exposure { lapses, kept }
    }

    pub fn after_clearing(&self, name: &PolicyName) -> Exposure {
        let lapses = self.lapses(&self.policies.without(name));
        let kept = self.policies.named(name).and_then(|rule| {
            let kept = self.keep(rule, Keys::new(), &lapses)?;
            (kept.rule != *rule).then_some(KeptKeys {
                replaces_removal: true,
                ..kept
            })
        });
        Exposure { lapses, kept }
    }

    fn lapses(&self, after: &Policies) -> Vec<Lapse> {
        let mirroring = self.has_mirroring.then_some(Safeguard::Mirroring);
        let safeguards = mirroring.into_iter().chain([Safeguard::DeadLettering]);
        safeguards
            .filter_map(|safeguard| self.lapse(safeguard, after))
            .collect()
    }

    fn lapse(&self, safeguard: Safeguard, after: &Policies) -> Option<Lapse> {
        let present = safeguard.providers(&self.policies);
        if present.is_empty() {
            return None;
        }
        let future = safeguard.providers(after);
        let enforced = safeguard.providers(&self.operators);
        #[expect(clippy::ref_option_ref, reason = "the items of an iterator")]
        let provides =
            |rule: &Option<&PolicyRule>| rule.is_some_and(|rule| future.contains_key(&rule.name));
        let mut lapse = Lapse {
            safeguard,
            queues: BTreeSet::new(),
            sources: BTreeMap::new(),
            is_certain: true,
        };
        for row in self.rows {
            let depends = self.depends_on_policy(safeguard, row);
            let candidates = after.candidates(row);
            if depends == Some(false)
                || candidates.iter().all(provides)
                || candidates == self.policies.candidates(row)
                || self
                    .operators
                    .operator_policy_of(row)
                    .is_some_and(|name| enforced.contains_key(&name))
            {
                continue;
            }
            if let Some(source) = self.policies.policy_of(row)
                && let Some(keys) = present.get(&source)
            {
                lapse.is_certain &= depends.is_some() && !candidates.iter().any(provides);
                lapse.queues.insert(row.name.clone());
                lapse.sources.entry(source).or_insert_with(|| keys.clone());
            }
        }
        (!lapse.queues.is_empty()).then_some(lapse)
    }

    /// Exclusive queues are never mirrored, and an argument wins over a policy's dead-letter exchange.
    fn depends_on_policy(&self, safeguard: Safeguard, row: &QueueRow) -> Option<bool> {
        match safeguard {
            Safeguard::Mirroring => Some(
                matches!(row.queue_type, Some(QueueType::Classic) | None)
                    && row.exclusive != Some(true),
            ),
            Safeguard::DeadLettering => self.declared.get(&row.name).map(|has_own| !has_own),
        }
    }

    /// `original` with `definition` and the lost keys, if that spares some queues and exposes no others.
    fn keep(
        &self,
        original: &PolicyRule,
        mut definition: Keys,
        lapses: &[Lapse],
    ) -> Option<KeptKeys> {
        let mut keys = Keys::new();
        for lapse in lapses {
            if let Some(lost) = lapse.common_keys() {
                definition.retain(|key, _| !lapse.safeguard.owns(key));
                keys.extend(lost.clone());
            }
        }
        if keys.is_empty() {
            return None;
        }
        definition.extend(keys.clone());
        let rule = PolicyRule {
            definition: Definition::of(&definition),
            ..original.clone()
        };
        let remaining = self.lapses(&self.policies.with(&rule));
        let total = |lapses: &[Lapse]| lapses.iter().map(|lapse| lapse.queues.len()).sum::<usize>();
        let helps = total(&remaining) < total(lapses)
            && remaining
                .iter()
                .all(|rest| lapses.iter().any(|lapse| lapse.covers(rest)));
        let [was, is] = [original, &rule].map(|rule| self.policies.parse(rule));
        let is_skipped =
            |row: &&QueueRow| is.is_for(row) == Some(false) && was.is_for(row) == Some(true);
        helps.then(|| KeptKeys {
            rule,
            keys,
            skipped: self.rows.iter().filter(is_skipped).count(),
            replaces_removal: false,
        })
    }
}
