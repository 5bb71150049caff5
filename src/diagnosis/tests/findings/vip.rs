//! Checks the table "A VIP" row by row: what two hosts list and report about keepalived, and the
//! verdict with its cause.

use crate::pair::{Pair, VIP, instance, ip, name, weighed};
use rmqtop_diagnosis::Severity;
use rmqtop_model::{
    AddressReport, Dad, Daemon, FailureKind, HostEntry, HostName, InterfaceState, Model, Moment,
    Observation, Payload, Shown, SourceFailure, SourceId, SourceKind, UnitState, ViewScope,
    VipVerdict, VrrpConfig, VrrpInstance, VrrpReport,
};
use rmqtop_testkit::cluster;
use rmqtop_testkit::scene::{self, Vip};
use rstest::rstest;
use std::time::Duration;

const OTHER: &str = "fd00::200";

#[test]
fn a_keepalived_outside_its_service_counts_as_running() {
    let (model, now) = Pair::well().daemon(1, Daemon::ByHand).model();
    let vip = model.vip(ip(VIP), now);
    let line = "keepalived runs on lb2 outside its service";
    assert!(
        vip.evidence.contains(&line.to_owned()),
        "{:?}",
        vip.evidence
    );
}

#[rstest]
#[case::as_configured(Pair::well())]
#[case::started_by_hand(Pair::well().daemon(1, Daemon::ByHand))]
#[case::files_unreadable(Pair::well().report(1, |r| r.config = Err(SourceFailure::new(FailureKind::Server, "x"))))]
#[case::written_in_an_unknown_way(Pair::well().report(1, |r| r.config = Ok(VrrpConfig { instances: Vec::new(), gaps: vec![Shown::new("x")] })))]
#[case::no_longer_in_fault(
    Pair::well().config(1, |i| i.checks = weighed(0)).log(1, &["(VI_1) Entering FAULT STATE", "VRRP_Script(chk) succeeded", "(VI_1) Entering BACKUP STATE"])
)]
#[case::successful_on_reload(
    Pair::well().config(1, |i| i.checks = weighed(0)).log(1, &["VRRP_Script(chk) considered successful on reload"])
)]
#[case::nopreempt(Pair::well().held_by(&[1]).config(0, |i| i.nopreempt = true))]
#[case::moved_for_a_dead_haproxy({
    let mut pair = Pair::well().held_by(&[1]);
    pair.haproxy[0] = UnitState::Failed;
    pair
})]
#[case::on_the_others_loopback({
    let mut pair = Pair::well();
    pair.lists[1].push((VIP, "lo", Dad::Settled));
    pair
})]
fn healthy_pair_raises_no_finding(#[case] pair: Pair) {
    assert_eq!(pair.verdict(), VipVerdict::Ok);
    assert_eq!(pair.finding(), None);
}

#[test]
fn two_instances_can_have_their_masters_on_different_hosts() {
    let mut pair = Pair::well();
    pair.vips.push(ip(OTHER));
    for host in 0..2 {
        let second = VrrpInstance {
            name: Shown::new("VI_2"),
            priority: Some([50, 100][host]),
            addresses: vec![ip(OTHER)],
            ..instance(host)
        };
        pair = pair.report(host, |report| {
            report.config.as_mut().unwrap().instances.push(second);
        });
    }
    pair.lists[1].push((OTHER, "eth0", Dad::Settled));
    let (model, now) = pair.model();
    let seen: Vec<_> = model
        .vips(now)
        .into_iter()
        .map(|vip| (vip.verdict, vip.holders, vip.expected))
        .collect();
    let at = |host| (VipVerdict::Ok, vec![name(host)], Some(name(host)));
    assert_eq!(seen, [at(0), at(1)]);
    assert!(rmqtop_testkit::reported(&model, now).is_empty());
}

