//! The values that a message filter tests, from AMQP or from JSON, and its three possible verdicts.

use super::number::Decimal;
use std::fmt;

/// Whether a message matches. Of several values, the greatest verdict counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    No,
    Unknown(Doubt),
    Yes,
}

/// Why a message cannot be judged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
pub enum Doubt {
    #[strum(to_string = "not UTF-8 text")]
    Binary,
    #[strum(to_string = "body not decodable")]
    Undecodable,
    #[strum(to_string = "body over 4 MiB when decoded")]
    Cut,
    #[strum(to_string = "body not JSON")]
    NotJson,
    #[strum(to_string = "JSON inside a string")]
    JsonInString,
    #[strum(to_string = "name differs in case")]
    OtherCase,
    #[strum(to_string = "name occurs twice")]
    Twice,
    #[strum(to_string = "not a number")]
    NotNumber,
    #[strum(to_string = "not a time")]
    NotTime,
    #[strum(to_string = "regular expression too costly")]
    Costly,
}

impl Verdict {
    pub(super) fn any(verdicts: impl IntoIterator<Item = Self>) -> Self {
        let mut greatest = Self::No;
        for verdict in verdicts {
            if verdict == Self::Yes {
                return verdict;
            }
            greatest = greatest.max(verdict);
        }
        greatest
    }

    /// For something that was read only in part: what was not found may be there all the same.
    pub(super) fn or_unknown(self, doubt: Doubt) -> Self {
        self.max(Self::Unknown(doubt))
    }

    pub(super) fn negated(self) -> Self {
        match self {
            Self::No => Self::Yes,
            Self::Unknown(_) => self,
            Self::Yes => Self::No,
        }
    }
}

impl From<bool> for Verdict {
    fn from(holds: bool) -> Self {
        if holds { Self::Yes } else { Self::No }
    }
}

/// A property, a header, or a part of a JSON body.
#[derive(Debug, Clone)]
pub enum Value {
    Text(String),
    /// A string that is not UTF-8, as far as it is readable.
    Binary(String),
    /// A number of any type or a timestamp, in decimal digits.
    Number(String),
    /// `true`, `false` or `null`.
    Word(&'static str),
    List(Vec<Self>),
    /// JSON may have a name twice.
    Table(Vec<(String, Self)>),
}

impl Value {
    pub fn from_bytes(bytes: &[u8]) -> Self {
        match str::from_utf8(bytes) {
            Ok(text) => Self::Text(text.to_owned()),
            Err(_) => Self::Binary(String::from_utf8_lossy(bytes).into_owned()),
        }
    }

    pub fn number(number: impl fmt::Display) -> Self {
        Self::Number(number.to_string())
    }

    /// `None` for a list or a table.
    pub(super) fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) | Self::Binary(text) | Self::Number(text) => Some(text),
            Self::Word(word) => Some(word),
            Self::List(_) | Self::Table(_) => None,
        }
    }

    /// The verdict on itself and on everything in it.
    pub(super) fn any_part(&self, test: &impl Fn(&Self) -> Verdict) -> Verdict {
        let inner = match self {
            Self::List(items) => Verdict::any(items.iter().map(|item| item.any_part(test))),
            Self::Table(fields) => Verdict::any(fields.iter().map(|(_, it)| it.any_part(test))),
            Self::Text(_) | Self::Binary(_) | Self::Number(_) | Self::Word(_) => Verdict::No,
        };
        inner.max(test(self))
    }

    /// Equality as in JSON: the order of names and the spelling of numbers do not matter.
    pub(super) fn equals(&self, other: &Self) -> bool {
        let within = |some: &[(String, Self)], all: &[(String, Self)]| {
            some.iter().all(|(name, value)| {
                let mut all = all.iter();
                all.any(|(key, other)| key == name && value.equals(other))
            })
        };
        match (self, other) {
            (Self::Text(one), Self::Text(other)) => one == other,
            (Self::Word(one), Self::Word(other)) => one == other,
            (Self::Number(one), Self::Number(other)) => {
                Decimal::parse(one).is_some_and(|one| Some(one) == Decimal::parse(other))
            }
            (Self::List(one), Self::List(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|(a, b)| a.equals(b))
            }
            (Self::Table(one), Self::Table(other)) => {
                one.len() == other.len() && within(one, other) && within(other, one)
            }
            _ => false,
        }
    }

    /// The verdict on what is at `path`, whose names are joined by dots; `None` if nothing is there.
    pub(super) fn at(
        &self,
        path: Option<&str>,
        test: &impl Fn(&Self) -> Verdict,
    ) -> Option<Verdict> {
        let Some(path) = path else {
            return Some(test(self));
        };
        match self {
            Self::Table(fields) => field_at(fields, path, test),
            Self::List(items) => {
                let (first, rest) = path
                    .split_once('.')
                    .map_or((path, None), |(first, rest)| (first, Some(rest)));
                match first.parse::<usize>() {
                    Ok(index) => items.get(index)?.at(rest, test),
                    Err(_) => items.iter().filter_map(|it| it.at(Some(path), test)).max(),
                }
            }
            Self::Text(string) if string.starts_with(['{', '[']) => {
                Some(Verdict::Unknown(Doubt::JsonInString))
            }
            Self::Binary(_) => Some(Verdict::Unknown(Doubt::Binary)),
            Self::Text(_) | Self::Number(_) | Self::Word(_) => None,
        }
    }
}

/// The same for the fields of a table. A name may have dots itself, as in `NServiceBus.MessageId`.
pub(super) fn field_at(
    fields: &[(String, Value)],
    path: &str,
    test: &impl Fn(&Value) -> Verdict,
) -> Option<Verdict> {
    let found = |is_same: fn(&str, &str) -> bool| {
        fields.iter().filter_map(move |(name, value)| {
            let end = path.match_indices('.').nth(name.matches('.').count());
            let (first, rest) = path.split_at(end.map_or(path.len(), |(at, _)| at));
            is_same(name, first).then(|| value.at(rest.strip_prefix('.'), test))?
        })
    };
    let agreed = found(|one, other| one == other).reduce(|one, other| {
        if one == other {
            one
        } else {
            Verdict::Unknown(Doubt::Twice)
        }
    });
    agreed.or_else(|| {
        let mut similar = found(|one, other| folded(one) == folded(other));
        similar.next().map(|_| Verdict::Unknown(Doubt::OtherCase))
    })
}

/// The text in lower case. `str::to_lowercase` would spell a Greek sigma by its place in the word.
pub(super) fn folded(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text.chars().flat_map(char::to_lowercase);
    letters.map(|c| if c == 'ς' { 'σ' } else { c }).collect()
}

/// As JSON without blanks.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let string = |text: &str| serde_json::Value::from(text).to_string();
        match self {
            Self::Text(text) | Self::Binary(text) => f.write_str(&string(text)),
            Self::Number(text) => f.write_str(text),
            Self::Word(word) => f.write_str(word),
            Self::List(items) => {
                let items: Vec<String> = items.iter().map(Self::to_string).collect();
                write!(f, "[{}]", items.join(","))
            }
            Self::Table(fields) => {
                let field = |(name, value): &(String, Self)| format!("{}:{value}", string(name));
                let fields: Vec<String> = fields.iter().map(field).collect();
                write!(f, "{{{}}}", fields.join(","))
            }
        }
    }
}
