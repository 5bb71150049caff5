//! Why a finding is there: its proof, the finding that explains it, and what changed just before.

pub(crate) mod cause;
pub(crate) mod footprints;
pub(crate) mod just_before;
pub(crate) mod links;
pub(crate) mod stall;
