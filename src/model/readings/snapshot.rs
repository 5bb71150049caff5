//! A compact copy of the model, for looking back. The console keeps more than a hundred of them.

use super::source_status::SourceStatus;
use crate::collections::IntoTree;
use crate::model::Model;
use std::sync::Arc;

/// The model at one moment. It can be shown, but not judged again: it lacks what only findings are made from.
#[derive(Debug, Clone)]
pub struct Snapshot {
    model: Model,
    sources: Box<[Arc<SourceStatus>]>,
}

impl Snapshot {
    /// What has not changed since `previous` is shared with it.
    pub fn new(mut model: Model, previous: Option<&Self>) -> Self {
        model.refusals.clear();
        model.counter_history.clear();
        model.trends.clear();
        model.changes.forget_last_states();
        model.logs.forget_entries();
        let earlier = previous.map_or_default(|previous| &*previous.sources);
        let statuses = std::mem::take(&mut model.sources).into_values();
        let sources = statuses.map(|status| {
            let same = earlier.iter().find(|earlier| ***earlier == status);
            same.cloned().unwrap_or_else(|| Arc::new(status))
        });
        Self {
            sources: sources.collect(),
            model,
        }
    }

    /// Whether it has a list of queues.
    pub fn has_queues(&self) -> bool {
        self.model.queues.last().is_some()
    }

    /// Gives its lists of queues, clients and other resources to `model`.
    pub fn share_lists(&self, model: &mut Model) {
        model.take_lists(&self.model);
    }

    /// The model of that moment, with those log entries of the time that `live` still has.
    pub fn restore(&self, live: &Model) -> Model {
        let mut model = self.model.clone();
        let statuses = self.sources.iter().map(Arc::as_ref);
        model.sources = statuses
            .map(|status| (status.source.key(), status.clone()))
            .into_map();
        model.logs.restore_entries(&live.logs);
        model
    }
}
