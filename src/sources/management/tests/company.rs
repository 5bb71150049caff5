//! Checks that only nodes that are clustered with the others may answer for the cluster.

use super::{Bench, POLICIES, QUEUES, bench, host, json, serve};
use rmqtop_model::{NodeName, SourceKind};
use std::sync::Arc;
use std::time::Duration;
use wiremock::matchers::path;
use wiremock::{Mock, MockServer};

/// A node that left its cluster still answers, but about a cluster of its own.
#[tokio::test]
async fn a_node_that_left_does_not_answer_for_the_cluster() {
    let alone = r#"[{"name":"rabbit@node1"}]"#;
    let both = r#"[{"name":"rabbit@node2"},{"name":"rabbit@node3"}]"#;
    let (left, member) = (speaking(alone).await, speaking(both).await);
    let mut bench = bench(&[&left.uri(), &member.uri()]);
    declare(
        &mut bench,
        &["rabbit@node1", "rabbit@node2", "rabbit@node3"],
    );
    for _ in 0..2 {
        let (answered, outcome) = bench.policies().await;
        assert_eq!(answered, host("node2"));
        assert!(outcome.is_ok());
    }
    assert_eq!(
        bench.ask(SourceKind::Queues).await.source.host,
        host("node2")
    );
    // If only the node that left can answer, the query fails.
    member.reset().await;
    bench.failure().await;
}

/// If every node is standalone, as blank nodes are, any of them may answer.
#[tokio::test]
async fn if_every_node_is_alone_one_of_them_answers() {
    let first = speaking(r#"[{"name":"rabbit@node1"}]"#).await;
    let second = speaking(r#"[{"name":"rabbit@node2"}]"#).await;
    let mut bench = bench(&[&first.uri(), &second.uri()]);
    declare(&mut bench, &["rabbit@node1", "rabbit@node2"]);
    let (answered, outcome) = bench.policies().await;
    assert_eq!(answered, host("node1"));
    assert!(outcome.is_ok());
}

/// Blank nodes that have yet to join the first member have their own users, so only the member's
/// answer counts.
#[tokio::test]
async fn first_member_answers_when_blank_nodes_reject_the_login() {
    let member = speaking(r#"[{"name":"rabbit@node1"}]"#).await;
    let fresh = serve("/api/nodes", json(401, r#"{"error":"not_authorised"}"#)).await;
    for at in [POLICIES, QUEUES, "/api/overview", "/api/whoami"] {
        Mock::given(path(at))
            .respond_with(json(401, r#"{"error":"not_authorised"}"#))
            .mount(&fresh)
            .await;
    }
    let mut bench = bench(&[&fresh.uri(), &member.uri()]);
    declare(&mut bench, &["rabbit@node2", "rabbit@node1"]);
    let (answered, outcome) = bench.policies().await;
    assert!(outcome.is_ok(), "{outcome:?}");
    assert_eq!(answered, host("node2"));
}

/// A load balancer in front of all members: each answer may come from another one.
#[tokio::test]
async fn single_declared_address_may_reach_any_member() {
    let both = r#"[{"name":"rabbit@node1","running":true},{"name":"rabbit@node2","running":true}]"#;
    let server = MockServer::start().await;
    let mut bench = bench(&[&server.uri()]);
    declare(&mut bench, &["rabbit@node1"]);
    for by in ["rabbit@node2", "rabbit@node1"] {
        server.reset().await;
        answers(&server, both, by).await;
        let report = bench.broker().await.unwrap();
        assert_eq!(report.answered_by.unwrap().as_str(), by);
        let quorum = bench.quorum().await.unwrap_err();
        assert!(
            quorum
                .to_string()
                .contains("rabbit@node1 cannot be queried directly"),
            "{quorum}"
        );
    }
    // A node that does not list the declared one belongs to another cluster.
    server.reset().await;
    answers(&server, r#"[{"name":"rabbit@other"}]"#, "rabbit@other").await;
    let stranger = bench.broker().await.unwrap_err();
    assert!(
        stranger
            .to_string()
            .contains("is the management API of rabbit@other"),
        "{stranger}"
    );
}

async fn answers(server: &MockServer, members: &str, by: &str) {
    let own = format!(r#"{{"node":"{by}"}}"#);
    for (at, body) in [("/api/nodes", members), ("/api/overview", own.as_str())] {
        let answer = json(200, body);
        Mock::given(path(at))
            .respond_with(answer)
            .mount(server)
            .await;
    }
}

/// Declares these nodes in the configuration, and allows enough time to fetch each one's members
/// even on a busy machine.
fn declare(bench: &mut Bench, nodes: &[&str]) {
    let api = Arc::get_mut(&mut bench.api).unwrap();
    api.nodes = nodes
        .iter()
        .map(|name| NodeName::parse(name).unwrap())
        .collect();
    api.scheduler.costs().usual_patience = Duration::from_secs(10);
}

/// A node that lists these members, no policies and no queues.
async fn speaking(members: &str) -> MockServer {
    let server = serve("/api/nodes", json(200, members)).await;
    for at in [POLICIES, QUEUES] {
        Mock::given(path(at))
            .respond_with(json(200, "[]"))
            .mount(&server)
            .await;
    }
    Mock::given(path("/api/overview"))
        .respond_with(json(200, "{}"))
        .mount(&server)
        .await;
    server
}
