//! Owns the deepest queues, and those that grow fastest. There may be a hundred thousand queues, so they
//! are scanned only after the queue list is refreshed.

use rmqtop_model::model::freshness_limit;
use rmqtop_model::queues::is_unavailable;
use rmqtop_model::{Model, Moment, QueueName, QueuePage, QueueRow, SourceKind, VhostName};
use std::collections::HashMap;
use std::time::Duration;

/// How many queues of each kind are kept.
pub(super) const KEPT: usize = 5;

/// Growth is measured over at least this time, so that one burst does not count as a trend.
const WINDOW: Duration = Duration::from_secs(60);

/// A new leader reports 0 messages until its first statistics (seen on 4.0.5), which follow within five
/// seconds and are listed by the next poll.
const SETTLING: Duration = Duration::from_secs(12);

/// A queue with the value it is ranked by.
#[derive(Debug, Clone, PartialEq)]
pub struct Ranked {
    /// Its vhost.
    pub vhost: VhostName,
    /// Its name.
    pub name: QueueName,
    /// Its message count, or its growth in messages per second.
    pub figure: f64,
}

/// The message counts of the non-empty queues, by queue fingerprint; `None` if a queue had no count.
#[derive(Debug, Clone)]
struct Levels {
    at: Moment,
    messages: HashMap<u64, Option<u64>>,
}

/// The deepest queues, and those that grow fastest.
#[derive(Debug, Clone, Default)]
pub struct DeepestQueues {
    /// Non-empty queues, the deepest first.
    pub deepest: Vec<Ranked>,
    /// Growing queues, the fastest first.
    pub growing: Vec<Ranked>,
    /// Whether the queue list includes message counts; very long lists do not.
    pub is_counted: bool,
    /// How many queues have no count because they are unavailable. The broker's totals lack them too.
    pub unavailable: usize,
    /// The time over which growth was measured; `None` until there is a baseline.
    pub measured_over: Option<Duration>,
    /// When messages were last counted, if there are too many queues to count on every poll.
    pub swept_at: Option<Moment>,
    /// Identifies the last list scanned: when it was read, and how often it had changed.
    seen: Option<(Option<Moment>, u64)>,
    /// The baseline for measuring growth.
    base: Option<Levels>,
    /// The next baseline, which takes over once it is old enough.
    next: Option<Levels>,
    /// The first scan at which a new baseline was due.
    due_since: Option<Moment>,
}

impl DeepestQueues {
    /// A copy for display, without the samples used to measure growth.
    pub(crate) fn shown(&self) -> Self {
        Self {
            deepest: self.deepest.clone(),
            growing: self.growing.clone(),
            is_counted: self.is_counted,
            unavailable: self.unavailable,
            measured_over: self.measured_over,
            swept_at: self.swept_at,
            ..Self::default()
        }
    }

    /// Scans the queues if the list was refreshed.
    pub fn look(&mut self, model: &Model, now: Moment) {
        let seen = (model.queues.seen_at(), model.queues.generation());
        if self.seen.replace(seen) == Some(seen) {
            return;
        }
        let Some(page) = model.queues.last() else {
            // Without a list there is nothing to measure growth from.
            return;
        };
        let is_missing = |row: &&QueueRow| row.figures().messages.is_none() && is_unavailable(row);
        self.unavailable = page.rows.iter().filter(is_missing).count();
        // Messages that were counted separately are as old as that count.
        let at = if model.counts_apart {
            let limit = freshness_limit(SourceKind::Depths);
            model.depths.seen_at().filter(|at| now.since(*at) <= limit)
        } else {
            Some(now)
        };
        let Some(now) = at else {
            *self = Self {
                seen: self.seen,
                unavailable: self.unavailable,
                ..Self::default()
            };
            return;
        };
        self.swept_at = model.counts_apart.then_some(now);
        self.scan(page, now);
    }

