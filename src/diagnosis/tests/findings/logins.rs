//! Logins that the brokers refuse.

use super::*;
use rstest::rstest;

/// The titles of S10 after a node has reported these counts, one every 30 seconds.
fn after(counts: &[u64]) -> Vec<String> {
    let mut cluster = healthy();
    for count in counts {
        cluster.passes(Duration::from_secs(30));
        cluster.sees(0, Payload::Logins([(Shown::new("amqp091"), *count)].into()));
    }
    let all = found(&cluster).into_iter();
    all.filter(|it| it.id == "S10").map(|it| it.title).collect()
}

#[rstest]
#[case::many(&[100, 130], true)]
#[case::one_moment(&[5000], false)]
#[case::long_ago(&[5000, 5000], false)]
#[case::a_typing_error(&[0, 3], false)]
#[case::the_node_restarted(&[5000, 30], false)]
#[case::it_has_just_ended(&[0, 90, 90], false)]
#[case::it_ended_minutes_ago(&[0, 90, 90, 90, 90, 90, 90, 90, 90, 90, 90, 90], false)]
fn only_many_recent_refusals_are_reported(#[case] counts: &[u64], #[case] is_reported: bool) {
    let expected = is_reported.then_some("the brokers refused 30 logins in the last 30s");
    assert_eq!(after(counts), Vec::from_iter(expected));
}

#[test]
fn a_broker_that_does_not_count_them_is_no_fault() {
    let mut cluster = healthy();
    cluster.fails(0, SourceKind::Logins, FailureKind::Absent);
    assert_eq!(ids(&cluster), []);
}
