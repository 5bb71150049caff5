//! Findings from the message that the canary sends.

use super::*;
use rmqtop_model::{CanaryReport, RoundTrip};
use rstest::rstest;

const DONE: RoundTrip = RoundTrip::Done {
    took: Duration::ZERO,
    by: None,
};

fn failed() -> RoundTrip {
    RoundTrip::Failed(Shown::new("declaring a queue failed: no answer"))
}

fn blocked() -> RoundTrip {
    RoundTrip::Blocked(Shown::new("low on memory"))
}

/// Records a round trip with each broker.
fn sent(cluster: &mut Scene, trips: [RoundTrip; 3]) {
    for (member, trip) in trips.into_iter().enumerate() {
        let report = CanaryReport {
            round_trip: Some(trip),
            ..CanaryReport::default()
        };
        cluster.sees(member, Payload::DirectCanary(report));
    }
}

#[rstest]
#[case::all_come_back([DONE, DONE, DONE], None)]
#[case::one_is_late([DONE, failed(), DONE], Some(("S9", Severity::Warning)))]
#[case::none_comes_back([failed(), failed(), failed()], Some(("S9", Severity::Critical)))]
#[case::no_permission([RoundTrip::Denied(Shown::new("ACCESS_REFUSED")), DONE, DONE], Some(("S6", Severity::Warning)))]
#[case::the_alarm_has_ended([blocked(), blocked(), blocked()], None)]
fn the_paths_decide_the_severity(
    #[case] trips: [RoundTrip; 3],
    #[case] expected: Option<(&str, Severity)>,
) {
    let mut cluster = healthy();
    sent(&mut cluster, trips);
    let expected = expected.map(|(id, severity)| is(id, severity, "prod"));
    assert_eq!(ids(&cluster), Vec::from_iter(expected));
}

#[test]
fn a_blocked_message_follows_from_the_alarm() {
    let mut cluster = healthy();
    for by in 0..3 {
        let mut report = view(by, VERSION, &[]);
        report.nodes[1].stats.as_mut().unwrap().disk_alarm = Some(true);
        cluster.sees(by, Payload::Management(report));
    }
    sent(&mut cluster, [blocked(), blocked(), blocked()]);
    let all = found(&cluster);
    assert_eq!(
        (all[0].id.as_str(), &all[0].consequences),
        ("D10", &vec!["S9".to_owned()])
    );
}
