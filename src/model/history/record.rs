//! What one host has kept of a span of time: the output of `scripts/read/history.sh`, or a log that the operator gave. All
//! times are moved to this machine's clock.

use super::window::Window;
use crate::LogEvent;
use crate::changes::span::seconds;
use crate::logs::catalogue::fatal::is_boot_failure;
use crate::logs::client_errors::between;
use crate::logs::reader::entries::cut;
use crate::text::secrets::mask;
use crate::{Entry, EntryReader, Ordered, Program, Shown};
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use std::collections::BTreeMap;
use std::net::IpAddr;

#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    serde::Serialize,
    strum::EnumString,
    strum::Display,
)]
#[serde(rename_all = "snake_case")]
pub enum LogSource {
    #[strum(serialize = "broker", to_string = "broker log")]
    BrokerLog,
    #[strum(serialize = "journal")]
    Journal,
    #[strum(serialize = "kernel", to_string = "kernel log")]
    Kernel,
    #[strum(serialize = "syslog")]
    Syslog,
    #[strum(serialize = "front", to_string = "HAProxy log")]
    HaproxyLog,
    #[strum(serialize = "traffic samples")]
    Samples,
    #[strum(serialize = "queue samples")]
    QueueSamples,
}

/// Who wrote a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "snake_case")]
pub enum Writer {
    Broker,
    Haproxy,
    Keepalived,
    /// About the service of this program.
    Systemd(Program),
    /// What the broker printed before it had a log.
    Console,
    Kernel,
    System,
    Sudo,
    /// The access log of the management API.
    Api,
    /// No line, but the start of the host, with the last entry before it.
    Boot(Option<Timestamp>),
}

/// A log entry, without its secrets.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    pub at: Timestamp,
    pub host: Shown,
    pub writer: Writer,
    pub text: Shown,
}

/// Entries of one shape within a minute.
#[derive(Debug, Clone, Copy)]
pub struct Count {
    pub first: Timestamp,
    pub last: Timestamp,
    pub number: u64,
}

#[derive(Debug, Default)]
pub struct HostLogs {
    pub host: Shown,
    pub records: Vec<Record>,
    /// An example of each other warning or error of the broker, and when there were such.
    pub complaints: Vec<(Entry, Vec<Count>)>,
    /// The oldest entry of each source.
    pub reach: BTreeMap<LogSource, Timestamp>,
    /// The address of each `PROXY/SERVER` of its HAProxy.
    pub servers: BTreeMap<String, String>,
    pub addresses: Vec<IpAddr>,
    /// `None` for a given log.
    pub read_at: Option<Timestamp>,
    /// The last entry of a given log.
    pub ends_at: Option<Timestamp>,
    /// Whether it is a given log of only a few entries.
    pub is_excerpt: bool,
    /// How far its clock is ahead.
    pub skew: SignedDuration,
    /// What was not read.
    pub missing: Vec<String>,
}

fn epoch(text: &str) -> Option<Timestamp> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    Timestamp::new(
        whole.parse().ok()?,
        format!("{fraction:0<9}").parse().unwrap_or(0),
    )
    .ok()
}

/// The rest of each line that begins with `word`.
pub fn tagged<'a>(output: &'a str, word: &'a str) -> impl Iterator<Item = &'a str> {
    output
        .lines()
        .filter_map(move |line| line.strip_prefix(word)?.strip_prefix(' '))
}

impl HostLogs {
    /// `asked` is the time from the request to the answer. `None` if the output is incomplete.
    pub fn parse(host: Shown, output: &str, asked: Window) -> Option<Self> {
        let (began, offset) = tagged(output, "clock").next()?.split_once(' ')?;
        let ended = epoch(output.lines().next_back()?.strip_prefix("next ")?)?;

        let skew = skew(epoch(began)?, ended, asked)?;
        let offset: i32 = offset.parse().ok()?;
        let offset = Offset::from_seconds((offset / 100 * 60 + offset % 100) * 60).ok()?;
        let named = tagged(output, "zone").find_map(|name| TimeZone::get(name).ok());
        let mut reader = EntryReader::default();
        reader.zone = Some(
            named
                .filter(|zone| zone.to_offset(ended) == offset)
                .unwrap_or(TimeZone::fixed(offset)),
        );
        let mut logs = Self {
            host,
            skew,
            read_at: Some(asked.since),
            ..Self::default()
        };
        tagged(output, "line").for_each(|line| reader.read(line));
        for entry in reader.take() {
            logs.records.extend(logs.broker_record(&entry));
        }
        for (word, rest) in output.lines().filter_map(|line| line.split_once(' ')) {
            logs.read_line(word, rest);
        }
        logs.read_complaints(output, reader);
        logs.read_boots(output);
        logs.records.order_by_key(|record| record.at);
        // The journal, syslog's files and HAProxy's own output repeat each other.
        let mut last: BTreeMap<Shown, Timestamp> = BTreeMap::new();
        logs.records.retain(|record| {
            last.insert(record.text.clone(), record.at)
                .is_none_or(|before| !is_copy(before, record.at))
        });
        Some(logs)
    }

