//! Finds the times in a queue's last hour in which it did not drain, or lost messages. It uses the steps and the balance by
//! which the present is judged, but needs less patience, because it also sees how things went on. Used by `history`.

use super::balance::{MessageExit, exit};
use super::history::{QueueSamples, SampleStep, Wait, steps};
use crate::metrics::flow::{DatedSamples, QueueFlow};
use std::ops::Range;

/// A shorter pause, in seconds, may be a deployment.
const SHORTEST: u64 = 30;
/// Fewer messages may be a gap between two counters.
const FEW: u64 = 10;

/// A queue with its fine samples, and those of the hour.
#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct QueuePast {
    pub queue: QueueFlow,
    pub recent: DatedSamples,
    pub hour: DatedSamples,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum PastTrouble {
    /// Nobody took a message.
    Unserved,
    /// Consumers held so many.
    Held(u64),
    /// With so many redeliveries.
    Loop(u64),
    /// How many arrived and how many were finished each second; the latter is zero if it is not counted.
    Backlog(f64, f64),
    /// Nothing but the loss.
    Loss,
}

/// A time of trouble, in seconds of the Unix epoch.
#[derive(Debug, Clone, Copy)]
pub struct Spell {
    pub start: i64,
    pub end: Option<i64>,
    pub trouble: PastTrouble,
    /// The most messages that a sample shows.
    pub peak: u64,
    pub lost: Option<(u64, MessageExit)>,
}

fn is_behind(step: &SampleStep) -> bool {
    step.finished + 1 + step.published / 12 < step.published
        || step.ready.0.max(step.ready.1) > 3
        || step.redelivered > FEW.max(step.finished * 3)
        || (step.is_pause() && step.published > 0)
}

fn runs(
    all: &[SampleStep],
    within: Range<usize>,
    fits: fn(&SampleStep) -> bool,
) -> Vec<Range<usize>> {
    let mut found: Vec<Range<usize>> = Vec::new();
    for place in within.filter(|place| all.get(*place).is_some_and(fits)) {
        match found.last_mut().filter(|run| run.end == place) {
            Some(run) => run.end += 1,
            None => found.push(place..place + 1),
        }
    }
    found
}

impl QueueSamples {
    fn part(&self, range: &Range<usize>) -> Wait<'_> {
        Wait(
            self.0
                .get(range.start..range.end.min(self.0.len()))
                .unwrap_or_default(),
        )
    }

    /// The part of `run` that holds its loss. A queue with bursts is behind all the time.
    fn lossy_part(&self, run: &Range<usize>) -> Range<usize> {
        let most = self.part(run).missing() * 9 / 10;
        let holds = |part: Range<usize>| self.part(&part).missing() > most;
        let start = run
            .clone()
            .rfind(|start| holds(*start..run.end))
            .unwrap_or(run.start);
        let end = (start + 1..run.end)
            .find(|end| holds(start..*end))
            .unwrap_or(run.end);
        // One that goes on has no end.
        if run.start == 0 && start <= 2 {
            0..end
        } else {
            start..end
        }
    }

    /// The steps before `run`, for twice its length and two minutes at least.
    fn before(&self, run: &Range<usize>) -> Wait<'_> {
        let own = self.part(run);
        let reach = own.seconds() + (own.span() * 2).clamp(120, 600);
        self.part(&(run.end..self.leading(|step| step.ago <= reach).len()))
    }

    /// Whether consumers finished messages most of the time before `run`, unlike a batch job or a worker with long tasks.
    fn was_served_before(&self, run: &Range<usize>) -> bool {
        let before = self.before(run);
        let served = before.sum(|step| if step.finished > 0 { step.seconds } else { 0 });
        let waited = before.sum(|step| {
            if step.finished == 0 && step.ready.1 + step.published > 0 {
                step.seconds
            } else {
                0
            }
        });
        let is_steady = before
            .0
            .iter()
            .take_while(|step| step.finished > 0 && step.ready.0 <= 3)
            .count()
            >= 3;
        before.finished() >= FEW / 2 && (waited < served || is_steady)
    }

    fn stall(&self, run: &Range<usize>) -> Option<PastTrouble> {
        let wait = self.part(run);
        let grown = wait
            .messages_after()
            .saturating_sub(wait.messages_before()?);
        let is_needed = wait.sum(|step| step.published).max(grown) >= FEW / 2
            || wait.0.iter().all(|step| step.ready.1 >= FEW);
        if wait.span() < SHORTEST
            || !is_needed
            || wait.most(|step| step.messages().1) < 3
            || !self.was_served_before(run)
        {
            return None;
        }
        let redelivered = wait.sum(|step| step.redelivered);
        let held = wait.most(|step| step.held.1);
        Some(if redelivered > (held * 2).max(3) {
            PastTrouble::Loop(redelivered)
        } else if wait.sum(|step| step.delivered) > held * 2 + FEW {
            PastTrouble::Loss
        } else if wait.0.iter().filter(|step| step.held.1 > 0).count() * 2 > wait.0.len() {
            PastTrouble::Held(held)
        } else {
            PastTrouble::Unserved
        })
    }

    /// A burst that consumers work off at their usual pace is no trouble.
    fn slowness(&self, run: &Range<usize>) -> Option<PastTrouble> {
        let whole = self.part(run);
        let redelivered = whole.sum(|step| step.redelivered);
        if whole.span() >= SHORTEST && redelivered > (whole.finished() * 3).max(100) {
            return Some(PastTrouble::Loop(redelivered));
        }
        let rises = runs(&self.0, run.clone(), |step| {
            step.messages().1 > step.messages().0
                || (step.ready.1 > 0 && step.published > step.finished * 5 / 4)
        });
        let rise = self.part(
            &rises
                .into_iter()
                .max_by_key(|rise| self.part(rise).span())?,
        );
        let grown = rise
            .messages_after()
            .saturating_sub(rise.messages_before()?);
        let usual = self
            .before(run)
            .most(|step| step.finished * 600 / step.seconds);
        let has_slowed = rise
            .0
            .iter()
            .any(|step| step.finished * 600 / step.seconds < usual * 2 / 3)
            && rise.finished() * 600 / rise.span() < usual * 9 / 10;
        let is_long = rise.span() >= if usual + rise.finished() > 0 { 90 } else { 240 }
            && rise.0.len() >= 3
            && grown >= 100;
        let per_second = |count: u64| count as f64 / rise.span() as f64;
        (is_long || (has_slowed && rise.span() >= 50 && grown >= 30)).then(|| {
            PastTrouble::Backlog(
                per_second(rise.finished() + grown),
                per_second(rise.finished()),
            )
        })
    }
}

