//! Decodes the body of a message for a filter, and says how much of it could be read.

use crate::messages::body::{DECODED, Decoded, gunzipped};
use flate2::{Decompress, FlushDecompress, Status};
use std::borrow::Cow;

/// How the content encodings begin that leave a body as it is. Publishers also put character sets there.
const PLAIN: [&str; 15] = [
    "identity",
    "none",
    "binary",
    "7bit",
    "8bit",
    "utf-8",
    "utf8",
    "ascii",
    "us-ascii",
    "iso-8859",
    "latin",
    "windows-125",
    "text",
    "json",
    "application/json",
];

/// A body as a filter sees it.
pub(super) enum BodyContent<'a> {
    Text(Cow<'a, str>),
    /// The readable parts of something else, which may be compressed or in another character set.
    Binary(String),
    /// The beginning of a body that is too long to decode.
    Cut(String),
    Undecodable,
}

impl<'a> BodyContent<'a> {
    /// `encoding` is the message's content encoding; Spring writes it as `gzip:UTF-8` or `gzip, UTF-8`.
    pub(super) fn decode(body: &'a [u8], encoding: &str) -> Self {
        let (encoding, mut is_compressed) = (encoding.to_ascii_lowercase(), false);
        for name in encoding.split([':', ',', ' ']).filter(|it| !it.is_empty()) {
            if matches!(name, "gzip" | "x-gzip" | "deflate" | "zlib") {
                is_compressed = true;
            } else if !PLAIN.iter().any(|plain| name.starts_with(plain)) {
                return Self::Undecodable;
            }
        }
        // Celery compresses without saying so here, and both formats prove themselves by a checksum.
        let zlib = || has_zlib_header(body).then(|| inflated(body, Decompress::new(true)))?;
        let bare = || {
            encoding
                .contains("deflate")
                .then(|| inflated(body, Decompress::new(false)))?
        };
        match gunzipped(body).or_else(zlib).or_else(bare) {
            Some(Decoded { bytes, is_whole }) if is_whole => {
                let text = as_text(&bytes).map(|text| Self::Text(text.to_owned().into()));
                text.unwrap_or_else(|| Self::Binary(readable(&bytes)))
            }
            Some(Decoded { bytes, .. }) => Self::Cut(readable(&bytes)),
            None if is_compressed || body.starts_with(b"\x1f\x8b") => Self::Undecodable,
            None => as_text(body)
                .map_or_else(|| Self::Binary(readable(body)), |it| Self::Text(it.into())),
        }
    }
}

/// With a NUL it may be UTF-16.
fn as_text(bytes: &[u8]) -> Option<&str> {
    let text = str::from_utf8(bytes).ok().filter(|it| !it.contains('\0'))?;
    Some(text.strip_prefix('\u{feff}').unwrap_or(text))
}

fn readable(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn has_zlib_header(body: &[u8]) -> bool {
    matches!(*body, [method, flags, ..] if method & 0x8f == 8 && u16::from_be_bytes([method, flags]).is_multiple_of(31))
}

/// `None` unless the body is one valid stream, as far as it is decoded.
fn inflated(body: &[u8], mut stream: Decompress) -> Option<Decoded> {
    let (mut bytes, most) = (Vec::new(), usize::try_from(DECODED).ok()?);
    loop {
        bytes.reserve(bytes.len().max(4096));
        let before = (stream.total_in(), stream.total_out());
        let rest = body.get(usize::try_from(before.0).ok()?..)?;
        let status = stream
            .decompress_vec(rest, &mut bytes, FlushDecompress::None)
            .ok()?;
        if bytes.len() > most {
            bytes.truncate(most);
            return Some(Decoded {
                bytes,
                is_whole: false,
            });
        }
        if status == Status::StreamEnd {
            return (stream.total_in() == body.len() as u64).then_some(Decoded {
                bytes,
                is_whole: true,
            });
        }
        if before == (stream.total_in(), stream.total_out()) {
            return None;
        }
    }
}
