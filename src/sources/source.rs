//! What a source is: one kind of query, put to a host or to the cluster. Sources only read, through `Observe` and an
//! HTTP client that can only GET. The one exception is the canary's round trip through a queue of its own, which takes
//! the right to probe.

use crate::polling::poller::{self, Cadence, PollControl};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_commands::Read;
use rmqtop_connections::link::SLOW_HOST;
use rmqtop_connections::{Observe, Output};
use rmqtop_model::{
    FailureKind, HostName, Observation, Payload, Scope, SourceFailure, SourceId, SourceKind, clock,
};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Something that can be polled.
pub(crate) trait Source: Debug + Send + Sync {
    /// The kind of query and the host queried; if any node can answer, the host that is tried
    /// first.
    fn id(&self) -> SourceId;

    /// Its poll interval and timeout, from its row in the table of sources.
    fn cadence(&self) -> Cadence {
        Cadence::of(self.id().kind)
    }

    /// Polls once. Safe to cancel at any time.
    fn observe(&self) -> BoxFuture<'_, Observation>;

    /// Does what is needed on this machine first, such as running a password command. That time does not count
    /// against the other side.
    fn prepare(&self) -> BoxFuture<'_, Result<(), SourceFailure>> {
        std::future::ready(Ok(())).boxed()
    }

    /// Whether the peer accepts connections at all, if that can be tested. This distinguishes a
    /// slow response from a dead host.
    fn accepts(&self) -> BoxFuture<'_, bool> {
        std::future::ready(false).boxed()
    }

    /// The name of the source in a failure message.
    fn place(&self) -> String {
        self.id().to_string()
    }

    /// Allows a rejected password to be retried.
    fn forgive(&self) {}

    /// Keeps reporting until it is cancelled.
    fn watch(self: Arc<Self>, control: PollControl) -> BoxFuture<'static, ()>
    where
        Self: 'static,
    {
        poller::poll(self, control).boxed()
    }
}

/// How long a poll may take. A canary waits only as long as a client would.
pub(crate) fn time_limit(kind: SourceKind) -> Duration {
    let spec = kind.spec();
    if spec.scope == Scope::Client {
        spec.limit
    } else if kind.is_costly() {
        // The broker's tools have time limits of their own, once they have started.
        spec.limit * 3
    } else {
        spec.limit.max(SLOW_HOST + Duration::from_secs(1))
    }
}

/// Builds the observation for a poll of `source` that started at `begun`.
pub(crate) fn seen(
    source: SourceId,
    begun: Instant,
    outcome: Result<Payload, SourceFailure>,
) -> Observation {
    Observation {
        source,
        at: clock::now(),
        took: begun.elapsed(),
        outcome,
    }
}

/// The common kind of source, which queries one host and reports on that host.
pub(crate) trait AskOne: Debug + Send + Sync {
    /// The kind of query, and the host.
    fn source(&self) -> SourceId;

    /// See `Source::prepare`.
    fn fetch_password(&self) -> impl Future<Output = Result<(), SourceFailure>> + Send {
        std::future::ready(Ok(()))
    }

    /// Polls once. Safe to cancel at any time.
    fn ask(&self) -> impl Future<Output = Result<Payload, SourceFailure>> + Send;

    /// Whether the host accepts connections for this query, if that can be tested.
    fn is_open(&self) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// The name of the source in a failure message.
    fn place(&self) -> String {
        self.source().to_string()
    }

    /// Allows a rejected password to be retried.
    fn forgive(&self) {}
}

impl<S: AskOne> Source for S {
    fn prepare(&self) -> BoxFuture<'_, Result<(), SourceFailure>> {
        self.fetch_password().boxed()
    }

    fn id(&self) -> SourceId {
        self.source()
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        async {
            let begun = Instant::now();
            let outcome = self.ask().await;
            seen(self.source(), begun, outcome)
        }
        .boxed()
    }

    fn accepts(&self) -> BoxFuture<'_, bool> {
        self.is_open().boxed()
    }

    fn place(&self) -> String {
        AskOne::place(self)
    }

    fn forgive(&self) {
        AskOne::forgive(self);
    }
}

/// A host and its link, if one is configured.
#[derive(Debug, Clone)]
pub(crate) struct HostAccess {
    pub(crate) host: HostName,
    pub(crate) link: Option<Arc<dyn Observe>>,
}

impl HostAccess {
    pub(crate) fn link(&self) -> Result<&dyn Observe, SourceFailure> {
        self.link.as_deref().ok_or_else(|| {
            let text = format!("no ssh is configured for {}", self.host);
            SourceFailure::new(FailureKind::NotConfigured, text)
        })
    }

    /// Runs a command for a source. It times out a second before the source does, so that the
    /// command's own error is reported.
    pub(crate) async fn read(
        &self,
        kind: SourceKind,
        read: &Read,
    ) -> Result<Output, SourceFailure> {
        let limit = time_limit(kind).saturating_sub(Duration::from_secs(1));
        Ok(self.link()?.read(read, limit).await?)
    }

    pub(crate) fn source(&self, kind: SourceKind) -> SourceId {
        SourceId::new(kind, self.host.clone())
    }
}
