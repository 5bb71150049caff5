//! Owns the queue from which messages are taken, and the proof that it has applied what we settled.
//!
//! AMQP has no answer to an acknowledgement. A quorum queue gets each as a Raft command; our channel holds
//! those beyond `quorum_commands_soft_limit` back, resends them after an election, and loses them if it
//! closes first. Until the queue applies one, it counts the fetch or the cancelled subscription that holds
//! the message as a consumer (seen on 3.10.8, 4.0.5 and 4.3.6), so that count is the proof.

mod requeue;

use super::publisher::try_publish;
use super::{Ended, count, is_locked, may_be_mute};
use crate::amqp::large_headers::unpack;
use futures_util::StreamExt;
use futures_util::future::{join, try_join_all};
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicGetOptions, BasicQosOptions,
};
use lapin::types::{FieldTable, ShortString};
use lapin::{Channel, Connection, Consumer};
use rmqtop_commands::Taking;
use rmqtop_model::{IntoTree, QueueName};
use std::collections::BTreeSet;
use std::ops::Deref;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How long a quorum queue may take to apply acknowledgements: a channel resends them after 10 s.
const APPLIED_WITHIN: Duration = Duration::from_secs(15);

/// A subscription that gets nothing for this long has taken all that there is.
const IDLE: Duration = Duration::from_secs(3);

/// A count this recent decides the next subscription. If it is out of date, that only gets fewer messages.
const JUST_COUNTED: Duration = Duration::from_secs(1);

/// A queue from which messages are fetched.
pub(super) struct Source {
    channel: Channel,
    queue: ShortString,
    taking: Taking,
    /// Publishes the copies of messages on their last delivery. It holds none, so a refusal there drops none.
    copier: Option<Channel>,
    /// Only for a queue that this user may count.
    counter: Option<Counter>,
    method: Method,
    /// How many messages were ready after the last fetch.
    ready: u32,
    /// The number of the last fetch or subscription.
    hold: u64,
    frame_max: u32,
    /// The prefetch that the channel gives its next subscription; 0 if none was set.
    prefetch: u16,
    /// Once it has used up its prefetch, it delivers nothing until a message is settled.
    subscription: Option<Consumer>,
    /// How many messages of its prefetch we have yet to take.
    due: usize,
    /// The count at the end of the last subscription, and its time.
    counted: Option<(Instant, lapin::Queue)>,
}

/// How messages are taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Method {
    /// One by one.
    Fetch,
    /// By a subscription for each window, which is many times faster, while nobody else consumes.
    SubscribeIfAlone,
    /// The same beside other consumers, for a search that would take too long otherwise.
    SubscribeBeside,
    /// The same, because a quorum queue with a single active consumer refuses a fetch.
    Subscribe,
}

/// A message that we have taken, and neither acknowledged nor put back.
pub(super) struct Held {
    delivery: Delivery,
    /// The fetch or subscription that took it.
    hold: u64,
    /// Whether earlier messages are held that only this one stands for.
    covers_earlier: bool,
}

impl Deref for Held {
    type Target = Delivery;

    fn deref(&self) -> &Delivery {
        &self.delivery
    }
}

/// As how many consumers a quorum queue counts us while we hold these messages.
pub(super) fn holds<'h>(held: impl IntoIterator<Item = &'h Held>) -> usize {
    let each: BTreeSet<u64> = held.into_iter().map(|it| it.hold).into_set();
    each.len()
}

/// Counts the messages and consumers of the queue.
struct Counter {
    /// An error closes a channel, so this is not the one that holds messages.
    channel: Channel,
    /// The consumers that are not ours.
    others: usize,
    /// How many messages were ready before we took any.
    began_with: u32,
}

/// What a queue shows of our acknowledgements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Settled {
    /// It has applied them.
    Yes,
    /// It is a classic queue, and has applied them once the channel answers another request.
    Sent,
    /// It looks empty and unused, as it would without a leader.
    Seemingly,
    /// It has not shown that in time; a consumer that has just come looks the same.
    Unproved,
}

