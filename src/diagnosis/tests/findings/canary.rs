//! Findings from the canary's handshakes: which layer blocks clients, and which results prove
//! nothing.

use super::*;
use rmqtop_cli::StatusReport;
use rmqtop_model::{CanaryReport, HostName, Observation, SourceFailure, SourceId};
use rstest::rstest;

const HANDSHAKE: Duration = Duration::from_millis(12);

/// Records the result of a handshake with this target.
fn tried(cluster: &mut Scene, kind: SourceKind, target: &str, met: Result<(), FailureKind>) {
    let report = CanaryReport {
        round_trip: None,
        connect: Some(Duration::from_micros(400)),
        took: HANDSHAKE,
        cluster_name: Some(Shown::new("my_rabbitmq_cluster")),
        version: Some(Shown::new(VERSION)),
        certificate: None,
    };
    let payload = if kind == SourceKind::DirectCanary {
        Payload::DirectCanary(report)
    } else {
        Payload::Canary(report)
    };
    cluster.model.apply(Observation {
        source: SourceId::new(kind, HostName::parse(target).unwrap()),
        at: cluster.now,
        took: HANDSHAKE,
        outcome: met
            .map(|()| payload)
            .map_err(|kind| SourceFailure::new(kind, format!("AMQP {target}: {kind}"))),
    });
}

/// A cluster with these handshake results: through the VIP, through each load balancer, and with
/// every broker.
pub(crate) fn after(
    vip: Result<(), FailureKind>,
    balancers: [Result<(), FailureKind>; 2],
    brokers: Result<(), FailureKind>,
) -> Scene {
    let mut cluster = healthy();
    for (number, met) in balancers.into_iter().enumerate() {
        tried(&mut cluster, SourceKind::Canary, host(number).as_str(), met);
    }
    tried(&mut cluster, SourceKind::Canary, "vip", vip);
    for number in 0..3 {
        let target = host(number);
        tried(
            &mut cluster,
            SourceKind::DirectCanary,
            target.as_str(),
            brokers,
        );
    }
    cluster
}

const SILENT: Result<(), FailureKind> = Err(FailureKind::Timeout);
const REFUSED: Result<(), FailureKind> = Err(FailureKind::Refused);
const MUTE: Result<(), FailureKind> = Err(FailureKind::Mute);

#[rstest]
#[case::all_is_well(after(Ok(()), [Ok(()); 2], Ok(())), &[])]
#[case::the_vip_leads_nowhere(after(SILENT, [Ok(()); 2], Ok(())), &[("D19", Severity::Critical, VIP)])]
#[case::its_holder_lets_nobody_in(
    after(MUTE, [MUTE, Ok(())], Ok(())),
    &[("D20", Severity::Critical, "rabbit-node1"), ("D19", Severity::Critical, VIP)]
)]
#[case::the_reserve_lets_nobody_in(
    after(Ok(()), [Ok(()), MUTE], Ok(())),
    &[("D20", Severity::Warning, "rabbit-node2")]
)]
#[case::haproxy_listens_only_at_the_vip(after(Ok(()), [REFUSED; 2], Ok(())), &[])]
#[case::nobody_listens_at_the_vip(after(REFUSED, [REFUSED; 2], Ok(())), &[("D19", Severity::Critical, VIP)])]
#[case::a_firewall_protects_the_brokers(after(Ok(()), [Ok(()); 2], SILENT), &[])]
#[case::only_the_login_is_wrong(
    after(Err(FailureKind::Unauthorized), [Err(FailureKind::Unauthorized); 2], Err(FailureKind::Unauthorized)),
    &[("S6", Severity::Warning, "prod")]
)]
#[case::a_refused_login_shows_that_the_broker_answers(
    after(SILENT, [Err(FailureKind::Forbidden); 2], Err(FailureKind::Forbidden)),
    &[("D19", Severity::Critical, VIP), ("S6", Severity::Warning, "prod")]
)]
fn the_layer_that_fails_is_named(
    #[case] cluster: Scene,
    #[case] expected: &[(&str, Severity, &str)],
) {
    let expected: Vec<_> = expected
        .iter()
        .map(|(id, how, on)| is(id, *how, on))
        .collect();
    assert_eq!(ids(&cluster), expected, "{:#?}", found(&cluster));
    assert!((0..3).all(|number| state(&cluster, number) == NodeState::Running));
}

