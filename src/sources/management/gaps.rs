//! Owns what older releases leave out of a list of queues, and the small requests that add it. What
//! cannot be added in time stays unknown.

use super::lists::PLAIN;
use super::{Api, POLICIES, expect_ok, rows};
use crate::invocation::api::encoded;
use crate::model::broker::{QueueFacts, QueuePage, QueueRow, QueueType};
use crate::model::name::{HostName, NodeName};
use crate::model::queue::is_mirrored;
use crate::model::text::Shown;
use std::time::Duration;
use tokio::time::timeout;

/// The time limit for all these requests: a node may wait for a dead peer.
const LIMIT: Duration = Duration::from_secs(3);
/// How many streams are asked for their replicas, one request each.
const STREAMS: usize = 200;

/// Adds all that is missing.
pub(super) async fn fill(page: &mut QueuePage, api: &Api, host: &HostName) {
    let all = async {
        define(page, api, host).await;
        if page.is_long() {
            place_streams(page, api, host).await;
        }
        mark_down(page, api, host).await;
    };
    let _in_time = timeout(LIMIT, all).await;
}

/// Without statistics, 3.10.8 and 4.0.5 only name the policy of a queue. Adds what it sets; if that
/// fails, it stays unknown.
pub(super) async fn define(page: &mut QueuePage, api: &Api, host: &HostName) {
    if page.rows.iter().any(QueueRow::lacks_definition) {
        let answer = api.get(host, POLICIES).await.and_then(expect_ok);
        if let Ok(policies) = answer.and_then(|it| rows::policies(&it)) {
            page.define(&policies);
        }
    }
}

fn is_unplaced_stream(row: &QueueRow) -> bool {
    row.queue_type == Some(QueueType::Stream) && row.members.is_empty()
}

/// On 3.10.8 only the statistics of a stream name its replicas.
async fn place_streams(page: &mut QueuePage, api: &Api, host: &HostName) {
    let streams = page.rows.iter_mut().filter(|row| is_unplaced_stream(row));
    for row in streams.take(STREAMS).collect::<Vec<_>>() {
        let (vhost, name) = (encoded(row.vhost.0.raw()), encoded(row.name.0.raw()));
        let path = format!("queues/{vhost}/{name}?columns={PLAIN}");
        let answer = api.get(host, &path).await.and_then(expect_ok);
        if let Ok(own) = answer.and_then(|it| rows::queue_row(&it))
            && !own.members.is_empty()
        {
            *row.facts_mut() = QueueFacts::clone(&own);
        }
    }
}

/// 3.10.8 does not call a stream or a mirrored queue `down` if its leader stops without a successor. Its
/// row has no state, or is `live`.
async fn mark_down(page: &mut QueuePage, api: &Api, host: &HostName) {
    let is_short = !page.is_long();
    let is_suspect = |row: &QueueRow| {
        // In a short list, such a queue has lost its policy too.
        let is_blank = is_short
            && row.queue_type == Some(QueueType::Classic)
            && row.figures().messages.is_none();
        row.state.as_ref().is_none_or(|state| state.raw() == "live")
            && (is_unplaced_stream(row)
                || (row.members.len() == 1 && (is_blank || is_mirrored(row))))
    };
    if !page.rows.iter().any(is_suspect) {
        return;
    }
    let stopped = stopped_members(api, host).await.unwrap_or_default();
    for row in &mut page.rows {
        if is_suspect(row) && row.leader.as_ref().is_some_and(|it| stopped.contains(it)) {
            row.facts_mut().state = Some(Shown::new("down"));
        }
    }
}

/// The members that do not run, if the node of `host` tells.
pub(super) async fn stopped_members(api: &Api, host: &HostName) -> Option<Vec<NodeName>> {
    let nodes = api.get(host, "nodes?columns=name,running").await;
    Some(rows::stopped(&nodes.and_then(expect_ok).ok()?))
}
