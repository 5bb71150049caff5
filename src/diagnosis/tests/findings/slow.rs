//! A slow member is not a hung one, and a source that has fallen silent is not a healthy one.

use super::*;
use rmqtop_model::{MessageTotals, Observation, SourceId};
use serde_json::{Value, json};

fn stays_silent(cluster: &mut Scene, members: &[usize], how: FailureKind) {
    for _ in 0..2 {
        cluster.passes(Duration::from_secs(10));
        for member in members {
            cluster.fails(*member, SourceKind::Management, how);
        }
    }
}

fn reports_load(cluster: &mut Scene, member: usize, lines: &str) {
    let read = SourceKind::Load.spec().script.unwrap().read;
    cluster.sees(member, read(&format!("{lines}\nend\n")).unwrap());
}

fn slow_finding(cluster: &Scene) -> FindingReport {
    let all = found(cluster);
    assert!(
        all.iter().all(
            |finding| finding.runbook.is_none() && !["N1", "N5"].contains(&finding.id.as_str())
        ),
        "{all:#?}"
    );
    all.into_iter().find(|finding| finding.id == "N14").unwrap()
}

#[test]
fn members_that_still_send_data_keep_their_majority() {
    let mut cluster = healthy();
    stays_silent(&mut cluster, &[0, 1, 2], FailureKind::Slow);
    assert_eq!(state(&cluster, 0), NodeState::Running);
    assert_eq!(slow_finding(&cluster).severity, Severity::Warning);
}

#[test]
fn a_mute_member_that_answers_its_peers_is_slow() {
    let mut cluster = healthy();
    stays_silent(&mut cluster, &[2], FailureKind::Mute);
    assert_eq!(state(&cluster, 2), NodeState::Hung);
    for peer in 0..2 {
        cluster.sees(peer, Payload::Management(view(peer, VERSION, &[])));
    }
    assert_eq!(
        slow_finding(&cluster).title,
        "rabbit@rabbit-node3 is running, but slow"
    );
}

#[rstest::rstest]
#[case::a_client(json!({ "client": { "connection": "a -> b", "login": { "name": "poller", "user": "erp" } } }), json!({}), "poller (user erp) causes about 80 % of the work on rabbit@rabbit-node2: polls an empty queue")]
#[case::a_scraper(json!({ "part": "api" }), json!({ "10.0.0.7": 60 }), "the management API causes about 80 % of the work on rabbit@rabbit-node2: serves 10.0.0.7 for 60 % of the time")]
fn a_slow_member_names_who_causes_its_work(
    #[case] owner: Value,
    #[case] callers: Value,
    #[case] expected: &str,
) {
    let mut cluster = healthy();
    cluster.model.apply(Observation {
        source: SourceId::new(SourceKind::Management, host(1)),
        at: cluster.now,
        took: Duration::from_secs(6),
        outcome: Ok(Payload::Management(view(1, VERSION, &[]))),
    });
    reports_load(&mut cluster, 1, "load 9.0 4\nwaits cpu 85");
    let load = json!({ "node": node(1), "owner": owner, "work": 800_000, "figures": [["empty_polls", 400]] });
    let member = json!({ "work": 1_000_000, "api_callers": callers });
    let usage = json!({ "usage": { "loads": [load], "members": { node(1).to_string(): member } } });
    cluster.sees(0, serde_json::from_value(usage).unwrap());
    let causes = slow_finding(&cluster).causes.join("\n");
    assert!(causes.contains(expected), "{causes}");
}

#[test]
fn the_load_names_the_member_that_delays_all() {
    let mut cluster = healthy();
    for member in 0..3 {
        cluster.model.apply(Observation {
            source: SourceId::new(SourceKind::Management, host(member)),
            at: cluster.now,
            took: Duration::from_secs(6),
            outcome: Ok(Payload::Management(view(member, VERSION, &[]))),
        });
        reports_load(&mut cluster, member, "load 0.2 4\nwaits cpu 1");
    }
    reports_load(&mut cluster, 1, "load 9.0 4\nwaits cpu 4\nwaits io 85");
    let slow = slow_finding(&cluster);
    assert_eq!(slow.title, "rabbit@rabbit-node2 is running, but slow");
    assert!(
        slow.evidence[0].ends_with("load 9.0 on 4 CPUs; waits for the disk 85 % of the time"),
        "{slow:#?}"
    );
}

