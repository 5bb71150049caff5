//! What shovels and federation links lose. One that reads from an exchange keeps its backlog in a
//! queue of its own: a shovel's is exclusive, and a federation link deletes its queue when it stops
//! (`rabbit_amqp091_shovel`, `rabbit_federation_exchange_link`).

use super::{Analysis, Precaution, Risk, SideEffects};
use crate::loss::Fate;
use crate::outage::disruption::Disruption;
use crate::routing::routes::Key;
use crate::routing::topology::{Queue, Topology};
use rmqtop_model::{BrokerLink, IntoTree, LinkKind, QueueId, QueueName, Shown};
use std::collections::{BTreeMap, BTreeSet};

impl Analysis<'_> {
    /// Returns the queues that go with their links.
    pub(super) fn judge_links(&self, effects: &mut SideEffects) -> BTreeSet<QueueId> {
        let mut owned: Vec<(String, &Queue)> = self.shovel_queues();
        for link in self.extent.links.iter().filter(|it| it.is_connected()) {
            let name = link.title();
            if link.buffered_exchange.is_none() {
                effects.risk(Risk::LinkInFlight, &name);
                continue;
            }
            effects.rests_on_statistics = true;
            owned.extend(self.federation_queues(link).map(|it| (name.clone(), it)));
            if owned.iter().all(|(owner, _)| *owner != name) {
                self.judge_remote(link, effects);
            }
        }
        for (name, queue) in &owned {
            effects.needs_counts = true;
            if self.has_backlog(queue) {
                effects.lose(
                    queue,
                    Fate::Dropped,
                    format!("it is the backlog of the {name}, and is deleted when that stops"),
                    Precaution::CatchUp,
                );
            } else {
                effects.risk(Risk::LinkQueue, name);
            }
        }
        if self.unroutes() {
            self.judge_destinations(&owned, effects);
        }
        owned.iter().map(|(_, queue)| queue.id()).into_set()
    }

    fn has_backlog(&self, queue: &Queue) -> bool {
        queue.row.figures().messages > Some(0) && !self.is_flowing(queue)
    }

    /// Each queue from which a shovel consumes, with the shovel, and whether it is disconnected.
    fn shovel_sources(&self) -> Vec<(&Shown, &Queue, bool)> {
        let connections = self.exposure.shovel_connections.iter();
        let shovels: BTreeMap<&Shown, &Shown> = connections
            .filter_map(|(shovel, client)| Some((client.name.as_ref()?, shovel)))
            .into_map();
        let consumed = self.exposure.consumers.iter().flatten();
        consumed
            .filter_map(|((vhost, name), consumers)| {
                consumers.iter().find_map(|it| {
                    let shovel = *shovels.get(it.client.name.as_ref()?)?;
                    Some((
                        shovel,
                        self.topologies.get(vhost)?.queue(name)?,
                        self.extent.closes(&it.client),
                    ))
                })
            })
            .collect()
    }

    fn shovel_queues(&self) -> Vec<(String, &Queue)> {
        let sources = self.shovel_sources().into_iter();
        sources
            .filter(|(_, queue, is_cut)| *is_cut && queue.row.exclusive == Some(true))
            .map(|(shovel, queue, _)| (format!("{} {shovel}", LinkKind::Shovel), queue))
            .collect()
    }

    /// The queue of a link whose upstream is this cluster.
    fn federation_queues(&self, link: &BrokerLink) -> impl Iterator<Item = &Queue> {
        self.topologies
            .iter()
            .filter_map(move |(upstream, topology)| {
                let source = link.buffered_exchange.as_ref()?.raw();
                let (vhost, target) = (link.vhost.as_ref()?, link.serves.as_ref()?.raw());
                let cluster = self.exposure.cluster_name.as_ref()?.raw();
                let suffix = match (upstream == vhost, source == target) {
                    (true, true) => String::new(),
                    (true, false) => format!(":{target}"),
                    (false, _) => format!(":{}:{target}", vhost.0.raw()),
                };
                topology.queue(&QueueName::new(&format!(
                    "federation: {source} -> {cluster}{suffix}"
                )))
            })
    }

    /// A backlog that cannot be counted from here is presumed if the link is held up, or if it is what
    /// the plan restarts. Otherwise no member with a link could restart without `--accept-loss`.
    fn judge_remote(&self, link: &BrokerLink, effects: &mut SideEffects) {
        let is_target = |it: &Disruption| matches!(it, Disruption::StopLink(it) if **it == *link);
        let is_held_up = link.state.raw() == "blocked";
        if self.is_repair() || !(is_held_up || self.extent.disruptions.iter().any(is_target)) {
            return effects.risk(Risk::LinkQueue, &link.title());
        }
        let queue = QueueName::new(&format!("the queue of the {}", link.title()));
        let cause = "it is deleted when the link stops, and cannot be counted from here".to_owned();
        effects.outcome.note(&queue, Fate::Unknown, None, cause);
        effects.remedies.insert(if is_held_up {
            Precaution::CatchUp
        } else {
            Precaution::CountAtSource
        });
    }

    /// A shovel takes the confirm for an unroutable message as a delivery, and so empties its source.
    fn judge_destinations(&self, judged: &[(String, &Queue)], effects: &mut SideEffects) {
        for (shovel, source, _) in self.shovel_sources() {
            // A shovel has a connection at each end, so one that delivers here has two.
            let connections = self.exposure.shovel_connections.iter();
            if connections.filter(|(it, _)| it == shovel).count() < 2 {
                continue;
            }
            let links = self.model.all_links().filter(|it| it.name == *shovel);
            let targets: Vec<&Queue> = links
                .flat_map(|it| self.destinations(it, effects))
                .collect();
            let Some(target) = targets
                .into_iter()
                .find(|it| self.goes_down(it))
                .map(Queue::name)
            else {
                continue;
            };
            effects.needs_counts = true;
            if !self.has_backlog(source) || judged.iter().any(|(_, it)| it.id() == source.id()) {
                continue;
            }
            if self.is_repair() {
                effects.risk(Risk::Unroutable, target);
                continue;
            }
            let cause = format!(
                "the shovel {shovel} sends them to {target}, and they are confirmed and dropped while that is down"
            );
            effects.lose(source, Fate::Unknown, cause, Precaution::CatchUp);
        }
    }

    /// The queues that may get the messages of a shovel whose destination is this cluster.
    fn destinations(&self, link: &BrokerLink, effects: &mut SideEffects) -> Vec<&Queue> {
        let vhost = link.destination_vhost.as_ref().or(link.vhost.as_ref());
        let Some((vhost, topology)) = vhost.and_then(|it| self.topologies.get_key_value(it)) else {
            return Vec::new();
        };
        let Some(names) = topology.receivers_of(link) else {
            effects.needs_routes.insert(vhost.clone());
            return Vec::new();
        };
        names.iter().filter_map(|it| topology.queue(it)).collect()
    }
}

impl Topology {
    /// The queues that may get the messages of a shovel into this virtual host; `None` if that needs the routes.
    pub fn receivers_of(&self, link: &BrokerLink) -> Option<Vec<QueueName>> {
        let Some((exchange, key)) = &link.destination_exchange else {
            return Some(link.destination.iter().cloned().map(QueueName).collect());
        };
        let key = key.as_ref().map_or(Key::Any, |key| Key::Exact(key.raw()));
        let routed = self.routes.as_ref()?.route(exchange.raw(), &[key], None);
        Some(routed.into_keys().collect())
    }
}
