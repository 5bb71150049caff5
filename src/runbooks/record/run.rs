//! Owns the record of a run: the state built from its events. The console and the command line show the
//! same record, for a run in progress and for one from the journal.

use super::event::{Noticed, RunEvent, RunEventKind, RunOutcome, StepOutcome};
use crate::plan::{Plan, Step};
use jiff::Timestamp;
use rmqtop_commands::shell::argv;
use rmqtop_model::{Aim, HostName, Looked, Rmqtop, RunId, Shown, Tapped};
use serde::Serialize;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// A run, as far as its events show.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RunRecord {
    /// The run.
    pub run: RunId,
    /// The operator: user@machine.
    pub who: String,
    /// When it began.
    pub started: Timestamp,
    /// The time from the start to the last event.
    pub elapsed: Duration,
    /// The plan that was announced.
    pub plan: Plan,
    /// Where copies of the nodes' definitions are saved on the operator's machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub definitions: Vec<PathBuf>,
    /// The steps of the plan, in order.
    pub steps: Vec<StepRecord>,
    /// The observations of a drill, each with the time since its start.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub noticed: Vec<(Duration, Noticed)>,
    /// How it ended; `None` if it is still running, or its process was killed.
    pub outcome: Option<RunOutcome>,
    /// The operators who resumed it, in order.
    pub resumed: Vec<Signature>,
    /// The person who closed it for good.
    pub abandoned: Option<Signature>,
}

/// The person who resumed or closed a run, and the time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Signature {
    /// user@machine.
    pub who: String,
    /// When.
    pub at: Timestamp,
}

/// News of the runs on this machine.
#[derive(Debug, Clone, PartialEq)]
pub enum RunNews {
    /// An event of a run of this process, as in its journal.
    Event(Box<RunEvent>),
    /// A run of this process shows messages, which are in no journal.
    Looked(Arc<Looked>),
    /// A run of this process ended without an event: it never began, or its task is gone.
    Ended {
        /// The run.
        run: RunId,
        /// Its outcome.
        outcome: RunOutcome,
    },
    /// News from the journals of all other runs, or why they cannot be read.
    Journals(Result<Look, String>),
    /// A tap of this process has seen messages, which are in no journal.
    Tapped(Arc<Tapped>),
}

/// A run, read from its journal.
#[derive(Debug, Clone, PartialEq)]
pub struct StoredRun {
    /// The run.
    pub run: RunId,
    /// The record from its journal, or why that cannot be read.
    pub record: Result<Box<RunRecord>, String>,
    /// The process that executes it.
    pub writer: Writer,
}

/// The process on this machine that executes a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writer {
    /// This process.
    Here,
    /// Another process.
    Elsewhere,
    /// No process: the run has ended, or its process has exited.
    Gone,
}

/// The news from the journals.
#[derive(Debug, Clone, PartialEq)]
pub struct Look {
    /// Runs that are new or have changed.
    pub kept: Vec<StoredRun>,
    /// The number of older runs that are left out.
    pub older: usize,
}

/// An interrupted run before somebody resumes it: what is known, and what remains to be done.
#[derive(Debug, Clone, PartialEq)]
pub struct Review {
    /// The record from its journal.
    pub record: RunRecord,
    /// The remaining steps, one line each, with what the cluster reports now.
    pub left: Vec<String>,
}

/// One step.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct StepRecord {
    /// Its id in the plan.
    pub id: String,
    /// The step's title.
    pub title: String,
    /// The host.
    pub host: HostName,
    /// Its progress.
    pub state: StepState,
    /// When it began, counted from the start of the run.
    pub started: Option<Duration>,
    /// When it ended, counted from the start of the run.
    pub ended: Option<Duration>,
    /// The command that was sent.
    pub command: Option<String>,
    /// How often it was sent; more than once only if the run was resumed.
    pub sendings: usize,
    /// When it was last sent.
    pub sent: Option<Timestamp>,
    /// The result of the command, in words.
    pub command_end: Option<String>,
    /// The command's output.
    pub output: Vec<Shown>,
    /// How many lines of the last command were reported.
    #[serde(skip)]
    pub printed: usize,
    /// The condition that was still unmet at the last check.
    pub waiting: Option<String>,
    /// What it has left undone or unconfirmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shortfall: Option<String>,
}

/// The progress of a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum StepState {
    /// Not begun.
    Pending,
    /// The cluster is being checked; nothing was sent.
    Checking,
    /// The command was sent, but has not ended yet.
    Sent,
    /// The step is waiting for its postcondition.
    Waiting,
    /// The step has ended.
    Over {
        /// Its outcome.
        result: StepOutcome,
    },
}

impl StepRecord {
    /// The last lines of its output, without those that the reason of its failure repeats.
    pub fn last_words(&self, most: usize) -> impl Iterator<Item = &Shown> {
        let reason = self.outcome().and_then(|outcome| match outcome {
            StepOutcome::Failed { reason }
            | StepOutcome::Stopped { reason }
            | StepOutcome::Unknown { reason } => Some(reason),
            StepOutcome::Done { .. }
            | StepOutcome::AlreadySo { .. }
            | StepOutcome::NotRun { .. } => None,
        });
        let tail = self
            .output
            .iter()
            .skip(self.output.len().saturating_sub(most));
        tail.filter(move |line| reason.is_none_or(|reason| !reason.contains(line.as_str())))
    }

