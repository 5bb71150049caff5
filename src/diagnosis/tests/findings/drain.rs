//! Queues that do not drain, and the healthy ones that look like them.

use crate::client_errors::{NOW, errors, having_read};
use crate::{found, healthy};
use rmqtop_diagnosis::{FindingReport, Severity};
use rmqtop_model::{FailureKind, Payload, QueueFigures, QueueType, SourceKind};
use rmqtop_testkit::cluster::Cluster;
use rmqtop_testkit::samples::{ABSENT, HUNG, Past, Phase, WELL, flow};
use rmqtop_testkit::scene::{Scene, Vip, addresses};
use rstest::rstest;
use serde_json::{Value, json};

const SLOW: Phase = Phase {
    finished: 20,
    ..HUNG
};
const LOOP: Phase = Phase {
    redelivered: 190,
    ..HUNG
};
const CRASH: Phase = Phase {
    redelivered: 40,
    ..ABSENT
};
const SPIN: Phase = Phase {
    finished: 49,
    ..LOOP
};
const HOARD: Phase = Phase {
    prefetch: 100_000,
    ..HUNG
};
const LOOK: Phase = Phase {
    looked_at: 10,
    ..ABSENT
};
const REPLAY: Phase = Phase {
    finished: 100_000,
    ..ABSENT
};
const ONE_JOB: Phase = Phase {
    finished: 1,
    ..HUNG
};
const RETURNED: Phase = Phase {
    redelivered: 1,
    ..HUNG
};
pub(crate) const BLOCKED: Phase = Phase {
    published: 0,
    ..ABSENT
};

fn sees(scene: &mut Scene, queues: &[Value]) -> Vec<FindingReport> {
    scene.sees(0, flow(&json!({ "queues": queues })));
    let all = found(scene).into_iter();
    all.filter(|finding| finding.id.starts_with('Q')).collect()
}

fn checked(past: &Past) -> Vec<FindingReport> {
    sees(&mut healthy(), &[past.queue("orders")])
}

pub(crate) fn ids(findings: &[FindingReport]) -> Vec<&str> {
    findings.iter().map(|finding| finding.id.as_str()).collect()
}

#[rstest]
#[case::absent(&[(30, WELL), (140, ABSENT)], "Q4", "no application consumes from it; next: start")]
#[case::absent_and_looked_at(&[(30, WELL), (100, ABSENT), (50, LOOK)], "Q4", "no application consumes")]
#[case::absent_again(&[(600, ABSENT), (200, WELL), (140, ABSENT)], "Q4", "no application consumes")]
#[case::slow_and_then_absent(&[(400, SLOW), (20, ABSENT)], "Q12", "no application consumes")]
#[case::never_consumed(&[(370, ABSENT)], "Q12", "no message finished so far")]
#[case::hung(&[(30, WELL), (200, HUNG)], "Q7", "billing (user shop) holds 5 messages")]
#[case::hung_and_growing(&[(30, WELL), (600, HUNG)], "Q7", "holds 5 messages")]
#[case::hoarding(&[(30, WELL), (200, HOARD)], "Q7", "does not acknowledge them")]
#[case::requeues(&[(30, WELL), (40, LOOP)], "Q5", "queue-move orders --limit 1 --to orders.poison")]
#[case::requeues_for_long(&[(30, WELL), (900, LOOP)], "Q5", "a redelivery loop")]
#[case::crashes(&[(30, WELL), (40, CRASH)], "Q5", "a redelivery loop")]
#[case::others_get_past(&[(30, WELL), (40, SPIN)], "Q5", "a redelivery loop")]
#[case::cut_off(&[(30, WELL), (10, RETURNED), (30, HUNG), (10, RETURNED), (30, HUNG), (10, RETURNED)], "Q5", "comes back to the consumer billing (user shop) about every 40s")]
#[case::cut_off_rarely(&[(30, WELL), (110, HUNG), (10, RETURNED), (110, HUNG), (10, RETURNED), (20, HUNG)], "Q5", "about every 2m")]
#[case::rework(&[(370, Phase { redelivered: 30, ..SLOW })], "Q12", "repeats its work")]
#[case::slow_after_a_repair(&[(200, Phase { published: 200, finished: 0, redelivered: 1, ..SLOW }), (40, Phase { finished: 0, ..SLOW }), (10, ONE_JOB), (40, HUNG), (10, ONE_JOB), (40, HUNG), (10, ONE_JOB), (30, HUNG), (10, ONE_JOB)], "Q12", "slower than its publishers")]
#[case::slow(&[(370, SLOW)], "Q12", "5.00/s arrive, and 2.00/s are finished; next: run at least 3 consumers")]
fn one_check_names_the_one_cause(
    #[case] phases: &[(u64, Phase)],
    #[case] id: &str,
    #[case] cause: &str,
) {
    let found = checked(&Past::of(phases));
    assert_eq!(ids(&found), [id], "{found:#?}");
    assert!(found[0].causes[0].contains(cause), "{found:#?}");
    assert!(found[0].causes[0].contains("next: "), "{found:#?}");
}

