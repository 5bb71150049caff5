//! Clients that running programs turn away, as the scripts on the hosts report them.

use super::*;
use rmqtop_diagnosis::findings::needs;
use rmqtop_model::{ConnectionPage, ConnectionRow, ServerStatus, VhostName};
use rmqtop_runbooks::Action;
use rmqtop_testkit::planning;
use rstest::rstest;
use serde_json::json;

const VALID: &str = "-86400 4733510400 AA";
const EXPIRED: &str = "-172800 -86400 BB";
const NO_ACCESS: &str = "access to vhost 'shop' refused for user 'app'";

fn prints(cluster: &mut Scene, member: usize, kind: SourceKind, lines: &str) {
    let read = kind.spec().script.unwrap().read;
    cluster.sees(member, read(&format!("{lines}\nend\n")).unwrap());
}

fn third_prints(lines: &str) -> Scene {
    let mut cluster = healthy();
    prints(&mut cluster, 2, SourceKind::Admission, lines);
    cluster
}

/// A line of the log, so many milliseconds before `logged` reads it.
fn line(age: i64, text: &str) -> String {
    let at = jiff::Timestamp::from_millisecond(1_000_000 - age).unwrap();
    format!("line {at:.6} [error] <0.1.0> {text}\n")
}

fn logged(lines: &str) -> String {
    format!("log\n{lines}clock 1000 +0000")
}

/// Refusals at equal distances between two ages.
fn refusals([count, first, last]: [i64; 3], why: &str) -> String {
    let header = "Error on AMQP connection <0.1.0> (10.0.0.7:1 -> 10.0.0.1:5672, state: opening):";
    let ages = (0..count).map(|number| first - (first - last) * number / (count - 1).max(1));
    let entries = ages.map(|age| line(age, header) + &line(age, why));
    entries.collect()
}

fn only(cluster: &Scene) -> FindingReport {
    let mut roots = found(cluster);
    roots.retain(FindingReport::counts);
    assert_eq!(roots.len(), 1, "{roots:#?}");
    roots.remove(0)
}

fn advice(finding: &FindingReport) -> String {
    let next = finding.causes.iter().find(|it| it.starts_with("next: "));
    assert!(next.is_some() != finding.runbook.is_some(), "{finding:#?}");
    finding.command().or(next.cloned()).unwrap()
}

fn drain_third(cluster: &mut Scene) {
    for on in [0, 1] {
        let mut report = balancer(&[]);
        report.backends[0].servers[2].status = ServerStatus::Drain(None);
        cluster.sees(on, Payload::Haproxy(report));
    }
}

#[rstest]
#[case(
    NO_ACCESS,
    "S14",
    "permission-set app --configure='.*' --write='.*' --read='.*' --vhost=shop"
)]
#[case(
    "operation basic.get caused a channel exception access_refused: read access to queue 'q' in vhost 'a b' refused for user 'app'",
    "S14",
    "permission-set app --read='^q$' --add --vhost='a b'"
)]
#[case(
    "operation queue.declare caused a channel exception access_refused: access to queue 'amq.gen-x1' in vhost '/' refused for user 'app'",
    "S14",
    r"permission-set app --configure='^amq\.gen-' --add"
)]
#[case("vhost gone not found", "S14", "vhost-create gone")]
#[case(
    "PLAIN login refused: user 'app' - invalid credentials",
    "S10",
    "user-set app --password-file=FILE"
)]
#[case(
    "PLAIN login refused: user 'guest' can only connect via localhost",
    "S10",
    "user-set NAME"
)]
#[case(
    "access to vhost 'shop' refused for user 'app': connection limit (50) is reached",
    "S11",
    "connection-limit 100 --vhost=shop"
)]
#[case(
    "Connection refused for user 'app': user connection limit (0) is reached",
    "S11",
    "on purpose, `rmqtop run connection-limit none --user=app`"
)]
#[case(r#"not_allowed: "number of channels opened for user 'app' has reached the maximum allowed user limit of (8)""#, "S11", r#"set_user_limits app '{"max-channels":16}'"#)]
#[case(
    "TLS server: In state certify at ssl_handshake.erl:2098 generated SERVER ALERT: Fatal - Certificate Expired",
    "S16",
    "certificate of the client"
)]
fn each_refusal_has_its_remedy(#[case] line: &str, #[case] id: &str, #[case] remedy: &str) {
    let finding = only(&third_prints(&logged(&refusals([9, 9000, 500], line))));
    assert_eq!(finding.id, id);
    assert!(advice(&finding).contains(remedy), "{finding:#?}");
}

