//! Reads the live messages of a tap. Its queue is exclusive, so the broker removes it with the connection.

mod guard;
mod outlet;

pub(super) use outlet::Outlet;

use super::migration::declarations::typed;
use super::{Ended, count};
use crate::amqp::large_headers::unpack;
use crate::http::management::Session;
use futures_util::StreamExt;
use guard::Guard;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicQosOptions, QueueBindOptions, QueueDeclareOptions,
    QueueDeleteOptions,
};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Consumer};
use rmqtop_commands::messages::live::{TAP_BYTES, TAP_MESSAGES};
use rmqtop_commands::{Copies, Feed, StreamStart, Tap};
use rmqtop_model::{IntoTree, Keys};
use serde_json::Value;
use std::time::Duration;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, sleep_until, timeout};

const PREFETCH: u16 = 50;
const TICK: Duration = Duration::from_millis(200);
/// A queue's statistics are complete once they have stood still for this long.
const SETTLED: Duration = Duration::from_secs(11);

struct TapReader<'a> {
    channel: &'a Channel,
    queue: ShortString,
    consumer: Consumer,
    outlet: Outlet<'a>,
    received: u64,
    /// How many it had received when the queue was last counted.
    counted: u64,
    largest: u64,
    /// Whether the queue may have been full.
    was_crowded: bool,
    /// When the queue was last known to be empty.
    emptied: Instant,
    /// No message has waited in the queue for longer.
    longest_wait: Duration,
    /// The broker's count of publishes leaves these out.
    has_dead_letters: bool,
}

fn refused(error: lapin::Error) -> Ended {
    if error.is_amqp_soft_error() {
        Ended::Refused(error.to_string())
    } else {
        error.into()
    }
}

fn fields(keys: &Keys) -> FieldTable {
    typed(keys, &FieldTable::default())
}

pub(super) async fn run<'a>(
    (channel, api): (&'a Channel, &Session<'_>),
    call: &'a Tap,
    outlet: Outlet<'a>,
) -> Result<(), Ended> {
    let copies = match &call.feed {
        Feed::Copies(copies) => copies,
        Feed::Stream(start) => {
            let mut reader =
                TapReader::open(channel, call.source.name().raw(), offset(*start), outlet).await?;
            let reason = reader.read(call, None, std::future::pending()).await;
            return reader.outlet.close(reason, Some(0));
        }
    };
    let guard = Guard::begin(api, call, copies)
        .await
        .map_err(Ended::Refused)?;
    declare(channel, copies).await?;
    let mut reader =
        TapReader::open(channel, copies.queue.0.raw(), FieldTable::default(), outlet).await?;
    for it in &copies.bindings {
        let (exchange, key, options) = (
            it.source.as_str().into(),
            it.key.as_str().into(),
            QueueBindOptions::default(),
        );
        channel
            .queue_bind(
                reader.queue.clone(),
                exchange,
                key,
                options,
                fields(&it.arguments),
            )
            .await
            .map_err(refused)?;
    }
    let reason = reader.read(call, Some(copies), guard.broken()).await;
    let dropped = match reason {
        Ok(_) => reader.finish(api, call, copies).await,
        Err(_) => Ok(None),
    };
    reader.outlet.close(reason, dropped.unwrap_or(None))
}

fn offset(start: StreamStart) -> FieldTable {
    let mut arguments = FieldTable::default();
    let value = match start {
        StreamStart::Next => AMQPValue::LongString("next".into()),
        StreamStart::First => AMQPValue::LongString("first".into()),
        StreamStart::Offset(offset) => {
            AMQPValue::LongLongInt(i64::try_from(offset).unwrap_or(i64::MAX))
        }
        StreamStart::Time(time) => {
            AMQPValue::Timestamp(u64::try_from(time.as_second()).unwrap_or(0))
        }
    };
    arguments.insert("x-stream-offset".into(), value);
    arguments
}

async fn declare(channel: &Channel, copies: &Copies) -> Result<(), Ended> {
    let arguments = [
        ("x-queue-type", Value::from("classic")),
        ("x-overflow", "drop-head".into()),
        ("x-max-length", TAP_MESSAGES.into()),
        ("x-max-length-bytes", TAP_BYTES.into()),
    ];
    let arguments = fields(
        &arguments
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .into_map(),
    );
    let options = QueueDeclareOptions {
        exclusive: true,
        auto_delete: true,
        ..QueueDeclareOptions::default()
    };
    let declared = channel
        .queue_declare(copies.queue.0.raw().into(), options, arguments)
        .await;
    declared.map(drop).map_err(refused)
}

