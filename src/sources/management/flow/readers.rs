//! Finds the readers of streams that are behind and take no data. One that replays a stream is behind too, but its
//! connection is busy. Used by the flow source.

use super::{CLIENT, Member, client, series};
use crate::management::activity::reader;
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::clients::activity::BEHIND;
use rmqtop_model::metrics::flow::STEP;
use rmqtop_model::{Ordered, StalledReader, StreamReader};
use serde_json::Value;

const MOST: usize = 8;
/// The bytes of heartbeats within one step; a chunk's header alone is longer.
const HEARTBEATS: u64 = 40;

pub(super) async fn stalled(member: Member<'_>, overview: &Value) -> Vec<StalledReader> {
    let mut listeners = overview
        .get("listeners")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    if !listeners.any(|listener| {
        listener
            .get("protocol")
            .is_some_and(|name| name == "stream" || name == "stream/ssl")
    }) {
        return Vec::new();
    }
    let behind = |row: &Value| {
        reader(row).filter(|reader| {
            reader.lag >= Some(BEHIND / 4) && row.get("active") != Some(&Value::Bool(false))
        })
    };
    let mut readers = member
        .rows("stream/consumers", behind)
        .await
        .unwrap_or_default();
    readers.order_by_key(|reader| std::cmp::Reverse(reader.lag));
    let looks: Vec<_> = readers
        .into_iter()
        .take(MOST)
        .map(|reader| look(member, reader))
        .collect();
    join_all(looks).await.into_iter().flatten().collect()
}

async fn look(member: Member<'_>, reader: StreamReader) -> Option<StalledReader> {
    let path = format!(
        "connections/{}?data_rates_age=600&data_rates_incr=10&columns={CLIENT},send_oct_details.samples",
        encoded(reader.connection?.raw())
    );
    let row = member.object(&path).await.ok()?;
    let sent = series(&row, "/send_oct");
    let still = sent
        .steps(sent.0.len())
        .rev()
        .take_while(|(before, after)| *before > 0 && after.saturating_sub(*before) <= HEARTBEATS)
        .count();
    (still >= 4).then_some(StalledReader {
        vhost: reader.vhost,
        stream: reader.stream,
        client: client(&row)?,
        lag: reader.lag?,
        seconds: still as u64 * STEP.as_secs(),
    })
}
