//! Owns what the programs of all hosts logged: one list, ordered by time, and never longer than its
//! limit. Log lines may hold secrets, so they are shown and never written anywhere.

use crate::collections::Ordered;
use crate::name::HostName;
use crate::readings::observation::Observation;
use crate::readings::reading::ByHost;
use crate::readings::source::Payload;
use crate::text::Shown;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// How many entries are kept.
pub const KEPT: usize = 10_000;

/// A program that logs.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display, strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Program {
    /// RabbitMQ, with what systemd says about its service.
    Broker,
    /// HAProxy, with what systemd says about its service.
    Haproxy,
    /// keepalived, with what systemd says about its service.
    Keepalived,
}

/// The severity that the program itself gives an entry.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Level {
    /// For developers.
    Debug,
    /// Routine information.
    Info,
    /// Normal, but worth a look.
    Notice,
    /// Something may be wrong.
    Warning,
    /// Something failed.
    Error,
    /// Somebody has to act: syslog's `critical`, `alert` and `emergency`.
    #[strum(to_string = "critical", serialize = "alert", serialize = "emergency")]
    Critical,
}

impl Level {
    /// Converts a syslog priority.
    pub fn of_priority(priority: u8) -> Self {
        match priority {
            0..=2 => Self::Critical,
            3 => Self::Error,
            4 => Self::Warning,
            5 => Self::Notice,
            6 => Self::Info,
            _ => Self::Debug,
        }
    }
}

/// A log entry: its first line, and any lines that belong to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEntry {
    /// When, by the clock of its host.
    pub at: Timestamp,
    /// The program that logged it.
    pub program: Program,
    /// How serious it is.
    pub level: Level,
    /// The first line.
    pub text: Shown,
    /// The remaining lines, such as a stack trace.
    pub more: Vec<Shown>,
}

/// The new log entries of a host since the last answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPage {
    /// In the order in which they were written, by program.
    pub entries: Vec<LogEntry>,
    /// The logs that cannot be read, each with the missing permission or the place that was tried.
    pub closed: Vec<Shown>,
}

/// An entry with its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogRow {
    /// Where it was logged.
    pub host: HostName,
    /// Counts all entries of this session, so that an entry can be found again.
    pub number: u64,
    /// The log entry.
    pub entry: LogEntry,
}

/// The logs of all hosts.
#[derive(Debug, Clone, Default)]
pub struct Logs {
    /// The last answer of each host.
    pub pages: ByHost<LogPage>,
    /// The entries, shared between copies of the model.
    rows: Arc<Vec<Arc<LogRow>>>,
    /// The number of the next entry; it also rises when entries are forgotten.
    count: u64,
    /// Whether entries have been dropped to make room.
    is_trimmed: bool,
}

impl Logs {
    /// The entries of all hosts, the latest last.
    pub fn rows(&self) -> &[Arc<LogRow>] {
        &self.rows
    }

    /// Which logs cannot be read, and why.
    pub fn unread(&self) -> Vec<String> {
        let pages = self.pages.iter();
        let pages = pages.flat_map(|(host, page)| {
            let closed = page.last().into_iter().flat_map(|page| &page.closed);
            let closed = closed.map(ToString::to_string);
            let all = closed.chain(page.failure().map(ToString::to_string));
            all.map(move |words| format!("{host}: {words}"))
        });
        pages.collect()
    }

    /// Changes whenever the entries do.
    pub fn generation(&self) -> u64 {
        self.count
    }

    /// Forgets all entries but the latest `most`.
    pub fn keep_latest(&mut self, most: usize) {
        let excess = self.rows.len().saturating_sub(most);
        if excess > 0 {
            self.rows = Arc::new(self.rows.iter().skip(excess).cloned().collect());
            self.count += 1;
            self.is_trimmed = true;
        }
    }

