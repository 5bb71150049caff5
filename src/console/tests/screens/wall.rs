//! Wall mode rotates through the panes, and stays on one while somebody is pressing keys.

use rmqtop_console::panes::panes;
use rmqtop_console::{Msg, Pane};
use rmqtop_model::Keepalived;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;
use std::time::Duration;

const EVERY: Duration = Duration::from_secs(20);

fn second(stage: &mut Stage) {
    stage.passes(Duration::from_secs(1));
    stage.update(Msg::Ticked);
}

/// The panes shown during this many intervals.
fn shown(stage: &mut Stage, turns: usize) -> Vec<&'static str> {
    let mut panes = vec![stage.app.pane().name()];
    for _ in 0..turns * 20 {
        second(stage);
        if panes.last() != Some(&stage.app.pane().name()) {
            panes.push(stage.app.pane().name());
        }
    }
    panes
}

fn wall() -> Stage {
    let mut stage = Stage::rotating(&Scene::healthy("4.3.6"), EVERY);
    stage.update(Msg::Ticked);
    stage
}

#[test]
fn every_pane_is_shown_in_turn() {
    let panes = panes().all.into_iter();
    let panes =
        panes.filter(|pane| pane.key().len() == 1 && !["links", "users"].contains(&pane.name()));
    let all: Vec<&str> = panes.map(Pane::name).collect();
    let mut expected = all.repeat(2);
    expected.push("overview");
    assert_eq!(shown(&mut wall(), 2 * all.len()), expected);
}

#[test]
fn key_press_delays_the_rotation() {
    let mut stage = wall();
    for _ in 0..19 {
        second(&mut stage);
    }
    stage.press("7");
    for _ in 0..19 {
        second(&mut stage);
    }
    assert_eq!(stage.app.pane().name(), "vip");
    second(&mut stage);
    assert_ne!(stage.app.pane().name(), "vip");
    // An open dialog stays, and so does a paused screen.
    for keys in ["?", "p"] {
        let mut stage = wall();
        stage.press(keys);
        assert_eq!(shown(&mut stage, 3), ["overview"], "{keys}");
    }
}

#[test]
fn what_the_cluster_does_not_have_has_no_tab_but_keeps_its_key() {
    let mut stage = wall();
    let inventory = &mut stage.app.model.inventory;
    inventory.vips.clear();
    for host in &mut inventory.hosts {
        (host.balancer, host.keepalived) = (None, Keepalived::Absent);
    }
    let turns = shown(&mut stage, 5);
    assert!(turns.ends_with(&["policies", "hosts"]), "{turns:?}");
    assert!(!stage.text(200, 50).contains("KEEPALIVED"));
    let panes = |stage: &mut Stage| stage.text(200, 50).lines().nth(2).unwrap().to_owned();
    assert!(panes(&mut stage).contains("2 Nodes  8 Hosts"));
    stage.press("7");
    assert!(panes(&mut stage).contains("2 Nodes  7 VIP  8 Hosts"));
}

#[test]
fn the_rotation_goes_on_from_a_pane_without_a_tab() {
    let mut stage = wall();
    stage.press(":");
    stage.types("channels");
    stage.press("enter");
    assert_eq!(shown(&mut stage, 1), ["channels", "applications"]);
}
