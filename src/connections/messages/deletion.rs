//! Deletes a queue over AMQP if it is empty or unused, for queue types that take no such conditions. Used by
//! `queue-delete` and by migrations.

use super::{Ended, count, is_locked, may_be_mute};
use lapin::options::{BasicGetOptions, QueueDeleteOptions};
use lapin::types::ShortString;
use lapin::{Channel, Connection};
use rmqtop_commands::CheckedDelete;

/// Deletes a queue right after it has counted its ready messages and its consumers. The caller has read its
/// total, which takes longer; see `http::totals`.
pub(super) async fn delete(
    connection: &Connection,
    channel: &mut Channel,
    call: &CheckedDelete,
) -> Result<(), Ended> {
    let (queue, name) = (&call.queue, ShortString::from(call.queue.0.raw()));
    let kept = |error: lapin::Error| Ended::Refused(format!("{queue} was not deleted: {error}"));
    let mut found = count(channel, &name).await.map_err(kept)?;
    if may_be_mute(&found) {
        // Only the leader answers a fetch. Closing the connection requeues the message.
        match channel
            .basic_get(name.clone(), BasicGetOptions::default())
            .await
        {
            Ok(None) => {}
            Ok(Some(first)) => {
                let slow =
                    || format!("{queue} did not count its consumers in time, and was not deleted");
                let reason = call.unmet(first.message_count.saturating_add(1), 0);
                return Err(Ended::Refused(reason.unwrap_or_else(slow)));
            }
            // The leader of a queue with a single active consumer refuses it.
            Err(error) if is_locked(&error) => {
                *channel = connection.create_channel().await.map_err(kept)?;
            }
            Err(error) => return Err(kept(error)),
        }
        found = count(channel, &name).await.map_err(kept)?;
    }
    if let Some(reason) = call.unmet(found.message_count(), found.consumer_count()) {
        return Err(Ended::Refused(reason));
    }
    let deleted = channel.queue_delete(name, QueueDeleteOptions::default());
    deleted.await.map(drop).map_err(|error| {
        if error.is_amqp_soft_error() {
            kept(error)
        } else {
            error.into()
        }
    })
}
