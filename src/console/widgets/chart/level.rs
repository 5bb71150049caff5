//! The chart of one level, such as a member's memory, with the limit at which it raises an alarm. Used by the previews
//! below the lists.

use super::{Chart, SCALE, SPANS, Series, axis, ceiling, label};
use crate::dialogs::view::Lines;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::glyphs::{Charset, Glyph};
use crate::widgets::paint;
use ratatui::text::Span;

/// A limit that is this many times above every sample would flatten them, and stays off the scale.
const FAR: f64 = 8.0;
const NARROWEST: u16 = 36;
const GAP: u16 = 2;

#[derive(Debug, Clone)]
pub(crate) struct Level {
    pub(crate) name: String,
    /// The present value.
    pub(crate) figure: Vec<Span<'static>>,
    /// Each sample with its age in seconds, the oldest first.
    pub(crate) points: Vec<(f64, Option<f64>)>,
    pub(crate) limit: Option<u64>,
    pub(crate) hue: usize,
    /// Whether it is an area, or only a line.
    pub(crate) is_filled: bool,
}

/// As many of the charts as fit beside each other, all with one span.
pub(crate) fn lines(scene: &Scene<'_>, levels: &[Level], width: u16, height: u16) -> Lines {
    let fitting = ((width + GAP) / (NARROWEST + GAP)).max(1);
    let count = u16::try_from(levels.len())
        .unwrap_or(fitting)
        .clamp(1, fitting);
    let each = ((width + GAP) / count).saturating_sub(GAP);
    let firsts = levels.iter().filter_map(|level| level.points.first());
    let oldest = firsts.map(|(age, _)| *age).fold(0.0, f64::max);
    let [.., longest] = SPANS;
    let shortest = SPANS
        .into_iter()
        .find(|minutes| f64::from(minutes * 60) >= oldest);
    let minutes = scene
        .app
        .earlier
        .minutes
        .or(shortest)
        .unwrap_or(longest)
        .min(60);
    let charts = levels.iter().take(usize::from(count));
    let charts = charts.map(|level| level.lines(scene, minutes, each, height));
    paint::beside(scene, charts.collect(), each, GAP)
}

impl Level {
    fn title(&self, scene: &Scene<'_>) -> Vec<Span<'static>> {
        let name = Span::styled(format!("  {} ", self.name), scene.theme.series(self.hue));
        [vec![name], self.figure.clone()].concat()
    }

    fn chart(&self, minutes: u32) -> Chart {
        let series = Series {
            points: self.points.clone(),
            ..Series::default()
        };
        Chart {
            series: if self.is_filled {
                vec![series]
            } else {
                vec![Series::default(), series]
            },
            hues: (self.hue, self.hue),
            minutes: Some(minutes),
        }
    }

    fn lines(&self, scene: &Scene<'_>, minutes: u32, width: u16, height: u16) -> Lines {
        let columns = usize::from(width).saturating_sub(SCALE);
        let rows = usize::from(height).saturating_sub(2);
        let mut lines = vec![self.title(scene)];
        if rows == 0 || columns < 24 {
            return lines;
        }
        let seconds = f64::from(minutes * 60);
        let shown = self.points.iter().filter(|(age, _)| *age <= seconds);
        let peak = shown.filter_map(|(_, value)| *value).fold(0.0, f64::max);
        let limit = self
            .limit
            .map(|limit| limit as f64)
            .filter(|limit| *limit <= peak * FAR);
        let near = limit.filter(|limit| *limit * 2.0 > peak);
        let top = near.map_or_else(|| ceiling(peak * 1.05), |limit| limit.max(peak));
        let limit_row = limit
            .and_then(|limit| (0..rows).find(|row| limit * rows as f64 <= top * (row + 1) as f64));
        let chart = self.chart(minutes);
        let mut heights = chart.heights((columns * 2, rows * 4), seconds, top);
        // A level of zero lies on the bottom; only an unknown one leaves a gap.
        for dots in heights.iter_mut().flatten().flatten() {
            *dots = (*dots).max(1);
        }
        let [tick, corner] = match scene.theme.charset() {
            Charset::Unicode => ["┤", "┴"],
            Charset::Ascii => ["+", "+"],
        };
        let is_young = self.points.iter().all(|(age, _)| *age < seconds / 3.0);
        for row in (0..rows).rev() {
            let has_limit = limit_row == Some(row);
            let value = (row + 1 == rows)
                .then_some(top)
                .or(limit.filter(|_| has_limit));
            let scale = vec![
                scene.span(Role::Dim, format!("{:>5}", value.map_or_default(label))),
                scene.span(
                    Role::Faint,
                    value.map_or(scene.theme.sign(Glyph::Wall), |_| tick),
                ),
            ];
            let mut plot = chart.row(scene, &heights, row, columns);
            if has_limit {
                plot = underlay(scene, &plot, "╌ alarm ", '╌');
            } else if row == rows / 2 && is_young {
                plot = underlay(scene, &plot, "  no earlier samples ", ' ');
            }
            lines.push([scale, plot].concat());
        }
        lines.push(axis(scene, corner, minutes, columns));
        lines
    }
}

/// Writes `caption`, if it has room, and then `filler` into the empty cells of a row.
fn underlay(
    scene: &Scene<'_>,
    plot: &[Span<'static>],
    caption: &str,
    filler: char,
) -> Vec<Span<'static>> {
    let cells = || {
        plot.iter()
            .flat_map(|span| span.content.chars().map(|symbol| (symbol, span.style)))
    };
    let has_room = cells()
        .take(caption.chars().count())
        .all(|(symbol, _)| symbol == ' ');
    let dashes = caption
        .chars()
        .filter(|_| has_room)
        .chain(std::iter::repeat(filler));
    cells()
        .zip(dashes)
        .map(|((symbol, style), dash)| match symbol {
            ' ' => scene.span(Role::Dim, dash.to_string()),
            _ => Span::styled(symbol.to_string(), style),
        })
        .collect()
}
