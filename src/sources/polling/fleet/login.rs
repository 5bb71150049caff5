//! Lets a source of the management API fetch the password before its time limit begins.

use crate::management::Api;
use crate::polling::poller::{self, Cadence};
use crate::source::Source;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_model::{Observation, SourceFailure, SourceId, SourceKind};
use std::sync::Arc;
use std::time::Duration;

/// The limit for all requests of one poll. The scheduler gives each of them a deadline of its own.
const LIMIT: Duration = Duration::from_secs(180);

#[derive(Debug)]
pub(super) struct WithLogin {
    source: Box<dyn Source>,
    api: Arc<Api>,
}

impl WithLogin {
    pub(super) fn wrap(source: impl Source + 'static, api: &Arc<Api>) -> Arc<dyn Source> {
        Arc::new(Self {
            source: Box::new(source),
            api: Arc::clone(api),
        })
    }
}

impl Source for WithLogin {
    fn id(&self) -> SourceId {
        self.source.id()
    }

    fn cadence(&self) -> Cadence {
        Cadence {
            limit: LIMIT,
            ..self.source.cadence()
        }
    }

    fn prepare(&self) -> BoxFuture<'_, Result<(), SourceFailure>> {
        async {
            // A wait behind other lists is no time that this one takes.
            let kind = self.id().kind;
            if kind.is_listing() && kind != SourceKind::Usage && poller::is_polling() {
                self.api.await_polled_lists().await;
            }
            self.api.prepare().await
        }
        .boxed()
    }

    fn observe(&self) -> BoxFuture<'_, Observation> {
        self.source.observe()
    }

    fn accepts(&self) -> BoxFuture<'_, bool> {
        self.source.accepts()
    }
}
