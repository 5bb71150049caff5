//! The connection and channel panes: each connection's route, what is marked as a fault, and
//! polling only while the pane is on screen.

use crate::marks::planned;
use insta::assert_snapshot;
use rmqtop_console::{Effect, Role};
use rmqtop_model::{
    Alarm, AlarmResource, ChannelRow, Churn, ConnectionRow, Ends, MessageTotals, Page, Payload,
    Route, Shown, SourceKind, Subject, Turnover, VhostName,
};
use rmqtop_runbooks::Question;
use rmqtop_testkit::cluster::{host, node};
use rmqtop_testkit::plans::{self, answered};
use rmqtop_testkit::scene::{self, Scene};
use rmqtop_testkit::stage::{Stage, cell, shows};
use std::time::Duration;

/// A connection of `user` between these ends.
fn connection(user: &str, client: &str, broker: &str) -> ConnectionRow {
    let place = ["192.168.0.12", "192.168.0.14", "192.168.0.15"]
        .iter()
        .position(|ip| broker.starts_with(ip));
    ConnectionRow {
        name: Shown::new(&format!("{client} -> {broker}")),
        user: Some(Shown::new(user)),
        vhost: Some(VhostName::new("/")),
        node: Some(node(place.unwrap_or(0))),
        ends: Some(Ends {
            client: client.parse().unwrap(),
            broker: broker.parse().unwrap(),
        }),
        protocol: Some(Shown::new("AMQP 0-9-1")),
        state: Some(Shown::new("running")),
        tls: Some(false),
        channels: Some(1),
        received: Some(1_234_567.0),
        sent: Some(0.0),
        connected_at: None,
        given_name: None,
        library: Some(Shown::new("Java 5.20.0")),
        route: None,
        held_since: None,
    }
}

/// Two connections through load balancers (one on the broker's own host), and two that bypass them.
fn rows() -> Vec<ConnectionRow> {
    let mut blocked = connection("shop", "192.168.0.12:41000", "192.168.0.12:5672");
    blocked.state = Some(Shown::new("blocked"));
    blocked.given_name = Some(Shown::new("checkout"));
    vec![
        blocked,
        connection("mail", "192.168.0.14:41002", "192.168.0.15:5672"),
        connection("jobs", "192.168.0.77:52011", "192.168.0.15:5672"),
        connection("cron", "192.168.0.78:52012", "192.168.0.200:5672"),
    ]
}

fn page<T>(rows: Vec<T>) -> Page<T> {
    let total = Some(rows.len() as u64);
    Page {
        exist: total,
        total,
        rows,
        ..Page::default()
    }
}

fn scene() -> Scene {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Connections(page(rows())));
    scene
}

pub(crate) fn pane() -> Stage {
    let mut stage = Stage::on(&scene());
    stage.press("4");
    stage
}

fn channel(name: &str, unacknowledged: u64) -> ChannelRow {
    ChannelRow {
        ends: None,
        route: None,
        name: Shown::new(name),
        user: Some(Shown::new("shop")),
        vhost: Some(VhostName::new("/")),
        node: Some(node(0)),
        state: Some(Shown::new("running")),
        consumers: Some(1),
        prefetch: Some(50),
        shared_prefetch: Some(0),
        unacknowledged: Some(unacknowledged),
        unconfirmed: Some(0),
        published: Some(0.0),
        delivered: Some(12.0),
        acknowledged: Some(0.0),
    }
}

fn names(stage: &Stage) -> Vec<String> {
    stage.listed().iter().map(Subject::name).collect()
}

#[test]
fn connections_are_listed_with_their_route() {
    assert_snapshot!("connections", pane().body(120, 40));
    for (width, height) in [(200, 50), (120, 40), (80, 24)] {
        let mut stage = pane();
        let text = stage.text(width, height);
        let rates: &[&str] = if width > 80 {
            &["checkout", "1.23 MB/s", "0 B/s"]
        } else {
            &["checkout"]
        };
        let rows: &[&[&str]] = &[
            &["4 Connections"],
            rates,
            &["▌Connections 4", "▲ 2 bypassing"],
            &[
                "▌ shop",
                "checkout",
                "rabbit-node1",
                "✖ blocked",
                "192.168.0.12:41000",
            ],
            &["mail", "Java 5.20.0", "rabbit-node2", "running"],
            &["jobs", "▲ direct"],
            &["cron", "▲ direct"],
        ];
        shows(&text, rows);
        let warn = stage.theme.style(Role::Warn).fg;
        let buf = stage.draw(width, height);
        assert_eq!(Some(cell(&buf, "▲ direct").fg), warn);
    }
}

