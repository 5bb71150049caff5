//! Owns what would be lost without a host, node, load balancer, server or VIP, for `what-if` and
//! the console's detail views. Plans are checked against the same numbers.

use super::Severity;
use crate::model::Model;
use crate::model::broker::MetadataStore;
use crate::model::front::BalancerState;
use crate::model::impact::{QuorumMember, StopImpact};
use crate::model::moment::Moment;
use crate::model::name::HostName;
use crate::model::node::NodeState;
use crate::model::path::KnownServer;
use crate::model::reach::{Reach, Without};
use crate::model::subject::Subject;
use crate::model::words::{and, count, some};
use serde::Serialize;

/// Something that would happen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Effect {
    /// How bad it is for clients.
    pub severity: Severity,
    /// One sentence.
    pub words: String,
}

impl Effect {
    fn new(severity: Severity, words: impl Into<String>) -> Self {
        let words = words.into();
        Self { severity, words }
    }
}

/// Resolves a name given by the operator to a VIP, host, node or load balancer server.
pub fn named(model: &Model, word: &str) -> Option<Subject> {
    let inventory = &model.inventory;
    if let Ok(address) = word.parse() {
        return inventory
            .vips
            .contains(&address)
            .then_some(Subject::Vip(address));
    }
    let host = inventory
        .hosts
        .iter()
        .find(|host| host.name.as_str() == word);
    if let Some(host) = host {
        return Some(Subject::Host(host.name.clone()));
    }
    let members = model.members();
    if let Some(node) = members.iter().find(|node| node.as_str() == word) {
        return Some(Subject::Node(node.clone()));
    }
    let mut balancers = inventory.balancers();
    balancers.find_map(|(host, _)| {
        let servers = model.known_servers(&host.name);
        let server = servers
            .into_iter()
            .find(|known| known.server.name.raw() == word)?;
        Some(Subject::Server {
            balancer: None,
            backend: None,
            name: server.server.name.clone(),
        })
    })
}

/// What would happen without `thing`, the worst first.
pub fn what_if(model: &Model, thing: &Subject, now: Moment) -> Vec<Effect> {
    let without = Without::thing(model, thing);
    let ways = model.reach(&without, now);
    let mut effects: Vec<Effect> = ways.iter().map(of_way).collect();
    effects.extend(majority(model, &without, now));
    effects.extend(of_nodes(model, &without, now));
    effects.extend(of_balancers(model, &without, now));
    if matches!(thing, Subject::Server { .. }) {
        effects.extend(of_server(model, thing));
    }
    effects.sort_by_key(|effect| std::cmp::Reverse(effect.severity));
    effects
}

fn of_way(way: &Reach) -> Effect {
    let severity = match way {
        Reach::Open(_) => Severity::Info,
        Reach::Shut(_) => Severity::Critical,
        Reach::Unknown(_) => Severity::Unknown,
    };
    Effect::new(severity, way.to_string())
}

fn majority(model: &Model, without: &Without, now: Moment) -> Option<Effect> {
    if without.nodes.is_empty() {
        return None;
    }
    if !model.sees_members() {
        let words =
            "whether a majority would run is not known: the members are hidden from this user";
        return Some(Effect::new(Severity::Unknown, words.to_owned()));
    }
    let mut members = model.nodes(now);
    members.retain(|node| node.member != Some(false));
    let (left, all) = (model.together(&members, &without.nodes, now), members.len());
    if all == 1 && left == 0 {
        // A single broker has no majority to lose; that clients cannot connect says it all.
        return None;
    }
    let of_all = format!("{left} of {all} members would run");
    if left * 2 > all {
        let is_last = (left - 1) * 2 <= all;
        let next = if is_last {
            "; no further member could fail"
        } else {
            ""
        };
        return Some(Effect::new(
            Severity::Info,
            format!("{of_all}: a majority{next}"),
        ));
    }
    let unknown = members
        .iter()
        .filter(|node| node.state == NodeState::Unknown && !without.nodes.contains(&node.name));
    let unknown = unknown.count();
    if (left + unknown) * 2 > all {
        let words = format!("{of_all} for certain; the state of {unknown} is not known");
        return Some(Effect::new(Severity::Unknown, words));
    }
    let is_khepri = model.capability(now).store == Some(MetadataStore::Khepri);
    let then = if is_khepri {
        ", and nothing could be declared"
    } else {
        ""
    };
    Some(Effect::new(
        Severity::Critical,
        format!("{of_all}: no majority{then}"),
    ))
}

