//! The hosts pane: services, and the host data that is polled while the pane is on screen.

use crate::screens::healthy;
use rmqtop_console::{Effect, Role};
use rmqtop_model::{
    CanaryReport, CookieDigest, CookieReport, FailureKind, MachineReport, Met, NameReport, Payload,
    PortKind, PortTried, Shown, SourceKind, Space,
};
use rmqtop_testkit::stage::{self, Stage, cell, shows};
use std::time::Duration;

/// Two hosts: one healthy, and one with a nearly full disk, a wrong clock and a disabled service.
fn pane() -> Stage {
    let mut scene = healthy();
    let clock = |late: i64| jiff::Timestamp::from_second(scene.now.wall.as_second() - late).ok();
    let disk = |free| {
        (
            Shown::new("/"),
            Space {
                size: 20_000_000_000,
                free,
            },
        )
    };
    let machine = |late, free, start: &str| MachineReport {
        clock: clock(late),
        load: Some(0.42),
        processors: Some(2),
        memory: Some(Space {
            size: 8_000_000_000,
            free: 5_000_000_000,
        }),
        disks: vec![disk(free)],
        starts: vec![(Shown::new("haproxy"), Shown::new(start))],
        versions: vec![(Shown::new("haproxy"), Shown::new("2.6.12"))],
        ..MachineReport::default()
    };
    let reports = [
        machine(0, 9_000_000_000, "enabled"),
        machine(90, 1_000_000_000, "disabled"),
    ];
    for (member, report) in reports.into_iter().enumerate() {
        scene.sees(member, Payload::Machine(report));
    }
    let mut stage = Stage::on(&scene);
    stage.press("8");
    stage
}

#[test]
fn hosts_are_listed_with_services_load_disk_and_clock() {
    let mut stage = pane();
    let rows: &[&[&str]] = &[
        &[
            "HOST",
            "BROKER",
            "HAPROXY",
            "KEEPALIVED",
            "LOAD",
            "DISK FREE",
            "CLOCK",
        ],
        &[
            "rabbit-node1",
            "● active",
            "● active",
            "● active",
            "0.42/2",
            "9.00 GB",
            "in sync",
        ],
        &["rabbit-node2", "● active", "1.00 GB", "-1m 30s"],
        &["rabbit-node3", "● active", "not used", "not used", "–"],
    ];
    let buf = stage.draw(120, 40);
    shows(&stage::text(&buf), rows);
    let warn = stage.theme.style(Role::Warn).fg;
    assert_eq!(Some(cell(&buf, "1.00 GB").fg), warn);
    assert_eq!(Some(cell(&buf, "-1m 30s").fg), warn);
    stage.press("down enter");
    let detail: &[&[&str]] = &[
        &["haproxy", "2.6.12"],
        &["1.00 GB of 20.0 GB free"],
        &["haproxy does not start at boot"],
        &["Services"],
    ];
    shows(&stage.text(120, 50), detail);
    // The details use the same wording as the list.
    stage.press("esc down enter");
    let services: &[&[&str]] = &[
        &["rabbitmq-server", "● active"],
        &["haproxy", "not used"],
        &["keepalived", "not used"],
    ];
    shows(&stage.text(120, 50), services);
}

/// The first action applies to the selected VIP, not to the broker on the same host.
#[test]
fn action_menu_of_a_vip_preselects_vip_move() {
    for keys in ["7 a", "1 down a"] {
        let mut stage = Stage::on(&healthy());
        stage.press(keys);
        shows(&stage.text(120, 40), &[&["▌ vip-move"]]);
    }
}

#[test]
fn host_details_are_polled_only_while_they_are_on_screen() {
    let mut stage = Stage::on(&healthy());
    let looks = Effect::LookAt(vec![
        SourceKind::Machine,
        SourceKind::Cookie,
        SourceKind::Logs,
    ]);
    assert_eq!(stage.press("8"), [looks]);
    assert_eq!(stage.press("1"), [Effect::LookAt(Vec::new())]);
}

