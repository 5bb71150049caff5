//! Owns the commands that may be run on a host, as typed argv. `Read` and `Change` are different
//! types, so that a poller can never hold a command that changes anything.
//!
//! Only the install command of `upgrade` is free text. Many commands are `sh` scripts from `scripts/`;
//! values reach them as arguments or on standard input. The types cannot see into a script: that a
//! `Read` script only reads rests on review and tests.

use crate::broker::clients::{CountPublishers, ListSessions, SampleProcesses};
use crate::broker::cookie::{self, PublicKey};
use crate::broker::data;
use crate::front::keepalived::{self, FilePattern};
use crate::host::history::SearchLogs;
use crate::host::peers::{self, Peer};
use crate::host::{discovery, journals, rights, service};
use crate::messages::migration;
use crate::shell::argv::{Argv, bounded, script};
use crate::shell::script_call::ScriptCall;
use rmqtop_model::hosts::node_files::START_LOG;
use rmqtop_model::vip::capture;
use rmqtop_model::{
    DataPath, MayProbe, NodeName, RunId, ServiceName, ServiceNames, SourceKind, VhostName,
};
use rmqtop_scripts::lib::REPEAT;
use rmqtop_scripts::read::{
    BROKER_FACTS, CONTENTS, HEALTH, NODE_RELEASE, PROGRAMS, REPLICAS, STREAMS, WATCH_ADDRESSES,
    WATCH_ADVERTS,
};
use std::time::Duration;

/// A command that only reads. Pollers hold only these.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Read {
    /// All addresses, one line each.
    Addresses,
    /// Streams address changes until it is cancelled.
    WatchAddresses,
    /// Streams the VRRP adverts that the host sends and receives, until it is cancelled.
    WatchAdverts(MayProbe),
    /// The same for two seconds.
    CaptureAdverts(MayProbe),
    /// The state of the broker's service and of HAProxy's, in this order, and the listening
    /// sockets.
    UnitStates {
        /// The names of the services.
        of: ServiceNames,
    },
    /// Erlang VMs registered in epmd.
    Runtimes,
    /// `show stat` and `show info` on HAProxy's runtime socket.
    HaproxyStatistics {
        /// The socket's path.
        socket: String,
    },
    /// The access level of `HAProxy`'s runtime socket: `admin` if it accepts commands.
    HaproxyLevel {
        /// The socket's path.
        socket: String,
    },
    /// keepalived's configuration without its secrets: the main file, or the files that an include
    /// names.
    KeepalivedFiles {
        /// Which files; empty means the main one.
        of: Vec<FilePattern>,
    },
    /// The state of keepalived and of the network links of its host.
    KeepalivedState {
        /// The name of its service.
        service: ServiceName,
    },
    /// What a running node reports about itself and its cluster, as JSON.
    ClusterStatus {
        /// The node asked.
        node: NodeName,
    },
    /// The members that a running node knows, and counts of its queues, users and other objects, as
    /// JSON.
    Contents {
        /// The node asked.
        node: NodeName,
    },
    /// All definitions of a node, as JSON. They hold password hashes, so they are only kept in a
    /// file that only its owner can read.
    Definitions {
        /// The node asked.
        node: NodeName,
    },
    /// The script of a source, as listed in the table of sources.
    Script(ScriptCall),
    /// The log of a node's latest start.
    StartLog {
        /// The node.
        node: NodeName,
        /// Its service.
        service: ServiceName,
    },
    /// Whether this host's tools reach a node's Erlang VM, which proves name, ports and cookie.
    Ping {
        /// The node asked.
        node: NodeName,
    },
    /// Who we are on a host, and which of these programs `sudo` lets us run as root.
    Rights {
        /// The programs.
        of: Vec<String>,
    },
    /// Our user on a host, and which of RabbitMQ, HAProxy and keepalived the host has.
    Surroundings,
    /// Where the host's `HAProxy` listens, and where its servers, statistics page and socket are.
    HaproxyFiles,
    /// The users of a node's cluster, with their tags, as JSON.
    Users {
        /// The node asked.
        node: NodeName,
    },
    /// What a node knows about its cluster without asking another, as JSON, so that a silent member
    /// does not delay the answer.
    BrokerFacts {
        /// The node asked.
        node: NodeName,
    },
    /// Does nothing: proves that the connection and the login work.
    Nothing,
    /// The addresses to which the host resolves the host names of nodes.
    Names {
        /// The nodes.
        of: Vec<NodeName>,
    },
    /// Like `Names`, and also whether the host reaches their ports.
    Peers {
        /// The other nodes.
        of: Vec<Peer>,
    },
    /// The Erlang cookie, encrypted with a public key.
    SealedCookie {
        /// The public key.
        key: PublicKey,
    },
    /// The settings that decide where the node's data is.
    DataSettings {
        /// The node's service.
        service: ServiceName,
    },
    /// The state of the node's data directory, and the processes that use it.
    DataDirectory {
        /// The path.
        dir: DataPath,
    },
    /// The copies of journals that runs have kept on the host, and who holds its lock.
    Journals {
        /// Limits the answer to this run.
        of: Option<RunId>,
    },
    /// Alarms, queues at their minimum quorum and stopped virtual hosts, as JSON.
    Health {
        /// The node asked.
        node: NodeName,
    },
    /// The replicas of all streams and the members of their coordinator, as JSON.
    Streams {
        /// The node asked.
        node: NodeName,
    },
    /// Which of these programs the host lacks.
    Programs {
        /// The programs.
        of: Vec<String>,
    },
    /// A node's release and some of its settings, as JSON.
    NodeRelease {
        /// The node asked.
        node: NodeName,
    },
    /// The state of every replica of every quorum queue, as JSON.
    Replicas {
        /// The node asked.
        node: NodeName,
    },
    /// What a migration must know beyond the management API, as JSON.
    Declarations {
        /// The node asked.
        node: NodeName,
        /// The virtual host whose queues are described.
        vhost: Option<VhostName>,
    },
    /// The client behind each of HAProxy's connections.
    Sessions(ListSessions),
    /// Who publishes where on a node, and how far its stream readers are, as JSON.
    Publishers(CountPublishers),
    /// The logs of a span of time.
    History(SearchLogs),
    /// The work and the memory of a node's Erlang processes.
    Processes(SampleProcesses),
}

