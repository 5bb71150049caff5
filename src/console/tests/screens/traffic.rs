//! From a symptom to its application: the Overview's traffic, rows with findings, links, mutes, and the
//! timeline of topology.

use crate::marks::planned;
use rmqtop_console::panes::panes;
use rmqtop_console::{App, Effect, Modal, Scroll, Setup, TimelineEntry};
use rmqtop_model::{
    ConnectionPage, ConnectionRow, Payload, QueueFigures, QueuePage, QueueType, Subject,
};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::samples::{HUNG, Past, Phase, WELL, flow};
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, has_row, shows};
use rstest::rstest;
use serde_json::{Value, json};
use std::time::Duration;

const SLOW: Phase = Phase {
    finished: 20,
    ..HUNG
};

pub(crate) fn queues(names: &[&str]) -> QueuePage {
    let add = |cluster: Cluster, name: &&str| cluster.with_queue(name, QueueType::Classic, &[1]);
    let mut page = names.iter().fold(Cluster::healthy(), add).queue_page();
    for row in &mut page.rows {
        let ready = if row.name.0.raw() == "orders" {
            1100
        } else {
            5000
        };
        row.count(QueueFigures {
            messages: Some(ready + 5),
            ready: Some(ready),
            unacknowledged: Some(5),
            consumers: Some(1),
            published: Some(5.0),
            delivered: Some(2.0),
            ..QueueFigures::default()
        });
    }
    page
}

pub(crate) fn payload(kind: &str, value: &Value) -> Payload {
    serde_json::from_value(json!({ kind: value })).unwrap()
}

/// Each binding is a source, a key, and a queue or an exchange.
fn catalog(bindings: &[(&str, &str, Value)], users: &Value) -> Payload {
    let exchange = |name: &str, kind: &str, arguments: Value| json!({ "name": name, "kind": kind, "arguments": arguments, "policy": null });
    let exchanges = [
        exchange("shop", "topic", json!({ "alternate-exchange": "strays" })),
        exchange("audit", "fanout", json!({})),
        exchange("strays", "fanout", json!({})),
    ];
    let binding = |(source, key, to): &(&str, &str, Value)| json!({ "source": source, "key": key, "to": to, "arguments": {} });
    let bindings: Vec<Value> = bindings.iter().map(binding).collect();
    payload(
        "catalog",
        &json!({ "vhosts": { "/": { "exchanges": exchanges, "bindings": bindings } }, "users": users, "grants": [] }),
    )
}

/// `orders` grows, because billing is too slow; `mail` is deeper, but has no finding.
fn shop() -> Scene {
    let mut scene = Scene::healthy("4.0.5");
    let billing = ConnectionRow {
        name: "a->b".into(),
        user: Some("shop".into()),
        given_name: Some("billing".into()),
        ..ConnectionRow::default()
    };
    let unnamed = ConnectionRow {
        name: "10.0.0.5:4000 -> 10.0.0.1:5672".into(),
        user: Some("cron".into()),
        ..ConnectionRow::default()
    };
    let consumer = json!({ "vhost": "/", "queue": "orders", "connection": "a->b", "user": "shop" });
    scene
        .sees(0, Payload::Queues(queues(&["mail", "orders"])))
        .sees(
            0,
            flow(&json!({ "queues": [Past::of(&[(30, WELL), (370, SLOW)]).queue("orders")] })),
        )
        .sees(
            0,
            Payload::Connections(ConnectionPage {
                rows: vec![billing, unnamed],
                ..ConnectionPage::default()
            }),
        )
        .sees(
            0,
            payload(
                "subscriptions",
                &json!({ "clients": { "a->b": { "name": "billing", "user": "shop" } }, "consumers": [consumer] }),
            ),
        );
    scene
}

