//! Owns the look of the column chooser.

use super::ColumnMenu;
use crate::dialogs::view::{indented, width};
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::first_shown;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

/// Draws the menu.
pub(crate) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, menu: ColumnMenu) -> Drawn {
    let columns = scene.app.columns();
    let height = u16::try_from(columns.len()).unwrap_or(u16::MAX);
    let at = paint::middle(body, width(body, 62), height.saturating_add(4));
    let title = vec![
        scene.span(Role::Title, "Columns of "),
        Span::styled(scene.app.pane().title, scene.bold(Role::Text)),
    ];
    let inside = paint::frame(buf, at, scene, Role::Frame, title);
    let list = Rect {
        height: inside.height.saturating_sub(2),
        ..inside
    };
    let first = first_shown(columns.len(), menu.selected, usize::from(list.height));
    let rows = columns.iter().enumerate().skip(first);
    for ((place, heading), row) in rows.zip(paint::lines(list)) {
        if place == menu.selected {
            paint::select(buf, row, scene, Focused::Yes);
        }
        let is_hidden = scene.app.list_state().columns.is_hidden(heading.column);
        let (glyph, role, word) = if is_hidden {
            (Glyph::Resting, Role::Dim, "hidden")
        } else if scene.crowded_out.borrow().contains(&heading.column) {
            (Glyph::Resting, Role::Text, "no room; w makes room")
        } else if scene.app.list_state().columns.is_wide(heading.column) {
            (Glyph::Well, Role::Text, "wide: always shown, and in full")
        } else {
            (Glyph::Well, Role::Text, "")
        };
        let spans = vec![
            scene.sign(role, glyph),
            scene.span(role, format!(" {:<20}", heading.title.to_lowercase())),
            scene.span(Role::Dim, word),
        ];
        paint::fitted(buf, indented(row), scene, spans);
    }
    let hint = "space hides/shows  w widens  left/right move  esc closes";
    let bottom = paint::line(inside, inside.height.saturating_sub(1));
    paint::fitted(buf, bottom, scene, vec![scene.span(Role::Dim, hint)]);
    Drawn::default()
}
