//! The dialog of a refusal. The released `Modal::Refused` has room only for its text, so one whose advice names
//! runbooks is a `Modal::Advised`.

use super::{Modal, Scroll};
use crate::runbook::advice::Suggestion;
use crate::runbook::plan::Refusal;
use crate::runbook::refused::Refused;
use crate::runbook::side_effects::is_refused_for_loss;

/// A refusal, with the runbooks that its keys can plan.
#[derive(Debug, Clone)]
pub struct AdvisedRefusal {
    pub(crate) refusal: Refusal,
    pub(in crate::app) runbooks: Vec<Suggestion>,
}

impl Modal {
    pub(in crate::app) fn refusing(refused: Refused) -> Self {
        let advice = refused.instead.iter();
        let runbooks: Vec<Suggestion> = advice
            .flat_map(|advice| advice.runbooks().to_vec())
            .collect();
        let refusal = Refusal::from(refused);
        if runbooks.is_empty() {
            Self::Refused(Box::new(refusal), Scroll::default())
        } else {
            Self::Advised(
                Box::new(AdvisedRefusal { refusal, runbooks }),
                Scroll::default(),
            )
        }
    }

    pub(in crate::app) fn refusal(&self) -> Option<&Refusal> {
        if let Self::Refused(refusal, _) = self {
            Some(refusal)
        } else if let Self::Advised(advised, _) = self {
            Some(&advised.refusal)
        } else {
            None
        }
    }

    pub(in crate::app) fn is_refusal(&self) -> bool {
        self.refusal().is_some()
    }

    /// Whether it is a refusal that accepting the loss would lift.
    pub(in crate::app) fn is_refused_for_loss(&self) -> bool {
        self.refusal()
            .is_some_and(|refusal| is_refused_for_loss(&refusal.preflight))
    }
}
