//! Owns `rmqtop queues`, `nodes`, `connections` and similar commands: a pane's rows for scripts,
//! with the same columns, filter and sorting. Rows are streamed, as there may be 100,000 of them.

use super::output::{Out, say};
use super::status::look;
use crate::app::list::{Choice, Faults, Loaded, Rows, Value};
use crate::app::msg::Msg;
use crate::app::views::sorting;
use crate::app::{App, Setup};
use crate::config::Cluster;
use crate::engine::Engine;
use crate::guard::{Mode, ReadOnly};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::observation::{Observation, SourceKind};
use crate::model::resource::RESOURCES;
use crate::model::subject::Subject;
use crate::view::pane::panes;
use crate::view::text;
use anyhow::{Context, bail};
use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand, ValueEnum};
use serde_json::{Map, Number};
use std::io::{self, BufWriter, Write};

/// Options of the lists.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// Only rows with this text; !TEXT for rows without it, -f TEXT for its letters in order
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "",
        allow_hyphen_values = true
    )]
    pub filter: String,
    /// Sort by this column; a leading - reverses the order
    #[arg(long, value_name = "COLUMN", allow_hyphen_values = true)]
    pub sort: Option<String>,
    /// Only rows with a fault
    #[arg(long)]
    pub faults: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Table)]
    pub format: Format,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Human-readable text
    Table,
    /// One array of objects, a row on each line; what is not known is null
    Json,
    /// With a line of headings; what is not known is empty
    Csv,
}

/// The lists that can be printed.
#[derive(Debug, Subcommand)]
pub enum ListCommand {
    /// The nodes, with the columns of the console
    Nodes(ListArgs),
    /// The queues, with the columns of the console
    Queues(ListArgs),
    /// The connections, each with the load balancer through which it came
    Connections(ListArgs),
    /// The channels, with their prefetch and what is not acknowledged
    Channels(ListArgs),
    /// The policies, each with the queues that it matches
    Policies(ListArgs),
    /// The hosts, with their services, load, memory, disks and clock
    Hosts(ListArgs),
    /// What RabbitMQ, HAProxy and keepalived logged last on every host
    Logs(ListArgs),
    /// The rows of any other pane: haproxy, vip, exchanges, bindings, users, …
    List {
        /// The pane, by its name in the console
        #[arg(value_parser = printable())]
        pane: String,
        /// Options of the lists.
        #[command(flatten)]
        args: ListArgs,
    },
}

/// A list that can be printed: its pane, and the source of its rows.
#[derive(Debug, Clone, Copy)]
struct Printed<'a> {
    pane: &'a str,
    from: Option<SourceKind>,
}

impl ListCommand {
    fn parts(&self) -> (Printed<'_>, &ListArgs) {
        let (pane, from, args) = match self {
            Self::Nodes(args) => ("nodes", SourceKind::Management, args),
            Self::Queues(args) => ("queues", SourceKind::Queues, args),
            Self::Connections(args) => ("connections", SourceKind::Connections, args),
            Self::Channels(args) => ("channels", SourceKind::Channels, args),
            Self::Policies(args) => ("policies", SourceKind::Policies, args),
            Self::Hosts(args) => ("hosts", SourceKind::Machine, args),
            Self::List { pane, args } => return (Printed { pane, from: None }, args),
            Self::Logs(args) => ("logs", SourceKind::Logs, args),
        };
        (
            Printed {
                pane,
                from: Some(from),
            },
            args,
        )
    }
}

/// The panes that `list` accepts: those that have no dedicated command and need no session.
fn printable() -> PossibleValuesParser {
    let resources = RESOURCES.iter().map(|spec| spec.name);
    ["haproxy", "vip"].into_iter().chain(resources).into()
}

/// Polls the sources that the focused list needs and that have not been polled yet.
async fn ask(engine: &Engine, app: &App, list: Printed<'_>) -> Vec<Observation> {
    let mut wanted = app.list().asks(app).to_vec();
    if list.from != Some(SourceKind::Queues) {
        wanted.extend(list.from);
    } else if !app.model.needs_sweep() {
        wanted.clear();
    } else if !wanted.contains(&SourceKind::Statistics) {
        wanted.push(SourceKind::Depths);
        say(
            "rmqtop: with this many queues only messages are counted; --sort consumers asks for every figure",
        );
    }
    let is_asked = |kind| app.model.sources.values().any(|it| it.source.kind == kind);
    let mut seen = engine
        .observe(|kind| wanted.contains(&kind) && !is_asked(kind))
        .await;
    if let Some(thing @ Subject::Resources(_)) = app.list().about(app) {
        seen.extend(engine.fleet.look_into(&thing).await);
    }
    seen
}

