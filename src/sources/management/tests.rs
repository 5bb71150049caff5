//! Checks the management API queries against a scripted server: every bad response has its own
//! failure kind and message, and affects nothing else.

mod answers;
mod clients;
mod company;
mod denials;
mod pages;
mod prefix;
mod replicas;
mod resources;
mod waves;

use super::{Api, ClusterView, NodeView, OneNode, QuorumCheck, VirtualHostCheck};
use crate::http::{HttpClient, Limits};
use crate::source::Source;
use rmqtop_connections::doubles;
use rmqtop_connections::{Management, Scheme, SecretSource};
use rmqtop_model::{
    BrokerReport, FailureKind, HostName, NodeName, NodeType, Observation, Payload, QueuePage,
    QuorumVerdict, SourceFailure, SourceKind, VhostName,
};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use wiremock::matchers::{any, path};
use wiremock::{Mock, MockServer, ResponseTemplate};

const PASSWORD: &str = "never-to-be-seen";
const POLICIES: &str = "/api/policies";
const QUEUES: &str = "/api/queues";
const WHOAMI: &str = "/api/whoami";

fn host(name: &str) -> HostName {
    HostName::parse(name).unwrap()
}

/// A password file, which is read on first use and deleted when dropped.
fn secret() -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.as_file()
        .set_permissions(std::fs::Permissions::from_mode(0o600))
        .unwrap();
    file.write_all(PASSWORD.as_bytes()).unwrap();
    file
}

struct Bench {
    api: Arc<Api>,
    /// Kept because it is read at first use.
    secret: tempfile::NamedTempFile,
}

/// Nodes at these URLs, named `node1`, `node2`, …, with time limits long enough for a busy machine.
fn bench(urls: &[&str]) -> Bench {
    within(urls, Duration::from_secs(60))
}

/// Like `bench`, for nodes that answer late or never.
fn hasty(urls: &[&str]) -> Bench {
    within(urls, Duration::from_millis(500))
}

fn within(urls: &[&str], time: Duration) -> Bench {
    let secret = secret();
    let password = SecretSource::File(secret.path().to_owned());
    bench_with(urls, secret, password, time)
}

fn bench_with(
    urls: &[&str],
    secret: tempfile::NamedTempFile,
    password: SecretSource,
    time: Duration,
) -> Bench {
    let management = Management {
        scheme: Scheme::Http,
        port: 0,
        path_prefix: String::new(),
        username: "monitor".to_owned(),
        password,
        ca_file: None,
        client_cert: None,
    };
    let bases = urls
        .iter()
        .enumerate()
        .map(|(place, url)| (host(&format!("node{}", place + 1)), format!("{url}/api/")))
        .collect();
    let limits = Limits {
        time,
        bytes: 1_000_000,
    };
    Bench {
        api: Arc::new(Api::with_client(
            bases,
            "monitor",
            HttpClient::for_management(management, limits),
            time / 10,
        )),
        secret,
    }
}

impl Bench {
    async fn policies(&self) -> (HostName, Result<Payload, SourceFailure>) {
        let report = self.ask(SourceKind::Policies).await;
        (report.source.host, report.outcome)
    }

    async fn queues(&self) -> QueuePage {
        match self.ask(SourceKind::Queues).await.outcome {
            Ok(Payload::Queues(page)) => page,
            other => panic!("{other:?}"),
        }
    }

    async fn ask(&self, kind: SourceKind) -> Observation {
        let api = Arc::clone(&self.api);
        ClusterView::new(api, kind).observe().await
    }

    async fn failure(&self) -> SourceFailure {
        let failure = self.policies().await.1.unwrap_err();
        assert!(!failure.message.raw().contains(PASSWORD));
        failure
    }

    fn node1(&self) -> OneNode {
        OneNode {
            api: Arc::clone(&self.api),
            host: host("node1"),
            node: NodeName::parse("rabbit@node1").unwrap(),
        }
    }

    async fn broker(&self) -> Result<BrokerReport, SourceFailure> {
        let source = NodeView::of(self.node1());
        let payload = source.observe().await.outcome?;
        let Payload::Management(report) = payload else {
            panic!("{payload:?}");
        };
        Ok(report)
    }

