//! A VIP whose holder is unknown because no SSH is configured: probes from this machine decide the
//! severity.

use crate::balancers::{finding, with};
use crate::{VERSION, found, ids, is};
use rmqtop_diagnosis::Severity;
use rmqtop_model::{
    Access, FailureKind, Observation, Payload, SourceFailure, SourceId, SourceKind,
};
use rmqtop_testkit::cluster::{self, VIP};
use rmqtop_testkit::scene::{Scene, view};
use std::time::Duration;

/// Only the management API and HAProxy's statistics pages can be queried.
pub(crate) fn without_ssh(open: Option<bool>) -> Scene {
    let mut cluster = Scene::unseen();
    for host in &mut cluster.model.inventory.hosts {
        host.access = Access::None;
    }
    for member in 0..3 {
        cluster.sees(member, Payload::Management(view(member, VERSION, &[])));
        for kind in [SourceKind::Services, SourceKind::Vip] {
            cluster.fails(member, kind, FailureKind::NotConfigured);
        }
    }
    for member in 0..2 {
        cluster.fails(member, SourceKind::Keepalived, FailureKind::NotConfigured);
        let report = with(|report| report.vips_open = open);
        cluster.sees(member, Payload::Haproxy(report));
    }
    cluster
}

#[test]
fn a_vip_that_accepts_clients_raises_no_alarm() {
    let cluster = without_ssh(Some(true));
    assert_eq!(ids(&cluster), vec![is("V3", Severity::Info, VIP)]);
    let cluster = without_ssh(None);
    assert_eq!(ids(&cluster), vec![is("V3", Severity::Unknown, VIP)]);
}

#[test]
fn a_vip_that_accepts_no_clients_is_critical() {
    let mut cluster = without_ssh(Some(false));
    assert_eq!(ids(&cluster), vec![is("V3", Severity::Critical, VIP)]);
    let impact = &found(&cluster)[0].impact;
    assert_eq!(
        *impact,
        ["clients cannot connect: 192.168.0.200 accepts no connections"]
    );
    // The other load balancer was probed while the VIP was moving.
    let report = with(|report| report.vips_open = Some(true));
    cluster.sees(1, Payload::Haproxy(report));
    assert_eq!(ids(&cluster), vec![is("V3", Severity::Info, VIP)]);
}

#[test]
fn down_load_balancer_explains_a_vip_that_accepts_no_clients() {
    let mut cluster = without_ssh(Some(false));
    cluster.passes(Duration::from_secs(30));
    for member in 0..3 {
        cluster.sees(member, Payload::Management(view(member, VERSION, &[])));
    }
    let report = with(|report| report.vips_open = Some(false));
    cluster.sees(1, Payload::Haproxy(report));
    cluster.model.apply(Observation {
        source: SourceId::new(SourceKind::Haproxy, cluster::host(0)),
        at: cluster.now,
        took: Duration::ZERO,
        outcome: Err(SourceFailure {
            vips_open: Some(false),
            ..SourceFailure::new(FailureKind::Refused, "refused")
        }),
    });
    let root = finding(&cluster, "H1", "rabbit-node1");
    assert_eq!(root.severity, Severity::Critical);
    let vip = finding(&cluster, "V3", VIP);
    assert_eq!(
        vip.consequence_of.map(|root| root.id).as_deref(),
        Some("H1")
    );
}
