//! `rmqtop report` and `:report`: the state, the findings, the runs and the console's timeline as Markdown.
//! A run is named without its arguments, which may quote messages.

mod post_mortem;

use super::console::save::create_private;
use super::{history, kept, status};
use crate::args::options::Options;
use crate::args::time_range::{TimeRange, since_help};
use crate::output::{Out, announce, failed, say};
use anyhow::Context;
use clap::Args;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_console::panes::panes;
use rmqtop_console::widgets::words;
use rmqtop_console::{App, Event, Msg, Setup};
use rmqtop_diagnosis::Finding;
use rmqtop_diagnosis::rules::flow::coverage;
use rmqtop_executor::{StateDir, journal};
use rmqtop_model::text::format;
use rmqtop_model::{
    Document, DocumentFormat, Markup, Mode, Moment, ReadOnly, Rmqtop, Without, clock, input,
};
use rmqtop_runbooks::RunRecord;
use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Runs that have ended are listed for this long.
const DAY: Duration = Duration::from_hours(24);
const QUEUES: usize = 10;
const CHANGES: usize = 200;

/// Options of `report`.
#[derive(Debug, Args)]
#[command(mut_arg("since", |arg| arg.help(since_help("Draft a post-mortem of the incidents from this time on"))))]
pub struct ReportArgs {
    /// Write it to this new file instead of standard output
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
    #[command(flatten)]
    time: TimeRange,
}

pub(crate) async fn run(options: &Options, args: &ReportArgs, out: &Out) -> anyhow::Result<u8> {
    let window = args.time.window()?;
    let cluster = &options.cluster_to_ask()?;
    announce(cluster);
    let setup = Setup {
        zone: TimeZone::system(),
        ..Setup::new(&cluster.name, Mode::Monitor(ReadOnly::Session))
    };
    let mut app = App::new(setup, cluster.inventory.clone(), panes());
    let chronicle = match window {
        Some(window) => Some(Arc::new(
            Box::pin(history::gather(out.engine(cluster), window, Vec::new())).await,
        )),
        None => None,
    };
    app.model = status::survey_with(out.engine(cluster), &[]).await;
    let now = clock::now();
    if let Some(chronicle) = &chronicle {
        app.model.changes.learn_earlier(&chronicle.changes);
    }
    let (found, _) = kept::review(&cluster.name, &app.model, now);
    app.update(Msg::Ticked, now);
    let journals = journal::list(&StateDir::of_user().map_err(failed)?)?;
    let runs = journals
        .iter()
        .filter_map(|(_, record)| record.as_ref().ok());
    let mut document = new_report(&app, now);
    if let Some(chronicle) = &chronicle {
        post_mortem::write(&mut document, &app, chronicle);
    }
    write_findings(&mut document, &app, &found, now);
    write_state(&mut document, &app, now);
    write_runs(&mut document, &app, runs, now);
    let text = document.into_text();
    let Some(path) = args.output.as_ref().map(input::typed_path) else {
        return Ok(std::io::stdout().write_all(text.as_bytes()).map(|()| 0)?);
    };
    let file = create_private(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))?;
    say(format_args!("saved {}", path.display()));
    Ok(0)
}

/// The report of a console.
pub(super) fn of_console(app: &App, now: Moment) -> String {
    let now = app.shown_at(now);
    let runs = app.runs.sorted().into_iter();
    let runs = runs.filter_map(|(_, run)| Some(&run.as_ref().ok()?.record));
    let mut document = new_report(app, now);
    write_findings(&mut document, app, &app.findings, now);
    write_state(&mut document, app, now);
    write_runs(&mut document, app, runs, now);
    write_timeline(&mut document, app);
    document.into_text()
}

fn new_report(app: &App, now: Moment) -> Document {
    let taken = now.wall.to_zoned_datetime(app.setup.zone.clone());
    Document::titled(
        DocumentFormat::Markdown,
        &format!("{}, {}", app.setup.cluster, taken.strftime("%F %T %Z")),
    )
}

fn write_findings(document: &mut Document, app: &App, findings: &[Finding], now: Moment) {
    document.section("Findings");
    if findings.iter().all(Finding::is_note) {
        document.paragraph(match coverage::growing_backlog(&app.model, now) {
            Some(growing) => format!("The queue {growing}."),
            None => format!("Nothing is wrong{}.", coverage::unseen(&app.model, now)),
        });
    }
    for finding in findings {
        if finding.is_in_family {
            continue;
        }
        if finding.consequence_of.is_some() {
            document.subitem(format!("also: {}", finding.title));
        } else {
            write_finding(document, app, finding);
        }
    }
}

