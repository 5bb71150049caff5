//! Turns what was gathered, or the logs that an operator gave, into the evidence of a chronicle.

use super::chronicle::Chronicle;
use rmqtop_model::history::given::span;
use rmqtop_model::logs::catalogue::fatal::is_fatal;
use rmqtop_model::text::words::and;
use rmqtop_model::{
    FailedBoot, FailureKind, Gathered, HostLogs, IntoTree, Inventory, PastRun, PastTraffic, Shown,
    SourceFailure,
};
use std::collections::BTreeMap;

/// All that was read.
#[derive(Debug, Default)]
pub struct HistoryEvidence {
    pub hosts: Vec<HostLogs>,
    pub traffic: PastTraffic,
    pub runs: Vec<PastRun>,
    /// The VRRP instances of other services, each with its host.
    pub foreign_instances: Vec<(Shown, Shown)>,
    /// What could not be read, and why.
    pub missing: Vec<String>,
}

impl Chronicle {
    /// `given` logs stand in for those of hosts that cannot be asked.
    pub fn from_gathered(gathered: Gathered, inventory: &Inventory, given: Vec<HostLogs>) -> Self {
        let mut evidence = HistoryEvidence {
            runs: gathered.runs,
            foreign_instances: gathered.foreign_instances,
            ..HistoryEvidence::default()
        };
        match gathered.traffic {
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
            .map(|node| (node.to_owned(), inventory.host_name_of(node)))
            .into_map();
        for mut logs in given {
            logs.attribute(&members);
            evidence.hosts.push(logs);
        }
        let hosts = gathered.searches.into_iter().filter_map(|(name, search)| {
            let host = inventory.host(&name)?;
            let logs = search.and_then(|search| search.parse(host));
            Some((Shown::new(name.as_str()), logs))
        });
        add_hosts(&mut evidence, hosts.collect());
        Self::reconstruct(inventory, gathered.window, &evidence)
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

/// The starts that had failed or were stuck when these logs ended.
pub fn failed_boots(hosts: Vec<HostLogs>) -> Vec<FailedBoot> {
    let Some(window) = span(&hosts) else {
        return Vec::new();
    };
    let mut all = Chronicle::reconstruct(
        &Inventory::default(),
        window,
        &HistoryEvidence {
            hosts,
            ..HistoryEvidence::default()
        },
    )
    .incidents;
    all.retain(|incident| {
        incident.kind.is_outage()
            && incident.end.is_none()
            && (incident.remedy.is_some()
                || incident
                    .evidence
                    .iter()
                    .any(|record| is_fatal(record.text.raw())))
    });
    all.into_iter()
        .map(|incident| FailedBoot {
            host: incident.host,
            title: incident.title,
            cause: incident.cause,
            remedy: incident.remedy,
        })
        .collect()
}
