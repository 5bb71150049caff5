//! Owns marking rows, and what an action then applies to.

use crate::state::App;
use rmqtop_model::{Moment, RunId, Subject};
use rmqtop_runbooks::{Action, Harm, RunOutcome};

impl App {
    /// Marks or unmarks the selected thing.
    pub(crate) fn mark(&mut self, now: Moment) {
        if let Some(subject) = self.selected(now) {
            let marked = &mut self.list_state_mut().marked;
            if !marked.remove(&subject) {
                marked.insert(subject);
            }
        }
    }

    /// Marks the visible rows from the selected one to the nearest mark above it, or else below it.
    pub(crate) fn mark_range(&mut self, now: Moment) {
        let range: Vec<Subject> = {
            let (state, rows) = (
                self.list_state(),
                self.list().open(self, self.shown_at(now)),
            );
            let subject = |place: usize| rows.subject(*state.index().get(place)?);
            let is_marked =
                |place: &usize| subject(*place).is_some_and(|it| state.marked.contains(&it));
            let here = state.selected();
            let mut others = (0..here).rev().chain(here + 1..state.index().len());
            let other = others.find(is_marked).unwrap_or(here);
            (here.min(other)..=here.max(other))
                .filter_map(subject)
                .collect()
        };
        self.list_state_mut().marked.extend(range);
    }

    /// Unmarks what the run `id` has purged, deleted or closed, so that the next action does not go there too.
    pub(crate) fn unmark_done(&mut self, id: &RunId) {
        let run = self.runs.get(id);
        let done = run.filter(|run| run.ended().is_some_and(RunOutcome::is_done));
        let action = done.map(|run| &run.record.plan.action);
        if let Some(Action::ConnectionClose { connections, .. }) = action {
            let is_closed = |it: &Subject| {
                matches!(it, Subject::Connection(_) | Subject::Channel(_))
                    && self
                        .model
                        .connection_of(it)
                        .is_none_or(|row| connections.contains(&row.name))
            };
            for list in self.lists.values_mut() {
                list.marked.retain(|it| !is_closed(it));
            }
        }
        let Some(action) = action.filter(|action| action.harm() == Harm::Loss) else {
            return;
        };
        for subject in (action.requirements().looks_into)(action) {
            for list in self.lists.values_mut() {
                list.marked.remove(&subject);
            }
        }
    }

    /// The targets of an action: everything marked in the focused list, or else the selected thing.
    pub(crate) fn chosen(&self, now: Moment) -> Vec<Subject> {
        let marked = &self.list_state().marked;
        if marked.is_empty() {
            self.selected(now).into_iter().collect()
        } else {
            marked.iter().cloned().collect()
        }
    }
}
