//! Keeps two operators from changing a cluster at once: one lock on this machine, and one on each host.

pub(crate) mod hosts;
pub(crate) mod machine;
