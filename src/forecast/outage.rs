//! What is lost or unavailable when members, connections or links stop, and how many may still fail.

pub(crate) mod disruption;
pub mod impact;
mod pause;
pub mod redundancy;
pub mod side_effects;
