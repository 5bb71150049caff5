//! H11: a server passes HAProxy's check, but no broker answers there. Also decides when the servers are greeted, which
//! the brokers log: after a reload, when their ports differ, and when clients begin to fail.

use crate::causes::cause::WithStep;
use crate::facts::HaproxyFact;
use crate::findings::finding::Finding;
use crate::findings::{Check, Severity};
use crate::remedies::next;
use crate::rules::{Rule, define_check};
use jiff::Timestamp;
use rmqtop_model::haproxy::server_mapping::port_of;
use rmqtop_model::{
    Access, ChangeKind, Front, GreetingFault, HostEntry, IntoTree, Model, Moment, NodeState,
    ServerGreeting, SourceKind, Subject,
};
use rmqtop_runbooks::advice;

pub(crate) const CHECK: Check = define_check! {
    look: check,
    reads: &[SourceKind::ServerGreetings, SourceKind::Haproxy],
    H11 [Path] {
        title: "a server gets clients, but does not speak AMQP",
        impact: "The clients that HAProxy sends there cannot log in",
        more: "Its health check passes, because it only connects.",
        needs: "SSH with port forwarding to the load balancer, and the addresses of its servers.",
        next: "Correct the address and port of its `server` line in haproxy.cfg, and reload HAProxy.",
        origin: "An AMQP greeting of each server, from the load balancer's host.",
    }
};

fn check(model: &Model, now: Moment) -> Vec<Finding> {
    let mut found: Vec<Finding> = Vec::new();
    for (host, _) in model.inventory.balancers() {
        let Some(greetings) = Model::current(
            &model.server_greetings,
            &host.name,
            SourceKind::ServerGreetings,
            now,
        ) else {
            continue;
        };
        if !is_outdated(model, host) {
            found.extend(
                greetings
                    .iter()
                    .filter_map(|greeting| finding(model, host, greeting, greetings, now)),
            );
        }
    }
    found
}

fn finding(
    model: &Model,
    host: &HostEntry,
    greeting: &ServerGreeting,
    all: &[ServerGreeting],
    now: Moment,
) -> Option<Finding> {
    let (on, name) = (&host.name, &greeting.server);
    let fault = greeting
        .fault
        .clone()
        .filter(|fault| !matches!(fault, GreetingFault::Untried(_)))?;
    // If none answers, the greeting itself may lack something, such as a PROXY header.
    let sound: Vec<&ServerGreeting> = all
        .iter()
        .filter(|other| other.backend == greeting.backend && other.fault.is_none())
        .collect();
    let backend = model.balancer(on, now)?.backend(greeting.backend.raw())?;
    let server = backend.servers.iter().find(|server| server.name == *name)?;
    if sound.is_empty() || !server.takes_clients() {
        return None;
    }
    // A member that does not serve has its own finding.
    if let Some((node, _)) = model.member_behind(on, server) {
        let view = model.node(node, now);
        let has_changed = model
            .changes
            .of_member(node)
            .is_some_and(|change| Some(change.at) > asked_at(model, host));
        if view.state != NodeState::Running || view.draining == Some(true) || has_changed {
            return None;
        }
    }
    let severity = if model.carries_clients(on, now) == Some(false) {
        Severity::Warning
    } else {
        Severity::Critical
    };
    let subject = Subject::Server {
        balancer: Some(on.clone()),
        backend: Some(backend.name.clone()),
        name: name.clone(),
    };
    let title = HaproxyFact::ServerWithoutBroker {
        host: on.clone(),
        server: name.clone(),
    };
    let step = advice!(
        "correct its `server` line in haproxy.cfg on {on}; then {}",
        next::order(model, host, Front::Haproxy, "reload")
    );
    let addresses = sound.iter().map(|other| other.address.clone()).collect();
    let address = greeting.address.clone();
    let finding = Finding::new(Rule::H11, severity, subject, title)
        .evidence([HaproxyFact::GreetingAnswered { addresses }])
        .causes([HaproxyFact::GreetingFailed { address, fault }.then(step)]);
    Some(finding)
}

/// When the last greetings from this host began.
fn asked_at(model: &Model, host: &HostEntry) -> Option<Timestamp> {
    let status = model.source(SourceKind::ServerGreetings, &host.name)?;
    Some(status.attempted_at.earlier(status.took).wall)
}

/// Whether HAProxy has read its file since its servers were greeted.
fn is_outdated(model: &Model, host: &HostEntry) -> bool {
    let asked = asked_at(model, host);
    model.changes.entries().any(|change| {
        let loads_file = matches!(
            change.kind,
            ChangeKind::Reloaded { .. } | ChangeKind::Program { to: true, .. }
        );
        loads_file
            && change.kind.host_of(Front::Haproxy) == Some(&host.name)
            && Some(change.at) > asked
    })
}

fn reachable_balancers(model: &Model) -> impl Iterator<Item = &HostEntry> {
    let hosts = model.inventory.balancers().map(|(host, _)| host);
    hosts.filter(|host| host.access != Access::None)
}

pub(crate) fn are_due(model: &Model, now: Moment) -> bool {
    reachable_balancers(model).any(|host| {
        let Some(report) = model.balancer(&host.name, now) else {
            return false;
        };
        let backends = model.broker_backends(host, report);
        let has_odd_port = backends
            .iter()
            .any(|backend| backend.servers.iter().filter_map(port_of).into_set().len() > 1);
        is_outdated(model, host) || (has_odd_port && asked_at(model, host).is_none())
    })
}

/// Whether a server is known to fail, or clients have begun to fail since the last greetings.
pub(crate) fn could_explain(model: &Model, findings: &[Finding]) -> bool {
    if reachable_balancers(model).next().is_none() {
        return false;
    }
    let asked = reachable_balancers(model)
        .filter_map(|host| asked_at(model, host))
        .max();
    findings
        .iter()
        .filter(|finding| finding.counts())
        .any(|finding| {
            let is_symptom = matches!(
                finding.rule,
                Rule::A6 | Rule::D19 | Rule::D20 | Rule::D24 | Rule::F2 | Rule::F8 | Rule::H6
            );
            finding.rule == Rule::H11
                || (is_symptom && finding.severity > Severity::Info && finding.first_seen > asked)
        })
}
