//! Owns the interactive console: terminal, input, and the loop between the state and a `Backend`,
//! which does everything outside this process. Knows neither SSH nor HTTP. Prints nothing.

mod editor;
pub mod fleet;
pub mod input;
pub(crate) mod modes;
pub(crate) mod runtime;

use crate::dialogs::palette::DemoScenario;
use crate::panes;
use crate::state::effect::{Effect, Leaving};
use crate::state::msg::Msg;
use crate::state::{App, Setup};
use crate::theme::Theme;
use futures_util::stream::{self, BoxStream};
use modes::{Guard, Screen};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use rmqtop_model::VhostName;
use rmqtop_model::{Model, Observation, Shown, Subject};
use runtime::{Runtime, Signals};
use tokio::sync::mpsc;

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
    /// The virtual host to which it is confined.
    pub scope: Option<VhostName>,
    /// What the demo can play.
    pub scenarios: Vec<DemoScenario>,
}

/// Everything that the console needs from outside this process.
pub trait Backend: Send {
    /// Carries out an effect without blocking. `app` is what the console shows at that moment.
    fn perform(&mut self, effect: Effect, app: &App) -> Reply;

    /// A shell for the operator's editor, which inherits no password.
    fn editor_shell(&self) -> std::process::Command;
}

/// The messages that answer an effect.
#[expect(missing_debug_implementations, reason = "a stream has none")]
pub enum Reply {
    None,
    /// It is applied before the next key.
    Now(Box<Msg>),
    /// Each is applied when it comes.
    Later(BoxStream<'static, Msg>),
}

impl Reply {
    pub fn now(msg: Msg) -> Self {
        Self::Now(Box::new(msg))
    }

    pub fn later(msg: impl Future<Output = Msg> + Send + 'static) -> Self {
        Self::Later(Box::pin(stream::once(msg)))
    }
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
    app.confine(session.opening.scope);
    if let Some(thing) = session.opening.landing {
        app.land_on(thing);
    }
    let mut runtime = Runtime::new(terminal, app, session.theme, session.backend);
    // Declared last, so that an error drops it first.
    let guard = entered;
    // Before anything is sent over the network: the screen must appear at once.
    runtime.draw()?;
    runtime.begin();
    let input = input::events(editor::keyboard());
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
