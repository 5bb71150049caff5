//! Opens the console from the command line, and says what is left when it closes.

mod backend;
pub(crate) mod save;

use super::kept;
use super::procedure::Site;
use super::run::{heed, say_how_to_resume};
use crate::args::options::Options;
use crate::args::{ColorChoice, Common, select};
use crate::dispatch::mode;
use crate::output::{Out, chain, failed, say};
use anyhow::Context;
use backend::EngineBackend;
use rmqtop_connections::Cluster;
use rmqtop_console::{
    Charset, ColorDepth, Leaving, Opening, Session, Setup, Theme, Views, terminal,
};
use rmqtop_executor::engine::recording;
use rmqtop_executor::{Engine, JournalError, StateDir, journal};
use rmqtop_model::VhostName;
use rmqtop_model::{Aim, DecodedFile, Mode, RunId, input};
use std::path::Path;
use std::time::Duration;
use tokio::sync::mpsc;

/// How many observations can be queued for the UI.
const QUEUED: usize = 1024;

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
        let url = options.url()?;
        let opening = Opening {
            scope: url
                .as_ref()
                .and_then(|url| url.vhost.as_deref())
                .map(VhostName::new),
            landing: url.and_then(|url| url.thing),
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
    let site = Site {
        engine: engine.clone(),
        options: options.clone(),
        mode: setup.mode.clone(),
        is_demo: !opening.scenarios.is_empty(),
    };
    let backend = EngineBackend::new(
        site,
        theme(common, ColorDepth::TrueColor)?,
        recording::tee(seen),
    );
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
        backend: Box::new(backend),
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
