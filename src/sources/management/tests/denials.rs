//! A 401 for one path, after a good login.

use super::{POLICIES, WHOAMI, asked, bench, host, json, serve};
use crate::model::observation::FailureKind;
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
    let links = super::super::links::all(&bench.api, &host("node1")).await;
    assert!(links.unwrap().omitted[0].raw().contains("policymaker"));
    assert!(!asked(&server).await.concat().contains("parameters"));
}
