//! Every important state at every size, as text; and the styles of the cells that must stand out.

use insta::assert_snapshot;
use ratatui::style::Modifier;
use rmqtop_console::{Charset, ColorDepth, Msg, Role, Theme};
use rmqtop_model::{Daemon, FailureKind, Model, Payload, SourceKind};
use rmqtop_testkit::cluster::{self, Cluster};
use rmqtop_testkit::plans::{answered, asked, plan, refusal, run_events};
use rmqtop_testkit::scene::{Scene, Vip, addresses, keepalived, view};
use rmqtop_testkit::stage::{Stage, cell, shows};
use std::time::Duration;

/// Sizes that differ in layout.
pub(crate) const SIZES: [(u16, u16); 4] = [(200, 50), (120, 40), (80, 24), (60, 20)];

pub(crate) fn healthy() -> Scene {
    Scene::healthy("3.10.8")
}

/// A healthy cluster whose queue list is loaded and empty.
fn listed() -> Scene {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Queues(Cluster::healthy().queue_page()));
    cluster
}

pub(crate) fn app_stopped() -> Scene {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    cluster
}

pub(crate) fn host_dead() -> Scene {
    Scene::holder_dead("3.10.8")
}

pub(crate) fn nobody_holds() -> Scene {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster
}

pub(crate) fn held_twice() -> Scene {
    let mut cluster = healthy();
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    cluster
}

pub(crate) fn nothing_known() -> Scene {
    let mut cluster = healthy();
    cluster.model = Model::new(cluster.model.inventory.clone());
    cluster
}

/// The Overview has a different layout at each size.
#[test]
fn overview_renders_at_every_size() {
    for (width, height) in SIZES {
        let cluster = match width {
            120 => host_dead(),
            _ => app_stopped(),
        };
        let text = Stage::on(&cluster).text(width, height);
        assert_snapshot!(format!("overview_{width}x{height}"), text);
    }
}

#[test]
fn overview_says_how_far_memory_is_beyond_its_limit() {
    let mut cluster = host_dead();
    let mut report = view(1, "3.10.8", &[0]);
    for stats in report.nodes.iter_mut().filter_map(|it| it.stats.as_mut()) {
        stats.memory_limit = stats.memory_used.map(|used| used / 3);
    }
    cluster.sees(1, Payload::Management(report.clone()));
    report.answered_by = Some(cluster::node(2));
    cluster.sees(2, Payload::Management(report));
    let text = Stage::on(&cluster).text(120, 40);
    shows(&text, &[&["fullest memory", "300% of its limit"]]);
}

/// The rows that the Overview must show in each state, with their cells from left to right.
#[test]
fn overview_shows_where_the_client_path_is_broken() {
    let alive: &[&[&str]] = &[
        &["nodes 3/3", "LBs 2/2", "VIP ok"],
        &["37 client"],
        &["VIP 192.168.0.200:5671", "◆ rabbit-node1"],
        &["├─ HAProxy rabbit-node1", "37/2000"],
        &["│  └─ mq-node3", "● UP", "12", "rabbit-node3", "● running"],
        &["└─ HAProxy rabbit-node2", "37/2000", "standby"],
        &["●", "nothing is wrong"],
    ];
    let host_down: &[&[&str]] = &[
        &["nodes 2/3", "LBs 1/2", "VIP ▲", "✖1"],
        &["– client"],
        &["VIP 192.168.0.200:5671", "◆ rabbit-node2", "▲"],
        &["HAProxy rabbit-node1", "╌╌✖", "timeout"],
        &["mq-node1", "╌╌? UP", "13", "rabbit-node1", "✖ unreachable"],
        &["HAProxy rabbit-node2", "37/2000"],
        &["mq-node1", "╌╌✖ DOWN", "0", "rabbit-node1", "✖ unreachable"],
        &["mq-node2", "● UP", "12", "rabbit-node2", "● running"],
        &["✖", "the host rabbit-node1"],
        &["└─", "some sources on rabbit-node1"],
    ];
    let vip_lost: &[&[&str]] = &[
        &["nodes 3/3", "VIP ✖", "✖1"],
        &["VIP 192.168.0.200:5671", "╌╌✖"],
        &["✖", "the VIP 192.168.0.200"],
    ];
    let vip_twice: &[&[&str]] = &[
        &["nodes 3/3", "VIP ✖", "✖1"],
        &[
            "VIP 192.168.0.200:5671",
            "◆ rabbit-node1",
            "◆ rabbit-node2",
            "✖",
        ],
        &["✖", "rabbit-node1 and rabbit-node2"],
    ];
    let unseen: &[&[&str]] = &[
        &["nodes ?/3", "LBs ?/2", "VIP ?", "no data"],
        &["– client"],
        &["VIP 192.168.0.200:5671", "╌╌?"],
        &["HAProxy rabbit-node1", "?"],
        &["rabbit-node3", "? unknown"],
    ];
    for (cluster, rows) in [
        (listed(), alive),
        (host_dead(), host_down),
        (nobody_holds(), vip_lost),
        (held_twice(), vip_twice),
        (nothing_known(), unseen),
    ] {
        for (width, height) in [(200, 50), (120, 40), (80, 24)] {
            let mut stage = Stage::on(&cluster);
            stage.press("down");
            shows(&stage.text(width, height), rows);
        }
    }
}

