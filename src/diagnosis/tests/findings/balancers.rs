//! HAProxy's reported statuses are interpreted, and unreadable ones lead to no conclusions.

use crate::{VERSION, found, healthy, ids, is};
use rmqtop_diagnosis::{FindingReport, Severity};
use rmqtop_model::{
    Access, Backend, BalancerReport, BalancerState, CanaryReport, FailureKind, Frontend, HostName,
    Observation, Payload, ServerRole, ServerRow, ServerStatus, ServiceReport, Shown, SourceFailure,
    SourceId, SourceKind, UnitState, UnreadLine,
};
use rmqtop_testkit::cluster::{Cluster, Life, host};
use rmqtop_testkit::scene::{Scene, Vip, addresses, balancer, services, view};
use rstest::rstest;
use std::time::Duration;

/// A healthy load balancer report with `change` applied.
pub(crate) fn with(change: impl FnOnce(&mut BalancerReport)) -> BalancerReport {
    let mut report = balancer(&[]);
    change(&mut report);
    report
}

pub(crate) fn backend(report: &mut BalancerReport) -> &mut Backend {
    &mut report.backends[0]
}

pub(crate) fn row(report: &mut BalancerReport, at: usize) -> &mut ServerRow {
    &mut report.backends[0].servers[at]
}

/// Every server has this status.
fn all_are(status: &str) -> BalancerReport {
    with(|report| {
        for at in 0..3 {
            row(report, at).status = ServerStatus::parse(status);
        }
    })
}

/// Both load balancers report the same.
pub(crate) fn both(cluster: &mut Scene, report: &BalancerReport) {
    for number in 0..2 {
        cluster.sees(number, Payload::Haproxy(report.clone()));
    }
}

pub(crate) fn finding(cluster: &Scene, id: &str, subject: &str) -> FindingReport {
    let all = found(cluster);
    let one = all
        .iter()
        .find(|f| f.id == id && f.subject.name() == subject);
    assert!(one.is_some(), "no {id} on {subject}: {all:#?}");
    one.cloned().unwrap()
}

fn has(cluster: &Scene, id: &str) -> bool {
    found(cluster).iter().any(|finding| finding.id == id)
}

#[test]
fn servers_that_are_all_up_with_weight_0_count_as_no_server() {
    let mut cluster = healthy();
    let report = with(|report| {
        for at in 0..3 {
            row(report, at).weight = Some(0);
        }
        let backend = backend(report);
        backend.status = Shown::new("DOWN");
        (backend.active, backend.backup, backend.weight) = (Some(0), Some(0), Some(0));
    });
    cluster.sees(0, Payload::Haproxy(report));
    let none = finding(&cluster, "D4", "rabbit-node1");
    assert_eq!(none.severity, Severity::Critical);
    assert_eq!(none.causes, ["every server has weight 0"]);
    assert_eq!(
        none.command().as_deref(),
        Some("vip-move --to rabbit-node2")
    );
    assert!(
        none.evidence
            .contains(&"BACKEND says DOWN, act 0, bck 0, weight 0".to_owned())
    );
    assert_eq!(
        finding(&cluster, "S3", "mq-node1").title,
        "rabbit-node1 sends mq-node1 no new clients (weight 0, set by a command or in haproxy.cfg); \
         rabbit-node2 does"
    );
}

#[test]
fn a_backend_without_servers_turns_clients_away_although_it_is_up() {
    let mut cluster = healthy();
    let report = with(|report| {
        let backend = backend(report);
        backend.servers.clear();
        (backend.active, backend.backup, backend.weight) = (Some(0), Some(0), Some(0));
    });
    cluster.sees(0, Payload::Haproxy(report.clone()));
    let none = finding(&cluster, "D4", "rabbit-node1");
    assert_eq!(none.severity, Severity::Critical);
    assert_eq!(
        none.causes,
        ["`rabbitmq_cluster` in haproxy.cfg names no server"]
    );
    assert!(!has(&cluster, "S4"), "it is reported once");
    // The same applies if the configuration names no backend, and none can be identified by its
    // servers.
    let mut cluster = healthy();
    for host in &mut cluster.model.inventory.hosts {
        host.balancer
            .iter_mut()
            .for_each(|entry| entry.backend = None);
    }
    cluster.sees(0, Payload::Haproxy(report));
    assert_eq!(
        finding(&cluster, "H2", "rabbit-node1").severity,
        Severity::Critical
    );
}

