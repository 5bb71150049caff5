//! Owns the locks on the hosts during a run, so that two operators on different machines never
//! change a cluster at the same time. They are not a consensus, because a partition can split them:
//! the preconditions of each step still decide.

use super::machine::Holder;
use crate::run::links::Links;
use rmqtop_commands::{HostLock, Permit};
use rmqtop_connections::{Hold, HoldError, Operate, RemoteError};
use rmqtop_model::{HostName, IntoTree, Shown};
use rmqtop_runbooks::Plan;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a host may still consider us the holder after a lost connection, with some margin.
const OWN_LIMIT: Duration = Duration::from_secs(25);
/// How long the connection to a host may take to come back.
const WAY_LIMIT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(500);

/// Why a host's lock was not taken.
#[derive(Debug, thiserror::Error)]
pub enum HostLockError {
    /// Another run holds the lock.
    #[error("lock {host}: {}", holder_words(.words))]
    Held {
        /// Which host.
        host: HostName,
        /// The text that the holder left there.
        words: String,
    },
    /// The host could not be asked.
    #[error("lock {host}: {source}")]
    Failed {
        /// Which host.
        host: HostName,
        /// Why.
        source: RemoteError,
    },
    /// There is no connection to the host.
    #[error("lock {host}: no commands can be run on it")]
    NoWay {
        /// Which host.
        host: HostName,
    },
}

/// Describes the holder, from the text of a lock file in any format.
fn holder_words(words: &str) -> String {
    match serde_json::from_str::<Holder>(words) {
        Ok(holder) => Shown::new(&holder.to_string()).as_str().to_owned(),
        Err(_) => "another run holds it".to_owned(),
    }
}

/// The locks of one run.
#[derive(Debug)]
pub struct HostLocks {
    holder: Holder,
    holds: BTreeMap<HostName, Hold>,
    /// Hosts on the same machine as another, whose lock covers them.
    shared: BTreeMap<HostName, HostName>,
    /// Whether the plan said that it does without them.
    is_optional: bool,
}

/// The text of a lock: its holder, and the machine's name in that configuration.
#[derive(serde::Serialize, serde::Deserialize)]
struct Inscription {
    #[serde(flatten)]
    holder: Holder,
    host: Option<HostName>,
}

impl HostLocks {
    /// Takes the locks of all reachable hosts, in the order of their names, so that one of two
    /// operators is refused at the first host they share. A host on which nothing is done may be
    /// unreachable; the others may not, unless the plan says that its lock is local. Never waits for a
    /// holder.
    ///
    /// # Errors
    ///
    /// If any host is locked, or one that the plan needs cannot be locked. Then no lock is kept.
    pub async fn take(
        plan: &Plan,
        links: &Links,
        permit: &Permit,
        holder: &Holder,
    ) -> Result<Self, HostLockError> {
        let is_optional = plan.has_local_lock() || plan.is_tap();
        let targets = targets(plan);
        let mut locks = Self {
            holder: holder.clone(),
            holds: BTreeMap::new(),
            shared: BTreeMap::new(),
            is_optional,
        };
        if let Some(host) = targets.iter().find(|host| !links.contains_key(**host)) {
            return Err(HostLockError::NoWay {
                host: (*host).clone(),
            });
        }
        let mut unreached = None;
        let mut remaining: VecDeque<_> = links.iter().filter(|_| !plan.is_tap()).collect();
        let mut early = BTreeMap::new();
        while let Some((host, link)) = remaining.pop_front() {
            if locks.holds.contains_key(host) {
                continue;
            }
            let outcome = match early.remove(host) {
                Some(error @ HoldError::Failed(_)) => Err(error),
                // The holder may have been this run, which had not yet written its name.
                Some(HoldError::Held(_)) | None => link.hold(permit, &locks.words(host)).await,
            };
            match outcome {
                Ok(hold) => {
                    locks.holds.insert(host.clone(), hold);
                    if locks.holds.len() == 1 {
                        early = locks.take_together(&remaining, permit).await;
                    }
                }
                Err(HoldError::Held(words)) if locks.own_host(&words).is_some() => {
                    let owner = locks.own_host(&words);
                    locks
                        .shared
                        .extend(owner.map(|owner| (host.clone(), owner)));
                }
                Err(error @ HoldError::Failed(_)) if !targets.contains(host) => {
                    unreached.get_or_insert_with(|| named(host, error));
                }
                Err(error) => {
                    locks.release().await;
                    return Err(named(host, error));
                }
            }
        }
        let needs_one = plan.steps.iter().any(|step| plan.is_portable(step));
        match unreached.filter(|_| needs_one && locks.holds.is_empty()) {
            Some(error) => Err(error),
            None => Ok(locks),
        }
    }

