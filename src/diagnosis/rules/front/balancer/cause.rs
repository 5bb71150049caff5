//! Owns the reasons why a load balancer rejects clients, derived from its servers, the members
//! behind them, and what the other load balancers see. If none applies, no cause is given here.

use crate::causes::fact::Fact;
use rmqtop_model::{
    Backend, BalancerReport, Entrance, Frontend, HostEntry, HostName, IntoTree, Model, Moment,
    NodeName, NodeState, Response, ServerRow, ServerStatus,
};
use std::collections::BTreeSet;

/// Why a frontend is closed.
pub(super) fn of_closed(report: &BalancerReport, frontend: &Frontend) -> Fact {
    let all_closed = report
        .frontends
        .iter()
        .all(|each| each.entrance() == Entrance::Closed);
    match frontend.status.raw() {
        "PAUSED" => Fact::FrontendPaused,
        _ if all_closed => Fact::HaproxyStopping,
        _ => Fact::FrontendShutDown,
    }
}

/// Why a backend has no server left.
pub(super) fn of_none_left(
    model: &Model,
    on: &HostEntry,
    backend: &Backend,
    now: Moment,
) -> Vec<Fact> {
    let servers = &backend.servers;
    if servers.is_empty() {
        return vec![Fact::NoServerLines {
            backend: backend.name.clone(),
        }];
    }
    let all = |is: &dyn Fn(&ServerRow) -> bool| servers.iter().all(is);
    let conditions = [
        (no_member_runs(model, now), Fact::NoMemberRuns),
        (
            all(&|server| {
                let behind = model.member_behind(&on.name, server);
                behind.is_some_and(|(node, _)| model.node(node, now).draining == Some(true))
            }),
            Fact::AllMembersDrained,
        ),
        (every_member_refuses(model, now), Fact::AllMembersRefuse),
        (
            all(&|server| server.status == ServerStatus::MaintByResolution),
            Fact::ServerNamesUnresolved {
                host: on.name.clone(),
            },
        ),
        (
            all(&|server| server.weight == Some(0)),
            Fact::AllWeightsZero,
        ),
        (
            all(&|server| {
                let status = &server.status;
                matches!(status, ServerStatus::Maint | ServerStatus::Drain(_))
                    && server.tracks.is_none()
                    && server.agent.is_none()
            }),
            taken_out(servers),
        ),
        (
            all(&|server| matches!(server.status, ServerStatus::DownByAgent)),
            Fact::AllAgentsDown,
        ),
    ];
    let mut causes: Vec<Fact> = conditions
        .into_iter()
        .filter_map(|(holds, words)| holds.then_some(words))
        .collect();
    // Only a check that fails at TCP has not reached its broker.
    let is_unreached = |server: &ServerRow| {
        server
            .check_status
            .as_ref()
            .is_some_and(|code| code.raw().starts_with("L4"))
    };
    if all(&|server| server.status.is_down() && is_unreached(server)) {
        causes.extend(cut_off(model, on, backend, now));
    }
    causes
}

/// `disabled` in haproxy.cfg looks like MAINT set by a person; only a person can set DRAIN.
fn taken_out(servers: &[ServerRow]) -> Fact {
    let mut all = servers.iter();
    if all.any(|server| server.status == ServerStatus::Maint) {
        Fact::AllServersDisabled
    } else {
        Fact::AllServersDrained
    }
}

/// Whether every member, declared or discovered, is known not to be running.
fn no_member_runs(model: &Model, now: Moment) -> bool {
    let nodes = model.nodes(now);
    !nodes.is_empty() && nodes.iter().all(|node| node.state.is_away())
}

/// Whether nobody knows the state of any member, because each of them refuses the API.
fn every_member_refuses(model: &Model, now: Moment) -> bool {
    let nodes = model.nodes(now);
    let mut all = nodes.iter();
    !nodes.is_empty()
        && all.all(|it| it.state == NodeState::Unknown && it.known.door == Response::Refused)
}

/// The cause to report if the members behind its servers are running and another load balancer can
/// reach them.
fn cut_off(model: &Model, on: &HostEntry, backend: &Backend, now: Moment) -> Option<Fact> {
    let behind: BTreeSet<&NodeName> = backend
        .servers
        .iter()
        .filter_map(|server| Some(model.member_behind(&on.name, server)?.0))
        .filter(|node| model.node(node, now).state == NodeState::Running)
        .into_set();
    let reaches = |host: &&HostName| {
        let entry = model.inventory.host(host);
        let report = model.balancer(host, now);
        let Some((entry, report)) = entry.zip(report) else {
            return false;
        };
        let mut servers = behind
            .iter()
            .flat_map(|node| model.servers_of(node, entry, report));
        servers.any(|(_, server)| server.takes_clients())
    };
    let others = model.inventory.balancers().map(|(host, _)| &host.name);
    let others: Vec<HostName> = others
        .filter(|host| **host != on.name)
        .filter(reaches)
        .cloned()
        .collect();
    (!others.is_empty()).then(|| Fact::BalancerCutOff {
        host: on.name.clone(),
        others,
    })
}
