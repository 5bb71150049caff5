//! The pane Usage: bars, patterns with their remedies, and a top that stays in view.

use rmqtop_model::Payload;
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::{Stage, shows};
use rstest::rstest;
use serde_json::{Value, json};

fn client(name: &str, work: u64, figures: &Value) -> Value {
    let client = json!({ "connection": format!("{name} -> broker"), "login": { "name": name, "user": "shop" } });
    json!({ "node": node(0), "owner": { "client": client }, "work": work, "memory": 1000, "figures": figures })
}

fn scene(loads: &[Value], fan_outs: &Value) -> Scene {
    let report =
        json!({ "loads": loads, "fan_outs": fan_outs, "members": { node(0).to_string(): {} } });
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(
        0,
        serde_json::from_value::<Payload>(json!({ "usage": report })).unwrap(),
    );
    scene
}

fn pane(loads: &[Value]) -> Stage {
    let mut stage = Stage::on(&scene(loads, &json!([])));
    stage.press("h");
    stage
}

#[rstest]
#[case(
    "new_connections",
    "opens 300 connections/s",
    "keep one connection open"
)]
#[case("likely_new_channels", "opens 300 channels/s", "keep one channel open")]
#[case("likely_new_queues", "creates 300 queues/s", "reuse one reply queue")]
#[case(
    "likely_declarations",
    "redeclares 300 queues/s",
    "declare queues once"
)]
#[case("empty_polls", "300 empty polls/s", "basic.consume")]
#[case("without_prefetch", "no prefetch limit", "x closes its connections")]
#[case(
    "never_acknowledged",
    "never acked, holds 300",
    "acknowledge each message"
)]
#[case("request_work", "busy, with few messages", "a loop of declare, bind")]
#[case("queues", "300 queues", "delete queues after use")]
#[case("connections", "300 connections", "! limits its user")]
fn a_pattern_says_what_to_change(#[case] figure: &str, #[case] words: &str, #[case] remedy: &str) {
    let calm = client("calm", 100, &json!([["publishes", 2.0]]));
    let text = pane(&[client("hog", 900, &json!([[figure, 300.0]])), calm]).text(200, 40);
    shows(
        &text,
        &[
            &["hog", "━━━━━━━━━─", "90 %", words],
            &[words, remedy],
            &["calm", "10 %", "2.00/s"],
        ],
    );
}

#[test]
fn a_wide_fan_out_names_its_sender() {
    let queue = |number: u32| {
        let owner = json!({ "queue": { "vhost": "/", "name": format!("inbox.{number}") } });
        json!({ "node": node(0), "owner": owner, "work": 50, "memory": 1, "figures": [["queues", 1.0], ["publishes", 20.0]] })
    };
    let mut loads: Vec<Value> = (0..30).map(queue).collect();
    loads.push(client("ticker", 100, &json!([["publishes", 21.0]])));
    loads.push(client("orders", 100, &json!([["publishes", 3.0]])));
    let publishers = ["ticker -> broker", "orders -> broker"];
    let fan_out = json!([{ "vhost": "/", "exchange": "prices", "incoming": 20.0, "copies": 600.0, "publishers": publishers }]);
    let mut stage = Stage::on(&scene(&loads, &fan_out));
    stage.press("h");
    shows(
        &stage.text(200, 40),
        &[
            &["inbox", "fan-out from ticker via prices"],
            &["ticker", "prices makes 30 copies"],
        ],
    );
}

#[test]
fn the_top_stays_in_view_when_the_selected_row_goes_idle() {
    let name = |number: u8| format!("{}orker", char::from(b'a' + number));
    let loads = |second: u64| -> Vec<Value> {
        let work = |number| {
            if number == 1 {
                second
            } else {
                1000 - u64::from(number) * 10
            }
        };
        (0..26)
            .map(|number| client(&name(number), work(number), &json!([])))
            .collect()
    };
    let mut stage = pane(&loads(990));
    stage.press("j");
    stage.shows(&scene(&loads(0), &json!([])));
    assert_eq!(stage.listed().len(), 27);
    assert_eq!(stage.app.list_state().selected(), 1);
}
