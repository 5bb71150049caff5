//! Owns the metrics of very long queue lists. Such a list omits metrics, because the broker takes
//! seconds to collect them. A sweep's metrics stay in the list until the next sweep; those of the queues
//! on screen are newer, and are kept separately so that the row order stays stable.

use super::row::{BacklogReason, QueueFigures, QueuePage, QueueRow};
use super::{is_well, trouble};
use crate::model::freshness_limit;
use crate::moment::Moment;
use crate::readings::observation::Observation;
use crate::readings::slots::Readings;
use crate::readings::source::{Payload, SourceKind};
use crate::readings::spec::SourceSpec;
use foldhash::{HashMap, HashMapExt};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Up to this many queues are listed with their statistics, in a fraction of a second.
pub const FEW: u64 = 2000;

/// Longer lists are polled at most this often, unless there is a reason to poll sooner.
pub const RARELY: Duration = Duration::from_mins(4);
/// How long such a list counts as current: longer than the pause after the slowest one.
pub const LASTS: Duration = Duration::from_mins(10);

/// The message counts of all queues, collected on request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Sweep {
    /// The source of the counts.
    pub by: SweptBy,
    /// The queues, in any order. A former leader may still report one too.
    pub page: QueuePage,
}

/// The source that counted the messages of all queues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
pub enum SweptBy {
    /// The Prometheus plugin of each node.
    Prometheus,
    /// The management API.
    #[strum(to_string = "the API")]
    Api,
}

impl Readings {
    /// The row of a source as it applies to this cluster: very many queues are listed rarely.
    pub fn spec_of(&self, kind: SourceKind) -> SourceSpec {
        let mut row = *kind.spec();
        if kind == SourceKind::Queues && self.queues.last().is_some_and(QueuePage::is_long) {
            (row.interval, row.fresh) = (RARELY, LASTS);
        }
        row
    }

    /// Whether the messages of very many queues were never counted.
    pub fn needs_sweep(&self) -> bool {
        self.counts_apart && self.depths.last().is_none()
    }

    /// Stores a list of queues. If it has no message counts, the previous counts stay.
    pub(crate) fn keep_queues(&mut self, mut seen: Observation) {
        if let Ok(Payload::Queues(page)) = &mut seen.outcome {
            if let Some(subscriptions) = self.subscriptions.last() {
                subscriptions.correct(page);
            }
            self.undrained.note_consumers(page);
            self.mark_backlogs(page);
            self.queues_are_well = page.rows.iter().all(is_well);
            self.counts_apart = page.is_long() && !page.rows.is_empty();
            if self.counts_apart && page.is_counted() {
                // A list with statistics is as good as a sweep.
                self.depths.succeed(SweptBy::Api, seen.at);
                self.statistics.succeed(SweptBy::Api, seen.at);
            } else if let Some(before) = self.queues.last().filter(|_| self.counts_apart) {
                page.count_like(before, QueueRow::count_like);
            }
        }
        seen.keep(&mut self.queues, Payload::try_as_queues);
        self.note_uncounted();
    }

    fn note_uncounted(&mut self) {
        let page = self.queues.last().filter(|_| self.counts_apart);
        let rows = page.into_iter().flat_map(|page| &page.rows);
        let uncounted = rows.filter(|row| !row.is_counted() && trouble(row).is_none());
        self.queues_uncounted = uncounted.count();
    }

    /// Adds message counts to the queue list. The other metrics stay while they are fresh.
    pub(crate) fn keep_depths(&mut self, seen: Observation) {
        let seen = from_its_start(seen);
        if !self.counts_apart && seen.outcome.is_ok() {
            return;
        }
        if let Ok(Payload::Depths(sweep)) = &seen.outcome {
            let limit = freshness_limit(SourceKind::Statistics);
            let copy = if self.statistics.current(seen.at, limit).is_some() {
                messages_like
            } else {
                self.statistics.forget();
                QueueRow::count_like
            };
            self.queues.amend(|page| page.count_like(&sweep.page, copy));
        }
        seen.keep(&mut self.depths, |it| Some(it.try_as_depths()?.by));
        self.note_uncounted();
    }

    /// Adds all metrics to the queue list.
    pub(crate) fn keep_statistics(&mut self, seen: Observation) {
        let seen = from_its_start(seen);
        if let Ok(Payload::Statistics(counted)) = &seen.outcome {
            self.queues
                .amend(|page| page.count_like(counted, QueueRow::count_like));
            self.depths.succeed(SweptBy::Api, seen.at);
        }
        seen.keep(&mut self.statistics, |it| {
            it.try_as_statistics().and(Some(SweptBy::Api))
        });
        self.note_uncounted();
    }

    /// A listed queue as it was just seen on screen, if it is one of very many.
    pub fn seen_on_screen(&self, listed: &QueueRow, now: Moment) -> Option<&QueueRow> {
        let page = self
            .on_screen
            .current(now, freshness_limit(SourceKind::OnScreen));
        let mut rows = page.filter(|_| self.counts_apart)?.rows.iter();
        let seen = rows.find(|row| is_same(row, listed) && row.is_counted())?;
        // A newer list may know of a fault, or of its end.
        let is_overtaken = self.queues.seen_at() > self.on_screen.seen_at()
            && (trouble(seen), &seen.leader) != (trouble(listed), &listed.leader);
        // Only the list says that a consumer has left.
        let is_deserted =
            listed.backlog == Some(BacklogReason::Deserted) && seen.figures().consumers == Some(0);
        (!is_overtaken && !is_deserted).then_some(seen)
    }
}

