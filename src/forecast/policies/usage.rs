//! Owns the usage of each policy: how many queues it matches, how many it is in force on, and which
//! policies it conflicts with. Pure; computed once for each new answer.

use super::in_force::{Conflict, Policies, Ready, conflict};
use rmqtop_model::{
    IntoTree, Model, Moment, Ordered, Policy, PolicyName, PolicyRule, QueueName, QueueRow, Shown,
    Support, VhostName,
};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// A policy and its use.
#[derive(Debug, Clone, PartialEq)]
pub struct PolicyUse {
    /// As reported by the broker.
    pub policy: Policy,
    /// The parsed policy; `None` if it has a value that no known release has.
    pub rule: Option<PolicyRule>,
    /// Listed queues to which it applies; `None` if only the broker can decide that.
    pub matching: Option<usize>,
    /// Listed queues on which the broker reports it as in force.
    pub in_force: usize,
    /// Any problem with the policy.
    pub standing: Standing,
}

/// Whether a policy has a problem, and which.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    /// No problem.
    Well,
    /// The broker picks at random between this policy and these (lint L2).
    Chance(Vec<Conflict>),
    /// These keys have had no effect since RabbitMQ 4.0.
    NoEffect(Vec<String>),
    /// It applies to some queues, but is in force on none of them: these have a higher priority.
    Beaten(Vec<PolicyName>),
    /// It applies to none of the listed queues.
    Idle,
}

impl Standing {
    /// Whether nothing about it needs attention.
    pub fn is_well(&self) -> bool {
        matches!(self, Self::Well | Self::Idle)
    }

    /// Describes it for the operator.
    pub fn words(&self) -> String {
        match self {
            Self::Well => String::new(),
            Self::Idle => "no queue matches".to_owned(),
            Self::Chance(conflicts) => {
                let names = conflicts.iter().map(|conflict| conflict.other.to_string());
                let names: Vec<String> = names.collect();
                format!("random: same priority as {}", names.join(", "))
            }
            Self::NoEffect(keys) => format!("no effect in 4.x: {}", keys.join(", ")),
            Self::Beaten(names) => {
                let names: Vec<String> = names.iter().map(ToString::to_string).collect();
                format!("overridden by {}", names.join(", "))
            }
        }
    }
}

impl PolicyUse {
    /// Its name.
    pub fn name(&self) -> PolicyName {
        PolicyName(self.policy.name.clone())
    }
}

/// All known policies with their use among the known queues: by virtual host, the highest priority
/// first, then by name.
pub fn of(model: &Model, now: Moment) -> Vec<PolicyUse> {
    let Some(policies) = model.policies.last() else {
        return Vec::new();
    };
    let rows = model
        .queues
        .last()
        .map_or(&[][..], |page| page.rows.as_slice());
    let mirrors = model.capability(now).has_mirroring();
    let support = Support::of(model, now);
    let vhosts: BTreeSet<&VhostName> = policies.iter().map(|policy| &policy.vhost).into_set();
    let mut uses: Vec<PolicyUse> = vhosts
        .into_iter()
        .flat_map(|vhost| {
            let known = Policies::of(policies, vhost, support);
            let matches = Matches::new(&known, rows);
            let own = policies.iter().filter(move |policy| policy.vhost == *vhost);
            own.map(|policy| matches.one(policy, mirrors))
                .collect::<Vec<_>>()
        })
        .collect();
    if model.queues.last().is_none() {
        for it in &mut uses {
            it.matching = None;
            if it.standing == Standing::Idle {
                it.standing = Standing::Well;
            }
        }
    }
    uses.order_by(|a, b| place(a).cmp(&place(b)));
    uses
}

/// The order of the list.
fn place(it: &PolicyUse) -> (&VhostName, Reverse<i64>, &Shown) {
    let priority = it.policy.priority.unwrap_or(0);
    (&it.policy.vhost, Reverse(priority), &it.policy.name)
}

