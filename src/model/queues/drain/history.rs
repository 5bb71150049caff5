//! A queue's samples as one row of steps, and the patterns in it that `drain` asks for.

use crate::metrics::flow::{QueueFlow, STEP, SampleSeries, Samples};

const MINUTE: u64 = 60;
/// How far the fine samples reach back, in minutes.
const RECENT_MINUTES: usize = 10;
/// Consumers that kept up for this many seconds are no batch job, whatever came before.
const STEADY: u64 = 120;

/// What happened between two samples. Pairs are the lengths at its start and its end.
#[derive(Debug, Clone, Copy)]
pub(super) struct SampleStep {
    /// The seconds between its end and that of the newest step.
    pub(super) ago: u64,
    pub(super) seconds: u64,
    pub(super) ready: (u64, u64),
    pub(super) held: (u64, u64),
    /// Delayed, or held for dead lettering. These are in the queue, but no consumer can have them yet.
    pub(super) withheld: (u64, u64),
    pub(super) published: u64,
    pub(super) delivered: u64,
    pub(super) redelivered: u64,
    pub(super) finished: u64,
    pub(super) looked_at: u64,
}

impl SampleStep {
    pub(super) const fn messages(&self) -> (u64, u64) {
        (self.ready.0 + self.held.0, self.ready.1 + self.held.1)
    }

    /// All that the queue keeps.
    pub(super) const fn stored(&self) -> (u64, u64) {
        let (before, after) = self.messages();
        (before + self.withheld.0, after + self.withheld.1)
    }

    pub(super) const fn is_pause(&self) -> bool {
        self.finished == 0 && self.messages().1 > 0
    }

    /// Consumers followed the publishers. A replay or an export does not: it shortens the queue, or takes
    /// a small part of what arrives.
    const fn is_served(&self) -> bool {
        let (before, after) = self.ready;
        self.finished > 0 && after >= before && after - before <= self.finished.saturating_mul(4)
    }
}

/// Messages that wait while none is finished.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Wait<'a>(pub(super) &'a [SampleStep]);

impl Wait<'_> {
    /// The oldest step counts for nothing: the wait may have begun at its end.
    pub(super) fn seconds(self) -> u64 {
        self.0.last().map_or(0, |step| step.ago)
    }

    pub(super) fn messages_before(self) -> Option<u64> {
        self.0.last().map(|step| step.messages().0)
    }

    pub(super) fn sum(self, figure: fn(&SampleStep) -> u64) -> u64 {
        self.0.iter().map(figure).sum()
    }
}

/// The messages that came back.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Repeats {
    /// In how many steps.
    pub(super) times: u64,
    pub(super) is_regular: bool,
    pub count: u64,
    pub seconds: u64,
    /// The usual seconds between two steps with one.
    pub gap: u64,
    /// How many other messages were finished meanwhile.
    pub finished: u64,
}

/// Messages per second.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct MessageRates {
    pub finished: f64,
    pub redelivered: f64,
    pub growth: f64,
}

/// The complete steps, the newest first.
#[derive(Debug, Clone)]
pub(super) struct QueueSamples(pub(super) Vec<SampleStep>);

/// The two samples of the step that is `back` steps before the last; zeros beyond the first.
fn pair(series: &SampleSeries, back: usize) -> (u64, u64) {
    let mut samples = series.0.iter().rev().skip(back).copied();
    let after = samples.next();
    samples.next().zip(after).unwrap_or_default()
}

pub(super) fn steps(
    samples: &Samples,
    seconds: u64,
    is_polled: bool,
) -> impl Iterator<Item = SampleStep> {
    (0..samples.ready.0.len().saturating_sub(2)).map(move |back| {
        let rise = |counter: &SampleSeries| {
            let (before, after) = pair(counter, back);
            after.saturating_sub(before)
        };
        // Where applications subscribe, what is fetched is somebody's look.
        let looked_at = if is_polled { 0 } else { rise(&samples.fetched) };
        SampleStep {
            ago: back as u64 * seconds,
            seconds,
            ready: pair(&samples.ready, back + 1),
            held: pair(&samples.unacknowledged, back + 1),
            withheld: pair(&samples.withheld, back + 1),
            published: rise(&samples.published),
            delivered: rise(&samples.delivered).saturating_sub(looked_at),
            redelivered: rise(&samples.redelivered).saturating_sub(looked_at),
            finished: rise(&samples.finished),
            looked_at,
        }
    })
}

impl QueueSamples {
    pub(super) fn by_minute(queue: &QueueFlow) -> Self {
        Self(steps(&queue.minutes, MINUTE, queue.is_polled).collect())
    }

