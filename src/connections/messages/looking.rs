//! Owns message inspection. A queue's messages are fetched and requeued; reading a stream removes
//! nothing. If requeuing would exceed a message's delivery limit, a copy replaces it first.

use super::Ended;
use super::properties::digest;
use super::source::Source;
use crate::amqp::large_headers::unpack;
use crate::amqp::short_strings::{StandIns, escaped, readable};
use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Connection};
use rmqtop_commands::MessageLook;
use rmqtop_model::messages::{SHOWN, deaths};
use rmqtop_model::{Duplicates, Looked, Message, Shown, Start, clock};
use serde_json::{Map, Value, json};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A stream that sends nothing for this long has no more messages.
const IDLE: Duration = Duration::from_millis(700);
/// The time limit for reading a stream.
const LONGEST: Duration = Duration::from_secs(3);

/// Fetches the next messages of a queue, and requeues them.
pub(super) async fn at_queue(
    connection: &Connection,
    source: &mut Source,
    call: &MessageLook,
) -> Result<Looked, Ended> {
    let taken = source.take(connection, most(call), 0).await?;
    let replaced = source.restore(&taken).await?;
    Ok(looked(call, taken.iter().map(|held| &**held), replaced))
}

/// Reads messages of a stream.
pub(super) async fn at_stream(
    channel: &Channel,
    call: &MessageLook,
    start: Start,
) -> Result<Looked, Ended> {
    Ok(looked(
        call,
        &read(channel, call, start, most(call)).await?,
        0,
    ))
}

fn most(call: &MessageLook) -> usize {
    usize::try_from(call.count).unwrap_or(usize::MAX)
}

fn looked<'d>(
    call: &MessageLook,
    taken: impl IntoIterator<Item = &'d Delivery>,
    replaced: usize,
) -> Looked {
    let taken: Vec<&Delivery> = taken.into_iter().collect();
    let last = taken.len() as u64;
    let messages = taken
        .into_iter()
        .zip(1..)
        .map(|(delivery, place)| shown_message(delivery, place, (place < last).then_some(SHOWN)));
    let mut messages: Vec<Message> = messages.collect();
    Duplicates::tell_apart(&mut messages);
    Looked {
        vhost: call.vhost.clone(),
        queue: call.queue.clone(),
        at: clock::now().wall,
        messages,
        replaced,
    }
}

/// A message for the operator, with at `most` so many bytes of its body.
pub(super) fn shown_message(delivery: &Delivery, place: u64, most: Option<usize>) -> Message {
    let mut message = head(delivery);
    (message.number, message.digest) = (offset(delivery).unwrap_or(place), digest(delivery));
    message.show(&delivery.data, most);
    message
}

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
                let delivery = unpack(delivery?);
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

pub(super) fn header(delivery: &Delivery, name: &str) -> Option<Value> {
    let headers = delivery.properties.headers().as_ref()?;
    Some(json_of(headers.inner().get(name)?, &shown))
}

/// The offset of a message in its stream.
fn offset(delivery: &Delivery) -> Option<u64> {
    header(delivery, "x-stream-offset")?.as_u64()
}

/// Only the key, the headers and the deaths of a message, with stand-ins for what is not text, so that it can be
/// sent again.
pub(super) fn history(delivery: &Delivery, stand_ins: &StandIns) -> Message {
    let text = |bytes: &[u8]| stand_ins.text(bytes).into_owned();
    let headers = delivery.properties.headers().as_ref();
    let mut headers = headers.map_or_else(Map::new, |it| table(it, &text));
    Message {
        key: Shown::new(delivery.routing_key.as_str()),
        deaths: deaths(headers.remove("x-death").as_ref()),
        headers,
        ..Message::default()
    }
}

/// Everything about a message but its body and its digest.
pub(super) fn head(delivery: &Delivery) -> Message {
    let properties = &delivery.properties;
    let word = |name: &str, value: Option<String>| Some((Shown::new(name), Shown::new(&value?)));
    let text =
        |value: &Option<ShortString>| value.as_ref().map(|it| readable(it.as_str()).to_owned());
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
    let mut headers = headers.map_or_else(Map::new, |it| table(it, &shown));
    let dead = headers.remove("x-death");
    Message {
        exchange: Shown::new(delivery.exchange.as_str()),
        key: Shown::new(readable(delivery.routing_key.as_str())),
        redelivered: delivery.redelivered,
        properties: known.into_iter().flatten().collect(),
        headers,
        deaths: deaths(dead.as_ref()),
        bytes: delivery.data.len() as u64,
        ..Message::default()
    }
}

/// Turns the bytes of a header into text.
type Text<'a> = &'a dyn Fn(&[u8]) -> String;

fn shown(bytes: &[u8]) -> String {
    str::from_utf8(bytes).map_or_else(|_| escaped(bytes), str::to_owned)
}

pub(super) fn plain_table(fields: &FieldTable) -> Map<String, Value> {
    table(fields, &shown)
}

fn table(table: &FieldTable, text: Text<'_>) -> Map<String, Value> {
    let pairs = table.inner().iter();
    pairs
        .map(|(key, value)| (readable(key.as_str()).to_owned(), json_of(value, text)))
        .collect()
}

fn json_of(value: &AMQPValue, text: Text<'_>) -> Value {
    match value {
        AMQPValue::Boolean(it) => json!(it),
        AMQPValue::ShortShortInt(it) => json!(it),
        AMQPValue::ShortShortUInt(it) => json!(it),
        AMQPValue::ShortInt(it) => json!(it),
        AMQPValue::ShortUInt(it) => json!(it),
        AMQPValue::LongInt(it) => json!(it),
        AMQPValue::LongUInt(it) => json!(it),
        AMQPValue::LongLongInt(it) => json!(it),
        // Widened, 0.1 would be shown as 0.10000000149011612, which no filter finds.
        AMQPValue::Float(it) => json!(it.to_string().parse::<f64>().ok()),
        AMQPValue::Double(it) => json!(it),
        AMQPValue::DecimalValue(it) => json!(format!("{}e-{}", it.value.cast_signed(), it.scale)),
        AMQPValue::ShortString(it) => json!(it.as_str()),
        AMQPValue::LongString(it) => json!(text(it.as_bytes())),
        AMQPValue::FieldArray(it) => it.as_slice().iter().map(|it| json_of(it, text)).collect(),
        AMQPValue::Timestamp(it) => json!(it),
        AMQPValue::FieldTable(it) => Value::Object(table(it, text)),
        AMQPValue::ByteArray(it) => {
            json!(text(it.as_slice()))
        }
        AMQPValue::Void => Value::Null,
    }
}