impl<'a> TapReader<'a> {
    async fn open(
        channel: &'a Channel,
        queue: &str,
        arguments: FieldTable,
        outlet: Outlet<'a>,
    ) -> Result<Self, Ended> {
        channel
            .basic_qos(PREFETCH, BasicQosOptions::default())
            .await?;
        let consumer = channel.basic_consume(
            queue.into(),
            "rmqtop".into(),
            BasicConsumeOptions::default(),
            arguments,
        );
        let consumer = consumer.await.map_err(refused)?;
        Ok(Self {
            channel,
            queue: queue.into(),
            consumer,
            outlet,
            received: 0,
            counted: 0,
            largest: 0,
            was_crowded: false,
            emptied: Instant::now(),
            longest_wait: Duration::ZERO,
            has_dead_letters: false,
        })
    }

    /// Reads until a limit is reached or the operator stops it; returns any other reason why it has ended.
    async fn read(
        &mut self,
        call: &Tap,
        copies: Option<&Copies>,
        broken: impl Future<Output = String>,
    ) -> Result<Option<String>, Ended> {
        let (end, mut ticks) = (Instant::now() + call.duration, interval(TICK));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        tokio::pin!(broken);
        self.outlet.begin();
        while !self.outlet.is_done() {
            tokio::select! {
                biased;
                reason = &mut broken => return Ok(Some(reason)),
                () = sleep_until(end) => break,
                _ = ticks.tick() => {
                    self.outlet.flush()?;
                    if let Some(copies) = copies {
                        self.count(copies).await?;
                    }
                }
                next = self.consumer.next() => match next {
                    Some(delivery) => self.take(delivery?).await?,
                    None => return Ok(Some("its queue was deleted".to_owned())),
                },
            }
        }
        Ok(None)
    }

    async fn take(&mut self, delivery: Delivery) -> Result<(), Ended> {
        self.received += 1;
        self.largest = self.largest.max(delivery.data.len() as u64);
        delivery.acker.ack(BasicAckOptions::default()).await?;
        let delivery = unpack(delivery);
        let headers = delivery.properties.headers().as_ref();
        self.has_dead_letters |= headers.is_some_and(|headers| headers.contains_key("x-death"));
        self.outlet.offer(delivery);
        Ok(())
    }

    /// The ready messages. Whatever filled the queue since the last count was received since, or is still there.
    async fn count(&mut self, copies: &Copies) -> Result<u64, Ended> {
        let asked = Instant::now();
        let ready = u64::from(count(self.channel, &self.queue).await?.message_count());
        let most = ready + self.received - self.counted;
        self.was_crowded |=
            most >= copies.room.0 || (most + 1).saturating_mul(self.largest) > copies.room.1;
        self.counted = self.received;
        self.longest_wait = self.longest_wait.max(self.emptied.elapsed());
        if ready == 0 {
            self.emptied = asked;
        }
        Ok(ready)
    }

    /// Only a message that waits can be dropped, and none waits before the prefetch is used up.
    fn may_have_dropped(&self, copies: &Copies) -> bool {
        let was_late = copies.ttl.is_some_and(|ttl| self.longest_wait >= ttl);
        self.received >= u64::from(PREFETCH) && (self.was_crowded || was_late)
    }

    /// Removes the bindings, and then the queue. Returns how many messages that has dropped, if it is known.
    async fn finish(
        &mut self,
        api: &Session<'_>,
        call: &Tap,
        copies: &Copies,
    ) -> Result<Option<u64>, Ended> {
        for it in &copies.bindings {
            let (exchange, key) = (it.source.as_str().into(), it.key.as_str().into());
            self.channel
                .queue_unbind(self.queue.clone(), exchange, key, fields(&it.arguments))
                .await?;
        }
        self.count(copies).await?;
        while self.may_have_dropped(copies) || !self.outlet.is_full() {
            match timeout(TICK, self.consumer.next()).await {
                Ok(Some(delivery)) => self.take(delivery?).await?,
                Err(_elapsed) if self.count(copies).await? > 0 => {}
                Ok(None) | Err(_) => break,
            }
        }
        self.outlet.flush()?;
        let dropped = if !self.may_have_dropped(copies) {
            Some(0)
        } else if self.has_dead_letters {
            None
        } else {
            self.outlet
                .say("asking the broker how many messages the tap has dropped");
            published(api, call, copies)
                .await
                .and_then(|all| all.checked_sub(self.received))
        };
        self.channel
            .queue_delete(self.queue.clone(), QueueDeleteOptions::default())
            .await?;
        Ok(dropped)
    }
}

/// How many messages channels have published to the tap's queue.
async fn published(api: &Session<'_>, call: &Tap, copies: &Copies) -> Option<u64> {
    sleep(SETTLED).await;
    let path = ["queues", call.vhost.0.raw(), copies.queue.0.raw()];
    let queue: Value = api
        .query(&path, "?columns=message_stats.publish")
        .await
        .ok()?;
    queue.pointer("/message_stats/publish")?.as_u64()
}
