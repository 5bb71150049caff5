//! Why a finding is there: its proof, the finding that explains it, and what changed just before.

pub(crate) mod cause;
pub(crate) mod changed;
pub(crate) mod footprints;
pub(crate) mod links;
pub(crate) mod stall;
pub(crate) mod vip_move;
