//! The queues whose counts a run has outdated. The brokers' statistics follow only after some seconds.

use crate::state::App;
use rmqtop_model::{Moment, QueueRow, RunId, Subject};
use rmqtop_runbooks::Action;
use std::time::Duration;

/// Two rounds of the statistics, and a poll.
const SETTLING: Duration = Duration::from_secs(14);

#[derive(Debug, Clone, Default)]
pub(crate) struct Refreshing {
    /// Each row as it was when the run ended.
    rows: Vec<QueueRow>,
    until: Option<Moment>,
}

impl Refreshing {
    /// Whether this row still has the count from before the end of the run.
    pub(crate) fn has(&self, row: &QueueRow, now: Moment) -> bool {
        let is_old = |old: &QueueRow| {
            old.name == row.name
                && old.vhost == row.vhost
                && old.figures().ready == row.figures().ready
        };
        self.until.is_some_and(|until| now < until) && self.rows.iter().any(is_old)
    }
}

impl App {
    /// The queues whose messages this run has changed.
    pub(super) fn changed_queues(&self, id: &RunId) -> Vec<Subject> {
        let Some(run) = self.runs.get(id).filter(|run| run.has_sent()) else {
            return Vec::new();
        };
        let action = &run.record.plan.action;
        let only_reads = matches!(
            action,
            Action::QueueLook { .. } | Action::QueueExport { remove: None, .. }
        );
        if only_reads || run.record.plan.is_tap() {
            return Vec::new();
        }
        (action.requirements().looks_into)(action)
    }

    pub(super) fn await_counts(&mut self, id: &RunId, now: Moment) {
        let queues = self.changed_queues(id);
        let rows: Vec<_> = queues
            .iter()
            .filter_map(|queue| self.model.queue_row(queue))
            .cloned()
            .collect();
        if !rows.is_empty() {
            self.refreshing = Refreshing {
                rows,
                until: Some(now.later(SETTLING)),
            };
        }
    }
}
