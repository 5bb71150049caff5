//! AMQP values in JSON. Strings, booleans, voids and arrays are what JSON has; any other is an object whose one
//! key names its type. A number that `jq` would round is written as a string.

use crate::amqp::short_strings::StandIns;
use base64::prelude::{BASE64_STANDARD, Engine};
use lapin::types::{AMQPValue, DecimalValue, FieldTable, ShortString};
use serde_json::{Map, Value, json};
use std::str::FromStr;

/// The largest whole number that a double holds exactly.
const EXACT: u64 = 1 << 53;

/// A short string for a file. Bytes that are not UTF-8 are spelled out after a mark.
pub(super) fn spelled(text: &str, stand_ins: &StandIns) -> String {
    StandIns::spelled(&stand_ins.bytes(text.as_bytes())).into_owned()
}

/// `None` if it is too long.
pub(super) fn unspelled(text: &str, stand_ins: &StandIns) -> Option<ShortString> {
    let bytes = Some(stand_ins.bytes(text.as_bytes())).filter(|it| it.len() <= 255)?;
    ShortString::try_new(stand_ins.text(&bytes)).ok()
}

pub(super) fn table_to_json(table: &FieldTable, stand_ins: &StandIns) -> Map<String, Value> {
    let pairs = table.inner().iter();
    pairs
        .map(|(name, it)| (spelled(name.as_str(), stand_ins), to_json(it, stand_ins)))
        .collect()
}

fn to_json(value: &AMQPValue, stand_ins: &StandIns) -> Value {
    let exact = |number: Value, size: u64| {
        if size <= EXACT {
            number
        } else {
            number.to_string().into()
        }
    };
    let real = |text: String| {
        text.parse::<f64>()
            .ok()
            .filter(|it| it.is_normal())
            .map_or_else(|| json!(text), |it| json!(it))
    };
    match value {
        AMQPValue::Void => Value::Null,
        AMQPValue::Boolean(it) => json!(it),
        AMQPValue::LongString(it) => str::from_utf8(it.as_bytes()).map_or_else(
            |_| json!({ "string_base64": BASE64_STANDARD.encode(it.as_bytes()) }),
            |text| json!(text),
        ),
        AMQPValue::ShortString(it) => json!(it.as_str()),
        AMQPValue::FieldArray(all) => all
            .as_slice()
            .iter()
            .map(|it| to_json(it, stand_ins))
            .collect(),
        AMQPValue::FieldTable(it) => json!({ "table": table_to_json(it, stand_ins) }),
        AMQPValue::ByteArray(it) => {
            json!({ "bytes_base64": BASE64_STANDARD.encode(it.as_slice()) })
        }
        AMQPValue::ShortShortInt(it) => json!({ "int8": it }),
        AMQPValue::ShortShortUInt(it) => json!({ "uint8": it }),
        AMQPValue::ShortInt(it) => json!({ "int16": it }),
        AMQPValue::ShortUInt(it) => json!({ "uint16": it }),
        AMQPValue::LongInt(it) => json!({ "int32": it }),
        AMQPValue::LongUInt(it) => json!({ "uint32": it }),
        AMQPValue::LongLongInt(it) => json!({ "int64": exact(json!(it), it.unsigned_abs()) }),
        AMQPValue::Timestamp(it) => json!({ "timestamp": exact(json!(it), *it) }),
        AMQPValue::Float(it) => json!({ "float": real(it.to_string()) }),
        // A parser of JSON may be off in the last digit.
        AMQPValue::Double(it) => json!({ "double": it.to_string() }),
        AMQPValue::DecimalValue(it) => {
            json!({ "decimal": { "scale": it.scale, "value": it.value } })
        }
    }
}

pub(super) fn table_of(
    all: &Map<String, Value>,
    stand_ins: &StandIns,
) -> Result<FieldTable, String> {
    let mut table = FieldTable::default();
    for (place, (name, value)) in all.iter().enumerate() {
        let pair = unspelled(name, stand_ins).zip(from_json(value, stand_ins));
        let (name, value) = pair.ok_or_else(|| {
            format!("header {} (in alphabetical order) needs a shorter name, or a value such as \"text\" or {{\"int32\": 5}}", place + 1)
        })?;
        table.insert(name, value);
    }
    Ok(table)
}

fn number<T: FromStr>(value: &Value) -> Option<T> {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
        .parse()
        .ok()
}

fn from_json(value: &Value, stand_ins: &StandIns) -> Option<AMQPValue> {
    let typed = match value {
        Value::Null => return Some(AMQPValue::Void),
        Value::Bool(it) => return Some(AMQPValue::Boolean(*it)),
        Value::String(it) => return Some(AMQPValue::LongString(it.as_str().into())),
        Value::Number(it) => {
            return it
                .as_i64()
                .map(AMQPValue::LongLongInt)
                .or(it.as_f64().map(AMQPValue::Double));
        }
        Value::Array(all) => {
            let all: Option<Vec<AMQPValue>> =
                all.iter().map(|it| from_json(it, stand_ins)).collect();
            return Some(AMQPValue::FieldArray(all?.into()));
        }
        Value::Object(typed) => typed,
    };
    let (kind, value) = typed.iter().next().filter(|_| typed.len() == 1)?;
    let decoded = || BASE64_STANDARD.decode(value.as_str()?).ok();
    Some(match kind.as_str() {
        "string_base64" => AMQPValue::LongString(decoded()?.into()),
        "bytes_base64" => AMQPValue::ByteArray(decoded()?.into()),
        "table" => AMQPValue::FieldTable(table_of(value.as_object()?, stand_ins).ok()?),
        "int8" => AMQPValue::ShortShortInt(number(value)?),
        "uint8" => AMQPValue::ShortShortUInt(number(value)?),
        "int16" => AMQPValue::ShortInt(number(value)?),
        "uint16" => AMQPValue::ShortUInt(number(value)?),
        "int32" => AMQPValue::LongInt(number(value)?),
        "uint32" => AMQPValue::LongUInt(number(value)?),
        "int64" => AMQPValue::LongLongInt(number(value)?),
        "timestamp" => AMQPValue::Timestamp(number(value)?),
        "float" => AMQPValue::Float(number(value)?),
        "double" => AMQPValue::Double(number(value)?),
        "decimal" => AMQPValue::DecimalValue(DecimalValue {
            scale: number(value.get("scale")?)?,
            value: number(value.get("value")?)?,
        }),
        _ => return None,
    })
}
