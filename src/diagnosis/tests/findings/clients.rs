//! The impact on clients, what-if forecasts, thresholds, and accepted findings.

use super::*;
use crate::servers;
use rmqtop_diagnosis::findings::needs::due;
use rmqtop_diagnosis::what_if::{named, what_if};
use rmqtop_diagnosis::{Effect, OpenFindings};
use rmqtop_model::{Accepted, ConnectionPage, ConnectionRow, Ends, Thresholds};
use rstest::rstest;
use std::time::Duration;

fn without(scene: &Scene, thing: &str) -> Vec<(Severity, String)> {
    let thing = named(&scene.model, thing).unwrap();
    let effects = what_if(&scene.model, &thing, scene.now).into_iter();
    effects
        .map(|Effect { severity, words }| (severity, words))
        .collect()
}

fn says(effects: &[(Severity, String)], severity: Severity, words: &str) {
    let is_it = |(known, line): &(Severity, String)| *known == severity && line.contains(words);
    assert!(
        effects.iter().any(is_it),
        "no {severity} `{words}` in {effects:#?}"
    );
}

#[test]
fn a_finding_says_whether_clients_can_connect() {
    let mut scene = healthy();
    scene.app_stopped(2);
    let found = found(&scene);
    assert_eq!(
        found[0].impact,
        ["clients can still connect; HAProxy on rabbit-node1 has 2 of 3 brokers"]
    );
    scene.sees(0, Payload::Haproxy(balancer(&[0, 1, 2])));
    let impact = &super::found(&scene)[0].impact;
    assert_eq!(
        *impact,
        ["clients cannot connect: HAProxy on rabbit-node1 has no broker left"]
    );
}

#[test]
fn what_if_predicts_failover_when_the_vip_holder_is_lost() {
    let effects = without(&healthy(), "rabbit-node1");
    says(
        &effects,
        Severity::Info,
        "rabbit-node2 takes 192.168.0.200 within",
    );
    says(
        &effects,
        Severity::Info,
        "HAProxy on rabbit-node2 has 2 of 3 brokers",
    );
    says(
        &effects,
        Severity::Info,
        "2 of 3 members would run: a majority; no further member could fail",
    );
    says(
        &effects,
        Severity::Warning,
        "13 connections to rabbit@rabbit-node1 would close",
    );
}

#[test]
fn what_if_predicts_no_majority_when_a_second_member_is_lost() {
    let mut scene = healthy();
    scene.app_stopped(2);
    let effects = without(&scene, "rabbit@rabbit-node2");
    assert_eq!(effects[0].0, Severity::Critical, "the worst comes first");
    says(
        &effects,
        Severity::Critical,
        "1 of 3 members would run: no majority",
    );
    let gone = without(&scene, "rabbit@rabbit-node3");
    says(
        &gone,
        Severity::Info,
        "rabbit@rabbit-node3 is not running now: app stopped",
    );
}

/// During a partition, a member on the other side does not count towards the majority.
#[test]
fn partitioned_members_do_not_form_a_majority() {
    let mut scene = healthy();
    for (by, cut) in [(0, vec![2]), (1, vec![2]), (2, vec![0, 1])] {
        scene.sees(by, Payload::Management(view(by, VERSION, &cut)));
    }
    let effects = without(&scene, "rabbit@rabbit-node1");
    says(
        &effects,
        Severity::Critical,
        "1 of 3 members would run: no majority",
    );
    let effects = without(&scene, "rabbit@rabbit-node3");
    says(
        &effects,
        Severity::Info,
        "2 of 3 members would run: a majority",
    );
}

#[test]
fn what_if_makes_no_prediction_for_unknown_members() {
    let scene = Scene::unseen();
    let effects = without(&scene, "rabbit-node1");
    let critical = effects
        .iter()
        .find(|(severity, _)| *severity == Severity::Critical);
    assert_eq!(critical, None, "{effects:#?}");
}

#[rstest]
#[case::the_vip("192.168.0.200", "clients cannot connect: no host has 192.168.0.200")]
#[case::a_server(
    "mq-node3",
    "clients can still connect; HAProxy on rabbit-node1 has 2 of 3 brokers"
)]
fn what_if_can_remove_load_balancers_and_vips(#[case] thing: &str, #[case] words: &str) {
    let effects = without(&healthy(), thing);
    assert!(
        effects.iter().any(|(_, line)| line == words),
        "{effects:#?}"
    );
}

#[test]
fn what_if_accepts_only_things_that_exist() {
    let scene = healthy();
    assert_eq!(named(&scene.model, "rabbit-node9"), None);
    assert_eq!(named(&scene.model, "192.168.0.201"), None);
}