/// Polls the sources once and prints the rows.
pub async fn run(cluster: &Cluster, list: &ListCommand, out: &Out) -> anyhow::Result<u8> {
    let (list, args) = list.parts();
    let engine = Engine::open(cluster);
    let model = if list.from == Some(SourceKind::Queues) {
        // Queue rows need no other source, and a dead host must not delay them.
        engine.survey(|kind| kind == SourceKind::Queues).await
    } else {
        look(&engine).await
    };
    let mut app = shown(cluster, model, crate::clock::now());
    let pane = panes()
        .all
        .into_iter()
        .find(|pane| pane.name() == list.pane);
    let pane = pane.context("there is no such pane")?;
    app.update(Msg::TabClicked(pane), crate::clock::now());
    if app.list().headings().is_empty() {
        app.next_list();
    }
    choose(&mut app, args, crate::clock::now())?;
    let seen = ask(&engine, &app, list).await;
    engine.close();
    let now = crate::clock::now();
    app.update(Msg::Observed(seen), now);
    heard(&app.model, list)?;
    if let Loaded::Failed(why) = app.list().loaded(&app) {
        bail!("the rows of {} are not known: {why}", list.pane);
    }
    if let Some(why) = app
        .model
        .statistics
        .failure()
        .or(app.model.depths.failure())
    {
        bail!("the messages of the queues could not be counted: {why}");
    }
    let mut to = BufWriter::new(io::stdout().lock());
    Table::with(&app, now, |table| match args.format {
        Format::Json => table.json(&mut to),
        Format::Csv => table.csv(&mut to),
        Format::Table => table.text(&mut to, out),
    })?;
    Ok(0)
}

/// Fails if no source answered, and reports what is missing from the list.
fn heard(model: &Model, list: Printed<'_>) -> anyhow::Result<()> {
    let asked = model.sources.values();
    let asked: Vec<_> = asked
        .filter(|it| Some(it.source.kind) == list.from)
        .collect();
    let failure = asked.iter().find_map(|it| it.failure.as_ref());
    if list.from.is_some() && asked.iter().all(|it| it.answered_at.is_none()) {
        match failure {
            Some(failure) => bail!("the {} are not known: {failure}", list.pane),
            None => bail!("the {} are not known: no host could be asked", list.pane),
        }
    }
    if list.from == Some(SourceKind::Logs) {
        for unread in model.logs.unread() {
            say(format_args!("rmqtop: {unread}"));
        }
    }
    let gaps = [
        (
            SourceKind::Queues,
            model.queues.last().and_then(|it| it.gap(list.pane)),
        ),
        (
            SourceKind::Connections,
            model.connections.last().and_then(|it| it.gap(list.pane)),
        ),
        (
            SourceKind::Channels,
            model.channels.last().and_then(|it| it.gap(list.pane)),
        ),
    ];
    let gap = gaps.into_iter().find(|(kind, _)| Some(*kind) == list.from);
    if let Some(gap) = gap.and_then(|(_, gap)| gap) {
        say(format_args!("rmqtop: {gap}"));
    }
    Ok(())
}

/// The console as it would look now.
fn shown(cluster: &Cluster, model: Model, now: Moment) -> App {
    let setup = Setup::new(&cluster.name, Mode::Monitor(ReadOnly::Session));
    let mut app = App::new(setup, cluster.inventory.clone(), panes());
    app.model = model;
    app.update(Msg::Observed(Vec::new()), now);
    app
}

/// Filters and sorts the list in focus.
fn choose(app: &mut App, args: &ListArgs, now: Moment) -> anyhow::Result<()> {
    let headings = app.list().headings();
    let sorting = match &args.sort {
        None => None,
        Some(wanted) => {
            let Some(sorting) = sorting(wanted, &headings) else {
                let known: Vec<&str> = headings.iter().map(|heading| heading.column).collect();
                let name = wanted.strip_prefix('-').unwrap_or(wanted);
                bail!(
                    "there is no column `{name}`; there are {}",
                    known.join(", ")
                );
            };
            Some(sorting)
        }
    };
    let faults = if args.faults {
        Faults::Only
    } else {
        Faults::Off
    };
    let filter = args.filter.clone();
    app.choose(
        Choice {
            filter,
            faults,
            sorting,
        },
        now,
    );
    if let Some(fault) = app.list_state().fault() {
        bail!("{fault}");
    }
    Ok(())
}

