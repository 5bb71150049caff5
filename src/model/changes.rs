//! What has changed between two readings, and the rule by which one fault may explain another.

pub(crate) mod causality;
pub mod change_log;
pub mod span;
