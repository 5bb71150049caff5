//! Which policy is in force on each queue, and what a change of policies would do.

pub mod guide;
pub mod in_force;
pub(crate) mod losses;
pub(crate) mod safeguard;
pub mod usage;
