//! Owns the only conversion of text from outside into text that a terminal may show.
//!
//! Output of brokers, load balancers and hosts can contain terminal escapes (a queue name may hold
//! any byte except CR and LF). Nothing here draws; nothing else in the crate escapes.

pub(crate) mod aim;
pub(crate) mod document;
pub mod escape;
pub mod filter;
pub mod format;
pub mod secrets;
pub mod values;
pub(crate) mod withheld;
pub mod words;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// Text from outside, safe to show: control, bidirectional and zero-width characters appear as
/// visible escapes. The original is kept for JSON output and for naming the object again.
#[derive(Clone)]
pub struct Shown(SharedText);

/// Two pointers wide and cheap to clone, because the model may hold 100,000 names.
#[derive(Clone)]
enum SharedText {
    /// Nothing had to be escaped, as in nearly all names.
    Plain(Arc<str>),
    Escaped(Arc<Escaped>),
}

struct Escaped {
    text: Box<str>,
    raw: Box<str>,
    /// The length of the place with which `text` begins, if it was made by `placed`.
    place: Option<usize>,
}

impl Shown {
    /// Converts text from outside. Idempotent on its own output.
    pub fn new(raw: &str) -> Self {
        // Nearly every name is plain, and there may be a hundred thousand of them.
        let is_plain = raw.bytes().all(|byte| matches!(byte, b' '..=b'~'));
        if !is_plain && raw.chars().any(must_escape) {
            let mut text = String::with_capacity(raw.len() + 8);
            for c in raw.chars() {
                if must_escape(c) {
                    text.push_str(&visible(c));
                } else {
                    text.push(c);
                }
            }
            Self(SharedText::Escaped(Arc::new(Escaped {
                text: text.into(),
                raw: raw.into(),
                place: None,
            })))
        } else {
            Self(SharedText::Plain(raw.into()))
        }
    }

    /// `place: words`, which keeps its two parts apart.
    pub(crate) fn placed(place: &str, words: &str) -> Self {
        let shown = Self::new(place);
        Self(SharedText::Escaped(Arc::new(Escaped {
            text: format!("{shown}: {}", Self::new(words)).into(),
            raw: format!("{place}: {words}").into(),
            place: Some(shown.as_str().len()),
        })))
    }

    /// The parts that `placed` was given, safe to show. Any other text has an empty place.
    pub fn place_and_words(&self) -> (&str, &str) {
        let text = self.as_str();
        let end = match &self.0 {
            SharedText::Plain(_) => None,
            SharedText::Escaped(escaped) => escaped.place,
        };
        let parts = end.and_then(|end| text.get(..end).zip(text.get(end + ": ".len()..)));
        parts.unwrap_or(("", text))
    }

    /// The text that may be drawn.
    pub fn as_str(&self) -> &str {
        match &self.0 {
            SharedText::Plain(text) => text,
            SharedText::Escaped(escaped) => &escaped.text,
        }
    }

    /// The original text, byte for byte. Never draw it.
    pub fn raw(&self) -> &str {
        match &self.0 {
            SharedText::Plain(text) => text,
            SharedText::Escaped(escaped) => &escaped.raw,
        }
    }

    /// Whether there is nothing to show.
    pub fn is_empty(&self) -> bool {
        self.as_str().is_empty()
    }
}

impl Default for Shown {
    fn default() -> Self {
        Self::new("")
    }
}

/// Converts multi-line output: line ends stay, everything else is escaped.
pub fn shown_lines(raw: &str) -> Vec<Shown> {
    let lines = raw.lines().map(|line| line.replace('\t', "  "));
    lines.map(|line| Shown::new(&line)).collect()
}

fn visible(c: char) -> String {
    let code = u32::from(c);
    if code < 0x100 {
        format!("\\x{code:02x}")
    } else {
        format!("\\u{{{code:x}}}")
    }
}

/// C0, DEL, C1, and the characters that reorder or hide text (Unicode bidi controls, zero-width
/// and separator characters, tags).
pub(crate) fn must_escape(c: char) -> bool {
    c.is_control()
        || matches!(
            c,
            '\u{ad}'
                | '\u{61c}'
                | '\u{180e}'
                | '\u{200b}'..='\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{feff}'
                | '\u{fff9}'..='\u{fffb}'
                | '\u{e0000}'..='\u{e007f}'
        )
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl fmt::Debug for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl From<&str> for Shown {
    fn from(raw: &str) -> Self {
        Self::new(raw)
    }
}

impl PartialEq for Shown {
    fn eq(&self, other: &Self) -> bool {
        self.raw() == other.raw()
    }
}

impl Eq for Shown {}

impl PartialOrd for Shown {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Shown {
    fn cmp(&self, other: &Self) -> Ordering {
        self.raw().cmp(other.raw())
    }
}

impl std::hash::Hash for Shown {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.raw().hash(state);
    }
}

impl Serialize for Shown {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.raw())
    }
}

impl<'de> Deserialize<'de> for Shown {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::new(&String::deserialize(deserializer)?))
    }
}

#[cfg(test)]
mod tests {
    use super::Shown;
    use proptest::prelude::*;

    #[test]
    fn a_place_is_kept_apart_whatever_it_holds() {
        let placed = Shown::placed("a: \u{1b}", "b: c");
        assert_eq!(placed, Shown::new("a: \u{1b}: b: c"));
        assert_eq!(placed.place_and_words(), ("a: \\x1b", "b: c"));
    }

    #[test]
    fn escapes_become_visible_and_the_original_is_kept() {
        let name = Shown::new("a\u{1b}]52;c;x\u{7}\u{202e}b\u{9b}");
        assert_eq!(name.as_str(), "a\\x1b]52;c;x\\x07\\u{202e}b\\x9b");
        assert_eq!(name.raw(), "a\u{1b}]52;c;x\u{7}\u{202e}b\u{9b}");
        assert_eq!(Shown::new("orders.paid").to_string(), "orders.paid");
    }

    proptest! {
        #[test]
        fn escaping_removes_control_characters_and_is_idempotent(raw in ".*") {
            let once = Shown::new(&raw);
            prop_assert!(!once.as_str().chars().any(super::must_escape));
            let twice = Shown::new(once.as_str());
            prop_assert_eq!(twice.as_str(), once.as_str());
            prop_assert_eq!(once.raw(), raw.as_str());
        }
    }
}
