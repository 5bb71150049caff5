//! Owns the deepest queues of the Overview, and those that grow fastest.

use super::super::super::glyphs::Glyph;
use super::super::super::list::Loaded;
use super::super::super::paint::{self, Focused};
use super::super::super::scene::Scene;
use super::super::super::text;
use super::super::super::theme::Role;
use super::super::unasked;
use crate::app::changes::depth::Ranked;
use crate::model::format;
use crate::model::moment::Moment;
use crate::model::observation::SourceKind;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};

/// The title, and a row for each of the `KEPT` queues.
pub(super) const HEIGHT: u16 = 6;

/// Draws both lists side by side.
pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let depth = &scene.app.changes.depth;
    let halves = Layout::horizontal([Constraint::Fill(1); 2]).spacing(2);
    let [left, right]: [Rect; 2] = area.layout(&halves);
    let none = match depth.unavailable {
        0 => "all queues are empty",
        _ => "the available queues are empty",
    };
    let deepest = ("Deepest queues", none);
    ranking(buf, left, scene, (deepest, &depth.deepest, format::amount));
    let none = if depth.measured_over.is_some() {
        "no queue grows"
    } else {
        "not measured yet"
    };
    let title = match depth.measured_over.filter(|_| !depth.growing.is_empty()) {
        Some(span) => format!("Fastest growing over {}", format::short_age(span)),
        None => "Fastest growing".to_owned(),
    };
    let growing = (title.as_str(), none);
    ranking(buf, right, scene, (growing, &depth.growing, format::rate));
}

/// A title with the text for an empty list, the queues, and the format of their values.
type Ranking<'a> = ((&'a str, &'static str), &'a [Ranked], fn(f64) -> String);

fn ranking(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    ((title, none), queues, figure): Ranking<'_>,
) {
    let mut title = vec![paint::title(scene, title, Focused::No)];
    let is_late = |at: &Moment| scene.at.since(*at) > SourceKind::Queues.spec().interval * 2;
    let listed_at = scene.app.model.queues.seen_at().filter(is_late);
    let listed_at = listed_at.filter(|_| !queues.is_empty());
    title.extend(scene.app.changes.depth.swept_at.or(listed_at).map(|at| {
        let age = format::short_age(scene.at.since(at));
        scene.span(Role::Dim, format!("  {age} ago"))
    }));
    let body = paint::section(buf, area, scene, title, Focused::No);
    let cut = scene.theme.sign(Glyph::Ellipsis);
    if queues.is_empty() {
        let model = &scene.app.model;
        let is_known = model.own_queues(scene.at).is_ok();
        let words = match (is_known, scene.app.changes.depth.is_counted) {
            _ if Loaded::by(&model.queues) == Loaded::NotYet => unasked(scene),
            (true, true) => none.to_owned(),
            (true, false) => uncounted(scene),
            (false, _) => "not all queues are known".to_owned(),
        };
        let room = usize::from(body.width.saturating_sub(2));
        let words = text::cut_middle(&words, room, cut);
        let words = scene.span(Role::Dim, format!("  {words}"));
        paint::left(buf, paint::line(body, 0), vec![words]);
    }
    for (queue, at) in queues.iter().zip(paint::lines(body)) {
        let inside = Rect {
            x: at.x + 2,
            width: at.width.saturating_sub(2),
            ..at
        };
        let room = usize::from(inside.width.saturating_sub(format::RATE_WIDTH + 2));
        let name = text::cut_middle(queue.name.0.as_str(), room, cut);
        paint::left(buf, inside, vec![scene.span_raw(Role::Text, name)]);
        let value = figure(queue.figure);
        paint::right(buf, inside, vec![scene.span(Role::Text, value)]);
    }
}

/// Why a very long queue list has no message counts.
fn uncounted(scene: &Scene<'_>) -> String {
    let app = scene.app;
    match app.model.depths.failure() {
        _ if !app.is_counting() => app.with_keys("press <count> to count all queues"),
        Some(why) => format!("not counted: {why}"),
        None => unasked(scene),
    }
}
