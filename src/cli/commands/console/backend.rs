//! Carries out the console's effects: polls, plans and runs through the engine, and files on this machine.

use super::save;
use crate::args::{Common, select};
use crate::commands::procedure::Site;
use crate::commands::procedure::console::Service;
use crate::commands::{kept, status};
use crate::output::chain;
use crossterm::clipboard::CopyToClipboard;
use futures_util::{FutureExt, StreamExt, stream};
use rmqtop_commands::Denied;
use rmqtop_console::{
    App, Backend, Effect, Msg, Planned, Recheck, Reply, Sampled, SavedAs, Theme, Views,
};
use rmqtop_diagnosis::Chronicle;
use rmqtop_executor::RunHandle;
use rmqtop_model::Window;
use rmqtop_model::queues::depths;
use rmqtop_model::{HostName, Mode, Observation, Pace, clock};
use rmqtop_sources::Watch;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// The present state is asked for first.
const HISTORY_DELAY: Duration = Duration::from_secs(2);

pub(super) struct EngineBackend {
    site: Site,
    /// The theme for saved screenshots, which always use true colour.
    paper: Theme,
    observations: mpsc::Sender<Observation>,
    pace: watch::Sender<Pace>,
    /// The hosts that are asked for the runs of other machines.
    hosts_to_ask: watch::Sender<Vec<HostName>>,
    /// `None` until `Effect::Start`, like `procedures`.
    pollers: Option<Watch>,
    procedures: Option<Service>,
}

impl Backend for EngineBackend {
    fn editor_shell(&self) -> std::process::Command {
        rmqtop_connections::system::command("sh")
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "`obey` has the others")]
    fn perform(&mut self, effect: Effect, app: &App) -> Reply {
        let engine = self.site.engine.clone();
        match effect {
            Effect::Start => self.start(),
            Effect::Plan {
                ticket,
                action,
                attested,
            } => Reply::later(async move {
                let answer = Box::new(engine.offer(&action, attested).await);
                Msg::Planned(Planned { ticket, answer })
            }),
            Effect::Review { ticket, run } => Reply::later(async move {
                let answer = Box::new(engine.offer_rest(&run).await);
                Msg::Planned(Planned { ticket, answer })
            }),
            Effect::Recheck(Recheck { ticket, offer }) => Reply::later(async move {
                let answer = Box::new(engine.recheck(&offer).await);
                Msg::Rechecked(Planned { ticket, answer })
            }),
            Effect::Execute { plan, confirmation } => {
                begun(engine.start(*plan, &self.site.mode, &confirmation))
            }
            Effect::Resume {
                record,
                confirmation,
            } => begun(engine.resume(*record, &self.site.mode, &confirmation)),
            Effect::Abandon { record } => Reply::later(async move {
                let answer = engine.abandon(&record).await;
                Msg::Abandoned {
                    run: record.run,
                    answer,
                }
            }),
            Effect::Samples(query) => Reply::later(async move {
                let answer = engine.chart_samples(&query).await;
                Msg::Sampled(Sampled { query, answer }.into())
            }),
            Effect::ListAwaited => Reply::now(Msg::Awaited(engine.fleet.pending())),
            Effect::FindCopyFolder if self.site.mode == Mode::Operate => {
                Reply::later(engine.copy_folder(&app.model).map(Msg::CopyFolder))
            }
            Effect::Glance(cluster) => self.glance(cluster),
            Effect::Save(form) => self.save(app, form),
            Effect::Keep(views) => self.keep(&views),
            unanswered => {
                self.obey(unanswered);
                Reply::None
            }
        }
    }
}

impl EngineBackend {
    pub(super) fn new(site: Site, paper: Theme, observations: mpsc::Sender<Observation>) -> Self {
        Self {
            site,
            paper,
            observations,
            pace: watch::Sender::new(Pace::Running),
            hosts_to_ask: watch::Sender::default(),
            pollers: None,
            procedures: None,
        }
    }

