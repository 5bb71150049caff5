//! Checks that outdated statistics do not take a replica offline, however its queue is requested.

use super::{QUEUES, bench, json, serve};
use crate::management::{OneQueue, SomeQueues, ThingView};
use crate::source::Source;
use rmqtop_model::{Payload, QueueName, VhostName};
use rstest::rstest;
use std::sync::Arc;
use wiremock::matchers::path;
use wiremock::{Mock, MockServer, Request};

const ALL: &str = r#"["r@a","r@b","r@c"]"#;
const TWO: &str = r#"["r@a","r@b"]"#;

fn is_second_look(request: &Request) -> bool {
    request.url.path().starts_with(QUEUES) && request.url.as_str().contains("disable_stats")
}

/// A broker with one queue, whose online replicas are `reported` in statistics and `current` without.
async fn broker(kind: &str, reported: &str, current: &str, nodes: &str) -> MockServer {
    let server = serve("/api/nodes", json(200, nodes)).await;
    let row = |online| {
        format!(
            r#"{{"vhost":"v","name":"q","type":"{kind}","state":"running","leader":"r@a",
            "messages":0,"members":{ALL},"online":{online}}}"#
        )
    };
    let count = r#"{"node":"rabbit@node1","object_totals":{"queues":1}}"#;
    let of = |at: &str| Mock::given(path(at));
    for (request, body) in [
        (
            of(QUEUES).and(is_second_look),
            format!("[{}]", row(current)),
        ),
        (of(QUEUES), format!("[{}]", row(reported))),
        (of("/api/queues/v/q").and(is_second_look), row(current)),
        (of("/api/queues/v/q"), row(reported)),
        (of("/api/queues/v/q/bindings"), "[]".to_owned()),
        (of("/api/overview"), count.to_owned()),
    ] {
        request.respond_with(json(200, &body)).mount(&server).await;
    }
    server
}

/// How many replicas are online in the list, in the rows on screen, and in the queue's details.
async fn online(server: &MockServer) -> [usize; 3] {
    let bench = bench(&[&server.uri()]);
    let (vhost, name) = (VhostName::new("v"), QueueName::new("q"));
    let some = SomeQueues(vec![(vhost.clone(), name.clone())]);
    let some = ThingView::new(Arc::clone(&bench.api), some);
    let one = ThingView::new(Arc::clone(&bench.api), OneQueue { vhost, name });
    match (some.observe().await.outcome, one.observe().await.outcome) {
        (Ok(Payload::OnScreen(page)), Ok(Payload::Queue(report))) => [
            bench.queues().await.rows[0].online.len(),
            page.rows[0].online.len(),
            report.facts.online.len(),
        ],
        other => panic!("{other:?}"),
    }
}

#[rstest]
#[case::back("stream", ALL, 3)]
#[case::still_offline("stream", TWO, 2)]
#[case::not_told("stream", "null", 2)]
#[case::drained("quorum", ALL, 2)]
#[tokio::test]
async fn only_the_missing_replica_of_a_stream_is_looked_up(
    #[case] kind: &str,
    #[case] current: &str,
    #[case] expected: usize,
) {
    let server = broker(kind, TWO, current, r#"[{"name":"r@c","running":true}]"#).await;
    assert_eq!(online(&server).await, [expected; 3]);
}

#[rstest]
#[case::healthy(ALL, "true", 3)]
#[case::stopped(TWO, "false", 2)]
#[case::stopped_unnoticed(ALL, "false", 2)]
#[tokio::test]
async fn nothing_is_looked_up_if_the_members_explain_the_replicas(
    #[case] reported: &str,
    #[case] running: &str,
    #[case] expected: usize,
) {
    let nodes = format!(r#"[{{"name":"r@c","running":{running}}}]"#);
    let server = broker("stream", reported, ALL, &nodes).await;
    assert_eq!(online(&server).await, [expected; 3]);
    let requests = server.received_requests().await.unwrap();
    assert!(!requests.iter().any(is_second_look));
}
