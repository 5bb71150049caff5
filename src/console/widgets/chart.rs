//! Charts with a scale: one figure as an area, and another as a line over it, so that both show when they are
//! equal. Used by the Overview and by the details of a queue. A time without samples is a gap.

pub(crate) mod level;

use super::glyphs::{Charset, Glyph};
use super::paint;
use crate::dialogs::view::Lines;
use crate::screen::scene::Scene;
use crate::theme::Role;
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;
use rmqtop_model::Subject;
use rmqtop_model::text::format;

/// The spans that a chart may have, in minutes; it takes the shortest that holds its samples.
const SPANS: [u32; 6] = [1, 2, 3, 5, 10, 15];
/// Samples that are further apart are not joined, in seconds.
const GAP: f64 = 150.0;
/// The columns before the plot: the scale and its axis.
const SCALE: usize = 6;
/// The bit of each dot of a braille cell, by column and from the bottom.
const DOTS: [[u8; 4]; 2] = [[0x40, 0x04, 0x02, 0x01], [0x80, 0x20, 0x10, 0x08]];

/// The colours of rates and of lengths. The theme's second one would look like a warning.
pub(crate) const RATES: (usize, usize) = (0, 2);
pub(crate) const LENGTHS: (usize, usize) = (3, 5);

/// One figure over time.
#[derive(Debug, Clone, Default)]
pub(crate) struct Series {
    pub(crate) name: &'static str,
    /// The present value, in words.
    pub(crate) figure: Option<String>,
    /// Each sample with its age in seconds, the oldest first.
    pub(crate) points: Vec<(f64, Option<f64>)>,
}

/// The first series is the area and the second the line; a third is only named.
#[derive(Debug, Clone)]
pub(crate) struct Chart {
    pub(crate) series: Vec<Series>,
    /// The colours of the area and of the line, among those of the theme.
    pub(crate) hues: (usize, usize),
    /// Its span, if the operator has chosen a long one.
    pub(crate) minutes: Option<u32>,
}

impl Series {
    fn at(&self, age: f64, gap: f64) -> Option<f64> {
        let later = self.points.partition_point(|(own, _)| *own > age);
        let (old_age, old) = *self.points.get(later.checked_sub(1)?)?;
        match self.points.get(later) {
            // The newest sample stands for the seconds since.
            None => old.filter(|_| old_age - age < gap - GAP + 35.0),
            Some((new_age, new)) => {
                let (old, new) = old.zip(*new).filter(|_| old_age - new_age <= gap)?;
                Some(old + (new - old) * (old_age - age) / (old_age - new_age))
            }
        }
    }
}

/// The least round number that is not below `value`.
fn ceiling(value: f64) -> f64 {
    let power = 10_f64.powf(value.max(2.0).log10().floor());
    let rounds = [1.0, 2.0, 3.0, 4.0, 6.0, 8.0, 10.0].map(|step| step * power);
    rounds
        .into_iter()
        .find(|it| *it >= value.max(2.0))
        .unwrap_or(value)
}

/// `2k`, not `2.00k`.
fn label(value: f64) -> String {
    let text = format::amount(value);
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit = text.strip_prefix(number).unwrap_or_default();
    if number.contains('.') {
        format!(
            "{}{unit}",
            number.trim_end_matches('0').trim_end_matches('.')
        )
    } else {
        text
    }
}

impl Chart {
    fn drawn(&self) -> impl Iterator<Item = &Series> {
        self.series.iter().take(2)
    }

