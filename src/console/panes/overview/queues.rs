//! Draws the Overview's queues in the order of `ranking`, with who consumes them.

use super::ranking::Line;
use crate::panes::findings::{Findings, FindingsLine};
use crate::panes::{queues, readers, unasked};
use crate::screen::scene::Scene;
use crate::state::list::Loaded;
use crate::theme::Role;
use crate::widgets::glyphs::Glyph;
use crate::widgets::list::{self, Listing};
use crate::widgets::paint::{self, Focused};
use crate::widgets::table::{self, first_shown};
use crate::widgets::text;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::queues::is_well;
use rmqtop_model::text::format;
use rmqtop_model::text::words::count;
use rmqtop_model::{ApplicationName, QueueRow, SourceKind, Subject};

type Cell = fn(&QueueRow, &Scene<'_>) -> Vec<Span<'static>>;

/// A column after the name.
struct Figure {
    heading: &'static str,
    width: u16,
    /// The narrowest screen that has this column.
    least_screen: u16,
    cell: Cell,
}

const FIGURES: [Figure; 5] = [
    Figure {
        heading: "READY",
        width: 5,
        least_screen: 0,
        cell: ready,
    },
    Figure {
        heading: "TREND",
        width: 10,
        least_screen: 76,
        cell: trend,
    },
    Figure {
        heading: "UNACKED",
        width: 7,
        least_screen: 100,
        cell: unacknowledged,
    },
    Figure {
        heading: "IN",
        width: 7,
        least_screen: 0,
        cell: |row, scene| scene.rate(row.figures().published),
    },
    Figure {
        heading: "OUT",
        width: 7,
        least_screen: 0,
        cell: |row, scene| scene.rate(row.figures().delivered),
    },
];

fn ready(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if scene.app.refreshing.has(row, scene.at) {
        queues::ready(row, scene)
    } else if row.is_stream() {
        scene.count(None)
    } else {
        scene.count(row.figures().ready.or(row.figures().messages))
    }
}

fn unacknowledged(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if row.is_stream() {
        scene.count(None)
    } else {
        scene.count(row.figures().unacknowledged)
    }
}

#[derive(Debug)]
pub(super) struct QueuesSheet<'a> {
    /// Each queue with its place in the list that begins with the findings.
    rows: Vec<(usize, &'a Line)>,
    selected: Option<usize>,
}

impl<'a> QueuesSheet<'a> {
    pub(super) fn of(scene: &Scene<'a>) -> Self {
        let (all, selected) = list::shown::<Findings>(scene);
        let rows = all
            .into_iter()
            .enumerate()
            .filter_map(|(place, row)| match row {
                FindingsLine::Queue(queue) => Some((place, queue)),
                FindingsLine::Finding(_) => None,
            });
        Self {
            rows: rows.collect(),
            selected: (table::focus::<Findings>(scene) == Focused::Yes).then_some(selected),
        }
    }

    /// With the headings.
    pub(super) fn height(&self) -> u16 {
        u16::try_from(self.rows.len().max(1) + 1).unwrap_or(u16::MAX)
    }

    fn visible(&self, body: Rect) -> Vec<&(usize, &'a Line)> {
        let selected = self
            .rows
            .iter()
            .position(|(place, _)| Some(*place) == self.selected);
        let first = first_shown(
            self.rows.len(),
            selected.unwrap_or(0),
            usize::from(body.height),
        );
        let mut visible: Vec<_> = self
            .rows
            .iter()
            .skip(first)
            .take(usize::from(body.height))
            .collect();
        // However many queues are busy, the parked ones keep their line.
        let parked = self
            .rows
            .iter()
            .skip(first + visible.len())
            .find(|(_, line)| line.is_parked());
        if let ([_, _, _, .., last], Some(parked)) = (visible.as_mut_slice(), parked) {
            *last = parked;
        }
        visible
    }

    pub(super) fn draw(&self, buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
        let body = paint::below(area, 1);
        let visible = self.visible(body);
        let shown = || visible.iter();
        let title = title(scene, shown().map(|(_, line)| line.members.len()).sum());
        let names = shown()
            .map(|(_, row)| text::width(&name(row, scene)))
            .chain([text::width(&title)])
            .max();
        let names = u16::try_from(names.unwrap_or(0))
            .unwrap_or(u16::MAX)
            .min(area.width * if area.width < 100 { 3 } else { 4 } / 10);
        let dim = |words: &str| vec![scene.span(Role::Dim, words)];
        draw_row(
            buf,
            paint::line(area, 0),
            scene,
            (&title, Role::Dim, names),
            |heading, _| dim(heading),
            dim("CONSUMED BY"),
        );
        for ((place, row), at) in shown().zip(paint::lines(body)) {
            scene.place(at, Findings::ID, *place);
            if Some(*place) == self.selected {
                paint::select(buf, at, scene, Focused::Yes);
            }
            draw_row(
                buf,
                at,
                scene,
                (&name(row, scene), Role::Text, names),
                |_, cell| cell(&row.row, scene),
                consumers(row, scene),
            );
        }
        if self.rows.is_empty() {
            paint::fitted(
                buf,
                paint::line(body, 0),
                scene,
                dim(&format!("  {}", why_none(scene))),
            );
        }
    }
}

fn draw_row(
    buf: &mut Buffer,
    at: Rect,
    scene: &Scene<'_>,
    (name, role, width): (&str, Role, u16),
    figure: impl Fn(&str, Cell) -> Vec<Span<'static>>,
    rest: Vec<Span<'static>>,
) {
    let place = |x: u16, width: u16| Rect { x, width, ..at }.intersection(at);
    let name = text::cut_middle(name, usize::from(width), scene.theme.sign(Glyph::Ellipsis));
    paint::left(
        buf,
        place(at.x + 2, width),
        vec![scene.span_raw(role, name)],
    );
    let mut x = at.x + width + 4;
    for column in FIGURES {
        if at.width < column.least_screen {
            continue;
        }
        paint::right(
            buf,
            place(x, column.width),
            figure(column.heading, column.cell),
        );
        x += column.width + 2;
    }
    paint::fitted(buf, place(x, at.width), scene, rest);
}

fn name(line: &Line, scene: &Scene<'_>) -> String {
    if line.is_parked() || scene.app.scope.is_some() || line.row.vhost.0.raw() == "/" {
        return line.name();
    }
    format!("{} ({})", line.name(), line.row.vhost)
}

/// How many queues are on screen, or how old their figures are.
fn title(scene: &Scene<'_>, shown: usize) -> String {
    if shown == 0 {
        return "QUEUE".to_owned();
    }
    let list = &scene.app.model.queues;
    let late_after = SourceKind::Queues.spec().interval * 5;
    let listed_at = list.seen_at().filter(|at| scene.at.since(*at) > late_after);
    if let Some(at) = scene.app.changes.depth.swept_at.or(listed_at) {
        return format!("QUEUE {} ago", format::short_age(scene.at.since(at)));
    }
    let rows = list.last().into_iter().flat_map(|page| &page.rows);
    let all = match &scene.app.scope {
        Some(scope) => rows.filter(|row| row.vhost == *scope).count(),
        None => list.last().map_or(0, |page| page.rows.len()),
    };
    if shown < all {
        format!("QUEUE {shown} of {}", format::count(all as u64))
    } else {
        "QUEUE".to_owned()
    }
}

/// The brokers' samples; with very many queues, the growth between two counts.
fn trend(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    if let Some(samples) = scene.trend(&Subject::queue(&row.vhost, &row.name)) {
        return vec![samples];
    }
    let mut growing = scene.app.changes.depth.growing.iter();
    if scene.app.model.counts_apart
        && let Some(growth) =
            growing.find(|queue| queue.name == row.name && queue.vhost == row.vhost)
    {
        return vec![scene.span(Role::Dim, format!("+{}", format::rate(growth.figure)))];
    }
    Vec::new()
}

/// Its trouble, and then the application that has it, or else those that consume.
fn consumers(line: &Line, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let Some(first) = line.members.first() else {
        return Vec::new();
    };
    let model = &scene.app.model;
    let thing = Subject::queue(&first.vhost, &first.name);
    let own = (!is_well(first)).then(|| queues::state(first, scene));
    let mut spans = scene.flag(&thing).or(own).unwrap_or_default();
    let applications = model.consumers_of_all(&line.members).unwrap_or_default();
    let names = applications.iter().map(|(name, number)| match number {
        1 => name.to_string(),
        _ => format!("{name} x{number}"),
    });
    let culprit =
        culprit(&thing, scene).filter(|name| !spans.is_empty() && !applications.contains_key(name));
    let words = match (
        culprit,
        readers::laggard(first, scene),
        line.row.figures().consumers,
    ) {
        (Some(name), ..) => name.to_string(),
        (_, Some(laggard), _) => laggard,
        _ if line.is_parked() => "nobody".to_owned(),
        (.., Some(0)) if spans.is_empty() => "nobody".to_owned(),
        (.., Some(0) | None) => String::new(),
        // The names are read less often than the count.
        (.., Some(number)) if applications.values().sum::<usize>() as u64 != number => {
            count(number, "consumer")
        }
        _ => names.collect::<Vec<_>>().join(", "),
    };
    let delayed: u64 = line.members.iter().filter_map(QueueRow::delayed).sum();
    let words = match delayed {
        0 => words,
        _ => format!("{words}; {} delayed", format::count(delayed))
            .trim_start_matches("; ")
            .to_owned(),
    };
    if !spans.is_empty() {
        spans.push(Span::raw("  "));
    }
    spans.push(scene.span_raw(Role::Dim, words));
    spans
}

/// The application that the worst finding about a queue names.
fn culprit<'a>(queue: &Subject, scene: &Scene<'a>) -> Option<&'a ApplicationName> {
    let finding = scene
        .app
        .findings
        .iter()
        .find(|finding| finding.subject == *queue)?;
    finding.also_about.iter().find_map(|thing| {
        let Subject::Application(name) = thing else {
            return None;
        };
        Some(name)
    })
}

fn why_none(scene: &Scene<'_>) -> String {
    let app = scene.app;
    match (Loaded::by(&app.model.queues), app.model.depths.failure()) {
        (Loaded::NotYet, _) => unasked(scene),
        (Loaded::Failed(why), _) => format!("not known: {why}"),
        _ if app.leading_queues().next().is_none() => "there are no queues".to_owned(),
        _ if !app.model.counts_apart => {
            table::none_left("queues", &app.state_of(Findings::ID).choice)
        }
        _ if app.changes.depth.is_counted => "all queues are empty".to_owned(),
        _ if !app.is_counting() => app.with_keys("press <count> to count all queues"),
        (_, Some(why)) => format!("not counted: {why}"),
        (_, None) => unasked(scene),
    }
}
