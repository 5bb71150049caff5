//! Finds the configured addresses that lead to another cluster than the rest, so that no plan or run uses them.

use super::{Api, expect_ok, tags};
use futures_util::future::join_all;
use rmqtop_connections::Identity;
use rmqtop_connections::http::identity;
use rmqtop_model::{FailureKind, HostName, IntoTree, SourceFailure};
use std::collections::BTreeSet;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// After this long a comparison is given up, and the configuration is believed.
const LIMIT: Duration = Duration::from_secs(2);
/// A comparison this recent is not repeated, so a run that nobody paused over uses that of its plan.
const VALID_FOR: Duration = Duration::from_secs(10);

/// The result of the last comparison.
#[derive(Debug, Default)]
pub(super) struct Strangers {
    hosts: BTreeSet<HostName>,
    /// When all hosts were shown to belong together.
    proved_at: Option<Instant>,
}

impl Api {
    fn strangers(&self) -> MutexGuard<'_, Strangers> {
        self.strangers
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Bars each host whose cluster is not that of most.
    pub async fn bar_strangers(&self) {
        if self
            .strangers()
            .proved_at
            .is_some_and(|at| at.elapsed() < VALID_FOR)
        {
            return;
        }
        let hosts: Vec<&HostName> = self.hosts().collect();
        let mut verdicts = Vec::new();
        let mut proved_at = None;
        for (place, first) in hosts.iter().enumerate() {
            let pairs = hosts.iter().skip(place + 1).map(|second| [*first, *second]);
            let pairs: Vec<_> = pairs.collect();
            let compared = join_all(
                pairs
                    .iter()
                    .map(|pair| self.compare_in_time(*pair))
                    .collect::<Vec<_>>(),
            )
            .await;
            verdicts.extend(pairs.into_iter().zip(compared));
            if verdicts
                .iter()
                .all(|(_, verdict)| *verdict == Identity::Same)
            {
                proved_at = Some(Instant::now());
                break;
            }
        }
        let tally = |host: &HostName, wanted: Identity| {
            let judged = verdicts.iter();
            judged
                .filter(|(pair, verdict)| pair.contains(&host) && *verdict == wanted)
                .count()
        };
        let is_stranger =
            |host: &&HostName| tally(host, Identity::Different) > tally(host, Identity::Same);
        let hosts: BTreeSet<HostName> = self.hosts().filter(is_stranger).cloned().into_set();
        *self.strangers() = Strangers { hosts, proved_at };
    }

    async fn compare_in_time(&self, pair: [&HostName; 2]) -> Identity {
        tokio::select! {
            verdict = Box::pin(self.compare(pair)) => verdict,
            () = self.scheduler.wait_stretched(LIMIT) => Identity::Unknown,
        }
    }

    async fn compare(&self, [first, second]: [&HostName; 2]) -> Identity {
        let (is_tenant, _login) =
            tokio::join!(tags::is_tenant(self, first), self.known_user(second));
        // The broker would log a tenant's question as a refused login.
        let (Some(node), Ok(false)) = (self.declared_on(second), is_tenant) else {
            return Identity::Unknown;
        };
        let path = identity::logins_path(node);
        identity::compare([
            self.body(first, &path),
            self.body(second, &path),
            self.body(first, &path),
        ])
        .await
    }

    async fn body(&self, host: &HostName, path: &str) -> Option<String> {
        let answer = Box::pin(self.get_unchecked(host, path)).await;
        answer.and_then(expect_ok).ok().map(|answer| answer.body)
    }

    /// Fails if `host` is barred.
    pub(super) fn refuse_stranger(&self, host: &HostName) -> Result<(), SourceFailure> {
        if !self.strangers().hosts.contains(host) {
            return Ok(());
        }
        let words = format!(
            "the address of {host} leads to another cluster than those of the other hosts; correct your configuration"
        );
        Err(SourceFailure::new(FailureKind::Malformed, words))
    }
}
