//! Checks the forecast of what happens to a VIP if its holder has a fault, by the rules of VRRP.
//! The article's own priorities (100 and 50) and weight (10) cannot move it.

use crate::pair::{Pair, VIP, ip, name, weighed};
use rmqtop_model::{Failing, Takeover, VrrpInstance};
use rstest::rstest;
use std::time::Duration;

fn second(instance: &mut VrrpInstance) {
    instance.advert = Duration::from_secs(1);
    instance.skew = instance.advert;
    for check in &mut instance.checks {
        check.notices = Duration::from_secs(4);
    }
}

/// Both with the same check, which passes on the second host.
fn pair(weight: Option<i32>) -> Pair {
    let checks = |instance: &mut VrrpInstance| {
        instance.checks = weight.map_or_default(weighed);
        second(instance);
    };
    let pair = Pair::well().config(0, checks).config(1, checks);
    pair.log(1, &["VRRP_Script(chk) succeeded"])
}

/// Neither host preempts (`nopreempt`).
fn patient(weight: i32) -> Pair {
    let is_patient = |instance: &mut VrrpInstance| instance.nopreempt = true;
    pair(Some(weight))
        .config(0, is_patient)
        .config(1, is_patient)
}

/// The second host waits for (256 - 50) / 256 s, or with a weight of 60 for (256 - 110) / 256 s.
#[rstest]
#[case::said_so(Failing::Keepalived, pair(None), 0.804)]
#[case::three_adverts_are_missed(Failing::Host, pair(None), 3.804)]
#[case::a_fault_gives_it_up(Failing::Haproxy, patient(0), 4.804)]
#[case::less_priority_is_outvoted(Failing::Haproxy, pair(Some(60)), 7.57)]
fn predicts_which_host_takes_over_and_how_soon(
    #[case] failing: Failing,
    #[case] pair: Pair,
    #[case] seconds: f64,
) {
    let (model, now) = pair.model();
    let Takeover::By(host, within) = model.takeover(&name(0), ip(VIP), failing, now) else {
        panic!("{:?}", model.takeover(&name(0), ip(VIP), failing, now));
    };
    assert_eq!(host, name(1));
    assert!((within.as_secs_f64() - seconds).abs() < 0.01, "{within:?}");
}

#[rstest]
#[case::the_article(
    pair(Some(10)),
    "lb1 keeps priority 100 without HAProxy, and lb2 has 60"
)]
#[case::nobody_looks(pair(None), "keepalived on lb1 does not check HAProxy")]
#[case::it_waits_for_a_fault(
    patient(60),
    "lb2 does not take it from a host that lost priority (nopreempt)"
)]
fn predicts_that_the_vip_stays_when_haproxy_fails(#[case] pair: Pair, #[case] why: &str) {
    let (model, now) = pair.model();
    let takeover = model.takeover(&name(0), ip(VIP), Failing::Haproxy, now);
    assert_eq!(takeover, Takeover::Never(why.to_owned()));
}
