//! Reads the samples of the channels that hold most of a queue's messages. Used by the close look at a queue.

use super::{Member, close_look, series};
use crate::management::wire::{count_at, text_at};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::{ConsumerSamples, IntoTree, Ordered, SampleSeries, Shown, StalledConsumer};
use serde_json::Value;
use std::collections::BTreeMap;

/// How many channels of a queue are looked at.
const MOST: usize = 4;
const SAMPLES: &str = "msg_rates_age=600&msg_rates_incr=10&columns=messages_unacknowledged,prefetch_count,\
    global_prefetch_count,message_stats.ack_details.samples,message_stats.deliver_details.samples";

/// `finished` counts for the whole queue, and `vhost` is percent-encoded.
pub(super) async fn stalled(
    member: Member<'_>,
    vhost: &str,
    consumers: &[Value],
    finished: &SampleSeries,
    is_growing: bool,
) -> Vec<StalledConsumer> {
    if consumers.len() < 2 || finished.increase(6) == 0 {
        return Vec::new();
    }
    let channels: BTreeMap<Shown, &Value> = consumers
        .iter()
        .filter(|consumer| {
            text_at(consumer, "/consumer_tag").is_none_or(|tag| !tag.raw().starts_with("rmqtop"))
        })
        .filter_map(|consumer| Some((text_at(consumer, "/channel_details/name")?, consumer)))
        .into_map();
    let mut channels = Vec::from_iter(channels);
    if channels.len() > MOST {
        let held = idle_holders(member, vhost).await;
        channels.retain(|(name, _)| held.contains_key(name));
        channels.order_by_key(|(name, _)| std::cmp::Reverse(held.get(name).copied()));
        channels.truncate(MOST);
    }
    let mut found = Vec::new();
    for (name, consumer) in channels {
        let row = member
            .object(&format!("channels/{}?{SAMPLES}", encoded(name.raw())))
            .await
            .unwrap_or_default();
        let prefetch = count_at(consumer, "/prefetch_count").unwrap_or(0);
        let samples = ConsumerSamples {
            delivered: series(&row, "/message_stats/deliver"),
            acknowledged: series(&row, "/message_stats/ack"),
            held: count_at(&row, "/messages_unacknowledged").unwrap_or(0),
            prefetch,
            adjusts_prefetch: count_at(&row, "/global_prefetch_count") > Some(0)
                || count_at(&row, "/prefetch_count") > Some(prefetch),
        };
        let seconds = samples.hoards_for(finished).or_else(|| {
            samples
                .idle_for(finished)
                .filter(|seconds| is_growing && *seconds >= 120)
        });
        if let Some((seconds, connection)) =
            seconds.zip(text_at(consumer, "/channel_details/connection_name"))
        {
            let client = close_look::client(
                member,
                connection,
                text_at(consumer, "/channel_details/user"),
            )
            .await;
            found.push(StalledConsumer {
                client,
                held: samples.held,
                seconds,
            });
        }
    }
    found
}

/// The channels that hold messages and acknowledge none at the moment, with how many they hold.
async fn idle_holders(member: Member<'_>, vhost: &str) -> BTreeMap<Shown, u64> {
    let path = format!(
        "vhosts/{vhost}/channels?columns=name,messages_unacknowledged,message_stats.ack_details.rate"
    );
    let rank = |row: &Value| {
        let is_idle = row
            .pointer("/message_stats/ack_details/rate")
            .and_then(Value::as_f64)
            <= Some(0.0);
        let held = count_at(row, "/messages_unacknowledged").filter(|_| is_idle);
        text_at(row, "/name").zip(held.filter(|held| *held > 0))
    };
    member
        .rows(&path, rank)
        .await
        .unwrap_or_default()
        .into_map()
}
