//! `policy-set --operator` and `policy-clear --operator`. An operator policy takes no key from a queue; it only caps
//! its limits.

use super::{DEADLINE, changing, messages};
use crate::arguments::consent::Consent;
use crate::prelude::*;
use crate::steps::request::{Expected, Proof, RequestStep, fields};
use rmqtop_commands::broker::api::path;
use rmqtop_commands::{ApiCall, Method, Request};
use rmqtop_forecast::outage::impact::fullest_first;
use rmqtop_forecast::{InForce, Policies};
use rmqtop_model::{PolicyName, PolicyRule};
use serde_json::Value;

fn body(rule: &PolicyRule) -> Option<Value> {
    ApiCall::SetPolicy { rule: rule.clone() }.request().body
}

fn is_under(policies: &Policies, row: &QueueRow, name: &PolicyName) -> bool {
    match policies.in_force(row) {
        InForce::Nothing => false,
        InForce::One(rule) => rule.name == *name,
        InForce::Chance(rules) => rules.iter().any(|rule| rule.name == *name),
    }
}

/// The queues that it caps afterwards, and those that it no longer does.
fn reach(
    target: Target<'_>,
    before: &Policies,
    name: &PolicyName,
    rule: Option<&PolicyRule>,
) -> Vec<Effect> {
    let after = rule.map_or_else(|| before.without(name), |rule| before.with(rule));
    let (mut capped, mut freed) = (Vec::new(), Vec::new());
    for row in fullest_first(target.model.queue_rows(target.now).0) {
        if is_under(&after, row, name) {
            capped.push(&row.name);
        } else if is_under(before, row, name) {
            freed.push(&row.name);
        }
    }
    let mut effects = Vec::new();
    if !capped.is_empty() {
        effects.push(
            Effect::change(format!("it caps {}", count(capped.len(), "queue"))).naming(capped),
        );
    } else if rule.is_some() {
        effects.push(Effect::change("it applies to no queue now"));
    }
    if !freed.is_empty() {
        effects.push(
            Effect::change(format!("it no longer caps {}", count(freed.len(), "queue")))
                .naming(freed),
        );
    }
    effects
}

/// Sets the operator policy `name` to `rule`, or removes it.
pub(super) fn plan(
    target: Target<'_>,
    (vhost, name): (&VhostName, &PolicyName),
    rule: Option<&PolicyRule>,
    consent: Consent,
) -> Result<Draft, Refusal> {
    let Target { model, now, .. } = target;
    let mut checks = changing(target, [vhost.0.raw(), name.raw()])?;
    checks.make(&MAY_ADMINISTER, target);
    checks.verdict()?;
    model
        .operator_policies
        .known(SourceKind::OperatorPolicies, now)
        .map_err(|why| checks.refused(why))?;
    let before = Policies::of_operators(model, vhost, now);
    let title = format!("the operator policy {name} of vhost {vhost}");
    if before.unread.contains(name) {
        return checks.refuse(
            format!("{title} has a value that rmqtop does not know"),
            "change it with rabbitmqctl",
        );
    }
    let present = before.named(name);
    let first = match (rule, present) {
        (Some(rule), _) => format!("{title} sets {}", Shown::new(rule.definition.as_str())),
        (None, Some(_)) => format!("{title} is removed"),
        (None, None) => format!("there is no operator policy {name} of vhost {vhost}"),
    };
    let (losses, no_more_losses) =
        messages::check(&mut checks, target, (vhost, name), rule, consent);
    let effects = [
        vec![Effect::change(first).leading()],
        reach(target, &before, name, rule),
        losses,
    ]
    .concat();
    let object = path(["operator-policies", vhost.0.raw(), name.raw()]);
    let proof = |rule: Option<&PolicyRule>, which: &str| Proof {
        goal: format!("{title} is {}", rule.map_or("absent", |_| which)),
        path: object.clone(),
        expected: rule.and_then(body).map_or_else(
            || Expected::Absent([].into()),
            |body| Expected::Present(fields(body)),
        ),
    };
    let method = rule.map_or(Method::Delete, |_| Method::Put);
    let mut step = RequestStep {
        id: "operator-policy".to_owned(),
        title: format!("{} {title}", rule.map_or("remove", |_| "set")),
        deadline: DEADLINE,
        request: Request::new(method, object.clone(), rule.and_then(body)).repeatable(),
        proof: proof(rule, "as planned"),
    }
    .at(target);
    step.before.push(proof(present, "unchanged").question());
    step.before.extend(no_more_losses);
    Ok(checks
        .plan(target, effects, vec![step])?
        .undone_with(Some(way_back(vhost, name, present))))
}

fn way_back(vhost: &VhostName, name: &PolicyName, present: Option<&PolicyRule>) -> Action {
    let operator = Some(Shown::new(super::OPERATOR.key));
    match present {
        Some(rule) => Action::PolicySet {
            rule: rule.clone(),
            operator,
        },
        None => Action::PolicyClear {
            vhost: vhost.clone(),
            name: name.clone(),
            operator,
        },
    }
}