#[rstest]
#[case::stopped(Pair::well().daemon(1, Daemon::Inactive), "keepalived is stopped on lb2")]
#[case::failed(Pair::well().daemon(1, Daemon::Failed), "keepalived is failed on lb2")]
#[case::starting(Pair::well().daemon(1, Daemon::Starting), "keepalived is starting on lb2")]
#[case::stopping(Pair::well().daemon(1, Daemon::Stopping), "keepalived is stopping on lb2")]
#[case::other_addresses(Pair::well().config(1, |i| i.addresses.clear()), "no VRRP instance on lb2 has 192.168.0.200")]
#[case::link_down(Pair::well().report(1, |r| { r.links.insert(Shown::new("eth0"), InterfaceState::Down); }), "eth0 is down on lb2, which puts VI_1 in FAULT")]
#[case::no_such_link(Pair::well().config(1, |i| i.interface = Some(Shown::new("ens3"))), "lb2 has no interface ens3, on which VI_1 is to run")]
#[case::duplicate({
    let mut pair = Pair::well();
    pair.lists[1].push((VIP, "eth0", Dad::Failed));
    pair
}, "on lb2 the address is dadfailed (another host has it)")]
#[case::check_failed(
    Pair::well().config(1, |i| i.checks = weighed(0)).log(1, &["VRRP_Script(chk) failed (exited with status 1)", "(VI_1) Entering FAULT STATE"]),
    "VI_1 is in FAULT on lb2: its check chk failed (\"VRRP_Script(chk) failed (exited with status 1)\")"
)]
#[case::check_failed_and_no_more_is_logged(
    Pair::well().config(1, |i| i.checks = weighed(0)).log(1, &["VRRP_Script(chk) timed_out"]),
    "VI_1 is in FAULT on lb2: its check chk failed (\"VRRP_Script(chk) timed_out\")"
)]
#[case::unsuccessful_on_reload(
    Pair::well().config(1, |i| i.checks = weighed(0)).log(1, &["(VI_1) Entering FAULT STATE", "VRRP_Script(chk) considered unsuccessful on reload"]),
    "VI_1 is in FAULT on lb2: its check chk failed (\"VRRP_Script(chk) considered unsuccessful on reload\")"
)]
#[case::in_fault(
    Pair::well().config(1, |i| i.checks = weighed(-10)).log(1, &["VRRP_Script(chk) failed (exited with status 1)", "(VI_1) Entering FAULT STATE"]),
    "VI_1 is in FAULT on lb2"
)]
fn reports_why_there_is_no_standby(#[case] pair: Pair, #[case] cause: &str) {
    assert_eq!(pair.verdict(), VipVerdict::NoStandby);
    let causes = vec![cause.to_owned()];
    assert_eq!(
        pair.finding(),
        Some(("V1".into(), Severity::Warning, causes))
    );
}

#[rstest]
#[case::all_stopped(Pair::well().daemon(0, Daemon::Inactive).daemon(1, Daemon::Failed), &["keepalived is stopped on lb1 and lb2"])]
#[case::blank(Pair::well().blank(0).blank(1), &["there is no keepalived.conf on lb1 and lb2"])]
#[case::active_everywhere(Pair::well(), &["cause not known; next: `journalctl -t Keepalived_vrrp` on lb1 and lb2"])]
#[case::starting(Pair::well().daemon(0, Daemon::Starting), &["keepalived is starting on lb1", "cause not known; next: `journalctl -t Keepalived_vrrp` on lb2"])]
#[case::nowhere(Pair::well().config(0, |i| i.addresses.clear()).config(1, |i| i.addresses.clear()), &["no VRRP instance of any host has 192.168.0.200"])]
#[case::links_down(
    Pair::well()
        .report(0, |r| { r.links.insert(Shown::new("eth0"), InterfaceState::Down); })
        .report(1, |r| { r.links.insert(Shown::new("eth0"), InterfaceState::Down); }),
    &["eth0 is down on lb1, which puts VI_1 in FAULT", "eth0 is down on lb2, which puts VI_1 in FAULT"]
)]
#[case::checks_fail(
    Pair::well()
        .config(0, |i| i.checks = weighed(0))
        .config(1, |i| i.checks = weighed(0))
        .log(0, &["VRRP_Script(chk) succeeded", "VRRP_Script(chk) failed (exited with status 1)", "(VI_1) Entering FAULT STATE"])
        .log(1, &["(VI_1) Entering FAULT STATE (init)"]),
    &[
        "VI_1 is in FAULT on lb1: its check chk failed (\"VRRP_Script(chk) failed (exited with status 1)\")",
        "VI_1 is in FAULT on lb2",
    ]
)]
#[case::removed_by_hand(
    Pair::well().log(0, &["(VI_1) Entering MASTER STATE"]).daemon(1, Daemon::Inactive),
    &["VI_1 is MASTER on lb1 without the address: someone removed it from eth0", "keepalived is stopped on lb2"]
)]
fn reports_why_no_host_holds_the_vip(#[case] pair: Pair, #[case] causes: &[&str]) {
    let pair = pair.held_by(&[]);
    assert_eq!(pair.verdict(), VipVerdict::None);
    let causes = causes.iter().map(|cause| (*cause).to_owned()).collect();
    assert_eq!(
        pair.finding(),
        Some(("D6".into(), Severity::Critical, causes))
    );
}

