//! Owns the operator's choice of the columns of one list: their order, and which are hidden or wide.

use rmqtop_model::Ordered;

/// Which columns are shown, and in which order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Columns {
    /// The column order from left to right; empty for the pane's default order.
    pub(crate) order: Vec<&'static str>,
    pub(crate) hidden: Vec<&'static str>,
    pub(crate) wide: Vec<&'static str>,
}

impl Columns {
    /// The pane's default columns.
    pub(super) const USUAL: Self = Self {
        order: Vec::new(),
        hidden: Vec::new(),
        wide: Vec::new(),
    };

    /// Whether this column is shown in full, even if others must make room for it.
    pub fn is_wide(&self, column: &str) -> bool {
        self.wide.contains(&column)
    }

    /// Widens a column, or restores its default width.
    pub(crate) fn widen(&mut self, column: &'static str) {
        if self.is_wide(column) {
            self.wide.retain(|wide| *wide != column);
        } else {
            self.wide.push(column);
        }
    }

    /// Whether the operator hid this column.
    pub fn is_hidden(&self, column: &str) -> bool {
        self.hidden.contains(&column)
    }

    /// Puts columns in the chosen order; `id` names each.
    pub fn in_order<T>(&self, mut columns: Vec<T>, id: impl Fn(&T) -> &'static str) -> Vec<T> {
        let place = |column: &T| {
            let known = self.order.iter().position(|known| *known == id(column));
            known.unwrap_or(usize::MAX)
        };
        columns.order_by_key(place);
        columns
    }

    /// Hides or shows one of `all`; one column always stays.
    pub(crate) fn toggle(&mut self, all: &[&'static str], place: usize) {
        let Some(column) = all.get(place) else { return };
        if self.is_hidden(column) {
            self.hidden.retain(|hidden| hidden != column);
        } else if self.hidden.len() + 1 < all.len() {
            self.hidden.push(column);
        }
    }

    /// Swaps the column at `place` with the next one.
    pub(crate) fn swap(&mut self, mut all: Vec<&'static str>, place: usize) {
        if place + 1 < all.len() {
            all.swap(place, place + 1);
            self.order = all;
        }
    }
}
