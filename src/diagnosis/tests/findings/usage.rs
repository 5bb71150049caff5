//! Memory that rises, and the applications that hold it.

use crate::{found, healthy};
use rmqtop_model::Payload;
use rmqtop_testkit::cluster::node;
use rmqtop_testkit::samples::flow;
use rmqtop_testkit::scene::{Scene, view};
use rstest::rstest;
use serde_json::json;

const MB: u64 = 1_000_000;

/// The first member has these megabytes, ten seconds apart, and a limit of 1,000.
fn with_memory(samples: &[u64]) -> Scene {
    let mut cluster = healthy();
    let used = samples[samples.len() - 1] * MB;
    for by in 0..3 {
        let mut report = view(by, "4.3.6", &[]);
        for row in &mut report.nodes {
            row.stats.as_mut().unwrap().memory_limit = Some(1000 * MB);
        }
        let stats = report.nodes[0].stats.as_mut().unwrap();
        stats.memory_used = Some(used);
        stats.memory_alarm = (used > 1000 * MB).into();
        cluster.sees(by, Payload::Management(report));
    }
    let bytes: Vec<u64> = samples.iter().map(|sample| sample * MB).collect();
    let name = node(0).to_string();
    cluster.sees(
        0,
        flow(&json!({ "recent_memory": { &name: bytes }, "memory_used": { &name: [] } })),
    );
    cluster
}

#[rstest]
#[case::steady(&[490, 520, 550, 580, 610, 640, 670, 700, 730], Some("in about 2m"))]
#[case::with_collections(&[540, 500, 600, 560, 660, 620, 720, 680, 760], Some("in about 2m"))]
#[case::collections_alone(&[500, 700, 510, 720, 490, 690, 505, 620, 730], None)]
#[case::one_step(&[300, 301, 302, 303, 700, 701, 702, 703, 704], None)]
#[case::levelled_off(&[490, 520, 550, 580, 610, 640, 670, 700, 700], None)]
#[case::far_away(&[200, 201, 202, 203, 204, 205, 206, 207, 208], None)]
#[case::a_second_time(&[300, 900, 300, 330, 360, 390, 420, 450, 480, 510, 540], Some("in about 3m"))]
#[case::a_log_that_rolls_over(&[300, 600, 300, 600, 300, 600, 300, 330, 360, 390, 420, 450, 480, 510, 540], None)]
fn only_memory_whose_lows_rise_is_reported(#[case] samples: &[u64], #[case] left: Option<&str>) {
    let title = found(&with_memory(samples))
        .into_iter()
        .find(|finding| finding.id == "N8")
        .map(|finding| finding.title);
    assert_eq!(
        title,
        left.map(|left| format!(
            "at this rate {} will reach its memory limit {left}",
            node(0)
        ))
    );
}

#[rstest]
#[case::rising(&[490, 520, 550, 580, 610, 640, 670, 700, 730], 204, true)]
#[case::alarm(&[1020], 204, true)]
#[case::too_small_to_matter(&[1020], 20, false)]
fn an_open_transaction_is_named(
    #[case] samples: &[u64],
    #[case] held: u64,
    #[case] is_named: bool,
) {
    let mut cluster = with_memory(samples);
    let client = json!({ "connection": "10.0.0.7:4000 -> 10.0.0.1:5672", "login": { "name": "importer", "user": "erp" } });
    let load = json!({ "node": node(0), "owner": { "client": client }, "memory": held * MB, "figures": [["uncommitted", 2040]] });
    let usage = json!({ "usage": { "loads": [load], "members": { node(0).to_string(): {} } } });
    cluster.sees(0, serde_json::from_value(usage).unwrap());
    let causes = found(&cluster)[0].causes.join("\n");
    assert_eq!(
        causes.contains("importer (user erp) holds about"),
        is_named,
        "{causes}"
    );
    assert_eq!(
        causes.contains("connection-close '10.0.0.7:4000 -> 10.0.0.1:5672'"),
        is_named,
        "{causes}"
    );
}
