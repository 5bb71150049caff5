//! Reads JSON for message filters, so that neither its spacing nor its escapes matter. It also reads
//! fragments, which operators copy from a look, and keeps every digit and every repeated name, which
//! `serde_json::Value` does not.

use super::Value;
use super::value::folded;
use serde::de::IgnoredAny;
use std::borrow::Cow;

/// How deeply values may be nested.
const DEPTH: usize = 128;
const BLANKS: [char; 4] = [' ', '\t', '\n', '\r'];
const PUNCTUATION: [char; 6] = ['{', '}', '[', ']', ':', ','];
/// Stand for that punctuation and for the quotes around a string, so that they differ from the same
/// characters inside one. Unicode reserves them for internal use.
const MARKS: [char; 6] = [
    '\u{fdd0}', '\u{fdd1}', '\u{fdd2}', '\u{fdd3}', '\u{fdd4}', '\u{fdd5}',
];
const OPENING: char = '\u{fdd6}';
const CLOSING: char = '\u{fdd7}';

enum JsonToken<'a> {
    Punctuation(char),
    Opening,
    /// The decoded contents of a string.
    Text(Cow<'a, str>),
    Closing,
    /// A number, `true`, `false` or `null`.
    Word(&'a str),
    Blank(&'a str),
}

/// The tokens of JSON, or of a fragment.
struct Tokens<'a> {
    rest: &'a str,
    is_in_string: bool,
}

impl<'a> Tokens<'a> {
    fn new(rest: &'a str) -> Self {
        let is_in_string = false;
        Self { rest, is_in_string }
    }

    fn take_until(&mut self, mut is_end: impl FnMut(char) -> bool) -> &'a str {
        let end = self.rest.find(&mut is_end).unwrap_or(self.rest.len());
        let taken;
        (taken, self.rest) = self.rest.split_at(end);
        taken
    }

    /// The next token that matters in valid JSON.
    fn significant(&mut self) -> Option<JsonToken<'a>> {
        self.find(|token| {
            !matches!(
                token,
                JsonToken::Blank(_) | JsonToken::Punctuation(':' | ',')
            )
        })
    }

    /// The value that begins with `first`.
    fn value(&mut self, first: &JsonToken<'a>, depth: usize) -> Option<Value> {
        let depth = depth.checked_sub(1)?;
        Some(match first {
            JsonToken::Opening => Value::Text(self.string()),
            JsonToken::Word("true") => Value::Word("true"),
            JsonToken::Word("false") => Value::Word("false"),
            JsonToken::Word("null") => Value::Word("null"),
            JsonToken::Word(digits) => Value::number(digits),
            JsonToken::Punctuation('[') => {
                let mut items = Vec::new();
                loop {
                    let token = self.significant()?;
                    if matches!(token, JsonToken::Punctuation(']')) {
                        break Value::List(items);
                    }
                    items.push(self.value(&token, depth)?);
                }
            }
            JsonToken::Punctuation('{') => {
                let mut fields = Vec::new();
                while let JsonToken::Opening = self.significant()? {
                    let (name, token) = (self.string(), self.significant()?);
                    fields.push((name, self.value(&token, depth)?));
                }
                Value::Table(fields)
            }
            JsonToken::Punctuation(_)
            | JsonToken::Text(_)
            | JsonToken::Closing
            | JsonToken::Blank(_) => {
                return None;
            }
        })
    }

    /// The rest of a string that was opened.
    fn string(&mut self) -> String {
        let Some(JsonToken::Text(text)) = self.next() else {
            return String::new();
        };
        self.next();
        text.into_owned()
    }
}

impl<'a> Iterator for Tokens<'a> {
    type Item = JsonToken<'a>;

    fn next(&mut self) -> Option<JsonToken<'a>> {
        let mut after = self.rest.chars();
        let first = after.next()?;
        Some(if first == '"' {
            (self.rest, self.is_in_string) = (after.as_str(), !self.is_in_string);
            if self.is_in_string {
                JsonToken::Opening
            } else {
                JsonToken::Closing
            }
        } else if self.is_in_string {
            let mut is_escaped = false;
            JsonToken::Text(unescaped(self.take_until(|c| {
                let is_end = c == '"' && !is_escaped;
                is_escaped = c == '\\' && !is_escaped;
                is_end
            })))
        } else if PUNCTUATION.contains(&first) {
            self.rest = after.as_str();
            JsonToken::Punctuation(first)
        } else if BLANKS.contains(&first) {
            JsonToken::Blank(self.take_until(|c| !BLANKS.contains(&c)))
        } else {
            JsonToken::Word(
                self.take_until(|c| c == '"' || PUNCTUATION.contains(&c) || BLANKS.contains(&c)),
            )
        })
    }
}

