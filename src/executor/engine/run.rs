//! A run from its confirmation to its end: one handle, which exists before anything is prepared, and one task, which
//! the operator can stop at any wait.

#[cfg(test)]
mod tests;

use super::Engine;
use super::new_queues::NewQueues;
use super::prepare::{self, Prepared, StartError, unless_stopped};
use crate::run::control::{self, Control, Controller};
use crate::run::observer::FleetObserver;
use crate::run::{self, LossCheck, Resuming, Setting};
use rmqtop_commands::{Confirmation, Denied, Permit};
use rmqtop_connections::link;
use rmqtop_model::{Looked, Mode, Model, RunId, SourceKind, Tapped, clock};
use rmqtop_runbooks::conditions::facts;
use rmqtop_runbooks::record::resume;
use rmqtop_runbooks::{Plan, RunEvent, RunNews, RunOutcome, RunRecord, guard};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::task::JoinHandle;
use tokio_util::task::TaskTracker;

/// The outcome of a run whose task failed.
const SILENT: &str = "the run stopped reporting before its end; its journal shows how far it got";

/// A run that was confirmed. It continues even if its handle is dropped.
#[derive(Debug)]
pub struct RunHandle {
    /// The run as it was confirmed.
    pub record: RunRecord,
    /// Stops the run.
    pub controller: Controller,
    /// Names that were typed to confirm the run but are not needed.
    pub ignored: Vec<String>,
    /// The messages that the run has shown.
    pub looked: Option<Arc<Looked>>,
    news: UnboundedReceiver<RunNews>,
    task: JoinHandle<Result<RunOutcome, StartError>>,
}

impl RunHandle {
    /// The run's next event, as in the journal; `None` after the last one.
    pub async fn next(&mut self) -> Option<RunEvent> {
        self.next_with(|_| {}).await
    }

    /// The same; `show` gets the messages that a tap sees meanwhile.
    pub async fn next_with(&mut self, mut show: impl FnMut(&Tapped)) -> Option<RunEvent> {
        loop {
            match self.news.recv().await? {
                RunNews::Event(event) => return Some(*event),
                RunNews::Looked(looked) => self.looked = Some(looked),
                RunNews::Tapped(tapped) => show(&tapped),
                RunNews::Ended { .. } | RunNews::Journals(_) => return None,
            }
        }
    }

    /// Waits for the run's outcome.
    ///
    /// # Errors
    ///
    /// Returns the reason if the run never began. Nothing was sent.
    pub async fn ended(self) -> Result<RunOutcome, StartError> {
        self.task
            .await
            .unwrap_or_else(|_gone| Ok(unknown_outcome()))
    }
}

fn unknown_outcome() -> RunOutcome {
    RunOutcome::Unknown {
        reason: SILENT.to_owned(),
    }
}

/// The runs of this process, and their followers.
#[derive(Debug, Clone, Default)]
pub struct OwnRuns {
    begun: Arc<Mutex<Vec<(RunId, Controller)>>>,
    followers: Arc<Mutex<Vec<UnboundedSender<RunNews>>>>,
    tasks: TaskTracker,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl OwnRuns {
    /// The runs under way, each with its control.
    pub fn live(&self) -> Vec<(RunId, Controller)> {
        let mut begun = locked(&self.begun);
        begun.retain(|(_, controller)| !controller.is_over());
        begun.clone()
    }

    /// Whether this process writes the journal of `run`.
    pub fn writes(&self, run: &RunId) -> bool {
        self.live().iter().any(|(id, _)| id == run)
    }

    /// Stops `run`; each call counts as one interrupt.
    pub fn stop(&self, run: &RunId) {
        for (_, controller) in self.live().iter().filter(|(id, _)| id == run) {
            controller.interrupt();
        }
    }

    /// Waits until no run is left. No run may be started after that.
    pub async fn all_ended(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    /// `follower` gets the news of every run that starts from now on.
    pub(crate) fn follow(&self, follower: UnboundedSender<RunNews>) {
        locked(&self.followers).push(follower);
    }
}

/// Whether a run starts, or is resumed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Beginning {
    First,
    /// It ends before the step `until`, if there is one.
    Again {
        until: Option<usize>,
    },
}

impl Engine {
    /// Runs `plan`, which an operator reviewed in full and confirmed.
    ///
    /// # Errors
    ///
    /// If `mode` or the confirmation does not permit it. Nothing was started.
    pub fn start(
        &self,
        plan: Plan,
        mode: &Mode,
        confirmation: &Confirmation,
    ) -> Result<RunHandle, Denied> {
        let permit = guard::permit(&plan, mode, confirmation)?;
        let now = clock::now().wall;
        let record = RunRecord::new(RunId::new(now), prepare::who(), now, plan);
        Ok(self.launch(record, Beginning::First, permit))
    }

    /// Resumes the run of `record`, which an operator reviewed and confirmed.
    ///
    /// # Errors
    ///
    /// Fails like `start`.
    pub fn resume(
        &self,
        record: RunRecord,
        mode: &Mode,
        confirmation: &Confirmation,
    ) -> Result<RunHandle, Denied> {
        self.resume_until(record, None, mode, confirmation)
    }

