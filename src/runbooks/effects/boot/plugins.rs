//! The plugins that a member lacks when it returns or joins. HAProxy then sends it clients that depend on them.

use super::{Boot, running_members};
use crate::effects::effect::Kind;
use crate::prelude::*;

/// No application depends on these.
const FOR_OPERATORS: [&str; 5] = [
    "rabbitmq_management",
    "rabbitmq_management_agent",
    "rabbitmq_prometheus",
    "rabbitmq_top",
    "rabbitmq_tracing",
];

/// The plugins that all running members have, as far as they say; `None` if no member runs.
fn usual_plugins(model: &Model, now: Moment) -> Option<Result<BTreeSet<&Shown>, String>> {
    let mut usual: Option<BTreeSet<&Shown>> = None;
    let mut failure = None;
    for (host, _) in running_members(model, now) {
        match Model::report(&model.boots, &host.name, SourceKind::Boot, now) {
            Ok(report) => {
                let shared = usual.get_or_insert_with(|| report.plugins.iter().collect());
                shared.retain(|plugin| report.plugins.contains(*plugin));
            }
            Err(why) => failure = Some(why),
        }
    }
    usual.map(Ok).or(failure.map(Err))
}

pub(super) fn effects(boots: &[Boot], model: &Model, now: Moment) -> Vec<Effect> {
    let mut effects = Vec::new();
    let Some(usual) = usual_plugins(model, now) else {
        return effects;
    };
    for boot in boots.iter().filter(|boot| boot.is_arrival) {
        let (mut missing, report) = match (usual.clone(), boot.report(model, now)) {
            (Ok(usual), Ok(report)) => (usual, report),
            (Err(why), _) | (_, Err(why)) => {
                let words = format!(
                    "clients fail on {} if it lacks a plugin of the other members, which is not known: {why}",
                    boot.node
                );
                effects.push(Effect::interruption(words).of_kind(Kind::Outage));
                continue;
            }
        };
        // `rabbitmq_shovel_management` brings `rabbitmq_shovel` with it.
        let has = |plugin: &Shown| {
            report
                .plugins
                .iter()
                .any(|own| own.raw().starts_with(plugin.raw()))
        };
        missing.retain(|plugin| !has(plugin) && !FOR_OPERATORS.contains(&plugin.raw()));
        if !missing.is_empty() {
            let words = format!(
                "{} lacks {}, unlike the other members, so clients that depend on that fail there",
                boot.node,
                and(missing)
            );
            effects.push(Effect::interruption(words).of_kind(Kind::Outage));
        }
    }
    effects
}
