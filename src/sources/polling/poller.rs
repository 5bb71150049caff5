//! Owns the polling actor that all sources share: interval, timeout, back-off, "poll now", pause
//! and shutdown. A failure never ends an actor; it is an observation like any other.

mod budget;
#[cfg(test)]
mod tests;

pub(crate) use budget::Budget;

use super::beat::Beat;
use crate::source::{self, Source, seen};
use budget::Allowance;
use futures_util::FutureExt;
use rmqtop_connections::backoff::roll;
use rmqtop_connections::{Backoff, Trace};
use rmqtop_model::model::freshness_limit;
use rmqtop_model::queues::depths::{FEW, LASTS, RARELY};
use rmqtop_model::queues::trouble;
use rmqtop_model::{
    Cost, Demand, FailureKind, Observation, Pace, Payload, SourceFailure, SourceKind,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

/// Interval after a failure that only a person can fix (a wrong password must not be tried often,
/// because that could lock the account).
const SETTLED_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum back-off. It is shorter than the time for which a failure stays current, so that an
/// unresponsive host keeps being shown as such.
const BACKOFF_CAP: Duration = Duration::from_secs(8);
/// Time limit for a connection attempt, after an answer did not arrive in time.
const KNOCK_LIMIT: Duration = Duration::from_secs(1);
/// A source may use at most 1/`IDLE_SHARE` of the server's time.
const IDLE_SHARE: u32 = 20;
/// The share of the brokers' samples, where `IDLE_SHARE` would pause them for too long.
const SAMPLES_SHARE: u32 = 5;
/// A poll that took this long has met an overloaded host; a dead one fails sooner.
const STRAINED: Duration = Duration::from_secs(8);
const LONGEST_RESPITE: Duration = Duration::from_secs(30);
/// Three times the most that a queue's statistics were measured to cost the broker.
const PER_QUEUE: Duration = Duration::from_millis(1);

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

/// Whether the caller is part of a poll for a console at which nobody works.
pub(crate) fn is_resting() -> bool {
    POLLING
        .try_with(|pace| *pace == Some(Pace::Resting))
        .unwrap_or(false)
}

/// Whether its failures decide the state of a member or a load balancer.
fn is_vital(kind: SourceKind) -> bool {
    matches!(
        kind,
        SourceKind::Management
            | SourceKind::Haproxy
            | SourceKind::Canary
            | SourceKind::DirectCanary
    )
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
    /// Triggers their polls now: a change that one source noticed on a host will affect the others
    /// too.
    pub(crate) fn wake(&self) {
        self.0.iter().for_each(|now| now.notify_one());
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
        let (reason, beat) = (Arc::clone(&self.reason), self.beat);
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
            let failure = late(source, limit).await;
            seen(source.id(), begun, Err(failure))
        }
    };
    trace.end(observation.outcome.as_ref().map(|_| "answered"));
    observation
}

/// Describes a timeout, depending on whether the other side accepts connections at all.
async fn late<S: Source + ?Sized>(source: &S, limit: Duration) -> SourceFailure {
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

/// When to poll next, measured from the start of the last poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Pause {
    /// The pause after a `reason` signal.
    least: Duration,
    /// The pause while it is on screen, or a finding rests on it.
    eager: Duration,
    /// The pause otherwise.
    usual: Duration,
    /// The pause at rest, if it is longer.
    resting: Option<Duration>,
    after: After,
}

/// What a pause follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum After {
    /// An answer; the pause is the source's interval.
    Answer,
    /// An answer that cost the server so much that the pause is longer.
    CostlyAnswer,
    Failure,
}

impl Pause {
    fn end(self, begun: Instant, beat: Beat, pace: Pace) -> Instant {
        let length = match self.after {
            After::Answer | After::CostlyAnswer if pace == Pace::Eager => {
                return beat
                    .next(begun, self.eager, pace)
                    .max(begun + self.least.min(self.eager));
            }
            After::Answer if pace == Pace::Resting => self.resting.unwrap_or(self.usual),
            After::Answer => self.usual,
            After::CostlyAnswer if pace == Pace::Resting => {
                return begun
                    + self
                        .resting
                        .map_or(self.usual, |resting| resting.max(self.usual));
            }
            After::CostlyAnswer | After::Failure => return begun + self.usual,
        };
        beat.next(begun, length, pace).max(begun + self.least)
    }
}

fn pause_after(
    cadence: Cadence,
    observation: &Observation,
    failures: u32,
    roll: f64,
    budget: &Budget,
) -> Pause {
    let Observation { took, outcome, .. } = observation;
    let failure = match outcome {
        Ok(answer) => {
            let allowance = budget.charge(&observation.source, cadence, work(answer, *took));
            return pause_after_answer(cadence, answer, *took, allowance);
        }
        Err(failure) => failure.kind,
    };
    let backoff = Backoff {
        base: cadence.interval.min(BACKOFF_CAP),
        cap: BACKOFF_CAP.max(cadence.interval),
    };
    let wait = if failure.is_settled() {
        SETTLED_INTERVAL
    } else {
        backoff.wait(failures, roll)
    };
    // A node that waits for a silent member does no work meanwhile.
    if cadence.cost != Cost::Listing || failure == FailureKind::HeldUp {
        return Pause {
            least: Duration::ZERO,
            eager: wait,
            usual: wait,
            resting: None,
            after: After::Failure,
        };
    }
    // A failed listing costs the broker as much as a successful one. A change in the cluster may
    // have removed the cause, but that gets less likely with every failure.
    let times = |factor: u32| took.saturating_mul(factor).max(*took + wait);
    Pause {
        least: times(2_u32.saturating_pow(failures).min(IDLE_SHARE)),
        eager: times(IDLE_SHARE),
        usual: times(IDLE_SHARE),
        resting: None,
        after: After::Failure,
    }
}