/// A backslash that begins no escape stays.
fn unescaped(mut rest: &str) -> Cow<'_, str> {
    if !rest.contains('\\') {
        return rest.into();
    }
    let mut units = Vec::with_capacity(rest.len());
    while let Some((before, after)) = rest.split_once('\\') {
        units.extend(before.encode_utf16());
        let hex = after.strip_prefix('u').and_then(|it| it.get(..4));
        let hex = hex.and_then(|digits| u16::from_str_radix(digits, 16).ok());
        let (unit, length) = match (after.bytes().next(), hex) {
            (_, Some(unit)) => (unit, 5),
            (Some(b'b'), _) => (8, 1),
            (Some(b't'), _) => (9, 1),
            (Some(b'n'), _) => (10, 1),
            (Some(b'f'), _) => (12, 1),
            (Some(b'r'), _) => (13, 1),
            (Some(byte @ (b'"' | b'\\' | b'/')), _) => (byte.into(), 1),
            _ => (b'\\'.into(), 0),
        };
        units.push(unit);
        rest = after.get(length..).unwrap_or_default();
    }
    units.extend(rest.encode_utf16());
    String::from_utf16_lossy(&units).into()
}

/// Whether the text is a JSON object, array or string.
pub(super) fn is_valid(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[', '"'])
        && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// `None` unless it is valid, and not nested too deeply.
pub(super) fn parse(text: &str) -> Option<Value> {
    let mut tokens = is_valid(text).then(|| Tokens::new(text))?;
    let first = tokens.significant()?;
    tokens.value(&first, DEPTH)
}

fn marked(tokens: Tokens<'_>) -> String {
    let (mut out, mut follows_word) = (String::with_capacity(tokens.rest.len()), false);
    for token in tokens {
        match &token {
            JsonToken::Punctuation(c) => {
                let place = PUNCTUATION.iter().position(|known| known == c);
                out.extend(place.and_then(|place| MARKS.get(place)));
            }
            JsonToken::Opening => out.push(OPENING),
            JsonToken::Closing => out.push(CLOSING),
            JsonToken::Text(text) => out.push_str(&folded(text)),
            JsonToken::Word(word) => {
                out.extend([if follows_word { " " } else { "" }, &folded(word)]);
            }
            JsonToken::Blank(_) => continue,
        }
        follows_word = matches!(token, JsonToken::Word(_));
    }
    out
}

/// The form in which JSON is searched for `needles`.
pub(super) fn haystack(json: &str) -> String {
    marked(Tokens::new(json))
}

/// What a fragment may be: part of a decoded string, or JSON that begins inside or outside a string.
pub(super) fn needles(fragment: &str) -> Vec<String> {
    let mut needles = vec![folded(fragment)];
    needles.push(marked(Tokens {
        rest: fragment,
        is_in_string: true,
    }));
    if fragment.contains(PUNCTUATION) || fragment.contains('"') {
        needles.push(marked(Tokens::new(fragment)));
    }
    needles.dedup();
    needles
}

/// The JSON with its strings decoded: spaced as it is, without blanks, and with one after `:` and `,`.
pub(super) fn spellings(json: &str) -> [String; 3] {
    let [mut own, mut compact, mut spaced] = [const { String::new() }; 3];
    let mut buffer = [0; 4];
    for token in Tokens::new(json) {
        let text: &str = match &token {
            JsonToken::Punctuation(c) => c.encode_utf8(&mut buffer),
            JsonToken::Opening | JsonToken::Closing => "\"",
            JsonToken::Text(text) => text,
            JsonToken::Word(text) | JsonToken::Blank(text) => text,
        };
        own.push_str(text);
        if !matches!(token, JsonToken::Blank(_)) {
            compact.push_str(text);
            spaced.push_str(text);
        }
        spaced.extend(matches!(token, JsonToken::Punctuation(':' | ',')).then_some(' '));
    }
    [own, compact, spaced]
}
