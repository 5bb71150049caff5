//! What an operator can ask for. The table in `catalog` declares `Action`; this module says what an action acts on,
//! and has the types of the arguments that several runbooks share.

mod manner;
mod target;

pub use crate::catalog::{Action, Runbook};
pub use manner::{
    Harm, MoveTarget, PackageManner, Patience, Removal, ReplayInto, RestartManner, Selection,
    ServerManner, ServiceOrder, StopManner,
};
pub use target::ActsOn;

use rmqtop_model::StartFault;

impl Runbook {
    /// The one that fixes a start that failed in this way.
    pub fn fixing(fault: StartFault) -> Option<Self> {
        if fault == StartFault::Forgotten {
            Some(Self::Rejoin)
        } else if fault == StartFault::Cookie {
            Some(Self::CookieAlign)
        } else {
            None
        }
    }
}
