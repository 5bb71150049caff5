//! Checks the queue list: it is complete or its counts show what is missing, and it stays cheap at
//! any size.

use super::{PASSWORD, POLICIES, QUEUES, asked, bench, json};
use crate::management::{ClusterView, PolicyCheck, tests};
use crate::source::Source;
use rmqtop_model::{Cost, Payload, QueuePage, QueueType, SourceKind, queues};
use std::sync::Arc;
use wiremock::matchers::{any, basic_auth, path, query_param, query_param_is_missing};
use wiremock::{Mock, MockServer};

const COUNT: &str = "/api/overview";
const WHOAMI: &str = "/api/whoami";

/// A broker with this many queues.
async fn counting(exist: usize) -> MockServer {
    let server = MockServer::start().await;
    let body = format!(r#"{{"node":"rabbit@node1","object_totals":{{"queues":{exist}}}}}"#);
    Mock::given(path(COUNT))
        .respond_with(json(200, &body))
        .mount(&server)
        .await;
    server
}

/// Queues `q0`, `q1`, … each with these further fields.
fn rows(count: usize, fields: &str) -> String {
    let row = |at| format!(r#"{{"name":"q{at}","vhost":"/","type":"classic"{fields}}}"#);
    let rows: Vec<String> = (0..count).map(row).collect();
    format!("[{}]", rows.join(","))
}

async fn with_statistics(server: &MockServer, body: &str) {
    Mock::given(path(QUEUES))
        .and(basic_auth("monitor", PASSWORD))
        .and(query_param_is_missing("disable_stats"))
        .respond_with(json(200, body))
        .mount(server)
        .await;
}

async fn without_statistics(server: &MockServer, body: &str) {
    Mock::given(path(QUEUES))
        .and(query_param("disable_stats", "true"))
        .and(query_param_is_missing("enable_queue_totals"))
        .respond_with(json(200, body))
        .mount(server)
        .await;
}

async fn depths(server: &MockServer, body: &str) {
    Mock::given(path(QUEUES))
        .and(query_param("enable_queue_totals", "true"))
        .respond_with(json(200, body))
        .mount(server)
        .await;
}

async fn listed(server: &MockServer) -> QueuePage {
    bench(&[&server.uri()]).queues().await
}

#[tokio::test]
async fn a_few_queues_are_listed_with_their_message_counts() {
    let server = counting(1).await;
    let row = r#"[{"name":"q","vhost":"/","type":"quorum","leader":"rabbit@a","node":"rabbit@b",
        "members":["rabbit@a","rabbit@b"],"online":["rabbit@a"],"messages":3}]"#;
    with_statistics(&server, row).await;
    let page = listed(&server).await;
    assert_eq!((page.exist, page.total), (Some(1), Some(1)));
    assert!(page.is_whole());
    let row = &page.rows[0];
    assert_eq!(row.queue_type, Some(QueueType::Quorum));
    assert_eq!(row.leader.as_ref().unwrap().as_str(), "rabbit@a");
    assert_eq!((row.members.len(), row.online.len()), (2, 1));
    assert_eq!(
        (row.figures().messages, row.figures().ready),
        (Some(3), None)
    );
}