#[test]
fn servers_decide_if_the_backend_line_is_unreadable() {
    let mut cluster = healthy();
    let report = with(|report| {
        backend(report).status = Shown::default();
        report.unread.push(UnreadLine {
            proxy: Some(Shown::new("rabbitmq_cluster")),
            server: Some(Shown::new("BACKEND")),
        });
    });
    cluster.sees(0, Payload::Haproxy(report));
    assert_eq!(
        ids(&cluster),
        vec![is("S5", Severity::Warning, "rabbit-node1")]
    );
}

#[rstest]
#[case(all_are("MAINT (resolution)"), &["no server name resolves on rabbit-node1: DNS or its resolver fails"])]
#[case(all_are("MAINT"), &["every server is disabled, manually or by `disabled` in haproxy.cfg"])]
#[case(all_are("DRAIN"), &["somebody took every server out of rotation"])]
#[case(all_are("DOWN (agent)"), &["every server's agent says that it is down", CUT_OFF])]
#[case(all_are("DOWN"), &[CUT_OFF])]
#[case(all_are("NOLB"), &[])]
fn empty_backend_gets_only_the_causes_that_apply(
    #[case] report: BalancerReport,
    #[case] causes: &[&str],
) {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Haproxy(report));
    let none = finding(&cluster, "D4", "rabbit-node1");
    assert_eq!(
        (none.severity, none.causes),
        (
            Severity::Critical,
            causes.iter().map(ToString::to_string).collect()
        )
    );
    let says = none
        .evidence
        .iter()
        .any(|line| line.starts_with("cause not known"));
    assert_eq!(says, causes.is_empty());
}

const CUT_OFF: &str = "rabbit-node1 cannot reach running brokers that rabbit-node2 reaches";

#[test]
fn no_member_runs_is_the_cause_only_if_all_are_down() {
    let mut cluster = healthy();
    for stopped in 0..3 {
        let down = Cluster::healthy().with_life(stopped, Life::Down);
        cluster.sees(stopped, Payload::Services(down.services(stopped)));
        cluster.fails(stopped, SourceKind::Management, FailureKind::Refused);
    }
    both(&mut cluster, &all_are("DOWN"));
    assert_eq!(
        finding(&cluster, "D4", "rabbit-node1").causes,
        ["no member runs"]
    );
    // Two of three are down, and neither load balancer reaches the third.
    let mut cluster = healthy();
    for stopped in 0..2 {
        cluster.fails(stopped, SourceKind::Management, FailureKind::Refused);
    }
    cluster.sees(2, Payload::Management(view(2, VERSION, &[0, 1])));
    both(&mut cluster, &all_are("DOWN"));
    assert_eq!(
        finding(&cluster, "D4", "rabbit-node1").causes,
        ["next: `rmqtop run start-app rabbit@rabbit-node1`"]
    );
}

