//! Owns what the lines of a host's logs mean: syslog's, and the entries of systemd's journal. `entries`
//! reads those of the broker.

use super::entries::{self, EntryReader, Envelope, LONGEST, TALLEST};
use crate::logs::lines::{Level, LogEntry, LogPage, Program};
use crate::text::Shown;
use crate::text::secrets::mask;
use jiff::civil::DateTime;
use jiff::fmt::strtime;
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp, ToSpan};
use serde::Deserialize;

/// The longest time between the two copies of a message that `HAProxy` logs.
const AGAIN: SignedDuration = SignedDuration::from_secs(1);

/// The state of the parser for the lines read so far.
#[derive(Debug, Default)]
struct LogReader {
    page: LogPage,
    /// The host's clock, and its UTC offset in seconds.
    clock: Timestamp,
    ahead: i32,
    /// The services of the programs.
    units: Vec<(Program, String)>,
    /// Later entries of the journal are for the next answer.
    until: Option<Timestamp>,
    broker: EntryReader,
}

/// `None` if the output has no end.
pub fn read(text: &str) -> Option<LogPage> {
    let mut reader = LogReader::default();
    let mut is_whole = false;
    for line in text.lines() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        match word {
            "clock" => reader.set_clock(rest)?,
            "units" => {
                let pairs = rest.split(' ').filter_map(|pair| pair.split_once('='));
                let known = pairs.filter_map(|(program, unit)| {
                    let unit = unit.trim_end_matches(".service");
                    Some((program.parse().ok()?, format!("{unit}.service")))
                });
                reader.units = known.collect();
            }
            "until" => reader.until = time_of(rest),
            "gap" => {
                let program = rest.parse().ok()?;
                reader.flush();
                let words = "more was logged here than rmqtop reads at once: see the log itself";
                reader.push(None, program, Level::Warning, words);
            }
            "file" => {
                let (program, line) = rest.split_once(' ').unwrap_or((rest, ""));
                match program.parse().ok()? {
                    Program::Broker => reader.broker.read(line),
                    Program::Haproxy | Program::Keepalived => reader.syslog(line),
                }
            }
            "entry" => reader.journal(rest),
            "closed" => {
                let (path, group) = rest.rsplit_once(' ')?;
                let words = format!("{path} can only be read by root and the group {group}");
                reader.page.closed.push(Shown::new(&words));
            }
            "absent" => {
                let words = format!(
                    "the broker has no log at {rest}; if it logs to another folder, set log.dir in rabbitmq.conf"
                );
                reader.page.closed.push(Shown::new(&words));
            }
            "next" => is_whole = true,
            _ => {}
        }
    }
    reader.flush();
    is_whole.then_some(reader.page)
}

/// The time in a cursor of the journal, which is hexadecimal: `s=…;i=…;t=646a3…;x=…`.
fn time_of(cursor: &str) -> Option<Timestamp> {
    let time = cursor.split(';').find_map(|part| part.strip_prefix("t="))?;
    Timestamp::from_microsecond(i64::from_str_radix(time, 16).ok()?).ok()
}

impl LogReader {
    fn set_clock(&mut self, text: &str) -> Option<()> {
        let (seconds, zone) = text.split_once(' ')?;
        self.clock = Timestamp::from_second(seconds.parse().ok()?).ok()?;
        let zone: i32 = zone.parse().ok()?;
        self.ahead = (zone / 100 * 60 + zone % 100) * 60;
        self.broker.zone = Offset::from_seconds(self.ahead).ok().map(TimeZone::fixed);
        Some(())
    }

    /// Adds an entry; one without a time gets the time of the entry before it.
    fn push(&mut self, at: Option<Timestamp>, program: Program, level: Level, text: &str) {
        let last = self.page.entries.last();
        let last = last.filter(|last| last.program == program);
        let at = at.or(last.map(|last| last.at)).unwrap_or(self.clock);
        let text = mask(text);
        let mut lines = text.lines();
        let text = cut(lines.next().unwrap_or_default().trim_start());
        let mut entry = LogEntry {
            at,
            program,
            level: level.max(judged(program, text.as_str())),
            text,
            more: Vec::new(),
        };
        lines.for_each(|line| grow(&mut entry, line));
        self.page.entries.push(entry);
    }