    /// The present values, as many as fit, then a rule.
    fn title(&self, scene: &Scene<'_>, width: u16) -> Vec<Span<'static>> {
        let mut spans = vec![Span::raw(" ")];
        for (place, series) in self.series.iter().enumerate() {
            let style = match place {
                0 => scene.theme.series(self.hues.0),
                1 => scene.theme.series(self.hues.1),
                _ => scene.style(Role::Dim),
            };
            let mut figure = scene.figure(series.figure.clone());
            figure.style = figure.style.add_modifier(Modifier::BOLD);
            let next = [
                Span::styled(format!(" {} ", series.name), style),
                figure,
                Span::raw(" "),
            ];
            if paint::spans_width(&spans) + paint::spans_width(&next) <= width {
                spans.extend(next);
            }
        }
        let rest = usize::from(width.saturating_sub(paint::spans_width(&spans)));
        spans.push(scene.span(Role::Faint, scene.theme.sign(Glyph::Rule).repeat(rest)));
        spans
    }

    /// For each column of dots, the height of each series in dots.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a height is from 0 to a few hundred"
    )]
    fn heights(
        &self,
        (columns, dots): (usize, usize),
        seconds: f64,
        top: f64,
    ) -> Vec<Vec<Option<usize>>> {
        let of = |series: &Series| {
            let age = |column: usize| {
                seconds * (columns - 1 - column) as f64 / (columns - 1).max(1) as f64
            };
            let height = |value: f64| {
                ((value / top * dots as f64).round() as usize).clamp(usize::from(value > 0.0), dots)
            };
            (0..columns)
                .map(|column| series.at(age(column), GAP.max(seconds / 15.0)).map(height))
                .collect()
        };
        self.drawn().map(of).collect()
    }

    /// The known values with their ages.
    fn points(&self) -> impl Iterator<Item = (f64, f64)> {
        self.drawn()
            .flat_map(|series| &series.points)
            .filter_map(|(age, value)| Some((*age, (*value)?)))
    }

    fn oldest(&self) -> f64 {
        self.points().map(|(age, _)| age).fold(0.0, f64::max)
    }

    /// The minutes that it needs.
    fn span(&self) -> u32 {
        let [.., longest] = SPANS;
        let oldest = self.oldest();
        let fitting = SPANS
            .into_iter()
            .find(|minutes| f64::from(minutes * 60) + 30.0 >= oldest);
        self.minutes.or(fitting).unwrap_or(longest)
    }

    /// Its title, and with three rows or more the plot and the time axis.
    fn lines_over(&self, minutes: u32, scene: &Scene<'_>, width: u16, height: u16) -> Lines {
        let mut lines = vec![self.title(scene, width)];
        let (columns, rows) = (
            usize::from(width).saturating_sub(SCALE),
            usize::from(height).saturating_sub(2),
        );
        if rows == 0 || columns < 12 {
            return lines;
        }
        let oldest = self.oldest();
        let top = ceiling(self.points().map(|(_, value)| value).fold(0.0, f64::max));
        let heights = self.heights((columns * 2, rows * 4), f64::from(minutes * 60), top);
        let [tick, wall, corner] = match scene.theme.charset() {
            Charset::Unicode => ["┤", "│", "┴"],
            Charset::Ascii => ["+", "|", "+"],
        };
        for row in (0..rows).rev() {
            let is_middle =
                rows >= 6 && row + 1 == rows / 2 && rows.is_multiple_of(2) && top >= 4.0;
            let value = (row + 1 == rows)
                .then_some(top)
                .or(is_middle.then_some(top / 2.0));
            let mut line = vec![
                scene.span(Role::Dim, format!("{:>5}", value.map_or_default(label))),
                scene.span_raw(Role::Faint, if value.is_some() { tick } else { wall }),
            ];
            if oldest == 0.0 && row == rows / 2 {
                line.push(scene.span(Role::Dim, "  no figures yet"));
            } else {
                line.extend(self.row(scene, &heights, row, columns));
            }
            lines.push(line);
        }
        lines.push(axis(scene, corner, minutes, columns));
        lines
    }

    /// One row of the plot, counted from the bottom.
    fn row(
        &self,
        scene: &Scene<'_>,
        heights: &[Vec<Option<usize>>],
        row: usize,
        columns: usize,
    ) -> Vec<Span<'static>> {
        let height = |series: usize, x: usize| *heights.get(series)?.get(x)?;
        let mut runs: Vec<(String, Style)> = Vec::new();
        for column in 0..columns {
            let (mut area, mut line) = (0_u8, 0_u8);
            for (x, bits) in (column * 2..).zip(DOTS) {
                let own = height(1, x);
                let before = x.checked_sub(1).and_then(|x| height(1, x)).or(own);
                for (y, bit) in (row * 4 + 1..).zip(bits) {
                    area |= if Some(y) <= height(0, x) { bit } else { 0 };
                    line |= if (own.min(before)..=own.max(before)).contains(&Some(y))
                        && own.is_some()
                    {
                        bit
                    } else {
                        0
                    };
                }
            }
            // A line along the bottom would hide an area that is no higher than its cell.
            let is_line = line != 0 && (row > 0 || area == 0 || line & !area != 0 || line >= area);
            let (bits, hue) = if is_line {
                (line, self.hues.1)
            } else {
                (area, self.hues.0)
            };
            let symbol = match scene.theme.charset() {
                _ if bits == 0 => ' ',
                Charset::Ascii if is_line => '*',
                Charset::Ascii => ':',
                Charset::Unicode => char::from_u32(0x2800 + u32::from(bits)).unwrap_or(' '),
            };
            let style = scene.theme.series(hue);
            match runs.last_mut().filter(|(_, own)| *own == style) {
                Some((text, _)) => text.push(symbol),
                None => runs.push((symbol.into(), style)),
            }
        }
        runs.into_iter()
            .map(|(text, style)| Span::styled(text, style))
            .collect()
    }
}