#[rstest]
#[case(
    "PAUSED",
    None,
    "HAProxy on rabbit-node1 accepts no clients at rabbitmq_cluster: it is PAUSED"
)]
#[case(
    "STOP",
    None,
    "HAProxy on rabbit-node1 accepts no clients at rabbitmq_cluster: it is STOP"
)]
#[case(
    "OPEN",
    Some(2000),
    "HAProxy on rabbit-node1 is full at rabbitmq_cluster: 2000 of 2000 sessions; new clients wait"
)]
#[case(
    "FULL",
    Some(2000),
    "HAProxy on rabbit-node1 is full at rabbitmq_cluster: 2000 of 2000 sessions; new clients wait"
)]
fn a_frontend_that_accepts_no_clients_is_critical(
    #[case] status: &str,
    #[case] sessions: Option<u64>,
    #[case] title: &str,
) {
    let mut cluster = healthy();
    let report = with(|report| {
        let frontend = &mut report.frontends[0];
        frontend.status = Shown::new(status);
        frontend.sessions = sessions.or(frontend.sessions);
    });
    cluster.sees(0, Payload::Haproxy(report));
    let subject = "rabbit-node1/rabbitmq_cluster";
    assert_eq!(ids(&cluster), vec![is("H3", Severity::Critical, subject)]);
    assert_eq!(found(&cluster)[0].title, title);
}

#[test]
fn one_closed_frontend_is_a_warning_and_all_closed_is_critical() {
    let frontend = |name: &str, status: &str| Frontend {
        name: Shown::new(name),
        mode: Some(Shown::new("tcp")),
        status: Shown::new(status),
        ..Frontend::default()
    };
    let mut cluster = healthy();
    let mut report = balancer(&[]);
    report.frontends = vec![frontend("amqp", "STOP"), frontend("amqps", "OPEN")];
    cluster.sees(0, Payload::Haproxy(report.clone()));
    assert_eq!(
        ids(&cluster),
        vec![is("H3", Severity::Warning, "rabbit-node1/amqp")]
    );
    report.frontends = vec![frontend("amqp", "STOP"), frontend("amqps", "STOP")];
    cluster.sees(0, Payload::Haproxy(report));
    let closed = finding(&cluster, "H3", "rabbit-node1/amqp");
    assert_eq!(closed.severity, Severity::Critical);
    assert!(closed.causes[0].starts_with("the process is stopping: every frontend is closed"));
    assert!(closed.causes[1].ends_with("service rabbit-node1 haproxy reload`"));
}

#[test]
fn idle_backup_servers_raise_no_finding() {
    let mut cluster = healthy();
    let report = with(|report| {
        for at in 1..3 {
            row(report, at).role = ServerRole::Backup;
        }
        let backend = backend(report);
        (backend.active, backend.backup) = (Some(1), Some(2));
    });
    both(&mut cluster, &report);
    assert_eq!(ids(&cluster), vec![]);
    let alone = with(|report| {
        row(report, 0).status = ServerStatus::Maint;
        row(report, 1).role = ServerRole::Backup;
        let backend = backend(report);
        (backend.active, backend.backup) = (Some(0), Some(1));
    });
    both(&mut cluster, &alone);
    assert_eq!(ids(&cluster), vec![is("S3", Severity::Warning, "mq-node1")]);
}

/// Nothing over SSH: no services, no addresses, no keepalived.
fn without_ssh() -> Scene {
    let mut cluster = healthy();
    for number in 0..3 {
        cluster.model.inventory.hosts[number].access = Access::None;
        for kind in [SourceKind::Services, SourceKind::Vip] {
            cluster.fails(number, kind, FailureKind::NotConfigured);
        }
    }
    cluster
}

fn page_fails(cluster: &mut Scene, number: usize, failure: SourceFailure) {
    cluster.model.apply(Observation {
        source: SourceId::new(SourceKind::Haproxy, host(number)),
        at: cluster.now,
        took: Duration::ZERO,
        outcome: Err(failure),
    });
}

/// With `bind <VIP>:5671`, the host's own address refuses connections but the VIP accepts them.
#[test]
fn a_haproxy_that_listens_only_on_the_vip_is_not_down() {
    for number in 0..2 {
        let mut cluster = healthy();
        let refused = SourceFailure {
            vips_open: Some(true),
            ..SourceFailure::new(FailureKind::Refused, "refused")
        };
        page_fails(&mut cluster, number, refused);
        let on = host(number);
        assert_eq!(
            ids(&cluster),
            vec![is("S1", Severity::Warning, on.as_str())],
            "{on}"
        );
    }
}

