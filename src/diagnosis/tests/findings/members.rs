//! Findings about members that are not running or whose state is unclear: the same fault with full
//! and with limited data, and causes listed above their consequences.

use super::*;
use rmqtop_model::{Access, Model, Moment, ProcessExit, ServiceLife};
use rmqtop_testkit::cluster::{Cluster, Life};
use rstest::rstest;

/// No SSH is configured anywhere.
pub(super) fn without_ssh(cluster: &mut Scene) {
    for number in 0..3 {
        cluster.model.inventory.hosts[number].access = Access::None;
        for kind in [SourceKind::Services, SourceKind::Vip] {
            cluster.fails(number, kind, FailureKind::NotConfigured);
        }
    }
}

#[rstest]
#[case(true)]
#[case(false)]
fn a_disabled_management_plugin_does_not_mean_that_the_app_is_stopped(#[case] has_ssh: bool) {
    let mut cluster = healthy();
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Refused);
    }
    if !has_ssh {
        without_ssh(&mut cluster);
    }
    let found = found(&cluster);
    assert!(
        found.iter().all(|f| f.severity < Severity::Critical),
        "{found:?}"
    );
    for number in 0..3 {
        assert_eq!(state(&cluster, number), NodeState::Unknown);
    }
    let first = found.iter().find(|f| f.id == "N1").unwrap();
    assert!(
        first
            .title
            .contains("nothing listens on the management port of rabbit-node1")
    );
    assert!(first.causes[0].starts_with("cause not known"), "{first:#?}");
}

#[test]
fn a_tls_failure_does_not_mean_that_the_host_is_dead() {
    let mut cluster = Scene::unseen();
    without_ssh(&mut cluster);
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Tls);
    }
    let found = found(&cluster);
    assert!((0..3).all(|number| state(&cluster, number) == NodeState::Unknown));
    assert!(
        found.iter().all(|f| f.severity < Severity::Critical),
        "{found:?}"
    );
    assert!(
        found[0]
            .title
            .contains("TLS to the management API of rabbit-node1 fails")
    );
    assert!(
        found
            .iter()
            .any(|f| f.causes.iter().any(|cause| cause.contains("ca_file")))
    );
}

#[test]
fn rejected_haproxy_login_is_not_blamed_on_the_broker() {
    let mut cluster = healthy();
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Unauthorized);
    let found = found(&cluster);
    let refused = found.iter().find(|f| f.id == "S1").unwrap();
    assert_eq!(
        refused.title,
        "the stats endpoint of HAProxy on rabbit-node1 refuses the user or the password"
    );
}

/// Records the third member's service as systemd reports it.
fn life(cluster: &mut Scene, unit: UnitState, life: ServiceLife, log: &str) {
    let report = ServiceReport {
        rabbitmq: Some(unit),
        broker: Some(life),
        listening: Some(Vec::new()),
        start_log: vec![Shown::new(log)],
        ..services(2)
    };
    cluster.sees(2, Payload::Services(report));
}

#[test]
fn a_restart_loop_is_reported_with_its_reason_and_its_runbook() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let between = ServiceLife {
        sub_state: Shown::new("auto-restart"),
        result: Shown::new("exit-code"),
        restarts: 7,
        exit: Some(ProcessExit {
            how: Shown::new("exited"),
            status: 1,
        }),
        ..ServiceLife::default()
    };
    let log = "{error,{inconsistent_cluster,\"Node 'rabbit@c' thinks it's clustered\"}}";
    life(&mut cluster, UnitState::Activating, between, log);
    assert_eq!(state(&cluster, 2), NodeState::Restarting);
    let found = found(&cluster);
    assert!(
        found[0].title.contains("7 times so far"),
        "{}",
        found[0].title
    );
    assert!(found[0].causes[0].contains("no longer count it as a member"));
    assert!(found[0].evidence.iter().any(|it| it.contains(log)));
    assert_eq!(
        found[0]
            .runbook
            .as_ref()
            .map(ToString::to_string)
            .as_deref(),
        Some("rejoin")
    );
}

#[test]
fn two_restarts_count_as_a_loop_even_if_the_node_answers() {
    let mut cluster = healthy();
    for restarts in [0, 1, 2] {
        let seen = ServiceLife {
            restarts,
            ..ServiceLife::default()
        };
        cluster.passes(Duration::from_secs(5));
        life(&mut cluster, UnitState::Active, seen, "");
        cluster.sees(2, Payload::Management(view(2, VERSION, &[])));
    }
    assert_eq!(state(&cluster, 2), NodeState::Restarting);
}

