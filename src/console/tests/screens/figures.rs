//! Figures that a fault makes incomplete say so.

use rmqtop_console::Changes;
use rmqtop_model::{MessageTotals, Payload, QueueFigures, QueueType, Shown};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::scene::{Scene, view};
use rmqtop_testkit::stage::{Stage, shows};
use std::time::Duration;

/// Lists `mail` with this many messages, or as down, after some seconds.
fn lists(scene: &mut Scene, stage: &mut Stage, messages: Option<u64>) {
    let cluster = Cluster::healthy()
        .with_queue("mail", QueueType::Classic, &[2])
        .with_queue("idle", QueueType::Classic, &[1]);
    let mut page = cluster.queue_page();
    for (row, messages) in page.rows.iter_mut().zip([messages, Some(0)]) {
        row.count(QueueFigures {
            messages,
            ..QueueFigures::default()
        });
        if messages.is_none() {
            row.facts_mut().state = Some(Shown::new("down"));
        }
    }
    let seconds = Duration::from_secs(2);
    scene.passes(seconds).sees(0, Payload::Queues(page));
    scene.sees(0, Payload::Totals(MessageTotals::default()));
    stage.passes(seconds).shows(scene);
}

#[test]
fn a_queue_that_is_down_is_not_empty_and_has_not_grown_when_it_returns() {
    let mut scene = Scene::healthy("4.3.6");
    let mut stage = Stage::on(&scene);
    stage.app.changes = Changes::default();
    lists(&mut scene, &mut stage, None);
    shows(
        &stage.text(200, 50),
        &[&["without 1 unavailable queue"], &["mail", "–", "down"]],
    );
    lists(&mut scene, &mut stage, Some(900));
    let depth = &stage.app.changes.depth;
    assert_eq!((depth.deepest.len(), depth.growing.len()), (1, 0));
    let text = stage.text(200, 50);
    assert!(!text.contains("unavailable"));
    shows(&text, &[&["the length dips while a queue is down"]]);
}

#[test]
fn a_queue_that_is_down_may_have_a_policy() {
    let mut scene = Scene::healthy("4.0.5");
    let mut stage = Stage::on(&scene);
    lists(&mut scene, &mut stage, None);
    stage.types("3/mail");
    stage.press("enter enter");
    shows(
        &stage.text(200, 50),
        &[&["operator policy", "not reported"]],
    );
}

/// A baseline is taken about once a minute; the election hits each poll around that time.
#[test]
fn a_queue_that_seems_empty_during_an_election_has_not_grown() {
    for election in 28..40 {
        let mut scene = Scene::healthy("4.0.5");
        let mut stage = Stage::on(&scene);
        stage.app.changes = Changes::default();
        for poll in 0..80 {
            lists(
                &mut scene,
                &mut stage,
                Some(if poll == election { 0 } else { 5600 }),
            );
            assert_eq!(stage.app.changes.depth.growing, [], "{election}, {poll}");
        }
        lists(&mut scene, &mut stage, Some(5700));
        assert_eq!(stage.app.changes.depth.growing.len(), 1);
    }
}

/// The queue gets ten messages a second throughout; for ten seconds the broker repeats its old count.
#[test]
fn counts_from_before_an_outage_do_not_inflate_growth() {
    let mut scene = Scene::healthy("4.0.5");
    let mut stage = Stage::on(&scene);
    stage.app.changes = Changes::default();
    lists(&mut scene, &mut stage, Some(100));
    scene.passes(Duration::from_secs(60));
    stage.passes(Duration::from_secs(60));
    for second in (62..160).step_by(2) {
        let more = if second < 72 { 0 } else { second * 10 };
        lists(&mut scene, &mut stage, Some(100 + more));
    }
    let growing = stage.app.changes.depth.growing.iter();
    let growing: Vec<_> = growing
        .map(|it| format!("{} {:.1}", it.name, it.figure))
        .collect();
    assert_eq!(growing, ["mail 10.0"]);
}

#[test]
fn an_alarm_marks_its_node_without_statistics_too() {
    let mut scene = Scene::healthy("4.3.6");
    for by in 0..3 {
        let mut report = view(by, "4.3.6", &[]);
        report.nodes.iter_mut().for_each(|row| row.stats = None);
        scene.sees(by, Payload::Management(report));
    }
    let raised = Cluster {
        alarms: vec![1],
        ..Cluster::healthy()
    };
    scene.sees(0, Payload::Alarms(raised.raised()));
    let mut stage = Stage::on(&scene);
    shows(
        &stage.text(200, 50),
        &[&["mq-node2", "running", "memory alarm"]],
    );
    stage.press("2 ctrl-z");
    assert_eq!(stage.listed().len(), 1);
    shows(&stage.text(120, 40), &[&["rabbit@rabbit-node2", "! alarm"]]);
}

#[test]
fn the_vip_pane_says_if_there_is_no_vip() {
    let mut scene = Scene::healthy("4.3.6");
    scene.model.inventory.vips.clear();
    let mut stage = Stage::on(&scene);
    stage.press("7");
    shows(&stage.text(80, 24), &[&["your configuration has no VIP"]]);
}