    /// As fine and as long as it is known.
    pub(super) fn of(queue: &QueueFlow) -> Self {
        let Some(look) = &queue.close_look else {
            return Self::by_minute(queue);
        };
        let mut all: Vec<SampleStep> =
            steps(&look.recent, STEP.as_secs(), queue.is_polled).collect();
        let end = all.last().map_or(0, |step| step.ago + step.seconds);
        // The hour's samples lag by up to two minutes, so its steps begin before the fine ones end.
        let older = steps(&look.hour, MINUTE, queue.is_polled).skip(RECENT_MINUTES - 2);
        all.extend(older.zip(0..).map(|(step, back)| SampleStep {
            ago: end + back * MINUTE,
            ..step
        }));
        Self(all)
    }

    pub(super) fn leading(&self, fits: impl Fn(&SampleStep) -> bool) -> &[SampleStep] {
        let count = self.0.iter().take_while(|step| fits(step)).count();
        self.0.get(..count).unwrap_or_default()
    }

    pub(super) fn last(&self, seconds: u64) -> &[SampleStep] {
        self.leading(|step| step.ago < seconds)
    }

    pub(super) fn wait(&self) -> Wait<'_> {
        Wait(self.leading(SampleStep::is_pause))
    }

    pub(super) fn was_served(&self) -> bool {
        let served = || self.0.iter().map(SampleStep::is_served);
        served()
            .zip(served().skip(1))
            .any(|(one, next)| one && next)
            || served().filter(|is_served| *is_served).count() >= 4
            || self
                .0
                .iter()
                .any(|step| step.ago >= 9 * MINUTE && step.ready.0 == 0 && step.is_served())
    }

    /// The earlier pauses that were no loop: each with the steps since.
    fn pauses(&self) -> impl Iterator<Item = (&[SampleStep], &[SampleStep])> {
        let mut start = 0;
        let runs = self
            .0
            .chunk_by(|one, next| one.is_pause() == next.is_pause());
        runs.filter_map(move |run| {
            let since = self.0.get(..start)?;
            start += run.len();
            let returns = run.iter().filter(|step| step.redelivered > 0).count();
            let is_over = !since.is_empty();
            (run.first()?.is_pause() && is_over && returns * 4 <= run.len()).then_some((run, since))
        })
    }

    /// The longest time, in seconds, after which consumers came and took most of what had gathered.
    pub(super) fn longest_absence(&self) -> u64 {
        let is_steady = |since: &[SampleStep]| {
            let runs = since.split(|step| !step.is_served());
            runs.map(length).any(|seconds| seconds >= STEADY)
        };
        let absences = self.pauses().filter(|(run, since)| {
            let gathered = run.first().map_or(0, |step| step.ready.1);
            since.iter().any(|step| step.ready.1 <= gathered / 2) && !is_steady(since)
        });
        absences.map(|(run, _)| length(run)).max().unwrap_or(0)
    }

    /// The longest time, in seconds, for which consumers held messages and then finished one.
    pub(super) fn longest_job(&self) -> u64 {
        let held = |run: &[SampleStep]| -> u64 {
            let holding = run.iter().filter(|step| step.held.1 > 0);
            holding.map(|step| step.seconds).sum()
        };
        // A pause that ends with a redelivery was a fault, unless a look has marked the messages.
        let was_looked_at = self.0.iter().any(|step| step.looked_at > 0);
        let jobs = self.pauses().filter(|(run, since)| {
            let mut steps = run.iter().chain(since.last());
            was_looked_at || steps.all(|step| step.redelivered == 0)
        });
        jobs.map(|(run, _)| held(run)).max().unwrap_or(0)
    }

    /// Whether new messages keep leaving without an acknowledgement, as when consumers reject them.
    pub(super) fn is_rejecting(&self) -> bool {
        let steps = self.last(MINUTE + 1);
        let fresh = |step: &SampleStep| step.delivered.saturating_sub(step.redelivered);
        let ends = steps.first().zip(steps.last());
        let kept = ends.map_or(0, |(new, old)| new.held.1.saturating_sub(old.held.0));
        steps.iter().filter(|step| fresh(step) > 0).count() >= 2
            && steps.iter().map(fresh).sum::<u64>() > kept.saturating_mul(2)
    }

    /// The redeliveries since the last acknowledgement, unless they have ended or shorten the queue.
    pub(super) fn repeats(&self) -> Option<Repeats> {
        let steps = self.wait().0.iter();
        let events: Vec<&SampleStep> = steps.filter(|step| step.redelivered > 0).collect();
        let (newest, oldest) = events.first().zip(events.last())?;
        let pairs = events.iter().zip(events.iter().skip(1));
        let gaps: Vec<u64> = pairs.map(|(new, old)| old.ago - new.ago).collect();
        let (least, most) = (gaps.iter().min().copied(), gaps.iter().max().copied());
        let count: u64 = events.iter().map(|step| step.redelivered).sum();
        let shrunk = oldest.messages().0.saturating_sub(newest.messages().1);
        // A supervisor doubles its delay between two starts.
        let goes_on = gaps.first().is_none_or(|gap| newest.ago <= gap * 2 + 30);
        (goes_on && shrunk.saturating_mul(2) < count).then(|| Repeats {
            times: events.len() as u64,
            is_regular: least
                .zip(most)
                .is_some_and(|(least, most)| most <= least * 3 / 2 + 10),
            count,
            seconds: oldest.ago + oldest.seconds,
            gap: (oldest.ago - newest.ago) / (gaps.len() as u64).max(1),
            finished: 0,
        })
    }

    /// Redeliveries that far outnumber the messages that get past them.
    pub(super) fn spin(&self) -> Option<Repeats> {
        let spinning = Wait(self.leading(|step| {
            step.finished > 0 && step.redelivered >= step.finished.saturating_mul(3).max(10)
        }));
        (spinning.0.len() >= 3).then(|| Repeats {
            times: spinning.0.len() as u64,
            is_regular: true,
            count: spinning.sum(|step| step.redelivered),
            seconds: length(spinning.0),
            gap: 0,
            finished: spinning.sum(|step| step.finished),
        })
    }

    /// How fast a backlog builds up while messages are finished. With `is_blocked`, how fast it last did.
    pub(super) fn pace(&self, is_blocked: bool) -> Option<MessageRates> {
        let is_still = |step: &SampleStep| is_blocked && step.ready.1 <= step.ready.0;
        let still = self.leading(is_still).len();
        let steps = self.0.get(still..)?;
        let begin = steps.first()?.ago;
        // The short span shows the present; only long jobs need the other.
        let (span, _) = [(MINUTE, 3), (5 * MINUTE, 1)]
            .into_iter()
            .filter_map(|(seconds, least)| {
                let is_in = |step: &&SampleStep| step.ago - begin < seconds && step.ready.0 > 0;
                Some((steps.get(..steps.iter().take_while(is_in).count())?, least))
            })
            .find(|(span, least)| span.iter().filter(|it| it.finished > 0).count() >= *least)?;
        let (newer, older) = span.split_at(span.len() / 2);
        let low = |half: &[SampleStep]| half.iter().map(|step| step.ready.1).min();
        let now = span.first()?.ready.1;
        // A client that comes now and then takes all at once.
        let is_behind = span.iter().all(|step| step.ready.1 >= step.ready.0 / 2);
        let grown = now.checked_sub(span.last()?.ready.0)?;
        let per_second = |count: u64| count as f64 / length(span) as f64;
        (is_behind && grown > 0 && low(newer) > low(older)).then(|| MessageRates {
            finished: per_second(Wait(span).sum(|step| step.finished)),
            // Redeliveries that ended with a repair do not count.
            redelivered: per_second(
                Wait(span)
                    .sum(|step| step.redelivered)
                    .min(Wait(newer).sum(|step| step.redelivered) * 2),
            ),
            growth: per_second(grown),
        })
    }

    /// By how many messages a second it grew in the last minute.
    pub(super) fn growth(&self) -> f64 {
        let steps = self.leading(|step| step.ago < MINUTE && step.messages().0 > 0);
        // The time before it began to grow would lower the figure, and so would the step in which it did.
        let paused = self.wait().0.len().saturating_sub(1);
        let steps = steps.get(..paused).filter(|_| paused > 0).unwrap_or(steps);
        let ends = steps.first().zip(steps.last());
        ends.map_or(0.0, |(new, old)| {
            new.messages().1.saturating_sub(old.messages().0) as f64 / length(steps) as f64
        })
    }

    /// Whether its lengths began again with an old backlog, which has grown since. The broker gives zeros
    /// for the time before a leader started; unlike a batch, that jump was never published.
    pub(super) fn has_grown_since_restart(&self) -> bool {
        let since = self.leading(|step| step.ready.0 > 0);
        let (Some(jump), Some(newest)) = (self.0.get(since.len()), since.first()) else {
            return false;
        };
        let around = self.0.iter().skip(since.len() - 1).take(3);
        let published: u64 = around.map(|step| step.published).sum();
        let (old, grown) = (jump.ready.1, newest.ready.1.saturating_sub(jump.ready.1));
        since.len() >= 2
            && since.iter().all(|step| step.ready.1 > step.ready.0)
            && Wait(since).sum(|step| step.published) > 0
            && old > published.saturating_mul(2).max(100)
            && old.saturating_mul(length(since)) >= grown.saturating_mul(2 * MINUTE)
    }
}

fn length(steps: &[SampleStep]) -> u64 {
    steps.iter().map(|step| step.seconds).sum()
}
