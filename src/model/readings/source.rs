//! Owns the kinds of query, each with the type of its answer. To add a source, this file, `table` and
//! `readings` are the only ones of `model` to change.

use crate::clients::activity::ClientActivity;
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
use crate::definitions::limits::LimitReport;
use crate::definitions::links::LinkReport;
use crate::definitions::resource::ResourcePage;
use crate::definitions::vhost::VhostReport;
use crate::haproxy::counters::Counters;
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
use crate::logs::lines::LogPage;
use crate::metrics::flow::FlowReport;
use crate::metrics::usage::UsageReport;
use crate::name::{NodeName, VhostName};
use crate::queues::depths::Sweep;
use crate::queues::replicas::{ReplicaFolder, ReplicaReport};
use crate::queues::report::QueueReport;
use crate::queues::row::QueuePage;
use crate::queues::streams::StreamReport;
use crate::text::Shown;
use crate::vip::capture::Advert;
use crate::vip::vrrp::VrrpReport;
use serde::{Deserialize, Serialize};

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
    Boot(BootReport),
    /// What keeps clients out of a host's running programs, over SSH.
    Admission(AdmissionReport),
    /// A handshake with each TLS listener of a host, over SSH.
    Certificates(Vec<TlsListener>),
    /// Some fields of one object of the management API.
    Object(ObjectReport),
    /// Exchanges, bindings, users and permissions.
    Catalog(crate::definitions::catalog::Catalog),
    /// The consumers, and the applications of the connections.
    Subscriptions(crate::clients::applications::Subscriptions),
    /// Whether a slow broker still sends data, and what it waits for, over SSH.
    Load(LoadReport),
    /// The clients behind a load balancer's connections, from its runtime socket.
    Sessions(crate::haproxy::sessions::Sessions),
    /// The publishers and stream readers of one node, by `rabbitmqctl` over SSH.
    Publishers(ClientActivity),
    /// Those of the stream protocol, from `/api/stream`.
    StreamClients(ClientActivity),
    /// The publishers of the busiest exchanges, if the brokers keep detailed rates.
    DetailedRates(ClientActivity),
    /// Whether the ports of a host accept clients, tried from here without a login.
    Listeners(ListenerReport),
    /// The work and the memory of clients and queues; with SSH, of all Erlang processes.
    Usage(Box<UsageReport>),
    /// An AMQP greeting of each server of a load balancer, from its host.
    ServerGreetings(Vec<crate::ServerGreeting>),
}
