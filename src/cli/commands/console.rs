//! Owns the console as started from the command line: its options, and `tui::Backend` for the
//! engine.

pub(crate) mod save;

use super::procedure::Site;
use super::procedure::console::Service;
use super::run::{heed, say_how_to_resume};
use super::{kept, status};
use crate::args::options::Options;
use crate::args::{ColorChoice, Common, select};
use crate::dispatch::mode;
use crate::output::{Out, chain, failed, say};
use anyhow::Context;
use crossterm::clipboard::CopyToClipboard;
use futures_util::future::BoxFuture;
use rmqtop_commands::{Confirmation, Denied};
use rmqtop_connections::Cluster;
use rmqtop_console::{
    App, Backend, Begun, Charset, ClusterLine, ColorDepth, Leaving, Offered, Opening, SavedAs,
    Session, Setup, Theme, Views, terminal,
};
use rmqtop_executor::engine::recording;
use rmqtop_executor::{Engine, JournalError, RunHandle, StateDir, journal};
use rmqtop_history::{ChartSeries, Chronicle, SampleQuery, Window};
use rmqtop_model::queues::depths;
use rmqtop_model::{
    Aim, CopyFolder, DecodedFile, HostName, Mode, Model, Observation, Pace, RunId, SourceFailure,
    SourceKind, Subject, clock, input,
};
use rmqtop_runbooks::{
    Action, Attestation, News, Order, Plan, PlanOffer, RunNews, RunRecord, StoredRun,
};
use rmqtop_sources::Watch;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// How many observations can be queued for the UI.
const QUEUED: usize = 1024;
/// The present state is asked for first.
const HISTORY_DELAY: Duration = Duration::from_secs(2);

/// Runs the console until it is closed.
pub(crate) async fn run(options: Options, rotate: Option<Duration>) -> anyhow::Result<u8> {
    let cluster = options.cluster_to_ask()?;
    open(cluster, options, rotate).await.map(|_left| 0)
}

/// Runs the console on this cluster, following switches to other clusters; returns how it exited.
pub(super) async fn open(
    mut cluster: Cluster,
    mut options: Options,
    rotate: Option<Duration>,
) -> anyhow::Result<Leaving> {
    loop {
        let (out, common) = (Out::of(&options).about(&cluster.name), &options.common);
        let say_left = |id: &RunId| say_what_is_left(id, &out);
        let setup = Setup {
            rotate,
            ..select::setup(common, &cluster, mode(common, &cluster))?
        };
        let opening = Opening {
            landing: options.url()?.and_then(|url| url.thing),
            ..Opening::default()
        };
        let engine = Engine::aimed(&cluster, aim_for(&setup, out.aim()));
        match show_at(engine, setup, opening, &options, &say_left).await? {
            Leaving::To(name) => {
                // The other clusters are those of the configuration, so a URL no longer applies.
                options = Options::from(common);
                options.common.cluster = Some(name);
                cluster = options.cluster_to_ask()?;
            }
            left @ (Leaving::Done | Leaving::RunLeft { .. } | Leaving::Terminated) => {
                return Ok(left);
            }
        }
    }
}

/// A read-only console cannot follow advice, so its reader gets commands for a shell.
fn aim_for(setup: &Setup, aim: Aim) -> Aim {
    if setup.mode == Mode::Operate {
        aim.in_console()
    } else {
        aim
    }
}

/// Runs the console on `engine` until it is closed; `left` reports each unfinished run.
pub async fn show(
    engine: Engine,
    setup: Setup,
    common: &Common,
    left: &(dyn Fn(&RunId) + Sync),
) -> anyhow::Result<Leaving> {
    show_at(engine, setup, Opening::default(), &common.into(), left).await
}

pub(super) async fn show_at(
    engine: Engine,
    setup: Setup,
    opening: Opening,
    options: &Options,
    left: &(dyn Fn(&RunId) + Sync),
) -> anyhow::Result<Leaving> {
    let common = &options.common;
    let views = engine.state.open().map_err(anyhow::Error::from);
    let views = views.and_then(|state| kept::read(&state.views()).map(Views::deepest_first));
    let views =
        views.map_err(|error| format!("the saved columns cannot be used: {}", chain(&error)));
    let (seen, observations) = mpsc::channel(QUEUED);
    let client = Client {
        engine: engine.clone(),
        mode: setup.mode.clone(),
        paper: theme(common, ColorDepth::TrueColor)?,
        seen: recording::tee(seen),
        watch: None,
        pace: watch::Sender::new(Pace::Running),
        options: options.clone(),
        is_demo: !opening.scenarios.is_empty(),
        procedures: None,
    };
    let mut model = engine.empty_model();
    model.aim = aim_for(&setup, model.aim);
    // Boxed because the UI state is large.
    let ended = Box::pin(terminal::run(Session {
        setup: Setup {
            hints: views.is_ok(),
            bell: common.bell,
            views,
            ..setup
        },
        model,
        opening,
        theme: theme(common, depth(common))?,
        observations,
        backend: Box::new(client),
    }))
    .await;
    if matches!(ended, Ok(Leaving::Terminated) | Err(_)) {
        end_runs(&engine, left).await;
    }
    engine.close();
    let ended = ended?;
    if let Leaving::RunLeft { run } = &ended {
        left(run);
    }
    Ok(ended)
}