#[rstest]
#[case::a_consumer_restarts(&[(300, WELL), (100, ABSENT)])]
#[case::nothing_arrives(&[(300, WELL), (10, Phase { published: 5, ..ABSENT }), (10, ONE_JOB), (300, BLOCKED)])]
#[case::a_polling_application_has_ended(&[&[(10, ABSENT), (10, REPLAY)].repeat(12)[..], &[(10, ABSENT), (170, BLOCKED)]].concat())]
#[case::a_consumer_is_back(&[(30, WELL), (600, ABSENT), (20, Phase { finished: 500, ..HUNG })])]
#[case::a_batch_job(&[(100, ABSENT), (10, WELL), (100, ABSENT), (10, WELL), (110, ABSENT)])]
#[case::a_rare_batch_job(&[(900, ABSENT), (30, WELL), (900, ABSENT)])]
#[case::a_batch_job_gets_what_was_looked_at(&[(200, ABSENT), (10, LOOK), (30, ABSENT), (10, Phase { redelivered: 10, ..WELL }), (360, ABSENT)])]
#[case::a_long_job(&[(30, WELL), (150, HUNG)])]
#[case::long_jobs(&[(10, HUNG), (240, Phase { published: 0, ..HUNG }), (10, ONE_JOB), (300, Phase { published: 0, ..HUNG })])]
#[case::came_back_once(&[(30, WELL), (110, HUNG), (10, RETURNED), (80, HUNG)])]
#[case::after_a_replay(&[(100, ABSENT), (10, REPLAY), (200, ABSENT)])]
#[case::looks(&[(100, ABSENT), (100, LOOK)])]
#[case::a_consumer_reconnects(&[(30, WELL), (20, LOOP)])]
#[case::retries(&[(300, Phase { redelivered: 50, finished: 50, ..HUNG }), (10, SLOW)])]
#[case::a_burst(&[(300, WELL), (10, Phase { published: 90_000, ..SLOW }), (60, SLOW)])]
fn look_alikes_are_quiet(#[case] phases: &[(u64, Phase)]) {
    assert_eq!(checked(&Past::of(phases)), []);
}

#[rstest]
#[case::stream("queue_type", json!("stream"), 30)]
#[case::delay_queue("arguments", json!({ "x-message-ttl": 900_000 }), 0)]
fn some_queues_are_meant_to_fill(#[case] key: &str, #[case] value: Value, #[case] read_for: u64) {
    let mut queue = Past::of(&[(read_for, WELL), (600, ABSENT)]).queue("orders");
    queue[key] = value;
    assert_eq!(sees(&mut healthy(), &[queue]), []);
}

#[test]
fn a_queue_that_may_be_a_delay_queue_is_info() {
    let mut queue = Past::of(&[(600, ABSENT)]).queue("orders");
    queue["arguments"] = json!({ "x-dead-letter-exchange": "later" });
    let found = sees(&mut healthy(), &[queue]);
    assert_eq!(ids(&found), ["Q12"]);
    assert_eq!(found[0].severity, Severity::Info);
}

