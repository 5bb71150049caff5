//! Owns `rmqtop queues`, `nodes`, `connections` and similar commands: a pane's rows for scripts,
//! with the same columns, filter and sorting. Rows are streamed, as there may be 100,000 of them.

mod given_logs;
mod log_search;
mod names;
mod table;
mod undecoded;

pub(crate) use names::list_names;
pub(super) use table::Table;

use super::status::look;
use crate::args::broker_log;
use crate::args::options::Options;
use crate::args::time_range::{TimeRange, since_help};
use crate::output::{Out, say};
use anyhow::{Context, bail};
use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand, ValueEnum};
use log_search::LogSearch;
use rmqtop_connections::Cluster;
use rmqtop_console::panes::{panes, printable, queues};
use rmqtop_console::state::views::sorting;
use rmqtop_console::{App, Faults, ListChoice, Loaded, Msg, Setup};
use rmqtop_executor::Engine;
use rmqtop_executor::engine::empty_model;
use rmqtop_model::Window;
use rmqtop_model::{
    Mode, Model, Moment, Observation, QueuePage, ReadOnly, SourceKind, Subject, clock,
};
use rmqtop_sources::QueueExport;
use std::collections::BTreeSet;
use std::io::{self, BufWriter};
use std::path::PathBuf;
use table::Printer;
use undecoded::{ensure_decoded, undecoded_rows};

const ONLY_MESSAGES: &str = "rmqtop: with this many queues only messages are counted; --sort consumers asks for every figure";

/// The columns of queues that the Prometheus plugin can fill alone.
const SWEPT: [&str; 4] = ["queue", "vhost", "ready", "unacked"];

/// Options of the lists.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// Only rows with this text; !TEXT for rows without it, =TEXT for a whole name, -f TEXT for its
    /// letters in order, ~PATTERN for a regular expression, COLUMN:TEXT for one column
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
    /// Only these columns, in this order. With very many queues, queue,vhost,ready,unacked costs the
    /// broker least
    #[arg(long, value_name = "COLUMN,…", value_delimiter = ',')]
    pub columns: Vec<String>,
    /// Only rows with a fault
    #[arg(long)]
    pub faults: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t = ListFormat::Table)]
    pub format: ListFormat,
}

/// Options of the lists that may have a column of virtual hosts.
#[derive(Debug, Args)]
pub struct VhostListArgs {
    #[command(flatten)]
    list: ListArgs,
    /// Only the rows of this virtual host
    #[arg(long, value_name = "VHOST")]
    vhost: Option<String>,
}

/// Options of `logs`.
#[derive(Debug, Args)]
#[command(mut_arg("since", |arg| arg.help(since_help("Search the logs from this time on [default: the last entries; with a filter, 24h]"))))]
pub struct LogsArgs {
    #[command(flatten)]
    list: ListArgs,
    #[command(flatten)]
    time: TimeRange,
    #[arg(long, value_name = "FILE", num_args = 1.., help = broker_log::HELP)]
    broker_log: Vec<PathBuf>,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ListFormat {
    /// Human-readable text
    #[value(alias = "text")]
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
    Queues(VhostListArgs),
    /// The connections, each with the load balancer through which it came
    Connections(VhostListArgs),
    /// The channels, with their prefetch and what is not acknowledged
    Channels(VhostListArgs),
    /// The policies, each with the queues that it matches
    Policies(VhostListArgs),
    /// The hosts, with their services, load, memory, disks and clock
    Hosts(ListArgs),
    /// What RabbitMQ, HAProxy and keepalived logged on every host
    Logs(LogsArgs),
    /// The rows of any pane: queues, usage, applications, exchanges, bindings, users, haproxy, vip, …
    List {
        /// The pane, by its name in the console
        #[arg(value_parser = PossibleValuesParser::new(list_names()))]
        pane: String,
        /// Options of the lists.
        #[command(flatten)]
        args: VhostListArgs,
    },
}

/// A list to print: its pane, the source of its rows, and which of them were asked for.
#[derive(Debug, Clone, Copy)]
struct Printed<'a> {
    pane: &'a str,
    from: Option<SourceKind>,
    vhost: Option<&'a str>,
    window: Option<Window>,
}

