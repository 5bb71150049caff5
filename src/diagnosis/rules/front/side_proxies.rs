//! Checks the proxies for MQTT, STOMP, streams, TLS and the management UI: H8 (clients go to a node that cannot serve
//! them), H9 (a proxy lets nobody through) and H10 (a serving member is out of a proxy). A fault that AMQP shares is
//! left to the findings about AMQP.

use super::server::UNNOTICED;
use crate::facts::HaproxyFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::remedy::Remedy;
use crate::rules::broker::admission;
use crate::rules::{Rule, define_check};
use rmqtop_model::text::words::and;
use rmqtop_model::{
    HostName, IntoTree, Model, Moment, NodeState, NodeView, ServerRow, ServerStatus, ServerUsage,
    Shown, SideServer, SourceKind, Subject, Without,
};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeSet;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Haproxy, SourceKind::Management],
    H8 [ByPartition, ByMemberRun] {
        title: "a proxy for another protocol sends clients to a node that has left or is not running",
        impact: "A share of that proxy's clients cannot log in",
        needs: "The statistics of HAProxy with the servers' addresses, and the management API.",
        next: "Put the node's servers into maintenance, or bring the node back.",
        origin: "HAProxy management guide, 9.1: addr and status of a server.",
    }
    H9 [] {
        title: "a proxy for another protocol lets no client through",
        impact: "The clients of that proxy cannot connect through this load balancer",
        needs: "The statistics of HAProxy with the servers' addresses, and the management API.",
        next: "Put its servers or its frontend back into service, or repair the check that fails: the evidence has \
            their states.",
        origin: "HAProxy management guide, 9.1: status of a backend.",
    }
    H10 [Server, ByPartition, ByMemberRun] {
        title: "a member serves AMQP, but gets no clients from a proxy for another protocol",
        impact: "The other members carry the clients of that proxy",
        needs: "The statistics of HAProxy with the servers' addresses, and the management API.",
        next: "Put the server back into service. If it is DOWN, enable its plugin on the member, and open its port.",
        origin: "HAProxy management guide, 9.1: status of a server.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let all = model.current_side_servers(now);
    let mut findings = Vec::new();
    if all.is_empty() {
        return findings;
    }
    for node in model.nodes(now) {
        let own = || {
            all.iter()
                .filter(|side| *side.node == node.name)
                .copied()
                .collect()
        };
        findings.extend(misdirected(&node, own()));
        findings.extend(left_out(model, &node, own(), now));
    }
    let balancers = model.inventory.balancers();
    findings.extend(balancers.filter_map(|(host, _)| shut(model, &host.name, &all, now)));
    findings
}

/// H8. A server with a check takes itself out when its node stops, but not when the node runs blank.
fn misdirected(node: &NodeView<'_>, mut servers: Vec<SideServer<'_>>) -> Option<Finding> {
    let is_stranger = node.member == Some(false);
    servers.retain(|side| {
        let server = side.known.server;
        server.takes_clients()
            && (is_stranger || (node.state.is_away() && server.status == ServerStatus::NoCheck))
    });
    if servers.is_empty() {
        return None;
    }
    let severity = if is_stranger && servers.iter().any(|side| side.protocol.carries_messages()) {
        Severity::Critical
    } else {
        Severity::Warning
    };
    let proxies = proxies(&servers);
    let title = if is_stranger {
        HaproxyFact::SideProxyToStranger {
            proxies,
            node: node.name.clone(),
        }
    } else {
        HaproxyFact::SideProxyToAbsent {
            proxies,
            node: node.name.clone(),
            state: node.state,
        }
    };
    let finding = Finding::new(Rule::H8, severity, node.subject(), title);
    Some(
        finding
            .evidence(servers.iter().map(line))
            .answered_by(setting(&servers, "maint")),
    )
}

