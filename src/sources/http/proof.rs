//! Owns the record of which servers have accepted a password. Until a server has, a single request
//! tests the password there and all others wait for the result, however long that takes: every
//! further attempt with a wrong password could lock the account.

use futures_util::TryFutureExt;
use rmqtop_model::{FailureKind, SourceFailure};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// A server that has just accepted no connection is not tried again for this long.
const UNREACHED: Duration = Duration::from_millis(500);

/// The widest wave of requests to one server.
const CONNECTIONS: usize = 20;

/// Held during a test. Stores the last failure and its time, which all waiting callers share.
type Trial = tokio::sync::Mutex<Option<(SourceFailure, Instant)>>;

/// What is known about the password, by scheme, host and port.
#[derive(Debug, Default)]
pub(super) struct Proofs {
    state: Mutex<ProofState>,
    acceptances: tokio::sync::watch::Sender<()>,
}

#[derive(Debug, Default)]
struct ProofState {
    accepted: BTreeSet<String>,
    trials: BTreeMap<String, Arc<Trial>>,
    /// How many callers have asked `wants_connection`.
    waiters: BTreeMap<String, usize>,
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
        // All who wait go on together, so that their equal requests can be shared.
        let mut changes = self.acceptances.subscribe();
        let mut last = tokio::select! {
            biased;
            Ok(()) = changes.wait_for(|()| self.is_accepted(origin)).map_ok(drop) => return Ok(()),
            last = trial.lock() => last,
        };
        if self.is_accepted(origin) {
            return Ok(());
        }
        if let Some((failure, at)) = &*last
            && (*at >= since || (failure.kind == FailureKind::Timeout && at.elapsed() < UNREACHED))
        {
            return Err(failure.clone());
        }
        match attempt().await {
            Ok(()) => {
                self.state().accepted.insert(origin.to_owned());
                self.acceptances.send_replace(());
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
        let mut state = self.state();
        state.accepted.clear();
        state.waiters.clear();
    }

    /// Whether the caller will wait for another one's test, and should open its own connection meanwhile.
    pub(super) fn wants_connection(&self, origin: &str) -> bool {
        if self.is_accepted(origin) {
            return false;
        }
        let mut state = self.state();
        let waiters = state.waiters.entry(origin.to_owned()).or_default();
        *waiters = waiters.saturating_add(1);
        (2..=CONNECTIONS).contains(waiters)
    }

    fn is_accepted(&self, origin: &str) -> bool {
        self.state().accepted.contains(origin)
    }

    fn trial(&self, origin: &str) -> Arc<Trial> {
        let mut state = self.state();
        Arc::clone(state.trials.entry(origin.to_owned()).or_default())
    }

    fn state(&self) -> MutexGuard<'_, ProofState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
