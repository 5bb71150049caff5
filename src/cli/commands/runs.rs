//! Owns `rmqtop runs`: the journal as a list, or one run in full.

mod hosts;

use super::run::{self, RunFormat};
use super::status::json::whole_seconds;
use super::{plan, procedure};
use crate::args::options::Options;
use crate::output::{Out, exit_code, failed, narration, say};
use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use rmqtop_executor::engine::follow::follow_run;
use rmqtop_executor::{ClusterLock, Ending, Listed, StateDir, journal};
use rmqtop_model::RunId;
use rmqtop_model::{Document, DocumentFormat};
use rmqtop_runbooks::documents::{self, run_report};
use rmqtop_runbooks::{ProcedureRecord, RunOutcome, RunRecord};
use serde::Serialize;

/// Options of `runs`.
#[derive(Debug, Args)]
pub struct RunsArgs {
    /// One run in full
    pub id: Option<String>,
    /// Every event as it happens, until the run ends; it may belong to any rmqtop on this machine
    #[arg(long, requires = "id")]
    pub follow: bool,
    /// List the runs recorded on the cluster's hosts, including those started on other machines
    #[arg(long, conflicts_with = "follow")]
    pub hosts: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = RunsFormat::Text)]
    pub format: RunsFormat,
}

/// How to print runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum RunsFormat {
    /// Human-readable text
    #[value(alias = "table")]
    Text,
    /// Machine-readable JSON
    Json,
    /// Markdown for a ticket
    Markdown,
    /// One run's plan as a shell script that does the same without rmqtop
    Sh,
    /// A drill as a picture: what clients noticed, and who had the VIP
    Svg,
}

#[derive(Serialize)]
struct One<'a> {
    schema: u8,
    run: &'a RunRecord,
}

#[derive(Serialize)]
struct Row<'a> {
    run: &'a RunId,
    started: Option<String>,
    cluster: Option<&'a str>,
    action: Option<String>,
    who: Option<&'a str>,
    outcome: Option<&'a RunOutcome>,
    state: Option<String>,
    resumable: bool,
    error: Option<String>,
}

/// Prints the journal.
pub(crate) async fn run(options: &Options, args: &RunsArgs, out: &Out) -> anyhow::Result<u8> {
    let id = args.id.as_deref().map(id_of).transpose()?;
    if args.hosts {
        return hosts::run(options, args, id.as_ref(), out).await;
    }
    let state = StateDir::of_user().map_err(failed)?;
    if let Some(id) = &id
        && let Some(record) = procedure::record(&state, id)?
    {
        anyhow::ensure!(
            !args.follow,
            "a procedure cannot be followed; leave out --follow"
        );
        return procedure::print(&record, args.format, out).map(|()| 0);
    }
    match id {
        Some(id) if args.follow => return follow(&state, &id, args.format, out).await,
        Some(id) => {
            let record = journal::record(&state, &id).map_err(failed)?;
            print_one(options, &record, args.format, out)?;
        }
        None => list(&state, args.format, out)?,
    }
    Ok(0)
}

/// Parses a run id given by the operator.
pub(super) fn id_of(text: &str) -> anyhow::Result<RunId> {
    RunId::parse(text).with_context(|| {
        let text = text.escape_debug();
        format!("`{text}` is not the id of a run; see rmqtop runs")
    })
}

fn print_one(
    options: &Options,
    record: &RunRecord,
    format: RunsFormat,
    out: &Out,
) -> anyhow::Result<()> {
    let aim = out.about(&record.plan.cluster).aim();
    let text = match format {
        RunsFormat::Text => run_report::text(record, &aim),
        RunsFormat::Json => serde_json::to_string_pretty(&One {
            schema: 1,
            run: record,
        })?,
        RunsFormat::Markdown => run_report::markdown(record, &aim),
        RunsFormat::Sh => script(options, record)?,
        RunsFormat::Svg => match record.chart() {
            Some(chart) => chart,
            None => bail!("only a drill can be drawn as SVG: {}", record.plan.action),
        },
    };
    Ok(out.line(text.trim_end())?)
}

/// The plan as a script, with the hosts as configured for the run's cluster.
fn script(options: &Options, record: &RunRecord) -> anyhow::Result<String> {
    let mut options = options.clone();
    options.common.cluster = Some(record.plan.cluster.clone());
    let cluster = options.cluster()?;
    Ok(documents::script::for_plan(
        &record.plan,
        plan::ways(&cluster),
        &options.aim(),
    ))
}

