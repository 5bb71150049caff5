//! Owns the queue from which messages are taken, and the proof that it has applied what we settled.
//!
//! AMQP has no answer to an acknowledgement. A quorum queue gets each as a Raft command; our channel holds
//! those beyond `quorum_commands_soft_limit` back, resends them after an election, and loses them if it
//! closes first. Until the queue applies one, it counts the fetched message as a consumer (seen on 3.10.8,
//! 4.0.5 and 4.3.6), so that count is the proof.

use super::looking::header;
use super::properties::unspent;
use super::{Ended, count, may_be_mute};
use crate::invocation::messages::{Taking, WINDOW};
use crate::model::message::copies;
use crate::model::name::QueueName;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicGetOptions, BasicNackOptions, BasicPublishOptions, BasicQosOptions,
    ConfirmSelectOptions,
};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a quorum queue may take to apply acknowledgements: a channel resends them after 10 s.
const APPLIED_WITHIN: Duration = Duration::from_secs(15);

/// A queue from which messages are fetched.
pub(super) struct Source {
    channel: Channel,
    queue: ShortString,
    delivery_limit: Option<u64>,
    /// Only for a quorum queue that this user may count.
    counter: Option<Counter>,
    /// How many messages were ready after the last fetch.
    ready: u32,
}

/// Counts the consumers of a quorum queue.
struct Counter {
    /// An error closes a channel, so this is not the one that holds messages.
    channel: Channel,
    /// The consumers that are not ours.
    others: usize,
}

/// What a queue shows of our acknowledgements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Settled {
    /// It has applied them.
    Yes,
    /// It looks empty and unused, as it would without a leader.
    Seemingly,
    /// It has not shown that in time; a consumer that has just come looks the same.
    Unproved,
}

impl Source {
    /// Takes nothing yet. Refuses if a message at its delivery limit could not be replaced.
    pub(super) async fn open(
        connection: &Connection,
        queue: &QueueName,
        taking: Taking,
    ) -> Result<Self, Ended> {
        if taking.delivery_limit.is_some() {
            may_publish(connection).await.map_err(|error| {
                if !connection.status().connected() {
                    return error.into();
                }
                Ended::Refused(format!(
                    "no message was taken: it could be the last delivery of one, and its copy needs \
                     the write permission for amq.default: {error}"
                ))
            })?;
        }
        let queue = ShortString::from(queue.0.raw());
        let mut counter = None;
        if taking.is_quorum {
            let channel = connection.create_channel().await?;
            counter = count(&channel, &queue).await.ok().map(|found| Counter {
                others: found.consumer_count() as usize,
                channel,
            });
        }
        Ok(Self {
            channel: connection.create_channel().await?,
            queue,
            delivery_limit: taking.delivery_limit,
            counter,
            ready: 0,
        })
    }

    /// Fetches up to `most` messages in queue order. No other consumer gets them until they are
    /// acknowledged or requeued. We already hold `held`.
    pub(super) async fn take(
        &mut self,
        most: usize,
        held: usize,
    ) -> Result<Vec<Delivery>, lapin::Error> {
        let mut taken = Vec::new();
        while taken.len() < most
            && let Some(delivery) = self.fetch().await?
        {
            taken.push(delivery);
        }
        // Each fetch went through the queue's log, behind our earlier acknowledgements.
        if let Some(counter) = &mut self.counter
            && let Ok(found) = count(&counter.channel, &self.queue).await
            && let Some(others) = (found.consumer_count() as usize).checked_sub(held + taken.len())
        {
            counter.others = others;
        }
        Ok(taken)
    }

    /// Fetches one message, if there is any. Only the queue's leader answers this.
    pub(super) async fn fetch(&mut self) -> Result<Option<Delivery>, lapin::Error> {
        let options = BasicGetOptions::default();
        let message = self.channel.basic_get(self.queue.clone(), options).await?;
        self.ready = message.as_ref().map_or(0, |it| it.message_count);
        Ok(message.map(|it| it.delivery))
    }

