//! Owns the interactive console: terminal, input, and the loop between the state and a `Backend`,
//! which does everything outside this process. Knows neither SSH nor HTTP. Prints nothing.

pub mod fleet;
pub mod input;
pub mod runtime;
pub mod terminal;

use crate::action::Action;
use crate::app::command::SavedAs;
use crate::app::effect::Leaving;
use crate::app::fleet::ClusterLine;
use crate::app::modal::palette::DemoScenario;
use crate::app::views::Views;
use crate::app::{App, Setup};
use crate::guard::Confirmation;
use crate::model::Model;
use crate::model::incidents::Chronicle;
use crate::model::incidents::traffic::{ChartSeries, SampleQuery};
use crate::model::inventory::Inventory;
use crate::model::message::export::CopyFolder;
use crate::model::name::{HostName, RunId};
use crate::model::observation::{Observation, SourceFailure, SourceKind};
use crate::model::source::Pace;
use crate::model::subject::Subject;
use crate::model::text::Shown;
use crate::runbook::draft::Proposal;
use crate::runbook::fence::{Attestation, Fence};
use crate::runbook::fingerprint;
use crate::runbook::loss::Consent;
use crate::runbook::plan::{Plan, Refusal};
use crate::runbook::refused::Refused;
use crate::runs::offer::{Origin, PlanOffer, PlanRequest};
use crate::runs::procedure::dialogue::{News, Order};
use crate::runs::record::{Kept, Review, RunNews, RunRecord};
use crate::view::pane;
use crate::view::theme::Theme;
use futures_util::future::BoxFuture;
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use runtime::Runtime;
use std::sync::Arc;
use terminal::{Guard, Screen};
use tokio::sync::{mpsc, watch};

