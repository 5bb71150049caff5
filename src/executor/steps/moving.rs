//! Owns a step that moves messages, the one change that can be half done: how many are left,
//! and whether they may still go.

use super::aftermath::sent_before;
use super::words::LEFT_BEFORE;
use crate::run::control::Stop;
use crate::run::{Earlier, Run};
use rmqtop_commands::{AmqpAddress, Change, MessageCall, MessageMove};
use rmqtop_connections::{CommandOutcome, Coverage, MoveWatch};
use rmqtop_forecast::routing::topology;
use rmqtop_forecast::{Queue, Topology};
use rmqtop_model::text::shown_lines;
use rmqtop_model::{Shown, SourceKind};
use rmqtop_runbooks::{Question, RunEventKind, Step, StepOutcome};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

/// The shortest pause between two readings of the queues that get the messages.
const REFRESH: Duration = Duration::from_secs(2);
/// How long the statistics may take to show that messages have left a queue.
const RECOUNT: Duration = Duration::from_secs(15);

/// The run's side of the watch on the queues that get the messages of a move.
#[derive(Debug)]
pub(crate) struct Lookout {
    /// `None` in a migration, which keeps the topology that it began with.
    call: Option<MessageMove>,
    /// Says what must be read.
    question: Question,
    topology: watch::Sender<Arc<Topology>>,
    /// Set if the messages leave its virtual host.
    source: Option<Arc<Queue>>,
}

impl Lookout {
    pub(super) fn fixed(question: Question, topology: Topology) -> Self {
        Self {
            call: None,
            question,
            topology: watch::Sender::new(Arc::new(topology)),
            source: None,
        }
    }

    /// The side that the move holds.
    pub(super) fn watch(&self, coverage: Coverage) -> MoveWatch {
        MoveWatch {
            coverage,
            topology: self.topology.subscribe(),
            source: self.source.clone(),
            accepted: self.question.accepted_losses().to_vec(),
        }
    }
}

