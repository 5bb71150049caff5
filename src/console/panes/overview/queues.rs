//! The Overview's queues in the order of `app::ranking`, with who consumes them.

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

/// The figures after the name: heading, width, the least width of a screen that has it, and cell.
const FIGURES: [(&str, u16, u16, Cell); 5] = [
    ("READY", 5, 0, |it, scene| {
        if scene.app.refreshing.has(it, scene.at) {
            return queues::ready(it, scene);
        }
        scene.count(
            it.figures()
                .ready
                .or(it.figures().messages)
                .filter(|_| !it.is_stream()),
        )
    }),
    ("TREND", 10, 76, trend),
    ("UNACKED", 7, 100, |it, scene| {
        scene.count(it.figures().unacknowledged.filter(|_| !it.is_stream()))
    }),
    ("IN", 7, 0, |it, scene| scene.rate(it.figures().published)),
    ("OUT", 7, 0, |it, scene| scene.rate(it.figures().delivered)),
];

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
            .map(|(_, row)| text::width(&name(row)))
            .chain([text::width(&title)])
            .max();
        let names = u16::try_from(names.unwrap_or(0))
            .unwrap_or(u16::MAX)
            .min(area.width * if area.width < 100 { 3 } else { 4 } / 10);
        let dim = |words: &str| vec![scene.span(Role::Dim, words)];
        line(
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
            line(
                buf,
                at,
                scene,
                (&name(row), Role::Text, names),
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

fn line(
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
    for (heading, width, _, cell) in FIGURES
        .into_iter()
        .filter(|(.., least, _)| at.width >= *least)
    {
        paint::right(buf, place(x, width), figure(heading, cell));
        x += width + 2;
    }
    paint::fitted(buf, place(x, at.width), scene, rest);
}

fn name(line: &Line) -> String {
    if line.is_parked() || line.row.vhost.0.raw() == "/" {
        return line.name();
    }
    format!("{} ({})", line.name(), line.row.vhost)
}

/// How many queues are on screen, or how old their figures are.
fn title(scene: &Scene<'_>, shown: usize) -> String {
    let model = &scene.app.model;
    let late = model
        .queues
        .seen_at()
        .filter(|at| scene.at.since(*at) > SourceKind::Queues.spec().interval * 5);
    let all = model.queues.last().map_or(0, |page| page.rows.len());
    match scene
        .app
        .changes
        .depth
        .swept_at
        .or(late)
        .filter(|_| shown > 0)
    {
        Some(at) => format!("QUEUE {} ago", format::short_age(scene.at.since(at))),
        None if (1..all).contains(&shown) => {
            format!("QUEUE {shown} of {}", format::count(all as u64))
        }
        None => "QUEUE".to_owned(),
    }
}

/// The brokers' samples; with very many queues, the growth between two counts.
fn trend(row: &QueueRow, scene: &Scene<'_>) -> Vec<Span<'static>> {
    let mut growing = scene.app.changes.depth.growing.iter();
    let growth = growing.find(|it| it.name == row.name && it.vhost == row.vhost);
    let growth = growth
        .filter(|_| scene.app.model.counts_apart)
        .map(|it| scene.span(Role::Dim, format!("+{}", format::rate(it.figure))));
    Vec::from_iter(
        scene
            .trend(&Subject::queue(&row.vhost, &row.name))
            .or(growth),
    )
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
    let known = model.consumers_of_all(&line.members).unwrap_or_default();
    let names = known.iter().map(|(name, number)| match number {
        1 => name.to_string(),
        _ => format!("{name} x{number}"),
    });
    let culprit =
        culprit(&thing, scene).filter(|name| !spans.is_empty() && !known.contains_key(name));
    let words = match (
        culprit,
        readers::laggard(first, scene),
        line.row.figures().consumers,
    ) {
        (Some(name), ..) => name.to_string(),
        (_, Some(laggard), _) => laggard,
        _ if line.is_parked() => format!("nobody; the fullest is {}", first.name),
        (.., Some(0)) if spans.is_empty() => "nobody".to_owned(),
        (.., Some(0) | None) => String::new(),
        // The names are read less often than the count.
        (.., Some(number)) if known.values().sum::<usize>() as u64 != number => {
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
    spans.extend((!spans.is_empty()).then(|| Span::raw("  ")));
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
