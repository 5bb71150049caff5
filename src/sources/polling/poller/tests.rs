//! Tests the actor in virtual time: interval, timeout, back-off, signals, pause and shutdown.

use super::pause::BACKOFF_CAP;
use super::{Budget, Cadence, Neighbours, PollControl, pause_after, poll};
use crate::polling::beat::Beat;
use crate::source::{Source, seen};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use proptest::prelude::*;
use rmqtop_model::{
    Cost, FailureKind, HostName, Moment, Observation, Pace, Page, Payload, QueueFacts, QueueName,
    QueuePage, QueueRow, ServiceReport, Shown, SourceFailure, SourceId, SourceKind, model,
};
use rstest::rstest;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

const CADENCE: Cadence = Cadence {
    interval: Duration::from_secs(5),
    resting: None,
    limit: Duration::from_secs(4),
    cost: Cost::Little,
};

/// What the source does when it is polled.
#[derive(Debug, Clone, Copy)]
enum Act {
    Answer,
    Fail(FailureKind),
    Hang,
    /// Lists this many queues, the first in this state, and takes this many seconds.
    List(u64, &'static str, u64),
}

/// Performs its scripted acts in order, then answers normally.
#[derive(Debug)]
struct Scripted(Mutex<VecDeque<Act>>, Cadence);

fn id() -> SourceId {
    SourceId::new(SourceKind::Services, HostName::parse("h").unwrap())
}

impl Source for Scripted {
    fn id(&self) -> SourceId {
        id()
    }

