//! Owns the subcommands of `rabbitmqctl`, `rabbitmq-queues` and `rabbitmq-upgrade`. Every argument is a constant or a validated name.

use crate::messages::migration::MessageCount;
use crate::shell::argv::Argv;
use rmqtop_model::{ClusterName, NodeName, NodeType, ReplicaChoice, Stamp, VhostName};
use rmqtop_scripts::change::{
    CLOSE_CONNECTIONS, DROP_REPLICAS, FORCE_STANDALONE, FORGET_MEMBER, FORGET_OFFLINE,
    FORGET_QUEUES, QUIET_VHOST, REGROUP_STORE, REPLICAS_REMOVE, REPLICAS_RESTORE, STREAMS_GROW,
    STREAMS_SHRINK, VOTES_REMOVE,
};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::time::Duration;

/// Lets a member continue alone (`rabbitmqctl`, from 3.13).
pub(crate) fn force_standalone(node: &NodeName, limit: Duration) -> Argv {
    let seconds = limit.as_secs().max(1).to_string();
    let args = ["-c", FORCE_STANDALONE, "rmqtop", node.as_str(), &seconds];
    Argv::new("sh", args)
}

/// A subcommand of `rabbitmqctl`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CtlVerb {
    /// Stops the RabbitMQ application; the Erlang VM keeps running.
    StopApp,
    /// Starts the RabbitMQ application.
    StartApp,
    /// Returns the node to its initial state and takes it out of its cluster.
    Reset,
    /// Joins the node to the cluster of another node; resets it first.
    JoinCluster {
        /// The other node.
        to: NodeName,
        /// As a disc or as a RAM member.
        kind: NodeType,
    },
    /// Removes another member from the node's cluster.
    ForgetClusterNode {
        /// The other member.
        gone: NodeName,
    },
    /// Removes another member from the node's cluster while the node itself is down: the tool acts
    /// on its behalf. At its next start the node loads its own data without waiting for peers.
    ForgetOffline {
        /// The other member.
        gone: NodeName,
    },
    /// Changes the node to a disc or a RAM member.
    ChangeClusterNodeType {
        /// The new type.
        kind: NodeType,
    },
    /// Sets the name of the node's cluster.
    SetClusterName {
        /// Its new name.
        name: ClusterName,
    },
    /// Makes quorum the default queue type of the virtual host `/`.
    QuorumByDefault,
    /// Closes some client connections, one at a time.
    CloseConnections {
        /// The maximum number.
        count: u64,
    },
    /// Sets the share of the host's memory that the node may use before it raises an alarm.
    SetMemoryWatermark {
        /// 1 to 100.
        percent: u8,
    },
    /// Sets the free disk space below which the node raises an alarm.
    SetDiskFreeLimit {
        /// In bytes.
        bytes: u64,
    },
    /// Gives a member its place in the stream coordinator, and replicas of streams.
    GrowStreams {
        /// The member.
        onto: NodeName,
        /// Of which streams.
        which: Growth,
    },
    /// Takes the replicas of streams off a node, except the only one of a stream.
    ShrinkStreams {
        /// The node.
        off: NodeName,
    },
    /// Lists the classic queues that are in use, after closing a virtual host's connections if asked to.
    QuietVhost {
        /// The virtual host.
        vhost: VhostName,
        /// The client's name for a connection that stays.
        spared: String,
        /// Whether the others are closed.
        closes: bool,
    },
    /// Asks quorum queues for all their messages.
    CountMessages(MessageCount),
    /// Removes replicas of quorum queues from a member, and notes which.
    RemoveReplicas {
        /// The member.
        off: NodeName,
        /// Which of its replicas.
        which: ReplicaChoice,
        /// Names the folder that keeps their files, if the member runs.
        stamp: Stamp,
    },
    /// Gives a member new replicas for those that were noted.
    RestoreReplicas {
        /// The member.
        onto: NodeName,
    },
    /// Makes the node read its certificates and keys again at the next handshake.
    ClearPemCache,
    /// Takes these nodes, and any that is no member, out of the quorum queues that have a majority without them.
    DropReplicas {
        /// The nodes that are given up.
        lost: Vec<NodeName>,
    },
    /// Like `DropReplicas`; the other quorum queues, and streams, are forced onto their surviving replicas.
    ForceReplicas {
        /// The nodes that are given up.
        lost: Vec<NodeName>,
    },
    /// Makes the survivors the only members of a cluster on Khepri that has lost its majority.
    RegroupStore {
        /// The members that stay.
        survivors: Vec<NodeName>,
        /// The members that are given up.
        lost: Vec<NodeName>,
    },
    /// Like `ForgetClusterNode` on Mnesia, but leaves the quorum queues and streams as they are.
    ForgetSparingQueues {
        /// The other member.
        gone: NodeName,
    },
    /// Like `ForgetClusterNode` on Mnesia, but keeps the streams whose leader was on the other member.
    ForgetSparingStreams(Forgotten),
    /// Like `ForgetOffline`, but keeps the streams whose leader was on the other member.
    ForgetOfflineSparingStreams(Forgotten),
    /// Deletes the classic queues that a former member has left behind.
    ForgetQueues(Forgotten),
    /// Takes a node that does not run as a member out of the Raft groups that belong to no queue.
    RemoveVotes(Forgotten),
    /// Returns when every running member has finished its cleanup after the stop of another.
    AwaitCleanup,
}

