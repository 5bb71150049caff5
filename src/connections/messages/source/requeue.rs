//! Puts held messages back into their queue, and replaces those on their last delivery by copies.

use super::{Held, Settled, Source, holds};
use crate::amqp::large_headers::can_be_published;
use crate::messages::detours::declare_on;
use crate::messages::looking::header;
use crate::messages::properties::unspent;
use crate::messages::{Ended, count, may_be_mute};
use lapin::Confirmation;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicNackOptions, BasicPublishOptions, ConfirmSelectOptions,
    ExchangeDeleteOptions,
};
use rmqtop_commands::messages::WINDOW;
use rmqtop_forecast::routing::detour::{detour, original_exchange};
use rmqtop_model::QueueName;
use rmqtop_model::messages::copies;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long, and how often, a classic queue is counted while it takes messages back.
const REQUEUED_WITHIN: Duration = Duration::from_secs(60);
const REQUEUE_POLL: Duration = Duration::from_millis(100);

const MANDATORY: BasicPublishOptions = BasicPublishOptions {
    mandatory: true,
    immediate: false,
};

impl Source {
    /// Requeues all messages that we hold. One on its last delivery, which the broker would drop, is
    /// replaced by a copy at the end of the queue; returns how many were.
    pub(crate) async fn restore(&self, taken: &[Held]) -> Result<usize, Ended> {
        let (spent, others): (Vec<&Held>, Vec<&Held>) =
            taken.iter().partition(|it| self.is_spent(it));
        // These first: if we get no further, closing the channel requeues the others unharmed.
        if !spent.is_empty() {
            let replaced = self.replace_all(&spent).await;
            let settled = self.settled(holds(others.iter().copied())).await;
            replaced?;
            if settled? == Settled::Unproved {
                return Err(Ended::Refused(format!(
                    "{}, but the broker may still dead-letter the originals",
                    copies(spent.len())
                )));
            }
        }
        // A channel sends what it has held back in any order. The messages of one subscription return
        // as one command.
        let groups: Vec<&[&Held]> = others.chunk_by(|one, next| one.hold == next.hold).collect();
        let (mut held, mut keeps_up) = (groups.len(), true);
        for some in groups.chunks(WINDOW) {
            for group in some {
                if let Some(last) = group.last() {
                    let multiple = group.len() > 1 || last.covers_earlier;
                    last.acker
                        .nack(BasicNackOptions {
                            multiple,
                            requeue: true,
                        })
                        .await?;
                }
            }
            held -= some.len();
            keeps_up = keeps_up && self.await_applied(held, false).await? != Settled::Unproved;
        }
        if !keeps_up && !self.has_all_back().await? {
            let queue = QueueName::new(self.queue.as_str());
            return Err(Ended::Lost(format!(
                "{queue} has not shown that it has the messages back: it is slow, or has a new consumer"
            )));
        }
        if !others.is_empty() {
            self.await_requeue().await;
        }
        Ok(spent.len())
    }

    /// The last chance for a quorum queue that has fallen behind. It may take as long as it makes progress.
    async fn has_all_back(&self) -> Result<bool, lapin::Error> {
        let Some(counter) = &self.counter else {
            return Ok(false);
        };
        let mut last = None;
        loop {
            if self.await_applied(0, false).await? != Settled::Unproved {
                return Ok(true);
            }
            let found = count(&counter.channel, &self.queue).await?;
            let holders = found.consumer_count();
            if may_be_mute(&found) || last.replace(holders).is_some_and(|last| last <= holders) {
                return Ok(false);
            }
        }
    }

    /// A classic queue answers a count ahead of the requeues in its mailbox, which can take seconds after a long
    /// scan. Until they are done, the next scan would see only a part of the queue.
    async fn await_requeue(&self) {
        let Some(counter) = self.counter.as_ref().filter(|_| !self.taking.is_quorum) else {
            return;
        };
        let (begun, mut last) = (Instant::now(), None);
        while begun.elapsed() < REQUEUED_WITHIN
            && let Ok(found) = count(&counter.channel, &self.queue).await
            && found.message_count() < counter.began_with
            && last.replace(found.message_count()) < Some(found.message_count())
        {
            sleep(REQUEUE_POLL).await;
        }
    }

