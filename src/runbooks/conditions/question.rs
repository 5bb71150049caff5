//! Owns the questions on which steps depend, one row each: what is asked, its wording, the members
//! that it is about, the sources that it needs, and its judge. Only data: a plan holds them, and a
//! run asks them again.
//!
//! A row of `checks` names the question that repeats it.

mod arguments;
mod needs;
mod sources;
mod table;
mod wording;

pub(crate) use arguments::{BalancerServer, MaintenanceWord};
pub use needs::Needs;

use super::checks::{ALARMS, BALANCERS, COOKIE, PUBLISHING, QUORUM};
use super::judge::balancers::{self, Admission};
use super::judge::streams::{self, Voter};
use super::judge::{
    alarms, boot, canary, clients, cluster, config, disk, fate, front, link, members, network,
    packages, policy, power, queue, queues, quorum, replicas, survival, tls, upgrade, vhost,
};
use super::judgement::{self, Judgement, unknown};
use crate::effects::boot::PolicyCensus;
use crate::effects::named_losses::NamedLosses;
use crate::steps::request::Proof;
use crate::steps::verification::links::{self, LinkId};
use crate::steps::verification::{self, StreamCensus, regressions};
use jiff::Timestamp;
use rmqtop_commands::{Forgotten, Growth, ServerState};
use rmqtop_model::text::words::{self, and, count};
use rmqtop_model::{
    Alarm, AlarmResource, Census, ClusterName, ConfigKind, DataPath, Defined, Digest, Front, Goal,
    HostName, IntoTree, LimitOwner, LinkDefinition, LinkName, Model, Moment, NodeName, NodeState,
    NodeType, Opening, Package, PolicyLayer, PolicyName, PolicyRule, PortTest, Program, QueueId,
    QueueName, ReplicaChoice, Resource, Shown, SourceKind, Stamp, Subject, VhostName,
};
use serde::{Deserialize, Serialize};
use sources::{
    ALONE, FILES, HAPROXY, MANAGEMENT, PATH, POLICIES, QUEUES, QUORUMS, SERVERS, SETTINGS, STATES,
    STATUS, SURVIVAL,
};
use std::borrow::Borrow;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use table::questions;
use wording::{closed, except, still_running};