    /// `HAProxy` logs the same message twice: to its standard output, with a level and its process
    /// in front, and to syslog.
    fn haproxy(&mut self, at: Option<Timestamp>, level: Level, text: &str) {
        let printed = text.strip_prefix('[').and_then(|rest| {
            let (level, rest) = rest.split_once(']')?;
            let (_process, text) = rest.split_once(") : ")?;
            Some((level.to_lowercase().parse().ok()?, text))
        });
        let (said, text) = printed.unwrap_or((level, text));
        let is_again = |last: &LogEntry| {
            let apart = at.map(|at| at.duration_since(last.at).abs());
            last.program == Program::Haproxy
                && last.text.raw() == text
                && apart.is_some_and(|apart| apart < AGAIN)
        };
        if !self.page.entries.last().is_some_and(is_again) {
            // On its standard output it logs good news as a warning too.
            let is_good = text.starts_with("Server ") && text.contains(" is UP");
            let level = if is_good {
                Level::Notice
            } else {
                level.max(said)
            };
            self.push(at, Program::Haproxy, level, text);
        }
    }

    /// Adds the entries of the broker that were read so far.
    fn flush(&mut self) {
        for entry in self.broker.take() {
            let level = entry.level.unwrap_or(Level::Info);
            self.push(entry.at, Program::Broker, level, &entry.lines.join("\n"));
        }
    }

    /// `Dec 18 21:14:02 host haproxy[123]: text`, or with a full time.
    fn syslog(&mut self, line: &str) {
        self.flush();
        let Some((before, rest)) = line.split_once(" haproxy[") else {
            return;
        };
        let text = rest.split_once("]: ").map_or(rest, |(_, text)| text);
        let time = before.rsplit_once(' ').map_or(before, |(time, _host)| time);
        let at = time.parse().ok().or_else(|| self.short_time(time));
        self.haproxy(at, Level::Info, text);
    }

    /// A time without year and zone: the last one that is not in the future.
    fn short_time(&self, text: &str) -> Option<Timestamp> {
        let zone = TimeZone::fixed(Offset::from_seconds(self.ahead).ok()?);
        let year = self.clock.to_zoned_datetime(zone.clone()).year();
        let in_year = |year: i16| {
            let text = format!("{year} {text}");
            let time: DateTime = strtime::parse("%Y %b %e %H:%M:%S", text)
                .ok()?
                .to_datetime()
                .ok()?;
            Some(time.to_zoned_datetime(zone.clone()).ok()?.timestamp())
        };
        let soon = self.clock.checked_add(1.hour()).ok()?;
        in_year(year)
            .filter(|at| *at <= soon)
            .or_else(|| in_year(year - 1))
    }

    /// An entry of the journal, as systemd's JSON.
    fn journal(&mut self, text: &str) {
        let Ok(entry) = serde_json::from_str::<JournalEntry>(text) else {
            return;
        };
        let at = entry.time.parse().ok();
        let at = at.and_then(|at| Timestamp::from_microsecond(at).ok());
        let unit = entry.about.as_ref().or(entry.unit.as_ref());
        let own = self.units.iter().find(|(_, known)| Some(known) == unit);
        // keepalived's check script may have started HAProxy, which then logs in keepalived's unit.
        let named = entry.name.as_deref().and_then(program_named);
        let Some(program) = named.or(own.map(|(program, _)| *program)) else {
            return;
        };
        if at.zip(self.until).is_some_and(|(at, until)| at > until) {
            return;
        }
        let priority = entry.priority.and_then(|it| it.parse().ok()).unwrap_or(6);
        let level = Level::of_priority(priority);
        let text = entry.message.text();
        match program {
            Program::Haproxy => self.haproxy(at, level, &text),
            Program::Broker if entry.about.is_none() => {
                let level = Some(level);
                self.broker.read_in(Envelope { at, level }, &text);
            }
            Program::Broker | Program::Keepalived => self.push(at, program, level, &text),
        }
    }
}