#[rstest]
#[case::a_typing_error([1, 500, 500], false)]
#[case::it_keeps_trying([60, 60_000, 900], true)]
#[case::it_has_stopped([60, 90_000, 30_000], false)]
#[case::it_tries_every_minute([5, 290_000, 50_000], true)]
fn only_refusals_that_go_on_count(#[case] figures: [i64; 3], #[case] is_reported: bool) {
    let cluster = third_prints(&logged(&refusals(figures, NO_ACCESS)));
    assert_eq!(ids(&cluster).len(), usize::from(is_reported));
}

#[rstest]
#[case(100, "app", 0)]
#[case(100, "other", 1)]
#[case(5000, "app", 1)]
fn members_add_up_until_the_user_gets_in(
    #[case] age: i64,
    #[case] user: &str,
    #[case] left: usize,
) {
    let denied = refusals([3, 6000, 900], NO_ACCESS);
    let mut cluster = third_prints(&logged(&denied));
    let granted = format!(
        "connection <0.2.0> (10.0.0.7:2 -> 10.0.0.1:5672): user '{user}' authenticated and granted access to vhost 'shop'"
    );
    prints(
        &mut cluster,
        0,
        SourceKind::Admission,
        &logged(&(denied + &line(age, &granted))),
    );
    assert_eq!(ids(&cluster).len(), left);
}

#[rstest]
#[case(
    "descriptors 300 300\nsockets 259\npeer 255 10.0.0.7",
    "restart the client on 10.0.0.7"
)]
#[case(
    "descriptors 228 300\nsockets 184\npeer 9 10.0.0.7",
    "`LimitNOFILE=65536`"
)]
#[case(
    "foreign root rabbitmq 7 /stores/vhosts/A",
    "`chown -R rabbitmq: /stores` on rabbit-node3"
)]
fn a_member_is_taken_out_repaired_and_put_back(#[case] lines: &str, #[case] repair: &str) {
    let mut cluster = third_prints(lines);
    if lines.starts_with("foreign") {
        cluster.sees(2, Payload::VirtualHosts(vec![VhostName::new("/")]));
    }
    assert_eq!(advice(&only(&cluster)), "lb-server mq-node3 drain");
    drain_third(&mut cluster);
    let named = advice(&only(&cluster));
    assert!(named.contains(repair), "{named}");
    prints(&mut cluster, 2, SourceKind::Admission, "descriptors 50 300");
    cluster.sees(2, Payload::VirtualHosts(Vec::new()));
    assert_eq!(advice(&only(&cluster)), "lb-server mq-node3 ready");
}

#[test]
fn no_server_is_taken_out_if_every_member_turns_clients_away() {
    let mut cluster = healthy();
    for member in 0..3 {
        prints(
            &mut cluster,
            member,
            SourceKind::Admission,
            "descriptors 1024 1024",
        );
    }
    let all = found(&cluster);
    assert_eq!(all.len(), 3);
    assert!(all.iter().all(|it| advice(it).contains("LimitNOFILE")));
}

#[test]
fn a_stopped_member_has_no_descriptors_to_run_out_of() {
    let mut cluster = third_prints("descriptors 300 300");
    cluster.app_stopped(2);
    assert_eq!(only(&cluster).id, "N1");
}

#[test]
fn a_host_that_answers_too_late_is_not_taken_as_healthy() {
    let mut cluster = healthy();
    cluster.fails(2, SourceKind::Admission, FailureKind::Timeout);
    assert_eq!(
        ids(&cluster),
        [is("S17", Severity::Unknown, "rabbit@rabbit-node3")]
    );
}

fn serving(held: &str, served: &str, key: &str) -> Scene {
    let file = format!("listener broker amqp 5673\nfile /etc/mq.pem\nholds {held}\nchanged");
    let mut cluster = third_prints(&file);
    let examined = format!("{file}\nserves {served}\nkey {key}");
    prints(&mut cluster, 2, SourceKind::Certificates, &examined);
    cluster
}

#[test]
fn a_certificate_is_renewed_and_then_reloaded() {
    let expired = only(&serving(EXPIRED, EXPIRED, "matches"));
    assert_eq!(
        (expired.id.as_str(), expired.severity),
        ("S7", Severity::Critical)
    );
    assert!(advice(&expired).contains("/etc/mq.pem on rabbit-node3"));
    let renewed = only(&serving(VALID, EXPIRED, "matches"));
    assert_eq!(advice(&renewed), "certificate-reload");
    assert_eq!(ids(&serving(VALID, VALID, "matches")), []);
}