    async fn quorum(&self) -> Result<QuorumVerdict, SourceFailure> {
        let source = QuorumCheck(self.node1());
        let payload = source.observe().await.outcome?;
        let Payload::QuorumCritical(verdict) = payload else {
            panic!("{payload:?}");
        };
        Ok(verdict)
    }

    async fn vhosts_down(&self) -> Result<Vec<VhostName>, SourceFailure> {
        let payload = VirtualHostCheck(self.node1()).observe().await.outcome?;
        let Payload::VirtualHosts(down) = payload else {
            panic!("{payload:?}");
        };
        Ok(down)
    }
}

async fn serve(at: &str, response: ResponseTemplate) -> MockServer {
    let server = MockServer::start().await;
    Mock::given(path(at))
        .respond_with(response)
        .mount(&server)
        .await;
    server
}

/// A server whose overview names this node.
async fn serve_as(node: &str, at: &str, response: ResponseTemplate) -> MockServer {
    let server = serve(at, response).await;
    Mock::given(path("/api/overview"))
        .respond_with(json(200, &format!(r#"{{"node":"{node}"}}"#)))
        .mount(&server)
        .await;
    server
}

/// A node that does not know the user, or has another password.
async fn stranger(delay: Duration) -> MockServer {
    let server = MockServer::start().await;
    let refusal = json(401, r#"{"error":"not_authorized"}"#).set_delay(delay);
    Mock::given(any())
        .respond_with(refusal)
        .mount(&server)
        .await;
    server
}

/// The requested paths, in order.
async fn asked(server: &MockServer) -> Vec<String> {
    let mut requests = server.received_requests().await.unwrap();
    // These only open connections.
    requests.retain(|request| {
        request.url.path() != "/favicon.ico" || request.headers.contains_key("authorization")
    });
    let path = |request: &wiremock::Request| request.url.path().to_owned();
    requests.iter().map(path).collect()
}

fn json(status: u16, body: &str) -> ResponseTemplate {
    ResponseTemplate::new(status).set_body_raw(body.to_owned(), "application/json")
}

/// A server that sends exactly these bytes to every client, then closes the connection.
async fn raw_server(bytes: &'static [u8]) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = [0; 4096];
            let _read = stream.read(&mut request).await;
            let _written = stream.write_all(bytes).await;
        }
    });
    url
}

#[tokio::test]
async fn each_bad_response_has_its_own_failure_kind_and_message() {
    let cases = [
        (
            403,
            r#"{"error":"not_authorised","reason":"Access refused."}"#,
            FailureKind::Forbidden,
            "Access refused.",
        ),
        (404, "", FailureKind::Absent, "404"),
        (405, "", FailureKind::Absent, "405"),
        (
            500,
            r#"{"error":"oops","reason":"badmatch"}"#,
            FailureKind::Server,
            "badmatch",
        ),
        (503, "<html>busy</html>", FailureKind::Server, "503"),
        (302, "", FailureKind::Malformed, "redirect"),
        (
            200,
            "<html>a proxy's login page</html>",
            FailureKind::Malformed,
            "<html>",
        ),
        (200, "", FailureKind::Malformed, "empty"),
        (
            200,
            r#"{"items":[{"name":"q""#,
            FailureKind::Malformed,
            "is truncated",
        ),
        (
            200,
            r#"{"total_count":3}"#,
            FailureKind::Malformed,
            "without rows",
        ),
        (
            200,
            "[NaN]",
            FailureKind::Malformed,
            "not the JSON expected",
        ),
    ];
    for (status, body, kind, words) in cases {
        let server = serve(POLICIES, json(status, body)).await;
        let failure = bench(&[&server.uri()]).failure().await;
        let message = failure.message.raw();
        assert_eq!(failure.kind, kind, "{status} {body}: {message}");
        assert!(message.contains(words), "{status} {body}: {message}");
        assert!(message.starts_with("GET http://127.0.0.1:"), "{message}");
    }
}

#[tokio::test]
async fn node_gets_no_requests_during_the_pause_after_a_401() {
    let server = stranger(Duration::ZERO).await;
    let second = stranger(Duration::ZERO).await;
    let bench = bench(&[&server.uri(), &second.uri()]);
    for _ in 0..3 {
        let failure = bench.failure().await;
        assert_eq!(failure.kind, FailureKind::Unauthorized);
        assert!(failure.message.raw().contains("monitor"), "{failure}");
    }
    for server in [&server, &second] {
        assert_eq!(asked(server).await, [WHOAMI]);
    }
    bench.api.forgive();
    bench.failure().await;
    assert_eq!(asked(&server).await, [WHOAMI, WHOAMI]);
}

/// The node has left the cluster and no longer knows its users; the others still do.
#[tokio::test]
async fn one_node_that_refuses_the_login_does_not_hide_the_cluster() {
    let stranger = stranger(Duration::ZERO).await;
    let member = serve(POLICIES, json(200, "[]")).await;
    let bench = bench(&[&stranger.uri(), &member.uri()]);
    for _ in 0..2 {
        assert!(matches!(bench.policies().await.1, Ok(Payload::Policies(_))));
    }
    assert_eq!(asked(&stranger).await, [WHOAMI]);
}

#[tokio::test]
async fn many_sources_try_a_wrong_password_only_once() {
    // Even if the refusal takes long, for example because of a slow directory server.
    for delay in [Duration::ZERO, Duration::from_millis(400)] {
        let server = stranger(delay).await;
        let bench = bench(&[&server.uri()]);
        let all = (0..10).map(|_| bench.failure());
        for failure in futures_util::future::join_all(all).await {
            assert_eq!(failure.kind, FailureKind::Unauthorized);
        }
        assert_eq!(asked(&server).await, [WHOAMI]);
    }
}

/// After a 401 the password is read again, but a server that is still testing it gets no second
/// attempt.
#[tokio::test]
async fn rejection_by_one_node_causes_no_second_login_at_another() {
    let quick = stranger(Duration::ZERO).await;
    let slow = stranger(Duration::from_millis(400)).await;
    let bench = bench(&[&quick.uri(), &slow.uri()]);
    let (node1, node2) = (host("node1"), host("node2"));
    let after_the_first = async {
        let first = bench.api.get(&node1, "policies").await;
        (first, bench.api.get(&node2, "policies").await)
    };
    let (one, (two, three)) = tokio::join!(bench.api.get(&node2, "policies"), after_the_first);
    for outcome in [one, two, three] {
        assert_eq!(outcome.unwrap_err().kind, FailureKind::Unauthorized);
    }
    assert_eq!(asked(&slow).await, [WHOAMI]);
}

#[tokio::test]
async fn an_accepted_password_is_not_tested_again() {
    let server = serve(POLICIES, json(200, "[]")).await;
    let bench = bench(&[&server.uri()]);
    let all = (0..3).map(|_| bench.policies());
    for (_, outcome) in futures_util::future::join_all(all).await {
        assert!(outcome.is_ok(), "{outcome:?}");
    }
    assert!(bench.policies().await.1.is_ok());
    assert_eq!(asked(&server).await, [WHOAMI, POLICIES, POLICIES]);
}

/// Concurrent callers wait for an unresponsive node together, not one after the other.
#[tokio::test]
async fn concurrent_requests_share_one_failed_login_test() {
    let slow = json(200, "{}").set_delay(Duration::from_secs(30));
    let server = serve(WHOAMI, slow).await;
    let bench = hasty(&[&server.uri()]);
    let all = (0..5).map(|_| bench.failure());
    for failure in futures_util::future::join_all(all).await {
        assert_eq!(failure.kind, FailureKind::Mute, "{failure}");
    }
    assert_eq!(asked(&server).await, [WHOAMI]);
    bench.failure().await;
    assert_eq!(asked(&server).await, [WHOAMI, WHOAMI]);
}

#[tokio::test]
async fn missing_password_is_reported_and_nothing_is_sent() {
    let server = serve(POLICIES, json(200, "[]")).await;
    let bench = bench(&[&server.uri()]);
    std::fs::remove_file(bench.secret.path()).unwrap();
    let failure = bench.policies().await.1.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Secret);
    assert!(failure.message.raw().contains("password file"), "{failure}");
    assert_eq!(server.received_requests().await.unwrap().len(), 0);
}

