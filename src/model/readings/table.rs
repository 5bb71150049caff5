//! Owns the table of sources: one row for each kind of query, with its cadence and its place in the
//! model.

use super::source::{Payload, SourceKind};
use super::spec::{Cost, Demand, Scope, Script, SourceSpec, System};
use super::usual::{CANARY, CLIENTS, CLUSTER, DAEMONS, FILES, NODE, SSH, THING, secs};
use crate::clients::activity::ClientActivity;
use crate::cluster::node_release::DataSpace;
use crate::haproxy::greetings;
use crate::haproxy::sessions;
use crate::hosts::{
    admission, boot, config_check, config_files, cookie, firewall_rules, listeners, load, machine,
    node_files, packages, running_nodes, settings, start_report,
};
use crate::logs::reader;
use crate::queues::replicas::ReplicaFolder;
use rmqtop_scripts::read::{DATA_SPACE, REPLICA_FOLDER};
use strum::EnumCount;

/// Every source; add new ones here.
#[rustfmt::skip]
pub(super) static SOURCES: [SourceSpec; SourceKind::COUNT] = [
    admission::ADMISSION_ROW,
    admission::CERTIFICATES_ROW,
    listeners::ROW,
    boot::ROW,
    load::ROW,
    sessions::ROW,
    greetings::ROW,
    SourceSpec {
        kind: SourceKind::Usage, interval: secs(15), resting: Some(secs(30)), fresh: secs(120),
        keep: |known, seen| seen.keep(&mut known.usage, Payload::try_as_usage),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Publishers, demand: Demand::Looking, interval: secs(20), resting: Some(secs(60)),
        limit: secs(30), fresh: secs(90), silence: None,
        keep: |known, seen| ClientActivity::keep(known.publishers.entry(seen.source.host.clone()).or_default(), seen, Payload::try_as_publishers),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::StreamClients, interval: secs(10), fresh: secs(150),
        keep: |known, seen| ClientActivity::keep(&mut known.stream_clients, seen, Payload::try_as_stream_clients),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::DetailedRates, interval: secs(20),
        keep: |known, seen| ClientActivity::keep(&mut known.detailed_rates, seen, Payload::try_as_detailed_rates),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Management, demand: Demand::Always, interval: secs(5), silence: Some(System::Api),
        keep: |known, seen| seen.keep(&mut known.brokers, Payload::try_as_management),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::Totals, interval: secs(5), fresh: secs(30),
        keep: |known, seen| seen.keep(&mut known.totals, Payload::try_as_totals),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::MetadataStore, resting: Some(secs(120)),
        keep: |known, seen| seen.keep(&mut known.metadata_store, Payload::try_as_metadata_store),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::Alarms, interval: secs(15), resting: Some(secs(30)), fresh: secs(45),
        keep: |known, seen| seen.keep(&mut known.alarm_check, Payload::try_as_alarms),
        ..CLUSTER
    },
    // 100,000 queues are 30 MB.
    // Long lists are polled rarely, to spare the broker: see `Readings::spec_of`.
    SourceSpec {
        kind: SourceKind::Queues, cost: Cost::Listing, interval: secs(3), resting: Some(secs(5)), limit: secs(25), fresh: secs(75),
        keep: |known, seen| known.keep_queues(seen),
        ..CLUSTER
    },
    // Without Prometheus every queue is queried: 11 s for 100,000 (`rabbit_mgmt_db:collect_info_all`).
    SourceSpec {
        kind: SourceKind::Depths, interval: secs(30), limit: secs(60), fresh: secs(300),
        keep: |known, seen| known.keep_depths(seen),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Statistics, interval: secs(60), limit: secs(120), fresh: secs(1200),
        keep: |known, seen| known.keep_statistics(seen),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::OnScreen,
        keep: |known, seen| seen.keep(&mut known.on_screen, Payload::try_as_on_screen),
        ..THING
    },
    SourceSpec {
        kind: SourceKind::Queue,
        keep: |known, seen| seen.keep(&mut known.queue, Payload::try_as_queue),
        ..THING
    },
    SourceSpec {
        kind: SourceKind::Inside, interval: secs(15), fresh: secs(60),
        keep: |known, seen| { known.inside.keep_all(); seen.keep(&mut known.inside, Payload::try_as_inside); },
        ..THING
    },
    // Their pane says why it is empty: some need a plugin, and some a user who may change things.
    SourceSpec {
        kind: SourceKind::Resources, scope: Scope::Thing, interval: secs(15), silence: None,
        keep: |known, seen| seen.keep(&mut known.resources, Payload::try_as_resources),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Connections,
        keep: |known, seen| seen.keep(&mut known.connections, Payload::try_as_connections),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Channels,
        keep: |known, seen| seen.keep(&mut known.channels, Payload::try_as_channels),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Policies,
        keep: |known, seen| seen.keep(&mut known.policies, Payload::try_as_policies),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::OperatorPolicies, demand: Demand::Watchers, silence: None,
        keep: |known, seen| seen.keep(&mut known.operator_policies, Payload::try_as_operator_policies),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::User, demand: Demand::Watchers, silence: None,
        keep: |known, seen| seen.keep(&mut known.user, Payload::try_as_user),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::Logins, demand: Demand::Watchers, interval: secs(30), resting: Some(secs(60)), fresh: secs(90),
        keep: |known, seen| seen.keep(&mut known.logins, Payload::try_as_logins),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::Sudo, demand: Demand::Watchers, cost: Cost::Little, interval: secs(300), fresh: secs(900),
        keep: |known, seen| seen.keep(&mut known.sudoers, Payload::try_as_sudo),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::Adverts, scope: Scope::Keepalived, demand: Demand::Looking, script: None,
        keep: |known, seen| seen.keep(&mut known.adverts, Payload::try_as_adverts),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::Deprecated, demand: Demand::Runbooks, silence: None,
        keep: |known, seen| seen.keep(&mut known.deprecated, Payload::try_as_deprecated),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::PolicyView, cost: Cost::Listing, limit: secs(25), fresh: secs(40),
        keep: |known, seen| seen.keep(&mut known.policy_views, Payload::try_as_policy_view),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::QuorumCritical, demand: Demand::Plans,
        keep: |known, seen| seen.keep(&mut known.quorum, Payload::try_as_quorum_critical),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::VirtualHosts, demand: Demand::Watchers, interval: secs(30), limit: secs(25), fresh: secs(45),
        keep: |known, seen| seen.keep(&mut known.vhosts_down, Payload::try_as_virtual_hosts),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::NodeStatus, limit: secs(30), silence: Some(System::Node),
        keep: |known, seen| seen.keep(&mut known.statuses, Payload::try_as_node_status),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Contents, limit: secs(30), silence: None,
        keep: |known, seen| seen.keep(&mut known.contents, Payload::try_as_contents),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::NodeFiles, script: Some(node_files::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.files, Payload::try_as_node_files),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Haproxy, scope: Scope::Balancer, demand: Demand::Always, interval: secs(3), limit: secs(8), fresh: secs(10), silence: Some(System::Haproxy),
        keep: |known, seen| seen.keep(&mut known.balancers, Payload::try_as_haproxy),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::StatsAdmin, scope: Scope::Balancer, demand: Demand::Plans, fresh: secs(40),
        keep: |known, seen| seen.keep(&mut known.stats_admin, Payload::try_as_stats_admin),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::Vip, scope: Scope::Address, demand: Demand::Always, cost: Cost::Little, interval: secs(1), limit: secs(4), fresh: secs(8),
        keep: |known, seen| seen.keep(&mut known.addresses, Payload::try_as_vip),
        ..SSH
    },
    // The broker, HAProxy and keepalived are each polled themselves.
    SourceSpec {
        kind: SourceKind::Services, scope: Scope::Host, resting: Some(secs(30)),
        keep: |known, seen| seen.keep(&mut known.services, Payload::try_as_services),
        ..DAEMONS
    },
    SourceSpec {
        kind: SourceKind::Keepalived, scope: Scope::Keepalived, resting: Some(secs(20)),
        keep: |known, seen| seen.keep(&mut known.vrrp, Payload::try_as_keepalived),
        ..DAEMONS
    },
    SourceSpec {
        kind: SourceKind::Canary,
        keep: |known, seen| seen.keep(&mut known.canaries, Payload::try_as_canary),
        ..CANARY
    },
    SourceSpec {
        kind: SourceKind::DirectCanary, silence: Some(System::Broker),
        keep: |known, seen| seen.keep(&mut known.direct_canaries, Payload::try_as_direct_canary),
        ..CANARY
    },
    SourceSpec {
        kind: SourceKind::Names, scope: Scope::Host, demand: Demand::Looking, interval: secs(30),
        keep: |known, seen| seen.keep(&mut known.names, Payload::try_as_names),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Cookie, demand: Demand::Looking, interval: secs(30), script: Some(cookie::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.cookies, Payload::try_as_cookie),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Data,
        keep: |known, seen| seen.keep(&mut known.data, Payload::try_as_data),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Machine, scope: Scope::Host, demand: Demand::Looking, cost: Cost::Little, interval: secs(10), fresh: secs(40), script: Some(machine::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.machines, Payload::try_as_machine),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Packages, limit: secs(30), script: Some(packages::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.packages, Payload::try_as_packages),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::Firewall, script: Some(firewall_rules::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.firewalls, Payload::try_as_firewall),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::ConfigCheck, demand: Demand::Looking, script: Some(config_check::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.config_checks, Payload::try_as_config_check),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::ConfigFiles, demand: Demand::Looking, interval: secs(30), script: Some(config_files::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.config_files, Payload::try_as_config_files),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::Settings, demand: Demand::Looking, interval: secs(30), script: Some(settings::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.settings, Payload::try_as_settings),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::Logs, scope: Scope::Host, demand: Demand::Looking, cost: Cost::Little, interval: secs(2), script: Some(reader::SCRIPT),
        keep: |known, seen| known.logs.keep(seen),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Vhost, scope: Scope::Thing,
        keep: |known, seen| seen.keep(&mut known.vhost, Payload::try_as_vhost),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Streams, demand: Demand::Looking, interval: secs(120), limit: secs(15), fresh: secs(240), silence: None,
        keep: |known, seen| seen.keep(&mut known.streams, Payload::try_as_streams),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Flow, demand: Demand::Watchers, interval: secs(30), fresh: secs(180),
        keep: |known, seen| seen.keep(&mut known.flow, Payload::try_as_flow),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Links, demand: Demand::Watchers, interval: secs(30), resting: Some(secs(60)), fresh: secs(90), silence: None,
        keep: |known, seen| seen.keep(&mut known.links, Payload::try_as_links),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::Limits, demand: Demand::Looking, silence: None,
        keep: |known, seen| seen.keep(&mut known.limits, Payload::try_as_limits),
        ..CLUSTER
    },
    SourceSpec {
        kind: SourceKind::Definitions, demand: Demand::Runbooks,
        keep: |known, seen| seen.keep(&mut known.definitions, Payload::try_as_definitions),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::HaproxyCounters, scope: Scope::Balancer, demand: Demand::Watchers,
        resting: Some(secs(30)), fresh: secs(75),
        keep: |known, seen| seen.keep(&mut known.counters, Payload::try_as_haproxy_counters),
        ..NODE
    },
    SourceSpec {
        kind: SourceKind::RunningNodes, demand: Demand::Looking, cost: Cost::Little, silence: None,
        script: Some(running_nodes::SCRIPT),
        keep: |known, seen| seen.keep(&mut known.running_nodes, Payload::try_as_running_nodes),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::NodeRelease, limit: secs(15), fresh: secs(60), silence: None,
        keep: |known, seen| seen.keep(&mut known.node_releases, Payload::try_as_node_release),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::DataSpace, limit: secs(60), fresh: secs(120), silence: None,
        script: Some(Script { text: DATA_SPACE, read: |text| DataSpace::parse(text).map(Payload::DataSpace) }),
        keep: |known, seen| seen.keep(&mut known.data_spaces, Payload::try_as_data_space),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::Replicas, demand: Demand::Looking, interval: secs(30), limit: secs(30), fresh: secs(60), silence: None,
        keep: |known, seen| seen.keep(&mut known.replicas, Payload::try_as_replicas),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::ReplicaFolder, limit: secs(20), fresh: secs(60), silence: None,
        script: Some(Script { text: REPLICA_FOLDER, read: |text| ReplicaFolder::parse(text).map(Payload::ReplicaFolder) }),
        keep: |known, seen| seen.keep(&mut known.replica_folders, Payload::try_as_replica_folder),
        ..SSH
    },
    SourceSpec {
        kind: SourceKind::StartFailure, demand: Demand::Looking, script: Some(start_report::OF_FAILURE),
        keep: |known, seen| seen.keep(&mut known.start_failures, Payload::try_as_start_failure),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::StartCheck, scope: Scope::Node, script: Some(start_report::OF_CHECK),
        keep: |known, seen| seen.keep(&mut known.start_checks, Payload::try_as_start_check),
        ..FILES
    },
    SourceSpec {
        kind: SourceKind::Object, scope: Scope::Thing,
        keep: |known, seen| seen.keep(&mut known.objects, Payload::try_as_object),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Catalog, interval: secs(15), fresh: secs(180),
        keep: |known, seen| seen.keep(&mut known.catalog, Payload::try_as_catalog),
        ..CLIENTS
    },
    SourceSpec {
        kind: SourceKind::Subscriptions, interval: secs(10), fresh: secs(180),
        keep: |known, seen| seen.keep(&mut known.subscriptions, Payload::try_as_subscriptions),
        ..CLIENTS
    },
];
