//! Owns the one list of the runs, from this machine and from the hosts: which ones exist, which one is under
//! way, and which states that run explains.

use super::run_progress::Run;
use crate::keys::availability::Availability;
use crate::state::App;
use crate::state::list::Health;
use rmqtop_diagnosis::{Finding, RunClues};
use rmqtop_model::{Expected, HostName, Moment, RunId};
use rmqtop_runbooks::{Look, RunEvent, RunNews, RunOutcome, RunRecord, StoredRun, Writer};
use std::collections::BTreeMap;
use std::time::Duration;

/// A run this short may begin and end between two looks at the journals.
const UNSEEN: Duration = Duration::from_secs(30);

/// All known runs.
#[derive(Debug, Clone, Default)]
pub struct Runs {
    /// Each run, or why its journal cannot be read.
    known: BTreeMap<RunId, Result<Run, String>>,
    /// The latest run that this session started.
    latest: Option<RunId>,
    /// What the hosts were last asked about.
    clues: RunClues,
    /// Whether the journals were read.
    pub is_read: bool,
    /// The number of older runs that are left out.
    pub older: usize,
    /// Why the journals cannot be read.
    pub fault: Option<String>,
}

impl Runs {
    /// Adds a run that was just confirmed or resumed here.
    pub fn begin(&mut self, record: RunRecord, now: Moment) {
        let id = record.run.clone();
        match self.get_mut(&id) {
            Some(known) => known.resume(record, now),
            None => drop(self.known.insert(id.clone(), Ok(Run::new(record, now)))),
        }
        self.latest = Some(id);
    }

    /// Applies an event of a run that was started here.
    pub fn apply(&mut self, event: &RunEvent, now: Moment) {
        if let Some(run) = self.get_mut(&event.run) {
            run.apply(event, now);
        }
    }

    /// Ends a run that was started here and sent no event about its end.
    pub fn end(&mut self, id: &RunId, outcome: RunOutcome) {
        if let Some(run) = self.get_mut(id) {
            run.end(outcome);
        }
    }

    /// Applies the news from the journals; returns the runs that have just begun or ended.
    pub fn read(&mut self, look: Look, now: Moment) -> Vec<RunId> {
        let was_read = std::mem::replace(&mut self.is_read, true);
        let mut changed = Vec::new();
        self.older = look.older;
        self.fault = None;
        for kept in look.kept {
            let run = kept
                .record
                .map(|record| Run::kept(*record, kept.writer, now));
            let is_news = |run: &Run| match self.get(&kept.run) {
                Some(known) => {
                    known.is_live() != run.is_live()
                        || (run.record.outcome.is_some()
                            && known.record.outcome != run.record.outcome
                            && known.writer != Writer::Here)
                }
                None => {
                    run.is_live()
                        || now.wall.duration_since(run.record.started).unsigned_abs() < UNSEEN
                }
            };
            if was_read && run.as_ref().is_ok_and(is_news) {
                changed.push(kept.run.clone());
            }
            self.known.insert(kept.run, run);
        }
        changed
    }

    /// One run, if its journal can be read.
    pub fn get(&self, id: &RunId) -> Option<&Run> {
        self.known.get(id)?.as_ref().ok()
    }

    fn get_mut(&mut self, id: &RunId) -> Option<&mut Run> {
        self.known.get_mut(id)?.as_mut().ok()
    }

    /// Whether there are no runs.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// The current run of this session.
    pub fn own(&self) -> Option<&Run> {
        self.readable().rfind(|run| run.writer == Writer::Here)
    }

    /// The current run of this session, mutable.
    pub fn own_mut(&mut self) -> Option<&mut Run> {
        let mut known = self.known.values_mut().filter_map(|run| run.as_mut().ok());
        known.rfind(|run| run.writer == Writer::Here)
    }

    /// The latest run that this session started.
    pub fn latest(&self) -> Option<&Run> {
        self.get(self.latest.as_ref()?)
    }

    /// The run under way on `cluster`, of any process.
    pub fn under_way(&self, cluster: &str) -> Option<&Run> {
        let is_there = |run: &&Run| run.is_live() && run.record.plan.cluster == cluster;
        let mut live = self
            .own()
            .into_iter()
            .chain(self.readable().filter(is_there));
        live.find(|run| !run.record.plan.is_tap())
            .or_else(|| self.own())
    }

