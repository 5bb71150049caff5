//! Owns S4: a declared member runs, but a load balancer sends it no clients because it has no
//! server for it. Not reported if a line of the statistics could not be read.

use crate::facts::HaproxyFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{HostName, Model, Moment, NodeState, NodeView, Placed, SourceKind};

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Haproxy, SourceKind::Management],
    S4 [ByMemberRun] {
        title: "a node is not behind a load balancer",
        impact: "The node runs, but no client reaches it through this load balancer",
        needs: "The statistics of HAProxy and the management API.",
        next: "Add a server for it to haproxy.cfg, or correct the address of the server that was meant for \
            it.",
        origin: "HAProxy management guide, 9.1: addr of a server.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let nodes = model.nodes(now).into_iter();
    let runs = |node: &NodeView<'_>| {
        node.host.is_some()
            && node.state == NodeState::Running
            && model.is_member(&node.name, now) != Some(false)
    };
    nodes
        .filter(runs)
        .filter_map(|node| judge(model, &node, now))
        .collect()
}

fn judge(model: &Model, node: &NodeView<'_>, now: Moment) -> Option<Finding> {
    let on = |wanted: Placed| -> Vec<HostName> {
        let all = model.inventory.balancers();
        let found = all.filter(|(host, _)| model.placed(&node.name, host, now) == wanted);
        found.map(|(host, _)| host.name.clone()).collect()
    };
    let (mut missing, served) = (on(Placed::Missing), on(Placed::Served));
    let all = model.inventory.balancers().count();
    let is_behind_none = missing.len() == all;
    // A load balancer without any server is reported once, as H2 or D4.
    missing.retain(|host| has_servers(model, host, now));
    let (strange, where_strange): (Vec<HaproxyFact>, Vec<HostName>) = on(Placed::Unknown)
        .into_iter()
        .filter_map(|host| Some((strangers(model, &host, now)?, host)))
        .unzip();
    let name = node.name.clone();
    let title = if missing.is_empty() {
        if strange.is_empty() {
            return None;
        }
        HaproxyFact::ServerUnmatched {
            node: name,
            hosts: where_strange,
        }
    } else if is_behind_none {
        HaproxyFact::BehindNoBalancer { node: name }
    } else {
        HaproxyFact::ServerMissing {
            node: name,
            hosts: missing,
        }
    };
    let there = (!served.is_empty()).then_some(HaproxyFact::ServerElsewhere { hosts: served });
    Some(
        Finding::new(Rule::S4, Severity::Warning, node.subject(), title)
            .evidence(there)
            .evidence(strange),
    )
}

fn has_servers(model: &Model, on: &HostName, now: Moment) -> bool {
    let known = model.inventory.host(on).zip(model.balancer(on, now));
    known.is_some_and(|(host, report)| {
        let mut backends = model.broker_backends(host, report).into_iter();
        backends.any(|backend| !backend.servers.is_empty())
    })
}

/// Lists a load balancer's servers that match no declared host, if all servers could be parsed.
fn strangers(model: &Model, on: &HostName, now: Moment) -> Option<HaproxyFact> {
    let host = model.inventory.host(on)?;
    let report = model.balancer(on, now)?;
    let backends = model.broker_backends(host, report);
    if backends
        .iter()
        .any(|backend| report.may_lack_servers(backend.name.raw()))
    {
        return None;
    }
    let servers = backends.into_iter().flat_map(|backend| &backend.servers);
    let servers: Vec<_> = servers
        .filter(|server| model.member_behind(on, server).is_none())
        .map(|server| (server.name.clone(), server.address.clone()))
        .collect();
    (!servers.is_empty()).then(|| HaproxyFact::StrangeServers {
        host: on.clone(),
        servers,
    })
}
