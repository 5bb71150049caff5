//! A symptom stands below its cause, and below nothing that came later or happened elsewhere.

use crate::client_errors::{NOW, having_read, stamp};
use crate::symptoms::{sees, verdict};
use crate::{VERSION, found, healthy};
use rmqtop_diagnosis::findings::{self, review};
use rmqtop_diagnosis::{OpenFindings, Seen};
use rmqtop_model::{MessageTotals, Payload, QueueFigures, QueueType};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::samples::flow;
use rmqtop_testkit::scene::{Vip, addresses, view};
use rstest::rstest;
use serde_json::{Value, json};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn stop(queue: &str, seconds: u64) -> Value {
    json!({ "activity": "publishing", "vhost": "/", "queue": queue, "seconds": seconds, "rate": 5.0, "is_total": true })
}

#[rstest]
#[case::before(205, "D10 critical")]
#[case::after(60, "D10 critical, F2 info")]
fn an_alarm_explains_only_what_follows_it(#[case] age: i64, #[case] expected: &str) {
    let log = format!(
        "{} [warning] <0.1.0> memory resource limit alarm set on node 'rabbit@rabbit-node1'.\n",
        stamp(age)
    );
    let mut scene = having_read(&log, NOW);
    let alarms = json!([{ "node": "rabbit@rabbit-node1", "resource": "memory" }]);
    scene.sees(0, Payload::Alarms(serde_json::from_value(alarms).unwrap()));
    assert_eq!(
        verdict(&sees(scene, &json!({ "stops": [stop("orders", 200)] }))),
        expected
    );
}

#[rstest]
#[case::its_own(200, "F2 warning")]
#[case::a_later_one(40, "F2 info")]
fn a_transaction_explains_only_its_own_flow(#[case] seconds: u64, #[case] expected: &str) {
    let channel = json!({ "vhost": "/", "client": { "connection": "a->b" }, "uncommitted": 90, "unconfirmed": 0, "seconds": seconds });
    assert_eq!(
        verdict(&sees(
            healthy(),
            &json!({ "stops": [stop("orders", 200)], "idle_channels": [channel] })
        )),
        expected
    );
}

#[rstest]
#[case::cut_off(0, 200, "F2 warning")]
#[case::only_the_publishers_end(1, 200, "F2 info")]
#[case::the_consumers_may_have_left_later(0, 30, "F2 info")]
fn the_end_of_all_traffic_and_most_consumers_is_a_warning(
    #[case] consumers: u64,
    #[case] latest: u64,
    #[case] expected: &str,
) {
    let mut stops = [
        stop("orders", 200),
        stop("mail", 200),
        stop("", 200),
        stop("audit", latest),
    ];
    for stop in &mut stops {
        stop["consumers"] = consumers.into();
        stop["was_consumed"] = (stop["queue"] != "").into();
    }
    stops[2]["vhost"] = Value::Null;
    stops[2]["queue"] = Value::Null;
    assert_eq!(
        verdict(&sees(healthy(), &json!({ "stops": stops }))),
        expected
    );
}

#[rstest]
#[case::of_everybody(Value::Null, "D18 critical")]
#[case::of_one_vhost(json!("shop"), "D18 critical, F2 info")]
fn a_split_vip_explains_only_a_general_stop(#[case] vhost: Value, #[case] expected: &str) {
    let mut scene = healthy();
    scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    scene.passes(SECOND);
    let mut stop = stop("", 200);
    (stop["vhost"], stop["queue"]) = (vhost, Value::Null);
    assert_eq!(verdict(&sees(scene, &json!({ "stops": [stop] }))), expected);
}

#[rstest]
#[case::still(0.0, "F2 info")]
#[case::resumed(5.0, "")]
fn newer_totals_end_a_stop_of_the_cluster(#[case] rate: f64, #[case] expected: &str) {
    let mut stop = stop("", 200);
    (stop["vhost"], stop["queue"]) = (Value::Null, Value::Null);
    let mut scene = healthy();
    scene.sees(0, flow(&json!({ "stops": [stop] })));
    let totals = MessageTotals {
        publish_rate: Some(rate),
        ..MessageTotals::default()
    };
    scene.passes(SECOND).sees(0, Payload::Totals(totals));
    assert_eq!(verdict(&found(&scene)), expected);
}

#[test]
fn an_alarm_that_is_over_is_quoted_and_not_blamed() {
    let log = format!(
        "{} [warning] <0.1.0> disk resource limit alarm set on node 'rabbit@rabbit-node1'.\n",
        stamp(205)
    );
    for activity in ["publishing", "consuming"] {
        let mut stop = stop("orders", 200);
        stop["activity"] = activity.into();
        let found = sees(having_read(&log, NOW), &json!({ "stops": [stop] }));
        assert!(
            found[0].causes[0].starts_with("cause not known"),
            "{found:#?}"
        );
        assert!(
            found[0]
                .evidence
                .iter()
                .any(|line| line.contains("alarm set")),
            "{found:#?}"
        );
    }
}