/// Ends the runs after the terminal is lost or the console is terminated. An active run finishes
/// its step, as on the first interrupt, and records its outcome; a run that has sent nothing ends
/// at once.
async fn end_runs(engine: &Engine, left: &(dyn Fn(&RunId) + Sync)) {
    let live = engine.runs.live();
    let mut heeding = Vec::new();
    for (id, controller) in &live {
        controller.terminate();
        heeding.push(heed(controller.clone()));
        say(format_args!("the run {id} ends after its current step"));
    }
    engine.runs.all_ended().await;
    for (id, _) in &live {
        left(id);
    }
}

/// Reports how far a run got before the console closed, according to the journal.
fn say_what_is_left(id: &RunId, out: &Out) {
    let record = StateDir::of_user()
        .ok()
        .map(|state| journal::record(&state, id));
    match record {
        Some(Err(JournalError::NoSuchRun { .. })) => {
            say("the run was stopped before it began; nothing was sent");
        }
        Some(Ok(record)) if record.closed().is_some() => {
            say(format_args!("how the run ended: rmqtop runs {id}"));
        }
        Some(Ok(_) | Err(_)) | None => {
            say(format_args!(
                "the run had not ended when the console closed; to see how far it got: rmqtop runs {id}"
            ));
            say_how_to_resume(id, out);
        }
    }
}

/// The colours that the terminal can show.
pub fn depth(common: &Common) -> ColorDepth {
    match common.color {
        ColorChoice::Never => ColorDepth::None,
        ColorChoice::Auto | ColorChoice::Always => {
            ColorDepth::detect(|name| std::env::var(name).ok())
        }
    }
}

/// The selected colours and character set.
pub fn theme(common: &Common, depth: ColorDepth) -> anyhow::Result<Theme> {
    let charset = if common.ascii {
        Charset::Ascii
    } else {
        Charset::Unicode
    };
    if Path::new(&common.theme)
        .extension()
        .is_some_and(|ext| ext.eq_ignore_ascii_case("toml"))
        || common.theme.contains('/')
    {
        let text = input::read(input::typed_path(&common.theme), input::TOML_MB)
            .and_then(DecodedFile::toml)
            .with_context(|| format!("cannot read the theme {}", common.theme))?;
        return Theme::parse(&common.theme, &text, depth, charset).map_err(failed);
    }
    Theme::embedded(&common.theme, depth, charset).map_err(failed)
}

/// The UI's interface to the engine.
struct Client {
    engine: Engine,
    mode: Mode,
    /// The theme for saved screenshots, which always use true colour.
    paper: Theme,
    seen: mpsc::Sender<Observation>,
    watch: Option<Watch>,
    pace: watch::Sender<Pace>,
    options: Options,
    is_demo: bool,
    procedures: Option<Service>,
}

/// Drops the handle; the run continues and the console follows it like any other.
fn begun(started: Result<RunHandle, Denied>) -> Begun {
    match started {
        Ok(handle) => Ok(Box::new(handle.record)),
        Err(denied) => Err(format!("{denied}; nothing was sent")),
    }
}

impl Backend for Client {
    fn start(&mut self) {
        self.watch = Some(self.engine.fleet.watch(&self.seen));
    }

    fn poll_now(&mut self) {
        if let Some(watch) = &self.watch {
            watch.poll_now();
        }
    }

    fn poll_members(&mut self) {
        if let Some(watch) = &self.watch {
            watch.poll_members();
        }
    }

    fn set_pace(&mut self, pace: Pace) {
        self.pace.send_replace(pace);
        if let Some(watch) = &mut self.watch {
            watch.set_pace(pace);
        }
    }

    fn look_at(&mut self, kinds: &[SourceKind]) {
        if let Some(watch) = &mut self.watch {
            watch.look_at(kinds);
        }
    }

    fn look_into(&mut self, thing: Option<&Subject>) {
        if let Some(watch) = &mut self.watch {
            watch.look_into(thing);
        }
    }

