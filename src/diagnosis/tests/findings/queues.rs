//! Findings about queues: unusable queues, queues hidden from the user, and a list from another
//! node.

use crate::{found, healthy, ids, is};
use rmqtop_diagnosis::Severity;
use rmqtop_model::{
    ApiUser, FailureKind, Payload, QueueFigures, QueueType, ServiceReport, Shown, SourceKind,
    UnitState,
};
use rmqtop_testkit::cluster::{Cluster, Life};
use rmqtop_testkit::scene::{Scene, view};
use std::time::Duration;

/// The list of queues from the first node.
fn queues(cluster: &Cluster) -> Payload {
    Payload::Queues(cluster.queue_page())
}

#[test]
fn a_thousand_queues_with_the_same_problem_are_one_finding() {
    let mut truth = Cluster::healthy();
    for at in 0..1000 {
        truth = truth.with_queue(&format!("orders.{at}"), QueueType::Quorum, &[0, 1, 2]);
    }
    let mut cluster = healthy();
    cluster.sees(0, queues(&truth));
    assert_eq!(ids(&cluster), vec![]);
    truth.lives[2] = Life::Down;
    cluster.sees(0, queues(&truth));
    let two = found(&cluster);
    assert_eq!(two.len(), 1);
    assert_eq!(
        (two[0].id.as_str(), two[0].severity, two[0].title.as_str()),
        (
            "Q2",
            Severity::Warning,
            "1000 queues with a bare majority of replicas online: offline on \
             rabbit@rabbit-node3"
        )
    );
    truth.lives[1] = Life::Down;
    cluster.sees(0, queues(&truth));
    let one = found(&cluster);
    assert_eq!(one.len(), 1);
    assert_eq!(
        (one[0].id.as_str(), one[0].severity),
        ("Q1", Severity::Critical)
    );
    assert!(
        one[0]
            .title
            .starts_with("1000 queues without a majority of replicas")
    );
    assert!(
        one[0].evidence[0].ends_with("and 995 more"),
        "{:?}",
        one[0].evidence
    );
}

#[test]
fn hidden_queues_do_not_count_as_healthy() {
    let truth = Cluster {
        shown: Some(0),
        ..Cluster::healthy().with_queue("orders", QueueType::Classic, &[0])
    };
    let mut cluster = healthy();
    cluster.sees(0, queues(&truth));
    assert_eq!(ids(&cluster), vec![is("Q3", Severity::Unknown, "prod")]);
    assert!(
        found(&cluster)[0]
            .title
            .starts_with("0 of 1 queues are visible to mon")
    );
}

/// The broker hides no virtual host from an administrator, so permissions cannot be the cause.
#[rstest::rstest]
#[case("monitoring", true)]
#[case("administrator", false)]
fn only_a_lesser_user_is_told_to_ask_for_permissions(#[case] tag: &str, #[case] is_told: bool) {
    let truth = Cluster {
        shown: Some(0),
        ..Cluster::healthy().with_queue("orders", QueueType::Classic, &[0])
    };
    let mut cluster = healthy();
    cluster.sees(0, queues(&truth));
    let user = ApiUser {
        name: Shown::new("mon"),
        tags: vec![Shown::new(tag)],
    };
    cluster.sees(0, Payload::User(user));
    assert_eq!(ids(&cluster), vec![is("Q3", Severity::Unknown, "prod")]);
    let causes = &found(&cluster)[0].causes;
    let told = causes.iter().any(|it| it.contains("permission-set"));
    assert_eq!(told, is_told, "{causes:?}");
}

/// Any node may answer for the cluster: another node's answer resolves the failure of the first.
#[test]
fn cluster_wide_query_succeeds_if_any_node_answers() {
    let mut cluster = healthy();
    let truth = Cluster::healthy();
    cluster.fails(0, SourceKind::Queues, FailureKind::Timeout);
    assert_eq!(
        ids(&cluster),
        vec![is("S1", Severity::Warning, "rabbit-node1")]
    );
    cluster.sees(1, queues(&truth));
    assert_eq!(ids(&cluster), vec![]);
    cluster.fails(1, SourceKind::Queues, FailureKind::Timeout);
    cluster.fails(0, SourceKind::Queues, FailureKind::Timeout);
    assert_eq!(
        ids(&cluster),
        vec![is("S1", Severity::Warning, "rabbit-node1")]
    );
}

/// The list, in which a queue with its only copy on a missing member is `down`.
fn with_orders_down(cluster: &Cluster) -> Payload {
    let mut page = cluster.queue_page();
    for row in &mut page.rows {
        if row.name.0.raw() == "orders" {
            row.facts_mut().state = Some(Shown::new("down"));
        }
    }
    Payload::Queues(page)
}

