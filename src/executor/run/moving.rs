//! Owns a step that moves messages, the one change that can be half done: how many are left,
//! and whether they may still go.

use super::aftermath::sent_before;
use super::words::LEFT_BEFORE;
use super::{Earlier, Run};
use crate::executor::control::Stop;
use crate::executor::event::{RunEventKind, StepOutcome};
use crate::invocation::Change;
use crate::invocation::messages::{AmqpAddress, MessageCall, MessageMove};
use crate::model::text::Shown;
use crate::runbook::plan::Step;
use crate::runbook::question::Question;
use std::collections::BTreeSet;
use tokio::time::timeout;

impl Run<'_> {
    /// Moves the messages, or those that an earlier process has left.
    pub(super) async fn move_messages(
        &mut self,
        index: usize,
        step: &Step,
        call: &MessageMove,
        at: &AmqpAddress,
    ) -> StepOutcome {
        let rest = match self.earlier.get(&index).copied() {
            None => call.clone(),
            Some(earlier) => match self.rest(index, step, call, earlier).await {
                Ok(rest) => rest,
                Err(outcome) => return outcome,
            },
        };
        // The target's figures lag, so a later step would not see what this one adds.
        let later = self
            .plan
            .steps
            .iter()
            .skip(index + 1)
            .filter_map(Step::moves);
        let later: u64 = later.map(|(call, _)| call.count).sum();
        let mut guarded = step.clone();
        guarded.before.extend(Question::before_moving(&rest, later));
        let (call, at) = (MessageCall::Move(rest), at.clone());
        match self.check(index, &guarded).await {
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
        let from = &call.from;
        let words = format!("waiting until the broker has counted {from}");
        self.emit(RunEventKind::Waiting { step: index, words });
        let stopped = self.setting.control.wanted(Stop::AfterStep);
        if timeout(earlier.patience, stopped).await.is_ok() {
            return Err(not_run(LEFT_BEFORE));
        }
        let seen = self.look(step.after.iter(), &BTreeSet::new()).await;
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
        // The next resumption starts from this line.
        facts.push(rest.progress(0));
        for line in facts.iter().map(|words| Shown::new(words.trim_end())) {
            self.emit(RunEventKind::Output { step: index, line });
        }
        Ok(rest)
    }
}

fn not_run(reason: &str) -> StepOutcome {
    StepOutcome::NotRun {
        reason: reason.to_owned(),
    }
}