    fn glance(&mut self, cluster: &str) -> BoxFuture<'static, Result<ClusterLine, String>> {
        let cluster = Some(cluster.to_owned());
        let common = Common {
            cluster,
            ..self.options.common.clone()
        };
        Box::pin(async move {
            let cluster = select::cluster(&common).map_err(|error| chain(&error))?;
            Ok(status::line(&status::survey(&cluster).await))
        })
    }

    fn offer(&mut self, action: Action, attested: Attestation) -> Offered {
        let engine = self.engine.clone();
        Box::pin(async move { engine.offer(&action, attested).await })
    }

    fn offer_rest(&mut self, run: RunId) -> Offered {
        let engine = self.engine.clone();
        Box::pin(async move { engine.offer_rest(&run).await })
    }

    fn recheck(&mut self, confirmed: Arc<PlanOffer>) -> Offered {
        let engine = self.engine.clone();
        Box::pin(async move { engine.recheck(&confirmed).await })
    }

    fn history(&mut self) -> BoxFuture<'static, Chronicle> {
        let engine = self.engine.clone();
        let window = Window::day_before(clock::now().wall);
        Box::pin(async move {
            tokio::time::sleep(HISTORY_DELAY).await;
            engine
                .history(window, Vec::new(), depths::FEW, &|_| ())
                .await
        })
    }

    fn samples(
        &mut self,
        query: SampleQuery,
    ) -> BoxFuture<'static, Result<ChartSeries, SourceFailure>> {
        let engine = self.engine.clone();
        Box::pin(async move { engine.chart_samples(&query).await })
    }

    fn pending(&self) -> Vec<SourceKind> {
        self.engine.fleet.pending()
    }

    fn copy_folder(&mut self, model: &Model) -> BoxFuture<'static, Option<CopyFolder>> {
        let folder = (self.mode == Mode::Operate).then(|| self.engine.copy_folder(model));
        Box::pin(async move { folder?.await })
    }

    fn execute(&mut self, plan: Plan, confirmation: Confirmation) -> Begun {
        begun(self.engine.start(plan, &self.mode, &confirmation))
    }

    fn follow(&mut self) -> mpsc::Receiver<RunNews> {
        self.engine.follow(self.pace.subscribe())
    }

    fn resume_run(&mut self, record: RunRecord, confirmation: Confirmation) -> Begun {
        begun(self.engine.resume(record, &self.mode, &confirmation))
    }

    fn abandon(&mut self, record: RunRecord) -> BoxFuture<'static, Result<(), String>> {
        let engine = self.engine.clone();
        Box::pin(async move { engine.abandon(&record).await })
    }

    fn follow_hosts(
        &mut self,
        hosts: watch::Receiver<Vec<HostName>>,
    ) -> mpsc::Receiver<Vec<StoredRun>> {
        self.engine.follow_hosts(hosts)
    }

    fn follow_procedures(&mut self) -> mpsc::UnboundedReceiver<News> {
        let (service, news) = Service::start(Site {
            engine: self.engine.clone(),
            options: self.options.clone(),
            mode: self.mode.clone(),
            is_demo: self.is_demo,
        });
        self.procedures = Some(service);
        news
    }

    fn order_procedure(&mut self, order: Order) {
        if let Some(service) = &mut self.procedures {
            service.obey(order);
        }
    }

    fn copy(&mut self, text: &str) {
        let copy = CopyToClipboard::to_clipboard_from(text);
        // A terminal write failure ends the console anyway.
        drop(crossterm::execute!(std::io::stdout(), copy));
    }

    fn save(&mut self, app: &App, form: SavedAs) -> Result<String, String> {
        let saved = save::save(app, &self.paper, form);
        let has_rows = matches!(form, SavedAs::Json | SavedAs::Csv);
        let ages = app.sweep_ages(clock::now()).filter(|_| has_rows);
        // The path may be too long for the footer, so it comes last.
        let ages = ages.map_or_else(String::new, |ages| format!("{ages}; "));
        let saved = saved.map(|path| format!("{ages}saved {}", path.display()));
        saved.map_err(|error| format!("not saved: failed to {}", chain(&error)))
    }

    fn keep(&mut self, views: &Views) -> Result<(), String> {
        let state = self.engine.state.open().map_err(anyhow::Error::from);
        let written = state.and_then(|state| kept::write(&state.views(), views));
        written.map_err(|error| format!("the columns could not be saved: {}", chain(&error)))
    }

    fn stop_run(&mut self, run: &RunId) {
        self.engine.runs.stop(run);
    }
}
