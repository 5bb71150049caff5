//! The requests for the previews below the lists. A pane may stay open for days, and its selection moves with every
//! key, so these are much rarer than those for open details.

use crate::state::App;
use crate::state::preview::{HOSTS, NODES};
use rmqtop_model::{Access, Moment, NodeState, SourceKind, Subject};
use std::time::Duration;

/// How long the selection must stay on a node before that node is asked.
const DWELL: Duration = Duration::from_millis(300);
/// A node inspects all its processes to break down its memory.
const MEMORY_INTERVAL: Duration = Duration::from_secs(60);
const LIST_INTERVAL: Duration = Duration::from_secs(10);
/// More connections are not listed merely to count them.
const MOST_CONNECTIONS: u64 = 1000;

impl App {
    /// The selected node, while its memory breakdown is due.
    pub(super) fn node_due_for_preview(&mut self, now: Moment) -> Option<Subject> {
        let selected = self
            .previewed(NODES, now)
            .filter(|_| self.modals.is_empty());
        self.asked
            .selection
            .take_if(|(before, _)| Some(&*before) != selected.as_ref());
        let selected = selected?;
        let since = self
            .asked
            .selection
            .get_or_insert((selected.clone(), now))
            .1;
        let model = &self.model;
        let answered_at = model
            .inside
            .of(&selected)
            .and_then(|reading| reading.seen_at().max(reading.failed_at()));
        let is_due = now.since(since) >= DWELL
            && answered_at.is_none_or(|at| now.since(at) >= MEMORY_INTERVAL)
            && model.sees_members()
            && model.is_member(&model.node_of(&selected)?, now) != Some(false)
            && model.node(&model.node_of(&selected)?, now).state == NodeState::Running;
        is_due.then_some(selected)
    }

    /// Usage is read when somebody selects a node, and not again while it stays selected.
    pub(super) fn usage_due_for_preview(&self, now: Moment) -> Option<SourceKind> {
        let (_, since) = self.asked.selection.as_ref()?;
        let answered_at = self.model.usage.seen_at().max(self.model.usage.failed_at());
        let is_due = now.since(*since) >= DWELL
            && answered_at.is_none_or(|at| {
                at < *since && now.since(at) >= MEMORY_INTERVAL && now.since(*since) < LIST_INTERVAL
            });
        (is_due && self.model.sees_members() && self.model.is_usage_cheap(now))
            .then_some(SourceKind::Usage)
    }

    /// The source that is due for all rows of the pane, whichever is selected.
    pub(super) fn list_due_for_preview(&self, now: Moment) -> Option<SourceKind> {
        let model = &self.model;
        let is_due = |kind, host| {
            model
                .source(kind, host)
                .is_none_or(|status| now.since(status.attempted_at) >= LIST_INTERVAL)
        };
        let mut hosts = model.inventory.hosts.iter();
        if self.pane().name() == HOSTS && self.opened().is_none() {
            return hosts
                .any(|host| {
                    host.access != Access::None
                        && model.answers_ssh(&host.name)
                        && is_due(SourceKind::Logs, &host.name)
                })
                .then_some(SourceKind::Logs);
        }
        let needs_connections = self.pane().name() == NODES
            && model
                .members()
                .iter()
                .any(|node| !self.counts_own_clients(node))
            && model
                .connection_count(now)
                .is_some_and(|count| count <= MOST_CONNECTIONS);
        (needs_connections && is_due(SourceKind::Connections, &hosts.next()?.name))
            .then_some(SourceKind::Connections)
    }
}
