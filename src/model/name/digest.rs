//! Owns the digests of files and of messages.

use super::NameError;
use crate::messages::Message;
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::fmt;

/// SHA-256 of a file, in hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Digest(pub(super) Box<str>);

impl Digest {
    /// The digest of this text.
    pub fn of(text: &str) -> Self {
        Self(sha256(&[text.as_bytes()]).into())
    }

    /// Validates 64 lower-case digits.
    ///
    /// # Errors
    ///
    /// If the text is anything else.
    pub fn parse(text: &str) -> Result<Self, NameError> {
        if text.len() == 64 && text.chars().all(is_digit) {
            Ok(Self(text.into()))
        } else {
            Err(NameError::Digest(Shown::new(text)))
        }
    }

    /// Whether it is the digest of an empty file, which also means a missing file.
    pub fn is_of_nothing(&self) -> bool {
        &*self.0 == "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    }

    /// The digits.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Identifies a message by its contents, since AMQP gives it no name: twelve hexadecimal digits of a
/// SHA-256. Messages that are equal in everything have the same one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct MessageDigest(String);

impl MessageDigest {
    const DIGITS: usize = 12;

    /// The digest of a message with this envelope (address, properties, headers) and body.
    pub fn of(envelope: &str, body: &[u8]) -> Self {
        let mut digits = sha256(&[envelope.as_bytes(), body]);
        digits.truncate(Self::DIGITS);
        Self(digits)
    }
}

/// Tells identical messages apart by their order: the first keeps its digest, and each later one gets its own.
#[derive(Debug, Default)]
pub struct Duplicates(std::collections::BTreeMap<String, u64>);

impl Duplicates {
    /// The digest of the next message with this content.
    pub fn next(&mut self, content: &MessageDigest) -> MessageDigest {
        let earlier = self.0.entry(content.0.clone()).or_default();
        *earlier += 1;
        match *earlier {
            1 => content.clone(),
            nth => MessageDigest::of(&content.0, &nth.to_be_bytes()),
        }
    }

    /// Gives each of these messages, which are in their queue's order, its own digest.
    pub fn tell_apart(messages: &mut [Message]) {
        let mut duplicates = Self::default();
        for message in messages {
            message.digest = duplicates.next(&message.digest);
        }
    }
}

impl TryFrom<String> for MessageDigest {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        if text.len() == Self::DIGITS && text.chars().all(is_digit) {
            return Ok(Self(text));
        }
        Err(format!(
            "`{}` is not a digest as queue-look shows it",
            text.escape_debug()
        ))
    }
}

impl fmt::Display for MessageDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn sha256(parts: &[&[u8]]) -> String {
    let mut all = ring::digest::Context::new(&ring::digest::SHA256);
    for part in parts {
        all.update(part);
    }
    let digest = all.finish();
    let digits = digest.as_ref().iter().map(|byte| format!("{byte:02x}"));
    digits.collect()
}

fn is_digit(c: char) -> bool {
    matches!(c, '0'..='9' | 'a'..='f')
}
