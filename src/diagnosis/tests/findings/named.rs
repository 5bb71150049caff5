//! Backends that are matched to the brokers only by the names of their servers.

use crate::balancers::{backend, both, finding, row, with};
use crate::{healthy, ids};
use rmqtop_model::{Backend, BalancerReport, Payload, ServerStatus, Shown};
use rmqtop_testkit::scene::Scene;

/// Neither `backend` in the configuration nor addresses in the statistics: only the names remain.
fn named_only() -> (Scene, BalancerReport) {
    let mut cluster = healthy();
    for host in &mut cluster.model.inventory.hosts {
        host.balancer
            .iter_mut()
            .for_each(|entry| entry.backend = None);
    }
    let report = with(|report| {
        for server in &mut backend(report).servers {
            server.address = None;
        }
    });
    (cluster, report)
}

/// The same servers in a database backend, all DOWN.
fn database(report: &BalancerReport, names: [&str; 3]) -> Backend {
    let mut database = report.backends[0].clone();
    database.name = Shown::new("mysql_cluster");
    for (server, name) in database.servers.iter_mut().zip(names) {
        server.name = Shown::new(name);
        server.status = ServerStatus::Down(None);
    }
    database
}

#[test]
fn names_alone_never_match_two_backends_to_the_brokers() {
    let (mut cluster, mut report) = named_only();
    let databases = database(&report, ["db-node1", "db-node2", "db-node3"]);
    for place in [0, 1] {
        let mut both_there = report.clone();
        both_there.backends.insert(place, databases.clone());
        both(&mut cluster, &both_there);
        assert_eq!(ids(&cluster), vec![], "{place}");
    }
    // Servers named exactly like the nodes are matched to them, whatever the proxy is called.
    let databases = database(&report, ["rabbit-node1", "rabbit-node2", "rabbit-node3"]);
    report.backends.insert(0, databases);
    both(&mut cluster, &report);
    let found = finding(&cluster, "D1", "rabbit-node1");
    let line = "mysql_cluster is matched to the nodes only by server names; set `backend` in your \
                configuration to be sure";
    assert!(found.evidence.contains(&line.to_owned()), "{found:#?}");
}

#[test]
fn findings_say_when_servers_match_only_by_name() {
    let (mut cluster, mut report) = named_only();
    row(&mut report, 1).status = ServerStatus::Down(None);
    both(&mut cluster, &report);
    let line = "rabbitmq_cluster is matched to the nodes only by server names; set `backend` in \
                your configuration to be sure";
    let down = finding(&cluster, "D1", "mq-node2");
    assert!(down.evidence.contains(&line.to_owned()), "{down:#?}");
}

/// HAProxy is running with its default configuration.
#[test]
fn offers_lb_deploy_for_a_load_balancer_without_a_proxy() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Haproxy(BalancerReport::default()));
    let none = finding(&cluster, "H2", "rabbit-node1");
    assert_eq!(
        none.runbook.as_ref().map(ToString::to_string).as_deref(),
        Some("lb-deploy")
    );
}
