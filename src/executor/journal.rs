//! Owns the journal: one append-only file of JSON lines per run, in which every action is written
//! and synced before it happens. A line is `{"seq":N,"len":BYTES,"crc32":"HEX","event":{…}}`;
//! length and checksum are those of the event's own text. A reader gets a correct prefix, or an
//! error, never anything else.

mod audit;
pub mod copy;
pub(crate) mod expected;
mod format;
mod migrate;
pub mod procedure;
mod reader;
pub mod remembered;
mod reserve;
pub(crate) mod state_dir;

pub use audit::Audit;
pub use reader::oversized;

use format::StoredEvent;
use reader::load;
use reserve::Reserve;
use rmqtop_model::{Looked, Ordered, RunId, Shown, Tapped};
use rmqtop_runbooks::{RunEvent, RunEventKind, RunNews, RunRecord};
use serde::Deserialize;
use serde_json::value::RawValue;
use state_dir::StateDir;
use std::cmp::Reverse;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::mpsc::UnboundedSender;

/// Whether a line must be on disk before the run continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Durability {
    /// The line must be synced to disk.
    Synced,
    /// It may be lost in a crash of the machine.
    Buffered,
}

/// Why the journal cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// The file cannot be created, written or read.
    #[error("use the journal {path}: {source}")]
    File {
        /// Which file.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// An earlier write failed, so nothing may follow it.
    #[error("write the journal {path}: an earlier write failed")]
    Broken {
        /// Which file.
        path: PathBuf,
    },
    /// A line differs from what was written.
    #[error("read the journal {path}: line {line} is damaged: {why}")]
    Damaged {
        /// Which file.
        path: PathBuf,
        /// Counted from 1.
        line: usize,
        /// What is wrong with it.
        why: Damage,
    },
    /// There is no such run.
    #[error("find the run {run}: there is no journal of it")]
    NoSuchRun {
        /// Which run.
        run: RunId,
    },
}

/// What is wrong with a line of a journal.
#[derive(Debug, thiserror::Error)]
pub enum Damage {
    #[error(transparent)]
    Syntax(#[from] serde_json::Error),
    #[error("its number is {found}, not {expected}")]
    OutOfOrder { found: u64, expected: u64 },
    #[error("its length or checksum is wrong")]
    Checksum,
    #[error("it belongs to run {0}")]
    OtherRun(RunId),
    #[error("the journal does not begin with a plan")]
    NoPlan,
    #[error("the journal does not begin with a procedure")]
    NoProcedure,
}

/// A run without any event never began, and leaves no empty journal.
impl Drop for Journal {
    fn drop(&mut self) {
        if self.whole == 0 {
            fs::remove_file(&self.path).ok();
        }
    }
}

/// The journal of one run, being written.
#[derive(Debug)]
pub struct Journal {
    path: PathBuf,
    file: File,
    seq: u64,
    /// The length of all complete lines, in bytes.
    whole: u64,
    broken: bool,
    reserve: Option<Reserve>,
    subscribers: Vec<UnboundedSender<RunNews>>,
}

impl Journal {
    /// From now on `subscriber` gets each event as it is appended. Its channel is unbounded, so
    /// that a reader that hangs never delays a half-done run. There are few events, because a run
    /// reports what it waits for only when that changes.
    pub fn subscribe(&mut self, subscriber: UnboundedSender<RunNews>) {
        self.subscribers.push(subscriber);
    }

    /// Sends an event to the subscribers. If nobody listens, the run continues.
    pub fn publish(&self, event: &RunEvent) {
        for subscriber in &self.subscribers {
            let news = RunNews::Event(Box::new(event.clone()));
            subscriber.send(news).ok();
        }
    }