    /// Like `resume`, but only for the steps before `until`.
    pub fn resume_until(
        &self,
        record: RunRecord,
        until: Option<usize>,
        mode: &Mode,
        confirmation: &Confirmation,
    ) -> Result<RunHandle, Denied> {
        let permit = guard::permit(&record.plan, mode, confirmation)?;
        Ok(self.launch(record, Beginning::Again { until }, permit))
    }

    fn launch(&self, record: RunRecord, beginning: Beginning, permit: Permit) -> RunHandle {
        let (controller, control) = control::channel();
        locked(&self.runs.begun).push((record.run.clone(), controller.clone()));
        let (own, news) = mpsc::unbounded_channel();
        let followers = locked(&self.runs.followers).clone();
        let ignored = permit.ignored().to_vec();
        let task = Task {
            engine: self.clone(),
            record: record.clone(),
            beginning,
            control,
            subscribers: followers.iter().cloned().chain([own]).collect(),
        };
        RunHandle {
            record,
            controller,
            ignored,
            looked: None,
            news,
            task: self
                .runs
                .tasks
                .spawn(task.run_and_report(permit, followers)),
        }
    }
}

/// Whether a run of `plan` begins with this source. The members' ports matter only to the steps that steer clients.
fn is_basic(kind: SourceKind, plan: &Plan) -> bool {
    let is_confined = facts::only_vhost(&plan.action).is_some();
    resume::BASIS.contains(&kind) && (!is_confined || kind == SourceKind::MetadataStore)
}

/// A run under way.
struct Task {
    engine: Engine,
    record: RunRecord,
    beginning: Beginning,
    control: Control,
    subscribers: Vec<UnboundedSender<RunNews>>,
}

impl Task {
    /// Drives the run to its end. If no event reports the outcome, notifies the followers here.
    async fn run_and_report(
        self,
        permit: Permit,
        followers: Vec<UnboundedSender<RunNews>>,
    ) -> Result<RunOutcome, StartError> {
        let run = self.record.run.clone();
        let (ended, outcome) = match tokio::spawn(self.carry_out(permit)).await {
            Ok(Ok(outcome)) => return Ok(outcome),
            Ok(Err(error)) => {
                let outcome = error.outcome();
                (Err(error), outcome)
            }
            Err(_gone) => (Ok(unknown_outcome()), unknown_outcome()),
        };
        for follower in followers {
            let run = run.clone();
            let outcome = outcome.clone();
            follower.send(RunNews::Ended { run, outcome }).ok();
        }
        ended
    }

    /// Takes the locks, and looks again: observations from before the operator confirmed may be outdated.
    async fn prepare(&self, permit: &Permit) -> Result<(Prepared, Model), StartError> {
        let Self { engine, record, .. } = self;
        if self.beginning != Beginning::First {
            let prepared = engine.prepare_again(record, permit).await?;
            return Ok((prepared, engine.look_at(record).await));
        }
        let basis = engine.survey(|kind| is_basic(kind, &record.plan));
        if facts::only_vhost(&record.plan.action).is_some() {
            // Its basis is only the metadata store, which need not wait for the locks.
            let (prepared, model) = tokio::join!(engine.prepare(record, permit), basis);
            return Ok((prepared?, model));
        }
        let prepared = engine.prepare(record, permit).await?;
        Ok((prepared, basis.await))
    }

    async fn carry_out(self, permit: Permit) -> Result<RunOutcome, StartError> {
        let preparing = Box::pin(self.prepare(&permit));
        let (prepared, model) = unless_stopped(&self.control, preparing).await?;
        let Self {
            engine,
            record,
            beginning,
            control,
            subscribers,
        } = self;
        let Prepared {
            lock,
            mut journal,
            torn,
            is_amended,
            definitions,
            mut hosts,
        } = prepared;
        for subscriber in subscribers {
            journal.subscribe(subscriber);
        }
        let new_queues = NewQueues::begin(&engine, &record).await;
        let loss_check = new_queues.as_ref().map(|check| check as &dyn LossCheck);
        let setting = Setting {
            model: &model,
            observer: &mut FleetObserver::for_plan(&engine, &record.plan),
            links: &link::with_other_nodes(&engine.cluster, &engine.links),
            audit: &mut journal,
            lock: &lock,
            hosts: &mut hosts,
            knock: &engine.knock,
            control,
            clock: clock::now,
            who: prepare::who(),
            definitions,
        };
        let outcome = match beginning {
            Beginning::First => {
                let id = record.run.clone();
                run::run_checked(id, &record.plan, loss_check, permit, setting).await
            }
            Beginning::Again { until } => {
                let how = Resuming {
                    torn,
                    is_amended,
                    until,
                    loss_check,
                };
                run::resume_as(&record, how, permit, setting).await
            }
        };
        hosts.release().await;
        Ok(outcome)
    }
}
