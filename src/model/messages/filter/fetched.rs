//! Applies a filter to messages that were already fetched, so that `/` in the console and `--match` agree.

use super::field::Field;
use super::{Candidate, MessageFilter, Value, Verdict};
use crate::messages::Message;
use crate::text::Shown;
use jiff::Timestamp;
use serde_json::Value as Json;

impl MessageFilter {
    /// Judges what was kept of a message.
    pub fn judge_fetched(&self, message: &Message) -> Verdict {
        let body = message.body.dumped().unwrap_or_else(|| {
            let lines: Vec<&str> = message.body.lines().iter().map(Shown::raw).collect();
            lines.join("\n").into_bytes()
        });
        // The body is decoded already.
        let properties = message
            .properties
            .iter()
            .filter(|(name, _)| name.raw() != "content-encoding");
        let headers = message.headers.iter();
        let candidate = Candidate {
            head: message,
            key: Value::Text(message.key.raw().to_owned()),
            properties: properties
                .map(|(name, text)| (name.raw(), property(name.raw(), text.raw())))
                .collect(),
            headers: headers
                .map(|(name, json)| (name.clone(), header(json)))
                .collect(),
            body: &body,
        };
        // Its lines are not as long as the body was.
        if self.field == Field::Size {
            return self.signed(self.condition.on_field(&Value::number(message.bytes)));
        }
        self.judge(&candidate)
    }
}

fn property(name: &str, text: &str) -> Value {
    match (name, text.parse::<Timestamp>()) {
        ("timestamp", Ok(at)) => Value::number(at.as_second()),
        ("delivery-mode", _) => Value::number(1 + u8::from(text == "persistent")),
        ("priority", _) => Value::number(text),
        _ => Value::Text(text.to_owned()),
    }
}

fn header(json: &Json) -> Value {
    match json {
        Json::Null => Value::Word("null"),
        Json::Bool(true) => Value::Word("true"),
        Json::Bool(false) => Value::Word("false"),
        Json::Number(number) => Value::number(number),
        Json::String(text) => Value::Text(text.clone()),
        Json::Array(items) => Value::List(items.iter().map(header).collect()),
        Json::Object(fields) => Value::Table(
            fields
                .iter()
                .map(|(name, json)| (name.clone(), header(json)))
                .collect(),
        ),
    }
}
