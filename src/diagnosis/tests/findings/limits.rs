//! Everything runs, but a limit or a closed frontend keeps new clients out.

use super::*;
use crate::balancers::{both, finding, row, with};
use crate::unseen_vip::without_ssh;
use rmqtop_model::{Observation, ServerStatus, SourceFailure, SourceId};
use rstest::rstest;

const FIRST: &str = "rabbit-node1/rabbitmq_cluster";

#[rstest]
#[case::all(3, vec![is("H3", Severity::Critical, FIRST)])]
#[case::one_has_room(2, vec![is("H5", Severity::Warning, FIRST)])]
fn servers_at_their_limit_keep_clients_waiting(
    #[case] full: usize,
    #[case] expected: Vec<(String, Severity, String)>,
) {
    let mut cluster = healthy();
    let report = with(|report| (0..full).for_each(|at| row(report, at).session_limit = Some(12)));
    cluster.sees(0, Payload::Haproxy(report));
    assert_eq!(ids(&cluster), expected);
}

#[test]
fn a_full_process_is_critical_only_where_clients_arrive() {
    let mut cluster = healthy();
    both(&mut cluster, &with(|report| report.full_at = Some(40)));
    let standby = is("H3", Severity::Warning, "rabbit-node2/rabbitmq_cluster");
    assert_eq!(
        ids(&cluster),
        [is("H3", Severity::Critical, FIRST), standby]
    );
    assert_eq!(
        found(&cluster)[0].impact,
        ["clients cannot connect: HAProxy on rabbit-node1 is full"]
    );
}

#[test]
fn a_closed_frontend_explains_a_vip_that_accepts_no_clients() {
    let mut cluster = without_ssh(Some(false));
    let paused = with(|report| {
        report.vips_open = Some(false);
        report.frontends[0].status = Shown::new("PAUSED");
    });
    cluster.sees(0, Payload::Haproxy(paused));
    assert_eq!(finding(&cluster, "H3", FIRST).consequences, ["V3"]);
}

#[test]
fn with_every_server_drained_one_is_offered_back() {
    let drained = with(|report| {
        (0..3).for_each(|at| row(report, at).status = ServerStatus::Drain(None));
        report.backends[0].status = Shown::new("DOWN");
    });
    let mut cluster = healthy();
    both(&mut cluster, &drained);
    assert_eq!(
        found(&cluster)[0].command().unwrap(),
        "lb-server mq-node1 ready"
    );
    let mut cluster = without_ssh(Some(true));
    both(&mut cluster, &drained);
    assert_eq!(
        found(&cluster)[0].impact,
        ["clients cannot connect: no load balancer can serve them"]
    );
}

#[rstest]
#[case(
    "access to vhost '/' refused for user 'c': connection limit (9) is reached",
    "S11",
    Severity::Critical,
    "the brokers refuse"
)]
#[case(
    "Connection refused for user 'c': user connection limit (1) is reached",
    "S6",
    Severity::Warning,
    "the canary's user"
)]
#[case(
    "vhost orders not found",
    "S6",
    Severity::Warning,
    "the canary's virtual host does not exist"
)]
fn a_refusal_that_clients_get_too_is_not_blamed_on_the_canary(
    #[case] words: &str,
    #[case] id: &str,
    #[case] severity: Severity,
    #[case] title: &str,
) {
    let mut cluster = healthy();
    let words = format!("AMQP node1: 530 NOT_ALLOWED - {words}");
    cluster.model.apply(Observation {
        source: SourceId::new(SourceKind::DirectCanary, host(0)),
        at: cluster.now,
        took: Duration::ZERO,
        outcome: Err(SourceFailure::new(FailureKind::Forbidden, words)),
    });
    assert_eq!(ids(&cluster), [is(id, severity, "prod")]);
    assert!(found(&cluster)[0].title.starts_with(title));
}

#[test]
fn a_closed_vip_port_is_a_warning_once_this_machine_has_got_in() {
    for (first, severity) in [(false, Severity::Info), (true, Severity::Warning)] {
        let mut cluster = healthy();
        for is_open in [first, false] {
            both(
                &mut cluster,
                &with(|report| report.vips_open = Some(is_open)),
            );
        }
        let all = found(&cluster);
        assert_eq!((all[0].id.as_str(), all[0].severity), ("D19", severity));
    }
}