impl Source {
    /// Takes nothing yet. Refuses if a message at its delivery limit could not be replaced.
    pub(crate) async fn open(
        connection: &Connection,
        queue: &QueueName,
        taking: Taking,
    ) -> Result<Self, Ended> {
        let mut copier = None;
        if taking.delivery_limit.or(taking.failure_limit).is_some() {
            try_publish(connection, ("", ""), &[]).await.map_err(|error| {
                if !connection.status().connected() {
                    return error.into();
                }
                Ended::Refused(format!(
                    "no message was taken: it could be the last delivery of one, and its copy needs \
                     the write permission for amq.default: {error}"
                ))
            })?;
            copier = Some(connection.create_channel().await?);
        }
        let queue = ShortString::from(queue.0.raw());
        let (channel, counting) =
            tokio::try_join!(connection.create_channel(), connection.create_channel())?;
        let counter = count(&counting, &queue).await.ok().map(|found| Counter {
            others: found.consumer_count() as usize,
            began_with: found.message_count(),
            channel: counting,
        });
        Ok(Self {
            channel,
            queue,
            taking,
            copier,
            counter,
            method: Method::Fetch,
            ready: 0,
            hold: 0,
            prefetch: 0,
            subscription: None,
            due: 0,
            counted: None,
            frame_max: connection.configuration().frame_max(),
        })
    }

    /// Allows subscriptions. The caller must know that the queue does not delete itself after one.
    pub(super) fn prefer_subscribing(&mut self) {
        self.method = Method::SubscribeIfAlone;
    }

    pub(super) fn subscribe_beside_others(&mut self) {
        self.method = Method::SubscribeBeside;
    }

    /// How many messages were ready before we took any, if the queue may be counted.
    pub(super) fn began_with(&self) -> Option<u64> {
        let counted = self.counter.as_ref().map(|it| it.began_with.into());
        // A slow leader reports none.
        counted.filter(|ready| *ready > 0)
    }

    /// How many messages were ready after the last were taken, as far as the queue has said.
    pub(super) fn ready(&self) -> u64 {
        self.ready.into()
    }

    /// Takes up to `most` messages in queue order. No other consumer gets them until they are
    /// acknowledged or requeued. We already have `held` holds.
    pub(crate) async fn take(
        &mut self,
        connection: &Connection,
        most: usize,
        held: usize,
    ) -> Result<Vec<Held>, lapin::Error> {
        let mut taken = self.take_subscribed(connection, most, held, most).await?;
        taken.extend(self.unsubscribe().await?);
        Ok(taken)
    }

    /// Like `take`, but the caller must `unsubscribe` before it settles a message, and can do other work meanwhile.
    /// A subscription returns with its `first` messages, and `take_more` has the others.
    pub(super) async fn take_subscribed(
        &mut self,
        connection: &Connection,
        most: usize,
        held: usize,
        first: usize,
    ) -> Result<Vec<Held>, lapin::Error> {
        let mut taken = Vec::new();
        if let Some(some) = self.subscribable(most, held).await {
            match self.subscribe(some).await {
                // An exclusive consumer allows no other.
                Err(error)
                    if error.is_amqp_soft_error()
                        && self.hold == 1
                        && self.method == Method::SubscribeBeside =>
                {
                    self.reopen(connection).await?;
                    self.method = Method::Fetch;
                }
                Err(error) => return Err(error),
                Ok(()) => taken = self.receive(first).await?,
            }
        }
        let is_fetching = taken.is_empty() && self.method != Method::Subscribe;
        while is_fetching && taken.len() < most {
            match self.fetch().await {
                Ok(Some(one)) => taken.push(one),
                Ok(None) => break,
                // It is the first fetch that is refused, so the closed channel held nothing.
                Err(error) if is_locked(&error) => {
                    self.reopen(connection).await?;
                    self.method = Method::Subscribe;
                    return Box::pin(self.take(connection, most, held)).await;
                }
                Err(error) => return Err(error),
            }
        }
        if self.due == 0 {
            self.count_others(held + holds(&taken)).await;
        }
        Ok(taken)
    }