#[test]
fn a_starting_member_is_reported_with_what_it_waits_for() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    cluster.fails(1, SourceKind::Management, FailureKind::Timeout);
    cluster.passes(Duration::from_secs(30));
    cluster.sees(0, Payload::Management(view(0, VERSION, &[2])));
    let boots = ServiceLife {
        sub_state: Shown::new("start"),
        since: Some(Duration::from_secs(40)),
        start_limit: Some(Duration::from_secs(600)),
        ..ServiceLife::default()
    };
    let log = "Waiting for Mnesia tables for 30000 ms, 8 retries left";
    life(&mut cluster, UnitState::Activating, boots.clone(), log);
    assert_eq!(state(&cluster, 2), NodeState::Starting);
    let first = &found(&cluster)[0];
    assert_eq!(first.severity, Severity::Warning);
    assert!(first.title.contains("for 40 s"), "{}", first.title);
    assert!(first.title.contains("waits for members"), "{}", first.title);
    assert!(first.title.contains("gives up in 560 s"), "{}", first.title);
    let late = ServiceLife {
        since: Some(Duration::from_secs(200)),
        ..boots
    };
    life(&mut cluster, UnitState::Activating, late, log);
    assert_eq!(found(&cluster)[0].severity, Severity::Critical);
}

/// A node logs that it is waiting for the others on every start, even if they are all running.
#[test]
fn member_restarting_after_a_kill_is_not_reported_as_waiting() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let again = ServiceLife {
        sub_state: Shown::new("start"),
        restarts: 1,
        ..ServiceLife::default()
    };
    let log = "Waiting for Mnesia tables for 30000 ms, 9 retries left";
    life(&mut cluster, UnitState::Activating, again, log);
    let first = &found(&cluster)[0];
    let title = "RabbitMQ on rabbit-node3 exited and is restarting";
    assert_eq!((first.title.as_str(), &first.runbook), (title, &None));
}

/// One peer was polled before the member came back, and another afterwards.
#[test]
fn a_member_that_comes_back_is_not_disputed() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    cluster.passes(Duration::from_secs(2));
    cluster.sees(0, Payload::Management(view(0, VERSION, &[])));
    assert_eq!(state(&cluster, 2), NodeState::Running);
    assert!(ids(&cluster).iter().all(|(id, ..)| id != "D16"));
    cluster.sees(1, Payload::Management(view(1, VERSION, &[2])));
    assert_eq!(state(&cluster, 2), NodeState::Unknown, "denied since");
}

#[test]
fn member_that_accepts_connections_but_never_answers_is_hung() {
    let mut cluster = healthy();
    cluster.fails(2, SourceKind::Management, FailureKind::Mute);
    assert_eq!(state(&cluster, 2), NodeState::Running, "not for long yet");
    cluster.passes(Duration::from_secs(10));
    cluster.fails(2, SourceKind::Management, FailureKind::Mute);
    assert_eq!(state(&cluster, 2), NodeState::Hung);
    let hung = &found(&cluster)[0];
    assert_eq!(
        hung.runbook.as_ref().map(ToString::to_string).as_deref(),
        Some("stop-node --kill")
    );
}

/// During a rolling restart, peers notice each change at different times. Each disagreement is then
/// new, not a lasting partition.
#[test]
fn changing_disagreements_are_not_a_lasting_partition() {
    let mut cluster = Scene::healthy("4.3.6");
    for denier in [0, 1, 0] {
        cluster.passes(Duration::from_secs(5));
        for by in 0..3 {
            let cut: &[usize] = if by == denier { &[2] } else { &[] };
            cluster.sees(by, Payload::Management(view(by, "4.3.6", cut)));
        }
        let critical = found(&cluster)
            .into_iter()
            .find(|finding| finding.severity == Severity::Critical);
        assert_eq!(critical, None);
    }
}

#[test]
fn a_partition_is_listed_above_its_consequences() {
    let mut cluster = Scene::healthy("4.3.6");
    for _look in 0..2 {
        cluster.passes(Duration::from_secs(5));
        for (by, cut) in [(0, vec![2]), (1, vec![2]), (2, vec![0, 1])] {
            cluster.sees(by, Payload::Management(view(by, "4.3.6", &cut)));
        }
    }
    for front in 0..2 {
        cluster.sees(front, Payload::Haproxy(balancer(&[2])));
        cluster.sees(front, Payload::Services(services(front)));
    }
    let found = found(&cluster);
    assert_eq!(
        found[0].title,
        "network partition: rabbit@rabbit-node1 and rabbit@rabbit-node2 on one side, \
         rabbit@rabbit-node3 on the other"
    );
    assert_eq!(found[0].severity, Severity::Critical);
    assert_eq!(found[0].consequences, ["D1"]);
    let d1 = found.iter().find(|f| f.id == "D1").unwrap();
    assert_eq!(d1.consequence_of.as_ref().unwrap().id, "D16");
}