#[rstest]
#[case::standby(Pair::well().daemon(1, Daemon::Inactive), Some("service lb2 keepalived start"))]
#[case::all(Pair::well().held_by(&[]).daemon(0, Daemon::Inactive).daemon(1, Daemon::Failed), Some("service lb1 keepalived start"))]
// keepalived could not start without a configuration.
#[case::blank(Pair::well().held_by(&[]).blank(0).blank(1), Some("vip-deploy"))]
// The current MASTER would not yield to a second keepalived.
#[case::not_the_cause(
    Pair::well().held_by(&[]).log(0, &["(VI_1) Entering MASTER STATE"]).daemon(1, Daemon::Inactive),
    None
)]
fn offers_a_runbook_to_start_a_stopped_keepalived(
    #[case] pair: Pair,
    #[case] answer: Option<&str>,
) {
    assert_eq!(pair.answer().as_deref(), answer);
}

#[rstest]
#[case("eth0", Dad::Tentative, "tentative (not yet known to be free) on eth0")]
#[case("eth0", Dad::Failed, "dadfailed (another host has it) on eth0")]
#[case("lo", Dad::Settled, "a loopback address on lo")]
fn a_listed_but_unusable_address_is_not_held(
    #[case] interface: &'static str,
    #[case] dad: Dad,
    #[case] why: &str,
) {
    let mut pair = Pair::well().held_by(&[]);
    pair.lists[0].push((VIP, interface, dad));
    let (model, now) = pair.model();
    let vip = model.vip(ip(VIP), now);
    assert_eq!(vip.verdict, VipVerdict::None);
    assert_eq!(vip.unusable, [(name(0), why.to_owned())]);
    let line = format!("lb1 lists the address but cannot use it: it is {why}");
    assert!(vip.evidence.contains(&line), "{:?}", vip.evidence);
}

#[rstest]
#[case::router_id(Pair::well().config(1, |i| i.router_id = Some(52)), &["virtual_router_id differs: 51 and 52"])]
#[case::one_unicast(
    Pair::well().config(0, |i| i.peers = Some(vec![ip("10.0.0.11")])),
    &["one host sends to unicast_peer, the other to multicast"]
)]
#[case::wrong_peer(
    Pair::well()
        .config(0, |i| i.peers = Some(vec![ip("10.0.0.99")]))
        .config(1, |i| i.peers = Some(vec![ip("10.0.0.10")])),
    &["unicast_peer on lb1 does not name lb2"]
)]
#[case::left_behind(
    Pair::well().daemon(1, Daemon::Inactive),
    &["lb2 has the address although keepalived is stopped there: it was added by hand, or left behind"]
)]
#[case::added_by_hand(
    Pair::well().config(1, |i| i.addresses.clear()),
    &["lb2 has the address although no VRRP instance there has it: it was added by hand"]
)]
#[case::added_beside_a_backup(
    Pair::well().log(1, &["(VI_1) Entering BACKUP STATE"]),
    &["lb2 has the address although keepalived is BACKUP there: it was added by hand; next: `ip addr del` it on lb2"]
)]
#[case::not_known(
    Pair::well(),
    &["cause not known; next: check whether VRRP arrives (`tcpdump -ni any ip proto 112` on lb1 and lb2): a firewall drops it, or keepalived hangs on one of them; and compare their authentication"]
)]
fn reports_why_both_hosts_hold_the_vip(#[case] pair: Pair, #[case] causes: &[&str]) {
    let pair = pair.held_by(&[0, 1]);
    assert_eq!(pair.verdict(), VipVerdict::Split);
    let causes = causes.iter().map(|cause| (*cause).to_owned()).collect();
    assert_eq!(
        pair.finding(),
        Some(("D18".into(), Severity::Critical, causes))
    );
}

