//! What every table shows beside its own columns: each row's finding, and the trend of a queue.

use super::{Column, GAP};
use crate::screen::scene::Scene;
use crate::state::list::Health;
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::paint;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use rmqtop_model::Subject;

const TREND: u16 = 10;
const MARK: u16 = 1 + GAP;
/// A narrower table has no room for trends.
const WIDE: u16 = 100;

/// The widths of what follows the columns; 0 for what is left out.
#[derive(Debug, Clone, Copy)]
pub(super) struct Margins {
    flags: u16,
    trends: u16,
}

/// A state that is always on screen has the room for a finding.
fn shows_flags<L: Listing>(column: &Column<L>) -> bool {
    column.id == "state" && column.drop_rank == 0
}

/// A cell. A row's finding replaces a state that says nothing of it.
pub(super) fn cell<L: Listing>(
    column: &Column<L>,
    row: &L::Row<'_>,
    scene: &Scene<'_>,
) -> Vec<Span<'static>> {
    let own = (column.cell)(row, scene);
    let Some(mut flag) = shows_flags(column)
        .then(|| scene.flag(&L::subject(row)))
        .flatten()
    else {
        return own;
    };
    match (L::health(row), own.len()) {
        (Health::Well, _) => flag,
        (Health::Fault, 1) => {
            flag.pop();
            [flag, own].concat()
        }
        (Health::Fault, _) => own,
    }
}

impl Margins {
    /// Takes their room from the right of `area`.
    pub(super) fn take<L: Listing>(
        area: Rect,
        shown: &[&L::Row<'_>],
        scene: &Scene<'_>,
    ) -> (Rect, Self) {
        let things = || shown.iter().map(|row| L::subject(row));
        let is_hidden = |column: &Column<L>| scene.app.state_of(L::ID).columns.is_hidden(column.id);
        let has_state = L::COLUMNS
            .iter()
            .any(|it| shows_flags(it) && !is_hidden(it));
        let flags = things()
            .filter(|_| !has_state)
            .filter_map(|it| scene.flag(&it));
        let flags = flags
            .map(|flag| paint::spans_width(&flag) + GAP)
            .max()
            .unwrap_or(0);
        let kept = L::COLUMNS
            .iter()
            .filter(|it| it.drop_rank == 0 && !is_hidden(it));
        let least: u16 = kept.map(|it| it.width.least() + GAP).sum();
        // The mark alone is better than a column that is cut.
        let flags = if least + flags > area.width {
            flags.min(MARK)
        } else {
            flags
        };
        let has_trends = area.width >= WIDE && things().any(|it| scene.trend(&it).is_some());
        let trends = if has_trends { TREND + GAP } else { 0 };
        let width = area.width.saturating_sub(flags + trends);
        (Rect { width, ..area }, Self { flags, trends })
    }

    /// The part of `line` that begins `offset` after the last column.
    fn after(line: Rect, end: u16, offset: u16) -> Rect {
        Rect {
            x: end + offset + GAP,
            ..line
        }
        .intersection(line)
    }

    pub(super) fn heading(self, buf: &mut Buffer, line: Rect, end: u16, scene: &Scene<'_>) {
        if self.trends > 0 {
            paint::left(
                buf,
                Self::after(line, end, self.flags),
                vec![scene.span(Role::Dim, "TREND")],
            );
        }
    }

    pub(super) fn row(
        self,
        buf: &mut Buffer,
        line: Rect,
        end: u16,
        scene: &Scene<'_>,
        thing: &Subject,
    ) {
        if let Some(mut flag) = (self.flags > 0).then(|| scene.flag(thing)).flatten() {
            if self.flags == MARK {
                flag.truncate(1);
            }
            paint::left(buf, Self::after(line, end, 0), flag);
        }
        if let Some(trend) = (self.trends > 0).then(|| scene.trend(thing)).flatten() {
            paint::left(buf, Self::after(line, end, self.flags), vec![trend]);
        }
    }
}
