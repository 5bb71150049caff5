//! Owns the place in the model of each source's latest answer.

use super::admission::AdmissionReport;
use super::admission::tls::TlsListener;
use super::adverts::Advert;
use super::config_check::ConfigCheck;
use super::config_files::ConfigFiles;
use super::cookie::CookieReport;
use super::machine::MachineReport;
use super::packages::PackageReport;
use super::settings::SettingsReport;
use super::start_report::StartReport;
use crate::model::activity::Activity;
use crate::model::alarm::Alarm;
use crate::model::api_object::ObjectReport;
use crate::model::broker::{
    ApiUser, Backlog, BrokerReport, InsideReport, MessageTotals, MetadataStoreReport, NodeStatus,
    Policy, PolicyView, QueuePage,
};
use crate::model::client_errors::GivenLog;
use crate::model::connections::{ChannelPage, ConnectionPage};
use crate::model::data_directory::DataReport;
use crate::model::definitions::Definitions;
use crate::model::firewall::FirewallReport;
use crate::model::flow::FlowReport;
use crate::model::haproxy_counters::Counters;
use crate::model::haproxy_stats::BalancerReport;
use crate::model::impact::QuorumVerdict;
use crate::model::limits::LimitReport;
use crate::model::links::LinkReport;
use crate::model::log::Logs;
use crate::model::name::{NodeName, QueueName, VhostName};
use crate::model::node_release::{DataSpace, NodeRelease};
use crate::model::queue::depths::SweptBy;
use crate::model::queue::report::QueueReport;
use crate::model::reading::{ByHost, OfFew, Reading};
use crate::model::refused_logins::Refused;
use crate::model::replicas::{ReplicaFolder, ReplicaReport};
use crate::model::resource::ResourcePage;
use crate::model::services::{AddressReport, CanaryReport, NameReport, ServiceReport};
use crate::model::shutdown::NodeFiles;
use crate::model::streams::StreamReport;
use crate::model::sudo::Sudoer;
use crate::model::text::Shown;
use crate::model::vhost::VhostReport;
use crate::model::vrrp::VrrpReport;
use std::collections::BTreeMap;

