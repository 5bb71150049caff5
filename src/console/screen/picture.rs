//! Owns what a screen looks like outside a terminal: as plain text, or as an SVG picture.

use crate::theme::Theme;
use crate::widgets::text::width;
use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier, Style};
use rmqtop_model::text::escape;
use std::fmt::{self, Write as _};

/// The size of a character in a picture, in pixels.
const WIDTH: f32 = 8.5;
const HEIGHT: f32 = 18.0;
/// The distance from the top of a row to the text baseline.
const FEET: f32 = 13.5;
/// The margin around the screen.
const MARGIN: f32 = 10.0;

/// The bits of a Braille character, each with the column and the row of its dot (Unicode, chapter 21).
const DOTS: [(u32, f32, f32); 8] = [
    (0x01, 0.0, 0.0),
    (0x02, 0.0, 1.0),
    (0x04, 0.0, 2.0),
    (0x40, 0.0, 3.0),
    (0x08, 1.0, 0.0),
    (0x10, 1.0, 1.0),
    (0x20, 1.0, 2.0),
    (0x80, 1.0, 3.0),
];

/// The characters of a screen, without blanks at the ends of its rows.
pub fn text(buf: &Buffer) -> String {
    let mut out = String::new();
    for row in buf.content.chunks(usize::from(buf.area.width.max(1))) {
        let row: String = row.iter().map(Cell::symbol).collect();
        out.push_str(row.trim_end());
        out.push('\n');
    }
    out
}

/// A screen as an SVG picture. `theme` must name its colours in full, as it does for a terminal
/// with true colours.
pub fn svg(buf: &Buffer, theme: &Theme) -> String {
    let mut picture = Picture {
        out: String::new(),
        ink: theme.ground().fg,
        ground: theme.background(),
    };
    // Writing to a string cannot fail.
    let _written = picture.draw(buf);
    picture.out
}

/// A picture being drawn.
struct Picture {
    out: String,
    ink: Option<Color>,
    ground: Color,
}

impl Picture {
    fn draw(&mut self, buf: &Buffer) -> fmt::Result {
        let (columns, rows) = (f32::from(buf.area.width), f32::from(buf.area.height));
        let (wide, high) = (columns * WIDTH + 2.0 * MARGIN, rows * HEIGHT + 2.0 * MARGIN);
        writeln!(
            self.out,
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{wide}" height="{high}" viewBox="0 0 {wide} {high}" font-family="SFMono-Regular, Consolas, 'Liberation Mono', 'DejaVu Sans Mono', Menlo, monospace" font-size="14">"#
        )?;
        let ground = hex(self.ground).unwrap_or_default();
        writeln!(
            self.out,
            r#"<rect width="100%" height="100%" rx="6" fill="{ground}"/>"#
        )?;
        let mut top = MARGIN;
        for row in buf.content.chunks(usize::from(buf.area.width.max(1))) {
            self.row(row, top)?;
            top += HEIGHT;
        }
        writeln!(self.out, "</svg>")
    }

    /// Draws cells with the same style together. Each part is positioned explicitly, because fonts draw
    /// symbols at different widths.
    fn row(&mut self, row: &[Cell], top: f32) -> fmt::Result {
        let kind = |cell: &Cell| (cell.symbol().is_ascii(), dots(cell).is_some());
        let alike =
            |one: &Cell, next: &Cell| one.style() == next.style() && kind(one) == kind(next);
        let mut left = MARGIN;
        for part in row.chunk_by(alike) {
            self.part(part, left, top)?;
            left += pixels(part.len());
        }
        Ok(())
    }

    fn part(&mut self, part: &[Cell], left: f32, top: f32) -> fmt::Result {
        let style = part.first().map_or_default(Cell::style);
        let (ink, ground) = self.colors(style);
        if ground != hex(self.ground) {
            let (wide, fill) = (pixels(part.len()), ground.unwrap_or_default());
            writeln!(
                self.out,
                r#"<rect x="{left}" y="{top}" width="{wide}" height="{HEIGHT}" fill="{fill}"/>"#
            )?;
        }
        if part.first().and_then(dots).is_some() {
            return self.chart(part, left, top, &ink.unwrap_or_default());
        }
        let symbols: String = part.iter().map(Cell::symbol).collect();
        let letters = symbols.trim_end();
        let begin = letters.len() - letters.trim_start().len();
        let words = letters.trim_start();
        if words.is_empty() {
            return Ok(());
        }
        let (x, y) = (left + pixels(begin), top + FEET);
        let long = pixels(width(words));
        write!(
            self.out,
            r#"<text x="{x}" y="{y}" textLength="{long}" fill="{}""#,
            ink.unwrap_or_default()
        )?;
        for (modifier, attribute) in [
            (Modifier::BOLD, r#" font-weight="bold""#),
            (Modifier::DIM, r#" opacity="0.6""#),
            (Modifier::ITALIC, r#" font-style="italic""#),
            (Modifier::UNDERLINED, r#" text-decoration="underline""#),
        ] {
            if style.add_modifier.contains(modifier) {
                self.out.push_str(attribute);
            }
        }
        writeln!(
            self.out,
            r#" lengthAdjust="spacingAndGlyphs" xml:space="preserve">{}</text>"#,
            escape::xml(words)
        )
    }

    /// The dots of a chart, drawn one by one: few fonts have Braille as wide as their letters.
    fn chart(&mut self, part: &[Cell], left: f32, top: f32, ink: &str) -> fmt::Result {
        write!(
            self.out,
            r#"<path stroke="{ink}" stroke-width="2" stroke-linecap="round" d=""#
        )?;
        for (column, cell) in part.iter().enumerate() {
            let set = dots(cell).unwrap_or(0);
            for (_, across, down) in DOTS.iter().filter(|(bit, ..)| set & bit != 0) {
                let x = left + pixels(column) + WIDTH * (0.25 + 0.5 * across);
                let y = top + HEIGHT * (0.125 + 0.25 * down);
                write!(self.out, "M{x:.1} {y:.1}h0")?;
            }
        }
        writeln!(self.out, r#""/>"#)
    }

    /// The foreground and background colours.
    fn colors(&self, style: Style) -> (Option<String>, Option<String>) {
        let ink = style.fg.and_then(hex).or_else(|| self.ink.and_then(hex));
        let ground = style.bg.and_then(hex).or_else(|| hex(self.ground));
        if style.add_modifier.contains(Modifier::REVERSED) {
            (ground, ink)
        } else {
            (ink, ground)
        }
    }
}

/// The dots of a Braille character; `None` for any other.
fn dots(cell: &Cell) -> Option<u32> {
    let sign = u32::from(cell.symbol().chars().next()?);
    sign.checked_sub(0x2800).filter(|dots| *dots <= 0xff)
}

/// The width of this many columns.
fn pixels(columns: usize) -> f32 {
    u16::try_from(columns).map_or(0.0, |columns| f32::from(columns) * WIDTH)
}

fn hex(color: Color) -> Option<String> {
    if let Color::Rgb(r, g, b) = color {
        Some(format!("#{r:02x}{g:02x}{b:02x}"))
    } else {
        None
    }
}
