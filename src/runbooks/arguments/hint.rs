//! Owns the hints and completions that a form shows while an answer is typed. An argument names the
//! functions that provide them; a form knows only these types.

use super::Answers;
use rmqtop_model::{Model, Moment};

/// The answers so far, and the cluster model.
#[derive(Debug, Clone, Copy)]
pub struct Typing<'a> {
    /// Every answer so far, valid or not.
    pub answers: &'a Answers,
    /// The cluster model.
    pub model: &'a Model,
    /// The current time.
    pub now: Moment,
}

/// A hint about an answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Hint {
    /// A fact, which is only shown while the answer is edited.
    Fact(String),
    /// The answer's effect on the cluster, shown until the form is complete.
    Effect(String),
    /// A possible mistake.
    Doubt(String),
    /// Where the fault is: the position of a character, from 1.
    Fault(usize),
}

/// A completion of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Completion {
    /// The text before the cursor once it is accepted.
    pub text: String,
    /// The completion to offer.
    pub word: String,
}