#[test]
fn nodes_haproxy_and_vip_panes_render() {
    for (key, name, width, height) in [
        ("2", "nodes", 80, 24),
        ("6", "haproxy", 120, 40),
        ("6", "haproxy", 60, 20),
        ("7", "vip", 80, 24),
    ] {
        let mut stage = Stage::on(&host_dead());
        stage.press(key);
        assert_snapshot!(
            format!("{name}_{width}x{height}"),
            stage.body(width, height)
        );
    }
}

/// From the menu to the end of the run, with what each modal must show.
#[test]
fn every_modal_renders_from_the_menu_to_the_end_of_a_run() {
    let mut stage = Stage::on(&app_stopped());
    stage.press("2 shift-g enter");
    assert_snapshot!("detail_node", stage.body(120, 40));
    stage.press("a");
    assert_snapshot!("actions", stage.body(80, 24));
    // The runbook that fixes the finding is preselected.
    stage.types("restart-app");
    let ticket = asked(&stage.press("enter")).ticket;
    let text = stage.text(80, 24);
    shows(
        &text,
        &[&["╭─ restart-app rabbit@rabbit-node3"], &["0.0s"], &["esc"]],
    );
    let mut other = stage.clone();
    other.update(answered(ticket, Err(refusal())));
    let refused: &[&[&str]] = &[
        &["╭─ Refused", "restart-app rabbit@rabbit-node3"],
        &["rmqtop run start-app rabbit@rabbit-node2"],
        &["✖ P4", "failed"],
        &["? P5", "cannot tell"],
        &["esc"],
    ];
    shows(&other.text(80, 24), refused);
    assert!(!other.text(80, 24).contains("passed"));
    other.press("enter");
    shows(&other.text(80, 24), &[&["● P1", "passed"]]);
    stage.update(answered(ticket, Ok(plan())));
    let unarmed = stage.text(80, 24);
    assert!(unarmed.contains("the prompt follows") && !unarmed.contains("Type the"));
    stage.passes(Duration::from_secs(1));
    assert_snapshot!("confirm", stage.body(80, 24));
    stage.types("rabbit@rabbit-node3");
    stage.press("enter");
    for event in run_events(6) {
        stage.ran(event);
    }
    assert_snapshot!("run_under_way", stage.body(80, 24));
    for event in run_events(12).into_iter().skip(6) {
        stage.ran(event);
    }
    let done: &[&[&str]] = &[
        &["● done", "7.7s"],
        &["●  1", "done", "3.5s"],
        &["●  2", "done", "0.7s"],
        &["●  3", "done"],
    ];
    shows(&stage.text(80, 24), done);
}

#[test]
fn menus_and_forms_show_the_selection_and_its_command_line() {
    let mut stage = Stage::on(&Scene::healthy("3.10.8"));
    stage.press("a");
    let cluster: &[&[&str]] = &[
        &["Actions on the cluster prod"],
        &["  policy-set", "create or replace a policy"],
        &["more below"],
    ];
    shows(&stage.text(80, 24), cluster);
    let mut stage = Stage::on(&app_stopped());
    stage.press("2 shift-g :");
    stage.types("service");
    stage.press("enter right");
    let picked: &[&[&str]] = &[
        &["╭─ service"],
        &["▌", "‹ rabbit-node2 ›", "runs"],
        &["rmqtop run service rabbit-node2 haproxy reload"],
    ];
    shows(&stage.text(80, 24), picked);
    stage.press("esc a");
    stage.types("rolling");
    stage.press("enter down space");
    assert_snapshot!("form", stage.body(80, 24));
    stage.press("esc esc esc :");
    stage.types("n");
    let palette: &[&[&str]] = &[
        &["│ :n"],
        &["▌ nodes", " 2 ", "Every member"],
        &["node-type", "change_cluster_node_type"],
        &["next-list", "tab", "not now:"],
    ];
    shows(&stage.text(80, 24), palette);
    stage.press("ctrl-u");
    stage.types("run");
    shows(&stage.text(80, 24), &[&["▌ run ", " R ", "not now:"]]);
    stage.press("esc ?");
    let help: &[&[&str]] = &[&["Views"], &[" 2 ", "nodes", "Every member"], &["PgDn"]];
    shows(&stage.text(80, 30), help);
}