    /// Asks for all these locks at once, and returns the refusals. The first lock has already decided
    /// between two operators.
    async fn take_together(
        &mut self,
        hosts: &VecDeque<(&HostName, &Arc<dyn Operate>)>,
        permit: &Permit,
    ) -> BTreeMap<HostName, HoldError> {
        let mut requests = Vec::new();
        for &(host, link) in hosts {
            let words = self.words(host);
            requests.push(async move { (host.clone(), link.hold(permit, &words).await) });
        }
        let mut refusals = BTreeMap::new();
        for (host, outcome) in futures_util::future::join_all(requests).await {
            match outcome {
                Ok(hold) => drop(self.holds.insert(host, hold)),
                Err(error) => drop(refusals.insert(host, error)),
            }
        }
        refusals
    }

    /// The hosts whose locks were taken; each machine only once.
    pub fn held(&self) -> impl Iterator<Item = &HostName> {
        self.holds.keys()
    }

    /// The name under which the machine of `host` is locked.
    pub fn machine<'a>(&'a self, host: &'a HostName) -> &'a HostName {
        self.shared.get(host).unwrap_or(host)
    }

    /// Makes sure that `host` is still locked. A lock that was lost with its connection is taken
    /// again, once the host no longer considers us the holder.
    ///
    /// # Errors
    ///
    /// If somebody else took it meanwhile, or the host cannot be asked.
    pub async fn renew(
        &mut self,
        host: &HostName,
        link: &dyn Operate,
        permit: &Permit,
    ) -> Result<(), HostLockError> {
        let host = &self.machine(host).clone();
        if self
            .holds
            .get(host)
            .map_or(self.is_optional, |hold| !hold.is_lost())
        {
            return Ok(());
        }
        let begun = Instant::now();
        loop {
            let error = match link.hold(permit, &self.words(host)).await {
                Ok(hold) => {
                    self.holds.insert(host.clone(), hold);
                    return Ok(());
                }
                Err(error) => error,
            };
            let limit = match &error {
                HoldError::Held(words) if self.own(words).is_some() => OWN_LIMIT,
                HoldError::Held(_) => Duration::ZERO,
                HoldError::Failed(_) => WAY_LIMIT,
            };
            if begun.elapsed() >= limit {
                return Err(named(host, error));
            }
            link.retry_now();
            sleep(PAUSE).await;
        }
    }

    /// Releases all locks in parallel.
    pub async fn release(self) {
        futures_util::future::join_all(self.holds.into_values().map(Hold::release)).await;
    }

    fn words(&self, host: &HostName) -> HostLock {
        let inscription = Inscription {
            holder: self.holder.clone(),
            host: Some(host.clone()),
        };
        HostLock::new(&serde_json::to_string(&inscription).unwrap_or_default())
    }

    /// The text of the lock, parsed, if this run wrote it.
    fn own(&self, words: &str) -> Option<Inscription> {
        let inscription: Inscription = serde_json::from_str(words).ok()?;
        (inscription.holder == self.holder).then_some(inscription)
    }

    /// The name under which this run already locked the machine with this lock text.
    fn own_host(&self, words: &str) -> Option<HostName> {
        let host = self.own(words)?.host?;
        self.holds.contains_key(&host).then_some(host)
    }
}

/// The hosts that must be locked.
fn targets(plan: &Plan) -> BTreeSet<&HostName> {
    let is_optional = plan.has_local_lock() || plan.is_tap();
    plan.steps
        .iter()
        .filter(|step| !plan.is_portable(step))
        .filter(|step| {
            step.change
                .as_ref()
                .is_some_and(|change| change.is_command() || !is_optional)
        })
        .map(|step| &step.host)
        .into_set()
}

fn named(host: &HostName, error: HoldError) -> HostLockError {
    let host = host.clone();
    match error {
        HoldError::Held(words) => HostLockError::Held { host, words },
        HoldError::Failed(source) => HostLockError::Failed { host, source },
    }
}
