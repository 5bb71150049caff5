//! Owns what is known about a member: its state, who lists it, who sees it running. `evidence`
//! gathers the evidence for its state, and the table in `rules` judges it.

mod evidence;
pub(crate) mod memo;
mod rules;
mod service;
mod unbuilt;

pub use evidence::{MemberEvidence, Response, SilentHosts};
pub use rules::StateRule;
pub use service::BrokerService;

use super::broker::{BrokerReport, NodeRow, NodeStats, NodeStatus, NodeType, Version, ViewScope};
use crate::collections::IntoTree;
use crate::inventory::HostEntry;
use crate::model::{self, Model};
use crate::moment::Moment;
use crate::name::{HostName, NodeName};
use crate::readings::observation::FailureKind;
use crate::readings::reading::Reading;
use crate::readings::source::SourceKind;
use crate::readings::spec::Scope;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The state of a member.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum NodeState {
    /// Its app runs.
    Running,
    /// Its Erlang VM is up, its app is not.
    AppStopped,
    /// Its host is up, its Erlang VM is not.
    Down,
    /// Its host does not answer.
    Unreachable,
    /// Another member reports that it is not running; the reason is not known.
    NotRunning,
    /// It is booting, or waiting for its peers.
    Starting,
    /// Its service keeps crashing and being restarted.
    Restarting,
    /// Its process exists but does not answer.
    Hung,
    /// Not decided; never drawn as healthy.
    Unknown,
}

/// Answers of one survey are at most this far apart.
const ONE_SURVEY: Duration = Duration::from_secs(1);

/// The queries to one host begin at most this far apart.
const ONE_LOOK: Duration = Duration::from_millis(500);

/// The state of a node that runs outside the cluster, in words.
pub const OUTSIDE: &str = "not a member";

/// The tags with which a user may list the nodes.
const WATCHER_TAGS: [&str; 2] = ["monitoring", "administrator"];

/// The nodes' conflicting reports about a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disagreement {
    /// When one of these reports last changed.
    pub since: Moment,
    /// The host of each node, and whether that node reports the member as running.
    says: Vec<(HostName, bool)>,
}

impl Disagreement {
    /// A disagreement first seen at `since`.
    pub const fn new(since: Moment, says: Vec<(HostName, bool)>) -> Self {
        Self { since, says }
    }

    /// Whether the nodes still say the same.
    pub fn is_still(&self, says: &[(HostName, bool)]) -> bool {
        self.says == says
    }
}

impl NodeState {
    /// The state in words.
    pub fn words(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::AppStopped => "app stopped",
            Self::Down => "down",
            Self::Unreachable => "unreachable",
            Self::NotRunning => "not running",
            Self::Starting => "starting",
            Self::Restarting => "restarting",
            Self::Hung => "hung",
            Self::Unknown => "unknown",
        }
    }

    /// Whether it is known to serve nobody; an unknown state does not count.
    pub fn is_away(self) -> bool {
        !matches!(self, Self::Running | Self::Unknown)
    }

    /// Whether its host cannot show what it does, so that no action may rely on it.
    pub fn is_out_of_sight(self) -> bool {
        matches!(self, Self::Unreachable | Self::NotRunning | Self::Unknown)
    }
}

/// Whether a host answers at all, through any of its sources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Liveness {
    /// Something on it answered, or refused, just now.
    Alive,
    /// Every attempt to reach it ended without an answer.
    Silent,
    /// Nothing was asked yet, or the answers are old.
    Unknown,
}

/// A member with everything known about it.
#[derive(Debug, Clone)]
pub struct NodeView<'a> {
    /// Its name.
    pub name: NodeName,
    /// Its host in the inventory.
    pub host: Option<&'a HostEntry>,
    /// Its state.
    pub state: NodeState,
    /// The rule that decided the state.
    pub rule: StateRule,
    /// Whether the other members list it; `None` if no other member can be asked.
    pub member: Option<bool>,
    /// The reasons for that state, one per line.
    pub evidence: Vec<String>,
    /// The evidence about it, by source.
    pub known: Arc<MemberEvidence>,
    /// Disc or RAM, according to the last view that knew.
    pub node_type: Option<NodeType>,
    /// Whether it is in maintenance mode, according to a current view.
    pub draining: Option<bool>,
    /// Statistics of a current view.
    pub stats: Option<&'a NodeStats>,
    /// Its RabbitMQ version, current or last known.
    pub version: Option<&'a Version>,
}

