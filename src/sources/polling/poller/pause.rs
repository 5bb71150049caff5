//! How long a poller waits before it asks again: the more an answer cost the server, the longer.

use super::Cadence;
use super::budget::{Allowance, Budget};
use crate::polling::beat::Beat;
use rmqtop_connections::Backoff;
use rmqtop_model::model::freshness_limit;
use rmqtop_model::queues::depths::{FEW, LASTS, RARELY};
use rmqtop_model::queues::trouble;
use rmqtop_model::{Cost, Demand, FailureKind, Observation, Pace, Payload, SourceKind};
use std::time::Duration;
use tokio::time::Instant;

/// Interval after a failure that only a person can fix (a wrong password must not be tried often,
/// because that could lock the account).
pub(super) const SETTLED_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum back-off. It is shorter than the time for which a failure stays current, so that an
/// unresponsive host keeps being shown as such.
pub(super) const BACKOFF_CAP: Duration = Duration::from_secs(8);
/// A source may use at most 1/`IDLE_SHARE` of the server's time.
pub(super) const IDLE_SHARE: u32 = 20;
/// The share of the brokers' samples, and of a list that somebody is reading, where `IDLE_SHARE` would pause them for too long.
const SAMPLES_SHARE: u32 = 5;
/// A poll that took this long has met an overloaded host; a dead one fails sooner.
const STRAINED: Duration = Duration::from_secs(8);
const LONGEST_RESPITE: Duration = Duration::from_secs(30);
/// Three times the most that a queue's statistics were measured to cost the broker.
const PER_QUEUE: Duration = Duration::from_millis(1);

/// The pause between lists of queues that somebody is reading.
const WHILE_READ: Duration = Duration::from_millis(1500);

/// When to poll next, measured from the start of the last poll.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Pause {
    /// The pause after a `reason` signal.
    pub(super) least: Duration,
    /// The pause while it is on screen, or a finding rests on it.
    pub(crate) eager: Duration,
    /// The pause otherwise.
    pub(super) usual: Duration,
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
    pub(super) fn end(self, begun: Instant, beat: Beat, pace: Pace) -> Instant {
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

pub(super) fn pause_after(
    cadence: Cadence,
    observation: &Observation,
    failures: u32,
    roll: f64,
    budget: &Budget,
) -> Pause {
    let Observation { took, outcome, .. } = observation;
    let failure = match outcome {
        Ok(answer) => {
            let allowance = budget.charge(&observation.source, cadence, server_time(answer, *took));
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
pub(super) fn respite(cadence: Cadence, observation: &Observation, failures: u32) -> Duration {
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
    let shared_pause = |lasts: Duration| {
        share
            .saturating_mul(sharers(answer))
            .min(lasts.mul_f64(0.8))
    };
    let mut usual = shared_pause(freshness_limit(kind)).max(cadence.interval);
    // A list that takes that long still leaves the broker half of its time.
    if kind.is_listing() {
        usual = usual.max(server_time(answer, took).saturating_mul(2));
    }
    // Findings begin and end with the samples, so a busy broker must not delay those by minutes.
    if let Payload::Flow(flow) = answer {
        let intervals = if flow.stops.is_empty() { 2 } else { 1 };
        usual = usual.min((cadence.interval * intervals).max(took.saturating_mul(SAMPLES_SHARE)));
    }
    // Very long queue lists are the exception: limiting the broker's load comes first.
    let (least, usual) =
        if let Some(page) = answer.try_as_queues_ref().filter(|page| page.is_long()) {
            let least = usual.max(share);
            // No signal tells us when a queue recovers.
            let is_well = page.rows.iter().all(|row| trouble(row).is_none());
            let rarely = shared_pause(LASTS).max(RARELY);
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
        eager: eager_pause(answer, cadence, took, least).min(usual),
        usual,
        resting: (resting > usual).then_some(resting),
        after,
    }
}

/// The sources that only findings need show a repair within a third of their interval, if that is cheap.
fn eager_pause(answer: &Payload, cadence: Cadence, took: Duration, least: Duration) -> Duration {
    if answer
        .try_as_queues_ref()
        .is_some_and(|page| !page.is_long())
    {
        WHILE_READ.max(took.saturating_mul(SAMPLES_SHARE))
    } else if SourceKind::from(answer).spec().demand == Demand::Watchers {
        (cadence.interval / 3)
            .max(took.saturating_mul(SAMPLES_SHARE))
            .max(Beat::LENGTH)
    } else {
        least.max(Beat::LENGTH)
    }
}

/// How long the server worked on an answer. While queues fail over, a short list mostly waits for them,
/// and their recovery must be seen soon.
fn server_time(answer: &Payload, took: Duration) -> Duration {
    if let Payload::Queues(page) = answer
        && !page.is_long()
        && page.rows.iter().any(|row| trouble(row).is_some())
        && let Some(total) = page.total
        && let Ok(rows) = u32::try_from(total)
    {
        return took.min(PER_QUEUE * rows);
    }
    if let Payload::Usage(usage) = answer {
        // Sampling processes is mostly a wait, and somebody is watching.
        return usage.listing / 4;
    }
    took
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

/// Whether its failures decide the state of a member or a load balancer.
pub(super) fn is_vital(kind: SourceKind) -> bool {
    matches!(
        kind,
        SourceKind::Management
            | SourceKind::Haproxy
            | SourceKind::Canary
            | SourceKind::DirectCanary
    )
}
