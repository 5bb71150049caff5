//! The detectors that need no cause, the healthy habits that look like outages, and the rules that explain a symptom.

use crate::client_errors::{NOW, errors, having_read, stamp};
use crate::{found, healthy};
use rmqtop_diagnosis::FindingReport;
use rmqtop_model::{ConnectionPage, Payload};
use rmqtop_testkit::samples::{ABSENT, HUNG, Past, Phase, WELL, flow};
use rmqtop_testkit::scene::{self, Scene, Vip, addresses};
use rstest::rstest;
use serde_json::{Value, json};

const REJECTS: Phase = Phase {
    rejected: 50,
    ..HUNG
};
const OVERFLOWS: Phase = Phase {
    finished: 10,
    limit: 20,
    ..HUNG
};

pub(crate) fn sees(mut scene: Scene, report: &Value) -> Vec<FindingReport> {
    scene.sees(0, flow(report));
    found(&scene)
}

/// The findings that count, such as `F1 critical`.
pub(crate) fn verdict(found: &[FindingReport]) -> String {
    let counting = found.iter().filter(|finding| finding.counts());
    counting
        .map(|finding| format!("{} {}", finding.id, finding.severity))
        .collect::<Vec<_>>()
        .join(", ")
}

#[rstest]
#[case::all_rejected(&[(60, WELL), (40, REJECTS)], json!({}), "F1 critical")]
#[case::a_tenth_rejected(&[(60, WELL), (70, Phase { rejected: 5, ..WELL })], json!({}), "F1 critical")]
#[case::dead_lettered(&[(60, WELL), (40, REJECTS)], json!({ "x-dead-letter-exchange": "dlx" }), "F1 warning")]
#[case::retries(&[(300, Phase { rejected: 30, ..WELL })], json!({ "x-dead-letter-exchange": "dlx" }), "")]
#[case::repaired(&[(60, WELL), (200, REJECTS), (30, WELL)], json!({}), "")]
#[case::began_to_overflow(&[(60, WELL), (50, OVERFLOWS)], json!({ "x-max-length": 15 }), "F1 critical")]
#[case::a_feed(&[(300, OVERFLOWS)], json!({ "x-max-length": 15 }), "")]
#[case::an_unread_buffer(&[(300, Phase { limit: 20, ..ABSENT })], json!({ "x-max-length": 20 }), "")]
#[case::one_purge(&[(60, WELL), (40, HUNG), (10, Phase { limit: 5, ..HUNG }), (10, HUNG)], json!({}), "")]
#[case::an_application_ends(&[(60, WELL), (10, ABSENT), (200, Phase { published: 0, ..ABSENT })], json!({}), "")]
fn a_queue_is_balanced(
    #[case] phases: &[(u64, Phase)],
    #[case] arguments: Value,
    #[case] expected: &str,
) {
    let mut queue = Past::of(phases).queue("orders");
    queue["arguments"] = arguments;
    assert_eq!(
        verdict(&sees(healthy(), &json!({ "queues": [queue] }))),
        expected
    );
}

/// What seems to vanish is in the queue, and not due yet.
#[rstest]
#[case::retried(REJECTS)]
#[case::scheduled(Phase { limit: 0, finished: 10, ..HUNG })]
fn delayed_messages_are_not_lost(#[case] phase: Phase) {
    let mut queue = Past::of(&[(60, WELL), (70, phase)]).queue("orders");
    queue["queue_type"] = "quorum".into();
    let has_loss = |queue: &Value| {
        let found = sees(healthy(), &json!({ "queues": [queue] }));
        found.iter().any(|finding| finding.id == "F1")
    };
    assert!(has_loss(&queue));
    for pointer in ["", "/close_look/recent", "/close_look/hour"] {
        let samples = queue.pointer_mut(pointer).unwrap();
        let series =
            |name: &str| -> Vec<u64> { serde_json::from_value(samples[name].clone()).unwrap() };
        let (published, finished) = (series("published"), series("finished"));
        let mut withheld: Vec<u64> = published
            .iter()
            .zip(finished)
            .map(|(all, done)| all - done)
            .collect();
        // A length has one more sample than a counter.
        withheld.push(*withheld.last().unwrap());
        samples["withheld"] = json!(withheld[1..]);
    }
    assert!(!has_loss(&queue));
}

#[rstest]
#[case::keeps_up(Phase { limit: 0, ..HUNG }, "")]
#[case::hangs(HUNG, "F5 warning")]
fn a_consumer_without_rates_is_judged_by_depth(#[case] phase: Phase, #[case] expected: &str) {
    let mut queue = Past::of(&[(120, phase)]).queue("orders");
    queue["close_look"]["has_uncounted_consumers"] = true.into();
    assert_eq!(
        verdict(&sees(healthy(), &json!({ "queues": [queue] }))),
        expected
    );
}

