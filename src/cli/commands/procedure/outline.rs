//! Finds a procedure, and checks all of it before anything starts: its values, each command line of rmqtop, and the
//! rights of its runbooks.

use super::rivals;
use crate::args::options::{self, Options};
use crate::args::{Command, select};
use crate::output::{chain, failed};
use anyhow::{Context, anyhow, bail, ensure};
use rmqtop_connections::config::file::procedure::{parse, read};
use rmqtop_executor::engine::prepare::who;
use rmqtop_executor::{Engine, State};
use rmqtop_model::input::typed_path;
use rmqtop_model::procedure::{placeholder, suggestion};
use rmqtop_model::text::words::{and, nearest};
use rmqtop_model::{IntoTree, Mode, Ordered, RunId, Shown, Task, Values, clock};
use rmqtop_runbooks::{
    Action, Attestation, Outline, ProcedureFile, ProcedureRecord, ProcedureSource,
};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The procedure that the demo plays.
const DEMO_FILE: &str = "patch-host.toml";
const DEMO_TEXT: &str = include_str!("patch-host.toml");

/// Where procedures run: the cluster, and how it was chosen.
#[derive(Debug, Clone)]
pub(crate) struct Site {
    pub(crate) engine: Engine,
    pub(crate) options: Options,
    pub(crate) mode: Mode,
    /// The demo starts no program.
    pub(crate) is_demo: bool,
}

/// A step as the driver needs it.
#[derive(Debug, Clone)]
pub(super) enum Work {
    Question(String),
    Script(String),
    /// The arguments of a command of rmqtop that changes nothing.
    Reading(Vec<String>),
    Runbook(Box<Action>),
}

impl Site {
    pub(super) fn folder(&self) -> Option<PathBuf> {
        let folder = select::procedures(&self.options.common, &self.engine.cluster.name);
        folder.filter(|_| !self.is_demo)
    }

    /// The files in the cluster's folder, by name.
    fn files(&self) -> Vec<(String, PathBuf)> {
        let entries = self.folder().and_then(|folder| folder.read_dir().ok());
        let files = entries.into_iter().flatten().flatten().filter_map(|entry| {
            let name = entry
                .file_name()
                .to_str()?
                .strip_suffix(".toml")?
                .to_owned();
            (!name.starts_with('.')).then(|| (name, entry.path()))
        });
        let mut files: Vec<_> = files.collect();
        files.extend(
            self.is_demo
                .then(|| ("patch-host".to_owned(), DEMO_FILE.into())),
        );
        files.order_by_key(|(name, _)| name.clone());
        files
    }

    fn text(&self, file: &Path) -> anyhow::Result<String> {
        if self.is_demo {
            return Ok(DEMO_TEXT.to_owned());
        }
        read(file).with_context(|| format!("cannot read the procedure {}", file.display()))
    }

    pub(super) fn listed(&self) -> Vec<ProcedureFile> {
        let listed = self.files().into_iter().map(|(name, file)| {
            let short = Path::new(file.file_name().unwrap_or_default());
            let procedure = self.text(&file).and_then(|text| Ok(parse(short, &text)?));
            ProcedureFile {
                name,
                procedure: procedure.map_err(|error| chain(&error)),
            }
        });
        listed.collect()
    }

    fn locate(&self, name: &str) -> anyhow::Result<PathBuf> {
        let files = self.files();
        let own = files.iter().find(|(known, _)| known == name);
        let typed = typed_path(name);
        if let Some((_, file)) = own {
            return Ok(file.clone());
        } else if typed.is_file() || name.contains('/') {
            return Ok(typed);
        }
        let names = || files.iter().map(|(name, _)| name.as_str());
        let hint = match (self.folder(), nearest(name, names())) {
            (None, _) => {
                "; name a file, or set `procedures` in the cluster's configuration".to_owned()
            }
            (Some(_), Some(near)) => suggestion(Some(near)),
            (Some(folder), None) if files.is_empty() => format!("; {} has none", folder.display()),
            (Some(folder), None) => format!("; {} has {}", folder.display(), and(names())),
        };
        bail!("there is no procedure `{}`{hint}", name.escape_debug())
    }

    /// The outline of a procedure that has not begun.
    pub(super) async fn outline(&self, name: &str, values: Values) -> anyhow::Result<Outline> {
        let file = self.locate(name)?;
        let text = self.text(&file)?;
        let procedure = parse(&file, &text)?;
        procedure.check(&values)?;
        let source = ProcedureSource {
            cluster: self.engine.cluster.name.clone(),
            file: std::path::absolute(file)?,
            text,
            values,
            directory: std::env::current_dir().context("no working directory")?,
        };
        let now = clock::now().wall;
        let record = ProcedureRecord::new(RunId::new(now), who(), now, source, procedure);
        self.checked(record, false).await
    }

    /// The outline of what is left.
    pub(super) async fn review(&self, record: ProcedureRecord) -> anyhow::Result<Outline> {
        let cluster = &record.source.cluster;
        ensure!(
            *cluster == self.engine.cluster.name,
            "it is a procedure on {cluster}"
        );
        let state = self.engine.state.open().map_err(failed)?;
        let lapses = Box::pin(self.lapses(&state, &record)).await;
        let mut outline = self.checked(record, true).await?;
        for (step, reason) in lapses {
            let warning = format!("step {} {}", step + 1, Shown::new(&reason));
            outline.warnings.push(warning);
        }
        Ok(outline)
    }

