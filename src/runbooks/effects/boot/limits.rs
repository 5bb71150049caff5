//! What a start does to the limits and the name that were set while the member ran: it goes back to its configuration.

use super::Boot;
use crate::effects::effect::Kind;
use crate::prelude::*;
use rmqtop_model::text::format::bytes;
use rmqtop_model::{AlarmResource, BootReport};

pub(super) fn effects(boots: &[Boot], model: &Model, now: Moment) -> Vec<Effect> {
    let mut effects = Vec::new();
    let mut new_name = None;
    for boot in boots {
        let Ok(report) = boot.report(model, now) else {
            continue;
        };
        new_name = report.cluster_name().or(new_name);
        let view = model.node(&boot.node, now);
        if view.state == NodeState::Running {
            for resource in [AlarmResource::Memory, AlarmResource::Disk] {
                effects.extend(of_limit(&view, report, &resource));
            }
        }
    }
    let name = model
        .views(now)
        .find_map(|(_, view)| view.cluster_name.as_ref());
    if let (Some(name), Some(new_name)) = (name, new_name)
        && name.raw() != new_name
        && !new_name.contains("$(")
    {
        effects.push(Effect::change(format!(
            "a start renames the cluster from {name} to {}, as rabbitmq.conf says",
            Shown::new(new_name)
        )));
    }
    effects
}

fn of_limit(view: &NodeView<'_>, report: &BootReport, resource: &AlarmResource) -> Option<Effect> {
    let node = &view.name;
    let is_memory = *resource == AlarmResource::Memory;
    let figures = view.stats.and_then(|stats| {
        if is_memory {
            stats.memory_limit.zip(stats.memory_used)
        } else {
            stats.disk_free_limit.zip(stats.disk_free)
        }
    });
    let (Some((present, level)), Some(configured)) =
        (figures, report.limit(resource, view.version))
    else {
        return Some(Effect::background(format!(
            "whether a start changes the {resource} limit of {node} is not known"
        )));
    };
    // Memory that is added to a host while it runs moves a relative limit a little.
    if present.abs_diff(configured) <= configured / 50 {
        return None;
    }
    let change = format!(
        "a start sets the {resource} limit of {node} from {} to the configured {}",
        bytes(present),
        bytes(configured)
    );
    // A member needs about as much memory after its start as before.
    let (state, raises_alarm) = if is_memory {
        ("in use", level >= configured - configured / 10)
    } else {
        ("free", level <= configured)
    };
    if !raises_alarm {
        return Some(Effect::change(change));
    }
    let words = format!(
        "{change}; with {} {state}, expect an alarm that blocks every publisher",
        bytes(level)
    );
    Some(Effect::interruption(words).of_kind(Kind::Outage))
}
