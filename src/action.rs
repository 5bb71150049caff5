//! Owns what may be changed: every action, what it acts on, and how dangerous it is. Data only;
//! `runbook` plans it, `guard` permits it, `executor` runs it.

mod manner;

pub use manner::{
    PackageManner, Patience, ReplayInto, RestartManner, Selection, ServerManner, ServiceOrder,
    StopManner,
};

use crate::invocation::haproxy::ServerState;
use crate::model::alarm::AlarmLimit;
use crate::model::broker::NodeType;
use crate::model::front::Front;
use crate::model::message::Start;
use crate::model::name::{
    ClusterName, HaproxyName, HostName, NodeName, QueueName, RunId, VhostName,
};
use crate::model::policy::{PolicyName, PolicyRule};
use crate::model::queue::{Condition, one_or_several};
use crate::model::series::Series;
use crate::model::start::StartFault;
use crate::model::text::Shown;
use crate::model::vip::takeover::Failing;
use serde::{Deserialize, Serialize};

/// Something an operator can ask for. In the order of the menu.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[serde(rename_all = "kebab-case", tag = "runbook")]
#[strum_discriminants(
    name(Runbook),
    doc = "An action without its arguments.",
    derive(strum::Display, strum::EnumIter, strum::IntoStaticStr),
    strum(serialize_all = "kebab-case")
)]
pub enum Action {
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
        queues: Vec<QueueName>,
    },
    /// Deletes queues with their messages and bindings.
    QueueDelete {
        /// Their vhost.
        vhost: VhostName,
        /// Their names.
        queues: Vec<QueueName>,
        /// Only if all of these hold.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        only: Vec<Condition>,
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
        to: Option<Series>,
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

/// How much harm an action can do; decides what must be typed to confirm it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Tier {
    /// Changes settings: y/N, or `--execute`.
    Change,
    /// Disrupts service: the node's name is typed.
    Disrupt,
    /// Destroys data: the node's and the cluster's names are typed.
    Destroy,
}

impl Action {
    /// The runbook's name, on the command line and everywhere else.
    pub fn runbook(&self) -> &'static str {
        Runbook::from(self).into()
    }

    /// The target of the action.
    pub fn acts_on(&self) -> ActsOn<'_> {
        match self {
            Self::StopApp { node }
            | Self::StartApp { node }
            | Self::RestartApp { node }
            | Self::StopNode { node, .. }
            | Self::StartNode { node }
            | Self::RestartNode { node }
            | Self::Drain { node }
            | Self::Revive { node }
            | Self::AlarmRelief { node, .. }
            | Self::Join { node, .. }
            | Self::Rejoin { node, .. }
            | Self::Leave { node }
            | Self::Forget { node, .. }
            | Self::NodeType { node, .. }
            | Self::QuorumGrow { node }
            | Self::QuorumShrink { node }
            | Self::ForgetOffline { node, .. }
            | Self::Wipe { node } => ActsOn::Node(node),
            Self::RollingRestart { only, .. } => match only.as_slice() {
                [one, rest @ ..] if rest.iter().all(|node| node == one) => ActsOn::Node(one),
                _ => ActsOn::Cluster,
            },
            Self::PolicySet { rule } => ActsOn::Policy(&rule.name),
            Self::PolicyClear { name, .. } => ActsOn::Policy(name),
            Self::MirrorSync { queue, .. } | Self::QueueLook { queue, .. } => ActsOn::Queue(queue),
            Self::QueueReplay { queues, .. }
            | Self::QueueMove { queues, .. }
            | Self::QueuePurge { queues, .. }
            | Self::QueueDelete { queues, .. } => match queues.as_slice() {
                [one] => ActsOn::Queue(one),
                _ => ActsOn::Cluster,
            },
            Self::ConnectionClose {
                user: Some(user), ..
            } => ActsOn::User(user),
            Self::Service { host, .. } => ActsOn::Host(host),
            Self::LbServer { server, .. } if server.raw().contains(',') => ActsOn::Cluster,
            Self::LbServer { server, .. } => ActsOn::Server(server),
            Self::ConnectionClose { .. }
            | Self::LbDeploy { .. }
            | Self::VipDeploy { .. }
            | Self::VipMove { .. }
            | Self::VipDrill { .. }
            | Self::LogsSetup { .. }
            | Self::ClientsRebalance { .. }
            | Self::RenameCluster { .. }
            | Self::Rebalance
            | Self::StopCluster
            | Self::StartCluster
            | Self::RecoverLostNode
            | Self::Bootstrap { .. }
            | Self::RecoverPartition { .. }
            | Self::UpgradeAdvice { .. }
            | Self::CookieAlign { .. }
            | Self::MirrorMajority { .. } => ActsOn::Cluster,
        }
    }

    /// The earlier run whose files it puts back.
    pub fn undoes(&self) -> Option<&RunId> {
        let (Self::LbDeploy { undo, .. } | Self::VipDeploy { undo, .. }) = self else {
            return None;
        };
        undo.as_ref()
    }

    /// Whether it reboots hosts.
    pub fn reboots(&self) -> bool {
        matches!(
            self,
            Self::RollingRestart {
                manner: RestartManner::Reboot,
                ..
            }
        )
    }

    /// The node acted on; `None` where it is something else.
    pub fn node(&self) -> Option<&NodeName> {
        match self.acts_on() {
            ActsOn::Node(node) => Some(node),
            ActsOn::Host(_)
            | ActsOn::Server(_)
            | ActsOn::Policy(_)
            | ActsOn::Queue(_)
            | ActsOn::User(_)
            | ActsOn::Cluster => None,
        }
    }
}

/// The target of an action. The operator types its name to confirm.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActsOn<'a> {
    /// One node.
    Node(&'a NodeName),
    /// A host.
    Host(&'a HostName),
    /// A server of load balancers.
    Server(&'a Shown),
    /// A policy.
    Policy(&'a PolicyName),
    /// A queue.
    Queue(&'a QueueName),
    /// All connections of a user.
    User(&'a Shown),
    /// The cluster, or several of its parts.
    Cluster,
}

impl<'a> ActsOn<'a> {
    /// The kind of thing it is, and its name; `None` for the cluster.
    pub fn named(self) -> Option<(&'static str, &'a str)> {
        match self {
            Self::Node(node) => Some(("node", node.as_str())),
            Self::Host(host) => Some(("host", host.as_str())),
            Self::Server(server) => Some(("server", server.as_str())),
            Self::Policy(policy) => Some(("policy", policy.0.as_str())),
            Self::Queue(queue) => Some(("queue", queue.0.as_str())),
            Self::User(user) => Some(("user", user.as_str())),
            Self::Cluster => None,
        }
    }
}