#[rstest]
#[case::nothing_has_failed_since(20, 9000, 0)]
#[case::it_still_fails(20, 500, 1)]
#[case::renewed_long_ago(86_400, 9000, 1)]
fn failed_handshakes_end_with_the_reload(#[case] ago: u64, #[case] last: i64, #[case] left: usize) {
    let file = format!("listener broker amqp 5673\nfile /etc/mq.pem\nholds {VALID}\nchanged {ago}");
    let alert = "TLS server: In state certify received CLIENT ALERT: Fatal - Certificate Expired";
    let denied = logged(&refusals([9, 200_000, last], alert));
    let mut cluster = third_prints(&format!("{denied}\n{file}"));
    let examined = format!("{file}\nserves {VALID}\nkey matches");
    prints(&mut cluster, 2, SourceKind::Certificates, &examined);
    assert_eq!(ids(&cluster).len(), left);
}

#[rstest]
#[case(VALID, "matches", None)]
#[case(EXPIRED, "matches", Some("has expired"))]
#[case("4733510000 4733510400 CC", "matches", Some("is not valid yet"))]
#[case(VALID, "differs", Some("does not match"))]
#[case(VALID, "unreadable", Some("may not read it"))]
fn a_reload_needs_a_good_file_and_no_api(
    #[case] held: &str,
    #[case] key: &str,
    #[case] fault: Option<&str>,
) {
    let mut cluster = serving(held, EXPIRED, key);
    for member in 0..3 {
        cluster.fails(member, SourceKind::Management, FailureKind::Tls);
    }
    let reload = Action::CertificateReload { nodes: Vec::new() };
    match (planning::plan(&reload, &cluster.model, cluster.now), fault) {
        (Ok(plan), None) => {
            let proof = &plan.steps[0].after[0];
            assert!(!proof.evaluate(&cluster.model, cluster.now).holds());
            let after = serving(VALID, VALID, key);
            assert!(proof.evaluate(&after.model, after.now).holds());
        }
        (Err(refusal), Some(fault)) => assert!(refusal.reason.contains(fault), "{refusal:?}"),
        (other, _) => panic!("{other:?}"),
    }
}

#[test]
fn a_limit_below_the_present_connections_is_raised_above_them() {
    let why = format!("{NO_ACCESS}: connection limit (2) is reached");
    let mut scene = third_prints(&logged(&refusals([9, 9000, 500], &why)));
    let row = |number: u32| ConnectionRow {
        name: Shown::new(&number.to_string()),
        vhost: Some(VhostName::new(if number < 7 { "shop" } else { "mail" })),
        ..ConnectionRow::default()
    };
    let page = ConnectionPage {
        rows: (0..9).map(row).collect(),
        ..ConnectionPage::default()
    };
    scene.sees(0, Payload::Connections(page));
    let advice = advice(&only(&scene));
    assert!(
        advice.contains("connection-limit 14 --vhost=shop"),
        "{advice}"
    );
}

#[rstest]
#[case::idle(0, true)]
#[case::consumers(12, false)]
fn connections_that_wait_for_work_are_no_leak(#[case] consuming: u32, #[case] leaks: bool) {
    let why = "Connection refused for user 'app': user connection limit (12) is reached";
    let mut scene = third_prints(&logged(&refusals([9, 9000, 500], why)));
    let row = |number: u32| ConnectionRow {
        name: Shown::new(&number.to_string()),
        user: Some(Shown::new("app")),
        ..ConnectionRow::default()
    };
    let page = ConnectionPage {
        rows: (0..12).map(row).collect(),
        ..ConnectionPage::default()
    };
    let consumers: Vec<_> = (0..consuming)
        .map(|number| json!({ "vhost": "/", "queue": "mail", "connection": number.to_string() }))
        .collect();
    let known = serde_json::from_value(json!({ "clients": {}, "consumers": consumers }));
    scene.sees(0, Payload::Connections(page));
    let due = needs::due(&scene.model, scene.now);
    assert!(due.contains(&SourceKind::Subscriptions), "{due:?}");
    scene.sees(0, Payload::Subscriptions(known.unwrap()));
    let found = found(&scene);
    let limit = found.iter().find(|finding| finding.id == "S11").unwrap();
    assert_eq!(
        limit.causes.join("").contains("are idle"),
        leaks,
        "{limit:#?}"
    );
    assert_eq!(limit.runbook.is_none(), leaks, "{limit:#?}");
}