    fn cadence(&self) -> Cadence {
        self.1
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        let act = self.0.lock().unwrap().pop_front().unwrap_or(Act::Answer);
        async move {
            let begun = Instant::now();
            let outcome = match act {
                Act::Answer => Ok(Payload::Services(ServiceReport::default())),
                Act::Fail(kind) => Err(SourceFailure::new(kind, "scripted")),
                Act::Hang => std::future::pending().await,
                Act::List(count, state, seconds) => {
                    tokio::time::advance(Duration::from_secs(seconds)).await;
                    Ok(list(count, state))
                }
            };
            seen(id(), begun, outcome)
        }
        .boxed()
    }
}

fn list(count: u64, state: &str) -> Payload {
    let facts = QueueFacts {
        state: Some(Shown::new(state)),
        ..QueueFacts::default()
    };
    Payload::Queues(QueuePage {
        total: Some(count),
        rows: vec![QueueRow::new(QueueName::new("q"), facts)],
        ..QueuePage::default()
    })
}

struct Bench {
    observations: mpsc::Receiver<Observation>,
    now: Arc<Notify>,
    reason: Arc<Notify>,
    neighbour: Arc<Notify>,
    pace: watch::Sender<Pace>,
    end: CancellationToken,
    task: tokio::task::JoinHandle<()>,
    begun: Instant,
}

fn run(acts: impl IntoIterator<Item = Act>) -> Bench {
    run_at(CADENCE, acts)
}

fn run_list(acts: impl IntoIterator<Item = Act>) -> Bench {
    run_at(Cadence::of(SourceKind::Queues), acts)
}

fn run_at(cadence: Cadence, acts: impl IntoIterator<Item = Act>) -> Bench {
    let reason = Arc::new(Notify::new());
    let (out, observations) = mpsc::channel(16);
    let (pace, paces) = watch::channel(Pace::Running);
    let (now, neighbour) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let end = CancellationToken::new();
    let control = PollControl {
        budget: Budget::default(),
        now: Arc::clone(&now),
        reason: Arc::clone(&reason),
        pace: paces,
        beat: Beat::start(),
        end: end.clone(),
        out,
        neighbours: Neighbours(vec![Arc::clone(&neighbour)]),
    };
    let source = Arc::new(Scripted(Mutex::new(acts.into_iter().collect()), cadence));
    Bench {
        observations,
        now,
        reason,
        neighbour,
        pace,
        end,
        task: tokio::spawn(poll(source, control)),
        begun: Instant::now(),
    }
}

impl Bench {
    /// The next observation's failure kind, if any, and its time in seconds.
    async fn next(&mut self) -> (Option<FailureKind>, u64) {
        let observation = self.observations.recv().await.unwrap();
        let kind = observation.outcome.err().map(|failure| failure.kind);
        (kind, self.begun.elapsed().as_secs())
    }
}

#[tokio::test(start_paused = true)]
async fn source_is_polled_immediately_and_then_at_its_interval() {
    let mut bench = run([]);
    for expected in [0, 5, 10] {
        assert_eq!(bench.next().await, (None, expected));
    }
}

#[tokio::test(start_paused = true)]
async fn source_on_screen_is_polled_at_once_and_then_often_unless_it_fails() {
    let refused = FailureKind::Unauthorized;
    let acts = [Act::Answer, Act::Answer, Act::Fail(refused)];
    let mut bench = run_at(Cadence::of(SourceKind::Policies), acts);
    bench.next().await;
    tokio::time::advance(Duration::from_secs(20)).await;
    bench.pace.send(Pace::Eager).unwrap();
    for expected in [(None, 20), (Some(refused), 25), (None, 85)] {
        assert_eq!(bench.next().await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn at_rest_a_frequent_source_keeps_to_the_beat_until_it_fails() {
    let acts = [
        Act::Answer,
        Act::Answer,
        Act::Answer,
        Act::Answer,
        Act::Fail(FailureKind::Lost),
    ];
    let mut bench = run_at(Cadence::of(SourceKind::Haproxy), acts);
    assert_eq!((bench.next().await.1, bench.next().await.1), (0, 3));
    bench.pace.send_replace(Pace::Resting);
    for expected in [5, 10, 15] {
        assert_eq!(bench.next().await.1, expected);
    }
    assert!(
        bench.next().await.1 < 20,
        "the retry does not wait for the beat"
    );
}

#[tokio::test(start_paused = true)]
async fn a_source_that_is_polled_less_at_rest_catches_up_when_the_rest_ends() {
    let mut bench = run_at(Cadence::of(SourceKind::Services), []);
    assert_eq!((bench.next().await.1, bench.next().await.1), (0, 5));
    bench.pace.send_replace(Pace::Resting);
    assert_eq!((bench.next().await.1, bench.next().await.1), (35, 65));
    tokio::time::advance(Duration::from_secs(7)).await;
    bench.pace.send_replace(Pace::Running);
    assert_eq!((bench.next().await.1, bench.next().await.1), (72, 75));
}

#[tokio::test(start_paused = true)]
async fn hung_source_times_out_and_polling_continues() {
    let mut bench = run([Act::Hang]);
    assert_eq!(bench.next().await, (Some(FailureKind::Timeout), 4));
    let (kind, at) = bench.next().await;
    assert_eq!(kind, None);
    assert!(at <= 5, "{at}");
}

#[tokio::test(start_paused = true)]
async fn failure_that_needs_an_operator_is_retried_rarely_or_on_demand() {
    let mut bench = run([Act::Fail(FailureKind::Unauthorized); 2]);
    bench.next().await;
    assert_eq!(bench.next().await, (Some(FailureKind::Unauthorized), 60));
    bench.now.notify_one();
    bench.now.notify_one();
    assert_eq!(bench.next().await, (None, 60));
    // The two signals before the poll were coalesced.
    assert_eq!(bench.next().await, (None, 65));
}

#[tokio::test(start_paused = true)]
async fn neighbours_are_woken_only_by_a_change() {
    let mut bench = run([
        Act::Answer,
        Act::Fail(FailureKind::Lost),
        Act::Fail(FailureKind::Lost),
    ]);
    bench.next().await;
    assert_eq!(bench.neighbour.notified().now_or_never(), None);
    bench.next().await;
    assert_eq!(bench.neighbour.notified().now_or_never(), Some(()));
    bench.next().await;
    assert_eq!(bench.neighbour.notified().now_or_never(), None);
    bench.next().await;
    assert_eq!(bench.neighbour.notified().now_or_never(), Some(()));
}

#[tokio::test(start_paused = true)]
async fn paused_source_is_polled_only_on_demand() {
    let mut bench = run([]);
    bench.next().await;
    bench.pace.send_replace(Pace::Paused);
    let hour = Duration::from_secs(3600);
    let silence = tokio::time::timeout(hour, bench.next()).await;
    assert!(silence.is_err());
    bench.now.notify_one();
    assert_eq!(bench.next().await, (None, 3600));
    bench.pace.send_replace(Pace::Running);
    // Missed polls are not made up for.
    assert_eq!(bench.next().await, (None, 3605));
}

#[tokio::test(start_paused = true)]
async fn actor_stops_on_cancel_even_during_a_poll() {
    let bench = run([Act::Hang]);
    bench.end.cancel();
    bench.task.await.unwrap();
    assert_eq!(bench.begun.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn timed_out_listing_uses_at_most_a_twentieth_of_the_time() {
    let mut bench = run_list([Act::Hang; 3]);
    for expected in [25, 525, 1025] {
        assert_eq!(bench.next().await, (Some(FailureKind::Timeout), expected));
    }
}

#[tokio::test(start_paused = true)]
async fn minimum_pause_grows_with_each_failed_listing() {
    let mut bench = run_list([Act::Hang; 7]);
    let (_, mut before) = bench.next().await;
    for pause in [50, 100, 200, 400, 500, 500] {
        bench.reason.notify_one();
        let (_, at) = bench.next().await;
        assert_eq!(at - std::mem::replace(&mut before, at), pause);
    }
}

#[rstest]
#[case::few(Act::List(2000, "running", 0), 3)]
#[case::few_and_slow(Act::List(8, "running", 2), 40)]
#[case::few_that_fail_over(Act::List(8, "down", 2), 3)]
#[case::many(Act::List(10_000, "running", 0), 240)]
#[case::very_many(Act::List(100_000, "running", 2), 240)]
#[case::a_quarter_of_the_budget(Act::List(100_000, "running", 5), 400)]
#[case::slow_but_never_stale(Act::List(100_000, "running", 20), 480)]
#[case::in_trouble(Act::List(100_000, "down", 2), 60)]
#[case::slow_and_in_trouble(Act::List(100_000, "down", 10), 200)]
#[tokio::test(start_paused = true)]
async fn very_many_queues_are_listed_rarely_while_healthy(#[case] act: Act, #[case] pause: u64) {
    let mut bench = run_list([act; 2]);
    let (_, first) = bench.next().await;
    assert_eq!(bench.next().await, (None, first + pause));
}

#[tokio::test(start_paused = true)]
async fn change_respects_the_minimum_pause_but_poll_now_does_not() {
    let mut bench = run_list([Act::List(100_000, "running", 2); 4]);
    assert_eq!(bench.next().await, (None, 2));
    bench.reason.notify_one();
    assert_eq!(bench.next().await, (None, 62));
    bench.now.notify_one();
    assert_eq!(bench.next().await, (None, 64));
    assert_eq!(bench.next().await, (None, 304));
}

#[tokio::test(start_paused = true)]
async fn no_signal_repeats_a_poll_that_has_just_timed_out() {
    let limit = Duration::from_secs(10);
    let mut bench = run_at(Cadence { limit, ..CADENCE }, [Act::Hang; 3]);
    for expected in [10, 30, 60] {
        assert_eq!(bench.next().await, (Some(FailureKind::Timeout), expected));
        bench.now.notify_one();
    }
}

fn observed(kind: Option<FailureKind>, took: Duration) -> Observation {
    Observation {
        source: id(),
        at: Moment::ORIGIN,
        took,
        outcome: match kind {
            None => Ok(Payload::Services(ServiceReport::default())),
            Some(kind) => Err(SourceFailure::new(kind, "x")),
        },
    }
}

#[test]
fn slow_source_is_polled_less_often_but_never_goes_stale() {
    let pause =
        |took| pause_after(CADENCE, &observed(None, took), 0, 0.5, &Budget::default()).usual;
    assert_eq!(pause(Duration::from_millis(10)), CADENCE.interval);
    assert_eq!(pause(Duration::from_millis(400)), Duration::from_secs(8));
    let limit = model::freshness_limit(SourceKind::Services);
    assert!(pause(Duration::from_secs(3)) < limit);
}

#[rstest::rstest]
#[case::cheap(10, 1)]
#[case::costly(10_000, 3)]
fn a_source_behind_a_finding_is_hurried_only_if_it_is_cheap(
    #[case] millis: u64,
    #[case] thirds: u32,
) {
    let cadence = Cadence::of(SourceKind::Flow);
    let mut seen = observed(None, Duration::from_millis(millis));
    seen.source.kind = SourceKind::Flow;
    seen.outcome = Ok(Payload::Flow(Box::default()));
    let pause = pause_after(cadence, &seen, 0, 0.5, &Budget::default());
    assert_eq!(
        pause.eager.min(cadence.interval),
        cadence.interval / 3 * thirds
    );
}

#[test]
fn a_slow_list_of_resources_keeps_to_its_share_of_the_broker() {
    let mut seen = observed(None, Duration::from_secs(10));
    seen.outcome = Ok(Payload::Resources(Page::default()));
    assert_eq!(
        pause_after(CADENCE, &seen, 0, 0.5, &Budget::default())
            .usual
            .as_secs(),
        200
    );
}

proptest! {
    #[test]
    fn pauses_after_failures_grow_up_to_the_cap(failures in 1_u32..50, roll in 0.0..1.0_f64) {
        let lost = observed(Some(FailureKind::Lost), Duration::ZERO);
        let pause = pause_after(CADENCE, &lost, failures, roll, &Budget::default()).usual;
        prop_assert!(pause <= BACKOFF_CAP);
        prop_assert!(pause <= pause_after(CADENCE, &lost, failures + 1, roll, &Budget::default()).usual);
    }
}

#[tokio::test(start_paused = true)]
async fn a_list_that_is_read_takes_at_most_a_fifth_of_the_time() {
    let mut bench = run_list([0, 0, 1, 0].map(|seconds| Act::List(1500, "running", seconds)));
    bench.pace.send(Pace::Eager).unwrap();
    // Begun at 0, 1.5, 3 and 8 s.
    for seconds in [0, 1, 4, 8] {
        assert_eq!(bench.next().await, (None, seconds));
    }
}
