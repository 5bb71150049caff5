//! Whether clients get through the proxies for other protocols than AMQP, now or without some part of the cluster.
//! Used by findings, `what-if` and the effects of plans.

use crate::model::Model;
use crate::model::balancer::Backend;
use crate::model::moment::Moment;
use crate::model::name::HostName;
use crate::model::path::Protocol;
use crate::model::reach::{Reach, Without};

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
}

#[doc(hidden)]
impl Model {
    /// The side proxies of the load balancers that answer, as they would be without these nodes or servers.
    pub fn side_proxies(&self, without: &Without, now: Moment) -> Vec<SideProxy<'_>> {
        let scenario = without.clone().into();
        let mut servers = self.current_side_servers(now);
        servers.dedup_by(|one, other| std::ptr::eq(one.known.backend, other.known.backend));
        let proxies = servers.into_iter().filter_map(|side| {
            let on = side.known.on;
            let backend = side.known.backend;
            Some(SideProxy {
                on,
                backend,
                protocol: side.protocol,
                reach: self.at_backend(on, self.balancer(on, now)?, backend, &scenario, now),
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
