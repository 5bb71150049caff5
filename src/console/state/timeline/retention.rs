//! How much the timeline keeps, so that a console can stay open for weeks.

use super::Changes;
use crate::state::past::SPAN;
use rmqtop_model::Moment;

/// The most entries, however recent they are.
pub(super) const KEPT: usize = 5000;
/// So many entries are kept at any age.
const KEPT_AT_ANY_AGE: usize = 1000;
/// So many moves of a VIP outlast other entries, because the VIP pane draws them.
const KEPT_MOVES: usize = 200;

impl Changes {
    pub(super) fn drop_oldest(&mut self, now: Moment) {
        if self.entries.len() <= KEPT_AT_ANY_AGE {
            return;
        }
        let mut moves = self.moves().count();
        while self.entries.len() > KEPT_AT_ANY_AGE {
            let mut entries = self.entries.iter().enumerate();
            let oldest =
                entries.find(|(_, entry)| moves > KEPT_MOVES || entry.vip_move().is_none());
            let Some((place, entry)) = oldest else { return };
            if self.entries.len() <= KEPT && now.since(entry.at) <= SPAN {
                return;
            }
            if entry.vip_move().is_some() {
                moves -= 1;
                self.dropped_move = Some(entry.at.wall);
            }
            self.entries.remove(place);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::timeline::Event;
    use rmqtop_model::ChangeKind;
    use rmqtop_model::Subject;
    use std::time::Duration;

    fn kept(millis_apart: u64) -> Vec<u64> {
        let mut changes = Changes::default();
        for to in 0..6000 {
            let what = Event::Cluster(Box::new(ChangeKind::Connections { from: 0, to }));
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
