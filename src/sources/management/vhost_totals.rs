//! The totals of each virtual host, which cost the broker a tenth of a list of 1,500 queues. Used by `fleet::surges`.

use super::wire::{count_at, text_at};
use super::{Api, ClusterView};
use rmqtop_model::{SourceFailure, SourceKind, VhostName};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const TOTALS: &str =
    "vhosts?columns=name,messages,message_stats.drop_unroutable,message_stats.return_unroutable";
/// With fewer queues, their lists and samples are cheap, and keep their full pace at rest.
const MANY_QUEUES: u64 = 500;

#[derive(Debug)]
pub(crate) struct VhostTotals {
    pub(crate) vhost: VhostName,
    pub(crate) waiting: u64,
    /// Since the brokers' start.
    pub(crate) unroutable: u64,
}

/// The totals, and how long the broker has worked on them; `None` if the cluster has few queues.
pub(crate) async fn read(
    api: &Arc<Api>,
) -> Result<Option<(Vec<VhostTotals>, Duration)>, SourceFailure> {
    api.prepare().await?;
    let begun = Instant::now();
    let (host, queues) = ClusterView::new(Arc::clone(api), SourceKind::Queues)
        .responder()
        .await;
    if queues? <= Some(MANY_QUEUES) {
        return Ok(None);
    }
    // The count is little more than a round trip.
    let round_trip = begun.elapsed();
    let listed = api
        .optional_rows(&host, TOTALS, parse)
        .await?
        .unwrap_or_default();
    Ok(Some((
        listed.rows,
        begun.elapsed().saturating_sub(round_trip * 2),
    )))
}

fn parse(row: &Value) -> Option<VhostTotals> {
    let unroutable = [
        "/message_stats/drop_unroutable",
        "/message_stats/return_unroutable",
    ];
    Some(VhostTotals {
        vhost: VhostName(text_at(row, "/name")?),
        waiting: count_at(row, "/messages")?,
        unroutable: unroutable
            .iter()
            .filter_map(|counter| count_at(row, counter))
            .sum(),
    })
}
