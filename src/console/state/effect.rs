//! Owns everything that the console may request from outside. `App::update` returns these effects,
//! and the `Backend` performs them. In monitor mode no effect is produced that leads to a change:
//! `Effect::is_harmless` lists those that are allowed.

use super::msg::Ticket;
use super::views::Views;
use crate::keys::command::SavedAs;
use rmqtop_commands::Confirmation;
use rmqtop_model::SampleQuery;
use rmqtop_model::{HostName, Pace, RunId, SourceKind, Subject};
use rmqtop_runbooks::{Action, Attestation, Order, Plan, PlanOffer, RunRecord};
use std::sync::Arc;

/// Something to do outside the screen.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Start the sources, and follow the runs and procedures. It comes once, after the first frame.
    Start,
    /// Ask these hosts for the runs of other machines; answered by `Msg::HostJournals`.
    AskForRuns(Vec<HostName>),
    /// Find out where purged messages can be saved; answered by `Msg::CopyFolder`.
    FindCopyFolder,
    /// Name the sources that a plan is waiting for; answered by `Msg::Awaited`.
    ListAwaited,
    /// Quit the console; whatever runs on hosts continues.
    Quit(Leaving),
    /// Poll every source now.
    PollNow,
    /// Poll at this pace from now on.
    SetPace(Pace),
    /// Also poll these sources, because their data is on screen. Replaces the previous set.
    LookAt(Vec<SourceKind>),
    /// Poll the details of this subject, because they are on screen; `None` stops that polling.
    LookInto(Option<Subject>),
    /// Poll another cluster once; answered by `Msg::Glanced`.
    Glance(String),
    /// Ring the terminal bell.
    Bell,
    /// Copy a text to the operator's clipboard.
    Copy(String),
    /// Write what is on screen to a file; answered by `Msg::Reported`.
    Save(SavedAs),
    /// Remember the choice of columns for the next session.
    Keep(Views),
    /// Suspend the console and return to the shell until the shell resumes it.
    Suspend,
    /// Open the operator's editor on this text, or on what it wrote last.
    EditBody(Option<String>),
    /// Re-read what `action` depends on and plan it; answered by `Msg::Planned`.
    Plan {
        /// Returned with the answer.
        ticket: Ticket,
        /// The action that the operator asked for.
        action: Action,
        /// Whether the operator accepts a loss, or attests that the lost hosts stay off.
        attested: Attestation,
    },
    /// Run a plan that was shown completely and confirmed; answered by `Msg::Begun`. The plan is
    /// passed by value, so that exactly the plan that was read is run.
    Execute {
        /// The plan that was shown.
        plan: Box<Plan>,
        /// What the operator typed to confirm it; `guard` checks it again.
        confirmation: Confirmation,
    },
    /// Re-read the cluster to see what remains of an interrupted run; answered by `Msg::Planned`.
    Review {
        /// Returned with the answer.
        ticket: Ticket,
        /// The run.
        run: RunId,
    },
    /// Resume a run that was reviewed and confirmed; answered by `Msg::Begun`.
    Resume {
        /// The run as shown.
        record: Box<RunRecord>,
        /// What the operator typed to confirm it; `guard` checks it again.
        confirmation: Confirmation,
    },
    /// Close an interrupted run for good; answered by `Msg::Abandoned`.
    Abandon {
        /// The run as shown.
        record: Box<RunRecord>,
    },
    /// Stop a run after its current step.
    StopRun {
        /// Which run.
        run: RunId,
    },
    /// Plan again what was just confirmed; answered by `Msg::Rechecked`.
    Recheck(Recheck),
    /// Read the samples of a long chart; answered by `Msg::Sampled`.
    Samples(SampleQuery),
    /// Poll the state of the members and load balancers now, but no list.
    PollMembers,
    /// Outline, start or steer a team's procedure; answered by `Msg::Procedure`.
    Procedure(Order),
}

/// A request to plan a confirmed offer again.
#[derive(Debug, Clone)]
pub struct Recheck {
    pub ticket: Ticket,
    pub offer: Arc<PlanOffer>,
}

impl PartialEq for Recheck {
    fn eq(&self, other: &Self) -> bool {
        self.ticket == other.ticket
    }
}

/// Why the console exits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Leaving {
    /// The operator quit.
    Done,
    /// The operator switches to another configured cluster.
    To(String),
    /// The operator quit during a run; a message is printed after the screen is restored.
    RunLeft {
        /// Which run.
        run: RunId,
    },
    /// A signal ended the console.
    Terminated,
}

impl Effect {
    /// Whether monitor mode allows this effect: it neither changes anything nor leads to a change.
    pub fn is_harmless(&self) -> bool {
        match self {
            Self::Start
            | Self::AskForRuns(_)
            | Self::FindCopyFolder
            | Self::ListAwaited
            | Self::Quit(_)
            | Self::PollNow
            | Self::PollMembers
            | Self::SetPace(_)
            | Self::LookAt(_)
            | Self::LookInto(_)
            | Self::Glance(_)
            | Self::Bell
            | Self::Samples(_)
            | Self::Copy(_)
            | Self::Save(_)
            | Self::Keep(_)
            | Self::EditBody(_)
            | Self::Suspend => true,
            Self::Procedure(order) => matches!(order, Order::Outline { .. } | Order::Review(_)),
            Self::Plan { .. }
            | Self::Recheck(_)
            | Self::Execute { .. }
            | Self::Review { .. }
            | Self::Resume { .. }
            | Self::Abandon { .. }
            | Self::StopRun { .. } => false,
        }
    }
}
