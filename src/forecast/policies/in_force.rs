//! Owns the what-if of policies: which policy is in force on a queue, which would be after a
//! change, and which keys a queue then gains and loses. Pure; the preview, the postcondition and
//! the pane use the same code.

use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{
    Definition, Model, Moment, Ordered, Policy, PolicyName, PolicyPattern, PolicyRule, QueueName,
    QueueRow, QueueType, Support, VhostName,
};
use serde_json::Value;
use std::collections::BTreeMap;

/// The types of queues whose supported keys are known.
static TYPES: [QueueType; 3] = [QueueType::Classic, QueueType::Quorum, QueueType::Stream];

/// How many queues are tested on each key press, so that a preview appears at once.
pub const PREVIEWED: usize = 20_000;

/// The known queues up to that limit, and whether there are more.
pub fn previewed(model: &Model) -> (&[QueueRow], bool) {
    let page = model.queues.last();
    let rows = page.map_or(&[][..], |page| page.rows.as_slice());
    (
        rows.get(..PREVIEWED).unwrap_or(rows),
        rows.len() > PREVIEWED,
    )
}

/// A policy with its parsed pattern.
#[derive(Debug, Clone)]
pub struct Ready {
    /// The policy.
    pub rule: PolicyRule,
    /// Its pattern.
    pub pattern: PolicyPattern,
    /// The types of queues that do not support all of its keys. Computed once, because it is needed
    /// for every queue.
    spares: Vec<QueueType>,
}

impl Ready {
    /// Parses the pattern of `rule`.
    pub fn new(rule: PolicyRule, support: Support) -> Self {
        Self {
            pattern: PolicyPattern::new(rule.pattern.raw()),
            spares: TYPES
                .iter()
                .filter(|kind| !rule.definition.suits(Some(kind), support))
                .cloned()
                .collect(),
            rule,
        }
    }

    /// Whether its pattern matches this queue, but the queue's type does not support all of its keys.
    pub fn skips(&self, row: &QueueRow) -> bool {
        let kind = row.queue_type.as_ref().unwrap_or(&QueueType::Classic);
        row.vhost == self.rule.vhost
            && self.rule.apply_to.takes(Some(kind))
            && self.spares.contains(kind)
            && self.pattern.matches(row.name.0.raw()) == Some(true)
    }

    /// Whether it applies to this queue, regardless of others; `None` if that is unknown here. A
    /// pattern that cannot be evaluated here has matched if the broker reports the policy as in
    /// force.
    pub fn is_for(&self, row: &QueueRow) -> Option<bool> {
        let rule = &self.rule;
        let kind = row.queue_type.as_ref().unwrap_or(&QueueType::Classic);
        if row.vhost != rule.vhost || !rule.apply_to.takes(Some(kind)) || self.spares.contains(kind)
        {
            return Some(false);
        }
        self.pattern.matches(row.name.0.raw()).or_else(|| {
            let is_in_force = row.policy.as_ref() == Some(&rule.name.0);
            is_in_force.then_some(true)
        })
    }
}

/// The parsed policies of a virtual host.
#[derive(Debug, Clone, Default)]
pub struct Policies {
    /// The policies that could be parsed.
    pub ready: Vec<Ready>,
    /// Policies with a value that no known release has.
    pub unread: Vec<PolicyName>,
    support: Support,
}

