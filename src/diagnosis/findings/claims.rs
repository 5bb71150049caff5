//! What a finding says about the present state of its queue. Samples and logs are read less often than the list of
//! queues, so a newer list may contradict it, which ends it at once.

use super::finding::Finding;
use jiff::Timestamp;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{Model, QueueRow, QueueType, SpanState, Subject};
use std::time::Duration;

/// The last whole step of the samples ended about this long before they were read.
const LAST_STEP: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Claim {
    /// It does not exist.
    Missing,
    /// It is down.
    Unavailable,
    /// Messages wait, and it has no consumer.
    Deserted,
    /// Messages wait, and its consumers take no new ones.
    Stalled,
    /// Its consumers get the same messages again.
    Looping,
    /// It holds at least this many messages.
    Backlog(u64),
    /// Less than half of this rate arrives.
    NoInput(f64),
    /// Less than half of this rate is consumed.
    NoOutput(f64),
}

impl Claim {
    fn fits(self, row: &QueueRow) -> bool {
        let mut figures = row.figures();
        // On 3.10 a new leader has no statistics for some seconds, and meanwhile says that its queue is empty.
        if row.queue_type == Some(QueueType::Quorum) && figures.consumers.is_none() {
            figures.messages = figures.messages.filter(|count| *count > 0);
        }
        let is_empty = figures.messages == Some(0);
        let drains =
            figures.delivered > figures.published.or(Some(0.0)) && !figures.only_redelivers;
        match self {
            Self::Missing => false,
            Self::Unavailable => is_unavailable(row),
            Self::Deserted => !is_empty && figures.consumers <= Some(0),
            Self::Stalled => !is_empty && !drains && figures.consumers != Some(0),
            Self::Looping => !is_empty,
            // A batch or a consumer's prefetch may take a little.
            Self::Backlog(held) => figures.messages.is_none_or(|now| now >= held / 2),
            Self::NoInput(before) => figures.published < Some(before / 2.0),
            // Deliveries alone may be a loop, or a consumer that hoards.
            Self::NoOutput(before) => !(is_empty && figures.delivered >= Some(before / 2.0)),
        }
    }

    /// Whether the list of queues says otherwise, and is newer than evidence from `seen`.
    pub(crate) fn is_contradicted(self, model: &Model, queue: &Subject, seen: Timestamp) -> bool {
        let lag = if matches!(self, Self::Missing | Self::Unavailable | Self::Deserted) {
            Duration::ZERO
        } else {
            LAST_STEP
        };
        let is_newer = model
            .queues
            .seen_at()
            .is_some_and(|listed| listed.later(lag).wall > seen);
        if !is_newer || !matches!(queue, Subject::Queue { .. }) || model.counts_apart {
            return false;
        }
        match model.queue_row(queue) {
            Some(row) => !self.fits(row),
            // Traffic to a queue that is gone has stopped all the same.
            None => {
                !matches!(self, Self::Missing | Self::NoInput(_) | Self::NoOutput(_))
                    && model.changes.has_deleted(queue)
            }
        }
    }
}

/// Ends the findings that the list of queues contradicts.
pub(super) fn review(model: &Model, findings: &mut Vec<Finding>) {
    for finding in findings.iter_mut() {
        let is_contradicted =
            |claim: Claim| claim.is_contradicted(model, &finding.subject, finding.span.last_seen);
        if finding.claim.is_some_and(is_contradicted) {
            finding.span.state = SpanState::Ended;
        }
    }
    findings.retain(|finding| finding.span.state != SpanState::Ended);
}