    /// What to say of a list without entries.
    pub const fn absence(&self) -> &'static str {
        if self.is_trimmed {
            "no entries are kept"
        } else {
            "no entries"
        }
    }

    /// For a snapshot, which would otherwise keep every entry of its time alive.
    pub(crate) fn forget_entries(&mut self) {
        self.rows = Arc::default();
        for page in self.pages.values_mut() {
            page.amend(|page| page.entries = Vec::new());
        }
    }

    /// Takes from `live` the entries that had been read when this copy was made.
    pub(crate) fn restore_entries(&mut self, live: &Self) {
        let earlier = live.rows.iter().filter(|row| row.number < self.count);
        self.rows = Arc::new(earlier.cloned().collect());
        self.is_trimmed = live.is_trimmed;
    }

    /// Whether a broker's entry was read before. While its container is stopped, its file is out of
    /// reach and the engine is asked instead; both give the same time, to the microsecond.
    fn has(&self, host: &HostName, entry: &LogEntry) -> bool {
        let from = self.rows.partition_point(|row| row.entry.at < entry.at);
        let later = self.rows.get(from..).unwrap_or_default().iter();
        let mut then = later.take_while(|row| row.entry.at == entry.at);
        entry.program == Program::Broker
            && then.any(|row| row.host == *host && row.entry.text == entry.text)
    }

    /// Adds new entries. Host clocks differ and answers arrive at different times, so a new entry
    /// may belong between existing ones.
    pub(crate) fn keep(&mut self, seen: Observation) {
        if let Ok(Payload::Logs(page)) = &seen.outcome {
            let host = &seen.source.host;
            let new = page.entries.iter().filter(|it| !self.has(host, it));
            let new = new.zip(self.count..).map(|(entry, number)| {
                Arc::new(LogRow {
                    host: host.clone(),
                    number,
                    entry: entry.clone(),
                })
            });
            let new: Vec<Arc<LogRow>> = new.collect();
            self.count += new.len() as u64;
            if !new.is_empty() {
                let rows = Arc::make_mut(&mut self.rows);
                rows.extend(new);
                rows.order_by_key(|row| row.entry.at);
                let excess = rows.len().saturating_sub(KEPT);
                rows.drain(..excess);
                self.is_trimmed |= excess > 0;
            }
        }
        seen.keep(&mut self.pages, Payload::try_as_logs);
    }
}

#[cfg(test)]
mod tests {
    use super::{KEPT, Level, LogEntry, LogPage, Logs, Program};
    use crate::moment::Moment;
    use crate::name::HostName;
    use crate::readings::observation::{Observation, SourceId};
    use crate::readings::source::{Payload, SourceKind};
    use jiff::Timestamp;
    use std::time::Duration;

    fn adds(logs: &mut Logs, host: &str, seconds: impl Iterator<Item = i64>) {
        let entry = |second| LogEntry {
            at: Timestamp::from_second(second).unwrap(),
            program: Program::Broker,
            level: Level::Info,
            text: format!("{host} {second}").as_str().into(),
            more: Vec::new(),
        };
        logs.keep(Observation {
            source: SourceId::new(SourceKind::Logs, HostName::parse(host).unwrap()),
            at: Moment::ORIGIN,
            took: Duration::ZERO,
            outcome: Ok(Payload::Logs(LogPage {
                entries: seconds.map(entry).collect(),
                closed: Vec::new(),
            })),
        });
    }

    fn texts(logs: &Logs) -> Vec<&str> {
        logs.rows()
            .iter()
            .map(|row| row.entry.text.as_str())
            .collect()
    }

    #[test]
    fn forgetting_entries_is_a_change() {
        let mut logs = Logs::default();
        adds(&mut logs, "a", 1..=3);
        let before = logs.generation();
        logs.keep_latest(3);
        assert_eq!(logs.generation(), before);
        logs.keep_latest(2);
        assert_eq!(texts(&logs), ["a 2", "a 3"]);
        assert_ne!(logs.generation(), before);
    }

    #[test]
    fn entries_of_all_hosts_are_ordered_by_time() {
        let mut logs = Logs::default();
        adds(&mut logs, "a", [1, 4].into_iter());
        adds(&mut logs, "b", [2, 4, 5].into_iter());
        assert_eq!(texts(&logs), ["a 1", "b 2", "a 4", "b 4", "b 5"]);
        adds(&mut logs, "a", [3].into_iter());
        assert_eq!(texts(&logs)[2], "a 3");
        let mut numbers: Vec<u64> = logs.rows().iter().map(|row| row.number).collect();
        numbers.sort_unstable();
        assert_eq!(numbers, [0, 1, 2, 3, 4, 5], "each has its own");
    }

    #[test]
    fn oldest_entries_are_dropped_first() {
        let mut logs = Logs::default();
        adds(&mut logs, "a", 0..i64::try_from(KEPT).unwrap());
        adds(&mut logs, "b", 5..8);
        assert_eq!(logs.rows().len(), KEPT);
        assert_eq!(texts(&logs)[..3], ["a 3", "a 4", "a 5"]);
    }

    #[test]
    fn an_entry_that_comes_from_the_engine_and_from_the_file_is_kept_once() {
        let mut logs = Logs::default();
        adds(&mut logs, "a", 1..3);
        adds(&mut logs, "a", 1..4);
        assert_eq!(texts(&logs), ["a 1", "a 2", "a 3"]);
        assert_eq!(logs.generation(), 3);
    }
}