impl QueuePast {
    /// The fine steps back to a full minute, and the minutes before that.
    fn history(&self) -> QueueSamples {
        let lag = u64::try_from(self.recent.end - self.hour.end).unwrap_or(0);
        let mut all: Vec<SampleStep> =
            steps(&self.recent.samples, self.recent.step, self.queue.is_polled).collect();
        let reach = Wait(&all).span();
        let minutes = steps(&self.hour.samples, self.hour.step, self.queue.is_polled).map(|step| {
            SampleStep {
                ago: step.ago + lag,
                ..step
            }
        });
        let older: Vec<SampleStep> = minutes
            .filter(|step| step.ago + step.seconds > reach)
            .collect();
        all.retain(|step| older.first().is_none_or(|first| step.ago < first.ago));
        all.extend(older);
        QueueSamples(all)
    }

    /// A member forgets what its channels have counted when it stops, so a gap between the counters is no proof by itself.
    fn loss(
        &self,
        history: &QueueSamples,
        run: &Range<usize>,
        counted_since: i64,
        delay: u64,
    ) -> Option<(u64, MessageExit)> {
        let own = history.part(run);
        let padded = history.part(&(run.start.saturating_sub(1)..run.end + 1));
        let rate = own.most(|step| step.published * 10 / step.seconds);
        // The depth of a queue that still grows lags behind its counters. These may be a whole step apart, and the
        // broker books what a closed channel has counted in another step.
        let lag = if run.start == 0 {
            rate * (15 + delay) / 10
        } else {
            0
        };
        let noise = lag.max(padded.most(|step| step.published));
        let before = history.before(run);
        let missing = padded.missing();
        let had_none = before.missing() * 20 <= before.finished() + 20
            || Wait(before.0.get(..3).unwrap_or(before.0)).missing() <= 1;
        if missing < FEW + noise || !had_none || !history.was_served_before(run) {
            return None;
        }
        let mut then = self.queue.clone();
        then.figures.ready = Some(own.most(|step| step.ready.1));
        let exit = exit(&then, &then.settings(), padded);
        let is_proven = match exit {
            MessageExit::DeliveryLimit(_) | MessageExit::Rejected => true,
            MessageExit::Overflow | MessageExit::Refused | MessageExit::Ttl(_) => {
                then.figures.ready > Some(0)
            }
            MessageExit::Unknown => {
                then.figures.ready > Some(3) && self.time(padded.seconds()) > counted_since
            }
        };
        is_proven.then_some((missing, exit))
    }

    fn time(&self, ago: u64) -> i64 {
        self.recent.end.saturating_sub_unsigned(ago)
    }

    /// All members have run since `counted_since`, and depths are up to `delay` seconds old.
    pub fn spells(&self, counted_since: i64, delay: u64) -> Vec<Spell> {
        if self.queue.is_meant_to_fill()
            || self.queue.is_offline_session()
            || self.queue.may_delay()
        {
            return Vec::new();
        }
        let history = self.history();
        let mut found = Vec::new();
        for run in runs(&history.0, 0..history.0.len(), is_behind) {
            let mut lost = self.loss(&history, &run, counted_since, delay);
            let pauses = runs(&history.0, run.clone(), |step| step.finished == 0).into_iter();
            let mut troubles: Vec<_> = pauses
                .filter_map(|pause| Some((history.stall(&pause)?, pause)))
                .collect();
            if troubles.is_empty() {
                let slow = history.slowness(&run).map(|trouble| (trouble, run.clone()));
                troubles
                    .extend(slow.or(lost.map(|_| (PastTrouble::Loss, history.lossy_part(&run)))));
            }
            for (trouble, range) in troubles {
                let wait = history.part(&range);
                let ended = wait.0.first().map_or(0, |step| step.ago);
                found.push(Spell {
                    start: self.time(ended + wait.span()),
                    end: (range.start > 0).then(|| self.time(ended)),
                    trouble,
                    peak: wait.most(|step| step.messages().1),
                    lost: lost.take(),
                });
            }
        }
        found.retain(|spell| spell.trouble != PastTrouble::Loss || spell.lost.is_some());
        let is_backlog = |spell: &Spell| {
            matches!(spell.trouble, PastTrouble::Backlog(..)) && spell.lost.is_none()
        };
        // A queue that fills again and again is worked off in batches.
        if found.iter().filter(|spell| is_backlog(spell)).count() >= 4 {
            found.retain(|spell| !is_backlog(spell));
        }
        found
    }
}
