//! Owns the changes in a cluster: the differences between two snapshots of the model, and their
//! descriptions. `watch` prints them, and the console keeps them as its timeline. Pure.

mod policies;
mod queue_groups;
mod queues;

pub use policies::PolicyKind;

use crate::findings::finding::Finding;
use crate::findings::{FindingReport, Severity, is_out_of_sight};
use policies::Policies;
use queue_groups::QueueGroups;
use queues::Leaders;
use rmqtop_model::{
    FailureKind, HostName, IntoTree, Model, Moment, NodeName, NodeState, PolicyName, ServerStatus,
    Shown, SourceId, SourceKey, SourceKind, Subject, VhostName, VipMoves, VipVerdict,
};
use serde::{Serialize, Serializer};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// Client connections come and go, so only a change of at least this many is reported.
const CONNECTIONS: u64 = 100;

/// What changed. `from` is absent the first time something is seen.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "snake_case", tag = "event")]
pub enum Change {
    /// The VIP moved from its last holder to another host.
    VipMoved {
        /// The VIP.
        address: IpAddr,
        /// The previous holders.
        from: Vec<HostName>,
        /// The current holders.
        to: Vec<HostName>,
        /// The verdict on it now.
        verdict: VipVerdict,
    },
    /// The verdict or the holders of a VIP changed.
    Vip {
        /// The VIP.
        address: IpAddr,
        /// Its state before.
        from: Option<VipState>,
        /// Its state now.
        to: VipState,
        /// The previous holders, if it moved or was lost.
        #[serde(skip)]
        left: Option<Vec<HostName>>,
    },
    /// A member's state changed.
    Node {
        /// The member.
        node: NodeName,
        /// Its state before.
        from: Option<NodeState>,
        /// Its state now.
        to: NodeState,
    },
    /// A load balancer reports a new state for a server.
    Server {
        /// The load balancer.
        balancer: HostName,
        /// The server's backend in haproxy.cfg.
        backend: Shown,
        /// Its name there.
        server: Shown,
        /// Its status before.
        #[serde(serialize_with = "in_haproxys_words")]
        from: Option<ServerStatus>,
        /// Its status now.
        #[serde(serialize_with = "in_haproxys_word")]
        to: ServerStatus,
    },
    /// A source started to fail, or answers again.
    Source {
        /// The source.
        source: SourceId,
        /// Why it fails.
        error: Option<Shown>,
    },
    /// Queue leaders moved to another node.
    Leaders {
        /// The node that led them before.
        from: NodeName,
        /// The node that leads them now.
        to: NodeName,
        /// The number of queues.
        queues: u64,
    },
    /// A policy was set, changed or cleared.
    Policy {
        /// Its list.
        kind: PolicyKind,
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        name: Shown,
        /// Its definition before.
        from: Option<Shown>,
        /// Its definition now.
        to: Option<Shown>,
    },
    /// Many clients connected or disconnected.
    Connections {
        /// How many there were.
        from: u64,
        /// How many there are.
        to: u64,
    },
    /// A finding opened.
    FindingOpened {
        /// The finding.
        finding: FindingReport,
    },
    /// The finding cleared, or it goes on with another severity or subject; in that case it also opens again.
    FindingClosed {
        /// The finding.
        finding: FindingReport,
        /// Its new severity, if it continues.
        #[serde(skip)]
        now: Option<Severity>,
        /// Whether it ends only because a source of its evidence has failed, or is no longer polled.
        #[serde(rename = "out_of_sight", skip_serializing_if = "std::ops::Not::not")]
        is_out_of_sight: bool,
    },
}

/// The holders of a VIP, and the verdict on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VipState {
    /// The hosts that hold it.
    pub holders: Vec<HostName>,
    /// The verdict.
    pub verdict: VipVerdict,
}

/// The identity of a finding. A change of severity makes it a new one, because somebody who waits
/// for critical ones must be notified.
type FindingKey = (String, Subject, Severity);

