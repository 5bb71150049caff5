//! The loop that polls one source, with its time limit, its signals and its shutdown. A failure never ends the loop; it
//! is an observation like any other.

mod budget;
mod pause;
#[cfg(test)]
mod tests;

pub(crate) use budget::Budget;

use super::beat::Beat;
use crate::source::{self, Source, seen};
use futures_util::FutureExt;
use pause::{Pause, pause_after, respite};
use rmqtop_connections::Trace;
use rmqtop_connections::backoff::roll;
use rmqtop_model::{Cost, FailureKind, Observation, Pace, SourceFailure, SourceKind};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

/// Time limit for a connection attempt, after an answer did not arrive in time.
const KNOCK_LIMIT: Duration = Duration::from_secs(1);

tokio::task_local! {
    static POLLING: Option<Pace>;
}

/// Whether the caller is part of a regular poll, for which nobody waits.
pub(crate) fn is_polling() -> bool {
    POLLING.try_with(Option::is_some).unwrap_or(false)
}

/// Lets the requests of a poll go before those of the others, because somebody waits for it.
pub(crate) fn awaited<F: Future>(poll: F) -> impl Future<Output = F::Output> {
    POLLING.scope(None, poll)
}

/// Lets the requests of `work` wait in line with those of the polls.
pub(crate) fn unhurried<F: Future>(work: F) -> impl Future<Output = F::Output> {
    POLLING.scope(Some(Pace::Running), work)
}

#[cfg(test)]
pub(crate) fn at_rest<F: Future>(poll: F) -> impl Future<Output = F::Output> {
    POLLING.scope(Some(Pace::Resting), poll)
}

/// Whether the caller is part of a poll for a console at which nobody works.
pub(crate) fn is_resting() -> bool {
    POLLING
        .try_with(|pace| *pace == Some(Pace::Resting))
        .unwrap_or(false)
}

/// How often a source is polled, and how long a poll may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cadence {
    /// The interval between polls.
    pub(crate) interval: Duration,
    /// The interval at rest, if it is longer.
    pub(crate) resting: Option<Duration>,
    /// The time limit from the request to the complete response.
    pub(crate) limit: Duration,
    /// The load that the last poll caused.
    pub(crate) cost: Cost,
}

impl Cadence {
    /// The cadence of this kind of source, from the table of sources.
    pub(crate) fn of(kind: SourceKind) -> Self {
        let row = kind.spec();
        Self {
            interval: row.interval,
            resting: row.resting,
            limit: source::time_limit(kind),
            cost: row.cost,
        }
    }
}

/// The control signals of a running actor.
#[derive(Debug, Clone)]
pub(crate) struct PollControl {
    /// Triggers a poll immediately. Multiple signals before the next poll are coalesced.
    pub(crate) now: Arc<Notify>,
    /// Triggers a poll after the minimum pause, because the data has probably changed.
    pub(crate) reason: Arc<Notify>,
    pub(crate) pace: watch::Receiver<Pace>,
    pub(crate) beat: Beat,
    pub(crate) budget: Budget,
    pub(crate) end: CancellationToken,
    pub(crate) out: mpsc::Sender<Observation>,
    /// Wakes the other sources of a host whose state changed.
    pub(crate) neighbours: Neighbours,
}

/// The wake-up signals of all sources for the same host.
#[derive(Debug, Clone, Default)]
pub(crate) struct Neighbours(pub(super) Vec<Arc<Notify>>);

impl Neighbours {
    /// Triggers their polls now: a change that one source noticed on a host will affect the others too.
    pub(crate) fn wake(&self) {
        for signal in &self.0 {
            signal.notify_one();
        }
    }
}

impl PollControl {
    /// Reports an observation; `false` if the receiver is gone or the actor is cancelled.
    pub(crate) async fn report(&self, observation: Observation) -> bool {
        tokio::select! {
            () = self.end.cancelled() => false,
            sent = self.out.send(observation) => sent.is_ok(),
        }
    }

    /// Waits until `until` or a `now` signal; `false` if the actor must stop. While paused, only
    /// the signal ends the wait.
    pub(crate) async fn wait(&mut self, until: Instant) -> bool {
        self.wait_for(|_| until).await
    }

