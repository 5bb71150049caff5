//! Checks what goes to the brokers together, and what is asked only once.

use super::{WHOAMI, bench, host, json};
use crate::management::OneNode;
use crate::polling::poller::at_rest;
use rmqtop_model::{FailureKind, NodeName, SourceKind};
use rstest::rstest;
use std::time::Duration;
use wiremock::matchers::{path, query_param};
use wiremock::{Mock, MockServer};

const FIGURES: &str = r#"[{"name":"rabbit@node1","running":true,"mem_used":1},{"name":"rabbit@node2","running":true}]"#;
const SAME: &str =
    r#"[{"name":"rabbit@node1","running":true},{"name":"rabbit@node2","running":true}]"#;
const CUT_OFF: &str =
    r#"[{"name":"rabbit@node1","running":false},{"name":"rabbit@node2","running":true}]"#;

async fn member(roll_call: &str, with_figures: &str) -> MockServer {
    let server = MockServer::start().await;
    Mock::given(query_param("disable_stats", "true"))
        .respond_with(json(200, roll_call))
        .mount(&server)
        .await;
    Mock::given(path("/api/nodes"))
        .respond_with(json(200, with_figures))
        .mount(&server)
        .await;
    server
}

#[rstest]
#[case::at_rest(true, SAME, FIGURES)]
#[case::in_use(false, SAME, SAME)]
#[case::with_another_view(true, CUT_OFF, CUT_OFF)]
#[tokio::test]
async fn only_resting_members_that_agree_share_their_figures(
    #[case] rests: bool,
    #[case] own: &str,
    #[case] expected: &str,
) {
    let (first, second) = (member(SAME, FIGURES).await, member(own, own).await);
    let bench = bench(&[&first.uri(), &second.uri()]);
    let node2 = OneNode {
        host: host("node2"),
        node: NodeName::parse("rabbit@node2").unwrap(),
        ..bench.node1()
    };
    // The login may be slow on a busy machine, and the shared answer is soon too old.
    node2.members().await.unwrap();
    at_rest(bench.node1().members()).await.unwrap();
    let answer = if rests {
        at_rest(node2.members()).await
    } else {
        node2.members().await
    };
    assert_eq!(answer.unwrap().body, expected);
}

#[tokio::test]
async fn connections_open_during_the_login_and_carry_no_password() {
    let server = MockServer::start().await;
    let refusal = json(401, r#"{"reason":"Login failed"}"#).set_delay(Duration::from_secs(1));
    Mock::given(path(WHOAMI))
        .respond_with(refusal)
        .mount(&server)
        .await;
    let bench = bench(&[&server.uri()]);
    let (policies, alarms, user) = tokio::join!(
        bench.ask(SourceKind::Policies),
        bench.ask(SourceKind::Alarms),
        bench.ask(SourceKind::User)
    );
    for seen in [policies, alarms, user] {
        assert_eq!(seen.outcome.unwrap_err().kind, FailureKind::Unauthorized);
    }
    let requests = server.received_requests().await.unwrap();
    let logins = requests
        .iter()
        .filter(|request| request.headers.contains_key("authorization"));
    assert_eq!((logins.count(), requests.len()), (1, 3));
}