/// The policies of a virtual host and all its queues: each pair is evaluated once.
struct Matches<'a> {
    rows: &'a [QueueRow],
    policies: Vec<(&'a Ready, Vec<Option<bool>>)>,
}

impl<'a> Matches<'a> {
    fn new(policies: &'a Policies, rows: &'a [QueueRow]) -> Self {
        let judged = |ready: &'a Ready| {
            let is_for = rows.iter().map(|row| ready.is_for(row)).collect();
            (ready, is_for)
        };
        Self {
            rows,
            policies: policies.ready.iter().map(judged).collect(),
        }
    }

    fn one(&self, policy: &Policy, mirrors: Option<bool>) -> PolicyUse {
        let mut all = self.policies.iter();
        let own = all.find(|(ready, _)| ready.rule.name.0 == policy.name);
        let is_under = |row: &&QueueRow| {
            row.vhost == policy.vhost && row.policy.as_ref() == Some(&policy.name)
        };
        PolicyUse {
            policy: policy.clone(),
            rule: own.map(|(ready, _)| ready.rule.clone()),
            matching: own.and_then(|(_, is_for)| count(is_for)),
            in_force: self.rows.iter().filter(is_under).count(),
            standing: own.map_or(Standing::Well, |(ready, is_for)| {
                self.standing(ready, is_for, mirrors)
            }),
        }
    }

    fn standing(&self, own: &Ready, is_for: &[Option<bool>], mirrors: Option<bool>) -> Standing {
        let conflicts: Vec<Conflict> = self
            .policies
            .iter()
            .filter(|(ready, _)| {
                ready.rule.priority == own.rule.priority && ready.rule.name != own.rule.name
            })
            .filter_map(|(ready, theirs)| conflict(own, ready, self.open(own, is_for, theirs)))
            .collect();
        if conflicts.iter().any(|conflict| !conflict.queues.is_empty()) {
            return Standing::Chance(conflicts);
        }
        let mirroring = own.rule.definition.mirroring();
        if mirrors == Some(false) && !mirroring.is_empty() {
            return Standing::NoEffect(mirroring);
        }
        let mut above = BTreeSet::new();
        for row in (0..self.rows.len()).filter(|row| is_for.get(*row) == Some(&Some(true))) {
            match self.over(own, row) {
                Some(name) => above.insert(name.clone()),
                None if conflicts.is_empty() => return Standing::Well,
                None => return Standing::Chance(conflicts),
            };
        }
        if !above.is_empty() {
            Standing::Beaten(above.into_iter().collect())
        } else if !conflicts.is_empty() {
            Standing::Chance(conflicts)
        } else if count(is_for) == Some(0) && !own.rule.is_for_exchanges() {
            Standing::Idle
        } else {
            Standing::Well
        }
    }

    /// Queues that both policies match and where no policy outranks `own`.
    fn open(&self, own: &Ready, one: &[Option<bool>], other: &[Option<bool>]) -> Vec<QueueName> {
        let judged = self.rows.iter().zip(one.iter().zip(other)).enumerate();
        judged
            .filter(|(_, (_, both))| matches!(both, (Some(true), Some(true))))
            .filter(|(at, _)| self.over(own, *at).is_none())
            .map(|(_, (row, _))| row.name.clone())
            .collect()
    }

    /// The policy that is in force on a queue instead of `own`.
    fn over(&self, own: &Ready, row: usize) -> Option<&PolicyName> {
        self.policies
            .iter()
            .filter(|(_, is_for)| is_for.get(row) == Some(&Some(true)))
            .map(|(ready, _)| &ready.rule)
            .filter(|rule| rule.priority > own.rule.priority)
            .max_by_key(|rule| rule.priority)
            .map(|rule| &rule.name)
    }
}

/// The number of queues to which it applies; `None` if that is unknown for some.
fn count(is_for: &[Option<bool>]) -> Option<usize> {
    let judged: Option<Vec<bool>> = is_for.iter().copied().collect();
    Some(judged?.into_iter().filter(|is_for| *is_for).count())
}
