//! Owns the commands that change something. Only the executor holds them, and they are sent only with a
//! permit.

use crate::broker::api::{self, ApiAddress, ApiCall};
use crate::broker::cookie::CookieVerb;
use crate::broker::ctl::{self, CtlVerb, QueuesVerb, UpgradeVerb};
use crate::broker::release::ReleaseChange;
use crate::broker::{data, user};
use crate::front::drill::DrillVerb;
use crate::front::haproxy::{Form, SetServer};
use crate::host::files::FileVerb;
use crate::host::firewall::RuleSet;
use crate::host::packages;
use crate::host::service::ServiceVerb;
use crate::messages::{AmqpAddress, CheckedDelete, MessageCall};
use crate::shell::argv::{Argv, bounded};
use rmqtop_model::{
    DataPath, DeleteCondition, Manager, NodeName, Opening, Package, QueueName, ServiceName, Stamp,
    VhostName,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A command that changes something. Only `executor` holds them, and `connections` runs them only with a
/// `Permit`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// `rabbitmqctl` on the host of `node`.
    Ctl {
        /// The node it acts on.
        node: NodeName,
        /// What to do.
        verb: CtlVerb,
        /// How long rabbitmqctl itself may take.
        limit: Duration,
    },
    /// `rabbitmq-upgrade` on the host of `node`.
    Upgrade {
        /// The node it acts on.
        node: NodeName,
        /// What to do.
        verb: UpgradeVerb,
        /// How long the command itself may take.
        limit: Duration,
    },
    /// `rabbitmq-queues` on the host of `node`.
    Queues {
        /// The node that runs it.
        node: NodeName,
        /// What to do.
        verb: QueuesVerb,
        /// How long the command itself may take.
        limit: Duration,
    },
    /// `systemctl` on a service of the host.
    Service {
        /// The service's name; absent in journals written before it became configurable.
        #[serde(default = "ServiceName::rabbitmq_server")]
        name: ServiceName,
        /// What to do.
        verb: ServiceVerb,
    },
    /// Installs missing packages with the host's package manager.
    Install {
        /// Which manager.
        manager: Manager,
        /// The packages to install.
        packages: Vec<Package>,
    },
    /// `systemctl reboot`: the host stops its services in order, and boots again.
    Reboot,
    /// Adds rules to the firewall of the host.
    Firewall {
        /// Where.
        rules: RuleSet,
        /// What they let in.
        openings: Vec<Opening>,
    },
    /// A request to the management API of the host's node. It is sent from here and not run on the
    /// host; `argv` only gives a line to paste.
    Api {
        /// The request.
        call: ApiCall,
        /// The address, and the user.
        at: ApiAddress,
    },
    /// Moves, inspects or counts messages; this process does so over AMQP, through the host's node.
    Messages {
        /// Which messages, and what to do with them.
        call: MessageCall,
        /// The address, and the user.
        at: AmqpAddress,
    },
    /// A command to the `HAProxy` of the host, over its runtime socket.
    Haproxy(SetServer),
    /// Closes the sessions of a server, over the runtime socket.
    ShutSessions(crate::front::haproxy::ShutSessions),
    /// Changes a configuration file of the host. A backup is kept beside it.
    File {
        /// Its path.
        path: DataPath,
        /// Distinguishes this backup from others.
        stamp: Stamp,
        /// What happens to it.
        verb: FileVerb,
    },
    /// The Erlang cookie of the host.
    Cookie {
        /// What to do.
        verb: CookieVerb,
    },
    /// A drill's fault, which ends automatically.
    Drill {
        /// Which.
        verb: DrillVerb,
    },
    /// Enables the plugin `rabbitmq_management`.
    EnableApi {
        /// The node to run it on.
        node: NodeName,
        /// How long the command itself may take.
        limit: Duration,
    },
    /// Creates the configured user as an administrator. The password is added only when the command
    /// is sent.
    MakeUser {
        /// On which node.
        node: NodeName,
        /// Its name.
        name: String,
        /// How long each of its commands may take.
        limit: Duration,
    },
    /// Lets a member on Khepri continue alone when it has lost its majority, whether it is waiting
    /// at boot or running.
    ForceStandalone {
        /// The member.
        node: NodeName,
        /// How long the command itself may take.
        limit: Duration,
    },
    /// Renames the data directory of the host's node, and leaves an empty one in its place.
    SetAside {
        /// The node's service.
        #[serde(default = "ServiceName::rabbitmq_server")]
        service: ServiceName,
        /// Its path.
        dir: DataPath,
        /// Distinguishes this copy from others.
        stamp: Stamp,
    },
    /// A command of a member's upgrade.
    Release(Box<ReleaseChange>),
    /// Copies the data directory of the host's node, which may be running.
    CopyData {
        /// The node's service.
        service: ServiceName,
        /// Its path.
        dir: DataPath,
        /// Distinguishes this copy from others.
        stamp: Stamp,
    },
}

impl Change {
    /// The queue that it deletes on the condition that it is empty.
    pub fn deletes_as_empty(&self) -> Option<(&VhostName, &QueueName)> {
        let (Self::Api {
            call: ApiCall::DeleteQueue { vhost, queue, only },
            ..
        }
        | Self::Messages {
            call: MessageCall::Delete(CheckedDelete { vhost, queue, only }),
            ..
        }) = self
        else {
            return None;
        };
        only.contains(&DeleteCondition::IfEmpty)
            .then_some((vhost, queue))
    }

