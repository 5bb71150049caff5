//! Owns the journal copies on the hosts that a run has locked, so that another machine can resume the
//! run if this one is lost. The local journal is authoritative, and each copy is a prefix of it. A copy
//! that diverges proves that another machine has resumed the run.

use super::{Run, Setting};
use rmqtop_commands::host::journals::{GOES_ON_OTHERWISE, TOO_SHORT};
use rmqtop_commands::{Change, JournalPart, Permit};
use rmqtop_connections::{CommandOutcome, Operate, Output};
use rmqtop_model::{HostName, RunId, Shown};
use rmqtop_runbooks::{RunEventKind, Step};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// How long a host may take to append to its copy. A command waits for at most two such attempts: the
/// one under way, and the one that announces it.
const LIMIT: Duration = Duration::from_secs(3);

/// One copy per host. The copies grow in the background, each by one command at a time.
#[derive(Debug, Default)]
pub(super) struct Copies {
    /// The length of the journal on disk, in bytes.
    grown: watch::Sender<u64>,
    hosts: BTreeMap<HostName, HostCopy>,
    at_work: JoinSet<()>,
}

/// The state of the copy on one host.
#[derive(Debug)]
struct HostCopy {
    tried: watch::Receiver<Tried>,
    /// Whether the journal already records that the copy is missing.
    is_reported: bool,
}

/// The last attempt to bring a copy up to date.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Tried {
    /// The length of the journal at that time.
    upto: u64,
    end: CopyEnd,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum CopyEnd {
    #[default]
    Kept,
    /// The copy was not updated, for this reason.
    Missed(String),
    /// Another machine has taken over the run.
    Taken,
}

impl Copies {
    /// Starts a copy on each locked host.
    pub(super) fn begin(run: &RunId, setting: &Setting<'_>, permit: &Arc<Permit>) -> Self {
        let mut copies = Self::default();
        for host in setting.hosts.held() {
            let Some(link) = setting.links.get(host) else {
                continue;
            };
            let (sender, tried) = watch::channel(Tried::default());
            let courier = Courier {
                run: run.clone(),
                journal: setting.audit.kept().0.to_owned(),
                link: Arc::clone(link),
                permit: Arc::clone(permit),
                kept: 0,
                opens: true,
            };
            copies
                .at_work
                .spawn(courier.works(copies.grown.subscribe(), sender));
            let is_reported = false;
            copies
                .hosts
                .insert(host.clone(), HostCopy { tried, is_reported });
        }
        copies
    }

    /// Announces the journal's new length.
    pub(super) fn grow(&self, length: u64) {
        self.grown.send_replace(length);
    }

    /// Waits for the attempt to send `host` all events so far.
    async fn reach(&self, host: &HostName) {
        let upto = *self.grown.borrow();
        if let Some(copy) = self.hosts.get(host) {
            let mut tried = copy.tried.clone();
            // The sender is only dropped if the run was taken over.
            drop(tried.wait_for(|tried| tried.upto >= upto).await);
        }
    }

    fn is_taken(&self) -> bool {
        let mut ends = self.hosts.values().map(|copy| copy.tried.borrow());
        ends.any(|tried| tried.end == CopyEnd::Taken)
    }

    /// The hosts whose copies have newly fallen behind, each with the reason.
    fn missed(&mut self) -> Vec<(HostName, String)> {
        let mut missed = Vec::new();
        for (host, copy) in &mut self.hosts {
            let was_reported = copy.is_reported;
            let tried = copy.tried.borrow();
            copy.is_reported = matches!(tried.end, CopyEnd::Missed(_));
            if let (CopyEnd::Missed(reason), false) = (&tried.end, was_reported) {
                missed.push((host.clone(), reason.clone()));
            }
        }
        missed
    }

    /// Sends the end of the run to every host.
    pub(crate) async fn end(&mut self) {
        let Self { mut at_work, .. } = std::mem::take(self);
        let all = async { while at_work.join_next().await.is_some() {} };
        timeout(LIMIT, all).await.ok();
        at_work.shutdown().await;
    }
}

/// Copies the journal to one host.
struct Courier {
    run: RunId,
    journal: PathBuf,
    link: Arc<dyn Operate>,
    permit: Arc<Permit>,
    /// How many bytes of the journal the host has.
    kept: u64,
    /// Only the first attempt may set another copy aside: right after the locks were taken, this machine
    /// has the authoritative journal.
    opens: bool,
}

