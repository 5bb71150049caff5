//! Owns what it does to messages to be fetched and put back, as a look does, and a move with those
//! that it does not take. Tested on 3.10.8, 4.0.5 and 4.3.6.

use super::arrival::{excess, span};
use super::{Fate, Outcome, Share};
use crate::routing::topology::{Load, Queue};
use rmqtop_model::Overflow;

impl Queue {
    /// Whether a message that is put back goes to the end of the queue.
    pub fn requeues_last(&self) -> bool {
        self.settings.counts_requeues && self.settings.delivery_limit.is_none()
    }

    /// Its delivery limit, if putting back does not count towards that, but a message may be past it already. That
    /// happens to one that has failed before the limit was lowered.
    pub fn failure_limit(&self) -> Option<u64> {
        let settings = &self.settings;
        let has_no_failures = self.returned == Some(0)
            && !settings.delays_retries
            && self.contents().withheld() == Some(0);
        if settings.counts_requeues || has_no_failures {
            return None;
        }
        settings.delivery_limit
    }

    /// Whether a message may have to be replaced by a copy, because the queue would not take it back.
    pub fn may_need_copies(&self) -> bool {
        self.settings.requeue_limit().is_some() || self.failure_limit().is_some()
    }

    /// What happens if up to `taken` of its messages are fetched and put back.
    pub fn requeue(&self, taken: u64) -> Outcome {
        let (name, settings) = (self.name(), &self.settings);
        // A count of zero may be older than the messages.
        let ready = self.row.figures().ready.filter(|it| *it > 0);
        let taken = ready.map_or(taken, |ready| ready.min(taken));
        let mut outcome = Outcome::default();
        let mut note = |cause| outcome.note(name, Fate::Altered, Some(taken), cause);
        if let Some(delay) = settings.retry_delay {
            note(format!(
                "messages that are put back are delayed: {name} withholds them from its consumers \
                 for at least {} (delayed-retry-min)",
                span(delay)
            ));
        }
        if self.requeues_last() {
            note(format!(
                "messages that are put back go to the end of {name}"
            ));
        }
        if let Some(limit) = settings.requeue_limit() {
            note(format!(
                "each look counts as a delivery, and past the limit of {limit} a message is dropped or \
                 dead-lettered: a message at the limit is replaced by a copy at the end \
                 of {name}, without user_id, CC and AMQP 1.0 fields. Its routing key becomes {name} unless \
                 rmqtop may declare an exchange"
            ));
        }
        if self.may_need_copies() {
            outcome.0.extend(self.lacks_room_for_copies(taken));
        }
        outcome
    }

    /// While we hold messages, publishers may use the room that those leave. A queue above its limit
    /// rejects the copies, or drops its excess for them.
    fn lacks_room_for_copies(&self, taken: u64) -> Option<Share> {
        let held = self.contents().all();
        let ready = self
            .row
            .figures()
            .ready
            .map_or(held, |ready| held.part(ready));
        let copies = match self.settings.overflow {
            Overflow::DropHead => Load::NOTHING,
            Overflow::Reject | Overflow::RejectAndDeadLetter => held.part(taken),
        };
        let excess = excess(&self.settings, ready.and(copies))?;
        Some(Share {
            queue: self.name().clone(),
            fate: Fate::Unknown,
            count: excess.load.messages.map(|over| over.max(taken)),
            key: Some(excess.key),
            cause: format!(
                "a look could be the last delivery of a message, and there may be no room for its \
                 copy: {}",
                excess.cause
            ),
        })
    }
}
