//! What others ask of a plan that chooses messages by a filter: the console, for a look at the matches, and a
//! resume, for whether the filter still means what was confirmed.

use super::{Plan, Step};
use crate::action::Action;
use rmqtop_commands::{MessageCall, MessageScan};
use rmqtop_model::{FilterError, Start};

/// The most messages that a look shows.
const MOST_SHOWN: u64 = 100;

impl Plan {
    fn searches(&self) -> impl Iterator<Item = (&MessageScan, &str)> {
        let calls = self.steps.iter().filter_map(Step::message_call);
        calls.filter_map(|call| {
            let MessageCall::Scan(scan) = call else {
                return None;
            };
            Some((scan, scan.filter.as_deref()?))
        })
    }

    /// Whether it chooses messages by a filter.
    pub fn has_filter(&self) -> bool {
        self.searches().next().is_some()
    }

    /// The look that shows what its filter would remove from its first queue. Marked messages have been seen.
    pub fn look_at_matches(&self) -> Option<Action> {
        let (scan, filter) = self.searches().next()?;
        (scan.outlet.removes() && scan.taken.only.is_empty()).then(|| Action::QueueLook {
            vhost: scan.taken.vhost.clone(),
            queue: scan.taken.from.clone(),
            limit: scan.taken.count.min(MOST_SHOWN),
            from: Start::Last,
            filter: Some(filter.to_owned()),
        })
    }

    /// Why its filter cannot be used any more.
    pub fn filter_error(&self) -> Option<FilterError> {
        self.searches()
            .find_map(|(scan, _)| scan.message_filter().err())
    }
}
