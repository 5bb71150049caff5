//! Owns the cursor of lists that grow at their end: on the last row it follows new rows; anywhere
//! else the view stands still, and the new rows are counted.

use super::{ListState, Rows};
use rmqtop_model::Subject;

/// Where new rows appear.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Growth {
    /// Anywhere.
    Anywhere,
    /// Nearly always at the end, because the newest row comes last.
    AtEnd,
}

/// Where the cursor was before new rows came.
#[derive(Debug, Clone, Copy)]
pub(super) struct Before {
    selected: usize,
    is_last: bool,
    /// Whether filter and sorting are still the same.
    is_same: bool,
}

impl ListState {
    /// How many rows the view is laid out for; the others came later.
    pub fn in_view(&self) -> usize {
        self.in_view.min(self.index.len())
    }

    /// How many rows were added at the end since the cursor left it.
    pub fn unseen(&self) -> usize {
        self.index.len() - self.in_view()
    }

    /// Puts the cursor back on the first row, if it is on a finding.
    pub(crate) fn leave_finding(&mut self) {
        if let Some((Subject::Finding { .. }, _)) = self.cursor {
            self.cursor = None;
            self.place = 0;
        }
    }

    /// Forgets all that concerned the old rows.
    pub(crate) fn start_over(&mut self) {
        *self = Self {
            columns: std::mem::take(&mut self.columns),
            is_introduced: self.is_introduced,
            ..Self::NEW
        };
    }

    pub(super) fn before(&self) -> Before {
        Before {
            selected: self.selected(),
            is_last: self.selected() + 1 >= self.index.len(),
            is_same: matches!(&self.made_for, Some((_, choice)) if *choice == self.choice),
        }
    }

    /// Leaves the cursor in its place if it was at the top, or if its row has dropped off the first page.
    pub(super) fn keep_top(&mut self, before: Before, page: usize) {
        if before.is_same
            && (before.selected == 0 || (before.selected < page && self.place >= page))
        {
            self.cursor = None;
            self.place = before.selected;
        }
    }

    /// Follows the end, or keeps the view where it is.
    pub(super) fn grow(&mut self, growth: Growth, before: Before, rows: &dyn Rows) {
        let all = self.index.len();
        self.in_view = if growth == Growth::Anywhere || self.choice.sorting.is_some() {
            all
        } else if before.is_last {
            self.select(all.saturating_sub(1), rows);
            all
        } else if !before.is_same {
            all
        } else {
            // Rows may also come or go before the selected one.
            let now = self.selected();
            let moved = (self.in_view + now).saturating_sub(before.selected);
            moved.max(now + 1)
        };
    }
}