#[test]
fn a_haproxy_started_without_systemd_can_hold_the_vip() {
    let mut cluster = healthy();
    let report = ServiceReport {
        haproxy: Some(UnitState::Inactive),
        ..services(0)
    };
    cluster.sees(0, Payload::Services(report));
    let runs = cluster.model.haproxy_runs(&host(0), cluster.now);
    assert_eq!((runs, ids(&cluster)), (Some(true), vec![]));
}

#[test]
fn haproxy_down_is_equally_severe_with_and_without_ssh() {
    let h1 = |cluster: &Scene, number: usize| {
        let found = finding(cluster, "H1", host(number).as_str());
        (found.severity, found.title)
    };
    let mut cluster = without_ssh();
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Refused);
    let state = |cluster: &Scene, number: usize| {
        let entry = &cluster.model.inventory.hosts[number];
        cluster.model.balancer_state(entry, cluster.now)
    };
    assert_eq!(state(&cluster, 0), BalancerState::Down);
    // The sessions show that clients use the other one.
    let title = "HAProxy is down on rabbit-node1".to_owned();
    assert_eq!(h1(&cluster, 0), (Severity::Warning, title.clone()));
    // No clients are seen anywhere: this one may be the holder.
    let idle = with(|report| backend(report).sessions = Some(0));
    cluster.sees(1, Payload::Haproxy(idle));
    assert_eq!(h1(&cluster, 0), (Severity::Critical, title.clone()));
    // But the VIP accepts clients: nobody is turned away, and this one may be listening there.
    let past = SourceFailure {
        vips_open: Some(true),
        ..SourceFailure::new(FailureKind::Refused, "refused")
    };
    page_fails(&mut cluster, 0, past);
    let title = "nothing listens on the stats endpoint of HAProxy on rabbit-node1; it may be down";
    assert_eq!(h1(&cluster, 0), (Severity::Warning, title.to_owned()));
    // No other load balancer is up.
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Refused);
    cluster.fails(1, SourceKind::Haproxy, FailureKind::Refused);
    let title = "HAProxy is down on rabbit-node1, and no other load balancer is up".to_owned();
    assert_eq!(h1(&cluster, 0), (Severity::Critical, title));
    assert!(!has(&cluster, "S1"), "the page is refused because of it");
    // The client port was not tried: the text is less exact, but the severity is the same.
    cluster.model.inventory.amqp_port = None;
    assert_eq!(state(&cluster, 0), BalancerState::Unknown);
    let title = "nothing listens on the stats endpoint of HAProxy on rabbit-node1; it may be \
                 down, and no other load balancer is up";
    assert_eq!(h1(&cluster, 0), (Severity::Critical, title.to_owned()));
}

#[rstest]
#[case(UnitState::Inactive, "HAProxy is down on rabbit-node2", &["its service was stopped"], true)]
#[case(UnitState::Failed, "HAProxy is down on rabbit-node2", &["its service failed", "next: `journalctl -u haproxy` on rabbit-node2 says why"], true)]
#[case(UnitState::Activating, "HAProxy on rabbit-node2 is starting and accepts no clients yet", &[], false)]
fn starting_service_is_not_reported_as_stopped(
    #[case] unit: UnitState,
    #[case] title: &str,
    #[case] causes: &[&str],
    #[case] is_answered: bool,
) {
    let mut cluster = healthy();
    let report = ServiceReport {
        haproxy: Some(unit),
        ..services(1)
    };
    cluster.sees(1, Payload::Services(report));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Absent)));
    cluster.fails(1, SourceKind::Haproxy, FailureKind::Refused);
    let down = finding(&cluster, "H1", "rabbit-node2");
    assert_eq!(
        (down.severity, down.title.as_str()),
        (Severity::Warning, title)
    );
    assert_eq!(down.causes, causes);
    let answer = is_answered.then(|| "service rabbit-node2 haproxy start".to_owned());
    assert_eq!(down.command(), answer);
}

