//! Says whether a queue at the end of a route can take one more message now.

use crate::routing::topology::Queue;
use rmqtop_model::queues::{is_unavailable, trouble};
use rmqtop_model::{Overflow, QueueKind};

impl Queue {
    /// Whether one more message of this size exceeds a limit, as last counted.
    pub(crate) fn is_full_for(&self, bytes: u64) -> bool {
        let (figures, settings) = (self.row.figures(), &self.settings);
        let exceeds = |has: Option<u64>, more: u64, most: Option<u64>| {
            has.zip(most).is_some_and(|(has, most)| has + more > most)
        };
        settings.kind != QueueKind::Stream
            && (exceeds(figures.ready, 1, settings.max_length)
                || exceeds(figures.bytes, bytes, settings.max_bytes))
    }

    pub(super) fn warning(&self) -> Option<String> {
        let name = self.name();
        if let Some(trouble) = trouble(&self.row).filter(|_| is_unavailable(&self.row)) {
            return Some(format!(
                "{name} is {}, and cannot take it now",
                trouble.words()
            ));
        }
        self.is_full_for(1).then(|| match self.settings.overflow {
            Overflow::DropHead => format!("{name} is full, and gives up its oldest message for it"),
            Overflow::Reject | Overflow::RejectAndDeadLetter => {
                format!("{name} is full, and rejects it")
            }
        })
    }
}
