//! Owns what the management API reports, as domain types. Every statistic is optional: a node whose
//! app is stopped is reported with only five keys, and missing must never mean healthy.

mod inside;

pub use inside::InsideReport;

use crate::name::{NodeName, VhostName};
use crate::queues::row::QueuePage;
use crate::text::Shown;
use crate::text::words::count;
use serde::{Deserialize, Serialize};
use std::fmt;

/// One node's own view of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BrokerReport {
    /// The node that answered.
    pub answered_by: Option<NodeName>,
    /// The cluster's name as this node knows it.
    pub cluster_name: Option<Shown>,
    /// The answering node's RabbitMQ version.
    pub version: Option<Version>,
    /// The answering node's Erlang version.
    pub erlang_version: Option<Shown>,
    /// Number of objects.
    pub objects: ObjectTotals,
    /// Members as this node sees them.
    pub nodes: Vec<NodeRow>,
    /// Rows that could not be parsed; shown, never dropped silently.
    pub skipped_rows: usize,
    /// How much of the cluster the answer covers.
    pub scope: ViewScope,
}

/// How much of the cluster a node's view covers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ViewScope {
    /// All members, as this node knows them.
    #[default]
    Cluster,
    /// Only itself, because a silent peer delays queries to the others: a node that is missing here may
    /// still be a member.
    Itself,
    /// Only the node that answered, because the user lacks the tag `monitoring`.
    Hidden,
}

impl BrokerReport {
    /// This node's row about `name`.
    pub fn node(&self, name: &NodeName) -> Option<&NodeRow> {
        self.nodes.iter().find(|row| row.name == *name)
    }

    /// Whether a member other than `name` answered. If the members are hidden, any other node may be one.
    pub fn is_by_mate_of(&self, name: &NodeName) -> bool {
        let by = self.answered_by.as_ref();
        let is_mate = self.scope == ViewScope::Hidden || self.node(name).is_some();
        by.is_some_and(|by| by != name) && is_mate
    }

    /// Whether this node counts `name` as a member; `None` if its answer does not cover that.
    pub fn lists(&self, name: &NodeName) -> Option<bool> {
        let listed = self.node(name).is_some();
        // An unreadable row may be about it.
        let is_whole = self.scope == ViewScope::Cluster && self.skipped_rows == 0;
        (listed || is_whole).then_some(listed)
    }
}

/// A RabbitMQ version such as 3.10.8.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
pub struct Version {
    /// Major, minor, patch; missing parts are 0.
    pub numbers: (u16, u16, u16),
    /// As the broker wrote it.
    pub text: Shown,
}

impl Version {
    /// Reads the leading numbers of `text`; anything after them (`-rc.1`, `+build`, `~beta`) is kept
    /// in `text` only.
    pub fn parse(text: &str) -> Self {
        let mut rest = Some(text);
        let mut next = || {
            let part = rest.unwrap_or_default();
            let end = part.find(|c: char| !c.is_ascii_digit());
            let (digits, tail) = part.split_at(end.unwrap_or(part.len()));
            rest = tail.strip_prefix('.');
            digits.parse().unwrap_or(0)
        };
        Self {
            numbers: (next(), next(), next()),
            text: Shown::new(text),
        }
    }

    /// Whether it names a release. A broker built from source may call itself 0.0.0.
    pub fn is_release(&self) -> bool {
        self.series() > (0, 0)
    }

    /// Major and minor.
    pub fn series(&self) -> (u16, u16) {
        (self.numbers.0, self.numbers.1)
    }
}

impl From<String> for Version {
    fn from(text: String) -> Self {
        Self::parse(&text)
    }
}

impl From<Version> for String {
    fn from(version: Version) -> Self {
        version.text.raw().to_owned()
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)
    }
}

/// Counts of `/api/overview` `object_totals`. Without statistics, queues are those of the cluster,
/// connections those of the answering node, and the rest is missing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectTotals {
    /// Client connections.
    pub connections: Option<u64>,
    /// Channels.
    pub channels: Option<u64>,
    /// Queues and streams.
    pub queues: Option<u64>,
    /// Consumers.
    pub consumers: Option<u64>,
}

/// How often objects are opened and closed, per second.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Turnover {
    /// Opened or created.
    pub begun: Option<f64>,
    /// Closed or deleted.
    pub ended: Option<f64>,
}

