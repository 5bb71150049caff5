//! Owns the few shapes from which everything is built: lines, title rules, frames, selected rows.
//! Knows nothing about their content.

use super::glyphs::{Charset, Glyph};
use super::text;
use crate::dialogs::view::Lines;
use crate::screen::scene::Scene;
use crate::theme::Role;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Clear, Widget};

/// The width of a row of spans, in columns.
pub(crate) fn spans_width(spans: &[Span<'_>]) -> u16 {
    let columns: usize = spans.iter().map(|span| text::width(&span.content)).sum();
    u16::try_from(columns).unwrap_or(u16::MAX)
}

/// Writes spans at the left of a row, and cuts off what does not fit. Returns the column after
/// them.
pub(crate) fn left(buf: &mut Buffer, area: Rect, spans: Vec<Span<'static>>) -> u16 {
    if area.height == 0 || area.width == 0 {
        return area.x;
    }
    let (mut x, end) = (area.x, area.right().min(buf.area.right()));
    for span in spans {
        if x >= end {
            break;
        } else if span.content.chars().all(fills_one_cell) {
            // Most of a frame is such text, and looking for graphemes in it was a third of the work.
            let start = buf.index_of(x, area.y);
            let cells = buf
                .content
                .iter_mut()
                .skip(start)
                .take(usize::from(end - x));
            for (cell, symbol) in cells.zip(span.content.chars()) {
                cell.set_char(symbol).set_style(span.style);
                x += 1;
            }
        } else {
            (x, _) = buf.set_span(x, area.y, &span, end - x);
        }
    }
    x
}

/// Whether a character is one column wide and never combines with another of its kind: printable
/// ASCII, lines, blocks and braille.
fn fills_one_cell(symbol: char) -> bool {
    matches!(symbol, ' '..='~' | '\u{2500}'..='\u{259f}' | '\u{2800}'..='\u{28ff}')
}

/// Writes spans at the left of a row; if they do not fit, the cut is marked.
pub(crate) fn fitted(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, spans: Vec<Span<'static>>) {
    left(buf, area, cut(scene, spans, area.width));
}

/// Joins columns of lines, each `width` wide, into rows.
pub(crate) fn beside(scene: &Scene<'_>, columns: Vec<Lines>, width: u16, gap: u16) -> Lines {
    let mut rows: Lines = Vec::new();
    for (lines, place) in columns.into_iter().zip(0_u16..) {
        rows.resize_with(rows.len().max(lines.len()), Vec::new);
        for (row, line) in rows.iter_mut().zip(lines) {
            let blank = (place * (width + gap)).saturating_sub(spans_width(row));
            row.push(Span::raw(" ".repeat(usize::from(blank))));
            row.extend(cut(scene, line, width));
        }
    }
    rows
}

/// Spans in at most `width` columns; a cut is marked.
fn cut(scene: &Scene<'_>, mut spans: Vec<Span<'static>>, width: u16) -> Vec<Span<'static>> {
    let is_blank = |span: &Span<'_>| span.content.trim().is_empty();
    while spans_width(&spans) > width && spans.last().is_some_and(is_blank) {
        spans.pop();
    }
    if spans_width(&spans) > width {
        let mark = scene.theme.sign(Glyph::Ellipsis);
        while let Some(last) = spans.pop() {
            let used = spans_width(&spans);
            if used < width {
                let room = usize::from(width - used);
                // More text follows, so mark the cut even if this span would fit.
                let cut = text::cut_end(&format!("{}{mark}", last.content), room, mark);
                spans.push(Span::styled(cut, last.style));
                break;
            }
        }
    }
    spans
}

/// Writes spans at the right of a row.
pub(crate) fn right(buf: &mut Buffer, area: Rect, spans: Vec<Span<'static>>) {
    let width = spans_width(&spans).min(area.width);
    let at = Rect {
        x: area.right().saturating_sub(width),
        width,
        ..area
    };
    left(buf, at, spans);
}

/// The rows of an area, one by one.
pub(crate) fn lines(area: Rect) -> impl Iterator<Item = Rect> {
    (area.top()..area.bottom()).map(move |y| Rect {
        y,
        height: 1,
        ..area
    })
}

/// One row of an area.
pub(crate) fn line(area: Rect, offset: u16) -> Rect {
    Rect {
        y: area.y.saturating_add(offset),
        height: u16::from(offset < area.height),
        ..area
    }
}

/// The area below its first `rows`.
pub(crate) fn below(area: Rect, rows: u16) -> Rect {
    let rows = rows.min(area.height);
    Rect {
        y: area.y + rows,
        height: area.height - rows,
        ..area
    }
}

/// A horizontal rule over the whole width.
pub(crate) fn rule(buf: &mut Buffer, area: Rect, scene: &Scene<'_>, role: Role) {
    let sign = scene
        .theme
        .sign(Glyph::Rule)
        .repeat(usize::from(area.width));
    left(buf, line(area, 0), vec![scene.span(role, sign)]);
}

