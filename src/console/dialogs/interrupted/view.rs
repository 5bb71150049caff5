//! Owns the look of the menu for an interrupted run.

use super::RunMenu;
use crate::dialogs::view::{indented, width};
use crate::keys::availability::Availability;
use crate::screen::Drawn;
use crate::screen::scene::Scene;
use crate::theme::Role;
use crate::widgets::paint::{self, Focused};
use crate::widgets::text;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

/// Draws the menu.
pub(crate) fn draw(buf: &mut Buffer, body: Rect, scene: &Scene<'_>, menu: &RunMenu) -> Drawn {
    let columns = width(body, 84);
    let room = usize::from(columns.saturating_sub(6));
    let (choices, availability) = scene.app.run_choices(&menu.run);
    let reason = match availability {
        Availability::Enabled => Vec::new(),
        Availability::Disabled(reason) => text::wrap(&format!("not now: {reason}"), room),
    };
    let reasons = u16::try_from(reason.len()).unwrap_or(1);
    let at = paint::middle(body, columns, 8 + reasons);
    let title = vec![
        scene.span(Role::Title, "Run "),
        Span::styled(menu.run.to_string(), scene.bold(Role::Text)),
    ];
    let inside = paint::frame(buf, at, scene, Role::Frame, title);
    if let Some(run) = scene.app.runs.get(&menu.run) {
        let plan = &run.record.plan;
        let words = format!("{} on {}", plan.action.brief(), plan.cluster);
        let line = vec![scene.span_raw(Role::Dim, words)];
        paint::fitted(buf, paint::line(inside, 0), scene, line);
    }
    let (name, doc) = if reason.is_empty() {
        (Role::Text, Role::Dim)
    } else {
        (Role::Dim, Role::Dim)
    };
    let list = paint::below(inside, 2);
    for ((number, choice), row) in choices.iter().enumerate().zip(paint::lines(list)) {
        if number == menu.selected {
            paint::select(buf, row, scene, Focused::Yes);
        }
        let spans = vec![
            scene.span(name, format!("{:<12}", choice.name())),
            scene.span(doc, choice.words()),
        ];
        paint::fitted(buf, indented(row), scene, spans);
    }
    for (line, row) in reason
        .into_iter()
        .zip(paint::lines(paint::below(inside, 5)))
    {
        paint::left(buf, indented(row), vec![scene.span(Role::Warn, line)]);
    }
    let hint = "enter asks for confirmation   esc closes";
    let bottom = paint::line(inside, inside.height.saturating_sub(1));
    paint::left(buf, bottom, vec![scene.span(Role::Dim, hint)]);
    Drawn::default()
}
