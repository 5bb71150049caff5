//! Decodes a message's body for a person: as JSON, text or a hex dump, and through gzip.

use super::SHOWN;
use crate::text::{Shown, shown_lines};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::io::Read;

/// The most bytes that are decoded from a gzip body: a small one can stand for gigabytes.
pub(super) const DECODED: u64 = 4 << 20;

/// The bytes per line of a hex dump.
pub(super) const HEX: usize = 16;

/// A body in readable form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Body {
    /// JSON, a line for each value.
    Json(Vec<Shown>),
    /// Text.
    Text(Vec<Shown>),
    /// Anything else: a hex dump with the printable characters.
    Bytes(Vec<Shown>),
}

impl Default for Body {
    fn default() -> Self {
        Self::Text(Vec::new())
    }
}

impl Body {
    /// These bytes in readable form; `bytes` are the first of `length`.
    pub fn of(bytes: &[u8], length: usize) -> Self {
        let is_whole = bytes.len() == length;
        let text = match std::str::from_utf8(bytes) {
            Ok(text) => Some(text),
            // Cut in the middle of a character.
            Err(fault) if !is_whole && fault.error_len().is_none() => {
                let whole = bytes.get(..fault.valid_up_to()).unwrap_or_default();
                std::str::from_utf8(whole).ok()
            }
            Err(_) => None,
        };
        let is_control = |c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t');
        let Some(text) = text.filter(|text| !text.contains(is_control)) else {
            return Self::Bytes(bytes.chunks(HEX).zip(0..).map(hex).collect());
        };
        let json = serde_json::from_str::<Value>(text).ok();
        if json.is_some_and(|value| value.is_object() || value.is_array()) {
            Self::Json(shown_lines(&indented(text)))
        } else {
            Self::Text(shown_lines(text))
        }
    }

    /// Its lines.
    pub fn lines(&self) -> &[Shown] {
        match self {
            Self::Json(lines) | Self::Text(lines) | Self::Bytes(lines) => lines,
        }
    }

    /// The lines of about its first `SHOWN` bytes, which is all that a screen needs.
    pub fn beginning(&self) -> impl Iterator<Item = Shown> {
        self.lines().iter().scan(SHOWN, move |left, line| {
            let text = line.raw();
            let length = match self {
                Self::Json(_) => text.trim_start().len(),
                Self::Text(_) => text.len(),
                Self::Bytes(_) => HEX,
            };
            let room = std::mem::replace(left, left.saturating_sub(length.max(1)));
            (room > 0).then(|| {
                if length <= room {
                    return line.clone();
                }
                let start = text.char_indices().take_while(|(at, _)| *at < room);
                Shown::new(&start.map(|(_, c)| c).collect::<String>())
            })
        })
    }

    /// What a hex dump shows.
    pub fn dumped(&self) -> Option<Vec<u8>> {
        let Self::Bytes(lines) = self else {
            return None;
        };
        let digits = lines
            .iter()
            .filter_map(|it| it.raw().split_once("  ")?.1.get(..HEX * 3));
        let bytes = digits.flat_map(str::split_whitespace);
        bytes.map(|it| u8::from_str_radix(it, 16).ok()).collect()
    }

    /// The name of its format.
    pub fn form(&self) -> &'static str {
        match self {
            Self::Json(_) => "JSON",
            Self::Text(_) => "text",
            Self::Bytes(_) => "bytes",
        }
    }

    /// A one-line preview.
    pub fn start(&self) -> String {
        let lines: Vec<Shown> = self.beginning().take(20).collect();
        let lines = lines.iter();
        let words = lines.flat_map(|line| line.as_str().split_whitespace());
        words.collect::<Vec<_>>().join(" ")
    }
}

/// Valid JSON with one value on each line. Only white space changes: a parser would round long
/// numbers, sort the keys, and hide one that occurs twice.
fn indented(json: &str) -> String {
    let (mut out, mut depth, mut last) = (String::new(), 0_usize, ' ');
    let mut rest = json.chars();
    while let Some(c) = rest.find(|c| !c.is_ascii_whitespace()) {
        let (opened, closes) = (matches!(last, '{' | '['), matches!(c, '}' | ']'));
        depth = (depth + usize::from(opened)).saturating_sub(usize::from(closes));
        if last == ',' || opened != closes {
            out.extend(["\n", &"  ".repeat(depth)]);
        } else if last == ':' {
            out.push(' ');
        }
        out.push(c);
        last = c;
        while c == '"'
            && let Some(letter) = rest.next()
        {
            out.push(letter);
            match letter {
                '\\' => out.extend(rest.next()),
                '"' => break,
                _ => {}
            }
        }
    }
    out
}

/// `0010  68 65 6c 6c 6f 00                                hello.`
fn hex((bytes, line): (&[u8], usize)) -> Shown {
    let digits: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    let letter = |byte: &u8| match *byte {
        byte @ 0x20..0x7f => char::from(byte),
        _ => '.',
    };
    let letters: String = bytes.iter().map(letter).collect();
    let width = HEX * 3;
    let text = format!("{:04x}  {:<width$} {letters}", line * HEX, digits.join(" "));
    Shown::new(&text)
}

/// A gzip body after decoding.
pub(crate) struct Decoded {
    pub(crate) bytes: Vec<u8>,
    pub(super) is_whole: bool,
}

/// `None` unless the body is valid gzip or zlib, as far as it is decoded. Celery sends zlib, and calls it gzip.
pub(crate) fn gunzipped(body: &[u8]) -> Option<Decoded> {
    let mut decoder: Box<dyn Read> = match body {
        [0x1f, 0x8b, ..] => Box::new(flate2::read::MultiGzDecoder::new(body)),
        [0x78, 0x01 | 0x5e | 0x9c | 0xda, ..] => Box::new(flate2::read::ZlibDecoder::new(body)),
        _ => return None,
    };
    let mut bytes = Vec::new();
    (&mut decoder).take(DECODED).read_to_end(&mut bytes).ok()?;
    let is_whole = matches!(decoder.read(&mut [0]), Ok(0));
    Some(Decoded { bytes, is_whole })
}
