//! Who holds the VIP: no host, two hosts, the wrong one, or a host that cannot be queried.

use super::*;

#[test]
fn dead_holder_yields_no_standby_but_never_no_holder() {
    let mut cluster = healthy();
    cluster.passes(Duration::from_secs(1)).host_silent(0);
    assert_eq!(
        verdict(&cluster),
        VipVerdict::Unknown,
        "the other has not taken over yet"
    );
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    assert_eq!(
        verdict(&cluster),
        VipVerdict::Unknown,
        "only the path from here may be cut"
    );
    cluster.others_see_stopped(0);
    assert_eq!(verdict(&cluster), VipVerdict::NoStandby);
}

#[test]
fn a_stopped_keepalived_leaves_no_standby() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Keepalived(keepalived(0, Daemon::Inactive)));
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    assert_eq!(verdict(&cluster), VipVerdict::NoStandby);
    assert_eq!(ids(&cluster), vec![is("V1", Severity::Warning, VIP)]);

    cluster.sees(1, Payload::Keepalived(keepalived(1, Daemon::Failed)));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Absent)));
    assert_eq!(verdict(&cluster), VipVerdict::None);
    cluster.passes(Duration::from_secs(1));
    assert_eq!(ids(&cluster), vec![is("D6", Severity::Critical, VIP)]);
}

#[test]
fn two_holders_are_a_split_and_a_lower_priority_holder_is_wrong() {
    let mut cluster = healthy();
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    assert_eq!(verdict(&cluster), VipVerdict::Split);
    cluster.passes(Duration::from_secs(1));
    assert_eq!(ids(&cluster), vec![is("D18", Severity::Critical, VIP)]);
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    assert_eq!(
        verdict(&cluster),
        VipVerdict::WrongHolder,
        "priority 100 would preempt 50"
    );
}

/// As in `rmqtop check`, which polls every host once.
#[test]
fn a_split_seen_on_the_first_poll_is_reported_at_once() {
    let mut cluster = Scene::unseen();
    for member in 0..2 {
        let held = addresses(member, Vip::Held);
        cluster.sees(member, Payload::Vip(held));
    }
    assert_eq!(verdict(&cluster), VipVerdict::Split);
    let findings = ids(&cluster);
    assert!(
        findings.contains(&is("D18", Severity::Critical, VIP)),
        "{findings:?}"
    );
}

/// `check` asks again after it has listened for adverts.
#[test]
fn a_split_is_no_handover_after_its_readings_have_aged() {
    let mut cluster = Scene::unseen();
    for _ in 0..2 {
        cluster.now = cluster.now.later(Duration::from_secs(10));
        for member in 0..2 {
            cluster.sees(member, Payload::Vip(addresses(member, Vip::Held)));
        }
    }
    assert!(ids(&cluster).contains(&is("D18", Severity::Critical, VIP)));
}

#[test]
fn a_handover_is_neither_a_split_nor_a_loss() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    assert_eq!(verdict(&cluster), VipVerdict::None);
    assert_eq!(ids(&cluster), vec![], "not yet worth an alarm");
    cluster.passes(Duration::from_millis(999));
    assert_eq!(ids(&cluster), vec![]);
    cluster.passes(Duration::from_millis(1));
    assert_eq!(ids(&cluster), vec![is("D6", Severity::Critical, VIP)]);
}

#[test]
fn unrelated_address_change_does_not_hide_a_lost_vip() {
    let mut cluster = healthy();
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.passes(Duration::from_secs(1));
    let mut other = addresses(1, Vip::Absent);
    other.addresses.pop();
    cluster.sees(1, Payload::Vip(other));
    assert_eq!(ids(&cluster), vec![is("D6", Severity::Critical, VIP)]);
}

/// A single fault is reported once.
#[test]
fn a_holder_without_haproxy_is_a_consequence_of_haproxy_being_down() {
    let mut cluster = healthy();
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Refused);
    let mut failed = services(0);
    failed.haproxy = Some(UnitState::Failed);
    cluster.sees(0, Payload::Services(failed));
    let all = rmqtop_testkit::reported(&cluster.model, cluster.now);
    let v2 = all.iter().find(|finding| finding.id == "V2").unwrap();
    assert_eq!(v2.consequence_of.as_ref().unwrap().id, "H1", "{all:#?}");
}

#[test]
fn wrong_holder_is_not_reported_until_daemons_are_polled_again() {
    let mut cluster = healthy();
    cluster.passes(Duration::from_secs(3));
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    cluster.passes(Duration::from_secs(2));
    assert_eq!(
        ids(&cluster),
        vec![],
        "keepalived on node1 was last seen active before the move"
    );
    for number in 0..2 {
        cluster.sees(number, Payload::Services(services(number)));
        cluster.sees(
            number,
            Payload::Keepalived(keepalived(number, Daemon::Active)),
        );
    }
    assert_eq!(ids(&cluster), vec![is("V2", Severity::Warning, VIP)]);
}

#[test]
fn source_that_was_not_polled_yet_causes_no_finding() {
    let cluster = Scene::unseen();
    assert_eq!(verdict(&cluster), VipVerdict::Unknown);
    assert_eq!(ids(&cluster), vec![]);
}

#[test]
fn host_that_cannot_be_queried_may_hold_the_vip() {
    let mut cluster = healthy();
    cluster.fails(0, SourceKind::Vip, FailureKind::Login);
    assert_eq!(verdict(&cluster), VipVerdict::Unknown);
    let mut cluster = healthy();
    cluster.fails(1, SourceKind::Vip, FailureKind::Login);
    assert_eq!(
        verdict(&cluster),
        VipVerdict::Unknown,
        "it may hold the address as well"
    );
}

#[test]
fn a_log_from_before_the_split_does_not_say_who_added_the_address() {
    let mut backup = keepalived(1, Daemon::Active);
    backup.log = vec![Shown::new("(VI_1) Entering BACKUP STATE")];
    let blames_hand = |scene: &Scene| found(scene)[0].causes.join("").contains("by hand");
    let second = Duration::from_secs(1);
    let mut scene = healthy();
    scene
        .sees(1, Payload::Keepalived(backup.clone()))
        .passes(second);
    scene
        .sees(1, Payload::Vip(addresses(1, Vip::Held)))
        .passes(second);
    assert!(!blames_hand(&scene));
    scene.sees(1, Payload::Keepalived(backup));
    assert!(blames_hand(&scene));
}