/// The charts beside each other, or above each other if they would be very high. Both have the same span.
pub(crate) fn lines(
    scene: &Scene<'_>,
    [first, second]: &[Chart; 2],
    width: u16,
    height: u16,
) -> Lines {
    let minutes = first.span().max(second.span());
    if height >= 20 {
        let mut lines = first.lines_over(minutes, scene, width, height - height / 2);
        lines.extend(second.lines_over(minutes, scene, width, height / 2));
        return lines;
    }
    let half = width.saturating_sub(2) / 2;
    let columns = [first, second].map(|chart| chart.lines_over(minutes, scene, half, height));
    paint::beside(scene, columns.into(), half, 2)
}

/// The time axis, with a mark where an incident began.
fn axis(scene: &Scene<'_>, corner: &str, minutes: u32, columns: usize) -> Vec<Span<'static>> {
    let from = if minutes < 60 {
        format!(" {minutes} min ago ")
    } else {
        format!(" {} h ago ", minutes / 60)
    };
    let rule = scene.theme.sign(Glyph::Rule);
    let label = |text: &str| {
        text.chars()
            .map(|letter| (Role::Dim, letter.to_string()))
            .collect::<Vec<_>>()
    };
    let line = vec![(Role::Faint, rule.to_owned()); columns.saturating_sub(from.len() + 5)];
    let mut cells = [
        vec![(Role::Faint, rule.to_owned())],
        label(&from),
        line,
        label(" now"),
    ]
    .concat();
    let span = i64::from(minutes) * 60;
    let ages = scene
        .app
        .changes
        .entries()
        .map(|entry| (entry, scene.at.wall.duration_since(entry.at.wall).as_secs()));
    for (entry, age) in ages.take_while(|(_, age)| *age <= span) {
        let place = usize::try_from((span - age) * 1000 / span).unwrap_or(0) * (columns - 1) / 1000;
        // A mark moves aside rather than cover a label.
        if entry.is_incident()
            && let Some(cell) = cells
                .iter_mut()
                .enumerate()
                .filter(|(_, (role, _))| *role != Role::Dim)
                .min_by_key(|(own, _)| own.abs_diff(place))
                .map(|(_, cell)| cell)
        {
            *cell = (Role::Warn, scene.theme.sign(Glyph::Warning).to_owned());
        }
    }
    let mut spans = vec![
        scene.span(Role::Dim, "    0"),
        scene.span(Role::Faint, corner),
    ];
    spans.extend(cells.into_iter().map(|(role, text)| scene.span(role, text)));
    spans
}

/// Gives the charts of a queue or the cluster the brokers' samples, if the operator has chosen a long span.
pub(crate) fn lengthened(
    scene: &Scene<'_>,
    queue: Option<&Subject>,
    mut charts: [Chart; 2],
) -> [Chart; 2] {
    let Some(minutes) = scene.app.chart_minutes(queue) else {
        return charts;
    };
    let minutes = if queue.is_some() {
        minutes.min(60)
    } else {
        minutes
    };
    let age = |at| scene.at.wall.duration_since(at).as_secs_f64();
    for chart in &mut charts {
        chart.minutes = Some(minutes);
    }
    let Some(samples) = scene.app.earlier.samples(queue) else {
        return charts;
    };
    let all = [
        &samples.published,
        &samples.delivered,
        &samples.ready,
        &samples.unacknowledged,
    ];
    for (series, steps) in charts
        .iter_mut()
        .flat_map(|chart| chart.series.iter_mut().take(2))
        .zip(all)
    {
        let shown = steps
            .iter()
            .filter(|step| age(step.to) <= f64::from(minutes * 60));
        series.points = shown
            .flat_map(|step| [step.from, step.to].map(|at| (age(at), Some(step.value))))
            .collect();
    }
    let [_, lengths] = &mut charts;
    // The brokers' total includes what streams keep.
    if let Some(ready) = lengths
        .series
        .first_mut()
        .filter(|_| queue.is_none() && scene.app.model.separates_streams())
    {
        ready.name = "ready+streams";
        ready.figure = samples.ready.last().map(|step| format::amount(step.value));
    }
    charts
}

#[cfg(test)]
mod tests {
    use super::{Series, ceiling, label};

    #[test]
    fn the_scale_ends_at_a_round_number() {
        let labels =
            [0.0, 0.4, 166.0, 2800.0, 10_000.0, 1_100_000.0].map(|value| label(ceiling(value)));
        assert_eq!(labels, ["2", "2", "200", "3k", "10k", "2M"]);
    }

    #[test]
    fn a_time_without_samples_is_a_gap() {
        let points = vec![
            (600.0, Some(1.0)),
            (60.0, Some(2.0)),
            (40.0, Some(4.0)),
            (20.0, None),
            (5.0, Some(7.0)),
        ];
        let series = Series {
            points,
            ..Series::default()
        };
        let values = [700.0, 300.0, 50.0, 30.0, 0.0].map(|age| series.at(age, super::GAP));
        assert_eq!(values, [None, None, Some(3.0), None, Some(7.0)]);
    }
}
