//! Owns the outcome of a move into a queue, and the ways in which any message changes when it is
//! published again.

use super::arrival::{Excess, Flow, Forecast, span};
use super::{Fate, Outcome};
use crate::routing::route_trace::exchange_label;
use crate::routing::routes::{Chance, Key};
use crate::routing::topology::{Load, Queue, Topology};
use rmqtop_model::queues::retention::LONG_ENOUGH;
use rmqtop_model::{Death, QueueKind, QueueName};
use std::time::Duration;

/// What publishing a message again changes, whatever the destination.
pub const REPUBLISHING: &str = "each is published anew: its own TTL starts again, and it loses its delivery count and its BCC keys";

/// The broker refuses a `user_id` that is not the publisher's own.
pub const FOREIGN_USER_ID: &str = "a user_id that names another user is removed";

/// What a message of another protocol loses when it is replaced by what AMQP 0-9-1 shows of it.
pub const CONVERSION: &str = "a message from AMQP 1.0, MQTT or a stream client loses fields such as subject, \
     and its ids become text";
/// What putting a message back can do, even where that does not count as a delivery.
pub const PAST_LIMIT: &str =
    "a message that is past a lowered delivery limit is replaced by a copy at the end";
/// What a quorum queue does from 4.4, unlike a classic one.
pub const SCHEDULING: &str =
    "a quorum queue holds a message back until the time in its header x-opt-delivery-time";

impl Topology {
    /// What happens if `load` is moved to the end of `to`.
    pub fn move_into(&self, to: &Queue, load: Load) -> Outcome {
        let (name, mut outcome) = (to.name(), self.publish_into(to, load));
        if self.strands_own_name(to) {
            let cause = format!(
                "the dead-letter exchange of {name} may not route the routing key {name}: a moved \
                 message whose own key it does not route either would be dropped if it is rejected or \
                 expires there"
            );
            outcome.note(name, Fate::Kept, load.messages, cause);
        }
        outcome
    }

    /// What happens if `load` is published to the end of `to`, with the queue's name as its key.
    pub fn publish_into(&self, to: &Queue, load: Load) -> Outcome {
        let (name, messages) = (to.name(), load.messages);
        let mut forecast = Forecast::new(self);
        forecast.arrive(to, &Flow::new(load, Key::Exact(name.0.raw())));
        let mut outcome = forecast.outcome;
        let mut note = |fate, cause| outcome.note(name, fate, messages, cause);
        if to.row.durable == Some(false) {
            note(
                Fate::Kept,
                format!("{name} is not durable: a restart of its node loses them"),
            );
        }
        if to.auto_delete == Some(true) {
            note(
                Fate::Kept,
                format!("{name} is deleted with them when its last consumer goes"),
            );
        }
        if to.settings.kind == QueueKind::Stream {
            note(
                Fate::Altered,
                "a stream keeps no header that is a table or an array".to_owned(),
            );
        }
        outcome
    }

    /// What happens if `load` leaves the queue `from` for an exchange, with this routing key or with the messages' own.
    pub fn publish_through(
        &self,
        from: &QueueName,
        exchange: &str,
        key: Option<&str>,
        load: Load,
    ) -> Outcome {
        let key = key.map_or(Key::Any, Key::Exact);
        let mut forecast = Forecast::new(self);
        let reach = self
            .routes
            .as_ref()
            .map_or_default(|routes| routes.route(exchange, &[key], None));
        let exchange = exchange_label(exchange);
        if reach.is_empty() {
            let cause = format!("the exchange {exchange} routes them nowhere");
            forecast
                .outcome
                .note(from, Fate::Dropped, load.messages, cause);
        } else if reach.values().all(|chance| *chance != Chance::Always) {
            let cause = format!("the exchange {exchange} routes only some keys");
            forecast
                .outcome
                .note(from, Fate::Unknown, load.messages, cause);
        }
        for queue in reach.keys().filter_map(|name| self.queue(name)) {
            forecast.arrive(queue, &Flow::new(load, key));
        }
        forecast.outcome
    }

    /// What happens if `load` arrives in `to` with a TTL of its own. A stream ignores that.
    pub fn expiry_in(&self, to: &Queue, load: Load, ttl: Duration) -> Outcome {
        if to.settings.kind == QueueKind::Stream || to.settings.ttl.is_some_and(|it| it <= ttl) {
            return Outcome::default();
        }
        let excess = Excess {
            load,
            key: "expiration",
            cause: format!(
                "they have their own TTL (expiration), the shortest {}",
                span(ttl)
            ),
            is_certain: !to.has_readers(),
        };
        let mut forecast = Forecast::new(self);
        forecast.overflow(to, excess, Flow::new(load, Key::Any));
        forecast.outcome
    }

    /// Why `to`, which has no consumer, would soon drop a message with its own TTL that `from` would dead-letter.
    pub fn drops_on_expiry(
        &self,
        from: Option<&Queue>,
        to: &Queue,
        ttl: Duration,
    ) -> Option<String> {
        let is_dropped_anyway = from.is_some_and(|source| source.settings.dead_letter.is_none());
        if ttl >= LONG_ENOUGH || is_dropped_anyway {
            return None;
        }
        let outcome = self.expiry_in(to, Load::ONE, ttl);
        let loss = outcome.losses().next()?;
        Some(format!(
            "it has its own TTL of {}, and would then be dropped from {}: start a consumer of {}, or give that a \
             dead-letter exchange that leads to a queue",
            span(ttl),
            loss.queue,
            to.name()
        ))
    }

    /// Whether `queue` dead-letters by routing key, and its own name is not known to lead anywhere.
    fn strands_own_name(&self, queue: &Queue) -> bool {
        let dead_letter = queue.settings.dead_letter.as_ref();
        dead_letter.filter(|it| it.key.is_none()).is_some_and(|it| {
            let key = [Key::Exact(queue.name().0.raw())];
            let reach = self
                .routes
                .as_ref()
                .map(|all| all.route(&it.exchange, &key, None));
            !reach
                .iter()
                .flatten()
                .any(|(_, chance)| *chance == Chance::Always)
        })
    }

    /// Why `queue` would soon drop a message with this routing key and history, if it would. The broker
    /// drops a dead letter that returns to a queue which it left without being rejected since.
    pub fn drops_soon(&self, queue: &Queue, key: &str, deaths: &[Death]) -> Option<String> {
        let is_short = |time: Option<_>| time.is_some_and(|time| time < LONG_ENOUGH);
        if !is_short(queue.settings.ttl) && !is_short(queue.settings.expires) {
            return None;
        }
        let automatic = deaths.iter().take_while(|it| it.reason.raw() != "rejected");
        let through: Vec<QueueName> = automatic.map(|it| QueueName(it.queue.clone())).collect();
        let mut flow = Flow::new(Load::ONE, Key::Exact(key));
        flow.through = through.iter().take(3).collect();
        let mut forecast = Forecast::new(self);
        forecast.arrive(queue, &flow);
        let mut losses = forecast.outcome.losses();
        // Room is watched message by message.
        let loss = losses.find(|it| it.key.is_some_and(|key| !key.starts_with("max-length")))?;
        Some(format!(
            "it would be dropped from {}: {}",
            loss.queue, loss.cause
        ))
    }
}
