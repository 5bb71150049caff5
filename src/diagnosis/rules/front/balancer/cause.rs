//! Owns the reasons why a load balancer rejects clients, derived from its servers, the members
//! behind them, and what the other load balancers see. If none applies, no cause is given here.

use crate::facts::{Fact, HaproxyFact, MemberFact};
use rmqtop_model::{
    Backend, BalancerReport, Entrance, Frontend, HostEntry, HostName, IntoTree, Model, Moment,
    NodeName, NodeState, Response, ServerRow, ServerStatus,
};
use std::collections::BTreeSet;

/// Why a frontend is closed.
pub(super) fn of_closed(report: &BalancerReport, frontend: &Frontend) -> HaproxyFact {
    let all_closed = report
        .frontends
        .iter()
        .all(|each| each.entrance() == Entrance::Closed);
    match frontend.status.raw() {
        "PAUSED" => HaproxyFact::FrontendPaused,
        _ if all_closed => HaproxyFact::HaproxyStopping,
        _ => HaproxyFact::FrontendShutDown,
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
        let backend = backend.name.clone();
        return vec![HaproxyFact::NoServerLines { backend }.into()];
    }
    let all = |is: &dyn Fn(&ServerRow) -> bool| servers.iter().all(is);
    let mut causes: Vec<Fact> = Vec::new();
    if no_member_runs(model, now) {
        causes.push(MemberFact::NoMemberRuns.into());
    }
    if all(&|server| {
        let behind = model.member_behind(&on.name, server);
        behind.is_some_and(|(node, _)| model.node(node, now).draining == Some(true))
    }) {
        causes.push(MemberFact::AllMembersDrained.into());
    }
    if every_member_refuses(model, now) {
        causes.push(MemberFact::AllMembersRefuse.into());
    }
    if all(&|server| server.status == ServerStatus::MaintByResolution) {
        let host = on.name.clone();
        causes.push(HaproxyFact::ServerNamesUnresolved { host }.into());
    }
    if all(&|server| server.weight == Some(0)) {
        causes.push(HaproxyFact::AllWeightsZero.into());
    }
    if all(&|server| {
        matches!(server.status, ServerStatus::Maint | ServerStatus::Drain(_))
            && server.tracks.is_none()
            && server.agent.is_none()
    }) {
        causes.push(taken_out(servers).into());
    }
    if all(&|server| server.status == ServerStatus::DownByAgent) {
        causes.push(HaproxyFact::AllAgentsDown.into());
    }
    // Only a check that fails at TCP has not reached its broker.
    let is_unreached = |server: &ServerRow| {
        server
            .check_status
            .as_ref()
            .is_some_and(|code| code.raw().starts_with("L4"))
    };
    if all(&|server| server.status.is_down() && is_unreached(server)) {
        causes.extend(cut_off(model, on, backend, now).map(Fact::from));
    }
    causes
}

/// `disabled` in haproxy.cfg looks like MAINT set by a command; only a command can set DRAIN.
fn taken_out(servers: &[ServerRow]) -> HaproxyFact {
    let mut all = servers.iter();
    if all.any(|server| server.status == ServerStatus::Maint) {
        HaproxyFact::AllServersDisabled
    } else {
        HaproxyFact::AllServersDrained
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
fn cut_off(model: &Model, on: &HostEntry, backend: &Backend, now: Moment) -> Option<HaproxyFact> {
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
    (!others.is_empty()).then(|| HaproxyFact::BalancerCutOff {
        host: on.name.clone(),
        others,
    })
}