#[rstest]
#[case::no_check(Pair::well(), "VI_1 on lb1 does not track an HAProxy check")]
#[case::weight_too_small(
    Pair::well().config(0, |i| i.checks = weighed(-50)),
    "with every check failed lb1 still has priority 50, not below 50: the weights (chk -50) are too small"
)]
#[case::weight_that_moves_it(
    Pair::well().config(0, |i| i.checks = weighed(-51)),
    "cause not known; next: `journalctl -t Keepalived_vrrp` on lb1 and lb2"
)]
#[case::check_that_faults(Pair::well().config(0, |i| i.checks = weighed(0)), "cause not known; next: `journalctl -t Keepalived_vrrp` on lb1 and lb2")]
#[case::backup_waits(
    Pair::well().config(0, |i| i.checks = weighed(-51)).config(1, |i| i.nopreempt = true),
    "nopreempt keeps lb2 from taking it back"
)]
fn reports_why_the_vip_stays_where_haproxy_is_down(#[case] mut pair: Pair, #[case] cause: &str) {
    pair.haproxy[0] = UnitState::Failed;
    assert_eq!(pair.verdict(), VipVerdict::WrongHolder);
    let causes = vec![cause.to_owned()];
    assert_eq!(
        pair.finding(),
        Some(("V2".into(), Severity::Warning, causes))
    );
}

#[test]
fn vip_belongs_on_the_higher_priority_host_that_preempts() {
    let pair = Pair::well().held_by(&[1]);
    assert_eq!(pair.verdict(), VipVerdict::WrongHolder);
    let pair = pair.config(1, |i| i.checks = weighed(60));
    assert_eq!(pair.verdict(), VipVerdict::Ok, "110 is above 100");
}

const IF_WELL: &str = "by priority it belongs on lb1 if its checks pass";

/// The second host holds it, but the first has the higher priority while its check passes.
fn less_if_failed() -> Pair {
    Pair::well()
        .held_by(&[1])
        .config(0, |i| i.checks = weighed(-60))
}

#[rstest]
#[case::not_known(less_if_failed(), VipVerdict::Ok, Some(IF_WELL))]
#[case::passes(
    less_if_failed().log(0, &["VRRP_Script(chk) succeeded"]),
    VipVerdict::WrongHolder,
    Some("lb1 has priority 100, above 50 of lb2, and preempts")
)]
#[case::fails(less_if_failed().log(0, &["VRRP_Script(chk) failed (exited with status 1)"]), VipVerdict::Ok, None)]
#[case::holder_may_have_more(
    Pair::well().held_by(&[1]).config(0, |i| i.priority = Some(200)).config(1, |i| i.checks = weighed(60)),
    VipVerdict::WrongHolder,
    Some("lb1 has priority 200, above 50 to 110 of lb2, and preempts")
)]
#[case::waits(
    Pair::well().held_by(&[1]).config(0, |i| i.preempt_delay = Duration::from_secs(300)),
    VipVerdict::Ok,
    Some("by priority it belongs on lb1, which takes it back after its preempt_delay of 300 s")
)]
#[case::waits_in_vain(
    Pair::well().held_by(&[1]).config(0, |i| {
        i.preempt_delay = Duration::from_secs(300);
        i.initial_state = Some(Shown::new("MASTER"));
    }),
    VipVerdict::WrongHolder,
    Some("lb1 has priority 100, above 50 of lb2, and preempts")
)]
#[case::nopreempt(
    Pair::well().held_by(&[1]).config(0, |i| i.nopreempt = true),
    VipVerdict::Ok,
    Some("by priority it belongs on lb1, which does not take it back (nopreempt)")
)]
fn verdict_uses_what_is_known_about_the_priorities(
    #[case] pair: Pair,
    #[case] verdict: VipVerdict,
    #[case] why: Option<&str>,
) {
    let (model, now) = pair.model();
    let vip = model.vip(ip(VIP), now);
    assert_eq!(vip.verdict, verdict, "{:?}", vip.evidence);
    let said = vip.evidence.iter().find(|line| line.contains("priority"));
    assert_eq!(said.map(String::as_str), why);
}

/// The second host could take over; whether a third could is unknown.
#[rstest]
#[case::where_it_is_not(Some(AddressReport::default()), VipVerdict::Ok)]
#[case::which_may_hold_it_too(None, VipVerdict::Unknown)]
fn doubt_about_a_third_host_does_not_hide_a_known_standby(
    #[case] addresses: Option<AddressReport>,
    #[case] verdict: VipVerdict,
) {
    let pair = Pair::well();
    let (mut model, now) = pair.model();
    let third = HostName::parse("lb3").unwrap();
    let entry = HostEntry {
        name: third.clone(),
        machine: third.clone(),
        ..model.inventory.hosts[1].clone()
    };
    model.inventory.hosts.push(entry);
    let absent = VrrpReport {
        daemon: Daemon::NotFound,
        ..pair.vrrp[1].clone().unwrap()
    };
    let vrrp = (SourceKind::Keepalived, Payload::Keepalived(absent));
    let addresses = addresses.map(|report| (SourceKind::Vip, Payload::Vip(report)));
    for (kind, payload) in [vrrp].into_iter().chain(addresses) {
        model.apply(Observation {
            source: SourceId::new(kind, third.clone()),
            at: now,
            took: Duration::ZERO,
            outcome: Ok(payload),
        });
    }
    let vip = model.vip(ip(VIP), now);
    assert_eq!(vip.verdict, verdict, "{:?}", vip.evidence);
    assert_eq!(vip.standbys, [name(1)]);
}

