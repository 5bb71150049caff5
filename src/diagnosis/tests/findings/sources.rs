//! Findings on sources that do not answer: which system fails, why, and which finding explains it.

use super::*;
use crate::members::without_ssh;
use rmqtop_model::{Access, ViewScope};

/// Until they give up on a silent peer, members answer for themselves but not for the cluster.
#[test]
fn members_that_wait_for_a_silent_one_are_not_reported_as_silent() {
    let mut cluster = healthy();
    cluster.host_silent(2);
    for number in 0..2 {
        let mut own = view(number, VERSION, &[]);
        own.nodes.retain(|row| row.name == node(number));
        own.scope = ViewScope::Itself;
        cluster.sees(number, Payload::Management(own));
    }
    cluster.fails(0, SourceKind::Totals, FailureKind::Timeout);
    cluster.fails(0, SourceKind::Queues, FailureKind::Mute);
    let found = found(&cluster);
    let root = &found[0];
    assert_eq!(root.title, "the host rabbit-node3 does not answer");
    let yet = "the other members do not say yet whether it runs".to_owned();
    assert!(root.evidence.contains(&yet), "{:?}", root.evidence);
    let mut lines = root.evidence.clone();
    lines.sort();
    lines.dedup();
    assert_eq!(lines.len(), root.evidence.len(), "each line once");
    for title in [
        "totals cannot be read from rabbit-node1",
        "queues cannot be read from rabbit-node1",
    ] {
        let late = found.iter().find(|finding| finding.title == title);
        assert_eq!(late.unwrap().consequence_of.as_ref().unwrap().id, "N1");
    }
}

#[test]
fn a_filtered_ssh_port_does_not_mean_that_the_host_is_dead() {
    let mut cluster = healthy();
    for kind in [SourceKind::Services, SourceKind::Vip] {
        cluster.fails(2, kind, FailureKind::Timeout);
    }
    cluster
        .passes(Duration::from_secs(1))
        .sees(2, Payload::Management(view(2, VERSION, &[])));
    cluster
        .passes(Duration::from_secs(1))
        .fails(2, SourceKind::Services, FailureKind::Timeout);
    assert_eq!(state(&cluster, 2), NodeState::Running);
    cluster.fails(2, SourceKind::Management, FailureKind::Timeout);
    assert_eq!(state(&cluster, 2), NodeState::Unreachable);
}

/// Monitoring systems expect "unknown" from a check that sees no member.
#[test]
fn a_check_that_sees_no_member_reports_unknown() {
    let mut cluster = healthy();
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Unauthorized);
    }
    assert_eq!(worst(&found(&cluster)), Some(Severity::Unknown));
    cluster.fails(0, SourceKind::Vip, FailureKind::HostKey);
    assert_eq!(worst(&found(&cluster)), Some(Severity::Critical));
}

#[test]
fn a_wrong_password_is_one_finding() {
    let mut cluster = healthy();
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Unauthorized);
        cluster.fails(number, SourceKind::Queues, FailureKind::Unauthorized);
    }
    let refused: Vec<_> = found(&cluster)
        .into_iter()
        .filter(|f| f.id == "S1")
        .collect();
    assert_eq!(refused.len(), 1);
    assert_eq!(
        refused[0].title,
        "the management API refuses the user or the password"
    );
}

#[test]
fn ssh_that_is_configured_but_fails_is_reported() {
    let mut cluster = healthy();
    cluster.fails(2, SourceKind::Services, FailureKind::NotConfigured);
    assert_eq!(
        ids(&cluster),
        vec![is("S1", Severity::Warning, "rabbit-node3")]
    );
    cluster.model.inventory.hosts[2].access = Access::None;
    assert_eq!(
        ids(&cluster),
        vec![],
        "a host without SSH is meant to be watched without it"
    );
}

