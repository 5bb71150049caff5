//! Owns everything that can happen to the console. Every outside event is one of these, so that
//! `App::update` receives them all in one order. Data only: no I/O, and no terminal types except
//! keys.

use super::focus::Pane;
use super::history::Sampled;
use crate::fleet::ClusterLine;
use crokey::KeyCombination;
use rmqtop_diagnosis::Chronicle;
use rmqtop_model::{CopyFolder, Observation, RunId, SourceKind};
use rmqtop_runbooks::{News, PlanOffer, Refusal, RunNews, RunRecord, StoredRun};
use std::sync::Arc;

/// An event.
#[derive(Debug, Clone)]
pub enum Msg {
    /// A key was pressed.
    Key(KeyPress),
    /// Text was pasted (bracketed paste), so it was never typed by hand.
    Paste(String),
    /// The mouse wheel was turned over the list in focus.
    Wheel(Turn),
    /// A row of a list was clicked.
    RowClicked(PlacedRow),
    /// A tab was clicked.
    TabClicked(&'static Pane),
    /// The new size of the terminal.
    Resized {
        /// Columns.
        width: u16,
        /// Rows.
        height: u16,
    },
    /// Observations of the sources, in the order in which they arrived.
    Observed(Vec<Observation>),
    /// The answer to `Effect::Plan` and `Effect::Review`.
    Planned(Planned),
    /// The answer to `Effect::Execute` and `Effect::Resume`: the run, before any of it is prepared;
    /// or the reason why it is not permitted, as text for the operator.
    Begun(Result<Box<RunRecord>, String>),
    /// News of a run on this machine.
    Runs(RunNews),
    /// The answer to `Effect::Abandon`.
    Abandoned {
        /// The run.
        run: RunId,
        /// Whether the run was closed; if not, the reason as a message for the operator.
        answer: Result<(), String>,
    },
    /// The result of something outside the cluster, such as saving a file, as text for the operator.
    Reported(Result<String, String>),
    /// Time passed, and something on screen ages.
    Ticked,
    /// The process runs again after it was suspended.
    Continued,
    /// The answer to `Effect::EditBody`: the path of the file, or what went wrong.
    BodyEdited(Result<String, String>),
    /// A tick, with the observations that could wait for it.
    Gathered(Vec<Observation>),
    /// The answer to `Effect::Glance`.
    Glanced {
        /// Its name in the configuration.
        cluster: String,
        /// Its state, or why polling it failed.
        line: Box<Result<ClusterLine, String>>,
    },
    /// A signal asks the process to stop (`SIGINT` from outside the terminal).
    Interrupted,
    /// A signal tells the process to end (`SIGTERM`, `SIGHUP`).
    Terminated,
    /// Where purged messages can be saved, if they can be fetched from here.
    CopyFolder(Option<CopyFolder>),
    /// The answer to `Effect::Recheck`.
    Rechecked(Planned),
    /// The sources that a plan is waiting for.
    Awaited(Vec<SourceKind>),
    /// What happened before the console was started.
    History(Arc<Chronicle>),
    /// The answer to `Effect::Samples`.
    Sampled(Arc<Sampled>),
    /// News of the runs of other machines.
    HostJournals(Vec<StoredRun>),
    /// News of a team's procedures.
    Procedure(News),
}

/// The answer to a request for a plan.
#[derive(Debug, Clone)]
pub struct Planned {
    pub ticket: Ticket,
    pub answer: Box<Result<PlanOffer, Refusal>>,
}

/// A key that was pressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyPress {
    /// The key with its modifiers.
    pub chord: KeyCombination,
    /// The character it types, if it types one.
    pub typed: Option<char>,
    /// Whether the terminal reports it as held.
    pub stroke: Stroke,
}

/// Whether a key was pressed or is being held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stroke {
    /// Pressed now.
    Fresh,
    /// Held since an earlier press.
    Held,
}

/// How the last frame was laid out, as far as keys depend on it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Fit {
    /// How many lines the topmost content can be scrolled.
    pub scroll_limit: usize,
    /// How many lines of it are on screen; `None` if it does not scroll.
    pub page: Option<usize>,
    /// Whether the Overview had no room for the deepest queues.
    pub lacks_rankings: bool,
}

/// A row of a list on screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlacedRow {
    /// The id of the list.
    pub list: &'static str,
    /// Its position among the visible rows.
    pub place: usize,
}

/// The direction in which the wheel was turned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    /// Away from the operator.
    Up,
    /// Towards the operator.
    Down,
}

/// Matches an answer to its request, so that a late answer to a dismissed request is dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(pub u64);