/// The member's fault is the cause: the finding on its queues is below it, and names them.
#[test]
fn unavailable_queues_are_listed_below_their_members_finding() {
    let mut truth = Cluster::healthy()
        .with_queue("orders", QueueType::Classic, &[2])
        .with_queue("paid", QueueType::Quorum, &[0, 1, 2]);
    let mut cluster = Scene::healthy("4.3.6");
    cluster.service_stopped(2);
    truth.lives[2] = Life::Down;
    cluster.sees(0, with_orders_down(&truth));
    let findings = found(&cluster);
    let below: Vec<(&str, Severity)> = findings
        .iter()
        .filter(|it| {
            it.consequence_of
                .as_ref()
                .is_some_and(|root| root.id == "N1")
        })
        .map(|it| (it.id.as_str(), it.severity))
        .filter(|(id, _)| id.starts_with('Q'))
        .collect();
    assert_eq!(
        below,
        [("Q1", Severity::Critical), ("Q2", Severity::Warning)]
    );
    assert_eq!(findings[0].id, "N1");

    // With two of three members down, the lost majority is the cause.
    truth.lives[1] = Life::Down;
    cluster.passes(Duration::from_secs(20));
    cluster.sees(0, Payload::Management(view(0, "4.3.6", &[1, 2])));
    for away in 1..3 {
        cluster.fails(away, SourceKind::Management, FailureKind::Refused);
        cluster.sees(away, Payload::Services(truth.services(away)));
    }
    cluster.sees(0, with_orders_down(&truth));
    let findings = found(&cluster);
    let paid = findings
        .iter()
        .find(|it| it.title.contains("without a majority of replicas"));
    let root = paid.unwrap().consequence_of.as_ref().unwrap();
    assert_eq!(
        (root.id.as_str(), root.subject.name().as_str()),
        ("N5", "prod")
    );
}

/// A member that is down on purpose, or that is starting, is not critical; its queues may be.
#[test]
fn a_cause_is_as_severe_as_the_queues_that_it_stops() {
    let mut truth = Cluster::healthy().with_queue("orders", QueueType::Classic, &[2]);
    truth.lives[2] = Life::Down;
    let mut cluster = healthy();
    cluster.others_see_stopped(2);
    cluster.fails(2, SourceKind::Management, FailureKind::Refused);
    let starts = ServiceReport {
        rabbitmq: Some(UnitState::Activating),
        ..Cluster::healthy().with_life(2, Life::Down).services(2)
    };
    cluster.sees(2, Payload::Services(starts));
    cluster.sees(0, with_orders_down(&truth));
    let findings = found(&cluster);
    assert_eq!(
        (findings[0].id.as_str(), findings[0].severity),
        ("N1", Severity::Critical)
    );
    assert!(findings[0].consequences.contains(&"Q1".to_owned()));
}

/// Queues across a partition also appear to be down. On the first poll the partition itself is
/// uncertain, but it takes on the severity of its effect on clients.
#[test]
fn queues_on_the_other_side_of_a_partition_are_its_consequence() {
    let mut truth = Cluster::healthy().with_queue("orders", QueueType::Classic, &[2]);
    let mut cluster = Scene::healthy("4.3.6");
    cluster.passes(Duration::from_secs(5));
    for (by, cut) in [(0, vec![2]), (1, vec![2]), (2, vec![0, 1])] {
        cluster.sees(by, Payload::Management(view(by, "4.3.6", &cut)));
    }
    truth.lives[2] = Life::Down;
    cluster.sees(0, with_orders_down(&truth));
    let findings = found(&cluster);
    let first = &findings[0];
    assert_eq!(
        (first.id.as_str(), first.severity),
        ("D16", Severity::Critical)
    );
    let queue = findings.iter().find(|it| it.id == "Q1").unwrap();
    assert_eq!(queue.consequence_of.as_ref().unwrap().id, "D16");
}

#[rstest::rstest]
#[case::lags("manual", 1, 5, true)]
#[case::catches_up_by_itself("automatic", 1, 5, false)]
#[case::one_mirror_is_in_sync("manual", 2, 5, false)]
#[case::nothing_to_lose("manual", 1, 0, false)]
fn messages_that_only_the_leader_has_are_reported(
    #[case] mode: &str,
    #[case] in_sync: usize,
    #[case] messages: u64,
    #[case] is_reported: bool,
) {
    let truth = Cluster::healthy().with_queue("mail", QueueType::Classic, &[0, 1, 2]);
    let mut page = truth.queue_page();
    let row = &mut page.rows[0];
    row.count(QueueFigures {
        messages: Some(messages),
        ..QueueFigures::default()
    });
    let facts = row.facts_mut();
    facts.online.truncate(in_sync);
    let policy = format!(r#"{{"ha-mode":"all","ha-sync-mode":"{mode}"}}"#);
    facts.effective = Some(Shown::new(&policy));
    let mut cluster = healthy();
    cluster.sees(0, Payload::Queues(page));
    let titles: Vec<String> = found(&cluster).into_iter().map(|it| it.title).collect();
    let expected = is_reported.then_some("mail has no mirror in sync");
    assert_eq!(titles, Vec::from_iter(expected));
}

#[test]
fn an_unfinished_migration_is_critical_and_names_its_run() {
    let finding = |names: &[&str]| {
        let with =
            |truth: Cluster, name: &&str| truth.with_queue(name, QueueType::Quorum, &[0, 1, 2]);
        let mut cluster = healthy();
        cluster.sees(0, queues(&names.iter().fold(Cluster::healthy(), with)));
        found(&cluster).pop()
    };
    assert_eq!(finding(&["rmqtop.orders", "holding"]), None);
    let paused = finding(&["rmqtop.migration.20260101-101010-ab12.limit-none"]).unwrap();
    assert_eq!(
        (paused.id.as_str(), paused.severity),
        ("Q20", Severity::Critical)
    );
    assert!(paused.title.ends_with("is locking clients out"));
    assert!(paused.causes[0].contains("`rmqtop resume 20260101-101010-ab12`"));
    let held = finding(&["rmqtop.holding.orders"]).unwrap();
    assert_eq!(
        held.evidence,
        ["messages may wait in rmqtop.holding.orders"]
    );
}
