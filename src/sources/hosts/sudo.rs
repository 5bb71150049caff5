//! Owns the query for the programs that `sudo` lets our login run on a host.

use crate::source::{AskOne, HostAccess};
use rmqtop_commands::Read;
use rmqtop_model::{Payload, SourceFailure, SourceId, SourceKind, Sudoer};

/// What most runbooks run as root. A program that is not asked for never counts as refused.
const PROGRAMS: [&str; 6] = [
    "sh",
    "systemd-run",
    "systemctl",
    "rabbitmqctl",
    "rabbitmq-upgrade",
    "rabbitmq-queues",
];

/// The rights of our login on one host.
#[derive(Debug)]
pub(crate) struct Sudo(pub(crate) HostAccess);

impl AskOne for Sudo {
    fn source(&self) -> SourceId {
        self.0.source(SourceKind::Sudo)
    }

    async fn ask(&self) -> Result<Payload, SourceFailure> {
        let of = PROGRAMS.map(str::to_owned).into();
        let output = self.0.read(SourceKind::Sudo, &Read::Rights { of }).await?;
        Ok(Payload::Sudo(Sudoer::read(&output.stdout)))
    }
}
