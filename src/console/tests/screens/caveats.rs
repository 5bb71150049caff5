//! What a screen leaves out or cannot know, it says.

use crate::screens::healthy;
use crate::{policies, queues};
use rmqtop_console::Availability;
use rmqtop_model::queues::depths::FEW;
use rmqtop_model::{
    Access, Daemon, FailureKind, MessageTotals, Observation, Page, Payload, QueueFigures,
    QueueType, Shown, SourceFailure, SourceId, SourceKind, UnitState,
};
use rmqtop_testkit::cluster::{Cluster, host};
use rmqtop_testkit::scene::{Scene, Vip, addresses, keepalived, services, view};
use rmqtop_testkit::stage::{Stage, shows};
use std::time::Duration;

#[test]
fn a_standby_without_haproxy_is_a_fault_in_the_vip_pane() {
    let mut scene = healthy();
    let mut report = services(1);
    report.haproxy = Some(UnitState::Failed);
    scene.sees(1, Payload::Services(report));
    scene.fails(1, SourceKind::Haproxy, FailureKind::Refused);
    let mut stage = Stage::on(&scene);
    stage.press("7 ctrl-z");
    assert_eq!(stage.listed().len(), 1);
    shows(&stage.text(200, 50), &[&["rabbit-node2", "✖ failed"]]);
}

#[test]
fn a_haproxy_that_is_down_says_so_and_has_no_sessions() {
    let mut scene = healthy();
    let sessions = |scene: &Scene, pane| {
        let mut stage = Stage::on(scene);
        stage.press(pane);
        let text = stage.text(200, 50);
        let row = text
            .lines()
            .find(|row| row.contains("mq-node1 ") && row.contains("UP"));
        let after = row.unwrap().split_once("UP").unwrap().1;
        after.split_whitespace().next().unwrap().parse::<u64>().ok()
    };
    assert!(sessions(&scene, "1 down").is_some() && sessions(&scene, "6").is_some());
    let mut report = services(0);
    report.haproxy = Some(UnitState::Failed);
    scene.sees(0, Payload::Services(report));
    scene.fails(0, SourceKind::Haproxy, FailureKind::Refused);
    assert_eq!(
        (sessions(&scene, "1 down"), sessions(&scene, "6")),
        (None, None)
    );
    let mut stage = Stage::on(&scene);
    stage.press("6");
    shows(&stage.text(200, 50), &[&["rabbit-node1", "✖ down, rows "]]);
}

#[test]
fn the_timeline_names_a_failing_source_once() {
    let mut scene = healthy();
    let mut stage = Stage::on(&scene);
    let failure = SourceFailure::new(FailureKind::Timeout, "totals of rabbit-node1: too slow");
    scene.model.apply(Observation {
        source: SourceId::new(SourceKind::Totals, host(0)),
        at: scene.now,
        took: Duration::ZERO,
        outcome: Err(failure),
    });
    stage.shows(&scene);
    stage.press("0");
    shows(
        &stage.text(200, 50),
        &[&["cannot read totals of rabbit-node1: too slow"]],
    );
}

#[test]
fn a_slow_list_brings_its_changes_after_a_pause_too() {
    let led_by = |leader| {
        let cluster = Cluster::healthy().with_queue("mail", QueueType::Classic, &[leader]);
        let mut page = cluster.queue_page();
        // A long list is not awaited after a pause.
        page.total = Some(FEW + 1);
        page.exist = page.total;
        page.rows.resize(2001, page.rows[0].clone());
        Payload::Queues(page)
    };
    let mut scene = healthy();
    scene.sees(0, led_by(0));
    let mut stage = Stage::on(&scene);
    stage.press("p");
    stage.passes(Duration::from_secs(1)).press("p");
    scene.now = stage.now;
    for status in scene.model.sources.values_mut() {
        status.attempted_at = stage.now;
    }
    stage.shows(&scene);
    for (leader, is_late) in [(1, true), (2, false)] {
        let second = Duration::from_secs(1);
        stage
            .passes(second)
            .shows(scene.passes(second).sees(0, led_by(leader)));
        let mut entries = stage.app.changes.entries();
        let moved = entries.find(|it| it.words().contains("leaders moved"));
        assert_eq!(moved.unwrap().follows_pause, is_late);
    }
}