impl NodeView<'_> {
    /// Whether it runs, but outside the cluster: it left, or never joined.
    pub fn is_outside(&self) -> bool {
        self.state == NodeState::Running && self.member == Some(false)
    }

    /// Its state judged without `rabbitmqctl` on its host.
    pub fn state_without_tool(&self) -> NodeState {
        let known = MemberEvidence {
            tool_runs: false,
            ..MemberEvidence::clone(&self.known)
        };
        rules::judge(&known).0
    }
}

impl Model {
    /// Whether the broker lists its members to this user, according to its newest answer. If not,
    /// `members` has only those that are declared or that answered, and says nothing about their number.
    pub fn sees_members(&self) -> bool {
        let newest = self.brokers.values().max_by_key(|it| it.seen_at());
        match newest.and_then(|it| it.last()) {
            Some(report) => report.scope != ViewScope::Hidden,
            None => self.user.last().is_none_or(|it| it.has_any(&WATCHER_TAGS)),
        }
    }

    /// Every member declared or seen, sorted by the inventory's order, then by name.
    pub fn members(&self) -> Vec<NodeName> {
        // Behind one address, nothing can be learnt about a hidden member other than the one that answers.
        let can_be_seen = !self.inventory.api.is_shared || self.sees_members();
        let mut members: Vec<NodeName> = self
            .inventory
            .nodes()
            .filter(|_| can_be_seen)
            .map(|(_, node)| node.clone())
            .collect();
        let seen: BTreeSet<&NodeName> = self
            .brokers
            .values()
            .filter_map(Reading::last)
            .flat_map(|report| report.nodes.iter().map(|row| &row.name))
            .into_set();
        for name in seen {
            if !members.contains(name) {
                members.push(name.clone());
            }
        }
        members
    }

