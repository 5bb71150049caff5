//! States of the article's cluster and the findings that must, and must not, follow from them.

#![cfg(test)]

mod adverts;
mod alarms;
mod balancers;
mod canary;
mod capacity;
mod certificates;
mod chain;
mod client_errors;
mod clients;
mod denied;
mod drain;
mod during_runs;
mod handshake;
mod holders;
mod hostile_names;
mod limits;
mod links;
mod lints;
mod logins;
mod machines;
mod majority;
mod members;
mod named;
mod next;
mod one_address;
mod pair;
mod queues;
mod recorded;
mod redundancy;
mod round_trip;
mod servers;
mod slow;
mod sources;
mod spread;
mod staleness;
mod starts;
mod stories;
mod strain;
mod symptoms;
mod takeover;
mod tenant;
mod turned_away;
mod unseen_vip;
mod usage;
mod vip;
mod waits;
mod watch;

use clap::Parser;
use rmqtop_cli::Cli;
use rmqtop_diagnosis::{FindingReport, Severity};
use rmqtop_forecast::outage::impact;
use rmqtop_model::{
    Daemon, FailureKind, MatchBasis, NodeState, Payload, ServiceReport, Shown, SourceKind,
    UnitState, VipVerdict,
};
use rmqtop_testkit::cluster::{VIP, host, node};
use rmqtop_testkit::scene::{Scene, Vip, addresses, balancer, keepalived, services, view};
use std::time::Duration;

const VERSION: &str = "3.10.8";

fn healthy() -> Scene {
    Scene::healthy(VERSION)
}

/// The findings of a scene. The command line must understand every runbook that they offer, and no
/// critical one may be a dead end.
fn found(cluster: &Scene) -> Vec<FindingReport> {
    let all = rmqtop_testkit::reported(&cluster.model, cluster.now);
    for finding in all.iter().filter(|it| it.counts()) {
        let has_step = finding.causes.iter().any(|it| it.contains("next: "));
        assert!(
            finding.severity < Severity::Critical || finding.runbook.is_some() || has_step,
            "a dead end: {finding:#?}"
        );
    }
    let causes = all.iter().flat_map(|it| &it.causes);
    let quoted = causes.flat_map(|it| it.split('`'));
    let quoted = quoted.filter_map(|it| Some(it.strip_prefix("rmqtop run ")?.to_owned()));
    for command in all.iter().filter_map(FindingReport::command).chain(quoted) {
        let words = shell_words::split(&format!("rmqtop plan {command}")).unwrap();
        let parsed = Cli::try_parse_from(words);
        assert!(parsed.is_ok(), "{command}: {parsed:?}");
    }
    all
}

fn ids(cluster: &Scene) -> Vec<(String, Severity, String)> {
    found(cluster)
        .into_iter()
        .map(|f| (f.id, f.severity, f.subject.name()))
        .collect()
}

fn is(id: &str, severity: Severity, subject: &str) -> (String, Severity, String) {
    (id.to_owned(), severity, subject.to_owned())
}

fn verdict(cluster: &Scene) -> VipVerdict {
    cluster.model.vip(VIP.parse().unwrap(), cluster.now).verdict
}

fn state(cluster: &Scene, number: usize) -> NodeState {
    cluster.model.node(&node(number), cluster.now).state
}

#[test]
fn nothing_is_wrong_with_a_healthy_cluster() {
    let cluster = healthy();
    assert_eq!(ids(&cluster), vec![]);
    assert_eq!(verdict(&cluster), VipVerdict::Ok);
    assert!((0..3).all(|number| state(&cluster, number) == NodeState::Running));
    let vip = cluster.model.vip(VIP.parse().unwrap(), cluster.now);
    assert_eq!((vip.holders, vip.expected), (vec![host(0)], Some(host(0))));
}

#[test]
fn a_stopped_app_is_the_root_cause_of_its_down_servers() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    assert_eq!(state(&cluster, 2), NodeState::AppStopped);
    assert_eq!(
        ids(&cluster),
        vec![
            is("N1", Severity::Critical, "rabbit@rabbit-node3"),
            is("S1", Severity::Warning, "rabbit-node3"),
            is("S2", Severity::Warning, "mq-node3"),
        ]
    );
    let found = found(&cluster);
    assert_eq!(
        found[0]
            .runbook
            .as_ref()
            .map(ToString::to_string)
            .as_deref(),
        Some("start-app")
    );
    assert_eq!(found[0].consequences, ["S1", "S2"]);
    let root = found[2].consequence_of.as_ref().unwrap();
    assert_eq!(
        (root.id.as_str(), root.subject.name().as_str()),
        ("N1", "rabbit@rabbit-node3")
    );
    assert_eq!(found[2].title, "mq-node3 is DOWN on both load balancers");
}

