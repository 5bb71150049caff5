//! Reads a file of messages for an import, one at a time: JSON Lines as editors save them, or one JSON array.
//! It never holds more than one message.

use super::record::Record;
use super::{FileError, LONGEST_LINE, failed, shown};
use rmqtop_model::Position;
use rmqtop_model::text::format::bytes;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

const BOM: &[u8] = b"\xef\xbb\xbf";

pub(crate) struct ExportReader {
    input: BufReader<File>,
    path: PathBuf,
    /// Set if the file is one array.
    array: Option<Array>,
    number: u64,
    line: Vec<u8>,
    digest: ring::digest::Context,
}

/// Finds where the elements of an array end. Their parser checks the rest.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the state of a scanner")]
struct Array {
    depth: u64,
    is_in_string: bool,
    is_escaped: bool,
    is_closed: bool,
}

/// What a byte of an array is.
enum Token {
    Outside,
    Element,
    ElementEnd,
}

impl Array {
    fn read(&mut self, byte: u8) -> Token {
        match byte {
            _ if self.is_closed => {}
            _ if self.is_escaped => self.is_escaped = false,
            b'\\' if self.is_in_string => self.is_escaped = true,
            b'"' => self.is_in_string = !self.is_in_string,
            _ if self.is_in_string => {}
            _ if self.depth == 0 => {
                self.depth = (byte == b'[').into();
                return Token::Outside;
            }
            b',' | b']' if self.depth == 1 => {
                self.is_closed = byte == b']';
                return Token::ElementEnd;
            }
            b'[' | b'{' => self.depth += 1,
            b']' | b'}' if self.depth > 1 => self.depth -= 1,
            _ => {}
        }
        Token::Element
    }
}

fn trimmed(text: &[u8]) -> &[u8] {
    text.strip_prefix(BOM).unwrap_or(text).trim_ascii()
}

impl ExportReader {
    pub(crate) fn open(path: &Path) -> Result<Self, FileError> {
        // A pipe could not be read twice, and opening one would wait.
        if !fs::metadata(path).map_err(failed(path))?.is_file() {
            return Err(failed(path)(io::Error::other("it is not a regular file")));
        }
        let mut input =
            BufReader::with_capacity(256 << 10, File::open(path).map_err(failed(path))?);
        let is_array = trimmed(input.fill_buf().map_err(failed(path))?).starts_with(b"[");
        Ok(Self {
            input,
            path: path.to_owned(),
            array: is_array.then(Array::default),
            number: 0,
            line: Vec::new(),
            digest: ring::digest::Context::new(&ring::digest::SHA256),
        })
    }

    /// That of the message that was read last.
    pub(crate) fn position(&self) -> Position {
        match self.array {
            Some(_) => Position::Element(self.number),
            None => Position::Line(self.number),
        }
    }

    pub(crate) fn fault(&self, words: impl Into<String>) -> FileError {
        FileError::Line(shown(&self.path), self.position(), words.into())
    }

    /// Returns whether there was a line.
    fn read_line(&mut self) -> io::Result<bool> {
        let mut limited = (&mut self.input).take(LONGEST_LINE + 1);
        let length = limited.read_until(b'\n', &mut self.line)?;
        self.digest.update(&self.line);
        Ok(length > 0)
    }

    /// Returns whether the element ended before the file did.
    fn read_element(&mut self, array: &mut Array) -> io::Result<bool> {
        while self.line.len() as u64 <= LONGEST_LINE {
            let (block, mut used, mut has_ended) = (self.input.fill_buf()?, 0, false);
            for byte in block {
                used += 1;
                match array.read(*byte) {
                    Token::Outside => {}
                    Token::Element => self.line.push(*byte),
                    Token::ElementEnd => {
                        has_ended = true;
                        break;
                    }
                }
            }
            self.digest.update(block.get(..used).unwrap_or_default());
            self.input.consume(used);
            if has_ended || used == 0 {
                return Ok(has_ended);
            }
        }
        Ok(true)
    }

    /// Reads the next line or element that is not empty; `false` at the end.
    fn advance(&mut self) -> Result<bool, FileError> {
        loop {
            self.line.clear();
            self.number += 1;
            let mut array = self.array.take();
            let was_closed = array.as_ref().is_some_and(|it| it.is_closed);
            let found = match &mut array {
                Some(array) => self.read_element(array),
                None => self.read_line(),
            };
            self.array = array;
            let (found, is_empty) = (found.map_err(failed(&self.path))?, self.text().is_empty());
            if was_closed && !is_empty {
                return Err(self.fault("text follows the end of the array"));
            } else if self.line.len() as u64 > LONGEST_LINE {
                return Err(self.fault(format!("it is longer than {}", bytes(LONGEST_LINE))));
            } else if self.array.is_some() && !found && !was_closed {
                return Err(self.fault("the array has no end"));
            } else if !found || !is_empty {
                return Ok(found);
            }
        }
    }

    fn text(&self) -> &[u8] {
        trimmed(&self.line)
    }

    pub(crate) fn record(&mut self) -> Result<Option<Record>, FileError> {
        if !self.advance()? {
            return Ok(None);
        }
        Record::parse(self.text())
            .map(Some)
            .map_err(|words| self.fault(words))
    }

    /// The digest of the whole file.
    pub(crate) fn digest(mut self) -> Result<String, FileError> {
        loop {
            let block = self.input.fill_buf().map_err(failed(&self.path))?;
            let length = block.len();
            if length == 0 {
                break;
            }
            self.digest.update(block);
            self.input.consume(length);
        }
        let digest = self.digest.finish();
        let digits = digest.as_ref().iter().map(|it| format!("{it:02x}"));
        Ok(digits.collect::<Vec<_>>().concat())
    }
}
