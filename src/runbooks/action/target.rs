//! What an action acts on.

use super::{Action, Removal, RestartManner, Runbook};
use rmqtop_model::Model;
use rmqtop_model::PolicyLayer;
use rmqtop_model::cluster::upgrade_paths::KHEPRI_FLAG;
use rmqtop_model::{
    HostName, LimitOwner, NodeName, PolicyName, QueueName, RunId, Shown, VhostName,
};
use rmqtop_model::{LinkKind, LinkName};

impl Action {
    /// The runbook's name, on the command line and everywhere else.
    pub fn runbook(&self) -> &'static str {
        Runbook::from(self).into()
    }

    /// The target of the action: by default, its argument `node`, `queue` or `user`, or else the cluster.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most actions follow the default"
    )]
    pub fn acts_on(&self) -> ActsOn<'_> {
        match self {
            Self::RollingRestart { only, .. } => match only.as_slice() {
                [one, rest @ ..] if rest.iter().all(|node| node == one) => ActsOn::Node(one),
                _ => ActsOn::Cluster,
            },
            Self::PolicySet { rule, .. } => ActsOn::Policy(&rule.name),
            Self::PolicyClear { name, .. } => ActsOn::Policy(name),
            // Scripts confirm a search with the cluster's name.
            Self::QueueLook {
                filter: Some(_), ..
            } => ActsOn::Cluster,
            Self::QueueImport { to, .. } => to.as_ref().map_or(ActsOn::Cluster, ActsOn::Queue),
            Self::QueueDeclare(args) => ActsOn::Queue(&args.queue),
            Self::QueueRedeclare(args) => ActsOn::Queue(&args.queue),
            Self::QueueReplay { queues, .. }
            | Self::QueueMove { queues, .. }
            | Self::QueuePurge { queues, .. }
            | Self::QuorumMigrate { queues, .. }
            | Self::QueueDelete { queues, .. } => match queues.as_slice() {
                [one] => ActsOn::Queue(one),
                _ => ActsOn::Cluster,
            },
            Self::ConnectionLimit {
                owner: LimitOwner::User(user),
                ..
            } => ActsOn::User(user),
            Self::UserSet(args) => ActsOn::User(&args.user),
            Self::PermissionSet(args) | Self::PermissionClear(args) => ActsOn::User(&args.user),
            Self::ShovelSet(args) => ActsOn::Link(&args.name),
            Self::UpstreamSet(args) => ActsOn::Link(&args.name),
            Self::ShovelDelete { name, .. } | Self::UpstreamDelete { name, .. } => {
                ActsOn::Link(name)
            }
            Self::Service { host, .. } => ActsOn::Host(host),
            Self::LbServer { server, .. } if !server.raw().contains(',') => ActsOn::Server(server),
            Self::VhostDelete { vhost } => ActsOn::Vhost(vhost),
            Self::Tap(args) if let Some(queue) = &args.queue => ActsOn::Queue(queue),
            _ => {
                if let Some(node) = self.node_field() {
                    ActsOn::Node(node)
                } else if let Some(queue) = self.queue_field() {
                    ActsOn::Queue(queue)
                } else if let Some(user) = self.user_field() {
                    ActsOn::User(user)
                } else {
                    self.exchange().map_or(ActsOn::Cluster, ActsOn::Exchange)
                }
            }
        }
    }

    /// The exchange that it names.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most actions name none")]
    pub(crate) fn exchange(&self) -> Option<&str> {
        match self {
            Self::Publish(args) => Some(&args.exchange),
            Self::Tap(args) => args.exchange.as_deref(),
            Self::Bind(args) | Self::Unbind(args) => Some(&args.exchange),
            Self::ExchangeDeclare(args) => Some(&args.exchange),
            Self::ExchangeDelete { exchange, .. } => Some(exchange),
            _ => None,
        }
    }

    /// The layer of the policy that it changes.
    pub fn policy_layer(&self) -> PolicyLayer {
        if let Self::PolicySet {
            operator: Some(_), ..
        }
        | Self::PolicyClear {
            operator: Some(_), ..
        } = self
        {
            PolicyLayer::Operator
        } else {
            PolicyLayer::Ordinary
        }
    }

    /// The shovel or the upstream whose definition it changes.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most actions name none")]
    pub fn link(&self) -> Option<LinkName> {
        let (kind, name) = match self {
            Self::ShovelSet(args) => (LinkKind::Shovel, &args.name),
            Self::ShovelDelete { name, .. } => (LinkKind::Shovel, name),
            Self::UpstreamSet(args) => (LinkKind::Federation, &args.name),
            Self::UpstreamDelete { name, .. } => (LinkKind::Federation, name),
            _ => return None,
        };
        Some(LinkName {
            kind,
            vhost: self.vhost()?.clone(),
            name: name.clone(),
        })
    }

    /// What a purge or a delete takes.
    pub fn removal(&self) -> Option<&Removal> {
        let (Self::QueuePurge { removal, .. } | Self::QueueDelete { removal, .. }) = self else {
            return None;
        };
        Some(removal)
    }

    /// The file in which a purge or a delete saves the messages first.
    pub fn saves_to(&self) -> Option<&str> {
        self.removal()?.save.as_deref()
    }

    /// The other cluster to which it sends messages.
    pub(crate) fn target_cluster(&self, model: &Model) -> Option<&str> {
        let named = if let Self::QueueMove { to, .. } = self {
            to.cluster.as_deref()
        } else if let Self::ShovelSet(args) = self {
            args.to_cluster.as_deref()
        } else {
            None
        };
        named.filter(|name| *name != model.inventory.cluster)
    }

    /// The pattern that chooses the queues of a move, a purge or a delete.
    pub fn queue_pattern(&self) -> Option<&str> {
        if let Self::QueueMove { pattern, .. } = self {
            return pattern.as_deref();
        }
        self.removal()?.pattern.as_deref()
    }

    /// The filter that chooses its messages.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most actions take no messages"
    )]
    pub fn filter(&self) -> Option<&str> {
        match self {
            Self::QueueLook { filter, .. }
            | Self::QueueMove { filter, .. }
            | Self::QueueReplay { filter, .. } => filter.as_deref(),
            Self::QueueExport { filter, .. } => filter.as_ref().map(Shown::raw),
            _ => self.removal()?.filter.as_deref(),
        }
    }

    /// Whether a message may get the name of its queue as its routing key.
    pub(crate) fn rekeys(&self) -> bool {
        matches!(
            self,
            Self::QueueMove { rekey: Some(_), .. }
                | Self::QueueReplay { rekey: Some(_), .. }
                | Self::QueueImport { rekey: Some(_), .. }
        )
    }

    /// The earlier run whose migration or deletions it takes back.
    pub fn reverts(&self) -> Option<&RunId> {
        let (Self::QuorumMigrate { undo, .. } | Self::DefinitionsRestore { undo, .. }) = self
        else {
            return None;
        };
        undo.as_ref()
    }

    /// Whether a migration leaves out the queues that are not ready.
    pub(crate) fn takes_only_ready(&self) -> bool {
        matches!(
            self,
            Self::QuorumMigrate {
                ready_only: Some(_),
                ..
            }
        )
    }

    /// The queues whose messages it takes; none if a pattern chooses them.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most actions take no messages"
    )]
    pub fn source_queues(&self) -> &[QueueName] {
        match self {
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
        match self {
            Self::QueueMove { which, .. }
            | Self::QueueReplay { which, .. }
            | Self::QueueExport { which, .. } => which.limit == 0 && which.only.is_empty(),
            Self::QueuePurge { removal, .. } | Self::QueueDelete { removal, .. } => {
                removal.limit.is_none() && removal.only.is_empty()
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
        matches!(self, Self::QuorumMigrate { ready: Some(_), .. })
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

    /// The virtual host that it names, which must exist: by default, its argument `vhost`.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most actions follow the default"
    )]
    pub fn vhost(&self) -> Option<&VhostName> {
        match self {
            // The journal of the migration knows the virtual host, and a restore may create it.
            Self::QuorumMigrate { undo: Some(_), .. } | Self::DefinitionsRestore { .. } => None,
            Self::ConnectionLimit {
                owner: LimitOwner::Vhost(vhost),
                ..
            } => Some(vhost),
            Self::PolicySet { rule, .. } => Some(&rule.vhost),
            Self::Publish(args) => Some(&args.vhost),
            Self::Tap(args) => Some(&args.vhost),
            Self::Bind(args) | Self::Unbind(args) => Some(&args.vhost),
            Self::QueueDeclare(args) => Some(&args.vhost),
            Self::QueueRedeclare(args) => Some(&args.vhost),
            Self::ExchangeDeclare(args) => Some(&args.vhost),
            Self::PermissionSet(args) | Self::PermissionClear(args) => Some(&args.vhost),
            Self::ShovelSet(args) => Some(&args.vhost),
            Self::UpstreamSet(args) => Some(&args.vhost),
            Self::RunUndo(args) => args.vhost.as_ref(),
            _ => self.vhost_field(),
        }
    }

    /// The node acted on; `None` where it is something else.
    pub fn node(&self) -> Option<&NodeName> {
        let ActsOn::Node(node) = self.acts_on() else {
            return None;
        };
        Some(node)
    }
}

/// The target of an action. The operator types its name to confirm.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActsOn<'a> {
    Node(&'a NodeName),
    Host(&'a HostName),
    /// A server of the load balancers.
    Server(&'a Shown),
    Policy(&'a PolicyName),
    Queue(&'a QueueName),
    Exchange(&'a str),
    Vhost(&'a VhostName),
    User(&'a Shown),
    /// A shovel or a federation upstream.
    Link(&'a Shown),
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
            Self::Link(link) => Some(("link", link.as_str())),
            Self::Exchange(exchange) => Some(("exchange", exchange)),
            Self::Vhost(vhost) => Some(("virtual host", vhost.0.as_str())),
            Self::Cluster => None,
        }
    }
}
