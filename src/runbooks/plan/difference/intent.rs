//! What a step does, without what follows the clock or the traffic. Two plans of one action are compared by this, so
//! it leaves out what the action itself fixes.

use crate::plan::{Plan, Step};
use jiff::Timestamp;
use rmqtop_commands::{ApiCall, Change, CtlVerb, MessageCall, Migration, RuleSet};
use rmqtop_model::{HostName, Ordered, QueueName, Stamp};

#[derive(Debug, PartialEq)]
pub(super) enum Intent {
    Command {
        host: HostName,
        change: Box<Change>,
    },
    /// Any member may get it.
    Request(Box<ApiCall>),
    /// Which connections, and how many, follows the clients.
    CloseConnections,
    /// A purge or a deletion.
    Remove(QueueName),
    /// A move, a search or an export.
    Take(QueueName),
    Declare(QueueName),
    Import {
        digest: String,
    },
    Migrate(Box<Migration>),
}

impl Intent {
    /// `None` if the step only waits, or if the action and the effects say everything about it.
    pub(super) fn of(step: &Step) -> Option<Self> {
        match &step.change {
            None
            | Some(Change::Api {
                call: ApiCall::SyncQueue { .. },
                ..
            }) => None,
            Some(
                Change::Api {
                    call: ApiCall::CloseConnection { .. },
                    ..
                }
                | Change::Ctl {
                    verb: CtlVerb::CloseConnections { .. },
                    ..
                },
            ) => Some(Self::CloseConnections),
            Some(Change::Api {
                call: ApiCall::PurgeQueue { queue, .. } | ApiCall::DeleteQueue { queue, .. },
                ..
            }) => Some(Self::Remove(queue.clone())),
            Some(Change::Api { call, .. }) => Some(Self::Request(Box::new(call.clone()))),
            Some(Change::Messages { call, .. }) => Self::of_messages(call),
            Some(change) => {
                let mut change = Box::new(change.clone());
                if let Some(stamp) = stamp_of(&mut change) {
                    *stamp = Stamp::new(Timestamp::UNIX_EPOCH);
                }
                if let Change::Ctl { limit, .. }
                | Change::Queues { limit, .. }
                | Change::Upgrade { limit, .. } = &mut *change
                {
                    // It may follow the number of queues.
                    *limit = std::time::Duration::ZERO;
                }
                Some(Self::Command {
                    host: step.host.clone(),
                    change,
                })
            }
        }
    }

    fn of_messages(call: &MessageCall) -> Option<Self> {
        Some(match call {
            MessageCall::Move(taken) => Self::Take(taken.from.clone()),
            MessageCall::Scan(scan) => Self::Take(scan.taken.from.clone()),
            MessageCall::Delete(deletion) => Self::Remove(deletion.queue.clone()),
            MessageCall::Declare(new) => Self::Declare(new.queue.clone()),
            MessageCall::Import(import) => Self::Import {
                digest: import.digest.clone(),
            },
            MessageCall::Migrate(migration) => {
                let mut migration = migration.clone();
                for queue in &mut migration.queues {
                    queue.weight = 0;
                    queue.messages = None;
                }
                migration
                    .queues
                    .order_by(|one, other| one.name.cmp(&other.name));
                Self::Migrate(Box::new(migration))
            }
            MessageCall::Look(_) | MessageCall::Publish(_) | MessageCall::Tap(_) => return None,
        })
    }

    /// Whether it is no news if a plan no longer needs it.
    pub(super) fn may_lapse(&self) -> bool {
        matches!(self, Self::Remove(_) | Self::CloseConnections)
    }
}

/// Whether the plan shows a value that a later one would have differently, and on which the operator may rely: the
/// time in the name of a backup, which messages are taken, or how many connections are closed.
pub(super) fn is_pinned(plan: &Plan) -> bool {
    plan.steps.iter().any(|step| {
        matches!(
            step.message_call(),
            Some(MessageCall::Move(_) | MessageCall::Scan(_))
        ) || matches!(
            step.change,
            Some(Change::Ctl {
                verb: CtlVerb::CloseConnections { .. },
                ..
            })
        ) || step.change.clone().as_mut().and_then(stamp_of).is_some()
    })
}

fn stamp_of(change: &mut Change) -> Option<&mut Stamp> {
    match change {
        Change::File { stamp, .. }
        | Change::SetAside { stamp, .. }
        | Change::CopyData { stamp, .. }
        | Change::Ctl {
            verb: CtlVerb::RemoveReplicas { stamp, .. },
            ..
        }
        | Change::Firewall {
            rules:
                RuleSet::Nftables {
                    saved: Some((_, stamp)),
                    ..
                },
            ..
        } => Some(stamp),
        Change::Release(release) => Some(&mut release.stamp),
        Change::Ctl { .. }
        | Change::Upgrade { .. }
        | Change::Queues { .. }
        | Change::Service { .. }
        | Change::Install { .. }
        | Change::Reboot
        | Change::Firewall { .. }
        | Change::Api { .. }
        | Change::Messages { .. }
        | Change::Haproxy(_)
        | Change::ShutSessions(_)
        | Change::Cookie { .. }
        | Change::Drill { .. }
        | Change::EnableApi { .. }
        | Change::MakeUser { .. }
        | Change::ForceStandalone { .. } => None,
    }
}
