//! Ends the waits that would lead nowhere: those that the operator has stopped, and those for a goal that clients undo
//! as fast as it is reached. Used by every step that waits for the cluster.

use super::command::AFTERMATH;
use super::words::{CommandEnd, LEFT_BEFORE, left_unconfirmed};
use crate::run::control::Stop;
use crate::run::{Run, Sent};
use rmqtop_runbooks::{Step, StepOutcome};
use std::time::Duration;
use tokio::time::sleep;

impl Run<'_> {
    /// Waits until the cluster confirms the goal of the step, `limit` has passed, or the operator stops the run. After a
    /// stop, the cluster still gets a moment.
    pub(super) async fn settle(
        &mut self,
        index: usize,
        step: &Step,
        command: Option<CommandEnd>,
        limit: Duration,
    ) -> StepOutcome {
        let may_leave = !self.must_end() && step.takes_back.is_none();
        let control = self.setting.control.clone();
        let last_command = command.clone();
        let stopped = async {
            control.wanted(Stop::AfterStep).await;
            sleep(AFTERMATH).await;
            if step.change.is_none() {
                let reason = LEFT_BEFORE.to_owned();
                return StepOutcome::NotRun { reason };
            }
            left_unconfirmed(last_command.as_ref())
        };
        tokio::select! {
            biased;
            outcome = Box::pin(self.await_goal(index, step, command, limit)) => outcome,
            outcome = stopped, if may_leave => outcome,
        }
    }

    /// Whether it is a migration or a drill that has begun. Clients wait for its end, so a first interrupt lets it go on.
    pub(super) fn must_end(&self) -> bool {
        let migrates = self.plan.steps.iter().any(|step| step.migrates().is_some());
        self.sent == Sent::Something && (self.plan.drill.is_some() || migrates)
    }

    /// The later step that removes the same replicas again, when new queues can no longer get one.
    pub(super) fn repetition(&self, index: usize, step: &Step) -> Option<usize> {
        if !step.removes_replicas() {
            return None;
        }
        let mut later = self.plan.steps.iter().enumerate().skip(index + 1);
        let (place, _) = later.find(|(_, other)| other.after == step.after)?;
        Some(place)
    }
}