    /// Up to `most` further messages of the subscription; none once it has delivered all. We had `held` holds before it.
    pub(super) async fn take_more(
        &mut self,
        most: usize,
        held: usize,
    ) -> Result<Vec<Held>, lapin::Error> {
        if self.due == 0 {
            return Ok(Vec::new());
        }
        let taken = self.receive(most).await?;
        if self.due == 0 {
            self.count_others(held + 1).await;
        }
        Ok(taken)
    }

    /// Each fetch or subscription went through a quorum queue's log, behind our earlier acknowledgements. So the consumers
    /// beyond our `holds` are not ours.
    async fn count_others(&mut self, holds: usize) {
        if let Some(counter) = self.counter.as_mut().filter(|_| self.taking.is_quorum)
            && let Ok(found) = count(&counter.channel, &self.queue).await
            && let Some(others) = (found.consumer_count() as usize).checked_sub(holds)
        {
            counter.others = others;
        }
    }

    /// How many messages a subscription should ask for; `None` if they must be fetched. It asks for no
    /// more than are ready, so that none is on its way when it is cancelled.
    async fn subscribable(&mut self, most: usize, held: usize) -> Option<u16> {
        let most = u16::try_from(most).unwrap_or(u16::MAX);
        let is_forced = self.method == Method::Subscribe;
        let ahead = self
            .counted
            .take()
            .filter(|(at, _)| at.elapsed() < JUST_COUNTED);
        let found = match &self.counter {
            _ if self.method == Method::Fetch => return None,
            Some(_) if ahead.is_some() => ahead.map(|(_, found)| found),
            Some(counter) => count(&counter.channel, &self.queue).await.ok(),
            None => None,
        };
        let ours = if self.taking.is_quorum { held } else { 0 };
        let may_share = is_forced || self.method == Method::SubscribeBeside;
        let usable = found.filter(|it| may_share || it.consumer_count() as usize <= ours);
        let Some(ready) = usable
            .map(|it| it.message_count())
            .filter(|ready| *ready > 0)
        else {
            self.ready = 0;
            return is_forced.then_some(most);
        };
        let some = u16::try_from(ready).map_or(most, |ready| ready.min(most));
        self.ready = ready - u32::from(some);
        Some(some)
    }

    async fn reopen(&mut self, connection: &Connection) -> Result<(), lapin::Error> {
        self.channel = connection.create_channel().await?;
        self.prefetch = 0;
        Ok(())
    }

    async fn subscribe(&mut self, most: u16) -> Result<(), lapin::Error> {
        self.hold += 1;
        let tag = ShortString::from(format!("rmqtop-{}", self.hold));
        if self.prefetch != most {
            self.channel
                .basic_qos(most, BasicQosOptions::default())
                .await?;
            self.prefetch = most;
        }
        let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
        let consumer = self
            .channel
            .basic_consume(self.queue.clone(), tag, options, arguments);
        self.subscription = Some(consumer.await?);
        self.due = most.into();
        Ok(())
    }

    /// The next messages of the subscription. That ends if the queue runs dry, and with its last message in a quorum queue.
    async fn receive(&mut self, most: usize) -> Result<Vec<Held>, lapin::Error> {
        let wanted = most.min(self.due);
        let mut taken = Vec::new();
        while taken.len() < wanted
            && let Some(consumer) = &mut self.subscription
            && let Ok(Some(delivery)) = timeout(IDLE, consumer.next()).await
        {
            taken.push(Held {
                delivery: unpack(delivery?),
                hold: self.hold,
                covers_earlier: false,
            });
        }
        self.due -= taken.len();
        if taken.len() < wanted || (self.taking.is_quorum && self.due == 0) {
            taken.extend(self.unsubscribe().await?);
        }
        Ok(taken)
    }

