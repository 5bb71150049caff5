//! The end of a move or a replay: whether the messages have stayed away from their source, by what the queues
//! themselves count.

use super::{Moved, Transfer};
use crate::messages::{Ended, count};
use lapin::Connection;
use rmqtop_commands::messages::replayed;
use std::time::Duration;
use tokio::time::sleep;

/// A replay counts its source again after this pause, while consumers send letters back.
const RETURN_PAUSE: Duration = Duration::from_millis(500);
const RECOUNTS: usize = 10;

impl Transfer<'_> {
    pub(super) fn is_replay(&self) -> bool {
        self.publishes() && self.call.is_replay()
    }

    /// The line that ends a replay; nothing for a move.
    pub(super) fn replayed(&self) -> String {
        if self.is_replay() {
            replayed(self.moved, self.returned)
        } else {
            String::new()
        }
    }

    /// How many more messages the source has than it would if none had come.
    async fn surplus(&mut self, connection: &Connection) -> Option<u64> {
        let now = if self.call.to.elsewhere().is_some() {
            let channel = connection.create_channel().await.ok()?;
            let found = count(&channel, &self.call.from.0.raw().into()).await.ok()?;
            channel.close(200, "done".into()).await.ok()?;
            u64::from(found.message_count())
        } else {
            self.destinations.count(&self.call.from).await?.0
        };
        let left = self.source.began_with()?.saturating_sub(self.moved);
        Some(now.saturating_sub(left))
    }

    /// A move is done if its source has fewer messages or its target shows them. Consumers may reject a
    /// replayed letter again, so a replay fails only if none has stayed away.
    pub(super) async fn prove_goal(&mut self, connection: &Connection) -> Result<Moved, Ended> {
        let (from, moved, is_replay) = (self.call.from.clone(), self.moved, self.is_replay());
        let Some(mut surplus) = self.surplus(connection).await.filter(|_| moved > 0) else {
            return Ok(Moved::All);
        };
        if (surplus == 0 && !is_replay) || self.destinations.have_got(moved).await {
            return Ok(Moved::All);
        } else if !is_replay {
            return Err(Ended::Refused(format!(
                "moved {moved}, but the target has not grown, and {from} has {surplus} more than expected: they may have come back"
            )));
        }
        for _ in 0..RECOUNTS {
            sleep(RETURN_PAUSE).await;
            match self.surplus(connection).await {
                Some(more) if more > surplus => surplus = more,
                Some(_) | None => break,
            }
        }
        self.returned = surplus.min(moved);
        if surplus < moved {
            return Ok(Moved::All);
        }
        Err(Ended::Refused(format!(
            "{from} has as many messages as before: all {moved} are dead letters again, unless new ones \
             have arrived. queue-look shows why they died"
        )))
    }
}