#[test]
fn details_render_for_every_kind_of_item() {
    let mut stage = Stage::on(&app_stopped());
    let mut seen = Vec::new();
    for _ in 0..12 {
        stage.press("enter");
        seen.push(stage.text(120, 44));
        stage.press("esc j");
    }
    seen.dedup();
    assert_eq!(
        seen.len(),
        10,
        "clients, VIP, two load balancers, six servers"
    );
    let vip: &[&[&str]] = &[
        &["╭─ VIP 192.168.0.200"],
        &["verdict", "● ok"],
        &["held by", "rabbit-node1"],
        &["expected on", "rabbit-node1"],
        &["could take over", "rabbit-node2"],
        &["not known", "–"],
    ];
    shows(&seen[1], vip);
    let balancer: &[&[&str]] = &[
        &["╭─ HAProxy on rabbit-node1"],
        &["rabbitmq-server", "● active"],
        &["haproxy", "● active"],
        &["keepalived", "● active"],
        &["eth0", "192.168.0.200/32"],
        &["initial state", "MASTER"],
        &["priority", "100"],
        &["router id", "51"],
        &["haproxy", "2s ago"],
    ];
    shows(&seen[2], balancer);
    let server: &[&[&str]] = &[
        &["╭─ server mq-node3 on rabbit-node1"],
        &["mq-node3 on rabbit-node1", "✖ DOWN", "refused (L4CON)"],
        &["address", "192.168.0.15:5672"],
        &["node", "rabbit@rabbit-node3", "✖"],
        &["check says", "Connection refused"],
        &["mq-node3 on rabbit-node2", "✖ DOWN", "refused (L4CON)"],
        &["▲", "mq-node3"],
    ];
    shows(&seen[5], server);
    stage.press("tab enter");
    let finding: &[&[&str]] = &[
        &["╭─ N1 on rabbit@rabbit-node3", "a actions"],
        &["the app on rabbit-node3 is stopped"],
        &["critical", "N1", "rabbit@rabbit-node3"],
        &["rabbit-node1 and rabbit-node2"],
        &["cause not known"],
        &["a start-app"],
    ];
    shows(&stage.text(120, 40), finding);
}

#[test]
fn faults_stand_out_and_healthy_parts_do_not() {
    let mut stage = Stage::on(&app_stopped());
    let crit = stage.theme.style(Role::Crit);
    let dim = stage.theme.style(Role::Dim);
    stage.press("down");
    let buf = stage.draw(120, 40);
    let cause = cell(&buf, "✖ app stopped");
    assert_eq!(Some(cause.fg), crit.fg);
    assert!(cause.modifier.contains(Modifier::BOLD));
    let consequence = cell(&buf, "╌╌✖ DOWN");
    assert_eq!(Some(consequence.fg), crit.fg);
    assert!(
        !consequence.modifier.contains(Modifier::BOLD),
        "its cause is brighter"
    );
    assert_eq!(Some(cell(&buf, "UP  ").fg), dim.fg);
    assert_eq!(
        Some(cell(&buf, "● running").fg),
        stage.theme.style(Role::Ok).fg
    );
    assert_eq!(Some(cell(&buf, "unning").fg), dim.fg);
    let two = cell(&buf, "2/3");
    assert_eq!(Some(two.fg), crit.fg);
}

#[test]
fn unknown_parts_never_look_healthy() {
    let mut stage = Stage::on(&nothing_known());
    let ok = stage.theme.style(Role::Ok).fg;
    for (width, height) in SIZES {
        for key in ["1", "2", "6", "7", "9"] {
            stage.press(key);
            let buf = stage.draw(width, height);
            let green = buf
                .content
                .iter()
                .filter(|cell| Some(cell.fg) == ok)
                .count();
            assert_eq!(green, 0, "pane {key} at {width}x{height}");
        }
    }
}