    /// Starts the journal of `run`. When this returns, the empty file is durable.
    ///
    /// # Errors
    ///
    /// If the file exists or cannot be created.
    pub fn create(state: &StateDir, run: &RunId) -> Result<Self, JournalError> {
        let path = path_of(state, run);
        let open = || -> io::Result<(File, Reserve)> {
            let file = OpenOptions::new()
                .append(true)
                .create_new(true)
                .mode(0o600)
                .open(&path)?;
            file.sync_all()?;
            // The directory entry must survive a power cut too, not only the file.
            File::open(state.runs())?.sync_all()?;
            Ok((file, Reserve::set_aside(&path)?))
        };
        match open() {
            Ok((file, reserve)) => Ok(Self {
                path,
                file,
                seq: 0,
                whole: 0,
                broken: false,
                reserve: Some(reserve),
                subscribers: Vec::new(),
            }),
            Err(source) => {
                // A run that did not begin leaves no empty journal; if it cannot be removed, the
                // list of runs shows it as empty.
                fs::remove_file(&path).ok();
                Err(JournalError::File { path, source })
            }
        }
    }

    /// Opens the journal of `run` to continue it, and returns its events. An incomplete last line
    /// of a killed writer is cut off, so that no further line hides it, and returned, so that the
    /// next event can record it. Every action is announced by a complete, synced line, so this
    /// never removes one that happened. The caller holds the cluster's lock, so that nobody else
    /// writes.
    ///
    /// # Errors
    ///
    /// Fails like `read`, and also if the file cannot be written.
    pub fn reopen(state: &StateDir, run: &RunId) -> Result<Reopened, JournalError> {
        let path = path_of(state, run);
        let bytes = load(state, run)?;
        let damaged = |(line, why)| JournalError::Damaged {
            path: path.clone(),
            line,
            why,
        };
        let (events, _tail) = parse(&bytes).map_err(damaged)?;
        if events.is_empty() {
            return Err(damaged((1, Damage::NoPlan)));
        }
        let open = || -> io::Result<(File, Option<Shown>, Reserve)> {
            let whole = whole_prefix(&bytes, events.len());
            let torn = bytes.get(whole..).filter(|torn| !torn.is_empty());
            let mut file = OpenOptions::new().append(true).open(&path)?;
            file.set_len(whole as u64)?;
            if bytes.get(..whole).and_then(<[u8]>::last) != Some(&b'\n') {
                file.write_all(b"\n")?;
            }
            file.sync_all()?;
            Ok((
                file,
                torn.map(|torn| Shown::new(&String::from_utf8_lossy(torn))),
                Reserve::set_aside(&path)?,
            ))
        };
        match open().and_then(|(file, torn, room)| Ok((file.metadata()?.len(), file, torn, room))) {
            Ok((whole, file, torn, reserve)) => Ok(Reopened {
                journal: Self {
                    path,
                    file,
                    seq: events.len() as u64,
                    whole,
                    broken: false,
                    reserve: Some(reserve),
                    subscribers: Vec::new(),
                },
                events,
                torn,
            }),
            Err(source) => Err(JournalError::File { path, source }),
        }
    }

    /// The file.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// A journal that can be continued.
#[derive(Debug)]
pub struct Reopened {
    /// Ready for the next event.
    pub journal: Journal,
    /// Its events so far.
    pub events: Vec<RunEvent>,
    /// The incomplete line that was cut off.
    pub torn: Option<Shown>,
}

/// The length in bytes of the first `lines` lines; the last one may lack its line end.
fn whole_prefix(bytes: &[u8], lines: usize) -> usize {
    let parts = bytes.split_inclusive(|byte| *byte == b'\n');
    parts.take(lines).map(<[u8]>::len).sum()
}

impl Audit for Journal {
    fn append(&mut self, event: &RunEvent, durability: Durability) -> Result<(), JournalError> {
        let written = self.write_down(event, durability);
        // An action that cannot be recorded does not happen. Everything else did happen, and the
        // operator must learn how a run ended even if the disk is full.
        if written.is_ok() || !matches!(event.what, RunEventKind::Sending { .. }) {
            self.publish(event);
        }
        written
    }

    fn kept(&self) -> (&Path, u64) {
        (&self.path, self.whole)
    }

    fn show(&mut self, looked: &Looked) {
        let looked = Arc::new(looked.clone());
        for subscriber in &self.subscribers {
            subscriber.send(RunNews::Looked(Arc::clone(&looked))).ok();
        }
    }

