//! The request to turn classic queues into quorum queues, or back.

use crate::shell::argv::{Argv, bounded};
use base64::prelude::{BASE64_STANDARD, Engine};
use rmqtop_model::{
    Goal, IntoTree, Keys, NodeName, Pause, QueueMigration, QueueName, RunId, Shown, VhostName,
};
use rmqtop_scripts::change::COUNT_MESSAGES;
use rmqtop_scripts::read::DECLARATIONS;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Not;
use std::time::Duration;

/// The exit code of an attempt that met a fault which may pass. It leaves clients out for the next one.
pub const TRY_AGAIN: i32 = 3;

/// The queues of one virtual host, in the order in which they are migrated.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Migration {
    pub vhost: VhostName,
    /// The member that rmqtop connects to.
    pub node: NodeName,
    pub queues: Vec<QueueMigration>,
    pub pause: Option<Pause>,
    /// The exchanges through which rmqtop may publish.
    pub exchanges: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "Goal::is_quorum")]
    pub goal: Goal,
    /// The run that it undoes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<RunId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_message_size: Option<u64>,
    /// Whether every client has its permissions from the broker itself, where a run can suspend them.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub can_mute_all: bool,
    /// Whether its queue keeps its type, which is the goal, and gets other arguments.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub redeclares: bool,
    /// Set when it is sent.
    #[serde(skip)]
    pub attempt: Option<Attempt>,
}

/// One sending of a migration.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Attempt {
    pub run: RunId,
    /// The last one gives up on what fails, and lets clients in if it can.
    pub is_last: bool,
}

/// The quorum queues that are about to be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageCount {
    pub vhost: VhostName,
    pub queues: Vec<QueueName>,
}

impl MessageCount {
    pub(crate) fn expression(&self) -> String {
        let names = self.queues.iter();
        let names: Vec<String> = names
            .map(|queue| BASE64_STANDARD.encode(queue.0.raw()))
            .collect();
        let vhost = self.vhost.0.raw().as_bytes();
        format!("Vhost = list_to_binary({vhost:?}), Names = {names:?}, {COUNT_MESSAGES}")
    }
}

/// Asks a member what the management API does not say.
pub(crate) fn declarations(node: &NodeName, vhost: Option<&VhostName>) -> Argv {
    let vhost = vhost.map_or_else(
        || "none".to_owned(),
        |it| format!("list_to_binary({:?})", it.0.raw().as_bytes()),
    );
    let expression = format!("Vhost = {vhost}, {DECLARATIONS}");
    let limit = Duration::from_secs(50);
    bounded("rabbitmqctl", node, limit, &["eval", &expression])
}

impl Migration {
    /// The line of output that ends a queue's migration.
    pub fn finished(&self, queue: &QueueName) -> String {
        if self.redeclares {
            return format!("{queue} has its new arguments now");
        }
        format!("{queue} is a {} queue now", self.goal)
    }

    /// Whether the queues that it replaces are classic ones.
    pub fn replaces_classic(&self) -> bool {
        self.goal.is_quorum() != self.redeclares
    }

    /// Whether a queue that has this type and these arguments is still to be replaced.
    pub fn is_old(&self, queue: &QueueMigration, is_classic: bool, arguments: &Keys) -> bool {
        let is_own = |(name, _): &(&String, &_)| *name != "x-queue-type";
        if self.redeclares {
            arguments
                .iter()
                .filter(is_own)
                .ne(queue.arguments.iter().filter(is_own))
        } else {
            is_classic == self.replaces_classic()
        }
    }

    /// The line that follows those of some queues that are done.
    pub fn progress(&self, done: usize, left: &str) -> String {
        format!("queues done: {done} of {}{left}", self.queues.len())
    }

    pub fn is_progress(line: &Shown) -> bool {
        line.raw().starts_with("queues done: ")
    }

    /// Its queues after an attempt that printed `output`.
    pub fn queues_after<'a>(
        &self,
        output: impl IntoIterator<Item = &'a Shown>,
    ) -> Vec<QueueMigration> {
        let said: BTreeSet<&str> = output.into_iter().map(Shown::raw).into_set();
        let mut queues = self.queues.clone();
        for queue in &mut queues {
            let is_done = said.contains(self.finished(&queue.name).as_str());
            queue.may_be_open = (queue.may_be_open || queue.skips_holding) && !is_done;
        }
        queues
    }

    pub(crate) fn options(&self) -> Vec<String> {
        let which = match &self.undoes {
            Some(run) => ["--undo", run.0.as_str()],
            None => ["--vhost", self.vhost.0.raw()],
        };
        let pause = self.pause.map(|_| "--pause-clients");
        which.into_iter().chain(pause).map(str::to_owned).collect()
    }

    pub(crate) fn argv(&self) -> Argv {
        let runbook = if self.redeclares {
            "queue-redeclare"
        } else {
            "quorum-migrate"
        };
        let mut argv = Argv::new("rmqtop", ["run", runbook]);
        argv.args.extend(self.options());
        argv.args.push("--".to_owned());
        argv.args
            .extend(self.queues.iter().map(|it| it.name.0.raw().to_owned()));
        argv
    }
}
