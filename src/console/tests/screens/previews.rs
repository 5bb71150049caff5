//! The selected row below each short list.

use crate::policies;
use rmqtop_console::{Effect, Event, Msg};
use rmqtop_model::{ChangeKind, VipState};
use rmqtop_model::{
    InsideReport, Level, LogEntry, LogPage, Moment, Observation, Payload, Program, QueueType,
    SourceId, SourceKind, Subject, VipVerdict,
};
use rmqtop_testkit::cluster::{Cluster, Life, host, node};
use rmqtop_testkit::samples;
use rmqtop_testkit::scene::{Scene, balancer};
use rmqtop_testkit::stage::{Stage, has_row, shows};
use serde_json::json;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn open(cluster: &Cluster, keys: &str) -> Stage {
    let now = Moment::ORIGIN;
    let mut stage = Stage::on(&Scene {
        model: cluster.model(now),
        now,
    });
    stage.press(keys);
    stage
}

fn answer(stage: &mut Stage, member: usize, payload: Payload) -> Vec<Effect> {
    let kind = SourceKind::from(&payload);
    let source = SourceId {
        about: (kind == SourceKind::Inside).then(|| Subject::Node(node(member))),
        ..SourceId::new(kind, host(member))
    };
    stage.update(Msg::Observed(vec![Observation {
        source,
        at: stage.now,
        took: Duration::ZERO,
        outcome: Ok(payload),
    }]))
}

fn memory() -> Payload {
    let parts = [
        ("binary", 90),
        ("queue_procs", 30),
        ("quorum_queue_procs", 20),
    ];
    Payload::Inside(InsideReport {
        memory: parts
            .map(|(name, megabytes)| (name.into(), megabytes * 1_000_000))
            .into(),
        plugins: Vec::new(),
    })
}

fn asked(effects: Vec<Effect>) -> Vec<Subject> {
    let subject = |effect| {
        if let Effect::LookInto(subject) = effect {
            subject
        } else {
            None
        }
    };
    effects.into_iter().filter_map(subject).collect()
}

#[test]
fn a_narrow_row_has_type_clients_leaders_haproxy_and_vip() {
    let cluster = Cluster {
        ram: vec![1],
        connections: vec![19, 18, 0],
        maint: vec![2],
        ..Cluster::healthy()
    }
    .with_queue("mail", QueueType::Classic, &[1])
    .with_queue("paid", QueueType::Quorum, &[1, 0, 2]);
    let text = open(&cluster, "2 j").text(80, 24);
    shows(
        &text,
        &[
            &["rabbit-node1 ◆", "disc", " 19 ", "up up"],
            &["rabbit-node2", "ram", " 18 ", "up up"],
            &["rabbit-node3", "◌ drained", " 0 ", "maint maint"],
            &["Without it: 1 queue unavailable; 18 clients disconnected"],
        ],
    );
    let healthy = Cluster {
        maint: Vec::new(),
        ..cluster
    };
    shows(
        &open(&healthy, "2").text(80, 24),
        &[&["rabbit-node2", " 18 ", " 2 ", "up up"]],
    );
    let degraded = healthy.with_life(2, Life::AppStopped);
    shows(
        &open(&degraded, "2 j").text(80, 24),
        &[&["Without it: no majority; 2 queues unavailable"]],
    );
}

#[test]
fn charts_begin_with_the_brokers_samples() {
    let mut stage = open(&Cluster::healthy(), "2");
    assert!(!stage.text(80, 24).contains("15 min ago"));
    let limit = stage
        .app
        .model
        .node(&node(0), stage.now)
        .stats
        .unwrap()
        .memory_limit
        .unwrap();
    let past = json!({ "memory_used": { node(0).as_str(): vec![limit / 2; 20] } });
    answer(&mut stage, 0, samples::flow(&past));
    answer(&mut stage, 0, memory());
    let text = stage.text(80, 24);
    shows(
        &text,
        &[
            &["15 min ago", "15 min ago"],
            &["binaries", "90.0 MB", "queues", "50.0 MB"],
        ],
    );
    let top = text
        .lines()
        .skip_while(|line| !has_row(line, &["memory", "disk free"]))
        .nth(1);
    assert!(top.unwrap().contains("┤╌ alarm ╌"), "{text}");
}

#[test]
fn moving_the_selection_asks_only_where_it_rests_and_only_once() {
    let mut stage = open(&Cluster::healthy(), "2");
    for key in ["j", "j", "k", "k"].repeat(10) {
        assert_eq!(asked(stage.passes(SECOND / 20).press(key)), []);
    }
    for member in 0..2 {
        assert_eq!(
            asked(stage.passes(SECOND).update(Msg::Ticked)),
            [Subject::Node(node(member))]
        );
        let effects = answer(&mut stage, member, memory());
        assert!(
            effects
                .iter()
                .any(|effect| matches!(effect, Effect::LookInto(None)))
        );
        stage.press("j");
    }
    stage.press("g");
    assert_eq!(asked(stage.passes(SECOND).update(Msg::Ticked)), []);
    shows(&stage.text(80, 24), &[&["binaries", "90.0 MB"]]);
}

