//! Chooses messages by the filter of `--match`, and groups dead letters by where and why they died. A filter
//! tests values, and has three verdicts: a message that it cannot judge is never chosen.

mod body;
mod condition;
mod fetched;
mod field;
mod json;
mod number;
mod syntax;
#[cfg(test)]
mod tests;
mod value;

pub use syntax::FilterError;
pub(crate) use value::Doubt;
pub use value::{Value, Verdict};

use super::{Looked, Message};
use crate::collections::Ordered;
use crate::text::Shown;
use body::BodyContent;
use condition::{FilterBound, MessageCondition};
use field::{Field, TEXT_PROPERTIES};
use jiff::Timestamp;
use std::collections::BTreeMap;
use std::fmt;

/// A message with the values that its publisher sent.
#[derive(Debug)]
pub struct Candidate<'a> {
    /// Gives the exchange and the deaths.
    pub head: &'a Message,
    pub key: Value,
    /// By their names in a filter.
    pub properties: Vec<(&'a str, Value)>,
    pub headers: Vec<(String, Value)>,
    pub body: &'a [u8],
}

impl Candidate<'_> {
    fn property(&self, name: &str) -> Option<&Value> {
        let found = self.properties.iter().find(|(known, _)| *known == name);
        found.map(|(_, value)| value)
    }

    fn content(&self) -> BodyContent<'_> {
        let encoding = self.property("content-encoding").and_then(Value::text);
        BodyContent::decode(self.body, encoding.unwrap_or_default())
    }
}

/// The value of `--match`.
#[derive(Debug)]
pub struct MessageFilter {
    field: Field,
    condition: MessageCondition,
    is_negated: bool,
    /// What is wanted, as it was typed.
    value: Shown,
}

impl MessageFilter {
    /// Ages are counted back from `now`, in whole seconds.
    pub fn parse(typed: &str, now: Timestamp) -> Result<Self, FilterError> {
        syntax::parse(
            typed,
            Timestamp::from_second(now.as_second()).unwrap_or(now),
        )
    }

    /// For a plan from when `=` ignored case and numbers were text. Under `!` those would now choose
    /// messages that the confirmed plan spared.
    pub fn parse_earlier(typed: &str) -> Result<Self, FilterError> {
        let filter = Self::parse(typed, Timestamp::UNIX_EPOCH)?;
        let is_stricter = match &filter.condition {
            MessageCondition::Equals(_) => true,
            MessageCondition::Contains { literal, .. } => {
                literal.number.is_some() && !filter.field.is_searched()
            }
            MessageCondition::Letters(_)
            | MessageCondition::Pattern(_)
            | MessageCondition::Beyond { .. } => false,
        };
        // These were searches for text.
        let name = typed.trim_start_matches('!').split_once(':');
        let named = name.and_then(|(name, _)| Field::named(name).ok()?);
        let is_new = matches!(named, Some(Field::BodyPath(_) | Field::Age | Field::Any));
        if is_new || (filter.is_negated && is_stricter) {
            return Err(FilterError::Outdated);
        }
        Ok(filter)
    }

    /// How it was understood. A time without a zone is UTC, so the operator's time stands beside it.
    pub fn describe(&self, zone: Option<&jiff::tz::TimeZone>) -> String {
        let time = number::date(self.value.raw()).filter(|_| {
            self.field == Field::Timestamp
                || matches!(self.condition, MessageCondition::Beyond { .. })
        });
        let local = time
            .zip(zone)
            .map(|(time, zone)| time.to_zoned_datetime(zone.clone()));
        match local.filter(|local| !local.offset().is_zero()) {
            Some(local) => format!(
                "{self} ({} UTC is {} here)",
                local.timestamp().strftime("%R"),
                local.strftime("%F %R %Z")
            ),
            None => self.to_string(),
        }
    }

    /// The name before the `:` or `=` of a filter that looks like a test of a field, but is a search for text.
    pub fn unknown_field(&self) -> Option<&str> {
        let (name, _) = self.value.as_str().split_once([':', '='])?;
        let is_name = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
        let is_text =
            self.field == Field::Any && matches!(self.condition, MessageCondition::Contains { .. });
        (is_text && !name.is_empty() && name.chars().all(is_name)).then_some(name)
    }

