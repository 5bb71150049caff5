//! What runs have done to members, servers and programs, and which of that still holds. Findings, panes and plans use it
//! as evidence. A state is a run's doing only while nothing shows that it has changed since.

use super::alarm::AlarmLimit;
use super::node::{NodeState, NodeView};

use crate::definitions::policy::PolicyName;
use crate::haproxy::state::Front;
use crate::haproxy::stats::ServerRow;
use crate::hosts::services::UnitState;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{HaproxyName, HostName, NodeName, RunId, VhostName};
use crate::text::Shown;
use crate::text::format::age;
use crate::text::words::and;
use crate::vip::vrrp::Daemon;
use jiff::{SignedDuration, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// How far clocks and whole seconds may be off.
const SLACK: SignedDuration = SignedDuration::from_secs(5);
/// How long HAProxy's checks may take to follow a member.
const CHECKS: SignedDuration = SignedDuration::from_secs(20);

/// How long connections through the former holder of a VIP take to miss their heartbeats.
const ORPHANS: SignedDuration = SignedDuration::from_mins(5);

/// Something whose state a run can change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClusterPart {
    Membership(NodeName),
    /// A node's app and service.
    Broker(NodeName),
    Program(HostName, Front),
    Server {
        on: HostName,
        backend: HaproxyName,
        name: HaproxyName,
    },
    Policy(VhostName, PolicyName),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartCondition {
    InService,
    Drained,
    AppStopped,
    Stopped,
    Removed,
}

/// What one command did to one part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trace {
    pub part: ClusterPart,
    pub condition: PartCondition,
    pub sent: Timestamp,
    /// By when it had taken effect.
    pub settled: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    UnderWay,
    /// It was stopped or killed, and can be resumed.
    Interrupted,
    /// It can be resumed.
    Failed,
    Closed,
}

/// A run that has sent something. Its texts may come from a host.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct RunFact {
    pub id: RunId,
    pub who: Shown,
    pub runbook: &'static str,
    pub progress: Progress,
    /// How far it got, in words.
    pub done: Shown,
    /// Whether it has work left even if every member serves.
    pub goes_member_by_member: bool,
    /// The node whose replicas it changes, as any change of membership does.
    pub member: Option<NodeName>,
    /// The virtual host in which it publishes or consumes.
    pub traffic: Option<VhostName>,
    /// The limit for alarms that it sets.
    pub limit: Option<(NodeName, AlarmLimit)>,
    pub has_way_back: bool,
    /// Whether its checks found a copy of every queue on the other members.
    pub found_copies: bool,
    pub last_event: Timestamp,
    pub traces: Vec<Trace>,
}

impl RunFact {
    /// Stands for the runbook of a team's procedure.
    pub const PROCEDURE: &str = "procedure";
}

/// Something that is out of service as a run left it.
#[derive(Debug, Clone, Copy)]
pub struct Leftover<'m> {
    pub run: &'m RunFact,
    pub trace: &'m Trace,
    /// Whether evidence shows that it has stayed so since.
    pub is_confirmed: bool,
}

impl ClusterPart {
    pub fn node(&self) -> Option<&NodeName> {
        let (Self::Membership(node) | Self::Broker(node)) = self else {
            return None;
        };
        Some(node)
    }
}

impl fmt::Display for ClusterPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Membership(node) | Self::Broker(node) => write!(f, "{node}"),
            Self::Program(host, program) => write!(f, "{program} on {host}"),
            Self::Server { name, .. } => write!(f, "HAProxy's {name}"),
            Self::Policy(_, name) => write!(f, "the policy {name}"),
        }
    }
}

impl Trace {
    fn verb(&self) -> &'static str {
        match (self.condition, &self.part) {
            (PartCondition::InService, _) => "started",
            (PartCondition::Drained, _) => "drained",
            (PartCondition::Stopped, ClusterPart::Server { .. }) => "disabled",
            (PartCondition::AppStopped | PartCondition::Stopped, _) => "stopped",
            (PartCondition::Removed, _) => "removed",
        }
    }
}