#[test]
fn the_route_is_only_shown_if_it_is_known() {
    let came = |row: ConnectionRow, change: fn(&mut Scene)| {
        let mut scene = Scene::healthy("4.0.5");
        change(&mut scene);
        scene.sees(0, Payload::Connections(page(vec![row])));
        scene.model.connections.last().unwrap().rows[0]
            .route
            .clone()
    };
    let far = || connection("jobs", "192.168.0.77:52011", "192.168.0.15:5672");
    assert_eq!(came(far(), |_| ()), Some(Route::Direct));
    // The client address could belong to a load balancer whose address is unknown.
    let unplaced = |scene: &mut Scene| {
        scene.model.inventory.hosts[1].addresses.clear();
        scene.model.addresses.clear();
    };
    assert_eq!(came(far(), unplaced), None);
    let none = |scene: &mut Scene| {
        for host in &mut scene.model.inventory.hosts {
            host.balancer = None;
        }
    };
    assert_eq!(came(far(), none), None, "there is nothing to go past");
    let mut other = far();
    other.protocol = Some(Shown::new("MQTT 3-1-1"));
    assert_eq!(came(other, |_| ()), None, "only AMQP is balanced");
    let local = connection("jobs", "127.0.0.1:52011", "127.0.0.1:5672");
    let through = Route::Through(host(0));
    assert_eq!(came(local, |_| ()), Some(through));
}

#[test]
fn shows_how_long_a_connection_has_been_blocked_if_known() {
    let mut scene = scene();
    let since = |scene: &Scene| scene.model.connections.last().unwrap().rows[0].held_since;
    assert_eq!(since(&scene), None, "it was found so");
    let mut free = rows();
    free[0].state = Some(Shown::new("running"));
    scene.sees(0, Payload::Connections(page(free)));
    scene.now = scene.now.later(Duration::from_secs(5));
    let begun = scene.now;
    for _ in 0..2 {
        scene.sees(0, Payload::Connections(page(rows())));
        assert_eq!(since(&scene), Some(begun));
        scene.now = scene.now.later(Duration::from_secs(5));
    }
    let mut stage = Stage::on(&scene);
    stage.press("4");
    // Until the second list; it may have been released since.
    shows(&stage.text(120, 40), &[&["shop", "✖ blocked 5s"]]);

    // Connections were not being polled, but alarms always are.
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Alarms(Vec::new()));
    scene.now = scene.now.later(Duration::from_secs(60));
    let raised = scene.now;
    let alarm = Alarm {
        node: node(1),
        resource: AlarmResource::Memory,
    };
    scene.sees(0, Payload::Alarms(vec![alarm]));
    scene.now = scene.now.later(Duration::from_secs(60));
    scene.sees(0, Payload::Connections(page(rows())));
    assert_eq!(since(&scene), Some(raised));
}

#[test]
fn blocked_and_direct_connections_count_as_faults() {
    let mut stage = pane();
    stage.press("ctrl-z");
    assert_eq!(names(&stage).len(), 3);
    stage.press("ctrl-z");
    stage.types("/direct");
    stage.press("enter");
    assert_eq!(names(&stage).len(), 2);
}

/// The columns that remain for very many connections, or if the broker keeps no statistics.
#[test]
fn list_without_connection_states_explains_why() {
    let mut lean = connection("shop", "192.168.0.12:41000", "192.168.0.12:5672");
    (lean.state, lean.received, lean.library) = (None, None, None);
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Connections(page(vec![lean])));
    let text = |scene: &Scene| {
        let mut stage = Stage::on(scene);
        stage.press("4");
        stage.text(120, 40)
    };
    let rows: &[&[&str]] = &[&["too many to read"], &["shop", "–", "rabbit-node1", "–"]];
    shows(&text(&scene), rows);
    let totals = MessageTotals {
        stats_disabled: Some(true),
        ..MessageTotals::default()
    };
    scene.sees(0, Payload::Totals(totals));
    shows(&text(&scene), &[&["the broker keeps no statistics"]]);
}

