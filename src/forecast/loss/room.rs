//! Owns the ledger of a running move: how much each receiving queue holds, and whether one more
//! message fits. A queue counts its ready messages when it is asked, but its bytes only for its
//! statistics, so those are added up here.

use crate::routing::topology::Queue;
use rmqtop_model::text::format::bytes;
use rmqtop_model::text::words::count;
use rmqtop_model::{QueueKind, QueueName};

/// The size of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    pub body: u64,
    pub properties: u64,
}

/// Why a queue must not get another message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoRoom {
    #[error("{queue} has no room left for them: it holds at most {} (max-length)", count(*most, "message"))]
    Messages { queue: QueueName, most: u64 },
    #[error("{queue} has no room left for them: it holds at most {} (max-length-bytes)", bytes(*most))]
    Bytes { queue: QueueName, most: u64 },
    #[error("how much room is left in {0} is not known")]
    Unknown(QueueName),
}

/// What one queue holds during a move.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Room {
    messages: Option<u64>,
    /// Never lowered while any message is left, because we do not know which ones were consumed.
    bytes: Option<u64>,
    /// The bytes that the move has sent to it.
    sent: u64,
}

impl Room {
    /// As the statistics of `queue` show it.
    pub fn of(queue: &Queue) -> Self {
        let held = queue.contents().all();
        Self {
            messages: held.messages,
            bytes: held.bytes,
            sent: 0,
        }
    }

    /// Takes note that the queue itself has just counted `ready` messages.
    pub fn recount(&mut self, queue: &Queue, ready: u64) {
        let (figures, reported) = (queue.row.figures(), queue.contents().all());
        let unready = figures.messages.zip(figures.ready);
        let now = ready + unready.map_or(0, |(all, ready)| all.saturating_sub(ready));
        // Messages of other publishers are taken to be like those that the statistics know.
        let foreign = now.saturating_sub(self.messages.unwrap_or(0));
        let added = reported.part(foreign).bytes.zip(self.bytes);
        let added = added.map(|(foreign, known)| foreign + known);
        let caught_up = reported.part(now).bytes.map(|bytes| bytes + self.sent);
        self.bytes = if now == 0 {
            Some(0)
        } else {
            added.or(caught_up)
        };
        self.messages = Some(now);
    }

    /// Whether every figure is known that a limit of the queue bounds.
    pub fn is_known(&self, queue: &Queue) -> bool {
        let empty = Size {
            body: 0,
            properties: 0,
        };
        !matches!(self.fits(queue, empty), Err(NoRoom::Unknown(_)))
    }

    /// How many more messages the length limit allows; `None` without such a limit.
    pub fn places(&self, queue: &Queue) -> Option<u64> {
        let most = queue.settings.max_length?;
        Some(self.messages.map_or(0, |held| most.saturating_sub(held)))
    }

    /// Whether a message of this size fits without pushing another one out.
    pub fn fits(&self, queue: &Queue, size: Size) -> Result<(), NoRoom> {
        let (name, settings) = (|| queue.name().clone(), &queue.settings);
        // A stream discards its oldest segments as a matter of course; the plan names that.
        if settings.kind == QueueKind::Stream {
            return Ok(());
        }
        let known = |figure: Option<u64>| figure.ok_or_else(|| NoRoom::Unknown(name()));
        if let Some(most) = settings.max_length
            && known(self.messages)? >= most
        {
            return Err(NoRoom::Messages {
                queue: name(),
                most,
            });
        }
        if let Some(most) = settings.max_bytes
            && known(self.bytes)? + weight(queue, size) > most
        {
            return Err(NoRoom::Bytes {
                queue: name(),
                most,
            });
        }
        Ok(())
    }

    /// Adds a message that is being sent.
    pub fn add(&mut self, queue: &Queue, size: Size) {
        self.messages = self.messages.map(|held| held + 1);
        self.bytes = self.bytes.map(|held| held + weight(queue, size));
        self.sent += weight(queue, size);
    }
}

fn weight(queue: &Queue, size: Size) -> u64 {
    size.body
        + if queue.settings.counts_properties {
            size.properties
        } else {
            0
        }
}
