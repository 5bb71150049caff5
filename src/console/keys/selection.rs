//! The focused list, and its selected row.

use super::command::Motion;
use crate::state::App;
use crate::state::focus::Side;
use crate::state::list::{List, ListChoice, ListState};
use rmqtop_model::{Moment, Subject};

impl App {
    /// The list that receives the keys.
    pub fn list(&self) -> &'static dyn List {
        let pane = self.pane();
        match self.sides.get(pane.name()).unwrap_or(&Side::List) {
            Side::List => pane.list,
            Side::Beside => pane.beside.unwrap_or(pane.list),
        }
    }

    /// The state of the list in focus.
    pub fn list_state(&self) -> &ListState {
        self.state_of(self.list().id())
    }

    pub(crate) fn list_state_mut(&mut self) -> &mut ListState {
        self.lists.entry(self.list().id()).or_default()
    }

    /// The state of the list with this id.
    pub fn state_of(&self, list: &str) -> &ListState {
        static NEVER_SHOWN: ListState = ListState::NEW;
        self.lists.get(list).unwrap_or(&NEVER_SHOWN)
    }

    /// Filters and sorts the list in focus.
    pub fn choose(&mut self, choice: ListChoice, now: Moment) {
        self.list_state_mut().choice = choice;
        self.refresh_lists(now);
    }

    /// Updates the lists on screen if their data or the choice changed.
    pub(crate) fn refresh_lists(&mut self, now: Moment) {
        let at = self.shown_at(now);
        self.refresh_links(at);
        self.rank_queues(at);
        self.count_per_node();
        for list in self.pane().lists() {
            let mut state = self.lists.remove(list.id()).unwrap_or_default();
            self.model.remembering(|| state.refresh(list, self, at));
            self.lists.insert(list.id(), state);
        }
    }

    /// The selected thing in the list in focus, or the one to which a name in its details has led.
    pub fn selected(&self, now: Moment) -> Option<Subject> {
        if let Some(followed) = self.followed() {
            return Some(followed.clone());
        }
        let rows = self.list().open(self, self.shown_at(now));
        self.list_state().subject(&*rows)
    }

    /// In a sorted list the first row may change, and what was opened for it must not.
    pub(crate) fn hold_selection(&mut self, now: Moment) {
        if self.list_state().choice.sorting.is_some()
            || matches!(
                self.selected(now),
                Some(
                    Subject::Queue { .. }
                        | Subject::Application(_)
                        | Subject::Message(_)
                        | Subject::QueueGroup(_)
                        | Subject::Connection(_)
                )
            )
        {
            self.select(now, |place, _| place);
        }
    }

    pub(crate) fn step(&mut self, motion: Motion, now: Moment) {
        let page = self.page();
        self.select(now, |place, end| match motion {
            Motion::Up => place.saturating_sub(1),
            Motion::Down => (place + 1).min(end),
            Motion::PageUp => place.saturating_sub(page),
            Motion::PageDown => (place + page).min(end),
            Motion::Top => 0,
            Motion::Bottom => end,
        });
    }

    /// Selects another row of the focused list; `new` maps the current and last positions to the new one.
    pub(crate) fn select(&mut self, now: Moment, new: impl FnOnce(usize, usize) -> usize) {
        let list = self.list();
        let mut state = self.lists.remove(list.id()).unwrap_or_default();
        let end = state.index().len().saturating_sub(1);
        let new = new(state.selected(), end);
        state.select(new, &*list.open(self, self.shown_at(now)));
        self.lists.insert(list.id(), state);
    }
}