#[rstest]
#[case::a_device(2, "")]
#[case::a_backend(50, "Q12 warning")]
fn an_offline_session_may_collect_a_few_messages(#[case] published: u64, #[case] expected: &str) {
    let queue = Past::of(&[(
        700,
        Phase {
            published,
            ..ABSENT
        },
    )])
    .queue("mqtt-subscription-lampqos1");
    assert_eq!(
        verdict(&sees(healthy(), &json!({ "queues": [queue] }))),
        expected
    );
}

/// An entry every five seconds, each with its age for `#`.
fn repeated(text: &str, seconds: i64) -> String {
    let entries = (0..=seconds / 5).rev().map(|turn| {
        format!(
            "{} {}\n",
            stamp(turn * 5),
            text.replace('#', &turn.to_string())
        )
    });
    entries.collect::<Vec<_>>().concat()
}

const UNKNOWN: &str = "[error] <0.#.0> acme_audit: cannot store batch # of 'tenant-#'";

#[rstest]
#[case::unknown(UNKNOWN, 60, "F3 warning", "cause not known")]
#[case::old(UNKNOWN, 3000, "F3 info", "cause not known")]
#[case::shared_id(
    "[warning] <0.#.0> MQTT disconnecting client <<\"10.0.0.7:# -> 10.0.0.1:1883\">> with duplicate id 'pump'",
    3000,
    "F3 warning",
    "an MQTT client"
)]
#[case::http(
    "[warning] <0.#.0> HTTP access denied: user 'grafana' - invalid credentials",
    60,
    "F3 warning",
    "the management API refused"
)]
#[case::no_descriptors(
    "[warning] <0.#.0> Ranch acceptor reducing accept rate: out of file descriptors",
    60,
    "F3 warning",
    "the broker had no file descriptor left"
)]
#[case::outgoing_tls(
    "[notice] <0.#.0> TLS client: In state certify at ssl_handshake.erl:1 generated CLIENT ALERT: Fatal - Certificate Expired",
    60,
    "F3 warning",
    "the broker called a server"
)]
fn any_entry_that_repeats_is_reported(
    #[case] text: &str,
    #[case] seconds: i64,
    #[case] expected: &str,
    #[case] cause: &str,
) {
    let found = found(&having_read(&repeated(text, seconds), NOW));
    assert_eq!(verdict(&found), expected);
    let said = found[0].causes[0].as_str();
    assert!(said.starts_with(cause), "{found:#?}");
}

#[rstest]
#[case::going_on(2, "F3 warning")]
#[case::over(30, "F3 info")]
fn a_lack_of_descriptors_ends_with_its_entries(#[case] last: i64, #[case] expected: &str) {
    let text = "[error] <0.1.0> File operation error: emfile.";
    let log = [100, 80, 60, 40, 20, 0].map(|age| format!("{} {text}\n", stamp(last + age)));
    let mut found = found(&having_read(&log.concat(), NOW));
    found.retain(|finding| finding.id == "F3");
    assert_eq!(verdict(&found), expected);
}

#[test]
fn a_crash_report_is_quoted_without_the_state_of_its_process() {
    let log = repeated(
        "[error] <0.#.0> ** Generic server <0.#.0> terminating ** Last message in was {login,hunter2}",
        60,
    );
    let found = found(&having_read(&log, NOW));
    assert_eq!(verdict(&found), "F3 warning");
    assert!(!format!("{found:?}").contains("hunter2"));
}

#[rstest]
#[case::alone(String::new(), "/", "F2 info")]
#[case::with_new_errors(repeated(UNKNOWN, 60), "/", "F3 warning, F2 info")]
#[case::with_old_errors(repeated(UNKNOWN, 3000), "/", "F2 info, F3 info")]
#[case::errors_that_may_be_of_another_client(missing_exchange(), "/", "A2 warning, F2 info")]
#[case::errors_elsewhere(missing_exchange(), "billing", "A2 warning, F2 info")]
fn stopped_traffic_needs_a_second_sign(
    #[case] log: String,
    #[case] vhost: &str,
    #[case] expected: &str,
) {
    let stop = json!({ "activity": "publishing", "vhost": vhost, "queue": "orders", "seconds": 50, "rate": 5.0, "is_total": true });
    assert_eq!(
        verdict(&sees(having_read(&log, NOW), &json!({ "stops": [stop] }))),
        expected
    );
}

