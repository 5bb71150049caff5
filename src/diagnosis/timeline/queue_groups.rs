//! Follows the queues behind Q1 and Q2. These findings group queues by their missing members, so one of them can close
//! only because its queues have moved to another, as when a second member stops.

use crate::findings::{FindingReport, Severity};
use crate::rules::queues::availability::queue_group;
use rmqtop_model::queues::{absent, trouble};
use rmqtop_model::{Model, Moment, Subject};
use std::collections::{BTreeMap, BTreeSet};

/// The fingerprints of the queues behind each finding, by its id and subject, in the last list.
#[derive(Debug, Clone, Default)]
pub(super) struct QueueGroups {
    generation: u64,
    groups: BTreeMap<(&'static str, Subject), BTreeSet<u64>>,
}

impl QueueGroups {
    /// How bad the queues of a closed finding are now, unless one of them has got better.
    pub(super) fn lasting_severity(
        &self,
        closed: &FindingReport,
        model: &Model,
        now: Moment,
    ) -> Option<Severity> {
        let mut groups = self.groups.iter();
        let (_, queues) =
            groups.find(|((id, subject), _)| *id == closed.id && *subject == closed.subject)?;
        let rows = model.queue_rows(now).0.iter();
        rows.filter(|row| queues.contains(&row.fingerprint()))
            .map(|row| trouble(row).map(|trouble| queue_group(model, &trouble, &[]).1))
            .min()
            .flatten()
            .filter(|mildest| *mildest >= closed.severity)
    }

    pub(super) fn update(&mut self, model: &Model, now: Moment) {
        let generation = model.queues.generation();
        if std::mem::replace(&mut self.generation, generation) == generation {
            return;
        }
        self.groups.clear();
        for row in model.queue_rows(now).0 {
            if let Some(trouble) = trouble(row) {
                let (rule, _, subject) = queue_group(model, &trouble, &absent(row));
                let group = self.groups.entry((rule.id(), subject)).or_default();
                group.insert(row.fingerprint());
            }
        }
    }
}
