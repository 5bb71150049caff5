//! The dialog of a refusal.

use super::{Modal, Scroll};
use rmqtop_runbooks::Refusal;
use rmqtop_runbooks::effects::side_effects::is_refused_for_loss;

impl Modal {
    pub(crate) fn refusing(refusal: Refusal) -> Self {
        Self::Refused(Box::new(refusal), Scroll::default())
    }

    pub(crate) fn refusal(&self) -> Option<&Refusal> {
        if let Self::Refused(refusal, _) = self {
            Some(refusal)
        } else {
            None
        }
    }

    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused(..))
    }

    /// Whether it is a refusal that accepting the loss would lift.
    pub(crate) fn is_refused_for_loss(&self) -> bool {
        matches!(self, Self::Refused(refusal, _) if is_refused_for_loss(&refusal.preflight))
    }
}
