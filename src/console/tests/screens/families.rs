//! A crowded cluster reads as a few applications: families, addresses, publishers, other protocols and the ranking.

use crate::traffic::{payload, queues};
use rmqtop_console::Effect;
use rmqtop_model::{
    ChannelPage, ConnectionPage, ConnectionRow, Payload, QueueFigures, QueueType, SourceKind,
    VhostName,
};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, has_row, shows};
use serde_json::json;

fn client(port: u64, user: &str, name: &str) -> ConnectionRow {
    ConnectionRow {
        name: format!("192.168.0.12:{port} -> 192.168.0.14:5672")
            .as_str()
            .into(),
        user: Some(user.into()),
        given_name: (!name.is_empty()).then_some(name.into()),
        ..ConnectionRow::default()
    }
}

fn with_clients(rows: Vec<ConnectionRow>) -> Scene {
    let mut scene = Scene::healthy("4.0.5");
    scene.now.wall = Stage::on(&scene).now.wall;
    scene.sees(
        0,
        Payload::Connections(ConnectionPage {
            rows,
            ..ConnectionPage::default()
        }),
    );
    scene.sees(0, Payload::Channels(ChannelPage::default()));
    scene.sees(0, payload("sessions", &json!({ "brief": [], "rows": [{ "ends": ["192.168.0.12:1", "192.168.0.14:5672"], "client": "10.0.0.5:7", "clock": 0 }] })));
    scene
}

fn after(scene: &Scene, keys: &str) -> String {
    let mut stage = Stage::on(scene);
    stage.press(keys);
    stage.text(80, 24)
}

#[test]
fn a_family_is_one_row_for_each_user() {
    let worker = |port| {
        client(
            port,
            if port < 8 { "anna" } else { "bert" },
            &format!("worker:{port}"),
        )
    };
    let text = after(&with_clients((1..=10).map(worker).collect()), "w");
    shows(
        &text,
        &[
            &["Applications 2"],
            &["worker:*", "anna", " 7 "],
            &["worker:*", "bert", " 3 "],
        ],
    );
}

#[test]
fn an_address_is_the_clients_own_or_marked() {
    let scene = with_clients(vec![client(1, "cron", ""), client(2, "shop", "")]);
    shows(
        &after(&scene, "w"),
        &[&["cron@10.0.0.5"], &["shop@192.168.0.12 (LB)"]],
    );
    let mut stage = Stage::on(&scene);
    stage.types("4/10.0.0.5");
    assert_eq!(stage.listed().len(), 1);
}

#[test]
fn a_protocol_without_channels_has_no_rate() {
    let device = ConnectionRow {
        protocol: Some("MQTT 3-1-1".into()),
        ..client(1, "iot", "sensor")
    };
    let text = after(&with_clients(vec![device, client(2, "shop", "idle")]), "w");
    shows(&text, &[&["idle", "0/s"], &["sensor"]]);
    assert!(!has_row(&text, &["sensor", "0/s"]), "{text}");
}

#[test]
fn a_leak_stands_first_and_a_pool_is_none() {
    let now = Stage::on(&with_clients(Vec::new()))
        .now
        .wall
        .as_millisecond()
        .unsigned_abs();
    let opened = |port, name, age: u64| ConnectionRow {
        connected_at: Some(now - age * 1000),
        ..client(port, "shop", name)
    };
    let rows = (1..60).flat_map(|port| [opened(port, "web", port), opened(port + 100, "pool", 8)]);
    let text = after(&with_clients(rows.collect()), "w");
    shows(
        &text,
        &[&["▌", "web", "+60 conns/min"], &["pool", "running"]],
    );
}

#[test]
fn publishers_are_listed_with_their_machines() {
    let mut scene = with_clients(vec![client(1, "shop", "import")]);
    let channel = json!({ "connection": client(1, "", "").name, "vhost": "/", "exchange": "shop", "target": { "queue": "orders" }, "messages": 900, "rate": 60.0 });
    scene.sees(0, payload("publishers", &json!({ "publications": [channel, channel], "readers": [], "counts_channels": true, "is_cut": false })));
    let mut stage = Stage::on(&scene);
    stage.types(":publishers");
    stage.press("enter");
    shows(
        &stage.text(80, 24),
        &[&["import", "10.0.0.5", "orders", "120/s"]],
    );
}