/// The latest answer to every query: one per host, or one for the whole cluster.
#[derive(Debug, Clone, Default)]
pub struct Readings {
    /// Each node's own view of the cluster.
    pub brokers: ByHost<BrokerReport>,
    /// Message totals.
    pub totals: Reading<MessageTotals>,
    /// Metadata store.
    pub metadata_store: Reading<MetadataStoreReport>,
    /// Alarms anywhere in the cluster.
    pub alarm_check: Reading<Vec<Alarm>>,
    /// The queues.
    pub queues: Reading<QueuePage>,
    /// Whether no listed queue has a problem. Cached, because findings are computed many times per list.
    pub queues_are_well: bool,
    /// How many working queues of a very long list the last sweep did not cover.
    pub queues_uncounted: usize,
    /// The queues that are deserted or stalled, by the brokers' last samples.
    pub backlogs: BTreeMap<(VhostName, QueueName), Backlog>,
    /// Whether there are too many queues to keep all their metrics up to date.
    pub counts_apart: bool,
    /// Where the latest on-demand message count of a very long queue list came from.
    pub depths: Reading<SweptBy>,
    /// Where the latest on-demand count of their other metrics came from.
    pub statistics: Reading<SweptBy>,
    /// The queues that were last on screen, out of very many.
    pub on_screen: Reading<QueuePage>,
    /// The queues most recently viewed or changed.
    pub queue: OfFew<Box<QueueReport>, 64>,
    /// The details of each node that was selected.
    pub inside: OfFew<InsideReport, 1>,
    /// The list-only resources of the most recently viewed kind.
    pub resources: OfFew<ResourcePage, 1>,
    /// The connections, as of when they were last viewed.
    pub connections: Reading<ConnectionPage>,
    /// The channels, as of when they were last viewed.
    pub channels: Reading<ChannelPage>,
    /// Policies.
    pub policies: Reading<Vec<Policy>>,
    /// Operator policies.
    pub operator_policies: Reading<Vec<Policy>>,
    /// The configured user.
    pub user: Reading<ApiUser>,
    /// The logins that each node has refused since its start.
    pub logins: ByHost<Refused>,
    /// The rights of our login on each host that needs `sudo`.
    pub sudoers: ByHost<Sudoer>,
    /// The adverts that each host sent and received.
    pub adverts: ByHost<Vec<Advert>>,
    /// Features in use that a later release removes.
    pub deprecated: Reading<Vec<Shown>>,
    /// What each node reports about policies and queues.
    pub policy_views: ByHost<PolicyView>,
    /// Whether stopping a node would lose a quorum, judged by that node.
    pub quorum: ByHost<QuorumVerdict>,
    /// Virtual hosts that are down on a running node.
    pub vhosts_down: ByHost<Vec<VhostName>>,
    /// What a node reports about its cluster over SSH.
    pub statuses: ByHost<NodeStatus>,
    /// The members that a node itself knows, and what it holds.
    pub contents: ByHost<NodeStatus>,
    /// The streams and their coordinator, as each node sees them.
    pub streams: ByHost<StreamReport>,
    /// The replicas of quorum queues, as each node sees them.
    pub(crate) replicas: ByHost<ReplicaReport>,
    /// Where each node keeps its replicas.
    pub replica_folders: ByHost<ReplicaFolder>,
    /// What a node left on its host's disk.
    pub files: ByHost<NodeFiles>,
    /// HAProxy.
    pub balancers: ByHost<BalancerReport>,
    /// Whether each statistics page accepts commands.
    pub stats_admin: ByHost<bool>,
    /// Addresses.
    pub addresses: ByHost<AddressReport>,
    /// Services.
    pub services: ByHost<ServiceReport>,
    /// keepalived.
    pub vrrp: ByHost<VrrpReport>,
    /// AMQP handshakes, by the host that they went through.
    pub canaries: ByHost<CanaryReport>,
    /// AMQP handshakes with the broker of each host itself.
    pub direct_canaries: ByHost<CanaryReport>,
    /// How each host resolves and reaches the others.
    pub names: ByHost<NameReport>,
    /// What may be known about each host's Erlang cookie.
    pub cookies: ByHost<CookieReport>,
    /// The data directory of each host's node.
    pub data: ByHost<DataReport>,
    /// What each host reports about itself.
    pub machines: ByHost<MachineReport>,
    /// What the package manager of each host says.
    pub packages: ByHost<PackageReport>,
    /// The firewall of each host.
    pub firewalls: ByHost<FirewallReport>,
    /// What HAProxy and keepalived on each host say about their files.
    pub config_checks: ByHost<ConfigCheck>,
    /// The configuration files of each host.
    pub config_files: ByHost<ConfigFiles>,
    /// Why the programs of each host that do not run have failed.
    pub(crate) start_failures: ByHost<StartReport>,
    /// What would keep the broker of each host from starting.
    pub start_checks: ByHost<StartReport>,
    /// What the broker of each host applies when it starts.
    pub boots: ByHost<super::boot::BootReport>,
    /// The startup settings of each host's programs.
    pub settings: ByHost<SettingsReport>,
    /// The logs of all hosts, as of when they were last viewed.
    pub logs: Logs,
    /// The virtual hosts whose messages a plan or a run follows.
    pub vhost: OfFew<VhostReport, 64>,
    /// The brokers' samples of the last minutes: queues, rates, churn and disks.
    pub flow: Reading<Box<FlowReport>>,
    /// The queues that were lately reported as not draining.
    pub(crate) undrained: crate::model::queue::drain::Reported,
    /// What keeps clients out of each host's running programs.
    pub admissions: ByHost<AdmissionReport>,
    /// What has changed between the readings.
    pub changes: crate::model::change_log::ChangeLog,
    /// What happened before the console was started.
    pub chronicle: Option<std::sync::Arc<crate::model::incidents::Chronicle>>,
    /// The operator's time zone, for plans.
    pub zone: Option<jiff::tz::TimeZone>,
    /// The logs of `check --broker-log`.
    pub given_logs: Vec<GivenLog>,
    /// The TLS listeners of each host, after a handshake.
    pub(crate) certificates: ByHost<Vec<TlsListener>>,
    /// Shovels and federation links.
    pub links: Reading<LinkReport>,
    /// The connection limits of virtual hosts and users.
    pub(crate) limits: Reading<LimitReport>,
    /// The cluster's definitions, without their secrets.
    pub definitions: Reading<Definitions>,
    /// HAProxy's counts of errors and failed checks.
    pub counters: ByHost<Counters>,
    /// The names of the nodes that really run on a host, over SSH.
    pub running_nodes: ByHost<Vec<NodeName>>,
    /// What a node says about its release.
    pub node_releases: ByHost<NodeRelease>,
    /// The room for a copy of a node's data.
    pub data_spaces: ByHost<DataSpace>,
    /// The objects that prove requests.
    pub objects: OfFew<ObjectReport, 64>,
    /// Exchanges, bindings, users and permissions.
    pub catalog: Reading<crate::model::catalog::Catalog>,
    /// The consumers, and the applications of the connections.
    pub subscriptions: Reading<crate::model::applications::Subscriptions>,
    /// The load of the members that answer slowly.
    pub loads: ByHost<super::load::LoadReport>,
    /// The clients behind each load balancer's connections.
    pub sessions: ByHost<super::sessions::Sessions>,
    /// The publishers and stream readers of each node.
    pub(crate) publishers: ByHost<Activity>,
    /// Those of the stream protocol.
    pub stream_clients: Reading<Activity>,
    /// The publishers of the busiest exchanges.
    pub(crate) detailed_rates: Reading<Activity>,
    /// Who uses the brokers.
    pub usage: Reading<Box<crate::model::usage::UsageReport>>,
    /// Whether the ports of each host accept clients.
    pub ports: ByHost<super::listeners::ListenerReport>,
}
