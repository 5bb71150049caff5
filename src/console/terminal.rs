//! Owns the interactive console: terminal, input, and the loop between the state and a `Backend`,
//! which does everything outside this process. Knows neither SSH nor HTTP. Prints nothing.

pub mod fleet;
pub mod input;
pub(crate) mod modes;
pub(crate) mod runtime;

use crate::dialogs::palette::DemoScenario;
use crate::fleet::ClusterLine;
use crate::keys::command::SavedAs;
use crate::panes;
use crate::state::effect::Leaving;
use crate::state::views::Views;
use crate::state::{App, Setup};
use crate::theme::Theme;
use futures_util::future::BoxFuture;
use modes::{Guard, Screen};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use rmqtop_commands::Confirmation;
use rmqtop_history::{ChartSeries, Chronicle, SampleQuery};
use rmqtop_model::{
    CopyFolder, HostName, Model, Observation, Pace, RunId, Shown, SourceFailure, SourceKind,
    Subject,
};
use rmqtop_runbooks::{
    Action, Attestation, News, Order, Plan, PlanOffer, Refusal, RunNews, RunRecord, StoredRun,
};
use runtime::{Runtime, Signals};
use std::sync::Arc;
use tokio::sync::{mpsc, watch};

/// What a session needs to start.
pub struct Session {
    /// Names, colour and whether anything may be changed.
    pub setup: Setup,
    /// What the configuration says of the cluster.
    pub model: Model,
    pub opening: Opening,
    /// Colours and symbols.
    pub theme: Theme,
    /// The sources' observations. The channel closes when no more will come.
    pub observations: mpsc::Receiver<Observation>,
    /// Everything outside this process.
    pub backend: Box<dyn Backend>,
}

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session")
            .field("setup", &self.setup)
            .finish_non_exhaustive()
    }
}

/// What is on screen at the start.
#[derive(Debug, Default)]
pub struct Opening {
    /// The thing whose details are open.
    pub landing: Option<Subject>,
    /// What the demo can play.
    pub scenarios: Vec<DemoScenario>,
}

/// A run that was just started, before any of it is prepared; or the reason why it is not
/// permitted, as text for the operator.
pub type Begun = Result<Box<RunRecord>, String>;

/// A plan that waits for its confirmation, or its refusal, once the cluster has been read.
pub type Offered = BoxFuture<'static, Result<PlanOffer, Refusal>>;

/// Everything that the console needs from outside this process. Nothing here blocks: slow operations
/// return a future or a channel.
pub trait Backend: Send {
    /// Starts the sources. Called once, after the first frame is on screen.
    fn start(&mut self);
    /// Polls every source now.
    fn poll_now(&mut self);
    /// Polls the state of the members and load balancers now.
    fn poll_members(&mut self);
    /// Pauses or resumes polling, or lets it rest.
    fn set_pace(&mut self, pace: Pace);
    /// Also polls these sources, until the next call names others: only one pane shows their data.
    fn look_at(&mut self, kinds: &[SourceKind]);
    /// Polls the details of this thing, until another one is selected.
    fn look_into(&mut self, thing: Option<&Subject>);
    /// Polls another configured cluster for its state.
    fn glance(&mut self, cluster: &str) -> BoxFuture<'static, Result<ClusterLine, String>>;
    /// Re-reads what `action` depends on and plans it. Changes nothing.
    fn offer(&mut self, action: Action, attested: Attestation) -> Offered;
    /// Re-reads the cluster to see what is left of a run. Changes nothing.
    fn offer_rest(&mut self, run: RunId) -> Offered;
    /// Plans a confirmed offer again, and notes how the two differ. Changes nothing.
    fn recheck(&mut self, confirmed: Arc<PlanOffer>) -> Offered;
    /// What happened in the last day. Called once, with `start`.
    fn history(&mut self) -> BoxFuture<'static, Chronicle>;
    /// The brokers' samples for a long chart.
    fn samples(
        &mut self,
        query: SampleQuery,
    ) -> BoxFuture<'static, Result<ChartSeries, SourceFailure>>;
    /// The sources that a plan is waiting for.
    fn pending(&self) -> Vec<SourceKind>;
    /// Where purged messages can be saved, if they can be fetched from the cluster that `model` shows.
    fn copy_folder(&mut self, model: &Model) -> BoxFuture<'static, Option<CopyFolder>>;
    /// Runs a plan that was shown and confirmed; `guard` compares what was typed. `follow` reports
    /// its events.
    fn execute(&mut self, plan: Plan, confirmation: Confirmation) -> Begun;
    /// Follows the runs on this machine: first sends everything, then what is new. Called once,
    /// with `start`.
    fn follow(&mut self) -> mpsc::Receiver<RunNews>;
    /// Follows the runs of other machines, each time that it is sent hosts to ask. Called once, with `start`.
    fn follow_hosts(
        &mut self,
        hosts: watch::Receiver<Vec<HostName>>,
    ) -> mpsc::Receiver<Vec<StoredRun>>;
    /// News of the cluster's procedures. Called once, with `start`.
    fn follow_procedures(&mut self) -> mpsc::UnboundedReceiver<News>;
    /// Answered through `follow_procedures`.
    fn order_procedure(&mut self, order: Order);
    /// Resumes a run that was reviewed and confirmed, like `execute`.
    fn resume_run(&mut self, record: RunRecord, confirmation: Confirmation) -> Begun;
    /// Closes an interrupted run for good; the error is a message for the operator.
    fn abandon(&mut self, record: RunRecord) -> BoxFuture<'static, Result<(), String>>;
    /// Puts `text` on the operator's clipboard.
    fn copy(&mut self, text: &str);
    /// Writes what `app` shows to a file; returns a message for the operator.
    fn save(&mut self, app: &App, form: SavedAs) -> Result<String, String>;
    /// Saves the list settings; the error is a message for the operator.
    fn keep(&mut self, views: &Views) -> Result<(), String>;
    /// Stops a run after its current step.
    fn stop_run(&mut self, run: &RunId);
}

/// Runs the console until the operator leaves it. Whatever happens, the terminal is as it was
/// before when this returns.
///
/// # Errors
/// Standard input or output is not a terminal, or the terminal failed meanwhile.
pub async fn run(session: Session) -> anyhow::Result<Leaving> {
    let signals = Signals::new()?;
    let entered = Guard::enter(&title(&session.setup))?;
    let terminal = Terminal::new(CrosstermBackend::new(Screen))?;
    let mut app = App::new(
        session.setup,
        session.model.inventory.clone(),
        panes::panes(),
    );
    app.model = session.model;
    app.scenarios = session.opening.scenarios;
    if let Some(thing) = session.opening.landing {
        app.land_on(thing);
    }
    let mut runtime = Runtime::new(terminal, app, session.theme, session.backend);
    // Declared last, so that an error drops it first.
    let guard = entered;
    // Before anything is sent over the network: the screen must appear at once.
    runtime.draw()?;
    runtime.begin();
    let input = input::events(crossterm::event::EventStream::new());
    let left = runtime
        .run(input, session.observations, signals, || guard.is_intact())
        .await;
    drop(guard);
    left
}

/// The title of the terminal's window.
fn title(setup: &Setup) -> String {
    format!("rmqtop {}", Shown::new(&setup.cluster))
}
