//! Owns taking back entries of the timeline that never happened. Sources answer at different times, so
//! a new answer beside an old one can look like a state of its own.

use super::{Changes, Event};
use crate::model::Model;
use crate::model::moment::Moment;
use crate::model::subject::Subject;
use crate::timeline::Change;
use std::time::Duration;

/// A state shorter than this comes from a partial update.
const MOMENT: Duration = Duration::from_secs(1);
/// SSH gives up on a silent host within this time (`ServerAliveInterval` and `ServerAliveCountMax`).
const SILENCE_SHOWS: Duration = Duration::from_secs(3);

impl Changes {
    /// A host that dies with the VIP seems to share it with its successor, until its silence shows.
    /// Makes one move of these two.
    pub(super) fn join_moves(&mut self, change: &mut Change, model: &Model, now: Moment) {
        let Change::Vip {
            address,
            left: Some(left),
            ..
        } = change
        else {
            return;
        };
        let last = self
            .entries()
            .filter_map(|it| Some((it.number, it.vip_move()?)))
            .find(|(_, it)| it.address == *address);
        let is_gone =
            |host, since| !model.watches_addresses(host, now) && now.since(since) < SILENCE_SHOWS;
        let unreal = last.filter(|(_, last)| {
            matches!(last.from, [old] if last.to.contains(old) && is_gone(old, last.at))
        });
        if let Some((number, from)) = unreal.map(|(number, it)| (number, it.from.to_vec())) {
            *left = from;
            self.entries.retain(|entry| entry.number != number);
        }
    }

    /// Removes the entry that `change` ends, if it is newer than `MOMENT`. Returns whether the state
    /// is the old one again, so that there is nothing to report.
    pub(super) fn forget_passing(
        &mut self,
        subject: &Subject,
        change: &Change,
        now: Moment,
    ) -> bool {
        let recent = self.entries.iter().rev();
        let mut recent = recent.take_while(|entry| now.since(entry.at) < MOMENT);
        let ended = recent.find_map(|entry| {
            let Event::Cluster(before) = &entry.what else {
                return None;
            };
            let is_back = match (&**before, change) {
                (Change::Node { from, .. }, Change::Node { to, .. }) => *from == Some(*to),
                (
                    Change::FindingOpened { finding }
                    | Change::FindingClosed {
                        finding,
                        now: Some(_),
                        ..
                    },
                    Change::FindingClosed {
                        finding: over,
                        now: None,
                        ..
                    },
                ) if finding.id == over.id => matches!(**before, Change::FindingOpened { .. }),
                _ => return None,
            };
            (entry.about == *subject).then_some((entry.number, is_back))
        });
        let Some((number, is_back)) = ended else {
            return false;
        };
        self.entries.retain(|entry| entry.number != number);
        is_back
    }
}