/// The state of the model at the last call, used to detect changes.
#[derive(Debug, Clone, Default)]
pub struct Differences {
    vips: BTreeMap<IpAddr, VipState>,
    /// The last holders of each address, even if it has been lost since.
    last_holders: VipMoves,
    holders: VipMoves,
    nodes: BTreeMap<NodeName, NodeState>,
    servers: BTreeMap<(HostName, Shown, Shown), ServerStatus>,
    /// The sources that fail, as they were reported.
    failing: BTreeMap<SourceKey, SourceId>,
    /// The sources with a current answer.
    current: Vec<(SourceKey, SourceKind)>,
    leaders: Leaders,
    policies: Policies,
    operator_policies: Policies,
    connections: Option<u64>,
    findings: BTreeMap<FindingKey, FindingReport>,
    queue_groups: QueueGroups,
}

impl Differences {
    /// The changes since the last call, including those caused by age alone; VIP changes come
    /// first.
    pub fn look(&mut self, model: &Model, findings: &[Finding], now: Moment) -> Vec<Change> {
        let mut found = Vec::new();
        self.look_at_vips(model, now, &mut found);
        self.look_at_nodes(model, now, &mut found);
        self.look_at_servers(model, now, &mut found);
        self.look_at_sources(model, &mut found);
        found.extend(self.leaders.look(model, now));
        found.extend(self.policies.look(PolicyKind::Policy, &model.policies));
        let operators = &mut self.operator_policies;
        found.extend(operators.look(PolicyKind::OperatorPolicy, &model.operator_policies));
        self.look_at_connections(model, now, &mut found);
        self.look_at_findings(model, findings, now, &mut found);
        found
    }

    fn look_at_vips(&mut self, model: &Model, now: Moment, found: &mut Vec<Change>) {
        for vip in model.vips(now) {
            let address = vip.address;
            if !vip.holders.is_empty()
                && let Some(from) = self.last_holders.look(&vip)
            {
                found.push(Change::VipMoved {
                    address,
                    from,
                    to: vip.holders.clone(),
                    verdict: vip.verdict,
                });
            }
            // A holder that cannot be asked may still hold the address.
            let is_certain = !vip.holders.is_empty() || vip.verdict == VipVerdict::None;
            let left = is_certain.then(|| self.holders.look(&vip)).flatten();
            let to = VipState {
                holders: vip.holders,
                verdict: vip.verdict,
            };
            let from = self.vips.insert(address, to.clone());
            if from.as_ref() != Some(&to) {
                found.push(Change::Vip {
                    address,
                    from,
                    to,
                    left,
                });
            }
        }
    }

    fn look_at_nodes(&mut self, model: &Model, now: Moment, found: &mut Vec<Change>) {
        for view in model.nodes(now) {
            let from = self.nodes.insert(view.name.clone(), view.state);
            if from != Some(view.state) {
                found.push(Change::Node {
                    node: view.name,
                    from,
                    to: view.state,
                });
            }
        }
    }

    fn look_at_servers(&mut self, model: &Model, now: Moment, found: &mut Vec<Change>) {
        for (host, _) in model.inventory.balancers() {
            let report = model.balancer(&host.name, now);
            let backends = report.map(|report| model.broker_backends(host, report));
            for backend in backends.into_iter().flatten() {
                for server in &backend.servers {
                    let to = server.status.clone();
                    let (balancer, backend) = (host.name.clone(), backend.name.clone());
                    let server = server.name.clone();
                    let key = (balancer.clone(), backend.clone(), server.clone());
                    let from = self.servers.insert(key, to.clone());
                    if from.as_ref() != Some(&to) {
                        found.push(Change::Server {
                            balancer,
                            backend,
                            server,
                            from,
                            to,
                        });
                    }
                }
            }
        }
    }

