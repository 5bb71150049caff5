//! Which clients of a queue a plan disconnects. Used by `queues`.

use super::Analysis;
use crate::routing::topology::Queue;
use rmqtop_model::ExposedClient;

/// Which consumers of a queue are disconnected. The owner of an exclusive queue counts as its consumer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cut {
    Nobody,
    Some,
    /// Its consumers are not known.
    PerhapsAll,
    All,
}

impl Analysis<'_> {
    /// Whether the queue's leader changes, and the broker then cancels a consumer whose connection stays open.
    pub(super) fn cancels_consumers(&self, queue: &Queue) -> bool {
        let mut consumers = self
            .exposure
            .consumers
            .iter()
            .filter_map(|all| all.get(&queue.id()))
            .flatten();
        self.restarts(queue)
            && consumers
                .any(|consumer| consumer.ends_on_failover && !self.extent.closes(&consumer.client))
    }

    pub(super) fn cut(&self, queue: &Queue) -> Cut {
        let (id, figures) = (queue.id(), queue.row.figures());
        let listed = self.exposure.consumers.as_ref().map(|all| all.get(&id));
        // A client that the broker does not name is none of those that close, if they are all in other virtual hosts.
        let is_near = self
            .extent
            .vhosts
            .as_ref()
            .is_none_or(|vhosts| vhosts.contains(&queue.row.vhost));
        let is_cut = |client: &ExposedClient| {
            (is_near || client.name.is_some()) && self.extent.closes(client)
        };
        if let Some(Some(consumers)) = listed {
            let closed = consumers.iter().filter(|consumer| {
                is_cut(&consumer.client) || (consumer.ends_on_failover && self.restarts(queue))
            });
            return match closed.count() {
                0 => Cut::Nobody,
                closed if closed < consumers.len() => Cut::Some,
                _ => Cut::All,
            };
        }
        // An exclusive queue lives on the node of its connection, which need not consume.
        let is_owned = queue.row.exclusive == Some(true);
        let unseen = ExposedClient {
            node: queue.row.leader.clone().filter(|_| is_owned),
            ..ExposedClient::default()
        };
        if !is_cut(&unseen) {
            Cut::Nobody
        } else if is_owned {
            self.cut_of_owner(queue)
        } else if listed.is_none() || figures.consumers > Some(0) {
            Cut::PerhapsAll
        } else if figures.unacknowledged > Some(0) || self.held.contains(&id) {
            // A client that polls holds them.
            Cut::Some
        } else {
            Cut::Nobody
        }
    }

    /// An owner that the broker has not named is one of the connections to the queue's node and virtual host.
    fn cut_of_owner(&self, queue: &Queue) -> Cut {
        let Some(owner) = self.exposure.owners.get(&queue.id()) else {
            return Cut::PerhapsAll;
        };
        let is_candidate = |client: &ExposedClient| match owner {
            Some(name) => client.name.as_ref() == Some(name),
            None => client.node.is_none() || client.node == queue.row.leader,
        };
        let connections = self.exposure.connections.iter();
        let mut fates = connections
            .filter(|(vhost, client)| *vhost == queue.row.vhost && is_candidate(client))
            .map(|(_, client)| self.extent.closes(client));
        match fates.next() {
            Some(true) if fates.all(|closes| closes) => Cut::All,
            Some(false) if !fates.any(|closes| closes) => Cut::Nobody,
            Some(_) | None => Cut::PerhapsAll,
        }
    }
}