/// Whether a list has the focus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Focused {
    /// This list has the focus.
    Yes,
    /// Another list has the focus.
    No,
}

impl Focused {
    /// Whether `this` is the one with the focus.
    pub(crate) fn on<T: PartialEq + ?Sized>(this: &T, focus: &T) -> Self {
        if this == focus { Self::Yes } else { Self::No }
    }
}

/// A section's title with a rule after it; returns the area below.
pub(crate) fn section(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    title: Vec<Span<'static>>,
    focused: Focused,
) -> Rect {
    let row = line(area, 0);
    rule(buf, row, scene, Role::Faint);
    let mut spans = vec![match focused {
        Focused::Yes => scene.sign(Role::Accent, Glyph::Cursor),
        Focused::No => Span::raw(" "),
    }];
    spans.extend(title);
    spans.push(Span::raw(" "));
    fitted(buf, row, scene, spans);
    below(area, 1)
}

/// The title of a section, styled according to its focus.
pub(crate) fn title(scene: &Scene<'_>, words: &str, focused: Focused) -> Span<'static> {
    let style = match focused {
        Focused::Yes => scene.bold(Role::Accent),
        Focused::No => scene.bold(Role::Title),
    };
    Span::styled(words.to_owned(), style)
}

/// Marks a row as selected: a soft background, and a cursor if the list has the focus.
pub(crate) fn select(buf: &mut Buffer, row: Rect, scene: &Scene<'_>, focused: Focused) {
    if focused == Focused::Yes {
        buf.set_style(row, scene.style(Role::Selection));
        left(buf, row, vec![scene.sign(Role::Accent, Glyph::Cursor)]);
    }
}

/// A rounded frame in the middle of `body`; returns the area inside.
pub(crate) fn frame(
    buf: &mut Buffer,
    at: Rect,
    scene: &Scene<'_>,
    role: Role,
    title: Vec<Span<'static>>,
) -> Rect {
    Clear.render(at, buf);
    // A wide character just left of the frame would cover it.
    for y in at.top()..at.bottom() {
        let beside = at.x.checked_sub(1).and_then(|x| buf.cell_mut((x, y)));
        if let Some(cell) = beside.filter(|it| text::width(it.symbol()) > 1) {
            cell.set_char(' ');
        }
    }
    buf.set_style(at, scene.theme.ground());
    let [tl, tr, bl, br, h, v] = match scene.theme.charset() {
        Charset::Unicode => ["╭", "╮", "╰", "╯", "─", "│"],
        Charset::Ascii => ["+", "+", "+", "+", "-", "|"],
    };
    let inside = at.width.saturating_sub(2);
    let bar = h.repeat(usize::from(inside));
    let edge = |text: String| vec![scene.span_raw(role, text)];
    left(buf, line(at, 0), edge(format!("{tl}{bar}{tr}")));
    for row in lines(at)
        .skip(1)
        .take(usize::from(at.height.saturating_sub(2)))
    {
        left(buf, row, edge(v.to_owned()));
        right(buf, row, edge(v.to_owned()));
    }
    let last = line(at, at.height.saturating_sub(1));
    left(buf, last, edge(format!("{bl}{bar}{br}")));
    let mut spans = vec![Span::raw(" ")];
    spans.extend(title);
    spans.push(Span::raw(" "));
    let head = Rect {
        x: at.x + 2,
        width: at.width.saturating_sub(4),
        ..line(at, 0)
    };
    fitted(buf, head, scene, spans);
    Rect {
        x: at.x + 2,
        y: at.y + 1,
        width: at.width.saturating_sub(4),
        height: at.height.saturating_sub(2),
    }
}

/// An area of at most this size in the middle of `body`.
pub(crate) fn middle(body: Rect, width: u16, height: u16) -> Rect {
    let width = width.min(body.width);
    let height = height.min(body.height);
    Rect {
        x: body.x + (body.width - width) / 2,
        y: body.y + (body.height - height) / 2,
        width,
        height,
    }
}

#[cfg(test)]
mod tests {
    use super::left;
    use proptest::prelude::*;
    use ratatui::buffer::Buffer;
    use ratatui::layout::Rect;
    use ratatui::style::{Color, Style};
    use ratatui::text::{Line, Span};

    proptest! {
        #[test]
        fn spans_are_drawn_as_ratatui_draws_them(
            texts in prop::collection::vec("[a ─█⣿漢●\u{301}\t]{0,6}", 0..5),
            x in 0_u16..12,
            width in 1_u16..16,
        ) {
            let span = |(text, hue)| Span::styled(text, Style::new().fg(Color::Indexed(hue)));
            let spans: Vec<Span<'static>> = texts.into_iter().zip(0..).map(span).collect();
            let mut ours = Buffer::empty(Rect::new(0, 0, 12, 3));
            let mut stock = ours.clone();
            let (end, _) = stock.set_line(x, 1, &Line::from(spans.clone()), width);
            prop_assert_eq!(left(&mut ours, Rect::new(x, 1, width, 1), spans), end);
            prop_assert_eq!(ours, stock);
        }
    }
}
