//! Owns the drawing of all configured clusters, one row each.

use super::{ClusterLine, ClusterRow, Fleet};
use crate::theme::{Role, Theme};
use crate::widgets::glyphs::{Glyph, plain};
use crate::widgets::paint;
use crate::widgets::table::first_shown;
use crate::widgets::text::{cut_end, width};
use crate::widgets::words::severity;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use rmqtop_model::Moment;
use rmqtop_model::text::{format, words};

/// The widest name that is shown in full.
const NAME: usize = 24;
/// The columns between the name and the worst finding: heading and minimum screen width.
const COLUMNS: [(&str, u16); 6] = [
    ("VERSION ", 120),
    ("MEMBERS", 0),
    ("VIP     ", 0),
    ("CLIENTS", 120),
    ("MESSAGES", 110),
    (" AGE", 0),
];

/// Draws the screen.
pub fn draw(buf: &mut Buffer, area: Rect, fleet: &Fleet, theme: &Theme, now: Moment) {
    buf.set_style(area, theme.ground());
    let span = |role, text: String| Span::styled(plain(&text, theme.charset()), theme.style(role));
    let names = fleet.rows.iter().map(|row| width(&row.cluster));
    let names = names.max().unwrap_or_default().clamp(7, NAME);
    let title = format!(" rmqtop  {}", summary(fleet));
    paint::left(buf, paint::line(area, 0), vec![span(Role::Title, title)]);
    let headings = row_of(COLUMNS.map(|(heading, _)| heading.to_owned()), area.width);
    let head = format!("    {:names$}  {headings}WORST FINDING", "CLUSTER");
    paint::left(buf, paint::line(area, 1), vec![span(Role::Dim, head)]);
    let foot = area.height.saturating_sub(1);
    let body = Rect {
        height: foot.saturating_sub(2),
        ..paint::below(area, 2)
    };
    let first = first_shown(fleet.rows.len(), fleet.selected, body.height.into());
    let rows = fleet.rows.iter().enumerate().skip(first);
    for (place, (at, row)) in paint::lines(body).zip(rows) {
        let is_selected = at == fleet.selected;
        if is_selected {
            buf.set_style(place, theme.style(Role::Selection));
        }
        let cursor = if is_selected {
            theme.sign(Glyph::Cursor)
        } else {
            " "
        };
        let mut spans = vec![span(Role::Accent, cursor.to_owned())];
        spans.extend(cells(row, names, area.width, theme, now));
        let room = usize::from(place.width);
        paint::left(buf, place, cut(spans, room, theme.sign(Glyph::Ellipsis)));
    }
    let keys = [("↵", "open"), ("r", "look again"), ("q", "quit")];
    let keys = keys.into_iter().flat_map(|(key, word)| {
        [
            span(Role::Accent, format!(" {key}")),
            span(Role::Dim, format!(" {word} ")),
        ]
    });
    paint::left(buf, paint::line(area, foot), keys.collect());
}

/// `20 clusters: 1 critical, 2 warning`.
fn summary(fleet: &Fleet) -> String {
    use rmqtop_diagnosis::Severity::{Critical, Unknown, Warning};
    let count = |wanted| {
        let lines = fleet.rows.iter().filter_map(|row| row.line.as_ref());
        lines.filter(|line| line.severity == Some(wanted)).count()
    };
    let states = [
        (count(Critical), "critical"),
        (count(Warning), "warning"),
        (count(Unknown), "unknown"),
    ];
    let states = states.iter().filter(|(count, _)| *count > 0);
    let states: Vec<String> = states.map(|(n, word)| format!("{n} {word}")).collect();
    let clusters = words::count(fleet.rows.len(), "cluster");
    if states.is_empty() {
        clusters
    } else {
        format!("{clusters}: {}", states.join(", "))
    }
}

fn cells(
    row: &ClusterRow,
    names: usize,
    screen: u16,
    theme: &Theme,
    now: Moment,
) -> Vec<Span<'static>> {
    let mark = row.line.as_ref().map(|line| severity(line.severity));
    let (glyph, role) = mark.unwrap_or((Glyph::Unknown, Role::Dim));
    let (badge, _) = theme.cluster(row.color.as_deref());
    let name = cut_end(&row.cluster, names, theme.sign(Glyph::Ellipsis));
    let gap = " ".repeat(names.saturating_sub(width(&name)) + 2);
    let name = Span::styled(name, badge.add_modifier(Modifier::BOLD));
    let mut cells = vec![
        Span::styled(format!(" {} ", theme.sign(glyph)), theme.style(role)),
        name,
        Span::raw(gap),
    ];
    let span = |role, text: String| Span::styled(plain(&text, theme.charset()), theme.style(role));
    match &row.line {
        None => cells.push(span(Role::Dim, "asking …".to_owned())),
        Some(line) => {
            cells.push(span(Role::Text, row_of(figures(line, now), screen)));
            let words = if line.severity.is_some() {
                role
            } else {
                Role::Dim
            };
            cells.push(span(words, line.summary()));
        }
    }
    cells
}

/// The cells beside the name, in the order of `COLUMNS`.
fn figures(line: &ClusterLine, now: Moment) -> [String; 6] {
    let figure = |value: Option<u64>| value.map_or_else(|| "–".to_owned(), format::count);
    let vips = if line.vips.is_empty() {
        "–".to_owned()
    } else {
        line.vips.join(" ")
    };
    [
        format!("{:8}", line.version.as_deref().unwrap_or("–")),
        format!("{:>7}", line.strength()),
        format!("{vips:8}"),
        format!("{:>7}", figure(line.connections)),
        format!("{:>8}", figure(line.messages)),
        format!("{:>4}", format::short_age(now.since(line.at))),
    ]
}

fn row_of(cells: [String; 6], screen: u16) -> String {
    let cells = cells.into_iter().zip(COLUMNS);
    let shown = cells.filter(|(_, (_, least))| screen >= *least);
    shown.map(|(cell, _)| cell + "  ").collect()
}

/// Truncates the last cell to the remaining width.
fn cut(mut spans: Vec<Span<'static>>, room: usize, mark: &str) -> Vec<Span<'static>> {
    if let Some(last) = spans.pop() {
        let left = room.saturating_sub(paint::spans_width(&spans).into());
        spans.push(Span::styled(cut_end(&last.content, left, mark), last.style));
    }
    spans
}