/// The policy in force on a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InForce<'p> {
    /// No policy is in force.
    Nothing,
    /// This policy is in force.
    One(&'p PolicyRule),
    /// One of these, which share the highest priority: which one is random.
    Chance(Vec<&'p PolicyRule>),
}

impl Policies {
    /// The policies of `vhost` among these.
    pub fn of(policies: &[Policy], vhost: &VhostName, support: Support) -> Self {
        let mut read = Self {
            support,
            ..Self::default()
        };
        for policy in policies.iter().filter(|policy| policy.vhost == *vhost) {
            match PolicyRule::of(policy) {
                Some(rule) => read.ready.push(Ready::new(rule, support)),
                None => read.unread.push(PolicyName(policy.name.clone())),
            }
        }
        read
    }

    /// Parses another policy for the same release.
    pub fn parse(&self, rule: &PolicyRule) -> Ready {
        Ready::new(rule.clone(), self.support)
    }

    /// The policy of this name.
    pub fn named(&self, name: &PolicyName) -> Option<&PolicyRule> {
        let found = self.ready.iter().find(|ready| ready.rule.name == *name);
        found.map(|ready| &ready.rule)
    }

    /// The same policies, with `rule` replacing the one of its name.
    #[must_use]
    pub fn with(&self, rule: &PolicyRule) -> Self {
        let mut after = self.without(&rule.name);
        after.ready.push(self.parse(rule));
        after
    }

    /// The same policies without the one of this name.
    #[must_use]
    pub fn without(&self, name: &PolicyName) -> Self {
        let mut after = self.clone();
        after.ready.retain(|ready| ready.rule.name != *name);
        after.unread.retain(|unread| unread != name);
        after
    }

    /// The policy in force on `row`: the matching one with the highest priority. One that cannot be
    /// evaluated here counts as not matching.
    pub fn in_force(&self, row: &QueueRow) -> InForce<'_> {
        let all = self.ready.iter();
        let matching: Vec<&PolicyRule> = all
            .filter(|ready| ready.is_for(row) == Some(true))
            .map(|ready| &ready.rule)
            .collect();
        let Some(highest) = matching.iter().map(|rule| rule.priority).max() else {
            return InForce::Nothing;
        };
        let mut first: Vec<&PolicyRule> = matching
            .into_iter()
            .filter(|rule| rule.priority == highest)
            .collect();
        first.order();
        match first.as_slice() {
            [one] => InForce::One(one),
            _ => InForce::Chance(first),
        }
    }

    /// Every policy that may be in force on `row`, and `None` if it may have none. There are several
    /// if priorities are equal, or if a pattern cannot be evaluated here.
    pub fn candidates(&self, row: &QueueRow) -> Vec<Option<&PolicyRule>> {
        let all = self
            .ready
            .iter()
            .map(|ready| (&ready.rule, ready.is_for(row)));
        let possible: Vec<_> = all.filter(|(_, is_for)| *is_for != Some(false)).collect();
        let certain = possible.iter().filter(|(_, is_for)| is_for.is_some());
        let floor = certain.map(|(rule, _)| rule.priority).max();
        let rules = possible
            .iter()
            .filter(|(rule, _)| Some(rule.priority) >= floor);
        let mut rules: Vec<_> = rules.map(|(rule, _)| Some(*rule)).collect();
        rules.extend(floor.is_none().then_some(None));
        rules.order();
        rules
    }

    /// The name of the policy that must be in force on `row`, if that is certain.
    fn winner(&self, row: &QueueRow) -> Option<PolicyName> {
        match self.in_force(row) {
            InForce::One(rule) => Some(rule.name.clone()),
            InForce::Nothing | InForce::Chance(_) => None,
        }
    }

    /// The policy that `row` is under. Its statistics lag behind a change, and a queue that is down reports none on
    /// 3.10.8 and 4.0.5, so the policies decide where they can.
    pub fn policy_of(&self, row: &QueueRow) -> Option<PolicyName> {
        if let ([only], []) = (self.candidates(row).as_slice(), self.unread.as_slice()) {
            return only.map(|rule| rule.name.clone());
        }
        let reported = row.policy.clone().map(PolicyName);
        reported.or_else(|| is_unavailable(row).then(|| self.winner(row))?)
    }

    /// The operator policies of `vhost`, as far as they are known.
    pub fn of_operators(model: &Model, vhost: &VhostName, now: Moment) -> Self {
        let known = model
            .operator_policies
            .last()
            .map_or(&[][..], Vec::as_slice);
        Self::of(known, vhost, Support::of(model, now))
    }

    /// Which of these operator policies `row` is under. Long lists omit it on 3.10.8 and 4.0.5.
    pub fn operator_policy_of(&self, row: &QueueRow) -> Option<PolicyName> {
        let reported = row.operator_policy.clone().map(PolicyName);
        reported.or_else(|| self.winner(row))
    }
}

/// The effect of a policy change on queues that are affected in the same way.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shift {
    /// The policy in force now.
    pub from: Option<PolicyName>,
    /// The policies that may be in force afterwards: none, one, or several of which one is chosen at
    /// random.
    pub to: Vec<PolicyName>,
    /// Keys that become set, with their values.
    pub gains: Vec<String>,
    /// Keys that change, with both values.
    pub changes: Vec<String>,
    /// Keys that are no longer set, with their values.
    pub loses: Vec<String>,
}

impl Shift {
    /// Whether nothing changes for these queues.
    pub fn is_none(&self) -> bool {
        self.from.as_ref() == self.to.first()
            && self.to.len() < 2
            && self.gains.is_empty()
            && self.changes.is_empty()
            && self.loses.is_empty()
    }
}

/// The effect of a policy change on the queues that could be listed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Preview {
    /// The affected queues, grouped by kind of change.
    pub shifts: BTreeMap<Shift, Vec<QueueName>>,
    /// Queues that the changed policy applies to without changing anything.
    pub unmoved: Vec<QueueName>,
    /// Queues that the changed policy matches but where another has a higher priority, grouped by
    /// that other policy.
    pub beaten: BTreeMap<PolicyName, Vec<QueueName>>,
    /// How many queues the changed policy may or may not apply to.
    pub unclear: usize,
}