/// Files are read only while the details of a host, load balancer or VIP are open.
#[test]
fn host_details_show_lints() {
    let mut stage = pane();
    stage.press("down");
    let looks = vec![
        SourceKind::Machine,
        SourceKind::Cookie,
        SourceKind::ConfigFiles,
        SourceKind::Settings,
        SourceKind::Names,
    ];
    assert_eq!(stage.press("enter"), [Effect::LookAt(looks)]);
    let rows: &[&[&str]] = &[&["Lints"], &["LN35 haproxy does not start at boot"]];
    shows(&stage.text(120, 70), rows);
    let looks = vec![SourceKind::Machine, SourceKind::Cookie, SourceKind::Logs];
    assert_eq!(stage.press("esc"), [Effect::LookAt(looks)]);
}

/// Both directions and everything that a cluster needs fit beside the names in 80 columns.
#[test]
fn host_details_show_name_resolution_and_port_checks() {
    let mut scene = healthy();
    let report = |name: &str, address: &str, met: Met| NameReport {
        found: vec![(Shown::new(name), address.parse().unwrap())],
        ports: vec![PortTried {
            of: Shown::new(&format!("rabbit@{name}")),
            door: PortKind::Erlang,
            port: 25672,
            met,
        }],
    };
    scene.sees(
        0,
        Payload::Names(report("rabbit-node2", "192.168.0.14", Met::Open)),
    );
    scene.sees(
        1,
        Payload::Names(report("rabbit-node1", "127.0.1.1", Met::Silent)),
    );
    let mut stage = Stage::on(&scene);
    stage.press("8 enter");
    let rows: &[&[&str]] = &[
        &["Other hosts"],
        &["name", "epmd", "Erlang", "AMQP", "API"],
        &["to", "rabbit-node2", "resolves", "25672"],
        &["from", "rabbit-node2", "other IP", "silent"],
        &["to", "rabbit-node3", "not found"],
    ];
    shows(&stage.text(80, 60), rows);
}

#[test]
fn host_details_show_the_canary_results() {
    let mut scene = healthy();
    let report = CanaryReport {
        round_trip: None,
        connect: Some(Duration::from_micros(400)),
        took: Duration::from_millis(12),
        cluster_name: Some(Shown::new("mq")),
        version: Some(Shown::new("3.10.8")),
        certificate: None,
    };
    scene.sees(0, Payload::DirectCanary(report));
    scene.fails(0, SourceKind::Canary, FailureKind::Mute);
    let mut stage = Stage::on(&scene);
    stage.press("8 enter");
    let rows: &[&[&str]] = &[
        &["As a client (canary)"],
        &["through HAProxy: canary of node1: mute, 2s ago"],
        &[
            "with the broker itself: connected in 0.4 ms, channel open after 12 ms, by RabbitMQ 3.10.8 of mq",
        ],
    ];
    shows(&stage.body(140, 60), rows);
}

#[test]
fn stale_host_metrics_are_not_shown() {
    let mut stage = pane();
    assert!(
        !stage
            .passes(Duration::from_secs(60))
            .text(120, 40)
            .contains("GB")
    );
}

#[test]
fn host_with_a_different_cookie_is_marked() {
    let mut scene = healthy();
    for (member, digit) in ["a", "b", "a"].into_iter().enumerate() {
        let digest = CookieDigest::parse(&digit.repeat(64));
        scene.sees(
            member,
            Payload::Cookie(CookieReport {
                digest,
                is_private: true,
                obstacles: Vec::new(),
            }),
        );
    }
    let mut stage = Stage::on(&scene);
    stage.press("8");
    let text = stage.text(200, 50);
    shows(&text, &[&["rabbit-node2", " bbbb differs"]]);
    assert_eq!(text.matches("differs").count(), 1);
}
