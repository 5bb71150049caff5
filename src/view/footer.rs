//! Owns the last row: the filter being typed, or the latest message, or the keys that can be used
//! here, from the command table.

use super::Drawn;
use super::glyphs::plain;
use super::paint;
use super::scene::Scene;
use super::theme::Role;
use crate::app::availability::Availability;
use crate::app::command::{Command, CommandSpec};
use crate::app::keymap::chord_words;
use crate::app::list::Faults;
use crate::app::notice::Tone;
use crate::model::text::Shown;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

/// Draws the footer.
pub fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) -> Drawn {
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
            let has_columns =
                scene.app.filter_of_details().is_none() && !scene.app.list().headings().is_empty();
            let columns = if has_columns {
                "  column:text  column:>9"
            } else {
                ""
            };
            let help =
                format!("!not  =whole  -f letters  ~pattern{columns}   ↵ keeps  esc clears ");
            let help = vec![scene.span(Role::Dim, help)];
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
    let hides = narrowed(scene);
    let room = Rect {
        width: area.width.saturating_sub(paint::spans_width(&hides)),
        ..area
    };
    if let Some(notice) = scene.app.notice(scene.now) {
        let role = match notice.tone {
            Tone::Plain => Role::Text,
            Tone::Refused => Role::Warn,
            Tone::News => Role::Info,
        };
        let words = vec![Span::raw(" "), scene.span(role, &notice.words)];
        paint::fitted(buf, room, scene, words);
    } else if scene.app.modals.is_empty() {
        // An open modal shows its own keys.
        hints(buf, room, scene);
    }
    paint::right(buf, area, hides);
    Drawn::default()
}

/// Draws as many key hints as fit. The quit key is always shown.
fn hints(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let (exit, others): (Vec<&CommandSpec>, Vec<_>) = scene
        .app
        .commands()
        .iter()
        .partition(|spec| spec.command == Command::Quit);
    let exit: Vec<Span<'static>> = exit.iter().flat_map(|spec| hint(scene, spec)).collect();
    let room = area.width.saturating_sub(paint::spans_width(&exit));
    let mut spans: Vec<Span<'static>> = vec![Span::raw(" ")];
    for spec in others {
        let next = hint(scene, spec);
        if paint::spans_width(&spans) + paint::spans_width(&next) > room {
            break;
        }
        spans.extend(next);
    }
    spans.extend(exit);
    paint::left(buf, area, spans);
}

/// A command's key with its label; dimmer if it cannot be used now. Empty if the footer does not list
/// it.
fn hint(scene: &Scene<'_>, spec: &CommandSpec) -> Vec<Span<'static>> {
    let (Some(word), Some(chord)) = (spec.hint, spec.chords.first()) else {
        return Vec::new();
    };
    let enabled = scene.app.availability(spec.command, scene.at) == Availability::Enabled;
    // Selecting another row would not add a second list, so omit the hint.
    if spec.command == Command::NextList && !enabled {
        return Vec::new();
    }
    let (key, name) = if enabled {
        (Role::Accent, Role::Dim)
    } else {
        (Role::Faint, Role::Faint)
    };
    let chord = plain(&chord_words(chord), scene.theme.charset());
    vec![
        scene.span(key, chord),
        scene.span(name, format!(" {word}  ")),
    ]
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
