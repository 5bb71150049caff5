//! Clients that do not return to a member after its outage.

use super::*;
use rstest::rstest;

fn with(counts: [u64; 3]) -> Scene {
    let mut cluster = healthy();
    for (number, count) in counts.into_iter().enumerate() {
        let mut report = view(number, VERSION, &[]);
        report.objects.connections = Some(count);
        cluster.sees(number, Payload::Management(report));
    }
    cluster
}

#[rstest]
#[case::after_a_restart([150, 148, 2], true)]
#[case::spread([120, 100, 90], false)]
#[case::few([40, 40, 0], false)]
fn a_member_without_clients_is_reported(#[case] counts: [u64; 3], #[case] is_told: bool) {
    let found = found(&with(counts));
    if !is_told {
        assert_eq!(found, Vec::new());
        return;
    }
    let [finding] = found.as_slice() else {
        panic!("{found:?}");
    };
    assert_eq!(finding.severity, Severity::Info);
    assert_eq!(finding.title, "hardly any client uses rabbit@rabbit-node3");
    assert_eq!(finding.command().as_deref(), Some("clients-rebalance"));
}
