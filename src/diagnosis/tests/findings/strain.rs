//! A load balancer that still serves, but is nearly full or counts errors.

use crate::{found, healthy};
use rmqtop_diagnosis::Severity;
use rmqtop_model::Payload;
use rmqtop_testkit::scene::{Scene, balancer};
use rstest::rstest;
use serde_json::json;
use std::time::Duration;

fn titles(cluster: &Scene) -> String {
    found(cluster)
        .into_iter()
        .filter(|it| it.severity > Severity::Info)
        .map(|it| it.title)
        .collect()
}

#[rstest]
#[case("retries", "BACKEND", 100, "retries connections to rabbitmq_cluster")]
#[case("retries", "BACKEND", 10, "")]
#[case("connect_errors", "mq-node2", 300, "fails to connect to mq-node2")]
#[case("denied", "FRONTEND", 100, "denies clients")]
#[case("dropped_logs", "", 1, "drops log lines")]
#[case("failed_checks", "mq-node2", 3, "failed 3 health checks")]
#[case("downs", "mq-node2", 3, "is flapping")]
fn only_a_rising_counter_is_reported(
    #[case] counted: &str,
    #[case] server: &str,
    #[case] by: u64,
    #[case] words: &str,
) {
    let counter = json!({ "counted": counted, "proxy": "rabbitmq_cluster", "server": server });
    let at = |value| {
        Payload::HaproxyCounters(serde_json::from_value(json!([[counter, value]])).unwrap())
    };
    let mut cluster = healthy();
    assert_eq!(titles(cluster.sees(0, at(5000))), "");
    let titles = titles(
        cluster
            .passes(Duration::from_secs(2))
            .sees(0, at(5000 + by)),
    );
    assert!(
        titles.contains(words) && titles.is_empty() == words.is_empty(),
        "{titles}"
    );
}

#[rstest]
#[case(80, false)]
#[case(81, true)]
fn four_fifths_of_the_limit_are_nearly_full(#[case] sessions: u64, #[case] is_reported: bool) {
    let mut report = balancer(&[]);
    for frontend in &mut report.frontends {
        (frontend.sessions, frontend.session_limit) = (Some(sessions), Some(100));
    }
    assert_eq!(
        titles(healthy().sees(0, Payload::Haproxy(report))).contains("of at most 100"),
        is_reported
    );
}
