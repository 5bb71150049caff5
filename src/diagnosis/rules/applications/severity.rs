//! How severe a client's errors are, by what they do to its queue.

use super::{idle_timeout, root};
use crate::findings::Severity;
use crate::rules::Rule;
use rmqtop_model::{ClientError, ErrorReason, Model, Moment, SpanState};
use std::time::Duration;

/// The ready messages and the consumers of its queue, if messages wait and none is delivered.
pub(super) fn waiting(model: &Model, error: &ClientError, now: Moment) -> Option<(u64, u64)> {
    let figures = model.figures_of(error, now)?;
    let is_still = figures.delivered.is_none_or(|rate| rate <= 0.0);
    figures
        .ready
        .filter(|ready| *ready > 0 && is_still)
        .zip(figures.consumers)
}

pub(super) fn severity(model: &Model, error: &ClientError, now: Moment) -> Severity {
    if error.state != SpanState::Ongoing {
        return Severity::Info;
    }
    let waiting = waiting(model, error, now);
    // A consumer that times out is back a moment later.
    let keeps_out = error.has_given_up
        || root(error).rule == Rule::A1
        || matches!(
            error.reason,
            ErrorReason::ResourceLocked | ErrorReason::QueueCrashed
        );
    if error.is_harmful && keeps_out && waiting.is_some_and(|(_, consumers)| consumers == 0) {
        Severity::Critical
    } else if error.is_harmful
        || idle_timeout(model, error).is_some()
        || (error.reason == ErrorReason::ExclusiveConsumer && waiting.is_some())
        || (error.reason == ErrorReason::Probe && began_with_losses(model, error, now))
    {
        Severity::Warning
    } else {
        Severity::Info
    }
}

/// Whether messages have found no queue since a client began to ask for a missing one, and not before. Listeners
/// of Spring and others wait for a deleted queue with passive declarations.
fn began_with_losses(model: &Model, error: &ClientError, now: Moment) -> bool {
    let (Some(flow), Some(_)) = (model.current_flow(now), &error.queue) else {
        return false;
    };
    let lost = |span| {
        flow.totals.dropped.increase_within(span) + flow.totals.returned.increase_within(span)
    };
    let since = Duration::try_from(now.wall.duration_since(error.first)).unwrap_or_default();
    let [recent, margin, before] = [30, 40, 100].map(Duration::from_secs);
    lost(recent) > 0 && lost(since + margin) == lost(since + before)
}