#[tokio::test]
async fn a_password_command_runs_once_for_many_sources() {
    let server = serve(POLICIES, json(200, "[]")).await;
    for (end, is_good) in [("echo word", true), ("exit 1", false)] {
        let file = secret();
        let script = format!("echo run >> {}; {end}", file.path().display());
        let words = ["sh", "-c", &script].map(str::to_owned).to_vec();
        let (command, limit) = (SecretSource::Command(words), Duration::from_secs(5));
        let bench = bench_with(&[&server.uri()], file, command, limit);
        let all = futures_util::future::join_all((0..10).map(|_| bench.policies())).await;
        assert!(all.iter().all(|(_, outcome)| outcome.is_ok() == is_good));
        let written = std::fs::read_to_string(bench.secret.path()).unwrap();
        assert_eq!(written.matches("run").count(), 1, "{end}");
    }
}

/// The async runtime waits for blocking work before the program can exit.
#[test]
fn hanging_password_command_does_not_delay_exit() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let (sender, done) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        runtime.block_on(async {
            let words = ["sleep", "100"].map(str::to_owned).to_vec();
            let (command, limit) = (SecretSource::Command(words), Duration::from_secs(5));
            let bench = bench_with(&["http://127.0.0.1:1"], secret(), command, limit);
            let asked = tokio::time::timeout(Duration::from_millis(200), bench.policies()).await;
            assert!(asked.is_err(), "{asked:?}");
        });
        drop(runtime);
        sender.send(())
    });
    done.recv_timeout(Duration::from_secs(5)).unwrap();
}

