//! What a message filter wants of a value, and the verdict on each kind of value.

use super::body::BodyContent;
use super::number::{self, Decimal};
use super::value::folded;
use super::{Doubt, Value, Verdict, json};
use crate::text::filter::has_letters;
use jiff::Timestamp;
use pcre2::bytes::Regex;
use std::cmp::Ordering;
use std::ops::Range;

#[derive(Debug)]
pub(super) enum MessageCondition {
    /// Text contains it, whatever its case; a number equals it.
    Contains {
        literal: Literal,
        /// For text, in lower case.
        folded: String,
        /// For JSON.
        needles: Vec<String>,
    },
    Equals(Literal),
    /// These letters in this order, in lower case.
    Letters(String),
    Pattern(Regex),
    /// The value lies on this side of the limit, or on it if that is included.
    Beyond {
        side: Ordering,
        is_included: bool,
        limit: FilterBound,
    },
}

#[derive(Debug)]
pub(super) enum FilterBound {
    Number(Decimal),
    Time(Timestamp),
}

/// A typed value, with each way to read it.
#[derive(Debug)]
pub(super) struct Literal {
    typed: String,
    /// Without its quotes, if it is a JSON string.
    pub(super) text: String,
    pub(super) number: Option<Decimal>,
    pub(super) period: Option<Range<Timestamp>>,
    json: Option<Value>,
}

impl Literal {
    pub(super) fn new(typed: &str) -> Self {
        let json = json::parse(typed);
        let text = json.as_ref().and_then(Value::text).unwrap_or(typed);
        Self {
            typed: typed.to_owned(),
            text: text.to_owned(),
            number: Decimal::parse(text.trim()),
            period: number::period(text.trim()),
            json,
        }
    }

    fn equals_number(&self, digits: &str) -> Verdict {
        let Some(number) = Decimal::parse(digits) else {
            return Verdict::Unknown(Doubt::NotNumber);
        };
        match (&self.period, number.as_time()) {
            (Some(period), Some(time)) => period.contains(&time).into(),
            (Some(_), None) => Verdict::Unknown(Doubt::NotTime),
            (None, _) => (self.number == Some(number)).into(),
        }
    }
}

impl MessageCondition {
    /// The verdict on the value of a field. A list matches if one of its items does.
    pub(super) fn on_field(&self, value: &Value) -> Verdict {
        match (self, value) {
            (_, Value::List(items)) => {
                let whole = match self {
                    Self::Equals(_) => self.on_part(value),
                    Self::Contains { folded, .. } if folded.starts_with('[') => self.within(value),
                    Self::Contains { .. }
                    | Self::Letters(_)
                    | Self::Pattern(_)
                    | Self::Beyond { .. } => Verdict::No,
                };
                Verdict::any(items.iter().map(|item| self.on_field(item))).max(whole)
            }
            (Self::Contains { literal, .. }, Value::Number(digits)) => {
                literal.equals_number(digits)
            }
            (Self::Equals(_) | Self::Beyond { .. }, _) => self.on_part(value),
            (Self::Contains { .. } | Self::Letters(_) | Self::Pattern(_), _) => self.within(value),
        }
    }

    /// The verdict of a search through everything in the value.
    pub(super) fn within(&self, value: &Value) -> Verdict {
        if matches!(self, Self::Equals(_)) || value.text().is_some() {
            return value.any_part(&|part| self.on_part(part));
        }
        let doubt = value.any_part(&|part| {
            if matches!(part, Value::Binary(_)) {
                Verdict::Unknown(Doubt::Binary)
            } else {
                Verdict::No
            }
        });
        self.on_json(&value.to_string()).max(doubt)
    }

    /// The verdict on a value, without regard to what is in it.
    fn on_part(&self, value: &Value) -> Verdict {
        match (self, value) {
            (Self::Equals(literal), Value::Number(digits)) => literal.equals_number(digits),
            (Self::Equals(literal), Value::List(_) | Value::Table(_)) => {
                let json = literal.json.as_ref();
                json.is_some_and(|json| json.equals(value)).into()
            }
            (Self::Equals(_), Value::Binary(_)) => Verdict::Unknown(Doubt::Binary),
            (_, Value::Binary(text)) => self.on_text(text).or_unknown(Doubt::Binary),
            _ => self.on_text(value.text().unwrap_or_default()),
        }
    }

    pub(super) fn on_text(&self, text: &str) -> Verdict {
        match self {
            Self::Contains { folded: wanted, .. } => folded(text).contains(wanted).into(),
            Self::Equals(literal) => (text == literal.text || text == literal.typed).into(),
            Self::Letters(letters) => has_letters(&folded(text), letters).into(),
            Self::Pattern(pattern) => pattern
                .is_match(text.as_bytes())
                .map_or(Verdict::Unknown(Doubt::Costly), Verdict::from),
            Self::Beyond {
                side,
                is_included,
                limit,
            } => match limit.place_of(text) {
                Ok(place) => (place == *side || (*is_included && place.is_eq())).into(),
                Err(doubt) => Verdict::Unknown(doubt),
            },
        }
    }

    fn on_json(&self, text: &str) -> Verdict {
        match self {
            Self::Contains { needles, .. } => {
                let haystack = json::haystack(text);
                needles.iter().any(|it| haystack.contains(it)).into()
            }
            Self::Equals(_) => {
                let parts = json::parse(text).map(|json| self.within(&json));
                let parts = parts.unwrap_or(Verdict::Unknown(Doubt::NotJson));
                parts.max(self.on_text(text))
            }
            Self::Letters(_) | Self::Pattern(_) | Self::Beyond { .. } => {
                Verdict::any(json::spellings(text).iter().map(|it| self.on_text(it)))
            }
        }
    }

    pub(super) fn on_body(&self, content: &BodyContent<'_>) -> Verdict {
        match content {
            BodyContent::Text(text) if json::is_valid(text) => self.on_json(text),
            // Damaged JSON may hold a match in another spelling.
            BodyContent::Text(text) if text.trim_start().starts_with(['{', '[']) => {
                let doubt = self.on_json(text).min(Verdict::Unknown(Doubt::NotJson));
                self.on_text(text).max(doubt)
            }
            BodyContent::Text(text) => self.on_text(text),
            BodyContent::Binary(text) => self.on_text(text).or_unknown(Doubt::Binary),
            BodyContent::Cut(text) if matches!(self, Self::Contains { .. }) => {
                self.on_text(text).or_unknown(Doubt::Cut)
            }
            BodyContent::Cut(_) => Verdict::Unknown(Doubt::Cut),
            BodyContent::Undecodable => Verdict::Unknown(Doubt::Undecodable),
        }
    }
}

impl FilterBound {
    /// On which side of it the number or time in `text` lies.
    fn place_of(&self, text: &str) -> Result<Ordering, Doubt> {
        let number = Decimal::parse(text);
        match self {
            Self::Number(limit) => Ok(number.ok_or(Doubt::NotNumber)?.cmp(limit)),
            Self::Time(limit) => {
                let time = number.map_or_else(|| number::date(text), |it| it.as_time());
                Ok(time.ok_or(Doubt::NotTime)?.cmp(limit))
            }
        }
    }
}