/// The program that gives this name to syslog.
fn program_named(name: &str) -> Option<Program> {
    let keepalived = name
        .starts_with("Keepalived")
        .then_some(Program::Keepalived);
    keepalived.or((name == "haproxy").then_some(Program::Haproxy))
}

/// An entry of systemd's journal (systemd.journal-fields).
#[derive(Debug, Deserialize)]
struct JournalEntry {
    /// Microseconds.
    #[serde(rename = "__REALTIME_TIMESTAMP")]
    time: String,
    #[serde(rename = "MESSAGE", default)]
    message: LogMessage,
    #[serde(rename = "PRIORITY")]
    priority: Option<String>,
    #[serde(rename = "SYSLOG_IDENTIFIER")]
    name: Option<String>,
    /// The unit whose process wrote it.
    #[serde(rename = "_SYSTEMD_UNIT")]
    unit: Option<String>,
    /// The unit about which systemd itself writes.
    #[serde(rename = "UNIT")]
    about: Option<String>,
}

/// A message: text, or raw bytes if it is not valid text.
#[derive(Debug, Default, Deserialize)]
#[serde(untagged)]
enum LogMessage {
    Text(String),
    Bytes(Vec<u8>),
    #[default]
    None,
}

impl LogMessage {
    fn text(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            Self::None => "(too long to be shown)".to_owned(),
        }
    }
}

fn cut(line: &str) -> Shown {
    Shown::new(&entries::cut(line, LONGEST))
}

fn grow(entry: &mut LogEntry, line: &str) {
    if entry.more.len() < TALLEST && !line.trim().is_empty() {
        entry.more.push(cut(line));
    }
}

/// The lowest level that fits a message: the broker and keepalived log some bad news as
/// information, and a file has no priorities.
fn judged(program: Program, text: &str) -> Level {
    let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
    match program {
        Program::Haproxy if has(&[" is DOWN", "has no server available"]) => Level::Critical,
        Program::Keepalived if has(&["FAULT STATE", " failed", "timed out", " down"]) => {
            Level::Warning
        }
        Program::Broker if has(&["node '"]) && has(&["' down"]) => Level::Warning,
        Program::Broker | Program::Haproxy | Program::Keepalived => Level::Debug,
    }
}

#[cfg(test)]
mod tests {
    use super::read;
    use crate::logs::lines::{Level, LogEntry, Program};
    use crate::text::Shown;
    use jiff::Timestamp;

    /// The script's output on the first host of a cluster, after the app on the third node was
    /// stopped and started again.
    const RECORDED: [(&str, &str); 2] = [
        (
            "3.10",
            include_str!("../../../../tests/fixtures/3.10/logs.txt"),
        ),
        (
            "4.3",
            include_str!("../../../../tests/fixtures/4.3/logs.txt"),
        ),
    ];