/// H9.
fn shut(model: &Model, on: &HostName, all: &[SideServer<'_>], now: Moment) -> Option<Finding> {
    let mut shut = model.side_proxies(&Without::default(), now);
    shut.retain(|proxy| proxy.on == on && proxy.is_shut());
    let mut servers = all.to_vec();
    servers.retain(|side| {
        shut.iter()
            .any(|proxy| std::ptr::eq(proxy.backend, side.known.backend))
            && should_serve(model, side, now)
    });
    if servers.is_empty() {
        return None;
    }
    let is_used = model.carries_clients(on, now) != Some(false);
    let severity = if is_used && servers.iter().any(|side| side.protocol.carries_messages()) {
        Severity::Critical
    } else {
        Severity::Warning
    };
    let title = HaproxyFact::SideProxiesShut {
        host: on.clone(),
        proxies: proxies(&servers),
    };
    let reasons = shut.iter().map(|proxy| HaproxyFact::SideProxyReach {
        backend: proxy.backend.name.clone(),
        reach: proxy.reach.clone(),
    });
    let finding = Finding::new(Rule::H9, severity, Subject::Balancer(on.clone()), title);
    Some(with_repair(finding.evidence(reasons), servers))
}

/// H10.
fn left_out(
    model: &Model,
    node: &NodeView<'_>,
    mut servers: Vec<SideServer<'_>>,
    now: Moment,
) -> Option<Finding> {
    servers.retain(|side| {
        // H9 reports a proxy that has no server at all.
        matches!(
            side.known.server.own_usage(),
            ServerUsage::Down | ServerUsage::Aside
        ) && side
            .known
            .backend
            .servers
            .iter()
            .any(ServerRow::takes_clients)
            && should_serve(model, side, now)
    });
    if servers.is_empty() {
        return None;
    }
    let title = HaproxyFact::OutOfSideProxies {
        node: node.name.clone(),
        proxies: proxies(&servers),
    };
    Some(with_repair(
        Finding::new(Rule::H10, Severity::Warning, node.subject(), title),
        servers,
    ))
}

/// Whether its member gets AMQP clients from the same load balancer, and its own checks have had time to pass.
fn should_serve(model: &Model, side: &SideServer<'_>, now: Moment) -> bool {
    let node = model.node(side.node, now);
    let status = &side.known.server.status;
    let mut amqp = admission::servers(model, side.node, now).into_iter();
    node.state == NodeState::Running
        && node.member != Some(false)
        && node.draining != Some(true)
        && !matches!(status, ServerStatus::Down(Some((1.., _))))
        && amqp.any(|known| {
            let is_new = known
                .server
                .last_change_s
                .is_some_and(|age| age < UNNOTICED.as_secs());
            known.on == side.known.on
                && known.server.takes_clients()
                && !(is_new && status.is_down())
        })
}

fn with_repair(finding: Finding, mut servers: Vec<SideServer<'_>>) -> Finding {
    let finding = finding.evidence(servers.iter().map(line));
    let is_down = servers
        .iter()
        .any(|side| side.known.server.status.is_down());
    servers.retain(|side| {
        matches!(
            side.known.server.status,
            ServerStatus::Maint | ServerStatus::Drain(_)
        )
    });
    if !servers.is_empty() {
        finding.answered_by(setting(&servers, "ready"))
    } else if is_down {
        finding.step(
            "on the member, `rabbitmq-diagnostics listeners` must list the server's port: enable its plugin, open \
             the port in the firewall, or correct the check in haproxy.cfg",
        )
    } else {
        finding
    }
}

fn setting(servers: &[SideServer<'_>], state: &str) -> Remedy {
    let names: BTreeSet<String> = servers.iter().map(|side| side.known.full_name()).into_set();
    let by_hand = format!(
        "`set server NAME state {state}` on the runtime socket of each HAProxy, for {}",
        and(&names)
    );
    let names = Vec::from_iter(names).join(",");
    Remedy::from(Runbook::LbServer.command().word(names).word(state)).or_by_hand(by_hand)
}

fn proxies(servers: &[SideServer<'_>]) -> Vec<Shown> {
    let names = servers.iter().map(|side| side.known.backend.name.clone());
    Vec::from_iter(names.into_set())
}

fn line(SideServer { known, .. }: &SideServer<'_>) -> HaproxyFact {
    HaproxyFact::SideServerState {
        host: known.on.clone(),
        backend: known.backend.name.clone(),
        server: Box::new(known.server.clone()),
    }
}
