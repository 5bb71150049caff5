//! Owns message inspection. A queue's messages are fetched and requeued; reading a stream removes
//! nothing. If requeuing would exceed a message's delivery limit, a copy replaces it first.

use super::properties::unspent;
use super::{Ended, put_back, take};
use crate::clock;
use crate::invocation::messages::MessageLook;
use crate::model::message::{Body, Looked, Message, SHOWN, Start, deaths};
use crate::model::name::QueueName;
use crate::model::text::Shown;
use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions,
    ConfirmSelectOptions,
};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Confirmation};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A stream that sends nothing for this long has no more messages.
const IDLE: Duration = Duration::from_millis(700);
/// The time limit for reading a stream.
const LONGEST: Duration = Duration::from_secs(3);

/// Inspects up to the requested number of messages.
pub(super) async fn look(channel: &Channel, call: &MessageLook) -> Result<Looked, Ended> {
    let count = usize::try_from(call.count).unwrap_or(usize::MAX);
    let taken = if let Some(start) = call.stream {
        read(channel, call, start, count).await?
    } else {
        let taken = take(channel, &call.queue, count).await?;
        restore(channel, &call.queue, call.delivery_limit, &taken).await?;
        taken
    };
    let messages = taken.iter().zip(1..).map(|(delivery, place)| {
        let mut message = letter(delivery);
        message.number = offset(delivery).unwrap_or(place);
        let shown = delivery.data.get(..SHOWN).unwrap_or(&delivery.data);
        message.body = Body::of(shown, delivery.data.len());
        message
    });
    Ok(Looked {
        vhost: call.vhost.clone(),
        queue: call.queue.clone(),
        at: clock::now().wall,
        messages: messages.collect(),
    })
}

/// Requeues messages. A message on its last delivery, which the broker would drop, is replaced by a
/// copy at the end of the queue.
pub(super) async fn restore(
    channel: &Channel,
    queue: &QueueName,
    delivery_limit: Option<u64>,
    taken: impl IntoIterator<Item = &Delivery>,
) -> Result<(), Ended> {
    let is_last = |delivery: &&Delivery| {
        let count = header(delivery, "x-delivery-count").and_then(|it| it.as_u64());
        delivery_limit.is_some_and(|limit| count.unwrap_or(0) >= limit)
    };
    let (spent, others): (Vec<&Delivery>, Vec<&Delivery>) = taken.into_iter().partition(is_last);
    for delivery in others {
        put_back(delivery).await?;
    }
    if !spent.is_empty() {
        channel
            .confirm_select(ConfirmSelectOptions::default())
            .await?;
    }
    let mut lost = 0_u64;
    for delivery in spent {
        // A missing permission closes the channel, and that drops all that are still held.
        if !matches!(replace(channel, queue, delivery).await, Ok(true)) {
            lost += 1;
        }
    }
    // A round trip: the broker replies only after it has handled all of the above.
    let handled = channel.basic_qos(0, BasicQosOptions::default()).await;
    if lost > 0 {
        return Err(Ended::Refused(format!(
            "{lost} had no delivery left and could not be replaced in {queue}: the broker drops or \
             dead-letters such messages"
        )));
    }
    Ok(handled?)
}

/// Replaces a message by a copy; `false` if the queue rejects that.
async fn replace(
    channel: &Channel,
    queue: &QueueName,
    delivery: &Delivery,
) -> Result<bool, lapin::Error> {
    let options = BasicPublishOptions {
        mandatory: true,
        ..BasicPublishOptions::default()
    };
    let (key, properties) = (queue.0.raw().into(), unspent(&delivery.properties, None));
    let copy = channel.basic_publish("".into(), key, options, &delivery.data, properties);
    let is_taken = matches!(copy.await?.await?, Confirmation::Ack(None));
    if is_taken {
        delivery.acker.ack(BasicAckOptions::default()).await?;
    } else {
        put_back(delivery).await?;
    }
    Ok(is_taken)
}

/// Reads a stream.
async fn read(
    channel: &Channel,
    call: &MessageLook,
    start: Start,
    count: usize,
) -> Result<Vec<Delivery>, Ended> {
    let from = match start {
        Start::First => AMQPValue::LongString("first".into()),
        Start::Offset(offset) => at(offset),
        Start::Last => {
            // This begins with the last chunk, which may hold more or fewer messages than
            // requested.
            let last = AMQPValue::LongString("last".into());
            let mut read = attach(channel, call, last, usize::MAX).await?;
            let end = read.last().and_then(offset).map_or(0, |last| last + 1);
            let begin = end.saturating_sub(count as u64);
            if read.first().and_then(offset) <= Some(begin) {
                return Ok(read.split_off(read.len().saturating_sub(count)));
            }
            at(begin)
        }
    };
    Ok(attach(channel, call, from, count).await?)
}

fn at(offset: u64) -> AMQPValue {
    AMQPValue::LongLongInt(i64::try_from(offset).unwrap_or(i64::MAX))
}

