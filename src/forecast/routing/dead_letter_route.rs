//! Where one message goes if its queue rejects it or lets it expire.

use super::route_trace::exchange_label;
use super::routes::{Chance, Key, Routes};
use super::topology::{Queue, Topology};
use crate::loss::arrival::span;
use rmqtop_model::definitions::vhost::is_tap;
use rmqtop_model::text::words::some;
use serde_json::{Map, Value};

impl Topology {
    /// Where a dead letter of `queue` goes, and on through the queues in which it only waits. It has expired in those
    /// that it has `passed`.
    pub(super) fn dead_letters(
        &self,
        routes: &Routes,
        queue: &Queue,
        (keys, headers): (&[Key<'_>], &Map<String, Value>),
        passed: &[&Queue],
    ) -> String {
        let Some(target) = &queue.settings.dead_letter else {
            return "is dropped".to_owned();
        };
        let own = target.key.as_deref().map(|key| [Key::Exact(key)]);
        let keys = own.as_ref().map_or(keys, |it| it.as_slice());
        let (exchange, reach) = (
            exchange_label(&target.exchange),
            routes.route(&target.exchange, keys, Some(headers)),
        );
        let next: Vec<&Queue> = reach
            .keys()
            .filter(|name| !is_tap(name.0.raw()))
            .filter_map(|name| self.queue(name))
            .collect();
        let passed = [passed, &[queue]].concat();
        let has_passed =
            |queue: &Queue| passed.iter().any(|earlier| earlier.name() == queue.name());
        let is_cycle = |queue: &&Queue| has_passed(queue) && queue.settings.ttl.is_some();
        if !next.is_empty() && next.iter().all(is_cycle) {
            let first = some(next.iter().map(|queue| queue.name()));
            return format!(
                "is dropped: {exchange} leads back to {first}, and only a message that a consumer rejected may go round"
            );
        }
        if next.is_empty() {
            let fate = if target.is_at_least_once {
                "is held back"
            } else {
                "is dropped"
            };
            let why = if routes.has_exchange(&target.exchange) {
                "routes it nowhere"
            } else {
                "does not exist"
            };
            return format!("{fate}: {exchange} {why}");
        }
        let verb = if reach.values().all(|it| *it == Chance::Always) {
            "goes"
        } else {
            "may go"
        };
        let mut parts = vec![format!(
            "{verb} through {exchange} to {}",
            some(next.iter().map(|it| it.name()))
        )];
        if reach.contains_key(queue.name()) || next.iter().any(is_cycle) {
            parts.push("one that expires is dropped instead of coming back".to_owned());
        }
        let waiting = next
            .iter()
            .filter(|it| (passed.len() == 1 || next.len() == 1) && !has_passed(it));
        parts.extend(waiting.filter_map(|it| {
            let (ttl, then) = (
                it.settings.ttl?,
                self.dead_letters(routes, it, (keys, headers), &passed),
            );
            Some(format!("after {} in {} it {then}", span(ttl), it.name()))
        }));
        parts.join("; ")
    }
}
