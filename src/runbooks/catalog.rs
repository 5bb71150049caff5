//! The table of all runbooks, and a folder or file for each family. The rest of this crate is what they share.

mod access;
mod clients;
mod cluster;
mod declaration;
mod haproxy;
mod links;
mod messages;
mod node;
mod policy;
mod replicas;
mod routes;
mod upgrade;
mod vhost;
mod vip;

// What a resume, an undo or a start needs from a runbook.
pub use links::editor_of as link_editor;
pub(crate) use node::join::destroyed as joining_effect;
pub(crate) use node::leave::{forget_queues, keep_streams, shrink};
pub(crate) use node::replication::restore as restore_replicas;
pub(crate) use routes::exchange::declared_bindings;
pub(crate) use routes::publish::{ROUTE, envelope};
pub(crate) use vhost::definitions_restore::at_boot;

use crate::action::{
    MoveTarget, PackageManner, Patience, Removal, ReplayInto, RestartManner, Selection,
    ServerManner, ServiceOrder, StopManner,
};
use crate::advice::refusal::Refusal;
use crate::advice::undo::UndoArguments;
use crate::arguments::consent::Consent;
use crate::arguments::fence::Fence;
use crate::plan::draft::Draft;
use crate::plan::target::Asked;
use crate::spec::RunbookSpec;
use access::{limit, permission, user, virtual_host};
use clients::{clients_rebalance, connection_close, connection_limit};
use cluster::stop_start_cluster::{self, start, stop};
use cluster::{bootstrap, certificate_reload, recover_partition, rename_cluster, rolling_restart};
use declaration::{field_named, runbooks};
use haproxy::{lb_deploy, lb_server, logs_setup, service};
use links::{shovel, upstream};
use messages::{purge_delete, queue_export, queue_import, queue_look, queue_move, queue_replay};
use node::{alarm_relief, cookie_align, join, leave, node_type, start_stop, wipe};
use replicas::{mirror, quorum, replica_repair};
use rmqtop_commands::ServerState;
use rmqtop_forecast::QueueAdvice;
use rmqtop_model::{
    AlarmLimit, ClusterName, DeleteCondition, Failing, Front, HaproxyName, HostName, LimitOwner,
    NodeName, NodeType, PolicyName, PolicyRule, QueueName, ReleaseSeries, RunId, Shown, Start,
    VhostName,
};
use routes::{binding, exchange, publish, queue_declare, run_undo, tap};
use serde::{Deserialize, Serialize};
use upgrade::{
    feature_enable, queue_redeclare, quorum_advice, quorum_migrate, rolling_upgrade, upgrade_advice,
};
use vhost::{definitions_restore, definitions_save, vhost_start};
use vip::{vip_deploy, vip_drill, vip_move};

