//! Owns the logs of all hosts as one list, the latest at its end. Logs are read only while they are on
//! screen.

use super::{PaneSpec, aged, say, titled, unanswered};
use crate::details::Page;
use crate::keys::command::CommandSpec;
use crate::screen::scene::Scene;
use crate::state::App;
use crate::state::focus::Pane;
use crate::state::list::growth::Growth;
use crate::state::list::{Health, Loaded, Value};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::table::{self, Column};
use crate::widgets::{paint, words};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::{Level, LogRow, Moment, SourceKind, Subject};
use std::borrow::Cow;
use std::sync::Arc;

/// The pane's name, which the hosts pane links to.
pub(super) const NAME: &str = "logs";

/// The maximum number of lines about unreadable logs.
const REMARKS: usize = 4;

/// The pane. It has no key of its own.
pub(super) static PANE: PaneSpec = PaneSpec {
    pane: Pane {
        title: "Logs",
        short: "Logs",
        command: CommandSpec::pane(
            NAME,
            &[],
            "What RabbitMQ, HAProxy and keepalived log on every host, the latest last.",
        ),
        hint: "<up> stops following, <bottom> follows again; <filter>host:NAME shows one host",
        list: &Logs,
        beside: None,
        runbook: None,
    },
    draw,
    detail,
};

#[derive(Debug)]
struct Logs;

#[rustfmt::skip]
impl Listing for Logs {
    type Row<'a> = Arc<LogRow>;

    const ID: &'static str = NAME;
    const ASKS: &'static [SourceKind] = &[SourceKind::Logs];
    const GROWTH: Growth = Growth::AtEnd;
    const COLUMNS: &'static [Column<Self>] = &[
        Column::<Self>::new("time", "TIME", 'T', |it| Value::Time(it.entry.at), time).names(8, 12),
        Column::<Self>::new("host", "HOST", 'H', |it| Value::text(it.host.as_str()), |it, scene| scene.word(Role::Dim, Some(it.host.as_str()))).names(4, 20),
        Column::<Self>::new("program", "PROGRAM", 'P', |it| Value::text(it.entry.program.to_string()), |it, scene| scene.word(Role::Dim, Some(&it.entry.program.to_string()))).words(10).drops(1),
        Column::<Self>::new("level", "LEVEL", 'L', |it| Value::Ranked(it.entry.level as u8, it.entry.level.into()), level).words(8).drops(2),
        Column::<Self>::new("message", "MESSAGE", 'M', whole_text, message).rest(20, 38),
    ];

    fn rows(app: &App, _at: Moment) -> Cow<'_, [Arc<LogRow>]> {
        app.model.logs.rows().into()
    }

    fn subject(row: &Arc<LogRow>) -> Subject {
        Subject::LogEntry { number: row.number, host: row.host.clone(), text: row.entry.text.clone() }
    }

    fn health(row: &Arc<LogRow>) -> Health {
        Health::of(row.entry.level < Level::Warning)
    }

    fn loaded(app: &App) -> Loaded {
        let pages = &app.model.logs.pages;
        if pages.is_empty() {
            Loaded::NotYet
        } else if pages.values().any(|page| page.last().is_some()) {
            Loaded::Rows
        } else {
            Loaded::Failed("no host could be reached".to_owned())
        }
    }

    fn text(row: &Arc<LogRow>, text: &mut String) {
        text.push_str(row.host.as_str());
        for word in [&row.entry.program.to_string(), &row.entry.level.to_string()] {
            text.extend([" ", word]);
        }
        let lines = std::iter::once(&row.entry.text).chain(&row.entry.more);
        for line in lines {
            text.extend([" ", line.as_str()]);
        }
    }

    fn generation(app: &App) -> u64 {
        app.model.logs.generation()
    }
}

fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let state = scene.app.state_of(NAME);
    let mut notes = Vec::new();
    if scene.app.frozen.is_some() && !scene.app.is_in_past() {
        let words = "  paused: new entries are read afterwards";
        notes.push(scene.span(Role::Warn, words));
    }
    if scene.app.is_in_past() {
        let pages = scene.app.model.logs.pages.values();
        let latest = pages.max_by_key(|page| page.seen_at());
        notes.extend(
            latest
                .into_iter()
                .flat_map(|page| aged(scene, page, SourceKind::Logs)),
        );
    }
    if let more @ 1.. = state.unseen() {
        let them = if more == 1 { "it" } else { "them" };
        let words = format!("  {more} more arrived, <bottom> shows {them}");
        notes.push(scene.span(Role::Accent, scene.app.with_keys(&words)));
    }
    let mut body = titled::<Logs>(buf, area, scene, notes);
    for words in remarks(scene) {
        let words = vec![scene.span(Role::Unknown, format!("  {words}"))];
        paint::fitted(buf, paint::line(body, 0), scene, words);
        body = paint::below(body, 1);
    }
    if !state.index().is_empty() {
        table::draw::<Logs>(buf, body, scene);
        return;
    }
    let (role, words) = unanswered::<Logs>(scene).unwrap_or_else(|| {
        let words = if scene.app.model.logs.rows().is_empty() {
            scene.app.model.logs.absence().to_owned()
        } else {
            table::none_left("entries", &state.choice)
        };
        (Role::Dim, words)
    });
    say(buf, body, scene, role, &words);
}

/// Which logs cannot be read, and why.
fn remarks(scene: &Scene<'_>) -> Vec<String> {
    let mut all = scene.app.model.logs.unread();
    if all.len() > REMARKS {
        let more = all.len() + 1 - REMARKS;
        all.truncate(REMARKS - 1);
        all.push(format!("{more} more logs cannot be read"));
    }
    all
}

/// The time of day; with the day if it is not today, because then seconds do not matter.
fn time(row: &Arc<LogRow>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let zone = &scene.app.setup.zone;
    let at = row.entry.at.to_zoned_datetime(zone.clone());
    let is_today = at.date() == scene.at.wall.to_zoned_datetime(zone.clone()).date();
    let format = if is_today { "%H:%M:%S" } else { "%b %d %H:%M" };
    vec![scene.span(Role::Dim, at.strftime(format).to_string())]
}

fn level(row: &Arc<LogRow>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let mark = words::level(row.entry.level);
    scene.word(mark.role, Some(mark.words))
}

/// All lines of an entry as one, because the first often ends before the reason.
fn whole_text(row: &Arc<LogRow>) -> Value<'_> {
    if row.entry.more.is_empty() {
        return Value::text(row.entry.text.as_str());
    }
    let lines = std::iter::once(&row.entry.text).chain(&row.entry.more);
    let lines: Vec<&str> = lines.map(|line| line.as_str().trim()).collect();
    Value::text(lines.join(" "))
}

/// An entry's first line and its line count. The level symbol stays if the level column is dropped.
pub(super) fn message(row: &Arc<LogRow>, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let mark = words::level(row.entry.level);
    let mut spans = vec![
        scene.sign(mark.sign_role(), mark.glyph),
        Span::raw(" "),
        scene.span_raw(Role::Text, row.entry.text.as_str()),
    ];
    let more = row.entry.more.len();
    if more > 0 {
        spans.push(scene.span(Role::Dim, format!("  +{more}")));
    }
    spans
}

/// An entry with all its lines.
fn detail(page: &mut Page<'_>, thing: &Subject) {
    let Subject::LogEntry { number, .. } = thing else {
        return;
    };
    let mut rows = page.scene.app.model.logs.rows().iter();
    let Some(row) = rows.find(|row| row.number == *number).cloned() else {
        return page.say(Role::Text, "this entry is too old to be kept");
    };
    let zone = page.scene.app.setup.zone.clone();
    page.heading("Entry");
    page.figure(
        "time",
        Some(
            row.entry
                .at
                .to_zoned_datetime(zone)
                .strftime("%F %T%.f %:z")
                .to_string(),
        ),
    );
    page.figure("host", Some(row.host.to_string()));
    page.figure("program", Some(row.entry.program.to_string()));
    page.figure("level", Some(row.entry.level.to_string()));
    page.heading("Message");
    for line in std::iter::once(&row.entry.text).chain(&row.entry.more) {
        page.say(Role::Text, line.as_str());
    }
}
