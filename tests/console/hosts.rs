//! The pane of hosts: services, and what a host says about itself while somebody looks.

use super::screens::healthy;
use super::stage::{Stage, cell, shows};
use rmqtop::app::effect::Effect;
use rmqtop::model::host::{CanaryReport, Met, NameReport, PortKind, PortTried};
use rmqtop::model::observation::{FailureKind, Payload, SourceKind};
use rmqtop::model::source::cookie::{CookieDigest, CookieReport};
use rmqtop::model::source::machine::{MachineReport, Space};
use rmqtop::model::text::Shown;
use rmqtop::view::theme::Role;
use std::time::Duration;

/// Two hosts: one well, one with a full disk, a wrong clock, and a service that is switched off.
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
fn hosts_are_listed_with_what_they_say_about_themselves() {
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
            "right",
        ],
        &["rabbit-node2", "● active", "1.00 GB", "-1m 30s"],
        &["rabbit-node3", "● active", "none here", "none here", "–"],
    ];
    let buf = stage.draw(120, 40);
    shows(&super::stage::text(&buf), rows);
    let warn = stage.theme.style(Role::Warn).fg;
    assert_eq!(Some(cell(&buf, "1.00 GB").fg), warn);
    assert_eq!(Some(cell(&buf, "-1m 30s").fg), warn);
    stage.press("down enter");
    let detail: &[&[&str]] = &[
        &["haproxy", "2.6.12"],
        &["1.00 GB of 20.0 GB free"],
        &["haproxy does not start with the host"],
        &["Services"],
    ];
    shows(&stage.text(120, 50), detail);
    // The details use the words of the list.
    stage.press("esc down enter");
    let services: &[&[&str]] = &[
        &["rabbitmq-server", "● active"],
        &["haproxy", "none here"],
        &["keepalived", "none here"],
    ];
    shows(&stage.text(120, 50), services);
}

/// The first action answers what is selected: the address, not the broker that is on the same host.
#[test]
fn the_actions_of_an_address_begin_with_its_move() {
    for keys in ["7 a", "1 down a"] {
        let mut stage = Stage::on(&healthy());
        stage.press(keys);
        shows(&stage.text(120, 40), &[&["▌ vip-move"]]);
    }
}

#[test]
fn host_details_are_polled_only_while_they_are_on_screen() {
    let mut stage = Stage::on(&healthy());
    let looks = Effect::LookAt(vec![SourceKind::Machine, SourceKind::Cookie]);
    assert_eq!(stage.press("8"), [looks]);
    assert_eq!(stage.press("1"), [Effect::LookAt(Vec::new())]);
}

/// Files are read only while somebody looks at the details of a host, a load balancer or a VIP.
#[test]
fn the_details_show_what_lint_says() {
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
    let rows: &[&[&str]] = &[&["Lints"], &["LN35 haproxy does not start with the host"]];
    shows(&stage.text(120, 70), rows);
    let looks = vec![SourceKind::Machine, SourceKind::Cookie];
    assert_eq!(stage.press("esc"), [Effect::LookAt(looks)]);
}

/// In both directions, with everything that a cluster needs, beside names of 80 columns.
#[test]
fn the_details_say_how_hosts_find_each_other() {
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
        &["Other nodes"],
        &["name", "epmd", "Erlang", "AMQP", "API"],
        &["to", "rabbit-node2", "right", "25672"],
        &["from", "rabbit-node2", "other IP", "silent"],
        &["to", "rabbit-node3", "not found"],
    ];
    shows(&stage.text(80, 60), rows);
}

#[test]
fn the_details_say_whether_a_client_could_connect() {
    let mut scene = healthy();
    let report = CanaryReport {
        connect: Some(Duration::from_micros(400)),
        took: Duration::from_millis(12),
        cluster_name: Some(Shown::new("mq")),
        version: Some(Shown::new("3.10.8")),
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
fn the_figures_of_a_silent_host_are_not_shown_as_current() {
    let mut stage = pane();
    assert!(
        !stage
            .passes(Duration::from_secs(60))
            .text(120, 40)
            .contains("GB")
    );
}

#[test]
fn the_host_with_another_cookie_is_marked() {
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
