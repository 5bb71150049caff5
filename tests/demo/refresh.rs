//! The cost of regular polling with very many queues, and that the queue list still picks up
//! changes.

use crate::begin_with;
use rmqtop_model::queues::depths::RARELY;
use rmqtop_model::{Demand, Payload, QueueName, SourceKind, Subject, VhostName};
use rmqtop_simulator::{Release, Scenario};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use strum::IntoEnumIterator;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::timeout;

/// Starts a proxy to `port` that adds the size of all responses to `bytes`. Returns its port.
async fn metered(port: u16, bytes: Arc<AtomicUsize>) -> u16 {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let own = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let broker = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            let (mut requests, mut to_client) = client.into_split();
            let (mut answers, mut to_broker) = broker.into_split();
            tokio::spawn(async move { tokio::io::copy(&mut requests, &mut to_broker).await });
            let bytes = Arc::clone(&bytes);
            tokio::spawn(async move {
                let mut piece = vec![0; 8192];
                while let Ok(size @ 1..) = answers.read(&mut piece).await {
                    bytes.fetch_add(size, Ordering::Relaxed);
                    to_client.write_all(&piece[..size]).await?;
                }
                std::io::Result::Ok(())
            });
        }
    });
    own
}

/// The bytes that the brokers send in one polling round with 50 queues on screen. The poller's own
/// tests prove that a round does not include a long list.
async fn bytes_of_a_round(queues: u64) -> usize {
    let mut demo = begin_with(Some(queues), Scenario::Healthy, Release::R43).await;
    let bytes = Arc::new(AtomicUsize::new(0));
    for host in &mut demo.simulation.cluster.inventory.hosts {
        host.port = Some(metered(host.port.unwrap(), Arc::clone(&bytes)).await);
    }
    let on_screen: Vec<(VhostName, QueueName)> = demo.simulation.stage.with(|world| {
        let first = world.queues().iter().take(50);
        first
            .map(|it| (VhostName::new("/"), it.name.clone()))
            .collect()
    });
    let is_steady = |kind: &SourceKind| kind.spec().demand == Demand::Always && !kind.is_listing();
    let steady: Vec<SourceKind> = SourceKind::iter().filter(is_steady).collect();
    let engine = demo.engine();
    let mut seen = engine.fleet.survey(&steady).await;
    seen.extend(engine.fleet.look_into(&Subject::Queues(on_screen)).await);
    assert!(seen.iter().all(|it| it.outcome.is_ok()), "{seen:?}");
    bytes.load(Ordering::Relaxed)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn polling_100_000_queues_costs_about_as_much_as_polling_3000() {
    let least = bytes_of_a_round(3000).await;
    for queues in [10_000, 100_000] {
        let bytes = bytes_of_a_round(queues).await;
        println!("{queues} queues: {bytes} bytes, beside {least}");
        assert!(
            bytes <= 120_000 && bytes <= least * 5 / 4,
            "{bytes} beside {least}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_queue_appears_long_before_the_next_scheduled_listing() {
    let demo = begin_with(Some(2100), Scenario::Healthy, Release::R43).await;
    let engine = demo.engine();
    let (tell, mut seen) = mpsc::channel(1024);
    let watch = engine.fleet.watch(&tell);
    let (mut has_view, mut took) = (false, None);
    while !has_view || took.is_none() {
        let seen = seen.recv().await.unwrap();
        has_view |= matches!(seen.outcome, Ok(Payload::Management(_)));
        if matches!(seen.outcome, Ok(Payload::Queues(_))) {
            took = Some(seen.took);
        }
    }
    demo.simulation.stage.with(|world| world.declare(2101));
    let is_listed = async {
        loop {
            let answer = seen.recv().await.unwrap().outcome;
            if matches!(answer, Ok(Payload::Queues(page)) if page.rows.len() == 2101) {
                return;
            }
        }
    };
    // The poller first waits 60 times as long as the listing took, however busy this machine is.
    let rest = took.unwrap() * 60;
    timeout(rest + RARELY / 4, is_listed).await.unwrap();
    watch.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_has_every_queue_but_holds_only_a_page() {
    let demo = begin_with(Some(5000), Scenario::Healthy, Release::R43).await;
    let mut export = demo.engine().fleet.export_queues().await.unwrap().unwrap();
    assert_eq!(export.extent.gap("queues"), None);
    let mut sizes = Vec::new();
    let read = export.pages(|page| {
        assert!(page.rows.iter().all(|row| row.figures().ready.is_some()));
        sizes.push(page.rows.len());
        Ok::<(), std::io::Error>(())
    });
    read.unwrap();
    assert_eq!(sizes, [2000, 2000, 1000]);

    // A closed pipe ends it at once.
    let mut calls = 0;
    let read = export.pages(|_| {
        calls += 1;
        Err(std::io::Error::from(std::io::ErrorKind::BrokenPipe))
    });
    assert_eq!(
        (read.unwrap_err().kind(), calls),
        (std::io::ErrorKind::BrokenPipe, 1)
    );
}
