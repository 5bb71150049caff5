//! Decides whether a step has anything to undo, and undoes a run that failed. A server is only put
//! back if this run took it out: anybody else who did so had a reason.

use super::Run;
use super::control::Stop;
use rmqtop_commands::Change;
use rmqtop_runbooks::advice::way_back::returns;
use rmqtop_runbooks::{Question, RunEventKind, RunOutcome, StepOutcome};
use std::collections::BTreeSet;

impl Run<'_> {
    /// The outcome of a step that would undo what this run never did; `None` if it must be run.
    pub(crate) fn nothing_to_undo(&self, index: usize) -> Option<StepOutcome> {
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

    /// Returns a member's servers to service if the step at `index` has failed and left the member as it
    /// was. Each step that took one out then counts as not run, so that a resumed run repeats it. The steps before
    /// `begun` may have been sent.
    pub(super) async fn return_servers(
        &mut self,
        index: usize,
        begun: usize,
        mut outcome: StepOutcome,
    ) -> StepOutcome {
        let (StepOutcome::Failed { reason } | StepOutcome::NotRun { reason }) = &mut outcome else {
            return outcome;
        };
        if self.setting.control.requested() != Stop::No || self.journal_error.is_some() {
            return outcome;
        }
        let all = returns(self.plan, index, begun);
        for &(at, ref back) in &all {
            let Some(change) = back.change.as_ref().filter(|_| self.was_sent(at)) else {
                continue;
            };
            if !self.holds_now(&back.before).await {
                break;
            }
            self.emit(RunEventKind::StepStarted { step: at });
            let ended = match self.act(at, back, change, None).await {
                StepOutcome::Done { .. } => {
                    self.acted.remove(&at);
                    self.earlier.remove(&at);
                    let beside = all.iter().filter(|(_, other)| other.host == back.host);
                    let server = if let (Change::Haproxy(set), 2..) = (change, beside.count()) {
                        format!("{}/{}", set.backend, set.server)
                    } else {
                        "its server".to_owned()
                    };
                    *reason = format!("{reason}; {server} on {} is back in service", back.host);
                    StepOutcome::NotRun {
                        reason: "undone, because the member still serves".to_owned(),
                    }
                }
                other @ (StepOutcome::AlreadySo { .. }
                | StepOutcome::Failed { .. }
                | StepOutcome::Stopped { .. }
                | StepOutcome::Unknown { .. }
                | StepOutcome::NotRun { .. }) => StepOutcome::Unknown {
                    reason: format!("undoing it: {other}"),
                },
            };
            self.emit(RunEventKind::StepEnded {
                step: at,
                outcome: ended,
            });
        }
        outcome
    }

    async fn holds_now(&mut self, questions: &[Question]) -> bool {
        let seen = self.look(questions.iter(), &BTreeSet::new()).await;
        let now = (self.setting.clock)();
        seen.is_some_and(|seen| {
            questions
                .iter()
                .all(|it| it.evaluate(&seen.model, now).holds())
        })
    }

    /// Whether this run, in this or an earlier process, sent the command of a step.
    pub(crate) fn was_sent(&self, index: usize) -> bool {
        self.acted.contains(&index) || self.earlier.contains_key(&index)
    }
}
