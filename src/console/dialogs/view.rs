//! Owns the choice of the modal to draw: only the topmost one, so that no box is inside a box.

use super::palette::view;
use super::{Modal, Scroll, help, plan, run};
use crate::details;
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::state::msg::Fit;
use crate::theme::Role;
use crate::widgets::paint;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use rmqtop_model::text::words;
use rmqtop_runbooks::Runbook;
use strum::IntoEnumIterator;

/// Lines of spans.
pub(crate) type Lines = Vec<Vec<Span<'static>>>;

/// Draws the topmost modal; `None` without one.
pub(crate) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) -> Option<Drawn> {
    if !scene.app.modals.is_empty() && !scene.app.shows_progress() {
        let shade = scene.style(Role::Faint).remove_modifier(Modifier::BOLD);
        buf.set_style(body, shade.patch(scene.theme.ground_only()));
    }
    Some(match scene.app.modals.last()? {
        Modal::Help(scroll) => help::draw(buf, body, scene, *scroll),
        Modal::Palette(palette) => view::draw(buf, body, scene, palette),
        Modal::Columns(menu) => super::columns::view::draw(buf, body, scene, *menu),
        Modal::Actions(menu) => super::menu::view::actions(buf, body, scene, menu),
        Modal::Form(form) => super::form::view::draw(buf, body, scene, form),
        Modal::Surveying(asked) => super::menu::view::surveying(buf, body, scene, asked),
        Modal::Confirm(confirm) => {
            let rest = super::form::policy::view::offer_kept_keys(buf, body, scene);
            super::confirm::view::draw(buf, rest, scene, confirm)
        }
        Modal::Refused(refusal, scroll) => {
            let rest = super::form::policy::view::offer_kept_keys(buf, body, scene);
            plan::refusal(buf, rest, scene, refusal, *scroll)
        }
        Modal::Interrupted(menu) => super::interrupted::view::draw(buf, body, scene, menu),
        Modal::Procedure(dialog) => super::procedure::view::draw(buf, body, scene, dialog),
        Modal::Run(id, scroll) => {
            let run = scene.app.runs.get(id)?;
            run::draw(buf, body, scene, run, *scroll)
        }
        Modal::Detail(subject, scroll, _) => details::draw(buf, body, scene, subject, *scroll),
    })
}

/// The width of a modal: the whole body if that is narrow.
pub(crate) fn width(body: Rect, wanted: u16) -> u16 {
    if body.width <= wanted + 8 {
        body.width
    } else {
        wanted
    }
}

/// A row without the columns for the cursor.
pub(crate) fn indented(row: Rect) -> Rect {
    Rect {
        x: row.x + 2,
        width: row.width.saturating_sub(2),
        ..row
    }
}

/// What a search without a match says: `usual`, unless a runbook was typed with its arguments.
pub(super) fn unmatched(typed: &str, usual: &str) -> String {
    let mut runbooks = Runbook::iter().map(|it| it.spec().name);
    let named = runbooks.find(|name| typed.split_whitespace().any(|word| word == *name));
    named.map_or_else(
        || usual.to_owned(),
        |name| format!("select the row, and type only {name}; a form asks for the rest"),
    )
}

/// Draws lines that may exceed the area.
pub(crate) fn scrolled(
    buf: &mut Buffer,
    area: Rect,
    scene: &Scene<'_>,
    lines: Lines,
    scroll: Scroll,
) -> Fit {
    let total = lines.len();
    let fits = total <= usize::from(area.height);
    // The last row says how much is below, so that nothing is silently cut off.
    let height = usize::from(area.height).saturating_sub(usize::from(!fits));
    let first = scroll.first(total, height);
    let shown = lines.into_iter().skip(first).take(height);
    for (line, at) in shown.zip(paint::lines(area)) {
        paint::fitted(buf, at, scene, line);
    }
    let below = total.saturating_sub(first + height);
    if below > 0 {
        let at = paint::line(area, area.height.saturating_sub(1));
        let words = format!("{} below, PgDn ", words::count(below, "more line"));
        paint::right(buf, at, vec![scene.span(Role::Accent, words)]);
    }
    Fit {
        scroll_limit: total.saturating_sub(height),
        page: Some(height),
        ..Fit::default()
    }
}
