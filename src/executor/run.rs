//! Owns the run as a whole: announces the plan, runs its steps in order, decides after each whether
//! to continue, and writes the journal. Success is what the cluster reports afterwards, never an
//! exit status. A change is never sent twice; a move of messages goes on with those that are left.

pub mod control;
mod copies;
pub(crate) mod definitions;
pub(crate) mod delivery;
pub(crate) mod greetings;
pub(crate) mod links;
pub(crate) mod look;
pub(crate) mod observer;
mod remainder;
mod resuming;
mod undo;

pub use resuming::resume;
pub(crate) use resuming::{Resuming, resume_as};

use crate::journal::{Audit, Durability, JournalError};
use crate::locks::hosts::HostLocks;
use crate::locks::machine::ClusterLock;
use crate::steps::witness::Witness;
use crate::steps::words::no_audit_no_action;
use control::{Control, Stop};
use copies::Copies;
use futures_util::future::BoxFuture;
use links::Links;
use observer::Observer;
use rmqtop_commands::{Migration, Permit};
use rmqtop_connections::{Coverage, Knock};
use rmqtop_model::{IntoTree, Model, Moment, RunId, Shown};
use rmqtop_runbooks::{Plan, RunEvent, RunEventKind, RunOutcome, Shortfall, Step, StepOutcome};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Everything that a run needs.
#[derive(Debug)]
pub struct Setting<'a> {
    /// The model from planning time; the run uses its inventory, metadata store and member ports.
    pub model: &'a Model,
    /// Observes the cluster.
    pub observer: &'a mut dyn Observer,
    /// The links that carry changes to the cluster.
    pub links: &'a Links,
    /// Records the events, and passes them to the followers.
    pub audit: &'a mut dyn Audit,
    /// The lock that allows changes to this cluster.
    pub lock: &'a ClusterLock,
    /// The locks that allow changes to its hosts.
    pub hosts: &'a mut HostLocks,
    /// Connects the way a client does.
    pub knock: &'a Arc<dyn Knock>,
    /// Lets the operator stop the run.
    pub control: Control,
    /// Returns the current time.
    pub clock: fn() -> Moment,
    /// The operator: user@machine.
    pub who: String,
    /// Where copies of the nodes' definitions were saved for this run.
    pub definitions: Vec<PathBuf>,
}

/// Looks for a loss that has come about since the run began.
pub(crate) trait LossCheck: Debug + Sync {
    /// Why the step with this index must not take its member out of service.
    fn objection(&self, step: usize) -> BoxFuture<'_, Option<String>>;
}

/// Runs `plan` under `permit`, and returns its outcome. The permit is used up.
///
/// It does not look for earlier runs of this plan, in this or another process: see `resume`.
pub async fn run<'a>(
    id: RunId,
    plan: &'a Plan,
    permit: Permit,
    setting: Setting<'a>,
) -> RunOutcome {
    run_checked(id, plan, None, permit, setting).await
}

/// Like `run`.
pub(crate) async fn run_checked<'a>(
    id: RunId,
    plan: &'a Plan,
    loss_check: Option<&'a dyn LossCheck>,
    permit: Permit,
    setting: Setting<'a>,
) -> RunOutcome {
    let opening = RunEventKind::Announced {
        plan: Box::new(plan.clone()),
        who: setting.who.clone(),
        definitions: setting.definitions.clone(),
    };
    let run = Run {
        started: (setting.clock)(),
        before: Duration::ZERO,
        first: 0,
        until: None,
        loss_check,
        sent: Sent::Nothing,
        earlier: BTreeMap::new(),
        acted: BTreeSet::new(),
        migrated: BTreeSet::new(),
        printed: 0,
        diagnosed: None,
        searched: None,
        journal_error: None,
        copies: Copies::default(),
        witness: None,
        coverage: coverage(plan),
        shortfalls: Vec::new(),
        id,
        plan,
        permit: Arc::new(permit),
        setting,
    };
    Box::pin(run.carry_out(vec![opening])).await
}

fn coverage(plan: &Plan) -> Coverage {
    Coverage {
        wants_all: plan.action.takes_all(),
        ..Coverage::default()
    }
}

/// A command that was sent before the run was resumed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Earlier {
    /// How often it was sent.
    pub(crate) sendings: usize,
    /// How many lines of the last command were reported.
    pub(crate) printed: usize,
    /// How long the cluster may take to show its effect.
    pub(crate) patience: Duration,
    /// How many messages a move had left at its last report.
    pub(crate) unmoved: u64,
}

/// Whether the run changed, or may have changed, anything yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sent {
    Nothing,
    Something,
}