#[test]
fn the_preview_gives_way_to_the_list() {
    let mut stage = open(&Cluster::of(7), "2");
    insta::assert_snapshot!("seven_nodes", stage.body(80, 24));
    let text = stage.text(60, 20);
    shows(&text, &[&["rabbit-node7", "running"]]);
    assert!(!text.contains("Without it"), "{text}");
}

#[test]
fn a_single_node_has_no_majority_to_lose() {
    let cluster = Cluster {
        balancers: Vec::new(),
        holder: None,
        ..Cluster::of(1)
    };
    let text = open(&cluster, "2").body(80, 24);
    assert!(
        text.contains("Without it") && !text.contains("majority") && !text.contains("HAPROXY"),
        "{text}"
    );
}

#[test]
fn a_policy_shows_the_queues_that_another_takes() {
    let mut stage = policies::pane(&policies::article("3.10.8"));
    assert!(stage.text(80, 24).contains("Governs 1 queue\n   mail"));
    stage.press("j j");
    let text = stage.text(80, 24);
    assert!(text.contains("Loses 1 queue to short\n   mail"), "{text}");
}

#[test]
fn the_empty_policies_pane_says_how_to_create_one() {
    let mut scene = Scene::healthy("3.10.8");
    scene.sees(0, Payload::Policies(Vec::new()));
    assert!(policies::pane(&scene).text(120, 35).contains("creates one"));
    let mut monitor = Stage::watching(&scene);
    monitor.press("5");
    assert!(!monitor.text(120, 35).contains("creates one"));
}

#[test]
fn a_failed_check_is_remembered_after_the_server_is_back() {
    let mut stage = open(&Cluster::healthy(), "6");
    shows(
        &stage.text(80, 24),
        &[
            &["Last failed check: none seen"],
            &["sessions via rabbit-node1"],
        ],
    );
    answer(&mut stage, 1, Payload::Haproxy(balancer(&[0])));
    shows(&stage.text(80, 24), &[&["3/3 up", "2/3 up"]]);
    answer(stage.passes(SECOND), 1, Payload::Haproxy(balancer(&[])));
    shows(
        &stage.text(80, 24),
        &[&["Last failed check: 14:02:31 on rabbit-node2", "L4CON"]],
    );
}

#[test]
fn the_past_knows_no_later_failed_check() {
    let mut stage = open(&Cluster::healthy(), "6");
    for down in [&[0][..], &[], &[0]] {
        answer(
            stage.passes(SECOND * 10),
            1,
            Payload::Haproxy(balancer(down)),
        );
    }
    shows(&stage.text(200, 50), &[&["Last failed check: 14:03:01"]]);
    stage.press("{");
    shows(&stage.text(200, 50), &[&["Last failed check: 14:02:41"]]);
    stage.press("{ {");
    shows(&stage.text(200, 50), &[&["Last failed check: none seen"]]);
}

#[test]
fn the_lanes_show_who_held_the_vip() {
    let mut stage = open(&Cluster::healthy(), "7");
    let moved = Cluster {
        holder: Some(1),
        ..Cluster::healthy()
    };
    let now = stage.passes(SECOND * 2).now;
    stage.sees(moved.look(&[SourceKind::Vip], now));
    shows(
        &stage.passes(SECOND * 2).text(120, 35),
        &[
            &["rabbit-node1  ━", "━─"],
            &["rabbit-node2  ─", "─━", "━◆"],
            &["4s ago; not known before"],
            &["14:02:33  rabbit-node1 → rabbit-node2"],
            &["if rabbit-node2 died: rabbit-node1 takes it"],
        ],
    );
}

#[test]
fn a_vip_that_never_settles_does_not_fill_the_timeline() {
    let mut stage = open(&Cluster::healthy(), "7");
    let address = stage.app.model.vips(stage.now)[0].address;
    for number in 0..6000 {
        let to = VipState {
            holders: vec![host((number + 1) % 2)],
            verdict: VipVerdict::Ok,
        };
        let moved = ChangeKind::Vip {
            address,
            from: None,
            to,
            left: Some(vec![host(number % 2)]),
        };
        let now = stage.passes(SECOND * 6).now;
        let event = Event::Cluster(Box::new(moved));
        stage.app.changes.add(event, Subject::Clients, None, now);
    }
    let left = Event::Cluster(Box::new(ChangeKind::Connections { from: 500, to: 0 }));
    let changes = &mut stage.app.changes;
    changes.add(left.clone(), Subject::Clients, None, stage.now);
    assert_eq!(changes.entries().next().unwrap().what, left);
    assert_eq!(changes.entries().count(), 1000);
    // The lanes begin where the oldest move was dropped, not ten hours ago.
    shows(&stage.text(120, 35), &[&["1h 39m ago; not known before"]]);
}

#[test]
fn a_host_shows_its_own_log() {
    let mut stage = open(&Cluster::healthy(), "8");
    let entry = LogEntry {
        at: stage.now.wall,
        program: Program::Broker,
        level: Level::Info,
        text: "startup complete".into(),
        more: Vec::new(),
    };
    answer(
        &mut stage,
        0,
        Payload::Logs(LogPage {
            entries: vec![entry],
            closed: Vec::new(),
        }),
    );
    shows(
        &stage.text(80, 24),
        &[&["14:02:31", "broker", "startup complete"], &["Services"]],
    );
    assert!(stage.press("j").is_empty());
    assert!(!stage.text(80, 24).contains("startup complete"));
}