/// The filtered and sorted rows of the focused list.
pub(super) struct Table<'a> {
    rows: &'a dyn Rows,
    columns: &'a [&'static str],
    index: &'a [usize],
}

impl Table<'_> {
    /// Calls `write` with the table of the focused list.
    pub(super) fn with(
        app: &App,
        now: Moment,
        write: impl FnOnce(&Table<'_>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let headings = app.list().headings();
        let columns: Vec<&'static str> = headings.iter().map(|it| it.column).collect();
        write(&Table {
            rows: &*app.list().open(app, app.shown_at(now)),
            columns: &columns,
            index: app.list_state().index(),
        })
    }

    /// Writes an array of objects, one row per line.
    pub(super) fn json(&self, to: &mut impl Write) -> anyhow::Result<()> {
        to.write_all(b"[")?;
        for (number, row) in self.index.iter().enumerate() {
            to.write_all(if number == 0 { b"\n" } else { b",\n" })?;
            let values = self.rows.cells(*row).into_iter().map(|value| match value {
                Value::Number(number) => serde_json::Value::Number(Number::from(number)),
                Value::Signed(number) => serde_json::Value::from(number),
                Value::Rate(rate) => serde_json::Value::from(rate.0),
                Value::Text(text) => serde_json::Value::String(text.into_owned()),
                Value::Ranked(_, word) => serde_json::Value::from(word),
                Value::Unknown => serde_json::Value::Null,
            });
            let names = self.columns.iter().map(ToString::to_string);
            let object: Map<String, serde_json::Value> = names.zip(values).collect();
            serde_json::to_writer(&mut *to, &object)?;
        }
        to.write_all(b"\n]\n")?;
        Ok(to.flush()?)
    }

    /// Writes a header line and the rows.
    pub(super) fn csv(&self, to: &mut impl Write) -> anyhow::Result<()> {
        let mut to = csv::Writer::from_writer(to);
        let fault = |error: csv::Error| {
            let words = error.to_string();
            if let csv::ErrorKind::Io(error) = error.into_kind() {
                anyhow::Error::from(error)
            } else {
                anyhow::anyhow!(words)
            }
        };
        to.write_record(self.columns).map_err(fault)?;
        for row in self.index {
            let cells = self.rows.cells(*row);
            let cells = cells.iter().map(|value| word(value, ""));
            to.write_record(cells).map_err(fault)?;
        }
        Ok(to.flush()?)
    }

    fn text(&self, to: &mut impl Write, out: &Out) -> anyhow::Result<()> {
        let mut widths: Vec<usize> = self.columns.iter().map(|name| name.len()).collect();
        for row in self.index {
            for (width, value) in widths.iter_mut().zip(self.rows.cells(*row)) {
                *width = text::width(&word(&value, "–")).max(*width);
            }
        }
        let heading = self.columns.iter().zip(&widths);
        let heading = heading.map(|(name, width)| format!("{:<width$}", name.to_uppercase()));
        let heading = heading.collect::<Vec<_>>().join("  ");
        writeln!(to, "{}", out.dim(heading.trim_end()))?;
        for row in self.index {
            let cells = self.rows.cells(*row).into_iter().zip(&widths);
            let cells = cells.map(|(value, width)| {
                let word = word(&value, "–");
                let gap = " ".repeat(width.saturating_sub(text::width(&word)));
                if matches!(value, Value::Number(_) | Value::Signed(_) | Value::Rate(_)) {
                    format!("{gap}{word}")
                } else {
                    format!("{word}{gap}")
                }
            });
            let line = cells.collect::<Vec<_>>().join("  ");
            writeln!(to, "{}", line.trim_end())?;
        }
        Ok(to.flush()?)
    }
}

fn word(value: &Value<'_>, unknown: &str) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        Value::Signed(number) => number.to_string(),
        Value::Rate(rate) => format!("{:.2}", rate.0),
        Value::Text(text) => text.to_string(),
        Value::Ranked(_, word) => (*word).to_owned(),
        Value::Unknown => unknown.to_owned(),
    }
}
