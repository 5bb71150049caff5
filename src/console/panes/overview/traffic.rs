//! The Overview's charts of the whole cluster, or of the virtual host in scope: messages in and out, and messages in queues. Also the one line of
//! traffic above a run.

use crate::panes;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::chart::{self, Chart, Series};
use crate::widgets::glyphs::Glyph;
use crate::widgets::paint;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::metrics::history::SPAN;
use rmqtop_model::text::format;
use rmqtop_model::text::words::{self, count};
use rmqtop_model::{MetricsSample, QueueFigures, QueueRow, Subject, VhostName};
use std::time::Duration;

pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let (charts, doubt) = match &scene.app.scope {
        Some(vhost) => (of_vhost(scene, vhost), None),
        None => of_cluster(scene),
    };
    draw_charts(buf, area, scene, &charts, doubt);
}

fn charts(rates: Vec<Series>, lengths: Vec<Series>) -> [Chart; 2] {
    [(rates, chart::RATES), (lengths, chart::LENGTHS)].map(|(series, hues)| Chart {
        series,
        hues,
        minutes: None,
    })
}

/// The figures are sums over its queues, and the plots are the brokers' samples.
fn of_vhost(scene: &Scene<'_>, vhost: &VhostName) -> [Chart; 2] {
    let rows = scene
        .app
        .model
        .queues
        .last()
        .into_iter()
        .flat_map(|page| &page.rows);
    let queues: Vec<&QueueRow> = rows
        .filter(|row| row.vhost == *vhost && !row.is_stream())
        .collect();
    let series = |name, figure| Series {
        name,
        figure,
        points: Vec::new(),
    };
    let rate = |name, of: fn(QueueFigures) -> Option<f64>| {
        series(
            name,
            queues
                .iter()
                .filter_map(|row| of(row.figures()))
                .reduce(|sum, part| sum + part)
                .map(format::rate),
        )
    };
    let length = |name, of: fn(QueueFigures) -> Option<u64>| {
        let sum: Option<u64> = queues.iter().map(|row| of(row.figures())).sum();
        series(
            name,
            sum.filter(|_| scene.app.model.queues.last().is_some())
                .map(format::count),
        )
    };
    let rates = vec![
        rate("in", |figures| figures.published),
        rate("out", |figures| figures.delivered),
    ];
    let lengths = vec![
        length("ready", |figures| figures.ready),
        length("unacked", |figures| figures.unacknowledged),
    ];
    chart::lengthened(
        scene,
        Some(&Subject::Vhost(vhost.clone())),
        charts(rates, lengths),
    )
}

/// A rate, marked as a lower bound while clients are connected for which the broker keeps none.
fn least_rate(scene: &Scene<'_>, rate: Option<f64>) -> Option<String> {
    let sign = if scene.app.model.directory.uncounted.is_empty() {
        ""
    } else {
        ">"
    };
    rate.map(|rate| format!("{sign}{}", format::rate(rate)))
}

/// With what the figures lack.
fn of_cluster(scene: &Scene<'_>) -> ([Chart; 2], Option<String>) {
    let totals = scene.app.model.figures_of_one_side(scene.at);
    let samples = scene.app.changes.history.samples().iter();
    // A sample beyond the left edge lets the plot reach it.
    let reach = SPAN + Duration::from_secs(60);
    let samples: Vec<&MetricsSample> = samples
        .filter(|sample| sample.age(scene.at) <= reach)
        .collect();
    let series = |name, figure, value: fn(&MetricsSample) -> Option<f64>| Series {
        name,
        figure,
        points: samples
            .iter()
            .map(|sample| (sample.age(scene.at).as_secs_f64(), value(sample)))
            .collect(),
    };
    let rates = vec![
        series("in", least_rate(scene, totals.publish_rate), |sample| {
            sample.publish
        }),
        series("out", least_rate(scene, totals.deliver_rate), |sample| {
            sample.deliver
        }),
        series("ack", least_rate(scene, totals.ack_rate), |sample| {
            sample.ack
        }),
    ];
    let ready = scene.app.model.waiting_messages(totals.ready);
    let lengths = vec![
        series("ready", ready.map(format::count), |sample| sample.ready),
        series(
            "unacked",
            totals.unacknowledged.map(format::count),
            |sample| sample.unacknowledged,
        ),
    ];
    (
        chart::lengthened(scene, None, charts(rates, lengths)),
        doubt(scene, &samples),
    )
}

