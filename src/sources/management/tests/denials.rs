//! A 401 for one path, after a good login.

use super::{POLICIES, WHOAMI, asked, bench, host, json, serve};
use crate::management::links;
use rmqtop_model::{FailureKind, SourceKind, ViewScope};
use wiremock::Mock;
use wiremock::matchers::{any, path};

#[tokio::test]
async fn a_forbidden_path_leaves_the_others_open() {
    for body in [
        r#"{"reason":"User not authorised to access object"}"#,
        r#"{"reason":"Not administrator user"}"#,
        r#"{"reason":"Access refused."}"#,
        "<html>a proxy's page</html>",
    ] {
        let server = serve("/api/parameters", json(401, body)).await;
        let others = Mock::given(any()).respond_with(json(200, "[]"));
        others.mount(&server).await;
        let bench = bench(&[&server.uri()]);
        for _ in 0..2 {
            let denied = bench.api.get(&host("node1"), "parameters").await;
            assert_eq!(denied.unwrap_err().kind, FailureKind::Forbidden, "{body}");
        }
        assert_eq!(
            asked(&server).await.concat().matches("parameters").count(),
            1
        );
        assert!(bench.policies().await.1.is_ok(), "{body}");
    }
}

#[tokio::test]
async fn a_password_that_is_changed_later_pauses_all_requests() {
    for (body, attempts) in [
        (r#"{"reason":"Login failed"}"#, &[POLICIES][..]),
        (r#"{"reason":"Not_Authorized"}"#, &[POLICIES]),
        ("", &[POLICIES, WHOAMI]),
    ] {
        let server = serve(POLICIES, json(200, "[]")).await;
        let bench = bench(&[&server.uri()]);
        bench.policies().await.1.unwrap();
        server.reset().await;
        let all = Mock::given(any()).respond_with(json(401, body));
        all.mount(&server).await;
        for _ in 0..3 {
            assert_eq!(bench.failure().await.kind, FailureKind::Unauthorized);
        }
        assert_eq!(asked(&server).await, attempts);
    }
}

#[tokio::test]
async fn a_monitoring_user_does_not_ask_for_parameters_and_says_so() {
    let user = json(200, r#"{"name":"monitor","tags":["monitoring"]}"#);
    let server = serve(WHOAMI, user).await;
    let shovels = Mock::given(path("/api/shovels")).respond_with(json(200, "[]"));
    shovels.mount(&server).await;
    let bench = bench(&[&server.uri()]);
    let links = links::all(&bench.api, &host("node1")).await;
    assert!(links.unwrap().omitted[0].raw().contains("policymaker"));
    assert!(!asked(&server).await.concat().contains("parameters"));
}

/// The answers of 3.10.8 and 4.3 to a user with the tag `policymaker`.
#[tokio::test]
async fn a_user_of_one_vhost_asks_nothing_that_is_denied() {
    let user = json(200, r#"{"name":"shop","tags":["policymaker"]}"#);
    let server = serve(WHOAMI, user).await;
    let overview = r#"{"node":"rabbit@node1","rabbitmq_version":"3.10.8",
        "object_totals":{"queues":1,"connections":2},"queue_totals":{"messages":7}}"#;
    let answer = Mock::given(path("/api/overview")).respond_with(json(200, overview));
    answer.mount(&server).await;
    let bench = bench(&[&server.uri()]);
    let report = bench.broker().await.unwrap();
    assert_eq!(
        (report.scope, report.objects.queues),
        (ViewScope::Hidden, None)
    );
    assert_eq!(report.version.unwrap().to_string(), "3.10.8");
    let totals = bench.ask(SourceKind::Totals).await.outcome.unwrap();
    let totals = totals.try_as_totals().unwrap();
    assert_eq!(
        (totals.messages, totals.objects.connections),
        (Some(7), None)
    );
    let links = bench.ask(SourceKind::Links).await.outcome.unwrap_err();
    assert!(links.to_string().contains("needs monitoring"), "{links}");
    for denied in ["nodes/a?memory=true", "auth/attempts/a", "users"] {
        let failure = bench.api.get(&host("node1"), denied).await.unwrap_err();
        assert_eq!(failure.kind, FailureKind::Forbidden);
    }
    let mut paths = asked(&server).await;
    paths.retain(|it| it != WHOAMI && it != "/api/overview");
    assert_eq!(paths, [""; 0]);
}
