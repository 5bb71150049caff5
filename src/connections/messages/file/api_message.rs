//! Reads a message as the management API's `get` returns it, for `record`. That JSON has lost the AMQP types of
//! its headers.

use super::fields::{Fields, TEXT};
use super::record::Record;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};

/// Adds the body and the headers to a `record` that has the properties.
pub(super) fn read(fields: &mut Fields<'_>, record: &mut Record) -> Result<(), String> {
    let payload: String = fields
        .take("payload", TEXT)?
        .ok_or("the field payload needs a string")?;
    let encoding: Option<String> = fields.take("payload_encoding", TEXT)?;
    let length = match encoding.as_deref() {
        None | Some("string") => record.body.insert(payload).len(),
        Some("base64") => {
            // Older releases break it into lines.
            let encoded = record.body_base64.insert(payload.replace(['\r', '\n'], ""));
            let decoded = BASE64_STANDARD.decode(encoded);
            decoded.map_err(|_error| "payload is not base64")?.len()
        }
        Some(_) => return Err("the field payload_encoding needs string or base64".to_owned()),
    };
    let whole: Option<usize> = fields.take("payload_bytes", "a whole number")?;
    if let Some(whole) = whole.filter(|whole| *whole > length) {
        return Err(format!(
            "payload has only {length} of its {whole} bytes. Get it again without `truncate`; if you \
             have edited it, delete payload_bytes"
        ));
    }
    for name in ["redelivered", "message_count"] {
        fields.take::<IgnoredAny>(name, "a value")?;
    }
    record.headers = match record.properties.remove("headers") {
        None | Some(Value::Null) => None,
        Some(Value::Array(none)) if none.is_empty() => None,
        Some(Value::Object(headers)) => Some(typed_headers(headers)),
        Some(_) => return Err("the property headers needs an object".to_owned()),
    };
    Ok(())
}

fn typed_headers(mut headers: Map<String, Value>) -> Map<String, Value> {
    headers.values_mut().for_each(mark_tables);
    // The broker reads this header again, and expects a timestamp.
    let deaths = headers.get_mut("x-death").and_then(Value::as_array_mut);
    for death in deaths.into_iter().flatten() {
        if let Some(time) = death.pointer_mut("/table/time") {
            *time = json!({ "timestamp": time.take() });
        }
    }
    headers
}

/// In an export, an object names a type.
fn mark_tables(value: &mut Value) {
    match value {
        Value::Array(all) => all.iter_mut().for_each(mark_tables),
        Value::Object(table) => {
            table.values_mut().for_each(mark_tables);
            *value = json!({ "table": value.take() });
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
