//! What the policies and shovels of a restore do to the messages that the cluster holds now.

use crate::prelude::*;
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Fate, Outcome, Policies, PolicyChange, Share};
use rmqtop_model::{DefinedObject, Definitions, DefinitionsPart, PolicyRule, Support};

/// The outcome of setting the policies in this order, the operator policies last, and then the parameters.
pub(super) fn foresee(
    target: Target<'_>,
    live: &Definitions,
    policies: &[(&DefinedObject, PolicyRule)],
    parameters: &[&DefinedObject],
) -> Result<Outcome, String> {
    let mut shares = Vec::new();
    for name in live.of(DefinitionsPart::Vhosts).map(|it| it.text("name")) {
        let vhost = VhostName::new(name);
        let own: Vec<_> = policies
            .iter()
            .filter(|(_, it)| it.vhost == vhost)
            .collect();
        if !own.is_empty() {
            shares.extend(of_policies(target, &vhost, &own)?);
        }
        for shovel in parameters.iter().filter(|it| it.reads_vhost(name)) {
            shares.extend(of_shovel(target.model, &vhost, shovel)?);
        }
    }
    Ok(Outcome(shares))
}

fn of_policies(
    Target { model, now, .. }: Target<'_>,
    vhost: &VhostName,
    rules: &[&(&DefinedObject, PolicyRule)],
) -> Result<Vec<Share>, String> {
    let known = model.policies.known(SourceKind::Policies, now)?;
    let mut policies = Policies::of(known, vhost, Support::of(model, now));
    let mut operators = Policies::of_operators(model, vhost, now);
    let (topology, mut shares) = (topology::of_vhost(model, vhost, [], now), Vec::new());
    for (object, rule) in rules {
        let is_imposed = object.is_operator_policy();
        if is_imposed {
            model
                .operator_policies
                .known(SourceKind::OperatorPolicies, now)?;
        }
        let before = if is_imposed { &operators } else { &policies };
        let change = PolicyChange {
            before,
            name: &rule.name,
            rule: Some(rule),
        };
        if change.is_risky() {
            if !topology.is_whole() {
                return Err(model.vhost_gap(vhost));
            }
            let outcome = if is_imposed {
                change.operator_outcome(&topology, &policies)
            } else {
                change.outcome(&topology)
            };
            let mut new = [outcome.intended.0, outcome.side_effects.0].concat();
            new.retain(|it| !is_imposed || !shares.contains(it));
            shares.extend(new);
        }
        let layer = if is_imposed {
            &mut operators
        } else {
            &mut policies
        };
        *layer = layer.with(rule);
    }
    Ok(shares)
}

/// The messages that a shovel would take away.
fn of_shovel(
    model: &Model,
    vhost: &VhostName,
    shovel: &DefinedObject,
) -> Result<Option<Share>, String> {
    let report = model.vhost.of(&Subject::Vhost(vhost.clone()));
    let report = report
        .and_then(|it| it.last())
        .ok_or_else(|| model.vhost_gap(vhost))?;
    let mut queues = report.queues.iter();
    let source = queues.find(|(queue, it)| {
        queue.0.raw() == shovel.text("src-queue") && it.figures.messages != Some(0)
    });
    Ok(source.map(|(queue, it)| Share {
        queue: queue.clone(),
        fate: Fate::Unknown,
        count: it.figures.messages,
        key: None,
        cause: format!(
            "the shovel {} would take them away",
            Shown::new(shovel.text("name"))
        ),
    }))
}
