//! The answers from which `history` is told, as the hosts and brokers gave them. A recording keeps them in this form.

use super::coverage::LogSource;
use super::record::HostLogs;
use crate::chronicle::{Chronicle, HistoryEvidence, host_of};
use crate::episodes::changes::PastRun;
use crate::episodes::traffic::PastTraffic;
use crate::window::Window;
use rmqtop_model::text::words::and;
use rmqtop_model::{FailureKind, HostEntry, HostName, IntoTree, Inventory, Shown, SourceFailure};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Debug, Serialize, Deserialize)]
pub struct Gathered {
    pub window: Window,
    pub searches: Vec<(HostName, Result<Search, SourceFailure>)>,
    pub traffic: Result<PastTraffic, SourceFailure>,
    pub runs: Vec<PastRun>,
    /// The VRRP instances of other services, each with its host.
    pub foreign_instances: Vec<(Shown, Shown)>,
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

impl Gathered {
    /// `given` logs stand in for those of hosts that cannot be asked.
    pub fn into_chronicle(self, inventory: &Inventory, given: Vec<HostLogs>) -> Chronicle {
        let mut evidence = HistoryEvidence {
            runs: self.runs,
            foreign_instances: self.foreign_instances,
            ..HistoryEvidence::default()
        };
        match self.traffic {
            Ok(traffic) => evidence.traffic = traffic,
            Err(failure) => evidence
                .missing
                .push(format!("the traffic samples: {failure}")),
        }
        let nodes = inventory
            .nodes()
            .map(|(_, node)| node.as_str())
            .chain(evidence.traffic.starts.keys().map(Shown::raw));
        let members: BTreeMap<String, Shown> = nodes
            .map(|node| (node.to_owned(), host_of(inventory, node)))
            .into_map();
        for mut logs in given {
            logs.attribute(&members);
            evidence.hosts.push(logs);
        }
        let hosts = self.searches.into_iter().filter_map(|(name, search)| {
            let host = inventory.host(&name)?;
            let logs = search.and_then(|search| search.parse(host));
            Some((Shown::new(name.as_str()), logs))
        });
        add_hosts(&mut evidence, hosts.collect());
        Chronicle::reconstruct(inventory, self.window, &evidence)
    }
}

fn add_hosts(evidence: &mut HistoryEvidence, hosts: Vec<(Shown, Result<HostLogs, SourceFailure>)>) {
    let mut unasked = Vec::new();
    for (host, found) in hosts {
        match found {
            _ if evidence.hosts.iter().any(|logs| logs.host == host) => {}
            Ok(logs) => evidence.hosts.push(logs),
            Err(failure) if failure.kind == FailureKind::NotConfigured => unasked.push(host),
            Err(failure) => evidence
                .missing
                .push(format!("the logs of {host}: {failure}")),
        }
    }
    if !unasked.is_empty() {
        evidence.missing.push(format!(
            "the logs of {}, for lack of SSH; `history --broker-log FILE` reads a copy",
            and(unasked)
        ));
    }
}
