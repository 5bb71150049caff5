//! Owns the per-node policy query: the policies a node knows, and those it reports as applied to
//! the queues. One node's answer proves nothing about another.

use super::{OneNode, POLICIES, expect_ok, queue_list, rows};
use crate::source::AskOne;
use rmqtop_model::{Payload, PolicyView, SourceFailure, SourceId, SourceKind, VhostName};

/// What a node reports about policies and queues. Queried only on demand, never polled.
#[derive(Debug)]
pub(crate) struct PolicyCheck(
    pub(crate) OneNode,
    /// The only virtual host whose queues matter.
    pub(crate) Option<VhostName>,
);

impl AskOne for PolicyCheck {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::PolicyView)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let OneNode { api, host, .. } = &self.0;
        let count = queue_list::count(api, host).await?;
        let (policies, queues) = tokio::join!(
            self.0.get(POLICIES),
            queue_list::queues(api, host, self.1.as_ref(), count)
        );
        // These responses do not name the node, so the last one that did must have come from this
        // node, unless all nodes share one address.
        if !api.is_shared() {
            self.0.check()?;
        }
        let mut queues = queues?;
        if count.is_some() && !queues.rows.is_empty() && !queues.is_long() {
            let route = self
                .1
                .as_ref()
                .map_or_else(|| queue_list::ALL.to_owned(), queue_list::route_of);
            queue_list::refresh_policies(&mut queues, api, host, &route).await;
        }
        Ok(Payload::PolicyView(PolicyView {
            policies: rows::policies(&expect_ok(policies?)?)?,
            queues,
        }))
    }
}
