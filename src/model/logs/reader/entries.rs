//! Joins the lines of a broker's log to whole entries: text of 3.8 to 4.3 or JSON, with or without what Docker,
//! Kubernetes or the journal put before a line. Used by `logs`, and by all findings that quote that log.

use crate::logs::lines::Level;
use crate::text::secrets::Masker;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use regex::Regex;
use serde_json::Value;
use std::borrow::Cow;
use std::sync::LazyLock;

/// How many characters of a line are kept.
pub(super) const LONGEST: usize = 2000;
/// How many lines of an entry are kept after its first.
pub(super) const TALLEST: usize = 100;

/// After this many entries a log is known to be no export.
const SAMPLE: usize = 1000;

const STAMP: &str = "[0-9]{4}-[0-9]{2}-[0-9]{2}[ T][0-9:.]{8,18}(?:Z|[-+][0-9]{2}:?[0-9]{2})?";
/// A line's prefix ends before these. Names that clients choose come after one, so they cannot begin an entry.
const QUOTES: [char; 3] = ['\'', '"', '{'];

/// Compiles a pattern that is part of the program.
pub fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("a constant pattern")
}

/// An entry, with its secrets hidden.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub at: Option<Timestamp>,
    /// `None` if the broker wrote to the journal, which keeps the level apart.
    pub level: Option<Level>,
    /// The Erlang process that wrote it.
    pub process: String,
    /// Without empty ones.
    pub lines: Vec<String>,
    /// How many similar entries it stands for.
    pub count: u64,
}

/// Takes lines, and gives entries.
#[derive(Debug, Default)]
pub struct EntryReader {
    /// For times without an offset, as 3.8 writes them.
    pub zone: Option<TimeZone>,
    /// How many entries the next one stands for.
    pub(crate) next_count: Option<u64>,
    entries: Vec<Entry>,
    masker: Masker,
    /// How many lines were entries, and how many only had one inside.
    plain_lines: usize,
    wrapped_lines: usize,
}

/// The time and level that the journal or a container engine gave to a line.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Envelope {
    pub(crate) at: Option<Timestamp>,
    pub(crate) level: Option<Level>,
}

impl EntryReader {
    /// The entries since the last call.
    pub fn take(&mut self) -> Vec<Entry> {
        std::mem::take(&mut self.entries)
    }

    /// The same without the last one, which may get more lines.
    pub fn take_complete(&mut self) -> impl Iterator<Item = Entry> {
        self.entries.drain(..self.entries.len().saturating_sub(1))
    }

    pub fn read(&mut self, line: &str) {
        self.read_in(Envelope::default(), line);
    }

    pub(crate) fn read_in(&mut self, envelope: Envelope, line: &str) {
        static COLOUR: LazyLock<Regex> = LazyLock::new(|| pattern("\x1b\\[[0-9;]*m"));
        let line = if line.contains('\x1b') {
            COLOUR.replace_all(line, "")
        } else {
            Cow::Borrowed(line)
        };
        let line = line.trim_end_matches(['\r', '\n']);
        if self.read_text(envelope, line).is_some() || self.read_json(envelope, line).is_some() {
            self.plain_lines += 1;
            return;
        }
        if self.plain_lines < SAMPLE && is_wrapped(line) {
            self.wrapped_lines += 1;
        }
        self.read_bare(envelope, line);
    }

    /// Whether most entries so far were fields of another format, such as a log viewer's CSV, and were not understood.
    pub fn is_export(&self) -> bool {
        self.wrapped_lines > self.plain_lines
    }

