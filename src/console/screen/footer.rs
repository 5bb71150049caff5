//! Owns the last row: the filter being typed, or the keys that can be used here, from the command table. The latest
//! message stands above them.

use super::Drawn;
use super::scene::Scene;
use crate::keys::availability::Availability;
use crate::keys::command::{Command, CommandSpec};
use crate::keys::keymap::chord_words;
use crate::runbooks::message_browser::FilterTarget;
use crate::screen;
use crate::state::list::Faults;
use crate::state::notice::{Notice, Tone};
use crate::theme::Role;
use crate::widgets::glyphs::plain;
use crate::widgets::{paint, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Clear, Widget};
use rmqtop_model::Shown;

/// The columns between two keys.
const GAP: usize = 2;
/// How many rows of the pane a message may cover.
const NOTICE_ROWS: usize = 3;
/// The commands that fill the rest of the bar.
const USUAL: [Command; 6] = [
    Command::Open,
    Command::NextList,
    Command::Filter,
    Command::Palette,
    Command::Faults,
    Command::Pause,
];

/// Draws the footer.
pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) -> Drawn {
    if let Some(field) = &scene.app.filter {
        let typed = Shown::new(field.text());
        let typed = vec![
            scene.span(Role::Accent, " /"),
            scene.span_raw(Role::Text, typed.as_str()),
        ];
        let end = paint::left(buf, area, typed);
        let room = after(area, end.saturating_add(2));
        if let Some(fault) = scene.app.filter_fault() {
            paint::fitted(buf, room, scene, vec![scene.span(Role::Warn, fault)]);
        } else {
            let help = filter_help(scene);
            if paint::spans_width(&help) <= room.width {
                paint::right(buf, room, help);
            }
        }
        let x = area.x + 2 + u16::try_from(field.cursor()).unwrap_or(0);
        return Drawn {
            cursor: Some((x.min(area.right().saturating_sub(1)), area.y)),
            ..Drawn::default()
        };
    }
    let has_bar = scene.app.takes_action_keys(scene.now);
    let mut bar = if has_bar {
        KeyBar::new(scene)
    } else {
        KeyBar::default()
    };
    let hides = narrowed(scene);
    let mut room = Rect {
        width: area.width.saturating_sub(paint::spans_width(&hides)),
        ..area
    };
    if bar.width(GAP) > room.width {
        // The action keys keep their place, so the note moves to the header's rule.
        room = area;
        paint::right(buf, paint::line(screen::regions(buf.area)[0], 2), hides);
    } else {
        paint::right(buf, area, hides);
    }
    if let Some(notice) = scene.app.notice(scene.now) {
        if !scene.app.modals.is_empty() {
            paint::fitted(buf, room, scene, notice_row(scene, notice, &notice.words));
            return Drawn::default();
        }
        notice_above(buf, area, scene, notice);
    }
    let gap = bar.fit(room.width);
    let keys = bar
        .keys
        .iter()
        .chain(&bar.last)
        .flat_map(|key| key.spans(scene, gap));
    paint::left(
        buf,
        room,
        std::iter::once(Span::raw(" ")).chain(keys).collect(),
    );
    Drawn::default()
}

fn filter_help(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let has_columns =
        scene.app.filter_of_details().is_none() && !scene.app.list().headings().is_empty();
    let columns = if scene.app.browsed().is_some() {
        "  header.NAME:text"
    } else if has_columns {
        "  column:text  column:>9"
    } else {
        ""
    };
    let enter = if scene.app.filter_target == FilterTarget::Broker {
        "searches the queue"
    } else {
        "keeps"
    };
    let help = format!("!not  =whole  -f letters  ~pattern{columns}   ↵ {enter}  esc clears ");
    vec![scene.span(Role::Dim, help)]
}

fn notice_above(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, notice: &Notice) {
    let rows = text::wrap(&notice.words, usize::from(area.width).saturating_sub(1));
    for (words, y) in rows.iter().take(NOTICE_ROWS).rev().zip((0..area.y).rev()) {
        let at = Rect { y, ..area };
        Clear.render(at, buf);
        buf.set_style(at, scene.theme.ground());
        paint::left(buf, at, notice_row(scene, notice, words));
    }
}

