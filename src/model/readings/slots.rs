//! Owns the place in the model of each source's latest answer.

use super::reading::{ByHost, OfFew, Reading};
use crate::changes::change_log::ChangeLog;
use crate::clients::activity::ClientActivity;
use crate::clients::applications::Subscriptions;
use crate::clients::connections::{ChannelPage, ConnectionPage};
use crate::cluster::alarm::Alarm;
use crate::cluster::broker::{
    ApiUser, BrokerReport, InsideReport, MessageTotals, MetadataStoreReport, NodeStatus, Policy,
    PolicyView,
};
use crate::cluster::data_directory::DataReport;
use crate::cluster::majority::QuorumVerdict;
use crate::cluster::node_release::{DataSpace, NodeRelease};
use crate::cluster::refused_logins::Refused;
use crate::cluster::shutdown::NodeFiles;
use crate::definitions::Definitions;
use crate::definitions::api_object::ObjectReport;
use crate::definitions::catalog::Catalog;
use crate::definitions::limits::LimitReport;
use crate::definitions::links::LinkReport;
use crate::definitions::resource::ResourcePage;
use crate::definitions::vhost::VhostReport;
use crate::haproxy::counters::Counters;
use crate::haproxy::sessions::Sessions;
use crate::haproxy::stats::BalancerReport;
use crate::hosts::admission::AdmissionReport;
use crate::hosts::admission::tls::TlsListener;
use crate::hosts::boot::BootReport;
use crate::hosts::config_check::ConfigCheck;
use crate::hosts::config_files::ConfigFiles;
use crate::hosts::cookie::CookieReport;
use crate::hosts::firewall::FirewallReport;
use crate::hosts::listeners::ListenerReport;
use crate::hosts::load::LoadReport;
use crate::hosts::machine::MachineReport;
use crate::hosts::packages::PackageReport;
use crate::hosts::services::{AddressReport, CanaryReport, NameReport, ServiceReport};
use crate::hosts::settings::SettingsReport;
use crate::hosts::start_report::StartReport;
use crate::hosts::sudo::Sudoer;
use crate::logs::client_errors::GivenLog;
use crate::logs::lines::Logs;
use crate::metrics::flow::FlowReport;
use crate::metrics::usage::UsageReport;
use crate::name::{NodeName, QueueName, VhostName};
use crate::queues::depths::SweptBy;
use crate::queues::drain::Reported;
use crate::queues::replicas::{ReplicaFolder, ReplicaReport};
use crate::queues::report::QueueReport;
use crate::queues::row::{BacklogReason, QueuePage};
use crate::queues::streams::StreamReport;
use crate::text::Shown;
use crate::vip::capture::Advert;
use crate::vip::vrrp::VrrpReport;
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
    pub backlogs: BTreeMap<(VhostName, QueueName), BacklogReason>,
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
    /// The list-only resources of the most recently viewed kinds; the access panes show three.
    pub resources: OfFew<ResourcePage, 3>,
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
    pub boots: ByHost<BootReport>,
    /// The startup settings of each host's programs.
    pub settings: ByHost<SettingsReport>,
    /// The logs of all hosts, as of when they were last viewed.
    pub logs: Logs,
    /// The virtual hosts whose messages a plan or a run follows.
    pub vhost: OfFew<VhostReport, 64>,
    /// The brokers' samples of the last minutes: queues, rates, churn and disks.
    pub flow: Reading<Box<FlowReport>>,
    /// The queues that were lately reported as not draining.
    pub(crate) undrained: Reported,
    /// What keeps clients out of each host's running programs.
    pub admissions: ByHost<AdmissionReport>,
    /// What has changed between the readings.
    pub changes: ChangeLog,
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
    /// What the servers of each load balancer answered to a greeting.
    pub server_greetings: ByHost<Vec<crate::ServerGreeting>>,
    /// The names of the nodes that really run on a host, over SSH.
    pub running_nodes: ByHost<Vec<NodeName>>,
    /// What a node says about its release.
    pub node_releases: ByHost<NodeRelease>,
    /// The room for a copy of a node's data.
    pub data_spaces: ByHost<DataSpace>,
    /// The objects that prove requests.
    pub objects: OfFew<ObjectReport, 64>,
    /// Exchanges, bindings, users and permissions.
    pub catalog: Reading<Catalog>,
    /// The consumers, and the applications of the connections.
    pub subscriptions: Reading<Subscriptions>,
    /// The load of the members that answer slowly.
    pub loads: ByHost<LoadReport>,
    /// The clients behind each load balancer's connections.
    pub sessions: ByHost<Sessions>,
    /// The publishers and stream readers of each node.
    pub(crate) publishers: ByHost<ClientActivity>,
    /// Those of the stream protocol.
    pub stream_clients: Reading<ClientActivity>,
    /// The publishers of the busiest exchanges.
    pub(crate) detailed_rates: Reading<ClientActivity>,
    /// Who uses the brokers.
    pub usage: Reading<Box<UsageReport>>,
    /// Whether the ports of each host accept clients.
    pub ports: ByHost<ListenerReport>,
}
