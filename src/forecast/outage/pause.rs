//! What becomes of the messages of a virtual host while its clients are kept out.

use crate::loss::arrival::{Excess, Flow, Forecast, span};
use crate::loss::{Fate, Outcome};
use crate::routing::routes::{Key, Reach};
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::queues::migration::SHORT_EXPIRY;
use rmqtop_model::text::words::some;
use rmqtop_model::{IntoTree, Ordered};
use std::collections::BTreeSet;

impl Queue {
    fn goes_with_its_clients(&self) -> bool {
        let expires_soon = self.settings.expires.is_some_and(|it| it < SHORT_EXPIRY);
        self.row.exclusive == Some(true)
            || self.has_consumers() && self.auto_delete == Some(true)
            || self.has_readers() && expires_soon
    }
}

impl Topology {
    /// What a pause of up to `SHORT_EXPIRY` can lose of the messages that are there now. What would expire
    /// without a pause too is left out.
    pub fn lost_in_a_pause(&self) -> Outcome {
        let (mut forecast, mut lost) = (Forecast::new(self), Vec::new());
        for queue in self.all_queues() {
            let load = queue.contents().all();
            if load.messages == Some(0) {
                continue;
            }
            if queue.goes_with_its_clients() {
                let excess = Excess {
                    load,
                    key: "auto-delete",
                    cause: "it is deleted when its clients disconnect".to_owned(),
                    is_certain: load.messages.is_some(),
                };
                forecast.record(queue, Fate::Dropped, excess);
            } else if queue.settings.ttl.is_some_and(|it| it < SHORT_EXPIRY) {
                forecast.expire(queue, &Flow::new(load, Key::Any));
            }
            let is_served = |it: &Queue| it.has_readers() || it.goes_with_its_clients();
            lost.extend(forecast.outcome.0.drain(..).filter(|it| {
                it.fate.is_loss()
                    && (is_served(queue) || self.queue(&it.queue).is_some_and(is_served))
            }));
        }
        Outcome(lost)
    }

    /// The queues that dead letters may reach; `None` if that could be any.
    pub(crate) fn dead_letter_targets(&self) -> Option<Reach> {
        let addresses: BTreeSet<(&str, Key<'_>)> = self
            .all_queues()
            .filter_map(|it| it.settings.dead_letter.as_ref())
            .map(|it| {
                (
                    it.exchange.as_str(),
                    it.key.as_deref().map_or(Key::Any, Key::Exact),
                )
            })
            .into_set();
        let mut targets = Reach::new();
        for (exchange, key) in addresses {
            if exchange.is_empty() && key == Key::Any {
                return None;
            }
            targets.extend(self.routes.as_ref()?.route(exchange, &[key], None));
        }
        Some(targets)
    }

    /// The queues that dead letters can fill beyond a length limit. Any message may be about to expire,
    /// because neither its age nor its own TTL is known.
    fn overflow_risk(&self, queues: &[&Queue]) -> Option<String> {
        let mut limited = queues.to_vec();
        limited.retain(|it| it.settings.max_length.or(it.settings.max_bytes).is_some());
        if !limited.is_empty()
            && let Some(targets) = self.dead_letter_targets()
        {
            limited.retain(|it| targets.contains_key(it.name()));
        }
        (!limited.is_empty()).then(|| {
            let names = some(limited.iter().map(|it| it.name()));
            format!("dead letters keep arriving, and what exceeds the length limit of {names} can be dropped")
        })
    }

    /// What threatens messages that arrive later, or in a longer pause.
    pub fn risks_of_a_pause(&self) -> Vec<String> {
        let (temporary, lasting): (Vec<&Queue>, Vec<&Queue>) =
            self.all_queues().partition(|it| it.goes_with_its_clients());
        let shortest = |mut times: Vec<_>| {
            times.order();
            let (time, _) = times.first()?;
            Some((span(*time), some(times.iter().map(|(_, name)| *name))))
        };
        let ttls_of = |are_read: bool| {
            let queues = lasting.iter().filter(|it| it.has_readers() == are_read);
            shortest(
                queues
                    .filter_map(|it| Some((it.settings.ttl?, it.name())))
                    .collect(),
            )
        };
        let expiries = lasting
            .iter()
            .filter_map(|it| Some((it.settings.expires?, it.name())));
        let ttls = ttls_of(true).map_or_default(|(time, names)| {
            format!(", as can those in {names} (shortest TTL: {time})")
        });
        let mut lines = vec![format!(
            "nobody consumes meanwhile, so messages with a TTL of their own can expire{ttls}"
        )];
        lines.extend(ttls_of(false).map(|(time, names)| {
            format!(
                "if a client polls {names}, it misses what expires there (shortest TTL: {time})"
            )
        }));
        lines.extend(shortest(expiries.collect()).map(|(time, names)| {
            format!("a long pause deletes {names}, messages included (shortest expires: {time})")
        }));
        lines.extend(self.overflow_risk(&lasting));
        if !temporary.is_empty() {
            let names = some(temporary.iter().map(|it| it.name()));
            lines.push(format!(
                "temporary queues are deleted on disconnect, and messages sent to them are lost: {names}"
            ));
        }
        lines
    }
}
