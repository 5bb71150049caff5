//! The action keys, and the kind of row that each is for.

use super::ObjectAction;
use crate::keys::command::Command;

/// An action key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RowKey(pub(crate) RowAction);

/// In the order of the bar.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum RowAction {
    #[default]
    NodeStop,
    NodeRestart,
    NodeJoin,
    NodeLeave,
    NodeForget,
    NodeType,
    NodeDrain,
    PolicyNew,
    PolicyEdit,
    PolicyClear,
    OperatorPolicyNew,
    ServerDrain,
    ServerDisable,
    ServerWeight,
    VipMove,
    VipDrill,
    QueueLook,
    QueueMove,
    QueueReplay,
    QueuePurge,
    QueuePolicy,
    QueueSync,
    MessagesMore,
    MessagesSearch,
    MessageMove,
    MessageReplay,
    MessageExport,
    MessageDelete,
    MessageEdit,
    ClientClose,
    Object(ObjectAction),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RowKind {
    Node,
    Policy,
    Server,
    Vip,
    Queue,
    Message,
    Client,
    Link,
    /// A user or a virtual host.
    Owner,
    /// A permission, a topic permission or a limit.
    Grant,
    Exchange,
    Binding,
}

impl RowKind {
    /// What an operator must select, and where.
    pub(super) fn place(self) -> &'static str {
        match self {
            Self::Node => "a node (<nodes>)",
            Self::Policy => "a policy (<policies>)",
            Self::Server => "a server (<haproxy>)",
            Self::Vip => "the VIP (<vip>)",
            Self::Queue => "a queue (<queues>)",
            Self::Message => "a message (<look>)",
            Self::Client => "a client (<connections>)",
            Self::Link => "a link (<links>)",
            Self::Owner => "a user or a virtual host (<users>)",
            Self::Exchange => "an exchange (<exchanges>)",
            Self::Binding => "a binding (<bindings>)",
            Self::Grant => "a permission (<users>)",
        }
    }
}

impl RowAction {
    pub(crate) fn row(self) -> RowKind {
        match self {
            Self::NodeStop
            | Self::NodeRestart
            | Self::NodeJoin
            | Self::NodeLeave
            | Self::NodeForget
            | Self::NodeType
            | Self::NodeDrain => RowKind::Node,
            Self::PolicyNew | Self::PolicyEdit | Self::PolicyClear | Self::OperatorPolicyNew => {
                RowKind::Policy
            }
            Self::Object(action) => action.row(),
            Self::ServerDrain | Self::ServerDisable | Self::ServerWeight => RowKind::Server,
            Self::VipMove | Self::VipDrill => RowKind::Vip,
            Self::QueueLook
            | Self::QueueMove
            | Self::QueueReplay
            | Self::QueuePurge
            | Self::QueuePolicy
            | Self::QueueSync => RowKind::Queue,
            Self::MessagesMore
            | Self::MessagesSearch
            | Self::MessageMove
            | Self::MessageReplay
            | Self::MessageExport
            | Self::MessageDelete
            | Self::MessageEdit => RowKind::Message,
            Self::ClientClose => RowKind::Client,
        }
    }

    pub(super) fn of(command: Command, row: RowKind) -> Option<Self> {
        match (command, row) {
            (Command::Act(RowKey(action)), _) if action.row() == row => Some(action),
            (Command::Edit, RowKind::Policy) => Some(Self::PolicyEdit),
            (Command::Edit, RowKind::Queue) => Some(Self::QueuePolicy),
            (Command::Edit, RowKind::Server) => Some(Self::ServerWeight),
            (Command::Edit, RowKind::Message) => Some(Self::MessageEdit),
            (Command::Edit, RowKind::Link) => Some(Self::Object(ObjectAction::LinkEdit)),
            (Command::Edit, RowKind::Owner) => Some(Self::Object(ObjectAction::OwnerEdit)),
            (Command::Edit, RowKind::Grant) => Some(Self::Object(ObjectAction::GrantEdit)),
            (Command::Look, RowKind::Queue) => Some(Self::QueueLook),
            (Command::Look, RowKind::Message) => Some(Self::MessagesMore),
            _ => None,
        }
    }
}
