//! Owns the rule that a very long queue list is only swept on request: the command that counts messages,
//! a restored sorting that must not start a sweep, and the counts needed to save a list.

use crate::keys::availability::Availability;
use crate::state::App;
use crate::state::notice::Tone;
use rmqtop_model::model::freshness_limit;
use rmqtop_model::text::format::short_age;
use rmqtop_model::{Moment, SourceKind, Subject};

impl App {
    /// Whether the operator has asked for the message counts of all queues on this pane.
    pub fn is_counting(&self) -> bool {
        self.model.counts_apart && self.counts_on == Some(self.pane().name())
    }

    /// The sweep source to poll while counting is on.
    pub fn sweep_on_demand(&self) -> &'static [SourceKind] {
        if self.is_counting() {
            &[SourceKind::Depths]
        } else {
            &[]
        }
    }

    /// Whether the focused list is a very long queue list.
    fn lists_very_many(&self) -> bool {
        matches!(self.list().about(self), Some(Subject::Queues(_)))
    }

    /// Whether the focused list is filtered or sorted by figures that were not counted yet.
    pub fn awaits_count(&self) -> bool {
        let asked = self.list().asks(self);
        (asked.contains(&SourceKind::Depths) && self.model.depths.last().is_none())
            || (asked.contains(&SourceKind::Statistics) && self.model.statistics.last().is_none())
    }

    /// Whether there is anything to count for this pane.
    pub(crate) fn may_count(&self) -> Availability {
        let reason = if !self.model.counts_apart {
            "only very many queues need counting"
        } else if self.pane() != self.panes.home && !self.lists_very_many() {
            "this view shows no messages of queues"
        } else if self.pane() == self.panes.home && self.fit.lacks_rankings && !self.is_counting() {
            "there is no room for the deepest queues here; sort the Queues pane by READY"
        } else {
            return Availability::Enabled;
        };
        Availability::Disabled(reason.to_owned())
    }

    pub(crate) fn toggle_counting(&mut self, now: Moment) {
        let words = if self.counts_on.take().is_some() {
            "counting has stopped"
        } else {
            self.counts_on = Some(self.pane().name());
            "all queues are counted until you leave this view; <count> stops it"
        };
        self.say(Tone::Plain, self.with_keys(words), now);
    }

    /// Stops the sweeps that nobody requested on this pane in this session.
    pub(crate) fn end_unasked_sweeps(&mut self, now: Moment) {
        let pane = self.pane();
        self.counts_on.take_if(|name| *name != pane.name());
        if !self.list_state().is_sorting_recalled {
            return;
        }
        let asked = self.list().asks(self);
        let sorting = self.list_state_mut().choice.sorting.take();
        if self.list().asks(self) == asked {
            self.list_state_mut().choice.sorting = sorting;
        } else if let Some(sorting) = sorting {
            let column = sorting.column;
            let words = format!("not sorted by {column}: that would count all queues");
            self.say(Tone::Plain, words, now);
        }
    }

    /// Why the rows in focus cannot be saved yet, if their message counts are missing or old.
    pub(crate) fn uncounted(&self, now: Moment) -> Option<String> {
        let limit = freshness_limit(SourceKind::Depths);
        let sweep = self.model.depths.current(self.shown_at(now), limit);
        if sweep.is_some() || !self.lists_very_many() {
            return None;
        }
        Some(self.with_keys(if self.is_counting() {
            "the queues are not counted yet; save them when the title says so"
        } else {
            "the messages would be missing or old; <count> counts them, then save again"
        }))
    }

    /// The age of the counts in the focused list, if they come from sweeps.
    pub fn sweep_ages(&self, now: Moment) -> Option<String> {
        let (model, at) = (&self.model, self.shown_at(now));
        let messages = model.depths.age(at).filter(|_| self.lists_very_many())?;
        let others = match model.statistics.age(at) {
            Some(age) => format!("other figures {} old", short_age(age)),
            None => "no other figures (sort by CONSUMERS for them)".to_owned(),
        };
        Some(format!("messages {} old, {others}", short_age(messages)))
    }
}
