//! Checks that connections are listed with statistics, unless there are very many.

use super::{bench, json};
use rmqtop_model::{Payload, SourceKind};
use rstest::rstest;
use wiremock::matchers::{path, query_param, query_param_is_missing};
use wiremock::{Mock, MockServer};

#[rstest]
#[tokio::test]
async fn statistics_are_skipped_for_very_many_connections(#[values(1, 5000, 5001)] exist: u64) {
    let server = MockServer::start().await;
    let count = format!(r#"{{"total_count":{exist},"items":[{{"name":"a"}}]}}"#);
    let ask = || Mock::given(path("/api/connections"));
    let lean = ask().and(query_param("disable_stats", "true"));
    lean.and(query_param("page_size", "1"))
        .respond_with(json(200, &count))
        .mount(&server)
        .await;
    let lean = ask().and(query_param("disable_stats", "true"));
    lean.and(query_param_is_missing("page_size"))
        .respond_with(json(200, r#"[{"name":"a:1 -> b:2","user":"u"}]"#))
        .mount(&server)
        .await;
    let whole = r#"[{"name":"a:1 -> b:2","user":"u","recv_oct_details":{"rate":0.0}}]"#;
    ask()
        .and(query_param_is_missing("disable_stats"))
        .respond_with(json(200, whole))
        .mount(&server)
        .await;
    let answer = bench(&[&server.uri()]).ask(SourceKind::Connections).await;
    let Ok(Payload::Connections(page)) = answer.outcome else {
        panic!("{:?}", answer.outcome);
    };
    let received = if exist > 5000 { None } else { Some(0.0) };
    assert_eq!(page.rows.first().unwrap().received, received);
}