    /// Ends the subscription, and returns the messages that were still on their way. A classic queue is counted in the
    /// same round trip; the channel handles requests in order, so that count does not include us.
    pub(super) async fn unsubscribe(&mut self) -> Result<Vec<Held>, lapin::Error> {
        self.due = 0;
        let Some(mut consumer) = self.subscription.take() else {
            return Ok(Vec::new());
        };
        let cancel = self
            .channel
            .basic_cancel(consumer.tag(), BasicCancelOptions::default());
        let recount = async {
            if self.counter.is_none() || self.taking.is_quorum {
                return None;
            }
            let found = count(&self.channel, &self.queue).await.ok()?;
            Some((Instant::now(), found))
        };
        let (cancelled, counted) = join(Box::pin(cancel), Box::pin(recount)).await;
        cancelled?;
        self.counted = counted;
        let mut late = Vec::new();
        while let Some(delivery) = consumer.next().await {
            late.push(Held {
                delivery: unpack(delivery?),
                hold: self.hold,
                covers_earlier: false,
            });
        }
        Ok(late)
    }

    /// Fetches one message, if there is any.
    async fn fetch(&mut self) -> Result<Option<Held>, lapin::Error> {
        let options = BasicGetOptions::default();
        let message = self.channel.basic_get(self.queue.clone(), options).await?;
        self.ready = message.as_ref().map_or(0, |it| it.message_count);
        self.hold += 1;
        let hold = self.hold;
        Ok(message.map(|it| Held {
            delivery: unpack(it.delivery),
            hold,
            covers_earlier: false,
        }))
    }

    /// Asks for a message, which only the queue's leader answers. Nothing may be held.
    pub(super) async fn probe(
        &mut self,
        connection: &Connection,
    ) -> Result<Vec<Held>, lapin::Error> {
        match self.fetch().await {
            Err(error) if is_locked(&error) => {
                self.reopen(connection).await?;
                self.subscribe(1).await?;
                self.receive(1).await
            }
            fetched => fetched.map(Vec::from_iter),
        }
    }

    /// Acknowledges messages, in their order, while `others` stay held.
    pub(super) async fn acknowledge(held: &[Held], others: usize) -> Result<(), lapin::Error> {
        if let Some(last) = held.last().filter(|_| others == 0) {
            return last
                .acker
                .ack(BasicAckOptions { multiple: true })
                .await
                .map(drop);
        }
        let each = held
            .iter()
            .map(|it| it.acker.ack(BasicAckOptions::default()));
        try_join_all(each).await.map(drop)
    }

    /// Waits until the queue has applied all acknowledgements, while we still have `held` holds.
    pub(super) async fn settled(&self, held: usize) -> Result<Settled, lapin::Error> {
        self.await_applied(held, self.ready == 0 && held == 0).await
    }

    /// Like `settled`, but leaves the proof to the next `take` where that gives it.
    pub(super) async fn end_window(&self, held: usize) -> Result<Settled, lapin::Error> {
        if self.taking.is_quorum {
            self.settled(held).await
        } else {
            Ok(Settled::Sent)
        }
    }

    /// Unless the queue `may_be_empty`, a count of zero is taken for a leader that is still busy.
    async fn await_applied(
        &self,
        held: usize,
        may_be_empty: bool,
    ) -> Result<Settled, lapin::Error> {
        // The channel replies after it has handled them, which is enough for a classic queue.
        self.channel
            .basic_qos(self.prefetch, BasicQosOptions::default())
            .await?;
        let Some(counter) = self.counter.as_ref().filter(|_| self.taking.is_quorum) else {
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
            if may_be_mute(&found) && may_be_empty {
                return Ok(Settled::Seemingly);
            }
            sleep(begun.elapsed() / 4).await;
        }
        Ok(Settled::Unproved)
    }
}
