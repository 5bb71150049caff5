//! Asks hosts about clients: HAProxy for their addresses, and a broker for where they publish.

use super::cluster_status::{complaint, evaluated};
use crate::source::{AskOne, HostAccess};
use rmqtop_commands::{CountPublishers, ListSessions, Read};
use rmqtop_model::{FailureKind, NodeName, Payload, Sessions, SourceFailure, SourceId, SourceKind};

#[derive(Debug)]
pub(crate) struct SessionsOfBalancer {
    pub(crate) reach: HostAccess,
    pub(crate) socket: Option<String>,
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
pub(crate) struct PublishersOfNode {
    pub(crate) reach: HostAccess,
    pub(crate) node: NodeName,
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
