//! Owns which backends of a load balancer balance the brokers, if it has others too.

use super::{MatchBasis, is_named, port_of};
use crate::haproxy::stats::{Backend, BalancerReport, ServerRow};
use crate::inventory::HostEntry;
use crate::model::Model;
use crate::name::{HostName, NodeName};
use std::collections::BTreeSet;

/// How well a backend matches the members; the first field decides first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct BackendFit {
    /// Members with a server that leads to their AMQP port, or whose port is unknown.
    reached: usize,
    /// Members matched by an address, or by their exact name.
    exact: usize,
    /// Members matched at all.
    matched: usize,
    /// Whether the backend is named after the brokers.
    named: bool,
}

impl Model {
    /// The backends that balance the brokers: the declared one; or else those with a server whose
    /// address is a member's AMQP port; or else the one that matches members best. Names alone
    /// cannot separate two services on hosts with similar names, so they select at most one.
    pub fn broker_backends<'a>(
        &self,
        on: &HostEntry,
        report: &'a BalancerReport,
    ) -> Vec<&'a Backend> {
        if let Some(name) = on
            .balancer
            .as_ref()
            .and_then(|entry| entry.backend.as_ref())
        {
            return report.backend(name).into_iter().collect();
        }
        let tcp = || report.backends.iter().filter(|backend| !backend.is_http());
        let leads = |server: &ServerRow| match self.member_behind(&on.name, server) {
            Some((node, MatchBasis::Address)) => self.leads_to_amqp(server, node),
            Some((_, MatchBasis::Name)) | None => false,
        };
        let mut amqp: Vec<&Backend> = tcp()
            .filter(|backend| backend.servers.iter().any(leads))
            .collect();
        // While no member lists its ports, any service on their hosts would pass for AMQP.
        let has_default_port = |backend: &&Backend| {
            backend
                .servers
                .iter()
                .any(|server| matches!(port_of(server), Some(5671 | 5672)))
        };
        if self.listeners.is_empty() && amqp.iter().any(has_default_port) {
            amqp.retain(has_default_port);
        }
        if !amqp.is_empty() {
            return amqp;
        }
        let mut all = report.backends.iter();
        if let Some(backend) = all.find(|backend| self.expects_http(on, backend)) {
            return vec![backend];
        }
        // Reversed so that the first wins a tie: `max_by_key` returns the last.
        let fits = tcp().rev().map(|backend| (self.fit(on, backend), backend));
        let best = fits
            .filter(|(fit, _)| fit.matched > 0)
            .max_by_key(|(fit, _)| *fit);
        best.map(|(_, backend)| backend).into_iter().collect()
    }

    /// Whether `backend` leads to the brokers' AMQP ports, but waits for HTTP requests.
    pub fn expects_http(&self, on: &HostEntry, backend: &Backend) -> bool {
        let declared = on.balancer.as_ref().and_then(|it| it.backend.as_deref());
        let is_amqp = |server: &ServerRow| {
            let behind = self.member_behind(&on.name, server).zip(port_of(server));
            let listens = behind.and_then(|((node, _), port)| self.listens_on(node, port));
            listens.unwrap_or(declared == Some(backend.name.raw()))
        };
        backend.is_http() && backend.servers.iter().any(is_amqp)
    }

    /// Whether only the names of its servers suggest that `backend` balances the brokers.
    pub fn is_guessed(&self, on: &HostName, backend: &Backend) -> bool {
        let entry = self.inventory.host(on);
        let balancer = entry.and_then(|host| host.balancer.as_ref());
        let is_declared = balancer.is_some_and(|entry| entry.backend.is_some());
        let by_address = |server: &ServerRow| {
            let behind = self.member_behind(on, server);
            behind.is_some_and(|(_, basis)| basis == MatchBasis::Address)
        };
        !is_declared && !backend.servers.iter().any(by_address)
    }

    fn fit(&self, on: &HostEntry, backend: &Backend) -> BackendFit {
        let (mut reached, mut exact, mut matched) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for server in &backend.servers {
            let Some((node, basis)) = self.member_behind(&on.name, server) else {
                continue;
            };
            matched.insert(node);
            if self.leads_to_amqp(server, node) {
                reached.insert(node);
            }
            let host = self.inventory.host_of(node);
            if basis == MatchBasis::Address || host.is_some_and(|h| is_named(server, h, node)) {
                exact.insert(node);
            }
        }
        let name = backend.name.raw().to_ascii_lowercase();
        BackendFit {
            reached: reached.len(),
            exact: exact.len(),
            matched: matched.len(),
            named: ["rabbit", "amqp", "mq"].iter().any(|it| name.contains(it)),
        }
    }

    /// Whether a server leads to an AMQP port of `node`, or its port is unknown. A node that nobody
    /// lists, or that is down, is assumed to listen as the others do.
    fn leads_to_amqp(&self, server: &ServerRow, node: &NodeName) -> bool {
        let Some(port) = port_of(server) else {
            return true;
        };
        let own = self.listens_on(node, port);
        own.or_else(|| {
            let nodes = self.inventory.nodes();
            nodes
                .filter_map(|(_, other)| self.listens_on(other, port))
                .reduce(|one, other| one || other)
        })
        .unwrap_or(true)
    }
}