/// For a new queue, or if the broker keeps no statistics, the queues themselves are asked.
#[tokio::test]
async fn counts_missing_from_the_statistics_are_fetched_separately() {
    let server = counting(2).await;
    with_statistics(&server, &rows(2, "")).await;
    depths(&server, &rows(1, r#","messages":7,"policy":"ha""#)).await;
    let page = listed(&server).await;
    let messages: Vec<_> = page.rows.iter().map(|row| row.figures().messages).collect();
    assert_eq!(messages, [Some(7), None]);
    assert_eq!(page.rows[0].policy.as_ref().unwrap().as_str(), "ha");
}

/// Three thousand would need six pages, and the broker would sort all queues for each.
#[tokio::test]
async fn many_queues_are_listed_in_one_request() {
    let server = counting(3000).await;
    let state = r#","node":"rabbit@a","state":"running""#;
    without_statistics(&server, &rows(3000, state)).await;
    let page = listed(&server).await;
    assert!(page.is_whole());
    assert_eq!(page.rows.len(), 3000);
    assert!(page.rows.iter().all(|row| row.figures().messages.is_none()));
    assert_eq!(asked(&server).await[1..], [COUNT, QUEUES, WHOAMI]);
}

#[rstest::rstest]
#[case::sees_the_cluster("monitoring", Some(2), 0)]
#[case::sees_its_own("management", None, 1)]
#[tokio::test]
async fn the_count_is_only_trusted_for_a_user_who_monitors(
    #[case] tag: &str,
    #[case] exist: Option<u64>,
    #[case] questions: usize,
) {
    let server = counting(2).await;
    with_statistics(&server, &rows(2, r#","messages":0"#)).await;
    let user = format!(r#"{{"name":"monitor","tags":["{tag}"]}}"#);
    let answer = Mock::given(path(WHOAMI)).respond_with(json(200, &user));
    answer.mount(&server).await;
    let bench = bench(&[&server.uri()]);
    bench.queues().await;
    let before = asked(&server).await.len();
    let page = bench.queues().await;
    assert_eq!((page.exist, page.is_counted()), (exist, true));
    let later = asked(&server).await.split_off(before);
    let again = later.iter().filter(|it| *it == WHOAMI).count();
    assert_eq!(again, questions, "a missing tag may be granted at any time");
}

#[tokio::test]
async fn the_count_is_no_longer_trusted_once_the_tag_is_gone() {
    let server = counting(2).await;
    with_statistics(&server, &rows(2, r#","messages":0"#)).await;
    let user = |tags: &str| {
        let user = format!(r#"{{"name":"monitor","tags":[{tags}]}}"#);
        Mock::given(path(WHOAMI)).respond_with(json(200, &user))
    };
    let tagged = user(r#""monitoring""#).mount_as_scoped(&server).await;
    let bench = bench(&[&server.uri()]);
    assert_eq!(bench.queues().await.exist, Some(2));
    drop(tagged);
    user(r#""management""#).mount(&server).await;
    bench.ask(SourceKind::User).await.outcome.unwrap();
    assert_eq!(bench.queues().await.exist, None);
}

/// Without statistics, a row of 3.10.8 has its mirrors, but only the name of its policy.
#[tokio::test]
async fn a_long_list_has_mirrors_and_what_their_policy_sets() {
    let server = counting(3000).await;
    let row = r#","node":"rabbit@a","policy":"ha","slave_nodes":["rabbit@b"]"#;
    without_statistics(&server, &rows(3000, row)).await;
    let policies = r#"[{"vhost":"other","name":"ha","pattern":"","definition":{"expires":1}},
        {"vhost":"/","name":"ha","pattern":"","definition":{"ha-mode":"all"}}]"#;
    Mock::given(path("/api/policies"))
        .respond_with(json(200, policies))
        .mount(&server)
        .await;
    let page = bench(&[&server.uri()]).queues().await;
    let (first, last) = (&page.rows[0], &page.rows[2999]);
    assert_eq!(last.members.len(), 2);
    assert_eq!(
        last.effective.as_ref().unwrap().raw(),
        r#"{"ha-mode":"all"}"#
    );
    assert!(std::ptr::eq(
        &raw const first.members,
        &raw const last.members
    ));
}

/// A node that fails even to count its queues has done no work, and is retried soon.
#[tokio::test]
async fn failure_is_costly_only_if_a_long_list_was_requested() {
    for (server, cost) in [
        (counting(3000).await, Cost::Listing),
        (counting(10).await, Cost::Little),
        (MockServer::start().await, Cost::Little),
    ] {
        Mock::given(any())
            .respond_with(json(500, "{}"))
            .mount(&server)
            .await;
        let bench = bench(&[&server.uri()]);
        let source = ClusterView::new(Arc::clone(&bench.api), SourceKind::Queues);
        assert!(source.observe().await.outcome.is_err());
        assert_eq!(source.cadence().cost, cost);
    }
}

/// A user without permissions on the virtual hosts gets an empty list.
#[tokio::test]
async fn hidden_queues_are_counted() {
    let server = counting(812).await;
    with_statistics(&server, "[]").await;
    let page = listed(&server).await;
    let gap = page.gap("queues");
    assert_eq!(
        gap.as_deref(),
        Some("0 of 812 queues are visible to monitor")
    );
    // The queues are listed only once: a retry would not show more.
    let asked = server.received_requests().await.unwrap();
    let lists = asked
        .iter()
        .filter(|request| request.url.path() == "/api/queues");
    assert_eq!(lists.count(), 1);
}

/// Queues come and go: one that was deleted between the count and the list is not missing.
#[tokio::test]
async fn a_queue_deleted_meanwhile_is_not_missing() {
    let server = MockServer::start().await;
    for (exist, times) in [(3, 1), (2, 5)] {
        let body = format!(r#"{{"node":"rabbit@node1","object_totals":{{"queues":{exist}}}}}"#);
        Mock::given(path(COUNT))
            .respond_with(json(200, &body))
            .up_to_n_times(times)
            .mount(&server)
            .await;
    }
    with_statistics(&server, &rows(2, r#","messages":0"#)).await;
    assert!(listed(&server).await.is_whole());
}

/// A policy that applies only to the 600th queue is found.
#[tokio::test]
async fn effective_policies_are_read_for_all_queues() {
    let server = counting(600).await;
    with_statistics(&server, &rows(600, r#","messages":0"#)).await;
    Mock::given(path(POLICIES))
        .respond_with(json(200, "[]"))
        .mount(&server)
        .await;
    let bench = bench(&[&server.uri()]);
    let outcome = PolicyCheck(bench.node1(), None).observe().await.outcome;
    let Ok(Payload::PolicyView(view)) = outcome else {
        panic!("{outcome:?}");
    };
    assert!(view.queues.is_whole());
    assert_eq!(view.queues.rows.len(), 600);
}

/// Without the tag `monitoring` the overview only counts what the user may see, and names no node.
#[tokio::test]
async fn visible_queue_count_is_not_taken_as_the_total() {
    let server = MockServer::start().await;
    let body = json(200, r#"{"object_totals":{"queues":1}}"#);
    Mock::given(path(COUNT))
        .respond_with(body)
        .mount(&server)
        .await;
    without_statistics(&server, &rows(1, "")).await;
    let page = listed(&server).await;
    assert_eq!((page.exist, page.total), (None, Some(1)));
    assert!(!page.is_whole());
}

/// Seen with the canary's queues: the count was the same before and after a list that lacked one.
#[tokio::test]
async fn a_queue_that_another_one_replaces_is_not_hidden() {
    let server = counting(2).await;
    let counted = r#","messages":0"#;
    Mock::given(path(QUEUES))
        .respond_with(json(200, &rows(1, counted)))
        .up_to_n_times(1)
        .mount(&server)
        .await;
    with_statistics(&server, &rows(2, counted)).await;
    assert!(listed(&server).await.is_whole());
}

/// The rows are those of 3.10.8 after `stop_app` on the leader.
#[tokio::test]
async fn a_stream_without_a_state_is_down_only_if_its_node_has_stopped() {
    let server = counting(2).await;
    let rows = r#"[{"name":"dead","vhost":"/","type":"stream","node":"rabbit@b"},
        {"name":"new","vhost":"/","type":"stream","node":"rabbit@a"}]"#;
    with_statistics(&server, rows).await;
    let nodes = r#"[{"name":"rabbit@a","running":true},{"name":"rabbit@b","running":false}]"#;
    Mock::given(path("/api/nodes"))
        .respond_with(json(200, nodes))
        .mount(&server)
        .await;
    let page = bench(&[&server.uri()]).queues().await;
    let down = page.rows.iter().map(queues::is_stopped);
    assert_eq!(down.collect::<Vec<_>>(), [true, false]);
}

#[tokio::test]
async fn a_survey_repeats_a_read_that_the_broker_has_failed() {
    let server = tests::serve(POLICIES, json(200, "[]")).await;
    let failing = Mock::given(path(POLICIES)).respond_with(json(500, ""));
    failing
        .up_to_n_times(3)
        .with_priority(1)
        .mount(&server)
        .await;
    let bench = bench(&[&server.uri()]);
    assert!(bench.policies().await.1.is_err());
    let _survey = bench.api.surveys.begin();
    assert!(bench.policies().await.1.is_ok());
}
