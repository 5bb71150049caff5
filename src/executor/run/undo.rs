//! Decides whether a step has anything to undo, and undoes a run that failed. A server is only put
//! back if this run took it out: anybody else who did so had a reason.

use super::Run;
use crate::executor::event::{RunEventKind, RunOutcome, StepOutcome};

impl Run<'_> {
    /// The outcome of a step that would undo what this run never did; `None` if it must be run.
    pub(super) fn nothing_to_undo(&self, index: usize) -> Option<StepOutcome> {
        let undone = self.plan.undone_by(index)?;
        if self.was_sent(undone) {
            return None;
        }
        let step = self.plan.steps.get(undone)?;
        let proof = format!(
            "left as it is: this run did not do {}; whoever did must undo it",
            step.id
        );
        Some(StepOutcome::AlreadySo { proof: vec![proof] })
    }

    /// Undoes what a run has sent, after its step at `failed` has failed. Only the undoing steps
    /// that follow that step in the plan are run: those before it were for the failure of earlier
    /// steps. A run that the operator stopped stays as it is, and can be resumed.
    pub(super) async fn take_back(&mut self, end: RunOutcome, failed: usize) -> RunOutcome {
        let (RunOutcome::Failed { reason } | RunOutcome::Unknown { reason }) = &end else {
            return end;
        };
        let plan = self.plan;
        let (mut left, mut back) = (Vec::new(), Vec::new());
        for (index, step) in plan.steps.iter().enumerate().skip(failed) {
            let Some(sent) = step.takes_back.filter(|sent| self.was_sent(*sent)) else {
                continue;
            };
            back.push(sent);
            self.emit(RunEventKind::StepStarted { step: index });
            let outcome = self.step(index, step).await;
            if !matches!(
                outcome,
                StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. }
            ) {
                left.push(format!("{}: {outcome}", step.id));
            }
            self.emit(RunEventKind::StepEnded {
                step: index,
                outcome,
            });
        }
        if !left.is_empty() {
            let reason = format!("{reason}; not undone: {}", left.join("; "));
            return RunOutcome::Unknown { reason };
        }
        if back.is_empty() {
            return end;
        }
        let steps = || plan.steps.iter().enumerate();
        let stays = plan.drill.is_none()
            && steps().any(|(place, step)| {
                step.takes_back.is_none() && self.was_sent(place) && !back.contains(&place)
            });
        let named = steps().filter(|(place, _)| back.contains(place));
        let named: Vec<&str> = named.map(|(_, step)| step.id.as_str()).collect();
        let reason = if stays {
            format!(
                "{reason}; undone: {}; the steps before that stay done",
                named.join(", ")
            )
        } else {
            format!("{reason}; everything was undone")
        };
        RunOutcome::Failed { reason }
    }

    /// Whether this run, in this or an earlier process, sent the command of a step.
    pub(super) fn was_sent(&self, index: usize) -> bool {
        self.acted.contains(&index) || self.earlier.contains_key(&index)
    }
}
