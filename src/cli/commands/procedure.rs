//! `plan procedure` and `run procedure`: a team's list of questions, commands and runbooks. `driver` works through the
//! steps; `terminal` and `console` put its requests to the operator.

pub(crate) mod console;
mod driver;
mod lapses;
mod outline;
mod processes;
mod rivals;
mod shell;
mod terminal;

pub(super) use outline::Site;
pub(crate) use terminal::run;
pub(super) use terminal::{abandon, resume};

use super::plan::PlanFormat;
use super::run::OutputFormat;
use super::runs::RunsFormat;
use crate::output::{Out, failed};
use anyhow::bail;
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches};
use rmqtop_executor::StateDir;
use rmqtop_executor::journal::procedure;
use rmqtop_model::{RunId, Values};
use rmqtop_runbooks::ProcedureRecord;

const SUBCOMMAND: &str = "procedure";

/// Options of `plan procedure` and `run procedure`.
#[derive(Debug)]
pub struct ProcedureArgs {
    name: String,
    values: Values,
    execute: bool,
    format: RunsFormat,
}

pub(crate) fn subcommand() -> clap::Command {
    let name = Arg::new("procedure")
        .value_name("NAME-OR-FILE")
        .required(true);
    let values = Arg::new("values").value_name("KEY=VALUE").num_args(1..);
    clap::Command::new(SUBCOMMAND)
        .about("Your team's own list of runbooks, commands and questions")
        .arg(name.help("NAME.toml in the cluster's folder `procedures`, or any file"))
        .arg(values.help("A value for each of its parameters"))
}

/// `None` if the command line names no procedure.
pub(crate) fn given(matches: &ArgMatches) -> Option<Result<ProcedureArgs, clap::Error>> {
    let (verb @ ("plan" | "run"), outer) = matches.subcommand()? else {
        return None;
    };
    let own = outer.subcommand_matches(SUBCOMMAND)?;
    let refuse = |words: &str| {
        Some(Err(clap::Error::raw(
            ErrorKind::InvalidValue,
            format!("{words}\n"),
        )))
    };
    let mut values = Values::new();
    for pair in own.get_many::<String>("values").into_iter().flatten() {
        let Some((key, value)) = pair.split_once('=') else {
            return refuse("write each value as KEY=VALUE");
        };
        if values.insert(key.to_owned(), value.to_owned()).is_some() {
            return refuse(&format!("{} is given twice", key.escape_debug()));
        }
    }
    let is_run = verb == "run";
    if is_run && own.contains_id("confirm") {
        return refuse(
            "a procedure takes no --confirm: each of its runbooks asks when it is reached",
        );
    }
    let execute = is_run && own.get_flag("execute");
    let format = if is_run {
        own.get_one::<OutputFormat>("format")?.of_plan()
    } else {
        own.get_one("format").copied()
    };
    let format = match format {
        Some(PlanFormat::Text) => RunsFormat::Text,
        Some(PlanFormat::Json) if !execute => RunsFormat::Json,
        Some(PlanFormat::Markdown) if !execute => RunsFormat::Markdown,
        _ => return refuse("a procedure runs as text; its outline is text, json or markdown"),
    };
    Some(Ok(ProcedureArgs {
        name: own.get_one::<String>("procedure")?.clone(),
        values,
        execute,
        format,
    }))
}

/// The record with this id, if that is a procedure's.
pub(super) fn record(state: &StateDir, run: &RunId) -> anyhow::Result<Option<ProcedureRecord>> {
    procedure::record(state, run).map_err(failed)
}

pub(super) fn print(record: &ProcedureRecord, format: RunsFormat, out: &Out) -> anyhow::Result<()> {
    let text = match format {
        RunsFormat::Text => record.text(),
        RunsFormat::Markdown => record.markdown(),
        RunsFormat::Json => {
            serde_json::to_string_pretty(&serde_json::json!({ "schema": 1, "procedure": record }))?
        }
        RunsFormat::Sh | RunsFormat::Svg => {
            bail!("a procedure is printed as text, json or markdown")
        }
    };
    Ok(out.line(text.trim_end_matches('\n'))?)
}
