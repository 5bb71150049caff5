//! Asks hosts about clients: HAProxy for their addresses, and a broker for where they publish.

use super::status::{complaint, evaluated};
use super::{AskOne, HostAccess};
use crate::invocation::Read;
use crate::invocation::clients::{CountPublishers, ListSessions};
use crate::model::name::NodeName;
use crate::model::observation::{FailureKind, Payload, SourceFailure, SourceId, SourceKind};
use crate::model::source::sessions::Sessions;

#[derive(Debug)]
pub(super) struct SessionsOfBalancer {
    pub(super) reach: HostAccess,
    pub(super) socket: Option<String>,
}

impl AskOne for SessionsOfBalancer {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Sessions)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let socket = self.socket.clone().ok_or_else(|| {
            SourceFailure::new(
                FailureKind::NotConfigured,
                "no runtime socket of HAProxy is configured",
            )
        })?;
        let read = Read::Sessions(ListSessions { socket });
        let output = self.reach.read(SourceKind::Sessions, &read).await?;
        Sessions::parse(&output.stdout)
            .map(Payload::Sessions)
            .ok_or_else(|| {
                SourceFailure::new(
                    FailureKind::Server,
                    format!("{}: {}", self.source(), complaint(&output)),
                )
            })
    }
}

#[derive(Debug)]
pub(super) struct PublishersOfNode {
    pub(super) reach: HostAccess,
    pub(super) node: NodeName,
}

impl AskOne for PublishersOfNode {
    fn source(&self) -> SourceId {
        self.reach.source(SourceKind::Publishers)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let read = Read::Publishers(CountPublishers {
            node: self.node.clone(),
        });
        let output = self.reach.read(SourceKind::Publishers, &read).await?;
        evaluated(&output, &self.node).map(Payload::Publishers)
    }
}
