//! What a run in progress explains, and what it does not.

use super::*;
use rmqtop_model::{HaproxyName, ServerStatus};
use rmqtop_testkit::cluster::{Cluster, Life};

fn counting(cluster: &Scene) -> Vec<String> {
    let all = found(cluster).into_iter();
    all.filter(FindingReport::counts).map(|it| it.id).collect()
}

#[test]
fn a_member_that_a_run_stops_raises_no_alert_but_stays_visible() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    cluster.model.expected.nodes.insert(node(1));
    assert_eq!(
        counting(&cluster),
        ["N1"],
        "the run is about another member"
    );
    cluster.model.expected.nodes.insert(node(2));
    let all = found(&cluster);
    assert!(
        all.len() == 3 && all.iter().all(|it| it.expected),
        "{all:#?}"
    );
    assert_eq!(worst(&all), None);
}

#[test]
fn an_alarm_on_the_target_of_a_run_still_counts() {
    let mut cluster = healthy();
    cluster.model.expected.nodes.insert(node(1));
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[1].stats.as_mut().unwrap().memory_alarm = Some(true);
        cluster.sees(by, Payload::Management(report));
    }
    assert_eq!(counting(&cluster), ["D10"]);
}

#[test]
fn a_run_explains_a_missing_standby_but_never_a_lost_vip() {
    let mut cluster = healthy();
    cluster.model.expected.moves_vips = true;
    cluster.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    assert_eq!(
        (ids(&cluster)[0].0.as_str(), counting(&cluster).len()),
        ("V1", 0)
    );
    cluster.sees(0, Payload::Keepalived(keepalived(0, Daemon::Inactive)));
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.passes(Duration::from_secs(2));
    assert_eq!(counting(&cluster), ["D6"]);
}

#[test]
fn a_run_explains_only_the_server_that_it_took_out() {
    let mut cluster = healthy();
    let mut report = balancer(&[]);
    report.backends[0].servers[1].status = ServerStatus::Maint;
    cluster.sees(0, Payload::Haproxy(report));
    let server = |name| HaproxyName::parse(name).unwrap();
    cluster.model.expected.servers.insert(server("mq-node1"));
    assert_eq!(counting(&cluster), ["S3"]);
    cluster.model.expected.servers.insert(server("mq-node2"));
    assert_eq!(counting(&cluster), [""; 0]);
}

#[test]
fn a_lost_majority_is_expected_only_if_the_run_stopped_every_missing_member() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Management(view(0, VERSION, &[1, 2])));
    for member in [1, 2] {
        cluster.fails(member, SourceKind::Management, FailureKind::Refused);
    }
    cluster.passes(Duration::from_secs(16));
    cluster.sees(0, Payload::Management(view(0, VERSION, &[1, 2])));
    cluster.model.expected.nodes.insert(node(2));
    assert!(counting(&cluster).contains(&"N5".to_owned()));
    cluster.model.expected.nodes.insert(node(1));
    assert!(!counting(&cluster).contains(&"N5".to_owned()));
}

#[test]
fn a_page_from_before_the_drain_does_not_say_that_the_server_gets_clients() {
    let mut cluster = healthy();
    cluster
        .app_stopped(2)
        .sees(0, Payload::Haproxy(balancer(&[])));
    cluster.model.expected.nodes.insert(node(2));
    let gets_clients = |cluster: &Scene| found(cluster).iter().any(|it| it.id == "D3");
    cluster.sees(1, Payload::Haproxy(balancer(&[])));
    assert!(gets_clients(&cluster), "the run has drained nothing");
    cluster
        .model
        .expected
        .servers
        .insert(HaproxyName::parse("mq-node3").unwrap());
    assert!(!gets_clients(&cluster));
}

#[test]
fn a_failure_from_before_the_server_came_up_does_not_say_that_its_node_is_down() {
    let gets_clients = |cluster: &Scene| found(cluster).iter().any(|finding| finding.id == "D3");
    let mut cluster = healthy();
    let starting = Cluster::healthy().with_life(2, Life::Starting).services(2);
    cluster.app_stopped(2).sees(2, Payload::Services(starting));
    cluster.passes(Duration::from_secs(3));
    let mut page = balancer(&[]);
    page.backends[0].servers[2].last_change_s = Some(1);
    cluster.sees(0, Payload::Haproxy(page.clone()));
    cluster.sees(1, Payload::Haproxy(page));
    assert!(!gets_clients(&cluster));
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    assert!(gets_clients(&cluster));
}

/// A drain closes the listeners, but not the connection over which a console already asks the API.
#[test]
fn a_drained_member_is_suspected_while_its_api_still_answers() {
    let mut cluster = Scene::healthy("3.10.8");
    assert_eq!(cluster.model.suspects(cluster.now), []);
    let mut report = services(2);
    report.listening = Some(Vec::new());
    cluster.sees(2, Payload::Services(report));
    assert_eq!(cluster.model.suspects(cluster.now), [host(2)]);
}
