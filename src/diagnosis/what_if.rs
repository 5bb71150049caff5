//! Owns what would be lost without a host, node, load balancer, server or VIP, for `what-if` and
//! the console's detail views. Plans are checked against the same numbers.

use crate::findings::Severity;
use rmqtop_forecast::outage::impact::{self, is_temporary};
use rmqtop_forecast::{Ranking, StopImpact};
use rmqtop_model::text::words::{and, count, some};
use rmqtop_model::{
    BalancerState, HostName, IntoTree, MetadataStore, Model, Moment, Ordered, Protocol, QueueRow,
    QuorumMember, Reach, Subject, Without,
};
use serde::Serialize;
use std::collections::BTreeSet;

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
        model
            .all_servers(&host.name)
            .into_iter()
            .find_map(|(known, _)| {
                let is_qualified = known.full_name() == word;
                (is_qualified || known.server.name.raw() == word).then(|| Subject::Server {
                    balancer: None,
                    backend: is_qualified.then(|| known.backend.name.clone()),
                    name: known.server.name.clone(),
                })
            })
    })
}

/// What would happen without `thing`, the worst first.
pub fn what_if(model: &Model, thing: &Subject, now: Moment) -> Vec<Effect> {
    let without = Without::thing(model, thing);
    let ways = model.reach(&without, now);
    let mut effects: Vec<Effect> = ways.iter().map(of_way).collect();
    effects.extend(of_side_proxies(model, &without, now));
    effects.extend(majority(model, &without, now));
    effects.extend(of_nodes(model, &without, now));
    effects.extend(of_balancers(model, &without, now));
    if matches!(thing, Subject::Server { .. }) {
        effects.extend(of_server(model, thing));
    }
    effects.order_by_key(|effect| std::cmp::Reverse(effect.severity));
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

/// Whether the clients of other protocols than AMQP could connect, at each load balancer that is left.
fn of_side_proxies(model: &Model, without: &Without, now: Moment) -> Vec<Effect> {
    let mut effects = Vec::new();
    if without.vip.is_some() {
        return effects;
    }
    let all = model.side_proxies(without, now).into_iter();
    let (lost, left): (Vec<_>, Vec<_>) =
        all.partition(|proxy| without.balancers.contains(proxy.on));
    let outage = |protocol: Protocol<'_>| {
        if protocol.carries_messages() {
            Severity::Critical
        } else {
            Severity::Warning
        }
    };
    let mut balancers = model.inventory.balancers();
    let are_all_known = balancers.all(|(host, _)| model.balancer(&host.name, now).is_some());
    for proxy in lost {
        if left.iter().all(|other| other.protocol != proxy.protocol) {
            let severity = if are_all_known {
                outage(proxy.protocol)
            } else {
                Severity::Unknown
            };
            let words = format!(
                "{}: no other load balancer is known to have such a proxy",
                proxy.backend.name
            );
            effects.push(Effect::new(severity, words));
        }
    }
    let mut open: BTreeSet<_> = left.iter().map(|proxy| &proxy.backend.name).into_set();
    for proxy in &left {
        let severity = match proxy.reach {
            Reach::Open(_) => continue,
            Reach::Shut(_) => outage(proxy.protocol),
            Reach::Unknown(_) => Severity::Unknown,
        };
        open.remove(&proxy.backend.name);
        effects.push(Effect::new(
            severity,
            format!("{}: {}", proxy.backend.name, proxy.reach),
        ));
    }
    if !open.is_empty() {
        effects.push(Effect::new(
            Severity::Info,
            format!("HAProxy would still have a broker for {}", and(open)),
        ));
    }
    effects
}

fn majority(model: &Model, without: &Without, now: Moment) -> Option<Effect> {
    if without.nodes.is_empty() {
        return None;
    }
    let Some(majority) = model.majority_without(&without.nodes, now) else {
        let words =
            "whether a majority would run is not known: the members are hidden from this user";
        return Some(Effect::new(Severity::Unknown, words.to_owned()));
    };
    let (left, all) = (majority.running, majority.members);
    if all == 1 && left == 0 {
        // A single broker has no majority to lose; that clients cannot connect says it all.
        return None;
    }
    let of_all = format!("{left} of {all} members would run");
    if majority.holds() == Some(true) {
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
    if majority.holds().is_none() {
        let unknown = majority.unknown;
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
    let impact = impact::loss_of(model, &running, now);
    let nodes = and(&running);
    effects.extend(of_queues(
        &nodes,
        &impact,
        impact::only_copies(model, &running, now),
    ));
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

fn of_queues(nodes: &str, impact: &StopImpact, only_copies: Vec<&QueueRow>) -> Vec<Effect> {
    let (temporary, durable): (Vec<_>, Vec<_>) =
        only_copies.into_iter().partition(|row| is_temporary(row));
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
    if let Some(names) = Ranking::new(durable) {
        let queues = count(impact.unavailable.len(), "queue");
        let messages = impact.unavailable_messages.of("message");
        lost(
            Severity::Critical,
            format!(
                "{queues} with the only usable copy on {nodes} could not be used until it is back: \
                 {names}; {messages} in them"
            ),
        );
    }
    if let Some(names) = Ranking::new(temporary) {
        let queues = count(impact.deleted.len(), "queue");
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
            let side = model.side_servers(name).into_iter();
            let side: u64 = side.filter_map(|side| side.known.server.sessions).sum();
            Some(model.sessions_on(host, report) + side)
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
        let servers = model.all_servers(&host.name).into_iter();
        let meant = servers.filter(|(known, _)| known.subject(None).is_about(server));
        let open: u64 = meant.filter_map(|(known, _)| known.server.sessions).sum();
        if let (Subject::Server { name, .. }, 1..) = (server, open) {
            let on = &host.name;
            let connections = count(open, "connection");
            let words = format!("{connections} through {name} on {on} would close");
            effects.push(Effect::new(Severity::Warning, words));
        }
    }
    effects
}