/// `/api/overview` `churn_rates`: many short connections or channels indicate a faulty client.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Churn {
    /// Client connections.
    pub connections: Turnover,
    /// Channels.
    pub channels: Turnover,
    /// Queues.
    pub queues: Turnover,
}

/// Message counts (messages) and rates (messages per second) of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct MessageTotals {
    /// All that the queues keep, also delayed ones.
    pub messages: Option<u64>,
    /// Ready for delivery.
    pub ready: Option<u64>,
    /// Delivered, not acknowledged.
    pub unacknowledged: Option<u64>,
    /// Published per second.
    pub publish_rate: Option<f64>,
    /// Delivered or fetched (`basic.get`) per second.
    pub deliver_rate: Option<f64>,
    /// Acknowledged per second.
    pub ack_rate: Option<f64>,
    /// The churn of connections, channels and queues.
    #[serde(default)]
    pub churn: Churn,
    /// Connections, channels, queues and consumers of the whole cluster.
    pub objects: ObjectTotals,
    /// Whether the broker is configured to keep no statistics
    /// (`management_agent.disable_metrics_collector`, `management.disable_stats`): figures that
    /// need them are then missing on purpose.
    pub stats_disabled: Option<bool>,
    /// Sockets on which the running members listen; empty if statistics are disabled or not
    /// requested, because `/api/overview` only lists both together (`rabbit_mgmt_wm_overview`).
    pub listeners: Vec<Listener>,
}

impl MessageTotals {
    /// The messages that are delayed, or held for dead lettering.
    pub fn withheld(&self) -> Option<u64> {
        let known = self.ready?.saturating_add(self.unacknowledged?);
        Some(self.messages?.saturating_sub(known))
    }
}

/// One listening TCP socket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listener {
    /// The node that listens.
    pub node: NodeName,
    /// `amqp`, `amqp/ssl`, `clustering`, `http`, …
    pub protocol: Shown,
    /// TCP port.
    pub port: u16,
    /// Its only address; `None` if it listens on all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bound: Option<std::net::IpAddr>,
}

/// Disc or RAM member (RAM until 4.2, Mnesia only).
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum NodeType {
    /// Metadata on disk.
    #[default]
    Disc,
    /// Metadata in memory.
    Ram,
}

/// A row of `/api/nodes`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeRow {
    /// The node it describes.
    pub name: NodeName,
    /// Disc or RAM.
    pub node_type: Option<NodeType>,
    /// Whether the answering node sees this member's app running.
    pub running: Option<bool>,
    /// In maintenance mode (3.11.19+, 3.12.1+).
    pub being_drained: Option<bool>,
    /// Members this one was partitioned from; always empty on 4.3 and later.
    pub partitions: Vec<NodeName>,
    /// Statistics; present only while the app runs and the agent reports.
    pub stats: Option<NodeStats>,
}

/// Statistics of a running node. Bytes, milliseconds, counts.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeStats {
    /// Memory used, bytes.
    pub memory_used: Option<u64>,
    /// Memory watermark, bytes; absent where monitoring is disabled.
    pub memory_limit: Option<u64>,
    /// Memory alarm in force.
    pub memory_alarm: Option<bool>,
    /// Free disk space, bytes.
    pub disk_free: Option<u64>,
    /// Limit for free disk space, bytes.
    pub disk_free_limit: Option<u64>,
    /// Disk alarm in force.
    pub disk_alarm: Option<bool>,
    /// File descriptors used and available.
    pub fd_used: Option<u64>,
    /// File descriptors available.
    pub fd_total: Option<u64>,
    /// Erlang processes in use.
    pub proc_used: Option<u64>,
    /// Erlang processes available.
    pub proc_total: Option<u64>,
    /// Uptime of the Erlang VM, milliseconds.
    pub uptime_ms: Option<u64>,
    /// Run queue length.
    pub run_queue: Option<u64>,
    /// Per-node server version.
    pub version: Option<Version>,
}

/// What a running node reports about its cluster over SSH, for when the management API cannot be
/// asked: a node that left its cluster has forgotten the API's users, and before 3.11.19 the API
/// does not show which members are in maintenance mode.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The cluster's name as this node knows it.
    pub cluster_name: Option<Shown>,
    /// Its own RabbitMQ version.
    pub version: Option<Version>,
    /// Disc members.
    pub disc: Vec<NodeName>,
    /// RAM members.
    pub ram: Vec<NodeName>,
    /// Members whose app runs.
    pub running: Vec<NodeName>,
    /// Members, each with whether it is reported to be in maintenance mode.
    pub maintenance: Vec<(NodeName, bool)>,
    /// Its contents; only asked of a node that is the only member of its cluster.
    pub holdings: Option<Holdings>,
    /// Nodes of the inventory that its host tried to reach, each with the error if there was one.
    pub reached: Vec<(NodeName, Option<Shown>)>,
}

