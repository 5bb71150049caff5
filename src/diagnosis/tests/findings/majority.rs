//! Findings on a cluster that has lost its majority, and their remedies.

use super::*;
use crate::members::without_ssh;

/// Two of three members are stopped, as the third and the load balancers report.
fn two_stopped() -> Scene {
    let mut cluster = Scene::healthy("4.3.6");
    for number in 1..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Refused);
    }
    cluster.sees(0, Payload::Management(view(0, "4.3.6", &[1, 2])));
    for front in 0..2 {
        cluster.sees(front, Payload::Haproxy(balancer(&[1, 2])));
    }
    cluster
}

#[test]
fn lost_majority_is_critical_even_without_ssh() {
    let mut cluster = two_stopped();
    without_ssh(&mut cluster);
    let found = found(&cluster);
    assert_eq!(found[0].id, "N5");
    assert_eq!(
        found[0].title,
        "2 of 3 members are not running: no majority"
    );
    assert!(found[0].evidence.iter().any(|line| line.contains("Khepri")));
    assert!(
        !found[0]
            .evidence
            .iter()
            .any(|line| line.contains("quorum queues"))
    );
    assert_eq!(state(&cluster, 1), NodeState::NotRunning);
    let second = found
        .iter()
        .find(|f| f.subject.name() == "rabbit@rabbit-node2")
        .unwrap();
    assert_eq!(second.severity, Severity::Critical);
    assert_eq!(
        second.title,
        "rabbit@rabbit-node2 is not running (rabbit-node1 says so)"
    );
    assert!(second.causes[0].starts_with("cause not known: no SSH"));
    assert_eq!(second.runbook, None);
    assert_eq!(worst(&found), Some(Severity::Critical));
}

/// The way to recover a cluster depends on why its members are not running.
#[test]
fn a_lost_majority_names_a_runbook_only_if_one_can_run() {
    let all_down = |cluster: &mut Scene| {
        for number in 0..3 {
            cluster.service_stopped(number);
        }
        // The last member to stop still has a current report about the others.
        for number in 0..3 {
            cluster.fails(number, SourceKind::Management, FailureKind::Refused);
        }
        for front in 0..2 {
            cluster.sees(front, Payload::Haproxy(balancer(&[0, 1, 2])));
        }
    };
    let n5 = |cluster: &Scene| found(cluster).into_iter().find(|f| f.id == "N5").unwrap();
    let mut cluster = Scene::healthy("4.3.6");
    all_down(&mut cluster);
    assert_eq!(
        n5(&cluster)
            .runbook
            .as_ref()
            .map(ToString::to_string)
            .as_deref(),
        Some("start-cluster")
    );
    // On Khepri two of three can start, and one cannot.
    cluster.host_silent(2);
    assert!(n5(&cluster).runbook.is_some());
    cluster.host_silent(1);
    let lost = n5(&cluster);
    assert_eq!(lost.runbook, None);
    assert!(
        lost.causes
            .iter()
            .any(|line| line.contains("recover-lost-node")),
        "{lost:?}"
    );
    // Only the operator knows whether silent hosts will return.
    let mut cluster = two_stopped();
    cluster.host_silent(1).host_silent(2);
    let choice = n5(&cluster);
    assert_eq!(choice.runbook, None);
    let next = choice.causes.last().unwrap();
    assert!(next.starts_with("next: wait for"), "{next}");
    assert!(
        next.ends_with("`rmqtop run recover-lost-node --fenced`"),
        "{next}"
    );
}

#[test]
fn lost_majority_on_mnesia_does_not_mention_khepri() {
    let mut cluster = Scene::healthy("3.10.8");
    cluster.app_stopped(1);
    cluster.app_stopped(2);
    cluster.sees(0, Payload::Management(view(0, "3.10.8", &[1, 2])));
    for number in 1..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Refused);
    }
    let found = found(&cluster);
    assert_eq!(found[0].id, "N5");
    assert!(!found[0].evidence.iter().any(|line| line.contains("Khepri")));
}

#[test]
fn hung_members_are_not_said_to_be_stopped() {
    let mut cluster = Scene::healthy("4.3.6");
    for _ in 0..2 {
        cluster.passes(Duration::from_secs(10));
        for number in 0..3 {
            cluster.fails(number, SourceKind::Management, FailureKind::Mute);
        }
    }
    let found = found(&cluster);
    let majority = found.iter().find(|it| it.id == "N5").unwrap();
    assert_eq!(majority.title, "none of the 3 members answers");
}
