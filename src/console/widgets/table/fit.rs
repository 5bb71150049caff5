//! Owns how the columns of a table share its width, and which are left out.

use super::{Align, Column, GAP, MARGIN, margins};
use crate::screen::scene::Scene;
use crate::state::list::{Heading, ListState};
use crate::theme::Role;
use crate::widgets::list::Listing;
use crate::widgets::paint;
use rmqtop_model::Ordered;

/// The maximum width of a widened column: the maximum length of an AMQP name.
const WIDEST: u16 = 255;

/// How wide a column is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Width {
    /// Always this wide; for numbers.
    Fixed(u16),
    /// As wide as the names on screen, within these limits; longer names are cut in the middle.
    Names {
        /// The minimum width.
        min: u16,
        /// The maximum width.
        max: u16,
    },
    /// Like `Names`, but for sentences, which are cut at the end.
    Sentence {
        /// The minimum width.
        min: u16,
        /// The maximum width.
        max: u16,
    },
    /// Whatever the other columns leave; for texts of any length, which are cut at their end.
    Rest {
        /// The minimum width.
        min: u16,
        /// Other columns are dropped to make this much room, and no more.
        readable: u16,
    },
}

impl Width {
    fn can_be_cut_to(self, width: u16) -> bool {
        matches!(self, Self::Sentence { min, .. } if width >= min.max(16))
    }

    pub(super) fn least(self) -> u16 {
        match self {
            Self::Fixed(width) => width,
            Self::Names { min, .. } | Self::Sentence { min, .. } | Self::Rest { min, .. } => min,
        }
    }
}

/// The preferred width of a column for the rows on screen.
pub(super) fn wanted<L: Listing>(
    column: &Column<L>,
    shown: &[&L::Row<'_>],
    scene: &Scene<'_>,
) -> u16 {
    let is_wide = scene.app.state_of(L::ID).columns.is_wide(column.id);
    match column.width {
        Width::Fixed(width) => width,
        Width::Rest { .. } if is_wide => WIDEST,
        Width::Rest { readable, .. } => readable,
        Width::Names { min, max } | Width::Sentence { min, max } => shown
            .iter()
            .map(|row| paint::spans_width(&margins::cell(column, row, scene)))
            .max()
            .unwrap_or(min)
            .clamp(min, if is_wide { WIDEST } else { max }),
    }
}

/// Whether a column of words says the same unremarkable thing in these rows.
pub(super) fn is_uniform<'r, 'a: 'r, L: Listing>(
    column: &Column<L>,
    mut rows: impl Iterator<Item = &'r L::Row<'a>>,
    scene: &Scene<'_>,
) -> bool
where
    L::Row<'a>: 'r,
{
    let is_words = column.align == Align::Left
        && matches!(column.width, Width::Fixed(_) | Width::Names { .. });
    let Some(first) = rows.next().filter(|_| is_words) else {
        return false;
    };
    let alarms = [Role::Warn, Role::Crit].map(|it| scene.style(it));
    let value = (column.value)(first);
    rows.all(|row| (column.value)(row) == value)
        && margins::cell(column, first, scene)
            .iter()
            .all(|it| !alarms.contains(&it.style))
}

/// The columns that fit, in their order, with their preferred widths. Columns are dropped before a
/// name is cut, the `uniform` ones first, except those that the operator sorts by, filters by or has widened.
pub(super) fn fitting<L: Listing>(
    mut kept: Vec<(&'static Column<L>, u16)>,
    width: u16,
    state: &ListState,
    uniform: &[&str],
    needed: Option<&'static str>,
) -> Vec<(&'static Column<L>, u16)> {
    let headings: Vec<Heading> = L::COLUMNS.iter().map(Column::heading).collect();
    let mut used = state.choice.uses(&headings);
    used.extend(needed);
    let priority = |column: &Column<L>| {
        let is_wanted = used.contains(&column.id) || state.columns.is_wide(column.id);
        match column.drop_rank {
            _ if is_wanted => 0,
            own @ 1.. if uniform.contains(&column.id) => own.saturating_add(100),
            own => own,
        }
    };
    let needs = |kept: &[(&Column<L>, u16)]| {
        let columns: u16 = kept.iter().map(|(_, wanted)| wanted + GAP).sum();
        MARGIN + columns.saturating_sub(GAP)
    };
    let all = kept.clone();
    while needs(&kept) > width {
        let Some(last) = kept.iter().map(|(column, _)| priority(column)).max() else {
            break;
        };
        if last == 0 {
            break;
        }
        let at = kept
            .iter()
            .rposition(|(column, _)| priority(column) == last);
        let Some(at) = at else { break };
        let excess = needs(&kept) - width;
        match kept.get_mut(at) {
            // The beginning of a sentence is better than none of it.
            Some((column, wanted)) if column.width.can_be_cut_to(wanted.saturating_sub(excess)) => {
                *wanted -= excess;
            }
            _ => drop(kept.remove(at)),
        }
    }
    // A wide column that went later may have left room for a uniform one.
    let place = |id: &str| all.iter().position(|(it, _)| it.id == id);
    let mut spare: Vec<_> = all
        .iter()
        .filter(|(it, _)| uniform.contains(&it.id))
        .collect();
    spare.order_by_key(|(it, _)| it.drop_rank);
    for (column, wanted) in spare {
        if kept.iter().all(|(it, _)| it.id != column.id) && needs(&kept) + GAP + wanted <= width {
            kept.push((*column, *wanted));
        }
    }
    kept.order_by_key(|(it, _)| place(it.id));
    // The longest name gives way, because cutting the column that tells rows apart would defeat it.
    if needed.is_some() {
        let excess = needs(&kept).saturating_sub(width);
        narrow(&mut kept, excess);
    }
    kept
}

/// Takes `excess` from the widest columns that can spare it.
fn narrow<L: Listing>(kept: &mut [(&Column<L>, u16)], excess: u16) {
    for _ in 0..excess {
        let spare = kept
            .iter_mut()
            .filter(|(column, wanted)| *wanted > column.width.least());
        if let Some((_, wanted)) = spare.max_by_key(|(_, wanted)| *wanted) {
            *wanted -= 1;
        }
    }
}

/// Names get their preferred width from left to right, as far as there is room.
pub(super) fn widths<L: Listing>(kept: &[(&Column<L>, u16)], width: u16) -> Vec<u16> {
    let least: u16 = kept
        .iter()
        .map(|(column, _)| column.width.least() + GAP)
        .sum();
    let mut spare = (width + GAP).saturating_sub(MARGIN + least);
    let mut widths: Vec<u16> = kept
        .iter()
        .map(|(column, wanted)| {
            let least = column.width.least();
            let more = wanted.saturating_sub(least).min(spare);
            spare -= more;
            least + more
        })
        .collect();
    let is_rest = |(column, _): &(&Column<L>, u16)| matches!(column.width, Width::Rest { .. });
    if let Some(rest) = kept
        .iter()
        .position(is_rest)
        .and_then(|at| widths.get_mut(at))
    {
        *rest += spare;
    }
    widths
}
