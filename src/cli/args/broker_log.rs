//! Reads the files of `--broker-log`, for `check`, `history` and `logs`: plain or compressed, in UTF-8 or UTF-16, of one
//! member or of several pods. Only a few entries are in memory at a time.

use anyhow::{Context, anyhow};
use encoding_rs::Encoding;
use encoding_rs_io::DecodeReaderBytesBuilder;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use rmqtop_diagnosis::failed_boots;
use rmqtop_model::input::typed_path;
use rmqtop_model::logs::reader::entries::pattern;
use rmqtop_model::{Collector, HostLogs, Window};
use rmqtop_model::{Entry, EntryReader, GivenLog, NotALog, clock};
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

pub(crate) const HELP: &str = "Read the brokers' log from this file, or with - from standard input, instead of over SSH: for \
    example what `docker logs` or `kubectl logs` prints. Repeat it for each member";

/// How many bytes at the end of each log `check` reads; as many as on a host.
const TAIL: u32 = 16 << 20;
const LONGEST_LINE: u64 = 1 << 20;
const MOST_PODS: usize = 64;
const EXPORT: &str = "it is a log viewer's export, not a RabbitMQ log; give the broker's own lines, as text or JSON, \
                      oldest first";

/// Which entries are wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wanted {
    All,
    /// At least the last ones.
    Tail,
    /// Not those about connections that come and go, which are most of a log.
    Events,
}

struct LogFile {
    input: Box<dyn BufRead>,
    written_at: Timestamp,
}

/// The entries of one pod.
#[derive(Default)]
struct Stream {
    reader: EntryReader,
    /// Those that came before the first time.
    undated: Vec<Entry>,
    last: Option<Timestamp>,
    /// The last line that was passed over, which may show how far the log reaches.
    skipped: String,
}

impl LogFile {
    fn open(path: &Path, wanted: Wanted) -> io::Result<Self> {
        let mut written_at = clock::now().wall;
        let mut encoding = None;
        let mut input: Box<dyn BufRead> = if path == Path::new("-") {
            Box::new(io::stdin().lock())
        } else {
            let mut file = BufReader::new(File::open(typed_path(path))?);
            let facts = file.get_ref().metadata()?;
            written_at = facts
                .modified()
                .ok()
                .and_then(|time| time.try_into().ok())
                .unwrap_or(written_at);
            if wanted == Wanted::Tail && facts.len() > TAIL.into() && !is_gzip(file.fill_buf()?) {
                // The end has no byte order mark of its own, and UTF-16 needs an even place.
                encoding = Encoding::for_bom(file.fill_buf()?).map(|(encoding, _)| encoding);
                file.seek(SeekFrom::Start((facts.len() - u64::from(TAIL)) & !1))?;
            }
            Box::new(file)
        };
        if is_gzip(input.fill_buf()?) {
            input = Box::new(BufReader::new(flate2::bufread::MultiGzDecoder::new(input)));
        }
        let text = DecodeReaderBytesBuilder::new()
            .encoding(encoding)
            .build(input);
        Ok(Self {
            input: Box::new(BufReader::new(text)),
            written_at,
        })
    }

    fn next_line(&mut self) -> io::Result<Option<String>> {
        let mut line = Vec::new();
        let length = self
            .input
            .by_ref()
            .take(LONGEST_LINE)
            .read_until(b'\n', &mut line)?;
        Ok((length > 0).then(|| String::from_utf8_lossy_owned(line)))
    }
}

fn is_gzip(start: &[u8]) -> bool {
    start.starts_with(&[0x1f, 0x8b])
}

/// Whether a line names the columns of a CSV file, one of which holds the entries.
fn is_table_heading(line: &str) -> bool {
    const ENTRIES: [&str; 8] = [
        "message", "msg", "line", "log", "raw", "content", "text", "body",
    ];
    let columns = line.trim_end().split([',', ';', '\t']);
    columns
        .map(|name| name.trim_matches(['"', '@', '_']).to_ascii_lowercase())
        .any(|name| ENTRIES.contains(&name.as_str()))
}

impl Stream {
    /// An entry without a time gets that of its neighbour.
    fn pass_on(&mut self, entries: Vec<Entry>, take: &mut dyn FnMut(Entry)) {
        for entry in entries {
            self.last = entry.at.or(self.last);
            self.undated.truncate(1000);
            self.undated.push(entry);
            if self.last.is_some() {
                for entry in self.undated.drain(..) {
                    take(Entry {
                        at: self.last,
                        ..entry
                    });
                }
            }
        }
    }
}

/// `mq1` for `/var/log/rabbit@mq1.log.2.gz`.
fn host_in(path: &Path) -> String {
    let name = path
        .file_name()
        .filter(|name| *name != "-")
        .map_or("stdin".into(), |name| name.to_string_lossy());
    let name = name.rsplit('@').next().unwrap_or_default();
    name.split(".log")
        .next()
        .unwrap_or(name)
        .trim_end_matches(".gz")
        .trim_end_matches(".txt")
        .to_owned()
}

