//! Why an action is refused, and what to do next.

use super::Advice;
use crate::plan::Preflight;
use serde::Serialize;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{reason}")]
pub struct Refusal {
    /// The requested action.
    pub action: String,
    /// The first reason, in one sentence.
    pub reason: String,
    /// All checks that were made, with their answers.
    pub preflight: Vec<Preflight>,
    /// What to do instead, or first.
    pub instead: Option<Advice>,
    /// Whether the answer may change later without anybody acting.
    #[serde(skip)]
    pub may_pass: bool,
}

impl Refusal {
    /// The sentence of `instead`.
    pub fn advice(&self) -> Option<&str> {
        self.instead.as_ref().map(Advice::words)
    }
}
