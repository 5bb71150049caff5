//! How many more failures each layer survives, and what else a finding carries.

use super::*;
use rmqtop_forecast::outage::redundancy;
use rmqtop_model::{Check, QueueFacts, QueueName, QueuePage, QueueRow, QueueType, ViewScope};
use rmqtop_testkit::cluster::Cluster;
use rstest::rstest;

/// VIP, load balancers, members and queues.
fn spare(cluster: &Scene) -> Vec<Option<usize>> {
    let layers = redundancy::assess(&cluster.model, cluster.now);
    layers.iter().map(|it| it.spare).collect()
}

#[test]
fn each_fault_costs_its_own_layer() {
    let mut cluster = healthy();
    let check = |weight| Check {
        name: Shown::new("haproxy"),
        weight,
        notices: Duration::from_secs(2),
    };
    for (weight, balancers) in [(10, 0), (0, 1)] {
        for member in 0..2 {
            let mut report = keepalived(member, Daemon::Active);
            report.config.as_mut().unwrap().instances[0].checks = vec![check(weight)];
            cluster.sees(member, Payload::Keepalived(report));
        }
        let expected = [Some(1), Some(balancers), Some(1), None];
        assert_eq!(
            spare(&cluster),
            expected,
            "the article's weight cannot move the VIP"
        );
    }
    cluster.app_stopped(2);
    assert_eq!(spare(&cluster), [Some(1), Some(1), Some(0), None]);
    cluster.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    cluster.sees(1, Payload::Haproxy(balancer(&[0, 1, 2])));
    assert_eq!(spare(&cluster), [Some(0), Some(0), Some(0), None]);
    cluster.passes(Duration::from_secs(3600));
    assert_eq!(spare(&cluster), [None; 4], "old data proves nothing");
}

#[rstest]
#[case::three_replicas(QueueType::Quorum, 3, 3, "survives 1 failure")]
#[case::one_replica_is_away(QueueType::Quorum, 3, 2, "survives no failure")]
#[case::no_majority(QueueType::Quorum, 3, 1, "lost")]
#[case::two_replicas(QueueType::Quorum, 2, 2, "survives no failure")]
#[case::a_single_copy(QueueType::Classic, 0, 0, "survives no failure")]
#[case::two_mirrors(QueueType::Classic, 3, 3, "survives 2 failures")]
fn the_replicas_of_a_queue_count(
    #[case] kind: QueueType,
    #[case] members: usize,
    #[case] online: usize,
    #[case] verdict: &str,
) {
    let facts = QueueFacts {
        queue_type: Some(kind),
        leader: Some(node(0)),
        members: (0..members).map(node).collect(),
        online: (0..online).map(node).collect(),
        durable: Some(true),
        ..QueueFacts::default()
    };
    let page = QueuePage {
        rows: vec![QueueRow::new(QueueName::new("orders"), facts)],
        total: Some(1),
        exist: Some(1),
        ..QueuePage::default()
    };
    let mut cluster = healthy();
    cluster.sees(0, Payload::Queues(page));
    let words = &redundancy::assess(&cluster.model, cluster.now)[3].words;
    assert!(
        words.starts_with(&format!("{verdict}: 1 of 1 durable queue")),
        "{words}"
    );
}

#[test]
fn a_finding_says_how_old_its_evidence_is() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Haproxy(balancer(&[1])));
    cluster.passes(Duration::from_secs(2));
    let finding = &found(&cluster)[0];
    let ages: Vec<_> = finding
        .evidence_ages
        .iter()
        .map(|it| (it.source, it.age_ms))
        .collect();
    assert_eq!(
        ages,
        [(SourceKind::Haproxy, 2000), (SourceKind::Management, 2000)]
    );
}

#[test]
fn waiting_for_a_silent_peer_is_no_lack_of_statistics() {
    let mut cluster = healthy();
    for poll in 0..13 {
        cluster.passes(Duration::from_secs(5));
        for by in 0..2 {
            let mut report = view(by, VERSION, &[]);
            report.nodes[1].stats = None;
            if poll < 12 {
                report.scope = ViewScope::Itself;
                report.nodes = vec![report.nodes.remove(by)];
            }
            cluster.sees(by, Payload::Management(report));
        }
    }
    assert!(cluster.model.uncounted_members(cluster.now).is_empty());
}

#[test]
fn a_member_without_statistics_is_named_only_if_the_others_have_some() {
    let without = |members: &[usize], polls: u32| {
        let mut cluster = healthy();
        for _poll in 0..polls {
            cluster.passes(Duration::from_secs(5));
            for by in 0..3 {
                let mut report = view(by, VERSION, &[]);
                for member in members {
                    report.nodes[*member].stats = None;
                }
                cluster.sees(by, Payload::Management(report));
            }
        }
        let all = ids(&cluster).into_iter();
        all.filter(|it| it.0 == "D15").collect::<Vec<_>>()
    };
    assert_eq!(
        without(&[2], 6),
        [is("D15", Severity::Info, "rabbit@rabbit-node3")]
    );
    assert_eq!(without(&[2], 2), [], "it may have just started");
    assert_eq!(without(&[0, 1, 2], 6), [], "statistics are off on purpose");
}

#[test]
fn only_connections_that_break_during_an_alarm_follow_from_it() {
    let aborted = |cluster: &mut Scene, count| {
        let mut report = balancer(&[]);
        report.backends[0]
            .servers
            .iter_mut()
            .for_each(|it| it.aborted = Some(count));
        cluster.sees(0, Payload::Haproxy(report));
    };
    let mut cluster = healthy();
    aborted(&mut cluster, 1);
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[1].stats.as_mut().unwrap().memory_alarm = Some(true);
        cluster.sees(by, Payload::Management(report));
    }
    aborted(&mut cluster, 5);
    assert_eq!(found(&cluster).len(), 1);
    aborted(&mut cluster, 7);
    let all = found(&cluster);
    assert_eq!(all[0].consequences, ["D11"]);
    assert_eq!(
        all[1].title,
        "6 connections through HAProxy on rabbit-node1 broke since the alarm began"
    );
}

#[test]
fn members_on_one_machine_fail_together() {
    let mut cluster = healthy();
    let truth = Cluster::healthy().with_queue("orders", QueueType::Quorum, &[0, 1, 2]);
    cluster.sees(0, Payload::Queues(truth.queue_page()));
    assert_eq!(spare(&cluster)[2..], [Some(1), Some(1)]);
    cluster.model.inventory.hosts[2].machine = host(1);
    assert_eq!(spare(&cluster)[2..], [Some(0), Some(0)]);
    let words = &redundancy::assess(&cluster.model, cluster.now)[2].words;
    assert!(words.ends_with("some share a machine"), "{words}");
}