fn missing_exchange() -> String {
    errors(
        "shop",
        "operation basic.publish caused a channel exception not_found: no exchange 'shop' in vhost '/'",
        &[60, 40, 20, 1],
    )
}

#[test]
fn missing_queues_with_ever_new_names_are_one_finding() {
    let entries = (0..20).rev().map(|age| errors("shop", &format!("operation basic.consume caused a channel exception not_found: no queue 'job{age}' in vhost '/'"), &[age]));
    assert_eq!(
        verdict(&found(&having_read(&entries.collect::<String>(), NOW))),
        "A2 warning"
    );
}

#[test]
fn a_loop_at_the_pace_of_the_consumer_timeout_names_it() {
    let round = [
        (50, HUNG),
        (
            10,
            Phase {
                redelivered: 1,
                ..HUNG
            },
        ),
    ];
    let mut queue = Past::of(&[(30, WELL)])
        .then(&round.repeat(4))
        .queue("orders");
    queue["policies"] = json!({ "consumer-timeout": 60_000 });
    let found = sees(having_read("", NOW), &json!({ "queues": [queue] }));
    assert!(
        found[0].causes[0].contains("consumer timeout is 1m"),
        "{found:#?}"
    );
}

#[rstest]
#[case::cut_off(json!({ "closed": "no answer" }), "iot", 0.0, "F4 critical, F2 info")]
#[case::only_for_this_machine(json!({ "closed": "no answer" }), "iot", 9.0, "F2 info")]
#[case::another_job_has_ended(json!({ "closed": "no answer" }), "shop", 0.0, "F2 info")]
#[case::a_private_root(json!({ "missing_issuer": "Acme" }), "iot", 0.0, "F2 info, F4 info")]
fn a_failed_probe_needs_a_sign_from_its_own_clients(
    #[case] fault: Value,
    #[case] vhost: &str,
    #[case] received: f64,
    #[case] expected: &str,
) {
    let probe = json!({ "address": "192.168.0.100", "port": 1884, "protocol": "mqtt", "leads_to": 1883, "fault": fault });
    let client = json!({ "name": "lamp", "vhost": "iot", "protocol": "MQTT 3-1-1", "received": received, "ends": { "client": "192.168.0.12:40000", "broker": "192.168.0.14:1883" } });
    let page = ConnectionPage {
        rows: vec![serde_json::from_value(client).unwrap()],
        ..Default::default()
    };
    let mut scene = healthy();
    scene.sees(
        0,
        serde_json::from_value(json!({ "listeners": { "probes": [probe] } })).unwrap(),
    );
    scene.sees(0, Payload::Connections(page));
    let stop = json!({ "activity": "sending", "vhost": vhost, "seconds": 50, "rate": 500.0, "is_total": true });
    assert_eq!(verdict(&sees(scene, &json!({ "stops": [stop] }))), expected);
}

#[test]
fn an_application_that_is_killed_twice_does_not_keep_failing() {
    let log = errors(
        "shop",
        "client unexpectedly closed TCP connection",
        &[222, 221, 220, 62, 61, 60],
    );
    assert_eq!(verdict(&found(&having_read(&log, NOW))), "");
}

#[rstest]
#[case(true, "F2 warning")]
#[case(false, "F2 info")]
fn new_connections_confirm_only_a_total_silence(
    #[values("sending", "publishing")] activity: &str,
    #[case] is_total: bool,
    #[case] expected: &str,
) {
    let stop = json!({ "activity": activity, "vhost": "iot", "seconds": 30, "rate": 661.0, "is_total": is_total });
    let churn = [0, 0, 0, 0, 0, 0, 0, 14, 28, 42];
    let totals = json!({ "ready": [], "unacknowledged": [], "published": [], "delivered": [], "acknowledged": [], "dropped": [], "returned": [], "opened": churn, "closed": churn });
    assert_eq!(
        verdict(&sees(
            healthy(),
            &json!({ "stops": [stop], "totals": totals })
        )),
        expected
    );
}

#[rstest]
#[case(json!("/"), "F2 warning")]
#[case(Value::Null, "F2 info")]
fn one_error_explains_only_a_stop_of_its_own_vhost(#[case] vhost: Value, #[case] expected: &str) {
    let log = errors(
        "shop",
        "operation basic.publish caused a channel exception not_found: no exchange 'shop' in vhost '/'",
        &[55],
    );
    let stop = json!({ "activity": "publishing", "vhost": vhost, "seconds": 50, "rate": 5.0, "is_total": true });
    assert_eq!(
        verdict(&sees(having_read(&log, NOW), &json!({ "stops": [stop] }))),
        expected
    );
}

