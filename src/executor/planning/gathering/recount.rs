//! Counts anew the queues that have no copy outside the members on which a plan works. A list has their statistics,
//! and those say 0 for the first seconds of a queue, however much it holds (seen on 3.9.9). Used by `gathering`.

use crate::engine::Engine;
use rmqtop_forecast::outage::impact;
use rmqtop_model::{
    IntoTree, Model, Moment, NodeName, NodeState, QueueFigures, QueueId, QueueRow, QueueType, clock,
};
use rmqtop_runbooks::Action;
use rmqtop_runbooks::conditions::facts;
use std::collections::BTreeSet;

impl Engine {
    /// Asks nothing if every queue has a copy elsewhere, or if the list is too long to have statistics.
    pub(super) async fn recount(&self, action: &Action, model: &mut Model) {
        if !facts::takes_members_out(action) || model.counts_apart {
            return;
        }
        let exposed = exposed(action, model, clock::now());
        let listed = model.queues.last().zip(model.queues.seen_at());
        let Some((page, at)) =
            listed.filter(|_| !exposed.is_empty() && model.queues.failure().is_none())
        else {
            return;
        };
        let mut page = page.clone();
        let counting = async { self.fleet.exposure().await?.counts().await };
        // Without the counts, `update` calls every empty queue uncounted.
        let counts = counting.await.unwrap_or_default();
        for row in &mut page.rows {
            let id = (row.vhost.clone(), row.name.clone());
            if exposed.contains(&id) {
                update(row, counts.get(&id).map(|queue| queue.report.figures));
            }
        }
        model.queues.succeed(page, at);
    }
}

/// The queues that live on one running member only: that of the action, or any.
fn exposed(action: &Action, model: &Model, now: Moment) -> BTreeSet<QueueId> {
    let is_meant = |node: &NodeName| action.node().is_none_or(|target| target == node);
    let nodes = model.nodes(now);
    let running = nodes
        .iter()
        .filter(|view| view.state == NodeState::Running && is_meant(&view.name));
    running
        .flat_map(|view| impact::deleted_with(model, &view.name, now))
        .map(|row| (row.vhost.clone(), row.name.clone()))
        .into_set()
}

/// Only a classic queue counts when it is asked. Any other zero may be older than the messages, so it is unknown.
fn update(row: &mut QueueRow, counted: Option<QueueFigures>) {
    let sampled = row.figures();
    let is_classic = row.queue_type == Some(QueueType::Classic);
    let current = match counted.filter(|figures| is_classic && figures.messages.is_some()) {
        Some(figures) => figures,
        None if sampled.messages == Some(0) => QueueFigures::default(),
        None => return,
    };
    row.count(QueueFigures {
        messages: current.messages,
        ready: current.ready,
        unacknowledged: current.unacknowledged,
        bytes: sampled
            .bytes
            .filter(|_| current.messages == sampled.messages),
        ..sampled
    });
}