    fn look_at_sources(&mut self, model: &Model, found: &mut Vec<Change>) {
        // A source that is not configured was never queried, so its failure is not a change.
        let failure = |key: &SourceKey| {
            let failure = model.sources.get(key)?.failure.as_ref();
            failure.filter(|it| it.kind != FailureKind::NotConfigured)
        };
        // A cluster-wide query goes on failing when another host handles it no better.
        let before = std::mem::take(&mut self.failing).into_iter();
        let over: BTreeMap<_, _>;
        (self.failing, over) = before.partition(|(key, _)| failure(key).is_some());
        for source in over.into_values() {
            let error = None;
            found.push(Change::Source { source, error });
        }
        for (key, status) in &model.sources {
            if let Some(failure) = failure(key).filter(|_| !self.failing.contains_key(key)) {
                self.failing.insert(key.clone(), status.source.clone());
                found.push(Change::Source {
                    source: status.source.clone(),
                    error: Some(failure.message.clone()),
                });
            }
        }
    }

    fn look_at_connections(&mut self, model: &Model, now: Moment, found: &mut Vec<Change>) {
        let Some(to) = model.connection_count(now) else {
            return;
        };
        let from = *self.connections.get_or_insert(to);
        if from.abs_diff(to) >= CONNECTIONS {
            self.connections = Some(to);
            found.push(Change::Connections { from, to });
        }
    }

    /// The kinds of the sources that had a current answer at the last call, and have none now.
    fn lost_sources(&mut self, model: &Model, now: Moment) -> Vec<SourceKind> {
        let current = model
            .sources
            .iter()
            .filter(|(_, status)| model.is_answering(status, now))
            .map(|(key, status)| (key.clone(), status.source.kind));
        let before = std::mem::replace(&mut self.current, current.collect());
        let lost = before.into_iter().filter(|it| !self.current.contains(it));
        // Each member reports on all of them.
        let is_covered = |kind: &SourceKind| {
            *kind == SourceKind::Management && self.current.iter().any(|(_, other)| other == kind)
        };
        lost.map(|(_, kind)| kind)
            .filter(|kind| !is_covered(kind))
            .chain(
                model
                    .current_flow(now)
                    .is_none()
                    .then_some(SourceKind::Flow),
            )
            .chain(model.links.failure().map(|_| SourceKind::Links))
            .collect()
    }

    fn look_at_findings(
        &mut self,
        model: &Model,
        findings: &[Finding],
        now: Moment,
        found: &mut Vec<Change>,
    ) {
        let lost = self.lost_sources(model, now);
        let key = |finding: &Finding| {
            let id = finding.id().to_owned();
            (id, finding.subject.clone(), finding.severity)
        };
        let open: BTreeMap<FindingKey, FindingReport> =
            findings.iter().map(|it| (key(it), it.report())).into_map();
        for (key, finding) in &self.findings {
            if !open.contains_key(key) {
                let (id, subject, _) = key;
                let mut same = open.keys().filter(|it| it.0 == *id && it.1 == *subject);
                let same = same.next().map(|(_, _, severity)| *severity);
                found.push(Change::FindingClosed {
                    finding: finding.clone(),
                    now: same.or_else(|| self.queue_groups.lasting_severity(finding, model, now)),
                    is_out_of_sight: is_out_of_sight(finding, &lost, model, now),
                });
            }
        }
        // Keep the findings' order, which puts a cause before its consequences.
        let mut seen: BTreeSet<FindingKey> = self.findings.keys().cloned().into_set();
        let opened = findings.iter().filter(|finding| seen.insert(key(finding)));
        found.extend(opened.map(|finding| Change::FindingOpened {
            finding: finding.report(),
        }));
        self.findings = open;
        self.queue_groups.update(model, now);
    }
}

impl Change {
    /// What it is about.
    pub fn subject(&self, cluster: &Subject) -> Subject {
        match self {
            Self::VipMoved { address, .. } | Self::Vip { address, .. } => Subject::Vip(*address),
            Self::Node { node, .. } | Self::Leaders { to: node, .. } => Subject::Node(node.clone()),
            Self::Server {
                balancer,
                backend,
                server,
                ..
            } => Subject::Server {
                balancer: Some(balancer.clone()),
                backend: Some(backend.clone()),
                name: server.clone(),
            },
            Self::Source { source, .. } => Subject::Host(source.host.clone()),
            Self::Policy {
                kind: PolicyKind::Policy,
                vhost,
                name,
                ..
            } => Subject::Policy {
                vhost: vhost.clone(),
                name: PolicyName(name.clone()),
            },
            Self::Policy { .. } | Self::Connections { .. } => cluster.clone(),
            Self::FindingOpened { finding } | Self::FindingClosed { finding, .. } => {
                finding.subject.clone()
            }
        }
    }

