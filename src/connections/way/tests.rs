//! Ports are reached directly, or through the SSH connection of a host.

use super::{Endpoint, Found, Way};
use crate::config::file;
use crate::doubles::{Tunnel, ssh_fault};
use crate::link::{links, observers};
use rmqtop_model::{FailureKind, HostName};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixListener};

fn amqp() -> Endpoint {
    Endpoint {
        host: "192.0.2.1".to_owned(),
        port: 5672,
    }
}

#[tokio::test]
async fn tcp_relay_accepts_exactly_one_connection() {
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("port-0");
    let listener = UnixListener::bind(&socket).unwrap();
    let way = Tunnel {
        socket: Ok(socket),
        found: Found::Open,
    }
    .way();
    let near = way.once(&amqp()).await.unwrap();
    assert_eq!(near.host, "127.0.0.1");
    let at = (near.host.as_str(), near.port);
    let mut client = TcpStream::connect(at).await.unwrap();
    client.write_all(b"AMQP").await.unwrap();
    let (mut server, _) = listener.accept().await.unwrap();
    let mut said = [0; 4];
    server.read_exact(&mut said).await.unwrap();
    assert_eq!(&said, b"AMQP");
    assert!(TcpStream::connect(at).await.is_err(), "nobody else can");
}

#[tokio::test]
async fn vip_is_reached_through_any_host_that_answers() {
    let dead = Tunnel {
        socket: Err(ssh_fault(FailureKind::Timeout)),
        found: Found::Open,
    };
    let alive = Tunnel {
        socket: Ok(PathBuf::from("/port-0")),
        found: Found::Open,
    };
    let way = Way(vec![Arc::new(dead.clone()), Arc::new(alive)]);
    let socket = way.socket(&amqp()).await.unwrap();
    assert_eq!(socket, Some(PathBuf::from("/port-0")));
    let error = dead.way().socket(&amqp()).await.unwrap_err();
    assert_eq!(error.kind, FailureKind::Timeout);
}

/// The routes to a host and to the VIP, if these SSH destinations of the article's cluster have
/// `via_ssh`.
fn ways(destinations: &[&str]) -> (Way, Way) {
    let mut text = include_str!("../../../tests/fixtures/article.toml").to_owned();
    for destination in destinations {
        let line = format!("ssh = \"{destination}\"");
        assert!(text.contains(&line));
        text = text.replace(&line, &format!("{line}\nvia_ssh = true"));
    }
    let config = file::parse(Path::new("/etc/rmqtop/config.toml"), &text).unwrap();
    let cluster = config.choose(None).unwrap();
    let links = observers(&links(cluster));
    let host = HostName::parse("rabbit-node1").unwrap();
    let way = Way::to(&host, cluster, &links);
    (way, Way::to_vips(cluster, &links))
}

#[test]
fn the_vip_is_reached_through_ssh_only_if_all_its_hosts_are() {
    let (host, vip) = ways(&[]);
    assert!(host.is_direct() && vip.is_direct());
    let (host, vip) = ways(&["root@192.168.0.12"]);
    assert!(!host.is_direct() && vip.is_direct());
    assert!(
        host.0[0].forwards().is_some(),
        "also for a host with a node"
    );
    let (_, vip) = ways(&["root@192.168.0.12", "root@192.168.0.14"]);
    assert_eq!(vip.0.len(), 2);
}

#[test]
fn an_endpoint_is_parsed_from_its_url() {
    let of = |url| Endpoint::of(url).map(|to| to.to_string());
    let cases = [
        ("http://192.0.2.1:15672/api/", "192.0.2.1:15672"),
        ("https://[fd00::1]/stats", "[fd00::1]:443"),
    ];
    for (url, to) in cases {
        assert_eq!(of(url).as_deref(), Some(to));
    }
    assert_eq!(of("nonsense"), None);
}