/// Clients are served, but no host could take over the VIP.
fn without_standby(until: Option<&str>, subject: Option<&str>) -> Vec<FindingReport> {
    let mut scene = healthy();
    scene.sees(1, Payload::Keepalived(keepalived(1, Daemon::Inactive)));
    scene.model.inventory.accepted.push(Accepted {
        id: "v1".to_owned(),
        subject: subject.map(str::to_owned),
        reason: "the second host comes in March".to_owned(),
        until: until.map(|day| day.parse().unwrap()),
    });
    found(&scene)
}

#[rstest]
#[case::for_ever(None, None, true)]
#[case::of_this_vip(None, Some("192.168.0.200"), true)]
#[case::of_another(None, Some("192.168.0.201"), false)]
#[case::until_later(Some("2999-01-01"), None, true)]
#[case::expired(Some("1969-01-01"), None, false)]
fn an_accepted_finding_does_not_count(
    #[case] until: Option<&str>,
    #[case] subject: Option<&str>,
    #[case] is_accepted: bool,
) {
    let found = without_standby(until, subject);
    let finding = found.iter().find(|finding| finding.id == "V1").unwrap();
    assert_eq!(finding.accepted.is_some(), is_accepted);
    let worst = worst(&found);
    assert_eq!(worst, (!is_accepted).then_some(Severity::Warning));
    let is_expired = finding
        .evidence
        .iter()
        .any(|line| line.contains("was accepted until"));
    assert_eq!(is_expired, until == Some("1969-01-01"));
}

#[test]
fn a_critical_finding_is_never_accepted() {
    let mut scene = healthy();
    scene.app_stopped(2);
    scene.model.inventory.accepted.push(Accepted {
        id: "N1".to_owned(),
        subject: None,
        reason: "known".to_owned(),
        until: None,
    });
    let found = found(&scene);
    assert_eq!(worst(&found), Some(Severity::Critical));
    let last = found[0].evidence.last().unwrap();
    assert_eq!(
        last,
        "your configuration accepts it (known), but critical findings cannot be accepted"
    );
}

#[test]
fn values_beyond_a_threshold_are_reported() {
    let mut scene = healthy();
    scene.model.inventory.thresholds.connections = Some(36);
    scene.model.inventory.thresholds.skew = Some(5);
    let titles: Vec<String> = found(&scene)
        .into_iter()
        .map(|finding| finding.title)
        .collect();
    assert_eq!(titles, ["37 client connections are open"]);
    scene.model.inventory.thresholds.skew = Some(4);
    assert_eq!(found(&scene).len(), 2);
    scene.model.inventory.thresholds = Thresholds::default();
    assert!(found(&scene).is_empty());
}

fn from(client: &str, user: &str) -> ConnectionRow {
    ConnectionRow {
        name: Shown::new(client),
        user: Some(Shown::new(user)),
        node: Some(node(0)),
        ends: Some(Ends {
            client: client.parse().unwrap(),
            broker: "192.168.0.12:5672".parse().unwrap(),
        }),
        ..ConnectionRow::default()
    }
}

#[rstest]
#[case::past_them(&["192.168.0.77:40000", "192.168.0.78:40000"], 2)]
#[case::through_one(&["192.168.0.14:40000"], 0)]
fn clients_that_bypass_the_load_balancers_are_counted(
    #[case] clients: &[&str],
    #[case] direct: u64,
) {
    let mut scene = healthy();
    let rows: Vec<ConnectionRow> = clients.iter().map(|client| from(client, "cron")).collect();
    let total = Some(rows.len() as u64);
    let page = ConnectionPage {
        exist: total,
        total,
        rows,
        ..ConnectionPage::default()
    };
    scene.sees(0, Payload::Connections(page));
    let found = found(&scene);
    let direct = (direct > 0).then(|| format!("{direct} clients are bypassing the load balancers"));
    assert_eq!(found.first().map(|finding| finding.title.clone()), direct);
    assert_eq!(worst(&found), direct.map(|_| Severity::Info));
}

/// Lists these connections, of `exist` in all.
fn lists(scene: &mut Scene, rows: Vec<ConnectionRow>, exist: u64) {
    let page = ConnectionPage {
        exist: Some(exist),
        total: Some(rows.len() as u64),
        rows,
        ..ConnectionPage::default()
    };
    scene.sees(0, Payload::Connections(page));
}