/// A sweep may take many seconds, and the broker reads the figures at its start.
fn from_its_start(seen: Observation) -> Observation {
    let at = seen.at.earlier(seen.took);
    Observation { at, ..seen }
}

fn is_same(one: &QueueRow, other: &QueueRow) -> bool {
    one.name == other.name && one.vhost == other.vhost
}

fn messages_like(row: &mut QueueRow, counted: &QueueRow) {
    let counted = counted.figures();
    row.count(QueueFigures {
        messages: counted.messages,
        ready: counted.ready,
        unacknowledged: counted.unacknowledged,
        ..row.figures()
    });
}

impl QueuePage {
    /// Whether the broker goes through very many queues to make this list.
    pub fn is_long(&self) -> bool {
        self.exist.max(self.total) > Some(FEW)
    }

    /// Whether the list includes message counts.
    pub fn is_counted(&self) -> bool {
        self.rows.is_empty() || self.rows.iter().any(QueueRow::is_counted)
    }

    /// Copies metrics from `other`. The metrics of a queue that it lacks become unknown.
    fn count_like(&mut self, other: &Self, copy: fn(&mut QueueRow, &QueueRow)) {
        let mut by_name = None;
        for (place, row) in self.rows.iter_mut().enumerate() {
            let is_it = |it: &&QueueRow| {
                is_same(it, row) && (it.leader.is_none() || it.leader == row.leader)
            };
            // Few queues come or go between two lists, so try the same position first.
            let found = other.rows.get(place).filter(is_it);
            match found.or_else(|| by_name.get_or_insert_with(|| ByName::of(other)).find(row)) {
                Some(found) => copy(row, found),
                None => row.count(QueueFigures::default()),
            }
        }
    }
}

/// The rows of a list by their fingerprints.
struct ByName<'a> {
    last: HashMap<u64, &'a QueueRow>,
    /// The other rows of queues that several nodes report.
    others: HashMap<u64, Vec<&'a QueueRow>>,
}

impl<'a> ByName<'a> {
    fn of(page: &'a QueuePage) -> Self {
        let mut last = HashMap::with_capacity(page.rows.len());
        let mut others: HashMap<u64, Vec<&QueueRow>> = HashMap::new();
        for row in &page.rows {
            if let Some(other) = last.insert(row.fingerprint(), row) {
                others.entry(row.fingerprint()).or_default().push(other);
            }
        }
        Self { last, others }
    }

    /// The row of this queue; of several, the one from its leader.
    fn find(&self, queue: &QueueRow) -> Option<&'a QueueRow> {
        let key = queue.fingerprint();
        let mut others = self.others.get(&key).into_iter().flatten();
        let led = others.find(|row| row.leader == queue.leader);
        led.or_else(|| self.last.get(&key)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::{Sweep, SweptBy};
    use crate::inventory::Inventory;
    use crate::model::Model;
    use crate::moment::Moment;
    use crate::name::{HostName, NodeName, QueueName};
    use crate::queues::row::{QueueFacts, QueueFigures, QueuePage, QueueRow};
    use crate::readings::observation::{Observation, SourceId};
    use crate::readings::source::{Payload, SourceKind};
    use std::time::Duration;

    fn page(names: &[(&str, Option<u64>)]) -> QueuePage {
        let row = |(name, messages): &(&str, Option<u64>)| {
            QueueRow::new(QueueName::new(name), QueueFacts::default()).counted(QueueFigures {
                messages: *messages,
                ..QueueFigures::default()
            })
        };
        QueuePage {
            exist: Some(super::FEW + 1),
            total: Some(super::FEW + 1),
            rows: names.iter().map(row).collect(),
            ..QueuePage::default()
        }
    }

    #[test]
    fn requested_counts_survive_while_queues_come_and_go() {
        let mut model = Model::new(Inventory::default());
        let mut sees = |payload: Payload| {
            model.apply(Observation {
                source: SourceId::new(SourceKind::from(&payload), HostName::parse("h").unwrap()),
                at: Moment::ORIGIN,
                took: Duration::ZERO,
                outcome: Ok(payload),
            });
            let rows = &model.queues.last().unwrap().rows;
            let seen = rows.iter().map(|row| row.figures().messages);
            (model.counts_apart, seen.collect::<Vec<_>>())
        };
        let listed = page(&[("a", None), ("b", None), ("c", None)]);
        assert_eq!(sees(Payload::Queues(listed)), (true, vec![None; 3]));
        let counted = page(&[("b", Some(2)), ("c", Some(0)), ("d", Some(4))]);
        let known = vec![None, Some(2), Some(0)];
        let swept = |page| {
            Payload::Depths(Sweep {
                by: SweptBy::Prometheus,
                page,
            })
        };
        assert_eq!(sees(swept(counted)), (true, known));
        let later = page(&[("b", None), ("new", None), ("c", None)]);
        let known = vec![Some(2), None, Some(0)];
        assert_eq!(sees(Payload::Queues(later)), (true, known));
        // A former leader of `c` still reports it, and no node reports `b`.
        let mut twice = page(&[("c", Some(5)), ("c", Some(99))]);
        twice.rows[1].facts_mut().leader = NodeName::parse("rabbit@former").ok();
        assert_eq!(sees(swept(twice)), (true, vec![None, None, Some(5)]));
        let mirrored = page(&[("b", Some(6))]);
        assert_eq!(sees(Payload::Queues(mirrored)), (true, vec![Some(6)]));
        let fewer = QueuePage {
            exist: Some(1),
            total: Some(1),
            ..page(&[("b", Some(7))])
        };
        assert_eq!(sees(Payload::Queues(fewer)), (false, vec![Some(7)]));
    }
}