#[rstest]
#[case::then(20, true)]
#[case::before(30, false)]
fn a_split_that_was_seen_to_begin_explains_no_earlier_stop(
    #[case] seconds: u64,
    #[case] is_linked: bool,
) {
    let (mut scene, mut seen) = (healthy(), Seen::default());
    scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    scene.passes(SECOND);
    review(&scene.model, &mut seen, scene.now);
    scene.passes(SECOND);
    scene.sees(0, flow(&json!({ "stops": [stop("orders", seconds)] })));
    let found = review(&scene.model, &mut seen, scene.now);
    let stop = found.iter().find(|finding| finding.id() == "F2").unwrap();
    assert_eq!(stop.consequence_of.is_some(), is_linked, "{found:#?}");
}

#[test]
fn a_stop_that_cannot_be_judged_is_not_called_cleared() {
    let (mut scene, mut open) = (healthy(), OpenFindings::default());
    scene.sees(0, flow(&json!({ "stops": [stop("orders", 200)] })));
    let mut lines = Vec::new();
    for _ in 0..3 {
        let changes = open.look(
            &scene.model,
            &findings::all(&scene.model, scene.now),
            scene.now,
        );
        lines.extend(changes.iter().map(ToString::to_string));
        scene.passes(SECOND * 5);
        for (by, cut) in [(0, vec![2]), (1, vec![2]), (2, vec![0, 1])] {
            scene.sees(by, Payload::Management(view(by, VERSION, &cut)));
        }
    }
    let end = lines.iter().rfind(|line| line.contains("publishing to"));
    assert!(end.unwrap().starts_with("no longer known"), "{lines:#?}");
}

#[rstest]
#[case::it_has_resumed(5.0, "cleared")]
#[case::it_has_left_the_samples(0.0, "no longer known")]
fn a_stop_is_cleared_only_by_traffic(#[case] rate: f64, #[case] end: &str) {
    let (mut scene, mut open) = (healthy(), OpenFindings::default());
    let channel = json!({ "vhost": "/", "client": { "connection": "a->b" }, "uncommitted": 90, "unconfirmed": 0, "seconds": 200 });
    let report = json!({ "stops": [stop("orders", 200)], "idle_channels": [channel] });
    scene.sees(0, flow(&report));
    open.look(
        &scene.model,
        &findings::all(&scene.model, scene.now),
        scene.now,
    );
    let cluster = Cluster::healthy().with_queue("orders", QueueType::Classic, &[0]);
    let mut page = cluster.queue_page();
    page.rows[0].count(QueueFigures {
        published: Some(rate),
        delivered: Some(rate),
        ..QueueFigures::default()
    });
    scene.passes(SECOND).sees(0, Payload::Queues(page));
    scene.sees(0, flow(&json!({})));
    let changes = open.look(
        &scene.model,
        &findings::all(&scene.model, scene.now),
        scene.now,
    );
    let lines: Vec<String> = changes.iter().map(ToString::to_string).collect();
    let expected = format!("{end}: publishing to orders");
    assert!(
        lines.iter().any(|line| line.starts_with(&expected)),
        "{lines:#?}"
    );
}

#[rstest]
#[case::of_another_resource("disk", "rabbit@rabbit-node1")]
#[case::of_another_member("memory", "rabbit@rabbit-node2")]
fn an_alarm_is_not_dated_by_another(#[case] resource: &str, #[case] node: &str) {
    let log = format!(
        "{} [warning] <0.1.0> {resource} resource limit alarm set on node 'rabbit@rabbit-node1'.\n",
        stamp(500)
    );
    let mut scene = having_read(&log, NOW);
    let alarms = json!([{ "node": node, "resource": "memory" }]);
    scene.sees(0, Payload::Alarms(serde_json::from_value(alarms).unwrap()));
    scene.sees(0, flow(&json!({})));
    let alarm = findings::all(&scene.model, scene.now).remove(0);
    assert_eq!((alarm.id(), alarm.span.began), ("D10", None));
}

#[test]
fn an_alarm_is_no_older_than_the_last_check_without_one() {
    let log = format!(
        "{} [warning] <0.1.0> memory resource limit alarm set on node 'rabbit@rabbit-node1'.\n",
        stamp(500)
    );
    let mut scene = having_read(&log, NOW);
    scene.sees(0, Payload::Alarms(Vec::new()));
    let free_at = scene.now.wall;
    let alarms = json!([{ "node": "rabbit@rabbit-node1", "resource": "memory" }]);
    scene.passes(SECOND * 3);
    scene.sees(0, Payload::Alarms(serde_json::from_value(alarms).unwrap()));
    scene.sees(0, flow(&json!({})));
    let alarm = findings::all(&scene.model, scene.now).remove(0);
    assert_eq!((alarm.id(), alarm.span.began), ("D10", Some(free_at)));
}
