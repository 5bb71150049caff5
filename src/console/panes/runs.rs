//! Owns the table of runs: those of this console, of the command line, and of earlier days, from
//! their journals. Below it are details of the selected one.

use super::{PaneSpec, say, titled, unanswered};
use crate::details::Page;
use crate::details::preview::draw_with_table;
use crate::dialogs::procedure::view;
use crate::dialogs::run::step_lines;
use crate::keys::command::CommandSpec;
use crate::runbooks::run_list;
use crate::runbooks::run_progress::Run;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::Listing;
use crate::widgets::table::Column;
use crate::widgets::words::{self, Mark};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::{Moment, RunId, Subject};
use rmqtop_runbooks::{Action, ProcedureRecord, RunRecord};
use std::borrow::Cow;
use std::time::Duration;

/// The pane.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Runs",
        short: "Runs",
        command: CommandSpec::pane(
            "runs",
            &["9"],
            "Every run, current and past: those of this machine, and those that the hosts know.",
        ),
        hint: "",
        list: &RunsTable,
        beside: None,
        runbook: None,
    },
    draw,
    // A run opens in a view of its own.
    detail: |page, thing| page.part(thing),
};

/// A run in the list.
#[derive(Debug, Clone, Copy)]
struct RunRow<'a> {
    id: &'a RunId,
    journal: Journal<'a>,
}

#[derive(Debug, Clone, Copy)]
enum Journal<'a> {
    /// What is known about the run, or why its journal cannot be read.
    Run(&'a Result<Run, String>),
    Procedure(&'a ProcedureRecord),
}

/// What a run and a procedure have in common.
struct Facts<'a> {
    runbook: &'a str,
    started: jiff::Timestamp,
    took: Duration,
    who: &'a str,
    cluster: &'a str,
}

impl<'a> RunRow<'a> {
    fn run(&self) -> Option<&'a Run> {
        match self.journal {
            Journal::Run(run) => run.as_ref().ok(),
            Journal::Procedure(_) => None,
        }
    }

    fn record(&self) -> Option<&'a RunRecord> {
        Some(&self.run()?.record)
    }

    fn facts(&self) -> Option<Facts<'a>> {
        if let Journal::Procedure(record) = self.journal {
            return Some(Facts {
                runbook: "procedure",
                started: record.started,
                took: record
                    .last_event
                    .duration_since(record.started)
                    .unsigned_abs(),
                who: &record.who,
                cluster: &record.source.cluster,
            });
        }
        self.record().map(|record| Facts {
            runbook: record.plan.action.runbook(),
            started: record.started,
            took: record.elapsed,
            who: &record.who,
            cluster: &record.plan.cluster,
        })
    }

    /// The thing that the run changes.
    fn on(&self) -> Option<String> {
        if let Journal::Procedure(record) = self.journal {
            return Some(record.name());
        }
        let action = &self.record()?.plan.action;
        Some(if let Some((_, name)) = action.acts_on().named() {
            name.to_owned()
        } else if let Action::QueuePurge { .. }
        | Action::QueueDelete { .. }
        | Action::QueueLook { .. } = action
        {
            match (action.source_queues(), action.queue_pattern()) {
                ([one], _) => one.to_string(),
                (_, Some(_)) => "matching queues".to_owned(),
                (several, None) => count(several.len(), "queue"),
            }
        } else if let Action::ConnectionClose { connections, .. } = action {
            count(connections.len(), "connection")
        } else {
            "the cluster".to_owned()
        })
    }
}

#[derive(Debug)]
struct RunsTable;

#[rustfmt::skip]
impl Listing for RunsTable {
    type Row<'a> = RunRow<'a>;

