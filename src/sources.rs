//! Owns all queries to the cluster: one small source per kind of question, the actor that polls
//! them, and the fleet of all sources of a cluster. Reads only: it holds `Observe` and an HTTP
//! client that can only GET, and knows no action, permit or screen.

mod canary;
mod client;
mod data;
mod definitions;
mod fleet;
mod haproxy;
mod host;
pub(crate) mod keepalived;
mod management;
pub(crate) mod names;
mod poller;
mod script;
#[cfg(test)]
mod scripted;
pub(crate) mod status;
mod vip;

pub use fleet::{Fleet, Watch};
use poller::{Cadence, PollControl};
pub(crate) use vip::address_change;

use crate::clock;
use crate::invocation::Read;
use crate::model::name::HostName;
use crate::model::observation::{
    FailureKind, Observation, Payload, SourceFailure, SourceId, SourceKind,
};
use crate::remote::Observe;
use crate::remote::outcome::Output;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Something that can be asked.
pub(crate) trait Source: Debug + Send + Sync {
    /// The kind of question, and the host asked; if any node can answer, the one that is asked
    /// first.
    fn id(&self) -> SourceId;

    /// How often it is asked, and how long it may take, from its row in the table of sources.
    fn cadence(&self) -> Cadence {
        Cadence::of(self.id().kind)
    }

    /// Asks once. Safe to give up at any time.
    fn observe(&self) -> BoxFuture<'_, Observation>;

    /// Whether the other side accepts connections at all, if that can be tested. This distinguishes
    /// a late answer from a dead host.
    fn accepts(&self) -> BoxFuture<'_, bool> {
        std::future::ready(false).boxed()
    }

    /// The name of the source in a failure message.
    fn place(&self) -> String {
        self.id().to_string()
    }

    /// Lets a refused password be tried again.
    fn forgive(&self) {}

    /// Keeps reporting until it is cancelled.
    fn watch(self: Arc<Self>, control: PollControl) -> BoxFuture<'static, ()>
    where
        Self: 'static,
    {
        poller::poll(self, control).boxed()
    }
}

/// The observation from asking `source`, which started at `begun`.
fn seen(source: SourceId, begun: Instant, outcome: Result<Payload, SourceFailure>) -> Observation {
    Observation {
        source,
        at: clock::now(),
        took: begun.elapsed(),
        outcome,
    }
}

/// A source that asks one host and reports for it, like most.
pub(crate) trait AskOne: Debug + Send + Sync {
    /// The kind of question, and the host.
    fn source(&self) -> SourceId;

    /// Asks once. Safe to cancel at any time.
    fn ask(&self) -> impl Future<Output = Result<Payload, SourceFailure>> + Send;

    /// Whether the host accepts connections for this question, if that can be tried.
    fn is_open(&self) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// What is asked, as a failure names it.
    fn place(&self) -> String {
        self.source().to_string()
    }

    /// Lets a refused password be tried again.
    fn forgive(&self) {}
}

impl<S: AskOne> Source for S {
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

/// The link to a host, or the reason why it is missing.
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
    async fn read(&self, kind: SourceKind, read: &Read) -> Result<Output, SourceFailure> {
        let limit = kind.spec().limit.saturating_sub(Duration::from_secs(1));
        Ok(self.link()?.read(read, limit).await?)
    }

    fn source(&self, kind: SourceKind) -> SourceId {
        SourceId::new(kind, self.host.clone())
    }
}
