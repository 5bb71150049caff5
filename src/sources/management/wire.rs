//! Owns the tolerant parsing of JSON: every field may be missing, null, empty, of another type, or
//! a number written as text, without affecting the others. A row that is not an object is counted.

use crate::http::Answer;
use memchr::memchr;
use reqwest::StatusCode;
use rmqtop_model::{FailureKind, NodeName, Page, Shown, SourceFailure};
use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;
use std::fmt;
use std::io::{BufReader, Read};

/// A raw field.
pub(super) type Raw<'a> = Option<&'a RawValue>;

/// Parses a field as exactly this type, or not at all.
pub(super) fn exactly<'a, T: Deserialize<'a>>(raw: Raw<'a>) -> Option<T> {
    serde_json::from_str(raw?.get()).ok()
}

/// A string without escapes, as nearly all names are, without copying it.
pub(super) fn unescaped(raw: Raw<'_>) -> Option<&str> {
    let text = raw?.get().strip_prefix('"')?.strip_suffix('"')?;
    memchr(b'\\', text.as_bytes()).is_none().then_some(text)
}

/// A non-empty string.
pub(super) fn string(raw: Raw<'_>) -> Option<String> {
    exactly::<String>(raw).filter(|text| !text.is_empty() && text != "undefined")
}

/// A non-empty string, safe to display.
pub(super) fn text(raw: Raw<'_>) -> Option<Shown> {
    string(raw).map(|text| Shown::new(&text))
}

/// A finite number, even if it is written as a string.
pub(super) fn float(raw: Raw<'_>) -> Option<f64> {
    exactly::<f64>(Some(raw?))
        .or_else(|| string(raw)?.trim().parse().ok())
        .filter(|number| number.is_finite())
}

/// A count; a fraction is rounded, and a negative number is rejected.
pub(super) fn count(raw: Raw<'_>) -> Option<u64> {
    (raw?.get().parse().ok())
        .or_else(|| string(raw)?.trim().parse().ok())
        .or_else(|| {
            let number = float(raw).filter(|number| *number >= 0.0)?;
            format!("{number:.0}").parse().ok()
        })
}

/// A boolean, even if it is written as a string.
pub(super) fn flag(raw: Raw<'_>) -> Option<bool> {
    exactly::<bool>(raw).or_else(|| string(raw)?.parse().ok())
}

/// A valid node name.
pub(super) fn node(raw: Raw<'_>) -> Option<NodeName> {
    NodeName::parse(&exactly::<String>(raw)?).ok()
}

/// Valid node names; empty if there is no list.
pub(super) fn nodes(raw: Raw<'_>) -> Vec<NodeName> {
    let list: Vec<&RawValue> = exactly(raw).unwrap_or_default();
    list.into_iter()
        .filter_map(|name| node(Some(name)))
        .collect()
}

/// An object, or its defaults if it is `[]`, `""` or null.
pub(super) fn object<'a, T: Deserialize<'a> + Default>(raw: Raw<'a>) -> T {
    exactly(raw.filter(|raw| is_object(raw.get()))).unwrap_or_default()
}

/// A whole answer as one object.
pub(super) fn whole<'a, T: Deserialize<'a>>(answer: &'a Answer) -> Result<T, SourceFailure> {
    if answer.body.trim_start().starts_with('[') {
        let text = format!("{}: expected an object: {}", answer.subject, start(answer));
        return Err(SourceFailure::new(FailureKind::Malformed, text));
    }
    parse(answer)
}

/// Whether JSON is an object. serde would also accept a list, with its items as fields in order.
fn is_object(json: &str) -> bool {
    json.trim_start().starts_with('{')
}

fn parse<'a, T: Deserialize<'a>>(answer: &'a Answer) -> Result<T, SourceFailure> {
    serde_json::from_str(&answer.body).map_err(|error| not_json(answer, &error))
}