#[rstest]
#[case::they_left(5, true, "cleared")]
#[case::nobody_lists_them_any_more(76, false, "no longer known")]
fn a_bypass_is_cleared_only_by_a_list_without_it(
    #[case] seconds: u64,
    #[case] is_listed: bool,
    #[case] end: &str,
) {
    let (mut scene, mut open) = (healthy(), OpenFindings::default());
    lists(&mut scene, vec![from("192.168.0.77:40000", "cron")], 1);
    open.look(
        &scene.model,
        &rmqtop_diagnosis::findings::all(&scene.model, scene.now),
        scene.now,
    );
    scene.passes(Duration::from_secs(seconds));
    if is_listed {
        lists(&mut scene, Vec::new(), 0);
    }
    let changes = open.look(
        &scene.model,
        &rmqtop_diagnosis::findings::all(&scene.model, scene.now),
        scene.now,
    );
    let words: Vec<String> = changes.iter().map(ToString::to_string).collect();
    let expected = format!("{end}: 1 client is bypassing the load balancers");
    assert!(words.contains(&expected), "{words:#?}");
}

fn to_vip(port: u16) -> ConnectionRow {
    let mut row = from("192.168.0.78:40000", "shop");
    row.ends.as_mut().unwrap().broker = format!("{VIP}:{port}").parse().unwrap();
    row
}

#[test]
fn clients_of_a_broker_port_on_the_vip_are_singled_out() {
    let mut scene = healthy();
    lists(
        &mut scene,
        vec![to_vip(5672), from("192.168.0.77:40000", "cron")],
        2,
    );
    let expected = [
        is("D14", Severity::Warning, VIP),
        is("D14", Severity::Info, "prod"),
    ];
    assert_eq!(ids(&scene), expected);
    let found = found(&scene);
    assert_eq!(
        found[0].title,
        "1 client is bypassing HAProxy on port 5672 of the VIP 192.168.0.200"
    );
    assert_eq!(found[0].evidence, ["by user: shop 1"]);
    assert!(found[0].causes[1].contains("port 5671 of HAProxy"));
    assert_eq!(found[1].evidence, ["by user: cron 1"]);
}

/// With the PROXY protocol, a broker reports the VIP and HAProxy's port as its own end.
#[test]
fn clients_of_haproxy_on_the_vip_bypass_nothing() {
    let mut scene = healthy();
    lists(&mut scene, vec![to_vip(5671)], 1);
    assert_eq!(ids(&scene), []);
}

#[rstest]
#[case::all_listed(&["blocked", "blocked", "blocking"], 3, "2 publishers are blocked;")]
#[case::some_hidden(&["blocked"], 9, "at least 1 publisher is blocked;")]
#[case::none_yet(&["blocking"], 1, "Publishers are blocked on every node")]
fn an_alarm_counts_the_blocked_publishers(
    #[case] states: &[&str],
    #[case] exist: u64,
    #[case] impact: &str,
) {
    let mut scene = healthy();
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[1].stats.as_mut().unwrap().memory_alarm = Some(true);
        scene.sees(by, Payload::Management(report));
    }
    let rows = states.iter().map(|state| ConnectionRow {
        state: Some(Shown::new(state)),
        ..from("192.168.0.14:40000", "shop")
    });
    lists(&mut scene, rows.collect(), exist);
    let alarm = found(&scene).remove(0);
    assert!(alarm.impact[0].starts_with(impact), "{alarm:?}");
}

/// With the PROXY protocol a broker reports the address that the client connected to. A second frontend
/// may use the brokers' own port.
#[rstest]
#[case::the_holder_answers_itself(0, None, true)]
#[case::the_holder_listens_elsewhere(0, Some("192.168.0.12"), false)]
#[case::another_host_cannot_answer_there(2, None, false)]
fn a_frontend_on_the_brokers_port_is_no_bypass(
    #[case] on: usize,
    #[case] bound: Option<&str>,
    #[case] is_reported: bool,
) {
    let mut scene = healthy();
    let mut totals = servers::listening(&[(on, 5672)]).try_as_totals().unwrap();
    totals.listeners[0].bound = bound.map(|it| it.parse().unwrap());
    scene.sees(0, Payload::Totals(totals));
    let mut row = from("192.168.0.77:40000", "cron");
    row.node = Some(node(on));
    row.ends.as_mut().unwrap().broker = format!("{VIP}:5672").parse().unwrap();
    let page = ConnectionPage {
        rows: vec![row],
        ..ConnectionPage::default()
    };
    scene.sees(0, Payload::Connections(page));
    assert_eq!(ids(&scene).iter().any(|(id, ..)| id == "D14"), is_reported);
}

#[test]
fn disks_are_read_only_for_a_threshold_and_again_before_they_are_stale() {
    let mut scene = healthy();
    assert_eq!(due(&scene.model, scene.now), []);
    scene.model.inventory.thresholds.disk_free_percent = Some(10);
    assert_eq!(due(&scene.model, scene.now), [SourceKind::Machine]);
    scene.fails(0, SourceKind::Machine, FailureKind::Timeout);
    assert_eq!(due(&scene.model, scene.now), []);
    scene.passes(Duration::from_secs(20));
    assert_eq!(due(&scene.model, scene.now), [SourceKind::Machine]);
}
