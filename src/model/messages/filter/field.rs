//! The fields that a message filter can name, and the nearest one for a name that is mistyped.

use super::FilterError;
use crate::text::Shown;
use std::fmt;

/// The properties that hold text.
pub(super) const TEXT_PROPERTIES: [&str; 10] = [
    "content-type",
    "content-encoding",
    "correlation-id",
    "reply-to",
    "expiration",
    "message-id",
    "type",
    "user-id",
    "app-id",
    "cluster-id",
];

const OTHERS: [(&str, Field); 14] = [
    ("body", Field::Body),
    ("header", Field::Headers),
    ("headers", Field::Headers),
    ("key", Field::Key),
    ("routing-key", Field::Key),
    ("exchange", Field::Exchange),
    ("size", Field::Size),
    ("died", Field::Died),
    ("reason", Field::Reason),
    ("priority", Field::Priority),
    ("delivery-mode", Field::DeliveryMode),
    ("timestamp", Field::Timestamp),
    ("age", Field::Age),
    ("any", Field::Any),
];

/// The part of a message that a filter tests. A path has its names joined by dots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Field {
    Any,
    Body,
    BodyPath(String),
    Headers,
    Header(String),
    Key,
    Exchange,
    Size,
    /// `rejected in orders`.
    Died,
    Reason,
    Priority,
    DeliveryMode,
    Timestamp,
    /// The timestamp, counted back from the time of the plan.
    Age,
    Property(&'static str),
}

impl Field {
    /// `None` if there is no such field.
    pub(super) fn named(name: &str) -> Result<Option<Self>, FilterError> {
        let name = name.trim();
        if let Some((first, rest)) = name.split_once('.') {
            return Ok(match first.to_lowercase().as_str() {
                "body" => Some(Self::BodyPath(path(rest)?)),
                "header" => Some(Self::Header(path(rest)?)),
                _ => None,
            });
        }
        let name = name.to_lowercase().replace('_', "-");
        let other = OTHERS.into_iter().find(|(known, _)| *known == name);
        let property = TEXT_PROPERTIES.into_iter().find(|known| *known == name);
        Ok(other.map(|(_, it)| it).or(property.map(Self::Property)))
    }

    /// Whether it is searched as a whole, so that `<`, `>` and quotes are text.
    pub(super) fn is_searched(&self) -> bool {
        matches!(self, Self::Any | Self::Body | Self::Headers)
    }

    /// Whether a message can lack it.
    pub(super) fn is_optional(&self) -> bool {
        !self.is_searched() && !matches!(self, Self::Key | Self::Exchange | Self::Size)
    }
}

/// Turns `items[0]."a:b"` into `items.0.a:b`. `[]`, `[*]` and `*` are dropped: a path reaches every item anyway.
fn path(typed: &str) -> Result<String, FilterError> {
    let (mut names, mut rest) = (Vec::new(), typed);
    loop {
        let (name, after) = if let Some(quoted) = rest.strip_prefix('"') {
            quoted.split_once('"').ok_or(FilterError::Path)?
        } else if let Some(index) = rest.strip_prefix('[') {
            let (index, after) = index.split_once(']').ok_or(FilterError::Path)?;
            match index {
                "" | "*" => ("*", after),
                _ if index.parse::<usize>().is_ok() => (index, after),
                _ => return Err(FilterError::Path),
            }
        } else {
            let (name, after) = rest.split_at(rest.find(['.', '[', '"']).unwrap_or(rest.len()));
            (name.trim(), after)
        };
        if name.trim().is_empty() || rest.starts_with("$.") {
            return Err(FilterError::Path);
        }
        names.extend((name != "*").then_some(name));
        rest = match after.strip_prefix('.') {
            Some(next) => next,
            None if after.starts_with('[') => after,
            None if after.is_empty() && !names.is_empty() => return Ok(names.join(".")),
            None => return Err(FilterError::Path),
        };
    }
}

/// The field that an unknown name resembles.
pub(super) fn nearest(name: &str) -> Option<String> {
    let name = name.trim();
    let bare = ["properties.", "property.", "props."]
        .into_iter()
        .find_map(|prefix| name.strip_prefix(prefix));
    let name = bare.unwrap_or(name);
    let with_path = |separators: &[char]| {
        let (first, rest) = name.split_at(name.find(separators)?);
        let rest = rest.trim_start_matches(['.', '-', '_', ' ', '/']);
        match similar(first)? {
            "header" | "headers" => Some(format!("header.{rest}")),
            "body" if !rest.contains(' ') => Some(format!("body.{rest}")),
            _ => None,
        }
    };
    similar(name)
        .map(str::to_owned)
        .or_else(|| with_path(&['.', '[', '-', '_', '/']))
        // A look prints `header NAME: VALUE`.
        .or_else(|| name.starts_with("header ").then(|| with_path(&[' ']))?)
}

fn similar(name: &str) -> Option<&'static str> {
    let letters = |text: &str| text.to_lowercase().replace(['-', '_', '.', ' '], "");
    let typed = letters(name);
    if typed == "payload" {
        return Some("body");
    }
    let names = OTHERS.into_iter().map(|(name, _)| name);
    let near = names.chain(TEXT_PROPERTIES).filter_map(|known| {
        let distance = strsim::osa_distance(&typed, &letters(known));
        let most = match known {
            // Ordinary words are one letter away: `page`, `and`.
            "age" | "any" => 0,
            _ if known.len() > 10 => 2,
            _ => 1,
        };
        (distance <= most).then_some((distance, known))
    });
    near.min().map(|(_, known)| known)
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::BodyPath(path) => return write!(f, "JSON field {}", Shown::new(path)),
            Self::Header(path) => return write!(f, "header {}", Shown::new(path)),
            Self::Any => "body, exchange, routing key, headers or properties",
            Self::Body => "body",
            Self::Headers => "headers",
            Self::Key => "routing key",
            Self::Exchange => "exchange",
            Self::Size => "size",
            Self::Died => "first death",
            Self::Reason => "dead-letter reason",
            Self::Priority => "priority",
            Self::DeliveryMode => "delivery mode",
            Self::Timestamp | Self::Age => "timestamp",
            Self::Property(name) => name,
        })
    }
}