#[test]
fn a_changed_host_key_is_critical_and_reported_once() {
    let mut cluster = healthy();
    cluster.fails(1, SourceKind::Services, FailureKind::HostKey);
    let found = found(&cluster);
    let keys: Vec<_> = found.iter().filter(|f| f.id == "S1").collect();
    assert_eq!(keys.len(), 1);
    assert_eq!(keys[0].severity, Severity::Critical);
    assert!(keys[0].causes[0].contains("compare the key"));
}

/// A host that is only a load balancer: its silence is reported once, with the consequences below
/// it.
#[test]
fn unreadable_sources_of_a_dead_load_balancer_are_its_consequences() {
    let mut cluster = healthy();
    cluster.model.inventory.hosts[1].node = None;
    cluster.host_silent(1);
    cluster.sees(0, Payload::Management(view(0, VERSION, &[])));
    let all = found(&cluster);
    let of_it =
        |finding: &&FindingReport| finding.id == "S1" && finding.subject.name() == "rabbit-node2";
    let hidden: Vec<&FindingReport> = all.iter().filter(of_it).collect();
    assert!(!hidden.is_empty());
    for finding in hidden {
        assert_eq!(finding.consequence_of.as_ref().unwrap().id, "H1");
    }
}

/// `rabbitmqctl cluster_status` fails while the app is stopped; that is not a second fault.
#[test]
fn a_node_that_cannot_answer_because_its_app_is_stopped_has_one_finding() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    cluster.fails(2, SourceKind::NodeStatus, FailureKind::Absent);
    let roots = found(&cluster);
    let roots: Vec<&FindingReport> = roots
        .iter()
        .filter(|finding| finding.consequence_of.is_none())
        .collect();
    assert_eq!(roots.len(), 1, "{roots:#?}");
    assert_eq!(roots[0].id, "N1");
}

/// An unreadable file named in the configuration is a fault of this machine, and is reported.
#[test]
fn a_source_that_fails_because_of_this_machine_is_reported() {
    let mut cluster = healthy();
    without_ssh(&mut cluster);
    for number in 0..2 {
        cluster.fails(number, SourceKind::Haproxy, FailureKind::Local);
    }
    assert!(found(&cluster).iter().any(|finding| finding.id == "S1"));
    let mut cluster = healthy();
    without_ssh(&mut cluster);
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Local);
    }
    for front in 0..2 {
        cluster.fails(front, SourceKind::Haproxy, FailureKind::Refused);
    }
    let found = found(&cluster);
    let member = found.iter().find(|finding| finding.id == "N1").unwrap();
    assert!(
        member.title.contains("cannot be queried"),
        "{}",
        member.title
    );
}

/// `rabbitmqctl` is queried while a member seems stopped, and not again afterwards.
#[test]
fn a_stale_rabbitmqctl_answer_is_not_a_fault_of_a_running_member() {
    let mut cluster = healthy();
    cluster.fails(2, SourceKind::NodeStatus, FailureKind::Timeout);
    assert_eq!(ids(&cluster), vec![]);
}

/// The first answer after the wait still lists the dead member as running (seen on 3.10.8).
#[test]
fn a_dead_host_is_not_revived_by_an_answer_that_waited_for_it() {
    let mut cluster = healthy();
    cluster.host_silent(2).passes(Duration::from_secs(4));
    let mut late = view(0, VERSION, &[]);
    late.nodes.iter_mut().for_each(|row| row.stats = None);
    cluster.host_silent(2).sees(0, Payload::Management(late));
    let state = cluster.model.node(&node(2), cluster.now).state;
    assert_eq!(state, NodeState::Unreachable);
}

#[test]
fn a_failure_ends_when_its_pane_no_longer_polls_the_source() {
    let mut cluster = healthy();
    cluster.fails(0, SourceKind::Machine, FailureKind::Unreachable);
    let is_reported =
        |cluster: &Scene| found(cluster).iter().any(|it| it.title.contains("machine"));
    // The longest pause between two attempts is a minute.
    assert!(is_reported(cluster.passes(Duration::from_secs(65))));
    assert!(!is_reported(cluster.passes(Duration::from_secs(10))));
}
