//! The state that a run leaves behind.

use super::World;
use crate::cluster::Cluster;
use rmqtop_executor::{StateDir, journal};
use rmqtop_model::RunId;
use rmqtop_runbooks::{RunEvent, RunOutcome, RunRecord, StepOutcome};
use rmqtop_simulator::Journals;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use tempfile::TempDir;
use tokio::time::Instant;

/// A finished run, and everything that it left behind.
pub struct Ran {
    pub outcome: RunOutcome,
    pub events: Vec<RunEvent>,
    pub sent: Vec<String>,
    /// When the queues were listed.
    pub listings: Vec<Instant>,
    /// The cluster as the run left it.
    pub cluster: Cluster,
    /// The copies of its journal, by host index.
    pub copies: BTreeMap<usize, Journals>,
    pub state: StateDir,
    pub id: RunId,
    /// Its state directory, which lives as long as this value.
    pub _home: TempDir,
}

impl Ran {
    /// The record built from the events reported during the run.
    pub fn record(&self) -> RunRecord {
        RunRecord::fold(&self.events).unwrap()
    }

    /// What its journal holds.
    pub fn journal(&self) -> Vec<RunEvent> {
        journal::read(&self.state, &self.id).unwrap().0
    }

    /// Whether every step with a command was already done.
    pub fn sent_nothing(&self) -> bool {
        let record = self.record();
        let acts = record.plan.steps.iter().zip(&record.steps);
        let mut acts = acts.filter(|(step, _)| step.change.is_some());
        let is_so = |end: Option<&StepOutcome>| matches!(end, Some(StepOutcome::AlreadySo { .. }));
        self.sent.is_empty() && acts.all(|(_, told)| is_so(told.outcome()))
    }

    /// One mark for each step: `+` done, `=` not needed, `X` failed, `|` stopped, `?` unknown,
    /// `-` not run.
    pub fn marks(&self) -> String {
        let mark = |end: &StepOutcome| match end {
            StepOutcome::Done { .. } => '+',
            StepOutcome::AlreadySo { .. } => '=',
            StepOutcome::Failed { .. } => 'X',
            StepOutcome::Stopped { .. } => '|',
            StepOutcome::Unknown { .. } => '?',
            StepOutcome::NotRun { .. } => '-',
        };
        let steps = self.record().steps;
        let ends = steps
            .iter()
            .map(|step| step.outcome().expect("a step left open"));
        ends.map(mark).collect()
    }

    /// The record in readable form: each step's outcome, the commands sent, and the run's outcome.
    pub fn story(&self) -> String {
        let mut story = String::new();
        for step in self.record().steps {
            let end = match step.outcome().expect("a step left open") {
                StepOutcome::Done { proof } => format!("done: {}", proof.join(" | ")),
                StepOutcome::AlreadySo { proof } => format!("already so: {}", proof.join(" | ")),
                StepOutcome::Failed { reason } => format!("FAILED: {reason}"),
                StepOutcome::Stopped { reason } => format!("stopped: {reason}"),
                StepOutcome::Unknown { reason } => format!("UNKNOWN: {reason}"),
                StepOutcome::NotRun { reason } => format!("not run: {reason}"),
            };
            writeln!(story, "{}: {end}", step.id).unwrap();
        }
        for line in &self.sent {
            writeln!(story, "sent: {line}").unwrap();
        }
        let end = match &self.outcome {
            RunOutcome::Done => "done".to_owned(),
            RunOutcome::Failed { reason } => format!("FAILED: {reason}"),
            RunOutcome::Unknown { reason } => format!("UNKNOWN: {reason}"),
            RunOutcome::Interrupted { reason } => format!("interrupted: {reason}"),
            RunOutcome::Refused { reason } => format!("refused: {reason}"),
            RunOutcome::Partial(shortfall) => format!("partial: {shortfall}"),
        };
        writeln!(story, "run: {end}").unwrap();
        story
    }
}

/// A resumed run.
pub struct Resumed {
    pub outcome: RunOutcome,
    /// The contents of the journal before the run was resumed.
    pub before: Vec<RunEvent>,
    /// The events added since.
    pub events: Vec<RunEvent>,
    pub world: World,
}
