//! Owns the query for the logins that a node has refused (RabbitMQ 3.8.10 and later).

use super::{OneNode, expect_ok, wire};
use crate::source::AskOne;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{IntoTree, Payload, Shown, SourceFailure, SourceId, SourceKind};
use serde::Deserialize;

/// The refused logins of one node.
#[derive(Debug)]
pub(crate) struct Logins(pub(crate) OneNode);

#[derive(Deserialize)]
struct Attempts {
    protocol: String,
    auth_attempts_failed: u64,
}

impl AskOne for Logins {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::Logins)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let path = format!("auth/attempts/{}", encoded(self.0.node.as_str()));
        let answer = expect_ok(self.0.get(&path).await?)?;
        let rows = wire::every_row(&answer, |row| {
            let row: Attempts = wire::exactly(row)?;
            Some((Shown::new(&row.protocol), row.auth_attempts_failed))
        })?;
        Ok(Payload::Logins(rows.into_iter().into_map()))
    }
}
