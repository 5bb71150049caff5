//! Owns the journal copies that hosts keep of the runs that touched them, so that any machine can resume
//! a run. Read-only. A host only gets commands from a plan that it has a copy of: a copy on one host
//! must not control the others.

use super::Engine;
use super::prepare::{self, StartError};
use crate::journal::copy::{HostRuns, JournalCopy, adopt};
use crate::journal::state_dir::StateDir;
use crate::journal::{self, JournalError};
use crate::locks::hosts::HostLocks;
use crate::run::links::Links;
use futures_util::future::join_all;
use rmqtop_commands::Read;
use rmqtop_connections::link;
use rmqtop_model::text::words::and;
use rmqtop_model::{HostName, RunId, Shown};
use rmqtop_runbooks::{RunEvent, RunEventKind, RunRecord, Step};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a host may take, including the connection to it.
const LIMIT: Duration = link::SLOW_HOST;

/// The copies on the hosts of a cluster.
#[derive(Debug, Default)]
pub struct HostCopies {
    /// Each run that a host knows.
    pub runs: BTreeMap<RunId, Abroad>,
    /// The runs that hold the lock on a host.
    pub(crate) holders: BTreeSet<RunId>,
    /// The hosts that answered.
    pub answered: Vec<HostName>,
    /// The hosts that did not answer, each with the reason.
    pub silent: Vec<(HostName, String)>,
}

/// A run whose journal is copied on hosts.
#[derive(Debug, Default)]
pub struct Abroad {
    /// Each host's copy, or why it cannot be used.
    pub copies: BTreeMap<HostName, Result<JournalCopy, String>>,
    /// Whether the run still holds the lock on a host.
    pub goes_on: bool,
}

impl Abroad {
    /// The most up-to-date copy.
    pub fn newest(&self) -> Option<&JournalCopy> {
        let usable = self.copies.values().filter_map(|copy| copy.as_ref().ok());
        usable.reduce(|newest, copy| {
            if copy.is_past(newest.events()) {
                copy
            } else {
                newest
            }
        })
    }

    /// The record of that copy.
    ///
    /// # Errors
    ///
    /// Returns the reason if no copy can be used.
    pub fn record(&self) -> Result<RunRecord, String> {
        let newest = self
            .newest()
            .and_then(|copy| RunRecord::fold(copy.events()));
        newest.ok_or_else(|| {
            let faults = self.copies.iter().filter_map(|(host, copy)| {
                let why = copy.as_ref().err()?;
                Some(format!("the copy on {host} cannot be used: {why}"))
            });
            faults.collect::<Vec<_>>().join("; ")
        })
    }

    /// The first host that the plan changes and that has no copy of this plan.
    fn unaware(&self, copy: &JournalCopy, answered: &[HostName]) -> Option<HostName> {
        let plan = RunRecord::fold(copy.events())?.plan;
        // A member that takes the place of a lost one needs the copy instead.
        let hosts_of = |step: &Step| {
            if plan.is_portable(step) && !answered.contains(&step.host) {
                answered.to_vec()
            } else {
                vec![step.host.clone()]
            }
        };
        let acts = plan.steps.iter().filter(|step| step.change.is_some());
        let keeps = |host: &HostName| {
            let own = self.copies.get(host).and_then(|own| own.as_ref().ok());
            own.is_some_and(|own| plans(own.events()).eq(plans(copy.events())))
        };
        acts.flat_map(hosts_of).find(|host| !keeps(host))
    }
}

/// The events that say which commands a run sends.
fn plans(events: &[RunEvent]) -> impl Iterator<Item = &RunEvent> {
    let events = events.iter();
    events.filter(|event| {
        matches!(
            event.what,
            RunEventKind::Announced { .. } | RunEventKind::Amended { .. }
        )
    })
}

impl Engine {
    /// Asks every host for its copies, or for those of one run.
    pub async fn copies(&self, of: Option<&RunId>) -> HostCopies {
        HostCopies::over(&self.links, of).await
    }

    /// Reads the run from the most up-to-date journal: the local one, or a copy on a host.
    pub(crate) async fn newest(&self, state: &StateDir, run: &RunId) -> Result<RunRecord, String> {
        let own = match journal::read(state, run) {
            Ok((events, _tail)) => Some(events),
            Err(JournalError::NoSuchRun { .. }) => None,
            Err(error) => return Err(format!("failed to {error}")),
        };
        let found = self.copies(Some(run)).await;
        let abroad = found.runs.get(run);
        let copy = abroad.and_then(|abroad| Some((abroad, abroad.newest()?)));
        let events = match (own, copy) {
            (Some(own), Some((_, copy))) if !copy.is_past(&own) => own,
            (Some(own), None) => own,
            (own, Some((abroad, copy))) => {
                let is_known = own.is_some_and(|own| plans(&own).eq(plans(copy.events())));
                if let (false, Some(host)) = (is_known, abroad.unaware(copy, &found.answered)) {
                    return Err(format!(
                        "the plan changes {host}, but {host} has no copy of the journal; resume the run on the \
                         machine that began it"
                    ));
                }
                copy.events().to_vec()
            }
            (None, None) => return Err(self.nowhere(&found, abroad)),
        };
        RunRecord::fold(&events).ok_or_else(|| "its journal does not begin with a plan".to_owned())
    }

