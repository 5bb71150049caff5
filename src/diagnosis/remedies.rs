//! What to do about a finding.

pub(crate) mod client_remedy;
pub(crate) mod next;
pub(crate) mod remedy;
