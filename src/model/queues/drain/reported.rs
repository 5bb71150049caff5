//! The queues that were lately reported as not draining. A report ends when the queue recovers, not when an
//! alarm hides its symptom or its samples begin again.

use super::{DrainObstacle, Symptom, Undrained};
use crate::metrics::flow::QueueFlow;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{QueueName, VhostName};
use crate::queues::row::{BacklogReason, QueuePage, QueueRow, QueueType, fingerprint};
use crate::readings::slots::Readings;
use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

/// New samples show any symptom again within this time.
const KEPT: Duration = Duration::from_secs(600);

#[derive(Debug, Clone, Default)]
pub(crate) struct Reported {
    /// Each with the time at which the samples last showed it.
    queues: BTreeMap<(VhostName, QueueName), (Undrained<'static>, Moment)>,
    /// The fingerprints of the queues that were seen empty with a consumer, which rmqtop's own never is.
    awaited: HashSet<u64>,
}

impl Reported {
    /// The samples cannot show a consumer that had nothing to do.
    pub(crate) fn note_consumers(&mut self, page: &QueuePage) {
        let rows = if page.is_long() {
            &[]
        } else {
            page.rows.as_slice()
        };
        let awaited = rows.iter().filter(|row| {
            let figures = row.figures();
            let waits = figures.consumers > Some(0) && figures.messages == Some(0);
            let is_stream = row.queue_type == Some(QueueType::Stream);
            (waits && !is_stream) || self.awaited.contains(&row.fingerprint())
        });
        self.awaited = awaited.map(QueueRow::fingerprint).collect();
    }

    pub(super) fn had_consumer(&self, queue: &QueueFlow) -> bool {
        self.awaited
            .contains(&fingerprint(queue.vhost.0.raw(), queue.name.0.raw()))
    }

    pub(super) fn recall(&self, queue: &QueueFlow, now: Moment) -> Option<&Undrained<'static>> {
        let (earlier, at) = self.queues.get(&queue.key())?;
        (now.since(*at) <= KEPT).then_some(earlier)
    }
}

impl Undrained<'_> {
    pub(super) fn carried(&self) -> Self {
        Self {
            is_carried: true,
            ..self.clone()
        }
    }

    /// Keeps the symptom of an earlier report while nothing shows that the queue has recovered.
    pub(super) fn follow(&mut self, earlier: &Undrained<'_>, is_blocked: bool) {
        let (messages, before) = (self.queue.figures.messages, earlier.queue.figures.messages);
        let fits = match earlier.symptom {
            Some(Symptom::Deserted) => self.obstacle == DrainObstacle::NoConsumer,
            Some(Symptom::Stalled) => {
                matches!(
                    self.obstacle,
                    DrainObstacle::Holding | DrainObstacle::Hoarding
                )
            }
            Some(Symptom::Growing) => true,
            Some(Symptom::Looping) | None => false,
        };
        let is_lesser = self.symptom.is_none_or(|it| it == Symptom::Growing);
        if !fits || !is_lesser || (messages < before && !is_blocked) {
            return;
        }
        self.is_carried = self.symptom.is_none() && !is_blocked;
        self.symptom = earlier.symptom;
        let has_same_consumers = self.queue.figures.consumers == earlier.queue.figures.consumers;
        if self.obstacle == DrainObstacle::Unknown && has_same_consumers {
            self.obstacle.clone_from(&earlier.obstacle);
        }
    }

    fn into_owned(self) -> Undrained<'static> {
        Undrained {
            queue: Cow::Owned(QueueFlow {
                close_look: None,
                ..self.queue.into_owned()
            }),
            obstacle: self.obstacle,
            symptom: self.symptom,
            waited: self.waited,
            growth: self.growth,
            redelivered: self.redelivered,
            is_carried: self.is_carried,
        }
    }
}

impl Model {
    pub(crate) fn note_undrained(&mut self, now: Moment) {
        let all = self.undrained_queues(now).into_iter();
        let due = all.filter(|it| it.symptom.is_some());
        let due: Vec<Undrained<'static>> = due.map(Undrained::into_owned).collect();
        let sampled = self.sampled_queues(now).iter();
        let mut recovered: Vec<_> = sampled
            .filter(|queue| queue.minutes.finished.increase(1) > 0)
            .map(QueueFlow::key)
            .collect();
        recovered.retain(|key| self.undrained.queues.contains_key(key));
        recovered.retain(|key| due.iter().all(|it| it.queue.key() != *key));
        self.undrained
            .queues
            .retain(|key, (_, at)| now.since(*at) <= KEPT && !recovered.contains(key));
        self.backlogs.clear();
        for found in due {
            let backlog = match found.symptom {
                Some(Symptom::Deserted) => Some(BacklogReason::Deserted),
                Some(Symptom::Stalled) => Some(BacklogReason::Stalled),
                Some(Symptom::Looping | Symptom::Growing) | None => None,
            };
            if let Some(backlog) = backlog {
                self.backlogs.insert(found.queue.key(), backlog);
            }
            if !found.is_carried {
                self.undrained
                    .queues
                    .insert(found.queue.key(), (found, now));
            }
        }
    }
}

impl Readings {
    /// Marks the reported queues in a new list, unless their rows contradict that.
    pub(crate) fn mark_backlogs(&self, page: &mut QueuePage) {
        if self.backlogs.is_empty() {
            return;
        }
        for row in &mut page.rows {
            let key = (row.vhost.clone(), row.name.clone());
            let backlog = self.backlogs.get(&key);
            let consumers = row.figures().consumers;
            if backlog == Some(&BacklogReason::Deserted) && consumers.is_none_or(|count| count == 0)
            {
                row.facts_mut().backlog = Some(BacklogReason::Deserted);
            } else if backlog == Some(&BacklogReason::Stalled) && consumers != Some(0) {
                row.facts_mut().backlog = Some(BacklogReason::Stalled);
            }
        }
    }
}
