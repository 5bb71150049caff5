//! Asks sources once, for a single look, a plan or a step, so that no answer is stale when the last one
//! arrives.

use super::Fleet;
use super::login::WithLogin;
use crate::management::{ClusterView, OneNode, PolicyCheck};
use crate::polling::poller;
use crate::source::Source;
use futures_util::future::join_all;
use rmqtop_model::{
    FailureKind, Model, Moment, Observation, SourceFailure, SourceId, SourceKind, VhostName, clock,
};
use std::sync::Arc;
use std::time::Duration;

/// A single look calls the flow of messages unknown after this time, so that it delays no alert further.
const FLOW_LIMIT: Duration = Duration::from_secs(60);
/// An answer that is no older than this is never requested again.
pub(super) const STILL_NEW: Duration = Duration::from_secs(4);
/// A failure may take seconds to repeat, so it is kept for longer.
const FAILURE_LASTS: Duration = Duration::from_secs(10);
/// The quick answers age again while the slow ones are renewed.
const RENEWALS: usize = 2;

/// The latest attempt at a source.
#[derive(Debug, Clone, Copy)]
struct SourceAttempt {
    at: Moment,
    took: Duration,
    failure: Option<FailureKind>,
}

impl SourceAttempt {
    fn new(at: Moment, took: Duration, failure: Option<&SourceFailure>) -> Self {
        let failure = failure.map(|failure| failure.kind);
        Self { at, took, failure }
    }

    fn from_observation(seen: &Observation) -> Self {
        Self::new(seen.at, seen.took, seen.outcome.as_ref().err())
    }

    /// Whether the outcome is getting old, and a new one would be quick. A failure counts too: a plan relies
    /// on it to know that a member is down, or has left.
    fn needs_renewal(self, kind: SourceKind) -> bool {
        let fresh = kind.spec().fresh;
        let answer_lasts = STILL_NEW.max(fresh / 4);
        let lasts = match self.failure {
            None | Some(FailureKind::Refused) => answer_lasts,
            // The client of the API sends no login during its pause.
            Some(FailureKind::Unauthorized) if kind == SourceKind::Management => answer_lasts,
            // Another attempt could lock the account, or prompt again.
            Some(FailureKind::Unauthorized | FailureKind::Login | FailureKind::Secret) => {
                return false;
            }
            Some(_) => FAILURE_LASTS.max(fresh / 2),
        };
        let is_quick = !kind.is_costly() && !kind.is_listing();
        is_quick && clock::now().since(self.at) > lasts.max(self.took * 2)
    }
}

impl Fleet {
    /// Polls all sources of these kinds concurrently, and again those whose answers aged meanwhile.
    /// A dead host delays it by three seconds, and a program that accepts the request but does not
    /// respond by ten. A host or a broker that is only slow is awaited.
    pub async fn survey(&self, kinds: &[SourceKind]) -> Vec<Observation> {
        self.survey_of(|source| kinds.contains(&source.kind)).await
    }

    /// Like `survey`, but selects individual sources.
    pub async fn survey_of(&self, wanted: impl Fn(&SourceId) -> bool) -> Vec<Observation> {
        self.survey_within(None, wanted).await
    }

    /// Like `survey_of`, but lists only the queues of `vhost`, if there is one.
    pub async fn survey_within(
        &self,
        vhost: Option<&VhostName>,
        wanted: impl Fn(&SourceId) -> bool,
    ) -> Vec<Observation> {
        let chosen = self.sources.iter().filter(|source| wanted(&source.id()));
        let sources: Vec<_> = chosen
            .map(|source| {
                self.narrowed(source.id(), vhost)
                    .unwrap_or_else(|| Arc::clone(source))
            })
            .collect();
        let _survey = self.api.surveys.begin();
        let asked = join_all(
            sources
                .iter()
                .map(|source| self.pending.during(source.id().kind, ask(source))),
        )
        .await;
        let attempts = sources
            .into_iter()
            .zip(asked.iter().map(SourceAttempt::from_observation))
            .collect();
        let renewed = self.renew(attempts).await;
        let mut all: Vec<Observation> = asked.into_iter().chain(renewed).collect();
        for seen in &mut all {
            self.secrets.compare(seen).await;
        }
        all
    }

    /// The source that stands in for `source` within one virtual host, if it lists queues.
    fn narrowed(&self, source: SourceId, vhost: Option<&VhostName>) -> Option<Arc<dyn Source>> {
        let vhost = vhost?.clone();
        let api = Arc::clone(&self.api);
        if source.kind == SourceKind::Queues {
            return Some(WithLogin::wrap(
                ClusterView::queues_of(api, vhost),
                &self.api,
            ));
        }
        let node = self.inventory.host(&source.host)?.node.clone()?;
        let check = PolicyCheck(
            OneNode {
                api,
                host: source.host,
                node,
            },
            Some(vhost),
        );
        (source.kind == SourceKind::PolicyView).then(|| WithLogin::wrap(check, &self.api))
    }

    /// The seconds between the brokers' statistics, if a query has found them to be rare.
    pub fn long_interval(&self) -> Option<u64> {
        self.api.known_long_interval()
    }

    /// Renews the answers in `model` that aged during later surveys.
    pub async fn refresh(&self, model: &mut Model) {
        let attempts = self.sources.iter().filter_map(|source| {
            let status = model.sources.get(&source.id().key())?;
            let attempt =
                SourceAttempt::new(status.attempted_at, status.took, status.failure.as_ref());
            Some((Arc::clone(source), attempt))
        });
        let attempts = attempts.collect();
        for mut seen in self.renew(attempts).await {
            self.secrets.compare(&mut seen).await;
            model.apply(seen);
        }
    }

    async fn renew(&self, mut attempts: Vec<(Arc<dyn Source>, SourceAttempt)>) -> Vec<Observation> {
        attempts.retain(|(source, _)| !self.api.uses_tool(source.id().kind));
        let mut renewed = Vec::new();
        for _ in 0..RENEWALS {
            let mut queries = Vec::new();
            for (source, attempt) in &mut attempts {
                if attempt.needs_renewal(source.id().kind) {
                    queries.push(async move {
                        let seen = ask(source).await;
                        *attempt = SourceAttempt::from_observation(&seen);
                        seen
                    });
                }
            }
            renewed.extend(join_all(queries).await);
        }
        renewed
    }
}

/// Polls once. Each source knows by itself when waiting is useless.
pub(super) async fn ask(source: &Arc<dyn Source>) -> Observation {
    let is_flow = source.id().kind == SourceKind::Flow;
    poller::ask(&**source, if is_flow { FLOW_LIMIT } else { Duration::MAX }).await
}