    /// Every member with its state.
    pub fn nodes(&self, now: Moment) -> Vec<NodeView<'_>> {
        self.members()
            .iter()
            .map(|name| self.node(name, now))
            .collect()
    }

    /// One member with its state.
    pub fn node(&self, name: &NodeName, now: Moment) -> NodeView<'_> {
        let evidence = self.evidence(name, now);
        let (state, rule) = rules::judge(&evidence);
        let host = self.inventory.host_of(name);
        let current = self.current_row(name, now);
        let last = self.last_row(name);
        let own = host
            .and_then(|host| self.brokers.get(&host.name))
            .and_then(|r| r.last());
        let own = own.or_else(|| {
            let mut reports = self.brokers.values().filter_map(|it| it.last());
            reports.find(|report| report.answered_by.as_ref() == Some(name))
        });
        let draining = current
            .and_then(|row| row.being_drained)
            .or_else(|| self.draining_without_api(name, &evidence, now));
        // Only a member can be a RAM node.
        let node_type = last
            .and_then(|row| row.node_type)
            .filter(|kind| *kind == NodeType::Disc || evidence.listed != Some(false));
        NodeView {
            name: name.clone(),
            host,
            state,
            rule,
            member: evidence.listed,
            evidence: evidence.lines(state),
            known: evidence,
            node_type,
            draining,
            stats: current
                .filter(|_| state == NodeState::Running)
                .and_then(|row| row.stats.as_ref()),
            version: last
                .and_then(|row| row.stats.as_ref()?.version.as_ref())
                .or_else(|| own.and_then(|report| report.version.as_ref())),
        }
    }

    /// A current row about `name`: its own view first, then the peers'.
    pub(crate) fn current_row(&self, name: &NodeName, now: Moment) -> Option<&NodeRow> {
        let own = self.inventory.host_of(name).map(|host| &host.name);
        let rows = self.views_on(name, now);
        let rows = rows.filter_map(|(host, report)| Some((Some(host) != own, report.node(name)?)));
        rows.min_by_key(|(is_peer, _)| *is_peer).map(|(_, row)| row)
    }

    /// The current reports about the cluster from nodes that were asked over SSH.
    pub fn statuses(&self, now: Moment) -> impl Iterator<Item = (&HostName, &NodeStatus)> {
        self.inventory.nodes().filter_map(move |(host, _)| {
            let name = &host.name;
            let status = Self::current(&self.statuses, name, SourceKind::NodeStatus, now)?;
            Some((name, status))
        })
    }

    /// Whether `name` is a member of the cluster, according to the other nodes; `None` if none of
    /// them can be asked. A declared node may not be a member: it may have left, or never joined.
    ///
    /// Ignores other nodes that list only themselves: if two nodes are each alone, it is unknown
    /// which one left, and the one with the data must not be reported as a non-member.
    pub fn is_member(&self, name: &NodeName, now: Moment) -> Option<bool> {
        let own = self.inventory.host_of(name).map(|host| &host.name);
        let others = self.views(now).filter(|(host, report)| {
            let is_alone = report.nodes.len() + report.skipped_rows <= 1;
            Some(*host) != own && report.scope == ViewScope::Cluster && !is_alone
        });
        // One that lists it outweighs one that cannot say, and that one outweighs a denial.
        let weight = |says: &Option<bool>| says.map_or(1, |lists| 2 * u8::from(lists));
        let given_up = || own.filter(|it| self.is_given_up(it, now)).map(|_| false);
        others
            .map(|(_, report)| report.lists(name))
            .max_by_key(weight)
            .unwrap_or_else(given_up)
    }

    /// The views of all nodes that are, or may be, members of the cluster: a node that left only
    /// reports on itself.
    pub fn member_views(&self, now: Moment) -> impl Iterator<Item = (&HostName, &BrokerReport)> {
        self.views(now)
            .filter(move |(host, _)| self.may_be_member(host, now))
    }

    /// The views that count for `name`: its own, and those of members. A node that was forgotten
    /// while it ran still reports about a cluster that it no longer sees.
    pub fn views_on<'a>(
        &'a self,
        name: &NodeName,
        now: Moment,
    ) -> impl Iterator<Item = (&'a HostName, &'a BrokerReport)> {
        let own = self.inventory.host_of(name).map(|host| &host.name);
        self.views(now)
            .filter(move |(host, _)| Some(*host) == own || self.may_be_member(host, now))
    }

    pub fn may_be_member(&self, host: &HostName, now: Moment) -> bool {
        let entry = self.inventory.host(host);
        let node = entry.and_then(|entry| entry.node.as_ref());
        node.is_none_or(|node| self.is_member(node, now) != Some(false))
    }

    /// Whether `member` reports `name` as a member of its cluster.
    pub fn lists(&self, member: &NodeName, name: &NodeName, now: Moment) -> Option<bool> {
        let host = self.inventory.host_of(member)?;
        self.broker(&host.name, now)?.lists(name)
    }

    /// Whether `name` still considers `mate`, a member of the cluster that has forgotten it, to be
    /// in its cluster, according to its API or to rabbitmqctl on its host.
    pub fn is_forgotten_by(&self, mate: &NodeName, name: &NodeName, now: Moment) -> bool {
        let host = self.inventory.host_of(name).map(|host| &host.name);
        let limit = model::freshness_limit(SourceKind::NodeStatus);
        let status = host.and_then(|host| self.statuses.get(host)?.current(now, limit));
        let believes = self.lists(name, mate, now) == Some(true)
            || status.is_some_and(|status| status.members().any(|member| member == mate));
        believes && self.lists(mate, name, now) == Some(false)
    }

    fn last_row(&self, name: &NodeName) -> Option<&NodeRow> {
        let rows = || {
            self.inventory
                .nodes()
                .filter_map(|(host, _)| self.brokers.get(&host.name)?.last()?.node(name))
        };
        rows()
            .find(|row| row.stats.is_some())
            .or_else(|| rows().next())
    }

    /// Whether anything on `host` answers.
    ///
    /// A sign of life only counts if it is newer than the start of the latest silence, or of the
    /// same look: an API answer from four seconds ago proves nothing if SSH has fallen silent
    /// since, but an answer next to an SSH port that was always filtered does.
    pub fn liveness(&self, host: &HostName, now: Moment) -> Liveness {
        let of_host = || {
            self.sources.values().filter(|status| {
                let source = &status.source;
                source.host == *host
                    // A canary says little about the host it is named after.
                    && source.kind.spec().scope != Scope::Client
                    && status.is_recent(now)
            })
        };
        let alive_at = of_host()
            .filter(|status| {
                status
                    .failure
                    .as_ref()
                    .is_none_or(|failure| failure.kind.proves_host_alive())
            })
            .map(|status| status.attempted_at)
            .max();
        let silent_since = of_host().filter_map(|status| status.silent_since).max();
        match (alive_at, silent_since) {
            (Some(alive), Some(silent)) if alive.later(ONE_LOOK) < silent => Liveness::Silent,
            (Some(_), _) => Liveness::Alive,
            (None, Some(_)) => Liveness::Silent,
            (None, None) => Liveness::Unknown,
        }
    }

    /// Whether every declared member except `name` reports itself as running.
    fn others_run(&self, name: &NodeName, now: Moment) -> bool {
        let mut others = self.inventory.nodes().filter(|(_, node)| *node != name);
        others.all(|(host, node)| {
            let row = self.broker(&host.name, now).and_then(|own| own.node(node));
            row.and_then(|row| row.running) == Some(true)
        })
    }

    /// How many members run, and how many there are. A node that left has its own finding.
    pub fn strength(&self, now: Moment) -> (usize, usize) {
        let mut members = self.nodes(now);
        members.retain(|node| node.member != Some(false));
        let running = members
            .iter()
            .filter(|node| node.state == NodeState::Running);
        (running.count(), members.len())
    }

    /// What the members other than `name` report about it now: (member, running).
    pub fn peers_say(&self, name: &NodeName, now: Moment) -> Vec<(&HostName, bool)> {
        let own = self.inventory.host_of(name).map(|host| &host.name);
        self.views_on(name, now)
            .filter(|(host, _)| Some(*host) != own)
            .filter_map(|(host, report)| Some((host, report.node(name)?.running?)))
            .collect()
    }

    /// Whether the nodes really disagree about `name` now, and not only because one was asked
    /// before a change and another after it: somebody must have reported it running after, or in
    /// the same survey as, the first who reported it stopped; and if it just came back, somebody
    /// must have denied that since.
    pub fn is_disputed(&self, name: &NodeName, now: Moment) -> bool {
        let Some(disagreement) = self.disagreements.get(name) else {
            return false;
        };
        let since = disagreement.since;
        let words: Vec<(bool, Moment)> = self.words_on(name, now).collect();
        let affirmed = |(running, at): &(bool, Moment)| *running && at.later(ONE_SURVEY) >= since;
        let denied = |(running, at): &(bool, Moment)| !*running && *at >= since;
        words.iter().any(affirmed) && words.iter().any(denied)
    }

    /// Whether every node that disagrees about `name` was asked again and said the same as before.
    pub fn is_settled(&self, name: &NodeName, now: Moment) -> bool {
        let Some(disagreement) = self.disagreements.get(name) else {
            return false;
        };
        let again = disagreement.since.later(ONE_SURVEY);
        self.words_on(name, now).all(|(_, at)| at > again)
    }

    /// What the node that was asked last reports about `name`.
    fn latest_word(&self, name: &NodeName, now: Moment) -> Option<bool> {
        self.words_on(name, now)
            .max_by_key(|(_, at)| *at)
            .map(|(running, _)| running)
    }

    /// What each node reports about `name`, and when.
    fn words_on(&self, name: &NodeName, now: Moment) -> impl Iterator<Item = (bool, Moment)> {
        self.views_on(name, now).filter_map(move |(host, report)| {
            let at = self.brokers.get(host)?.seen_at()?;
            Some((report.node(name)?.running?, at))
        })
    }

    /// Hosts whose node accepts no clients and may be in maintenance mode, but whose API does not
    /// report it (none does up to 3.11.18). Only the node itself can say so, and it must be asked
    /// repeatedly, because its answer ages. Also the hosts of members that may be blank.
    pub fn suspects(&self, now: Moment) -> Vec<HostName> {
        let nodes = self.nodes(now).into_iter();
        let suspects = nodes.filter(|node| {
            let seen = &node.known;
            let may_run = matches!(node.state, NodeState::Running | NodeState::AppStopped)
                && !seen.is_denied()
                && seen.by_host(BrokerService::has_runtime);
            let row = self.current_row(&node.name, now);
            let is_reported = row.is_some_and(|row| row.being_drained.is_some());
            seen.takes_no_clients() && may_run && !is_reported
                || seen.may_be_blank()
                || self.may_be_new(node)
        });
        suspects
            .filter_map(|node| Some(node.host?.name.clone()))
            .collect()
    }

    /// Whether the others list the node, while it runs as a cluster of its own.
    pub fn is_blank_member(&self, name: &NodeName, now: Moment) -> bool {
        let node = self.node(name, now);
        let Some(host) = node.host.filter(|_| node.member == Some(true)) else {
            return false;
        };
        // Its API answers if our user is the default one, or comes from elsewhere.
        if let Some(own) = self.broker(&host.name, now) {
            let is_whole = own.scope == ViewScope::Cluster && own.skipped_rows == 0;
            return is_whole && own.nodes.len() == 1 && own.node(name).is_some();
        }
        let status = Self::current(&self.statuses, &host.name, SourceKind::NodeStatus, now);
        node.known.may_be_blank() && status.is_some_and(|it| it.members().eq([name]))
    }

    /// Whether nothing listens on the port of the node's management API.
    pub fn refuses_api(&self, host: &HostName) -> bool {
        self.source(SourceKind::Management, host)
            .and_then(|status| status.failure.as_ref())
            .is_some_and(|failure| failure.kind == FailureKind::Refused)
    }
}
