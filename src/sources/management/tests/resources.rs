//! Checks that a slow list of resources is requested from one node, unless that node is silent.

use super::{bench, host, json, serve};
use crate::management::{AllOf, ClusterView, ThingView};
use crate::source::Source;
use rmqtop_model::{Resource, SourceKind};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

#[tokio::test]
async fn a_second_node_is_asked_if_the_first_is_silent() {
    let never = json(200, "[]").set_delay(Duration::from_secs(3600));
    let first = serve("/api/bindings", never).await;
    let second = serve("/api/bindings", json(200, "[]")).await;
    let bench = bench(&[&first.uri(), &second.uri()]);
    let view = ThingView::new(bench.api, AllOf(Resource::Bindings.spec()));
    let seen = view.observe().await;
    assert!(seen.outcome.is_ok(), "{:?}", seen.outcome);
    assert_eq!(seen.source.host, host("node2"));
}

#[tokio::test(start_paused = true)]
async fn no_second_node_is_asked_while_the_first_answers_other_requests() {
    let bench = bench(&["http://127.0.0.1:1", "http://127.0.0.1:2"]);
    let api = &bench.api;
    let view = ClusterView::new(Arc::clone(api), SourceKind::Resources);
    let list = |asked| async move {
        if asked == host("node1") {
            for _second in 0..30 {
                sleep(Duration::from_secs(1)).await;
                let mut costs = api.scheduler.costs();
                costs.note_answer(&asked, "overview", Duration::ZERO);
            }
        }
        Ok(())
    };
    assert_eq!(view.ask_any(list).await.host, host("node1"));
}
