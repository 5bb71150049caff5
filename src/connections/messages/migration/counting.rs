//! Reads the total of each queue that a migration is about to delete. Only `rabbitmqctl` gets that of a quorum
//! queue from its leader; it takes a second, so queues that ask meanwhile share the next call.

use super::Migrator;
use crate::http::totals::{ApiQueue, Kept, Total};
use crate::link::outcome::CommandOutcome;
use crate::messages::Ended;
use rmqtop_commands::{Change, CtlVerb, MessageCount};
use rmqtop_model::{Encoded, QueueName};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::Mutex;

const COUNTED_WITHIN: Duration = Duration::from_secs(60);
/// So many of the longest names fit into one argument of a command.
const NAMES_AT_ONCE: usize = 200;

/// The requests for totals, and their answers.
#[derive(Default)]
pub(super) struct Counts {
    asked: Mutex<BTreeSet<QueueName>>,
    /// Locked during a call.
    answers: Mutex<BTreeMap<QueueName, Total>>,
}

#[derive(Deserialize)]
struct Answer {
    queues: Vec<Counted>,
}

#[derive(Deserialize)]
pub(super) struct Counted {
    name: Encoded,
    #[serde(flatten)]
    pub(super) total: Total,
    pub(super) unacknowledged: u64,
}

impl From<Kept> for Ended {
    fn from(kept: Kept) -> Self {
        match kept {
            Kept::Ready(..) | Kept::Withheld(..) => Self::Refused(kept.to_string()),
            Kept::Uncounted(_) | Kept::Unread(..) => Self::Lost(kept.to_string()),
        }
    }
}

impl Migrator<'_> {
    /// Those of these quorum queues whose leader answers.
    pub(super) async fn count_all(&self, queues: &[QueueName]) -> BTreeMap<QueueName, Counted> {
        let mut all = BTreeMap::new();
        for some in queues.chunks(NAMES_AT_ONCE) {
            let change = Change::Ctl {
                node: self.call.node.clone(),
                verb: CtlVerb::CountMessages(MessageCount {
                    vhost: self.call.vhost.clone(),
                    queues: some.to_vec(),
                }),
                limit: COUNTED_WITHIN,
            };
            let outcome = self.host.change(self.permit, &change, COUNTED_WITHIN).await;
            if let CommandOutcome::Ended(output) = outcome {
                let mut lines = output.stdout.lines();
                let answer = lines.find_map(|line| serde_json::from_str::<Answer>(line).ok());
                let counted = answer.into_iter().flat_map(|answer| answer.queues);
                all.extend(counted.map(|queue| (QueueName::new(&queue.name.text()), queue)));
            }
        }
        all
    }

    /// The answer comes from a call that began after this request.
    pub(super) async fn quorum_total(&self, queue: &QueueName) -> Result<Total, Kept> {
        self.counts.asked.lock().await.insert(queue.clone());
        let mut answers = self.counts.answers.lock().await;
        let mut asked = self.counts.asked.lock().await;
        if asked.contains(queue) {
            let queues = Vec::from_iter(std::mem::take(&mut *asked));
            drop(asked);
            let counted = self.count_all(&queues).await.into_iter();
            answers.extend(counted.map(|(name, counted)| (name, counted.total)));
        }
        let total = answers.remove(queue);
        total.ok_or_else(|| Kept::Uncounted(queue.clone()))
    }

    /// `None` if the broker's own conditions are enough.
    pub(super) async fn classic_total(&self, name: &QueueName) -> Result<Option<Total>, Kept> {
        let (api, vhost) = (&self.api, &self.call.vhost);
        let queue = ApiQueue { api, vhost, name };
        match queue.classic_total().await? {
            // A list for each queue would prolong a pause. The queue had no unacknowledged message when the
            // clients had gone, and the broker refuses the delete if one is ready.
            None if self.call.pause.is_some() => Ok(None),
            None => queue.listed_total().await.map(Some),
            total => Ok(total),
        }
    }
}