#[rstest]
fn the_first_screen_has_the_finding_the_traffic_and_the_queue(
    #[values((60, 20), (80, 24), (120, 40), (200, 50))] size: (u16, u16),
) {
    let text = Stage::on(&shop()).text(size.0, size.1);
    shows(
        &text,
        &[
            &["▲ orders keeps growing"],
            &[" in ", " out "],
            &[" ready ", " unacked "],
            &["orders", "1.10k", "5.00/s", "2.00/s", "▲ growing"],
        ],
    );
    assert!(
        !text.contains("mq-node1"),
        "a healthy path is folded: {text}"
    );
    assert!(size.0 < 80 || has_row(&text, &["0┴", "now"]), "{text}");
    assert!(
        text.find("orders  ") < text.find("mail  ").or(Some(usize::MAX)),
        "trouble comes first: {text}"
    );
}

#[test]
fn the_path_unfolds_where_it_is_broken_or_under_the_cursor() {
    let mut scene = Scene::healthy("4.0.5");
    let mut stage = Stage::on(&scene);
    stage.press("down");
    assert!(stage.text(80, 24).contains("mq-node1"));
    let text = Stage::on(scene.app_stopped(2)).text(80, 24);
    assert!(
        text.contains("mq-node3") && !text.contains("mq-node1"),
        "{text}"
    );
}

#[test]
fn a_row_carries_its_finding_and_counts_as_a_fault() {
    let mut stage = Stage::on(&shop());
    stage.press("3");
    shows(
        &stage.text(80, 24),
        &[&["orders", "5.00/s", "2.00/s", "▲ growing"]],
    );
    shows(&stage.text(200, 50), &[&["orders", "▲ growing", "▅▆"]]);
    stage.press("ctrl-z");
    assert_eq!(
        stage.listed().iter().map(Subject::name).collect::<Vec<_>>(),
        ["orders"]
    );
}

#[test]
fn five_keys_lead_from_the_first_screen_to_the_application_and_back() {
    let mut stage = Stage::on(&shop());
    stage.press("tab down enter");
    shows(
        &stage.text(80, 24),
        &[
            &["queue orders"],
            &["▲ orders keeps growing"],
            &["slower than its publishers"],
        ],
    );
    stage.press("tab enter");
    shows(
        &stage.text(80, 24),
        &[
            &["application billing"],
            &["slower than its publishers"],
            &["orders", "1 consumer here"],
        ],
    );
    stage.press("esc");
    assert!(stage.text(80, 24).contains("queue orders"));
}

#[rstest]
#[case::by_key("m")]
#[case::by_menu("a enter enter")]
#[case::by_palette(": q u e u e - l o o k enter enter")]
fn an_action_applies_to_the_queue_that_a_link_has_opened(#[case] keys: &str) {
    let mut stage = Stage::on(&shop());
    stage.press("w enter tab enter");
    assert!(stage.text(80, 24).contains("queue orders"));
    assert_eq!(planned(&mut stage, keys), "queue-look orders");
}

#[test]
fn clients_are_grouped_by_name_or_else_by_user_and_address() {
    let mut stage = Stage::on(&shop());
    stage.press("w");
    shows(
        &stage.text(80, 24),
        &[
            &["billing", "▲ growing", "orders"],
            &["cron@10.0.0.5"],
            &["errors are not known"],
        ],
    );
}

#[test]
fn an_exchange_shows_its_bindings_as_a_tree_that_ends() {
    let mut scene = shop();
    let bindings = [
        ("shop", "order.*", json!({ "queue": "orders" })),
        ("shop", "#", json!({ "exchange": "audit" })),
        ("audit", "", json!({ "exchange": "shop" })),
        ("strays", "", json!({ "queue": "mail" })),
    ];
    scene.sees(0, catalog(&bindings, &json!([])));
    let mut stage = Stage::on(&scene);
    let subject =
        serde_json::from_value(json!({ "resource": { "kind": "exchanges", "name": "shop /" } }))
            .unwrap();
    stage
        .app
        .modals
        .push(Modal::Detail(subject, Scroll::default(), String::new()));
    shows(
        &stage.text(80, 24),
        &[
            &["├─ order.*", "orders", "▲ growing", "1.10k ready"],
            &["├─ #", "audit", "fanout"],
            &["│  └─", "shop", "shown above"],
            &["└─ if none matches", "strays"],
            &["└─", "mail", "5.00k ready"],
        ],
    );
}

