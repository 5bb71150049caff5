//! `definitions-restore`: brings back what a saved export has and the cluster lacks. It deletes nothing.
//! An import would apply policies in any order, and a limit that applies for a moment drops messages for
//! good; so each policy is a step of its own, the highest priority first.

use super::administering;
use crate::invocation::api::ApiCall;
use crate::model::definitions::{Definitions, Object, Part, SavedDefinitions};
use crate::model::fate::policy::PolicyChange;
use crate::model::fate::settings::RISKY_KEYS;
use crate::model::fate::{Fate, Outcome, Share};
use crate::model::policy::effect::Policies;
use crate::model::policy::pattern::Pattern;
use crate::model::policy::{PolicyRule, Support};
use crate::runbook::catalog::queue::policy::asks;
use crate::runbook::loss::{self, ACCEPT_LOSS, Consent};
use crate::runbook::prelude::*;
use std::collections::BTreeMap;

pub(in crate::runbook) static RESTORE: RunbookSpec = RunbookSpec {
    name: "definitions-restore",
    known_as: &["import_definitions"],
    group: Group::Definitions,
    words: "restore users, policies, queues and bindings from a saved copy",
    details: "It adds what is missing, overwrites what differs, and deletes nothing. A copy holds no messages.",
    args: &[
        Arg {
            key: "from",
            place: Place::Word,
            takes: Takes::Text(|_| Ok(())),
            value: "RUN|FILE",
            help: "a run that saved definitions, or an export of a whole cluster",
            ..OPTION
        },
        ACCEPT_LOSS,
    ],
    tier: |_| Tier::Disrupt,
    forbids: no_member_runs,
    asks: &[
        Ask::Of(SourceKind::User),
        Ask::Of(SourceKind::Definitions),
        Ask::Of(SourceKind::OperatorPolicies),
    ],
    ..USUAL
};

const DEADLINE: Duration = Duration::from_secs(120);

/// What a restore does with an object that is missing or differs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Treatment {
    Overwrite,
    Add,
    Skip(&'static str),
}

fn treatment(target: Target<'_>, saved: &Object, live: &Definitions) -> Option<Treatment> {
    let Target { model, now, .. } = target;
    let (part, name, present) = (saved.id.part, saved.text("name"), live.find(&saved.id));
    let is_identity = part == Part::GlobalParameters
        && matches!(
            name,
            "internal_cluster_id"
                | "cluster_name"
                | "cluster_tags"
                | "imported_definition_hash_value"
        );
    let is_built_in = matches!(part, Part::Queues | Part::Exchanges)
        && (name.is_empty() || name.starts_with("amq."));
    if is_identity || is_built_in || present.is_some_and(|it| it.is_like(saved)) {
        return None;
    }
    let mirrors = saved
        .policy()
        .is_some_and(|it| !it.definition.mirroring().is_empty());
    Some(match present {
        _ if mirrors && model.capability(now).has_mirroring() == Some(false) => {
            Treatment::Skip("this release has no mirrored queues")
        }
        None => Treatment::Add,
        Some(_) if matches!(part, Part::Queues | Part::Exchanges) => {
            Treatment::Skip("they differ, but cannot be changed")
        }
        Some(_) if part == Part::Users && name == model.inventory.api.user => {
            Treatment::Skip("rmqtop would lose its own login")
        }
        Some(_) => Treatment::Overwrite,
    })
}

fn summary(changes: &[(Treatment, &Object)]) -> Vec<String> {
    let mut groups: BTreeMap<(Treatment, Part), Vec<Shown>> = BTreeMap::new();
    for (treatment, object) in changes {
        groups
            .entry((*treatment, object.id.part))
            .or_default()
            .push(object.id.name());
    }
    groups
        .into_iter()
        .map(
            |((treatment, part), names)| match (treatment, part.words()) {
                (Treatment::Overwrite, part) => format!("overwrites {part}: {}", and(names)),
                (Treatment::Add, part) => format!("adds {part}: {}", some(names)),
                (Treatment::Skip(why), part) => format!("skips {part} ({why}): {}", some(names)),
            },
        )
        .collect()
}

/// What becomes of the messages when the policies are set in this order.
fn of_policies(
    Target { model, now, .. }: Target<'_>,
    rules: &[&PolicyRule],
) -> Result<Vec<Share>, String> {
    let known = model.policies.known(SourceKind::Policies, now)?;
    let (mut so_far, mut shares) = (BTreeMap::new(), Vec::new());
    for rule in rules {
        let before = so_far
            .entry(&rule.vhost)
            .or_insert_with(|| Policies::of(known, &rule.vhost, Support::of(model, now)));
        let change = PolicyChange {
            before,
            name: &rule.name,
            rule: Some(rule),
        };
        if change.is_risky() {
            let topology = model.topology(&rule.vhost, [], now);
            if !topology.is_whole() {
                return Err(model.vhost_gap(&rule.vhost));
            }
            let outcome = change.outcome(&topology);
            shares.extend(outcome.intended.0.into_iter().chain(outcome.side_effects.0));
        }
        *before = before.with(rule);
    }
    Ok(shares)
}

