//! Works through the steps of a procedure. Each is in the journal before it begins, and one that did not wholly
//! succeed, or no longer holds, is begun again or passed over only on the operator's choice.

use super::outline::Work;
use super::shell::{self, Process};
use super::{Site, processes, rivals};
use crate::output::{chain, failed};
use anyhow::{bail, ensure};
use rmqtop_executor::engine::prepare::who;
use rmqtop_executor::{ProcedureJournal, StateDir, journal};
use rmqtop_model::text::words::some;
use rmqtop_model::{IntoTree, RunId, Shown, Task, clock};
use rmqtop_runbooks::{
    EventKind, FailureChoice, Group, Outline, ProcedureOutcome, ProcedureRecord, ProcedureRequest,
    ProcedureStepState, Reply, RunOutcome, RunRecord, Runbook, StepOutcome,
};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

/// How long a command seems to take in the demo.
const DEMO_PAUSE: Duration = Duration::from_secs(1);

/// How long the brokers take to count a change, with their default interval of statistics.
const STATISTICS_LAG: Duration = Duration::from_secs(11);

/// The person who runs a procedure, at a terminal or in the console.
pub(super) trait Operator {
    /// `event` has just been recorded.
    fn progress(&mut self, record: &ProcedureRecord, event: &EventKind);
    fn output(&mut self, lines: Vec<String>);
    async fn ask(&mut self, request: ProcedureRequest) -> Reply;
}

/// How often the operator has pressed `ctrl-c`.
pub(super) type Interrupts = watch::Receiver<u8>;

/// The first `ctrl-c` starts no further step.
const STOP: u8 = 1;
/// The second ends a running command.
const ABORT: u8 = 2;

pub(super) async fn interrupted(mut interrupts: Interrupts, times: u8) {
    if interrupts.wait_for(|count| *count >= times).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Runs until the procedure is finished or stopped, and returns its record.
pub(super) async fn drive(
    site: &Site,
    mut outline: Outline,
    operator: &mut impl Operator,
    interrupts: Interrupts,
) -> anyhow::Result<ProcedureRecord> {
    let mut remaining = site.work(&outline.record).await?.into_iter().into_map();
    let state = site.engine.state.open().map_err(failed)?;
    if !outline.is_resumed {
        outline.record.run = RunId::new(clock::now().wall);
    }
    let _lock = rivals::lock(&state, &outline.record)?;
    // Another procedure may have run on the cluster while the outline waited.
    rivals::check(&state, &mut outline);
    if let Some(reason) = outline.refusal {
        bail!("refused: {reason}");
    }
    let journal = if outline.is_resumed {
        let journal =
            ProcedureJournal::reopen(&state, &outline.record.run, who()).map_err(failed)?;
        ensure!(
            journal.record == outline.record,
            "the procedure has gone on meanwhile; look at it again"
        );
        journal
    } else {
        ProcedureJournal::create(&state, outline.record).map_err(failed)?
    };
    let mut driver = Driver {
        site,
        state,
        journal,
        operator,
        interrupts,
        has_paused: outline.is_resumed,
    };
    driver.take_over()?;
    while let Some(step) = driver.journal.record.next_step() {
        // A step that has lapsed was not among those that were left.
        let work = match remaining.remove(&step) {
            Some(work) => work,
            None => site.work_of(&driver.journal.record, step).await?,
        };
        if !Box::pin(driver.settle(step, &work)).await? {
            break;
        }
    }
    Ok(ProcedureRecord {
        is_live: false,
        ..driver.journal.record
    })
}

/// Closes a procedure for good.
pub(super) fn abandon(state: &StateDir, run: &RunId) -> anyhow::Result<()> {
    let mut journal = ProcedureJournal::reopen(state, run, who()).map_err(failed)?;
    if let Some(reason) = journal.record.closed() {
        bail!("{reason}");
    }
    journal.append(EventKind::Abandoned).map_err(failed)
}

struct Driver<'a, O> {
    site: &'a Site,
    state: StateDir,
    journal: ProcedureJournal,
    operator: &'a mut O,
    interrupts: Interrupts,
    /// Whether it has waited for the operator since it last checked the results of its runbooks.
    has_paused: bool,
}