#[rstest]
#[case::policy(json!({}), "raise `max-length` in the policy limits")]
#[case::argument(json!({ "x-max-length": 500 }), "`x-max-length` in its application and with queue-redeclare")]
fn a_full_queue_names_where_its_limit_is_set(#[case] arguments: Value, #[case] step: &str) {
    let mut queue = Past::of(&[(100, ABSENT)]).queue("orders");
    queue["policy"] = json!("limits");
    queue["policies"] = json!({ "max-length": 500, "overflow": "reject-publish" });
    queue["arguments"] = arguments;
    let found = sees(&mut healthy(), &[queue]);
    assert!(found[0].causes[0].contains(step), "{found:#?}");
}

#[rstest]
#[case::goes_on(&[0, 5, 10, 15, 20, 25, 30], "warning")]
#[case::has_ended(&[0, 5, 10, 15, 15, 15, 15], "info")]
#[case::now_and_then(&[0, 0, 0, 1, 1, 1, 1], "warning")]
fn unroutable_messages_warn_until_a_steady_loss_ends(
    #[case] dropped: &[u64],
    #[case] severity: &str,
) {
    let published: Vec<u64> = (0..7).map(|step| step * 5).collect();
    let mut scene = healthy();
    scene.sees(
        0,
        flow(&json!({
            "totals": {
                "ready": [], "unacknowledged": [], "published": published, "delivered": [], "acknowledged": [],
                "dropped": dropped, "returned": [], "opened": [],
            },
            "exchanges": [{
                "vhost": "/", "name": "orders", "incoming": published, "routed": 30 - dropped[6],
                "keys": ["order.new"], "publishers": [{ "application": "shop", "user": "web" }],
            }],
        })),
    );
    let found = found(&scene);
    assert_eq!(found[0].severity.to_string(), severity, "{found:#?}");
    let evidence = found[0].evidence.join("\n");
    assert!(
        evidence.contains("`order.new`") && evidence.contains("from shop of user web"),
        "{evidence}"
    );
}

#[rstest]
#[case::just_begun(&[0, 0, 0, 0, 0, 0, 15], "info")]
#[case::goes_on(&[0, 5, 10, 15, 20, 25, 30], "warning")]
fn a_new_loss_waits_for_its_exchange(#[case] dropped: &[u64], #[case] severity: &str) {
    let mut scene = healthy();
    scene.sees(
        0,
        flow(&json!({
            "totals": {
                "ready": [], "unacknowledged": [], "published": dropped, "delivered": [], "acknowledged": [],
                "dropped": dropped, "returned": [], "opened": [],
            },
            "unrouted": { "calls": { "messages": dropped, "has_direct_replies": false } },
        })),
    );
    let found = found(&scene);
    assert_eq!(ids(&found), ["Q11"]);
    assert_eq!(found[0].severity.to_string(), severity);
}

const OTHER_ARGUMENT: &str = "operation queue.declare caused a channel exception precondition_failed: \
    inequivalent arg 'x-message-ttl' for queue 'orders' in vhost '/': received the value '5' of type 'long' but current is none";
const WRONG_TAG: &str =
    "operation basic.ack caused a channel exception precondition_failed: unknown delivery tag 7";

#[rstest]
#[case::turned_away("billing", OTHER_ARGUMENT, (40, ABSENT), Some(("Q4", Some("A1"))))]
#[case::a_publisher_is("shop", OTHER_ARGUMENT, (40, WELL), None)]
#[case::loses_its_channel("billing", WRONG_TAG, (40, RETURNED), Some(("Q5", Some("A4"))))]
#[case::another_client_does("mailer", WRONG_TAG, (40, RETURNED), Some(("Q5", None)))]
#[case::nothing_comes_back("billing", WRONG_TAG, (200, HUNG), Some(("Q7", None)))]
fn a_logged_error_is_the_cause_only_if_it_fits(
    #[case] application: &str,
    #[case] error: &str,
    #[case] phase: (u64, Phase),
    #[case] expected: Option<(&str, Option<&str>)>,
) {
    let mut scene = having_read(&errors(application, error, &[32, 22, 12, 2]), NOW);
    let mut queue = Past::of(&[(30, WELL), phase]).queue("orders");
    if let Some(user) = queue.pointer_mut("/close_look/clients/0/user") {
        *user = json!("app");
    }
    let found = sees(&mut scene, &[queue]);
    let first = found.first();
    let root = first.and_then(|it| it.consequence_of.as_ref());
    let seen = first.map(|it| (it.id.as_str(), root.map(|root| root.id.as_str())));
    assert_eq!(seen, expected, "{found:#?}");
}