fn of_nodes(model: &Model, without: &Without, now: Moment) -> Vec<Effect> {
    let mut effects = Vec::new();
    let mut running = without.nodes.clone();
    for node in &without.nodes {
        let state = model.node(node, now).state;
        if state.is_away() {
            running.remove(node);
            let words = format!("{node} is not running now: {}", state.words());
            effects.push(Effect::new(Severity::Info, words));
        }
    }
    if running.is_empty() {
        return effects;
    }
    let impact = model.loss_of(&running, now);
    let nodes = and(&running);
    effects.extend(of_queues(&nodes, &impact));
    if impact.leaders > 0 {
        let queues = count(impact.leaders, "replicated queue");
        let words = format!("{queues} would elect a new leader in place of {nodes}");
        effects.push(Effect::new(Severity::Info, words));
    }
    if let Some(open) = impact.connections.filter(|open| *open > 0) {
        let words = format!("{} to {nodes} would close", count(open, "connection"));
        effects.push(Effect::new(Severity::Warning, words));
    }
    effects
}

fn of_queues(nodes: &str, impact: &StopImpact) -> Vec<Effect> {
    let mut effects = Vec::new();
    let mut lost = |severity, words| effects.push(Effect::new(severity, words));
    if !impact.quorum_lost.is_empty() {
        let names = some(impact.quorum_lost.iter().map(QuorumMember::to_string));
        let queues = count(impact.quorum_lost.len(), "replicated queue");
        lost(
            Severity::Critical,
            format!("{queues} would have no majority of replicas: {names}"),
        );
    }
    if !impact.unavailable.is_empty() {
        let queues = count(impact.unavailable.len(), "queue");
        let messages = impact.unavailable_messages.of("message");
        lost(
            Severity::Critical,
            format!(
                "{queues} with the only usable copy on {nodes} could not be used until it is back: \
                 {}; {messages} in them",
                some(&impact.unavailable)
            ),
        );
    }
    if !impact.deleted.is_empty() {
        let queues = count(impact.deleted.len(), "queue");
        let names = some(&impact.deleted);
        let words = format!("{queues} would be deleted (exclusive or non-durable): {names}");
        lost(Severity::Warning, words);
    }
    if let Some(gap) = &impact.gap {
        let words = format!("{gap}: more queues may be affected than are named here");
        lost(Severity::Unknown, words);
    }
    effects
}

fn of_balancers(model: &Model, without: &Without, now: Moment) -> Vec<Effect> {
    let mut effects = Vec::new();
    for name in &without.balancers {
        let sessions = model.balancer(name, now).and_then(|report| {
            let host = model.inventory.host(name)?;
            Some(model.sessions_on(host, report))
        });
        if let Some(open) = sessions.filter(|open| *open > 0) {
            let connections = count(open, "connection");
            let words = format!("{connections} through HAProxy on {name} would close");
            effects.push(Effect::new(Severity::Warning, words));
        }
    }
    let others = model.inventory.balancers().map(|(host, _)| host);
    let others = others.filter(|host| !without.balancers.contains(&host.name));
    let left: Vec<&HostName> = others
        .filter(|host| model.balancer_state(host, now) == BalancerState::Up)
        .map(|host| &host.name)
        .collect();
    if !without.balancers.is_empty() && !left.is_empty() {
        let words = format!("load balancers left: {}", and(left));
        effects.push(Effect::new(Severity::Info, words));
    }
    effects
}

fn of_server(model: &Model, server: &Subject) -> Vec<Effect> {
    let mut effects = Vec::new();
    for (host, _) in model.inventory.balancers() {
        let Some(KnownServer { server, .. }) = model.known_server(&host.name, server) else {
            continue;
        };
        let (name, on) = (&server.name, &host.name);
        if let Some(open) = server.sessions.filter(|open| *open > 0) {
            let connections = count(open, "connection");
            let words = format!("{connections} through {name} on {on} would close");
            effects.push(Effect::new(Severity::Warning, words));
        }
    }
    effects
}
