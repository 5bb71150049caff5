//! The record of a procedure: the events of its journal, and where they leave each step.

pub(crate) mod dialogue;
pub mod report;
pub(crate) mod results;

use jiff::Timestamp;
use rmqtop_model::{
    Model, Procedure, ProcedureStep, Progress, RunFact, RunId, Shown, Task, Values,
};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// All that a resume needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcedureSource {
    pub cluster: String,
    pub file: PathBuf,
    pub text: String,
    pub values: Values,
    /// The working directory of its commands.
    pub directory: PathBuf,
}

/// A line of the journal. Steps are counted from 0.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    pub at: Timestamp,
    pub who: String,
    pub what: EventKind,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// With the steps as they were understood, so that no later parser can change or refuse them.
    Opened(ProcedureSource, Procedure),
    /// On disk before the step does anything.
    Started {
        step: usize,
    },
    Spawned {
        step: usize,
        process: u32,
    },
    RunBegun {
        step: usize,
        run: RunId,
    },
    Ended {
        step: usize,
        outcome: ProcedureOutcome,
        output: Vec<String>,
        /// Whether a step that was done in part waits for the operator. In the journals of 0.4.0 it did not.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        asks: bool,
    },
    /// What a finished runbook achieved no longer holds, or cannot be seen.
    Lapsed {
        step: usize,
        reason: String,
    },
    Decided {
        step: usize,
        choice: FailureChoice,
    },
    Abandoned,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProcedureOutcome {
    Done,
    /// A runbook has left some of its work undone or unconfirmed.
    DoneInPart(String),
    /// It was done, but its result no longer holds, or cannot be seen.
    Lapsed(String),
    Agreed,
    Declined,
    NotRun(String),
    Failed(String),
    Unknown(String),
}

/// What the operator makes of a step that did not succeed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureChoice {
    Again,
    ByHand,
    Skip,
    Stop,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Attempt {
    pub started: Timestamp,
    pub ended: Option<Timestamp>,
    pub who: String,
    pub process: Option<u32>,
    pub run: Option<RunId>,
    pub outcome: Option<ProcedureOutcome>,
    /// The last lines.
    pub output: Vec<String>,
    pub decisions: Vec<Decision>,
    /// See `EventKind::Ended`.
    #[serde(skip)]
    asks: bool,
}

impl Attempt {
    fn new(started: Timestamp, who: String) -> Self {
        Self {
            started,
            ended: None,
            who,
            process: None,
            run: None,
            outcome: None,
            output: Vec::new(),
            decisions: Vec::new(),
            asks: true,
        }
    }

