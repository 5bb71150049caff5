//! Recognises hosts on which no cluster may have been built yet, so that their nodes are asked. N15 judges the answers.

use super::{BrokerService, NodeView};
use crate::hosts::services::UnitState;
use crate::model::Model;

impl Model {
    /// Whether several nodes are configured, no API or load balancer has ever answered, and no node has named a peer.
    pub fn may_be_unbuilt(&self) -> bool {
        let mut statuses = self.statuses.values().filter_map(|status| status.last());
        self.brokers.values().all(|broker| broker.last().is_none())
            && self
                .balancers
                .values()
                .all(|balancer| balancer.last().is_none())
            && self.inventory.nodes().count() > 1
            && self
                .inventory
                .nodes()
                .all(|(host, _)| self.refuses_api(&host.name))
            && statuses.all(|status| status.members().count() == 1)
    }

    /// Whether only the node itself can say if it is new.
    pub(super) fn may_be_new(&self, node: &NodeView<'_>) -> bool {
        node.known.by_host(BrokerService::takes_clients) && self.may_be_unbuilt()
    }
}

impl NodeView<'_> {
    /// Whether its host has neither its service nor a running broker.
    pub fn lacks_broker(&self) -> bool {
        self.known.service.as_ref().is_some_and(|service| {
            service.unit == Some(UnitState::missing())
                && !service.is_container
                && service.takes_nobody()
                && !service.has_runtime()
        })
    }
}
