//! Follows every run on this machine: those of this process by their events, all others by their
//! journals. Reads only; a journal that did not grow is not read again.

use super::Engine;
use super::run::OwnRuns;
use crate::journal::state_dir::{StateDir, StatePlace};
use crate::journal::{self, JournalError};
use crate::locks::machine::ClusterLock;
use rmqtop_model::{Ordered, Pace, RunId};
use rmqtop_runbooks::{Look, RunEvent, RunNews, RunOutcome, RunRecord, StoredRun, Writer};
use rmqtop_sources::Beat;
use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, SystemTime};
use tokio::sync::mpsc::{self, UnboundedReceiver};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

/// How much news may queue up for the follower; a run never waits for the follower.
const NEWS_QUEUED: usize = 1024;
/// How many journal check results may queue up.
const LOOKS_QUEUED: usize = 4;
/// How often the journals are checked, while a run of another process is under way and while none
/// is.
const LOOKS_LIVE: Duration = Duration::from_millis(250);
const LOOKS_IDLE: Duration = Duration::from_secs(2);

/// How many runs are followed, the latest first; older ones are only counted.
const FOLLOWED: usize = 300;

impl Engine {
    /// Follows the runs on this machine until the receiver is dropped: first sends everything, then
    /// what is new. A run that this process started earlier is reported only after it ends.
    /// It looks for new runs of other processes at `pace`.
    pub fn follow(&self, pace: watch::Receiver<Pace>) -> mpsc::Receiver<RunNews> {
        let (sender, news) = mpsc::channel(NEWS_QUEUED);
        let (subscriber, events) = mpsc::unbounded_channel();
        self.runs.follow(subscriber);
        let (look, looks) = mpsc::channel(LOOKS_QUEUED);
        tokio::spawn(look_again(
            self.state.clone(),
            self.runs.clone(),
            look,
            pace,
        ));
        tokio::spawn(merge(events, looks, sender));
        news
    }
}

/// How a run that was followed through its journal ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ending {
    /// The run ended with this outcome.
    Ended(RunOutcome),
    /// An operator closed the run later.
    Abandoned,
    /// Its process was killed; its last action may not be in the journal.
    Killed,
}

/// Passes a run's past events to `on_event`, then new ones as they happen, until the run ends. The
/// run may belong to any process on this machine.
///
/// # Errors
///
/// If its journal cannot be read, or if `on_event` fails.
pub async fn follow_run<E: From<JournalError>>(
    state: &StateDir,
    id: &RunId,
    mut on_event: impl FnMut(&RunEvent, &RunRecord) -> Result<(), E>,
) -> Result<Ending, E> {
    let mut seen = 0;
    loop {
        // Checked before the journal is read: a process that exits in between has already logged
        // its outcome.
        let cluster = journal::record(state, id)?.plan.cluster;
        let goes_on = ClusterLock::is_held_by(state, &cluster, id);
        let (events, _tail) = journal::read(state, id)?;
        let record = journal::record(state, id)?;
        for event in events.iter().skip(seen) {
            on_event(event, &record)?;
        }
        seen = seen.max(events.len());
        match record.outcome {
            Some(outcome) if !goes_on => return Ok(Ending::Ended(outcome)),
            _ if record.abandoned.is_some() => return Ok(Ending::Abandoned),
            None if !goes_on => return Ok(Ending::Killed),
            _ => sleep(LOOKS_LIVE).await,
        }
    }
}

/// Merges both streams; events of this process's runs take priority over news from the journals.
async fn merge(
    mut events: UnboundedReceiver<RunNews>,
    mut looks: mpsc::Receiver<Result<Look, String>>,
    sender: mpsc::Sender<RunNews>,
) {
    loop {
        let news = tokio::select! {
            biased;
            () = sender.closed() => return,
            Some(news) = events.recv() => news,
            Some(look) = looks.recv() => RunNews::Journals(look),
        };
        if sender.send(news).await.is_err() {
            return;
        }
    }
}