#[test]
fn a_former_member_that_still_gets_clients_is_critical() {
    let mut cluster = healthy();
    for by in 0..2 {
        let mut report = view(by, VERSION, &[]);
        report.nodes.truncate(2);
        cluster.sees(by, Payload::Management(report));
    }
    let mut own = view(2, VERSION, &[]);
    own.nodes.retain(|row| row.name == node(2));
    cluster.sees(2, Payload::Management(own));
    let findings = found(&cluster);
    assert_eq!(findings[0].id, "N4");
    assert_eq!(findings[0].severity, Severity::Critical);
    assert_eq!(
        findings[0]
            .runbook
            .as_ref()
            .map(ToString::to_string)
            .as_deref(),
        Some("join")
    );
    let seen = cluster.model.node(&node(2), cluster.now);
    assert_eq!((seen.state, seen.member), (NodeState::Running, Some(false)));
}

/// Up to 3.11.18 the API does not report maintenance mode, so the host is queried, but only if the
/// member accepts no clients.
#[test]
fn member_that_accepts_no_clients_is_checked_for_maintenance_mode() {
    let drained = |version: &str| Cluster {
        version: version.to_owned(),
        draining: vec![2],
        ..Cluster::healthy()
    };
    let now = Moment::ORIGIN;
    let kinds = [
        SourceKind::Management,
        SourceKind::Services,
        SourceKind::Haproxy,
    ];
    let look = |truth: &Cluster, kinds: &[SourceKind]| {
        let mut scene = Scene {
            model: Model::new(truth.inventory()),
            now,
        };
        let seen = truth.look(kinds, now);
        for it in seen {
            scene.model.apply(it);
        }
        scene
    };
    let truth = drained("3.10.8");
    let mut scene = look(&truth, &kinds);
    assert_eq!(scene.model.suspects(now), [host(2)]);
    for seen in truth.look(&[SourceKind::NodeStatus], now) {
        if seen.source.host == host(2) {
            scene.model.apply(seen);
        }
    }
    assert_eq!(scene.model.suspects(now), [host(2)], "its answer ages");
    let found = found(&scene);
    let root = &found[0];
    assert_eq!(
        (
            root.id.as_str(),
            root.severity,
            root.runbook.as_ref().map(ToString::to_string).as_deref()
        ),
        ("N2", Severity::Warning, Some("revive"))
    );
    // On newer releases the peers report it, and a stopped app is recognised as such.
    assert_eq!(look(&drained("4.3.6"), &kinds).model.suspects(now), []);
    let stopped = Cluster::healthy().with_life(2, Life::AppStopped);
    assert_eq!(look(&stopped, &kinds).model.suspects(now), []);
}

/// Packets from here to two hosts are dropped, and there is no load balancer to query. If a peer
/// were really down, no member could answer for the whole cluster.
#[test]
fn hosts_that_are_unreachable_only_from_here_are_not_lost() {
    let mut cluster = healthy();
    for host in &mut cluster.model.inventory.hosts {
        host.balancer = None;
    }
    cluster.model.balancers.clear();
    for number in 1..3 {
        cluster.host_silent(number);
    }
    assert_eq!(
        state(&cluster, 1),
        NodeState::Unreachable,
        "it may have died"
    );
    assert!(found(&cluster).iter().all(|finding| finding.id != "N5"));
    cluster.passes(Duration::from_secs(4));
    for number in 1..3 {
        cluster.host_silent(number);
    }
    cluster.sees(0, Payload::Management(view(0, VERSION, &[])));
    assert_eq!(
        state(&cluster, 1),
        NodeState::Running,
        "a peer still sees it"
    );
    assert!(found(&cluster).iter().all(|finding| finding.id != "N1"));
}

/// Two nodes each list only themselves. It is unknown which one left, so neither is reported as a
/// non-member.
#[test]
fn a_lone_node_does_not_make_another_a_non_member() {
    let alone = |cluster: &mut Scene, number: usize| {
        let mut own = view(number, VERSION, &[]);
        own.nodes.retain(|row| row.name == node(number));
        cluster.sees(number, Payload::Management(own));
    };
    let mut cluster = healthy();
    cluster.service_stopped(1);
    alone(&mut cluster, 2);
    alone(&mut cluster, 0);
    assert_eq!(cluster.model.is_member(&node(0), cluster.now), None);
    // The node that still lists two members is not reported as a non-member because the other lists
    // only itself.
    let mut two = view(0, VERSION, &[1]);
    two.nodes.retain(|row| row.name != node(2));
    cluster.sees(0, Payload::Management(two));
    assert_ne!(cluster.model.is_member(&node(0), cluster.now), Some(false));
    assert_eq!(cluster.model.is_member(&node(2), cluster.now), Some(false));
}

