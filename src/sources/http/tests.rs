//! Checks when a token is fetched again, against a server on the loopback interface.

use super::{HttpClient, Limits, REJECTED_PAUSE, TOKEN_AGE};
use rmqtop_connections::{Management, Scheme, SecretSource};
use rmqtop_model::FailureKind;
use std::time::Duration;
use tempfile::NamedTempFile;
use wiremock::matchers::{any, header};
use wiremock::{Mock, MockServer, ResponseTemplate};

/// A client whose token command prints the contents of `file`, and fails if it is empty.
fn client(file: &NamedTempFile) -> HttpClient {
    let script = "read -r token < \"$0\" && echo \"$token\"";
    let path = file.path().to_str().unwrap();
    let management = Management {
        scheme: Scheme::Http,
        port: 0,
        path_prefix: String::new(),
        username: String::new(),
        password: SecretSource::Token(["sh", "-c", script, path].map(str::to_owned).to_vec()),
        ca_file: None,
        client_cert: None,
    };
    let limits = Limits {
        time: Duration::from_secs(60),
        bytes: 1000,
    };
    HttpClient::for_management(management, limits)
}

/// From now on the broker accepts only this token, and the command prints `prints`.
async fn set(server: &MockServer, accepts: &str, file: &NamedTempFile, prints: &str) {
    server.reset().await;
    let good = format!("Bearer {accepts}");
    Mock::given(header("authorization", good.as_str()))
        .respond_with(ResponseTemplate::new(200))
        .mount(server)
        .await;
    Mock::given(any())
        .respond_with(ResponseTemplate::new(401))
        .mount(server)
        .await;
    std::fs::write(file.path(), prints).unwrap();
}

async fn pass(time: Duration) {
    tokio::time::pause();
    tokio::time::advance(time).await;
    tokio::time::resume();
}

/// The tokens that the server has seen since `set`.
async fn seen(server: &MockServer) -> Vec<String> {
    let requests = server.received_requests().await.unwrap();
    let token = |request: &wiremock::Request| {
        let value = request.headers["authorization"].to_str().unwrap();
        value.strip_prefix("Bearer ").unwrap().to_owned()
    };
    requests.iter().map(token).collect()
}

#[tokio::test]
async fn an_expired_token_is_replaced_at_once() {
    let (server, file) = (MockServer::start().await, NamedTempFile::new().unwrap());
    let (client, url) = (client(&file), format!("{}/api/nodes", server.uri()));
    set(&server, "one", &file, "one\n").await;
    client.get(&url).await.unwrap();
    assert_eq!(
        seen(&server).await,
        ["one", "one"],
        "whoami, and the question"
    );
    set(&server, "two", &file, "two\n").await;
    client.get(&url).await.unwrap();
    assert_eq!(seen(&server).await, ["one", "two"]);
}

#[tokio::test]
async fn rejected_fresh_token_is_retried_only_after_a_pause() {
    let (server, file) = (MockServer::start().await, NamedTempFile::new().unwrap());
    let (client, url) = (client(&file), format!("{}/api/nodes", server.uri()));
    set(&server, "one", &file, "wrong\n").await;
    for _ in 0..2 {
        let failure = client.get(&url).await.unwrap_err();
        assert_eq!(failure.kind, FailureKind::Unauthorized);
        let text = failure.message.raw();
        assert!(
            text.contains("401: the token is refused; not asking"),
            "{text}"
        );
        assert!(!text.contains("wrong"), "{text}");
    }
    assert_eq!(seen(&server).await, ["wrong"]);
    std::fs::write(file.path(), "one\n").unwrap();
    pass(REJECTED_PAUSE).await;
    client.get(&url).await.unwrap();
}

#[tokio::test]
async fn old_token_is_renewed_but_kept_if_renewal_fails() {
    let (server, file) = (MockServer::start().await, NamedTempFile::new().unwrap());
    let (client, url) = (client(&file), format!("{}/api/nodes", server.uri()));
    set(&server, "one", &file, "one\n").await;
    client.get(&url).await.unwrap();
    set(&server, "one", &file, "").await;
    pass(TOKEN_AGE).await;
    client.get(&url).await.unwrap();
    assert_eq!(seen(&server).await, ["one"], "the command fails");
    set(&server, "two", &file, "two\n").await;
    pass(TOKEN_AGE).await;
    client.get(&url).await.unwrap();
    assert_eq!(seen(&server).await, ["two"]);
    assert!(!format!("{client:?}").contains("two"));
}

#[tokio::test]
async fn a_request_outlasts_several_connections_that_are_being_closed() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move {
        for number in 0.. {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            if number >= 3 {
                let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
                stream.write_all(answer).await.unwrap();
            }
        }
    });
    let file = NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "first\n").unwrap();
    let mut client = client(&file);
    client.whoami = None;
    assert!(client.get(&url).await.unwrap().status.is_success());
}