    /// The command that was sent, shortened as in a plan.
    pub fn brief_command(&self) -> Option<String> {
        self.command.as_deref().map(argv::brief)
    }

    fn new(step: &Step) -> Self {
        Self {
            id: step.id.clone(),
            title: step.title.clone(),
            host: step.host.clone(),
            state: StepState::Pending,
            started: None,
            ended: None,
            command: None,
            sendings: 0,
            sent: None,
            command_end: None,
            output: Vec::new(),
            printed: 0,
            waiting: None,
            shortfall: None,
        }
    }

    /// The step's outcome, if it has ended.
    pub fn outcome(&self) -> Option<&StepOutcome> {
        match &self.state {
            StepState::Over { result } => Some(result),
            StepState::Pending | StepState::Checking | StepState::Sent | StepState::Waiting => None,
        }
    }
}

impl RunRecord {
    /// A run that was confirmed and has not begun.
    pub fn new(run: RunId, who: String, started: Timestamp, plan: Plan) -> Self {
        let steps = plan.steps.iter().map(StepRecord::new).collect();
        Self {
            run,
            who,
            started,
            elapsed: Duration::ZERO,
            plan,
            definitions: Vec::new(),
            steps,
            noticed: Vec::new(),
            outcome: None,
            resumed: Vec::new(),
            abandoned: None,
        }
    }