#[rstest]
#[case::ticks(
    repeated(
        "[warning] <0.#.0> ** Node 'rabbit@rabbit-node3': net tick 1/4 missed (3 consecutive, 1 until timeout) **",
        60
    ),
    "F3"
)]
#[case::declarations(errors("search", "operation queue.declare caused a connection exception internal_error: \"Could not declare queue 'a' in vhost '/' on node 'rabbit@rabbit-node3' because the metadata store operation timed out\"", &[70, 60, 50, 40, 30, 20, 10, 1]), "A8")]
fn errors_about_silent_peers_follow_the_partition(#[case] log: String, #[case] id: &str) {
    let mut cluster = having_read(&log, NOW);
    for _look in 0..2 {
        cluster.passes(std::time::Duration::from_secs(5));
        for (by, cut) in [(0, vec![2]), (1, vec![2]), (2, vec![0, 1])] {
            cluster.sees(by, Payload::Management(scene::view(by, "4.3.6", &cut)));
        }
    }
    let found = found(&cluster);
    let logged = found.iter().find(|finding| finding.id == id).unwrap();
    assert!(found[0].title.contains("partition"), "{found:#?}");
    assert!(logged.consequence_of.is_some(), "{found:#?}");
}

#[rstest]
#[case::most_are_gone(2, "F2 warning")]
#[case::one_of_many(1200, "F2 info")]
fn the_end_of_the_busiest_application_is_no_broken_path(#[case] left: u64, #[case] expected: &str) {
    let of_queue = |name| json!({ "activity": "publishing", "vhost": "visitor", "queue": name, "seconds": 50, "rate": 9.0, "is_total": true, "consumers": 0, "was_consumed": true });
    let general = json!({ "activity": "publishing", "seconds": 50, "rate": 36.0, "is_total": false, "consumers": left });
    let stops = json!({ "stops": [general, of_queue("a"), of_queue("b"), of_queue("c")] });
    assert_eq!(verdict(&sees(healthy(), &stops)), expected);
}

const KEEPALIVE: &str = "[error] <0.#.0> closing MQTT connection <<\"10.0.0.7:# -> 10.0.0.1:1883\">> (keepalive timeout)";
const SAME_ID: &str = "[warning] <0.#.0> MQTT disconnecting client <<\"10.0.0.7:# -> 10.0.0.1:1883\">> with duplicate id 'pump-#'";

#[rstest]
#[case::keepalives(KEEPALIVE, 90, None)]
#[case::sessions(SAME_ID, 90, None)]
#[case::since_before_the_move(KEEPALIVE, 30, Some("for missing its MQTT keepalive"))]
#[case::anything_else(UNKNOWN, 90, Some("acme_audit"))]
fn the_connections_that_a_failover_leaves_behind_are_no_finding(
    #[case] text: &str,
    #[case] moved_ago: u64,
    #[case] title: Option<&str>,
) {
    // A few entries of an earlier fault do not make the series older than the move.
    let earlier = [290, 285, 280].map(|age| format!("{} {}\n", stamp(age), text.replace('#', "1")));
    let mut scene = having_read(&(earlier.concat() + &repeated(text, 60)), NOW);
    let read = scene
        .model
        .admissions
        .values()
        .next()
        .unwrap()
        .last()
        .cloned();
    scene.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    scene.passes(std::time::Duration::from_secs(moved_ago));
    scene.sees(0, Payload::Admission(read.unwrap()));
    let mut logged = found(&scene);
    logged.retain(|finding| ["A3", "F3"].contains(&finding.id.as_str()));
    assert_eq!(logged.len(), usize::from(title.is_some()), "{logged:#?}");
    assert!(
        title.is_none_or(|title| logged[0].title.contains(title)),
        "{logged:#?}"
    );
}

#[test]
fn a_missed_mqtt_keepalive_explains_no_queue_of_other_consumers() {
    let returned = Phase {
        redelivered: 1,
        ..HUNG
    };
    let past = Past::of(&[(30, WELL), (10, returned), (60, HUNG)]);
    for is_mqtt in [true, false] {
        let mut queue = past.queue("orders");
        queue["close_look"]["clients"] =
            json!([{ "connection": "a->b", "connected_at": i64::MAX, "is_mqtt": is_mqtt }]);
        let found = sees(
            having_read(&repeated(KEEPALIVE, 60), NOW),
            &json!({ "queues": [queue] }),
        );
        assert_eq!(
            found.iter().any(|finding| finding.id == "Q5"),
            is_mqtt,
            "{found:#?}"
        );
    }
}
