//! Finer and longer samples, and the consumers, of the few queues that may not drain. Used by the flow source.

use super::queues::samples;
use super::traffic::QueueKey;
use super::{CLIENT, Member, consumers, series};
use crate::management::wire::text_at;
use crate::management::{catalog, flow};
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{CloseLook, ConsumingClient, Ordered, QueueFlow, Shown};
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const RECENT: &str = "lengths_age=600&lengths_incr=10&msg_rates_age=600&msg_rates_incr=10&data_rates_age=600&data_rates_incr=10";
const RECEIVED: &str = "data_rates_age=600&data_rates_incr=10";
const HOUR: &str = "lengths_age=3600&lengths_incr=60&msg_rates_age=3600&msg_rates_incr=60";
const SAMPLES: &str = "name,type,reductions_details.samples,messages_details.samples,messages_ready_details.samples,messages_unacknowledged_details.samples,\
    message_stats.publish_details.samples,message_stats.deliver_get_details.samples,\
    message_stats.redeliver_details.samples,message_stats.get_details.samples,\
    message_stats.ack_details.samples,message_stats.deliver_get,message_stats.get_no_ack,\
    message_stats.deliver_no_ack,message_stats.deliver_no_ack_details.samples,message_stats.get_no_ack_details.samples";

/// 4.3 refuses a longer pattern of names.
const LONGEST_PATTERN: usize = 1000;
/// So many characters at the end of a name tell it from most others.
const NAME_END: usize = 24;
/// How many queues with consumers are looked at, and as many without; and how many of them at once.
const MOST: usize = 32;
const AT_ONCE: usize = 4;
/// How many connections of a queue are named.
const CLIENTS: usize = 3;
/// After this time, the remaining queues are judged by the list alone.
const PATIENCE: Duration = Duration::from_secs(8);

/// The counters of the list end with the last full minute, which is too late for the `unbalanced` queues.
pub(super) async fn add(member: Member<'_>, queues: &mut [QueueFlow], unbalanced: &[QueueKey]) {
    let is_unbalanced = |queue: &QueueFlow| unbalanced.contains(&queue.key());
    let mut suspects: Vec<&mut QueueFlow> = queues
        .iter_mut()
        .filter(|queue| {
            is_unbalanced(queue)
                || (queue.figures.messages > Some(0) && queue.deserves_close_look())
        })
        .collect();
    suspects.order_by_cached_key(|queue| {
        let ready = &queue.minutes.ready;
        Reverse((
            is_unbalanced(queue),
            ready.increase(10) > 0,
            queue.figures.messages,
        ))
    });
    let (mut unread, mut others): (Vec<_>, Vec<_>) = suspects
        .into_iter()
        .partition(|queue| queue.figures.consumers == Some(0));
    unread.truncate(MOST);
    others.truncate(MOST);
    let is_small = !member.api.scheduler.costs().has_many_queues;
    let together = async {
        if unread.len() > AT_ONCE && is_small {
            Box::pin(look_together(member, &mut unread)).await;
            unread.retain(|queue| queue.close_look.is_none());
        }
        look_at_each(member, &mut unread).await;
    };
    let all = async {
        tokio::join!(
            Box::pin(look_at_each(member, &mut others)),
            Box::pin(together)
        )
    };
    let _in_time = tokio::time::timeout(member.api.stretch(PATIENCE), all).await;
}

async fn look_at_each(member: Member<'_>, queues: &mut [&mut QueueFlow]) {
    for some in queues.chunks_mut(AT_ONCE) {
        join_all(some.iter_mut().map(|queue| look(member, queue))).await;
    }
}