/// The member that a command removes from the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Forgotten {
    pub gone: NodeName,
}

impl Forgotten {
    /// Its name.
    pub fn node(&self) -> &NodeName {
        &self.gone
    }
}

/// Which queues or streams get a replica on a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Growth {
    /// All.
    All,
    /// Those with an even number of replicas, as the loss of a member leaves them.
    Even,
}

impl Growth {
    /// Whether something with these replicas still lacks one on `node`.
    pub fn lacks(self, replicas: &[NodeName], node: &NodeName) -> bool {
        let is_meant = self == Self::All || replicas.len().is_multiple_of(2);
        is_meant && !replicas.contains(node)
    }
}

fn remove_replicas(off: &NodeName, which: &ReplicaChoice, stamp: &Stamp) -> String {
    let binary = |text: &str| format!("list_to_binary({:?})", text.as_bytes());
    let (which, vhost, names) = match which {
        ReplicaChoice::All => ("all", None, &[][..]),
        ReplicaChoice::Damaged(vhost) => ("damaged", vhost.as_ref(), &[][..]),
        ReplicaChoice::Named(vhost, names) => ("named", Some(vhost), names.as_slice()),
    };
    let vhost = vhost.map_or_else(|| "any".to_owned(), |it| binary(it.0.raw()));
    let names: Vec<String> = names.iter().map(|it| binary(it.0.raw())).collect();
    format!(
        "Node = list_to_atom(\"{off}\"), Which = {which}, Vhost = {vhost}, Names = [{}], \
         Stamp = {:?}, {REPLICAS_REMOVE}",
        names.join(", "),
        stamp.as_str()
    )
}

const QUORUM_BY_DEFAULT: [&str; 4] = [
    "update_vhost_metadata",
    "/",
    "--default-queue-type",
    "quorum",
];

/// A member's node monitor does the cleanup itself, and answers only afterwards.
const AWAIT_CLEANUP: &str =
    "rpc:multicall(rabbit_mnesia:cluster_nodes(running), rabbit_node_monitor, partitions, []), ok.";

/// An Erlang list of these nodes.
fn atoms(nodes: &[NodeName]) -> String {
    let atoms: Vec<String> = nodes.iter().map(atom).collect();
    format!("[{}]", atoms.join(", "))
}

fn atom(node: &NodeName) -> String {
    format!("list_to_atom(\"{node}\")")
}

fn eval(expression: String) -> Vec<Cow<'static, str>> {
    vec!["eval".into(), expression.into()]
}

/// Evaluates an expression that takes the variable `Node`.
fn about(node: &NodeName, expression: &str) -> Vec<Cow<'static, str>> {
    eval(format!("Node = {}, {expression}", atom(node)))
}

/// `eval` needs a running node. `exec` runs Elixir in the tool, which here evaluates the Erlang script. The tool
/// also runs it once to validate it; the script then has no options, and fails before it does anything.
fn forget_offline(gone: &NodeName) -> Vec<Cow<'static, str>> {
    let script = format!("Node = {}, {FORGET_OFFLINE}", atom(gone));
    let code = format!(
        "script = ~S/{script}/; {{:ok, tokens, _}} = :erl_scan.string(to_charlist(script)); \
         {{:ok, forms}} = :erl_parse.parse_exprs(tokens); elem(:erl_eval.exprs(forms, [Options: binding()[:options]]), 1)"
    );
    vec!["exec".into(), code.into()]
}

fn regroup(survivors: &[NodeName], lost: &[NodeName]) -> String {
    let (survivors, lost) = (atoms(survivors), atoms(lost));
    format!("Survivors = {survivors}, Lost = {lost}, {REGROUP_STORE}")
}

fn quiet_vhost(vhost: &VhostName, spared: &str, closes: impl std::fmt::Display) -> String {
    let [vhost, spared] =
        [vhost.0.raw(), spared].map(|it| format!("list_to_binary({:?})", it.as_bytes()));
    format!("Vhost = {vhost}, Spared = {spared}, Closes = {closes}, {QUIET_VHOST}")
}

