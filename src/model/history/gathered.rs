//! The answers from which `history` is told, as the hosts and brokers gave them. A recording keeps them in this form.

use super::record::{HostLogs, LogSource};
use super::samples::PastTraffic;
use super::window::Window;
use crate::{FailureKind, HostEntry, HostName, Shown, SourceFailure};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct Gathered {
    pub window: Window,
    pub searches: Vec<(HostName, Result<Search, SourceFailure>)>,
    pub traffic: Result<PastTraffic, SourceFailure>,
    pub runs: Vec<PastRun>,
    /// The VRRP instances of other services, each with its host.
    pub foreign_instances: Vec<(Shown, Shown)>,
}

/// A run that has sent something.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PastRun {
    pub title: String,
    pub author: String,
    pub start: Timestamp,
    pub end: Timestamp,
    /// The hosts on which it ran commands, and the name of what it acted on.
    pub targets: Vec<Shown>,
}

/// One run of `scripts/read/history.sh`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Search {
    pub stdout: String,
    pub stderr: String,
    /// From the request to the answer.
    pub asked: Window,
}

impl Search {
    pub fn parse(&self, host: &HostEntry) -> Result<HostLogs, SourceFailure> {
        let Some(mut logs) = HostLogs::parse(host.name.as_str().into(), &self.stdout, self.asked)
        else {
            let reason = self.stderr.lines().next();
            return Err(SourceFailure::new(
                FailureKind::Malformed,
                reason.unwrap_or("its answer is incomplete"),
            ));
        };
        if logs.missing.is_empty()
            && host.node.is_some()
            && !logs.reach.contains_key(&LogSource::BrokerLog)
        {
            logs.missing
                .push("the broker's log was not found".to_owned());
        }
        if !logs.reach.contains_key(&LogSource::Journal)
            && !logs.reach.contains_key(&LogSource::Syslog)
        {
            logs.missing.push("cannot read its journal".to_owned());
        }
        Ok(logs)
    }
}