    /// Waits whatever the signals say; `false` if the actor must stop.
    async fn hold_back(&self, length: Duration) -> bool {
        length.is_zero()
            || self
                .end
                .run_until_cancelled(sleep_until(Instant::now() + length))
                .await
                .is_some()
    }

    /// Like `wait`, for a time that depends on the pace.
    async fn wait_for(&mut self, until: impl Fn(Pace) -> Instant) -> bool {
        loop {
            let pace = *self.pace.borrow_and_update();
            let due = async {
                match pace {
                    Pace::Running | Pace::Eager | Pace::Resting => sleep_until(until(pace)).await,
                    Pace::Paused => std::future::pending().await,
                }
            };
            tokio::select! {
                () = self.end.cancelled() => return false,
                () = self.now.notified() => return true,
                () = due => return true,
                changed = self.pace.changed() => {
                    if changed.is_err() {
                        return false;
                    }
                }
            }
        }
    }

    /// Like `wait`, for the pause after a poll that started at `begun`; a `reason` signal shortens
    /// it.
    async fn rest(&mut self, begun: Instant, pause: Pause) -> bool {
        let reason = Arc::clone(&self.reason);
        let beat = self.beat;
        tokio::select! {
            goes_on = self.wait_for(|pace| pause.end(begun, beat, pace)) => return goes_on,
            () = reason.notified() => {}
        }
        self.wait(begun + pause.least).await
    }
}

/// Polls once, within both the source's own time limit and `longest`.
pub(super) async fn ask<S: Source + ?Sized>(source: &S, longest: Duration) -> Observation {
    if let Err(failure) = source.prepare().await {
        return seen(source.id(), Instant::now(), Err(failure));
    }
    let limit = source.cadence().limit.min(longest);
    let begun = Instant::now();
    let trace = Trace::begin(|| format!("source {}", source.id()));
    let observation = match timeout(limit, source.observe()).await {
        Ok(observation) => observation,
        Err(_elapsed) => {
            let failure = timeout_failure(source, limit).await;
            seen(source.id(), begun, Err(failure))
        }
    };
    trace.end(observation.outcome.as_ref().map(|_| "answered"));
    observation
}

/// Describes a timeout, depending on whether the other side accepts connections at all.
async fn timeout_failure<S: Source + ?Sized>(source: &S, limit: Duration) -> SourceFailure {
    let accepts = timeout(KNOCK_LIMIT, source.accepts())
        .await
        .unwrap_or(false);
    let (kind, words) = if accepts {
        let words = "it accepts connections, but gave no answer within";
        (FailureKind::Mute, words)
    } else {
        (FailureKind::Timeout, "no answer within")
    };
    // Rounded to tenths, because the remainder of a longer limit is not a round number.
    let tenths = (limit.as_secs_f32() * 10.0).round() / 10.0;
    SourceFailure::at(kind, &source.place(), &format!("{words} {tenths} s"))
}

/// Polls `source` until it is cancelled.
pub(crate) async fn poll<S: Source + ?Sized>(source: Arc<S>, mut control: PollControl) {
    // Some sources start paused, until their data is on screen.
    if *control.pace.borrow() == Pace::Paused && !control.wait(Instant::now()).await {
        return;
    }
    let mut failures = 0_u32;
    let mut was_good = None;
    loop {
        // This poll satisfies all pending signals.
        let _granted = control.now.notified().now_or_never();
        let _granted = control.reason.notified().now_or_never();
        let begun = Instant::now();
        let pace = *control.pace.borrow();
        let observation = tokio::select! {
            () = control.end.cancelled() => return,
            observation = POLLING.scope(Some(pace), ask(&*source, Duration::MAX)) => observation,
        };
        let is_good = observation.outcome.is_ok();
        failures = if is_good {
            0
        } else {
            failures.saturating_add(1)
        };
        let pause = pause_after(
            source.cadence(),
            &observation,
            failures,
            roll(),
            &control.budget,
        );
        if was_good.replace(is_good).is_some_and(|was| was != is_good) {
            control.neighbours.wake();
        }
        let respite = respite(source.cadence(), &observation, failures);
        if !control.report(observation).await
            || !control.hold_back(respite).await
            || !control.rest(begun, pause).await
        {
            return;
        }
    }
}