#[test]
fn an_incomplete_answer_does_not_look_healthy() {
    let mut cluster = healthy();
    cluster.model.balancers.clear();
    cluster.model.addresses.clear();
    let mut stage = Stage::on(&cluster);
    stage.app.findings.clear();
    let text = stage.text(120, 40);
    assert!(!text.contains("nothing is wrong"), "{text}");
    assert!(text.contains("not everything has answered"), "{text}");
}

/// A broker takes seconds to list a large number of queues, long after the other sources have
/// answered.
#[test]
fn nothing_looks_healthy_before_the_queues_are_listed() {
    let mut cluster = healthy();
    let mut stage = Stage::on(&cluster);
    let text = stage.text(120, 40);
    assert!(!text.contains("nothing is wrong"), "{text}");
    shows(
        &text,
        &[
            &["not everything has answered"],
            &["QUEUE", "READY"],
            &["asking …"],
        ],
    );
    cluster.sees(0, Payload::Queues(Cluster::healthy().queue_page()));
    stage.shows(&cluster);
    shows(&stage.text(120, 40), &[&["nothing is wrong"]]);
}

#[test]
fn stale_data_is_not_shown_as_current() {
    let mut stage = Stage::on(&healthy());
    stage.passes(Duration::from_secs(60));
    stage.update(Msg::Ticked);
    let text = stage.text(120, 40);
    assert!(text.contains("last answer 1m 2s ago"), "{text}");
    assert!(text.contains("nodes ?/3"), "{text}");
    let ok = stage.theme.style(Role::Ok).fg;
    let buf = stage.draw(120, 40);
    assert!(buf.content.iter().all(|cell| Some(cell.fg) != ok));
}

#[test]
fn unauthorized_stats_page_is_shown_as_unknown_not_broken() {
    let mut cluster = Scene::unseen();
    cluster.fails(1, SourceKind::Haproxy, FailureKind::Unauthorized);
    let mut stage = Stage::on(&cluster);
    let buf = stage.draw(120, 40);
    let unknown = stage.theme.style(Role::Unknown).fg;
    assert_eq!(Some(cell(&buf, "not known: unauthorized").fg), unknown);
}

#[test]
fn a_load_balancer_that_may_hold_another_vip_is_not_a_standby() {
    let mut cluster = healthy();
    let unfolded = |cluster: &Scene| {
        let mut stage = Stage::on(cluster);
        stage.press("down");
        stage.text(120, 40)
    };
    let text = unfolded(&cluster);
    assert!(text.contains("sessions  standby"), "{text}");
    let second = "192.168.0.201".parse().unwrap();
    cluster.model.inventory.vips.push(second);
    let text = unfolded(&cluster);
    assert!(!text.contains("sessions  standby"), "{text}");
}

#[test]
fn stopped_standby_is_shown_in_the_vip_pane() {
    let mut cluster = healthy();
    cluster.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    let mut stage = Stage::on(&cluster);
    stage.press("7");
    let text = stage.text(120, 40);
    assert!(text.contains("no standby"), "{text}");
    assert!(
        text.contains("keepalived is stopped on rabbit-node2"),
        "{text}"
    );
}

#[test]
fn ascii_charset_draws_only_ascii() {
    let mut stage = Stage::on(&app_stopped());
    stage.theme = Theme::embedded("dark", ColorDepth::None, Charset::Ascii).unwrap();
    for keys in [
        "1",
        "2",
        "6",
        "7",
        "?",
        "esc :",
        "esc 2 a",
        "esc enter",
        "esc a r e n a enter",
    ] {
        stage.press(keys);
        let text = stage.text(120, 40);
        let foreign: Vec<char> = text.chars().filter(|c| !c.is_ascii()).collect();
        assert!(foreign.is_empty(), "{keys}: {foreign:?}\n{text}");
    }
}

#[test]
fn a_terminal_that_is_too_small_is_reported() {
    let mut stage = Stage::on(&healthy());
    for (width, height) in [(59, 20), (60, 19), (20, 3), (1, 1), (0, 0)] {
        let text = stage.text(width.max(1), height.max(1));
        if width >= 40 {
            assert!(text.contains("rmqtop needs 60 by 20"), "{text}");
        }
    }
}