fn write_finding(document: &mut Document, app: &App, finding: &Finding) {
    let report = finding.report();
    let since = match report.first_seen {
        Some(at) => format!(", since {}", time(app, at)),
        None => String::new(),
    };
    let title = format!("{} ({}{since})", finding.title, finding.id());
    document.item(Markup::bold(&finding.severity.to_string()).then(": ", title));
    for line in report
        .accepted
        .iter()
        .chain(&report.evidence)
        .chain(&report.causes)
    {
        document.subitem(line);
    }
    if let Some(command) = finding.command() {
        document.subitem(format!(
            "next: {}",
            app.model.aim.bare(Rmqtop::run(command))
        ));
    }
}

fn write_state(document: &mut Document, app: &App, now: Moment) {
    let model = &app.model;
    let totals = model.figures(now);
    document.section("State");
    document.item(model.capability(now).words());
    for reach in model.reach(&Without::default(), now) {
        document.item(reach.to_string());
    }
    let withheld = match totals.withheld() {
        Some(withheld @ 1..) => format!(", {} delayed or held back", format::count(withheld)),
        Some(0) | None => String::new(),
    };
    document.item(format!(
        "messages: in {}, out {}, {} ready, {} unacknowledged{withheld}",
        known(totals.publish_rate, format::rate),
        known(totals.deliver_rate, format::rate),
        known(model.waiting_messages(totals.ready), format::count),
        known(totals.unacknowledged, format::count)
    ));
    document.item(format!(
        "queues: {}, connections: {}",
        known(model.queue_count(now), format::count),
        known(model.connection_count(now), format::count)
    ));
    write_nodes(document, app, now);
    write_queues(document, app);
}

fn write_nodes(document: &mut Document, app: &App, now: Moment) {
    let mut rows = Vec::new();
    for node in app.model.nodes(now) {
        rows.push([
            node.name.to_string(),
            words::node(&node).words,
            known(
                node.stats.and_then(|stats| stats.memory_used),
                format::bytes,
            ),
            known(node.stats.and_then(|stats| stats.disk_free), format::bytes),
        ]);
    }
    let headings = ["node", "state", "memory", "disk free"];
    document.table_or(headings, rows, "No node is known.");
}

fn write_queues(document: &mut Document, app: &App) {
    let mut rows = Vec::new();
    for line in app.leading_queues().take(QUEUES) {
        let figures = line.row.figures();
        let ready = if line.row.is_stream() {
            None
        } else {
            figures.ready
        };
        rows.push([
            line.name(),
            line.row.vhost.to_string(),
            known(ready, format::count),
            known(figures.unacknowledged, format::count),
            known(figures.consumers, format::count),
        ]);
    }
    let headings = ["queue", "vhost", "ready", "unacked", "consumers"];
    document.table_or(headings, rows, "No queue is listed.");
}

fn write_runs<'a>(
    document: &mut Document,
    app: &App,
    runs: impl Iterator<Item = &'a RunRecord>,
    now: Moment,
) {
    let mut rows = Vec::new();
    for run in runs {
        let is_current = run.started >= now.earlier(DAY).wall || run.closed().is_none();
        if run.plan.cluster != app.setup.cluster || !is_current {
            continue;
        }
        let action = &run.plan.action;
        let runbook = match action.acts_on().named() {
            Some((_, name)) => format!("{} {name}", action.runbook()),
            None => action.runbook().to_string(),
        };
        let outcome = match &run.outcome {
            Some(outcome) => words::run(outcome).words,
            None if run.abandoned.is_some() => "abandoned".to_owned(),
            None => "unfinished".to_owned(),
        };
        rows.push([
            time(app, run.started),
            runbook,
            outcome,
            run.who.clone(),
            run.run.to_string(),
        ]);
    }
    document.section("Runs");
    let headings = ["started", "runbook", "outcome", "by", "id"];
    document.table_or(
        headings,
        rows,
        "None from this machine in the last 24 hours.",
    );
}

fn write_timeline(document: &mut Document, app: &App) {
    let entries = app.changes.entries();
    let changes = entries.filter(|entry| !matches!(entry.what, Event::Run { .. }));
    let mut rows = Vec::new();
    for change in changes.take(CHANGES) {
        let cause = change.cause.clone().unwrap_or_default();
        rows.push([time(app, change.at.wall), change.words(), cause]);
    }
    document.section("Timeline");
    let if_empty = "Nothing has changed since the console was started.";
    document.table_or(["time", "change", "cause"], rows, if_empty);
}

fn time(app: &App, at: Timestamp) -> String {
    at.to_zoned_datetime(app.setup.zone.clone())
        .strftime("%F %T")
        .to_string()
}

fn known<T>(figure: Option<T>, format: fn(T) -> String) -> String {
    figure.map_or_else(|| "not known".to_owned(), format)
}
