//! What an action acts on.

use super::{Action, Arguments, RestartManner, Runbook};
use rmqtop_model::cluster::upgrade_paths::KHEPRI_FLAG;
use rmqtop_model::{
    HostName, LimitOwner, NodeName, PolicyName, QueueName, RunId, Shown, VhostName,
};

impl Action {
    /// The runbook's name, on the command line and everywhere else.
    pub fn runbook(&self) -> &'static str {
        Runbook::from(self).into()
    }

    /// The target of the action.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "an action that names no single thing acts on the cluster"
    )]
    pub fn acts_on(&self) -> ActsOn<'_> {
        match self.base() {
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
            | Self::ReplicaRepair { node, .. }
            | Self::ForgetOffline { node, .. }
            | Self::Wipe { node } => ActsOn::Node(node),
            Self::RollingRestart { only, .. } => match only.as_slice() {
                [one, rest @ ..] if rest.iter().all(|node| node == one) => ActsOn::Node(one),
                _ => ActsOn::Cluster,
            },
            Self::PolicySet { rule } => ActsOn::Policy(&rule.name),
            Self::PolicyClear { name, .. } => ActsOn::Policy(name),
            // Scripts confirm a search with the cluster's name.
            Self::QueueLook { .. } if self.options().filter.is_some() => ActsOn::Cluster,
            Self::MirrorSync { queue, .. }
            | Self::QueueLook { queue, .. }
            | Self::QueueExport { queue, .. }
            | Self::QueueImport { to: queue, .. } => ActsOn::Queue(queue),
            Self::QueueReplay { queues, .. }
            | Self::QueueMove { queues, .. }
            | Self::QueuePurge { queues, .. }
            | Self::QuorumMigrate { queues, .. }
            | Self::QueueDelete { queues, .. } => match queues.as_slice() {
                [one] => ActsOn::Queue(one),
                _ => ActsOn::Cluster,
            },
            Self::ConnectionClose {
                user: Some(user), ..
            }
            | Self::ConnectionLimit {
                owner: LimitOwner::User(user),
                ..
            } => ActsOn::User(user),
            Self::Service { host, .. } => ActsOn::Host(host),
            Self::LbServer { server, .. } if server.raw().contains(',') => ActsOn::Cluster,
            Self::LbServer { server, .. } => ActsOn::Server(server),
            other => match other.arguments() {
                Some(Arguments {
                    queue: Some(queue), ..
                }) => ActsOn::Queue(queue),
                Some(Arguments {
                    user: Some(user), ..
                }) => ActsOn::User(user),
                _ => other.object().map_or(ActsOn::Cluster, ActsOn::Object),
            },
        }
    }

    fn object(&self) -> Option<NamedObject<'_>> {
        let arguments = self.arguments()?;
        let (kind, name) = match &arguments.vhost {
            Some(vhost) if matches!(self, Self::VhostDelete(_)) => {
                ("virtual host", vhost.0.as_str())
            }
            _ => ("exchange", arguments.others.get("exchange")?.as_str()?),
        };
        Some(NamedObject { kind, name })
    }

    /// The queues whose messages it takes; none if a pattern chooses them.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most actions take no messages"
    )]
    pub fn source_queues(&self) -> &[QueueName] {
        match self.base() {
            Self::QueueLook { queue, .. } | Self::QueueExport { queue, .. } => {
                std::slice::from_ref(queue)
            }
            Self::QueueMove { queues, .. }
            | Self::QueueReplay { queues, .. }
            | Self::QueuePurge { queues, .. }
            | Self::QueueDelete { queues, .. } => queues,
            _ => &[],
        }
    }

    /// Whether it asks for all messages that are ready, or all that match.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most actions take no messages"
    )]
    pub fn takes_all(&self) -> bool {
        match self.base() {
            Self::QueueMove { which, .. }
            | Self::QueueReplay { which, .. }
            | Self::QueueExport { which, .. } => which.limit == 0 && which.only.is_empty(),
            Self::QueuePurge { .. } | Self::QueueDelete { .. } => {
                self.options().limit.is_none() && self.options().only.is_empty()
            }
            _ => false,
        }
    }

    /// The earlier run whose files it puts back.
    pub fn undoes(&self) -> Option<&RunId> {
        let (Self::LbDeploy { undo, .. } | Self::VipDeploy { undo, .. }) = self else {
            return None;
        };
        undo.as_ref()
    }

    /// Whether the operator vouches for what clients declare after a migration.
    pub(crate) fn vouches_for_clients(&self) -> bool {
        matches!(self.base(), Self::QuorumMigrate { ready: Some(_), .. })
    }

    /// Whether it migrates the metadata store.
    pub(crate) fn enables_khepri(&self) -> bool {
        matches!(self, Self::FeatureEnable { flags } if flags.iter().any(|it| it.raw() == KHEPRI_FLAG))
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

    /// The virtual host that it names, which must exist.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most actions name none")]
    pub fn vhost(&self) -> Option<&VhostName> {
        match self.base() {
            // Its journal knows the virtual host.
            Self::QuorumMigrate { .. } if self.options().undo.is_some() => None,
            Self::QueueLook { vhost, .. }
            | Self::QueueExport { vhost, .. }
            | Self::QueueImport { vhost, .. }
            | Self::QueueReplay { vhost, .. }
            | Self::QueueMove { vhost, .. }
            | Self::QueuePurge { vhost, .. }
            | Self::QueueDelete { vhost, .. }
            | Self::PolicyClear { vhost, .. }
            | Self::MirrorMajority { vhost, .. }
            | Self::MirrorSync { vhost, .. }
            | Self::VhostStart { vhost, .. }
            | Self::LinkRestart { vhost, .. }
            | Self::QuorumMigrate { vhost, .. }
            | Self::ConnectionLimit {
                owner: LimitOwner::Vhost(vhost),
                ..
            } => Some(vhost),
            Self::PolicySet { rule } => Some(&rule.vhost),
            Self::DefinitionsSave { vhost, .. }
            | Self::QuorumAdvice { vhost, .. }
            | Self::ReplicaRepair { vhost, .. } => vhost.as_ref(),
            other => other.arguments()?.vhost.as_ref(),
        }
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
            | ActsOn::Object(_)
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
    /// An exchange or a virtual host.
    Object(NamedObject<'a>),
}

/// A target of another kind; `ActsOn::named` describes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NamedObject<'a> {
    kind: &'static str,
    name: &'a str,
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
            Self::Object(NamedObject { kind, name }) => Some((kind, name)),
            Self::Cluster => None,
        }
    }
}