/// Clients that reconnect for each message are a common fault.
#[test]
fn overview_shows_churn_rates() {
    let of = |begun, ended| Turnover {
        begun: Some(begun),
        ended,
    };
    let totals = MessageTotals {
        churn: Churn {
            connections: of(12.5, Some(12.0)),
            channels: of(25.0, None),
            queues: of(0.0, Some(0.25)),
        },
        ..MessageTotals::default()
    };
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Totals(totals));
    let rows: &[&[&str]] = &[&[
        "clients +12.5/s -12.0/s",
        "channels +25.0/s  queues +0/s -0.25/s",
    ]];
    for (width, height) in [(120, 40), (200, 50)] {
        shows(&Stage::on(&scene).text(width, height), rows);
    }
}

#[test]
fn connections_are_polled_only_while_they_are_on_screen() {
    let mut stage = Stage::on(&Scene::healthy("4.0.5"));
    let looks = |kind| Effect::LookAt(Vec::from_iter(kind));
    assert!(stage.press("2").is_empty());
    assert_eq!(stage.press("4"), [looks(Some(SourceKind::Connections))]);
    assert!(stage.text(80, 24).contains("asking …"));
    assert!(stage.press("j").is_empty());
    stage.types(":channels");
    assert_eq!(
        stage.press("enter"),
        [Effect::LookAt(vec![
            SourceKind::Channels,
            SourceKind::Subscriptions
        ])]
    );
    assert_eq!(stage.press("1"), [looks(None)]);
    stage.press("p 4");
    let text = stage.text(80, 24);
    assert!(text.contains("not polled while the screen is paused"));
    // A source that is no longer polled is not shown as stale.
    let mut quiet = Scene::healthy("4.0.5");
    quiet.sees(0, Payload::Connections(Page::default()));
    let text = Stage::on(&quiet).text(80, 24);
    assert!(text.contains("14 of 14 sources"), "{text}");
}

#[test]
fn connection_details_open_its_channels() {
    let mut scene = scene();
    let name = "192.168.0.14:41002 -> 192.168.0.15:5672";
    let channels = vec![
        channel("192.168.0.12:41000 -> 192.168.0.12:5672 (1)", 3),
        channel(&format!("{name} (1)"), 50),
        channel(&format!("{name} (2)"), 7),
    ];
    scene.sees(0, Payload::Channels(page(channels)));
    let mut stage = Stage::on(&scene);
    stage.press("4 j enter");
    let detail: &[&[&str]] = &[
        &["╭─ connection", name],
        &["user", "mail"],
        &["library", "Java 5.20.0"],
        &["through HAProxy on", "rabbit-node2"],
        &["node", "rabbit@rabbit-node3"],
        &["state", "running"],
        &["received", "1.23 MB/s"],
    ];
    shows(&stage.text(80, 40), detail);
    stage.press("enter");
    assert_eq!(stage.app.pane().name(), "channels");
    assert_eq!(
        names(&stage),
        [format!("{name} (1)"), format!("{name} (2)")]
    );
    let rows: &[&[&str]] = &[
        &["PREFETCH", "UNACKED", "DELIVER"],
        &["(1)", "stuck", "50", "50", "12.0/s"],
        &["(2)", "running", "50", "7", "12.0/s"],
    ];
    shows(&stage.text(200, 50), rows);
    stage.press("enter");
    shows(&stage.text(120, 40), &[&["prefetch per consumer", "50"]]);
}

/// Goes from the selected connection to all connections of its user.
#[test]
fn connection_close_can_target_all_connections_of_the_user() {
    let mut stage = pane();
    stage.press("j a enter");
    let form = stage.text(120, 40);
    assert!(form.contains("connection-close"), "{form}");
    stage.press("right");
    let text = stage.text(120, 40);
    assert!(text.contains("every connection of the user mail"), "{text}");
    let effects = stage.press("enter");
    let [Effect::Plan { action, .. }] = effects.as_slice() else {
        panic!("{effects:?}");
    };
    assert_eq!(action.to_string(), "connection-close --user=mail");
}

