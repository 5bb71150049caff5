//! The picture of Usage, which no recording has.

use crate::shot;
use rmqtop_model::Payload;
use rmqtop_testkit::cluster;
use rmqtop_testkit::scene::Scene;
use rmqtop_testkit::stage::Stage;
use serde_json::json;

#[test]
fn draws_who_uses_the_brokers() {
    let node = cluster::node(0);
    let client = |name: &str, work: u64, memory: u64, figures| {
        let client = json!({ "connection": name, "login": { "name": name, "user": "shop" } });
        json!({ "node": node, "owner": { "client": client }, "work": work, "memory": memory, "figures": figures })
    };
    let loads = [
        client(
            "invoice-poller",
            540_000,
            90_000,
            json!([["empty_polls", 820.0]]),
        ),
        client(
            "checkout",
            210_000,
            2_400_000,
            json!([["publishes", 240.0]]),
        ),
        client("billing", 150_000, 900_000, json!([["deliveries", 240.0]])),
        client(
            "mailer",
            20_000,
            31_000_000,
            json!([["deliveries", 12.0], ["without_prefetch", 5200.0]]),
        ),
    ];
    let report = json!({ "usage": { "loads": loads, "members": { node.to_string(): {} } } });
    let mut scene = Scene::healthy("4.3.6");
    scene.sees(0, serde_json::from_value::<Payload>(report).unwrap());
    let mut stage = Stage::on(&scene);
    stage.press("h");
    shot(&mut stage, "usage", (120, 40));
    shot(&mut stage, "usage-80", (80, 24));
}
