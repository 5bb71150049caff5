//! Owns the one model of what the broker does with messages: which it keeps, dead-letters, drops,
//! duplicates or alters, with counts. Every runbook that moves, shows or deletes messages, or changes
//! a policy, asks it; so does a move while it runs. Pure.
//!
//! The broker drops a message in these ways (the guides on queue length, TTL, dead lettering, quorum
//! queues and streams; `rabbit_amqqueue_process`, `rabbit_fifo`, `rabbit_dead_letter`):
//!
//! | way | where it is judged |
//! |---|---|
//! | a length or byte limit, in each overflow mode | `forecast` |
//! | the TTL of a queue or of a message; a queue that expires | `forecast`, `replay` |
//! | a dead letter with no exchange, no route, a full queue, or a cycle ahead | `forecast`, `routes` |
//! | the delivery limit of a quorum queue | `requeue` |
//! | the end of at-least-once dead lettering while letters are held | `policy` |
//! | the retention of a stream | `forecast`, `policy` |
//! | a purge or a delete, which takes held and delayed messages too | `topology::Contents` |
//! | a publish that is confirmed though it never reached its queue | `replay`, `room` |
//! | a routing key that changes, so that the dead letter has no route | `detour` |
//! | a route that ends, or that begins at a full queue; a channel that closes | `route_change` |
//! | a queue that is transient or deletes itself | `transfer` names it |
//! | a connection that closes; a member, a queue or a link that stops | `side_effects`, `pause` |

pub(crate) mod arrival;
pub(crate) mod replay;
mod requeue;
pub(crate) mod room;
#[cfg(test)]
mod tests;
pub mod transfer;

use rmqtop_model::QueueName;
use rmqtop_model::text::words::count;
use std::fmt;

/// What becomes of some messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// They stay for now, but a setting of their queue can drop them later.
    Kept,
    /// They exist afterwards, but differ.
    Altered,
    /// Another queue gets a copy.
    Duplicated,
    /// They leave their queue for another one that keeps them.
    DeadLettered,
    /// A full queue does not accept them, so they stay with their sender.
    Rejected,
    /// They cease to exist.
    Dropped,
    /// They may cease to exist.
    Unknown,
}

impl Fate {
    /// What stands between some messages and their queue, if they leave it or stay out.
    pub fn verb(self) -> Option<&'static str> {
        match self {
            Self::Kept | Self::Altered | Self::Duplicated => None,
            Self::DeadLettered => Some("will be dead-lettered from"),
            Self::Rejected => Some("will be rejected by"),
            Self::Dropped => Some("will be dropped from"),
            Self::Unknown => Some("may be dropped from"),
        }
    }

    /// Whether messages are gone, or may be.
    pub fn is_loss(self) -> bool {
        matches!(self, Self::Dropped | Self::Unknown)
    }
}

/// The messages of one queue that share a fate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Share {
    pub queue: QueueName,
    pub fate: Fate,
    /// At most this many; `None` if the broker has not counted them.
    pub count: Option<u64>,
    /// The setting of `queue` that decides it, as policies spell it.
    pub key: Option<&'static str>,
    /// Why, as a clause.
    pub cause: String,
}

impl Share {
    /// Whether a limit of length or bytes decides it.
    pub(crate) fn is_overflow(&self) -> bool {
        self.key.is_some_and(|key| key.starts_with("max-length"))
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(verb) = self.fate.verb() else {
            return f.write_str(&self.cause);
        };
        let messages = self.count.map_or_else(
            || "an unknown number of messages".to_owned(),
            |number| count(number, "message"),
        );
        write!(f, "{messages} {verb} {}: {}", self.queue, self.cause)
    }
}

/// What becomes of all messages that an action touches.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outcome(pub Vec<Share>);

impl Outcome {
    /// The shares that are gone afterwards, or may be.
    pub fn losses(&self) -> impl Iterator<Item = &Share> {
        self.0.iter().filter(|share| share.fate.is_loss())
    }

    /// The shares that a limit pushes out or keeps out, and all losses: with any of them, messages
    /// that are sent to a queue do not all stay there.
    pub fn misfits(&self) -> impl Iterator<Item = &Share> {
        self.0.iter().filter(|share| {
            share.fate.is_loss()
                || (share.is_overflow()
                    && matches!(share.fate, Fate::DeadLettered | Fate::Rejected))
        })
    }

    /// Adds a fact about `count` messages that loses none of them.
    pub(crate) fn note(
        &mut self,
        queue: &QueueName,
        fate: Fate,
        count: Option<u64>,
        cause: String,
    ) {
        self.0.push(Share {
            queue: queue.clone(),
            fate,
            count,
            key: None,
            cause,
        });
    }
}
