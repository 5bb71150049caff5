//! The second and third rows: the tabs, and on the rule below them the panes of the open one.

use super::scene::Scene;
use crate::panes::tabs::TABS;
use crate::state::App;
use crate::state::focus::Pane;
use crate::theme::Role;
use crate::widgets::paint;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::text::Span;
use std::ops::Range;

/// Follows the panes, where there is room.
const HINT: &str = "(<previous-pane>/<next-pane>)";

/// A tab or a pane, with its place in its row.
struct TabLabel {
    /// What a click opens.
    pane: &'static Pane,
    /// With a space after it, or empty.
    key: String,
    title: &'static str,
    is_open: bool,
    columns: Range<u16>,
}

impl TabLabel {
    fn new(app: &App, pane: &'static Pane, title: &'static str) -> Self {
        let key = app
            .with_keys(&format!("<{}>", pane.name()))
            .replace("ctrl-", "^");
        Self {
            pane,
            key: if key.starts_with(':') {
                String::new()
            } else {
                format!("{key} ")
            },
            title,
            is_open: pane == app.pane(),
            columns: 0..0,
        }
    }
}

/// Places the labels. A narrow screen first loses the wide gaps, and then the keys.
fn placed(mut labels: Vec<TabLabel>, width: u16) -> Vec<TabLabel> {
    for (gap, has_keys) in [(2, true), (1, true), (2, false), (1, false)] {
        let mut start = 1;
        for label in &mut labels {
            if !has_keys {
                label.key.clear();
            }
            let length = u16::try_from(label.key.chars().count() + label.title.len()).unwrap_or(0);
            label.columns = start..start + length;
            start += length + gap;
        }
        if start <= width + gap {
            break;
        }
    }
    labels
}

/// The tabs, and the panes of the open one if it has several.
fn rows(app: &App, width: u16) -> [Vec<TabLabel>; 2] {
    let (mut tabs, mut panes) = (Vec::new(), Vec::new());
    for tab in TABS {
        let own = tab.panes(app);
        let is_open = tab.has(app.pane());
        if let Some(first) = own.first() {
            tabs.push(TabLabel {
                is_open,
                ..TabLabel::new(app, first, tab.title)
            });
        }
        if is_open && own.len() > 1 {
            panes.extend(
                own.into_iter()
                    .map(|pane| TabLabel::new(app, pane, pane.short)),
            );
        }
    }
    [tabs, panes].map(|labels| placed(labels, width))
}

/// Draws both rows, the second over the rule. Returns what is left of that.
pub(super) fn draw(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) -> Rect {
    let [tabs, panes] = rows(scene.app, area.width);
    draw_labels(buf, paint::line(area, 0), scene, &tabs);
    let rule = paint::line(area, 1);
    let mut end = draw_labels(buf, rule, scene, &panes);
    let from = |x: u16| Rect {
        x: rule.x + x,
        width: rule.width.saturating_sub(x),
        ..rule
    };
    let hint = vec![scene.span(Role::Dim, format!(" {} ", scene.app.with_keys(HINT)))];
    if !panes.is_empty() && paint::spans_width(&hint) <= from(end).width {
        let width = paint::spans_width(&hint);
        paint::left(buf, from(end), hint);
        end += width;
    }
    from(end)
}

/// Returns the column after the last label.
fn draw_labels(buf: &mut Buffer, row: Rect, scene: &Scene<'_>, labels: &[TabLabel]) -> u16 {
    let mut spans = Vec::new();
    let mut end = 0;
    for label in labels {
        let (key, title) = if label.is_open {
            let style = scene.bold(Role::Accent);
            (style, style.add_modifier(Modifier::UNDERLINED))
        } else {
            (scene.style(Role::Dim), scene.style(Role::Text))
        };
        spans.extend([
            Span::raw(" ".repeat(usize::from(label.columns.start - end))),
            Span::styled(label.key.clone(), key),
            Span::styled(label.title, title),
        ]);
        end = label.columns.end;
    }
    if !labels.is_empty() {
        spans.push(Span::raw(" "));
        end += 1;
    }
    paint::left(buf, row, spans);
    end
}

/// The pane that a click at this position of the screen opens.
pub(crate) fn tab_at(app: &App, column: u16, row: u16) -> Option<&'static Pane> {
    let rows = rows(app, app.size().0);
    let labels = rows.get(usize::from(row.checked_sub(1)?))?;
    Some(
        labels
            .iter()
            .find(|label| label.columns.contains(&column))?
            .pane,
    )
}
