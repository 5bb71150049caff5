//! Owns the kinds of query, each with the type of its answer. To add a source, this file, `table` and
//! `readings` are the only ones of `model` to change.

pub mod admission;
pub mod adverts;
pub mod boot;
pub mod config_check;
pub mod config_files;
pub mod cookie;
pub mod files;
mod firewall;
pub mod listeners;
pub mod load;
pub mod logs;
pub mod machine;
pub mod packages;
mod readings;
mod running_nodes;
pub mod sessions;
pub mod settings;
mod spec;
pub mod start_report;
mod table;
mod usual;

pub use readings::Readings;
pub use spec::{Cost, Demand, Pace, Scope, Script, SourceSpec, System};

use super::alarm::Alarm;
use super::api_object::ObjectReport;
use super::broker::{
    ApiUser, BrokerReport, InsideReport, MessageTotals, MetadataStoreReport, NodeStatus, Policy,
    PolicyView, QueuePage,
};
use super::connections::{ChannelPage, ConnectionPage};
use super::data_directory::DataReport;
use super::firewall::FirewallReport;
use super::haproxy_stats::BalancerReport;
use super::impact::QuorumVerdict;
use super::log::LogPage;
use super::name::VhostName;
use super::queue::depths::Sweep;
use super::queue::report::QueueReport;
use super::refused_logins::Refused;
use super::replicas::{ReplicaFolder, ReplicaReport};
use super::resource::ResourcePage;
use super::services::{AddressReport, CanaryReport, NameReport, ServiceReport};
use super::shutdown::NodeFiles;
use super::streams::StreamReport;
use super::sudo::Sudoer;
use super::text::Shown;
use super::vhost::VhostReport;
use super::vrrp::VrrpReport;
use crate::model::definitions::Definitions;
use crate::model::flow::FlowReport;
use crate::model::haproxy_counters::Counters;
use crate::model::limits::LimitReport;
use crate::model::links::LinkReport;
use crate::model::name::NodeName;
use crate::model::node_release::{DataSpace, NodeRelease};
use adverts::Advert;
use config_check::ConfigCheck;
use config_files::ConfigFiles;
use cookie::CookieReport;
use machine::MachineReport;
use packages::PackageReport;
use serde::{Deserialize, Serialize};
use settings::SettingsReport;
use start_report::StartReport;
use table::SOURCES;