    /// `2026-12-18 21:14:02.123456+00:00 [info] <0.221.0> text`.
    fn read_text(&mut self, envelope: Envelope, line: &str) -> Option<()> {
        static HEAD: LazyLock<Regex> = LazyLock::new(|| {
            pattern(&format!(
                r#"^([^'"{{]*?)({STAMP}) \[([a-z]+) *\](?: (<[0-9.]+>))? ?"#
            ))
        });
        let head = HEAD.captures(line)?;
        let part = |number| head.get(number).map_or("", |part| part.as_str());
        let (level, process) = (level_named(part(3))?, part(4));
        let text = line.get(part(0).len()..)?;
        let exact = part(2).parse().ok();
        // From 3.9 on every line of an entry has the same head, with an offset.
        let is_same = |last: &&mut Entry| {
            exact.is_some()
                && (last.at, last.level) == (exact, Some(level))
                && last.process == process
        };
        if let Some(last) = self.entries.last_mut().filter(is_same)
            && self.next_count.is_none()
        {
            last.grow(&self.masker.mask(text));
            return Some(());
        }
        let at = exact.or(envelope.at).or_else(|| unwrap(part(1)).0);
        let at = at.or_else(|| self.local_time(part(2)));
        let level = Some(level);
        self.begin(Envelope { at, level }, process, text);
        Some(())
    }

    /// An object of the broker's JSON formatter, or of Docker's own file.
    fn read_json(&mut self, envelope: Envelope, line: &str) -> Option<()> {
        let (prefix, text) = line.split_at(line.find(QUOTES)?);
        if !text.starts_with("{\"") {
            return None;
        }
        let outer = envelope.at.or_else(|| unwrap(prefix).0);
        let Ok(object) = serde_json::from_str::<Value>(text) else {
            // One that was cut must not become a part of the entry before it.
            let envelope = Envelope {
                at: outer,
                ..envelope
            };
            let is_entry = text.contains("\"msg\":");
            return is_entry.then(|| self.begin(envelope, "", text));
        };
        let field = |name| object.get(name).and_then(Value::as_str);
        let time = object.get("time").and_then(|time| self.json_time(time));
        let envelope = Envelope {
            at: time.or(outer),
            level: field("level")
                .and_then(level_named)
                .or_else(|| level_numbered(object.get("v")?.as_u64()?))
                .or(envelope.level),
        };
        match field("msg") {
            Some(text) => self.begin(envelope, field("pid").unwrap_or_default(), text),
            None => self.read_in(envelope, field("log")?),
        }
        Some(())
    }

    /// A further line of an entry before 3.9, or anything else that the process printed.
    fn read_bare(&mut self, envelope: Envelope, line: &str) {
        // The console of 3.8 has no dates until the boot has set up its log.
        static UNDATED: LazyLock<Regex> =
            LazyLock::new(|| pattern(r"^[0-9]{2}:[0-9]{2}:[0-9.]{6} \[([a-z]+)\] ?(.*)"));
        let (at, text) = unwrap(line);
        let at = at.or(envelope.at);
        if let Some((_, [level, text])) = UNDATED.captures(text).map(|head| head.extract())
            && let level @ Some(_) = level_named(level)
        {
            return self.begin(Envelope { at, level }, "", text);
        }
        let goes_on = |last: &&mut Entry| {
            at.is_none() || last.lines.last().is_some_and(|line| line.ends_with(':'))
        };
        match self.entries.last_mut().filter(goes_on) {
            Some(last) => {
                for line in text.lines() {
                    last.grow(&self.masker.mask(line));
                }
            }
            None if text.trim().is_empty() => {}
            None => self.begin(Envelope { at, ..envelope }, "", text),
        }
    }

    fn begin(&mut self, Envelope { at, level }: Envelope, process: &str, text: &str) {
        let mut entry = Entry {
            at,
            level,
            process: process.to_owned(),
            lines: Vec::new(),
            count: self.next_count.take().unwrap_or(1),
        };
        for line in text.lines() {
            entry.grow(&self.masker.mask(line));
        }
        self.entries.push(entry);
    }

    fn local_time(&self, text: &str) -> Option<Timestamp> {
        self.zone.as_ref()?.to_timestamp(text.parse().ok()?).ok()
    }

    /// Text, or a number of seconds or microseconds.
    fn json_time(&self, time: &Value) -> Option<Timestamp> {
        match (time.as_str(), time.as_i64()) {
            (Some(text), _) => text.parse().ok().or_else(|| self.local_time(text)),
            (None, number) => Timestamp::from_second(number?)
                .or(Timestamp::from_microsecond(number?))
                .ok(),
        }
    }
}