impl<O: Operator> Driver<'_, O> {
    fn record(&mut self, event: EventKind) -> anyhow::Result<()> {
        let recorded = event.clone();
        self.journal.append(event).map_err(failed)?;
        self.operator.progress(&self.journal.record, &recorded);
        Ok(())
    }

    fn end(
        &mut self,
        step: usize,
        outcome: ProcedureOutcome,
        output: Vec<String>,
    ) -> anyhow::Result<()> {
        self.record(EventKind::Ended {
            step,
            outcome,
            output,
            asks: true,
        })
    }

    /// Records that the step of a killed process has no known end, so that it does not pass for a running one.
    fn take_over(&mut self) -> anyhow::Result<()> {
        let record = &mut self.journal.record;
        record.is_live = true;
        if let Some(step) = record
            .next_step()
            .filter(|step| record.state(*step) == ProcedureStepState::Running)
        {
            let outcome = ProcedureOutcome::Unknown("rmqtop ended during this step".to_owned());
            let ended = EventKind::Ended {
                step,
                outcome,
                output: Vec::new(),
                asks: true,
            };
            self.journal.append(ended).map_err(failed)?;
        }
        let opened = self.journal.record.opening();
        self.operator.progress(&self.journal.record, &opened);
        Ok(())
    }

    /// Works on a step until it is done or skipped, or an earlier one has lapsed. `false` if the procedure stops.
    async fn settle(&mut self, step: usize, work: &Work) -> anyhow::Result<bool> {
        loop {
            let state = self.journal.record.state(step);
            if self.journal.record.next_step() != Some(step) {
                return Ok(true);
            }
            // Its run may have ended unseen, or somebody has resumed it.
            let outcome = self.run_of(step).and_then(|run| run.outcome);
            let goes_on = if let Some(done) = outcome.filter(RunOutcome::is_done) {
                let output = self.run_of(step).as_ref().map_or_default(summary_of);
                self.end(step, outcome_of(done), output)?;
                true
            } else if *self.interrupts.borrow() >= STOP {
                false
            } else if self.has_paused && !matches!(work, Work::Question(_)) {
                // While the operator was away, somebody may have undone an earlier step.
                self.record_lapses().await?;
                true
            } else if let Some(pause) = self
                .statistics_lag(work)
                .filter(|_| state == ProcedureStepState::Pending)
            {
                self.operator
                    .output(vec!["waiting for the brokers' statistics".to_owned()]);
                timeout(pause, interrupted(self.interrupts.clone(), STOP))
                    .await
                    .ok();
                true
            } else if state == ProcedureStepState::Pending {
                self.perform(step, work).await?
            } else {
                // It was tried, and did not wholly succeed.
                self.decide(step).await?
            };
            if !goes_on {
                return Ok(false);
            }
        }
    }

    /// Reopens the finished steps whose results no longer hold.
    async fn record_lapses(&mut self) -> anyhow::Result<()> {
        let looking = Box::pin(self.site.lapses(&self.state, &self.journal.record));
        let lapses = tokio::select! {
            lapses = looking => lapses,
            () = interrupted(self.interrupts.clone(), STOP) => return Ok(()),
        };
        self.has_paused = false;
        for (step, reason) in lapses {
            self.record(EventKind::Lapsed { step, reason })?;
        }
        Ok(())
    }

    /// How long the counts that `work` would show may still be those from before the last command or runbook.
    fn statistics_lag(&self, work: &Work) -> Option<Duration> {
        let shows_counts = match work {
            Work::Reading(_) => true,
            Work::Runbook(action) => Runbook::from(&**action).spec().group == Group::Queues,
            Work::Question(_) | Work::Script(_) => false,
        };
        if !shows_counts || self.site.is_demo {
            return None;
        }
        let record = &self.journal.record;
        let mut last_change = None;
        for (step, attempts) in record.procedure.steps.iter().zip(&record.attempts) {
            for attempt in attempts {
                if matches!(step.task, Task::Command(_)) || attempt.run.is_some() {
                    last_change = last_change.max(attempt.ended);
                }
            }
        }
        let since = Duration::try_from(clock::now().wall.duration_since(last_change?)).ok()?;
        STATISTICS_LAG.checked_sub(since)
    }

    fn run_of(&self, step: usize) -> Option<RunRecord> {
        journal::record(&self.state, self.journal.record.open_run(step)?).ok()
    }

    /// The run that `again` continues, instead of planning a new one.
    fn resumable(&self, step: usize) -> Option<RunId> {
        let run = self.run_of(step).filter(|run| run.closed().is_none());
        let has_sent = |run: &RunRecord| run.steps.iter().any(|step| step.sent.is_some());
        run.filter(has_sent).map(|run| run.run)
    }

    /// Asks the operator what to do about a step that has failed. `false` if the procedure stops.
    async fn decide(&mut self, step: usize) -> anyhow::Result<bool> {
        let record = &self.journal.record;
        let attempt = record.last_attempt(step);
        let mut words = vec![format!("Step {} needs your decision.", step + 1)];
        match attempt.and_then(|attempt| attempt.outcome.as_ref()) {
            Some(ProcedureOutcome::DoneInPart(_)) => words.push(
                "It was done in part. Again plans it anew; skip goes on without the rest."
                    .to_owned(),
            ),
            Some(ProcedureOutcome::Lapsed(reason)) => words.push(format!(
                "It {}. Again plans it anew; skip goes on without it.",
                Shown::new(reason)
            )),
            _ => {}
        }
        let process = attempt.and_then(|attempt| attempt.process);
        let running = process.map_or_default(processes::left_of);
        if !running.is_empty() {
            words.push(format!(
                "Its command may still be running, as process {}.",
                some(running)
            ));
        }
        words.extend(
            self.resumable(step)
                .map(|run| format!("Again resumes the run {run}.")),
        );
        let Reply::Chosen(choice) = self
            .operator
            .ask(ProcedureRequest::Decision(words.join(" ")))
            .await
        else {
            return Ok(false);
        };
        self.has_paused = true;
        self.record(EventKind::Decided { step, choice })?;
        Ok(choice != FailureChoice::Stop)
    }

    /// Makes one attempt at a step. `false` if the procedure stops.
    async fn perform(&mut self, step: usize, work: &Work) -> anyhow::Result<bool> {
        let command = match work {
            Work::Question(question) => return self.question(step, question).await,
            Work::Runbook(action) => {
                let request = self.resumable(step).map_or_else(
                    || ProcedureRequest::Plan(action.clone()),
                    ProcedureRequest::Resume,
                );
                return self.runbook(step, request).await.map(|()| true);
            }
            Work::Script(_) | Work::Reading(_) if self.site.is_demo => {
                return self.pretend(step).await.map(|()| true);
            }
            Work::Script(script) => Ok(shell::script(&self.journal.record.source, script)),
            Work::Reading(words) => shell::reading(self.site, words),
        };
        self.record(EventKind::Started { step })?;
        let (outcome, output) = match command.and_then(|command| Ok(Process::spawn(command)?)) {
            Err(error) => (ProcedureOutcome::NotRun(chain(&error)), Vec::new()),
            Ok(process) => {
                self.record(EventKind::Spawned {
                    step,
                    process: process.id,
                })?;
                let steps = &self.journal.record.procedure.steps;
                let limit = steps.get(step).map_or_default(|step| step.timeout);
                let abort = interrupted(self.interrupts.clone(), ABORT);
                process
                    .finish(limit, abort, |lines| self.operator.output(lines))
                    .await
            }
        };
        self.end(step, outcome, output).map(|()| true)
    }

    /// Stands in for a command in the demo.
    async fn pretend(&mut self, step: usize) -> anyhow::Result<()> {
        self.record(EventKind::Started { step })?;
        tokio::time::sleep(DEMO_PAUSE).await;
        let output = vec!["(the demo starts no program)".to_owned()];
        self.end(step, ProcedureOutcome::Done, output)
    }

    /// A question has no effect, so it is recorded only with its answer. `false` unless that is yes.
    async fn question(&mut self, step: usize, question: &str) -> anyhow::Result<bool> {
        let number = format!(
            "Step {} of {}",
            step + 1,
            self.journal.record.attempts.len()
        );
        let reply = self
            .operator
            .ask(ProcedureRequest::Question(format!(
                "{number}: {}",
                question.trim()
            )))
            .await;
        self.has_paused = true;
        let outcome = match reply {
            Reply::Yes => ProcedureOutcome::Agreed,
            Reply::No => ProcedureOutcome::Declined,
            Reply::Chosen(_)
            | Reply::Begun(_)
            | Reply::NotRun(_)
            | Reply::Ended(_)
            | Reply::Interrupted => {
                return Ok(false);
            }
        };
        self.journal
            .append(EventKind::Started { step })
            .map_err(failed)?;
        self.end(step, outcome, Vec::new())?;
        Ok(reply == Reply::Yes)
    }

    async fn runbook(&mut self, step: usize, request: ProcedureRequest) -> anyhow::Result<()> {
        self.record(EventKind::Started { step })?;
        let mut reply = self.operator.ask(request).await;
        if let Reply::Begun(run) = reply {
            // The run is followed to its end even if the journal has failed.
            let recorded = self.record(EventKind::RunBegun {
                step,
                run: run.clone(),
            });
            reply = self.operator.ask(ProcedureRequest::End(run)).await;
            recorded?;
        }
        let outcome = match reply {
            Reply::Ended(outcome) => outcome_of(outcome),
            Reply::NotRun(reason) => ProcedureOutcome::NotRun(reason),
            Reply::Yes | Reply::No | Reply::Chosen(_) | Reply::Begun(_) | Reply::Interrupted => {
                ProcedureOutcome::Unknown("rmqtop ended during this step".to_owned())
            }
        };
        let run = self
            .run_of(step)
            .filter(|_| !matches!(outcome, ProcedureOutcome::NotRun(_)));
        self.end(step, outcome, run.as_ref().map_or_default(summary_of))
    }
}

/// What a run's plan said it would do, and what its steps have proved.
fn summary_of(run: &RunRecord) -> Vec<String> {
    let planned = run
        .plan
        .effects
        .iter()
        .map(|effect| format!("plan: {effect}"));
    let proved = run.steps.iter().filter_map(|step| {
        let StepOutcome::Done { proof } = step.outcome()? else {
            return None;
        };
        (!proof.is_empty()).then(|| format!("done: {}", proof.join("; ")))
    });
    planned.chain(proved).chain(run.measured()).collect()
}

fn outcome_of(run: RunOutcome) -> ProcedureOutcome {
    match run {
        RunOutcome::Done => ProcedureOutcome::Done,
        RunOutcome::Partial(rest) => ProcedureOutcome::DoneInPart(rest.to_string()),
        RunOutcome::Failed { reason } => ProcedureOutcome::Failed(reason),
        RunOutcome::Interrupted { reason } => {
            ProcedureOutcome::Failed(format!("its run was stopped: {reason}"))
        }
        RunOutcome::Refused { reason } => {
            ProcedureOutcome::Failed(format!("its run was refused: {reason}"))
        }
        RunOutcome::Unknown { reason } => ProcedureOutcome::Unknown(reason),
    }
}
