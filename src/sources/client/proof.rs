//! Owns the record of which servers have accepted a password. Until a server has, a single request
//! tests the password there and all others wait for the result, however long that takes: every
//! further attempt with a wrong password could lock the account.

use crate::model::observation::SourceFailure;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::time::Instant;

/// Held during a test. Stores the last failure and its time, which all waiting callers share.
type Trial = tokio::sync::Mutex<Option<(SourceFailure, Instant)>>;

/// What is known about the password, by scheme, host and port.
#[derive(Debug, Default)]
pub(super) struct Proofs {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    accepted: BTreeSet<String>,
    trials: BTreeMap<String, Arc<Trial>>,
}

impl Proofs {
    /// Returns once `origin` has accepted the password. `attempt` tests it, and `Ok` means that it
    /// was accepted. Only one attempt runs at a time per origin, and none after a success.
    pub(super) async fn wait<F>(
        &self,
        origin: &str,
        attempt: impl FnOnce() -> F,
    ) -> Result<(), SourceFailure>
    where
        F: Future<Output = Result<(), SourceFailure>>,
    {
        let since = Instant::now();
        if self.is_accepted(origin) {
            return Ok(());
        }
        let trial = self.trial(origin);
        let mut last = trial.lock().await;
        if self.is_accepted(origin) {
            return Ok(());
        }
        if let Some((failure, at)) = &*last
            && *at >= since
        {
            return Err(failure.clone());
        }
        match attempt().await {
            Ok(()) => {
                self.state().accepted.insert(origin.to_owned());
                Ok(())
            }
            Err(failure) => {
                *last = Some((failure.clone(), Instant::now()));
                Err(failure)
            }
        }
    }

    /// Treats the password as changed: all servers are tested again, except those where a test is
    /// still running.
    pub(super) fn doubt(&self) {
        self.state().accepted.clear();
    }

    fn is_accepted(&self, origin: &str) -> bool {
        self.state().accepted.contains(origin)
    }

    fn trial(&self, origin: &str) -> Arc<Trial> {
        let mut state = self.state();
        Arc::clone(state.trials.entry(origin.to_owned()).or_default())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