    fn find<'a>(entries: &'a [LogEntry], text: &str) -> Vec<&'a LogEntry> {
        let found = entries.iter();
        found
            .filter(|it| it.text.as_str().starts_with(text))
            .collect()
    }

    #[test]
    fn programs_started_by_hand_are_known_by_their_syslog_names() {
        let entry = |name: &str, unit: &str| {
            format!(
                r#"entry {{"__REALTIME_TIMESTAMP":"1","MESSAGE":"a","SYSLOG_IDENTIFIER":"{name}","_SYSTEMD_UNIT":"{unit}"}}"#
            )
        };
        let lines = [
            "units broker=mq haproxy=haproxy keepalived=keepalived".to_owned(),
            entry("Keepalived_vrrp", "session-1.scope"),
            entry("haproxy", "keepalived.service"),
            entry("CRON", "cron.service"),
            "next ,,,".to_owned(),
        ];
        let entries = read(&lines.join("\n")).unwrap().entries;
        let programs: Vec<Program> = entries.iter().map(|it| it.program).collect();
        assert_eq!(programs, [Program::Keepalived, Program::Haproxy]);
    }

    #[test]
    fn the_logs_of_every_release_are_read() {
        for (release, text) in RECORDED {
            let entries = read(text).unwrap().entries;
            let down = find(&entries, "rabbit on node 'rabbit@rabbit-node3' down");
            assert_eq!(
                (down[0].program, down[0].level),
                (Program::Broker, Level::Warning)
            );
            let down = find(&entries, "Server rabbitmq_cluster/mq-node3 is DOWN");
            assert_eq!(
                down.len(),
                1,
                "{release}: once, although HAProxy says it twice"
            );
            assert_eq!(
                (down[0].program, down[0].level),
                (Program::Haproxy, Level::Critical)
            );
            let up = find(&entries, "Server rabbitmq_cluster/mq-node3 is UP");
            assert_eq!((up.len(), up[0].level), (1, Level::Notice), "{release}");
            let crash = find(&entries, "crasher:");
            assert_eq!(
                (crash[0].level, crash.len()),
                (Level::Error, 1),
                "{release}"
            );
            assert!(
                crash[0]
                    .more
                    .iter()
                    .any(|line| line.as_str().contains("exception error"))
            );
            let alarm = find(&entries, "memory resource limit alarm set on node");
            assert_eq!(alarm[0].more.len(), 3, "{release}: without empty lines");
            let killed = find(&entries, "haproxy.service: Main process exited");
            assert_eq!(killed[0].level, Level::Warning, "{release}");
        }
    }

    #[test]
    fn timestamps_are_parsed_in_any_zone_and_format() {
        let at = |text: &str| text.parse::<Timestamp>().unwrap();
        let text = "clock 1797628657 +0100\n\
            file broker 2026-12-18 22:17:30.5+01:00 [info] <0.1.0> one\n\
            file haproxy Dec 18 22:17:31 host haproxy[12]: two\n\
            file haproxy 2026-12-18T21:17:32+00:00 host haproxy[12]: three\n\
            file haproxy Dec 31 22:17:33 host haproxy[12]: last year\n\
            file haproxy Dec 18 22:17:33 host Keepalived[12]: another program\n\
            next ,,\n";
        let entries = read(text).unwrap().entries;
        let times: Vec<Timestamp> = entries.iter().map(|entry| entry.at).collect();
        let expected = [
            at("2026-12-18T21:17:30.5Z"),
            at("2026-12-18T21:17:31Z"),
            at("2026-12-18T21:17:32Z"),
            at("2025-12-31T21:17:33Z"),
        ];
        assert_eq!(times, expected);
    }

    #[test]
    fn json_and_lines_without_a_time_are_read() {
        let text = "clock 1797628657 +0000\n\
            file broker {\"time\":\"2026-12-18 21:17:30+00:00\",\"level\":\"error\",\"msg\":\"a\\nb\"}\n\
            file broker and c\ngap broker\n\
            closed /var/log/x.log adm\nnext ,,\n";
        let page = read(text).unwrap();
        assert_eq!(page.entries[0].level, Level::Error);
        let more: Vec<&str> = page.entries[0].more.iter().map(Shown::as_str).collect();
        assert_eq!(more, ["b", "and c"]);
        assert!(
            page.entries[1]
                .text
                .as_str()
                .starts_with("more was logged here")
        );
        let closed = "/var/log/x.log can only be read by root and the group adm";
        assert_eq!(page.closed, [Shown::new(closed)]);
        assert_eq!(read("clock 1797628657 +0000\n"), None, "cut off");
    }
}
