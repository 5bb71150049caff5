//! Whether a member is in maintenance mode, on releases whose management API does not say.

use super::node::{BrokerService, MemberEvidence, Response};
use super::run_facts::{ClusterPart, PartCondition};
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HostName, NodeName};

impl MemberEvidence {
    /// Whether its host shows that it has closed its AMQP port. Its API may go on answering for minutes, because a
    /// drain leaves the HTTP connections open that exist (seen on 3.10.8).
    pub(super) fn takes_no_clients(&self) -> bool {
        matches!(self.door, Response::Refused | Response::Open)
            && self.by_host(BrokerService::takes_nobody)
    }
}

impl Model {
    /// According to another member over SSH, or else to itself. Only reports since the last run on it count; until there
    /// is one, that run's drain holds while the member takes no new connections.
    pub(super) fn draining_without_api(
        &self,
        name: &NodeName,
        seen: &MemberEvidence,
        now: Moment,
    ) -> Option<bool> {
        let traces = self
            .traces()
            .filter(|(_, trace)| matches!(&trace.part, ClusterPart::Broker(node) if node == name));
        let changes =
            traces.map(|(run, trace)| (trace.settled.min(run.last_event), trace.condition));
        let last = changes
            .filter(|(at, _)| *at <= now.wall)
            .max_by_key(|(at, _)| *at);
        let is_newer = |host: &HostName| {
            let asked = self
                .statuses
                .get(host)
                .and_then(|reading| Some(reading.seen_at()?.wall));
            last.is_none_or(|(at, _)| asked >= Some(at))
        };
        let own = self.inventory.host_of(name).map(|host| &host.name);
        let reports = self.statuses(now).filter(|(host, _)| is_newer(host));
        let said = reports
            .filter_map(|(host, status)| Some((Some(host) == own, status.draining(name)?)))
            .min();
        let is_closed = seen.door == Response::Refused || seen.takes_no_clients();
        let is_by_run = is_closed && matches!(last, Some((_, PartCondition::Drained)));
        said.map(|(_, draining)| draining)
            .or(is_by_run.then_some(true))
    }
}