    /// Names a given log after the member that wrote it: the one in its file's name, or the only one that it never calls a peer.
    pub fn attribute(&mut self, members: &BTreeMap<String, Shown>) {
        let is_peer = |node: &str| {
            self.records.iter().any(|record| matches!(LogEvent::recognise(record), Some(LogEvent::PeerDown(peer, _) | LogEvent::PeerUp(peer, _)) if peer == node))
        };
        let mut others = members
            .iter()
            .filter(|(node, _)| !is_peer(node))
            .map(|(_, host)| host);
        let only = others.next().filter(|_| others.next().is_none());
        let named = members
            .values()
            .filter(|host| self.host.raw().contains(host.raw()))
            .max_by_key(|host| host.raw().len());
        if let Some(host) = named.or(only) {
            self.host = host.clone();
            self.records
                .iter_mut()
                .for_each(|record| record.host = host.clone());
        }
    }

    pub(super) fn corrected(&self, at: Timestamp) -> Timestamp {
        at.saturating_sub(self.skew).unwrap_or(at)
    }

    pub fn record(&self, at: Timestamp, writer: Writer, text: &str) -> Record {
        Record {
            at: self.corrected(at),
            host: self.host.clone(),
            writer,
            text: Shown::new(&cut(&mask(text.trim()), 600)),
        }
    }

    pub(super) fn broker_record(&self, entry: &Entry) -> Option<Record> {
        let lines: Vec<&str> = entry
            .lines
            .iter()
            // The frames of a stack trace.
            .filter(|line| {
                !line.rsplit_once(" line ").is_some_and(|(call, number)| {
                    call.contains('/') && number.trim().parse::<u32>().is_ok()
                })
            })
            .take(
                if entry
                    .lines
                    .first()
                    .is_some_and(|line| is_boot_failure(line))
                {
                    20
                } else {
                    5
                },
            )
            .map(|line| line.trim_matches([' ', '*', '=', '\t']))
            .filter(|line| !line.is_empty())
            .collect();
        Some(self.record(entry.at?, Writer::Broker, &lines.join(" ")))
    }

    fn read_line(&mut self, word: &str, rest: &str) -> Option<()> {
        match word {
            "syslog" => self.records.push(self.syslog_record(rest)?),
            "request" => {
                let at = Timestamp::strptime("%d/%b/%Y:%T %z", between(rest, "[", "]")?).ok()?;
                self.records
                    .push(self.record(at, Writer::Api, rest.trim_end_matches(" 20")));
            }
            "reach" => {
                let (source, at) = rest.split_once(' ')?;
                let at = self.corrected(epoch(at)?);
                self.reach
                    .entry(source.parse().ok()?)
                    .and_modify(|known| *known = at.min(*known))
                    .or_insert(at);
            }
            "server" => {
                let (name, address) = rest.split_once(' ')?;
                let address = address
                    .rsplit_once(':')
                    .map_or(address, |(host, _port)| host);
                self.servers
                    .insert(name.to_owned(), address.trim_matches(['[', ']']).to_owned());
            }
            "address" => self.addresses.push(rest.parse().ok()?),
            "unread" => self
                .missing
                .push(format!("cannot read {}", Shown::new(rest))),
            "late" => self.missing.push(format!(
                "the search of {} was cut off after two minutes; ask for a shorter time",
                Shown::new(rest)
            )),
            "omitted" => self.missing.push(format!(
                "{} entries of a flood are left out; ask for a shorter time",
                Shown::new(rest)
            )),
            _ => {}
        }
        Some(())
    }

