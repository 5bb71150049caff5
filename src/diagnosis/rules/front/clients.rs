//! Owns how clients reach the members: D13 (a member that was down has hardly any clients, because
//! they reconnected elsewhere and stayed there) and D14 (some clients bypass the load balancers).

use crate::facts::HaproxyFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::rules::{Rule, define_check};
use rmqtop_model::{ConnectionRow, IntoTree, Model, Moment, Route, SourceKind, Subject};
use rmqtop_runbooks::Runbook;
use std::collections::BTreeMap;
use std::net::IpAddr;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::Management, SourceKind::Connections],
    D13 [Note, General] {
        title: "a member has hardly any clients since it came back",
        impact: "The other members carry its share of the clients, and more clients are cut off at once if \
            one of them fails",
        more: "Nothing is broken.",
        needs: "The management API of every member, and at least 100 connections.",
        next: "clients-rebalance closes some connections, a few at a time, while HAProxy prefers the \
            member that has few. Or wait: new connections are spread over all members.",
        plans: [ClientsRebalance],
        origin: "HAProxy configuration manual: balance applies to new connections only.",
    }
    D14 [Note] {
        title: "clients bypass the load balancers",
        impact: "These clients are connected to one broker directly",
        more: "If it stops, no load balancer sends them to another one. Those that use the VIP are cut off \
            whenever it moves, and land on another broker.",
        needs: "The list of connections: it is fetched if the brokers have more clients than HAProxy \
            reports, and at most 5000.",
        next: "Point these clients at HAProxy's port. To prevent it, let the brokers listen on the \
            addresses of their hosts only.",
        origin: "RabbitMQ documentation, Networking: listeners bind to all addresses by default.",
    }
};

/// With fewer clients than this, an uneven spread does no harm.
const LEAST: u64 = 100;

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut found = past_the_balancers(model, now);
    found.extend(uneven(model, now));
    found
}

/// D13.
fn uneven(model: &Model, now: Moment) -> Option<Finding> {
    // Without load balancers clients choose their members themselves.
    let is_balanced = model.inventory.balancers().next().is_some();
    let shares = model.shares(now).filter(|_| is_balanced);
    shares.and_then(|shares| {
        let lonely = shares.lonely();
        if shares.total() < LEAST || lonely.is_empty() || shares.crowded().is_empty() {
            return None;
        }
        let nodes = lonely.into_iter().cloned().collect();
        let title = HaproxyFact::MembersUnused { nodes };
        let finding = Finding::new(Rule::D13, Severity::Info, model.subject(), title).evidence([
            HaproxyFact::ConnectionShares { shares },
            HaproxyFact::MovedClientsStay,
        ]);
        Some(finding.answered_by(Runbook::ClientsRebalance))
    })
}

/// D14: once for each VIP at which a broker answers, and once for all other direct clients. The
/// list of connections is available only if it was requested.
fn past_the_balancers(model: &Model, now: Moment) -> Vec<Finding> {
    let fresh = SourceKind::Connections.spec().fresh;
    let page = model.connections.current(now, fresh);
    let rows = page.iter().flat_map(|page| &page.rows);
    let mut groups: BTreeMap<Option<IpAddr>, Vec<&ConnectionRow>> = BTreeMap::new();
    for row in rows.filter(|row| row.route == Some(Route::Direct)) {
        let address = row.ends.map(|ends| ends.broker.ip());
        let vip = address.filter(|address| model.inventory.vips.contains(address));
        groups.entry(vip).or_default().push(row);
    }
    let found = groups.into_iter().map(|(vip, rows)| {
        let finding = if let Some(vip) = vip {
            at_vip(model, vip, &rows)
        } else {
            let title = HaproxyFact::Bypassing {
                clients: rows.len(),
            };
            Finding::new(Rule::D14, Severity::Info, model.subject(), title)
        };
        let origins = rows.iter().filter_map(|row| model.identity_of(row).origin);
        let machines = origins.into_set();
        finding
            .evidence([by_user(&rows)])
            .evidence((!machines.is_empty()).then_some(HaproxyFact::BypassingMachines { machines }))
    });
    found.collect()
}

/// Clients of a broker's own port on the VIP. They look protected, but the VIP follows HAProxy and
/// stays with a broker that has stopped.
fn at_vip(model: &Model, vip: IpAddr, rows: &[&ConnectionRow]) -> Finding {
    let ports = rows.iter().filter_map(|row| Some(row.ends?.broker.port()));
    let ports = Vec::from_iter(ports.into_set());
    let title = HaproxyFact::BypassingAtVip {
        clients: rows.len(),
        ports: ports.clone(),
        vip,
    };
    let right = model.inventory.amqp_port;
    let right = right.map_or_else(|| "the port".to_owned(), |port| format!("port {port}"));
    let mut finding = Finding::new(Rule::D14, Severity::Warning, Subject::Vip(vip), title)
        .causes([HaproxyFact::BrokerAnswersAtVip { ports }])
        .step(format!(
            "give these clients {right} of HAProxy; or bind each broker to its own address \
             (`listeners.tcp.1 = ADDRESS:PORT`) and HAProxy to that port on the VIP"
        ));
    let impact =
        "they all use one broker, and cannot reconnect while it is down and its host keeps the VIP";
    finding.impact.push(impact.to_owned());
    finding
}

fn by_user(rows: &[&ConnectionRow]) -> HaproxyFact {
    let mut connections = BTreeMap::new();
    for row in rows {
        *connections.entry(row.user.clone()).or_default() += 1;
    }
    HaproxyFact::BypassingUsers { connections }
}