questions! { model, now;
    PeersSee as peers_see { node: NodeName, state: NodeState }
        ("the other members see {node} {}", state.words())
        about [node], needs STATES, members::peers_see(model, node, *state, now);
    /// Used when no other member answers.
    HostSees as host_sees { node: NodeName, state: NodeState }
        ("the host of {node} reports it as {}", state.words())
        about [node], needs STATES, members::host_sees(model, node, *state, now);
    DoesNotRun as does_not_run { node: NodeName }
        ("{node} is not running")
        about [node], needs STATES, members::does_not_run(model, node, now);
    SelfReports as self_reports { node: NodeName }
        ("the management API of {node} itself reports that it runs")
        about [node], needs MANAGEMENT, members::self_reports(model, node, now);
    /// `node` is the one being changed.
    OthersUnchanged as others_unchanged { node: NodeName, running: Vec<NodeName> }
        ("{}", still_running(running))
        about [node], needs STATES, members::others_unchanged(model, running, now);
    Drained as drained { node: NodeName, by: MaintenanceWord }
        ("{} says that {node} is in maintenance mode", by.who())
        about [node], needs by.needs(), members::drained(model, node, now);
    NotDrained as not_drained { node: NodeName, by: MaintenanceWord }
        ("{} says that {node} is not in maintenance mode", by.who())
        about [node], needs by.needs(), members::drained(model, node, now).opposite();
    Stopped as stopped { nodes: Vec<NodeName> }
        ("no Erlang VM is up for {}, and no member that answers sees any of them running", and(nodes))
        about nodes, needs STATES, power::stopped(model, nodes, now);
    /// A node whose host does not answer counts as not running.
    NoneRuns as none_runs { nodes: Vec<NodeName> }
        ("none of these appears to be running: {}", and(nodes))
        about nodes, needs STATES, power::none_runs(model, nodes, now);
    ServiceNotFailed as service_not_failed { node: NodeName }
        ("systemd does not report the service of {node} as failed")
        about [node], needs &[SourceKind::Services], power::service_not_failed(model, node, now);
    RuntimeUp as runtime_up { node: NodeName }
        ("the host of {node} shows its Erlang VM up")
        about [node], needs STATES, power::runtime_up(model, node, now);
    /// Used for a node whose management API is closed.
    AcceptsClients as accepts_clients { node: NodeName }
        ("the host of {node} shows its AMQP port open")
        about [node], needs &[SourceKind::Services], power::accepts_clients(model, node, now);
    RunTogether as run_together { nodes: Vec<NodeName> }
        ("{}", power::together(nodes))
        about nodes, needs &[SourceKind::Management, SourceKind::Services, SourceKind::NodeFiles],
        power::run_together(model, nodes, now);

    NoPartition
        ("no member reports a partition")
        about [], needs MANAGEMENT, cluster::no_partition(model, now);

    Member as member { node: NodeName, by: NodeName }
        ("{by} and its members list {node}")
        about [node], needs MANAGEMENT, members::member(model, node, by, now);
    NotMember as not_member { node: NodeName, by: NodeName }
        ("neither {by} nor any of its members lists {node}")
        about [node], needs MANAGEMENT, members::not_member(model, node, by, now);
    /// Checks its member list if it is running, otherwise the mark that the removal leaves on its
    /// disk.
    Forgotten as forgotten { node: NodeName, on: NodeName }
        ("{on} no longer lists {node} as a member, in its status or on its disk")
        about [node], needs FILES, members::forgotten(model, node, on, now);
    Alone as alone { node: NodeName }
        ("`rabbitmqctl cluster_status` of {node} lists it as running and as the only member")
        from [Subject::Node(node.clone())]
        about [node], needs STATUS, members::alone(model, node, now);
    /// Like `Alone`, with one command instead of four.
    Standalone as standalone { node: NodeName }
        ("{node} runs, and knows no other member") from [Subject::Node(node.clone())]
        about [node], needs &[SourceKind::Contents], members::standalone(model, node, now);
    Blank as blank { node: NodeName }
        ("{node} runs alone and is blank") from [Subject::Node(node.clone())]
        about [node], needs &[SourceKind::Contents], members::blank(model, node, now);
    TypeIs as type_is { node: NodeName, kind: NodeType }
        ("the other members list {node} as a {kind} member")
        about [node], needs MANAGEMENT, members::type_is(model, node, *kind, now);
    ClusterNamed as cluster_named { name: ClusterName }
        ("every node that answers reports the cluster name {name}")
        about [], needs MANAGEMENT, members::cluster_named(model, name, now);

    BalancersUse as balancers_use { node: NodeName, on: Vec<HostName> }
        ("HAProxy on {} sends clients to {node}", and(on))
        about [node], needs SERVERS, balancers::all_used(model, node, on, now);
    ServerUsed as server_used { node: NodeName, row: BalancerServer }
        ("HAProxy on {} sends clients to {node} through {row}", row.on)
        about [node], needs HAPROXY, balancers::row(model, node, row, now, Admission::Used);
    ServerSpared as server_spared { node: NodeName, row: BalancerServer }
        ("HAProxy on {} sends no new clients to {node} through {row}", row.on)
        about [node], needs HAPROXY, balancers::row(model, node, row, now, Admission::Spared);
    ServerDown as server_down { node: NodeName, row: BalancerServer }
        ("HAProxy on {} shows {row} of {node} as DOWN", row.on)
        about [node], needs HAPROXY, balancers::row(model, node, row, now, Admission::Down);
    ServerSet as server_set { row: BalancerServer, to: ServerState }
        ("HAProxy on {} has {row} at {to}", row.on)
        about [], needs HAPROXY, balancers::is_set(model, row, *to, now);
    ServerIdle as server_idle { row: BalancerServer }
        ("HAProxy on {} sends no new clients to {row}", row.on)
        about [], needs HAPROXY, balancers::is_idle(model, row, now);
    SessionsOver as sessions_over { rows: Vec<BalancerServer> }
        ("it has no session left on {}", and(rows.iter().map(|row| &row.on).into_set()))
        about [], needs HAPROXY, balancers::sessions_over(model, rows, now);
    SessionsBack as sessions_back { on: Vec<HostName>, at_least: u64 }
        ("HAProxy on {} has at least {}", and(on), count(*at_least, "session"))
        about [], needs HAPROXY, balancers::sessions_back(model, on, *at_least, now);
    OthersServe as others_serve { rows: Vec<BalancerServer> }
        ("{}", BALANCERS.title)
        about [], needs HAPROXY, balancers::without(model, rows, now);
    OtherServers as other_servers { node: NodeName, on: Vec<HostName> }
        ("besides {node}, another server takes clients on {}", and(on))
        about [node], needs SERVERS, balancers::others(model, node, on, now);

    FrontRuns as front_runs { host: HostName, program: Front }
        ("{program} runs on {host}")
        about [], needs front::needs(*program), front::runs(model, host, *program, now);
    FrontStopped as front_stopped { host: HostName, program: Front }
        ("{program} is not running on {host}")
        about [], needs front::needs(*program), front::runs(model, host, *program, now).opposite();
    VipHeldBy as vip_held_by { address: IpAddr, host: HostName }
        ("{host} alone holds {address}")
        about [], needs &[SourceKind::Vip], front::holds(model, host, *address, now);
    /// Judged by the hosts that answer: `from` may be cut off.
    VipTaken as vip_taken { address: IpAddr, from: HostName }
        ("a host other than {from} holds {address}")
        about [], needs &[SourceKind::Vip], front::taken(model, from, *address, now);
    /// Also judged by the hosts that answer; without `host` any single holder will do.
    VipWith as vip_with { address: IpAddr, host: Option<HostName> }
        ("{} holds {address}", host.as_ref().map_or("one host", HostName::as_str))
        about [], needs &[SourceKind::Vip], front::with(model, host.as_ref(), *address, now);
    VipReady as vip_ready { address: IpAddr, host: HostName }
        ("{host} can hold {address}")
        about [], needs &[SourceKind::Vip, SourceKind::Keepalived], front::ready(model, host, *address, now);
    ConfigFits as config_fits { host: HostName, program: Front }
        ("{program} on {host} accepts its configuration") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::ConfigCheck], front::accepts(model, host, *program, now);
    Written as written { host: HostName, kind: ConfigKind, text: Vec<String> }
        ("{kind} of {host} is as planned") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::ConfigFiles], config::has(config::file(model, host, *kind, now)?, host, text);
    /// `since` is when the plan was made, if HAProxy shows how old its servers are.
    ProxyServes as proxy_serves { node: NodeName, on: HostName, proxy: String, since: Option<Timestamp> }
        ("{proxy} on {on} has checked {node}, and sends clients to it")
        about [node], needs SERVERS, balancers::checked(model, node, on, proxy, *since, now);
    FileIs as file_is { host: HostName, kind: ConfigKind, digest: Digest }
        ("{kind} of {host} is as it was before") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::ConfigFiles], config::is(config::file(model, host, *kind, now)?, host, digest);
    FileRead as file_read { host: HostName, kind: ConfigKind }
        ("{kind} of {host} is in use") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::ConfigFiles], config::is_read(config::file(model, host, *kind, now)?, host);
    StartsWithHost as starts_with_host { host: HostName, program: Front }
        ("{program} starts when {host} boots") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::Machine], boot::starts_front(model, host, *program, now);
    BrokerStartsWithHost as broker_starts_with_host { host: HostName }
        ("RabbitMQ starts when {host} boots") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::Machine], boot::starts_broker(model, host, now);
    FirewallOpen as firewall_open { host: HostName, zone: String, openings: Vec<Opening> }
        ("the firewall of {host} has the new rules") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::Firewall], network::is_open(model, host, zone, openings, now)?;
    PortsOpen as ports_open { nodes: Vec<NodeName> }
        ("the hosts of {} reach each other's ports", and(nodes))
        about [], needs &[SourceKind::Names], network::met(model, nodes, now);
    ListensOnlyAt as listens_only_at { host: HostName, at: SocketAddr }
        ("{host} listens at {at}, and not at all its addresses") from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::Services], network::listens_only_at(model, host, *at, now);
    /// `through` is the host of a load balancer, or the canary's name for a VIP.
    CanaryServed as canary_served { through: HostName }
        ("the canary opens a channel through {through}") from [Subject::Host(through.clone())]
        about [], needs &[SourceKind::Canary], canary::served(model, through);
    Installed as installed { host: HostName, packages: Vec<Package> }
        ("{host} has {}", and(packages)) from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::Packages], packages::installed(model, host, packages, now);
    /// `before` is the id of its earlier boot.
    Rebooted as rebooted { node: NodeName, host: HostName, before: Shown }
        ("{host} has rebooted") from [Subject::Host(host.clone())]
        about [node], needs &[SourceKind::Machine], boot::again(model, host, before, now);

    NotQuorumCritical as not_quorum_critical { node: NodeName }
        ("{} without {node}", QUORUM.title) or [SourceKind::Queues]
        about [node], needs QUORUMS, quorum::not_critical(model, node, now);
    NoReplicas as no_replicas { node: NodeName }
        ("no quorum queue has a replica on {node}")
        about [node], needs QUEUES, queues::no_replicas(model.all_queues(now)?, node);
    AllReplicas as all_replicas { node: NodeName }
        ("every quorum queue has an online replica on {node}")
        about [node], needs QUEUES, queues::all_replicas(model.all_queues(now)?, node);
    ReplicasRestored as replicas_restored { node: NodeName }
        ("no quorum queue with an even number of replicas lacks one on {node}")
        about [node], needs QUEUES, queues::restored(model.all_queues(now)?, node);
    StreamsGrown as streams_grown { node: NodeName, which: Growth, by: NodeName }
        ("{by} reports {node} in the stream coordinator, with its replicas") from [Subject::Node(by.clone())]
        about [node], needs &[SourceKind::Streams], streams::grown(model.streams_of(by, now)?, node, *which);
    StreamsShrunk as streams_shrunk { node: NodeName, by: NodeName }
        ("{by} reports no replicated stream on {node}") from [Subject::Node(by.clone())]
        about [node], needs &[SourceKind::Streams], streams::shrunk(model.streams_of(by, now)?, node);
    /// Without `grown`, the streams have left the member.
    StreamsListed as streams_listed { node: NodeName, grown: Option<Growth> }
        ("the management API shows that too")
        about [node], needs QUEUES, streams::listed(model.listed_queues(now)?.0, node, *grown);
    SoleConnectionsServed as sole_connections_served { by: NodeName }
        ("the Raft group for sole connections of AMQP 1.0 has a leader, if there is one") from [Subject::Node(by.clone())]
        about [], needs &[SourceKind::Streams], streams::serves_sole_connections(model.streams_of(by, now)?);
    QuorumLeadersSpread
        ("no running member leads more than its share of quorum queues")
        about [], needs &[SourceKind::Queues, SourceKind::Management],
        queues::spread(model, queues::quorum(model.all_queues(now)?), now);
    ReplicasOnline as replicas_online { node: NodeName }
        ("every replica of a quorum queue on {node} is online, and mirrors are back") or [SourceKind::Queues]
        about [node], needs QUORUMS, queues::replicas_online(model, node, now);
    MirrorsReady as mirrors_ready { node: NodeName }
        ("every mirrored queue that {node} leads has a synchronised mirror")
        about [node], needs QUEUES, queues::mirrors_ready(model, node, now);
    LeadersSpread
        ("no running member leads more than its share of replicated queues")
        about [], needs &[SourceKind::Queues, SourceKind::Management],
        queues::spread(model, &model.all_queues(now)?.rows, now);
    QueuesUp
        ("no queue that can be listed is down or in minority")
        about [], needs QUEUES, queues::up(model.listed_queues(now)?.0);
    QueuesBack as queues_back { at_least: u64 }
        ("at least {at_least} queues exist, as before the stop")
        about [], needs MANAGEMENT, queues::back(model, *at_least, now);

    NoAlarms
        ("{}", ALARMS.title)
        about [], needs &[SourceKind::Alarms, SourceKind::Management], cluster::no_alarms(model, now);
    AlarmOver as alarm_over { node: NodeName, resource: AlarmResource }
        ("{node} has no {resource} alarm any more")
        about [node], needs &[SourceKind::Alarms, SourceKind::Management],
        alarms::is_over(model, node, resource, now);
    VirtualHostsRun as virtual_hosts_run { node: NodeName }
        ("{node} reports that every virtual host runs there")
        about [node], needs &[SourceKind::VirtualHosts],
        cluster::virtual_hosts_run(model, node, now);

    PolicyIs as policy_is { rule: PolicyRule }
        ("every node that answers has exactly this policy {} of vhost {}", rule.name, rule.vhost)
        about [], needs POLICIES, policy::is(model, rule, now);
    NoPolicy as no_policy { vhost: VhostName, name: PolicyName }
        ("no node that answers has a policy {name} of vhost {vhost}")
        about [], needs POLICIES, policy::none(model, vhost, name, now);
    /// In the virtual host `/`.
    QuorumByDefault
        ("a new queue is a quorum queue") into [Subject::Resources(Resource::Vhosts)]
        about [], needs ALONE, queue::quorum_by_default(model);
    PolicyInForce as policy_in_force { rule: PolicyRule, through: NodeName }
        ("another node reports {} in force on every queue it should apply to", rule.name)
        about [], needs POLICIES, policy::in_force(&policy::others(model, through, now)?, rule);
    PolicyNowhere as policy_nowhere { vhost: VhostName, name: PolicyName, through: NodeName }
        ("another node reports that {name} applies to no queue")
        about [], needs POLICIES, policy::nowhere(&policy::others(model, through, now)?, vhost, name);
    MirrorsInSync as mirrors_in_sync { vhost: VhostName, queue: QueueName, through: NodeName }
        ("another node reports that every mirror of {queue} is synchronised")
        about [], needs POLICIES, policy::in_sync(&policy::others(model, through, now)?, vhost, queue);

    /// `from` is how many were ready before.
    QueuePurged as queue_purged { vhost: VhostName, queue: QueueName, from: u64 }
        ("the queue is purged: {queue} in vhost {vhost}")
        into [Subject::queue(vhost, queue)]
        about [], needs MANAGEMENT, queue::of(model, vhost, queue, now, |row| queue::purged(row, *from, model.series(now)));
    /// `had` is how many messages both held before.
    QueueMoved as queue_moved { vhost: VhostName, from: QueueName, to: QueueName, count: u64, had: (u64, u64) }
        ("in vhost {vhost}, {to} has gained {}, or {from} has {count} fewer", words::count(*count, "message"))
        into [Subject::queue(vhost, from), Subject::queue(vhost, to)]
        about [], needs ALONE, queue::moved(model, vhost, from, to, *count, *had, now);
    /// `had` is how many messages it held before.
    QueueLeft as queue_left { vhost: VhostName, queue: QueueName, count: u64, had: u64 }
        ("{queue} of vhost {vhost} has {count} fewer messages, or they are back in their original queues")
        into [Subject::queue(vhost, queue)]
        about [], needs ALONE, queue::of(model, vhost, queue, now, |row| queue::left(row, *count, *had));
    QueueTakes as queue_takes { vhost: VhostName, queue: QueueName, count: u64 }
        ("{queue} of vhost {vhost} has room for {}", words::count(*count, "message")) into [Subject::queue(vhost, queue)]
        about [], needs SETTINGS, fate::takes(model, vhost, queue, *count, now);
    /// `scope` is the target of a move, or the whole vhost. The run watches the room of every queue
    /// that gets messages, except those in which the operator has `accepted` a loss.
    RoomKnown as room_known { vhost: VhostName, from: QueueName, scope: Subject, accepted: Vec<QueueName> }
        ("the limits in {scope} are known{}", except(accepted)) into [scope.clone(), Subject::queue(vhost, from)]
        about [], needs SETTINGS, fate::room_known(model, vhost, scope, now);
    /// `rule` is the new form of the policy, unless it is removed.
    PolicyLosesOnly as policy_loses_only { vhost: VhostName, name: PolicyName, rule: Option<PolicyRule>, named: Vec<QueueName>,
        #[serde(default, skip_serializing_if = "PolicyLayer::is_ordinary")] layer: PolicyLayer }
        ("no queue loses messages{}", except(named)) into [Subject::Vhost(vhost.clone())]
        about [], needs SETTINGS,
        fate::loses_only(fate::of_policy(model, (*layer, vhost, name), rule.as_ref(), now)?, named);
    Unblocked
        ("{}", PUBLISHING.title)
        about [], needs &[SourceKind::Alarms, SourceKind::Management], queue::unblocked(model, now);
    QueueServed as queue_served { vhost: VhostName, queue: QueueName }
        ("{queue} of vhost {vhost} can be used") into [Subject::queue(vhost, queue)]
        about [], needs ALONE, queue::of(model, vhost, queue, now, queue::served);
    QueueEmpty as queue_empty { vhost: VhostName, queue: QueueName }
        ("{queue} of vhost {vhost} has no messages") into [Subject::queue(vhost, queue)]
        about [], needs ALONE, queue::of(model, vhost, queue, now, queue::holds_none);
    QueueUnused as queue_unused { vhost: VhostName, queue: QueueName }
        ("{queue} of vhost {vhost} has no consumers") into [Subject::queue(vhost, queue)]
        about [], needs ALONE, queue::of(model, vhost, queue, now, queue::has_no_consumer);
    QueueGone as queue_gone { vhost: VhostName, queue: QueueName }
        ("vhost {vhost} has no queue {queue}") into [Subject::queue(vhost, queue)]
        about [], needs ALONE, queue::gone(model, vhost, queue, now);

    ClientsSpread
        ("no member has many more clients than the others")
        about [], needs MANAGEMENT, clients::spread(model, now);
    ClientsMoved as clients_moved { from: NodeName, at_most: u64, in_all: u64 }
        ("{from} has at most {at_most} clients, and all members together at least {in_all}")
        about [], needs MANAGEMENT, clients::moved(model, from, *at_most, *in_all, now);
    BacklogBelow as backlog_below { limit: u64 }
        ("at most {limit} messages wait for a consumer")
        about [], needs &[SourceKind::Totals], clients::backlog_below(model, *limit, now);
    ConnectionsClosed as connections_closed { names: Vec<Shown> }
        ("{}", closed(names)) into [clients::open_connections()]
        about [], needs &[SourceKind::Connections], clients::closed(model, names, now);

    CookieShared as cookie_shared { node: NodeName, with: NodeName }
        ("{}: those of {node} and {with}", COOKIE.title)
        about [node], needs &[SourceKind::Cookie], disk::cookie_shared(model, node, with, now)?;
    DataFree as data_free { node: NodeName, dir: DataPath }
        ("{dir} of {node} is a plain directory that nobody uses")
        about [node], needs &[SourceKind::Data],
        disk::data_free(disk::data(model, node, now)?, node, dir);
    /// `stamp` distinguishes this copy from others.
    DataAside as data_aside { node: NodeName, dir: DataPath, stamp: Stamp }
        ("{} exists, and nothing is at {dir}", dir.aside(stamp))
        about [node], needs &[SourceKind::Data],
        disk::data_aside(disk::data(model, node, now)?, node, dir, stamp);
    VhostRuns as vhost_runs { vhost: VhostName, node: NodeName }
        ("{node} reports that the vhost {vhost} runs there") into [Subject::Resources(Resource::Vhosts)]
        about [], needs &[SourceKind::VirtualHosts], vhost::runs(model, vhost, node, now)?;
    LinkRuns as link_runs { vhost: VhostName, name: Shown, serves: Option<Shown>, before: Option<Shown> }
        ("{name} of vhost {vhost} has restarted and is running")
        about [], needs &[SourceKind::Links], vhost::link_runs(&model.links_named(vhost, name, now)?, serves.as_ref(), before.as_ref());
    LimitIs as limit_is { owner: LimitOwner, limit: Option<u64> }
        ("{}", vhost::limit_words(owner, *limit))
        about [], needs &[SourceKind::Limits], vhost::limit_is(model, owner, *limit, now)?;
    AllDefined as all_defined { objects: Vec<Defined> }
        ("the cluster exports {} as saved", count(objects.len(), "definition"))
        about [], needs &[SourceKind::Definitions], vhost::defined(model, objects, now)?;
    VhostKnown as vhost_known { vhost: VhostName }
        ("the queues and bindings of vhost {vhost} are known") into [Subject::Vhost(vhost.clone())]
        about [], needs SETTINGS, fate::room_known(model, vhost, &Subject::Vhost(vhost.clone()), now);
    Migrated as migrated { vhost: VhostName, queues: Vec<QueueName> }
        ("each is a quorum queue, and no holding queue is left")
        about [], needs &[SourceKind::Definitions], upgrade::migrated(model, (vhost, queues), Goal::Quorum, now)?;
    FlagEnabled as flag_enabled { flag: Shown }
        ("the feature flag {flag} is enabled") into [Subject::Resources(Resource::Flags)]
        about [], needs ALONE, upgrade::flag_enabled(model, flag)?;
    BesideData as beside_data { node: NodeName, path: String }
        ("{path} exists") from [Subject::Node(node.clone())]
        about [node], needs &[SourceKind::Data], upgrade::beside_data(disk::data(model, node, now)?, path);
    RunsRelease as runs_release { node: NodeName, release: Shown, members: Vec<NodeName> }
        ("{node} itself reports RabbitMQ {release}, and all members") from [Subject::Node(node.clone())]
        about [node], needs &[SourceKind::NodeRelease], upgrade::runs_release(model, node, release, members, now)?;
    QueuesKept as queues_kept { census: Census }
        ("no durable queue is gone or down, except those that the plan names")
        about [], needs if census.is_empty() { ALONE } else { QUEUES }, verification::queues_kept(census, model, now)?;
    LinksKept as links_kept { links: std::collections::BTreeSet<LinkId> }
        ("the shovels and federation links that were connected are so again")
        about [], needs &[SourceKind::Links], links::kept(links, model, now)?;
    AlarmsKept as alarms_kept { before: Vec<Alarm> }
        ("no member has a new alarm")
        about [], needs &[SourceKind::Alarms, SourceKind::Management], crate::effects::boot::alarms_kept(before, model, now);
    PoliciesKept as policies_kept { #[serde(flatten)] census: PolicyCensus }
        ("no policy has changed, except those that the plan names")
        about [], needs census.needs(), census.judge(model, now);
    ImportsAsPlanned as imports_as_planned { node: NodeName, fingerprint: String }
        ("{node} imports the definitions that the plan has read, if any") from [Subject::Node(node.clone())]
        about [], needs &[SourceKind::Boot], crate::effects::boot::imports_as_planned(model, node, fingerprint, now);
    ReplicasSpare as replicas_spare { node: NodeName, by: NodeName, which: ReplicaChoice }
        ("{by} reports a current majority without the replicas on {node}") from [Subject::Node(by.clone())]
        about [node], needs &[SourceKind::Replicas], replicas::spare(model.replicas_by(by, now)?, node, which);
    ReplicasRemoved as replicas_removed { node: NodeName, by: NodeName, which: ReplicaChoice }
        ("{by} reports that those replicas on {node} have left their queues") from [Subject::Node(by.clone())]
        about [node], needs &[SourceKind::Replicas], replicas::removed(model.replicas_by(by, now)?, node, which);
    ReplicasAside as replicas_aside { node: NodeName, dir: DataPath, stamp: Stamp }
        ("{} exists", dir.aside(stamp)) from [Subject::Node(node.clone())]
        about [node], needs &[SourceKind::ReplicaFolder], replicas::aside(replicas::folder(model, node, now)?, dir, stamp);
    ReplicasReplaced as replicas_replaced { node: NodeName, by: NodeName }
        ("{by} reports that the new replicas on {node} have caught up") from [Subject::Node(by.clone())]
        about [node], needs &[SourceKind::Replicas], replicas::replaced(model.replicas_by(by, now)?, node);
    ReplicasListed as replicas_listed { node: NodeName, queues: Vec<QueueId> }
        ("the management API lists {node} as a member of {}", count(queues.len(), "repaired queue"))
        about [node], needs QUEUES, replicas::listed(model, node, queues, now)?;
    CertificateServed as certificate_served { host: HostName, program: Program, ports: Vec<u16> }
        ("a handshake with port {} of {host} shows the valid certificate of its file", and(ports)) from [Subject::Host(host.clone())]
        about [], needs &[SourceKind::Certificates], tls::served(model, host, *program, ports, now)?;
    ReplicasDropped as replicas_dropped { lost: Vec<NodeName> }
        ("no quorum queue with a surviving majority has a replica on a lost node")
        about [], needs SURVIVAL, survival::dropped(model, lost, now)?;
    QuorumsRestored as quorums_restored { lost: Vec<NodeName> }
        ("every quorum queue with a surviving replica has a majority")
        about [], needs SURVIVAL, survival::restored(model, lost, now)?;
    SurvivingQueuesUp as surviving_queues_up { lost: Vec<NodeName> }
        ("no queue is down, except those that need the lost nodes")
        about [], needs SURVIVAL, survival::up(model, lost, now)?;
    MigratedBack as migrated_back { vhost: VhostName, queues: Vec<QueueName> }
        ("each is a classic queue, and no holding queue is left")
        about [], needs &[SourceKind::Definitions], upgrade::migrated(model, (vhost, queues), Goal::Classic, now)?;
    ApiAnswers
        ("the management API answers")
        about [], needs MANAGEMENT, model.views(now).next().map(|(host, _)| judgement::yes(format!("{host} answers"))).ok_or("no member answers")?;
    /// The proof of any request.
    ReadBack as read_back { #[serde(flatten)] object: Proof }
        ("{}", object.goal()) into [object.subject()]
        about [], needs ALONE, object.judge(model, now)?;
    QueuesForgotten as queues_forgotten { #[serde(flatten)] former: Forgotten }
        ("no classic queue is listed on {}", former.node())
        about [former.node()], needs QUEUES, queues::forgotten(model.listed_queues(now)?.0, former.node());
    PathOpen
        ("clients can connect")
        about [], needs PATH, verification::path_open(model, now);
    PortsAnswer as ports_answer { ports: Vec<PortTest> }
        ("{}", regressions::statement(ports))
        about [], needs ALONE, unknown("only a run greets the ports");
    StreamsKept as streams_kept { #[serde(flatten)] streams: StreamCensus }
        ("every stream that worked before has a writer") from [Subject::Node(streams.by.clone())]
        about [], needs streams.needs(), verification::streams_kept(streams, model, now)?;
    LossesNamed as losses_named { #[serde(flatten)] named: NamedLosses }
        ("{}", named.statement())
        about [], needs named.needs(), named.judge(model, now)?;
    /// A question to the other cluster that gets the messages of the run.
    AtTarget as at_target { cluster: String, question: Box<Question> }
        ("on the cluster {cluster}: {question}")
        about [], needs ALONE, question.evaluate(model.target.as_ref().ok_or("the target was not read")?.as_ref()?, now);
    LinkIs as link_is { definition: LinkDefinition }
        ("the {} has the settings of the plan", definition.id)
        about [], needs &[SourceKind::Links], link::is(model, definition, now)?;
    NoLink as no_link { id: LinkName }
        ("there is no {id}")
        about [], needs &[SourceKind::Links], link::is_absent(model, id, now)?;
    LinkUp as link_up { id: LinkName }
        ("the {id} is running")
        about [], needs &[SourceKind::Links], link::is_up(model, id, now)?;
    /// Without a node: nobody votes anywhere.
    VotesNowhere as votes_nowhere { #[serde(flatten)] voter: Voter }
        ("{}", voter.statement()) from [Subject::Node(voter.by.clone())]
        about &voter.node, needs &[SourceKind::Streams], streams::votes_nowhere(model.streams_of(&voter.by, now)?, voter)?;
}

impl Question {
    /// The same question to `cluster`, if that is another one than the run's own.
    pub(crate) fn on(self, cluster: Option<&str>) -> Self {
        match cluster {
            Some(cluster) => Self::at_target(cluster.to_owned(), Box::new(self)),
            None => self,
        }
    }

    /// The question itself, to whichever cluster it goes.
    pub(crate) fn plain(&self) -> &Self {
        if let Self::AtTarget { question, .. } = self {
            question
        } else {
            self
        }
    }

    /// Judges the question by the model.
    pub fn evaluate(&self, model: &Model, now: Moment) -> Judgement {
        self.judge(model, now).unwrap_or_else(unknown)
    }
}