/// The contents of a node, counted in its definitions: durable objects only.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holdings {
    /// Durable queues.
    pub queues: usize,
    /// Users.
    pub users: usize,
    /// Virtual hosts.
    pub vhosts: usize,
    /// Other user-created objects: exchanges, bindings, policies, parameters, users except `guest`.
    pub others: usize,
}

impl Holdings {
    /// Whether the node is as empty as a fresh installation.
    pub fn is_fresh(&self) -> bool {
        (self.queues, self.others) == (0, 0) && self.users <= 1 && self.vhosts <= 1
    }
}

impl fmt::Display for Holdings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let queues = count(self.queues, "durable queue");
        let users = count(self.users, "user");
        let vhosts = count(self.vhosts, "virtual host");
        write!(f, "{queues}, {users}, {vhosts}")
    }
}

impl NodeStatus {
    /// All members, including itself.
    pub fn members(&self) -> impl Iterator<Item = &NodeName> {
        self.disc.iter().chain(&self.ram)
    }

    /// Whether `node` is in maintenance mode.
    pub fn draining(&self, node: &NodeName) -> Option<bool> {
        let found = self.maintenance.iter().find(|(name, _)| name == node);
        found.map(|(_, draining)| *draining)
    }
}

/// Which store holds the metadata.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum MetadataStore {
    /// Mnesia, until 4.2.
    Mnesia,
    /// Khepri, opt-in from 3.13, the only one from 4.3.
    Khepri,
}

/// What `/api/feature-flags` reports about the metadata store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetadataStoreReport {
    /// State of the flag `khepri_db`; `None` if the broker has no such flag.
    pub khepri_enabled: Option<bool>,
    /// All flags that are not enabled.
    #[serde(default)]
    pub disabled: Vec<Shown>,
}

/// A row of `/api/policies`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// Virtual host.
    pub vhost: VhostName,
    /// Name.
    pub name: Shown,
    /// Regular expression over object names.
    pub pattern: Shown,
    /// `all`, `queues`, `exchanges`, …
    pub apply_to: Option<Shown>,
    /// Higher wins.
    pub priority: Option<i64>,
    /// The definition as compact JSON.
    pub definition: Shown,
}

/// The user that queries the management API.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiUser {
    /// Name.
    pub name: Shown,
    /// Tags, such as `monitoring`, `policymaker`, `administrator`.
    pub tags: Vec<Shown>,
}

impl ApiUser {
    /// Whether the user has any of these tags.
    pub fn has_any(&self, tags: &[&str]) -> bool {
        self.tags.iter().any(|tag| tags.contains(&tag.raw()))
    }
}

/// One node's own view of policies, and a page of its queues with the policy in force on each.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct PolicyView {
    /// All policies.
    pub policies: Vec<Policy>,
    /// Queues.
    pub queues: QueuePage,
}

#[cfg(test)]
mod tests {
    use super::Version;

    #[test]
    fn versions_are_compared_by_number_and_shown_as_written() {
        assert_eq!(Version::parse("3.10.8").numbers, (3, 10, 8));
        assert_eq!(Version::parse("4.3.0-rc.1").numbers, (4, 3, 0));
        assert_eq!(Version::parse("").numbers, (0, 0, 0));
        let packaged = [
            ("3.13.7+x", (3, 13, 7)),
            ("3.13.7+17.g1a2b", (3, 13, 7)),
            ("4.1.0-rc.2", (4, 1, 0)),
            ("4.0.5-1.el9", (4, 0, 5)),
            ("3.8.9+rc", (3, 8, 9)),
            ("3.12.1~rc2", (3, 12, 1)),
            // The packager's number is not a patch release.
            ("3.13-2.el9", (3, 13, 0)),
        ];
        for (text, numbers) in packaged {
            assert_eq!(Version::parse(text).numbers, numbers, "{text}");
            assert_eq!(Version::parse(text).to_string(), text);
        }
        assert!(Version::parse("3.10.8").numbers > Version::parse("3.9.27").numbers);
        assert_eq!(Version::parse("4.3.0-rc.1").to_string(), "4.3.0-rc.1");
    }
}
