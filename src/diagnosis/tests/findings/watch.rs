//! What `watch` reports about findings that open, close and change.

use crate::healthy;
use rmqtop_cli::WatchEvent;
use rmqtop_cli::Watcher;
use rmqtop_diagnosis::{FindingChange, Severity};
use rmqtop_model::ChangeKind;
use rmqtop_model::{FailureKind, Observation, Payload, SourceId, SourceKind, UnitState};
use rmqtop_testkit::cluster::{Cluster, host};
use rmqtop_testkit::scene::{Vip, addresses, services};
use std::time::Duration;

/// A finding that becomes more severe does not end, and the output shows that it continues.
#[test]
fn a_finding_that_becomes_more_severe_does_not_end() {
    let mut cluster = healthy();
    cluster.fails(1, SourceKind::Haproxy, FailureKind::Refused);
    let mut down = services(1);
    down.haproxy = Some(UnitState::Failed);
    cluster.sees(1, Payload::Services(down));
    let mut watcher = Watcher::new(cluster.model.clone());
    watcher.changes(cluster.now);
    let addresses = |member, vip| Observation {
        source: SourceId::new(SourceKind::Vip, host(member)),
        at: cluster.now,
        took: Duration::ZERO,
        outcome: Ok(Payload::Vip(addresses(member, vip))),
    };
    watcher.fold(addresses(0, Vip::Absent), cluster.now);
    let changes = watcher.fold(addresses(1, Vip::Held), cluster.now);
    let mut goes_on = None;
    for change in &changes {
        if let WatchEvent::Finding(event) = &change.what
            && let FindingChange::Closed { finding, now, .. } = &**event
            && finding.id == "H1"
        {
            goes_on = Some(now);
        }
    }
    assert_eq!(goes_on, Some(&Some(Severity::Critical)), "{changes:#?}");
}

#[test]
fn unconfigured_sources_are_not_reported_as_changes() {
    let mut cluster = healthy();
    let mut news = |kind| {
        cluster.fails(2, SourceKind::Machine, kind);
        let mut model = cluster.model.clone();
        model.changes = rmqtop_model::ChangeLog::default();
        let changes = Watcher::new(model).changes(cluster.now);
        changes
            .iter()
            .any(|change| matches!(change.what, WatchEvent::Cluster(ChangeKind::Source { .. })))
    };
    assert!(!news(FailureKind::NotConfigured));
    assert!(news(FailureKind::Login));
}

#[rstest::rstest]
#[case::reconnects(&[true, false, true], &[])]
#[case::leaves(&[true, false, false], &[(1, 0)])]
#[case::comes_back_later(&[true, false, false, true], &[(1, 0), (0, 1)])]
fn an_application_has_left_once_two_lists_lack_it(
    #[case] lists: &[bool],
    #[case] expected: &[(usize, usize)],
) {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Queues(Cluster::healthy().queue_page()));
    for is_connected in lists {
        let mut listed = serde_json::json!({ "clients": {}, "consumers": [] });
        if *is_connected {
            listed["clients"]["a -> b"] = serde_json::json!({ "name": "billing", "user": "shop" });
        }
        cluster.passes(Duration::from_secs(2));
        cluster.sees(
            0,
            Payload::Subscriptions(serde_json::from_value(listed).unwrap()),
        );
    }
    let mut logged = Vec::new();
    for change in cluster.model.changes.entries() {
        if let ChangeKind::Application { from, to, .. } = change.kind {
            logged.push((from, to));
        }
    }
    assert_eq!(logged, expected);
}

#[test]
fn the_first_answer_of_a_member_is_no_change() {
    let known = healthy();
    let mut model = rmqtop_model::Model::new(known.model.inventory.clone());
    model.follow_changes(known.now);
    let mut learnt = known.model.clone();
    learnt.changes = model.changes.clone();
    let is_of_member =
        |change: &rmqtop_model::Change| matches!(change.kind, ChangeKind::Node { .. });
    assert!(learnt.follow_changes(known.now).iter().any(is_of_member));
    assert!(!learnt.changes.entries().any(is_of_member));
}
