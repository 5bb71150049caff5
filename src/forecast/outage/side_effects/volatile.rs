//! Counts the messages that do not outlast a disconnect or a restart: those in temporary queues, and transient ones. Used
//! by `queues`.

use super::clients::Cut;
use super::{Analysis, Held, SideEffects, qualified};
use crate::routing::topology::Queue;

/// Up to this many messages can be in the hands of consumers without being a backlog.
const IN_PASSING: u64 = 20;

impl Analysis<'_> {
    /// Counts what goes with a temporary queue, whose clients are disconnected as `cut` says.
    pub(super) fn count_temporary(&self, queue: &Queue, cut: Cut, effects: &mut SideEffects) {
        effects.needs_counts = true;
        let messages = queue.row.figures().messages;
        let has_backlog = self.holds_backlog(queue);
        let closes_chosen = self.extent.vhosts.is_some();
        if cut == Cut::PerhapsAll
            && queue.row.exclusive == Some(true)
            && (has_backlog || closes_chosen)
        {
            effects.needs_owners.push((messages, queue.id()));
        }
        let how = match cut {
            Cut::All if has_backlog => Held::Backlog,
            Cut::PerhapsAll if has_backlog && !self.is_repair() => Held::PossibleBacklog,
            Cut::All | Cut::PerhapsAll | Cut::Some | Cut::Nobody => Held::Passing,
        };
        effects.hold(how, messages.unwrap_or(0), queue);
    }

    /// Counts what a durable queue loses because no copy of it keeps running.
    pub(super) fn count_transient(&self, queue: &Queue, effects: &mut SideEffects) {
        effects.needs_counts = true;
        let Some(exposed) = self.exposure.queues.get(&queue.id()) else {
            return;
        };
        effects.hold(Held::Transient, exposed.transient, queue);
        if exposed.unsampled > 0 && self.holds_backlog(queue) {
            effects.rests_on_statistics = true;
            effects.hold(Held::Unsampled, exposed.unsampled, queue);
        }
    }

    /// Whether it holds more than its consumers are about to take.
    fn holds_backlog(&self, queue: &Queue) -> bool {
        let figures = queue.row.figures();
        let exposed = self.exposure.queues.get(&queue.id());
        let is_consumed = exposed.is_some_and(|exposed| exposed.report.acknowledged > Some(0.0));
        !self.is_flowing(queue)
            && (figures.messages > Some(IN_PASSING) || (figures.ready > Some(0) && !is_consumed))
    }
}

impl SideEffects {
    fn hold(&mut self, how: Held, messages: u64, queue: &Queue) {
        if messages > 0 {
            let queues = self.held.entry(how).or_default();
            queues.push((messages, qualified(&queue.id())));
        }
    }
}
