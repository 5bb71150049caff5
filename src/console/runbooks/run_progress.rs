//! Owns a run as the console shows it: the executor's record, and what only the console knows:
//! which process continues it, whether it was asked to stop, and how long it takes.

use rmqtop_model::{Moment, RunId};
use rmqtop_runbooks::{
    RunEvent, RunEventKind, RunOutcome, RunRecord, StepOutcome, StepRecord, Writer,
};
use std::time::Duration;

/// A run of any process on this machine.
#[derive(Debug, Clone)]
pub struct Run {
    /// The record built from its events.
    pub record: RunRecord,
    /// The process that executes it.
    pub writer: Writer,
    /// Whether the operator asked it to stop.
    pub stop: StopAsked,
    /// Whether it has a journal: a run that never began has none.
    has_journal: bool,
    /// How it ended, if its journal does not record that.
    unwritten_end: Option<RunOutcome>,
    /// The run's duration at the last event, and when that arrived.
    clock: (Duration, Moment),
}

/// Whether the operator asked a run to stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopAsked {
    /// No.
    No,
    /// After the current step.
    AfterStep,
}

impl Run {
    /// A run that was just confirmed here.
    pub fn new(record: RunRecord, now: Moment) -> Self {
        Self {
            clock: (record.elapsed, now),
            record,
            writer: Writer::Here,
            stop: StopAsked::No,
            has_journal: false,
            unwritten_end: None,
        }
    }

    /// A run as its journal shows it. If it has no end although its process is gone, nobody knows
    /// how it ended.
    pub fn kept(record: RunRecord, writer: Writer, now: Moment) -> Self {
        let unwritten_end = match (&record.abandoned, writer) {
            _ if record.outcome.is_some() => None,
            (Some(signature), _) => Some(RunOutcome::Interrupted {
                reason: format!("{} closed it", signature.who),
            }),
            (None, Writer::Here | Writer::Elsewhere) => None,
            (None, Writer::Gone) => Some(RunOutcome::Unknown {
                reason: "its process was killed before it reported an end".to_owned(),
            }),
        };
        let elapsed = if record.is_finished() || unwritten_end.is_some() {
            record.elapsed
        } else {
            // The last event may be old, so use the journal's wall-clock start time.
            let since = now.wall.duration_since(record.started);
            Duration::try_from(since)
                .unwrap_or_default()
                .max(record.elapsed)
        };
        Self {
            record,
            writer,
            stop: StopAsked::No,
            has_journal: true,
            unwritten_end,
            clock: (elapsed, now),
        }
    }

    /// Resumes the run; `record` is what the operator reviewed.
    pub fn resume(&mut self, record: RunRecord, now: Moment) {
        let has_journal = self.has_journal;
        *self = Self {
            has_journal,
            ..Self::new(record, now)
        };
    }

    /// Its id.
    pub fn id(&self) -> &RunId {
        &self.record.run
    }

    /// How it ended; `None` if it is still running.
    pub fn ended(&self) -> Option<&RunOutcome> {
        match self.writer {
            Writer::Here => None,
            Writer::Elsewhere | Writer::Gone => {
                self.unwritten_end.as_ref().or(self.record.outcome.as_ref())
            }
        }
    }

    /// Whether it is still running.
    pub fn is_live(&self) -> bool {
        self.ended().is_none()
    }

    /// Why the run cannot be resumed; `None` if it can.
    pub fn closed(&self) -> Option<String> {
        if self.has_journal {
            self.record.closed()
        } else {
            Some("it never started".to_owned())
        }
    }

    /// Whether it was left half-way: someone can resume it, or close it for good.
    pub fn is_left(&self) -> bool {
        !self.is_live() && self.closed().is_none()
    }

    /// Whether it has ended, and can be undone or has left something that can be brought back.
    pub(crate) fn has_way_back(&self) -> bool {
        !self.is_live() && (self.record.has_way_back() || self.record.restoration().is_some())
    }

    /// The elapsed run time.
    pub fn elapsed(&self, now: Moment) -> Duration {
        let (elapsed, at) = self.clock;
        if self.is_live() {
            elapsed + now.since(at)
        } else {
            elapsed
        }
    }

    /// Whether the run has sent anything, as far as is known.
    pub fn has_sent(&self) -> bool {
        self.record.steps.iter().any(|step| step.sendings > 0)
    }

    /// How long a step has been, or was, running.
    pub fn step_elapsed(&self, step: &StepRecord, now: Moment) -> Option<Duration> {
        let end = step.ended.unwrap_or_else(|| self.elapsed(now));
        Some(end.saturating_sub(step.started?))
    }

    /// The number of finished steps.
    pub fn steps_over(&self) -> usize {
        let steps = self.record.steps.iter();
        steps
            .filter(|step| !matches!(step.outcome(), None | Some(StepOutcome::NotRun { .. })))
            .count()
    }

    /// Applies an event; only runs of this process send them.
    pub fn apply(&mut self, event: &RunEvent, now: Moment) {
        self.clock = (event.elapsed, now);
        self.has_journal = true;
        self.unwritten_end = None;
        self.writer = if matches!(event.what, RunEventKind::Ended { .. }) {
            Writer::Gone
        } else {
            Writer::Here
        };
        self.record.apply(event);
    }

    /// Ends a run of this process that sent no event about its end.
    pub fn end(&mut self, outcome: RunOutcome) {
        self.writer = Writer::Gone;
        self.unwritten_end = Some(outcome);
    }
}
