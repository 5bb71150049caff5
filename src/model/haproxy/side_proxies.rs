//! Whether clients get through the proxies for other protocols than AMQP, now or without some part of the cluster.
//! Used by findings, `what-if` and the effects of plans.

use super::server_mapping::{Protocol, port_of};
use super::stats::Backend;
use crate::clients::ports::ClientPort;
use crate::clients::reachability::{Reach, Without};
use crate::clients::scenario::Scenario;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::HostName;

/// A backend with side servers, on one load balancer.
#[derive(Debug)]
pub struct SideProxy<'a> {
    pub on: &'a HostName,
    pub backend: &'a Backend,
    pub protocol: Protocol<'a>,
    pub reach: Reach,
}

impl SideProxy<'_> {
    pub fn is_shut(&self) -> bool {
        matches!(self.reach, Reach::Shut(_))
    }

    /// Whether this may be the backend behind `port`. The statistics do not show the ports of frontends.
    pub fn may_serve(&self, port: &ClientPort) -> bool {
        let is_same_protocol = self.protocol.of_clients().is_some_and(|protocol| {
            protocol == port.protocol || (protocol.is_amqp() && port.protocol.is_amqp())
        });
        let mut servers = self.backend.servers.iter();
        is_same_protocol
            && port.leads_to.is_some()
            && servers.any(|server| port_of(server).is_none_or(|own| Some(own) == port.leads_to))
    }
}

impl Model {
    /// The side proxies of the load balancers that answer, as they would be without these nodes or servers.
    pub fn side_proxies(&self, without: &Without, now: Moment) -> Vec<SideProxy<'_>> {
        self.side_proxies_in(&without.clone().into(), now)
    }

    /// The same in any scenario.
    pub fn side_proxies_in(&self, scenario: &Scenario, now: Moment) -> Vec<SideProxy<'_>> {
        let mut servers = self.current_side_servers(now);
        servers.dedup_by(|one, other| std::ptr::eq(one.known.backend, other.known.backend));
        let proxies = servers.into_iter().filter_map(|side| {
            let on = side.known.on;
            let backend = side.known.backend;
            Some(SideProxy {
                on,
                backend,
                protocol: side.protocol,
                reach: self.at_backend(on, self.balancer(on, now)?, backend, scenario, now),
            })
        });
        proxies.collect()
    }

    /// The side proxies that may serve now, and would have no broker left.
    pub fn emptied_side_proxies(&self, without: &Without, now: Moment) -> Vec<SideProxy<'_>> {
        let present = self.side_proxies(&Without::default(), now).into_iter();
        let both = present.zip(self.side_proxies(without, now));
        both.filter_map(|(before, after)| (!before.is_shut() && after.is_shut()).then_some(after))
            .collect()
    }
}
