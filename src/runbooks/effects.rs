//! What a plan does to the cluster, its clients and their messages.

pub(crate) mod blast;
pub mod boot;
pub mod disruption;
pub(crate) mod effect;
pub(crate) mod forecast;
pub(crate) mod late_losses;
pub mod named_losses;
pub mod reloads;
pub mod side_effects;
pub(crate) mod survey;
mod traces;
mod volatile;