    /// `PROGRAM SECONDS NAME TEXT`.
    fn syslog_record(&self, line: &str) -> Option<Record> {
        let [program, at, name, text] =
            <[&str; 4]>::try_from(line.splitn(4, ' ').collect::<Vec<_>>()).ok()?;
        let named = || {
            let units = [
                ("rabbitmq-server", Program::Broker),
                ("RabbitMQ broker", Program::Broker),
                ("RabbitMQ Messaging", Program::Broker),
                ("HAProxy Load", Program::Haproxy),
                ("haproxy.service", Program::Haproxy),
                ("keepalived.service", Program::Keepalived),
                ("Keepalive Daemon", Program::Keepalived),
            ];
            units
                .into_iter()
                .find(|(unit, _)| text.contains(unit))
                .map(|(_, program)| program)
        };
        let (writer, text) = match name {
            "systemd" => (
                program
                    .parse()
                    .ok()
                    .or_else(named)
                    .map_or(Writer::System, Writer::Systemd),
                text,
            ),
            "haproxy" => (
                Writer::Haproxy,
                text.split_once(") : ")
                    .filter(|_| text.starts_with('['))
                    .map_or(text, |(_, rest)| rest),
            ),
            "console" => (Writer::Console, text),
            "kernel" => (Writer::Kernel, text),
            "sudo" => (Writer::Sudo, text),
            _ if name.starts_with("Keepalived") => (Writer::Keepalived, text),
            _ => (Writer::System, text),
        };
        Some(self.record(epoch(at)?, writer, text))
    }

    fn read_complaints(&mut self, output: &str, mut reader: EntryReader) {
        let mut shapes: BTreeMap<&str, (Vec<&str>, Vec<Count>)> = BTreeMap::new();
        for (id, line) in tagged(output, "example").filter_map(|rest| rest.split_once(' ')) {
            shapes.entry(id).or_default().0.push(line);
        }
        for rest in tagged(output, "count") {
            if let [id, first, last, number] = *rest.split(' ').collect::<Vec<_>>()
                && let (Some(first), Some(last), Ok(number)) =
                    (epoch(first), epoch(last), number.parse::<u32>())
            {
                shapes.entry(id).or_default().1.push(Count {
                    first: self.corrected(first),
                    last: self.corrected(last),
                    number: number.into(),
                });
            }
        }
        for (lines, counts) in shapes.into_values() {
            for line in lines {
                reader.read(line);
            }
            self.complaints.extend(
                reader
                    .take()
                    .into_iter()
                    .next()
                    .map(|entry| (entry, counts)),
            );
        }
    }

    /// A journal that survives reboots lists them. Otherwise only the last one is known.
    fn read_boots(&mut self, output: &str) {
        let spans = tagged(output, "boot").filter_map(|rest| rest.split_once(' '));
        let spans: Vec<(Timestamp, Timestamp)> = spans
            .filter_map(|(first, last)| first.parse().ok().zip(last.parse().ok()))
            .collect();
        let mut boots: Vec<_> = spans
            .iter()
            .zip(spans.iter().skip(1))
            .map(|((_, last), (first, _))| (*first, Some(self.corrected(*last))))
            .collect();
        if boots.is_empty() {
            boots.extend(
                tagged(output, "booted")
                    .find_map(epoch)
                    .map(|at| (at, None)),
            );
        }
        for (at, last_entry) in boots {
            self.records
                .push(self.record(at, Writer::Boot(last_entry), "the host booted"));
        }
    }
}

/// Whether two equal lines are one entry. Classic syslog has only whole seconds.
fn is_copy(first: Timestamp, second: Timestamp) -> bool {
    second.duration_since(first).as_millis()
        < if first.subsec_nanosecond() == 0 {
            1000
        } else {
            100
        }
}

/// How far a host's clock is ahead, in whole seconds. A slow connection must not pass for a wrong clock.
fn skew(began: Timestamp, ended: Timestamp, asked: Window) -> Option<SignedDuration> {
    if seconds(asked.since, began) >= -1 && ended <= asked.until {
        return Some(SignedDuration::ZERO);
    }
    ended
        .duration_since(asked.until)
        .round(jiff::Unit::Second)
        .ok()
}