fn draw_charts(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    charts: &[Chart; 2],
    doubt: Option<String>,
) {
    let doubt = doubt.filter(|_| area.height > 1);
    let mut lines = chart::lines(
        scene,
        charts,
        area.width.saturating_sub(1),
        area.height - u16::from(doubt.is_some()),
    );
    if let Some(words) = doubt {
        let sign = scene.sign(Role::Unknown, Glyph::Unknown);
        lines.insert(
            1,
            vec![
                Span::raw("  "),
                sign,
                scene.span(Role::Dim, format!(" {words}")),
            ],
        );
    }
    for (line, at) in lines.into_iter().zip(paint::lines(area)) {
        paint::fitted(buf, at, scene, line);
    }
}

/// The present figures, then the latest rates of publishing as bars, or else what the figures lack.
pub(crate) fn draw_line(buf: &mut Buffer, row: Rect, scene: &Scene<'_>) {
    let model = &scene.app.model;
    let totals = model.figures_of_one_side(scene.at);
    let figures = [
        (
            "ready",
            model.waiting_messages(totals.ready).map(format::count),
        ),
        ("unacked", totals.unacknowledged.map(format::count)),
        ("out", least_rate(scene, totals.deliver_rate)),
        ("in", least_rate(scene, totals.publish_rate)),
    ];
    let mut spans = Vec::new();
    for (name, figure) in figures {
        spans.extend([
            scene.span(Role::Dim, format!("  {name} ")),
            scene.figure(figure),
        ]);
    }
    spans.push(Span::raw("  "));
    if let Some(words) = doubt(scene, &[]) {
        spans.push(scene.sign(Role::Unknown, Glyph::Unknown));
        spans.push(scene.span(Role::Dim, format!(" {words}")));
    } else {
        spans.push(Span::styled(
            recent_rates(scene),
            scene.theme.series(chart::RATES.0),
        ));
    }
    paint::fitted(buf, row, scene, spans);
}

/// One bar for each of the latest samples, and a gap for one without a rate.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a rate is positive, and far below the limit"
)]
fn recent_rates(scene: &Scene<'_>) -> String {
    const BARS: usize = 24;
    let samples = scene.app.changes.history.samples();
    let rates = samples
        .iter()
        .skip(samples.len().saturating_sub(BARS))
        .map(|sample| sample.publish);
    let hundredths: Vec<u64> = rates
        .clone()
        .map(|rate| (rate.unwrap_or(0.0) * 100.0) as u64)
        .collect();
    let bars = scene.theme.charset().low_bars(&hundredths);
    bars.chars()
        .zip(rates)
        .map(|(bar, rate)| rate.map_or(' ', |_| bar))
        .collect()
}

/// What the figures lack.
fn doubt(scene: &Scene<'_>, samples: &[&MetricsSample]) -> Option<String> {
    let model = &scene.app.model;
    let totals = model.figures_of_one_side(scene.at);
    let is_counted = totals.messages.is_some();
    if is_counted && !model.partitioned(scene.at).is_empty() {
        Some("of one side of the partition".to_owned())
    } else if model.current_totals(scene.at).is_none() || model.keeps_no_statistics(scene.at) {
        Some(why_no_totals(scene))
    } else if !model.sees_members() {
        Some("in this user's virtual hosts".to_owned())
    } else if let Some(bare) = panes::uncounted(scene) {
        Some(format!("too low: {bare}"))
    } else if let missing @ 1.. = scene.app.changes.depth.unavailable {
        Some(format!("without {}", count(missing, "unavailable queue")))
    } else if let Some(withheld @ 1..) = totals.withheld() {
        Some(format!(
            "and {} delayed or held back",
            format::count(withheld)
        ))
    } else if !model.directory.uncounted.is_empty() && totals.publish_rate <= Some(0.0) {
        Some(format!(
            "without {} clients: the broker keeps no rates for them",
            words::and(&model.directory.uncounted)
        ))
    } else if scene.app.hides_streams_in_total() {
        Some("ready includes what streams keep".to_owned())
    } else {
        let dips = samples.iter().any(|sample| sample.lacks_queues);
        dips.then(|| "the length dips while a queue is down".to_owned())
    }
}

fn why_no_totals(scene: &Scene<'_>) -> String {
    let reading = &scene.app.model.totals;
    match reading.failure() {
        Some(failure) => failure.to_string(),
        None if scene.app.model.keeps_no_statistics(scene.at) => {
            "the broker is configured to keep no statistics".to_owned()
        }
        None if reading.seen_at().is_some() => "the last figures are too old".to_owned(),
        None => "not answered yet".to_owned(),
    }
}
