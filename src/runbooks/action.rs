//! Owns what may be changed: every action, what it acts on, and how dangerous it is. Data only;
//! `runbook` plans it, `guard` permits it, `executor` runs it.

mod arguments;
mod declaration;
mod manner;
mod options;
mod target;

pub use arguments::Arguments;
pub use manner::{
    Harm, PackageManner, Patience, ReplayInto, RestartManner, Selection, ServerManner,
    ServiceOrder, StopManner,
};
pub(crate) use options::Options;
pub use target::{ActsOn, NamedObject};

use declaration::actions;
use rmqtop_commands::ServerState;
use rmqtop_forecast::QueueAdvice;
use rmqtop_model::queues::one_or_several;
use rmqtop_model::{
    AlarmLimit, ClusterName, DeleteCondition, Failing, Front, HaproxyName, HostName, LimitOwner,
    NodeName, NodeType, PolicyName, PolicyRule, QueueName, ReleaseSeries, RunId, Shown, Start,
    StartFault, VhostName,
};
use serde::{Deserialize, Serialize};

// The menu keeps this order within each group.
actions! {
    /// Stops and starts the RabbitMQ application of a member; its Erlang VM keeps running.
    RestartApp {
        /// Which member.
        node: NodeName,
    },
    /// Stops the RabbitMQ application of a member; its Erlang VM keeps running.
    StopApp {
        /// The member.
        node: NodeName,
    },
    /// Starts the RabbitMQ application of a member whose Erlang VM is running.
    StartApp {
        /// The member.
        node: NodeName,
    },
    /// Makes a node a member of the cluster; its data is destroyed.
    Join {
        /// The node.
        node: NodeName,
        /// The member through which it joins; `None` for any running one.
        to: Option<NodeName>,
        /// Whether it joins as a disc or a RAM member.
        #[serde(default)]
        kind: NodeType,
    },
    /// Like `Join`, for a node that the cluster may still list as a member.
    Rejoin {
        /// The node.
        node: NodeName,
        /// The member through which it joins; `None` for any running one.
        to: Option<NodeName>,
    },
    /// Turns a member back into a cluster of its own; its data is destroyed.
    Leave {
        /// The member.
        node: NodeName,
    },
    /// Removes a member from the cluster, from the outside.
    Forget {
        /// The member.
        node: NodeName,
        /// The member that removes it; `None` for any running one.
        via: Option<NodeName>,
    },
    /// Removes a lost member while no member runs, from the data of a survivor.
    ForgetOffline {
        /// The lost member.
        node: NodeName,
        /// The survivor.
        on: NodeName,
    },
    /// Makes a member a disc or a RAM member; data that only it has is destroyed.
    NodeType {
        /// The member.
        node: NodeName,
        /// The new type.
        kind: NodeType,
    },
    /// Moves the data of a node that is not a member aside, so that it starts blank.
    Wipe {
        /// Which node.
        node: NodeName,
    },
    /// Starts the service of a member.
    StartNode {
        /// Which member.
        node: NodeName,
    },
    /// Stops the service of a member: app and Erlang VM.
    StopNode {
        /// Which member.
        node: NodeName,
        /// How.
        #[serde(default, skip_serializing_if = "StopManner::is_orderly")]
        manner: StopManner,
    },
    /// Stops and starts the service of a member.
    RestartNode {
        /// Which member.
        node: NodeName,
    },
    /// Puts a member into maintenance mode: no clients, no leaders.
    Drain {
        /// Which member.
        node: NodeName,
    },
    /// Takes a member out of maintenance mode.
    Revive {
        /// Which member.
        node: NodeName,
    },
    /// Gives every quorum queue a replica on a member.
    QuorumGrow {
        /// The member.
        node: NodeName,
    },
    /// Removes the replicas of all quorum queues from a member.
    QuorumShrink {
        /// The member.
        node: NodeName,
    },
    /// Shows the next messages of a queue, which keeps them.
    QueueLook {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        queue: QueueName,
        /// At most this many.
        limit: u64,
        /// Where to start reading a stream.
        from: Start,
    },
    /// Publishes dead letters again where they came from.
    QueueReplay {
        /// The vhost of their queues.
        vhost: VhostName,
        /// The queues that hold them.
        #[serde(alias = "queue", deserialize_with = "one_or_several")]
        queues: Vec<QueueName>,
        /// Where the messages are republished.
        into: ReplayInto,
        /// Which of their messages.
        #[serde(flatten)]
        which: Selection,
    },
    /// Moves messages from queues to another one.
    QueueMove {
        /// The vhost of all queues.
        vhost: VhostName,
        /// The queues that hold them.
        #[serde(alias = "queue", deserialize_with = "one_or_several")]
        queues: Vec<QueueName>,
        /// Where they go.
        to: QueueName,
        /// Which of their messages.
        #[serde(flatten)]
        which: Selection,
    },
    /// Deletes the messages that are ready in queues.
    QueuePurge {
        /// Their vhost.
        vhost: VhostName,
        /// Their names.
        #[serde(alias = "queue", deserialize_with = "one_or_several")]
        queues: Vec<QueueName>,
    },
    /// Deletes queues with their messages and bindings.
    QueueDelete {
        /// Their vhost.
        vhost: VhostName,
        /// Their names.
        #[serde(alias = "queue", deserialize_with = "one_or_several")]
        queues: Vec<QueueName>,
        /// Only if all of these hold.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        only: Vec<DeleteCondition>,
    },
    /// Creates or replaces a policy.
    PolicySet {
        /// The complete policy.
        rule: PolicyRule,
    },
    /// Removes a policy.
    PolicyClear {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        name: PolicyName,
    },
    /// Mirrors classic queues on a majority of the current members (until 3.13).
    MirrorMajority {
        /// The vhost.
        vhost: VhostName,
        /// Queues whose names match this.
        pattern: Shown,
    },
    /// Synchronises the mirrors of a classic queue (until 3.13).
    MirrorSync {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        queue: QueueName,
    },
    /// Closes connections of clients.
    ConnectionClose {
        /// Their names; none if a user is named.
        connections: Vec<Shown>,
        /// The user whose connections are all closed.
        user: Option<Shown>,
        /// The reason given to the clients and in the broker's log.
        reason: Shown,
    },
    /// Restarts one member after another; the load balancers drain each one first.
    RollingRestart {
        /// The members, in no particular order; empty for all.
        only: Vec<NodeName>,
        /// What to restart on each member.
        #[serde(default, skip_serializing_if = "RestartManner::is_service")]
        manner: RestartManner,
    },
    /// Stops every member, and records the order.
    StopCluster,
    /// Starts every member: on Mnesia the last one that stopped first.
    StartCluster,
    /// Gives the cluster another name.
    RenameCluster {
        /// Which.
        name: ClusterName,
    },
    /// Spreads the leaders of replicated queues over the members.
    Rebalance,
    /// Brings up a cluster that cannot start because the member that stopped last is lost.
    RecoverLostNode,
    /// Ends a partition: the members of the other sides restart and lose what changed there.
    RecoverPartition {
        /// A member of the side that keeps its data.
        trust: NodeName,
    },
    /// Explains how to upgrade to a newer release; changes nothing.
    UpgradeAdvice {
        /// Which one; `None` for the newest that is known.
        to: Option<ReleaseSeries>,
    },
    /// Gives stopped nodes the Erlang cookie of the members.
    CookieAlign {
        /// The nodes; empty for every one whose cookie differs.
        nodes: Vec<NodeName>,
    },
    /// Builds the configured cluster from new hosts.
    Bootstrap {
        /// What happens if packages are missing.
        #[serde(default, skip_serializing_if = "PackageManner::is_present")]
        packages: PackageManner,
    },
    /// Gives a member another limit for its memory or its disk, so that its alarm ends.
    AlarmRelief {
        /// Which member.
        node: NodeName,
        /// The limit.
        limit: AlarmLimit,
    },
    /// Sets the state or the weight of a server on every load balancer.
    LbServer {
        /// Its name in haproxy.cfg, with its backend if that is needed: `amqp/mq-node1`. Commas
        /// separate several.
        server: Shown,
        /// How.
        to: ServerState,
        /// When the sessions that it then still has are shut; `None`: never.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        shut_after: Option<Patience>,
        /// How long it lasts.
        #[serde(default, skip_serializing_if = "ServerManner::is_runtime")]
        manner: ServerManner,
    },
    /// Writes the proxy of the brokers into the configuration of load balancers.
    LbDeploy {
        /// Which; empty for all.
        hosts: Vec<HostName>,
        /// A proxy that somebody else wrote, for rmqtop to take over.
        adopt: Option<HaproxyName>,
        /// Instead, puts back the files that this run replaced.
        undo: Option<RunId>,
    },
    /// Closes connections of crowded members, so that clients spread over all of them.
    ClientsRebalance {
        /// How many to close before waiting for their clients.
        at_once: u64,
    },
    /// Writes the VIP into the configuration of keepalived.
    VipDeploy {
        /// The hosts to change; empty for all.
        hosts: Vec<HostName>,
        /// An instance that somebody else wrote, for rmqtop to take over.
        adopt: Option<Shown>,
        /// Instead, puts back the files that this run replaced.
        undo: Option<RunId>,
    },
    /// Lets another host take the VIP.
    VipMove {
        /// Which; `None` for the one that keepalived prefers.
        to: Option<HostName>,
    },
    /// Makes something fail where the VIP is, and measures how long clients are affected.
    VipDrill {
        /// The component that the drill breaks.
        mode: Failing,
    },
    /// Gives HAProxy and keepalived log files of their own.
    LogsSetup {
        /// On which hosts; empty for all.
        hosts: Vec<HostName>,
    },
    /// Starts, stops or reloads what serves in front of the brokers.
    Service {
        /// The host to act on.
        host: HostName,
        /// Which program.
        program: Front,
        /// The operation on the service.
        order: ServiceOrder,
    },
    /// Starts a virtual host where it has stopped.
    VhostStart {
        /// The virtual host.
        vhost: VhostName,
        /// The member; by default each one on which it is stopped.
        on: Option<NodeName>,
    },
    /// Restarts a shovel, or the links of a federation upstream.
    LinkRestart {
        /// The shovel or upstream.
        name: Shown,
        /// Its virtual host.
        vhost: VhostName,
    },
    /// Limits the connections of a user or a virtual host.
    ConnectionLimit {
        /// A number, or `none`.
        limit: Shown,
        /// Whose connections.
        #[serde(flatten)]
        owner: LimitOwner,
    },
    /// Restores what a saved export has and the cluster lacks.
    DefinitionsRestore {
        /// A run that saved definitions, or a file.
        from: Shown,
    },
    /// Says which classic queues can become quorum queues.
    QuorumAdvice {
        /// By default, every virtual host.
        vhost: Option<VhostName>,
        /// The advice itself, in a plan.
        #[serde(default)]
        queues: Vec<QueueAdvice>,
    },
    /// Turns classic queues into quorum queues.
    QuorumMigrate {
        /// By default, all that are ready.
        queues: Vec<QueueName>,
        /// Their virtual host.
        vhost: VhostName,
        /// Set if clients are kept out meanwhile.
        pause: Option<Shown>,
        /// Set if the operator vouches for what clients declare.
        ready: Option<Shown>,
    },
    /// Enables feature flags.
    FeatureEnable {
        /// By default, every stable one but `khepri_db`.
        flags: Vec<Shown>,
    },
    /// Upgrades one member at a time.
    Upgrade {
        /// A series or a release.
        to: Shown,
        /// What installs it on a host.
        install_command: Shown,
        /// By default, all members.
        only: Vec<NodeName>,
    },
    /// Replaces a member's replicas of quorum queues from the other members.
    ReplicaRepair {
        /// The member.
        node: NodeName,
        /// By default the damaged ones, or all if the member does not run.
        queues: Vec<QueueName>,
        /// By default every virtual host, or `/` for named queues.
        vhost: Option<VhostName>,
    },
    /// Lets brokers and HAProxy load renewed certificates.
    CertificateReload {
        /// On the hosts of these members; by default, on all hosts.
        nodes: Vec<NodeName>,
    },
    /// Saves messages of a queue in a file.
    QueueExport {
        /// Its vhost.
        vhost: VhostName,
        /// Its name.
        queue: QueueName,
        /// A new file.
        output: Shown,
        /// Only the messages that match.
        #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
        filter: Option<Shown>,
        /// Which of its messages.
        #[serde(flatten)]
        which: Selection,
        /// Set if they leave the queue.
        remove: Option<Shown>,
    },
    /// Publishes the messages of an export.
    QueueImport {
        /// The export.
        file: Shown,
        /// The vhost of the target.
        vhost: VhostName,
        /// The target.
        to: QueueName,
        /// Only the messages that were saved from this queue.
        from: Option<QueueName>,
        /// Set if a missing target is declared.
        create: Option<Shown>,
    },
    /// Saves the definitions in a file.
    DefinitionsSave {
        /// By default, one in the state directory.
        output: Option<Shown>,
        /// By default, all.
        vhost: Option<VhostName>,
    },
    /// Sends one message.
    Publish(Arguments),
    /// Shows live messages.
    Tap(Arguments),
    /// Adds a binding.
    Bind(Arguments),
    /// Removes a binding.
    Unbind(Arguments),
    /// Declares a queue.
    QueueDeclare(Arguments),
    /// Declares an exchange.
    ExchangeDeclare(Arguments),
    /// Deletes an exchange with its bindings.
    ExchangeDelete(Arguments),
    /// Gives a queue other arguments.
    QueueRedeclare(Arguments),
    /// Adds a user, or changes its tags or its password.
    UserSet(Arguments),
    /// Sets what a user may do in a virtual host.
    PermissionSet(Arguments),
    /// Takes a virtual host away from a user.
    PermissionClear(Arguments),
    /// Deletes a user.
    UserDelete(Arguments),
    /// Creates a virtual host.
    VhostCreate(Arguments),
    /// Deletes a virtual host with everything in it.
    VhostDelete(Arguments),
    /// Takes back what one run changed.
    RunUndo(Arguments),
}

impl Runbook {
    /// The one that fixes a start that failed in this way.
    pub fn fixing(fault: StartFault) -> Option<Self> {
        let known = [
            (StartFault::Forgotten, Self::Rejoin),
            (StartFault::Cookie, Self::CookieAlign),
        ];
        known
            .into_iter()
            .find_map(|(it, runbook)| (it == fault).then_some(runbook))
    }
}
