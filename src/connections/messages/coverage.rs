//! What a run asks of its operations on messages beyond the plan's counts, and what they report as left out. The
//! executor makes one for each run, and ends the run as partial if anything was reported.

use rmqtop_model::Tapped;
use std::sync::{Arc, Mutex, PoisonError};

#[derive(Debug, Clone, Default)]
pub struct Coverage {
    /// Whether the operator asked for all messages. The plan's count comes from statistics, which lag.
    pub wants_all: bool,
    pub gaps: Arc<Mutex<Vec<String>>>,
    /// The AMQP address that the current step has used without proof.
    pub unproved: Arc<Mutex<Option<String>>>,
    /// What a tap has seen, until the run passes it on.
    pub tapped: Arc<Mutex<Vec<Tapped>>>,
}

impl Coverage {
    /// Records that something was left out.
    pub fn report(&self, gap: String) {
        self.gaps
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(gap);
    }

    pub fn pass_on(&self, tapped: Tapped) {
        self.tapped
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(tapped);
    }

    pub fn take_tapped(&self) -> Vec<Tapped> {
        std::mem::take(&mut self.tapped.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn believe(&self, address: String) {
        *self.unproved.lock().unwrap_or_else(PoisonError::into_inner) = Some(address);
    }

    /// What the result of a step must add if its address was not proved.
    pub fn take_doubt(&self) -> Option<String> {
        let address = self
            .unproved
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()?;
        Some(format!(
            "rmqtop could not prove that {address} belongs to this cluster, and took your word"
        ))
    }

    /// Everything that was left out since the last call, as one sentence.
    pub fn take_shortfall(&self) -> Option<String> {
        let gaps = std::mem::take(&mut *self.gaps.lock().unwrap_or_else(PoisonError::into_inner));
        (!gaps.is_empty()).then(|| gaps.join("; "))
    }
}
