//! What a handshake through the VIP shows if no host reports who holds it.

use crate::pair::{Pair, VIP, name};
use rmqtop_diagnosis::Severity;
use rmqtop_model::{
    BalancerReport, CanaryReport, FailureKind, HostName, Model, Moment, Observation, Payload,
    SourceFailure, SourceId, SourceKind,
};
use rstest::rstest;
use std::time::Duration;

/// Records the result of a handshake through the VIP.
fn shaken(model: &mut Model, at: Moment, met: Result<(), FailureKind>) {
    let report = CanaryReport::default();
    model.apply(Observation {
        source: SourceId::new(SourceKind::Canary, HostName::parse("vip").unwrap()),
        at,
        took: Duration::ZERO,
        outcome: met
            .map(|()| Payload::Canary(report))
            .map_err(|kind| SourceFailure::new(kind, "it failed")),
    });
}

/// No declared host lists it, but clients are served: by an undeclared host, or a router.
#[test]
fn a_vip_that_serves_clients_is_not_lost() {
    let pair = Pair::well().held_by(&[]);
    let (mut model, now) = pair.model();
    shaken(&mut model, now, Ok(()));
    let found = rmqtop_testkit::reported(&model, now);
    let vip = found
        .iter()
        .find(|finding| finding.subject.name() == VIP)
        .unwrap();
    assert_eq!((vip.id.as_str(), vip.severity), ("D6", Severity::Warning));
    assert_eq!(
        vip.title,
        "no configured host holds the VIP 192.168.0.200, yet something serves clients there"
    );
}

/// The handshake was made while the VIP was still held.
#[test]
fn a_handshake_from_before_the_vip_was_lost_does_not_count() {
    let (mut model, now) = Pair::well().model();
    shaken(&mut model, now, Ok(()));
    let lost = now.later(Duration::from_secs(2));
    let (kind, outcome) = Pair::well().held_by(&[]).says(0).remove(0);
    model.apply(Observation {
        source: SourceId::new(kind, name(0)),
        at: lost,
        took: Duration::ZERO,
        outcome,
    });
    let found = rmqtop_testkit::reported(&model, lost.later(Duration::from_secs(1)));
    let vip = found
        .iter()
        .find(|finding| finding.subject.name() == VIP)
        .unwrap();
    assert_eq!((vip.id.as_str(), vip.severity), ("D6", Severity::Critical));
}

/// Without SSH the holder is unknown, but a handshake shows whether clients are served.
#[rstest]
#[case(Ok(()), Severity::Info)]
#[case(Err(FailureKind::Timeout), Severity::Critical)]
#[case(Err(FailureKind::Unauthorized), Severity::Unknown)]
fn the_handshake_through_the_vip_decides_the_severity(
    #[case] met: Result<(), FailureKind>,
    #[case] severity: Severity,
) {
    let mut pair = Pair::well();
    pair.mute = vec![0, 1];
    let (mut model, now) = pair.model();
    let answers = Observation {
        source: SourceId::new(SourceKind::Haproxy, name(0)),
        at: now,
        took: Duration::ZERO,
        outcome: Ok(Payload::Haproxy(BalancerReport::default())),
    };
    model.apply(answers);
    shaken(&mut model, now, met);
    let found = rmqtop_testkit::reported(&model, now);
    let vip = found
        .iter()
        .find(|finding| finding.subject.name() == VIP)
        .unwrap();
    assert_eq!((vip.id.as_str(), vip.severity), ("V3", severity), "{vip:?}");
}
