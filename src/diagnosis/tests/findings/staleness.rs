//! What is said about a finding whose evidence is slow, old or out of sight.

use crate::{VERSION, healthy};
use rmqtop_diagnosis::FindingChange;
use rmqtop_diagnosis::{OpenFindings, Origin, findings};
use rmqtop_model::{Observation, Payload, QueueType, SourceId, SourceKind};
use rmqtop_testkit::cluster::{Cluster, Life, host};
use rmqtop_testkit::samples::{HUNG, Past, WELL, flow};
use rmqtop_testkit::scene::{Scene, view};
use rstest::rstest;
use serde_json::json;
use std::time::Duration;

const TITLE: &str = "1 queue with only two replicas: none is on rabbit@rabbit-node3";

fn answers_after(scene: &mut Scene, seconds: u64, payload: Payload) {
    scene.model.apply(Observation {
        source: SourceId::new(SourceKind::from(&payload), host(0)),
        at: scene.now,
        took: Duration::from_secs(seconds),
        outcome: Ok(payload),
    });
}

fn queues(replicas: &[usize]) -> Payload {
    let cluster = Cluster::healthy().with_queue("orders", QueueType::Quorum, replicas);
    Payload::Queues(cluster.queue_page())
}

#[rstest]
#[case::grown(&[], true, "cleared")]
#[case::a_slow_list_runs_out(&[], false, "no longer known")]
#[case::a_member_stops(&[2], true, "no longer known")]
fn a_missing_replica_is_cleared_only_once_it_exists(
    #[case] stopped: &[usize],
    #[case] is_listed: bool,
    #[case] end: &str,
) {
    let (mut scene, mut open) = (healthy(), OpenFindings::default());
    answers_after(&mut scene, 30, queues(&[0, 1]));
    let mut lines = Vec::new();
    for _ in 0..60 {
        let changes = open.look(
            &scene.model,
            &findings::all(&scene.model, scene.now),
            scene.now,
        );
        lines.extend(changes.iter().map(ToString::to_string));
        scene.passes(Duration::from_secs(5));
        for by in (0..3).filter(|by| !stopped.contains(by)) {
            scene.sees(by, Payload::Management(view(by, VERSION, stopped)));
        }
        if is_listed {
            let replicas = if stopped.is_empty() { 3 } else { 2 };
            scene.sees(0, queues(&[0, 1, 2][..replicas]));
        }
    }
    lines.retain(|line| line.ends_with(TITLE));
    assert_eq!(
        lines,
        [format!("warning: {TITLE}"), format!("{end}: {TITLE}")]
    );
}

#[test]
fn samples_are_as_old_as_the_start_of_their_query() {
    let mut scene = healthy();
    let queue = Past::of(&[(30, WELL), (200, HUNG)]).queue("orders");
    scene.passes(Duration::from_secs(50));
    answers_after(&mut scene, 50, flow(&json!({ "queues": [queue] })));
    let drafts = findings::all(&scene.model, scene.now);
    let stalled = drafts.iter().find(|draft| draft.id() == "Q7").unwrap();
    let label = stalled.age_label(scene.now.wall);
    assert_eq!(label.as_deref(), Some("as of 50s ago"));
}

#[rstest]
#[case::the_member_returns(&[0, 1, 2], &[2], &[], "cleared: 1 queue with a bare majority")]
#[case::the_majority_returns(&[0, 1, 2], &[1, 2], &[2], "cleared: 1 queue without a majority")]
#[case::the_majority_goes(&[0, 1, 2], &[2], &[1, 2], "now critical, was warning: 1 queue with a bare")]
#[case::the_last_replica_goes(&[1, 2], &[2], &[1, 2], "still critical: 1 queue without a majority")]
fn a_queue_is_cleared_only_if_it_got_better(
    #[case] replicas: &[usize],
    #[case] first_down: &[usize],
    #[case] then_down: &[usize],
    #[case] end: &str,
) {
    let (mut scene, mut open) = (healthy(), OpenFindings::default());
    let mut changes = Vec::new();
    for down in [first_down, then_down] {
        let well = Cluster::healthy().with_queue("orders", QueueType::Quorum, replicas);
        let stop = |cluster: Cluster, member: &usize| cluster.with_life(*member, Life::Down);
        let cluster = down.iter().fold(well, stop);
        scene.passes(Duration::from_secs(1));
        scene.sees(0, Payload::Queues(cluster.queue_page()));
        changes = open.look(
            &scene.model,
            &findings::all(&scene.model, scene.now),
            scene.now,
        );
    }
    changes.retain(|change| matches!(change, FindingChange::Closed { .. }));
    let lines: Vec<String> = changes.iter().map(ToString::to_string).collect();
    assert!(
        matches!(&lines[..], [line] if line.starts_with(end)),
        "{lines:?}"
    );
}

#[test]
fn a_missing_replica_is_not_cleared_when_the_list_shows_a_stop_first() {
    let (mut scene, mut open) = (healthy(), OpenFindings::default());
    scene.sees(0, queues(&[0, 1]));
    open.look(
        &scene.model,
        &findings::all(&scene.model, scene.now),
        scene.now,
    );
    let stopped = Cluster::healthy()
        .with_queue("orders", QueueType::Quorum, &[0, 1])
        .with_life(1, Life::Down);
    scene.passes(Duration::from_secs(1));
    scene.sees(0, Payload::Queues(stopped.queue_page()));
    let changes = open.look(
        &scene.model,
        &findings::all(&scene.model, scene.now),
        scene.now,
    );
    let lines: Vec<String> = changes.iter().map(ToString::to_string).collect();
    assert!(
        lines.contains(&format!("no longer known: {TITLE}")),
        "{lines:?}"
    );
}

#[test]
fn a_finding_is_as_old_as_the_reading_of_its_title() {
    let mut scene = healthy();
    scene.sees(0, queues(&[0, 1]));
    let listed = scene.now;
    scene.passes(Duration::from_secs(8));
    for by in 0..3 {
        scene.sees(by, Payload::Management(view(by, VERSION, &[])));
    }
    let found = findings::all(&scene.model, scene.now);
    let thin = found.iter().find(|finding| finding.id() == "Q9").unwrap();
    assert_eq!(thin.title.origin(), Origin::Reading(SourceKind::Queues));
    assert_eq!(thin.span.last_seen, listed.wall);
}