/// Queues without consumers need only their samples, which two lists give for all of them.
async fn look_together(member: Member<'_>, queues: &mut [&mut QueueFlow]) -> Option<()> {
    let ends = queues.iter().map(|queue| {
        let name = queue.name.0.raw().chars();
        let end: String = name
            .clone()
            .skip(name.count().saturating_sub(NAME_END))
            .collect();
        pcre2::escape(&end)
    });
    let pattern = format!("({})$", ends.collect::<Vec<_>>().join("|"));
    let pattern = (pattern.len() <= LONGEST_PATTERN).then(|| encoded(&pattern))?;
    let keyed = |row: &Value| {
        Some((
            (text_at(row, "/vhost")?, text_at(row, "/name")?),
            row.clone(),
        ))
    };
    let [recent, hour] = [RECENT, HOUR].map(|range| format!("queues?{range}&columns=vhost,{SAMPLES}&page=1&page_size=100&use_regex=true&name={pattern}"));
    let (recent, hour) =
        tokio::try_join!(member.rows(&recent, keyed), member.rows(&hour, keyed)).ok()?;
    let [mut recent, mut hour] = [recent, hour].map(BTreeMap::from_iter);
    for queue in queues {
        let key = (queue.vhost.0.clone(), queue.name.0.clone());
        queue.close_look = recent
            .remove(&key)
            .zip(hour.remove(&key))
            .and_then(|(recent, hour)| from_rows(&recent, &hour));
    }
    Some(())
}

fn from_rows(row: &Value, hour: &Value) -> Option<CloseLook> {
    let mut recent = samples(row);
    let is_classic = row.get("type").is_none_or(|kind| kind == "classic");
    let unreported_steps = if is_classic {
        recent.align(&series(row, "/reductions"))
    } else {
        0
    };
    (!recent.ready.0.is_empty()).then(|| CloseLook {
        recent,
        hour: samples(hour),
        unreported_steps,
        ..CloseLook::default()
    })
}

async fn look(member: Member<'_>, queue: &mut QueueFlow) -> Option<()> {
    let (vhost, name) = (encoded(queue.vhost.0.raw()), encoded(queue.name.0.raw()));
    let path = format!("queues/{vhost}/{name}");
    let recent = format!("{path}?{RECENT}&columns={SAMPLES},consumer_details");
    let hour = format!("{path}?{HOUR}&columns={SAMPLES}");
    let (recent, hour) = tokio::try_join!(
        Box::pin(member.object(&recent)),
        Box::pin(member.object(&hour))
    )
    .ok()?;
    let consumers = recent.get("consumer_details").and_then(Value::as_array);
    let mut named: Vec<(Shown, Option<Shown>)> = Vec::new();
    let mut others: BTreeSet<Shown> = BTreeSet::new();
    for consumer in consumers.into_iter().flatten() {
        if text_at(consumer, "/consumer_tag").is_some_and(|tag| tag.raw().starts_with("rmqtop")) {
            let counted = &mut queue.figures.consumers;
            *counted = counted.map(|count| count.saturating_sub(1));
        } else if let Some(connection) = text_at(consumer, "/channel_details/connection_name")
            && consumer.get("active") != Some(&Value::Bool(false))
            && named.iter().all(|(known, _)| *known != connection)
        {
            if named.len() < CLIENTS {
                named.push((connection, text_at(consumer, "/channel_details/user")));
            } else {
                others.insert(connection);
            }
        }
    }
    let mut asked = Vec::new();
    for (connection, user) in named {
        asked.push(client(member, connection, user));
    }
    let clients = join_all(asked).await;
    let has_uncounted_consumers = consumers.into_iter().flatten().any(catalog::lacks_channel);
    queue.close_look = from_rows(&recent, &hour).map(|look| CloseLook {
        clients,
        other_connections: Vec::from_iter(others),
        has_uncounted_consumers,
        ..look
    });
    let is_suspect = queue.may_hide_stalled_consumer();
    let look = queue
        .close_look
        .as_mut()
        .filter(|look| is_suspect || look.recent.ready.increase(12) > 0)?;
    let is_growing = look.recent.ready.tail(12).first() < look.recent.ready.0.last()
        && queue.minutes.ready.growth().is_some();
    look.stalled = Box::pin(consumers::stalled(
        member,
        &vhost,
        consumers?,
        &samples(&recent).finished,
        is_growing,
    ))
    .await;
    Some(())
}

pub(super) async fn client(
    member: Member<'_>,
    connection: Shown,
    user: Option<Shown>,
) -> ConsumingClient {
    let path = format!(
        "connections/{}?{RECEIVED}&columns={CLIENT},timeout,recv_oct_details.samples",
        encoded(connection.raw())
    );
    let row = Box::pin(member.object(&path)).await.unwrap_or_default();
    ConsumingClient {
        connection,
        user,
        ..flow::client(&row).unwrap_or_default()
    }
}
