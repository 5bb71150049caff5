//! The policies that a migration sets. A policy with a single key for one type of queue does not apply to the
//! other type at all, so its other keys go into a new one, which names exactly the migrated queues.

use crate::catalog::policy::asks;
use crate::prelude::*;
use rmqtop_commands::ApiCall;
use rmqtop_forecast::{Candidate, Policies};
use rmqtop_model::definitions::digest;
use rmqtop_model::queues::migration::HOLDING;
use rmqtop_model::{ApplyTo, Definition, Feature, Goal, Keys, PolicyName, PolicyRule, Support};
use std::collections::BTreeMap;

/// The policy that keeps all others away from holding queues.
pub(super) const SHIELD: &str = "rmqtop-holding";
const DEADLINE: Duration = Duration::from_secs(30);
/// The broker limits the size of a compiled pattern.
const NAMES_IN_A_PATTERN: usize = 100;

#[derive(Default)]
pub(super) struct PolicySteps {
    pub(super) before: Vec<Step>,
    pub(super) after: Vec<Step>,
    pub(super) effects: Vec<String>,
}

pub(super) fn steps(
    target: Target<'_>,
    (vhost, goal): (&VhostName, Goal),
    chosen: &[Candidate<'_>],
    obsolete: &[&PolicyRule],
) -> PolicySteps {
    let Target { model, now, .. } = target;
    let present = Policies::of(
        model.policies.last().map_or(&[], Vec::as_slice),
        vhost,
        Support::of(model, now),
    );
    let rule = |goal: Goal, name: &str, pattern: &str, keys: &Keys| {
        topmost(target, (vhost, &present), (name, pattern), (goal, keys))
    };
    let (mut steps, groups) = (PolicySteps::default(), groups(chosen));

    for ((origin, definition), queues) in &groups {
        for queues in queues.chunks(NAMES_IN_A_PATTERN) {
            let pattern = format!(
                "^({})$",
                queues
                    .iter()
                    .map(|it| regex::escape(it.0.raw()))
                    .collect::<Vec<_>>()
                    .join("|")
            );
            let rule = rule(
                goal,
                &format!("{origin}-{goal}-{:.6}", digest(&pattern)),
                &pattern,
                &definition.keys(),
            );
            steps.effects.push(format!(
                "the new policy {} gives {} to {}",
                rule.name,
                Shown::new(rule.definition.as_str()),
                some(queues)
            ));
            steps.before.push(set(target, &rule));
        }
    }
    if !is_typed(target) && goal.is_quorum() && !groups.is_empty() {
        steps.effects.push(
            "before 3.12 such a policy also applies to the classic queue, \
                 which has no mirror until its turn"
                .to_owned(),
        );
    }
    let is_applied = |it: &Candidate<'_>| present.candidates(&it.queue.holding_row()) != [None];
    let pattern = format!("^{}", regex::escape(HOLDING));
    let shield = rule(Goal::Quorum, SHIELD, &pattern, &Keys::new());
    if chosen.iter().any(is_applied) || present.named(&shield.name).is_some() {
        steps.before.push(set(target, &shield));
        steps.after.push(clear(target, "clear-policy", &shield));
    }
    for rule in obsolete {
        steps
            .effects
            .push(format!("the policy {} is removed", rule.name));
        steps
            .after
            .push(clear(target, &format!("clear {}", rule.name), rule));
    }
    steps
}

fn is_typed(Target { model, now, .. }: Target<'_>) -> bool {
    model
        .series(now)
        .is_some_and(|it| Feature::TypedPolicies.is_in(it))
}

/// A policy that takes precedence over the present ones.
fn topmost(
    target: Target<'_>,
    (vhost, present): (&VhostName, &Policies),
    (name, pattern): (&str, &str),
    (goal, keys): (Goal, &Keys),
) -> PolicyRule {
    let priority = present
        .ready
        .iter()
        .map(|it| it.rule.priority)
        .max()
        .unwrap_or(0)
        .saturating_add(1);
    let neutral = goal.neutral_policy();
    PolicyRule {
        vhost: vhost.clone(),
        name: PolicyName(Shown::new(name)),
        pattern: Shown::new(pattern),
        priority,
        apply_to: match goal {
            _ if !is_typed(target) => ApplyTo::Queues,
            Goal::Quorum => ApplyTo::QuorumQueues,
            Goal::Classic => ApplyTo::ClassicQueues,
        },
        definition: Definition::of(if keys.is_empty() { &neutral } else { keys }),
    }
}

/// The queues that need a new policy, by their present one and the new definition.
fn groups<'a>(chosen: &[Candidate<'a>]) -> BTreeMap<(&'a str, Definition), Vec<&'a QueueName>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for it in chosen {
        if let Some(keys) = &it.conversion.policy {
            groups
                .entry((
                    it.queue.row.policy.as_ref().map_or("migrated", Shown::raw),
                    Definition::of(keys),
                ))
                .or_default()
                .push(it.queue.name());
        }
    }
    groups
}

fn set(target: Target<'_>, rule: &PolicyRule) -> Step {
    let (id, title) = (
        format!("policy {}", rule.name),
        format!("set the policy {}", rule.name),
    );
    let call = ApiCall::SetPolicy { rule: rule.clone() };
    asks(target, &id, title, DEADLINE, call).proved_by([Question::policy_is(rule)])
}

fn clear(target: Target<'_>, id: &str, PolicyRule { vhost, name, .. }: &PolicyRule) -> Step {
    let (title, call) = (
        format!("remove the policy {name}"),
        ApiCall::ClearPolicy {
            vhost: vhost.clone(),
            name: name.clone(),
        },
    );
    asks(target, id, title, DEADLINE, call).proved_by([Question::no_policy(vhost, name)])
}
