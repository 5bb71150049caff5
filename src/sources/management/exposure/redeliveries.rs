//! Proves from a quorum queue's statistics that no unacknowledged message is at its delivery limit. Such a message would
//! be dropped when its consumer is disconnected.

use super::{AT_ONCE, ExposureReader, SINGLY};
use crate::management::wire::text_at;
use futures_util::future::join_all;
use rmqtop_model::queues::exposure::USUAL_DELIVERY_LIMIT;
use rmqtop_model::{Exposure, QueueId, QueueName, VhostName};
use serde_json::Value;
use std::collections::BTreeSet;

const REDELIVERIES: &str = "queues?columns=vhost,name,message_stats.redeliver";

/// Longer than the 30 minutes for which the broker lets a consumer hold a message by default.
const PAST_REDELIVERIES: &str =
    "columns=message_stats.redeliver_details&msg_rates_age=2400&msg_rates_incr=60";

impl ExposureReader {
    /// Adds those of `queues` for which the proof succeeds. A reading that fails proves nothing, so its queues stay at
    /// risk.
    pub async fn add_redeliveries(&self, exposure: &mut Exposure, queues: &BTreeSet<QueueId>) {
        let proved = &mut exposure.rarely_redelivering;
        let mut with_few = Vec::new();
        for (id, redeliveries) in self
            .rows(REDELIVERIES, parse_row)
            .await
            .into_iter()
            .flatten()
        {
            match redeliveries {
                Redeliveries::Harmless => proved.extend([id]),
                Redeliveries::Few(total) if queues.contains(&id) => with_few.push((id, total)),
                Redeliveries::Few(_) | Redeliveries::Unproved => {}
            }
        }
        if with_few.is_empty() {
            return;
        }

        // The statistics go on calling a queue empty for some seconds, so it is asked itself.
        let counts = self.counts().await.unwrap_or_default();
        let mut not_empty = Vec::new();
        for (id, total) in with_few {
            let messages = counts
                .get(&id)
                .and_then(|queue| queue.report.figures.messages);
            if messages == Some(0) {
                proved.extend([id]);
            } else {
                not_empty.push((id, total));
            }
        }

        not_empty.truncate(SINGLY);
        for batch in not_empty.chunks(AT_ONCE) {
            let mut requests = Vec::new();
            for (id, _) in batch {
                requests.push(self.queue(&self.host, id, PAST_REDELIVERIES));
            }
            for ((id, total), row) in batch.iter().zip(join_all(requests).await) {
                if row.is_ok_and(|row| has_stood_at(&row, *total)) {
                    proved.extend([id.clone()]);
                }
            }
        }
    }
}

fn parse_row(row: &Value) -> Option<(QueueId, Redeliveries)> {
    let vhost = VhostName(text_at(row, "/vhost")?);
    let name = QueueName(text_at(row, "/name")?);
    Some(((vhost, name), Redeliveries::of(row)))
}

/// What the count of a queue's redeliveries says about the messages that its consumers hold.
///
/// Each member counts for its own clients, and starts from zero with its app. So a low count does not bound how often
/// a message has come back. It does include the last delivery of each held message, because the holder's member has
/// run since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Redeliveries {
    /// Every held message is at its first delivery.
    Harmless,
    /// Harmless too, if the queue is empty or all of them are older than any held message.
    Few(u64),
    Unproved,
}

impl Redeliveries {
    fn of(row: &Value) -> Self {
        let count = row.pointer("/message_stats/redeliver");
        match count.and_then(Value::as_u64) {
            Some(USUAL_DELIVERY_LIMIT..) | None => Self::Unproved,
            Some(0) => Self::Harmless,
            Some(few) => Self::Few(few),
        }
    }
}

/// Whether the count of redeliveries was `total` in every sample. The broker gives 0 for the time before a count began.
fn has_stood_at(row: &Value, total: u64) -> bool {
    let samples = row.pointer("/message_stats/redeliver_details/samples");
    samples.and_then(Value::as_array).is_some_and(|samples| {
        let is_total = |sample: &Value| sample.get("sample").and_then(Value::as_u64) == Some(total);
        samples.len() > 1 && samples.iter().all(is_total)
    })
}
