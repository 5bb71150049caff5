//! Certificates that the canary sees: expired, not valid yet, or about to expire.

use super::*;
use jiff::SignedDuration;
use rmqtop_model::{CanaryReport, HostName, Lapse, Observation, SourceFailure, SourceId, Validity};
use rstest::rstest;

const PATHS: [(&str, SourceKind, &str); 4] = [
    ("vip", SourceKind::Canary, "vip"),
    ("holder", SourceKind::Canary, "rabbit-node1"),
    ("standby", SourceKind::Canary, "rabbit-node2"),
    ("broker", SourceKind::DirectCanary, "rabbit-node3"),
];

/// TLS fails on the `failing` paths; the others serve clients with this certificate.
fn after(failing: &[&str], lapse: Option<Lapse>, certificate: Option<Validity>) -> Scene {
    let mut cluster = healthy();
    for (path, kind, target) in PATHS {
        let report = CanaryReport {
            certificate,
            ..CanaryReport::default()
        };
        let outcome = if failing.contains(&path) {
            Err(SourceFailure {
                lapse,
                ..SourceFailure::new(FailureKind::Tls, "TLS failed")
            })
        } else if kind == SourceKind::Canary {
            Ok(Payload::Canary(report))
        } else {
            Ok(Payload::DirectCanary(report))
        };
        cluster.model.apply(Observation {
            source: SourceId::new(kind, HostName::parse(target).unwrap()),
            at: cluster.now,
            took: Duration::ZERO,
            outcome,
        });
    }
    cluster
}

#[rstest]
#[case::everywhere(&["vip", "holder", "standby", "broker"], Severity::Critical)]
#[case::on_the_holder(&["vip", "holder"], Severity::Critical)]
#[case::on_the_standby(&["standby"], Severity::Warning)]
#[case::on_a_broker_behind_haproxy(&["broker"], Severity::Warning)]
fn an_expired_certificate_is_one_finding(#[case] failing: &[&str], #[case] severity: Severity) {
    let cluster = after(failing, Some(Lapse::Expired(None)), None);
    assert_eq!(ids(&cluster), [is("S7", severity, "prod")]);
}

#[rstest]
#[case(Lapse::Expired("2021-03-04T05:06:07Z".parse().ok()), "has expired", "expired on 2021-03-04 05:06 UTC")]
#[case(Lapse::Early("2120-01-01T00:00:00Z".parse().ok()), "is not valid yet", "not valid before 2120-01-01 00:00 UTC")]
fn the_place_and_the_date_are_named(#[case] lapse: Lapse, #[case] state: &str, #[case] date: &str) {
    let found = found(&after(&["vip"], Some(lapse), None)).remove(0);
    assert_eq!(
        found.title,
        format!("the certificate of the VIP {VIP} {state}")
    );
    assert_eq!(found.evidence, [format!("the VIP {VIP}: {date}")]);
    assert_eq!(
        found.impact,
        ["Clients that verify the certificate cannot connect there"]
    );
}

#[test]
fn other_tls_failures_are_still_the_fault_of_the_canary() {
    let cluster = after(&["vip", "holder"], None, None);
    assert_eq!(ids(&cluster), [is("S6", Severity::Warning, "prod")]);
}

#[test]
fn an_old_handshake_says_nothing_about_the_certificate() {
    let mut cluster = after(&["vip"], Some(Lapse::Expired(None)), None);
    cluster.passes(Duration::from_secs(600));
    assert!(ids(&cluster).iter().all(|(id, ..)| id != "S7"));
}

#[rstest]
#[case(365, 15, None)]
#[case(365, 14, Some("expires in 14d"))]
#[case::short_lived_and_not_due(6, 2, None)]
#[case::short_lived_and_not_renewed(6, 1, Some("expires in 1d"))]
fn a_certificate_is_reported_before_it_expires(
    #[case] lifetime: i64,
    #[case] left: i64,
    #[case] ending: Option<&str>,
) {
    let days = |count: i64| SignedDuration::from_hours(24 * count);
    let until = healthy().now.wall + days(left);
    let from = until - days(lifetime);
    let cluster = after(&[], None, Some(Validity { from, until }));
    let expected = ending.map(|_| is("S8", Severity::Warning, "prod"));
    assert_eq!(ids(&cluster), Vec::from_iter(expected));
    if let Some(ending) = ending {
        let title = found(&cluster).remove(0).title;
        assert!(title.ends_with(ending), "{title}");
    }
}
