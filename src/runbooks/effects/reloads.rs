//! Completes a plan that makes HAProxy or keepalived read its file again: that applies every change which anybody has
//! made to the file. What a step reloads follows from its change, so the planners know nothing of this.

use super::effect::Kind;
use crate::conditions::startability::{Transition, transitions};
use crate::prelude::*;
use crate::steps::deploy;
use rmqtop_model::Inventory;

/// The programs in front of the brokers that read their files again because of `step`.
fn of_step(step: &Step, inventory: &Inventory) -> Vec<Front> {
    if let Some(host) = inventory.host(&step.host)
        && let Some(Change::Service { name, verb }) = &step.change
        && matches!(verb, ServiceVerb::Reload | ServiceVerb::ReloadProcess)
    {
        let programs = [Front::Haproxy, Front::Keepalived].into_iter();
        return programs
            .filter(|program| host.services.of(*program) == name)
            .collect();
    }
    let programs = transitions(step, inventory).into_iter();
    programs
        .filter(|(_, transition)| *transition != Transition::Stop)
        .filter_map(|(program, _)| Front::of(program))
        .collect()
}

pub fn reloads_haproxy(plan: &Plan, inventory: &Inventory) -> bool {
    let mut steps = plan.steps.iter();
    steps.any(|step| of_step(step, inventory).contains(&Front::Haproxy))
}

/// Names the files that have changed since they were read, and the faults that they are known to have.
pub fn complete(draft: &mut Draft, model: &Model) {
    let mut outages = Vec::new();
    for step in draft.plan.steps.iter().filter(|it| it.takes_back.is_none()) {
        for program in of_step(step, &model.inventory) {
            let (host, file) = (&step.host, deploy::kind(program));
            if let Some(failure) = model.config_failure(host) {
                outages.push(format!(
                    "a change of {file} on {host} can cut clients off, and whether it has one is not known: {failure}"
                ));
                continue;
            }
            let Some(mut faults) = model.pending_faults(host, file) else {
                continue;
            };
            if edits_file(&draft.plan, host) {
                faults.clear();
            }
            if faults.is_empty() {
                outages.push(format!(
                    "{file} on {host} has changed since {program} read it, and a mistake there can cut clients off: \
                     {} finds many",
                    model.aim.quoted(Rmqtop::Lint)
                ));
            }
            for fault in faults {
                outages.push(format!("{file} on {host} has changed, and {fault}"));
            }
        }
    }
    outages.dedup();
    for words in outages {
        let effect = Effect::interruption(words).of_kind(Kind::Outage);
        draft.plan.effects.push(effect);
    }
}

/// The plan may then remove the faults that the file has now.
fn edits_file(plan: &Plan, host: &HostName) -> bool {
    let mut steps = plan.steps.iter();
    steps.any(|step| step.host == *host && matches!(step.change, Some(Change::File { .. })))
}
