//! Why an action is refused, and what to do next. Planners and the engine pass this on; `released` words it as the
//! public `Refusal`.

use super::advice::Advice;
use super::plan::Preflight;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refused {
    /// The requested action.
    pub action: String,
    /// The first reason, in one sentence.
    pub reason: String,
    /// All checks that were made, with their answers.
    pub preflight: Vec<Preflight>,
    /// What to do instead, or first.
    pub instead: Option<Advice>,
    /// Whether the answer may change later without anybody acting.
    pub may_pass: bool,
}
