//! HAProxy fails and the VIP is affected: a check script stops keepalived, or the holder has no
//! server left.

use super::*;
use crate::pair;
use rstest::rstest;

const STORY: &str = "HAProxy exited on rabbit-node2, and keepalived stopped 6.0 s later";

/// On the standby, HAProxy failed 100 s after boot, and keepalived stopped at this time.
fn both_down(stopped_ms: Option<u64>, checks: usize) -> Scene {
    let mut cluster = healthy();
    let report = ServiceReport {
        haproxy: Some(UnitState::Failed),
        haproxy_changed: Some(Duration::from_secs(100)),
        ..services(1)
    };
    cluster.sees(1, Payload::Services(report));
    cluster.fails(1, SourceKind::Haproxy, FailureKind::Refused);
    let mut report = keepalived(1, Daemon::Inactive);
    report.changed = stopped_ms.map(Duration::from_millis);
    let instance = &mut report.config.as_mut().unwrap().instances[0];
    instance.checks = pair::weighed(10);
    instance.checks.truncate(checks);
    cluster.sees(1, Payload::Keepalived(report));
    cluster
}

#[test]
fn keepalived_stopping_after_haproxy_is_one_fault() {
    let found = found(&both_down(Some(106_000), 1));
    let roots: Vec<&FindingReport> = found.iter().filter(|it| it.counts()).collect();
    assert_eq!(roots.len(), 1, "{found:#?}");
    assert_eq!(roots[0].id, "H1");
    assert_eq!(roots[0].consequences, ["V1"]);
    assert_eq!(roots[0].causes.last().unwrap(), STORY);
}

#[rstest]
#[case::before_haproxy(Some(90_000), 1)]
#[case::by_the_same_command(Some(100_100), 1)]
#[case::much_later(Some(400_000), 1)]
#[case::without_a_check(Some(106_000), 0)]
#[case::time_not_known(None, 1)]
fn unrelated_stops_are_two_faults(#[case] stopped_ms: Option<u64>, #[case] checks: usize) {
    let found = found(&both_down(stopped_ms, checks));
    let roots = found.iter().filter(|it| it.counts());
    assert_eq!(
        roots.map(|it| it.id.as_str()).collect::<Vec<_>>(),
        ["H1", "V1"]
    );
    let mut causes = found.iter().flat_map(|it| &it.causes);
    assert!(!causes.any(|cause| cause.contains("check script")));
}

#[test]
fn a_lost_vip_has_the_story_as_its_cause_and_stays_critical() {
    let mut cluster = both_down(Some(106_000), 1);
    cluster.sees(0, Payload::Keepalived(keepalived(0, Daemon::Inactive)));
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.passes(Duration::from_secs(1));
    let lost = found(&cluster)
        .into_iter()
        .find(|it| it.id == "D6")
        .unwrap();
    assert!(lost.counts() && lost.severity == Severity::Critical);
    assert_eq!(lost.causes[0], STORY);
}

#[rstest]
#[case::standby_has_a_server(&[0, 1], None, Some("vip-move --to rabbit-node2"))]
#[case::in_a_backend_of_another_name(&[0, 1], Some("other"), Some("vip-move --to rabbit-node2"))]
#[case::standby_has_none(&[0, 1, 2], None, None)]
fn a_holder_without_servers_offers_to_move_the_vip(
    #[case] down: &[usize],
    #[case] renamed: Option<&str>,
    #[case] command: Option<&str>,
) {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Haproxy(balancer(&[0, 1, 2])));
    let mut report = balancer(down);
    if let Some(name) = renamed {
        report.backends[0].name = Shown::new(name);
        let entry = cluster.model.inventory.hosts[1].balancer.as_mut();
        entry.unwrap().backend = Some(name.to_owned());
    }
    cluster.sees(1, Payload::Haproxy(report));
    let is_it = |it: &FindingReport| it.id == "D4" && it.subject.name() == "rabbit-node1";
    let none = found(&cluster).into_iter().find(is_it).unwrap();
    assert_eq!(none.command().as_deref(), command);
}
