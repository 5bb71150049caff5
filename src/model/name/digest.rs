//! Owns the digest of a file.

use super::NameError;
use crate::model::text::Shown;
use serde::{Deserialize, Serialize};

/// SHA-256 of a file, in hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Digest(pub(super) Box<str>);

impl Digest {
    /// The digest of this text.
    pub fn of(text: &str) -> Self {
        let digest = ring::digest::digest(&ring::digest::SHA256, text.as_bytes());
        let digits = digest.as_ref().iter().map(|byte| format!("{byte:02x}"));
        Self(digits.collect::<String>().into())
    }

    /// Validates 64 lower-case digits.
    ///
    /// # Errors
    ///
    /// If the text is anything else.
    pub fn parse(text: &str) -> Result<Self, NameError> {
        let is_digit = |c: char| matches!(c, '0'..='9' | 'a'..='f');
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