/// Consumes a stream until there are enough messages, or no more come.
async fn attach(
    channel: &Channel,
    call: &MessageLook,
    from: AMQPValue,
    count: usize,
) -> Result<Vec<Delivery>, lapin::Error> {
    // The prefetch count limits how many unacknowledged messages a stream sends.
    channel.basic_qos(1000, BasicQosOptions::default()).await?;
    let mut arguments = FieldTable::default();
    arguments.insert("x-stream-offset".into(), from);
    let queue = ShortString::from(call.queue.0.raw());
    let options = BasicConsumeOptions::default();
    let mut consumer = channel
        .basic_consume(queue, "rmqtop".into(), options, arguments)
        .await?;
    let mut read = Vec::new();
    // A busy stream never pauses.
    let end = Instant::now() + LONGEST;
    while read.len() < count && Instant::now() < end {
        match timeout(IDLE, consumer.next()).await {
            Ok(Some(delivery)) => {
                let delivery = delivery?;
                delivery.acker.ack(BasicAckOptions::default()).await?;
                read.push(delivery);
            }
            Ok(None) | Err(_) => break,
        }
    }
    channel
        .basic_cancel("rmqtop".into(), BasicCancelOptions::default())
        .await?;
    Ok(read)
}

fn header(delivery: &Delivery, name: &str) -> Option<Value> {
    let headers = delivery.properties.headers().as_ref()?;
    Some(json_of(headers.inner().get(name)?))
}

/// The offset of a message in its stream.
fn offset(delivery: &Delivery) -> Option<u64> {
    header(delivery, "x-stream-offset")?.as_u64()
}

/// Everything about a message but its body.
pub(super) fn letter(delivery: &Delivery) -> Message {
    let properties = &delivery.properties;
    let word = |name: &str, value: Option<String>| Some((Shown::new(name), Shown::new(&value?)));
    let text = |value: &Option<ShortString>| value.as_ref().map(ToString::to_string);
    let known = [
        word("content-type", text(properties.content_type())),
        word("content-encoding", text(properties.content_encoding())),
        word(
            "delivery-mode",
            properties.delivery_mode().map(|mode| {
                let mode = if mode == 2 { "persistent" } else { "transient" };
                mode.to_owned()
            }),
        ),
        word("priority", properties.priority().map(|it| it.to_string())),
        word("correlation-id", text(properties.correlation_id())),
        word("reply-to", text(properties.reply_to())),
        word("expiration", text(properties.expiration())),
        word("message-id", text(properties.message_id())),
        word(
            "timestamp",
            properties.timestamp().map(|seconds| {
                let seconds = i64::try_from(seconds).ok();
                let at = seconds.and_then(|it| jiff::Timestamp::from_second(it).ok());
                at.map_or_else(|| "unreadable".to_owned(), |at| at.to_string())
            }),
        ),
        word("type", text(properties.kind())),
        word("user-id", text(properties.user_id())),
        word("app-id", text(properties.app_id())),
    ];
    let headers = properties.headers().as_ref();
    let mut headers = headers.map_or_else(Map::new, table);
    let dead = headers.remove("x-death");
    Message {
        number: 0,
        exchange: Shown::new(delivery.exchange.as_str()),
        key: Shown::new(delivery.routing_key.as_str()),
        redelivered: delivery.redelivered,
        properties: known.into_iter().flatten().collect(),
        headers,
        deaths: deaths(dead.as_ref()),
        bytes: delivery.data.len() as u64,
        body: Body::default(),
    }
}

fn table(table: &FieldTable) -> Map<String, Value> {
    let pairs = table.inner().iter();
    pairs
        .map(|(key, value)| (key.to_string(), json_of(value)))
        .collect()
}

fn json_of(value: &AMQPValue) -> Value {
    match value {
        AMQPValue::Boolean(it) => json!(it),
        AMQPValue::ShortShortInt(it) => json!(it),
        AMQPValue::ShortShortUInt(it) => json!(it),
        AMQPValue::ShortInt(it) => json!(it),
        AMQPValue::ShortUInt(it) => json!(it),
        AMQPValue::LongInt(it) => json!(it),
        AMQPValue::LongUInt(it) => json!(it),
        AMQPValue::LongLongInt(it) => json!(it),
        AMQPValue::Float(it) => json!(it),
        AMQPValue::Double(it) => json!(it),
        AMQPValue::DecimalValue(it) => json!(format!("{}e-{}", it.value, it.scale)),
        AMQPValue::ShortString(it) => json!(it.as_str()),
        AMQPValue::LongString(it) => json!(it.to_string()),
        AMQPValue::FieldArray(it) => it.as_slice().iter().map(json_of).collect(),
        AMQPValue::Timestamp(it) => json!(it),
        AMQPValue::FieldTable(it) => Value::Object(table(it)),
        AMQPValue::ByteArray(it) => {
            json!(String::from_utf8_lossy(it.as_slice()))
        }
        AMQPValue::Void => Value::Null,
    }
}