    /// The finding that opened or closed, if any.
    pub fn finding(&self) -> Option<&FindingReport> {
        if let Self::FindingOpened { finding } | Self::FindingClosed { finding, .. } = self {
            Some(finding)
        } else {
            None
        }
    }

    /// Describes the change.
    pub fn words(&self) -> String {
        match self {
            Self::VipMoved {
                address, from, to, ..
            } => {
                format!("VIP {address} moved from {} to {}", names(from), names(to))
            }
            Self::Vip { address, to, .. } if to.verdict == VipVerdict::Unknown => {
                if to.holders.is_empty() {
                    format!("VIP {address}: its holder is not known")
                } else {
                    format!(
                        "VIP {address}: held by {}, standby not known",
                        names(&to.holders)
                    )
                }
            }
            Self::Vip { address, to, .. } => {
                let holders = names(&to.holders);
                let verdict = to.verdict.to_string().replace('_', " ");
                format!("VIP {address}: {verdict}, held by {holders}")
            }
            Self::Node { node, to, .. } => format!("{node}: {}", to.words()),
            Self::Server {
                balancer,
                server,
                to,
                ..
            } => format!("{server} on {balancer}: {to}"),
            Self::Source { source, error } => readable(source, error.as_ref()),
            Self::Leaders { from, to, queues } => {
                let leaders = if *queues == 1 { "leader" } else { "leaders" };
                format!("{queues} queue {leaders} moved from {from} to {to}")
            }
            Self::Policy {
                kind,
                vhost,
                name,
                from,
                to,
            } => {
                let done = match (from, to) {
                    (None, _) => "set",
                    (_, None) => "cleared",
                    _ => "changed",
                };
                format!("{kind} {name} in vhost {vhost} was {done}")
            }
            Self::Connections { from, to } => format!("{to} client connections, was {from}"),
            Self::FindingOpened { finding } => format!("{}: {}", finding.severity, finding.title),
            Self::FindingClosed {
                finding,
                now,
                is_out_of_sight,
            } => match now {
                Some(now) if *now == finding.severity => format!("still {now}: {}", finding.title),
                Some(now) => format!("now {now}, was {}: {}", finding.severity, finding.title),
                None if *is_out_of_sight => format!("no longer known: {}", finding.title),
                None => format!("cleared: {}", finding.title),
            },
        }
    }
}

fn readable(source: &SourceId, error: Option<&Shown>) -> String {
    match error.map(Shown::as_str) {
        // Another host may have answered.
        None if source.kind.is_of_cluster() => format!("can read {} again", source.kind.words()),
        None => format!("can read {source} again"),
        Some(error) => {
            // Some failures begin with their source.
            let own = error.strip_prefix(&format!("{source}: "));
            format!("cannot read {source}: {}", own.unwrap_or(error))
        }
    }
}

fn in_haproxys_word<S: Serializer>(status: &ServerStatus, out: S) -> Result<S::Ok, S::Error> {
    out.collect_str(status)
}

#[expect(clippy::ref_option, reason = "serde passes it like this")]
fn in_haproxys_words<S: Serializer>(
    status: &Option<ServerStatus>,
    out: S,
) -> Result<S::Ok, S::Error> {
    status.as_ref().map(ToString::to_string).serialize(out)
}

/// Joins host names for use in a sentence.
pub fn names(hosts: &[HostName]) -> String {
    let names: Vec<&str> = hosts.iter().map(HostName::as_str).collect();
    if names.is_empty() {
        "no host".to_owned()
    } else {
        names.join(" and ")
    }
}