/// The effect on these queues if `after` replaces `before`; `changed` is the policy that differs,
/// in its new form, or in its old form if it is removed.
pub fn preview<'a>(
    before: &Policies,
    after: &Policies,
    changed: &Ready,
    rows: impl IntoIterator<Item = &'a QueueRow>,
) -> Preview {
    let mut preview = Preview::default();
    for row in rows {
        let is_for = changed.is_for(row);
        let had = row.vhost == changed.rule.vhost
            && before.policy_of(row).as_ref() == Some(&changed.rule.name);
        if is_for.is_none() {
            preview.unclear += 1;
        }
        if is_for == Some(false) && !had {
            continue;
        }
        let shift = shift(before, after, row);
        if !shift.is_none() {
            preview
                .shifts
                .entry(shift)
                .or_default()
                .push(row.name.clone());
        } else if let Some(over) = shift.to.first()
            && *over != changed.rule.name
        {
            let beaten = preview.beaten.entry(over.clone()).or_default();
            beaten.push(row.name.clone());
        } else if is_for == Some(true) {
            preview.unmoved.push(row.name.clone());
        }
    }
    preview
}

fn shift(before: &Policies, after: &Policies, row: &QueueRow) -> Shift {
    let from = before.policy_of(row);
    let keys =
        |rule: Option<&PolicyRule>| rule.map_or_else(BTreeMap::new, |rule| rule.definition.keys());
    let was = keys(from.as_ref().and_then(|name| before.named(name)));
    let (to, is) = match after.in_force(row) {
        InForce::Nothing => (Vec::new(), BTreeMap::new()),
        InForce::One(rule) => (vec![rule.name.clone()], rule.definition.keys()),
        InForce::Chance(rules) => {
            let names = rules.iter().map(|rule| rule.name.clone()).collect();
            // The values that will be set are unknown, so nothing is claimed about them.
            (names, was.clone())
        }
    };
    let worded = |key: &str, value: &Value| format!("{key}={value}");
    let gains = is.iter().filter(|(key, _)| !was.contains_key(*key));
    let loses = was.iter().filter(|(key, _)| !is.contains_key(*key));
    let changes = is.iter().filter_map(|(key, value)| {
        let old = was.get(key).filter(|old| *old != value)?;
        Some(format!("{key} {old} to {value}"))
    });
    Shift {
        from,
        gains: gains.map(|(key, value)| worded(key, value)).collect(),
        changes: changes.collect(),
        loses: loses.map(|(key, value)| worded(key, value)).collect(),
        to,
    }
}

/// Another policy with the same priority, and where they conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// The other policy.
    pub other: PolicyName,
    /// Listed queues on which either may be in force.
    pub queues: Vec<QueueName>,
}

impl Policies {
    /// Policies that conflict with `rule` (lint L2): they have the same priority and apply to the
    /// same queues, where no higher one applies, or both apply to any queue that may be created.
    /// Which of them is in force is random.
    pub fn conflicts(&self, rule: &PolicyRule, rows: &[QueueRow]) -> Vec<Conflict> {
        let own = self.parse(rule);
        let after = self.with(rule);
        let rivals = self.ready.iter().filter(|ready| {
            ready.rule.priority == rule.priority
                && ready.rule.name != rule.name
                && ready.rule.vhost == rule.vhost
        });
        let both = |ready: &Ready| {
            let is_open = |row: &&QueueRow| match after.in_force(row) {
                InForce::Chance(rules) => rules.contains(&rule) && rules.contains(&&ready.rule),
                InForce::Nothing | InForce::One(_) => false,
            };
            let both = rows.iter().filter(is_open);
            both.map(|row| row.name.clone()).collect()
        };
        rivals
            .filter_map(|ready| conflict(&own, ready, both(ready)))
            .collect()
    }
}

/// The conflict between `own` and another policy of the same priority, where the broker picks one
/// at random for `queues`; `None` if no conflict is known.
pub(super) fn conflict(own: &Ready, rival: &Ready, queues: Vec<QueueName>) -> Option<Conflict> {
    let is_for_all = |ready: &&Ready| ready.pattern.matches_everything() == Some(true);
    let is_bound_to = [own, rival].iter().any(is_for_all) && overlap(own, rival);
    (!queues.is_empty() || is_bound_to).then(|| Conflict {
        other: rival.rule.name.clone(),
        queues,
    })
}

/// Whether both apply to a common kind of objects.
fn overlap(one: &Ready, other: &Ready) -> bool {
    use rmqtop_model::ApplyTo::{All, Exchanges};
    let takes = |it: &Ready, kind: &QueueType| {
        it.rule.apply_to.takes(Some(kind)) && !it.spares.contains(kind)
    };
    let exchanges = [one, other]
        .iter()
        .all(|it| matches!(it.rule.apply_to, All | Exchanges));
    exchanges
        || TYPES
            .iter()
            .any(|kind| takes(one, kind) && takes(other, kind))
}

/// Whether `effective`, as reported by the broker, includes everything that `definition` sets.
pub fn sets_all(effective: &str, definition: &Definition) -> bool {
    let Ok(effective) = Definition::parse(effective) else {
        return false;
    };
    let effective = effective.keys();
    definition
        .keys()
        .iter()
        .all(|(key, value)| effective.get(key) == Some(value))
}
