//! Reads a log of `check --broker-log`, and counts how much of it is a broker's.

use super::ErrorTally;
use crate::logs::lines::Level;
use crate::logs::reader::entries::Entry;
use crate::moment::Moment;
use crate::text::Shown;
use std::time::Duration;

/// A log that the operator gave. With one, those of the hosts are left aside.
#[derive(Debug, Clone)]
pub struct GivenLog {
    pub(super) tally: ErrorTally,
    pub(super) read_at: Moment,
    /// The age of its last entry, and what it said then.
    pub(super) end: Option<(Duration, ErrorTally)>,
    /// How many of its entries are a broker's.
    pub understood: usize,
    /// How many of those lack a line, as after `grep`.
    pub partial: usize,
    pub foreign: usize,
    pub failed_boots: Vec<FailedBoot>,
}

/// A start that had failed, or was stuck, when a given log ended.
#[derive(Debug, Clone)]
pub struct FailedBoot {
    pub host: Option<Shown>,
    pub title: String,
    pub cause: Option<String>,
    pub remedy: Option<String>,
}

/// A file has text, but no entry.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "it has no entry of a RabbitMQ log; give the broker's own output, as text or JSON, in UTF-8"
)]
pub struct NotALog;

impl GivenLog {
    pub fn new(
        mut entries: Vec<Entry>,
        failed_boots: Vec<FailedBoot>,
        now: Moment,
    ) -> Result<Self, NotALog> {
        let all = entries.len();
        entries.retain(|entry| entry.is_brokers() || !failed_boots.is_empty());
        let is_partial = |entry: &&Entry| {
            entry.level >= Some(Level::Warning)
                && matches!(entry.lines.as_slice(), [only] if only.ends_with(':') || only.starts_with("operation "))
        };
        let last = entries.iter().filter_map(|entry| entry.at).max();
        if last.is_none() && all > 0 {
            return Err(NotALog);
        }
        let age = |last| Duration::try_from(now.wall.duration_since(last)).unwrap_or_default();
        Ok(Self {
            // The broker's clock may be ahead of ours.
            tally: ErrorTally::of(&entries, now.wall.max(last.unwrap_or(now.wall))),
            read_at: now,
            failed_boots,
            understood: entries.len(),
            partial: entries.iter().filter(is_partial).count(),
            foreign: all - entries.len(),
            end: last.map(|last| (age(last), ErrorTally::of(&entries, last))),
        })
    }
}
