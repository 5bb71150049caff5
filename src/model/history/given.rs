//! Collects what `history` needs from a log that the operator gave, entry by entry, so that its length does not matter. A
//! host does the same in `scripts/lib/select_events.sh`.

use super::record::LogSource;
use super::record::{Count, HostLogs};
use super::window::Window;
use crate::LogEvent;
use crate::changes::span::seconds;
use crate::logs::catalogue::fatal::is_fatal;
use crate::logs::reader::entries::cut;
use crate::{ClientFault, Entry, Level, Shown};
use jiff::Timestamp;
use std::collections::HashMap;

/// How many events and counts are kept of one log, and how many examples of errors.
const MOST_ROWS: usize = 30_000;
const MOST_EXAMPLES: usize = 1500;
/// A log with fewer entries was cut out by somebody.
const EXCERPT: usize = 100;
const TALLEST: usize = 40;

#[derive(Debug)]
pub struct Collector {
    logs: HostLogs,
    window: Option<Window>,
    /// The place of each shape's last example.
    examples: HashMap<String, usize>,
    entries: usize,
    rows: usize,
    omitted_from: Option<Timestamp>,
    /// The name in its banner.
    node: Option<Shown>,
    is_brokers: bool,
    /// The report of a failed boot, which may go on.
    report: Option<Entry>,
}

/// What entries of one kind have in common.
fn shape(entry: &Entry) -> String {
    ClientFault::parse(entry).map_or_else(
        || {
            entry
                .lines
                .iter()
                .flat_map(|line| line.chars())
                .filter(|letter| !letter.is_ascii_digit())
                .take(200)
                .collect()
        },
        |fault| {
            format!(
                "{} {:?} {:?}",
                fault.wording, fault.client.user, fault.client.vhost
            )
        },
    )
}

impl Collector {
    pub fn new(host: Shown, window: Option<Window>) -> Self {
        Self {
            logs: HostLogs {
                host,
                ..HostLogs::default()
            },
            window,
            examples: HashMap::new(),
            entries: 0,
            rows: 0,
            omitted_from: None,
            node: None,
            is_brokers: false,
            report: None,
        }
    }

    pub fn add(&mut self, mut entry: Entry) {
        // 3.8 and container engines give each line of that report a time of its own.
        let goes_on = |report: &&mut Entry| {
            entry.level.is_none_or(|level| level >= Level::Error)
                && report.lines.len() < TALLEST
                && report
                    .at
                    .zip(entry.at)
                    .is_some_and(|(began, at)| seconds(began, at) == 0)
        };
        if let Some(report) = self.report.as_mut().filter(goes_on) {
            return report.lines.append(&mut entry.lines);
        }
        self.end_report();
        // What a dying broker prints has no head, and so looks like more of its last entry.
        if let Some(place) = entry.lines.iter().position(|line| is_fatal(line.trim())) {
            self.report = Some(Entry {
                lines: entry.lines.split_off(place),
                ..entry.clone()
            });
        }
        self.add_whole(&entry);
    }

    fn end_report(&mut self) {
        if let Some(mut report) = self.report.take() {
            report.lines.dedup();
            self.add_whole(&report);
        }
    }

    fn add_whole(&mut self, entry: &Entry) -> Option<()> {
        let at = entry.at?;
        let first = self.logs.reach.entry(LogSource::BrokerLog).or_insert(at);
        *first = at.min(*first);
        self.logs.ends_at = self.logs.ends_at.max(Some(at));
        self.entries += 1;
        self.is_brokers |= entry.is_brokers();
        if let Some((_, host)) = entry
            .lines
            .first()?
            .trim_start()
            .strip_prefix("node  ")
            .and_then(|rest| rest.split_once('@'))
        {
            self.node = host.trim().split('.').next().map(Shown::new);
        }
        if self.window.is_some_and(|window| !window.contains(at)) {
            return None;
        }
        if self.rows >= MOST_ROWS {
            self.omitted_from.get_or_insert(at);
            return None;
        }
        let record = self.logs.broker_record(entry)?;
        let is_last_words = is_fatal(record.text.raw());
        let is_event = LogEvent::recognise(&record).is_some();
        self.is_brokers |= is_event;
        if is_event {
            self.logs.records.push(record);
            self.rows += 1;
        }
        // The reason of a failure may come after the lines that a record keeps.
        if is_last_words {
            self.count(
                &Entry {
                    level: None,
                    ..entry.clone()
                },
                at,
            );
        } else if !is_event
            && (entry.level.is_none_or(|level| level >= Level::Warning)
                || entry.lines.first()?.starts_with("TLS "))
        {
            self.count(entry, at);
        }
        Some(())
    }

    fn count(&mut self, entry: &Entry, at: Timestamp) {
        let shape = shape(entry);
        let all = &mut self.logs.complaints;
        let is_full = all.len() >= MOST_EXAMPLES;
        let known = self
            .examples
            .get(&shape)
            .and_then(|place| all.get_mut(*place));
        let new = Count {
            first: at,
            last: at,
            number: 1,
        };
        match known.filter(|(_, counts)| {
            is_full
                || counts
                    .last()
                    .is_some_and(|count| seconds(count.last, at) <= 600)
        }) {
            Some((_, counts)) => {
                if let Some(count) = counts.last_mut().filter(|count| {
                    seconds(count.first, at) < 60 && (0..=15).contains(&seconds(count.last, at))
                }) {
                    (count.last, count.number) = (at, count.number + 1);
                } else {
                    counts.push(new);
                    self.rows += 1;
                }
            }
            None if is_full => self.omitted_from = self.omitted_from.or(Some(at)),
            None => {
                self.examples.insert(shape, all.len());
                all.push((
                    Entry {
                        lines: entry
                            .lines
                            .iter()
                            .take(TALLEST)
                            .map(|line| cut(line, 500))
                            .collect(),
                        ..entry.clone()
                    },
                    vec![new],
                ));
            }
        }
    }

    /// `None` if no entry was a broker's.
    pub fn finish(mut self) -> Option<HostLogs> {
        self.end_report();
        if let Some(host) = self.node {
            self.logs
                .records
                .iter_mut()
                .for_each(|record| record.host = host.clone());
            self.logs.host = host;
        }
        self.logs.is_excerpt = self.entries < EXCERPT;
        self.logs.missing.extend(self.omitted_from.map(|at| {
            format!("entries of a flood are left out from {at:.0} on; ask for a shorter time")
        }));
        self.is_brokers.then_some(self.logs)
    }
}

/// The time from the first entry of these logs to their last.
pub fn span(logs: &[HostLogs]) -> Option<Window> {
    Some(Window {
        since: logs
            .iter()
            .flat_map(|logs| logs.reach.values())
            .min()
            .copied()?,
        until: logs.iter().filter_map(|logs| logs.ends_at).max()?,
    })
}
