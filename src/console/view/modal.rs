//! Owns the choice of the modal to draw: only the topmost one, so that no box is inside a box.

pub mod columns;
pub mod confirm;
pub mod detail;
pub mod form;
pub mod help;
pub mod interrupted;
pub mod menu;
pub mod palette;
pub mod plan;
pub(super) mod procedure;
pub mod run;

use super::Drawn;
use super::paint;
use super::scene::Scene;
use super::theme::Role;
use crate::action::Runbook;
use crate::app::modal::{Modal, Scroll};
use crate::app::msg::Fit;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use strum::IntoEnumIterator;

/// Lines of spans.
pub type Lines = Vec<Vec<Span<'static>>>;

/// Draws the topmost modal; `None` without one.
pub fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>) -> Option<Drawn> {
    if !scene.app.modals.is_empty() && !scene.app.shows_progress() {
        let shade = scene.style(Role::Faint).remove_modifier(Modifier::BOLD);
        buf.set_style(body, shade.patch(scene.theme.ground_only()));
    }
    Some(match scene.app.modals.last()? {
        Modal::Help(scroll) => help::draw(buf, body, scene, *scroll),
        Modal::Palette(palette) => palette::draw(buf, body, scene, palette),
        Modal::Columns(menu) => columns::draw(buf, body, scene, *menu),
        Modal::Actions(menu) => menu::actions(buf, body, scene, menu),
        Modal::Form(form) => form::draw(buf, body, scene, form),
        Modal::Surveying(asked) => menu::surveying(buf, body, scene, asked),
        Modal::Confirm(confirm) => {
            let rest = form::policy::offer_kept_keys(buf, body, scene);
            confirm::draw(buf, rest, scene, confirm)
        }
        Modal::Refused(refusal, scroll) => {
            let rest = form::policy::offer_kept_keys(buf, body, scene);
            plan::refusal(buf, rest, scene, refusal, *scroll)
        }
        Modal::Interrupted(menu) => interrupted::draw(buf, body, scene, menu),
        Modal::Procedure(dialog) => procedure::draw(buf, body, scene, dialog),
        Modal::Run(id, scroll) => {
            let run = scene.app.runs.get(id)?;
            run::draw(buf, body, scene, run, *scroll)
        }
        Modal::Detail(subject, scroll, _) => detail::draw(buf, body, scene, subject, *scroll),
    })
}

/// The width of a modal: the whole body if that is narrow.
pub fn width(body: Rect, wanted: u16) -> u16 {
    if body.width <= wanted + 8 {
        body.width
    } else {
        wanted
    }
}

/// A row without the columns for the cursor.
pub fn indented(row: Rect) -> Rect {
    Rect {
        x: row.x + 2,
        width: row.width.saturating_sub(2),
        ..row
    }
}

/// What a search without a match says: `usual`, unless a runbook was typed with its arguments.
fn unmatched(typed: &str, usual: &str) -> String {
    let mut runbooks = Runbook::iter().map(|it| it.spec().name);
    let named = runbooks.find(|name| typed.split_whitespace().any(|word| word == *name));
    named.map_or_else(
        || usual.to_owned(),
        |name| format!("select the row, and type only {name}; a form asks for the rest"),
    )
}

/// Draws lines that may exceed the area.
pub fn scrolled(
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
        let words = format!(
            "{} below, PgDn ",
            crate::model::words::count(below, "more line")
        );
        paint::right(buf, at, vec![scene.span(Role::Accent, words)]);
    }
    Fit {
        scroll_limit: total.saturating_sub(height),
        page: Some(height),
        ..Fit::default()
    }
}