/// Two channels of one connection, and one whose connection bypasses the load balancers. There is
/// no connection list.
fn channels() -> Stage {
    let mut direct = channel("c -> d (1)", 0);
    direct.ends = connection("shop", "192.168.0.77:52011", "192.168.0.12:5672").ends;
    let rows = vec![channel("a -> b (1)", 50), channel("a -> b (2)", 0), direct];
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Channels(page(rows)));
    let mut stage = Stage::on(&scene);
    stage.types(":channels");
    stage.press("enter");
    stage
}

#[test]
fn connection_can_be_closed_from_its_channels() {
    for keys in ["a enter enter", "space j space a enter enter"] {
        let action = planned(&mut channels(), keys);
        assert_eq!(action, "connection-close 'a -> b'", "{keys}");
    }
}

#[test]
fn closed_connections_are_no_longer_marked() {
    let mut stage = channels();
    let effects = stage.press("space j space a enter enter");
    let [Effect::Plan { action, ticket, .. }] = effects.as_slice() else {
        panic!("{effects:?}");
    };
    let mut plan = plans::plan();
    plan.action = action.clone();
    let (ticket, answer) = (*ticket, Ok(plan));
    stage.update(answered(ticket, answer));
    stage.passes(Duration::from_secs(1)).types("y");
    assert_eq!(stage.app.list_state().marked.len(), 2);
    for event in plans::run_events(12).into_iter().skip(1) {
        stage.ran(event);
    }
    assert!(stage.app.list_state().marked.is_empty());
}

#[test]
fn a_connection_that_only_waits_for_its_client_counts_as_closed() {
    for (state, is_closed) in [("running", false), ("closed", true)] {
        let (mut scene, mut rows) = (scene(), rows());
        rows[0].state = Some(Shown::new(state));
        let names = vec![rows[0].name.clone()];
        scene.sees(0, Payload::Connections(page(rows)));
        let answer = Question::ConnectionsClosed { names }.evaluate(&scene.model, scene.now);
        assert_eq!(answer.holds(), is_closed);
    }
}

#[test]
fn channels_can_be_filtered_by_route() {
    let mut stage = channels();
    stage.types("/direct");
    assert_eq!(names(&stage), ["c -> d (1)"]);
}

#[test]
fn overview_names_a_load_balancer_with_an_uneven_share() {
    let mut scene = Scene::healthy("4.0.5");
    let mut idle = scene::balancer(&[]);
    for backend in &mut idle.backends {
        backend.sessions = Some(0);
    }
    scene.sees(1, Payload::Haproxy(idle));
    let text = Stage::on(&scene).text(200, 50);
    assert!(!text.contains("its share"), "a standby has none: {text}");
    scene.model.inventory.vips.clear();
    let words = "HAProxy on rabbit-node1 has 100% more clients than its share";
    shows(&Stage::on(&scene).text(200, 50), &[&["Load", words]]);
}

#[test]
fn the_details_of_a_connection_say_when_its_list_is_old() {
    let mut stage = Stage::on(&scene());
    stage.press("4 enter");
    let says = |stage: &mut Stage| {
        let text = stage.text(120, 40);
        text.lines()
            .any(|line| line.contains('│') && line.contains("listed 32s ago"))
    };
    assert!(!says(&mut stage));
    stage.passes(Duration::from_secs(30));
    assert!(says(&mut stage), "{}", stage.text(120, 40));
}

#[test]
fn a_connection_to_a_member_that_has_stopped_is_outdated() {
    let mut scene = scene();
    scene.app_stopped(2);
    let mut stage = Stage::on(&scene);
    stage.press("4");
    shows(
        &stage.text(200, 50),
        &[&["mail", "outdated"], &["cron", "running"]],
    );
    stage.types("/mail");
    stage.press("enter enter");
    shows(&stage.text(200, 50), &[&["rabbit@rabbit-node3 went away"]]);
}
