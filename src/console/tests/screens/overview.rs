//! The Overview of a healthy cluster, of one whose host has died, and of new hosts.

use rmqtop_model::{
    Daemon, FailureKind, Holdings, MessageTotals, NodeStatus, Payload, QueueType, SourceKind,
};
use rmqtop_testkit::cluster::{Cluster, node};
use rmqtop_testkit::samples::flow;
use rmqtop_testkit::scene::{self, Scene, keepalived};
use rmqtop_testkit::stage::{Stage, shows};
use serde_json::json;
use std::time::Duration;

#[test]
fn a_healthy_path_is_drawn_where_there_is_room() {
    let mut stage = Stage::on(&Scene::healthy("4.0.5"));
    shows(
        &stage.text(120, 35),
        &[
            &[
                "37 clients",
                "VIP 192.168.0.200",
                "◆ HAProxy rabbit-node1",
                "rabbit-node1  13 clients",
            ],
            &["HAProxy rabbit-node2  standby", "rabbit-node2  12 clients"],
            &["└─ ● rabbit-node3"],
        ],
    );
    shows(&stage.text(80, 24), &[&["37 clients → VIP on"]]);
}

#[test]
fn the_working_haproxy_counts_the_servers_that_it_does_not_list() {
    let text = Stage::on(&Scene::holder_dead("4.0.5")).text(160, 45);
    shows(&text, &[&["HAProxy rabbit-node2", "2 other servers ok"]]);
}

#[test]
fn the_cursor_moves_to_a_worse_finding() {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    let mut stage = Stage::on(&scene);
    stage.press("tab g");
    let old = stage.app.selected(stage.now).unwrap();
    stage.shows(scene.service_stopped(2));
    assert!(stage.listed()[1..].contains(&old));
    assert_eq!(
        stage.app.selected(stage.now).as_ref(),
        stage.listed().first()
    );
}

/// Lets ten seconds pass, after which the totals are these, or do not come.
fn poll(stage: &mut Stage, scene: &mut Scene, totals: Option<MessageTotals>) {
    let interval = Duration::from_secs(10);
    scene.passes(interval);
    match totals {
        Some(totals) => scene.sees(0, Payload::Totals(totals)),
        None => scene.fails(0, SourceKind::Totals, FailureKind::Timeout),
    };
    stage.passes(interval).shows(scene);
}

#[test]
fn the_charts_share_their_span_and_end_where_the_answers_end() {
    let mut scene = Scene::healthy("4.0.5");
    let mut stage = Stage::on(&scene);
    for turn in 0..15 {
        let totals = MessageTotals {
            ready: Some(100),
            publish_rate: (turn > 11).then_some(20.0),
            ..MessageTotals::default()
        };
        poll(&mut stage, &mut scene, Some(totals));
    }
    for _ in 0..3 {
        poll(&mut stage, &mut scene, None);
    }
    let text = stage.text(160, 30);
    assert_eq!(text.matches("3 min ago").count(), 2, "{text}");
    let plots = text.lines().filter(|row| row.contains('⣿'));
    let end = plots.map(|row| row.chars().count()).max().unwrap();
    assert!(end < 150, "{text}");
}

#[test]
fn ready_messages_have_a_past_beside_a_stream() {
    let mut scene = Scene::healthy("4.0.5");
    let Payload::Flow(empty) = flow(&json!({})) else {
        panic!("no flow")
    };
    let mut earlier = serde_json::to_value(empty).unwrap()["earlier"].take();
    earlier["ready"] = json!(vec![1_000_400; 10]);
    let cluster = Cluster::healthy().with_queue("clicks", QueueType::Stream, &[0, 1, 2]);
    scene.sees(0, Payload::Queues(cluster.queue_page()));
    scene.sees(
        0,
        flow(&json!({ "earlier": earlier, "earlier_waiting": vec![400; 10] })),
    );
    let stage = Stage::on(&scene);
    let samples = stage.app.changes.history.samples();
    let ready: Vec<_> = samples.iter().map(|sample| sample.ready).collect();
    assert_eq!(ready, [Some(400.0); 9]);
}

#[test]
fn new_hosts_lead_with_bootstrap_unless_a_node_holds_something() {
    let alone = |member, queues| {
        Payload::NodeStatus(NodeStatus {
            disc: vec![node(member)],
            running: vec![node(member)],
            holdings: Some(Holdings {
                queues,
                ..Holdings::default()
            }),
            ..NodeStatus::default()
        })
    };
    let mut scene = Scene::unseen();
    for member in 0..3 {
        scene.sees(member, Payload::Services(scene::services(member)));
        scene.fails(member, SourceKind::Management, FailureKind::Refused);
    }
    for member in 0..2 {
        scene.fails(member, SourceKind::Haproxy, FailureKind::Refused);
        scene.sees(
            member,
            Payload::Keepalived(keepalived(member, Daemon::Inactive)),
        );
    }
    assert_eq!(scene.model.suspects(scene.now).len(), 3);
    for member in 0..3 {
        scene.sees(member, alone(member, 0));
    }
    let mut stage = Stage::on(&scene);
    shows(
        &stage.text(80, 24),
        &[
            &["Findings 1"],
            &["no cluster is set up on these 3 hosts; bootstrap"],
        ],
    );
    stage.press("a");
    shows(&stage.text(80, 24), &[&["▌", "bootstrap"]]);
    stage.shows(scene.sees(2, alone(2, 3)));
    assert!(
        stage
            .app
            .findings
            .iter()
            .all(|finding| finding.id() != "N15")
    );
}