    /// Whether its work came to an end, wholly or in part.
    fn is_over(&self) -> bool {
        matches!(
            self.outcome,
            Some(ProcedureOutcome::Done | ProcedureOutcome::DoneInPart(_))
        )
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Decision {
    pub at: Timestamp,
    pub who: String,
    pub choice: FailureChoice,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcedureStepState {
    Pending,
    Running,
    /// It did not wholly succeed, its end is unknown, or it has lapsed. Only the operator's choice moves it on.
    Undecided,
    Done,
    Skipped,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ProcedureRecord {
    pub run: RunId,
    pub who: String,
    pub started: Timestamp,
    pub last_event: Timestamp,
    #[serde(flatten)]
    pub source: ProcedureSource,
    #[serde(flatten)]
    pub procedure: Procedure,
    /// For each step.
    pub attempts: Vec<Vec<Attempt>>,
    pub abandoned_by: Option<String>,
    /// Whether a process is working on it.
    #[serde(rename = "running")]
    pub is_live: bool,
}

impl ProcedureRecord {
    pub fn new(
        run: RunId,
        who: String,
        at: Timestamp,
        source: ProcedureSource,
        procedure: Procedure,
    ) -> Self {
        Self {
            run,
            who,
            started: at,
            last_event: at,
            source,
            attempts: vec![Vec::new(); procedure.steps.len()],
            procedure,
            abandoned_by: None,
            is_live: false,
        }
    }

    pub fn apply(&mut self, Event { at, who, what }: Event) {
        self.last_event = at;
        match what {
            EventKind::Opened(..) => {}
            EventKind::Abandoned => self.abandoned_by = Some(who),
            EventKind::Started { step } => {
                if let Some(attempts) = self.attempts.get_mut(step) {
                    attempts.push(Attempt::new(at, who));
                }
            }
            EventKind::Lapsed { step, reason } => {
                if let Some(attempts) = self.attempts.get_mut(step) {
                    attempts.push(Attempt {
                        ended: Some(at),
                        outcome: Some(ProcedureOutcome::Lapsed(reason)),
                        ..Attempt::new(at, who)
                    });
                }
            }
            EventKind::Spawned { step, process } => {
                self.amend(step, |attempt| attempt.process = Some(process));
            }
            EventKind::RunBegun { step, run } => {
                self.amend(step, |attempt| attempt.run = Some(run));
            }
            EventKind::Ended {
                step,
                outcome,
                output,
                asks,
            } => self.amend(step, |attempt| {
                attempt.asks = asks;
                attempt.ended = Some(at);
                attempt.outcome = Some(outcome);
                attempt.output = output;
            }),
            EventKind::Decided { step, choice } => self.amend(step, |attempt| {
                attempt.decisions.push(Decision { at, who, choice });
            }),
        }
    }

    fn amend(&mut self, step: usize, change: impl FnOnce(&mut Attempt)) {
        if let Some(attempt) = self.attempts.get_mut(step).and_then(|all| all.last_mut()) {
            change(attempt);
        }
    }

    /// The first event of its journal.
    pub fn opening(&self) -> EventKind {
        EventKind::Opened(self.source.clone(), self.procedure.clone())
    }

    pub fn name(&self) -> String {
        let stem = self.source.file.file_stem().unwrap_or_default();
        stem.to_string_lossy().into_owned()
    }

    /// Each step with its index, and its task with the values in place.
    pub fn steps(&self) -> impl Iterator<Item = (usize, &ProcedureStep, Task)> {
        let steps = self.procedure.steps.iter().enumerate();
        steps.map(|(index, step)| (index, step, step.task.bound(&self.source.values)))
    }

    pub fn last_attempt(&self, step: usize) -> Option<&Attempt> {
        self.attempts.get(step)?.last()
    }

    /// The latest run that a step has begun.
    pub fn run_of(&self, step: usize) -> Option<&RunId> {
        let mut attempts = self.attempts.get(step)?.iter().rev();
        attempts.find_map(|attempt| attempt.run.as_ref())
    }

    /// That run, unless the procedure has seen it reach its end.
    pub fn open_run(&self, step: usize) -> Option<&RunId> {
        let attempts = self.attempts.get(step)?.iter().rev();
        attempts
            .take_while(|attempt| !attempt.is_over())
            .find_map(|attempt| attempt.run.as_ref())
    }

    /// Whether it has begun a command or a runbook.
    pub fn has_acted(&self) -> bool {
        let mut steps = self.procedure.steps.iter().zip(&self.attempts);
        steps.any(|(step, attempts)| match step.task {
            Task::Command(_) => !attempts.is_empty(),
            Task::Rmqtop(_) => attempts.iter().any(|attempt| attempt.run.is_some()),
            Task::Ask(_) => false,
        })
    }

    /// Whether a step was skipped, or left half done.
    pub fn has_gaps(&self) -> bool {
        (0..self.attempts.len()).any(|step| {
            let is_half_done = self.last_attempt(step).is_some_and(|attempt| {
                matches!(attempt.outcome, Some(ProcedureOutcome::DoneInPart(_))) && !attempt.asks
            });
            is_half_done || self.state(step) == ProcedureStepState::Skipped
        })
    }

    pub fn state(&self, step: usize) -> ProcedureStepState {
        let Some(attempt) = self.last_attempt(step) else {
            return ProcedureStepState::Pending;
        };
        let choice = attempt.decisions.last().map(|decision| decision.choice);
        match (&attempt.outcome, choice) {
            (Some(ProcedureOutcome::DoneInPart(_)), _) if !attempt.asks => ProcedureStepState::Done,
            (Some(ProcedureOutcome::Done | ProcedureOutcome::Agreed), _)
            | (_, Some(FailureChoice::ByHand)) => ProcedureStepState::Done,
            (_, Some(FailureChoice::Skip)) => ProcedureStepState::Skipped,
            (Some(ProcedureOutcome::Declined), _) | (_, Some(FailureChoice::Again)) => {
                ProcedureStepState::Pending
            }
            (None, None) if self.is_live => ProcedureStepState::Running,
            _ => ProcedureStepState::Undecided,
        }
    }

    /// The first step that is neither done nor skipped.
    pub fn next_step(&self) -> Option<usize> {
        (0..self.attempts.len()).find(|step| {
            !matches!(
                self.state(*step),
                ProcedureStepState::Done | ProcedureStepState::Skipped
            )
        })
    }

    /// Why it cannot be resumed.
    pub fn closed(&self) -> Option<&'static str> {
        if self.next_step().is_none() {
            Some("it is finished")
        } else if self.abandoned_by.is_some() {
            Some("it was abandoned")
        } else {
            self.is_live.then_some("it is still running")
        }
    }
}

/// Adds the cluster's unfinished procedures to what is known of runs.
pub fn learn_procedures<'r>(
    model: &mut Model,
    records: impl IntoIterator<Item = &'r ProcedureRecord>,
) {
    let unfinished = records.into_iter().filter(|record| {
        record.closed().is_none() && record.source.cluster == model.inventory.cluster
    });
    let facts = unfinished.map(|record| RunFact {
        id: record.run.clone(),
        who: Shown::new(&record.who),
        runbook: RunFact::PROCEDURE,
        progress: Progress::Interrupted,
        done: Shown::new(&format!("{} {}", record.name(), record.standing())),
        goes_member_by_member: false,
        member: None,
        traffic: None,
        limit: None,
        has_way_back: false,
        found_copies: false,
        last_event: record.last_event,
        traces: Vec::new(),
    });
    let all: Vec<RunFact> = model.runs.iter().cloned().chain(facts).collect();
    model.runs = all.into();
}