#[test]
fn a_mirrored_queue_without_statistics_is_no_single_copy() {
    let cluster = Cluster::healthy().with_queue("mail", QueueType::Classic, &[0]);
    let mut page = cluster.queue_page();
    page.rows[0].count(QueueFigures::default());
    page.rows[0].facts_mut().effective = Some(Shown::new(r#"{"ha-mode":"all"}"#));
    let mut scene = Scene::healthy("3.10.8");
    scene.sees(0, Payload::Queues(page));
    let mut stage = Stage::on(&scene);
    stage.press("3");
    assert!(!stage.text(120, 40).contains("single copy"));
    stage.press("enter");
    shows(&stage.text(120, 40), &[&["its mirrors are not known"]]);
}

#[test]
fn a_list_that_a_filter_empties_says_so() {
    for (pane, words) in [("6", "no servers match"), ("7", "no rows match")] {
        let mut stage = Stage::on(&healthy());
        stage.press(pane);
        stage.types("/nowhere");
        shows(&stage.text(80, 24), &[&[words]]);
    }
}

#[test]
fn an_invalid_filter_cannot_be_kept() {
    let mut stage = queues::pane();
    stage.types("/ready:>many");
    stage.press("enter");
    shows(&stage.text(80, 24), &[&["/ready:>many", "is not a number"]]);
    stage.press("esc");
    stage.types(":queues /ready:>many");
    stage.press("enter");
    shows(&stage.text(80, 24), &[&["/ready:>many is invalid"]]);
}

#[test]
fn the_column_chooser_names_the_columns_without_room() {
    let mut stage = queues::pane();
    stage.press("ctrl-w");
    shows(&stage.text(80, 24), &[&["leader", "no room"]]);
    assert!(!stage.text(250, 50).contains("no room"));
}

#[test]
fn a_long_definition_is_cut_and_not_left_out() {
    let scene = policies::article("3.10.8");
    let text = policies::pane(&scene).text(120, 40);
    shows(
        &text,
        &[&["POLICY", "DEFINITION"], &["ha-two", "ha-mode", "…"]],
    );
}

#[test]
fn a_change_during_a_pause_is_not_dated_as_new() {
    let mut stage = Stage::on(&healthy());
    stage.press("p");
    let mut moved = healthy();
    stage.passes(Duration::from_secs(1)).press("p");
    moved.now = stage.now;
    for status in moved.model.sources.values_mut() {
        status.attempted_at = stage.now;
    }
    moved.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    moved.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    stage.shows(&moved);
    stage.press("7");
    shows(
        &stage.text(120, 40),
        &[&["→ rabbit-node2 (seen after a pause)"]],
    );
    stage.press("1");
    assert!(!stage.text(120, 40).contains("moved here"));
}

#[test]
fn a_queue_is_outdated_if_any_replica_has_stopped_since_the_list() {
    let cluster = Cluster::healthy().with_queue("paid", QueueType::Quorum, &[0, 1, 2]);
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(cluster.queue_page()));
    scene.now = scene.now.later(Duration::from_secs(1));
    scene.app_stopped(2);
    let mut stage = Stage::on(&scene);
    stage.press("3");
    shows(&stage.text(120, 40), &[&["paid", "outdated"]]);
    stage.press("enter");
    shows(
        &stage.text(120, 40),
        &[&["from before rabbit@rabbit-node3 went away (app stopped)"]],
    );
}

#[test]
fn resources_are_incomplete_where_queues_are_hidden() {
    let mut page = Cluster::healthy().queue_page();
    page.exist = Some(5);
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page));
    for (name, is_partial) in [("exchanges", true), ("vhosts", false), ("users", false)] {
        let mut stage = Stage::on(&scene);
        stage.types(&format!(":{name}"));
        stage.press("enter");
        let says = stage.text(120, 40).contains("only of the vhosts");
        assert_eq!(says, is_partial, "{name}");
    }
}

