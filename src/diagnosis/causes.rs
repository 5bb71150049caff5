//! Why something is wrong: its proof, what explains it, and what changed just before.

pub(crate) mod cause;
pub(crate) mod changed;
pub(crate) mod linker;
pub(crate) mod mechanisms;
pub mod of_change;
pub(crate) mod present;
pub(crate) mod roots;
pub(crate) mod stall;
pub(crate) mod vip_move;