impl Courier {
    /// Works until the run ends, or another machine has taken it over.
    async fn works(mut self, mut grown: watch::Receiver<u64>, sender: watch::Sender<Tried>) {
        while grown.changed().await.is_ok() {
            let upto = *grown.borrow_and_update();
            // The last part includes this one, and the host accepts the two in any order.
            let may_be_overtaken = !self.opens;
            let end = tokio::select! {
                end = self.brings(upto) => end,
                () = ends_beyond(grown.clone(), upto), if may_be_overtaken => continue,
            };
            let is_taken = end == CopyEnd::Taken;
            sender.send_replace(Tried { upto, end });
            if is_taken {
                return;
            }
        }
    }

    async fn brings(&mut self, upto: u64) -> CopyEnd {
        let mut end = self.adds(upto).await;
        if end.is_none() {
            // The host has lost its copy.
            self.kept = 0;
            end = self.adds(upto).await;
        }
        end.unwrap_or_else(|| CopyEnd::Missed("its copy is damaged".to_owned()))
    }

    /// Sends the missing part of the journal; `None` if the host lacks more than expected.
    async fn adds(&mut self, upto: u64) -> Option<CopyEnd> {
        let text = match part(&self.journal, self.kept, upto) {
            Ok(text) => text,
            Err(error) => {
                return Some(CopyEnd::Missed(format!(
                    "the journal cannot be read: {error}"
                )));
            }
        };
        let part = JournalPart {
            run: self.run.clone(),
            from: self.kept,
            opens: std::mem::take(&mut self.opens),
            text,
        };
        let adding = self.link.keep_journal(&self.permit, &part, LIMIT);
        let outcome = timeout(LIMIT, adding).await;
        Some(match outcome.unwrap_or(CommandOutcome::TimedOut) {
            CommandOutcome::Ended(Output { code: Some(0), .. }) => {
                self.kept = upto;
                CopyEnd::Kept
            }
            CommandOutcome::Ended(Output {
                code: Some(GOES_ON_OTHERWISE),
                ..
            }) => CopyEnd::Taken,
            CommandOutcome::Ended(Output {
                code: Some(TOO_SHORT),
                ..
            }) => return None,
            CommandOutcome::Ended(output) => {
                let why = output
                    .stderr
                    .lines()
                    .next()
                    .unwrap_or("it does not say why");
                CopyEnd::Missed(Shown::new(why).to_string())
            }
            CommandOutcome::NotSent(error) | CommandOutcome::Lost(error) => {
                CopyEnd::Missed(error.to_string())
            }
            CommandOutcome::TimedOut | CommandOutcome::Answered(_) | CommandOutcome::Looked(_) => {
                CopyEnd::Missed(format!("no answer within {} s", LIMIT.as_secs()))
            }
        })
    }
}

/// Returns once the run has ended with a journal that is longer than `length`.
async fn ends_beyond(mut grown: watch::Receiver<u64>, length: u64) {
    while grown.changed().await.is_ok() {}
    if *grown.borrow() == length {
        std::future::pending::<()>().await;
    }
}

/// Reads a byte range of the journal.
fn part(journal: &Path, from: u64, upto: u64) -> io::Result<String> {
    let mut file = File::open(journal)?;
    file.seek(SeekFrom::Start(from))?;
    let mut text = String::new();
    file.take(upto.saturating_sub(from))
        .read_to_string(&mut text)?;
    Ok(text)
}

impl Run<'_> {
    /// Waits a few seconds at most until the step's host has stored the event that announces its
    /// command. `Err` says why nothing may be sent: the run belongs to another machine now.
    ///
    /// A command without a unit of its own is sent at once. It can be repeated; but if the operator's
    /// process ended while it waits here, nothing would prove that the command was never sent.
    pub(crate) async fn copied(&mut self, step: &Step) -> Result<(), String> {
        let host = self.setting.hosts.machine(&step.host);
        if step.change.as_ref().is_some_and(Change::needs_unit) {
            self.copies.reach(host).await;
        }
        if self.copies.is_taken() {
            let run = &self.id;
            return Err(format!(
                "another machine has resumed this run; see rmqtop runs {run} --hosts"
            ));
        }
        for (host, reason) in self.copies.missed() {
            self.emit(RunEventKind::Uncopied { host, reason });
        }
        Ok(())
    }
}
