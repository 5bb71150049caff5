//! Owns the choice of a list's columns: which are shown, and in which order.

pub(crate) mod view;

use super::Modal;
use crate::keys::command::{Command, Motion};
use crate::state::App;
use crate::state::effect::Effect;
use crate::state::list::Heading;
use crate::state::msg::KeyPress;
use crokey::key;

/// The columns of the list in focus.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ColumnMenu {
    /// Which is selected, counted from the left.
    pub selected: usize,
}

impl App {
    /// The columns of the list in focus, from left to right, hidden ones too.
    pub fn columns(&self) -> Vec<Heading> {
        let columns = &self.list_state().columns;
        let mut headings = self.list().headings();
        // It appears only while the list is sorted or filtered by it.
        headings.retain(|heading| {
            heading.column != "family" && !self.list().lacks(self, heading.column)
        });
        columns.in_order(headings, |heading| heading.column)
    }

    /// Hides, shows or moves a column, or closes the menu.
    pub(super) fn columns_key(&mut self, mut menu: ColumnMenu, press: KeyPress) -> Vec<Effect> {
        let command = self.keymap.in_modal(press.chord);
        let columns = self.columns();
        let ids: Vec<&'static str> = columns.iter().map(|heading| heading.column).collect();
        let last = ids.len().saturating_sub(1);
        let place = menu.selected.min(last);
        menu.selected = match command.and_then(Command::motion) {
            Some(Motion::Up) => place.saturating_sub(1),
            Some(Motion::Down) => (place + 1).min(last),
            Some(Motion::Top | Motion::PageUp) => 0,
            Some(Motion::Bottom | Motion::PageDown) => last,
            None => place,
        };
        let state = self.list_state_mut();
        if [key!(esc), key!(q)].contains(&press.chord) {
            return vec![Effect::Keep(self.views())];
        }
        if [key!(space), key!(enter)].contains(&press.chord) {
            state.columns.toggle(&ids, place);
        }
        match press.chord {
            key!(left) if place > 0 => {
                menu.selected = place - 1;
                state.columns.swap(ids, menu.selected);
            }
            key!(right) if place < last => {
                menu.selected = place + 1;
                state.columns.swap(ids, place);
            }
            key!(w) => ids
                .get(place)
                .into_iter()
                .for_each(|id| state.columns.widen(id)),
            _ => {}
        }
        self.stays(Modal::Columns(menu))
    }
}
