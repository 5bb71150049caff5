//! The busiest applications, beside the queues of a wide Overview.

use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::{paint, text};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::text::format;
use rmqtop_model::{Application, Ordered};
use std::cmp::Reverse;

const HEADINGS: [&str; 4] = ["CONNS", "PUBLISH", "DELIVER", "BYTES"];
const WIDTHS: [u16; 4] = [7, 8, 8, 10];

/// Draws them in the right third of `area`, and returns the rest.
pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) -> Rect {
    let mut rows: Vec<&Application> = scene
        .app
        .applications()
        .iter()
        .filter(|row| !row.connections.is_empty())
        .filter(|row| {
            scene
                .app
                .scope
                .as_ref()
                .is_none_or(|scope| row.vhosts.contains(scope))
        })
        .collect();
    if rows.is_empty() || !scene.app.shows_busiest_applications() {
        return area;
    }
    rows.order_by_key(|row| Reverse((row.growth.is_some(), row.throughput().to_bits())));
    let width = (area.width / 3).min(80);
    let own = Rect {
        x: area.right() - width,
        width: width.saturating_sub(1),
        ..area
    };
    let age = scene
        .app
        .model
        .connections
        .age(scene.at)
        .map_or_default(format::short_age);
    let headings = HEADINGS.map(|heading| vec![scene.span(Role::Dim, heading)]);
    draw_row(
        buf,
        paint::line(own, 0),
        scene,
        &scene.span(Role::Dim, format!("APPLICATION {age} ago")),
        headings,
    );
    for (row, at) in rows.iter().zip(paint::lines(paint::below(own, 1))) {
        let is_ambiguous = rows
            .iter()
            .filter(|other| other.name.text() == row.name.text())
            .count()
            > 1;
        let name = match row.users.first() {
            Some(user) if is_ambiguous => format!("{} ({user})", row.name),
            _ => row.name.to_string(),
        };
        draw_row(
            buf,
            at,
            scene,
            &scene.span_raw(Role::Text, name),
            figures(row, scene),
        );
    }
    Rect {
        width: area.width.saturating_sub(width + 3),
        ..area
    }
}

fn draw_row(
    buf: &mut Buffer,
    at: Rect,
    scene: &Scene<'_>,
    name: &Span<'static>,
    cells: [Vec<Span<'static>>; 4],
) {
    let room = at.width.saturating_sub(WIDTHS.iter().sum());
    let cut = text::cut_middle(
        &name.content,
        usize::from(room),
        scene.theme.sign(Glyph::Ellipsis),
    );
    paint::left(buf, at, vec![Span::styled(cut, name.style)]);
    let mut x = at.x + room;
    for (cell, width) in cells.into_iter().zip(WIDTHS) {
        paint::right(buf, Rect { x, width, ..at }.intersection(at), cell);
        x += width;
    }
}

fn figures(row: &Application, scene: &Scene<'_>) -> [Vec<Span<'static>>; 4] {
    let mut connections =
        Vec::from_iter(row.growth.map(|_| scene.sign(Role::Warn, Glyph::Ascending)));
    connections.extend(scene.count(Some(row.connections.len() as u64)));
    let bytes = row.received.map(|_| format::byte_rate(row.throughput()));
    [
        connections,
        scene.rate(row.figure(|sum| sum.published)),
        scene.rate(row.figure(|sum| sum.delivered)),
        vec![scene.figure(bytes)],
    ]
}
