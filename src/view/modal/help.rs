//! Owns the help: every command of the table with its keys, and the meaning of the symbols.

use super::super::Drawn;
use super::super::glyphs::Glyph;
use super::super::paint;
use super::super::scene::Scene;
use super::super::text;
use super::super::theme::Role;
use super::{Lines, scrolled, width};
use crate::app::availability::Availability;
use crate::app::command::Group;
use crate::app::keymap::chord_words;
use crate::app::modal::Scroll;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use strum::IntoEnumIterator;

/// Draws the help.
pub fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, scroll: Scroll) -> Drawn {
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

fn lines(scene: &Scene<'_>, columns: usize) -> Lines {
    let mut lines: Lines = Vec::new();
    for group in Group::iter() {
        lines.push(vec![Span::styled(group.title(), scene.bold(Role::Title))]);
        let commands = scene.app.commands().iter();
        for spec in commands.filter(|spec| spec.group == group) {
            let mut chords: Vec<String> = spec.chords.iter().map(|c| chord_words(c)).collect();
            if chords.is_empty() {
                chords.push(format!(":{}", spec.name));
            }
            let mut doc = spec.doc.to_owned();
            if let Availability::Disabled(reason) = scene.app.availability(spec.command, scene.at) {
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
            let words = "Shift with the letter that stands out in a heading sorts by that column; \
                         again, the other way round.";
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
    let mut lines: Lines = vec![vec![Span::styled("Signs", scene.bold(Role::Title))]];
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
        (Glyph::Expected, Role::Expected, "caused by our own run"),
        (Glyph::Holder, Role::Accent, "holds the virtual address"),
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
