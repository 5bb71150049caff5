//! What an attempt knows of its queues: which are done, which are divided, and which a client could miss.
//! It reports the progress.

use crate::link::Printed;
use crate::messages::Ended;
use rmqtop_commands::Migration;
use rmqtop_model::queues::migration::LANES;
use rmqtop_model::text::format::age;
use rmqtop_model::text::words::some;
use rmqtop_model::{Keys, QueueMigration, QueueName};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

pub(super) struct Ledger<'a> {
    call: &'a Migration,
    printed: &'a Printed,
    entries: Mutex<Entries>,
}

#[derive(Default)]
struct Entries {
    is_surveyed: bool,
    /// Queues that may be missing, or lack bindings.
    gaps: BTreeSet<QueueName>,
    /// Queues that have a holding queue.
    held: BTreeSet<QueueName>,
    /// Queues that this attempt has deleted.
    replaced: BTreeSet<QueueName>,
    /// Queues whose turn has come.
    started: BTreeSet<QueueName>,
    failures: BTreeMap<QueueName, String>,
    has_lost: bool,
    done: usize,
    /// Lines that were not printed yet.
    unreported: Vec<String>,
    begun: Option<Instant>,
    /// The efforts of the queues that this attempt has worked on, and of those that have not ended.
    spent: Duration,
    ahead: Duration,
}

/// What is known about a queue.
#[derive(Debug, Clone, Copy)]
pub(super) enum Entry {
    Gap,
    Held,
    Replaced,
    Begun,
}

impl Entries {
    fn of(&mut self, entry: Entry) -> &mut BTreeSet<QueueName> {
        match entry {
            Entry::Gap => &mut self.gaps,
            Entry::Held => &mut self.held,
            Entry::Replaced => &mut self.replaced,
            Entry::Begun => &mut self.started,
        }
    }
}

impl<'a> Ledger<'a> {
    pub(super) fn new(call: &'a Migration, printed: &'a Printed) -> Self {
        let entries = Entries {
            ahead: call.queues.iter().map(QueueMigration::effort).sum(),
            ..Entries::default()
        };
        Self {
            call,
            printed,
            entries: Mutex::new(entries),
        }
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn say(&self, line: &str) {
        self.printed.send_modify(|text| text.extend([line, "\n"]));
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.printed.is_closed()
    }

    pub(super) fn is_last(&self) -> bool {
        self.call.attempt.as_ref().is_none_or(|it| it.is_last)
    }

    /// Takes the queues of the virtual host, each with whether it is classic, and with its arguments.
    pub(super) fn survey(&self, declared: &BTreeMap<QueueName, (bool, Keys)>) {
        let (mut gaps, mut held) = (BTreeSet::new(), BTreeSet::new());
        for queue in &self.call.queues {
            let found = declared.get(&queue.name);
            let is_classic = found.map(|(is_classic, _)| *is_classic);
            let is_held = declared.contains_key(&queue.holding());
            let was_classic = queue.original.as_ref().map(|it| it.is_classic);
            let is_old = found.is_some_and(|(is_classic, arguments)| {
                self.call.is_old(queue, *is_classic, arguments)
            });
            if (is_held && !is_old) || (queue.may_be_open && is_classic != was_classic) {
                gaps.insert(queue.name.clone());
            }
            held.extend(is_held.then(|| queue.name.clone()));
        }
        let mut entries = self.entries();
        (entries.gaps, entries.held, entries.is_surveyed) = (gaps, held, true);
    }

    pub(super) fn is_surveyed(&self) -> bool {
        self.entries().is_surveyed
    }

    pub(super) fn has(&self, entry: Entry, queue: &QueueName) -> bool {
        self.entries().of(entry).contains(queue)
    }

    pub(super) fn add(&self, entry: Entry, queue: &QueueName) {
        self.entries().of(entry).insert(queue.clone());
    }

    pub(super) fn remove(&self, entry: Entry, queue: &QueueName) {
        self.entries().of(entry).remove(queue);
    }

    pub(super) fn is_gap(&self, queue: &QueueName) -> bool {
        self.has(Entry::Gap, queue)
    }

    pub(super) fn gaps(&self) -> BTreeSet<QueueName> {
        self.entries().gaps.clone()
    }

    pub(super) fn held(&self) -> BTreeSet<QueueName> {
        self.entries().held.clone()
    }

    /// Only the first failure of a queue is kept: it causes the others.
    pub(super) fn fail(&self, queue: &QueueName, failure: Ended) {
        let mut entries = self.entries();
        entries.has_lost |= matches!(failure, Ended::Lost(_));
        let (Ended::Lost(reason) | Ended::Refused(reason)) = failure;
        if !entries.failures.contains_key(queue) {
            entries
                .unreported
                .push(format!("{queue} is not migrated: {reason}"));
            entries.failures.insert(queue.clone(), reason);
        }
    }

    pub(super) fn begin(&self) {
        self.entries().begun = Some(Instant::now());
    }

    /// Counts a queue as done, unless it has failed.
    pub(super) fn end(&self, queue: &QueueMigration) {
        let mut entries = self.entries();
        entries.ahead = entries.ahead.saturating_sub(queue.effort());
        if entries.replaced.contains(&queue.name) {
            entries.spent += queue.effort();
        }
        if !entries.failures.contains_key(&queue.name) {
            entries.done += 1;
            entries.unreported.push(self.call.finished(&queue.name));
        }
    }

    pub(super) fn left(&self) -> usize {
        self.call.queues.len() - self.entries().done
    }

    /// Whether another attempt may do better.
    pub(super) fn may_pass(&self) -> bool {
        let entries = self.entries();
        let mut failed = entries.failures.keys();
        entries.has_lost || failed.any(|it| entries.gaps.contains(it) || entries.held.contains(it))
    }

    pub(super) fn failures(&self) -> Option<String> {
        let failures = &self.entries().failures;
        let (first, reason) = failures.first_key_value()?;
        Some(if failures.len() == 1 {
            format!("{first} is not migrated: {reason}")
        } else {
            format!(
                "not migrated: {} ({first}: {reason})",
                some(failures.keys())
            )
        })
    }

    /// Prints what has ended since the last report. The journal is synced once for all these lines.
    pub(super) fn report(&self) {
        let mut entries = self.entries();
        let mut lines = std::mem::take(&mut entries.unreported);
        if lines.is_empty() {
            return;
        }
        let share = entries.ahead.as_secs_f64() / entries.spent.as_secs_f64();
        let left = entries
            .begun
            .map(|it| (it.elapsed().as_secs_f64() * share).ceil());
        let left = left.and_then(|it| Duration::try_from_secs_f64(it).ok());
        let left = left.filter(|it| !it.is_zero() && entries.done >= LANES);
        let left = left.map(|it| format!(", about {} left", age(it)));
        lines.push(self.call.progress(entries.done, &left.unwrap_or_default()));
        self.say(&lines.join("\n"));
    }
}