    const ID: &'static str = "runs";
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("state", "STATE", 'S', |it| Value::text(mark(it).words), state).words(14),
        Column::<Self>::new("runbook", "RUNBOOK", 'B', |it| it.facts().map(|r| r.runbook).into(), runbook).names(9, 18),
        Column::<Self>::new("on", "ON", 'O', |it| it.on().into(), on).names(8, 40),
        Column::<Self>::new("started", "STARTED", 'T', |it| it.facts().map_or(Value::Unknown, |r| Value::Time(r.started)), started).words(16).drops(1),
        Column::<Self>::new("took_ms", "TOOK", 'K', |it| it.facts().map(|r| r.took).into(), took).figures(format::AGE_WIDTH).drops(2),
        Column::<Self>::new("by", "BY", 'Y', |it| it.facts().map(|r| r.who).into(), by).names(4, 24).drops(3),
        Column::<Self>::new("cluster", "CLUSTER", 'C', |it| it.facts().map(|r| r.cluster).into(), cluster).names(7, 20).drops(5),
        Column::<Self>::new("run", "RUN", 'U', |it| Value::text(it.id.to_string()), id).names(20, 20).drops(4),
        Column::<Self>::new("undo", "UNDO", 'N', |row| Value::text(undo(row)), |row, scene| vec![scene.span(Role::Dim, undo(row))]).words(4),
    ];

    fn rows(app: &App, at: Moment) -> Cow<'_, [RunRow<'_>]> {
        let runs = app.runs.sorted().into_iter();
        let is_ahead = |row: &RunRow<'_>| app.is_in_past() && row.facts().is_some_and(|r| r.started > at.wall);
        let mut rows: Vec<RunRow<'_>> = runs.map(|(id, run)| RunRow { id, journal: Journal::Run(run) }).collect();
        for (id, record) in &app.procedures.records {
            let is_older = |row: &RunRow<'_>| row.id < id && !row.run().is_some_and(Run::is_live);
            let place = rows.iter().position(is_older).unwrap_or(rows.len());
            rows.insert(place, RunRow { id, journal: Journal::Procedure(record) });
        }
        rows.retain(|row| !is_ahead(row));
        rows.into()
    }

    fn subject(row: &RunRow<'_>) -> Subject {
        Subject::Run(row.id.clone())
    }

    fn health(row: &RunRow<'_>) -> Health {
        match row.journal {
            Journal::Run(run) => run_list::health(run),
            Journal::Procedure(record) => Health::of(record.closed().is_some()),
        }
    }

    fn loaded(app: &App) -> Loaded {
        let runs = &app.runs;
        match &runs.fault {
            Some(fault) => Loaded::Failed(format!("the journals cannot be read: {fault}")),
            None if runs.is_read || !runs.is_empty() => Loaded::Rows,
            None => Loaded::NotYet,
        }
    }

    fn text(row: &RunRow<'_>, text: &mut String) {
        text.push_str(&match row.journal {
            Journal::Run(run) => run_list::words(row.id, run),
            Journal::Procedure(record) => [row.id.to_string(), record.heading(), record.who.clone(), record.standing()].join(" "),
        });
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let runs = &scene.app.runs;
    let mut notes = Vec::new();
    if runs.older > 0 {
        notes.push(scene.span(Role::Dim, format_older(runs.older)));
    }
    if scene.app.frozen.is_some() && !runs.is_empty() {
        notes.push(scene.span(Role::Unknown, "  their states are the current ones"));
    }
    let body = titled::<RunsTable>(buf, area, scene, notes);
    if let Some((role, words)) = unanswered::<RunsTable>(scene) {
        say(buf, body, scene, role, &words);
        return;
    }
    if runs.is_empty() && scene.app.procedures.records.is_empty() {
        let words = "nothing was run on this machine yet: press <actions> on a node";
        say(buf, body, scene, Role::Dim, &scene.app.with_keys(words));
        return;
    }
    draw_with_table::<RunsTable>(buf, body, scene, preview);
}

fn format_older(older: usize) -> String {
    format!(" · {older} older ones: rmqtop runs")
}

/// The state of a run with its symbol.
fn mark(row: &RunRow<'_>) -> Mark {
    let new = |glyph, role, words: &str| Mark {
        glyph,
        role,
        words: words.to_owned(),
    };
    match row.journal {
        Journal::Procedure(record) => view::mark(record),
        Journal::Run(Err(_)) => new(Glyph::Unknown, Role::Unknown, "unreadable"),
        Journal::Run(Ok(run)) => match run.ended() {
            _ if run.record.abandoned.is_some() => new(Glyph::Resting, Role::Dim, "closed"),
            None => {
                let step = (run.steps_over() + 1).min(run.record.plan.steps.len());
                let words = format!("step {step} of {}", run.record.plan.steps.len());
                new(Glyph::Expected, Role::Expected, &words)
            }
            Some(outcome) => words::run(outcome),
        },
    }
}

