//! The routes that end with temporary queues: auto-delete exchanges, and the ways of other queues' dead letters. Used
//! by `queues`.

use super::{Analysis, Precaution, Risk, SideEffects, qualified};
use crate::loss::Fate;
use crate::loss::arrival::span;
use crate::routing::route_trace::exchange_label;
use crate::routing::routes::Key;
use crate::routing::topology::Topology;
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::text::words::some;
use rmqtop_model::{Bound, QueueName, VhostName, VhostReport};
use std::collections::{BTreeMap, BTreeSet};

impl Analysis<'_> {
    /// Judges what leads to the queues of `vhost` that are in `ending`.
    pub(super) fn judge_routes(
        &self,
        (vhost, topology): (&VhostName, &Topology),
        ending: &BTreeSet<&QueueName>,
        effects: &mut SideEffects,
    ) {
        if ending.is_empty() {
            return;
        }
        effects.needs_exchanges = true;
        self.judge_dead_letter_routes(topology, ending, effects);
        if !self.exposure.with_auto_delete_exchanges.contains(vhost) {
            return;
        }
        let Some(report) = self.model.vhost_report(vhost) else {
            effects.needs_routes.insert(vhost.clone());
            return;
        };
        for exchange in vanishing_exchanges(report, ending) {
            let name = qualified(&(vhost.clone(), QueueName::new(exchange)));
            effects.risk(Risk::Exchanges, &name);
        }
    }

    /// Judges the queues of `topology` that hold messages, and outlast those in `ending`.
    fn judge_dead_letter_routes(
        &self,
        topology: &Topology,
        ending: &BTreeSet<&QueueName>,
        effects: &mut SideEffects,
    ) {
        for queue in topology.all_queues() {
            let Some(dead_letter) = &queue.settings.dead_letter else {
                continue;
            };
            let is_empty = queue.row.figures().messages == Some(0);
            if is_empty || dead_letter.is_at_least_once || ending.contains(queue.name()) {
                continue;
            }
            let Some(routes) = &topology.routes else {
                effects.needs_routes.insert(queue.row.vhost.clone());
                return;
            };
            let key = dead_letter.key.as_deref().map_or(Key::Any, Key::Exact);
            let mut reached = routes.route(&dead_letter.exchange, &[key], None);
            reached.retain(|name, _| !is_tap(name.0.raw()));
            if reached.is_empty() || !reached.keys().all(|name| ending.contains(name)) {
                continue;
            }
            match queue.settings.ttl {
                Some(ttl) if !self.is_flowing(queue) && !self.is_repair() => {
                    let cause = format!(
                        "they expire after {}, and its dead-letter exchange {} leads only to temporary queues that \
                         end: {}",
                        span(ttl),
                        exchange_label(&dead_letter.exchange),
                        some(reached.keys())
                    );
                    effects.lose(queue, Fate::Unknown, cause, Precaution::Consume);
                }
                Some(_) | None => {
                    let name = qualified(&queue.id());
                    effects.risk(Risk::DeadLetterRoute, &name);
                    effects.queues.insert(name.to_string(), queue.id());
                }
            }
        }
    }
}

/// An auto-delete exchange goes with its last binding, and may be the last one of another.
fn vanishing_exchanges<'r>(
    report: &'r VhostReport,
    ending: &BTreeSet<&QueueName>,
) -> BTreeSet<&'r str> {
    let mut targets: BTreeMap<&str, Vec<&Bound>> = BTreeMap::new();
    for binding in &report.bindings {
        targets
            .entry(&binding.source)
            .or_default()
            .push(&binding.to);
    }
    let mut gone = BTreeSet::new();
    loop {
        let before = gone.len();
        for exchange in report
            .exchanges
            .iter()
            .filter(|exchange| exchange.is_auto_delete)
        {
            let ends = |target: &&Bound| match target {
                Bound::Queue(queue) => ending.contains(queue),
                Bound::Exchange(next) => gone.contains(next.as_str()),
            };
            if targets
                .get(exchange.name.as_str())
                .is_some_and(|all| all.iter().all(ends))
            {
                gone.insert(exchange.name.as_str());
            }
        }
        if gone.len() == before {
            return gone;
        }
    }
}
