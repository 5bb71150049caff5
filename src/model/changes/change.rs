//! What can change in a cluster, each with its old and its new value. `watch` prints these as JSON.

use super::logged::LoggedChange;
use crate::subject::{self, Subject};
use crate::{
    ApplicationName, Front, HostName, NodeName, NodeState, Policy, QueueName, ServerStatus, Shown,
    SourceId, VhostName, VipVerdict,
};
use jiff::Timestamp;
use serde::{Serialize, Serializer};
use std::net::IpAddr;
use std::time::Duration;

/// A difference between two readings. It is a fact, and claims no cause.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// It happened no later than this …
    pub at: Timestamp,
    /// … and at most so much earlier.
    pub unseen_for: Duration,
    pub kind: ChangeKind,
}

/// The state of a member, a server or a VIP has no `from` when it is first seen.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "snake_case", tag = "event")]
pub enum ChangeKind {
    /// Other hosts hold the VIP than its last holders.
    VipMoved {
        address: IpAddr,
        from: Vec<HostName>,
        to: Vec<HostName>,
        verdict: VipVerdict,
        /// Whether it has passed from one sole holder to another.
        #[serde(skip)]
        is_handover: bool,
    },
    /// The verdict or the holders of a VIP.
    Vip {
        address: IpAddr,
        from: Option<VipState>,
        to: VipState,
        /// The previous holders, if it moved or was lost.
        #[serde(skip)]
        left: Option<Vec<HostName>>,
    },
    /// Its holder was without the address for a while, and no other host took it.
    VipRegained {
        address: IpAddr,
        host: HostName,
    },
    Node {
        node: NodeName,
        from: Option<NodeState>,
        to: NodeState,
        /// Whether it ran when that was last known.
        #[serde(skip)]
        ran: Option<bool>,
    },
    /// Only its uptime shows this start.
    NodeStarted {
        node: NodeName,
        /// Whether it ran at the reading before.
        #[serde(skip)]
        is_restart: bool,
    },
    Maintenance {
        node: NodeName,
        to: bool,
    },
    /// Whether a running member sees its running peers.
    Contact {
        node: NodeName,
        to: bool,
    },
    Server {
        balancer: HostName,
        backend: Shown,
        server: Shown,
        #[serde(serialize_with = "optional_status")]
        from: Option<ServerStatus>,
        #[serde(serialize_with = "status")]
        to: ServerStatus,
    },
    /// Whether HAProxy or keepalived runs.
    Program {
        host: HostName,
        program: Front,
        to: bool,
    },
    /// The statistics of HAProxy do not tell a reload from a quick restart.
    Reloaded {
        host: HostName,
        program: Front,
    },
    /// Whether a check of keepalived passes.
    Check {
        host: HostName,
        name: Shown,
        to: bool,
    },
    /// The lines that a configuration file has lost and gained; neither if only a secret has changed.
    File {
        host: HostName,
        path: Shown,
        from: Vec<Shown>,
        to: Vec<Shown>,
        /// `None` for the broker.
        #[serde(skip)]
        program: Option<Front>,
    },
    /// A source has begun to fail, or answers again.
    Source {
        source: SourceId,
        error: Option<Shown>,
    },
    /// The leaders of so many queues.
    Leaders {
        from: NodeName,
        to: NodeName,
        queues: u64,
    },
    /// The definition of a policy.
    Policy {
        kind: PolicyKind,
        vhost: VhostName,
        name: Shown,
        from: Option<Shown>,
        to: Option<Shown>,
        /// As it is now, or was until it was cleared.
        #[serde(skip)]
        policy: Box<Policy>,
    },
    /// The policies that apply to these queues, and the settings that result.
    QueuePolicy {
        vhost: VhostName,
        queues: Vec<QueueName>,
        from: Box<EffectivePolicy>,
        to: Box<EffectivePolicy>,
    },
    Consumers {
        vhost: VhostName,
        queue: QueueName,
        from: QueueConsumers,
        to: QueueConsumers,
    },
    /// A queue's backlog has gone although nothing was delivered, as after a purge.
    Emptied {
        vhost: VhostName,
        queue: QueueName,
        from: u64,
    },
    /// The number of client connections, if it has changed by many.
    Connections {
        from: u64,
        to: u64,
    },
    /// The first connections of an application, or the end of its last ones.
    Application {
        #[serde(serialize_with = "as_text")]
        name: ApplicationName,
        user: Option<Shown>,
        from: usize,
        to: usize,
    },
    Limit {
        #[serde(serialize_with = "subject::by_name")]
        subject: Subject,
        name: LimitName,
        from: Option<u64>,
        to: Option<u64>,
    },
    /// The value is an object's type, tags or patterns, and is absent while it does not exist.
    Object {
        kind: ObjectKind,
        name: String,
        from: Option<String>,
        to: Option<String>,
        #[serde(skip)]
        place: Box<ObjectPlace>,
    },
    /// It is older than the first look, so `watch` never prints it.
    #[serde(skip)]
    Logged(Box<LoggedChange>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VipState {
    pub holders: Vec<HostName>,
    pub verdict: VipVerdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub enum PolicyKind {
    #[strum(to_string = "policy")]
    Policy,
    #[strum(to_string = "operator policy")]
    OperatorPolicy,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct EffectivePolicy {
    pub policy: Option<Shown>,
    pub operator_policy: Option<Shown>,
    /// As compact JSON.
    pub definition: Shown,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct QueueConsumers {
    pub count: u64,
    /// Empty if they are not known.
    pub clients: Vec<ConsumerGroup>,
}

/// The consumers that one application has on a queue.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ConsumerGroup {
    #[serde(serialize_with = "as_text")]
    pub application: ApplicationName,
    pub user: Option<Shown>,
    pub count: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::Display)]
#[serde(rename_all = "snake_case")]
pub enum LimitName {
    #[strum(to_string = "memory watermark")]
    Memory,
    #[strum(to_string = "disk limit")]
    Disk,
    #[strum(to_string = "connection limit")]
    Connections,
    #[strum(to_string = "maxconn")]
    Maxconn,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "lowercase")]
pub enum ObjectKind {
    Vhost,
    User,
    Permission,
    Exchange,
    Queue,
    Binding,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Verb {
    Added,
    Changed,
    Removed,
}

/// What an object belongs to.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ObjectPlace {
    /// The queue or exchange that it is; for a binding, its source.
    pub subject: Option<Subject>,
    pub vhost: Option<VhostName>,
    /// Its name within the virtual host, if it can have a family.
    pub name: Option<Shown>,
    /// The queue that it is, or leads to.
    pub queue: Option<QueueName>,
    /// The user that it is, or belongs to.
    pub user: Option<Shown>,
    /// It ends with its client's connection.
    pub is_temporary: bool,
}

impl Change {
    pub fn earliest(&self) -> Timestamp {
        self.at.saturating_sub(self.unseen_for).unwrap_or(self.at)
    }

    /// When it was over. Only a change from the logs has a length.
    pub fn latest(&self) -> Timestamp {
        self.kind
            .logged()
            .and_then(|logged| logged.end)
            .unwrap_or(self.at)
    }

    /// Whether the logs show its beginning, and no end.
    pub fn is_open(&self) -> bool {
        self.kind
            .logged()
            .is_some_and(|logged| logged.end.is_none())
    }
}

impl QueueConsumers {
    /// Whether the same applications and users consume, in whatever number.
    pub fn has_same_clients(&self, other: &Self) -> bool {
        let is_same = |(one, other): (&ConsumerGroup, &ConsumerGroup)| {
            one.application == other.application && one.user == other.user
        };
        (self.count == 0) == (other.count == 0)
            && self.clients.len() == other.clients.len()
            && self.clients.iter().zip(&other.clients).all(is_same)
    }
}

impl ChangeKind {
    pub fn logged(&self) -> Option<&LoggedChange> {
        let Self::Logged(logged) = self else {
            return None;
        };
        Some(logged)
    }

    /// Whether it only says in what state something was first seen.
    pub const fn is_first_sighting(&self) -> bool {
        matches!(
            self,
            Self::Vip { from: None, .. }
                | Self::Node { from: None, .. }
                | Self::Server { from: None, .. }
        )
    }

    /// Whether a member has stopped running.
    pub fn is_departure(&self) -> bool {
        matches!(self, Self::Node { to, ran: Some(true), .. } if !matches!(to, NodeState::Running | NodeState::Unknown))
    }

    pub const fn is_vip_handover(&self) -> bool {
        matches!(
            self,
            Self::VipMoved {
                is_handover: true,
                ..
            }
        )
    }

    /// The kind of an object, and what has happened to it.
    pub const fn object_change(&self) -> Option<(ObjectKind, Verb)> {
        let Self::Object { kind, from, to, .. } = self else {
            return None;
        };
        let verb = match (from, to) {
            (None, _) => Verb::Added,
            (_, None) => Verb::Removed,
            _ => Verb::Changed,
        };
        Some((*kind, verb))
    }
}

fn as_text<S: Serializer>(name: &ApplicationName, out: S) -> Result<S::Ok, S::Error> {
    out.collect_str(name)
}

fn status<S: Serializer>(status: &ServerStatus, out: S) -> Result<S::Ok, S::Error> {
    out.collect_str(status)
}

#[expect(clippy::ref_option, reason = "serde passes it like this")]
fn optional_status<S: Serializer>(
    status: &Option<ServerStatus>,
    out: S,
) -> Result<S::Ok, S::Error> {
    status.as_ref().map(ToString::to_string).serialize(out)
}

/// A name, with its virtual host unless that is `/`.
pub fn placed(name: impl std::fmt::Display, vhost: &VhostName) -> String {
    match vhost.0.raw() {
        "/" => name.to_string(),
        _ => format!("{name} in vhost {vhost}"),
    }
}

/// The holders of a VIP, for a sentence.
pub fn holder_names(hosts: &[HostName]) -> String {
    if hosts.is_empty() {
        "no host".to_owned()
    } else {
        crate::text::words::and(hosts)
    }
}