#[test]
fn a_consumer_that_had_nothing_to_do_is_missed_by_an_rmqtop_that_saw_it() {
    let queue = Past::of(&[(10, ABSENT), (140, BLOCKED)]).queue("orders");
    let mut scene = healthy();
    assert_eq!(sees(&mut scene, std::slice::from_ref(&queue)), []);
    let mut page = Cluster::healthy()
        .with_queue("orders", QueueType::Classic, &[1])
        .queue_page();
    page.rows[0].count(QueueFigures {
        consumers: Some(1),
        messages: Some(0),
        ..QueueFigures::default()
    });
    scene.sees(0, Payload::Queues(page));
    assert_eq!(ids(&sees(&mut scene, &[queue])), ["Q4"]);
}

#[rstest]
#[case::takes_a_little_more_than_arrives(1000, &["Q7"])]
#[case::has_acknowledged_nearly_all(3, &[])]
fn a_hoarder_is_judged_by_what_it_holds(#[case] messages: u64, #[case] expected: &[&str]) {
    let mut scene = healthy();
    let past = Past::of(&[(30, WELL), (200, HOARD)]);
    assert_eq!(ids(&sees(&mut scene, &[past.queue("orders")])), ["Q7"]);
    let mut page = Cluster::healthy()
        .with_queue("orders", QueueType::Classic, &[1])
        .queue_page();
    page.rows[0].count(QueueFigures {
        consumers: Some(1),
        messages: Some(messages),
        published: Some(5.0),
        delivered: Some(5.2),
        ..QueueFigures::default()
    });
    scene.sees(0, Payload::Queues(page));
    let mut found = found(&scene);
    found.retain(|finding| finding.id.starts_with('Q'));
    assert_eq!(ids(&found), expected);
}

#[test]
fn a_slow_queue_says_when_it_is_full() {
    let mut queue = Past::of(&[(400, SLOW)]).queue("orders");
    queue["arguments"] = json!({ "x-max-length": 2995 });
    assert_eq!(
        sees(&mut healthy(), &[queue])[0].evidence[1],
        "it grows by 3.00/s; in about 10m it reaches its max-length, and then drops its oldest messages"
    );
}

#[rstest]
#[case::absent(ABSENT, "Q4")]
#[case::hung(HUNG, "Q7")]
#[case::slow(SLOW, "Q12")]
fn a_restart_of_the_leader_ends_no_finding(#[case] fault: Phase, #[case] id: &str) {
    let (mut scene, past) = (healthy(), Past::of(&[(30, WELL), (600, fault)]));
    assert_eq!(ids(&sees(&mut scene, &[past.queue("orders")])), [id]);
    scene.fails(0, SourceKind::Flow, FailureKind::Refused);
    assert!(found(&scene).iter().any(|finding| finding.id == id));
    let mut page = Cluster::healthy()
        .with_queue("orders", QueueType::Quorum, &[0, 1, 2])
        .queue_page();
    page.rows[0].count(QueueFigures {
        messages: Some(0),
        ..QueueFigures::default()
    });
    scene.sees(0, Payload::Queues(page));
    let is_kept = found(&scene).iter().any(|finding| finding.id == id);
    assert!(is_kept, "a new leader has not counted yet");
    let away = json!({ "vhost": "/", "name": "orders" });
    assert_eq!(ids(&sees(&mut scene, &[away])), [id], "its leader is away");
    let mut past = past.restarted();
    for _ in 0..3 {
        past = past.then(&[(10, fault)]);
        assert_eq!(ids(&sees(&mut scene, &[past.queue("orders")])), [id]);
    }
    assert_eq!(checked(&past).len(), 1, "a single check sees it too");
    let past = past.then(&[(
        20,
        Phase {
            finished: 500,
            ..HUNG
        },
    )]);
    assert_eq!(sees(&mut scene, &[past.queue("orders")]), []);
}