fn notice_row(scene: &Scene<'_>, notice: &Notice, words: &str) -> Vec<Span<'static>> {
    let role = match notice.tone {
        Tone::Plain => Role::Text,
        Tone::Refused => Role::Warn,
        Tone::News => Role::Info,
    };
    vec![Span::raw(" "), scene.span(role, words)]
}

/// A key with its label.
struct Key {
    chord: String,
    label: &'static str,
}

impl Key {
    fn new(scene: &Scene<'_>, spec: &CommandSpec, label: &'static str) -> Option<Self> {
        let chord = plain(&chord_words(spec.chords.first()?), scene.theme.charset());
        Some(Self { chord, label })
    }

    fn spans(&self, scene: &Scene<'_>, gap: usize) -> [Span<'static>; 2] {
        [
            scene.span(Role::Accent, &self.chord),
            scene.span(Role::Dim, format!(" {}{:gap$}", self.label, "")),
        ]
    }
}

/// The keys that work now.
#[derive(Default)]
struct KeyBar {
    /// Those that act on the selected row.
    keys: Vec<Key>,
    /// Those that follow as far as there is room.
    extras: Vec<Key>,
    /// Help and quit, which are always shown.
    last: Vec<Key>,
}

impl KeyBar {
    fn new(scene: &Scene<'_>) -> Self {
        let app = scene.app;
        let key = |command: Command, label: Option<&'static str>| {
            let spec = app.commands().iter().find(|spec| spec.command == command)?;
            let key = Key::new(scene, spec, label.or(spec.hint)?)?;
            (app.availability(command, scene.at) == Availability::Enabled).then_some(key)
        };
        let own = app.row_keys(scene.now);
        let fix = app.fix(scene.now).filter(|fix| {
            own.iter()
                .all(|(_, key)| key.runbook.spec().name != fix.name())
        });
        let keys: Vec<Key> = own
            .iter()
            .filter_map(|(spec, key)| Key::new(scene, spec, key.label))
            .collect();
        let is_in_pane = app.modals.is_empty();
        let mut extras = Vec::from_iter(fix.and_then(|fix| key(Command::Fix, Some(fix.name()))));
        if is_in_pane {
            extras.extend(
                app.under_way()
                    .and_then(|_| key(Command::Run, Some("show the run"))),
            );
            extras.extend(
                key(Command::Actions, keys.first().map(|_| "more")).filter(|_| app.may_change()),
            );
        }
        extras.extend(key(Command::Undo, Some("undo")));
        if is_in_pane {
            extras.extend(USUAL.into_iter().filter_map(|command| key(command, None)));
        }
        let last = [
            key(Command::Help, None),
            key(Command::Quit, (!is_in_pane).then_some("close")),
        ];
        Self {
            keys,
            extras,
            last: last.into_iter().flatten().collect(),
        }
    }

    /// The columns that it takes without its extras.
    fn width(&self, gap: usize) -> u16 {
        let keys = self.keys.iter().chain(&self.last);
        let columns: usize = keys
            .map(|key| text::width(&key.chord) + 1 + key.label.len() + gap)
            .sum();
        u16::try_from((columns + 1).saturating_sub(gap)).unwrap_or(u16::MAX)
    }

    /// Takes in the extras that fit, and returns the gap between keys.
    fn fit(&mut self, room: u16) -> usize {
        let gap = if self.width(GAP) > room { 1 } else { GAP };
        self.keys.append(&mut self.extras);
        while self.width(gap) > room && self.keys.pop().is_some() {}
        gap
    }
}

/// Notes that a list is filtered. It comes before anything else in this row: hidden rows must not
/// look as if they did not exist.
fn narrowed(scene: &Scene<'_>) -> Vec<Span<'static>> {
    let (app, mut words) = (scene.app, Vec::new());
    if !app.filter_in_force().is_empty() {
        let unused = app.filter_fault().map_or("", |_| " is invalid");
        words.push(format!("/{}{unused}", Shown::new(app.filter_in_force())));
    }
    if app.list_state().choice.faults == Faults::Only && app.filter_of_details().is_none() {
        words.push("faults only".to_owned());
    }
    if words.is_empty() {
        return Vec::new();
    }
    vec![scene.span(
        Role::Warn,
        format!("  {}  esc shows all ", words.join("  ")),
    )]
}

/// The rest of a row from this column on.
fn after(area: Rect, used: u16) -> Rect {
    Rect {
        x: used.min(area.right()),
        width: area.right().saturating_sub(used),
        ..area
    }
}
