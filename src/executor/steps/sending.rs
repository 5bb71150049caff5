//! What comes before and after a command is sent, for a single step and a batch alike: the lock and the journal first,
//! then the command's result and its effect.

use super::words::{CommandEnd, LEFT_BEFORE, no_audit_no_action};
use super::{cleanup, command};
use crate::run::Run;
use crate::run::control::Stop;
use rmqtop_commands::Change;
use rmqtop_connections::{CommandOutcome, Operate};
use rmqtop_runbooks::{RunEventKind, Step, StepOutcome};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long a command that has ended may take to show its effect.
fn time_left(step: &Step, begun: Instant) -> Duration {
    match step.change {
        Some(Change::Messages { .. }) => command::COUNTED,
        // The run goes on either way, and nothing more follows from a command that has ended.
        Some(Change::Queues { .. }) if step.goes_on => Duration::ZERO,
        Some(_) if step.awaits_cleanup() => Duration::ZERO,
        Some(_) | None => step.deadline.saturating_sub(begun.elapsed()),
    }
}

impl Run<'_> {
    /// Journals commands for the host of `step`, each under its index, and returns the link to that host. `Err` says why
    /// nothing may be sent.
    pub(super) async fn announce(
        &mut self,
        step: &Step,
        commands: &[(usize, &Change)],
    ) -> Result<Arc<dyn Operate>, String> {
        let link = self.setting.links.get(&step.host).cloned();
        let link = link.ok_or_else(|| format!("no commands can be run on {}", step.host))?;
        self.renew(step, &*link).await?;
        if self.is_called_off(step) {
            return Err(LEFT_BEFORE.to_owned());
        }
        for (index, change) in commands {
            self.emit(RunEventKind::Sending {
                step: *index,
                command: link.line(change).to_string(),
            });
            if let Some(fault) = &self.journal_error {
                return Err(no_audit_no_action(fault));
            }
        }
        self.copied(step).await?;
        Ok(link)
    }

    /// Whether the operator has asked for a stop, and `step` would take something away. A migration or a drill that has
    /// begun ends in its own way, because clients wait for that.
    fn is_called_off(&self, step: &Step) -> bool {
        self.setting.control.requested() != Stop::No && !step.is_restorative() && !self.must_end()
    }

    /// Records the result of a command. `Err` is the outcome of its step, if that result alone decides.
    pub(super) fn judge_command(
        &mut self,
        index: usize,
        step: &Step,
        change: &Change,
        outcome: &CommandOutcome,
    ) -> Result<CommandEnd, StepOutcome> {
        let ended = self.command_ended(index, step, outcome);
        self.setting.observer.forgive();
        if let CommandOutcome::NotSent(error) = outcome {
            self.acted.remove(&index);
            return Err(command::not_sent(change, error));
        }
        if command::did_nothing(change, outcome) {
            self.acted.remove(&index);
        }
        let end = command::end(change, outcome, &self.setting.model.aim)
            .or_else(|| command::of_purge(step, outcome))
            .or_else(|| command::of_vote_removal(step, outcome))
            .or_else(|| cleanup::end(step, outcome))
            .or_else(|| command::of_data_replacement(step, outcome));
        end.map_or(Ok(ended), |end| Err(self.with_details(end)))
    }

    /// Waits until the cluster shows the effect of a command that was sent at `begun`.
    pub(super) async fn await_effect(
        &mut self,
        index: usize,
        step: &Step,
        outcome: &CommandOutcome,
        ended: CommandEnd,
        begun: Instant,
    ) -> StepOutcome {
        let mut limit = command::patience(outcome, time_left(step, begun));
        // A queue that is declared now gets a replica there too, which no wait removes.
        let repetition = if command::is_clean(outcome) {
            self.repetition(index, step)
        } else {
            None
        };
        if repetition.is_some() {
            limit = limit.min(command::AFTERMATH);
        }
        let mut settled = self.settle(index, step, Some(ended), limit).await;
        if let Some(later) = repetition
            && let StepOutcome::Failed { reason } = &settled
        {
            let proof = format!("{reason}; step {} removes those", later + 1);
            return StepOutcome::Done { proof: vec![proof] };
        }
        if (command::may_work_yet(outcome) || command::is_unproved_purge(step, outcome))
            && let StepOutcome::Failed { reason } = settled
        {
            settled = StepOutcome::Unknown { reason };
        }
        settled
    }

    /// Adds what an operation on messages has reported beside its outcome.
    fn with_details(&mut self, mut end: StepOutcome) -> StepOutcome {
        let (summary, doubt) = (self.searched.take(), self.coverage.take_doubt());
        if let StepOutcome::Done { proof } = &mut end {
            if let Some(summary) = summary {
                proof.splice(..1, [summary]);
            }
            proof.extend(doubt);
        }
        end
    }

    /// Makes sure that the host is still locked; `Err` says why nothing is sent.
    async fn renew(&mut self, step: &Step, link: &dyn Operate) -> Result<(), String> {
        let stopped = self.stopped();
        let hosts = &mut *self.setting.hosts;
        tokio::select! {
            biased;
            () = stopped => Err(LEFT_BEFORE.to_owned()),
            renewed = hosts.renew(&step.host, link, &self.permit) => {
                renewed.map_err(|error| format!("nothing was sent: failed to {error}"))
            }
        }
    }
}