#[rstest]
#[case::no_such_service(
    Pair::well().daemon(1, Daemon::NotFound),
    "keepalived on lb2 is not installed, or its service has another name (set services.keepalived)"
)]
#[case::no_ssh({
    let mut pair = Pair::well();
    pair.mute.push(1);
    pair
}, "lb2 cannot be queried over SSH")]
fn an_uncertain_standby_is_not_a_fault(#[case] pair: Pair, #[case] cause: &str) {
    assert_eq!(pair.verdict(), VipVerdict::Unknown);
    let causes = vec![cause.to_owned()];
    assert_eq!(
        pair.finding(),
        Some(("V3".into(), Severity::Unknown, causes))
    );
}

/// Nothing on the second host answers this machine.
fn silent() -> (Model, Moment) {
    let (mut model, now) = Pair::well().model();
    for kind in [
        SourceKind::Vip,
        SourceKind::Services,
        SourceKind::Keepalived,
    ] {
        model.apply(Observation {
            source: SourceId::new(kind, name(1)),
            at: now,
            took: Duration::ZERO,
            outcome: Err(SourceFailure::new(FailureKind::Timeout, "no answer")),
        });
    }
    (model, now)
}

/// The path from here to the host may be cut while the two hosts can still reach each other.
#[test]
fn host_unreachable_only_from_here_may_still_take_over() {
    let (model, now) = silent();
    let vip = model.vip(ip(VIP), now);
    assert_eq!(vip.verdict, VipVerdict::Unknown);
    let line = "lb2 does not answer from here: whether it could take over is not known";
    assert!(
        vip.evidence.contains(&line.to_owned()),
        "{:?}",
        vip.evidence
    );
}

#[test]
fn host_that_its_peers_cannot_see_either_cannot_take_over() {
    let mut cluster = super::healthy();
    cluster.others_see_stopped(1).host_silent(1);
    let vip = cluster.model.vips(cluster.now).remove(0);
    assert_eq!(vip.verdict, VipVerdict::NoStandby);
    let line =
        "rabbit-node2 does not answer, and its peers do not see it either: it cannot take over";
    assert!(
        vip.evidence.contains(&line.to_owned()),
        "{:?}",
        vip.evidence
    );
    // Until net_ticktime expires, the peers cannot report it, but they are waiting for a member.
    let mut cluster = super::healthy();
    cluster.host_silent(1);
    for number in [0, 2] {
        let mut own = scene::view(number, super::VERSION, &[]);
        own.nodes.retain(|row| row.name == cluster::node(number));
        own.scope = ViewScope::Itself;
        cluster.sees(number, Payload::Management(own));
    }
    let vip = cluster.model.vips(cluster.now).remove(0);
    assert_eq!(vip.verdict, VipVerdict::NoStandby);
}

#[test]
fn no_standby_is_not_reported_right_after_a_move() {
    let mut cluster = super::healthy();
    cluster.sees(
        1,
        Payload::Keepalived(scene::keepalived(1, Daemon::Inactive)),
    );
    cluster.sees(0, Payload::Vip(scene::addresses(0, Vip::Absent)));
    cluster.passes(Duration::from_secs(3));
    cluster.sees(0, Payload::Vip(scene::addresses(0, Vip::Held)));
    assert_eq!(super::ids(&cluster), vec![], "node2 was last asked before");
    cluster.passes(Duration::from_secs(2));
    for number in 0..2 {
        cluster.sees(number, Payload::Services(scene::services(number)));
    }
    cluster.sees(0, Payload::Keepalived(scene::keepalived(0, Daemon::Active)));
    cluster.sees(
        1,
        Payload::Keepalived(scene::keepalived(1, Daemon::Inactive)),
    );
    assert_eq!(
        super::ids(&cluster),
        vec![super::is("V1", Severity::Warning, VIP)]
    );
}