impl Entry {
    /// In the journal a broker's entry has no head.
    pub fn is_brokers(&self) -> bool {
        self.process.starts_with('<')
            || self.lines.iter().any(|line| {
                line.contains("<0.") || line.contains("RabbitMQ ") && line.contains("Erlang")
            })
    }

    fn grow(&mut self, line: &str) {
        if self.lines.len() <= TALLEST && !line.trim().is_empty() {
            self.lines.push(cut(line, LONGEST));
        }
    }
}

/// Whether a line is a row of a table, or has an entry of the broker in quotes.
fn is_wrapped(line: &str) -> bool {
    static WRAPPED: LazyLock<Regex> = LazyLock::new(|| {
        pattern(&format!(
            r#"^(?:"[^"]*"[,;\t]"|"?{STAMP}"?[,;\t])|"(?:{STAMP} \[[a-z]+ *\]|\{{[\\"]"time)"#
        ))
    });
    line.contains(['"', ',', ';', '\t']) && WRAPPED.is_match(line)
}

/// The first characters of a text, and a mark if there were more.
pub fn cut(text: &str, characters: usize) -> String {
    match text.char_indices().nth(characters) {
        Some((end, _)) => format!("{}…", text.split_at(end).0),
        None => text.to_owned(),
    }
}

/// Splits off what `docker compose logs`, `kubectl logs --prefix`, their timestamps and `journalctl` put first.
fn unwrap(line: &str) -> (Option<Timestamp>, &str) {
    static PREFIX: LazyLock<Regex> = LazyLock::new(|| {
        pattern(&format!(
            r"^(?:\[pod/[^ ]+\] |[A-Za-z0-9_.-]+ +\| ?)?(?:({STAMP})(?: std(?:out|err) [FP])?(?: |$)|[A-Z][a-z]{{2}} [ 0-9]{{2}} [0-9:]{{8}} )?(?:[^ ]+ [^ \[]+\[[0-9]+\]: )?"
        ))
    });
    let Some(prefix) = PREFIX.captures(line) else {
        return (None, line);
    };
    let at = prefix.get(1).and_then(|time| time.as_str().parse().ok());
    let end = prefix.get(0).map_or(0, |all| all.end());
    (at, line.split_at(end).1)
}

/// The Kubernetes operator's example of a JSON log has the numbers of syslog.
fn level_numbered(number: u64) -> Option<Level> {
    [
        Level::Critical,
        Level::Error,
        Level::Warning,
        Level::Notice,
        Level::Info,
        Level::Debug,
    ]
    .into_iter()
    .zip(2..)
    .find(|(_, own)| *own >= number)
    .map(|(level, _)| level)
}

/// Early releases of 3.9 have four letters.
fn level_named(name: &str) -> Option<Level> {
    match name {
        "dbug" => Some(Level::Debug),
        "noti" => Some(Level::Notice),
        "warn" => Some(Level::Warning),
        "erro" => Some(Level::Error),
        "crit" | "alrt" | "emgc" => Some(Level::Critical),
        other => other.parse().ok(),
    }
}

/// The first atoms of a crash report's reason. Its strings may be messages or logins, so reading stops at the first one.
pub fn crash_reason(lines: &[String]) -> Option<String> {
    static ATOM: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?-u:\b)[a-z][a-z0-9_]{3,}"));
    let text = lines.join(" ");
    let (_, reason) = text.split_once("Reason for termination")?;
    let reason = reason
        .split(['"', '<', '['])
        .next()?
        .split("** Callback")
        .next()?;
    let atoms = ATOM.find_iter(reason).map(|atom| atom.as_str());
    let atoms: Vec<&str> = atoms
        .filter(|atom| !["error", "exit"].contains(atom))
        .take(3)
        .collect();
    (!atoms.is_empty()).then(|| atoms.join(", "))
}