/// The last trace on each part, unless that put it into service.
pub fn outstanding<'t, T>(traces: impl IntoIterator<Item = (T, &'t Trace)>) -> Vec<(T, &'t Trace)> {
    let mut last: BTreeMap<&ClusterPart, (T, &Trace)> = BTreeMap::new();
    for (owner, trace) in traces {
        if last
            .get(&trace.part)
            .is_none_or(|(_, known)| known.sent <= trace.sent)
        {
            last.insert(&trace.part, (owner, trace));
        }
    }
    last.into_values()
        .filter(|(_, trace)| trace.condition != PartCondition::InService)
        .collect()
}

/// Such as `rabbit@mq2 stopped`. Servers are named only if no member is out; `None` if nothing is.
pub fn describe(traces: &[&Trace]) -> Option<String> {
    let has_member = traces.iter().any(|trace| trace.part.node().is_some());
    let mut by_verb: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for trace in traces
        .iter()
        .filter(|trace| !has_member || !matches!(trace.part, ClusterPart::Server { .. }))
    {
        by_verb
            .entry(trace.verb())
            .or_default()
            .insert(trace.part.to_string());
    }
    let parts: Vec<String> = by_verb
        .into_iter()
        .map(|(verb, parts)| format!("{} {verb}", and(parts)))
        .collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

fn ago(then: Timestamp, now: Moment) -> String {
    format!(
        "{} ago",
        age(Duration::try_from(now.wall.duration_since(then)).unwrap_or_default())
    )
}

impl RunFact {
    pub fn is_open(&self) -> bool {
        matches!(self.progress, Progress::Interrupted | Progress::Failed)
    }
}

impl Leftover<'_> {
    /// Who did it to `object`, and when.
    pub fn words(&self, object: impl fmt::Display, now: Moment) -> String {
        let RunFact {
            id, who, runbook, ..
        } = self.run;
        format!(
            "{who} {} {object} {}, with {runbook} (run {id})",
            self.trace.verb(),
            ago(self.trace.sent, now)
        )
    }
}

impl Model {
    pub fn traces(&self) -> impl Iterator<Item = (&RunFact, &Trace)> {
        self.runs
            .iter()
            .flat_map(|run| run.traces.iter().map(move |trace| (run, trace)))
    }

    /// Whether a run on members has ended since then, so that an older report describes another cluster.
    pub fn has_changed_since(&self, then: Moment, now: Moment) -> bool {
        self.traces().any(|(run, trace)| {
            run.progress != Progress::UnderWay
                && trace.part.node().is_some()
                && then.wall < run.last_event
                && run.last_event <= now.wall
        })
    }

    /// Whether a run has stopped or started keepalived on `host` since then.
    pub(crate) fn has_switched_keepalived(
        &self,
        host: &HostName,
        then: Moment,
        now: Moment,
    ) -> bool {
        self.traces().any(|(_, trace)| {
            matches!(&trace.part, ClusterPart::Program(on, Front::Keepalived) if on == host)
                && then.wall < trace.sent
                && trace.sent <= now.wall
        })
    }

    /// Whether a run stopped or started a keepalived shortly before this time.
    pub fn follows_vip_move(&self, at: Timestamp) -> bool {
        self.traces().any(|(_, trace)| {
            matches!(trace.part, ClusterPart::Program(_, Front::Keepalived))
                && trace.sent <= at
                && at.duration_since(trace.sent) <= ORPHANS
        })
    }

    /// Whether the connections that a VIP's last change of holders has broken may still be ending.
    pub(crate) fn has_lately_failed_over(&self, now: Moment) -> bool {
        let mut changes = self.holders.values().filter_map(|(_, changed)| *changed);
        changes.any(|at| now.since(at) <= ORPHANS.unsigned_abs())
    }