/// How long `export_definitions` may take. Its work grows with the cluster, and without the copy no member can be reset.
pub const EXPORT_LIMIT: Duration = Duration::from_secs(300);

fn eval(node: &NodeName, expression: &str) -> Argv {
    bounded(
        "rabbitmqctl",
        node,
        Duration::from_secs(10),
        &["eval", expression],
    )
}

impl Read {
    /// The command.
    pub fn argv(&self) -> Argv {
        match self {
            Self::Addresses => Argv::new("ip", ["-o", "addr", "show"]),
            Self::WatchAddresses => Argv::new("sh", ["-c", WATCH_ADDRESSES]),
            Self::WatchAdverts(_) => Argv::new("sh", ["-c", WATCH_ADVERTS]),
            Self::CaptureAdverts(_) => script(capture::SCRIPT.text, []),
            Self::UnitStates { of } => service::states(of),
            Self::Runtimes => Argv::new("epmd", ["-names"]),
            Self::HaproxyStatistics { socket } | Self::HaproxyLevel { socket } => Argv {
                program: "socat".to_owned(),
                args: vec!["-".to_owned(), format!("UNIX-CONNECT:{socket}")],
            },
            Self::KeepalivedFiles { of } => keepalived::files(of),
            Self::KeepalivedState { service } => keepalived::state(service),
            Self::ClusterStatus { node } => as_json(node, "cluster_status"),
            Self::Contents { node } => eval(node, CONTENTS),
            Self::Definitions { node } => {
                let words = ["export_definitions", "-"];
                bounded("rabbitmqctl", node, EXPORT_LIMIT, &words)
            }
            Self::Script(call) => call.argv(),
            Self::Sessions(call) => call.argv(),
            Self::History(search) => search.argv(),
            Self::Publishers(call) => call.argv(),
            Self::Processes(call) => call.argv(),
            Self::StartLog { node, service } => {
                script(START_LOG, [node.as_str(), service.as_str()])
            }
            Self::Ping { node } => {
                let limit = Duration::from_secs(6);
                bounded("rabbitmq-diagnostics", node, limit, &["ping"])
            }
            Self::Rights { of } => rights::look(of),
            Self::Surroundings => discovery::surroundings(),
            Self::HaproxyFiles => discovery::haproxy(),
            Self::Users { node } => as_json(node, "list_users"),
            Self::BrokerFacts { node } => eval(node, BROKER_FACTS),
            Self::Health { node } => eval(node, HEALTH),
            Self::Streams { node } => eval(node, STREAMS),
            Self::Replicas { node } => {
                let words = ["eval", REPLICAS];
                bounded("rabbitmqctl", node, Duration::from_secs(25), &words)
            }
            Self::Declarations { node, vhost } => migration::declarations(node, vhost.as_ref()),
            Self::NodeRelease { node } => eval(node, NODE_RELEASE),
            Self::Programs { of } => script(PROGRAMS, [&of.join(" ")]),
            Self::Nothing => Argv::new("true", []),
            Self::Names { of } => {
                let mut argv = Argv::new("getent", ["hosts"]);
                argv.args
                    .extend(of.iter().map(|node| node.host_part().to_owned()));
                argv
            }
            Self::Peers { of } => peers::ask(of),
            Self::SealedCookie { key } => cookie::seal(key),
            Self::DataSettings { service } => data::settings(service),
            Self::DataDirectory { dir } => data::directory(dir),
            Self::Journals { of } => journals::print(of.as_ref()),
        }
    }