/// What a session needs to start.
pub struct Session {
    /// Names, colour and whether anything may be changed.
    pub setup: Setup,
    /// The inventory that the operator declared.
    pub inventory: Inventory,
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

/// What the command line adds to a `Session`.
#[derive(Debug, Default)]
pub struct Opening {
    /// The thing whose details are open at the start.
    pub landing: Option<Subject>,
    /// What the demo can play.
    pub scenarios: Vec<DemoScenario>,
}

/// A run that was just started, before any of it is prepared; or the reason why it is not
/// permitted, as text for the operator.
pub type Begun = Result<Box<RunRecord>, String>;

/// Everything that the console needs from outside this process. Nothing here blocks: slow operations
/// return a future or a channel.
pub trait Backend: Send {
    /// Starts the sources. Called once, after the first frame is on screen.
    fn start(&mut self);
    /// Polls every source now.
    fn poll_now(&mut self);
    /// Polls the state of the members and load balancers now.
    fn poll_members(&mut self) {}
    /// Pauses or resumes polling, or lets it rest.
    fn set_pace(&mut self, pace: Pace);
    /// Also polls these sources, until the next call names others: only one pane shows their data.
    fn look_at(&mut self, kinds: &[SourceKind]);
    /// Polls the details of this thing, until another one is selected.
    fn look_into(&mut self, thing: Option<&Subject>);
    /// Polls another configured cluster for its state.
    fn glance(&mut self, cluster: &str) -> BoxFuture<'static, Result<ClusterLine, String>>;
    /// Re-reads what `action` depends on and plans it. Changes nothing.
    fn plan(&mut self, action: Action) -> BoxFuture<'static, Result<Plan, Refusal>>;
    /// Like `plan`, for an operator who accepts the loss of messages.
    fn plan_accepting_loss(&mut self, action: Action) -> BoxFuture<'static, Result<Plan, Refusal>> {
        self.plan(action)
    }
    /// Like `plan`, for an operator who attests that the lost hosts stay off.
    fn plan_fenced(&mut self, action: Action) -> BoxFuture<'static, Result<Plan, Refusal>> {
        self.plan(action)
    }
    /// The one of those three that fits, with the plan's summary.
    fn propose(
        &mut self,
        action: Action,
        attested: Attestation,
    ) -> BoxFuture<'static, Result<Proposal, Refused>> {
        let plan = match attested.consent {
            _ if attested.fence == Fence::Attested => self.plan_fenced(action),
            Consent::Given => self.plan_accepting_loss(action),
            Consent::Withheld => self.plan(action),
        };
        Box::pin(async { Ok(Proposal::from(plan.await?)) })
    }
    /// Like `propose`, with what `recheck` needs.
    fn offer(
        &mut self,
        action: Action,
        attested: Attestation,
    ) -> BoxFuture<'static, Result<PlanOffer, Refused>> {
        let proposal = self.propose(action.clone(), attested);
        let origin = Origin::Request(Arc::new(PlanRequest {
            action,
            attested,
            input: None,
        }));
        Box::pin(async { Ok(PlanOffer::new(proposal.await?, origin)) })
    }
    /// Like `review`, with what `recheck` needs; `None` leaves it to `review`.
    fn offer_rest(
        &mut self,
        _run: RunId,
    ) -> Option<BoxFuture<'static, Result<PlanOffer, Refused>>> {
        None
    }
    /// Plans a confirmed offer again, and notes how the two differ. Changes nothing.
    fn recheck(
        &mut self,
        confirmed: Arc<PlanOffer>,
    ) -> BoxFuture<'static, Result<PlanOffer, Refused>> {
        let proposal = match &confirmed.origin {
            Origin::Request(request) => self.propose(request.action.clone(), request.attested),
            Origin::Caller | Origin::Resumption(_) => self.propose(
                confirmed.proposal.plan.action.clone(),
                Attestation::default(),
            ),
        };
        Box::pin(async move {
            let fresh = proposal.await?;
            let changes =
                fingerprint::differences(&confirmed.proposal.plan.basis, &fresh.plan.basis);
            Ok(confirmed.renewed(fresh, changes))
        })
    }
    /// What happened in the last day. Called once, with `start`.
    fn history(&mut self) -> Option<BoxFuture<'static, Chronicle>> {
        None
    }

    /// The brokers' samples for a long chart.
    fn samples(
        &mut self,
        _query: SampleQuery,
    ) -> BoxFuture<'static, Result<ChartSeries, SourceFailure>> {
        Box::pin(async { Ok(ChartSeries::default()) })
    }

    /// The sources that a plan is waiting for.
    fn pending(&self) -> Vec<SourceKind> {
        Vec::new()
    }
    /// Where purged messages can be saved, if they can be fetched from the cluster that `model` shows.
    fn copy_folder(&mut self, _model: &Model) -> BoxFuture<'static, Option<CopyFolder>> {
        Box::pin(async { None })
    }
    /// Runs a plan that was shown and confirmed; `guard` compares what was typed. `follow` reports
    /// its events.
    fn execute(&mut self, plan: Plan, confirmation: Confirmation) -> Begun;
    /// Follows the runs on this machine: first sends everything, then what is new. Called once,
    /// with `start`.
    fn follow(&mut self) -> mpsc::Receiver<RunNews>;
    /// Follows the runs of other machines, each time that it is sent hosts to ask. Called once, with `start`.
    fn follow_hosts(
        &mut self,
        _hosts: watch::Receiver<Vec<HostName>>,
    ) -> Option<mpsc::Receiver<Vec<Kept>>> {
        None
    }
    /// News of the cluster's procedures. Called once, with `start`.
    fn follow_procedures(&mut self) -> Option<mpsc::UnboundedReceiver<News>> {
        None
    }
    /// Answered through `follow_procedures`.
    fn order_procedure(&mut self, _order: Order) {}
    /// Re-reads the cluster to see what is left of a run. Changes nothing.
    fn review(&mut self, run: RunId) -> BoxFuture<'static, Result<Review, Refusal>>;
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
    let model = Model::new(session.inventory.clone());
    Box::pin(run_within(session, model, Opening::default())).await
}

/// Like `run`, with a model that knows more of the configuration than its inventory.
pub async fn run_within(
    session: Session,
    model: Model,
    opening: Opening,
) -> anyhow::Result<Leaving> {
    let signals = runtime::Signals::new()?;
    let entered = Guard::enter(&title(&session.setup))?;
    let terminal = Terminal::new(CrosstermBackend::new(Screen))?;
    let mut app = App::new(session.setup, session.inventory, pane::panes());
    app.model = model;
    app.scenarios = opening.scenarios;
    if let Some(thing) = opening.landing {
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
