//! Owns taking back entries of the timeline that never happened. Sources answer at different times, so
//! a new answer beside an old one can look like a state of its own.

use super::{Changes, Event, TimelineEntry};
use rmqtop_model::ChangeKind;

use rmqtop_model::{Model, Moment, Subject, VipVerdict};
use std::time::Duration;

/// A state shorter than this comes from a partial update.
pub(super) const MOMENT: Duration = Duration::from_secs(1);
/// SSH gives up on a silent host within this time (`ServerAliveInterval` and `ServerAliveCountMax`).
const SILENCE_SHOWS: Duration = Duration::from_secs(3);
/// A standby takes over within three of its adverts and a little more. A longer time without a holder is an
/// outage, and keeps its own entry.
const HANDOVER: Duration = Duration::from_secs(5);

impl TimelineEntry {
    /// Takes over what is known from the first half of this move.
    pub(super) fn complete(&mut self, half: &Self) {
        let was_vacant = half.vip_move().is_some_and(|first| first.to.is_empty());
        self.vacant_for = was_vacant.then(|| self.at.since(half.at));
        self.cause = half.cause.clone().or(self.cause.take());
    }
}

impl Changes {
    /// A handover is seen in two halves, with no holder or two in between; and a host that dies with the
    /// VIP seems to share it with its successor, until its silence shows. Makes one move of these, and
    /// returns the first half, which it removes.
    pub(super) fn join_moves(
        &mut self,
        change: &mut ChangeKind,
        model: &Model,
        now: Moment,
    ) -> Option<TimelineEntry> {
        let ChangeKind::Vip {
            address,
            to,
            left: Some(left),
            ..
        } = change
        else {
            return None;
        };
        let (number, last) = self
            .entries()
            .filter_map(|it| Some((it.number, it.vip_move()?)))
            .find(|(_, it)| it.address == *address)?;
        let [old] = last.from else {
            return None;
        };
        let since = now.since(last.at);
        let has_passed = matches!(to.holders.as_slice(), [new] if new != old);
        let is_gone = !model.watches_addresses(old, now) && since < SILENCE_SHOWS;
        let is_same_move = if last.to.contains(old) {
            is_gone || (has_passed && since < MOMENT)
        } else {
            last.to.is_empty() && has_passed && since < HANDOVER
        };
        if !is_same_move {
            return None;
        }
        *left = vec![old.clone()];
        let place = self.entries.iter().rposition(|it| it.number == number)?;
        self.entries.remove(place).map(|entry| *entry)
    }

    /// The verdict right after a move lacks the answers of the other sources. If it turns out well,
    /// corrects the move's entry and returns `true`: there is nothing more to report.
    pub(super) fn settle_move(&mut self, change: &ChangeKind, now: Moment) -> bool {
        let ChangeKind::Vip {
            address,
            to: settled,
            left: None,
            ..
        } = change
        else {
            return false;
        };
        let recent = self.entries.iter_mut().rev();
        let mut recent = recent.take_while(|entry| now.since(entry.at) < SILENCE_SHOWS);
        let last = recent.find(|entry| entry.about == Subject::Vip(*address));
        if let Some(Event::Cluster(before)) = last.map(|entry| &mut entry.what)
            && let ChangeKind::Vip {
                to, left: Some(_), ..
            } = &mut **before
            && to.holders == settled.holders
            && settled.verdict == VipVerdict::Ok
        {
            to.verdict = VipVerdict::Ok;
            return true;
        }
        false
    }

    /// Removes the state of a member that `change` ends, if that is newer than `MOMENT`. Returns whether the state is the old
    /// one again, so that there is nothing to report.
    pub(super) fn forget_passing(
        &mut self,
        subject: &Subject,
        change: &ChangeKind,
        now: Moment,
    ) -> bool {
        let ChangeKind::Node { to, .. } = change else {
            return false;
        };
        let ended = self
            .entries()
            .take_while(|entry| now.since(entry.at) < MOMENT)
            .find_map(|entry| {
                let Event::Cluster(before) = &entry.what else {
                    return None;
                };
                let ChangeKind::Node { from, .. } = &**before else {
                    return None;
                };
                (entry.about == *subject).then_some((entry.number, *from == Some(*to)))
            });
        let Some((number, is_back)) = ended else {
            return false;
        };
        self.entries.retain(|entry| entry.number != number);
        is_back
    }
}