#[test]
fn a_muted_finding_stays_counted_outlasts_the_console_and_returns() {
    let scene = shop();
    let mut stage = Stage::on(&scene);
    let effects = stage.press("tab z");
    shows(&stage.text(80, 24), &[&["▲1 (1 muted)"]]);
    assert!(!stage.text(80, 24).contains("▲ growing"));
    let kept = effects.into_iter().find_map(|it| {
        if let Effect::Keep(views) = it {
            Some(views)
        } else {
            None
        }
    });
    let views = serde_json::from_str(&serde_json::to_string(&kept.unwrap()).unwrap()).unwrap();
    let setup = Setup {
        views: Ok(views),
        ..stage.app.setup.clone()
    };
    stage.app = App::new(setup, scene.model.inventory.clone(), panes());
    stage.shows(&scene);
    assert!(stage.text(80, 24).contains("(1 muted)"));
    stage.now.wall += Duration::from_secs(3601);
    stage.shows(&scene);
    assert!(stage.text(80, 24).contains("▲ growing"));
}

#[test]
fn a_critical_finding_cannot_be_muted() {
    let mut stage = Stage::on(Scene::healthy("4.0.5").app_stopped(2));
    stage.press("tab z");
    assert!(
        stage
            .text(80, 24)
            .contains("a critical finding cannot be muted")
    );
}

#[test]
fn the_timeline_records_topology_and_folds_what_is_short_lived() {
    let mut scene = shop();
    let bound = [("shop", "order.*", json!({ "queue": "orders" }))];
    scene.sees(0, catalog(&bound, &json!([["anna", ""]])));
    let mut stage = Stage::on(&scene);
    for names in [
        &["mail", "orders", "extra", "a", "amq.gen-1"][..],
        &["mail", "orders", "extra"],
    ] {
        scene
            .passes(Duration::from_secs(1))
            .sees(0, Payload::Queues(queues(names)));
        stage.passes(Duration::from_secs(1)).shows(&scene);
    }
    scene
        .passes(Duration::from_secs(1))
        .sees(0, catalog(&[], &json!([["anna", "administrator"]])));
    stage.passes(Duration::from_secs(1)).shows(&scene);
    let mut entries: Vec<String> = stage
        .app
        .changes
        .entries()
        .map(TimelineEntry::words)
        .collect();
    entries.retain(|it| !it.starts_with("warning"));
    assert_eq!(
        entries,
        [
            "binding removed: shop → orders (order.*)",
            "user changed: anna: no tags → administrator",
            "2 short-lived objects, the last: queue amq.gen-1",
            "queue added: extra",
        ]
    );
}

#[rstest]
#[case::a_finding_without_a_runbook("tab a enter")]
#[case::letters_of_a_name(": r s t p enter")]
#[case::a_word_of_a_description(": c l a s s i c enter")]
fn enter_starts_nothing_that_was_not_asked_for(#[case] keys: &str) {
    let mut stage = Stage::on(&shop());
    let effects = stage.press(keys);
    assert!(effects.iter().all(Effect::is_harmless), "{effects:?}");
    assert!(!matches!(stage.app.modals.last(), Some(Modal::Form(_))));
}

#[test]
fn a_policy_for_the_selected_queue_matches_only_that() {
    let mut scene = Scene::healthy("4.0.5");
    scene.sees(0, Payload::Queues(queues(&["orders.eu"])));
    let mut stage = Stage::on(&scene);
    stage.types("3:policy-set");
    stage.press("enter");
    assert!(stage.text(80, 24).contains(r"^orders\.eu$"));
}