    async fn checked(&self, record: ProcedureRecord, is_resumed: bool) -> anyhow::Result<Outline> {
        let work = self.work(&record).await?;
        let runbooks = work.iter().filter_map(|(step, work)| {
            let Work::Runbook(action) = work else {
                return None;
            };
            Some((action.runbook(), step + 1))
        });
        let runbooks = runbooks.rev().into_map();
        let mut outline = Outline {
            is_resumed,
            warnings: Vec::new(),
            refusal: record.closed().map(str::to_owned),
            is_locked_out: false,
            record,
        };
        // Without the folder there is no rival either, and an outline needs none.
        if let Ok(state) = self.engine.state.open() {
            rivals::check(&state, &mut outline);
        }
        let directory = &outline.record.source.directory;
        if std::env::current_dir().is_ok_and(|here| here != *directory) {
            let words = "its commands run there, but runbooks take relative paths from here";
            outline.warnings.push(format!(
                "it was started in {}: {words}",
                directory.display()
            ));
        }
        if let Mode::Monitor(reason) = &self.mode {
            outline.refusal = Some(reason.to_string());
        } else if !runbooks.is_empty() && outline.refusal.is_none() {
            let (_, standings) = Box::pin(self.engine.rights_and_runbooks()).await;
            for standing in standings {
                let Some(step) = runbooks.get(standing.runbook) else {
                    continue;
                };
                let (runbook, reason) = (standing.runbook, standing.reason.unwrap_or_default());
                match standing.state {
                    State::There => {}
                    // A later step may need what an earlier one repairs, so doubt does not stop it.
                    State::Unknown => outline.warnings.push(format!(
                        "step {step}: the rights for {runbook} are not known: {reason}"
                    )),
                    State::Missing => {
                        let words = format!("step {step} cannot run {runbook}: {reason}");
                        outline.refusal.get_or_insert(words);
                    }
                }
            }
        }
        Ok(outline)
    }

    /// The steps that are left, by their index.
    pub(super) async fn work(
        &self,
        record: &ProcedureRecord,
    ) -> anyhow::Result<Vec<(usize, Work)>> {
        let mut all = Vec::new();
        for index in record.next_step().unwrap_or(usize::MAX)..record.attempts.len() {
            all.push((index, self.work_of(record, index).await?));
        }
        Ok(all)
    }

    pub(super) async fn work_of(
        &self,
        record: &ProcedureRecord,
        index: usize,
    ) -> anyhow::Result<Work> {
        let step = record.procedure.steps.get(index).context("no such step")?;
        let work = match (step.task.bound(&record.source.values), &step.task) {
            (Task::Ask(question), _) => Ok(Work::Question(question)),
            (Task::Command(script), _) => Ok(Work::Script(script)),
            (Task::Rmqtop(_), Task::Rmqtop(written)) if chooses_by_value(written) => {
                Err(anyhow!("a value cannot choose the command or the runbook"))
            }
            (Task::Rmqtop(words), _) => self.own_command(words).await,
        };
        let file = record.source.file.file_name().unwrap_or_default().display();
        work.with_context(|| format!("{file}:{}", step.line))
    }

    async fn own_command(&self, words: Vec<String>) -> anyhow::Result<Work> {
        ensure!(
            words.first().is_none_or(|word| word != "rmqtop"),
            r#"leave out "rmqtop""#
        );
        let line = std::iter::once("rmqtop").chain(words.iter().map(String::as_str));
        let line: Vec<OsString> = line.map(OsString::from).collect();
        let url = self.options.url()?.filter(|_| !self.is_demo);
        let vhost = url.as_ref().and_then(|url| url.vhost.clone());
        let (command, own) = options::parse_in(&line, vhost).map_err(|error| brief(&error))?;
        ensure!(
            !own.chooses_cluster() && own.common.log_file.is_none(),
            "a step works on the procedure's cluster; remove --cluster, --config, --url and the like"
        );
        match command {
            Some(Command::Run(mut args)) => {
                ensure!(
                    !args.execute && args.confirm.is_empty(),
                    "remove --execute and --confirm: the operator confirms a runbook when it is reached"
                );
                ensure!(
                    args.runbook.attestation() == Attestation::default(),
                    "a file cannot accept a loss, or say that a host is fenced; only the operator can"
                );
                let cluster = &self.engine.cluster;
                if url.is_some_and(|url| url.vhost.is_none()) {
                    Box::pin(args.runbook.in_only_vhost(cluster)).await;
                }
                Ok(Work::Runbook(Box::new(
                    args.runbook.action(&cluster.inventory)?,
                )))
            }
            Some(Command::Check(args)) if !args.all => Ok(Work::Reading(words)),
            Some(
                Command::Status(_)
                | Command::Lint(_)
                | Command::WhatIf(_)
                | Command::List(_)
                | Command::Route(_)
                | Command::History(_)
                | Command::Report(_)
                | Command::Plan(_),
            ) => Ok(Work::Reading(words)),
            _ => bail!(
                "a step can run a runbook, or read this cluster: status, check, lint, what-if, route, \
                 history, report, plan, or a list such as queues"
            ),
        }
    }
}

fn chooses_by_value(words: &[String]) -> bool {
    let names_runbook = words.first().is_some_and(|word| word == "run");
    let mut command = words.iter().take(if names_runbook { 2 } else { 1 });
    command.any(|word| placeholder(word).is_some())
}

/// A usage error in one line, with its tips.
fn brief(error: &clap::Error) -> anyhow::Error {
    if !error.use_stderr() {
        return anyhow!("a step cannot ask for help or the version");
    }
    let text = error.render().to_string();
    let parts = text
        .split("\n\n")
        .filter(|part| !part.starts_with("Usage:") && !part.starts_with("For more"));
    let parts: Vec<String> = parts
        .map(|part| part.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect();
    anyhow!("{}", parts.join("; ").trim_start_matches("error: "))
}