#[test]
fn the_overview_shows_what_moves() {
    let mut page = queues(&[
        "a.dead", "b.dead", "c.dead", "d.dead", "e.dead", "f.dead", "g.dead", "h.dead", "clicks",
        "job.1", "job.2", "job.3",
    ]);
    for row in &mut page.rows[..8] {
        row.count(QueueFigures {
            messages: Some(9000),
            ready: Some(9000),
            consumers: Some(0),
            ..QueueFigures::default()
        });
    }
    page.rows[8].facts_mut().queue_type = Some(QueueType::Stream);
    let mut scene = with_clients(vec![client(1, "shop", "audit")]);
    let reader = json!({ "connection": client(1, "", "").name, "vhost": "/", "stream": "clicks", "offset": 2499, "lag": 2500 });
    scene.sees(0, Payload::Queues(page));
    scene.sees(0, payload("stream_clients", &json!({ "publications": [], "readers": [reader], "counts_channels": false, "is_cut": false })));
    let text = Stage::on(&scene).text(120, 40);
    shows(
        &text,
        &[
            &["clicks", "2.50k behind: audit"],
            &["job.* x3", "15.0/s"],
            &["3 parked queues", "27.0k"],
            &["a.dead", "9.00k"],
            &["ready 87.0k"],
        ],
    );
    assert!(
        text.find("job.*") < text.find("parked") && !has_row(&text, &["clicks", "5.00k"]),
        "{text}"
    );
}

#[test]
fn queues_with_one_name_keep_their_virtual_host() {
    let mut page = queues(&["com.contoso.commerce.domain-events.customer-order-submitted"; 2]);
    for (row, vhost) in page.rows.iter_mut().zip(["retail-de", "retail-fr"]) {
        row.facts_mut().vhost = VhostName::new(vhost);
    }
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(page));
    shows(
        &after(&scene, "3"),
        &[&["com.", "retail-de"], &["com.", "retail-fr"]],
    );
}

#[test]
fn the_timeline_has_one_entry_for_a_growing_family() {
    let names = ["mail", "job.1", "job.2", "job.3", "job.4"];
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(queues(&names[..1])));
    let mut stage = Stage::on(&scene);
    for count in 2..=names.len() {
        scene.passes(std::time::Duration::from_secs(1));
        scene.sees(0, Payload::Queues(queues(&names[..count])));
        stage
            .passes(std::time::Duration::from_secs(1))
            .shows(&scene);
    }
    stage.press("0");
    assert_eq!(stage.listed().len(), 1, "{}", stage.text(80, 24));
    stage.press("enter");
    shows(
        &stage.text(80, 24),
        &[&["4 queues added: job.*"], &["job.1"], &["job.4"]],
    );
}

#[test]
fn unnamed_clients_of_one_user_are_told_apart_by_their_library() {
    let libraries = (1..).zip(["Bunny 2.1", "Bunny 2.2", "Java 5.20.0"]);
    let rows = libraries.map(|(port, library)| ConnectionRow {
        library: Some(library.into()),
        ..client(port, "shop", "")
    });
    shows(
        &after(&with_clients(rows.collect()), "w"),
        &[
            &["Applications 2"],
            &["Bunny (shop)", " 2 "],
            &["Java (shop)", " 1 "],
        ],
    );
}

#[test]
fn a_whole_name_selects_its_queue() {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(queues(&["delay.mail", "mail"])));
    let mut stage = Stage::on(&scene);
    stage.types("3/mail");
    stage.press("enter");
    shows(&stage.text(80, 24), &[&["▌ mail"], &["delay.mail"]]);
}

#[test]
fn single_queue_is_polled_only_while_its_details_are_open() {
    let mut stage = super::queues::pane();
    let expect = |effects: Vec<Effect>, name: Option<&str>| {
        let [Effect::LookAt(lists), single] = effects.as_slice() else {
            panic!("{effects:?}")
        };
        assert_eq!(*single, Effect::LookInto(name.map(super::queues::queue)));
        assert_eq!(lists.contains(&SourceKind::Publishers), name.is_some());
    };
    expect(stage.press("enter"), Some("mail"));
    assert_eq!(stage.press("a"), [], "also below a menu");
    expect(stage.press("esc esc"), None);
    expect(stage.press("down enter"), Some("paid"));
}
