//! How a command reaches its program: quoted, over SSH, in a container, or through a probe.

pub mod argv;
mod container;
pub mod delivery;
pub mod probe;
pub(crate) mod script_call;
