//! The log of what has changed between readings, and the rule by which one fault may explain another.

pub(crate) mod causality;
pub mod change;
pub(crate) mod change_log;
mod detection;
mod relevance;
pub mod span;
pub(crate) mod splits;
mod wording;
