//! Learns the runs of other operators from the journals on the hosts, also through a probe. A watcher asks once at its
//! start, and anybody when something may be a run's doing. What they say is shown, and never executed.

use super::Engine;
use crate::journal;
use crate::journal::copy::{HostRuns, JournalCopy};
use crate::locks::machine::ClusterLock;
use futures_util::stream::{FuturesUnordered, StreamExt};
use rmqtop_commands::Read;
use rmqtop_model::{Access, HostName, IntoTree, Model, Ordered, RunId};
use rmqtop_runbooks::{Basis, RunRecord, StoredRun, Writer};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};

/// How long a host may take. The findings that wait for it are true without it.
const LIMIT: Duration = Duration::from_secs(8);
/// The same for a watcher, where nothing waits for it.
const WATCHER_LIMIT: Duration = Duration::from_secs(30);
/// The shortest pause between two reads.
const PAUSE: Duration = Duration::from_secs(1);
/// How many of this machine's newest journals count as evidence.
const RECENT: usize = 100;

/// The copies that were read so far.
#[derive(Debug, Default)]
struct Reader {
    /// Each is parsed once, whichever hosts have it.
    sizes: BTreeSet<(RunId, usize)>,
    /// The newest copy of each run that may go on.
    open: BTreeMap<RunId, JournalCopy>,
    /// The runs that are over for good, whatever a host that missed their end says.
    closed: BTreeSet<RunId>,
    /// The runs that hold the lock on a host.
    live: BTreeSet<RunId>,
}

impl Reader {
    /// The runs in these answers that have changed, and are further along than in this machine's journal.
    fn news(&mut self, engine: &Engine, answers: &[String]) -> Vec<StoredRun> {
        let state = engine.state.open().ok();
        let own_size = |run: &RunId| {
            let file = std::fs::metadata(journal::path_of(state.as_ref()?, run)).ok()?;
            usize::try_from(file.len()).ok()
        };
        let was_live = std::mem::take(&mut self.live);
        let mut changed = BTreeSet::new();
        for answer in answers {
            let mut is_new = |run: &RunId, size: usize| {
                !self.closed.contains(run)
                    && own_size(run) != Some(size)
                    && self.sizes.insert((run.clone(), size))
            };
            let found = HostRuns::read_some(answer, &mut is_new).unwrap_or_default();
            self.live.extend(found.holder.map(|holder| holder.run));
            for (run, copy) in found.copies {
                if let Ok(copy) = copy
                    && self
                        .open
                        .get(&run)
                        .is_none_or(|known| copy.is_past(known.events()))
                {
                    self.open.insert(run.clone(), copy);
                    changed.insert(run);
                }
            }
        }
        changed.extend(was_live.symmetric_difference(&self.live).cloned());
        let news = changed.into_iter().filter_map(|run| {
            let copy = self.open.remove(&run)?;
            let own = state
                .as_ref()
                .and_then(|state| journal::read(state, &run).ok());
            if own.is_some_and(|(events, _tail)| !copy.is_past(&events)) {
                return None;
            }
            let record = engine.as_ours(RunRecord::fold(copy.events())?)?;
            let is_live = self.live.contains(&run) && !record.is_finished();
            if record.is_finished() && record.closed().is_some() {
                self.closed.insert(run.clone());
            } else {
                self.open.insert(run.clone(), copy);
            }
            let writer = if is_live {
                Writer::Elsewhere
            } else {
                Writer::Gone
            };
            Some(StoredRun {
                run,
                record: Ok(Box::new(record)),
                writer,
            })
        });
        news.collect()
    }

    /// The run of another machine that is under way.
    fn followed(&self) -> Option<RunId> {
        self.live
            .iter()
            .find(|run| self.open.contains_key(*run))
            .cloned()
    }
}

impl Engine {
    /// A colleague may call the cluster by another name, and a load balancer may serve several clusters.
    fn as_ours(&self, mut record: RunRecord) -> Option<RunRecord> {
        let basis = Basis::read(&record.plan.basis);
        let is_ours = self
            .cluster
            .inventory
            .nodes()
            .any(|(_, node)| basis.has_member(node));
        if is_ours {
            record.plan.cluster.clone_from(&self.cluster.name);
        }
        (record.plan.cluster == self.cluster.name).then_some(record)
    }

