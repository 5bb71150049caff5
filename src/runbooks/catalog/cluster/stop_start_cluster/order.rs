//! Determines which member stopped last, on Mnesia: each member recorded which others were running, and
//! the journal of this machine has its own record. Pure. Nothing is guessed.

#[cfg(test)]
mod tests;

use crate::prelude::*;
use rmqtop_model::{NodeFiles, Patience, StopRecord};

/// The largest difference between two clocks, or between the end of a service and of the step that
/// stopped it.
const SAME_STOP: Duration = Duration::from_secs(120);

/// A member's own record of its shutdown.
#[derive(Debug, Clone, Copy)]
pub(super) struct ShutdownRecord<'a> {
    pub(super) node: &'a NodeName,
    pub(super) files: &'a NodeFiles,
}

/// The start order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StartOrder {
    /// In groups: the members of a group saw each other running to the end, and start together.
    Known(Vec<Vec<NodeName>>),
    /// The members that ran last cannot be started. Holds the lost ones, and the survivor that ran
    /// longest.
    Blocked {
        lost: Vec<NodeName>,
        newest: Vec<NodeName>,
    },
    /// The order is unknown, for this reason.
    Unknown(String),
}

impl ShutdownRecord<'_> {
    /// Whether `other` was running when this one stopped, as far as it saw. One that does not wait
    /// for peers counts as having been alone.
    fn saw(&self, other: &NodeName) -> bool {
        self.files.patience == Patience::Waits
            && self
                .files
                .ran
                .as_ref()
                .is_some_and(|ran| ran.contains(other))
    }

    /// Its record as a line of text.
    pub(super) fn words(&self) -> String {
        let node = self.node;
        let when = self.files.ended.map_or_else(String::new, |age| {
            format!(", {} ago by its host's clock", ago(age))
        });
        let others: Vec<&NodeName> = self
            .files
            .ran
            .iter()
            .flatten()
            .filter(|name| *name != node)
            .collect();
        match (self.files.patience, &self.files.ran) {
            (Patience::Forced, _) => {
                format!("{node} is marked to boot without waiting for the others")
            }
            (Patience::Waits, None) => {
                format!("{node} did not record which members were running when it stopped")
            }
            (Patience::Waits, Some(_)) if others.is_empty() => {
                format!("{node} stopped when no other member was running{when}")
            }
            (Patience::Waits, Some(_)) => {
                format!("{node} stopped while {} ran{when}", and(others))
            }
        }
    }
}

/// The order according to `accounts`, where `lost` are members that cannot be started.
pub(super) fn of(accounts: &[ShutdownRecord<'_>], lost: &BTreeSet<NodeName>) -> StartOrder {
    let is_silent = |account: &&ShutdownRecord<'_>| {
        account.files.ran.is_none() && account.files.patience == Patience::Waits
    };
    if let Some(silent) = accounts.iter().find(is_silent) {
        return StartOrder::Unknown(silent.words());
    }
    for (index, one) in accounts.iter().enumerate() {
        for other in accounts.iter().skip(index + 1) {
            if !one.saw(other.node) && !other.saw(one.node) {
                return StartOrder::Unknown(format!(
                    "{} and {} each recorded that the other was already down: either may have the \
                     right data",
                    one.node, other.node
                ));
            }
        }
    }
    // How many other members outlived this one.
    let rank = |one: &ShutdownRecord<'_>| {
        let others = accounts.iter();
        others
            .filter(|other| one.saw(other.node) && !other.saw(one.node))
            .count()
    };
    let mut ranked: Vec<_> = accounts.iter().map(|one| (rank(one), one)).collect();
    ranked.order_by_key(|(rank, account)| (*rank, account.node));
    let mut waves: Vec<(usize, Vec<NodeName>)> = Vec::new();
    for (rank, account) in &ranked {
        match waves.last_mut() {
            Some((of, wave)) if of == rank => wave.push(account.node.clone()),
            _ => waves.push((*rank, vec![account.node.clone()])),
        }
    }
    let newest = ranked.iter().take_while(|(rank, _)| *rank == 0);
    let newest: Vec<&ShutdownRecord<'_>> = newest.map(|(_, account)| *account).collect();
    let blocks =
        |lost: &&NodeName| !newest.is_empty() && newest.iter().all(|account| account.saw(lost));
    let blocking: Vec<NodeName> = lost.iter().filter(blocks).cloned().collect();
    if blocking.is_empty() {
        StartOrder::Known(waves.into_iter().map(|(_, wave)| wave).collect())
    } else {
        StartOrder::Blocked {
            lost: blocking,
            newest: newest.iter().map(|account| account.node.clone()).collect(),
        }
    }
}

/// The order in the journal, if it covers all of `down`: the one that stopped last comes first.
pub(super) fn of_journal(record: &StopRecord, down: &[&NodeName]) -> Option<Vec<Vec<NodeName>>> {
    let stopped: Vec<&NodeName> = record.stopped.iter().map(|(node, _)| node).collect();
    let tells_all = down.iter().all(|node| stopped.contains(node));
    tells_all.then(|| {
        let reversed = stopped.into_iter().rev();
        reversed
            .filter(|node| down.contains(node))
            .map(|node| vec![node.clone()])
            .collect()
    })
}

/// Whether the journal records the same stop as the disks. If they differ, the disks win.
pub(super) fn compared(
    record: &StopRecord,
    waves: &[Vec<NodeName>],
    accounts: &[ShutdownRecord<'_>],
    now: Moment,
) -> Judgement {
    let run = format!("run {} of {}", record.run, record.who);
    for (node, at) in &record.stopped {
        let account = accounts.iter().find(|account| account.node == node);
        let ended = account.and_then(|account| account.files.ended);
        let Some(by_host) = ended.and_then(|age| now.wall.checked_sub(age).ok()) else {
            continue;
        };
        if by_host.duration_since(*at).unsigned_abs() > SAME_STOP {
            let line = format!(
                "{run} stopped {node} at {}, but its host says that it ended at {}: the journal \
                describes a different stop; rmqtop trusts the disks",
                at.strftime("%Y-%m-%d %H:%M:%SZ"),
                by_host.strftime("%Y-%m-%d %H:%M:%SZ"),
            );
            return warning(line);
        }
    }
    let place = |node: &NodeName| waves.iter().position(|wave| wave.contains(node));
    let latest_first = record.stopped.iter().rev();
    let places: Vec<usize> = latest_first.filter_map(|(node, _)| place(node)).collect();
    let by_journal = and(record.stopped.iter().map(|(node, _)| node));
    if places.is_sorted() {
        yes(format!("{run} stopped, in this order: {by_journal}"))
    } else {
        let by_disc = and(waves.iter().rev().flatten());
        let line = format!(
            "{run} stopped, in this order: {by_journal}; the disks say: {by_disc}; rmqtop trusts \
             the disks"
        );
        warning(line)
    }
}

fn ago(age: Duration) -> String {
    let seconds = age.as_secs();
    match seconds {
        0..=119 => format!("{seconds} s"),
        120..=7199 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3600),
    }
}