/// The answer of a source. Without its content it is the kind of query, `SourceKind`.
#[derive(
    Debug, Clone, PartialEq, Serialize, Deserialize, strum::EnumDiscriminants, strum::EnumTryAs,
)]
#[serde(rename_all = "snake_case")]
#[strum_discriminants(
    name(SourceKind),
    doc = "What is asked: a row of the table of sources.",
    derive(
        PartialOrd,
        Ord,
        Hash,
        Serialize,
        Deserialize,
        strum::Display,
        strum::EnumCount,
        strum::EnumIter
    ),
    serde(rename_all = "snake_case"),
    strum(serialize_all = "snake_case")
)]
pub enum Payload {
    /// One node's own view of the cluster: `/api/overview` without statistics, and `/api/nodes`.
    Management(BrokerReport),
    /// Message totals and rates: `/api/overview` with statistics.
    Totals(MessageTotals),
    /// Mnesia or Khepri, from `/api/feature-flags`.
    MetadataStore(MetadataStoreReport),
    /// Every alarm in force in the cluster, from `/api/health/checks/alarms`.
    Alarms(Vec<Alarm>),
    /// Everything from `/api/queues`.
    Queues(QueuePage),
    /// How many messages each queue has, from the Prometheus plugin or else from `/api/queues`.
    Depths(Sweep),
    /// All metrics of a very long queue list, from `/api/queues` with statistics.
    Statistics(QueuePage),
    /// The queues on screen out of very many, each from `/api/queues/VHOST/NAME`.
    OnScreen(QueuePage),
    /// One queue with its consumers and bindings, from `/api/queues/VHOST/NAME`.
    Queue(Box<QueueReport>),
    /// A node's memory use and plugins, from `/api/nodes/NAME?memory=true`.
    Inside(InsideReport),
    /// All exchanges, or all of another kind that is only listed.
    Resources(ResourcePage),
    /// Everything from `/api/connections`.
    Connections(ConnectionPage),
    /// Everything from `/api/channels`.
    Channels(ChannelPage),
    /// `/api/policies`.
    Policies(Vec<Policy>),
    /// `/api/operator-policies`.
    OperatorPolicies(Vec<Policy>),
    /// What the configured user may do, from `/api/whoami`.
    User(ApiUser),
    /// The logins that a node has refused, from `/api/auth/attempts/NODE`.
    Logins(Refused),
    /// What `sudo` lets our login run, over SSH.
    Sudo(Sudoer),
    /// The VRRP adverts that a host sent and received within two seconds, over SSH.
    Adverts(Vec<Advert>),
    /// Features in use that a later release removes, from `/api/deprecated-features/used` (3.13+).
    Deprecated(Vec<Shown>),
    /// Which policies a node knows, and which of them are in force on its queues.
    PolicyView(PolicyView),
    /// Whether stopping the node that answered would lose a quorum, from
    /// `/api/health/checks/node-is-quorum-critical`.
    QuorumCritical(QuorumVerdict),
    /// Virtual hosts that are not running on the node that answered, although the node runs, from
    /// `/api/health/checks/virtual-hosts`.
    VirtualHosts(Vec<VhostName>),
    /// What the node itself reports about its cluster, by `rabbitmqctl` over SSH.
    NodeStatus(NodeStatus),
    /// The members that the node itself knows, and what it holds, by `rabbitmqctl` over SSH.
    Contents(NodeStatus),
    /// What the node left on its host's disk, over SSH: which members ran when it stopped, its
    /// members, its release and store, and what its log says about its start.
    NodeFiles(NodeFiles),
    /// HAProxy's statistics, over HTTP or its runtime socket.
    Haproxy(BalancerReport),
    /// Whether the statistics page of a HAProxy without a socket accepts commands (`stats admin`).
    StatsAdmin(bool),
    /// The host's addresses, streamed over SSH.
    Vip(AddressReport),
    /// systemd units and epmd registrations, over SSH.
    Services(ServiceReport),
    /// Whether keepalived runs, its configuration and its links, over SSH.
    Keepalived(VrrpReport),
    /// An AMQP handshake through the VIP or a load balancer.
    Canary(CanaryReport),
    /// An AMQP handshake with a broker itself.
    DirectCanary(CanaryReport),
    /// The addresses to which a host resolves the others, and whether it reaches their ports, over SSH.
    Names(NameReport),
    /// Whether the Erlang cookies are equal, over SSH; never the cookies themselves.
    Cookie(CookieReport),
    /// Where the node keeps its data and who uses it, over SSH.
    Data(DataReport),
    /// Load, memory, disks, clock, versions and enabled services of a host, over SSH.
    Machine(MachineReport),
    /// What the package manager of a host has installed, and could install, over SSH.
    Packages(PackageReport),
    /// The firewall of a host and its rules, over SSH.
    Firewall(FirewallReport),
    /// Whether HAProxy and keepalived would start with the files that they have now, over SSH.
    ConfigCheck(ConfigCheck),
    /// The configuration files of a host without their secrets, over SSH.
    ConfigFiles(ConfigFiles),
    /// What decides how the programs of a host start, without secrets, over SSH.
    Settings(SettingsReport),
    /// A host's new log entries since the last poll, over SSH.
    Logs(LogPage),
    /// The queues, exchanges and bindings of one virtual host.
    Vhost(VhostReport),
    /// The replicas of streams and the members of their coordinator, by `rabbitmqctl` over SSH.
    Streams(StreamReport),
    /// The brokers' samples of the last minutes: queues, rates, churn and disks.
    Flow(Box<FlowReport>),
    /// Shovels and federation links.
    Links(LinkReport),
    /// The connection limits of virtual hosts and users.
    Limits(LimitReport),
    /// The cluster's definitions, without their secrets.
    Definitions(Definitions),
    /// HAProxy's counts of errors and failed checks.
    HaproxyCounters(Counters),
    /// The names of the nodes that really run on a host, over SSH.
    RunningNodes(Vec<NodeName>),
    /// What a node says about its release.
    NodeRelease(NodeRelease),
    /// The room for a copy of a node's data.
    DataSpace(DataSpace),
    /// The state of every replica of every quorum queue, by `rabbitmqctl` over SSH.
    Replicas(ReplicaReport),
    /// Where a node keeps those replicas.
    ReplicaFolder(ReplicaFolder),
    /// Why the programs of a host that do not run have failed, over SSH.
    StartFailure(StartReport),
    /// What would keep the broker of a host from starting, over SSH.
    StartCheck(StartReport),
    /// The limits and definitions that the broker of a host applies when it starts, over SSH.
    Boot(boot::BootReport),
    /// What keeps clients out of a host's running programs, over SSH.
    Admission(admission::AdmissionReport),
    /// A handshake with each TLS listener of a host, over SSH.
    Certificates(Vec<admission::tls::TlsListener>),
    /// Some fields of one object of the management API.
    Object(ObjectReport),
    /// Exchanges, bindings, users and permissions.
    Catalog(crate::model::catalog::Catalog),
    /// The consumers, and the applications of the connections.
    Subscriptions(crate::model::applications::Subscriptions),
    /// Whether a slow broker still sends data, and what it waits for, over SSH.
    Load(load::LoadReport),
    /// The clients behind a load balancer's connections, from its runtime socket.
    Sessions(sessions::Sessions),
    /// The publishers and stream readers of one node, by `rabbitmqctl` over SSH.
    Publishers(super::activity::Activity),
    /// Those of the stream protocol, from `/api/stream`.
    StreamClients(super::activity::Activity),
    /// The publishers of the busiest exchanges, if the brokers keep detailed rates.
    DetailedRates(super::activity::Activity),
    /// Whether the ports of a host accept clients, tried from here without a login.
    Listeners(listeners::ListenerReport),
    /// The work and the memory of clients and queues; with SSH, of all Erlang processes.
    Usage(Box<super::usage::UsageReport>),
}