    /// Waits until the queue has applied all acknowledgements, while we still hold `held` messages.
    pub(super) async fn settled(&self, held: usize) -> Result<Settled, lapin::Error> {
        // The channel replies after it has handled them, which is enough for a classic queue.
        self.channel
            .basic_qos(0, BasicQosOptions::default())
            .await?;
        let Some(counter) = &self.counter else {
            return Ok(Settled::Yes);
        };
        let begun = Instant::now();
        while begun.elapsed() < APPLIED_WITHIN
            && let Ok(found) = count(&counter.channel, &self.queue).await
        {
            let others = (found.consumer_count() as usize).saturating_sub(held);
            if !may_be_mute(&found) && others <= counter.others {
                return Ok(Settled::Yes);
            }
            if may_be_mute(&found) && self.ready == 0 && held == 0 {
                return Ok(Settled::Seemingly);
            }
            sleep(begun.elapsed() / 4).await;
        }
        Ok(Settled::Unproved)
    }

    /// Requeues all messages that we hold. One on its last delivery, which the broker would drop, is
    /// replaced by a copy at the end of the queue; returns how many were.
    pub(super) async fn restore(
        &self,
        taken: impl IntoIterator<Item = &Delivery>,
    ) -> Result<usize, Ended> {
        let is_last = |delivery: &&Delivery| {
            let count = header(delivery, "x-delivery-count").and_then(|it| it.as_u64());
            self.delivery_limit
                .is_some_and(|limit| count.unwrap_or(0) >= limit)
        };
        let (spent, others): (Vec<&Delivery>, Vec<&Delivery>) =
            taken.into_iter().partition(is_last);
        // These first: if we get no further, closing the channel requeues the others unharmed.
        if !spent.is_empty() {
            self.channel
                .confirm_select(ConfirmSelectOptions::default())
                .await?;
            let mut lost = 0_u64;
            for delivery in &spent {
                lost += u64::from(!matches!(self.replace(delivery).await, Ok(true)));
            }
            let settled = self.settled(others.len()).await;
            if lost > 0 {
                return Err(Ended::Refused(format!(
                    "{lost} had no delivery left and could not be replaced: the broker drops or \
                     dead-letters such messages"
                )));
            }
            if settled? == Settled::Unproved {
                return Err(Ended::Refused(format!(
                    "{}, but the broker may still dead-letter the originals",
                    copies(spent.len())
                )));
            }
        }
        // A channel sends what it has held back in any order.
        let (mut held, mut keeps_up) = (others.len(), true);
        for some in others.chunks(WINDOW) {
            for delivery in some {
                put_back(delivery).await?;
            }
            held -= some.len();
            keeps_up = keeps_up && self.settled(held).await? != Settled::Unproved;
        }
        Ok(spent.len())
    }

    /// Replaces a message by a copy; `false` if the queue rejects that.
    async fn replace(&self, delivery: &Delivery) -> Result<bool, lapin::Error> {
        let options = BasicPublishOptions {
            mandatory: true,
            ..BasicPublishOptions::default()
        };
        let (key, properties) = (self.queue.clone(), unspent(&delivery.properties, None));
        let copy = self
            .channel
            .basic_publish("".into(), key, options, &delivery.data, properties);
        let is_taken = matches!(copy.await?.await?, Confirmation::Ack(None));
        if is_taken {
            delivery.acker.ack(BasicAckOptions::default()).await?;
        } else {
            put_back(delivery).await?;
        }
        Ok(is_taken)
    }
}

/// Tries the default exchange in a transaction that is rolled back: the broker checks the permission at
/// once, and delivers nothing.
async fn may_publish(connection: &Connection) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    channel.tx_select().await?;
    let (options, properties) = (BasicPublishOptions::default(), BasicProperties::default());
    channel
        .basic_publish("".into(), "".into(), options, &[], properties)
        .await?;
    channel.tx_rollback().await?;
    channel.close(200, "done".into()).await
}

async fn put_back(delivery: &Delivery) -> Result<(), lapin::Error> {
    let back = BasicNackOptions {
        requeue: true,
        ..BasicNackOptions::default()
    };
    delivery.acker.nack(back).await.map(drop)
}
