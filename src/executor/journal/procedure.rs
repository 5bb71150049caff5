//! The journal of a procedure. Its lines are framed like those of a run, and each is synced. The process that works on
//! it holds a lock on the file, which ends with that process.

use super::Damage;
use super::state_dir::StateDir;
use super::{JournalError, frame, unframe};
use crate::journal;
use rmqtop_model::input::{self, JOURNAL_MB};
use rmqtop_model::{IntoTree, RunId, clock};
use rmqtop_runbooks::{Event, EventKind, ProcedureRecord};
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A reader holds the lock for a moment, to see whether it is free.
const LOCK_TRIES: usize = 20;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub struct ProcedureJournal {
    path: PathBuf,
    file: File,
    seq: u64,
    who: String,
    pub record: ProcedureRecord,
}

fn path_of(state: &StateDir, run: &RunId) -> PathBuf {
    state.procedures().join(format!("{run}.jsonl"))
}

fn file_error(path: &Path) -> impl Fn(io::Error) -> JournalError {
    move |source| JournalError::File {
        path: path.to_owned(),
        source,
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a file lock cannot be awaited with a time limit"
)]
fn lock(file: &File) -> io::Result<()> {
    for _ in 0..LOCK_TRIES {
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
            other => return Ok(other?),
        }
    }
    Err(io::Error::other("another rmqtop is running this procedure"))
}

impl ProcedureJournal {
    /// # Errors
    ///
    /// If the journal cannot be written.
    pub fn create(state: &StateDir, outlined: ProcedureRecord) -> Result<Self, JournalError> {
        let now = clock::now().wall;
        let path = path_of(state, &outlined.run);
        let open = || -> io::Result<File> {
            let folder = state.procedures();
            fs::DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(&folder)?;
            let mut options = OpenOptions::new();
            let file = options
                .append(true)
                .create_new(true)
                .mode(0o600)
                .open(&path)?;
            lock(&file)?;
            File::open(folder)?.sync_all()?;
            Ok(file)
        };
        let file = open().map_err(file_error(&path))?;
        let opened = outlined.opening();
        let mut journal = Self {
            path,
            file,
            seq: 0,
            who: outlined.who.clone(),
            record: ProcedureRecord {
                started: now,
                is_live: true,
                ..outlined
            },
        };
        journal.append(opened)?;
        Ok(journal)
    }

    /// Takes over a journal for `who`. Its record is as the last writer left it, and not yet live.
    ///
    /// # Errors
    ///
    /// If it is damaged, cannot be written, or is in use.
    pub fn reopen(state: &StateDir, run: &RunId, who: String) -> Result<Self, JournalError> {
        let path = path_of(state, run);
        let mut bytes = Vec::new();
        let mut open = || -> io::Result<File> {
            let mut file = OpenOptions::new().read(true).append(true).open(&path)?;
            lock(&file)?;
            input::check_size(file.metadata()?.len(), JOURNAL_MB)?;
            file.read_to_end(&mut bytes)?;
            Ok(file)
        };
        let file = open().map_err(file_error(&path))?;
        let (record, seq) = fold(&path, run, &bytes)?;
        // Nothing was done on the strength of an incomplete line.
        let whole = journal::whole_prefix(&bytes, seq);
        file.set_len(whole as u64).map_err(file_error(&path))?;
        Ok(Self {
            path,
            file,
            seq: seq as u64,
            who,
            record,
        })
    }

    /// # Errors
    ///
    /// If the line is not on disk. The procedure must then stop.
    pub fn append(&mut self, what: EventKind) -> Result<(), JournalError> {
        let event = Event {
            at: clock::now().wall,
            who: self.who.clone(),
            what,
        };
        let mut write = || -> io::Result<()> {
            let line = frame(self.seq, &serde_json::to_string(&event)?);
            self.file.write_all(line.as_bytes())?;
            self.file.sync_data()
        };
        write().map_err(file_error(&self.path))?;
        self.seq += 1;
        self.record.apply(event);
        Ok(())
    }
}

/// The record, and the number of complete lines.
fn fold(path: &Path, run: &RunId, bytes: &[u8]) -> Result<(ProcedureRecord, usize), JournalError> {
    let damaged = |line: usize, why: Damage| JournalError::Damaged {
        path: path.to_owned(),
        line,
        why,
    };
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let lines = lines.filter(|line| line.ends_with(b"\n")).enumerate();
    let events = lines.map(|(seq, line)| {
        let body = unframe(seq as u64, line).map_err(|why| damaged(seq + 1, why))?;
        serde_json::from_str::<Event>(body).map_err(|error| damaged(seq + 1, error.into()))
    });
    let events = events.collect::<Result<Vec<_>, _>>()?;
    let count = events.len();
    let mut events = events.into_iter();
    let Some(Event {
        at,
        who,
        what: EventKind::Opened(source, procedure),
    }) = events.next()
    else {
        return Err(damaged(1, Damage::NoProcedure));
    };
    let mut record = ProcedureRecord::new(run.clone(), who, at, source, procedure);
    events.for_each(|event| record.apply(event));
    Ok((record, count))
}

/// The record of a procedure; `None` if `run` is not one.
///
/// # Errors
///
/// If its journal cannot be read.
pub fn record(state: &StateDir, run: &RunId) -> Result<Option<ProcedureRecord>, JournalError> {
    let path = path_of(state, run);
    let file = match File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened.map_err(file_error(&path))?,
    };
    let is_live = matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock));
    drop(file);
    let bytes = input::read_bytes(&path, JOURNAL_MB).map_err(file_error(&path))?;
    let (record, _) = fold(&path, run, &bytes)?;
    Ok(Some(ProcedureRecord { is_live, ..record }))
}

/// The procedures that were started on this machine, the latest first.
pub fn list(
    state: &StateDir,
) -> impl Iterator<Item = (RunId, Result<ProcedureRecord, JournalError>)> {
    let entries = fs::read_dir(state.procedures())
        .into_iter()
        .flatten()
        .flatten();
    let ids = entries
        .filter_map(|entry| RunId::parse(entry.file_name().to_str()?.strip_suffix(".jsonl")?));
    ids.into_set().into_iter().rev().filter_map(|run| {
        let record = record(state, &run).transpose()?;
        Some((run, record))
    })
}

/// The latest of those that can be read.
pub fn recent(state: &StateDir) -> Vec<ProcedureRecord> {
    const RECENT: usize = 50;
    list(state)
        .take(RECENT)
        .filter_map(|(_, record)| record.ok())
        .collect()
}