impl CtlVerb {
    pub(crate) fn words(&self) -> Vec<Cow<'_, str>> {
        let words = match self {
            Self::QuietVhost {
                vhost,
                spared,
                closes,
            } => return eval(quiet_vhost(vhost, spared, closes)),
            Self::CountMessages(count) => return eval(count.expression()),
            Self::CloseConnections { count } => {
                return eval(format!("Count = {count}, {CLOSE_CONNECTIONS}"));
            }
            Self::GrowStreams { onto, which } => {
                return about(onto, &format!("Which = {which}, {STREAMS_GROW}"));
            }
            Self::ForgetQueues(Forgotten { gone }) => return about(gone, FORGET_QUEUES),
            Self::RemoveVotes(Forgotten { gone }) => return about(gone, VOTES_REMOVE),
            Self::ShrinkStreams { off } => return about(off, STREAMS_SHRINK),
            Self::DropReplicas { lost } | Self::ForceReplicas { lost } => {
                let (lost, forces) = (atoms(lost), matches!(self, Self::ForceReplicas { .. }));
                return eval(format!("Lost = {lost}, Forces = {forces}, {DROP_REPLICAS}"));
            }
            Self::RegroupStore { survivors, lost } => return eval(regroup(survivors, lost)),
            Self::ForgetSparingQueues { gone } => {
                return about(gone, &format!("Shrinks = false, {FORGET_MEMBER}"));
            }
            Self::ForgetSparingStreams(Forgotten { gone }) => {
                return about(gone, &format!("Shrinks = true, {FORGET_MEMBER}"));
            }
            Self::ForgetOfflineSparingStreams(Forgotten { gone }) => return forget_offline(gone),
            Self::RemoveReplicas { off, which, stamp } => {
                return eval(remove_replicas(off, which, stamp));
            }
            Self::RestoreReplicas { onto } => return about(onto, REPLICAS_RESTORE),
            Self::SetMemoryWatermark { percent } => {
                let share = format!("{}.{:02}", percent / 100, percent % 100);
                return vec!["set_vm_memory_high_watermark".into(), share.into()];
            }
            Self::SetDiskFreeLimit { bytes } => {
                return vec!["set_disk_free_limit".into(), bytes.to_string().into()];
            }
            Self::QuorumByDefault => QUORUM_BY_DEFAULT.to_vec(),
            Self::ClearPemCache => vec!["eval", "ssl:clear_pem_cache()."],
            Self::AwaitCleanup => vec!["eval", AWAIT_CLEANUP],
            Self::StopApp => vec!["stop_app"],
            Self::StartApp => vec!["start_app"],
            Self::Reset => vec!["reset"],
            Self::JoinCluster { to, kind } => match kind {
                NodeType::Disc => vec!["join_cluster", to.as_str()],
                NodeType::Ram => vec!["join_cluster", "--ram", to.as_str()],
            },
            Self::ForgetClusterNode { gone } => vec!["forget_cluster_node", gone.as_str()],
            Self::ForgetOffline { gone } => {
                vec!["forget_cluster_node", "--offline", gone.as_str()]
            }
            Self::ChangeClusterNodeType { kind } => match kind {
                NodeType::Disc => vec!["change_cluster_node_type", "disc"],
                NodeType::Ram => vec!["change_cluster_node_type", "ram"],
            },
            Self::SetClusterName { name } => vec!["set_cluster_name", name.as_str()],
        };
        words.into_iter().map(Cow::from).collect()
    }
}

/// A subcommand of `rabbitmq-queues`, run through a node.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QueuesVerb {
    /// Gives every quorum queue a replica on this member.
    Grow {
        /// The member.
        onto: NodeName,
    },
    /// Takes the replicas of all quorum queues off this member.
    Shrink {
        /// The member.
        off: NodeName,
    },
    /// Rebalances the leaders of all replicated queues.
    Rebalance,
    /// Like `Grow`, for the queues with an even number of replicas.
    GrowEven {
        /// The member.
        onto: NodeName,
    },
    /// Rebalances the leaders of quorum queues only.
    RebalanceQuorum,
}

/// A subcommand of `rabbitmq-upgrade`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UpgradeVerb {
    /// Puts it into maintenance mode.
    Drain,
    /// Takes it out of maintenance mode.
    Revive,
}

impl QueuesVerb {
    pub(crate) fn words(&self) -> Vec<&str> {
        match self {
            Self::Grow { onto } => vec!["grow", onto.as_str(), "all"],
            Self::GrowEven { onto } => vec!["grow", onto.as_str(), "even"],
            Self::RebalanceQuorum => vec!["rebalance", "quorum", "--formatter", "json"],
            Self::Shrink { off } => vec!["shrink", off.as_str()],
            // Its usual table is drawn with escape sequences, even into a pipe.
            Self::Rebalance => vec!["rebalance", "all", "--formatter", "json"],
        }
    }
}

impl UpgradeVerb {
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Drain => "drain",
            Self::Revive => "revive",
        }
    }
}
