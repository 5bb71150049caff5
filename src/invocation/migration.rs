//! The request to turn classic queues into quorum queues.

use super::{Argv, quoted};
use crate::model::fate::migration::QueueMigration;
use crate::model::name::{NodeName, QueueName, RunId, VhostName};
use crate::model::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The queues of one virtual host, in the order in which they are migrated.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Migration {
    pub(crate) vhost: VhostName,
    /// The member that rmqtop connects to.
    pub(crate) node: NodeName,
    pub(crate) queues: Vec<QueueMigration>,
    pub(crate) pause: Option<Pause>,
    /// The exchanges through which rmqtop may publish.
    pub(crate) exchanges: BTreeSet<String>,
}

/// Clients are kept out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Pause {
    /// The connection limit that the virtual host gets back.
    pub(crate) limit: Option<u64>,
}

/// The line of output that ends a queue's migration.
pub(crate) fn finished(queue: &QueueName) -> String {
    format!("{queue} is a quorum queue now")
}

impl Migration {
    pub(super) fn argv(&self) -> Argv {
        let mut argv = Argv::new(
            "rmqtop",
            ["run", "quorum-migrate", "--vhost", self.vhost.0.raw()],
        );
        argv.args
            .extend(self.pause.map(|_| "--pause-clients".to_owned()));
        argv.args.push("--".to_owned());
        argv.args
            .extend(self.queues.iter().map(|it| it.name.0.raw().to_owned()));
        argv
    }

    /// Where the messages are after this output, and how to go on without resuming.
    pub(crate) fn remains(&self, run: &RunId, output: &[Shown]) -> Vec<String> {
        let vhost = quoted(self.vhost.0.as_str());
        let said: BTreeSet<&str> = output.iter().map(Shown::raw).collect();
        let mut lines = Vec::new();
        match self.queues.iter().find(|it| !said.contains(finished(&it.name).as_str())) {
            None => lines.push("every queue was migrated, and has its messages".to_owned()),
            Some(open) => lines.extend([
                format!("the messages of {0} are in {0}, in {1}, or divided between them; delete neither, nor any \
                         other queue named like the second", open.name, open.holding()),
                format!("if {} is missing, or permissions begin with (?!), restore them first: rmqtop run \
                         definitions-restore {run}", open.name),
                format!("to finish it: rmqtop run quorum-migrate {} --vhost {vhost}{}",
                    quoted(open.name.0.as_str()), self.pause.map_or("", |_| " --pause-clients")),
            ]),
        }
        lines.extend(self.pause.map(|Pause { limit }| {
            let limit = limit
                .filter(|it| *it > 0)
                .map_or_else(|| "none".to_owned(), |it| it.to_string());
            format!("to let clients back in: rmqtop run connection-limit {limit} --vhost {vhost}")
        }));
        lines
    }
}