    pub(crate) fn on<'r>(
        &'r self,
        cluster: &'r str,
    ) -> impl Iterator<Item = (&'r RunRecord, Writer)> {
        let own = self
            .readable()
            .filter(move |run| run.record.plan.cluster == cluster);
        own.map(|run| (&run.record, run.writer))
    }

    /// What the hosts have said, but for a run that this session has resumed meanwhile.
    pub(crate) fn news_of(&self, mut kept: Vec<StoredRun>) -> RunNews {
        kept.retain(|kept| self.own().is_none_or(|own| *own.id() != kept.run));
        RunNews::Journals(Ok(Look {
            kept,
            older: self.older,
        }))
    }

    /// Whether a tap of this session runs.
    pub(crate) fn has_tap(&self) -> bool {
        self.readable()
            .any(|run| run.writer == Writer::Here && run.record.plan.is_tap())
    }

    /// Runs under way first, then the latest.
    pub fn sorted(&self) -> Vec<(&RunId, &Result<Run, String>)> {
        let runs = self.known.iter().rev();
        let (mut runs, over): (Vec<_>, Vec<_>) =
            runs.partition(|(_, run)| run.as_ref().is_ok_and(Run::is_live));
        runs.extend(over);
        runs
    }

    fn readable(&self) -> impl DoubleEndedIterator<Item = &Run> {
        self.known.values().filter_map(|run| run.as_ref().ok())
    }
}

/// A run that could still be resumed counts as a fault.
pub(crate) fn health(run: &Result<Run, String>) -> Health {
    let is_well = |run: &Run| run.is_live() || run.closed().is_some();
    Health::of(run.as_ref().is_ok_and(is_well))
}

/// The text for the filter.
pub(crate) fn words(id: &RunId, run: &Result<Run, String>) -> String {
    let Ok(run) = run else {
        return id.to_string();
    };
    let (plan, who) = (&run.record.plan, &run.record.who);
    let end = run.ended();
    let end = end.map_or_else(|| "under way".to_owned(), ToString::to_string);
    format!("{id} {} {} {who} {end}", plan.action, plan.cluster)
}

impl App {
    /// The current run on this cluster, of this session or of another process on this machine.
    pub fn under_way(&self) -> Option<&Run> {
        self.runs.under_way(&self.setup.cluster)
    }

    /// The unfinished run that the findings report.
    pub(crate) fn open_run(&self) -> Option<&Run> {
        let mut reported = self.findings.iter().filter_map(Finding::open_run);
        reported.find_map(|id| self.runs.get(id))
    }

    /// Whether a run can be resumed, or closed for good.
    pub fn can_be_resumed(&self, id: &RunId) -> Availability {
        let (cluster, closed) = match (self.runs.get(id), self.procedures.records.get(id)) {
            (Some(run), _) if run.writer != Writer::Gone => (
                &run.record.plan.cluster,
                Some("it is still running".to_owned()),
            ),
            (Some(run), _) => (&run.record.plan.cluster, run.closed()),
            (None, Some(record)) => {
                let is_busy = self.procedures.active.is_some();
                let closed = record
                    .closed()
                    .or(is_busy.then_some("another procedure is under way"));
                (&record.source.cluster, closed.map(str::to_owned))
            }
            (None, None) => return Availability::Disabled("its journal cannot be read".to_owned()),
        };
        let reason = if closed.is_some() {
            closed
        } else if *cluster != self.setup.cluster {
            Some(format!(
                "it is a run on {cluster}: rmqtop --cluster {cluster}"
            ))
        } else {
            self.forbids_any()
        };
        reason.map_or(Availability::Enabled, Availability::Disabled)
    }

    /// The hosts whose journals are due: once at first, and when a finding comes or goes that may be a run's doing.
    pub(crate) fn hosts_to_ask_for_runs(&mut self) -> Option<Vec<HostName>> {
        if self.frozen.is_some() || self.runs.own().is_some() {
            return None;
        }
        self.runs.clues.renew(&self.model, self.findings.iter())
    }

    /// What the current run explains.
    pub fn expects(&self, now: Moment) -> Expected {
        let (run, at) = (self.under_way(), self.shown_at(now));
        run.map_or_else(Expected::default, |run| run.record.expects(&self.model, at))
    }
}
