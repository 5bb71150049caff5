//! Faults with several symptoms, each of which must be told as one story.

use super::*;
use crate::balancers::both;
use crate::canary;
use crate::unseen_vip::without_ssh;
use rmqtop_model::{QueueType, VhostName};
use rmqtop_testkit::cluster::{Cluster, Life};
use rstest::rstest;

/// The findings that count; a VIP whose holder is merely not known is left out.
fn roots(cluster: &Scene) -> Vec<FindingReport> {
    let all = found(cluster).into_iter();
    all.filter(|it| it.counts() && it.severity != Severity::Info)
        .collect()
}

fn only(cluster: &Scene) -> FindingReport {
    let mut roots = roots(cluster);
    assert_eq!(roots.len(), 1, "{roots:#?}");
    roots.remove(0)
}

#[rstest]
#[case::the_standby(1, "V1")]
#[case::the_holder(0, "D18")]
fn a_frozen_keepalived_is_named_and_restarted(#[case] on: usize, #[case] id: &str) {
    let mut cluster = healthy();
    if on == 0 {
        cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
        cluster.passes(Duration::from_secs(2));
    }
    cluster.sees(on, Payload::Keepalived(keepalived(on, Daemon::Frozen)));
    let root = only(&cluster);
    assert_eq!(root.id, id);
    assert!(
        root.causes[0].starts_with("keepalived is frozen on"),
        "{root:#?}"
    );
    assert_eq!(
        root.command().unwrap(),
        format!("service {} keepalived restart", host(on))
    );
}

#[test]
fn a_host_that_hangs_is_one_finding_without_a_runbook() {
    let mut cluster = healthy();
    for _poll in 0..20 {
        cluster.passes(Duration::from_secs(5));
        for by in [0, 2] {
            // Its peers still list it, but get no statistics from it.
            let mut report = view(by, VERSION, &[]);
            report.nodes[1].stats = None;
            cluster.sees(by, Payload::Management(report));
            cluster.sees(by, Payload::Services(services(by)));
        }
        cluster.sees(0, Payload::Haproxy(balancer(&[])));
        cluster.sees(0, Payload::Vip(addresses(0, Vip::Held)));
        cluster.sees(0, Payload::Keepalived(keepalived(0, Daemon::Active)));
        for kind in [SourceKind::Management, SourceKind::Haproxy] {
            cluster.fails(1, kind, FailureKind::Mute);
        }
        for kind in [
            SourceKind::Services,
            SourceKind::Vip,
            SourceKind::Keepalived,
        ] {
            cluster.fails(1, kind, FailureKind::Timeout);
        }
    }
    let root = only(&cluster);
    assert!(
        root.title.starts_with("the host rabbit-node2 hangs"),
        "{root:#?}"
    );
    assert!(found(&cluster).iter().all(|it| it.runbook.is_none()));
}

#[test]
fn a_stopped_sshd_explains_why_the_holder_is_not_known() {
    let mut cluster = healthy();
    cluster.model.addresses.remove(&host(0));
    for kind in [
        SourceKind::Services,
        SourceKind::Vip,
        SourceKind::Keepalived,
    ] {
        cluster.fails(0, kind, FailureKind::Refused);
    }
    let root = only(&cluster);
    assert_eq!(root.title, "SSH to rabbit-node1 fails");
    assert_eq!(root.consequences, ["V3"]);
}

/// With SSH it is N2, a warning too.
#[test]
fn a_drained_member_is_a_warning_even_if_nobody_confirms_it() {
    let mut cluster = without_ssh(Some(true));
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    assert_eq!(only(&cluster).severity, Severity::Warning);
    let mut report = balancer(&[2]);
    report.vips_open = Some(true);
    both(&mut cluster, &report);
    let root = only(&cluster);
    assert_eq!((root.id.as_str(), root.severity), ("D1", Severity::Warning));
    assert!(
        root.causes[0].contains("its management port does too"),
        "{root:#?}"
    );
}

#[test]
fn a_drained_member_explains_thin_queues_and_one_cut_connection() {
    let mut cluster = canary::after(
        Err(FailureKind::Lost),
        [Ok(()), Err(FailureKind::Lost)],
        Ok(()),
    );
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[2].being_drained = Some(true);
        cluster.sees(by, Payload::Management(report));
    }
    let truth = Cluster::healthy().with_queue("orders", QueueType::Quorum, &[0, 1, 2]);
    let page = truth.with_life(2, Life::Down).queue_page();
    cluster.sees(0, Payload::Queues(page));
    let root = only(&cluster);
    assert_eq!(root.id, "N2");
    assert_eq!(root.consequences, ["D19", "D20", "Q2"]);
}

#[test]
fn a_stopped_virtual_host_is_critical_while_its_member_runs() {
    let mut cluster = healthy();
    cluster.sees(2, Payload::VirtualHosts(Vec::new()));
    assert_eq!(ids(&cluster), []);
    cluster.sees(2, Payload::VirtualHosts(vec![VhostName::new("/")]));
    let root = only(&cluster);
    assert_eq!(
        root.title,
        "the virtual host / is stopped on rabbit@rabbit-node3"
    );
    assert_eq!(root.severity, Severity::Critical);
    cluster.app_stopped(2);
    assert_eq!(only(&cluster).id, "N1");
}

#[test]
fn a_partition_that_only_the_minority_reports_is_one_finding_and_trusts_nobody() {
    let mut cluster = healthy();
    for _poll in 0..4 {
        cluster.passes(Duration::from_secs(1));
        for by in 0..2 {
            cluster.sees(by, Payload::Management(view(by, VERSION, &[2])));
        }
        let mut report = view(2, VERSION, &[0, 1]);
        report.nodes[2].partitions = vec![node(0)];
        cluster.sees(2, Payload::Management(report));
    }
    let root = only(&cluster);
    assert_eq!((root.id.as_str(), root.runbook), ("N3", None));
}

#[test]
fn without_ssh_a_stopped_cluster_is_not_blamed_on_the_load_balancers() {
    let mut cluster = without_ssh(Some(true));
    cluster.passes(Duration::from_secs(120));
    for member in 0..3 {
        cluster.fails(member, SourceKind::Management, FailureKind::Refused);
    }
    both(&mut cluster, &balancer(&[0, 1, 2]));
    let first = found(&cluster).remove(0);
    assert_eq!(first.severity, Severity::Critical);
    assert!(
        first.causes[0].contains("refuse connections on their management ports"),
        "{first:#?}"
    );
}
