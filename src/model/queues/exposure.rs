//! What a plan that disrupts something must know beyond the usual survey: how every queue was
//! declared, who consumes from it, and which shovels and federation links depend on it.

use super::report::QueueReport;
use crate::clients::connections::Ends;
use crate::name::{NodeName, QueueName, VhostName};
use crate::text::Shown;
use std::collections::BTreeMap;

pub type QueueId = (VhostName, QueueName);

/// The queues and clients of the whole cluster.
#[derive(Debug, Clone, Default)]
pub struct Exposure {
    pub queues: BTreeMap<QueueId, ExposedQueue>,
    /// `None` if the broker does not list them.
    pub consumers: Option<BTreeMap<QueueId, Vec<ExposedSubscription>>>,
    /// Each connection of a shovel, with the shovel's name. The shovel may run on another cluster.
    pub shovel_connections: Vec<(Shown, ExposedClient)>,
    /// Each connection with its virtual host.
    pub connections: Vec<(VhostName, ExposedClient)>,
    /// The exclusive queues that were asked for their owner, each with its connection if the broker named it.
    pub owners: BTreeMap<QueueId, Option<Shown>>,
    /// Federation puts it into the names of its queues.
    pub cluster_name: Option<Shown>,
    /// The queues whose statistics show that no held message can be near the default delivery limit.
    pub rarely_redelivering: std::collections::BTreeSet<QueueId>,
    /// The virtual hosts that have any.
    pub with_auto_delete_exchanges: std::collections::BTreeSet<VhostName>,
    /// Why `queues` is incomplete.
    pub hidden: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct ExposedQueue {
    pub report: QueueReport,
    /// How many of its messages are known not to be persistent.
    pub transient: u64,
    /// How many came after its last statistics, if those are too many to judge by the others.
    pub unsampled: u64,
}

/// The delivery limit of quorum queues from 4.0 on.
pub const USUAL_DELIVERY_LIMIT: u64 = 20;

/// A connection.
#[derive(Debug, Clone, Default)]
pub struct ExposedClient {
    pub name: Option<Shown>,
    pub user: Option<Shown>,
    pub vhost: Option<VhostName>,
    pub node: Option<NodeName>,
    pub ends: Option<Ends>,
}

#[derive(Debug, Clone, Default)]
pub struct ExposedSubscription {
    pub client: ExposedClient,
    pub acknowledges: bool,
    /// Whether it has asked to be cancelled when a mirror takes over.
    pub ends_on_failover: bool,
}

impl ExposedClient {
    /// A plugin's connection inside the broker has no socket, and is named after its Erlang process.
    pub fn is_internal(&self) -> bool {
        self.name
            .as_ref()
            .is_some_and(|it| it.raw().starts_with('<'))
    }
}
