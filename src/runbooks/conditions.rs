//! What must hold: the checks before a plan, the questions around each step, and the judges that answer both.

pub mod checks;
pub(crate) mod contained;
pub mod facts;
pub(crate) mod judge;
pub(crate) mod judgement;
pub(crate) mod question;
pub(crate) mod requirements;
pub mod rights;
pub mod startability;
pub(crate) mod unmanaged;