    /// A probe can only print every journal.
    async fn ask_for_journals(
        &self,
        hosts: &[HostName],
        of: Option<RunId>,
        limit: Duration,
        enough: usize,
    ) -> Vec<String> {
        let probed = self.cluster.restrictions().probed;
        let mut reads = FuturesUnordered::new();
        for (host, link) in self.links.iter().filter(|(host, _)| hosts.contains(host)) {
            let read = Read::Journals {
                of: of.clone().filter(|_| !probed.contains(host)),
            };
            reads.push(async move {
                Some(
                    timeout(limit, link.read(&read, limit))
                        .await
                        .ok()?
                        .ok()?
                        .stdout,
                )
            });
        }
        let mut answers = Vec::new();
        while answers.len() < enough
            && let Some(answer) = reads.next().await
        {
            answers.extend(answer);
        }
        answers
    }

    /// This machine's recent runs on the cluster, the oldest first.
    pub fn own_runs(&self) -> Vec<(RunRecord, Writer)> {
        let Ok(state) = self.state.open() else {
            return Vec::new();
        };
        let ids = journal::ids(&state).unwrap_or_default().into_set();
        let holder = ClusterLock::holder(&state, &self.cluster.name).map(|holder| holder.run);
        let records = ids
            .iter()
            .rev()
            .take(RECENT)
            .rev()
            .filter_map(|id| journal::record(&state, id).ok());
        let ours = records.filter(|record| record.plan.cluster == self.cluster.name);
        ours.map(|record| {
            let writer = if holder.as_ref() == Some(&record.run) {
                Writer::Elsewhere
            } else {
                Writer::Gone
            };
            (record, writer)
        })
        .collect()
    }

    /// Like `own_runs`, with those of other machines. Only hosts that have just answered are asked, so that a dead one
    /// delays nothing.
    pub async fn all_runs(&self, model: &Model) -> Vec<(RunRecord, Writer)> {
        let answers = self
            .ask_for_journals(&model.answering_hosts(), None, LIMIT, usize::MAX)
            .await;
        let mut runs = self.own_runs();
        for kept in Reader::default().news(self, &answers) {
            runs.retain(|(own, _)| own.run != kept.run);
            runs.extend(kept.record.ok().map(|record| (*record, kept.writer)));
        }
        runs.order_by_key(|(record, _)| record.steps.iter().filter_map(|step| step.sent).max());
        runs
    }

    /// Reports the runs of other machines each time that it is sent `hosts` to ask, and while such a run goes on.
    pub fn follow_hosts(
        &self,
        mut hosts: watch::Receiver<Vec<HostName>>,
    ) -> mpsc::Receiver<Vec<StoredRun>> {
        let (sender, receiver) = mpsc::channel(1);
        let engine = self.clone();
        tokio::spawn(async move {
            let mut reader = Reader::default();
            // The first screen should have the runs, so the first read waits for nothing but the quickest host.
            let reached = engine
                .cluster
                .inventory
                .hosts
                .iter()
                .filter(|host| host.access != Access::None);
            let mut at_first: Option<Vec<HostName>> =
                Some(reached.map(|host| host.name.clone()).collect());
            while !sender.is_closed()
                && (at_first.is_some()
                    || reader.followed().is_some()
                    || hosts.changed().await.is_ok())
            {
                let begun = Instant::now();
                let enough = if at_first.is_some() { 1 } else { usize::MAX };
                let asked = at_first.take().unwrap_or_else(|| hosts.borrow().clone());
                let answers = engine
                    .ask_for_journals(&asked, reader.followed(), WATCHER_LIMIT, enough)
                    .await;
                let engine = engine.clone();
                let parsing =
                    tokio::task::spawn_blocking(move || (reader.news(&engine, &answers), reader));
                let Ok((news, back)) = parsing.await else {
                    return;
                };
                reader = back;
                if !news.is_empty() && sender.send(news).await.is_err() {
                    return;
                }
                sleep(PAUSE.max(begun.elapsed())).await;
            }
        });
        receiver
    }
}