/// The messages that a shovel would take away, or that an operator policy may drop.
fn of_parameter(model: &Model, parameter: &Object) -> Result<Vec<Share>, String> {
    let (vhost, name) = (
        VhostName::new(parameter.text("vhost")),
        Shown::new(parameter.text("name")),
    );
    let value = parameter.fields.get("value");
    let (pattern, cause) = match parameter.text("component") {
        "shovel" => (
            format!("^{}$", regex::escape(parameter.text("src-queue"))),
            format!("the shovel {name} would take them away"),
        ),
        "operator_policy"
            if value
                .is_some_and(|it| RISKY_KEYS.iter().any(|key| it.to_string().contains(key))) =>
        {
            (
                value
                    .and_then(|it| it.get("pattern")?.as_str())
                    .unwrap_or_default()
                    .to_owned(),
                format!("the operator policy {name} would limit it"),
            )
        }
        _ => return Ok(Vec::new()),
    };
    let pattern = Pattern::new(&pattern);
    let report = model
        .vhost
        .of(&Subject::Vhost(vhost.clone()))
        .and_then(|it| it.last())
        .ok_or_else(|| model.vhost_gap(&vhost))?;
    let affected = report.queues.iter().filter(|(queue, it)| {
        it.figures.messages != Some(0) && pattern.matches(queue.0.raw()) != Some(false)
    });
    Ok(affected
        .map(|(queue, it)| Share {
            queue: queue.clone(),
            fate: Fate::Unknown,
            count: it.figures.messages,
            key: None,
            cause: cause.clone(),
        })
        .collect())
}

fn foresee(
    target: Target<'_>,
    live: &Definitions,
    rules: &[PolicyRule],
    others: &[&Object],
) -> Result<Outcome, String> {
    let mut shares = of_policies(
        target,
        &rules
            .iter()
            .filter(|it| live.has_vhost(it.vhost.0.raw()))
            .collect::<Vec<_>>(),
    )?;
    for object in others
        .iter()
        .filter(|it| it.id.part == Part::Parameters && live.has_vhost(it.text("vhost")))
    {
        shares.extend(of_parameter(target.model, object)?);
    }
    Ok(Outcome(shares))
}

/// Checks for a loss, and returns what the plan says about messages.
fn weigh(
    checks: &mut Checks<'_>,
    outcome: &Result<Outcome, String>,
    consent: Consent,
) -> Vec<String> {
    let (answer, effects) = match outcome {
        Ok(it) => (
            loss::answer(
                it.losses(),
                "no message is dropped, as last counted".to_owned(),
                "drain those queues, or remove that entry from a copy of the file",
            ),
            loss::effects(it),
        ),
        Err(gap) => (
            unknown(gap.as_str()),
            vec![format!(
                "an unknown number of messages may be dropped: {gap}"
            )],
        ),
    };
    loss::weigh(checks, &NO_SIDE_LOSS, answer, consent);
    effects
}

fn import_step(target: Target<'_>, saved: &SavedDefinitions, objects: &[&Object]) -> Step {
    let only: Vec<_> = objects.iter().map(|it| it.id.clone()).collect();
    let title = format!(
        "import {} from {}",
        count(only.len(), "definition"),
        Shown::new(&saved.path)
    );
    let proof = Question::all_defined(&only);
    let call = ApiCall::Import {
        file: saved.path.clone(),
        digest: saved.digest.clone(),
        only,
    };
    asks(target, "import", title, DEADLINE, call).proved_by([proof])
}

fn policy_step(
    target: Target<'_>,
    number: usize,
    rule: &PolicyRule,
    losing: Option<&Vec<QueueName>>,
) -> Step {
    let title = format!("restore the policy {} of vhost {}", rule.name, rule.vhost);
    let mut step = asks(
        target,
        &format!("policy-{number}"),
        title,
        DEADLINE,
        ApiCall::SetPolicy { rule: rule.clone() },
    );
    step.before
        .extend(losing.map(|it| {
            Question::policy_loses_only(&rule.vhost, &rule.name, Some(rule.clone()), it)
        }));
    step.proved_by([Question::policy_is(rule)])
}

pub(in crate::runbook) fn plan(
    target: Target<'_>,
    from: &Shown,
    consent: Consent,
) -> Result<Plan, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = administering(target, [])?;
    let saved = model
        .saved_definitions
        .as_ref()
        .ok_or_else(|| checks.refused(format!("{from} was not read")))?;
    let saved = saved.as_ref().map_err(|why| checks.refused(why))?;
    let live = model
        .definitions
        .known(SourceKind::Definitions, now)
        .map_err(|why| checks.refused(why))?;
    let changes: Vec<_> = saved
        .definitions
        .0
        .iter()
        .filter_map(|it| Some((treatment(target, it, live)?, it)))
        .collect();
    let restored = changes
        .iter()
        .filter(|(it, _)| !matches!(it, Treatment::Skip(_)))
        .map(|(_, it)| *it);
    let (policies, others): (Vec<&Object>, Vec<_>) =
        restored.partition(|it| it.id.part == Part::Policies);
    let rules = policies.iter().map(|it| {
        it.policy().ok_or_else(|| {
            checks.refused(format!("the saved policy {} is not valid", it.id.name()))
        })
    });
    let mut rules: Vec<PolicyRule> = rules.collect::<Result<_, _>>()?;
    rules.sort_by_key(|rule| std::cmp::Reverse(rule.priority));
    let outcome = foresee(target, live, &rules, &others);
    let mut effects = weigh(&mut checks, &outcome, consent);
    effects.extend(summary(&changes));
    let mut steps = vec![import_step(target, saved, &others)];
    let losing = outcome.ok().map(|it| loss::queues(it.losses()));
    steps.extend((1..).zip(&rules).map(|(number, rule)| {
        policy_step(
            target,
            number,
            rule,
            losing
                .as_ref()
                .filter(|_| live.has_vhost(rule.vhost.0.raw())),
        )
    }));
    Ok(checks
        .plan(target, effects, steps)?
        .copying(vec![target.node.clone()]))
}