/// The pause after a very slow poll, which no signal shortens: on an overloaded host, the sources would keep
/// waking each other. It ends before the reading goes stale. Long lists have longer pauses of their own.
fn respite(cadence: Cadence, observation: &Observation, failures: u32) -> Duration {
    if observation.took < STRAINED || cadence.cost == Cost::Listing {
        return Duration::ZERO;
    }
    let kind = observation.source.kind;
    let longest = if failures == 0 || is_vital(kind) {
        freshness_limit(kind) / 3
    } else {
        LONGEST_RESPITE
    };
    observation
        .took
        .saturating_mul(failures.max(1))
        .min(longest)
}

fn pause_after_answer(
    cadence: Cadence,
    answer: &Payload,
    took: Duration,
    allowance: Allowance,
) -> Pause {
    let kind = SourceKind::from(answer);
    let share = allowance.active;
    // However slow the server is, an answer must not go stale before the next one.
    let polite = |lasts: Duration| {
        share
            .saturating_mul(sharers(answer))
            .min(lasts.mul_f64(0.8))
    };
    let usual = polite(freshness_limit(kind)).max(cadence.interval);
    // A list that takes that long still leaves the broker half of its time.
    let usual = if kind.is_listing() {
        usual.max(work(answer, took).saturating_mul(2))
    } else {
        usual
    };
    // Findings begin and end with the samples, so a busy broker must not delay those by minutes.
    let usual = answer.try_as_flow_ref().map_or(usual, |flow| {
        let intervals = if flow.stops.is_empty() { 2 } else { 1 };
        usual.min((cadence.interval * intervals).max(took.saturating_mul(SAMPLES_SHARE)))
    });
    // Very long queue lists are the exception: limiting the broker's load comes first.
    let (least, usual) =
        if let Some(page) = answer.try_as_queues_ref().filter(|page| page.is_long()) {
            let least = usual.max(share);
            // No signal tells us when a queue recovers.
            let is_well = page.rows.iter().all(|row| trouble(row).is_none());
            let rarely = polite(LASTS).max(RARELY);
            let usual = if is_well { least.max(rarely) } else { least };
            (least, usual)
        } else if matches!(kind, SourceKind::Depths | SourceKind::Statistics) {
            (usual.max(share), usual.max(share))
        } else if matches!(
            kind,
            SourceKind::Resources | SourceKind::Channels | SourceKind::Usage
        ) {
            // Their panes show their age.
            (share, usual.max(share))
        } else {
            (share.min(usual), usual)
        };
    let after = if usual == cadence.interval {
        After::Answer
    } else {
        After::CostlyAnswer
    };
    let mut longest = freshness_limit(kind).mul_f64(0.8);
    if kind == SourceKind::Flow {
        longest = longest.min(share.clamp(cadence.interval * 2, cadence.interval * 3));
    }
    let resting = allowance
        .resting
        .min(longest)
        .max(cadence.resting.unwrap_or_default());
    Pause {
        least,
        eager: eager_pause(kind, cadence, took, least).min(usual),
        usual,
        resting: (resting > usual).then_some(resting),
        after,
    }
}

/// The sources that only findings need show a repair within a third of their interval, if that is cheap.
fn eager_pause(kind: SourceKind, cadence: Cadence, took: Duration, least: Duration) -> Duration {
    if kind.spec().demand == Demand::Watchers {
        (cadence.interval / 3)
            .max(took.saturating_mul(SAMPLES_SHARE))
            .max(Beat::LENGTH)
    } else {
        least.max(Beat::LENGTH)
    }
}

/// How long the server worked on an answer. While queues fail over, a short list mostly waits for them,
/// and their recovery must be seen soon.
fn work(answer: &Payload, took: Duration) -> Duration {
    match answer.try_as_queues_ref().filter(|page| !page.is_long()) {
        Some(page) if page.rows.iter().any(|row| trouble(row).is_some()) => {
            let rows = page.total.and_then(|rows| u32::try_from(rows).ok());
            rows.map_or(took, |rows| took.min(PER_QUEUE * rows))
        }
        // Sampling processes is mostly a wait, and somebody is watching.
        Some(_) | None => answer
            .try_as_usage_ref()
            .map_or(took, |usage| usage.listing / 4),
    }
}

/// How many sources share one `IDLE_SHARE` budget. With very many queues, three are expensive at
/// the same time: the list, the totals and the rows on screen. A fourth part is left for all others.
fn sharers(answer: &Payload) -> u32 {
    let listed = answer.try_as_queues_ref().and_then(|page| page.total);
    let counted = answer
        .try_as_totals_ref()
        .and_then(|totals| totals.objects.queues);
    let has_many = listed.or(counted) > Some(FEW) || matches!(answer, Payload::OnScreen(_));
    if has_many { 4 } else { 1 }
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
