//! The search of a host's logs for a span of time. Used by `history`, `logs --since` and the console's timeline.

use crate::shell::argv::{Argv, script};
use jiff::Timestamp;
use rmqtop_model::{HostEntry, NodeName, ServiceNames};
use rmqtop_scripts::read::HISTORY;

/// What a host selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection {
    /// What the history needs, with times by this clock.
    Events { now: Timestamp },
    /// The entries with one of these words, which have only small letters and digits. Without words, all.
    Entries(Vec<String>),
    /// All but the broker's routine entries about connections.
    Faults,
}

/// A search of one host's logs.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SearchLogs {
    node: Option<NodeName>,
    services: ServiceNames,
    /// `MODE,SINCE,UNTIL,NOW,WORD:WORD`, as `read/history.sh` takes it: times in Unix seconds, and 0 as NOW for the
    /// host's own clock. It is one word because the probe, the script that a monitoring account may run as root,
    /// takes only this from its caller.
    pub(crate) query: String,
}

impl SearchLogs {
    pub fn new(
        host: &HostEntry,
        since: Timestamp,
        until: Timestamp,
        selection: &Selection,
    ) -> Self {
        let span = format!("{},{}", since.as_second().max(0), until.as_second().max(0));
        let query = match selection {
            Selection::Events { now } => format!("events,{span},{},", now.as_second()),
            Selection::Entries(words) => format!("entries,{span},0,{}", words.join(":")),
            Selection::Faults => format!("faults,{span},0,"),
        };
        Self {
            node: host.node.clone(),
            services: host.services.clone(),
            query,
        }
    }

    /// The search as it is written into the probe, which replaces this query by its caller's.
    pub(crate) fn in_probe(host: &HostEntry) -> Self {
        Self::new(
            host,
            Timestamp::UNIX_EPOCH,
            Timestamp::UNIX_EPOCH,
            &Selection::Faults,
        )
    }

    pub(crate) fn argv(&self) -> Argv {
        let ServiceNames {
            broker,
            haproxy,
            keepalived,
            ..
        } = &self.services;
        let node = self.node.as_ref().map_or("", NodeName::as_str);
        let no_salt = "";
        script(
            HISTORY,
            [
                node,
                broker.as_str(),
                no_salt,
                haproxy.as_str(),
                keepalived.as_str(),
                &self.query,
            ],
        )
    }
}