    /// Closes a run on this machine, also one of which only the hosts have the newest journal.
    pub async fn abandon(&self, seen: &RunRecord) -> Result<(), String> {
        let failed = |error: StartError| format!("failed to {error}");
        let run = &seen.run;
        let state = self.state.open().map_err(|error| failed(error.into()))?;
        if journal::record(&state, run).ok().as_ref() == Some(seen) {
            return prepare::abandon(&self.state, seen).map_err(failed);
        }
        let newest = self.newest(&state, run).await?;
        if newest.elapsed != seen.elapsed {
            return Err(failed(StartError::Moved { run: run.clone() }));
        }
        let found = self.copies(Some(run)).await;
        let copy = found.runs.get(run).and_then(Abroad::newest);
        if let Some(copy) =
            copy.filter(|copy| RunRecord::fold(copy.events()).as_ref() == Some(&newest))
        {
            adopt(&state, run, copy).map_err(|error| failed(error.into()))?;
        }
        prepare::abandon(&self.state, &newest).map_err(failed)
    }

    /// Why the journal of a run cannot be found anywhere.
    fn nowhere(&self, found: &HostCopies, abroad: Option<&Abroad>) -> String {
        if let Some(Err(why)) = abroad.map(Abroad::record) {
            return why;
        }
        if self.links.is_empty() {
            return self.only_here();
        }
        let silent = found.silent.iter();
        let silent = silent.map(|(host, why)| format!("; {host} does not say: {why}"));
        let silent: String = silent.collect();
        if found.answered.is_empty() {
            return format!("this machine has no journal of it{silent}");
        }
        format!(
            "neither this machine nor {} has a journal of it{silent}",
            and(&found.answered)
        )
    }

    /// Explains why no host keeps copies.
    pub fn only_here(&self) -> String {
        format!(
            "rmqtop runs no commands on the hosts of {}, so only the machine that started a run has its \
             journal",
            self.cluster.name
        )
    }

    /// Adopts the newest copy as the local journal, if it is further along and matches what the
    /// operator has `seen`. Nobody else can continue the run while these hosts are locked.
    pub(super) async fn bring_home(
        &self,
        state: &StateDir,
        seen: &RunRecord,
        locks: &HostLocks,
    ) -> Result<(), StartError> {
        let run = &seen.run;
        let own = match journal::read(state, run) {
            Ok((events, _tail)) => events,
            Err(JournalError::NoSuchRun { .. }) => Vec::new(),
            Err(error) => return Err(error.into()),
        };
        let mut locked = self.links.clone();
        locked.retain(|host, _| locks.held().any(|held| held == host));
        let found = HostCopies::over(&locked, Some(run)).await;
        match found.runs.get(run).and_then(Abroad::newest) {
            Some(copy) if copy.is_past(&own) => {
                if !RunRecord::fold(copy.events()).is_some_and(|record| record.leads_to(seen)) {
                    let run = run.clone();
                    return Err(StartError::Moved { run });
                }
                Ok(adopt(state, run, copy)?)
            }
            Some(_) | None => Ok(()),
        }
    }
}

impl HostCopies {
    pub(crate) async fn over(links: &Links, of: Option<&RunId>) -> Self {
        let read = Read::Journals { of: of.cloned() };
        let asked = links.iter().map(|(host, link)| {
            let read = &read;
            async move { (host.clone(), link.read(read, LIMIT).await) }
        });
        let mut found = Self::default();
        for (host, answer) in join_all(asked).await {
            let runs = answer
                .map_err(|error| error.to_string())
                .and_then(|output| {
                    let why = output
                        .stderr
                        .lines()
                        .next()
                        .unwrap_or("the answer is not complete");
                    HostRuns::read(&output.stdout).ok_or_else(|| Shown::new(why).to_string())
                });
            match runs {
                Ok(runs) => found.add(host, runs),
                Err(why) => found.silent.push((host, why)),
            }
        }
        found
    }

    fn add(&mut self, host: HostName, runs: HostRuns) {
        for (run, copy) in runs.copies {
            let abroad = self.runs.entry(run).or_default();
            abroad.copies.insert(host.clone(), copy);
        }
        if let Some(holder) = runs.holder {
            if let Some(abroad) = self.runs.get_mut(&holder.run) {
                abroad.goes_on = true;
            }
            self.holders.insert(holder.run);
        }
        self.answered.push(host);
    }
}