#[test]
fn node_states_are_distinguished() {
    let mut cluster = healthy();
    cluster.service_stopped(2);
    assert_eq!(state(&cluster, 2), NodeState::Down);

    let mut cluster = healthy();
    cluster.host_silent(2);
    assert_eq!(
        state(&cluster, 2),
        NodeState::Unreachable,
        "although the peers still say running"
    );
    assert_eq!(
        ids(&cluster)[0],
        is("N1", Severity::Critical, "rabbit@rabbit-node3")
    );

    let mut cluster = healthy();
    cluster.others_see_stopped(2);
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    cluster.fails(2, SourceKind::Services, FailureKind::Login);
    assert_eq!(
        state(&cluster, 2),
        NodeState::NotRunning,
        "app stopped or down: SSH would tell"
    );

    let mut cluster = healthy();
    cluster.sees(0, Payload::Management(view(0, VERSION, &[2])));
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    assert_eq!(state(&cluster, 2), NodeState::Unknown, "its peers disagree");
}

#[test]
fn a_node_without_its_api_counts_as_running_if_its_peers_say_so() {
    let mut cluster = healthy();
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    assert_eq!(state(&cluster, 2), NodeState::Running);
    assert_eq!(
        ids(&cluster),
        vec![is("S1", Severity::Warning, "rabbit-node3")]
    );
}

#[test]
fn a_running_erlang_vm_alone_does_not_imply_a_stopped_app() {
    let mut cluster = healthy();
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Unauthorized);
    }
    assert!((0..3).all(|number| state(&cluster, number) == NodeState::Unknown));
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    assert_eq!(
        state(&cluster, 2),
        NodeState::Unknown,
        "its AMQP port listens"
    );
    let closed = ServiceReport {
        listening: Some(Vec::new()),
        ..services(2)
    };
    cluster.sees(2, Payload::Services(closed));
    assert_eq!(state(&cluster, 2), NodeState::Unknown, "its server is UP");
    for front in 0..2 {
        cluster.sees(front, Payload::Haproxy(balancer(&[2])));
    }
    assert_eq!(state(&cluster, 2), NodeState::AppStopped);
}

#[test]
fn stale_data_is_not_taken_as_healthy() {
    let mut cluster = healthy();
    cluster.passes(Duration::from_secs(3600));
    assert!((0..3).all(|number| state(&cluster, number) == NodeState::Unknown));
    assert_eq!(verdict(&cluster), VipVerdict::Unknown);
    assert_eq!(worst(&found(&cluster)), Some(Severity::Unknown));
}

#[test]
fn a_down_server_with_a_running_node_is_a_separate_finding() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Haproxy(balancer(&[1])));
    assert_eq!(ids(&cluster), vec![is("D2", Severity::Warning, "mq-node2")]);
    cluster.sees(1, Payload::Haproxy(balancer(&[1])));
    assert_eq!(
        ids(&cluster),
        vec![is("D1", Severity::Critical, "mq-node2")]
    );
    cluster.sees(0, Payload::Haproxy(balancer(&[0, 1, 2])));
    assert!(ids(&cluster).contains(&is("D4", Severity::Critical, "rabbit-node1")));
}

#[test]
fn a_server_that_is_still_up_for_a_stopped_app_is_reported() {
    let mut cluster = healthy();
    cluster.others_see_stopped(2);
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    assert!(ids(&cluster).contains(&is("D3", Severity::Warning, "mq-node3")));
}