/// It was removed from the cluster while it was down, so the others would reject its old data.
#[test]
fn offers_rejoin_for_a_stopped_node_that_is_no_longer_a_member() {
    let mut cluster = healthy();
    cluster.service_stopped(2);
    for number in 0..2 {
        let mut report = view(number, VERSION, &[]);
        report.nodes.retain(|row| row.name != node(2));
        cluster.sees(number, Payload::Management(report));
    }
    let found = found(&cluster);
    let down = found.iter().find(|finding| finding.id == "N1").unwrap();
    assert_eq!(down.severity, Severity::Warning);
    assert_eq!(
        down.runbook.as_ref().map(ToString::to_string).as_deref(),
        Some("rejoin")
    );
}

/// A partition that has healed but is still listed does not explain a member that was stopped
/// later.
#[test]
fn an_old_partition_does_not_hide_a_stopped_member() {
    let mut cluster = healthy();
    cluster.service_stopped(1);
    let mut report = view(0, VERSION, &[1]);
    for row in &mut report.nodes {
        if row.name == node(0) {
            row.partitions = vec![node(2)];
        }
    }
    cluster.sees(0, Payload::Management(report));
    let found = found(&cluster);
    let down = found.iter().find(|finding| finding.id == "N1").unwrap();
    assert_eq!(down.consequence_of, None);
    assert_eq!(
        down.runbook.as_ref().map(ToString::to_string).as_deref(),
        Some("start-node")
    );
    assert!(found.iter().any(|finding| finding.id == "N3"));
}

/// The side that accepts a connection logs the cookie mismatch, whichever cookie is wrong.
#[test]
fn cookie_is_blamed_only_if_a_running_peer_was_rejected() {
    let fault = |line: &str, unseen: bool| {
        let mut cluster = healthy();
        cluster.app_stopped(2);
        if unseen {
            cluster.fails(1, SourceKind::Management, FailureKind::Refused);
            cluster.sees(0, Payload::Management(view(0, VERSION, &[1, 2])));
        }
        let starts = ServiceLife::default();
        life(&mut cluster, UnitState::Activating, starts, line);
        let found = found(&cluster);
        let of_it = |finding: &&FindingReport| {
            finding.id == "N1" && finding.subject.name().contains("node3")
        };
        let first = found.iter().find(of_it).unwrap();
        first.title.contains("cookie")
    };
    let away = |name: &str| {
        format!("** Connection attempt from node '{name}' rejected. Invalid challenge reply. **")
    };
    assert!(
        fault(&away("rabbit@rabbit-node2"), false),
        "the others see that peer run"
    );
    assert!(
        !fault(&away("rabbitmqcli-7-rabbit@rabbit-node3"), false),
        "a tool's cookie"
    );
    assert!(
        !fault(&away("rabbit@rabbit-node2"), true),
        "nobody sees that peer run"
    );
}

#[test]
fn a_starting_member_with_another_cookie_is_told_both_steps() {
    let mut cluster = healthy();
    cluster.app_stopped(2);
    let line = "** Connection attempt from node 'rabbit@rabbit-node2' rejected. Invalid challenge reply. **";
    life(
        &mut cluster,
        UnitState::Activating,
        ServiceLife::default(),
        line,
    );
    let findings = rmqtop_diagnosis::findings::all(&cluster.model, cluster.now);
    let member = findings
        .iter()
        .find(|finding| finding.id() == "N1")
        .unwrap();
    let offered = member.next_step().unwrap().runbooks().iter();
    let offered: Vec<_> = offered.map(|suggestion| suggestion.runbook).collect();
    assert_eq!(
        offered,
        [
            rmqtop_runbooks::Runbook::StopNode,
            rmqtop_runbooks::Runbook::CookieAlign
        ]
    );
}

/// It was cut off, removed from the cluster, and sees no peers. Its view of the others does not
/// count as a disagreement (seen on 3.10.8).
#[test]
fn a_node_forgotten_while_running_reports_only_on_itself() {
    let mut cluster = healthy();
    for number in 0..2 {
        let mut members = view(number, VERSION, &[]);
        members.nodes.retain(|row| row.name != node(2));
        cluster.sees(number, Payload::Management(members));
    }
    cluster.sees(2, Payload::Management(view(2, VERSION, &[0, 1])));
    assert!(cluster.model.disagreements.is_empty());
    let all = found(&cluster);
    assert_eq!((all[0].id.as_str(), all.len()), ("N4", 1), "{all:#?}");
    assert_eq!(state(&cluster, 0), NodeState::Running);
    let answer = all[0].command().unwrap();
    assert!(answer.contains("rejoin"), "{answer}");
}