// Each row has the arguments of a runbook, its spec and its planner. The menu keeps this order within each group.
runbooks! { asked, consent, fence;
    /// Stops and starts the RabbitMQ application of a member; its Erlang VM keeps running.
    RestartApp { node: NodeName }
        => start_stop::RESTART_APP, start_stop::restart_app(asked.at(node)?);
    /// Stops the RabbitMQ application of a member; its Erlang VM keeps running.
    StopApp { node: NodeName }
        => start_stop::STOP_APP, start_stop::stop_app(asked.at(node)?);
    /// Starts the RabbitMQ application of a member whose Erlang VM is running.
    StartApp { node: NodeName }
        => start_stop::START_APP, start_stop::start_app(asked.at(node)?);
    /// Makes a node a member of the cluster; its data is destroyed.
    Join {
        node: NodeName,
        /// The member through which it joins; `None` for any running one.
        to: Option<NodeName>,
        /// Whether it joins as a disc or a RAM member.
        #[serde(default)]
        kind: NodeType,
    }
        => join::JOIN, join::join(asked.joining(node, to.as_ref())?, *kind);
    /// Like `Join`, for a node that the cluster may still list as a member.
    Rejoin {
        node: NodeName,
        /// The member through which it joins; `None` for any running one.
        to: Option<NodeName>,
    }
        => join::REJOIN, join::rejoin(asked.joining(node, to.as_ref())?, consent);
    /// Turns a member back into a cluster of its own; its data is destroyed.
    Leave { node: NodeName }
        => leave::LEAVE, leave::leave(asked.through(node, None)?);
    /// Removes a member from the cluster, from the outside.
    Forget {
        node: NodeName,
        /// The member that removes it; `None` for any running one.
        via: Option<NodeName>,
    }
        => leave::FORGET, leave::forget(asked.through(node, via.as_ref())?, consent);
    /// Removes a lost member while no member runs, from the data of a survivor.
    ForgetOffline { node: NodeName, on: NodeName }
        => stop_start_cluster::FORGET_OFFLINE, stop_start_cluster::forget_offline(asked, node, on);
    /// Makes a member a disc or a RAM member; data that only it has is destroyed.
    NodeType { node: NodeName, kind: NodeType }
        => node_type::NODE_TYPE, node_type::plan(asked.through(node, None)?, *kind);
    /// Moves the data of a node that is not a member aside, so that it starts blank.
    Wipe { node: NodeName }
        => wipe::WIPE, wipe::plan(asked.through(node, None)?);
    /// Starts the service of a member.
    StartNode { node: NodeName }
        => start_stop::START_NODE, start_stop::start_node(asked.at(node)?);
    /// Stops the service of a member: app and Erlang VM.
    StopNode {
        node: NodeName,
        #[serde(default, skip_serializing_if = "StopManner::is_orderly")]
        manner: StopManner,
    }
        => start_stop::STOP_NODE, start_stop::stop_node(asked.at(node)?, *manner);
    /// Stops and starts the service of a member.
    RestartNode { node: NodeName }
        => start_stop::RESTART_NODE, start_stop::restart_node(asked.at(node)?);
    /// Puts a member into maintenance mode: no clients, no leaders.
    Drain { node: NodeName }
        => start_stop::DRAIN, start_stop::drain(asked.at(node)?);
    /// Takes a member out of maintenance mode.
    Revive { node: NodeName }
        => start_stop::REVIVE, start_stop::revive(asked.at(node)?);
    /// Gives every quorum queue a replica on a member.
    QuorumGrow { node: NodeName }
        => quorum::GROW, quorum::grow(asked.through(node, None)?);
    /// Removes the replicas of all quorum queues from a member.
    QuorumShrink { node: NodeName }
        => quorum::SHRINK, quorum::shrink(asked.through(node, None)?);
    /// Shows the next messages of a queue, which keeps them.
    QueueLook {
        vhost: VhostName,
        queue: QueueName,
        /// At most this many.
        limit: u64,
        /// Where to start reading a stream.
        from: Start,
        /// Only the messages that match.
        #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
        filter: Option<String>,
    }
        => queue_look::LOOK, queue_look::plan(asked.anywhere()?, vhost, *limit, *from, consent);
    /// Publishes dead letters again where they came from.
    QueueReplay {
        /// The vhost of their queues.
        vhost: VhostName,
        /// The queues that hold them.
        queues: Vec<QueueName>,
        /// Where the messages are republished.
        into: ReplayInto,
        #[serde(flatten)]
        which: Selection,
        /// Only the messages that match.
        #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
        filter: Option<String>,
        /// Set if a message may get the name of its queue as its routing key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rekey: Option<Shown>,
    }
        => queue_replay::REPLAY, queue_replay::plan(asked.anywhere()?, vhost, *into, which, consent);
    /// Moves messages from queues to another one.
    QueueMove {
        /// The vhost of all queues.
        vhost: VhostName,
        /// The queues that hold them.
        queues: Vec<QueueName>,
        /// Chooses them instead.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pattern: Option<String>,
        #[serde(flatten)]
        to: MoveTarget,
        #[serde(flatten)]
        which: Selection,
        /// Only the messages that match.
        #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
        filter: Option<String>,
        /// Set if a missing target is declared.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        create: Option<Shown>,
        /// Set if a message may get the name of its queue as its routing key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rekey: Option<Shown>,
    }
        => queue_move::MOVE, queue_move::plan(asked.anywhere()?, vhost, to, which, consent);
    /// Deletes the messages that are ready in queues.
    QueuePurge {
        vhost: VhostName,
        queues: Vec<QueueName>,
        #[serde(flatten)]
        removal: Removal,
    }
        => purge_delete::PURGE, purge_delete::purge(asked.anywhere()?, vhost, consent);
    /// Deletes queues with their messages and bindings.
    QueueDelete {
        vhost: VhostName,
        queues: Vec<QueueName>,
        /// Only if all of these hold.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        only: Vec<DeleteCondition>,
        #[serde(flatten)]
        removal: Removal,
    }
        => purge_delete::DELETE, purge_delete::delete(asked.anywhere()?, vhost, only, consent);
    /// Creates or replaces a policy.
    PolicySet {
        rule: PolicyRule,
        /// Set for an operator policy.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        operator: Option<Shown>,
    }
        => policy::SET, policy::set(asked.anywhere()?, rule, consent);
    /// Removes a policy.
    PolicyClear {
        vhost: VhostName,
        name: PolicyName,
        /// Set for an operator policy.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        operator: Option<Shown>,
    }
        => policy::CLEAR, policy::clear(asked.anywhere()?, vhost, name, consent);
    /// Mirrors classic queues on a majority of the current members (until 3.13).
    MirrorMajority {
        vhost: VhostName,
        /// Queues whose names match this.
        pattern: Shown,
    }
        => mirror::MAJORITY, mirror::majority(asked.anywhere()?, vhost, pattern, consent);
    /// Synchronises the mirrors of a classic queue (until 3.13).
    MirrorSync { vhost: VhostName, queue: QueueName }
        => mirror::SYNC, mirror::sync(asked.anywhere()?, vhost, queue);
    /// Closes connections of clients.
    ConnectionClose {
        /// Their names; none if a user is named.
        connections: Vec<Shown>,
        /// The user whose connections are all closed.
        user: Option<Shown>,
        /// The reason given to the clients and in the broker's log.
        reason: Shown,
    }
        => connection_close::CLOSE, connection_close::plan(asked.anywhere()?, connections, user.as_ref(), reason);
    /// Restarts one member after another; the load balancers drain each one first.
    RollingRestart {
        /// The members, in no particular order; empty for all.
        only: Vec<NodeName>,
        /// What to restart on each member.
        #[serde(default, skip_serializing_if = "RestartManner::is_service")]
        manner: RestartManner,
    }
        => rolling_restart::ROLLING_RESTART, rolling_restart::plan(asked, only, *manner);
    /// Stops every member, and records the order.
    StopCluster
        => stop_start_cluster::STOP_CLUSTER, stop::plan(asked);
    /// Starts every member: on Mnesia the last one that stopped first.
    StartCluster
        => stop_start_cluster::START_CLUSTER, start::plan(asked);
    /// Gives the cluster another name.
    RenameCluster { name: ClusterName }
        => rename_cluster::RENAME_CLUSTER, rename_cluster::plan(asked.anywhere()?, name);
    /// Spreads the leaders of replicated queues over the members.
    Rebalance
        => quorum::REBALANCE, quorum::rebalance(asked.anywhere()?);
    /// Brings up a cluster that cannot start because the member that stopped last is lost.
    RecoverLostNode
        => stop_start_cluster::RECOVER_LOST_NODE, stop_start_cluster::recover_lost(asked, fence, consent);
    /// Ends a partition: the members of the other sides restart and lose what changed there.
    RecoverPartition {
        /// A member of the side that keeps its data.
        trust: NodeName,
    }
        => recover_partition::RECOVER_PARTITION, recover_partition::plan(asked.at(trust)?);
    /// Explains how to upgrade to a newer release; changes nothing.
    UpgradeAdvice {
        /// Which one; `None` for the newest that is known.
        to: Option<ReleaseSeries>,
    }
        => upgrade_advice::UPGRADE_ADVICE, upgrade_advice::plan(asked.anywhere()?, *to);
    /// Gives stopped nodes the Erlang cookie of the members.
    CookieAlign {
        /// The nodes; empty for every one whose cookie differs.
        nodes: Vec<NodeName>,
    }
        => cookie_align::COOKIE_ALIGN, cookie_align::plan(asked, nodes);
    /// Builds the configured cluster from new hosts.
    Bootstrap {
        /// What happens if packages are missing.
        #[serde(default, skip_serializing_if = "PackageManner::is_present")]
        packages: PackageManner,
    }
        => bootstrap::BOOTSTRAP, bootstrap::plan(asked, *packages);
    /// Gives a member another limit for its memory or its disk, so that its alarm ends.
    AlarmRelief { node: NodeName, limit: AlarmLimit }
        => alarm_relief::ALARM_RELIEF, alarm_relief::plan(asked.at(node)?, *limit);
    /// Sets the state or the weight of a server on every load balancer.
    LbServer {
        /// Its name in haproxy.cfg, with its backend if that is needed: `amqp/mq-node1`. Commas
        server: Shown,
        to: ServerState,
        /// When the sessions that it then still has are shut; `None`: never.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        shut_after: Option<Patience>,
        /// How long it lasts.
        #[serde(default, skip_serializing_if = "ServerManner::is_runtime")]
        manner: ServerManner,
    }
        => lb_server::LB_SERVER, lb_server::plan(asked, server, *to, *shut_after, *manner);
    /// Writes the proxy of the brokers into the configuration of load balancers.
    LbDeploy {
        /// Which; empty for all.
        hosts: Vec<HostName>,
        /// A proxy that somebody else wrote, for rmqtop to take over.
        adopt: Option<HaproxyName>,
        /// Instead, puts back the files that this run replaced.
        undo: Option<RunId>,
    }
        => lb_deploy::LB_DEPLOY, lb_deploy::plan(asked, hosts, adopt.as_ref(), undo.as_ref());
    /// Closes connections of crowded members, so that clients spread over all of them.
    ClientsRebalance {
        /// How many to close before waiting for their clients.
        at_once: u64,
    }
        => clients_rebalance::REBALANCE, clients_rebalance::plan(asked, *at_once);
    /// Writes the VIP into the configuration of keepalived.
    VipDeploy {
        /// The hosts to change; empty for all.
        hosts: Vec<HostName>,
        /// An instance that somebody else wrote, for rmqtop to take over.
        adopt: Option<Shown>,
        /// Instead, puts back the files that this run replaced.
        undo: Option<RunId>,
    }
        => vip_deploy::VIP_DEPLOY, vip_deploy::plan(asked, hosts, adopt.as_ref(), undo.as_ref());
    /// Lets another host take the VIP.
    VipMove {
        /// Which; `None` for the one that keepalived prefers.
        to: Option<HostName>,
    }
        => vip_move::VIP_MOVE, vip_move::plan(asked, to.as_ref());
    /// Makes something fail where the VIP is, and measures how long clients are affected.
    VipDrill {
        /// The component that the drill breaks.
        mode: Failing,
    }
        => vip_drill::VIP_DRILL, vip_drill::plan(asked, *mode);
    /// Gives HAProxy and keepalived log files of their own.
    LogsSetup {
        /// On which hosts; empty for all.
        hosts: Vec<HostName>,
    }
        => logs_setup::LOGS_SETUP, logs_setup::plan(asked, hosts);
    /// Starts, stops or reloads what serves in front of the brokers.
    Service { host: HostName, program: Front, order: ServiceOrder }
        => service::SERVICE, service::plan(asked, host, *program, *order);
    /// Starts a virtual host where it has stopped.
    VhostStart {
        vhost: VhostName,
        /// The member; by default each one on which it is stopped.
        on: Option<NodeName>,
    }
        => vhost_start::START, vhost_start::plan(asked.anywhere()?, vhost, on.as_ref());
    /// Restarts a shovel, or the links of a federation upstream.
    LinkRestart {
        /// The shovel or upstream.
        name: Shown,
        vhost: VhostName,
    }
        => links::restart::RESTART, links::restart::plan(asked.anywhere()?, vhost, name);
    /// Creates a shovel, or changes it.
    ShovelSet(args: Box<shovel::ShovelArgs>)
        => shovel::SET, shovel::set(asked.anywhere()?, args, consent);
    /// Deletes a shovel.
    ShovelDelete { name: Shown, vhost: VhostName }
        => shovel::DELETE, links::delete(asked.anywhere()?);
    /// Creates a federation upstream, or changes it.
    UpstreamSet(args: Box<upstream::UpstreamArgs>)
        => upstream::SET, upstream::set(asked.anywhere()?, args);
    /// Deletes a federation upstream.
    UpstreamDelete { name: Shown, vhost: VhostName }
        => upstream::DELETE, links::delete(asked.anywhere()?);
    /// Limits the connections of a user or a virtual host.
    ConnectionLimit {
        /// A number, or `none`.
        limit: Shown,
        #[serde(flatten)]
        owner: LimitOwner,
    }
        => connection_limit::LIMIT, connection_limit::plan(asked.anywhere()?, owner, limit);
    /// Limits the channels of a user to a number, or to `none`.
    ChannelLimit { limit: Shown, user: Shown }
        => limit::CHANNELS, limit::plan(asked.anywhere()?);
    /// Limits the queues of a virtual host to a number, or to `none`.
    QueueLimit { limit: Shown, vhost: VhostName }
        => limit::QUEUES, limit::plan(asked.anywhere()?);
    /// Restores what a saved export has and the cluster lacks.
    DefinitionsRestore {
        /// A run that saved definitions, or a file.
        from: Shown,
        /// Only what belongs to this virtual host.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        vhost: Option<VhostName>,
        /// Only what this run has deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        undo: Option<RunId>,
    }
        => definitions_restore::RESTORE, definitions_restore::plan(asked.anywhere()?, from, consent);
    /// Says which classic queues can become quorum queues.
    QuorumAdvice {
        /// By default, every virtual host.
        vhost: Option<VhostName>,
        /// The advice itself, in a plan.
        #[serde(default)]
        queues: Vec<QueueAdvice>,
    }
        => quorum_advice::ADVICE, quorum_advice::plan(asked.anywhere()?, vhost.as_ref());
    /// Turns classic queues into quorum queues.
    QuorumMigrate {
        /// By default, all that are ready.
        queues: Vec<QueueName>,
        vhost: VhostName,
        /// Set if clients are kept out meanwhile.
        pause: Option<Shown>,
        /// Set if the operator vouches for what clients declare.
        ready: Option<Shown>,
        /// Set if queues that are not ready are left out.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ready_only: Option<Shown>,
        /// Instead, takes back the migration of this run.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        undo: Option<RunId>,
    }
        => quorum_migrate::MIGRATE, quorum_migrate::plan(asked.anywhere()?, (vhost, queues), pause.as_ref(), consent);
    /// Enables feature flags.
    FeatureEnable {
        /// By default, every stable one but `khepri_db`.
        flags: Vec<Shown>,
    }
        => feature_enable::ENABLE, feature_enable::plan(asked.anywhere()?, flags);
    /// Upgrades one member at a time.
    Upgrade {
        /// A series or a release.
        to: Shown,
        /// What installs it on a host.
        install_command: Shown,
        /// By default, all members.
        only: Vec<NodeName>,
    }
        => rolling_upgrade::UPGRADE, rolling_upgrade::plan(asked, to, install_command, only);
    /// Replaces a member's replicas of quorum queues from the other members.
    ReplicaRepair {
        node: NodeName,
        /// By default the damaged ones, or all if the member does not run.
        queues: Vec<QueueName>,
        /// By default every virtual host, or `/` for named queues.
        vhost: Option<VhostName>,
    }
        => replica_repair::REPAIR, replica_repair::plan(asked, node, queues, vhost.as_ref());
    /// Lets brokers and HAProxy load renewed certificates.
    CertificateReload {
        /// On the hosts of these members; by default, on all hosts.
        nodes: Vec<NodeName>,
    }
        => certificate_reload::RELOAD, certificate_reload::plan(asked, nodes);
    /// Saves messages of a queue in a file.
    QueueExport {
        vhost: VhostName,
        queue: QueueName,
        output: Shown,
        /// Only the messages that match.
        #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
        filter: Option<Shown>,
        #[serde(flatten)]
        which: Selection,
        /// Set if they leave the queue.
        remove: Option<Shown>,
    }
        => queue_export::EXPORT, queue_export::plan(asked.anywhere()?, (vhost, queue), (filter.as_ref(), which), (remove.as_ref(), consent));
    /// Publishes the messages of an export.
    QueueImport {
        file: Shown,
        /// The vhost of the target.
        vhost: VhostName,
        /// `None` for the queue from which each message was saved.
        to: Option<QueueName>,
        /// Only the messages that were saved from this queue.
        from: Option<QueueName>,
        /// Set if a missing target is declared.
        create: Option<Shown>,
        /// Set if a message may get the name of its queue as its routing key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rekey: Option<Shown>,
    }
        => queue_import::IMPORT, queue_import::plan(asked.anywhere()?, (vhost, to.as_ref()), (from.as_ref(), create.as_ref()), consent);
    /// Saves the definitions in a file.
    DefinitionsSave {
        /// By default, one in the state directory.
        output: Option<Shown>,
        /// By default, all.
        vhost: Option<VhostName>,
    }
        => definitions_save::SAVE, definitions_save::plan(asked.anywhere()?, output.as_ref(), vhost.as_ref());
    /// Sends one message.
    Publish(args: publish::PublishArgs)
        => publish::PUBLISH, publish::plan(asked.anywhere()?, args, consent);
    /// Shows live messages.
    Tap(args: tap::TapArgs)
        => tap::TAP, tap::plan(asked.anywhere()?, args);
    /// Adds a binding.
    Bind(args: binding::BindingArgs)
        => binding::BIND, binding::bind(asked.anywhere()?, args, consent);
    /// Removes a binding.
    Unbind(args: binding::BindingArgs)
        => binding::UNBIND, binding::unbind(asked.anywhere()?, args, consent);
    /// Declares a queue.
    QueueDeclare(args: queue_declare::DeclareArgs)
        => queue_declare::DECLARE, queue_declare::plan(asked.anywhere()?, args, consent);
    /// Declares an exchange.
    ExchangeDeclare(args: exchange::ExchangeArgs)
        => exchange::DECLARE, exchange::declare(asked.anywhere()?, args, consent);
    /// Deletes an exchange with its bindings.
    ExchangeDelete { vhost: VhostName, exchange: String }
        => exchange::DELETE, exchange::delete(asked.anywhere()?, exchange, consent);
    /// Gives a queue other arguments.
    QueueRedeclare(args: queue_redeclare::RedeclareArgs)
        => queue_redeclare::REDECLARE, queue_redeclare::plan(asked.anywhere()?, args, consent);
    /// Adds a user, or changes its tags or its password.
    UserSet(args: user::UserArgs)
        => user::SET, user::set(asked.anywhere()?, args);
    /// Sets what a user may do in a virtual host.
    PermissionSet(args: permission::PermissionArgs)
        => permission::SET, permission::set(asked.anywhere()?, args, consent);
    /// Takes a virtual host away from a user.
    PermissionClear(args: permission::PermissionArgs)
        => permission::CLEAR, permission::clear(asked.anywhere()?, args, consent);
    /// Deletes a user.
    UserDelete { user: Shown }
        => user::DELETE, user::delete(asked.anywhere()?, user);
    /// Creates a virtual host.
    VhostCreate { name: VhostName }
        => virtual_host::CREATE, virtual_host::create(asked.anywhere()?, name);
    /// Deletes a virtual host with everything in it.
    VhostDelete { vhost: VhostName }
        => virtual_host::DELETE, virtual_host::delete(asked.anywhere()?, vhost);
    /// Takes back what one run changed.
    RunUndo(args: UndoArguments)
        => run_undo::RUN_UNDO, run_undo::plan(asked.anywhere()?, args, consent);
}
