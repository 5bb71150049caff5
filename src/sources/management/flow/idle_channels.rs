//! Finds the clients behind traffic that has stopped, if they are still connected. Used by the flow source.

use super::{Member, close_look, series};
use crate::management::wire::{count_at, text_at};
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{IdleChannel, Ordered, Stop, VhostName};
use serde_json::Value;
use std::cmp::Reverse;

const CHANNELS: &str = "channels?msg_rates_age=600&msg_rates_incr=10&columns=user,connection_details.name,\
    messages_uncommitted,acks_uncommitted,messages_unconfirmed,message_stats.publish_details.samples,message_stats.ack_details.samples";
/// How many virtual hosts are looked at, and how many channels are named in each.
const MOST: usize = 2;

async fn of_newest(member: Member<'_>, stops: &[Stop]) -> Vec<IdleChannel> {
    let mut stops: Vec<&Stop> = stops.iter().collect();
    stops.order_by_key(|stop| stop.silence.seconds);
    let mut seen = std::collections::BTreeSet::new();
    let vhosts: Vec<&VhostName> = stops
        .iter()
        .filter_map(|stop| stop.vhost.as_ref())
        .filter(|vhost| seen.insert(*vhost))
        .take(MOST)
        .collect();
    let idle = |row: &Value| {
        let count = |field: &str| count_at(row, field).unwrap_or(0);
        let uncommitted = count("/messages_uncommitted") + count("/acks_uncommitted");
        let silence = |counter| series(row, counter).silence(STEP.as_secs());
        let silence = silence("/message_stats/publish")
            .or_else(|| silence("/message_stats/ack").filter(|_| uncommitted > 0))?;
        Some((
            uncommitted,
            count("/messages_unconfirmed"),
            silence.seconds,
            text_at(row, "/connection_details/name")?,
            text_at(row, "/user"),
        ))
    };
    let mut found = Vec::new();
    for vhost in vhosts {
        let mut rows = member
            .rows(
                &format!("vhosts/{}/{CHANNELS}", encoded(vhost.0.raw())),
                idle,
            )
            .await
            .unwrap_or_default();
        rows.order_by_key(|(uncommitted, unconfirmed, seconds, ..)| {
            (Reverse((*uncommitted, *unconfirmed)), *seconds)
        });
        for (uncommitted, unconfirmed, seconds, connection, user) in rows.into_iter().take(MOST) {
            found.push(IdleChannel {
                vhost: vhost.clone(),
                client: close_look::client(member, connection, user).await,
                uncommitted,
                unconfirmed,
                seconds,
            });
        }
    }
    found
}

/// When a search last found none. The broker samples all its channels for one, so it is not repeated for the same stops.
#[derive(Debug, Default)]
pub(super) struct IdleChannels(tokio::sync::Mutex<Option<tokio::time::Instant>>);

impl IdleChannels {
    pub(super) async fn search(&self, member: Member<'_>, stops: &[Stop]) -> Vec<IdleChannel> {
        const VISIBLE_AFTER: u64 = 60;
        let mut in_vain = self.0.lock().await;
        if in_vain.is_some_and(|at| {
            stops
                .iter()
                .all(|stop| stop.silence.seconds > at.elapsed().as_secs() + VISIBLE_AFTER)
        }) {
            return Vec::new();
        }
        let found = of_newest(member, stops).await;
        *in_vain = (found.is_empty() && !stops.is_empty()).then(tokio::time::Instant::now);
        found
    }
}
