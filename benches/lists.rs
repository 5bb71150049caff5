//! Measures lists with a hundred thousand rows: what a frame, a key and a sort cost, each beside a
//! yardstick of the same run, so that the machine does not matter. Fails where a ratio is beyond its
//! limit. `cargo bench --bench lists`.

use anyhow::{Context, bail};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Rect};
use ratatui::widgets::{Row, StatefulWidget, Table, TableState};
use rmqtop_console::panes::panes;
use rmqtop_console::screen::draw_on;
use rmqtop_console::terminal::input;
use rmqtop_console::{App, Charset, ColorDepth, Msg, Setup, Stroke, Theme};
use rmqtop_model::text::format;
use rmqtop_model::{
    HostName, Inventory, Mode, Moment, NodeName, Observation, Payload, QueueFacts, QueueFigures,
    QueueName, QueuePage, QueueRow, QueueType, ReadOnly, Shown, SourceId, SourceKind, VhostName,
};
use std::hint::black_box;
use std::io::Write;
use std::sync::Arc;
use std::time::{Duration, Instant};

const ROWS: u64 = 100_000;
const SCREEN: Rect = Rect::new(0, 0, 200, 50);

fn main() -> anyhow::Result<()> {
    let page = queues()?;
    let stock = median(5, || stock_table(&page));
    let mut app = console(page)?;
    let theme =
        Theme::embedded("dark", ColorDepth::TrueColor, Charset::Unicode).context("no theme")?;
    app.update(
        Msg::Resized {
            width: SCREEN.width,
            height: SCREEN.height,
        },
        Moment::ORIGIN,
    );
    press(&mut app, "3")?;
    // From the middle, so that nothing is near an end.
    press(&mut app, "shift-g")?;
    let frames = times(500, || {
        let mut buf = Buffer::empty(SCREEN);
        draw_on(&mut buf, SCREEN, &app, &theme, Moment::ORIGIN);
        black_box(buf);
    });
    let (frame, p99) = (percentile(&frames, 50), percentile(&frames, 99));
    let keys = ["up", "pageup", "down"];
    let mut pressed = keys.iter().cycle();
    let key = median(200, || {
        let chord = pressed.next().copied().unwrap_or("up");
        press(&mut app, chord).ok();
    });
    let values = app.list().open(&app, Moment::ORIGIN).values("ready").len();
    let bare = median(9, || sort_bare(&app));
    let read = median(9, || {
        black_box(app.list().open(&app, Moment::ORIGIN).values("ready"));
    });
    let bare = bare.saturating_sub(read);
    let sort = median(9, || {
        press(&mut app, "shift-y").ok();
    });
    let mut out = std::io::stdout().lock();
    writeln!(
        out,
        "{values} rows, a screen of {} by {}; 99 of 100 frames within {p99:?}",
        SCREEN.width, SCREEN.height
    )?;
    let figures = [
        ("a frame, to ratatui's table", frame, stock, 1.0 / 400.0),
        ("a key, to a frame", key, frame, 2.0),
        ("a sort, to the bare sort of its keys", sort, bare, 5.0),
        ("a sort and its frame, to the same", sort + frame, bare, 6.0),
    ];
    judge(&figures)
}

/// Prints each cost beside its yardstick, and fails if a ratio is beyond its limit.
fn judge(figures: &[(&str, Duration, Duration, f64)]) -> anyhow::Result<()> {
    let mut out = std::io::stdout().lock();
    let mut beyond = Vec::new();
    for &(what, cost, yardstick, limit) in figures {
        let ratio = cost.as_secs_f64() / yardstick.as_secs_f64();
        writeln!(
            out,
            "{what}: {ratio:.5} ({cost:?} to {yardstick:?}; at most {limit})"
        )?;
        if ratio > limit {
            beyond.push(what);
        }
    }
    if !beyond.is_empty() {
        bail!("beyond the limit: {}", beyond.join(", "));
    }
    Ok(())
}

fn median(runs: usize, run: impl FnMut()) -> Duration {
    percentile(&times(runs, run), 50)
}

fn percentile(sorted: &[Duration], percent: usize) -> Duration {
    sorted
        .get(sorted.len() * percent / 100)
        .copied()
        .unwrap_or_default()
}

/// How long each of so many runs takes, the shortest first.
fn times(runs: usize, mut run: impl FnMut()) -> Vec<Duration> {
    let mut times: Vec<Duration> = (0..runs)
        .map(|_| {
            let begun = Instant::now();
            run();
            begun.elapsed()
        })
        .collect();
    times.sort();
    times
}

fn queues() -> anyhow::Result<QueuePage> {
    let facts = Arc::new(QueueFacts {
        vhost: VhostName::new("/"),
        queue_type: Some(QueueType::Quorum),
        leader: Some(NodeName::parse("rabbit@mq1")?),
        state: Some(Shown::new("running")),
        ..QueueFacts::default()
    });
    let row = |number: u64| {
        // Scattered, as backlogs are.
        let ready = number.wrapping_mul(2_654_435_761) % 1_000_003;
        let figures = QueueFigures {
            ready: Some(ready),
            unacknowledged: Some(number % 7),
            ..QueueFigures::default()
        };
        let name = QueueName::new(&format!("orders.region-{}.{number}", number % 97));
        QueueRow::new(name, Arc::clone(&facts)).counted(figures)
    };
    Ok(QueuePage {
        exist: Some(ROWS),
        total: Some(ROWS),
        rows: (0..ROWS).map(row).collect(),
        ..QueuePage::default()
    })
}

fn console(page: QueuePage) -> anyhow::Result<App> {
    let setup = Setup::new("prod", Mode::Monitor(ReadOnly::Session));
    let mut app = App::new(setup, Inventory::default(), panes());
    let seen = Observation {
        source: SourceId::new(SourceKind::Queues, HostName::parse("mq1")?),
        at: Moment::ORIGIN,
        took: Duration::ZERO,
        outcome: Ok(Payload::Queues(page)),
    };
    app.update(Msg::Observed(vec![seen]), Moment::ORIGIN);
    let (width, height) = (SCREEN.width, SCREEN.height);
    app.update(Msg::Resized { width, height }, Moment::ORIGIN);
    Ok(app)
}

fn press(app: &mut App, chord: &str) -> anyhow::Result<()> {
    let chord = crokey::parse(chord)?;
    app.update(Msg::Key(input::press(chord, Stroke::Fresh)), Moment::ORIGIN);
    Ok(())
}

/// The same rows as ratatui's own table takes them: all of them, for each frame.
fn stock_table(page: &QueuePage) {
    let rows = page.rows.iter().map(|row| {
        let figures = row.figures();
        let figure = |figure: Option<u64>| figure.map_or_default(format::count);
        Row::new([
            row.name.to_string(),
            row.vhost.to_string(),
            "quorum".to_owned(),
            row.leader.as_ref().map_or_default(ToString::to_string),
            figure(figures.ready),
            figure(figures.unacknowledged),
            row.state.as_ref().map_or_default(ToString::to_string),
        ])
    });
    let table = Table::new(rows, [Constraint::Fill(1); 7]);
    let mut buf = Buffer::empty(SCREEN);
    let mut state = TableState::new().with_selected(page.rows.len() / 2);
    StatefulWidget::render(table, SCREEN, &mut buf, &mut state);
    black_box(buf);
}

/// Reads the keys of a sort and sorts them, and nothing else.
fn sort_bare(app: &App) {
    let rows = app.list().open(app, Moment::ORIGIN);
    let mut keys = rows.values("ready");
    keys.sort();
    black_box(keys);
}