impl Run<'_> {
    /// Copies or shows messages. A stop ends that cleanly, and it can simply be repeated.
    pub(super) async fn scan(&mut self, index: usize, step: &Step, change: &Change) -> StepOutcome {
        if let Some(outcome) = self.check(index, step).await {
            return outcome;
        }
        let lookout = Lookout::fixed(Question::Unblocked, Topology::default());
        self.act(index, step, change, Some(&lookout)).await
    }

    pub(super) fn pass_on_tapped(&mut self) {
        for tapped in self.coverage.take_tapped() {
            self.setting.audit.show_live(tapped);
        }
    }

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
        let later: u64 = later
            .filter(|(other, _)| other.to == call.to)
            .map(|(other, _)| other.count)
            .sum();
        let mut guarded = step.clone();
        let question;
        (guarded.before, question) = step.before_moving(&rest, later);
        if let Some(outcome) = self.check(index, &guarded).await {
            return outcome;
        }
        let topology = match self.topology(&question, &rest).await {
            Some((Ok(topology), _)) => watch::Sender::new(topology),
            Some((Err(gap), _)) => return not_run(&gap),
            None => return not_run(LEFT_BEFORE),
        };
        let source = Box::pin(self.source_of(step, call)).await;
        let planned = step.message_call().map(|it| it.only_for(rest.clone()));
        let (call, at) = (
            planned.unwrap_or_else(|| MessageCall::Move(rest.clone())),
            at.clone(),
        );
        let lookout = Lookout {
            call: Some(rest),
            question,
            topology,
            source,
        };
        self.act(index, step, &Change::Messages { call, at }, Some(&lookout))
            .await
    }

    /// Reports the messages that a move found no longer ready, unless they have left their queue. A consumer that holds
    /// them may put them back.
    pub(super) async fn account_for_untaken(
        &mut self,
        index: usize,
        step: &Step,
        sent: &Change,
        outcome: &CommandOutcome,
    ) {
        let (Change::Messages { call: sent, .. }, CommandOutcome::Ended(output)) = (sent, outcome)
        else {
            return;
        };
        // The count of a search is only an upper limit.
        let is_search = matches!(sent, MessageCall::Scan(scan) if scan.filter.is_some());
        let (Some((planned, _)), Some(taken)) = (step.moves(), sent.taken()) else {
            return;
        };
        let untaken = taken.left_after(&shown_lines(&output.stdout));
        if untaken == 0 || is_search || matches!(sent, MessageCall::Import(_)) {
            return;
        }
        let all_gone = Step {
            after: vec![Question::QueueLeft {
                vhost: planned.vhost.clone(),
                queue: planned.from.clone(),
                count: planned.count,
                had: planned.had,
            }],
            ..step.clone()
        };
        let counted = self.settle(index, &all_gone, None, RECOUNT).await;
        if !matches!(counted, StepOutcome::Done { .. }) {
            self.coverage.report(format!(
                "{untaken} of the {} messages were no longer ready, and may still be in {}",
                planned.count, planned.from
            ));
        }
    }

    /// The settings of the source of a move to another virtual host. Without them, a move is slower and more cautious.
    async fn source_of(&mut self, step: &Step, call: &MessageMove) -> Option<Arc<Queue>> {
        call.to.elsewhere()?;
        let also = [
            SourceKind::Management,
            SourceKind::Policies,
            SourceKind::OperatorPolicies,
        ]
        .into();
        let seen = self.look(step.after.iter(), &also).await?;
        let topology = topology::of_vhost(
            &seen.model,
            &call.vhost,
            [&call.from],
            (self.setting.clock)(),
        );
        topology.queue(&call.from).cloned().map(Arc::new)
    }

    /// Reads the queues that `question` is about, and says how long to rest before doing so again.
    /// `None` if the operator left.
    async fn topology(
        &mut self,
        question: &Question,
        call: &MessageMove,
    ) -> Option<(Result<Arc<Topology>, String>, Duration)> {
        let seen = self.look([question].into_iter(), &BTreeSet::new()).await?;
        let now = (self.setting.clock)();
        let answer = question.evaluate(&seen.model, now);
        let model = match &seen.model.target {
            Some(Ok(target)) => target,
            Some(Err(_)) | None => &seen.model,
        };
        let (vhost, queues) = match call.to.elsewhere() {
            Some(distant) => (&distant.vhost, vec![&distant.queue]),
            None => (
                &call.vhost,
                call.to.queue().into_iter().chain([&call.from]).collect(),
            ),
        };
        let topology = if answer.holds() {
            Ok(Arc::new(topology::of_vhost(model, vhost, queues, now)))
        } else {
            Err(answer.words())
        };
        Some((topology, seen.rest.max(REFRESH)))
    }

    /// Reports the progress of a move, and gives it new limits, routes and statistics as they come.
    /// Returns only if the operator left.
    pub(super) async fn keep_watch(
        &mut self,
        index: usize,
        lookout: &Lookout,
        mut heard: watch::Receiver<String>,
    ) {
        let Some(call) = &lookout.call else {
            return self.listen(index, heard).await;
        };
        let mut due = Instant::now() + REFRESH;
        loop {
            tokio::select! {
                Ok(()) = heard.changed() => {
                    let text = heard.borrow_and_update().clone();
                    self.report_printed(index, &text);
                    continue;
                }
                () = sleep_until(due) => {}
            }
            let Some((topology, rest)) = self.topology(&lookout.question, call).await else {
                return;
            };
            // If the API is silent, the move goes on with the settings that it has, and its own counts.
            if let Ok(topology) = topology {
                lookout.topology.send_replace(topology);
            }
            due = Instant::now() + rest;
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
        // An import has no source queue, and reports every window.
        let is_import = matches!(step.message_call(), Some(MessageCall::Import(_)));
        let earlier = Earlier {
            patience: if is_import {
                Duration::ZERO
            } else {
                earlier.patience
            },
            ..earlier
        };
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
            .map(|it| it.evaluate(&model, now).words())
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

pub(super) fn not_run(reason: &str) -> StepOutcome {
    StepOutcome::NotRun {
        reason: reason.to_owned(),
    }
}
