//! What cannot work for an operator who reaches the hosts only through SSH.

use crate::begin;
use rmqtop_model::Failing;
use rmqtop_runbooks::Action;
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;

/// Even if something answers at the address of the VIP.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drill_is_refused_if_the_vip_is_reached_through_ssh() {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let mut engine = demo.engine();
    let hosts = engine.cluster.inventory.hosts.iter();
    engine.cluster.via_ssh = hosts.map(|host| host.name.clone()).collect();
    let mode = Failing::Keepalived;
    let refusal = engine.plan(&Action::VipDrill { mode }).await.unwrap_err();
    assert!(refusal.reason.contains("only through SSH"), "{refusal}");
}