    pub fn judge(&self, message: &Candidate<'_>) -> Verdict {
        // A field that is missing matches nothing.
        self.signed(self.find(message).unwrap_or(Verdict::No))
    }

    fn signed(&self, verdict: Verdict) -> Verdict {
        if self.is_negated {
            verdict.negated()
        } else {
            verdict
        }
    }

    fn find(&self, message: &Candidate<'_>) -> Option<Verdict> {
        let (condition, head) = (&self.condition, message.head);
        let test = |value: &Value| condition.on_field(value);
        Some(match &self.field {
            Field::Any => match self.beside_body(message) {
                Verdict::Yes => Verdict::Yes,
                other @ (Verdict::No | Verdict::Unknown(_)) => {
                    other.max(condition.on_body(&message.content()))
                }
            },
            Field::Body => condition.on_body(&message.content()),
            Field::BodyPath(path) => match message.content() {
                BodyContent::Text(body) => match json::parse(&body) {
                    Some(json) => json.at(Some(path), &test)?,
                    None => Verdict::Unknown(Doubt::NotJson),
                },
                BodyContent::Binary(_) => Verdict::Unknown(Doubt::NotJson),
                BodyContent::Cut(_) => Verdict::Unknown(Doubt::Cut),
                BodyContent::Undecodable => Verdict::Unknown(Doubt::Undecodable),
            },
            Field::Headers => self.in_headers(message),
            Field::Header(path) => value::field_at(&message.headers, path, &test)?,
            Field::Key => test(&message.key),
            Field::Exchange => condition.on_text(head.exchange.raw()),
            Field::Size => test(&Value::number(message.body.len())),
            Field::Died => condition.on_text(&head.died()?),
            Field::Reason => condition.on_text(head.first_death()?.reason.raw()),
            Field::Priority => test(message.property("priority")?),
            Field::DeliveryMode => test(message.property("delivery-mode")?),
            Field::Timestamp | Field::Age => test(message.property("timestamp")?),
            Field::Property(name) => test(message.property(name)?),
        })
    }

    fn beside_body(&self, message: &Candidate<'_>) -> Verdict {
        let deaths = message.head.deaths.iter();
        let names = deaths.flat_map(|death| [&death.queue, &death.reason]);
        let names = names.chain([&message.head.exchange]);
        let values = TEXT_PROPERTIES
            .iter()
            .filter_map(|name| message.property(name));
        let values = values.chain([&message.key]);
        let names = names.map(|name| self.condition.on_text(name.raw()));
        let values = values.map(|value| self.condition.within(value));
        let died = message
            .head
            .died()
            .map(|died| self.condition.on_text(&died));
        Verdict::any(names.chain(values).chain(died)).max(self.in_headers(message))
    }

    /// The words in `x-death` are the broker's: `count` and `time` would match every dead letter.
    fn in_headers(&self, message: &Candidate<'_>) -> Verdict {
        let headers = message.headers.iter().filter(|(name, _)| name != "x-death");
        Verdict::any(headers.map(|(name, value)| {
            let line = format!("{name}: {}", value.text().unwrap_or_default());
            self.condition
                .on_text(&line)
                .max(self.condition.within(value))
        }))
    }
}