    /// Whether it is a command on the host.
    pub fn is_command(&self) -> bool {
        !matches!(self, Self::Api { .. } | Self::Messages { .. }) && self.form().is_none()
    }

    /// Its requests to the statistics page of HAProxy, if it goes there.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only HAProxy has a form")]
    pub fn form(&self) -> Option<Form> {
        match self {
            Self::Haproxy(set) => set.form(),
            Self::ShutSessions(shut) => shut.form(),
            _ => None,
        }
    }

    /// Whether it must run in a unit of its own to outlive the connection over which it is sent. A
    /// systemd job continues without its caller; `HAProxy` has finished, or never started, before a
    /// lost connection could be noticed; a request runs in the broker, and messages are moved by this
    /// process.
    pub fn needs_unit(&self) -> bool {
        match self {
            Self::Ctl { .. }
            | Self::Upgrade { .. }
            | Self::Queues { .. }
            | Self::Cookie { .. }
            | Self::EnableApi { .. }
            | Self::ForceStandalone { .. }
            | Self::SetAside { .. }
            | Self::CopyData { .. }
            | Self::Release(_)
            | Self::Install { .. }
            | Self::Service {
                verb: ServiceVerb::Kill,
                ..
            } => true,
            Self::Service { .. }
            | Self::Reboot
            | Self::Firewall { .. }
            | Self::Drill { .. }
            | Self::Haproxy(_)
            | Self::ShutSessions(_)
            | Self::File { .. }
            | Self::MakeUser { .. }
            | Self::Api { .. }
            | Self::Messages { .. } => false,
        }
    }

    /// The command. It always names the node, never prints a banner, and is always bounded in time.
    pub fn argv(&self) -> Argv {
        match self {
            Self::Ctl { node, verb, limit } => bounded("rabbitmqctl", node, *limit, &verb.words()),
            Self::Upgrade { node, verb, limit } => {
                bounded("rabbitmq-upgrade", node, *limit, &[verb.word()])
            }
            Self::Queues { node, verb, limit } => {
                bounded("rabbitmq-queues", node, *limit, &verb.words())
            }
            Self::Service { name, verb } => verb.argv(name),
            Self::Install { manager, packages } => packages::install(*manager, packages),
            Self::Firewall { rules, openings } => rules.argv(openings),
            Self::Reboot => Argv::new("systemctl", ["reboot"]),
            Self::File { path, stamp, verb } => verb.argv(path, stamp),
            Self::Api { call, at } => call.argv(at),
            Self::Messages { call, at } => call.argv(at),
            Self::Haproxy(set) => set.argv(),
            Self::Release(change) => change.argv(),
            Self::ShutSessions(shut) => shut.argv(),
            Self::Cookie { verb } => verb.argv(),
            Self::Drill { verb } => verb.argv(),
            Self::EnableApi { node, limit } => user::enable_api(node, *limit),
            Self::MakeUser { node, name, limit } => user::make(node, name, *limit),
            Self::ForceStandalone { node, limit } => ctl::force_standalone(node, *limit),
            Self::SetAside {
                service,
                dir,
                stamp,
            } => data::set_aside(service, dir, stamp),
            Self::CopyData {
                service,
                dir,
                stamp,
            } => data::copy(service, dir, stamp),
        }
    }

    /// Manual instructions, for when pasting the command is not enough.
    pub fn by_hand(&self) -> Option<&'static str> {
        if let Self::Messages { call, .. } = self {
            return Some(call.by_hand());
        }
        if let Self::Api {
            call: ApiCall::Import { only, .. },
            ..
        } = self
            && only.len() > api::MOST_SELECTED
        {
            return Some(
                "rmqtop sends only what the plan names. By hand: make EXCERPT, a copy of the file without the rest",
            );
        }
        if matches!(self, Self::Api { call, .. } if call.request().password.is_some()) {
            return Some(
                "No plan has a password or its hash. By hand, on a member, and with set_user_tags for new tags:",
            );
        }
        if matches!(self, Self::Api { call, .. } if call.request().link_login.is_some()) {
            return Some(
                "No plan has a password. By hand, write each one into its URI: amqp://USER:PASSWORD@HOST",
            );
        }
        if matches!(self, Self::MakeUser { .. }) {
            return Some(
                "rmqtop gives it the password of your configuration on standard input. By hand: \
                 rabbitmqctl add_user, set_user_tags and set_permissions",
            );
        }
        if let Self::File { verb, .. } = self
            && verb.lacks().is_some()
        {
            return Some(
                "rmqtop gives it these lines on standard input, with the password of your configuration in \
                 them. By hand: write these lines into the file with the password in place of \
                 `<password>`, then let the program check it",
            );
        }
        matches!(self, Self::Cookie { .. }).then_some(
            "rmqtop encrypts the cookie on one host for the other. By hand: with the service \
             stopped, copy .erlang.cookie from rabbitmq's home directory straight to the other \
             host (owner rabbitmq, mode 400). The command is:",
        )
    }
}