#[test]
fn a_finding_keeps_its_identity_when_others_join() {
    let past = Past::of(&[(30, WELL), (140, ABSENT)]);
    let queues: Vec<Value> = (0..7)
        .map(|number| past.queue(&format!("q{number}")))
        .collect();
    for (count, counting) in [(1, 1), (2, 2), (7, 1)] {
        let found = sees(&mut healthy(), &queues[..count]);
        assert!(
            found.iter().any(|it| it.subject.name() == "q0"),
            "{found:#?}"
        );
        assert_eq!(found.iter().filter(|it| it.counts()).count(), counting);
    }
}

#[test]
fn a_consumer_whose_deliveries_are_not_counted_is_not_called_stalled() {
    let mut queue = Past::of(&[(30, WELL), (200, HUNG)]).queue("orders");
    queue["close_look"]["has_uncounted_consumers"] = true.into();
    assert!(sees(&mut healthy(), &[queue]).is_empty());
}

#[test]
fn the_remedy_for_a_stalled_consumer_closes_its_connection() {
    let connection = "10.0.0.7:4711 -> 10.0.0.2:5672";
    let mut queue = Past::of(&[(600, WELL)]).queue("orders");
    queue["close_look"]["stalled"] =
        json!([{ "connection": connection, "held": 50, "seconds": 90 }]);
    let findings = sees(&mut healthy(), &[queue]);
    assert_eq!(ids(&findings), ["Q22"]);
    let remedy = findings[0].runbook.as_ref().unwrap();
    let line = format!("connection-close '{connection}'");
    assert_eq!(remedy.to_string(), line);
    assert_eq!(remedy.suggestion().action().unwrap().to_string(), line);
}

#[test]
fn a_family_of_queues_has_one_finding() {
    let past = Past::of(&[(30, WELL), (200, HUNG)]);
    let found = sees(
        &mut healthy(),
        &["job.1", "job.2", "job.3"].map(|name| past.queue(name)),
    );
    assert_eq!(
        found
            .iter()
            .filter(|finding| finding.consequence_of.is_none())
            .count(),
        1
    );
    assert!(
        found[0]
            .evidence
            .contains(&"it concerns the queues job.* of vhost /".to_owned()),
        "{found:#?}"
    );
}

#[rstest]
#[case::all_are_closed(&["c->d"], "billing (user shop) and 1 more holds", Some("'a->b' 'c->d'"))]
#[case::too_many_for_a_command(&["c->d"; 10], "and 10 more holds", None)]
fn the_remedy_for_hung_consumers_leaves_none_out(
    #[case] others: &[&str],
    #[case] who: &str,
    #[case] closed: Option<&str>,
) {
    let mut queue = Past::of(&[(30, WELL), (200, HUNG)]).queue("orders");
    queue["close_look"]["other_connections"] = json!(others);
    let mut scene = healthy();
    let user = json!({ "name": "ops", "tags": ["administrator"] });
    scene.sees(0, Payload::User(serde_json::from_value(user).unwrap()));
    let cause = sees(&mut scene, &[queue]).remove(0).causes.remove(0);
    assert!(cause.contains(who), "{cause}");
    assert_eq!(
        cause.contains("connection-close"),
        closed.is_some(),
        "{cause}"
    );
    assert!(cause.contains(closed.unwrap_or_default()), "{cause}");
}

#[rstest]
#[case::twice(&[(30, WELL), (110, HUNG), (10, RETURNED), (110, HUNG), (10, RETURNED), (20, HUNG)], false)]
#[case::all_the_time(&[(30, WELL), (90, LOOP)], true)]
fn messages_that_a_failover_gives_back_are_no_loop(
    #[case] phases: &[(u64, Phase)],
    #[case] loops: bool,
) {
    let mut scene = healthy();
    scene.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    scene.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    let found = sees(&mut scene, &[Past::of(phases).queue("orders")]);
    assert_eq!(ids(&found).contains(&"Q5"), loops, "{found:#?}");
}
