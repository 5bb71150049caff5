//! Owns the result of a command that an earlier process sent, before its step is repeated. A
//! command is never sent again while an earlier one is, or may be, running.

use super::command::{self, AFTERMATH, COUNTED, replaces_data};
use super::words::{may_still_run, still_runs};
use crate::run::{Earlier, Run};
use rmqtop_commands::{Change, MessageCall, ServiceVerb, SetServer, UnitName};
use rmqtop_connections::{CommandOutcome, Leftover};
use rmqtop_runbooks::{RunEventKind, Step, StepOutcome};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// How long the cluster may take to show the effect of a command that was sent `passed` ago and had
/// this result: the rest of the step's time, because it may still be running; or just one check if
/// its end was seen.
pub(crate) fn patience(end: Option<&StepOutcome>, step: &Step, passed: Duration) -> Duration {
    match end {
        Some(
            StepOutcome::Failed { .. }
            | StepOutcome::Stopped { .. }
            | StepOutcome::Done { .. }
            | StepOutcome::AlreadySo { .. },
        ) => Duration::ZERO,
        _ if matches!(step.change, Some(Change::Messages { .. })) => COUNTED,
        None | Some(StepOutcome::Unknown { .. } | StepOutcome::NotRun { .. }) => {
            step.deadline.saturating_sub(passed).max(AFTERMATH)
        }
    }
}

/// The outcome of a step that took effect through a command of an earlier process.
pub(super) fn sent_before(mut proof: Vec<String>) -> StepOutcome {
    proof.push("its command was sent before the run was resumed".to_owned());
    StepOutcome::AlreadySo { proof }
}

/// Whether a change may simply be repeated; nothing shows afterwards whether these were done.
fn is_repeatable(change: &Change) -> bool {
    matches!(
        change,
        Change::Messages {
            call: MessageCall::Look(_),
            ..
        } | Change::Service {
            verb: ServiceVerb::Reload
                | ServiceVerb::ReloadProcess
                | ServiceVerb::Restart
                | ServiceVerb::RestartByForce,
            ..
        } | Change::Haproxy(SetServer { is_down: true, .. })
    ) || matches!(change, Change::Api { call, .. } if call.request().is_repeatable)
}

impl Run<'_> {
    /// The result of a command that was sent before the run was resumed. `None` if nothing was
    /// sent, or the cluster shows that it had no effect; then the step is run normally.
    pub(super) async fn aftermath(&mut self, index: usize, step: &Step) -> Option<StepOutcome> {
        let earlier = self.earlier.get(&index).copied()?;
        if step.change.as_ref().is_some_and(is_repeatable) || step.awaits_cleanup() {
            return None;
        }
        let begun = Instant::now();
        let mut leftover = self.collect(index, step, earlier).await;
        let mut left = earlier.patience.saturating_sub(begun.elapsed());
        // The operator's process may have ended while sending: the command may still arrive, but
        // only for a short time.
        if leftover == Some(Leftover::Nothing)
            && step.change.as_ref().is_some_and(Change::needs_unit)
        {
            let limit = left.min(AFTERMATH);
            if let StepOutcome::Done { proof } = self.settle(index, step, None, limit).await {
                return Some(sent_before(proof));
            }
            leftover = self.collect(index, step, earlier).await;
            if leftover == Some(Leftover::Nothing) {
                left = Duration::ZERO;
            }
        }
        let (command, may_run) = match leftover {
            Some(Leftover::Ended(output)) => {
                let outcome = CommandOutcome::Ended(output);
                if matches!(step.change, Some(Change::Release(_))) {
                    left = command::patience(&outcome, left);
                } else if step.removes_replicas() {
                    left = left.min(AFTERMATH);
                }
                (Some(self.command_ended(index, step, &outcome)), None)
            }
            Some(Leftover::Running) if replaces_data(step) => {
                let reason = still_runs(step);
                return Some(StepOutcome::Unknown { reason });
            }
            Some(Leftover::Running) => (None, Some(still_runs(step))),
            Some(Leftover::Unseen(error)) => (None, Some(may_still_run(step, &error))),
            Some(Leftover::Forgotten) if step.removes_replicas() => {
                left = left.min(AFTERMATH);
                (None, None)
            }
            Some(Leftover::Nothing | Leftover::Forgotten) | None => (None, None),
        };
        let outcome = self.settle(index, step, command, left).await;
        self.earlier_result(index, outcome, may_run)
    }

    /// What the `outcome` of an earlier command means for its step. `may_run` says why the command may not have ended.
    fn earlier_result(
        &mut self,
        index: usize,
        outcome: StepOutcome,
        may_run: Option<String>,
    ) -> Option<StepOutcome> {
        match (outcome, may_run) {
            (StepOutcome::Done { proof }, _) => Some(sent_before(proof)),
            // A second command is never sent while this one may be running.
            (StepOutcome::Failed { reason }, Some(words)) => Some(StepOutcome::Unknown {
                reason: format!("{words}; {reason}"),
            }),
            (StepOutcome::Failed { reason }, None) => {
                self.emit(RunEventKind::Waiting {
                    step: index,
                    words: format!("the earlier command had no effect: {reason}"),
                });
                None
            }
            (
                other @ (StepOutcome::Unknown { .. }
                | StepOutcome::Stopped { .. }
                | StepOutcome::AlreadySo { .. }
                | StepOutcome::NotRun { .. }),
                _,
            ) => Some(other),
        }
    }

    /// The result of a command that was sent before the run was resumed. If it is still running, it
    /// is awaited as long as a new one would be, and its output is reported. `None` for a request,
    /// or if its host cannot be reached, or the operator left.
    async fn collect(
        &mut self,
        index: usize,
        step: &Step,
        Earlier {
            sendings,
            printed: so_far,
            patience,
            ..
        }: Earlier,
    ) -> Option<Leftover> {
        // A request leaves nothing on a host.
        step.change.as_ref().filter(|it| it.is_command())?;
        let link = self.setting.links.get(&step.host).cloned()?;
        self.emit(RunEventKind::Waiting {
            step: index,
            words: format!("asking {} for the result of its command", step.host),
        });
        let unit = UnitName::new(&self.id.0, index, sendings);
        let permit = Arc::clone(&self.permit);
        let (printed, heard) = watch::channel(String::new());
        self.printed = so_far;
        let collecting = async {
            let found = link.collect(&permit, &unit, patience, &printed).await;
            if found == Leftover::Running {
                link.collect(&permit, &unit, step.deadline, &printed).await
            } else {
                found
            }
        };
        let stopped = self.stopped();
        tokio::select! {
            biased;
            () = stopped => None,
            leftover = collecting => Some(leftover),
            () = self.listen(index, heard) => None,
        }
    }
}
