//! Checks requests that are tunnelled through a host's SSH connection: they use the real address,
//! and tunnel failures are never blamed on the server.

use crate::http::{Answer, HttpClient, Limits};
use rmqtop_connections::doubles::{Tunnel, ssh_fault};
use rmqtop_connections::{Found, Page};
use rmqtop_model::{FailureKind, SourceFailure};
use rstest::rstest;
use std::path::PathBuf;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixListener;

/// An address that does not belong to this machine.
const URL: &str = "http://192.0.2.1:8100/stats";

async fn get(tunnel: Tunnel) -> Result<Answer, SourceFailure> {
    let limits = Limits {
        time: Duration::from_millis(500),
        bytes: 1 << 10,
    };
    let client = HttpClient::for_page(URL, Page::default(), limits);
    client.by([(URL.to_owned(), tunnel.way())]).get(URL).await
}

#[tokio::test]
async fn host_header_names_the_real_address() {
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("port-0");
    let listener = UnixListener::bind(&socket).unwrap();
    let tunnel = Tunnel {
        socket: Ok(socket),
        found: Found::Open,
    };
    let served = async {
        let (stream, _) = listener.accept().await.unwrap();
        let mut stream = BufReader::new(stream);
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            stream.read_line(&mut head).await.unwrap();
        }
        let answer = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
        stream.write_all(answer.as_bytes()).await.unwrap();
        head
    };
    let (answer, head) = tokio::join!(get(tunnel), served);
    assert_eq!(answer.unwrap().body, "ok");
    assert!(head.starts_with("GET /stats HTTP/1.1\r\n"), "{head}");
    assert!(head.contains("host: 192.0.2.1:8100\r\n"), "{head}");
}

/// The socket accepts every connection, whatever is behind it.
#[rstest]
#[case::closed_port(
    Found::Closed(FailureKind::Refused, "connection refused".to_owned()),
    FailureKind::Refused,
    "connection refused"
)]
#[case::hung_up(Found::Open, FailureKind::Lost, "was cut off")]
#[tokio::test]
async fn cut_connection_is_diagnosed_by_probing_from_the_host(
    #[case] found: Found,
    #[case] kind: FailureKind,
    #[case] words: &str,
) {
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("port-0");
    let listener = UnixListener::bind(&socket).unwrap();
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let tunnel = Tunnel {
        socket: Ok(socket),
        found,
    };
    let failure = get(tunnel).await.unwrap_err();
    assert_eq!(failure.kind, kind, "{failure}");
    assert!(failure.to_string().starts_with(&format!("GET {URL}: ")));
    assert!(failure.to_string().contains(words), "{failure}");
}

#[tokio::test]
async fn unresponsive_server_is_reported_as_mute() {
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("port-0");
    let _listener = UnixListener::bind(&socket).unwrap();
    let tunnel = Tunnel {
        socket: Ok(socket),
        found: Found::Open,
    };
    let failure = get(tunnel).await.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Mute, "{failure}");
}

#[tokio::test]
async fn an_ssh_failure_is_not_blamed_on_the_server() {
    let refused = Tunnel {
        socket: Err(ssh_fault(FailureKind::Forward)),
        found: Found::Open,
    };
    let failure = get(refused).await.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Forward);
    assert_eq!(
        failure.to_string(),
        format!("GET {URL}: ssh root@bastion: the login was refused")
    );
    let ended = Tunnel {
        socket: Ok(PathBuf::from("/nowhere/port-0")),
        found: Found::Open,
    };
    let failure = get(ended).await.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Lost, "{failure}");
}