#[test]
fn samples_that_are_too_old_make_the_flow_unknown() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Flow(Box::default()));
    let is_unknown = |cluster: &Scene| ids(cluster).contains(&is("S12", Severity::Unknown, "prod"));
    assert!(!is_unknown(&cluster));
    cluster.passes(Duration::from_secs(200));
    for member in 0..3 {
        cluster.sees(member, Payload::Management(view(member, VERSION, &[])));
    }
    assert!(is_unknown(&cluster));
}

#[rstest::rstest]
fn no_advice_kills_mute_members_whose_hosts_were_not_read(
    #[values(FailureKind::NotConfigured, FailureKind::Server, FailureKind::Timeout)]
    why: FailureKind,
) {
    let mut cluster = healthy();
    stays_silent(&mut cluster, &[0, 1, 2], FailureKind::Mute);
    for member in 0..3 {
        cluster.fails(member, SourceKind::Services, why);
    }
    let all = found(&cluster);
    assert_eq!(all[0].severity, Severity::Critical);
    assert!(
        !serde_json::to_string(&all).unwrap().contains("kill"),
        "{all:#?}"
    );
}

#[test]
fn one_quick_answer_does_not_end_the_finding() {
    let mut cluster = healthy();
    for (pause, took, is_slow) in [(0, 6, true), (10, 0, true), (100, 0, false)] {
        cluster.passes(Duration::from_secs(pause));
        for member in 0..3 {
            cluster.sees(member, Payload::Management(view(member, VERSION, &[])));
        }
        cluster.model.apply(Observation {
            source: SourceId::new(SourceKind::Totals, host(0)),
            at: cluster.now,
            took: Duration::from_secs(took),
            outcome: Ok(Payload::Totals(MessageTotals::default())),
        });
        assert_eq!(
            ids(&cluster).contains(&is("N14", Severity::Warning, "prod")),
            is_slow,
            "{pause}"
        );
    }
}

#[test]
fn hosts_are_not_given_up_before_they_were_asked_over_a_link_that_is_back() {
    let mut cluster = healthy();
    stays_silent(&mut cluster, &[0, 1, 2], FailureKind::Timeout);
    cluster.passes(Duration::from_secs(1));
    let mut own = view(0, VERSION, &[]);
    own.nodes.truncate(1);
    cluster.sees(0, Payload::Management(own));
    assert_eq!(state(&cluster, 1), NodeState::Unknown);
    cluster.passes(Duration::from_secs(5));
    cluster.fails(1, SourceKind::Management, FailureKind::Timeout);
    assert_eq!(state(&cluster, 1), NodeState::Unreachable);
}

#[test]
fn a_slow_list_of_queues_alone_is_no_warning() {
    let mut cluster = healthy();
    let page = cluster.model.queues.last().cloned().unwrap_or_default();
    cluster.model.apply(Observation {
        source: SourceId::new(SourceKind::Queues, host(0)),
        at: cluster.now,
        took: Duration::from_secs(17),
        outcome: Ok(Payload::Queues(page)),
    });
    assert!(!ids(&cluster).contains(&is("N14", Severity::Warning, "prod")));
}

#[rstest::rstest]
#[case::behind_a_list(6, 40, Severity::Info)]
#[case::starved(6, 90, Severity::Warning)]
#[case::far_too_late(16, 40, Severity::Warning)]
fn late_totals_of_a_crowded_cluster_need_a_second_sign(
    #[case] took: u64,
    #[case] waits: u32,
    #[case] severity: Severity,
) {
    let mut cluster = healthy();
    for member in 0..3 {
        let mut report = view(member, VERSION, &[]);
        report.objects.queues = Some(1500);
        cluster.sees(member, Payload::Management(report));
    }
    reports_load(&mut cluster, 0, &format!("load 8.0 2\nwaits cpu {waits}"));
    cluster.model.apply(Observation {
        source: SourceId::new(SourceKind::Totals, host(0)),
        at: cluster.now,
        took: Duration::from_secs(took),
        outcome: Ok(Payload::Totals(MessageTotals::default())),
    });
    assert_eq!(slow_finding(&cluster).severity, severity);
}