    /// The record of these events; `None` if they do not begin with an announcement.
    pub fn fold<'a>(events: impl IntoIterator<Item = &'a RunEvent>) -> Option<Self> {
        let mut events = events.into_iter();
        let mut record = Self::announced(events.next()?)?;
        for event in events {
            record.apply(event);
        }
        Some(record)
    }

    /// The record of a run with nothing but its announcement.
    pub fn announced(event: &RunEvent) -> Option<Self> {
        let RunEventKind::Announced {
            plan,
            who,
            definitions,
        } = &event.what
        else {
            return None;
        };
        Some(Self {
            elapsed: event.elapsed,
            definitions: definitions.clone(),
            ..Self::new(event.run.clone(), who.clone(), event.at, (**plan).clone())
        })
    }

    /// Applies one event. Events of steps that the plan does not have are ignored.
    pub fn apply(&mut self, event: &RunEvent) {
        self.elapsed = event.elapsed;
        match &event.what {
            RunEventKind::Announced { definitions, .. } => {
                self.started = event.at;
                self.definitions.clone_from(definitions);
            }
            RunEventKind::Resumed { who, .. } => self.resume(who, event.at),
            RunEventKind::Amended { plan } => self.amend(plan),
            RunEventKind::Abandoned { who, .. } => {
                self.abandoned = Some(Signature {
                    who: who.clone(),
                    at: event.at,
                });
            }
            RunEventKind::StepStarted { step } => self.at(*step, |record| {
                record.state = StepState::Checking;
                record.started = Some(event.elapsed);
                record.shortfall = None;
            }),
            RunEventKind::Shortfall { step, words } => {
                self.at(*step, |record| record.shortfall = Some(words.clone()));
            }
            RunEventKind::Sending { step, command } => self.at(*step, |record| {
                record.state = StepState::Sent;
                record.command = Some(command.clone());
                record.sendings += 1;
                record.sent = Some(event.at);
                record.command_end = None;
                record.printed = 0;
            }),
            RunEventKind::Output { step, line } => {
                self.at(*step, |record| {
                    record.output.push(line.clone());
                    record.printed += 1;
                });
            }
            RunEventKind::CommandEnded { step, words } => self.at(*step, |record| {
                record.state = StepState::Waiting;
                record.command_end = Some(words.clone());
            }),
            RunEventKind::Waiting { step, words } => self.at(*step, |record| {
                // While the command runs the cluster is already being checked; the command has not
                // ended yet.
                if record.state != StepState::Sent {
                    record.state = StepState::Waiting;
                }
                record.waiting = Some(words.clone());
            }),
            // Anything missing from a copy is still in this journal.
            RunEventKind::Uncopied { .. } => {}
            RunEventKind::Noticed { after, noticed } => {
                self.noticed.push((*after, noticed.clone()));
            }
            RunEventKind::StepEnded { step, outcome } => self.at(*step, |record| {
                record.state = StepState::Over {
                    result: outcome.clone(),
                };
                record.ended = Some(event.elapsed);
            }),
            RunEventKind::Ended { outcome } => self.outcome = Some(outcome.clone()),
        }
    }

    /// Reopens every step that is not known to be done; what was sent stays on record.
    fn resume(&mut self, who: &str, at: Timestamp) {
        self.outcome = None;
        self.resumed.push(Signature {
            who: who.to_owned(),
            at,
        });
        let first = self.first_open();
        for step in self.steps.iter_mut().skip(first) {
            step.state = StepState::Pending;
            step.started = None;
            step.ended = None;
            step.waiting = None;
        }
    }

    /// Replaces the plan by one that has all its steps, and perhaps more. Any other plan is ignored.
    pub fn amend(&mut self, plan: &Plan) {
        let mut known = self.steps.iter().peekable();
        let record_of = |step: &Step| {
            let own = known.next_if(|record| record.id == step.id);
            own.cloned().unwrap_or_else(|| StepRecord::new(step))
        };
        let steps: Vec<StepRecord> = plan.steps.iter().map(record_of).collect();
        if known.next().is_none()
            && plan.action == self.plan.action
            && plan.cluster == self.plan.cluster
        {
            self.steps = steps;
            self.plan = plan.clone();
        }
    }

    /// Whether `other` is this record, with or without an amendment.
    pub fn leads_to(&self, other: &Self) -> bool {
        let mut amended = self.clone();
        amended.amend(&other.plan);
        amended == *other
    }

    /// The first step that is not known to be done; the number of steps if all are.
    pub fn first_open(&self) -> usize {
        let is_settled = |step: &StepRecord| {
            matches!(
                step.outcome(),
                Some(StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. })
            )
        };
        self.steps
            .iter()
            .position(|step| !is_settled(step))
            .unwrap_or(self.steps.len())
    }

    /// Why the run cannot be resumed; `None` if it can.
    pub fn closed(&self) -> Option<String> {
        if let Some(signature) = &self.abandoned {
            return Some(format!("{} closed it", signature.who));
        }
        if self.plan.drill.is_some() && !self.outcome.as_ref().is_some_and(RunOutcome::is_done) {
            let why = "a drill is not resumed: its host repairs the fault automatically";
            return Some(why.to_owned());
        }
        if self.plan.picks_messages() && !self.outcome.as_ref().is_some_and(RunOutcome::is_done) {
            return Some(
                "it is not known which of the chosen messages are left; look again".to_owned(),
            );
        }
        if let Some(why) = self
            .plan
            .unrepeatable()
            .filter(|_| !self.outcome.as_ref().is_some_and(RunOutcome::is_done))
        {
            return Some(why.to_owned());
        }
        if let Some(back) = self.taken_back() {
            let is_done = |step: &&StepRecord| {
                matches!(
                    step.outcome(),
                    Some(StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. })
                )
            };
            return Some(if back.iter().all(is_done) {
                "it was undone; start a new run".to_owned()
            } else {
                "it was only partly undone: its steps show what is left".to_owned()
            });
        }
        match &self.outcome {
            None
            | Some(
                RunOutcome::Failed { .. }
                | RunOutcome::Unknown { .. }
                | RunOutcome::Interrupted { .. },
            ) => None,
            Some(RunOutcome::Done) => Some("it is done".to_owned()),
            Some(RunOutcome::Partial(_)) => Some("it was done in part; start a new run".to_owned()),
            Some(RunOutcome::Refused { .. }) => {
                Some("it was refused before anything was sent; start a new run".to_owned())
            }
        }
    }

    /// What to do after a run that ended without reaching its goal.
    pub fn next_step(&self, aim: &Aim) -> Option<String> {
        let has_failed = !matches!(
            self.outcome.as_ref()?,
            RunOutcome::Done | RunOutcome::Partial(_) | RunOutcome::Interrupted { .. }
        );
        if let Some(advice) = self.instead_of_resuming() {
            return Some(advice.to_owned());
        }
        has_failed.then(|| match self.closed() {
            Some(_) => format!(
                "next: {} says what is wrong now, and how to fix it",
                aim.quoted(Rmqtop::Check)
            ),
            None => {
                format!(
                    "next: {} says what is wrong now, and how to fix it; then resume this \
                     run, or abandon it",
                    aim.quoted(Rmqtop::Check)
                )
            }
        })
    }

    /// The steps that undo what the run had sent, if it has started to undo: then its other steps
    /// cannot be resumed.
    fn taken_back(&self) -> Option<Vec<&StepRecord>> {
        let steps = self.steps.iter().zip(&self.plan.steps);
        let undone = |planned: &Step| {
            let sent = planned.takes_back.and_then(|index| self.steps.get(index));
            sent.is_some_and(|sent| sent.sendings > 0)
        };
        let back = steps.filter(|(_, planned)| undone(planned));
        let back: Vec<&StepRecord> = back.map(|(step, _)| step).collect();
        back.iter().any(|step| step.sendings > 0).then_some(back)
    }

    /// Whether the run has ended.
    pub fn is_finished(&self) -> bool {
        self.outcome.is_some() || self.abandoned.is_some()
    }

    /// The current step.
    pub fn current(&self) -> Option<&StepRecord> {
        self.steps.iter().find(|step| {
            matches!(
                step.state,
                StepState::Checking | StepState::Sent | StepState::Waiting
            )
        })
    }

    fn at(&mut self, step: usize, change: impl FnOnce(&mut StepRecord)) {
        if let Some(record) = self.steps.get_mut(step) {
            change(record);
        }
    }
}
