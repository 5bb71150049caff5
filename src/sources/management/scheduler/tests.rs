//! Tests the scheduler against a server that answers only when it is told to, and its costs in virtual time.

use super::costs::Costs;
use super::{Outcome, Request, Scheduler};
use crate::http::{Body, HttpClient, Limits};
use rmqtop_connections::Page;
use rmqtop_model::{FailureKind, HostName};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

fn host() -> HostName {
    HostName::parse("mq1").unwrap()
}

struct Broker {
    listener: TcpListener,
    base: String,
    scheduler: Arc<Scheduler>,
}

impl Broker {
    async fn start(patience: Duration) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base = format!("http://{}/", listener.local_addr().unwrap());
        let limits = Limits {
            time: MINUTE,
            bytes: 1000,
        };
        let client = HttpClient::for_page(&base, Page::default(), limits);
        client.greeting(&base).await.unwrap();
        let scheduler = Scheduler::new(client, vec![(host(), base.clone())], patience);
        Self {
            listener,
            base,
            scheduler,
        }
    }

    fn ask(&self, path: &'static str) -> JoinHandle<Outcome> {
        let scheduler = Arc::clone(&self.scheduler);
        let base = self.base.clone();
        tokio::spawn(async move {
            let request = Request {
                host: &host(),
                base: &base,
                path,
                limit: MINUTE,
                sees_nodes: true,
            };
            scheduler.get(request, Body::Short).await
        })
    }

    async fn next(&self) -> (String, TcpStream) {
        let (mut stream, _) = self.listener.accept().await.unwrap();
        let mut head = [0; 2048];
        let _length = stream.read(&mut head).await.unwrap();
        let head = String::from_utf8_lossy(&head);
        (
            head.split([' ', '?']).nth(1).unwrap_or("").to_owned(),
            stream,
        )
    }

    async fn expect(&self, path: &str) -> TcpStream {
        let (asked, stream) = self.next().await;
        assert_eq!(asked, path);
        stream
    }
}

async fn answer(mut stream: TcpStream, body: &str) {
    let text = format!("HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{body}");
    stream.write_all(text.as_bytes()).await.unwrap();
}

async fn body(request: JoinHandle<Outcome>) -> String {
    request.await.unwrap().unwrap().body
}

#[tokio::test]
async fn equal_requests_are_shared_only_until_they_are_sent() {
    let broker = Broker::start(MINUTE).await;
    let together = [broker.ask("policies"), broker.ask("policies")];
    let before = broker.expect("/policies").await;
    let proof = broker.ask("policies");
    answer(broker.expect("/policies").await, "after").await;
    answer(before, "before").await;
    assert_eq!(body(proof).await, "after");
    for request in together {
        assert_eq!(body(request).await, "before");
    }
}

#[tokio::test]
async fn a_heavy_request_holds_up_other_heavy_ones_but_no_health_check() {
    let broker = Broker::start(MINUTE).await;
    let _queues = broker.ask("queues");
    let listing = broker.expect("/queues").await;
    let connections = broker.ask("connections");
    for _ in 0..3 {
        let alarms = broker.ask("health/checks/alarms");
        answer(broker.expect("/health/checks/alarms").await, "ok").await;
        assert_eq!(body(alarms).await, "ok");
    }
    answer(listing, "[]").await;
    answer(broker.expect("/connections").await, "[]").await;
    assert_eq!(body(connections).await, "[]");
}

#[tokio::test]
async fn a_node_that_answers_only_about_itself_ends_sent_and_waiting_requests() {
    let broker = Broker::start(Duration::from_millis(20)).await;
    let requests = [broker.ask("queues"), broker.ask("connections")];
    tokio::spawn(async move {
        let mut stalled = Vec::new();
        loop {
            match broker.next().await {
                (path, stream) if path == "/whoami" => answer(stream, "{}").await,
                (_, stream) => stalled.push(stream),
            }
        }
    });
    for request in requests {
        assert_eq!(
            request.await.unwrap().unwrap_err().kind,
            FailureKind::HeldUp
        );
    }
}

#[tokio::test(start_paused = true)]
async fn slow_local_answers_stretch_the_deadlines_for_a_while() {
    let mut costs = Costs::new(SECOND);
    // A wait for a silent member says nothing about the node's own speed.
    costs.note_answer(&host(), "nodes", SECOND * 9);
    assert_eq!(
        costs.deadline(&host(), "queues", SECOND * 10),
        SECOND * 30,
        "it still answers"
    );
    tokio::time::advance(SECOND * 10).await;
    assert_eq!(costs.deadline(&host(), "queues", SECOND * 10), SECOND * 10);
    costs.note_answer(&host(), "whoami", SECOND / 2);
    costs.note_answer(&host(), "whoami", SECOND / 100);
    assert_eq!(costs.deadline(&host(), "queues", SECOND * 10), SECOND * 40);
    tokio::time::advance(MINUTE).await;
    assert_eq!(costs.deadline(&host(), "queues", SECOND * 10), SECOND * 10);
}

#[tokio::test(start_paused = true)]
async fn a_list_that_timed_out_gets_a_pause_and_then_more_time() {
    let mut costs = Costs::new(SECOND);
    assert!(!costs.is_heavy("queues/shop"));
    costs.note_timeout(&host(), "queues/shop", SECOND * 25);
    assert!(costs.is_heavy("queues/shop") && !costs.is_heavy("queues/shop/orders"));
    assert_eq!(costs.rest(&host()), SECOND * 25);
    assert_eq!(
        costs.deadline(&host(), "queues/shop", SECOND * 25),
        SECOND * 75
    );
}
