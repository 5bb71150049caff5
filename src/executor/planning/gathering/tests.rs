//! A plan's facts are all current when the slowest has arrived.

use crate::engine::Engine;
use crate::journal::state_dir::{StateDir, StatePlace};
use crate::run::links::Links;
use rmqtop_connections::config::file;
use rmqtop_model::{FailureKind, HostName, NodeName, SourceKind};
use rmqtop_runbooks::Action;
use std::io::Write;
use std::net::TcpListener;
use std::path::Path;
use wiremock::matchers::{any, path};
use wiremock::{Mock, MockServer, ResponseTemplate};

fn json(body: &str) -> ResponseTemplate {
    ResponseTemplate::new(200).set_body_raw(body.to_owned(), "application/json")
}

/// A member whose list of queues takes longer than its own answer counts.
async fn slow_member() -> MockServer {
    let overview =
        r#"{"node":"rabbit@mq1","object_totals":{"queues":0},"rabbitmq_version":"4.3.6"}"#;
    let members = r#"[{"name":"rabbit@mq1","running":true},{"name":"rabbit@mq2","running":true}]"#;
    let list = json("[]").set_delay(SourceKind::Management.spec().fresh);
    let server = MockServer::start().await;
    for (at, answer) in [
        ("/api/queues", list),
        ("/api/overview", json(overview)),
        (
            "/api/whoami",
            json(r#"{"name":"mon","tags":["monitoring"]}"#),
        ),
        ("/api/nodes", json(members)),
    ] {
        Mock::given(path(at))
            .respond_with(answer)
            .mount(&server)
            .await;
    }
    server
}

async fn failing_member(port: u16) -> MockServer {
    let listener = TcpListener::bind(("127.0.0.2", port)).unwrap();
    let server = MockServer::builder().listener(listener).start().await;
    let failure = Mock::given(any()).respond_with(ResponseTemplate::new(500));
    failure.mount(&server).await;
    server
}

/// A plan goes on without a member only if asking it has just failed.
#[tokio::test]
async fn a_failure_is_renewed_after_a_slow_list_of_queues() {
    let server = slow_member().await;
    let _failing = failing_member(server.address().port()).await;
    let mut password = tempfile::NamedTempFile::new().unwrap();
    password.write_all(b"word").unwrap();
    let text = format!(
        r#"
[clusters.prod.management]
username = "mon"
password_file = "{}"
port = {}

[[clusters.prod.hosts]]
name = "mq1"
address = "127.0.0.1"
node = "rabbit@mq1"
ssh = "root@127.0.0.1"

[[clusters.prod.hosts]]
name = "mq2"
address = "127.0.0.2"
node = "rabbit@mq2"
"#,
        password.path().display(),
        server.address().port()
    );
    let config = file::parse(Path::new("/etc/rmqtop/config.toml"), &text).unwrap();
    let home = tempfile::tempdir().unwrap();
    let state = StatePlace::At(StateDir::at(home.path()).unwrap());
    let engine = Engine::over(config.choose(None).unwrap(), Links::new(), state);
    let node = NodeName::parse("rabbit@mq1").unwrap();
    let begun = tokio::time::Instant::now();

    let model = Box::pin(engine.gather(&Action::StopApp { node }, begun)).await;

    let host = HostName::parse("mq2").unwrap();
    let status = model.source(SourceKind::Management, &host).unwrap();
    assert_eq!(status.failure.as_ref().unwrap().kind, FailureKind::Server);
    let listed = model.queues.seen_at();
    assert!(listed.is_some(), "{:?}", model.queues.failure());
    assert!(Some(status.attempted_at) >= listed);
}