/// Prints a run's past events, then streams new ones until it ends; returns the same exit code as
/// `run`.
async fn follow(state: &StateDir, id: &RunId, format: RunsFormat, out: &Out) -> anyhow::Result<u8> {
    let format = match format {
        RunsFormat::Text => RunFormat::Text,
        RunsFormat::Json => RunFormat::Jsonl,
        RunsFormat::Markdown | RunsFormat::Sh | RunsFormat::Svg => {
            bail!("a run can only be followed as text or json")
        }
    };
    let mut is_first = true;
    let ending = follow_run(state, id, |event, record| -> anyhow::Result<()> {
        let plan = &record.plan;
        if std::mem::take(&mut is_first) && format == RunFormat::Text {
            out.line(&format!(
                "{id}: {} on {}, by {}",
                plan.action, plan.cluster, record.who
            ))?;
        }
        narration::print_event(event, plan, format, &out.about(&plan.cluster))
    });
    Ok(match ending.await? {
        Ending::Ended(outcome) => {
            let record = journal::record(state, id).map_err(failed)?;
            run::end(&record, &outcome, out)
        }
        Ending::Abandoned => exit_code::STOPPED,
        Ending::Killed => {
            say("its process was killed; its last action may not be in the journal");
            let record = journal::record(state, id).map_err(failed)?;
            run::say_how_to_resume(id, &out.about(&record.plan.cluster));
            exit_code::UNKNOWN
        }
    })
}

/// Says which journals a command leaves out for their size.
pub(super) fn name_oversized_journals() {
    let Ok(state) = StateDir::of_user() else {
        return;
    };
    for error in journal::oversized(&state) {
        say(format_args!("rmqtop: failed to {error}"));
    }
}

fn list(state: &StateDir, format: RunsFormat, out: &Out) -> anyhow::Result<()> {
    let runs = journal::list(state)?;
    let procedures: Vec<_> = journal::procedure::list(state).collect();
    let mut rows: Vec<Row<'_>> = runs.iter().map(|listed| row(state, listed)).collect();
    for (run, record) in &procedures {
        let place = rows.iter().position(|row| row.run < run);
        rows.insert(
            place.unwrap_or(rows.len()),
            Row::of_procedure(run, record.as_ref()),
        );
    }
    print_rows(&rows, cells, "no runs yet", format, out)
}

fn print_rows<R: Serialize>(
    rows: &[R],
    cells: impl Fn(&R) -> [String; 6],
    nothing: &str,
    format: RunsFormat,
    out: &Out,
) -> anyhow::Result<()> {
    match format {
        RunsFormat::Sh => bail!("name the run to export as a script: rmqtop runs ID --format sh"),
        RunsFormat::Svg => bail!("name the drill to draw: rmqtop runs ID --format svg"),
        RunsFormat::Json => {
            let document = serde_json::json!({ "schema": 1, "runs": rows });
            out.line(&serde_json::to_string_pretty(&document)?)?;
        }
        RunsFormat::Text | RunsFormat::Markdown if rows.is_empty() => out.line(nothing)?,
        RunsFormat::Text => {
            for row in rows {
                out.line(&cells(row).join("  "))?;
            }
        }
        RunsFormat::Markdown => {
            let mut document = Document::new(DocumentFormat::Markdown);
            let headings = ["run", "started", "cluster", "action", "by", "outcome"];
            document.table(headings, rows.iter().map(cells));
            out.line(document.into_text().trim_end())?;
        }
    }
    Ok(())
}

fn row<'a>(state: &StateDir, (run, record): &'a Listed) -> Row<'a> {
    let holds = |record: &RunRecord| ClusterLock::is_held_by(state, &record.plan.cluster, run);
    let row = Row::new(run, record.as_ref());
    if record.as_ref().is_ok_and(holds) {
        row.under_way()
    } else {
        row
    }
}

impl<'a> Row<'a> {
    fn new(run: &'a RunId, record: Result<&'a RunRecord, &impl ToString>) -> Self {
        let known = record.ok();
        Self {
            run,
            started: known.map(|record| whole_seconds(record.started)),
            cluster: known.map(|record| record.plan.cluster.as_str()),
            action: known.map(|record| record.plan.action.to_string()),
            who: known.map(|record| record.who.as_str()),
            outcome: known.and_then(|record| record.outcome.as_ref()),
            state: known.map(run_report::state_word),
            resumable: known.is_some_and(|record| record.closed().is_none()),
            error: record.err().map(ToString::to_string),
        }
    }

    fn of_procedure(run: &'a RunId, record: Result<&'a ProcedureRecord, &impl ToString>) -> Self {
        let known = record.ok();
        Self {
            run,
            started: known.map(|record| whole_seconds(record.started)),
            cluster: known.map(|record| record.source.cluster.as_str()),
            action: known.map(|record| format!("procedure {}", record.name())),
            who: known.map(|record| record.who.as_str()),
            outcome: None,
            state: known.map(ProcedureRecord::standing),
            resumable: known.is_some_and(|record| record.closed().is_none()),
            error: record.err().map(ToString::to_string),
        }
    }

    /// The row of a run whose process is alive.
    fn under_way(self) -> Self {
        Self {
            state: Some("running".to_owned()),
            resumable: false,
            ..self
        }
    }
}

fn cells(row: &Row<'_>) -> [String; 6] {
    let or_dash = |text: Option<&str>| text.unwrap_or("–").to_owned();
    let outcome = row.error.as_ref().or(row.state.as_ref());
    [
        row.run.to_string(),
        or_dash(row.started.as_deref()),
        format!("{:12}", or_dash(row.cluster)),
        format!("{:36}", or_dash(row.action.as_deref())),
        or_dash(row.who),
        outcome.cloned().unwrap_or_default(),
    ]
}