/// Polls the sources that the focused list needs and that have not been polled yet.
async fn ask(engine: &Engine, app: &App, list: Printed<'_>, args: &ListArgs) -> Vec<Observation> {
    let mut wanted = app.list().asks(app).to_vec();
    if list.from != Some(SourceKind::Queues) {
        wanted.extend(list.from);
    } else if !app.model.needs_sweep() {
        wanted.clear();
    } else if needs_statistics(app, args) {
        wanted = vec![SourceKind::Statistics];
    } else {
        wanted.push(SourceKind::Depths);
        if args.columns.is_empty() {
            say(ONLY_MESSAGES);
        }
    }
    if wanted.iter().any(|kind| kind.names_clients()) {
        wanted.extend([SourceKind::Sessions, SourceKind::Subscriptions]);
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

pub(crate) async fn run(options: &Options, command: &ListCommand, out: &Out) -> anyhow::Result<u8> {
    let (list, args) = command.parts()?;
    if let ListCommand::Logs(logs) = command
        && !logs.broker_log.is_empty()
    {
        return given_logs::run(&logs.broker_log, list, args, out);
    }
    poll(&options.cluster_to_ask()?, list, args, out).await
}

/// Polls the sources once and prints the rows.
async fn poll(
    cluster: &Cluster,
    list: Printed<'_>,
    args: &ListArgs,
    out: &Out,
) -> anyhow::Result<u8> {
    let engine = out.engine(cluster);
    let is_of_queues = list.from == Some(SourceKind::Queues);
    let need = Need::of(cluster, list, args)?;
    if list.from == Some(SourceKind::Logs)
        && (list.window.is_some() || args.faults || !args.filter.is_empty())
    {
        let engine = &engine;
        return Box::pin(
            LogSearch {
                engine,
                list,
                args,
                out,
            }
            .run(),
        )
        .await;
    }
    if is_of_queues
        && need.is_swept
        && let Some(page) = engine.fleet.sweep_queues().await
    {
        engine.close();
        return print(&of_page(cluster, page, list, args)?, list, args, out).map(|()| 0);
    }
    if is_of_queues && need.can_stream {
        let export = engine.fleet.export_queues().await;
        let export = export.map_err(|why| anyhow::anyhow!("the queues are not known: {why}"));
        if let Some(export) = export.inspect_err(|_| engine.close())? {
            engine.close();
            return stream(cluster, export, list, args, out).map(|()| 0);
        }
    }
    let model = first_look(&engine, list).await;
    let mut app = shown(cluster, model, list, args)?;
    let seen = ask(&engine, &app, list, args).await;
    engine.close();
    app.update(Msg::Observed(seen), clock::now());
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
    say_gap(&app, list);
    print(&app, list, args, out)?;
    ensure_decoded(undecoded_rows(&app, list), list).map(|()| 0)
}

async fn first_look(engine: &Engine, list: Printed<'_>) -> Model {
    match list.pane {
        // Queue rows need no other source, and a dead host must not delay them.
        "queues" => engine.survey(|kind| kind == SourceKind::Queues).await,
        // Other queries would show as the broker's work.
        "usage" => engine.survey(|kind| kind == SourceKind::Management).await,
        _ => look(engine).await,
    }
}

fn say_gap(app: &App, list: Printed<'_>) {
    let now = clock::now();
    for gap in app
        .model
        .usage
        .last()
        .iter()
        .filter(|_| list.pane == "usage")
        .flat_map(|report| &report.gaps)
    {
        say(format_args!("rmqtop: {gap}"));
    }
    let gap = match list.pane {
        "publishers" => app.model.publisher_gap(now),
        "readers" => app.model.reader_gap(now),
        _ => None,
    };
    if let Some(gap) = gap {
        say(format_args!("rmqtop: {gap}"));
    }
}

fn print(app: &App, list: Printed<'_>, args: &ListArgs, out: &Out) -> anyhow::Result<()> {
    let mut to = BufWriter::new(io::stdout().lock());
    let mut printer = Printer::new(args.format);
    Table::of_vhost(
        app,
        &printed_columns(app, args),
        list.vhost,
        clock::now(),
        |table| {
            if args.format == ListFormat::Table {
                printer.measure(table);
            }
            printer.print(table, &mut to, Some(out))
        },
    )?;
    printer.end(&mut to)
}

/// The console with only these queues.
fn of_page(
    cluster: &Cluster,
    page: QueuePage,
    list: Printed<'_>,
    args: &ListArgs,
) -> anyhow::Result<App> {
    let mut model = empty_model(cluster);
    model.queues.succeed(page, clock::now());
    shown(cluster, model, list, args)
}

/// The cheaper ways in which very many queues could be printed.
#[derive(Debug, Clone, Copy)]
struct Need {
    /// The Prometheus plugin has all that is needed.
    is_swept: bool,
    /// Rows can be printed as they are read: sorting needs all at once, and a filter may need statistics.
    can_stream: bool,
}

impl Need {
    /// Also checks the arguments, before anything is asked.
    fn of(cluster: &Cluster, list: Printed<'_>, args: &ListArgs) -> anyhow::Result<Self> {
        let mut app = shown(cluster, empty_model(cluster), list, args)?;
        let headings = app.list().headings();
        if list.vhost.is_some() && headings.iter().all(|heading| heading.column != "vhost") {
            bail!("{} has no column `vhost`; use --filter instead", list.pane);
        }
        if let Some((column, rest)) = args
            .filter
            .find(['=', '<', '>'])
            .map(|at| args.filter.split_at(at))
            && headings.iter().any(|heading| heading.column == column)
        {
            say(format_args!(
                "rmqtop: this looks for the whole text; to compare the column, write --filter '{column}:{rest}'"
            ));
        }
        app.model.counts_apart = true;
        Ok(Self {
            is_swept: needs_only(&SWEPT, &app, args),
            can_stream: args.sort.is_none() && !needs_statistics(&app, args),
        })
    }
}

/// Whether nothing but these columns is printed, sorted by or searched.
fn needs_only(columns: &[&str], app: &App, args: &ListArgs) -> bool {
    let (choice, headings) = (&app.list_state().choice, app.list().headings());
    let searches_rows = !choice.filter.is_empty() && choice.searched(&headings).is_none();
    let printed = args.columns.iter().map(String::as_str);
    !(args.columns.is_empty() || args.faults || searches_rows)
        && printed
            .chain(choice.uses(&headings))
            .all(|column| columns.contains(&column))
}

/// Whether the chosen columns, the sorting or the filter need more than the number of messages.
fn needs_statistics(app: &App, args: &ListArgs) -> bool {
    let is_chosen = args
        .columns
        .iter()
        .any(|it| queues::STATISTICS.contains(&it.as_str()));
    is_chosen || app.list().asks(app).contains(&SourceKind::Statistics)
}

/// Prints very many queues, with only one page of them in memory at a time.
fn stream(
    cluster: &Cluster,
    mut export: QueueExport,
    list: Printed<'_>,
    args: &ListArgs,
    out: &Out,
) -> anyhow::Result<()> {
    if args.columns.is_empty() {
        say(ONLY_MESSAGES);
    }
    if let Some(gap) = export.extent.gap(list.pane) {
        say(format_args!("rmqtop: {gap}"));
    }
    let now = clock::now();
    let with = |page| of_page(cluster, page, list, args);
    let columns = printed_columns(&with(QueuePage::default())?, args);
    let (mut printer, mut to) = (
        Printer::new(args.format),
        BufWriter::new(io::stdout().lock()),
    );
    if args.format == ListFormat::Table {
        export.pages(|page| {
            Table::of_vhost(&with(page)?, &columns, list.vhost, now, |table| {
                printer.measure(table);
                Ok(())
            })
        })?;
    }
    export.pages(|page| {
        Table::of_vhost(&with(page)?, &columns, list.vhost, now, |table| {
            printer.print(table, &mut to, Some(out))
        })
    })?;
    printer.end(&mut to)?;
    ensure_decoded(export.extent.skipped_rows, list)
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

/// The console as it would look now, with this list in focus, filtered and sorted.
fn shown(
    cluster: &Cluster,
    model: Model,
    list: Printed<'_>,
    args: &ListArgs,
) -> anyhow::Result<App> {
    let now = clock::now();
    let setup = Setup::new(&cluster.name, Mode::Monitor(ReadOnly::Session));
    let mut app = App::new(setup, cluster.inventory.clone(), panes());
    app.model = model;
    app.update(Msg::Observed(Vec::new()), now);
    let pane = printable(list.pane).context("there is no such pane")?;
    app.update(Msg::TabClicked(pane), now);
    if app.list().headings().is_empty()
        || (list.pane == "usage" && args.filter.starts_with("node:"))
    {
        app.next_list();
    }
    if args.format != ListFormat::Table {
        app.ungroup_applications(now);
    }
    choose(&mut app, args, now)?;
    Ok(app)
}

/// Filters and sorts the list in focus.
fn choose(app: &mut App, args: &ListArgs, now: Moment) -> anyhow::Result<()> {
    let headings = app.list().headings();
    let known: Vec<&str> = headings.iter().map(|heading| heading.column).collect();
    let sorting = args.sort.as_ref().and_then(|it| sorting(it, &headings));
    let unsorted = args.sort.as_deref().filter(|_| sorting.is_none());
    let mut named = args.columns.iter().map(String::as_str);
    let unknown = named.find(|name| !known.contains(name));
    if let Some(name) = unknown.or(unsorted.map(|it| it.strip_prefix('-').unwrap_or(it))) {
        bail!(
            "there is no column `{name}`; there are {}",
            known.join(", ")
        );
    }
    let mut chosen = BTreeSet::new();
    if let Some(name) = args.columns.iter().find(|name| !chosen.insert(*name)) {
        bail!("the column `{name}` is named twice");
    }
    let faults = if args.faults {
        Faults::Only
    } else {
        Faults::Off
    };
    let filter = args.filter.clone();
    app.choose(
        ListChoice {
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

/// People see a family from the names themselves, so only scripts get that column unasked.
fn printed_columns(app: &App, args: &ListArgs) -> Vec<String> {
    if args.format != ListFormat::Table || !args.columns.is_empty() {
        return args.columns.clone();
    }
    let all = app
        .list()
        .headings()
        .into_iter()
        .map(|heading| heading.column);
    all.filter(|column| *column != "family")
        .map(str::to_owned)
        .collect()
}