    /// Whether a VIP was seen to move shortly before this time, whoever moved it.
    pub(crate) fn has_seen_vip_move_before(&self, at: Timestamp) -> bool {
        self.changes.entries().any(|change| {
            change.kind.is_vip_handover()
                && change.earliest().duration_since(at) <= SLACK
                && at.duration_since(change.at) <= ORPHANS
        })
    }

    /// Whether a run was changing a member or the clients' path at this time, or had just done so.
    pub fn is_during_run(&self, at: Timestamp) -> bool {
        self.traces().any(|(_, trace)| {
            !matches!(trace.part, ClusterPart::Policy(..))
                && trace.sent.duration_since(at) <= SLACK
                && at.duration_since(trace.settled) <= ORPHANS
        })
    }

    /// The hosts whose last answer over SSH was no failure.
    pub fn answering_hosts(&self) -> Vec<HostName> {
        let answered = self
            .services
            .iter()
            .filter(|(_, reading)| reading.last().is_some() && reading.failure().is_none());
        answered.map(|(host, _)| host.clone()).collect()
    }

    /// Whether a node or a server is not in service, as a run may have left it.
    pub fn has_parts_out(&self, now: Moment) -> bool {
        let mut servers = self
            .inventory
            .balancers()
            .flat_map(|(host, _)| self.known_servers(&host.name));
        let is_serving = |node: &NodeView<'_>| {
            node.state == NodeState::Running
                && node.member != Some(false)
                && node.draining != Some(true)
        };
        !self.nodes(now).iter().all(is_serving)
            || servers.any(|known| !known.server.takes_clients())
    }

    /// Everything that is still as a run left it, members first.
    pub fn leftovers(&self, now: Moment) -> Vec<Leftover<'_>> {
        let held = outstanding(self.traces())
            .into_iter()
            .filter_map(|(run, trace)| {
                Some(Leftover {
                    run,
                    trace,
                    is_confirmed: self.has_stayed(run, trace, now)?,
                })
            });
        held.collect()
    }

    /// `None` if it has changed since; otherwise whether anything proves that it has not.
    fn has_stayed(&self, run: &RunFact, trace: &Trace, now: Moment) -> Option<bool> {
        match &trace.part {
            ClusterPart::Membership(node) => {
                (self.is_member(node, now) == Some(false)).then_some(true)
            }
            ClusterPart::Broker(node) => {
                self.has_stayed_out(&self.node(node, now), run, trace, now)
            }
            ClusterPart::Program(host, Front::Haproxy) => {
                (self.service(host, now)?.haproxy == Some(UnitState::Inactive)).then_some(false)
            }
            ClusterPart::Program(host, Front::Keepalived) => {
                (self.keepalived(host, now)?.daemon == Daemon::Inactive).then_some(false)
            }
            ClusterPart::Server { on, backend, name } => {
                let (known, _) = self.all_servers(on).into_iter().find(|(known, _)| {
                    known.backend.name.raw() == backend.as_str()
                        && known.server.name.raw() == name.as_str()
                })?;
                let is_old = self
                    .changed_at(on, known.server)
                    .is_some_and(|at| at.duration_since(run.last_event) <= CHECKS);
                (known.server.status.is_set_aside() || known.server.weight == Some(0))
                    .then_some(is_old)
            }
            ClusterPart::Policy(..) => None,
        }
    }

    fn has_stayed_out(
        &self,
        node: &NodeView<'_>,
        run: &RunFact,
        trace: &Trace,
        now: Moment,
    ) -> Option<bool> {
        let is_so = match trace.condition {
            PartCondition::Drained => {
                node.state == NodeState::Running && node.draining == Some(true)
            }
            PartCondition::AppStopped => {
                matches!(node.state, NodeState::AppStopped | NodeState::NotRunning)
            }
            PartCondition::Stopped => matches!(node.state, NodeState::Down | NodeState::NotRunning),
            PartCondition::InService | PartCondition::Removed => false,
        };
        let is_earlier = |at: Timestamp| at.duration_since(trace.settled) <= SLACK;
        let since = node
            .known
            .service
            .as_ref()
            .and_then(|service| service.since);
        let service = since
            .and_then(|since| now.wall.checked_sub(since).ok())
            .map(is_earlier);
        // Its own API closes with any of these conditions, but a drain spares the connections that are open.
        let api = node
            .host
            .and_then(|host| self.brokers.get(&host.name)?.seen_at())
            .map(|at| is_earlier(at.wall))
            .filter(|has_closed| *has_closed || trace.condition != PartCondition::Drained);
        // A reload resets the time on one load balancer, so the oldest counts.
        let down = self.server_changes(&node.name, |server| server.status.is_down());
        let checks = down.min().map(|at| {
            at.duration_since(trace.settled) <= CHECKS || at.duration_since(run.last_event) <= SLACK
        });
        // The service outlives an app that starts and stops again.
        let proof = if trace.condition == PartCondition::Stopped {
            service.or(api)
        } else {
            api
        };
        let proof = proof
            .or(checks)
            .or((node.member == Some(false)).then_some(true));
        (is_so && service != Some(false) && proof != Some(false)).then_some(proof.is_some())
    }

    fn changed_at(&self, on: &HostName, server: &ServerRow) -> Option<Timestamp> {
        let seen = self.balancers.get(on)?.seen_at()?;
        seen.wall
            .checked_sub(Duration::from_secs(server.last_change_s?))
            .ok()
    }

    fn server_changes(
        &self,
        node: &NodeName,
        is_meant: fn(&ServerRow) -> bool,
    ) -> impl Iterator<Item = Timestamp> {
        let servers = self
            .inventory
            .balancers()
            .flat_map(move |(host, _)| self.all_servers_of(node, &host.name));
        servers
            .filter(move |known| is_meant(known.server))
            .filter_map(|known| self.changed_at(known.on, known.server))
    }

    /// Whether a run has both stopped `node` and started it again at this time. A start after a crash is no such restart.
    pub fn is_planned_start(&self, node: &NodeName, at: Timestamp) -> bool {
        let own = || {
            self.traces()
                .map(|(_, trace)| trace)
                .filter(|trace| matches!(&trace.part, ClusterPart::Broker(name) if name == node))
        };
        own().any(|start| {
            let before = own()
                .filter(|trace| trace.sent < start.sent)
                .max_by_key(|trace| trace.sent);
            start.condition == PartCondition::InService
                && before.is_some_and(|stop| stop.condition != PartCondition::InService)
                && start.sent.duration_since(at) <= SLACK
                && at.duration_since(start.settled) <= SLACK + SLACK
        })
    }

    /// How often runs have put this server or its member back into service within `span`, and whether that is the
    /// server's last change.
    pub fn planned_returns(
        &self,
        on: &HostName,
        server: &ServerRow,
        span: Duration,
        now: Moment,
    ) -> (u64, bool) {
        let node = self.member_behind(on, server).map(|(node, _)| node);
        let is_its = |trace: &Trace| {
            matches!(&trace.part, ClusterPart::Server { name, .. } if name.as_str() == server.name.raw())
                || (node.is_some() && trace.part.node() == node)
        };
        let is_recent = |run: &&RunFact| {
            now.wall.duration_since(run.last_event).unsigned_abs() <= span + CHECKS.unsigned_abs()
        };
        let mut returns = (0, false);
        for run in self.runs.iter().filter(is_recent) {
            let back = run
                .traces
                .iter()
                .rfind(|trace| is_its(trace) && trace.condition == PartCondition::InService);
            if let Some(back) = back {
                returns.0 += 1;
                returns.1 |= self
                    .changed_at(on, server)
                    .is_some_and(|at| at.duration_since(back.settled) <= CHECKS);
            }
        }
        returns
    }
}