/// The rows of a complete list, each parsed by `understand`.
pub(super) fn rows<T>(
    answer: &Answer,
    understand: impl FnMut(Raw<'_>) -> Option<T>,
) -> Result<Page<T>, SourceFailure> {
    list(answer.body.as_bytes(), understand).map_err(|error| not_json(answer, &error))
}

/// Like `rows`, for a list in which a missing row would pass for an object that does not exist. It fails unless every
/// row can be decoded.
pub(super) fn every_row<T>(
    answer: &Answer,
    understand: impl FnMut(Raw<'_>) -> Option<T>,
) -> Result<Vec<T>, SourceFailure> {
    let page = rows(answer, understand)?;
    if page.skipped_rows > 0 {
        let (skipped, all) = (page.skipped_rows, page.rows.len() + page.skipped_rows);
        let text = format!(
            "{}: {skipped} of {all} rows could not be read",
            answer.subject
        );
        return Err(SourceFailure::new(FailureKind::Malformed, text));
    }
    Ok(page.rows)
}

/// The rows of a list, parsed one by one, whether it is a page or a bare array; rows that are not
/// objects, or cannot be parsed, are counted.
pub(super) fn list<T>(
    mut from: impl Read,
    mut understand: impl FnMut(Raw<'_>) -> Option<T>,
) -> serde_json::Result<Page<T>> {
    // serde_json parses a slice several times faster than a reader, so complete rows are split off
    // the array chunk by chunk, and the reader gets only the remainder.
    let (mut page, mut piece) = (Page::default(), Vec::new());
    loop {
        let read = from.by_ref().take(PIECE).read_to_end(&mut piece);
        read.map_err(serde_json::Error::io)?;
        let array = piece.strip_prefix(b"[").unwrap_or_default();
        let mut rest = array;
        while let Some((row, after)) = row_before_comma(rest) {
            add(&mut page, row, &mut understand);
            rest = after;
        }
        match array.len() - rest.len() {
            0 => break,
            used => drop(piece.drain(1..=used)),
        }
    }
    let mut json = serde_json::Deserializer::from_reader(BufReader::new(piece.chain(from)));
    let page = json.deserialize_any(List { understand, page })?;
    json.end()?;
    Ok(page)
}

/// How many bytes of a list are read at once.
const PIECE: u64 = 1 << 16;

fn row_before_comma(bytes: &[u8]) -> Option<(&RawValue, &[u8])> {
    let mut values = serde_json::Deserializer::from_slice(bytes).into_iter();
    let row = values.next()?.ok()?;
    Some((row, bytes.get(values.byte_offset()..)?.strip_prefix(b",")?))
}

fn add<T>(page: &mut Page<T>, row: &RawValue, understand: impl FnOnce(Raw<'_>) -> Option<T>) {
    match is_object(row.get())
        .then(|| understand(Some(row)))
        .flatten()
    {
        Some(row) => page.rows.push(row),
        None => page.skipped_rows += 1,
    }
}

struct List<T, F> {
    understand: F,
    /// The rows so far.
    page: Page<T>,
}

impl<'de, T, F: FnMut(Raw<'_>) -> Option<T>> Visitor<'de> for List<T, F> {
    type Value = Page<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list, or a page of one")
    }

    fn visit_seq<S: SeqAccess<'de>>(mut self, mut list: S) -> Result<Page<T>, S::Error> {
        let mut page = self.page;
        while let Some(row) = list.next_element::<Box<RawValue>>()? {
            add(&mut page, &row, &mut self.understand);
        }
        page.total = Some((page.rows.len() + page.skipped_rows) as u64);
        Ok(page)
    }

    fn visit_map<M: MapAccess<'de>>(mut self, mut map: M) -> Result<Page<T>, M::Error> {
        let (mut page, mut total) = (None, None);
        while let Some(key) = map.next_key::<String>()? {
            match key.as_str() {
                "items" => {
                    let understand = &mut self.understand;
                    page = Some(map.next_value_seed(List {
                        understand,
                        page: Page::default(),
                    })?);
                }
                "total_count" => total = count(Some(&*map.next_value::<Box<RawValue>>()?)),
                _ => {
                    map.next_value::<IgnoredAny>()?;
                }
            }
        }
        let page = page.ok_or_else(|| M::Error::custom("a page without rows"))?;
        Ok(Page { total, ..page })
    }
}

impl<'de, T, F: FnMut(Raw<'_>) -> Option<T>> DeserializeSeed<'de> for List<T, F> {
    type Value = Page<T>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Page<T>, D::Error> {
        from.deserialize_seq(self)
    }
}

/// The failure for a list that was parsed as it arrived.
pub(super) fn broken(subject: &str, beginning: String, error: &serde_json::Error) -> SourceFailure {
    let answer = Answer {
        status: StatusCode::OK,
        body: beginning,
        subject: subject.to_owned(),
    };
    not_json(&answer, error)
}

fn not_json(answer: &Answer, error: &serde_json::Error) -> SourceFailure {
    let words = if answer.body.trim().is_empty() {
        "an empty answer".to_owned()
    } else if error.is_eof() {
        "the JSON is truncated".to_owned()
    } else {
        format!("not the JSON expected ({error}): {}", start(answer))
    };
    SourceFailure::new(
        FailureKind::Malformed,
        format!("{}: {words}", answer.subject),
    )
}

/// The first characters of an answer, to show what it was.
fn start(answer: &Answer) -> String {
    answer.body.trim_start().chars().take(40).collect()
}

#[derive(Deserialize)]
struct Refusal<'a> {
    #[serde(borrow, default)]
    reason: Raw<'a>,
    #[serde(borrow, default)]
    error: Raw<'a>,
}

/// The broker's own reason for a failure, at most 200 characters.
pub(super) fn reason(answer: &Answer) -> Option<String> {
    let refusal: Refusal<'_> = serde_json::from_str(&answer.body).ok()?;
    let words = string(refusal.reason).or_else(|| string(refusal.error))?;
    Some(words.chars().take(200).collect())
}

/// The text at a JSON pointer.
pub(super) fn text_at(row: &Value, pointer: &str) -> Option<Shown> {
    row.pointer(pointer)?.as_str().map(Shown::new)
}

/// The count at a JSON pointer.
pub(super) fn count_at(row: &Value, pointer: &str) -> Option<u64> {
    row.pointer(pointer)?.as_u64()
}

#[cfg(test)]
mod tests {
    use super::{Raw, list};

    #[test]
    fn rows_of_any_length_survive_chunk_boundaries() {
        let row = |at: usize| {
            format!(
                r#"{{"n":"{at}{}"}}"#,
                "ä},".repeat(if at == 9000 { 50_000 } else { at % 7 })
            )
        };
        let rows: Vec<String> = (0..10_000).map(row).collect();
        let text = format!("[12,{}]", rows.join(","));
        let read = |text: &str| list(text.as_bytes(), |row: Raw<'_>| Some(row?.get().to_owned()));
        let page = read(&text).unwrap();
        assert_eq!((page.total, page.skipped_rows), (Some(10_001), 1));
        assert_eq!(page.rows, rows);
        assert!(read(text.trim_end_matches(']')).unwrap_err().is_eof());
    }
}
