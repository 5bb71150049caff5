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
use rmqtop_console::{App, Event, Msg, Run, Setup};
use rmqtop_diagnosis::Finding;
use rmqtop_diagnosis::rules::flow::coverage;
use rmqtop_executor::{StateDir, journal};
use rmqtop_model::text::escape::markdown;
use rmqtop_model::text::format;
use rmqtop_model::{Mode, Moment, ReadOnly, Rmqtop, Without, clock, input};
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
    let (found, _) = kept::review(&cluster.name, &app.model, chronicle.as_deref(), now);
    app.update(Msg::Ticked, now);
    let journals = journal::list(&StateDir::of_user().map_err(failed)?)?;
    let runs = journals
        .iter()
        .filter_map(|(_, record)| record.as_ref().ok());
    let mut lines = sections(&app, &found, runs, now);
    lines.splice(
        1..1,
        chronicle
            .iter()
            .flat_map(|chronicle| post_mortem::sections(&app, chronicle)),
    );
    let text = lines.join("\n") + "\n";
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
    let runs = app
        .runs
        .sorted()
        .into_iter()
        .filter_map(|(_, run)| run.as_ref().ok());
    let mut lines = sections(
        app,
        &app.findings,
        runs.map(|run: &Run| &run.record),
        app.shown_at(now),
    );
    let entries = app
        .changes
        .entries()
        .filter(|it| !matches!(it.what, Event::Run { .. }));
    let rows = entries.take(CHANGES).map(|it| {
        [
            time(app, it.at.wall),
            it.words(),
            it.cause.clone().unwrap_or_default(),
        ]
    });
    lines.extend(["", "## Timeline", ""].map(str::to_owned));
    lines.extend(table(
        ["time", "change", "cause"],
        rows,
        "Nothing has changed since the console was started.",
    ));
    lines.join("\n") + "\n"
}

fn time(app: &App, at: Timestamp) -> String {
    at.to_zoned_datetime(app.setup.zone.clone())
        .strftime("%F %T")
        .to_string()
}

fn table<const N: usize>(
    headings: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
    none: &str,
) -> Vec<String> {
    let line =
        |cells: [String; N]| format!("| {} |", cells.map(|cell| markdown(&cell)).join(" | "));
    let mut lines: Vec<String> = rows.map(line).collect();
    if lines.is_empty() {
        return vec![none.to_owned()];
    }
    lines.splice(
        ..0,
        [
            line(headings.map(str::to_owned)),
            format!("|{}", "---|".repeat(N)),
        ],
    );
    lines
}

fn known(figure: Option<String>) -> String {
    figure.unwrap_or_else(|| "not known".to_owned())
}

fn sections<'a>(
    app: &App,
    found: &[Finding],
    runs: impl Iterator<Item = &'a RunRecord>,
    now: Moment,
) -> Vec<String> {
    let taken = now.wall.to_zoned_datetime(app.setup.zone.clone());
    let mut lines = vec![format!(
        "# {}, {}",
        markdown(&app.setup.cluster),
        taken.strftime("%F %T %Z")
    )];
    lines.extend(["", "## Findings", ""].map(str::to_owned));
    if found.iter().all(Finding::is_note) {
        lines.extend([
            coverage::growing_backlog(&app.model, now).map_or_else(
                || format!("Nothing is wrong{}.", coverage::unseen(&app.model, now)),
                |growing| format!("The queue {}.", markdown(&growing)),
            ),
            String::new(),
        ]);
    }
    lines.extend(found.iter().flat_map(|it| finding(app, it)));
    lines.pop_if(|line| line.is_empty());
    lines.extend(["", "## State", ""].map(str::to_owned));
    lines.extend(state(app, now));
    let is_listed = |run: &&RunRecord| {
        run.plan.cluster == app.setup.cluster
            && (run.started >= now.earlier(DAY).wall || run.closed().is_none())
    };
    let rows = runs.filter(is_listed).map(|run| {
        let action = &run.plan.action;
        let target = action.acts_on().named().map(|(_, name)| format!(" {name}"));
        let outcome = run.outcome.as_ref().map(|it| words::run(it).words);
        [
            time(app, run.started),
            format!("{}{}", action.runbook(), target.unwrap_or_default()),
            outcome.unwrap_or_else(|| {
                if run.abandoned.is_some() {
                    "abandoned"
                } else {
                    "unfinished"
                }
                .to_owned()
            }),
            run.who.clone(),
            run.run.to_string(),
        ]
    });
    lines.extend(["", "## Runs", ""].map(str::to_owned));
    lines.extend(table(
        ["started", "runbook", "outcome", "by", "id"],
        rows,
        "None from this machine in the last 24 hours.",
    ));
    lines
}

