//! Gives a filter the values of a delivery as its publisher sent them, not as a look shows them.

use crate::amqp::short_strings::{StandIns, readable};
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldTable, ShortString};
use rmqtop_model::{Candidate, Message, Value};

pub(super) fn candidate<'a>(
    delivery: &'a Delivery,
    head: &'a Message,
    stand_ins: &StandIns,
) -> Candidate<'a> {
    let short = |text: &ShortString| Value::from_bytes(&stand_ins.bytes(text.as_str().as_bytes()));
    let (own, text) = (&delivery.properties, |it: &Option<ShortString>| {
        it.as_ref().map(short)
    });
    let properties = [
        ("content-type", text(own.content_type())),
        ("content-encoding", text(own.content_encoding())),
        ("delivery-mode", own.delivery_mode().map(Value::number)),
        ("priority", own.priority().map(Value::number)),
        ("correlation-id", text(own.correlation_id())),
        ("reply-to", text(own.reply_to())),
        ("expiration", text(own.expiration())),
        ("message-id", text(own.message_id())),
        ("timestamp", own.timestamp().map(Value::number)),
        ("type", text(own.kind())),
        ("user-id", text(own.user_id())),
        ("app-id", text(own.app_id())),
        ("cluster-id", text(own.cluster_id())),
    ];
    let properties = properties.into_iter();
    Candidate {
        head,
        key: short(&delivery.routing_key),
        properties: properties
            .filter_map(|(name, value)| Some((name, value?)))
            .collect(),
        headers: own.headers().as_ref().map_or_default(fields),
        body: &delivery.data,
    }
}

fn fields(table: &FieldTable) -> Vec<(String, Value)> {
    let pairs = table.inner().iter();
    pairs
        .map(|(name, it)| (readable(name.as_str()).to_owned(), value(it)))
        .collect()
}

fn value(amqp: &AMQPValue) -> Value {
    match amqp {
        AMQPValue::Void => Value::Word("null"),
        AMQPValue::Boolean(true) => Value::Word("true"),
        AMQPValue::Boolean(false) => Value::Word("false"),
        AMQPValue::ShortShortInt(number) => Value::number(number),
        AMQPValue::ShortShortUInt(number) => Value::number(number),
        AMQPValue::ShortInt(number) => Value::number(number),
        AMQPValue::ShortUInt(number) => Value::number(number),
        AMQPValue::LongInt(number) => Value::number(number),
        AMQPValue::LongUInt(number) => Value::number(number),
        AMQPValue::LongLongInt(number) => Value::number(number),
        AMQPValue::Timestamp(seconds) => Value::number(seconds),
        // The shortest digits that stand for it, so that it equals 0.1 if that was sent.
        AMQPValue::Float(number) => Value::number(number),
        AMQPValue::Double(number) => Value::number(number),
        AMQPValue::DecimalValue(decimal) => {
            // AMQP defines the digits as signed; lapin reads them as unsigned.
            let (digits, scale) = (decimal.value.cast_signed(), usize::from(decimal.scale));
            let padded = format!("{:01$}", digits.unsigned_abs(), scale + 1);
            let (whole, fraction) = padded.split_at(padded.len() - scale);
            let (sign, point) = (
                if digits < 0 { "-" } else { "" },
                if scale > 0 { "." } else { "" },
            );
            Value::Number([sign, whole, point, fraction].concat())
        }
        AMQPValue::ShortString(text) => Value::Text(text.as_str().to_owned()),
        AMQPValue::LongString(text) => Value::from_bytes(text.as_bytes()),
        AMQPValue::ByteArray(bytes) => Value::from_bytes(bytes.as_slice()),
        AMQPValue::FieldArray(items) => Value::List(items.as_slice().iter().map(value).collect()),
        AMQPValue::FieldTable(table) => Value::Table(fields(table)),
    }
}
