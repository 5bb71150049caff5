//! Tracks which sources the surveys are waiting for, so that a slow plan can show its progress.

use super::Fleet;
use rmqtop_model::SourceKind;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

#[derive(Debug, Default)]
pub(super) struct Pending(Mutex<Vec<Weak<SourceKind>>>);

impl Pending {
    /// Lists `kind` until `query` ends or is cancelled.
    pub(super) async fn during<T>(&self, kind: SourceKind, query: impl Future<Output = T>) -> T {
        let entry = Arc::new(kind);
        self.entries().push(Arc::downgrade(&entry));
        query.await
    }

    pub(super) fn kinds(&self) -> Vec<SourceKind> {
        let entries = self.entries();
        let open = entries.iter().filter_map(Weak::upgrade);
        let mut kinds: Vec<SourceKind> = open.map(|kind| *kind).collect();
        kinds.sort_unstable();
        kinds.dedup();
        kinds
    }

    fn entries(&self) -> MutexGuard<'_, Vec<Weak<SourceKind>>> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|entry| entry.strong_count() > 0);
        entries
    }
}

impl Fleet {
    /// Lists `kind` as pending during a wait that is no survey.
    pub async fn awaiting<T>(&self, kind: SourceKind, wait: impl Future<Output = T>) -> T {
        self.pending.during(kind, wait).await
    }
}