fn finding(app: &App, finding: &Finding) -> Vec<String> {
    if finding.is_in_family {
        return Vec::new();
    }
    let title = markdown(&finding.title);
    if finding.consequence_of.is_some() {
        return vec![format!("  - also: {title}")];
    }
    let report = finding.report();
    let since = report
        .first_seen
        .map(|at| format!(", since {}", time(app, at)));
    let head = format!(
        "- **{}**: {title} ({}{})",
        finding.severity,
        finding.id(),
        since.unwrap_or_default()
    );
    let command = finding
        .command()
        .map(|it| format!("next: {}", app.model.aim.bare(Rmqtop::run(it))));
    let details = report
        .accepted
        .into_iter()
        .chain(report.evidence)
        .chain(report.causes)
        .chain(command);
    let details = details.map(|line| format!("  - {}", markdown(&line)));
    std::iter::once(head).chain(details).collect()
}

fn state(app: &App, now: Moment) -> Vec<String> {
    let (model, totals) = (&app.model, app.model.figures(now));
    let (count, rate) = (
        |it: Option<u64>| known(it.map(format::count)),
        |it: Option<f64>| known(it.map(format::rate)),
    );
    let reach = model
        .reach(&Without::default(), now)
        .into_iter()
        .map(|it| it.to_string());
    let withheld = match totals.withheld() {
        Some(withheld @ 1..) => format!(", {} delayed or held back", format::count(withheld)),
        Some(0) | None => String::new(),
    };
    let facts = std::iter::once(model.capability(now).words())
        .chain(reach)
        .chain([
            format!(
                "messages: in {}, out {}, {} ready, {} unacknowledged{withheld}",
                rate(totals.publish_rate),
                rate(totals.deliver_rate),
                count(model.waiting_messages(totals.ready)),
                count(totals.unacknowledged)
            ),
            format!(
                "queues: {}, connections: {}",
                count(model.queue_count(now)),
                count(model.connection_count(now))
            ),
        ]);
    let mut lines: Vec<String> = facts.map(|fact| format!("- {}", markdown(&fact))).collect();
    lines.push(String::new());
    lines.extend(nodes(app, now));
    let queues = app.leading_queues().take(QUEUES).map(|line| {
        let row = &line.row;
        let it = row.figures();
        [
            line.name(),
            row.vhost.to_string(),
            count(it.ready.filter(|_| !row.is_stream())),
            count(it.unacknowledged),
            count(it.consumers),
        ]
    });
    lines.push(String::new());
    lines.extend(table(
        ["queue", "vhost", "ready", "unacked", "consumers"],
        queues,
        "No queue is listed.",
    ));
    lines
}

fn nodes(app: &App, now: Moment) -> Vec<String> {
    let nodes = app.model.nodes(now).into_iter().map(|node| {
        let bytes = |it: Option<u64>| known(it.map(format::bytes));
        let (memory, disk) = (
            node.stats.and_then(|it| it.memory_used),
            node.stats.and_then(|it| it.disk_free),
        );
        [
            node.name.to_string(),
            words::node(&node).words,
            bytes(memory),
            bytes(disk),
        ]
    });
    table(
        ["node", "state", "memory", "disk free"],
        nodes,
        "No node is known.",
    )
}
