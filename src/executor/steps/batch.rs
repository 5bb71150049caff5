//! Runs the steps that give a member's servers on one load balancer the same state, together: one check, the commands
//! side by side, and one proof. Each server keeps its own step in the journal, so a run still puts back only what it
//! took out, and resumes at any of them.

use super::words::{Answer, LEFT_BEFORE, done};
use super::{ask, command};
use crate::run::control::Stop;
use crate::run::{Run, Sent};
use futures_util::future::join_all;
use rmqtop_commands::{Change, Permit, UnitName};
use rmqtop_connections::{CommandOutcome, Operate};
use rmqtop_model::RunId;
use rmqtop_runbooks::{Question, Step, StepOutcome};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use tokio::sync::watch;
use tokio::time::Instant;

/// How many commands are under way at once. sshd allows ten sessions by default, and a run has others open.
const AT_ONCE: usize = 3;

#[derive(Clone, Copy)]
struct BatchPart<'p> {
    index: usize,
    step: &'p Step,
    change: &'p Change,
}

/// The outcomes so far, by step.
type Outcomes = BTreeMap<usize, StepOutcome>;

/// Whether `next` does the same as `first` to another server of its member, and needs no check of its own.
fn goes_with(first: &Step, next: &Step) -> bool {
    let (Some(Change::Haproxy(one)), Some(Change::Haproxy(other))) = (&first.change, &next.change)
    else {
        return false;
    };
    let [member, next_member] =
        [first, next].map(|step| step.after.first().map(Question::subjects));
    first.host == next.host
        && member == next_member
        && one.state == other.state
        && one.is_down == other.is_down
        && next.takes_back.is_none()
        && next
            .before
            .iter()
            .all(|question| first.before.contains(question))
}

impl Run<'_> {
    /// The steps that run together with `first`. One that an earlier process has sent runs alone.
    pub(crate) fn batch(&self, index: usize, first: &Step) -> Range<usize> {
        let rest = self.plan.steps.iter().enumerate().skip(index);
        let alike = rest.take_while(|(at, step)| goes_with(first, step) && !self.was_sent(*at));
        index..index + alike.count().max(1)
    }

    /// Runs the steps to their ends, and returns the outcome of each.
    pub(crate) async fn run_batch(&mut self, batch: Range<usize>) -> Outcomes {
        let plan = self.plan;
        let mut outcomes = Outcomes::new();
        let mut parts = Vec::new();
        for (index, step) in plan
            .steps
            .iter()
            .enumerate()
            .take(batch.end)
            .skip(batch.start)
        {
            if let Some(outcome) = self.nothing_to_undo(index) {
                outcomes.insert(index, outcome);
            } else if let Some(change) = &step.change {
                parts.push(BatchPart {
                    index,
                    step,
                    change,
                });
            }
        }
        if let Err(shared) = self.run_parts(parts, &mut outcomes).await {
            for index in batch {
                outcomes.entry(index).or_insert_with(|| shared.clone());
            }
        }
        outcomes
    }

    /// `Err` is the outcome of all parts that have none of their own.
    async fn run_parts(
        &mut self,
        mut parts: Vec<BatchPart<'_>>,
        outcomes: &mut Outcomes,
    ) -> Result<(), StepOutcome> {
        let not_run = |reason: String| StepOutcome::NotRun { reason };
        let Some(first) = parts.first().copied() else {
            return Ok(());
        };
        let whole = Step {
            already: parts
                .iter()
                .flat_map(|part| part.step.already.clone())
                .collect(),
            ..first.step.clone()
        };
        if let Some(outcome @ StepOutcome::NotRun { .. }) = self.check(first.index, &whole).await {
            return Err(outcome);
        }
        if !whole.already.is_empty() {
            let seen = self.look(whole.already.iter(), &BTreeSet::new()).await;
            let seen = seen.ok_or_else(|| not_run(LEFT_BEFORE.to_owned()))?;
            for part in &parts {
                if let Answer::Holds(proof) =
                    ask(&part.step.already, &seen.model, (self.setting.clock)())
                {
                    outcomes.insert(part.index, StepOutcome::AlreadySo { proof });
                }
            }
            parts.retain(|part| !outcomes.contains_key(&part.index));
        }
        if parts.is_empty() {
            return Ok(());
        }
        let commands: Vec<_> = parts.iter().map(|part| (part.index, part.change)).collect();
        let link = self
            .announce(first.step, &commands)
            .await
            .map_err(not_run)?;
        let sent_before = std::mem::replace(&mut self.sent, Sent::Something);
        self.acted.extend(parts.iter().map(|part| part.index));
        let control = self.setting.control.clone();
        let results = tokio::select! {
            biased;
            () = control.wanted(Stop::Now) => {
                let reason = format!("the operator left while HAProxy on {} got its commands", whole.host);
                return Err(StepOutcome::Unknown { reason });
            }
            results = send(&*link, &self.permit, &self.id, &parts) => results,
        };
        if results
            .iter()
            .all(|result| matches!(result, CommandOutcome::NotSent(_)))
        {
            self.sent = sent_before;
        }
        self.prove_parts(&parts, &results, outcomes).await;
        Ok(())
    }

    /// One look proves most servers. The others are awaited, within a deadline that they share.
    async fn prove_parts(
        &mut self,
        parts: &[BatchPart<'_>],
        results: &[CommandOutcome],
        outcomes: &mut Outcomes,
    ) {
        let begun = Instant::now();
        let mut open = Vec::new();
        for (part, result) in parts.iter().zip(results) {
            self.printed = 0;
            match self.judge_command(part.index, part.step, part.change, result) {
                Ok(ended) => open.push((part, result, ended)),
                Err(outcome) => drop(outcomes.insert(part.index, outcome)),
            }
        }
        let goals: Vec<_> = parts
            .iter()
            .flat_map(|part| part.step.after.clone())
            .collect();
        let seen = self.look(goals.iter(), &BTreeSet::new()).await;
        let now = (self.setting.clock)();
        for (part, result, ended) in open {
            let answer = seen
                .as_ref()
                .map(|seen| ask(&part.step.after, &seen.model, now));
            let outcome = if let Some(Answer::Holds(proof)) = answer {
                done(proof, Some(ended))
            } else {
                self.await_effect(part.index, part.step, result, ended, begun)
                    .await
            };
            outcomes.insert(part.index, outcome);
        }
    }
}

async fn send(
    link: &dyn Operate,
    permit: &Permit,
    run: &RunId,
    parts: &[BatchPart<'_>],
) -> Vec<CommandOutcome> {
    let mut results = Vec::new();
    for some in parts.chunks(AT_ONCE) {
        let sendings: Vec<_> = some
            .iter()
            .map(|part| send_one(link, permit, run, *part))
            .collect();
        results.extend(join_all(sendings).await);
    }
    // A host with few sessions may have had none left for a command.
    if results.iter().any(command::is_clean) {
        for (part, result) in parts.iter().zip(&mut results) {
            if matches!(result, CommandOutcome::NotSent(_)) {
                *result = send_one(link, permit, run, *part).await;
            }
        }
    }
    results
}

async fn send_one(
    link: &dyn Operate,
    permit: &Permit,
    run: &RunId,
    part: BatchPart<'_>,
) -> CommandOutcome {
    let unit = UnitName::new(&run.0, part.index, 1);
    let (printed, _heard) = watch::channel(String::new());
    link.change_in(permit, part.change, &unit, part.step.deadline, &printed)
        .await
}
