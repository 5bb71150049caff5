//! Who causes the brokers' work, and who holds their memory. Work is counted in reductions, Erlang's unit, which ranks
//! processes well but is not CPU time. Used by the pane Usage, and by the findings about memory and slow members.

mod fan_out;
mod figures;
mod pattern;
mod ranking;

pub use figures::Figure;
pub(crate) use figures::Figures;
pub use pattern::{Habit, UsagePattern};
pub use ranking::UsageRow;

use crate::clients::connections;
use crate::clients::identity::Login;
use crate::model::Model;
use crate::moment::Moment;
use crate::name::{NodeName, QueueName, VhostName};
use crate::text::Shown;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// What the clients and queues of a cluster use.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageReport {
    /// The model turns these into `rows` and `rows_by_node`.
    pub loads: Vec<Load>,
    pub members: BTreeMap<NodeName, MemberUsage>,
    pub fan_outs: Vec<FanOut>,
    /// What could not be read.
    pub gaps: Vec<Shown>,
    /// How long the broker took for its lists.
    pub listing: Duration,
    #[serde(skip)]
    pub rows: Vec<UsageRow>,
    #[serde(skip)]
    pub rows_by_node: Vec<UsageRow>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberUsage {
    /// All its reductions a second; known only if its processes were read.
    pub work: Option<f64>,
    pub memory: Option<u64>,
    pub cpu: Option<Cpu>,
    /// By address: for how many percent of the sample the HTTP listeners were serving it.
    pub api_callers: BTreeMap<Shown, u8>,
}

/// An exchange that copies each message to many queues. Rates are per second.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FanOut {
    pub vhost: VhostName,
    pub exchange: Shown,
    pub incoming: f64,
    pub copies: f64,
    /// The connections of its virtual host that publish anything.
    pub publishers: Vec<Shown>,
}

/// In percent of one core.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Cpu {
    pub broker: f64,
    pub host: f64,
    pub cores: u32,
}

/// A part of what one owner uses on one member.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Load {
    pub node: NodeName,
    pub owner: Owner,
    /// Reductions a second.
    pub work: Option<f64>,
    pub memory: Option<u64>,
    #[serde(default)]
    pub figures: Figures,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Owner {
    Client { connection: Shown, login: Login },
    Queue { vhost: VhostName, name: QueueName },
    Part(BrokerPart),
}

/// What is neither a known client nor a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BrokerPart {
    Api,
    Links,
    Logging,
    Raft,
    Store,
    Streams,
    Tls,
    BriefClients,
    Metadata,
    /// The same as `Api`, while it answered a costly query of ours.
    OwnQueries,
    Statistics,
    Rest,
}

impl BrokerPart {
    /// Its name, and what it does.
    const fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Api => (
                "management API",
                "answers browsers and monitors, rmqtop too",
            ),
            Self::OwnQueries => (
                "API with rmqtop's lists",
                "answered a query of rmqtop during the sample",
            ),
            Self::Links => (
                "shovels and federation",
                "move messages between queues or brokers",
            ),
            Self::Logging => ("logging", "writes the broker's log"),
            Self::Raft => ("Raft log", "writes quorum queues to disk"),
            Self::Store => ("message store", "writes classic queues to disk"),
            Self::Streams => ("stream storage", "writes and replicates streams"),
            Self::Tls => ("TLS", "encrypts connections"),
            Self::BriefClients => ("unknown client", ""),
            Self::Metadata => ("metadata store", "keeps queues, bindings and users"),
            Self::Statistics => ("statistics", "samples every queue, channel and connection"),
            Self::Rest => ("other", "the runtime, tables and other processes"),
        }
    }

    /// Whether every broker has this work, in proportion to all the rest.
    pub(crate) fn is_upkeep(self) -> bool {
        self >= Self::Metadata
    }
}

impl Model {
    /// Whether the lists are short enough to be read without the operator's asking.
    pub fn is_usage_cheap(&self, now: Moment) -> bool {
        !self.counts_apart && self.connection_count(now) <= Some(connections::FEW)
    }
}

impl Load {
    pub fn new(node: NodeName, owner: Owner) -> Self {
        Self {
            node,
            owner,
            work: None,
            memory: None,
            figures: Figures::default(),
        }
    }
}

impl UsageReport {
    /// The rows of one member, the busiest first.
    pub fn on<'a>(&'a self, node: &'a NodeName) -> impl Iterator<Item = &'a UsageRow> {
        self.rows_by_node
            .iter()
            .filter(move |row| row.nodes.contains(node))
    }
}
