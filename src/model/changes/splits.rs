//! The last time during which the members could not collect each other's statistics. Samples from then may lack a
//! running member's share, which looks like a stop or a loss.

use crate::{Model, Moment, QueueRow, SourceKind};
use jiff::Timestamp;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The statistics come apart this long before a reading shows it, and are whole again after three times as long.
const LAG: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Default)]
pub struct Splits {
    last: Option<RangeInclusive<Timestamp>>,
    had_queues_down: Option<bool>,
}

impl Splits {
    pub(crate) fn includes(&self, at: Timestamp) -> bool {
        self.last.as_ref().is_some_and(|split| split.contains(&at))
    }

    pub fn any_since(&self, at: Timestamp) -> bool {
        self.last.as_ref().is_some_and(|split| *split.end() >= at)
    }

    fn extend(&mut self, at: Moment) {
        let from = at.earlier(LAG).wall;
        let ongoing = self.last.as_ref().filter(|split| *split.end() >= from);
        self.last = Some(ongoing.map_or(from, |split| *split.start())..=at.later(LAG * 3).wall);
    }
}

impl Model {
    /// Call it after an answer of this source was stored.
    pub(crate) fn note_split(&mut self, kind: SourceKind, at: Moment) {
        let mut is_split = kind == SourceKind::Management && !self.denials(at).is_empty();
        // The list of queues is the first to miss a member.
        if kind == SourceKind::Queues
            && !self.counts_apart
            && let Some(page) = self.queues.last()
        {
            let is_down = |row: &QueueRow| {
                row.state
                    .as_ref()
                    .is_some_and(|state| state.raw() == "down")
            };
            let are_down = page.rows.iter().any(is_down);
            let before = self.changes.splits.had_queues_down.replace(are_down);
            is_split = are_down && before == Some(false) && self.counted_for(at) > 0;
        }
        if is_split {
            self.changes.splits.extend(at);
        }
    }
}