/// This machine may be unable to reach any AMQP port, so no layer can be blamed.
#[test]
fn if_nothing_answers_no_layer_is_named() {
    let cluster = after(SILENT, [SILENT; 2], SILENT);
    let found = found(&cluster);
    assert!(!found.is_empty());
    assert!(found.iter().all(|finding| finding.id == "S1"), "{found:#?}");
}

#[test]
fn stale_or_untested_paths_prove_nothing() {
    let mut cluster = healthy();
    tried(&mut cluster, SourceKind::Canary, "vip", SILENT);
    assert!(
        ids(&cluster).iter().all(|(id, ..)| id == "S1"),
        "nothing else was tried"
    );
    let mut cluster = after(SILENT, [MUTE, Ok(())], Ok(()));
    cluster.passes(Duration::from_secs(61));
    let of_canary = |(id, ..): &(String, Severity, String)| ["D19", "D20", "S6"].contains(&&**id);
    assert!(!ids(&cluster).iter().any(of_canary));
}

/// The handshake was made while no host, or the previous holder, had the address.
#[test]
fn a_handshake_during_a_move_of_the_vip_does_not_count() {
    let mut cluster = after(Ok(()), [Ok(()); 2], Ok(()));
    cluster.passes(Duration::from_secs(3));
    cluster.sees(0, Payload::Vip(addresses(0, Vip::Absent)));
    cluster.sees(1, Payload::Vip(addresses(1, Vip::Held)));
    tried(&mut cluster, SourceKind::Canary, "vip", SILENT);
    assert_eq!(ids(&cluster), vec![]);
    cluster.passes(Duration::from_secs(2));
    tried(&mut cluster, SourceKind::Canary, "vip", SILENT);
    assert!(ids(&cluster).contains(&is("D19", Severity::Critical, VIP)));
}

/// It may have hit a broker that had just stopped; clients succeed on their next attempt.
#[test]
fn a_single_connection_that_was_cut_is_not_critical() {
    let mut cluster = after(Err(FailureKind::Lost), [Ok(()); 2], Ok(()));
    assert_eq!(ids(&cluster), vec![is("D19", Severity::Warning, VIP)]);
    tried(
        &mut cluster,
        SourceKind::Canary,
        "vip",
        Err(FailureKind::Lost),
    );
    assert_eq!(ids(&cluster), vec![is("D19", Severity::Critical, VIP)]);
}

/// One fault is reported once: HAProxy is down on the holder.
#[test]
fn a_finding_that_another_explains_is_listed_below_it() {
    let mut cluster = after(REFUSED, [REFUSED, Ok(())], Ok(()));
    cluster.fails(0, SourceKind::Haproxy, FailureKind::Refused);
    let report = ServiceReport {
        haproxy: Some(UnitState::Failed),
        ..services(0)
    };
    cluster.sees(0, Payload::Services(report));
    let found = found(&cluster);
    let roots = found
        .iter()
        .filter(|finding| finding.consequence_of.is_none());
    let roots: Vec<&str> = roots.map(|finding| finding.id.as_str()).collect();
    assert_eq!(roots, ["H1"], "{found:#?}");
    assert_eq!(found[0].consequences, ["D19", "D20", "V2"]);
}

#[test]
fn status_shows_the_latency_of_each_path() {
    let cluster = after(SILENT, [Ok(()); 2], Ok(()));
    let report = StatusReport::new(&cluster.model, Vec::new(), cluster.now);
    let json = serde_json::to_value(&report).unwrap();
    let vip = &json["vips"][0]["canary"];
    assert_eq!(
        (&vip["result"], &vip["open_ms"]),
        (&"failed".into(), &serde_json::Value::Null)
    );
    for part in [&json["nodes"][2], &json["load_balancers"][1]] {
        let canary = &part["canary"];
        assert_eq!(canary["result"], "served");
        assert_eq!(
            (canary["connect_ms"].as_f64(), canary["open_ms"].as_f64()),
            (Some(0.4), Some(12.0))
        );
        assert_eq!(canary["version"], VERSION);
    }
    let json =
        serde_json::to_value(StatusReport::new(&healthy().model, Vec::new(), cluster.now)).unwrap();
    assert!(json["vips"][0]["canary"].is_null(), "it is off");
}

#[test]
fn a_vip_that_serves_nobody_counts_even_if_a_run_stopped_its_haproxy() {
    let mut cluster = after(MUTE, [MUTE, Ok(())], Ok(()));
    cluster.model.expected.balancers.insert(host(0));
    let all = found(&cluster);
    let counts: Vec<_> = all.iter().map(|it| (it.id.as_str(), it.counts())).collect();
    assert_eq!(counts, [("D19", true), ("D20", false)]);
}