#[derive(Debug)]
pub(crate) struct Run<'a> {
    pub(crate) id: RunId,
    pub(crate) plan: &'a Plan,
    pub(crate) permit: Arc<Permit>,
    pub(crate) setting: Setting<'a>,
    pub(crate) started: Moment,
    /// The run's duration before `started`.
    pub(crate) before: Duration,
    /// The first step that is not known to be done.
    pub(crate) first: usize,
    /// The first step that is not confirmed.
    until: Option<usize>,
    pub(crate) loss_check: Option<&'a dyn LossCheck>,
    pub(crate) sent: Sent,
    /// Steps whose command was sent before the run was resumed.
    pub(crate) earlier: BTreeMap<usize, Earlier>,
    /// Steps whose command this process sent.
    pub(crate) acted: BTreeSet<usize>,
    /// What a migration has printed so far, which names the queues that are done.
    pub(crate) migrated: BTreeSet<Shown>,
    /// How many lines of the current command were reported.
    pub(crate) printed: usize,
    /// The step that a diagnosis has ended; its outcome names the cause already.
    pub(crate) diagnosed: Option<usize>,
    /// The last line of a look that searched its queue, which is the result of its step.
    pub(crate) searched: Option<String>,
    pub(crate) journal_error: Option<JournalError>,
    copies: Copies,
    /// Tracks what clients notice during a drill.
    pub(crate) witness: Option<Witness>,
    pub(crate) coverage: Coverage,
    /// What its steps have left undone or unconfirmed, also before it was resumed.
    shortfalls: Vec<String>,
}