#[tokio::test]
async fn network_failures_are_distinguished() {
    let (_held, port) = doubles::closed_port();
    let closed = format!("http://127.0.0.1:{port}");
    let slow = serve(POLICIES, json(200, "[]").set_delay(Duration::from_secs(30))).await;
    let cut = raw_server(b"HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n[{\"name\"").await;
    let silent = raw_server(b"").await;
    let garbage = raw_server(b"\x15\x03\x01\x00\x02").await;
    let cases = [
        (closed, FailureKind::Refused, "connection refused"),
        (slow.uri(), FailureKind::Mute, "no complete answer within"),
        (cut, FailureKind::Lost, "the response was cut off"),
        (silent, FailureKind::Lost, "the response was cut off"),
        (garbage, FailureKind::Lost, "the response was cut off"),
    ];
    for (url, kind, words) in cases {
        let failure = hasty(&[&url]).failure().await;
        let message = failure.message.raw();
        assert_eq!(failure.kind, kind, "{message}");
        assert!(message.contains(words), "{message}");
    }
}

#[tokio::test]
async fn endless_response_is_cut_off_at_the_size_limit() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let server = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = [0; 4096];
        let _read = stream.read(&mut request).await.unwrap();
        let head = b"HTTP/1.1 200 OK\r\n\r\n[";
        stream.write_all(head).await.unwrap();
        let mut sent = 0_usize;
        // Ends when the client disconnects.
        while stream.write_all(&[b' '; 16_384]).await.is_ok() {
            sent += 16_384;
        }
        sent
    });
    let failure = bench(&[&url]).failure().await;
    assert_eq!(failure.kind, FailureKind::TooLarge, "{failure}");
    // The socket buffers hold a few megabytes, but the client stopped reading early.
    assert!(server.await.unwrap() < 64 << 20);
}

#[tokio::test]
async fn fails_over_to_the_next_node_and_then_prefers_it() {
    let first = serve(POLICIES, json(500, "{}")).await;
    let second = serve(POLICIES, json(200, "[]")).await;
    let bench = bench(&[&first.uri(), &second.uri()]);
    for _ in 0..2 {
        let (answered, outcome) = bench.policies().await;
        assert_eq!(answered, host("node2"));
        assert!(outcome.is_ok());
    }
    assert_eq!(asked(&first).await, [WHOAMI, POLICIES]);
}

#[tokio::test]
async fn if_no_node_answers_the_first_failure_is_reported() {
    let first = serve(POLICIES, json(500, r#"{"reason":"first"}"#)).await;
    let second = serve(POLICIES, json(500, r#"{"reason":"second"}"#)).await;
    let failure = bench(&[&first.uri(), &second.uri()]).failure().await;
    assert!(failure.message.raw().contains("first"), "{failure}");
}