#[test]
fn servers_are_matched_by_address_and_only_then_by_name() {
    let mut cluster = healthy();
    let mut report = balancer(&[]);
    // The name says node1, the address says node3: the address is right.
    report.backends[0].servers[0].address = Some(Shown::new("192.168.0.15:5672"));
    report.backends[0].servers[1].address = None;
    report.backends[0].servers[2].address = Some(Shown::new("10.0.0.9:5672"));
    cluster.sees(0, Payload::Haproxy(report.clone()));
    let servers = &report.backends[0].servers;
    let behind = |n: usize| {
        cluster
            .model
            .member_behind(&host(0), &servers[n])
            .map(|(n, b)| (n.clone(), b))
    };
    assert_eq!(behind(0), Some((node(2), MatchBasis::Address)));
    assert_eq!(behind(1), Some((node(1), MatchBasis::Name)));
    assert_eq!(
        behind(2),
        None,
        "a known address of no host is not matched by name"
    );
    // The unmatched address may belong to node3, so it is unknown whether another server is left.
    let now = cluster.now;
    let (last, unknown) = impact::last_server_on(&cluster.model, &node(1), now);
    assert_eq!((last.len(), unknown.contains(&host(0))), (0, false));
    report.backends[0].servers[0].address = Some(Shown::new("10.0.0.8:5672"));
    cluster.sees(0, Payload::Haproxy(report.clone()));
    let (last, unknown) = impact::last_server_on(&cluster.model, &node(2), now);
    assert_eq!((last.len(), unknown.contains(&host(0))), (0, true));
    // The addresses of a host that is declared by name are unknown.
    cluster.model.inventory.hosts[2].addresses.clear();
    cluster.model.addresses.remove(&host(2));
    let found = cluster
        .model
        .member_behind(&host(0), &report.backends[0].servers[2]);
    assert_eq!(found, Some((&node(2), MatchBasis::Name)));
}

#[test]
fn an_alarm_names_the_node_that_raised_it() {
    let mut cluster = healthy();
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[1].stats.as_mut().unwrap().memory_alarm = Some(true);
        cluster.sees(by, Payload::Management(report));
    }
    assert_eq!(
        ids(&cluster),
        vec![is("D10", Severity::Critical, "rabbit@rabbit-node2")]
    );
}

#[test]
fn a_reported_partition_is_critical() {
    let mut cluster = healthy();
    let mut report = view(0, VERSION, &[]);
    report.nodes[0].partitions = vec![node(2)];
    cluster.sees(0, Payload::Management(report));
    assert_eq!(ids(&cluster), vec![is("N3", Severity::Critical, "prod")]);
}

#[test]
fn briefly_differing_views_are_not_a_partition() {
    let mut cluster = healthy();
    cluster.passes(Duration::from_secs(2));
    cluster.sees(0, Payload::Management(view(0, VERSION, &[2])));
    assert_eq!(
        ids(&cluster),
        vec![],
        "the others were asked before the change"
    );
    assert_ne!(state(&cluster, 2), NodeState::Unknown);
    cluster.sees(1, Payload::Management(view(1, VERSION, &[])));
    assert_eq!(ids(&cluster), vec![is("D16", Severity::Warning, "prod")]);
    cluster.passes(Duration::from_secs(12));
    cluster.sees(0, Payload::Management(view(0, VERSION, &[2])));
    cluster.sees(1, Payload::Management(view(1, VERSION, &[])));
    cluster.sees(2, Payload::Management(view(2, VERSION, &[])));
    assert_eq!(ids(&cluster)[0], is("D16", Severity::Critical, "prod"));
    assert_eq!(
        found(&cluster)[0].title,
        "network partition: rabbit@rabbit-node1 on one side, rabbit@rabbit-node3 on the other"
    );
    cluster.sees(0, Payload::Management(view(0, VERSION, &[])));
    assert!(cluster.model.disagreements.is_empty());
}

#[test]
fn a_failed_haproxy_is_critical_only_on_the_vip_holder() {
    let down = |cluster: &mut Scene, number| {
        let report = ServiceReport {
            haproxy: Some(UnitState::Failed),
            ..services(number)
        };
        cluster.sees(number, Payload::Services(report));
        cluster.fails(number, SourceKind::Haproxy, FailureKind::Refused);
    };
    let mut cluster = healthy();
    down(&mut cluster, 1);
    assert_eq!(
        ids(&cluster),
        vec![is("H1", Severity::Warning, "rabbit-node2")]
    );
    let mut cluster = healthy();
    down(&mut cluster, 0);
    assert!(ids(&cluster).contains(&is("H1", Severity::Critical, "rabbit-node1")));
    assert_eq!(
        verdict(&cluster),
        VipVerdict::WrongHolder,
        "the standby's HAProxy is up"
    );
}

/// The severity that decides the exit code of `check`.
fn worst(found: &[FindingReport]) -> Option<Severity> {
    let counting = found.iter().filter(|finding| finding.counts());
    counting.map(|finding| finding.severity).max()
}
