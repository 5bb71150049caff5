//! Owns which states a run in progress explains. A state beyond what the run does is not explained.

use super::run::{RunRecord, StepState};
use crate::conditions::question::Question;
use crate::plan::Step;
use crate::spec::Down;
use rmqtop_commands::{Change, DrillFault, DrillVerb, ServiceVerb};
use rmqtop_model::{Expected, Model, Moment, NodeName, NodeState, ServiceName};

impl RunRecord {
    /// What the run explains, provided that it is still in progress.
    pub fn expects(&self, model: &Model, now: Moment) -> Expected {
        let mut expected = Expected::default();
        let steps = self.steps.iter().zip(&self.plan.steps);
        for (record, step) in steps.filter(|(record, _)| record.sendings > 0) {
            note(step, model, &mut expected);
            if record.outcome().is_some() && restores_haproxy(step, model) {
                expected.balancers.remove(&step.host);
            }
        }
        let action = &self.plan.action;
        let spec = action.spec();
        // A run that only starts a member did not stop it.
        let finds_it_up = spec.begins.contains(&NodeState::Running);
        let is_explained = |node: &NodeName| match model.node(node, now).state {
            NodeState::Running | NodeState::Starting => true,
            NodeState::AppStopped => finds_it_up,
            NodeState::Down | NodeState::NotRunning => {
                finds_it_up && spec.takes_down != Down::Nothing
            }
            NodeState::Unreachable => action.reboots(),
            NodeState::Restarting | NodeState::Hung | NodeState::Unknown => false,
        };
        let touched = self.touched().into_iter().filter(is_explained);
        expected.nodes.extend(touched);
        expected
    }

    /// The members that the run is changing now: its target, or else the targets of all steps so far
    /// if members are stopped or started together, or else the target of the current step.
    fn touched(&self) -> Vec<NodeName> {
        let action = &self.plan.action;
        if let Some(node) = action.node() {
            return vec![node.clone()];
        }
        let takes_down = action.spec().takes_down;
        let is_touched = |state: &StepState| match state {
            StepState::Checking | StepState::Sent | StepState::Waiting => true,
            StepState::Over { .. } => matches!(takes_down, Down::SoFar | Down::All),
            StepState::Pending => takes_down == Down::All,
        };
        let steps = self.steps.iter().zip(&self.plan.steps);
        steps
            .filter(|(record, _)| is_touched(&record.state))
            .flat_map(|(_, step)| step.after.iter().flat_map(Question::subjects))
            .cloned()
            .collect()
    }
}

/// Adds what a step that was sent does to the load balancers and the VIPs.
fn note(step: &Step, model: &Model, expected: &mut Expected) {
    let Some((change, host)) = step.change.as_ref().zip(model.inventory.host(&step.host)) else {
        return;
    };
    if let Change::Haproxy(set) = change {
        expected.servers.insert(set.server.clone());
    }
    let is_whole_host = matches!(
        change,
        Change::Reboot
            | Change::Drill {
                verb: DrillVerb::Begin {
                    fault: DrillFault::CutOff,
                    ..
                }
            }
    );
    let stops = |service| is_whole_host || stopped(change) == Some(service);
    if stops(&host.services.haproxy) {
        expected.balancers.insert(host.name.clone());
    }
    expected.moves_vips |= stops(&host.services.haproxy) || stops(&host.services.keepalived);
}

/// Whether the HAProxy of the step's host must work again once the step is over.
fn restores_haproxy(step: &Step, model: &Model) -> bool {
    let haproxy = model
        .inventory
        .host(&step.host)
        .map(|it| &it.services.haproxy);
    let starts = |verb| {
        matches!(
            verb,
            ServiceVerb::Start
                | ServiceVerb::StartAnew
                | ServiceVerb::Restart
                | ServiceVerb::RestartByForce
        )
    };
    matches!(
        &step.change,
        Some(Change::Drill {
            verb: DrillVerb::End
        })
    ) || matches!(&step.change, Some(Change::Service { name, verb }) if Some(name) == haproxy && starts(*verb))
}

/// The service that a change stops, at least for a moment.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "no other change names a service to stop"
)]
fn stopped(change: &Change) -> Option<&ServiceName> {
    match change {
        Change::Service {
            name,
            verb: ServiceVerb::Stop | ServiceVerb::Restart | ServiceVerb::RestartByForce,
        }
        | Change::Drill {
            verb:
                DrillVerb::Begin {
                    fault: DrillFault::Stops(name) | DrillFault::Hangs(name),
                    ..
                },
        } => Some(name),
        _ => None,
    }
}
