//! Owns the short message in the footer: what was just done, or why it was not. It disappears by
//! itself.

use rmqtop_model::Moment;
use std::time::Duration;

/// How long a message stays.
const STAYS: Duration = Duration::from_secs(8);

/// A message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// The text.
    pub words: String,
    /// Its kind.
    pub tone: Tone,
    at: Moment,
}

/// The kind of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// For information.
    Plain,
    /// A request was refused.
    Refused,
    /// An important change.
    News,
}

impl Notice {
    /// A message that is shown from now on.
    pub fn new(tone: Tone, words: impl Into<String>, at: Moment) -> Self {
        Self {
            words: words.into(),
            tone,
            at,
        }
    }

    /// Whether it is still shown.
    pub fn is_shown(&self, now: Moment) -> bool {
        now.since(self.at) < STAYS
    }
}