impl Run<'_> {
    async fn carry_out(mut self, opening: Vec<RunEventKind>) -> RunOutcome {
        self.copies = Copies::begin(&self.id, &self.setting, &self.permit);
        for event in opening {
            self.emit(event);
        }
        if let Some(drill) = &self.plan.drill {
            let Setting {
                links,
                knock,
                clock,
                ..
            } = &self.setting;
            let may_probe = self.permit.may_probe();
            let witness = Witness::begin(drill, may_probe, links, Arc::clone(knock), *clock);
            self.witness = Some(witness.await);
        }
        let outcome = self.whole().await;
        self.emit(RunEventKind::Ended {
            outcome: outcome.clone(),
        });
        self.copies.end().await;
        outcome
    }

    async fn whole(&mut self) -> RunOutcome {
        if let Some(reason) = self.forbidden() {
            self.not_run_from(self.first, &reason);
            return match self.sent {
                Sent::Nothing => RunOutcome::Refused { reason },
                Sent::Something => RunOutcome::Failed { reason },
            };
        }
        let plan = self.plan;
        let mut next = self.first;
        while let Some(step) = plan.steps.get(next) {
            let index = next;
            let batch = self.batch(index, step);
            next = batch.end;
            if step.takes_back.is_some() {
                self.emit(RunEventKind::StepEnded {
                    step: index,
                    outcome: StepOutcome::AlreadySo {
                        proof: vec!["no step failed".to_owned()],
                    },
                });
                continue;
            }
            // Clients that a finished migration has paused are let in first.
            if self.setting.control.requested() != Stop::No
                && !step.is_verification()
                && !index.checked_sub(1).is_some_and(|it| self.is_migration(it))
            {
                let reason = format!("the operator stopped the run before {}", step.id);
                self.not_run_from(index, &reason);
                return RunOutcome::Interrupted {
                    reason: reason + &self.left_to_do(index, index),
                };
            }
            if self.until.is_some_and(|until| index >= until) {
                let reason = format!(
                    "{} and the steps after it would cause a loss that nobody has confirmed",
                    step.id
                );
                self.not_run_from(index, &reason);
                return RunOutcome::Failed { reason };
            }
            if let Some(end) = self.advance(step, batch).await {
                return end;
            }
        }
        match &self.journal_error {
            None if self.shortfalls.is_empty() => RunOutcome::Done,
            None => RunOutcome::Partial(Shortfall(self.shortfalls.join("; "))),
            Some(fault) => RunOutcome::Failed {
                reason: format!("every step is done, but rmqtop failed to {fault}"),
            },
        }
    }

    /// Runs `first` with the rest of its batch. Returns the outcome of the run if it ends there.
    async fn advance(&mut self, first: &Step, batch: Range<usize>) -> Option<RunOutcome> {
        for step in batch.clone() {
            self.emit(RunEventKind::StepStarted { step });
        }
        let outcomes = if batch.len() > 1 {
            Box::pin(self.run_batch(batch.clone())).await
        } else {
            [(batch.start, self.step(batch.start, first).await)].into_map()
        };
        if let Some(words) = self.coverage.take_shortfall() {
            self.shortfalls.push(words.clone());
            let step = batch.start;
            self.emit(RunEventKind::Shortfall { step, words });
        }
        for (step, outcome) in outcomes.clone() {
            self.emit(RunEventKind::StepEnded { step, outcome });
        }
        let (index, outcome) = outcomes.into_iter().find(|(_, outcome)| {
            !matches!(
                outcome,
                StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. }
            )
        })?;
        let step = self.plan.steps.get(index)?;
        let outcome = Box::pin(self.return_servers(index, batch.end, outcome)).await;
        let end = self.end_after(index, step, &outcome)?;
        self.not_run_from(batch.end, &format!("{} was not completed", step.id));
        Some(self.take_back(end, index).await)
    }

    /// Returns once the operator wants the run to stop waiting.
    pub(crate) fn stopped(&self) -> impl Future<Output = ()> + Send + use<> {
        let least = match self.sent {
            Sent::Nothing => Stop::AfterStep,
            Sent::Something => Stop::Now,
        };
        let control = self.setting.control.clone();
        async move { control.wanted(least).await }
    }

    /// Why no step of the plan may be run.
    fn forbidden(&self) -> Option<String> {
        if self.permit.plan() != self.plan.digest() {
            return Some("the permit is for another plan".to_owned());
        }
        if self.setting.lock.cluster() != self.plan.cluster {
            return Some(format!(
                "the lock is for {}, the plan for {}",
                self.setting.lock.cluster(),
                self.plan.cluster
            ));
        }
        self.journal_error.as_ref().map(no_audit_no_action)
    }

    /// The outcome of the run if it ends with this step; `None` if it continues.
    fn end_after(&self, index: usize, step: &Step, outcome: &StepOutcome) -> Option<RunOutcome> {
        let begun = match outcome {
            StepOutcome::NotRun { .. } => index,
            StepOutcome::Done { .. }
            | StepOutcome::AlreadySo { .. }
            | StepOutcome::Failed { .. }
            | StepOutcome::Stopped { .. }
            | StepOutcome::Unknown { .. } => index + 1,
        };
        let in_full =
            |reason: &str| format!("{}: {reason}{}", step.id, self.left_to_do(index, begun));
        match outcome {
            StepOutcome::Done { .. } | StepOutcome::AlreadySo { .. } => None,
            StepOutcome::Failed { reason } | StepOutcome::NotRun { reason }
                if self.is_move(index) && self.setting.control.requested() != Stop::No =>
            {
                Some(RunOutcome::Interrupted {
                    reason: in_full(reason),
                })
            }
            StepOutcome::Stopped { reason } => Some(RunOutcome::Interrupted {
                reason: in_full(reason),
            }),
            StepOutcome::Failed { reason } => Some(RunOutcome::Failed {
                reason: in_full(reason),
            }),
            StepOutcome::Unknown { reason } => Some(RunOutcome::Unknown {
                reason: in_full(reason),
            }),
            StepOutcome::NotRun { reason } => {
                Some(match (self.setting.control.requested(), self.sent) {
                    (Stop::Now | Stop::AfterStep, _) => RunOutcome::Interrupted {
                        reason: in_full(reason),
                    },
                    (_, Sent::Nothing) => RunOutcome::Refused {
                        reason: in_full(reason),
                    },
                    (_, Sent::Something) => RunOutcome::Failed {
                        reason: in_full(reason),
                    },
                })
            }
        }
    }

    pub(crate) fn is_move(&self, step: usize) -> bool {
        self.plan.steps.get(step).and_then(Step::moves).is_some()
    }

    pub(crate) fn is_migration(&self, step: usize) -> bool {
        self.plan.steps.get(step).and_then(Step::migrates).is_some()
    }

    fn not_run_from(&mut self, first: usize, reason: &str) {
        for step in first..self.plan.steps.len() {
            self.emit(RunEventKind::StepEnded {
                step,
                outcome: StepOutcome::NotRun {
                    reason: reason.to_owned(),
                },
            });
        }
    }

    /// Records an event, after any drill observations that precede it.
    pub(crate) fn emit(&mut self, what: RunEventKind) {
        self.hear();
        self.record(what);
    }

    /// Events that must not be lost are synced to disk.
    pub(crate) fn record(&mut self, what: RunEventKind) {
        let durability = match what {
            RunEventKind::Announced { .. }
            | RunEventKind::Resumed { .. }
            | RunEventKind::Amended { .. }
            | RunEventKind::Abandoned { .. }
            | RunEventKind::Sending { .. }
            | RunEventKind::Shortfall { .. }
            | RunEventKind::StepEnded { .. }
            | RunEventKind::Ended { .. } => Durability::Synced,
            // Whoever resumes a move needs its progress, on another machine too.
            RunEventKind::Output { step, .. } if self.is_move(step) => Durability::Synced,
            RunEventKind::Output { step, ref line }
                if self.is_migration(step) && Migration::is_progress(line) =>
            {
                Durability::Synced
            }
            RunEventKind::StepStarted { .. }
            | RunEventKind::Output { .. }
            | RunEventKind::CommandEnded { .. }
            | RunEventKind::Uncopied { .. }
            | RunEventKind::Noticed { .. }
            | RunEventKind::Waiting { .. } => Durability::Buffered,
        };
        let now = (self.setting.clock)();
        let event = RunEvent {
            run: self.id.clone(),
            at: now.wall,
            elapsed: self.before + now.since(self.started),
            what,
        };
        if let Err(fault) = self.setting.audit.append(&event, durability) {
            self.journal_error.get_or_insert(fault);
        }
        if durability == Durability::Synced {
            self.copies.grow(self.setting.audit.kept().1);
        }
    }
}
