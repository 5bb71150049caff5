//! The reads that tell more about clients than the management API does.

use crate::shell::argv::{Argv, bounded, script};
use rmqtop_model::NodeName;
use rmqtop_scripts::read::{PROCESSES, PUBLISHERS, SESSIONS};
use std::time::Duration;

/// Lists HAProxy's sessions.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ListSessions {
    pub socket: String,
}

/// Counts what the clients of a node publish.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct CountPublishers {
    pub node: NodeName,
}

impl ListSessions {
    pub(crate) fn argv(&self) -> Argv {
        script(SESSIONS, [self.socket.as_str()])
    }
}

impl CountPublishers {
    pub(crate) fn argv(&self) -> Argv {
        bounded(
            "rabbitmqctl",
            &self.node,
            Duration::from_secs(25),
            &["eval", PUBLISHERS],
        )
    }
}

/// Samples the work and the memory of a node's Erlang processes.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SampleProcesses {
    pub node: NodeName,
}

impl SampleProcesses {
    pub(crate) fn argv(&self) -> Argv {
        bounded(
            "rabbitmqctl",
            &self.node,
            Duration::from_secs(22),
            &["eval", PROCESSES],
        )
    }
}
