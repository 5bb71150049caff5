//! Owns a cause of a finding. One that the evidence only suggests says what would prove it wrong.

use serde::Serialize;

/// Why something is wrong, or what to check next.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cause {
    /// The sentence.
    #[serde(rename = "cause")]
    pub words: String,
    /// The observation that would rule it out; `None` if the evidence proves it.
    pub wrong_if: Option<String>,
}

impl Cause {
    /// A cause that the evidence suggests, but does not prove.
    pub(super) fn suspected(words: impl Into<String>, wrong_if: impl Into<String>) -> Self {
        Self {
            words: words.into(),
            wrong_if: Some(wrong_if.into()),
        }
    }
}

impl From<String> for Cause {
    fn from(words: String) -> Self {
        let wrong_if = None;
        Self { words, wrong_if }
    }
}

impl From<&str> for Cause {
    fn from(words: &str) -> Self {
        words.to_owned().into()
    }
}
