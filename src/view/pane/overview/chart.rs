//! Owns the charts of the last few minutes: message rates and queue depth. Gaps are periods without
//! an answer.

use super::super::super::glyphs::Charset;
use super::super::super::paint::{self, Focused};
use super::super::super::scene::Scene;
use super::super::super::text;
use super::super::super::theme::Role;
use crate::model::format;
use crate::model::history::{SPAN, Sample};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Color;
use ratatui::symbols::Marker;
use ratatui::text::Span;
use ratatui::widgets::Widget;
use ratatui::widgets::canvas::{Canvas, Line};

/// A line of a chart.
struct Series {
    name: &'static str,
    value: fn(&Sample) -> Option<f64>,
}

/// One chart.
struct Chart {
    title: &'static str,
    format: fn(f64) -> String,
    series: &'static [Series],
    /// Whether a sample is too low, because it lacks some queues.
    dips: fn(&Sample) -> bool,
}

const CHARTS: [Chart; 2] = [
    Chart {
        title: "Rates",
        format: format::rate,
        dips: |_| false,
        series: &[
            Series {
                name: "publish",
                value: |sample| sample.publish,
            },
            Series {
                name: "deliver",
                value: |sample| sample.deliver,
            },
            Series {
                name: "ack",
                value: |sample| sample.ack,
            },
        ],
    },
    Chart {
        title: "In queues",
        format: format::amount,
        dips: |sample| sample.lacks_queues,
        series: &[
            Series {
                name: "ready",
                value: |sample| sample.ready,
            },
            Series {
                name: "unacked",
                value: |sample| sample.unacknowledged,
            },
        ],
    },
];

/// Room for the names at the ends of the lines: `publish 1.23k/s`.
const LABELS: u16 = 16;

/// Draws both charts side by side.
pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let halves = Layout::horizontal([Constraint::Fill(1); 2]).spacing(2);
    let halves: [Rect; 2] = area.layout(&halves);
    let samples = scene.app.changes.history.samples().iter();
    let is_shown = |sample: &&Sample| sample.age(scene.at) <= SPAN;
    let samples: Vec<&Sample> = samples.filter(is_shown).collect();
    for (chart, at) in CHARTS.iter().zip(halves) {
        let mut title = vec![paint::title(scene, chart.title, Focused::No)];
        if samples.iter().copied().any(chart.dips) {
            title.extend(super::doubt(scene, "dips while a queue is down"));
        }
        let body = paint::section(buf, at, scene, title, Focused::No);
        one(buf, body, scene, chart, &samples);
    }
}

fn one(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, chart: &Chart, samples: &[&Sample]) {
    let values = |series: &Series| samples.iter().copied().filter_map(series.value);
    let top = chart.series.iter().flat_map(values).fold(0.0, f64::max);
    let plot = Rect {
        x: body.x + 2,
        width: body.width.saturating_sub(LABELS + 3),
        height: body.height.saturating_sub(1),
        ..body
    };
    let seconds = |sample: &Sample| -sample.age(scene.at).as_secs_f64();
    let ascii = scene.theme.charset() == Charset::Ascii;
    let marker = if ascii {
        Marker::Custom('.')
    } else {
        Marker::Braille
    };
    // Rounded up, so that a flat line does not run along the upper edge.
    let canvas = Canvas::default()
        .marker(marker)
        .x_bounds([-SPAN.as_secs_f64(), 0.0])
        .y_bounds([0.0, if top > 0.0 { top * 1.05 } else { 1.0 }])
        .paint(|context| {
            for (index, series) in chart.series.iter().enumerate().rev() {
                let color = scene.theme.series(index).fg.unwrap_or(Color::Reset);
                let points = samples.iter().map(|it| (seconds(it), (series.value)(it)));
                let points: Vec<(f64, Option<f64>)> = points.collect();
                for pair in points.windows(2) {
                    if let [(x1, Some(y1)), (x2, Some(y2))] = pair {
                        context.draw(&Line::new(*x1, *y1, *x2, *y2, color));
                    }
                }
            }
        });
    canvas.render(plot, buf);
    if samples.len() < 2 {
        let words = vec![scene.span(Role::Dim, "no figures yet")];
        paint::fitted(buf, paint::line(plot, plot.height / 2), scene, words);
    }
    axis(buf, paint::line(body, plot.height), scene, plot);
    labels(buf, body, scene, chart, top);
}

/// Draws the time axis below the plot, in round steps.
fn axis(buf: &mut Buffer, at: Rect, scene: &Scene<'_>, plot: Rect) {
    let at = Rect {
        x: plot.x,
        width: plot.width,
        ..at
    };
    paint::left(buf, at, vec![scene.span(Role::Dim, "15 min ago")]);
    if at.width > 24 {
        paint::right(buf, at, vec![scene.span(Role::Dim, "now")]);
    }
}

/// The name and the last value of each line, and the greatest value that the plot shows.
fn labels(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, chart: &Chart, top: f64) {
    let last = scene.app.changes.history.samples().back();
    let last = last.filter(|_| scene.app.model.current_totals(scene.at).is_some());
    let at = Rect {
        x: body.right().saturating_sub(LABELS),
        width: LABELS.min(body.width),
        ..body
    };
    let mut rows = paint::lines(at);
    for ((index, series), row) in chart.series.iter().enumerate().zip(rows.by_ref()) {
        let value = last.and_then(series.value).map(chart.format);
        let name = Span::styled(series.name, scene.theme.series(index));
        paint::left(buf, row, vec![name]);
        paint::right(buf, row, vec![scene.figure(value)]);
    }
    if let Some(row) = rows.last().filter(|_| top > 0.0) {
        let words = format!("top {}", (chart.format)(top));
        let width = u16::try_from(text::width(&words)).unwrap_or(LABELS);
        if width <= row.width {
            paint::right(buf, row, vec![scene.span(Role::Dim, words)]);
        }
    }
}
