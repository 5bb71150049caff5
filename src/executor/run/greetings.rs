//! Greets many ports at once, each from the first machine that reaches it. Used by the engine before a plan, and by the
//! steps that verify a run.

use futures_util::stream::{FuturesUnordered, StreamExt};
use rmqtop_connections::Knock;
use rmqtop_model::{GreetingFault, PortOwner, PortReply, PortTest, PortTrial, Shown};
use std::collections::BTreeMap;
use std::future::pending;
use std::iter::repeat_n;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until};

/// How long the preferred vantage has a port to itself.
const HEAD_START: Duration = Duration::from_millis(250);
/// In a hurry, a port gets this many times as long as the slowest that has worked, and at least `LEAST_PATIENCE`.
const PATIENCE: u32 = 3;
const LEAST_PATIENCE: Duration = Duration::from_millis(400);
/// Enough connections to reach each server of a backend.
const CONNECTIONS: usize = 9;

/// HAProxy sends each connection to another server, so its ports are greeted several times, and one failure counts.
pub(crate) async fn greet_every_server(knock: &dyn Knock, tests: &[PortTest]) -> Vec<PortTrial> {
    let mut repeated = tests.to_vec();
    for test in tests {
        if !matches!(test.port.owner, PortOwner::Member(_)) {
            repeated.extend(repeat_n(test.clone(), CONNECTIONS - 1));
        }
    }
    let mut trials = greet_all(knock, &repeated, pending()).await;
    for repeat in trials.split_off(tests.len()) {
        if repeat.working().is_none()
            && let Some(first) = trials.iter_mut().find(|it| it.test == repeat.test)
        {
            *first = repeat;
        }
    }
    trials
}

/// Once `hurry` completes, a port that is much slower than the others counts as silent. A filtered port then delays
/// nothing.
pub(crate) async fn greet_all(
    knock: &dyn Knock,
    tests: &[PortTest],
    hurry: impl Future<Output = ()>,
) -> Vec<PortTrial> {
    knock.prepare().await;
    let begun = Instant::now();
    let settled: Vec<AtomicBool> = tests.iter().map(|_| AtomicBool::new(false)).collect();
    let mut attempts = FuturesUnordered::new();
    for (index, (test, is_settled)) in tests.iter().zip(&settled).enumerate() {
        for (rank, from) in test.from.iter().enumerate() {
            attempts.push(async move {
                if rank > 0 {
                    sleep(HEAD_START).await;
                }
                if is_settled.load(Ordering::Relaxed) {
                    return None;
                }
                let started = Instant::now();
                let reply = knock.greet(&test.port, from).await;
                is_settled.fetch_or(rank == 0 && reply.works(), Ordering::Relaxed);
                Some(((index, rank), reply, started.elapsed()))
            });
        }
    }
    let mut replies = BTreeMap::new();
    let mut slowest: Option<Duration> = None;
    let mut hurry = pin!(hurry);
    let mut is_hurried = false;
    while !settled.iter().all(|port| port.load(Ordering::Relaxed)) {
        let patience = (slowest.unwrap_or(LEAST_PATIENCE) * PATIENCE).max(LEAST_PATIENCE);
        tokio::select! {
            biased;
            attempt = attempts.next() => match attempt {
                Some(Some((key, reply, took))) => {
                    if reply.works() {
                        slowest = slowest.max(Some(took));
                    }
                    replies.insert(key, reply);
                }
                Some(None) => {}
                None => break,
            },
            () = &mut hurry, if !is_hurried => is_hurried = true,
            () = sleep_until(begun + HEAD_START + patience), if is_hurried => break,
        }
    }
    let silent = || PortReply::from(GreetingFault::Silent(Shown::new("no answer")));
    let mut trials = Vec::new();
    for (index, test) in tests.iter().enumerate() {
        let own = test.from.iter().enumerate().map(|(rank, from)| {
            let reply = replies.remove(&(index, rank));
            (from.clone(), reply.unwrap_or_else(silent))
        });
        trials.push(PortTrial {
            test: test.clone(),
            replies: own.collect(),
        });
    }
    trials
}
