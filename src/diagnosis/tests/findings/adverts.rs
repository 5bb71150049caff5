//! What captured adverts and firewalls say about a VIP.

use super::*;
use rmqtop_diagnosis::Linted;
use rmqtop_model::{Advert, Firewall, FirewallReport};
use rstest::rstest;

fn advert(cluster: &Scene, member: usize, priority: u8) -> Advert {
    let instance = cluster
        .model
        .instance(&host(member), VIP.parse().unwrap(), cluster.now);
    Advert {
        from: cluster.model.inventory.hosts[member].addresses[0],
        router_id: instance.unwrap().router_id.unwrap(),
        priority,
    }
}

fn lints(cluster: &Scene) -> Vec<&'static str> {
    let defects = Linted::of(&cluster.model, cluster.now).defects;
    let ids = defects.iter().map(|it| it.rule.id);
    ids.filter(|id| ["L17", "L19"].contains(id)).collect()
}

#[rstest]
#[case::as_configured(100, false)]
#[case::giving_up(0, false)]
#[case::from_another_file(77, true)]
fn a_priority_that_the_file_cannot_give_is_reported(#[case] priority: u8, #[case] is_odd: bool) {
    let mut cluster = healthy();
    let mut report = keepalived(0, Daemon::Active);
    report.config.as_mut().unwrap().instances[0].checks.clear();
    cluster.sees(0, Payload::Keepalived(report));
    let captured = vec![advert(&cluster, 0, priority)];
    cluster.sees(0, Payload::Adverts(captured));
    let finding = is_odd.then(|| is("D17", Severity::Warning, "rabbit-node1"));
    assert_eq!(ids(&cluster), Vec::from_iter(finding));
    assert_eq!(lints(&cluster), Vec::from_iter(is_odd.then_some("L17")));
    let mut changed = keepalived(0, Daemon::Active);
    changed.log.push(Shown::new("Reloading"));
    cluster
        .passes(Duration::from_secs(1))
        .sees(0, Payload::Keepalived(changed));
    assert_eq!(ids(&cluster), [], "the capture is older than the reload");
}

#[rstest]
#[case::now(&["(VI_1) Entering BACKUP STATE", "(VI_1) received an invalid passwd!"], true)]
#[case::in_an_earlier_split(&["(VI_1) received an invalid passwd!", "(VI_1) Entering BACKUP STATE"], false)]
fn a_rejected_advert_is_the_cause_of_a_split(#[case] log: &[&str], #[case] is_cause: bool) {
    let mut cluster = healthy();
    let mut standby = keepalived(1, Daemon::Active);
    let log = log.iter().chain(&["(VI_1) Entering MASTER STATE"]);
    standby.log = log.map(|line| Shown::new(line)).collect();
    cluster.sees(1, Payload::Keepalived(standby));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    cluster.passes(Duration::from_secs(2));
    let causes = &found(&cluster)[0].causes;
    assert_eq!(causes[0].contains("invalid passwd"), is_cause, "{causes:?}");
}

#[rstest]
#[case::they_arrive(
    true,
    "cause not known: the adverts of rabbit-node1 arrive at the network interface of rabbit-node2"
)]
#[case::they_do_not(false, "the adverts of rabbit-node1 do not reach rabbit-node2")]
fn captures_show_where_adverts_are_lost(#[case] arrive: bool, #[case] cause: &str) {
    let mut cluster = healthy();
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    cluster.passes(Duration::from_secs(2));
    assert!(found(&cluster)[0].causes[0].starts_with("cause not known"));
    let (high, low) = (advert(&cluster, 0, 100), advert(&cluster, 1, 50));
    cluster.sees(0, Payload::Adverts(vec![high, low]));
    cluster.sees(
        1,
        Payload::Adverts([low].into_iter().chain(arrive.then_some(high)).collect()),
    );
    let first = &found(&cluster)[0];
    assert!(
        first.id == "D18" && first.causes[0].starts_with(cause),
        "{first:#?}"
    );
}

#[rstest]
#[case::the_holder_blocks(0, false, true)]
#[case::a_rule_may_admit_it(0, true, false)]
#[case::the_standby_evidently_hears(1, false, false)]
fn a_firewall_without_vrrp_is_reported(
    #[case] member: usize,
    #[case] may_admit_vrrp: bool,
    #[case] is_reported: bool,
) {
    let mut cluster = healthy();
    let report = FirewallReport {
        program: Some(Firewall::Iptables),
        may_admit_vrrp,
        ..FirewallReport::default()
    };
    cluster.sees(member, Payload::Firewall(report));
    assert_eq!(
        lints(&cluster),
        Vec::from_iter(is_reported.then_some("L19"))
    );
}