    /// Ranks the queues, whose messages were counted at `now`.
    fn scan(&mut self, page: &QueuePage, now: Moment) {
        self.is_counted = page.is_counted();
        // A new list with the counts from the same sweep says nothing about growth.
        let earlier = self
            .base
            .as_ref()
            .filter(|base| Some(base.at) != self.swept_at);
        self.measured_over = earlier.map(|base| now.since(base.at));
        let messages = |row: &QueueRow| row.figures().messages.filter(|messages| *messages > 0);
        let filled = page.rows.iter();
        let filled: Vec<(&QueueRow, u64, u64)> = filled
            .filter_map(|row| Some((row, messages(row)?, row.fingerprint())))
            .collect();
        let (mut deepest, mut growing) = (Top::default(), Top::default());
        for (row, messages, fingerprint) in &filled {
            deepest.offer(row, *messages);
            let base = self.base.as_ref();
            let before =
                base.and_then(|it| it.messages.get(fingerprint).copied().unwrap_or(Some(0)));
            let more = before.and_then(|before| messages.checked_sub(before));
            if let Some(more) = more.filter(|more| *more > 0) {
                growing.offer(row, more);
            }
        }
        self.deepest = deepest.ranked(|messages| messages);
        let span = self.measured_over.unwrap_or_default();
        self.growing = growing.ranked(|more| more / span.as_secs_f64().max(1.0));
        self.rebase(page, &filled, now);
    }

    /// Takes a new baseline if one is due. `filled` has the messages and fingerprints of non-empty queues.
    fn rebase(&mut self, page: &QueuePage, filled: &[(&QueueRow, u64, u64)], now: Moment) {
        if let Some(next) = self.next.as_mut().filter(|it| now.since(it.at) <= SETTLING) {
            for (_, messages, fingerprint) in filled {
                next.messages.entry(*fingerprint).or_insert(Some(*messages));
            }
        }
        let is_due = self
            .next
            .as_ref()
            .is_some_and(|it| now.since(it.at) >= WINDOW);
        // The first lists after an outage have counts from before it, so a later one is taken.
        self.due_since = self.due_since.or(is_due.then_some(now));
        let is_trusted = |since| now.since(since) >= SETTLING || self.swept_at.is_some();
        if self.next.is_none() || self.due_since.is_some_and(is_trusted) {
            self.due_since = None;
            let uncounted = page
                .rows
                .iter()
                .filter(|row| row.figures().messages.is_none());
            let messages = filled.iter();
            let messages =
                messages.map(|(_, messages, fingerprint)| (*fingerprint, Some(*messages)));
            let unknown = uncounted.map(|row| (row.fingerprint(), None));
            let new = Levels {
                at: now,
                messages: messages.chain(unknown).collect(),
            };
            let before = self.next.replace(new.clone());
            self.base = before.or(Some(new));
        }
    }
}

/// The queues with the highest values, the highest first.
#[derive(Debug, Default)]
struct Top<'a>(Vec<(u64, &'a QueueRow)>);

impl<'a> Top<'a> {
    fn offer(&mut self, row: &'a QueueRow, figure: u64) {
        let place = self.0.iter().position(|(other, _)| figure > *other);
        let place = place.unwrap_or(self.0.len());
        if place < KEPT {
            self.0.truncate(KEPT - 1);
            self.0.insert(place, (figure, row));
        }
    }

    fn ranked(self, figure: impl Fn(f64) -> f64) -> Vec<Ranked> {
        let ranked = |(of, row): (u64, &QueueRow)| Ranked {
            vhost: row.vhost.clone(),
            name: row.name.clone(),
            figure: figure(of as f64),
        };
        self.0.into_iter().map(ranked).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{KEPT, Top};
    use rmqtop_model::{QueueFacts, QueueName, QueueRow};

    #[test]
    fn largest_values_come_first_and_ties_keep_their_order() {
        let row = |n: u8| QueueRow::new(QueueName::new(&n.to_string()), QueueFacts::default());
        let rows: Vec<QueueRow> = (0..9).map(row).collect();
        let mut top = Top::default();
        for (row, figure) in rows.iter().zip([3, 9, 1, 4, 9, 2, 8, 5, 7]) {
            top.offer(row, figure);
        }
        let figures: Vec<u64> = top.0.iter().map(|(figure, _)| *figure).collect();
        assert_eq!(figures, [9, 9, 8, 7, 5]);
        assert_eq!(figures.len(), KEPT);
        assert_eq!(top.0[0].1.name, rows[1].name);
    }
}
