//! Judges the wait for the other members' cleanup. The cluster cannot show its end, so the command decides. A wait that
//! fails is reported, but does not keep the member stopped.

use super::command::is_clean;
use super::words::end_words;
use crate::run::Run;
use crate::run::control::Stop;
use rmqtop_connections::CommandOutcome;
use rmqtop_runbooks::{Step, StepOutcome};

/// The outcome of such a wait if its command has not ended well.
pub(super) fn end(step: &Step, outcome: &CommandOutcome) -> Option<StepOutcome> {
    (step.awaits_cleanup() && !is_clean(outcome)).then(|| StepOutcome::Failed {
        reason: format!("the command: {}", end_words(outcome, step.deadline)),
    })
}

impl Run<'_> {
    /// The outcome with which the run goes on.
    pub(super) fn despite_cleanup(&self, step: &Step, outcome: StepOutcome) -> StepOutcome {
        if step.awaits_cleanup()
            && self.setting.control.requested() == Stop::No
            && let StepOutcome::Failed { reason }
            | StepOutcome::Unknown { reason }
            | StepOutcome::NotRun { reason } = &outcome
        {
            let gap = format!("{} is not confirmed: {reason}", step.id);
            self.coverage.report(gap.clone());
            return StepOutcome::Done { proof: vec![gap] };
        }
        outcome
    }
}
