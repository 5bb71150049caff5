//! Owns the short memory of the evidence on each member. Nearly every finding and widget asks for the
//! state of the members, and gathering the evidence anew was most of their work.

use super::MemberEvidence;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::NodeName;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

type KnownEvidence = Vec<(NodeName, Moment, Arc<MemberEvidence>)>;

/// `Some` only during `Model::remembering`, which borrows the model, so it cannot be outdated.
#[derive(Debug, Default)]
pub(crate) struct Memo(Mutex<Option<KnownEvidence>>);

impl Clone for Memo {
    /// A copy of the model can be changed, so it starts without a memory.
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Memo {
    fn get(&self) -> MutexGuard<'_, Option<KnownEvidence>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Model {
    /// Runs `work`, during which the evidence on each member is gathered only once. The result is the same.
    pub fn remembering<T>(&self, work: impl FnOnce() -> T) -> T {
        self.memo.get().get_or_insert_default();
        let result = work();
        *self.memo.get() = None;
        result
    }

    /// Everything that is known about `name` now.
    pub(super) fn evidence(&self, name: &NodeName, now: Moment) -> Arc<MemberEvidence> {
        let is_it = |(known, at, _): &&(NodeName, Moment, _)| known == name && *at == now;
        if let Some((_, _, evidence)) = self.memo.get().iter().flatten().find(is_it) {
            return Arc::clone(evidence);
        }
        let evidence = Arc::new(self.gather_evidence(name, now));
        if let Some(gathered) = self.memo.get().as_mut() {
            gathered.push((name.clone(), now, Arc::clone(&evidence)));
        }
        evidence
    }
}
