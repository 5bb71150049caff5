//! How much of a queue the broker can hold for a scan, and what that does to the messages that are put back.

use crate::invocation::messages::HELD;
use crate::invocation::scan::Holding;
use crate::model::fate::settings::Kind;
use crate::model::fate::topology::Queue;
use crate::model::format::{age, bytes};
use crate::runbook::loss;
use crate::runbook::prelude::*;

/// What a channel and a queue keep for an unacknowledged message beside its body, generously.
const BOOKKEEPING: u64 = 1000;
/// The memory that is assumed to be free if no member says.
const ASSUMED_FREE: u64 = 512_000_000;
/// The default of `consumer_timeout`.
const USUAL_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// A classic queue may keep the body in memory too.
fn cost(queue: &Queue) -> u64 {
    let body = queue.contents().all().part(1).bytes.unwrap_or(0);
    BOOKKEEPING
        + if queue.settings.kind == Kind::Classic {
            body
        } else {
            0
        }
}

/// Half of the memory that the fullest member has below its watermark, for two thirds of the consumer timeout.
pub(super) fn holding(Target { model, now, .. }: Target<'_>, queue: &Queue) -> Holding {
    let members = model.nodes(now);
    let free = members.iter().filter_map(|it| {
        let stats = it.stats?;
        Some(stats.memory_limit?.saturating_sub(stats.memory_used?))
    });
    let messages = free.min().unwrap_or(ASSUMED_FREE) / 2 / cost(queue);
    // Rounded, so that the plan does not change with every reading.
    let messages = messages.checked_ilog2().map_or(0, |it| 1 << it);
    Holding {
        messages: messages.max(HELD as u64),
        time: queue.settings.consumer_timeout.unwrap_or(USUAL_TIMEOUT) * 2 / 3,
    }
}

/// A message is replaced by a copy before its last delivery ends, but a kill may come first.
pub(super) fn survives_kills(queue: &Queue) -> Answer {
    let (name, settings) = (queue.name(), &queue.settings);
    match settings.delivery_limit {
        Some(limit @ ..=1) if settings.dead_letter.is_none() => no(format!(
            "{name} has the delivery limit {limit}, so messages may be dropped if the scan is killed"
        ))
        .instead("raise its delivery-limit first, or take all its messages: queue-export --remove"),
        _ => yes(format!("the messages of {name} have deliveries left")),
    }
}

/// What a scan of up to `wanted` messages does.
pub(super) fn effects(queue: &Queue, holds: Holding, wanted: u64) -> Vec<String> {
    let (name, held) = (queue.name(), wanted.min(holds.messages));
    let order = if queue.requeues_last() {
        ""
    } else {
        " in their order"
    };
    let mut lines = vec![format!(
        "up to {} of {name} will be held until the end, and those that stay are put back{order}, marked as \
         redelivered; no consumer gets them meanwhile",
        count(held, "message")
    )];
    lines.push(format!(
        "that takes up to {} of the broker's memory; after {} the scan stops, to stay within the consumer timeout",
        bytes(held.saturating_mul(cost(queue))),
        age(holds.time)
    ));
    lines.extend((held < wanted).then(|| {
        format!(
            "the broker lacks the memory for more: only the first {held} of {wanted} are looked at"
        )
    }));
    lines.extend(loss::effects(&queue.requeue(held)));
    lines
}