/// Calls `take` with each entry and the name of its pod or file. Returns whether any had a time of its own.
pub(crate) fn scan(
    path: &Path,
    wanted: Wanted,
    take: &mut dyn FnMut(&str, Entry),
) -> anyhow::Result<bool> {
    let prefix = pattern(
        r"^\[pod/([^/ ]+)/[^ ]*\] |^(?:\x1b\[[0-9;]*m)?([A-Za-z0-9_.-]+) +\||^[A-Z][a-z]{2} [ 0-9]{2} [0-9:]{8} ([^ ]+) ",
    );
    let routine = pattern(r"info\] <[0-9.]*> ([aA]ccept|closing|[cC]onnection |User )");
    let mut file = LogFile::open(path, wanted).with_context(|| failure(path))?;
    let mut streams: BTreeMap<String, Stream> = BTreeMap::new();
    let mut name = host_in(path);
    while let Some(line) = file.next_line().with_context(|| failure(path))? {
        let line = line.as_str();
        if streams.is_empty() && is_table_heading(line) {
            return Err(anyhow!(EXPORT).context(failure(path)));
        }
        if let Some(pod) = prefix
            .captures(line)
            .and_then(|found| found.get(1).or(found.get(2)).or(found.get(3)))
            .filter(|_| streams.len() < MOST_PODS)
        {
            pod.as_str().clone_into(&mut name);
        }
        let stream = streams.entry(name.clone()).or_default();
        stream.reader.zone.get_or_insert_with(TimeZone::system);
        stream.skipped.clear();
        if wanted == Wanted::Events && stream.last.is_some() && routine.is_match(line) {
            stream.skipped.push_str(line);
            continue;
        }
        stream.reader.read(line);
        let entries = stream.reader.take_complete().collect();
        stream.pass_on(entries, &mut |entry| take(&name, entry));
    }
    if streams.values().any(|stream| stream.reader.is_export()) {
        return Err(anyhow!(EXPORT).context(failure(path)));
    }
    let mut is_dated = false;
    for (name, mut stream) in streams {
        stream.reader.read(&stream.skipped);
        let entries = stream.reader.take();
        stream.pass_on(entries, &mut |entry| take(&name, entry));
        is_dated |= stream.last.is_some();
        for entry in stream.undated {
            take(
                &name,
                Entry {
                    at: Some(file.written_at),
                    ..entry
                },
            );
        }
    }
    Ok(is_dated)
}

pub(crate) fn failure(path: &Path) -> String {
    format!("failed to read the broker's log from {}", path.display())
}

/// The logs of the members in one file. `also` sees each entry.
fn collect(
    path: &Path,
    wanted: Wanted,
    window: Option<Window>,
    also: &mut dyn FnMut(&Entry),
) -> anyhow::Result<Vec<HostLogs>> {
    let mut members = BTreeMap::new();
    let is_dated = scan(path, wanted, &mut |name, entry| {
        also(&entry);
        members
            .entry(name.to_owned())
            .or_insert_with(|| Collector::new(name.into(), window))
            .add(entry);
    })?;
    let mut all: Vec<HostLogs> = members
        .into_values()
        .filter_map(Collector::finish)
        .collect();
    for logs in all.iter_mut().filter(|_| !is_dated) {
        logs.missing
            .push("its lines have no dates, so the time of the file is shown".to_owned());
    }
    Ok(all)
}

/// The ends of the logs, for `check`.
pub(crate) fn read(paths: &[PathBuf]) -> anyhow::Result<Vec<GivenLog>> {
    let size = |entry: &Entry| {
        entry
            .lines
            .iter()
            .map(|line| line.len() + 50)
            .sum::<usize>()
    };
    let mut logs = Vec::new();
    for path in paths {
        let mut entries = VecDeque::new();
        let mut bytes = 0;
        let members = collect(path, Wanted::Tail, None, &mut |entry| {
            bytes += size(entry);
            entries.push_back(entry.clone());
            while bytes > TAIL as usize
                && let Some(oldest) = entries.pop_front()
            {
                bytes -= size(&oldest);
            }
        })?;
        logs.push(
            GivenLog::new(entries.into(), failed_boots(members), clock::now())
                .with_context(|| failure(path))?,
        );
    }
    Ok(logs)
}

/// What the logs have of `window`, for `history`.
pub(crate) fn read_past(
    paths: &[PathBuf],
    window: Option<Window>,
) -> anyhow::Result<Vec<HostLogs>> {
    let mut all = Vec::new();
    for path in paths {
        let members = collect(path, Wanted::Events, window, &mut |_| ())?;
        if members.is_empty() {
            return Err(NotALog).with_context(|| failure(path));
        }
        all.extend(members);
    }
    Ok(all)
}
