//! How much the timeline keeps, so that a console can stay open for weeks.

use super::{Changes, Entry};
use crate::app::past::SPAN;
use crate::model::moment::Moment;

/// The most entries, however recent they are.
pub(super) const KEPT: usize = 5000;
/// So many entries are kept at any age.
const KEPT_AT_ANY_AGE: usize = 1000;

impl Changes {
    /// Moves of the VIP are dropped last.
    pub(super) fn drop_oldest(&mut self, now: Moment) {
        let is_recent = |entry: &Entry| now.since(entry.at) <= SPAN;
        while self.entries.len() > KEPT_AT_ANY_AGE {
            let oldest = self
                .entries
                .iter()
                .position(|entry| entry.vip_move().is_none());
            let place = oldest.unwrap_or(0);
            if self.entries.len() <= KEPT && self.entries.get(place).is_some_and(is_recent) {
                break;
            }
            self.entries.remove(place);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::changes::Event;
    use crate::model::subject::Subject;
    use crate::timeline::Change;
    use std::time::Duration;

    fn kept(millis_apart: u64) -> Vec<u64> {
        let mut changes = Changes::default();
        for to in 0..6000 {
            let what = Event::Cluster(Box::new(Change::Connections { from: 0, to }));
            let now = Moment::ORIGIN.later(Duration::from_millis(to * millis_apart));
            changes.add(what, Subject::Clients, None, now);
        }
        changes.entries.iter().map(|entry| entry.number).collect()
    }

    #[test]
    fn old_entries_give_way() {
        for (millis_apart, count) in [(100, 5000), (1000, 1801), (100_000, 1000)] {
            let latest: Vec<u64> = (6000 - count..6000).collect();
            assert_eq!(kept(millis_apart), latest);
        }
    }
}