#[test]
fn without_ssh_the_menu_says_why_nothing_can_run() {
    let mut stage = Stage::on(&healthy());
    for host in &mut stage.app.model.inventory.hosts {
        host.access = Access::None;
    }
    let why = Availability::Disabled("it needs SSH: rmqtop init root@HOST".to_owned());
    for offer in stage.app.offers(None, stage.now) {
        if ["lb-server", "vip-move", "rolling-restart"].contains(&offer.spec.name) {
            assert_eq!(offer.availability, why);
        } else if offer.spec.is_advice {
            assert_ne!(offer.availability, why);
        }
    }
}

#[test]
fn totals_and_clients_lack_a_member_without_statistics() {
    let mut scene = Scene::healthy("3.10.8");
    for _poll in 0..6 {
        scene.passes(Duration::from_secs(5));
        for by in 0..3 {
            let mut report = view(by, "3.10.8", &[]);
            report.nodes[1].stats = None;
            report.objects.connections = Some(2);
            scene.sees(by, Payload::Management(report));
        }
    }
    let mut totals = MessageTotals::default();
    (totals.messages, totals.objects.connections) = (Some(15), Some(0));
    scene.sees(0, Payload::Totals(totals));
    let none = Page {
        exist: Some(0),
        total: Some(0),
        ..Page::default()
    };
    scene.sees(0, Payload::Connections(none));
    assert_eq!(scene.model.figures(scene.now).messages, None);
    let mut stage = Stage::on(&scene);
    shows(
        &stage.text(200, 50),
        &[&["6 clients"], &["too low: no statistics of rabbit-node2"]],
    );
    stage.press("4");
    shows(
        &stage.text(200, 50),
        &[&["there may be more"], &["no connections are shown"]],
    );
}

#[test]
fn the_actions_on_a_finding_about_a_queue_are_for_that_queue() {
    let cluster = Cluster::healthy()
        .with_queue("dlq", QueueType::Classic, &[0])
        .with_queue("mail", QueueType::Classic, &[0, 1]);
    let mut page = cluster.queue_page();
    page.rows[1].facts_mut().online.truncate(1);
    page.rows[1].count(QueueFigures {
        messages: Some(5),
        ..QueueFigures::default()
    });
    let mut scene = Scene::healthy("3.10.8");
    scene.sees(0, Payload::Queues(page));
    let mut stage = Stage::on(&scene);
    stage.press("tab a");
    shows(&stage.text(120, 40), &[&["Actions on ", "mail"]]);
    stage.types("mirror-sync");
    stage.press("enter");
    shows(&stage.text(120, 40), &[&["mirror-sync mail"]]);
}

#[test]
fn a_load_balancer_without_keepalived_is_no_standby() {
    let mut cluster = Scene::healthy("4.3.6");
    cluster.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    let text = Stage::on(&cluster).text(80, 24);
    shows(&text, &[&["HAProxy rabbit-node2", "cannot take over"]]);
}

#[test]
fn a_load_balancer_without_keepalived_is_no_standby_even_if_a_third_host_may_be() {
    let mut cluster = Scene::healthy("4.3.6");
    let hosts = &mut cluster.model.inventory.hosts;
    hosts[2].keepalived = hosts[1].keepalived;
    cluster.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    let text = Stage::on(&cluster).text(80, 24);
    shows(&text, &[&["HAProxy rabbit-node2", "cannot take over"]]);
}

#[test]
fn a_load_balancer_whose_keepalived_is_not_seen_is_no_certain_standby() {
    let mut cluster = Scene::healthy("4.3.6");
    assert!(!Stage::on(&cluster).text(80, 24).contains("standby?"));
    cluster.model.vrrp.remove(&host(1));
    cluster.fails(1, SourceKind::Keepalived, FailureKind::Timeout);
    let text = Stage::on(&cluster).text(80, 24);
    shows(&text, &[&["HAProxy rabbit-node2", "standby?"]]);
}

#[test]
fn a_vip_between_two_holders_is_not_called_well() {
    let mut cluster = policies::article("4.3.6");
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    let mut stage = Stage::on(&cluster);
    stage.now = cluster.now;
    stage.sees(Vec::new());
    shows(&stage.text(120, 40), &[&["waiting for the VIP to settle"]]);
}