#[test]
fn unreadable_stats_page_does_not_mean_that_haproxy_is_down() {
    for kind in [
        FailureKind::Unauthorized,
        FailureKind::Tls,
        FailureKind::Absent,
    ] {
        let mut cluster = without_ssh();
        cluster.fails(1, SourceKind::Haproxy, kind);
        assert!(!has(&cluster, "H1"), "{kind}");
        assert!(has(&cluster, "S1"), "{kind}");
    }
}

fn roots(cluster: &Scene) -> Vec<(String, String)> {
    let found = found(cluster).into_iter();
    let roots = found.filter(|finding| finding.consequence_of.is_none());
    roots.map(|root| (root.id, root.subject.name())).collect()
}

/// The backend comes first, with its cause; the servers are listed below it.
#[test]
fn the_last_servers_are_listed_below_their_empty_backend() {
    let pair = |id: &str, on: &str| (id.to_owned(), on.to_owned());
    for status in ["DOWN", "MAINT", "DRAIN"] {
        let mut cluster = healthy();
        both(&mut cluster, &all_are(status));
        assert_eq!(
            roots(&cluster),
            [pair("D4", "rabbit-node1"), pair("D4", "rabbit-node2")],
            "{status}"
        );
    }
    // The other load balancer still has usable servers, so this fault does not explain them.
    let mut cluster = healthy();
    cluster.sees(0, Payload::Haproxy(all_are("DOWN")));
    assert!(roots(&cluster).contains(&pair("D2", "mq-node1")));
}

/// If no member is left, that is the root cause.
#[test]
fn empty_backend_is_a_consequence_of_stopped_members() {
    let mut cluster = healthy();
    for number in 0..3 {
        cluster.service_stopped(number);
    }
    for number in 0..3 {
        cluster.fails(number, SourceKind::Management, FailureKind::Refused);
    }
    both(&mut cluster, &all_are("DOWN"));
    let all = found(&cluster);
    assert_eq!(all[0].id, "N5", "{all:#?}");
    assert!(all[0].consequences.contains(&"D4".to_owned()));
    let ids: Vec<String> = roots(&cluster).into_iter().map(|(id, _)| id).collect();
    assert!(!ids.contains(&"D4".to_owned()) && !ids.contains(&"S2".to_owned()));
}

/// Its port accepts connections but never answers, and keepalived's `killall -0` still finds the
/// process.
#[test]
fn haproxy_that_stays_unresponsive_is_reported_as_hung() {
    let mut cluster = healthy();
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Mute);
    assert!(!has(&cluster, "H1"), "it may be slow");
    cluster.passes(Duration::from_secs(10));
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Mute);
    cluster.sees(0, Payload::Services(services(0)));
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Held)));
    let hangs = finding(&cluster, "H1", "rabbit-node1");
    assert_eq!(hangs.severity, Severity::Critical);
    assert_eq!(
        hangs.title,
        "HAProxy hangs on rabbit-node1, which holds the VIP"
    );
    let answer = "service rabbit-node1 haproxy restart".to_owned();
    assert_eq!(hangs.command(), Some(answer));
    assert!(!has(&cluster, "S1"), "it is reported once");
    // Clients are served, so only its page hangs.
    let served = CanaryReport::default();
    for target in ["rabbit-node1", "vip"] {
        let mut serving = cluster.clone();
        serving.model.apply(Observation {
            source: SourceId::new(SourceKind::Canary, HostName::parse(target).unwrap()),
            at: serving.now,
            took: Duration::ZERO,
            outcome: Ok(Payload::Canary(served.clone())),
        });
        assert!(!has(&serving, "H1"), "{target}");
    }
    // An HAProxy that answers again is no longer reported as hung.
    cluster.sees(0, Payload::Haproxy(balancer(&[])));
    assert!(!has(&cluster, "H1"));
}
