//! A partition: every member runs, but each side knows only itself.

use rmqtop_console::ClusterLine;
use rmqtop_model::{MessageTotals, Payload};
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::scene::{Scene, view};
use rmqtop_testkit::stage::{Stage, shows};

/// The third member was cut off. Each member has ten clients, and the totals come from the first.
fn partitioned() -> Stage {
    let mut scene = Scene::healthy("3.10.8");
    for (by, others) in [(0, vec![2]), (1, vec![2]), (2, vec![0, 1])] {
        let mut report = view(by, "3.10.8", &others);
        report.nodes[by].partitions = others.into_iter().map(node).collect();
        report.objects.connections = Some(10);
        scene.sees(by, Payload::Management(report));
    }
    let mut totals = MessageTotals::default();
    totals.objects.connections = Some(20);
    (totals.messages, totals.ready) = (Some(777), Some(777));
    scene.sees(0, Payload::Totals(totals));
    Stage::on(&scene)
}

#[test]
fn the_clients_of_both_sides_are_counted() {
    shows(
        &partitioned().text(120, 40),
        &[&["30 clients"], &["of one side of the partition"]],
    );
}

#[test]
fn the_messages_of_one_side_are_not_those_of_the_cluster() {
    let mut stage = partitioned();
    shows(&stage.text(120, 40), &[&["ready", "777"]]);
    let (app, now) = (&stage.app, stage.now);
    assert_eq!(
        ClusterLine::of(&app.model, &app.findings, now).messages,
        None
    );
    let last = app.changes.history.samples().back().unwrap();
    assert_eq!((last.ready, last.connections), (None, Some(30.0)));
}

#[test]
fn its_members_are_faults_and_name_the_finding() {
    let mut stage = partitioned();
    stage.press("2 ctrl-z");
    assert_eq!(stage.listed().len(), 3);
    shows(&stage.text(80, 24), &[&["rabbit-node3", "✖ partitioned"]]);
    let title = stage.app.findings[0].title.to_string();
    assert!(title.contains("partition"), "{title}");
    stage.press("enter");
    shows(&stage.text(200, 50), &[&["Findings"], &[&title]]);
}

#[test]
fn filters_and_scripts_get_the_state_that_is_shown() {
    let mut stage = partitioned();
    stage.press("2");
    assert_eq!(super::columns::matching(&mut stage, "state:partitioned"), 3);
}

#[test]
fn a_node_that_left_is_not_shown_like_a_member() {
    let mut cluster = Scene::healthy("3.10.8");
    for by in 0..3 {
        let mut report = view(by, "3.10.8", &[]);
        let is_third = |name| name == node(2);
        report
            .nodes
            .retain(|row| is_third(row.name.clone()) == (by == 2));
        cluster.sees(by, Payload::Management(report));
    }
    let mut stage = Stage::on(&cluster);
    stage.press("2");
    let wanted: [&[&str]; 2] = [&["node2", "running"], &["node3", "not a member"]];
    shows(&stage.text(80, 24), &wanted);
}