    fn show_live(&mut self, tapped: Tapped) {
        let tapped = Arc::new(tapped);
        for subscriber in &self.subscribers {
            subscriber.send(RunNews::Tapped(Arc::clone(&tapped))).ok();
        }
    }
}

impl Journal {
    fn write_down(&mut self, event: &RunEvent, durability: Durability) -> Result<(), JournalError> {
        if self.broken {
            return Err(JournalError::Broken {
                path: self.path.clone(),
            });
        }
        self.write(event, durability).map_err(|source| {
            // The file may end in an incomplete line, which another line would hide.
            self.broken = true;
            JournalError::File {
                path: self.path.clone(),
                source,
            }
        })
    }

    /// Writes a line; if the disk is full, it tries again with the reserved space.
    fn write(&mut self, event: &RunEvent, durability: Durability) -> io::Result<()> {
        let line = line(self.seq, event)?;
        match self.put(&line, durability) {
            Err(full) if full.kind() == io::ErrorKind::StorageFull => {
                drop(self.reserve.take().ok_or(full)?);
                self.file.set_len(self.whole)?;
                self.put(&line, durability)?;
            }
            written => written?,
        }
        self.seq += 1;
        self.whole += line.len() as u64;
        Ok(())
    }

    fn put(&mut self, line: &str, durability: Durability) -> io::Result<()> {
        self.file.write_all(line.as_bytes())?;
        match durability {
            Durability::Synced => self.file.sync_data(),
            Durability::Buffered => Ok(()),
        }
    }
}

/// The journal file of `run`.
pub fn path_of(state: &StateDir, run: &RunId) -> PathBuf {
    state.runs().join(format!("{run}.jsonl"))
}

fn line(seq: u64, event: &RunEvent) -> serde_json::Result<String> {
    let stored = StoredEvent::from(event.clone());
    Ok(frame(seq, &serde_json::to_string(&stored)?))
}

fn frame(seq: u64, text: &str) -> String {
    let (len, crc) = (text.len(), crc32(text.as_bytes()));
    format!("{{\"seq\":{seq},\"len\":{len},\"crc32\":\"{crc:08x}\",\"event\":{text}}}\n")
}

/// How a journal ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tail {
    /// The journal ends with a complete line.
    Whole,
    /// The journal ends in the middle of a line, because the writer was killed. The rest of that
    /// line is unknown.
    Torn,
}

/// Reads the events of `run`.
///
/// # Errors
///
/// If there is no such run, or a line is damaged, missing or out of order.
pub fn read(state: &StateDir, run: &RunId) -> Result<(Vec<RunEvent>, Tail), JournalError> {
    let bytes = load(state, run)?;
    parse(&bytes).map_err(|(line, why)| JournalError::Damaged {
        path: path_of(state, run),
        line,
        why,
    })
}

/// One run in the list: its record, or why the journal cannot be read.
pub type Listed = (RunId, Result<RunRecord, JournalError>);

/// All runs, the latest first.
///
/// # Errors
///
/// If the directory cannot be read. An unreadable journal is an entry of its own.
pub fn list(state: &StateDir) -> Result<Vec<Listed>, JournalError> {
    let records = ids(state)?.into_iter().map(|id| {
        let record = record(state, &id);
        (id, record)
    });
    let mut runs: Vec<Listed> = records.collect();
    runs.order_by_cached_key(|(id, record)| {
        // An id has the second of the start; its tail is random.
        let second = id.0.rsplit_once('-').map_or(&*id.0, |(second, _)| second);
        let started = record.as_ref().ok().map(|record| record.started);
        Reverse((second.to_owned(), started, id.clone()))
    });
    Ok(runs)
}

/// The ids of all runs, in no order.
pub fn ids(state: &StateDir) -> Result<Vec<RunId>, JournalError> {
    let fault = |source| JournalError::File {
        path: state.runs(),
        source,
    };
    let mut ids = Vec::new();
    for entry in fs::read_dir(state.runs()).map_err(fault)? {
        let name = entry.map_err(fault)?.file_name();
        let name = name.to_str().and_then(|name| name.strip_suffix(".jsonl"));
        ids.extend(name.and_then(RunId::parse));
    }
    Ok(ids)
}

/// The record of one run, from its journal.
///
/// # Errors
///
/// Fails like `read`, or if the journal does not begin with a plan.
pub fn record(state: &StateDir, run: &RunId) -> Result<RunRecord, JournalError> {
    let (events, _tail) = read(state, run)?;
    RunRecord::fold(&events).ok_or_else(|| JournalError::Damaged {
        path: path_of(state, run),
        line: 1,
        why: Damage::NoPlan,
    })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Line<'a> {
    seq: u64,
    len: usize,
    crc32: String,
    #[serde(borrow)]
    event: &'a RawValue,
}

/// Only a last line without its line end may be incomplete; any other fault is damage.
fn parse(bytes: &[u8]) -> Result<(Vec<RunEvent>, Tail), (usize, Damage)> {
    let mut events: Vec<RunEvent> = Vec::new();
    for (index, text) in bytes.split_inclusive(|byte| *byte == b'\n').enumerate() {
        let whole = text.ends_with(b"\n");
        match parse_line(index as u64, text, events.first()) {
            Ok(event) => events.push(event),
            Err(_) if !whole => return Ok((events, Tail::Torn)),
            Err(why) => return Err((index + 1, why)),
        }
    }
    Ok((events, Tail::Whole))
}

/// The event's own text.
fn unframe(seq: u64, text: &[u8]) -> Result<&str, Damage> {
    let line: Line<'_> = serde_json::from_slice(text)?;
    let body = line.event.get();
    if line.seq != seq {
        return Err(Damage::OutOfOrder {
            found: line.seq,
            expected: seq,
        });
    }
    if line.len != body.len() || line.crc32 != format!("{:08x}", crc32(body.as_bytes())) {
        return Err(Damage::Checksum);
    }
    Ok(body)
}

/// Parses the text of an event, as any release wrote it.
pub fn parse_event(text: &str) -> serde_json::Result<RunEvent> {
    let stored: StoredEvent = match serde_json::from_str(text) {
        Ok(stored) => stored,
        Err(_) => serde_json::from_value(migrate::to_current(serde_json::from_str(text)?))?,
    };
    Ok(stored.into())
}

fn parse_line(seq: u64, text: &[u8], first: Option<&RunEvent>) -> Result<RunEvent, Damage> {
    let event = parse_event(unframe(seq, text)?)?;
    match first {
        Some(first) if first.run != event.run => Err(Damage::OtherRun(event.run)),
        None if !matches!(event.what, RunEventKind::Announced { .. }) => Err(Damage::NoPlan),
        _ => Ok(event),
    }
}

/// CRC-32 as in IEEE 802.3, zip and PNG.
fn crc32(bytes: &[u8]) -> u32 {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum()
}

#[cfg(test)]
mod tests {
    use super::{Audit, Durability, Journal, JournalError, crc32};
    use rmqtop_model::RunId;
    use rmqtop_runbooks::{RunEvent, RunEventKind, RunOutcome};
    use std::fs::OpenOptions;
    use std::time::Duration;

    /// The check value of the CRC catalogue (reveng.sourceforge.io).
    #[test]
    fn the_checksum_is_crc_32() {
        assert_eq!(crc32(b"123456789"), 0xcbf4_3926);
        assert_eq!(crc32(b""), 0);
    }

    /// `/dev/full` answers every write like a full disk.
    #[test]
    fn journal_rejects_appends_after_a_failed_write() {
        let open = |path: &str| OpenOptions::new().write(true).open(path).unwrap();
        let mut journal = Journal {
            path: "run.jsonl".into(),
            file: open("/dev/full"),
            seq: 0,
            whole: 0,
            broken: false,
            reserve: None,
            subscribers: Vec::new(),
        };
        let event = RunEvent {
            run: RunId("x".to_owned()),
            at: jiff::Timestamp::UNIX_EPOCH,
            elapsed: Duration::ZERO,
            what: RunEventKind::Ended {
                outcome: RunOutcome::Done,
            },
        };
        let failed = journal.append(&event, Durability::Synced);
        assert!(matches!(failed, Err(JournalError::File { .. })));
        journal.file = open("/dev/null");
        let failed = journal.append(&event, Durability::Buffered);
        assert!(matches!(failed, Err(JournalError::Broken { .. })));
    }
}
