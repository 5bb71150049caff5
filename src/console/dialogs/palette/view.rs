//! Owns the look of the palette: matching commands with their keys, and runbooks with the
//! corresponding rabbitmqctl commands.

use super::{NO_OTHER_CLUSTER, Palette, PaletteEntry};
use crate::dialogs::view::{self, indented, width};
use crate::keys::availability::Availability;
use crate::keys::keymap::chord_words;
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::{Glyph, plain};
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::first_shown;
use crate::widgets::{text, words};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::Shown;
use rmqtop_runbooks::Asking;

/// The widths of the columns for names and for keys or aliases.
const NAMES: usize = 20;
const KEYS: usize = 26;
/// The width of the column for the demo's scenarios.
const SCENARIOS: usize = 25;

/// Draws the palette.
pub(crate) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, palette: &Palette) -> Drawn {
    let matches = palette.matches();
    let rows = u16::try_from(matches.len()).unwrap_or(u16::MAX).min(16);
    let mut at = paint::middle(body, width(body, 100), rows.max(1) + 4);
    at.y = body.y + body.height.min(2) / 2;
    let title = vec![Span::styled(
        "Command, runbook or cluster",
        scene.bold(Role::Title),
    )];
    let inside = paint::frame(buf, at, scene, Role::Frame, title);
    let typed = Shown::new(palette.field.text());
    let prompt = vec![
        scene.span(Role::Accent, ":"),
        scene.span_raw(Role::Text, typed.as_str()),
    ];
    paint::left(buf, paint::line(inside, 0), prompt);
    let list = paint::below(inside, 2);
    if matches.is_empty() {
        let words = view::unmatched(palette.field.text(), "nothing has this name");
        paint::left(buf, list, vec![scene.span(Role::Warn, words)]);
    }
    let node = scene.app.selected_node(scene.at);
    let asking = scene.app.asking(node.as_ref(), scene.at);
    let selected = matches
        .get(palette.selected)
        .map_or(0, |_| palette.selected);
    let first = first_shown(matches.len(), selected, usize::from(list.height));
    let shown = matches.iter().enumerate().skip(first);
    for ((number, entry), row) in shown.zip(paint::lines(list)) {
        if number == palette.selected {
            paint::select(buf, row, scene, Focused::Yes);
        }
        let inner = indented(row);
        paint::fitted(
            buf,
            inner,
            scene,
            entry_row(scene, &asking, entry, inner.width),
        );
    }
    let x = inside.x + 1 + u16::try_from(palette.field.cursor()).unwrap_or(0);
    Drawn {
        cursor: Some((x.min(inside.right().saturating_sub(1)), inside.y)),
        ..Drawn::default()
    }
}

/// Another cluster with its state.
fn cluster_row(scene: &Scene<'_>, entry: &PaletteEntry, name: &str) -> Vec<Span<'static>> {
    let mut spans = vec![scene.span(Role::Text, format!("{:<NAMES$} ", entry.name()))];
    match scene.app.other_cluster(name) {
        None => spans.push(scene.span(Role::Dim, "Leaves this cluster and opens that one.")),
        Some(Err(why)) => spans.push(scene.span(Role::Unknown, why)),
        Some(Ok(line)) => {
            spans.push(scene.span(
                Role::Dim,
                format!("nodes {}/{}  ", line.running, line.members),
            ));
            let (glyph, role) = words::severity(line.severity);
            spans.extend([scene.sign(role, glyph), Span::raw(" ")]);
            spans.push(scene.span(role, line.summary()));
        }
    }
    spans
}

fn entry_row(
    scene: &Scene<'_>,
    asking: &Asking<'_>,
    entry: &PaletteEntry,
    columns: u16,
) -> Vec<Span<'static>> {
    let (key, doc, availability) = match entry {
        PaletteEntry::Command(spec) => (
            spec.chords.first().map(|chord| chord_words(chord)),
            spec.doc,
            scene.app.availability(spec.command, scene.at),
        ),
        PaletteEntry::Runbook(spec) => {
            let offer = scene.app.offer(spec, asking);
            (None, spec.words, offer.availability)
        }
        PaletteEntry::Filter { .. } => (
            None,
            "Opens the pane with this filter.",
            Availability::Enabled,
        ),
        PaletteEntry::Scope(Some(_)) => {
            (None, "Shows only this virtual host.", Availability::Enabled)
        }
        PaletteEntry::Scope(None) => (None, "Shows all virtual hosts.", Availability::Enabled),
        PaletteEntry::CommandLine(..) => (
            None,
            "Shows the plan of this command.",
            Availability::Enabled,
        ),
        PaletteEntry::NoOtherCluster => (None, NO_OTHER_CLUSTER, Availability::Enabled),
        PaletteEntry::Scenario(scenario) => {
            let name = scene.span(Role::Text, format!("{:<SCENARIOS$}", entry.name()));
            return vec![name, scene.span(Role::Dim, scenario.about)];
        }
        PaletteEntry::Procedure(entry) => {
            return crate::dialogs::procedure::view::entry_row(scene, entry);
        }
        PaletteEntry::Cluster(name) => return cluster_row(scene, entry, name),
    };
    let known_as = if let PaletteEntry::Runbook(spec) = entry {
        spec.known_as.first().copied()
    } else {
        None
    };
    let cut = scene.theme.sign(Glyph::Ellipsis);
    let second = match (&key, known_as) {
        (Some(key), _) => scene.span(Role::Accent, plain(key, scene.theme.charset())),
        (None, known_as) => {
            let known_as = known_as.unwrap_or_default();
            scene.span(Role::Info, text::cut_end(known_as, KEYS - 1, cut))
        }
    };
    let (name, doc) = match availability {
        Availability::Enabled => (Role::Text, doc.to_owned()),
        Availability::Disabled(reason) => (Role::Dim, format!("not now: {reason}")),
    };
    let pad = KEYS.saturating_sub(text::width(&second.content));
    let room = usize::from(columns).saturating_sub(NAMES + KEYS);
    vec![
        scene.span(name, format!("{:<NAMES$}", entry.name())),
        second,
        Span::raw(" ".repeat(pad)),
        scene.span(Role::Dim, text::cut_end(&doc, room, cut)),
    ]
}
