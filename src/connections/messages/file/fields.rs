//! The fields of one message in a file, each parsed only when `record` asks for it. So an error can name its
//! field, and a large value of the wrong kind costs no memory.

use serde::de::DeserializeOwned;
use serde_json::error::Category;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

pub(super) const TEXT: &str = "a string";

pub(super) struct Fields<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Fields<'a> {
    pub(super) fn parse(line: &'a [u8]) -> Result<Self, String> {
        let fields = serde_json::from_slice(line).map_err(|error| match error.classify() {
            Category::Eof => {
                "it ends too early. Keep each message on one line (`jq -c`); a last line that a \
                kill has cut can be deleted, because its message is still in the queue"
                    .to_owned()
            }
            Category::Data => "it is not a JSON object".to_owned(),
            Category::Syntax | Category::Io => {
                format!("it is not JSON in UTF-8: see column {}", error.column())
            }
        });
        fields.map(Self)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    fn begins_with(&self, name: &str, start: &[char]) -> bool {
        self.0
            .get(name)
            .is_some_and(|it| it.get().starts_with(start))
    }

    /// `None` if it is missing or null. `form` says what it must be.
    pub(super) fn take<T: DeserializeOwned>(
        &mut self,
        name: &str,
        form: &str,
    ) -> Result<Option<T>, String> {
        self.0.remove(name).map_or(Ok(None), |value| {
            serde_json::from_str(value.get())
                .map_err(|_error| format!("the field {name} needs {form}"))
        })
    }

    /// The management API writes an empty table as `[]`.
    pub(super) fn table(&mut self, name: &str) -> Result<Option<Map<String, Value>>, String> {
        if self.begins_with(name, &['[']) {
            let empty = self.take::<[(); 0]>(name, "an object")?;
            return Ok(empty.map(|_| Map::new()));
        }
        self.take(name, "an object")
    }

    /// An object or an array stands for its own text, so no digit is rounded and no key moves.
    pub(super) fn body(&mut self) -> Result<Option<String>, String> {
        if self.begins_with("body", &['{', '[']) {
            return Ok(self.0.remove("body").map(|it| it.get().to_owned()));
        }
        self.take("body", "a string, an object or an array")
    }

    pub(super) fn require_no_more(self) -> Result<(), String> {
        self.0.keys().next().map_or(Ok(()), |name| {
            let name: String = name.chars().take(40).collect();
            Err(format!(
                "the field {} is unknown. A message looks like \
                 {{\"body\":\"text\",\"routing_key\":\"key\",\"properties\":{{}},\"headers\":{{}}}}",
                name.escape_debug()
            ))
        })
    }
}