fn state(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.mark(&mark(row))
}

fn runbook(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let name = row.facts().map(|r| r.runbook);
    scene.word(Role::Text, name)
}

fn on(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    // The state that a server, a member or a service got tells two such runs apart.
    let action = row.record().map(|record| &record.plan.action);
    let action = action.filter(|action| {
        matches!(
            action,
            Action::LbServer { .. } | Action::NodeType { .. } | Action::Service { .. }
        )
    });
    let arguments = action.and_then(|action| Some(action.brief().split_once(' ')?.1.to_owned()));
    scene.word(Role::Text, arguments.or_else(|| row.on()))
}

fn undo(row: &RunRow<'_>) -> &'static str {
    if row.run().is_some_and(Run::has_way_back) {
        "yes"
    } else {
        "no"
    }
}

fn started(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let zone = &scene.app.setup.zone;
    let at = row.facts().map(|record| {
        let at = record.started.to_zoned_datetime(zone.clone());
        at.strftime("%Y-%m-%d %H:%M").to_string()
    });
    scene.word(Role::Dim, at)
}

fn took(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let run = row.run();
    let role = if run.is_some_and(Run::is_live) {
        Role::Expected
    } else {
        Role::Text
    };
    let took = run
        .map(|run| run.elapsed(scene.now))
        .or_else(|| Some(row.facts()?.took));
    scene.word(role, took.map(format::age))
}

fn by(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    scene.word(Role::Dim, row.facts().map(|r| r.who))
}

fn cluster(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let name = row.facts().map(|facts| facts.cluster.to_owned());
    let is_ours = name.as_ref() == Some(&scene.app.setup.cluster);
    let role = if is_ours { Role::Dim } else { Role::Text };
    scene.word(role, name)
}

fn id(row: &RunRow<'_>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    vec![scene.span_raw(Role::Dim, row.id.to_string())]
}

/// The selected run below the list: how it ended, and its steps.
fn preview(page: &mut Page<'_>, thing: &Subject) {
    let app = page.scene.app;
    let rows = RunsTable::rows(app, page.scene.at);
    let Some(row) = rows.iter().find(|row| RunsTable::subject(row) == *thing) else {
        return;
    };
    let run = match row.journal {
        Journal::Run(Ok(run)) => run,
        Journal::Run(Err(error)) => return page.say(Role::Unknown, error),
        Journal::Procedure(record) => return preview_procedure(page, record),
    };
    page.set_title(run.record.plan.action.brief());
    let state = run
        .ended()
        .map_or_else(|| under_way(*row), ToString::to_string);
    page.say(mark(row).role, &state);
    if run.is_left() {
        page.say(
            Role::Dim,
            &app.with_keys("<actions> resumes or abandons it"),
        );
    }
    // The step at which the run stands or has stopped stays in view.
    let steps = &run.record.steps;
    let room = page
        .preview_rows()
        .unwrap_or(usize::MAX)
        .saturating_sub(5)
        .max(1);
    let reached = steps
        .iter()
        .rposition(|step| step.started.is_some())
        .unwrap_or(0);
    let skipped = (reached + 1).saturating_sub(room);
    let numbered = (1..).zip(run.record.plan.steps.iter().zip(steps));
    for (number, (step, record)) in numbered.skip(skipped) {
        for line in step_lines(
            &page.scene,
            run,
            number,
            step,
            record,
            page.width().saturating_sub(2),
        ) {
            page.line([vec![Span::raw("  ")], line].concat());
        }
    }
}

fn preview_procedure(page: &mut Page<'_>, record: &ProcedureRecord) {
    page.set_title(record.heading());
    page.say(view::mark(record).role, &record.standing());
    for step in record.next_step().unwrap_or(0)..record.attempts.len() {
        for line in view::step_lines(&page.scene, record, step, page.width()) {
            page.line(line);
        }
    }
}

/// The current activity of a run.
fn under_way(row: RunRow<'_>) -> String {
    let current = row.record().and_then(RunRecord::current);
    match current {
        None => "between two steps".to_owned(),
        Some(step) => match &step.waiting {
            Some(waiting) => format!("{}: waiting: {waiting}", step.title),
            None => step.title.clone(),
        },
    }
}