/// Checks the journals until the receiver is dropped; more often during a run.
async fn look_again(
    state: StatePlace,
    own: OwnRuns,
    sender: mpsc::Sender<Result<Look, String>>,
    mut pace: watch::Receiver<Pace>,
) {
    let mut follower = match state.open() {
        Ok(state) => Follower::new(state, own),
        Err(error) => {
            drop(sender.send(Err(format!("failed to {error}"))).await);
            return;
        }
    };
    let (beat, mut fault) = (Beat::start(), None);
    loop {
        // Reading blocks, so the follower runs on another thread.
        let looking = tokio::task::spawn_blocking(move || {
            let look = follower.look();
            (follower, look)
        });
        let Ok((back, look)) = looking.await else {
            return;
        };
        follower = back;
        let news = match look {
            Ok(look) => {
                fault = None;
                look.map(Ok)
            }
            Err(error) => {
                let words = format!("failed to {error}");
                let is_new = fault.replace(words.clone()) != Some(words.clone());
                is_new.then_some(Err(words))
            }
        };
        if let Some(news) = news
            && sender.send(news).await.is_err()
        {
            return;
        }
        let is_live = follower.is_live();
        let rest = async {
            if is_live {
                return sleep(LOOKS_LIVE).await;
            }
            let due = beat.next(Instant::now(), LOOKS_IDLE, *pace.borrow_and_update());
            // The end of a rest may be the work of a new run. Without a sender, the pace stays.
            tokio::select! {
                () = sleep_until(due) => {}
                Ok(()) = pace.changed() => {}
            }
            let _resumed = pace.wait_for(|pace| *pace != Pace::Paused).await.is_ok();
        };
        tokio::select! {
            () = rest => {}
            () = sender.closed() => return,
        }
    }
}

/// Follows the journals that this process does not write.
#[derive(Debug)]
pub struct Follower {
    state: StateDir,
    own: OwnRuns,
    seen: BTreeMap<RunId, JournalState>,
    older: Option<usize>,
}

/// What is known about a journal from the last check.
#[derive(Debug, Clone, PartialEq, Eq)]
struct JournalState {
    len: u64,
    modified: Option<SystemTime>,
    /// The cluster of an unfinished run; each check tests whether the run is still active.
    open: Option<String>,
    writer: Writer,
}

impl Follower {
    /// Creates a follower that has not checked any journal yet.
    pub fn new(state: StateDir, own: OwnRuns) -> Self {
        Self {
            state,
            own,
            seen: BTreeMap::new(),
            older: None,
        }
    }

    /// What is new since the last check; everything the first time; `None` if nothing is. Blocks on disk
    /// I/O.
    ///
    /// # Errors
    ///
    /// If the directory cannot be read. An unreadable journal is reported as an entry.
    pub fn look(&mut self) -> Result<Option<Look>, JournalError> {
        let mut ids = journal::ids(&self.state)?;
        ids.order_by(|a, b| b.cmp(a));
        let older = ids.len().saturating_sub(FOLLOWED);
        ids.truncate(FOLLOWED);
        // Checked after the journals were listed, so that every listed run of this process is
        // known.
        let own = self.own.live();
        ids.retain(|id| !own.iter().any(|(run, _)| run == id));
        let kept: Vec<StoredRun> = ids.into_iter().filter_map(|id| self.news(id)).collect();
        let is_new = self.older.replace(older) != Some(older) || !kept.is_empty();
        Ok(is_new.then_some(Look { kept, older }))
    }

    /// Whether a run is unfinished and its process is alive, so that more frequent checks are
    /// worthwhile.
    pub fn is_live(&self) -> bool {
        self.seen
            .values()
            .any(|seen| seen.writer == Writer::Elsewhere)
    }

    fn news(&mut self, id: RunId) -> Option<StoredRun> {
        // Checked before the file is read: a process that exits in between has already logged its
        // outcome.
        let before = self.seen.get(&id);
        let writer = before.map_or(Writer::Gone, |seen| self.writer(&id, seen.open.as_deref()));
        let file = fs::metadata(journal::path_of(&self.state, &id)).ok()?;
        let (len, modified) = (file.len(), file.modified().ok());
        if before
            .is_some_and(|seen| (seen.len, seen.modified, seen.writer) == (len, modified, writer))
        {
            return None;
        }
        let record = journal::record(&self.state, &id);
        let open = record
            .as_ref()
            .ok()
            .filter(|record| !record.is_finished())
            .map(|record| record.plan.cluster.clone());
        let writer = match before {
            Some(_) => writer,
            None => self.writer(&id, open.as_deref()),
        };
        let seen = JournalState {
            len,
            modified,
            open,
            writer,
        };
        self.seen.insert(id.clone(), seen);
        Some(StoredRun {
            run: id,
            record: record
                .map(Box::new)
                .map_err(|error| format!("failed to {error}")),
            writer,
        })
    }

    /// Whether the run of an unfinished journal is still running.
    fn writer(&self, id: &RunId, open: Option<&str>) -> Writer {
        if open.is_some_and(|cluster| ClusterLock::is_held_by(&self.state, cluster, id)) {
            Writer::Elsewhere
        } else {
            Writer::Gone
        }
    }
}
