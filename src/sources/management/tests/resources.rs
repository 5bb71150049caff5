//! Checks that a slow list of resources is requested from one node, unless that node is silent.

use super::{bench, host, json, serve};
use crate::management::{AllOf, ThingView};
use crate::source::Source;
use rmqtop_model::Resource;
use rstest::rstest;
use std::time::Duration;
use wiremock::Mock;
use wiremock::matchers::path;

#[rstest]
#[case::at_work(5, 0, "node1")]
#[case::silent(3600, 3600, "node2")]
#[tokio::test]
async fn a_second_node_is_asked_only_if_the_first_is_silent(
    #[case] list_s: u64,
    #[case] count_s: u64,
    #[case] answered_by: &str,
) {
    let late = |body, seconds| json(200, body).set_delay(Duration::from_secs(seconds));
    let first = serve("/api/bindings", late("[]", list_s)).await;
    Mock::given(path("/api/overview"))
        .respond_with(late(
            r#"{"node":"rabbit@node1","object_totals":{"queues":9}}"#,
            count_s,
        ))
        .with_priority(1)
        .mount(&first)
        .await;
    let second = serve("/api/bindings", late("[]", 0)).await;
    let bench = bench(&[&first.uri(), &second.uri()]);
    let view = ThingView::new(bench.api, AllOf(Resource::Bindings.spec()));
    let seen = view.observe().await;
    assert!(seen.outcome.is_ok(), "{:?}", seen.outcome);
    assert_eq!(seen.source.host, host(answered_by));
}
