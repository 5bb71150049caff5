//! Owns the resumption of a move of messages, the one change that can be half done: how many are left,
//! and whether they may still go.

use super::aftermath::sent_before;
use super::words::LEFT_BEFORE;
use super::{Earlier, Run};
use crate::executor::control::Stop;
use crate::executor::event::{RunEventKind, StepOutcome};
use crate::invocation::Change;
use crate::invocation::messages::{AmqpAddress, MessageCall, MessageMove};
use crate::model::observation::SourceKind;
use crate::model::text::Shown;
use crate::runbook::plan::Step;
use crate::runbook::queue_move::obstacle;
use tokio::time::timeout;

impl Run<'_> {
    /// Moves the messages that an earlier process has left.
    pub(super) async fn move_rest(
        &mut self,
        index: usize,
        step: &Step,
        call: &MessageMove,
        at: &AmqpAddress,
        earlier: Earlier,
    ) -> StepOutcome {
        let rest = match self.rest(index, step, call, earlier).await {
            Ok(rest) => rest,
            Err(outcome) => return outcome,
        };
        let (call, at) = (MessageCall::Move(rest), at.clone());
        match self.check(index, step).await {
            Some(outcome) => outcome,
            None => self.act(index, step, &Change::Messages { call, at }).await,
        }
    }

    /// What is left to move, or the outcome if nothing is sent. The last report of a process that was
    /// killed is too low, so then whatever has left the queue since the plan counts as moved.
    async fn rest(
        &mut self,
        index: usize,
        step: &Step,
        call: &MessageMove,
        earlier: Earlier,
    ) -> Result<MessageMove, StepOutcome> {
        let not_run = |reason: &str| StepOutcome::NotRun {
            reason: reason.to_owned(),
        };
        let from = &call.from;
        let words = format!("waiting until the broker has counted {from}");
        self.emit(RunEventKind::Waiting { step: index, words });
        let stopped = self.setting.control.wanted(Stop::AfterStep);
        if timeout(earlier.patience, stopped).await.is_ok() {
            return Err(not_run(LEFT_BEFORE));
        }
        let seen = self
            .look(step.after.iter(), &[SourceKind::Alarms].into())
            .await;
        let model = seen.ok_or_else(|| not_run(LEFT_BEFORE))?.model;
        let now = (self.setting.clock)();
        // These say how many messages may be in both queues.
        let mut facts: Vec<String> = step
            .after
            .iter()
            .map(|it| it.ask(&model, now).words())
            .collect();
        let mut count = earlier.unmoved;
        // Only a command whose end was not seen is waited for.
        if !earlier.patience.is_zero() {
            let row = model.queue_at(&call.vhost, from, now).ok();
            let has = row.and_then(|row| row.figures().messages);
            let gone = call
                .had
                .saturating_sub(has.ok_or_else(|| not_run(&facts.join("; ")))?);
            count = count.min(call.count.saturating_sub(gone));
            facts.push(format!(
                "{gone} have left {from}, moved or consumed, and count as moved"
            ));
        }
        if count == 0 {
            return Err(sent_before(facts));
        }
        let rest = MessageMove {
            count,
            ..call.clone()
        };
        if let Some(reason) = obstacle(&rest, &model, now) {
            return Err(not_run(&reason));
        }
        // The next resumption starts from this line.
        facts.push(rest.progress(0));
        for line in facts.iter().map(|words| Shown::new(words.trim_end())) {
            self.emit(RunEventKind::Output { step: index, line });
        }
        Ok(rest)
    }
}
