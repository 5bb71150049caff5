//! Owns the screen: `draw` is a pure function of state, theme and time. No I/O, no clock, no
//! change of state.
//!
//! ```text
//!  prod  my_rabbitmq_cluster  RabbitMQ 3.10.8 · mnesia   nodes 3/3  LBs 2/2  VIP ok      14:02:31   header
//!  1 Overview  2 Cluster  3 Queues  4 Clients  5 Routing  @ Access  9 History                      tabs
//!  2 Nodes  6 HAProxy  7 VIP  8 Hosts  Logs ────────────────────────────────────────────────────   its panes
//!  pane                                                                                            pane/*
//!     ┌ what lies above it ┐                                                                       modal/*
//!  : command  / filter  ? help                                                                     footer
//! ```

mod footer;
pub(crate) mod header;
pub mod picture;
pub(crate) mod scene;
pub(crate) mod tab_bar;

use crate::dialogs::{run, view};
use crate::panes;
use crate::state::App;
use crate::state::msg::{Fit, PlacedRow};
use crate::theme::{Role, Theme};
use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rmqtop_model::Moment;
use scene::Scene;

/// Below this size nothing useful fits.
pub const SMALLEST: (u16, u16) = (60, 20);

/// Facts that are only known after drawing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Drawn {
    /// What keys depend on.
    pub fit: Fit,
    /// The position of the terminal's cursor; `None` without one.
    pub cursor: Option<(u16, u16)>,
    /// The rows that can be clicked, with their places on screen.
    pub rows: Vec<(Rect, PlacedRow)>,
}

/// Draws the whole screen.
pub fn draw(frame: &mut Frame<'_>, app: &App, theme: &Theme, now: Moment) -> Drawn {
    let area = frame.area();
    let drawn = app
        .model
        .remembering(|| draw_on(frame.buffer_mut(), area, app, theme, now));
    if let Some((x, y)) = drawn.cursor {
        frame.set_cursor_position((x, y));
    }
    drawn
}

/// Draws the whole screen into a buffer, for pictures and tests without a terminal.
pub fn draw_on(buf: &mut Buffer, area: Rect, app: &App, theme: &Theme, now: Moment) -> Drawn {
    buf.set_style(area, theme.ground());
    let scene = Scene::new(app, theme, now);
    if area.width < SMALLEST.0 || area.height < SMALLEST.1 {
        too_small(buf, area, &scene);
        return Drawn::default();
    }
    let [head, body, foot] = regions(area);
    header::draw(buf, head, &scene);
    if app.shows_progress() {
        run::draw_cluster(buf, body, &scene);
    } else {
        panes::draw(buf, body, &scene);
    }
    let mut drawn = footer::draw(buf, foot, &scene);
    match view::draw(buf, body, &scene) {
        // The filter of details is typed in the footer.
        Some(on_top) if app.filter_of_details().is_some() => drawn.fit = on_top.fit,
        Some(on_top) => drawn = on_top,
        None => drawn.rows = scene.rows.take(),
    }
    drawn.fit.lacks_rankings = scene.lacks_rankings.get();
    drawn
}

/// Header, body and footer.
pub fn regions(area: Rect) -> [Rect; 3] {
    use ratatui::layout::{Constraint, Layout};
    area.layout(&Layout::vertical([
        Constraint::Length(3),
        Constraint::Min(0),
        Constraint::Length(1),
    ]))
}

fn too_small(buf: &mut Buffer, area: Rect, scene: &Scene<'_>) {
    let lines = [
        format!("{} columns, {} rows", area.width, area.height),
        format!("rmqtop needs {} by {}", SMALLEST.0, SMALLEST.1),
    ];
    for (line, y) in lines.iter().zip(area.top()..area.bottom()) {
        buf.set_stringn(
            area.x,
            y,
            line,
            usize::from(area.width),
            scene.style(Role::Warn),
        );
    }
}
