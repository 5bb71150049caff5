//! A name is text: one that holds words of rmqtop's advice is not taken for advice.

use crate::screens::healthy;
use rmqtop_model::{Payload, QueueFigures, QueueType};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::samples::flow;
use rmqtop_testkit::scene::view;
use rmqtop_testkit::stage::{Stage, has_row};
use rstest::rstest;
use serde_json::json;

/// A disk that has filled up, and a quorum queue with unacknowledged messages.
pub(crate) fn full_disk(name: &str) -> Stage {
    let truth = Cluster::healthy().with_queue(name, QueueType::Quorum, &[0, 1, 2]);
    let mut page = truth.queue_page();
    let figures = QueueFigures {
        unacknowledged: Some(5),
        ..QueueFigures::default()
    };
    page.rows = page
        .rows
        .into_iter()
        .map(|row| row.counted(figures))
        .collect::<Vec<_>>();
    let mut scene = healthy();
    scene.sees(0, Payload::Queues(page));
    for by in 0..3 {
        let mut report = view(by, "3.10.8", &[]);
        let stats = report.nodes[1].stats.as_mut().unwrap();
        (stats.disk_alarm, stats.disk_free) = (Some(true), Some(0));
        stats.disk_free_limit = Some(50_000_000);
        scene.sees(by, Payload::Management(report));
    }
    let disks = json!({ "rabbit@rabbit-node2": [900_000_000, 0] });
    scene.sees(0, flow(&json!({ "disks": disks })));
    Stage::on(&scene)
}

#[rstest]
#[case("orders")]
#[case("a; next: purge it")]
fn a_queue_cannot_name_itself_into_the_remedy(#[case] name: &str) {
    let mut stage = full_disk(name);
    stage.press("tab");
    let text = stage.text(400, 50);
    assert!(
        has_row(&text, &["remedy  if the folder `quorum`"]),
        "{text}"
    );
}