/// How it was understood, as a clause after "messages".
impl fmt::Display for MessageFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (field, value) = (&self.field, &self.value);
        let (does, is) = match (self.is_negated, field.is_optional()) {
            (false, _) => ("", "is"),
            (true, false) => ("does not ", "is not"),
            (true, true) => ("is missing or does not ", "is missing or not"),
        };
        let (has, ending) = if self.is_negated {
            ("without", "")
        } else {
            ("with", "s")
        };
        match &self.condition {
            MessageCondition::Contains { .. } if field.is_searched() => {
                write!(f, "{has} `{value}` in their {field}")
            }
            MessageCondition::Equals(_) if field.is_searched() => {
                write!(f, "{has} the exact value `{value}` in their {field}")
            }
            MessageCondition::Pattern(_) => write!(
                f,
                "{has} a match for the regular expression `{value}` in their {field}"
            ),
            MessageCondition::Letters(_) => write!(
                f,
                "{has} the letters `{value}`, in this order, in their {field}"
            ),
            MessageCondition::Contains { literal, .. } => {
                let number = literal.number.as_ref();
                let exact = number.map_or("", |_| " (a number must equal it)");
                write!(f, "whose {field} {does}contain{ending} `{value}`{exact}")
            }
            MessageCondition::Equals(literal)
                if *field == Field::Timestamp && literal.period.is_some() =>
            {
                write!(f, "whose {field} {is} at {value}")
            }
            MessageCondition::Equals(_) => write!(f, "whose {field} {is} exactly `{value}`"),
            MessageCondition::Beyond {
                side,
                is_included,
                limit,
            } => {
                let time = match limit {
                    FilterBound::Time(time) => Some(*time),
                    FilterBound::Number(seconds) => {
                        seconds.as_time().filter(|_| *field == Field::Timestamp)
                    }
                };
                let relation = match (time.is_some(), side.is_lt()) {
                    (true, true) => "before",
                    (true, false) => "after",
                    (false, true) => "below",
                    (false, false) => "above",
                };
                let at = if *is_included { "at or " } else { "" };
                let limit = time.map_or_else(|| value.to_string(), |time| time.to_string());
                write!(f, "whose {field} {is} {at}{relation} {limit}")
            }
        }
    }
}

/// The messages that a scan could not judge, by the reason.
#[derive(Debug, Default)]
pub struct Unjudged(BTreeMap<Doubt, u64>);

impl Unjudged {
    /// Whether the verdict chooses its message. Counts it if it is unknown.
    pub fn chooses(&mut self, verdict: Verdict) -> bool {
        if let Verdict::Unknown(doubt) = verdict {
            *self.0.entry(doubt).or_default() += 1;
        }
        verdict == Verdict::Yes
    }

    /// `3 could not be judged (body not JSON)`; `None` if all could.
    pub fn describe(&self) -> Option<String> {
        let total: u64 = self.0.values().sum();
        let reason = |(doubt, count): (&Doubt, &u64)| match self.0.len() {
            1 => doubt.to_string(),
            _ => format!("{doubt}: {count}"),
        };
        let reasons: Vec<String> = self.0.iter().map(reason).collect();
        (total > 0).then(|| format!("{total} could not be judged ({})", reasons.join(", ")))
    }
}

/// Dead letters that first died in the same queue, for the same reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetters {
    /// `rejected in orders`.
    pub died: Shown,
    pub count: usize,
}

impl DeadLetters {
    /// The value of `--match` that chooses them. It has only characters that can be shown and pasted.
    pub fn filter(&self) -> String {
        let died = self.died.raw();
        if died == self.died.as_str() && died.starts_with(char::is_alphabetic) {
            return format!("died:={died}");
        }
        let escaped = died.encode_utf16().map(|unit| match u8::try_from(unit) {
            Ok(byte @ b' '..=b'~') if !b"\"\\".contains(&byte) => char::from(byte).to_string(),
            Ok(_) | Err(_) => format!("\\u{unit:04x}"),
        });
        format!("died:=\"{}\"", escaped.collect::<String>())
    }
}

impl fmt::Display for DeadLetters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.count, self.died)
    }
}

impl Message {
    fn died(&self) -> Option<String> {
        if let Some(origin) = self.origin() {
            return Some(origin.to_string());
        }
        let death = self.first_death()?;
        Some(format!("{} in {}", death.reason.raw(), death.queue.raw()))
    }
}

impl Looked {
    /// The largest group first.
    pub fn dead_letters(&self) -> Vec<DeadLetters> {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for died in self.messages.iter().filter_map(Message::died) {
            *counts.entry(died).or_default() += 1;
        }
        let group = |(died, count): (String, usize)| DeadLetters {
            died: Shown::new(&died),
            count,
        };
        let mut groups: Vec<DeadLetters> = counts.into_iter().map(group).collect();
        groups.order_by_key(|it| std::cmp::Reverse(it.count));
        groups
    }
}