    /// Starts the pollers, and replies with the last day's history and all news of runs and procedures.
    fn start(&mut self) -> Reply {
        let engine = self.site.engine.clone();
        self.pollers = Some(engine.fleet.watch(&self.observations));
        let (service, mut procedures) = Service::start(self.site.clone());
        self.procedures = Some(service);
        let mut own_runs = engine.follow(self.pace.subscribe());
        let mut other_runs = engine.follow_hosts(self.hosts_to_ask.subscribe());
        let window = Window::day_before(clock::now().wall);
        // A task of its own, so that reconstructing a long day delays no news of a run.
        let history = tokio::spawn(async move {
            tokio::time::sleep(HISTORY_DELAY).await;
            let gathered = engine.history(window, depths::FEW, &|_| ()).await;
            Chronicle::from_gathered(gathered, &engine.cluster.inventory, Vec::new())
        });
        let history = stream::once(history).flat_map(stream::iter);
        let all = stream::select_all([
            history
                .map(|chronicle| Msg::History(chronicle.into()))
                .boxed(),
            stream::poll_fn(move |context| procedures.poll_recv(context))
                .map(Msg::Procedure)
                .boxed(),
            stream::poll_fn(move |context| own_runs.poll_recv(context))
                .map(Msg::Runs)
                .boxed(),
            stream::poll_fn(move |context| other_runs.poll_recv(context))
                .map(Msg::HostJournals)
                .boxed(),
        ]);
        Reply::Later(all.boxed())
    }

    /// Carries out an effect that has no answer of its own.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the others have an answer, or are the terminal's"
    )]
    fn obey(&mut self, effect: Effect) {
        let (Some(pollers), Some(procedures)) = (&mut self.pollers, &mut self.procedures) else {
            return;
        };
        match effect {
            Effect::PollNow => pollers.poll_now(),
            Effect::PollMembers => pollers.poll_members(),
            Effect::LookAt(kinds) => pollers.look_at(&kinds),
            Effect::LookInto(thing) => pollers.look_into(thing.as_ref()),
            Effect::SetPace(pace) => {
                self.pace.send_replace(pace);
                pollers.set_pace(pace);
            }
            Effect::AskForRuns(hosts) => {
                self.hosts_to_ask.send_replace(hosts);
            }
            Effect::Procedure(order) => procedures.obey(order),
            Effect::StopRun { run } => self.site.engine.runs.stop(&run),
            Effect::Copy(text) => {
                let copy = CopyToClipboard::to_clipboard_from(text);
                // A terminal write failure ends the console anyway.
                drop(crossterm::execute!(std::io::stdout(), copy));
            }
            _ => {}
        }
    }

    /// Polls another configured cluster once.
    fn glance(&self, cluster: String) -> Reply {
        let common = Common {
            cluster: Some(cluster.clone()),
            ..self.site.options.common.clone()
        };
        Reply::later(async move {
            let line = match select::cluster(&common) {
                Ok(other) => Ok(status::line(&status::survey(&other).await)),
                Err(error) => Err(chain(&error)),
            };
            Msg::Glanced {
                cluster,
                line: Box::new(line),
            }
        })
    }

    fn save(&self, app: &App, form: SavedAs) -> Reply {
        let has_rows = matches!(form, SavedAs::Json | SavedAs::Csv);
        let report = match (
            save::save(app, &self.paper, form),
            app.sweep_ages(clock::now()),
        ) {
            // The path may be too long for the footer, so it comes last.
            (Ok(path), Some(ages)) if has_rows => Ok(format!("{ages}; saved {}", path.display())),
            (Ok(path), _) => Ok(format!("saved {}", path.display())),
            (Err(error), _) => Err(format!("not saved: failed to {}", chain(&error))),
        };
        Reply::now(Msg::Reported(report))
    }

    fn keep(&self, views: &Views) -> Reply {
        let state = self.site.engine.state.open().map_err(anyhow::Error::from);
        let Err(error) = state.and_then(|state| kept::write(&state.views(), views)) else {
            return Reply::None;
        };
        let reason = format!("the columns could not be saved: {}", chain(&error));
        Reply::now(Msg::Reported(Err(reason)))
    }
}

/// Drops the handle; the run continues, and the console follows it like any other.
fn begun(started: Result<RunHandle, Denied>) -> Reply {
    Reply::now(Msg::Begun(match started {
        Ok(handle) => Ok(Box::new(handle.record)),
        Err(denied) => Err(format!("{denied}; nothing was sent")),
    }))
}
