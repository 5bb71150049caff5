//! Owns the help: the keys of the pane at a glance, then every command of the table with its keys, and the meaning of the symbols.

use super::Scroll;
use super::view::{Lines, scrolled, width};
use crate::keys::availability::Availability;
use crate::keys::command::{Command, CommandSpec, Group};
use crate::keys::keymap::chord_words;
use crate::panes::tabs::MERGED;
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::{paint, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use strum::IntoEnumIterator;

/// Draws the help.
pub(super) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, scroll: Scroll) -> Drawn {
    let at = paint::middle(body, width(body, 100), body.height);
    let title = vec![
        Span::styled("Help", scene.bold(Role::Title)),
        scene.span(Role::Dim, "  esc closes"),
    ];
    let inside = paint::frame(buf, at, scene, Role::Frame, title);
    let lines = lines(scene, usize::from(inside.width));
    Drawn {
        fit: scrolled(buf, inside, scene, lines, scroll),
        ..Drawn::default()
    }
}

/// The widths of the key and name columns.
const KEYS: usize = 16;
const NAMES: usize = 12;

/// The commands of the first page, with their labels.
const AT_A_GLANCE: [(Command, &str); 22] = [
    (Command::Open, "details"),
    (Command::Actions, "actions"),
    (Command::Filter, "filter"),
    (Command::Fix, "plan the remedy"),
    (Command::Undo, "undo the run"),
    (Command::NextList, "go to the other list"),
    (Command::Mark, "mark for an action"),
    (Command::Faults, "show only faults"),
    (Command::Mute, "mute the finding"),
    (Command::Logs, "logs"),
    (Command::Count, "count all queues"),
    (Command::NextPane, "next pane"),
    (Command::Scope, "one vhost, or all"),
    (Command::Save, "save the view"),
    (Command::Run, "show the last run"),
    (Command::Palette, "pane, vhost or runbook"),
    (Command::PollNow, "refresh"),
    (Command::Pause, "pause"),
    (Command::Earlier, "go back in time"),
    (Command::ChartSpan, "span of charts"),
    (Command::Back, "close, or go back"),
    (Command::Quit, "quit"),
];

/// What can be done in this pane now, in two columns.
fn at_a_glance(scene: &Scene<'_>, columns: usize) -> Lines {
    let app = scene.app;
    let usable = AT_A_GLANCE.iter().filter_map(|(command, label)| {
        let spec = app.commands().iter().find(|it| it.command == *command)?;
        let is_usable = app.availability(*command, scene.at) == Availability::Enabled;
        is_usable.then(|| (app.with_keys(&format!("<{}>", spec.name)), *label))
    });
    let own = app
        .row_keys(scene.now)
        .into_iter()
        .map(|(spec, key)| (app.with_keys(&format!("<{}>", spec.name)), key.label));
    let mut keys: Vec<(String, &str)> = own.chain(usable).collect();
    let is_table = !app.list().headings().is_empty();
    keys.extend(is_table.then(|| ("shift+letter".to_owned(), "sort by that column")));
    let title = format!("Keys in {}", app.pane().title);
    let mut lines = vec![vec![Span::styled(title, scene.bold(Role::Title))]];
    let room = (columns / 2).saturating_sub(KEYS - 1);
    let cell = |(key, label): &(String, &str)| {
        [
            scene.span(Role::Accent, format!("  {key:<w$}", w = KEYS - 3)),
            scene.span(Role::Text, format!("{label:<room$}")),
        ]
    };
    lines.extend(
        keys.chunks(2)
            .map(|pair| pair.iter().flat_map(cell).collect()),
    );
    let filters = if is_table {
        "  filters: text  !text  =name  ~regex  column:text  column:>9"
    } else {
        "  filters: text  !text  =name  ~regex"
    };
    lines.extend([vec![scene.span(Role::Dim, filters)], Vec::new()]);
    lines
}

fn lines(scene: &Scene<'_>, columns: usize) -> Lines {
    let mut lines = at_a_glance(scene, columns);
    for group in Group::iter().filter(|group| *group != Group::Actions || scene.app.may_change()) {
        lines.push(vec![Span::styled(group.title(), scene.bold(Role::Title))]);
        let commands = scene.app.commands().iter();
        let is_alias =
            |spec: &CommandSpec| MERGED.iter().any(|(merged, _)| merged.name == spec.name);
        for spec in commands.filter(|spec| spec.group == group && !is_alias(spec)) {
            let mut chords: Vec<String> = spec.chords.iter().map(|c| chord_words(c)).collect();
            if chords.is_empty() && group != Group::Actions {
                chords.push(format!(":{}", spec.name));
            }
            let mut doc = spec.doc.to_owned();
            if group != Group::Actions
                && let Availability::Disabled(reason) =
                    scene.app.availability(spec.command, scene.at)
            {
                doc = format!("{doc} Not now: {reason}.");
            }
            let room = columns.saturating_sub(KEYS + NAMES + 2);
            for (number, part) in text::wrap(&doc, room).into_iter().enumerate() {
                let (keys, name) = if number == 0 {
                    (chords.join("  "), spec.name)
                } else {
                    (String::new(), "")
                };
                lines.push(vec![
                    scene.span(Role::Accent, format!("  {keys:<w$}", w = KEYS - 2)),
                    scene.span(Role::Text, format!("{name:<NAMES$}  ")),
                    scene.span(Role::Dim, part),
                ]);
            }
        }
        if group == Group::Selected {
            let words = "Shift and the highlighted letter of a heading sorts by that column; \
                         press it again to reverse the order.";
            for part in text::wrap(words, columns.saturating_sub(2)) {
                lines.push(vec![scene.span(Role::Dim, format!("  {part}"))]);
            }
        }
        lines.push(Vec::new());
    }
    lines.extend(signs(scene));
    lines
}

/// The legend of the symbols.
fn signs(scene: &Scene<'_>) -> Lines {
    let mut lines: Lines = vec![vec![Span::styled("Symbols", scene.bold(Role::Title))]];
    let signs = [
        (Glyph::Well, Role::Ok, "running, up"),
        (Glyph::Warning, Role::Warn, "degraded, on its way down"),
        (Glyph::Broken, Role::Crit, "down"),
        (
            Glyph::Resting,
            Role::Dim,
            "stopped on purpose, drained, in maintenance",
        ),
        (
            Glyph::Unknown,
            Role::Unknown,
            "unknown, or the last answer is too old",
        ),
        (Glyph::Expected, Role::Expected, "expected: caused by a run"),
        (Glyph::Holder, Role::Accent, "holds the VIP"),
    ];
    for (glyph, role, words) in signs {
        lines.push(vec![
            Span::raw("  "),
            scene.sign(role, glyph),
            scene.span(Role::Dim, format!("  {words}")),
        ]);
    }
    let tilde = "a node matched to a server by name only; HAProxy shows no address";
    lines.push(vec![
        scene.span(Role::Text, "  ~"),
        scene.span(Role::Dim, format!("  {tilde}")),
    ]);
    lines
}
