//! Two brokers that share a machine and an address: their ports distinguish them, and both hold the
//! machine's VIP.

use crate::servers::listening;
use crate::{found, healthy};
use rmqtop_model::{
    FailureKind, HostEntry, HostName, Keepalived, MatchBasis, NodeName, NodeState, Payload,
    ServerRow, Shown, SourceKind,
};
use rmqtop_testkit::cluster::{VIP, host, node};
use rmqtop_testkit::scene::{Scene, services};
use std::net::SocketAddr;

fn second() -> NodeName {
    NodeName::parse("second@rabbit-node1").unwrap()
}

/// A fourth member on the machine of the first.
fn shared() -> Scene {
    let mut cluster = healthy();
    let first = cluster.model.inventory.hosts[0].clone();
    cluster.model.inventory.hosts.push(HostEntry {
        name: host(3),
        node: Some(second()),
        port: Some(15673),
        keepalived: Keepalived::Absent,
        balancer: None,
        ..first
    });
    cluster
}

fn behind(cluster: &Scene, address: &str) -> Option<(NodeName, MatchBasis)> {
    let server = ServerRow {
        address: Some(Shown::new(address)),
        name: Shown::new("mq"),
        ..ServerRow::default()
    };
    let found = cluster.model.member_behind(&host(0), &server);
    found.map(|(found, basis)| (found.clone(), basis))
}

#[test]
fn brokers_at_one_address_are_distinguished_by_port() {
    let mut cluster = healthy();
    let one = cluster.model.inventory.hosts[0].addresses.clone();
    cluster.model.inventory.hosts[1].addresses = one;
    cluster.sees(0, listening(&[(0, 5672), (1, 5673)]));
    let by_address = |of| Some((node(of), MatchBasis::Address));
    assert_eq!(behind(&cluster, "192.168.0.12:5672"), by_address(0));
    assert_eq!(behind(&cluster, "192.168.0.12:5673"), by_address(1));
    assert_eq!(behind(&cluster, "192.168.0.12:5674"), None, "of neither");
    // A stopped member is no longer listed, but its port is remembered.
    cluster.sees(0, listening(&[(0, 5672)]));
    assert_eq!(behind(&cluster, "192.168.0.12:5673"), by_address(1));
}

/// As on the first poll: no member lists the ports of a stopped one.
#[test]
fn a_port_without_a_running_broker_belongs_to_the_stopped_one() {
    let mut cluster = shared();
    assert_eq!(behind(&cluster, "192.168.0.12:5673"), None, "not known yet");
    cluster.sees(0, listening(&[(0, 5672), (1, 5672), (2, 5672)]));
    let by_address = |node| Some((node, MatchBasis::Address));
    assert_eq!(behind(&cluster, "192.168.0.12:5672"), by_address(node(0)));
    assert_eq!(behind(&cluster, "192.168.0.12:5673"), by_address(second()));
}

/// The other broker's open port does not show that this one is running.
#[test]
fn port_of_another_broker_does_not_mark_a_stopped_one_as_running() {
    let mut cluster = shared();
    cluster.sees(0, listening(&[(0, 5672), (1, 5672), (2, 5672)]));
    let mut report = services(0);
    report.listening = Some(vec![SocketAddr::from(([0, 0, 0, 0], 5672))]);
    cluster.sees(3, Payload::Services(report));
    cluster.fails(3, SourceKind::Management, FailureKind::Refused);
    let view = cluster.model.node(&second(), cluster.now);
    assert_ne!(view.state, NodeState::Running);
    let evidence: Vec<String> = found(&cluster)
        .into_iter()
        .flat_map(|it| it.evidence)
        .collect();
    let says_so = evidence
        .iter()
        .any(|line| line.contains("AMQP port listens"));
    assert!(!says_so, "{evidence:#?}");
}

#[test]
fn every_declared_host_of_a_machine_holds_its_vip() {
    let cluster = shared();
    let vip = cluster.model.vip(VIP.parse().unwrap(), cluster.now);
    let inventory = &cluster.model.inventory;
    assert_eq!(vip.holders, [host(0)]);
    let is_held = |name: &HostName| vip.is_held_on(name, inventory);
    let held: Vec<bool> = inventory.hosts.iter().map(|it| is_held(&it.name)).collect();
    assert_eq!(held, [true, false, false, true]);
}