    /// Whether this is its last delivery.
    fn is_spent(&self, held: &Held) -> bool {
        let count = header(held, "x-delivery-count").and_then(|count| count.as_u64());
        let count = count.unwrap_or(0);
        self.taking
            .delivery_limit
            .is_some_and(|limit| count >= limit)
            || self.taking.failure_limit.is_some_and(|limit| count > limit)
    }

    async fn replace_all(&self, spent: &[&Held]) -> Result<(), Ended> {
        let options = ConfirmSelectOptions::default();
        self.channel.confirm_select(options).await?;
        let mut lost = 0_u64;
        let mut detours = BTreeSet::new();
        for delivery in spent {
            lost += u64::from(!matches!(
                self.replace(delivery, &mut detours).await,
                Ok(true)
            ));
        }
        if let Some(channel) = &self.copier {
            for exchange in detours {
                let options = ExchangeDeleteOptions::default();
                let _tried = channel.exchange_delete(exchange.into(), options).await;
            }
        }
        if lost > 0 {
            return Err(Ended::Refused(format!(
                "{lost} at the delivery limit could not be replaced: the broker drops or \
                 dead-letters such messages"
            )));
        }
        Ok(())
    }

    /// Adds messages to those that are `kept` for long. One on its last delivery is replaced now, so that no
    /// kill drops it; returns how many were. Of the others, the last of each hold is enough to put all back.
    pub(crate) async fn keep(
        &self,
        passed: Vec<Held>,
        kept: &mut Vec<Held>,
    ) -> Result<usize, Ended> {
        let (spent, others): (Vec<Held>, Vec<Held>) =
            passed.into_iter().partition(|it| self.is_spent(it));
        for mut held in others {
            kept.pop_if(|last| last.hold == held.hold || !self.taking.is_quorum);
            (held.covers_earlier, held.delivery.data) = (true, Vec::new());
            kept.push(held);
        }
        if !spent.is_empty() {
            self.replace_all(&spent.iter().collect::<Vec<_>>()).await?;
        }
        Ok(spent.len())
    }

    /// Publishes a copy with the routing key of the original, by a detour that is added to `detours`. Returns whether
    /// the queue took it; `None` if the key needs no detour, or that did not lead there.
    async fn copy_by_detour(
        &self,
        delivery: &Delivery,
        detours: &mut BTreeSet<String>,
    ) -> Result<Option<bool>, lapin::Error> {
        let Some(channel) = &self.copier else {
            return Ok(None);
        };
        if delivery.routing_key == self.queue {
            return Ok(None);
        }
        let queue = QueueName::new(self.queue.as_str());
        let exchange = detour(&queue, original_exchange(delivery.exchange.as_str()));
        if detours.insert(exchange.clone()) {
            declare_on(channel, &exchange, &queue).await?;
            channel
                .confirm_select(ConfirmSelectOptions::default())
                .await?;
        }
        let key = delivery.routing_key.clone();
        let properties = unspent(&delivery.properties, None);
        let copy =
            channel.basic_publish(exchange.into(), key, MANDATORY, &delivery.data, properties);
        Ok(match copy.await?.await? {
            Confirmation::Ack(None) => Some(true),
            Confirmation::Nack(_) => Some(false),
            Confirmation::Ack(Some(_)) | Confirmation::NotRequested => None,
        })
    }

    /// Replaces a message by a copy; `false` if the queue rejects that.
    async fn replace(
        &self,
        delivery: &Delivery,
        detours: &mut BTreeSet<String>,
    ) -> Result<bool, lapin::Error> {
        let (key, properties) = (self.queue.clone(), unspent(&delivery.properties, None));
        if !can_be_published(&properties, self.frame_max) {
            return put_back(delivery).await.map(|()| false);
        }
        let is_taken = if let Ok(Some(is_taken)) = self.copy_by_detour(delivery, detours).await {
            is_taken
        } else {
            // A copy with another routing key is better than none.
            let copy =
                self.channel
                    .basic_publish("".into(), key, MANDATORY, &delivery.data, properties);
            matches!(copy.await?.await?, Confirmation::Ack(None))
        };
        if is_taken {
            delivery.acker.ack(BasicAckOptions::default()).await?;
        } else {
            put_back(delivery).await?;
        }
        Ok(is_taken)
    }
}

async fn put_back(delivery: &Delivery) -> Result<(), lapin::Error> {
    let back = BasicNackOptions {
        requeue: true,
        ..BasicNackOptions::default()
    };
    delivery.acker.nack(back).await.map(drop)
}