    /// Whether this usually needs root: a runtime socket, a configuration file of mode 600, a data
    /// directory, and the broker's own tools, which Debian's packages reserve for root.
    pub fn wants_root(&self) -> bool {
        if let Self::Script(call) = self {
            return call.of != SourceKind::Load;
        }
        matches!(
            self,
            Self::HaproxyStatistics { .. }
                | Self::HaproxyLevel { .. }
                | Self::KeepalivedFiles { .. }
                | Self::KeepalivedState { .. }
                | Self::ClusterStatus { .. }
                | Self::Contents { .. }
                | Self::Definitions { .. }
                | Self::Ping { .. }
                | Self::SealedCookie { .. }
                | Self::DataSettings { .. }
                | Self::DataDirectory { .. }
                | Self::StartLog { .. }
                | Self::HaproxyFiles
                | Self::WatchAdverts(_)
                | Self::CaptureAdverts(_)
                | Self::Users { .. }
                | Self::BrokerFacts { .. }
                | Self::Journals { .. }
                | Self::Health { .. }
                | Self::Streams { .. }
                | Self::Replicas { .. }
                | Self::NodeRelease { .. }
                | Self::Declarations { .. }
                | Self::Programs { .. }
                | Self::Sessions(_)
                | Self::History(_)
                | Self::Publishers(_)
                | Self::Processes(_)
        )
    }

    /// Whether a watcher sends this every few seconds.
    pub fn is_routine(&self) -> bool {
        matches!(
            self,
            Self::UnitStates { .. }
                | Self::Runtimes
                | Self::KeepalivedState { .. }
                | Self::HaproxyStatistics { .. }
        )
    }

    /// A command that stays and runs this one again on request. `argv` is this one as the host needs
    /// it, with `sudo` or inside a container. The requests can name no other command.
    pub fn repeated(&self, argv: Argv) -> Argv {
        let mut outer = script(REPEAT, [self.stdin().unwrap_or_default(), &argv.program]);
        outer.args.extend(argv.args);
        outer
    }

    /// What the command reads on standard input.
    pub fn stdin(&self) -> Option<&'static str> {
        if matches!(self, Self::HaproxyLevel { .. }) {
            return Some("show cli level\n");
        }
        matches!(self, Self::HaproxyStatistics { .. }).then_some("show stat;show info\n")
    }
}

fn as_json(node: &NodeName, command: &str) -> Argv {
    let words = ["--formatter", "json", command];
    bounded("rabbitmqctl", node, Duration::from_secs(10), &words)
}
