//! Owns the listing of connections and channels. If no range is requested, the broker caches their
//! statistics for five times as long as it took to collect them. Very many connections are
//! requested without statistics.

use super::{Api, expect_ok, parse_aside, rows, wire};
use crate::http::Answer;
use rmqtop_model::clients::connections::FEW;
use rmqtop_model::{HostName, Payload, SourceFailure, SourceKind};

const COUNT: &str = "connections?disable_stats=true&columns=name&page=1&page_size=1";
const CONNECTIONS: &str = "connections?columns=name,user,vhost,node,host,port,peer_host,peer_port,\
    protocol,state,ssl,channels,connected_at,recv_oct_details.rate,send_oct_details.rate,\
    client_properties.connection_name,client_properties.product,client_properties.platform,\
    client_properties.version";
const WITHOUT_STATISTICS: &str = "connections?disable_stats=true&columns=name,user,vhost,node";
const CHANNELS: &str = "channels?columns=name,user,vhost,node,state,consumer_count,prefetch_count,\
    global_prefetch_count,messages_unacknowledged,messages_unconfirmed,\
    message_stats.publish_details.rate,message_stats.deliver_get_details.rate,\
    message_stats.ack_details.rate";

/// Counts the connections, which the broker does without their statistics.
pub(super) async fn count(api: &Api, host: &HostName) -> Result<Option<u64>, SourceFailure> {
    let answer = expect_ok(api.get(host, COUNT).await?)?;
    Ok(wire::rows(&answer, |_row| Some(()))?.total)
}

/// All connections that the node of `host` shows this user; `count` decides whether to request
/// statistics.
pub(super) async fn connections(
    api: &Api,
    host: &HostName,
    count: Option<u64>,
) -> Result<Payload, SourceFailure> {
    let is_few = count.is_some_and(|count| count <= FEW);
    let path = if is_few {
        CONNECTIONS
    } else {
        WITHOUT_STATISTICS
    };
    // The rate of the last five seconds would be zero between two reports.
    let range = api
        .long_interval(host)
        .await
        .filter(|_| is_few)
        .map(|seconds| format!("&data_rates_age={seconds}&data_rates_incr={seconds}"));
    let answer = list(api, host, &format!("{path}{}", range.unwrap_or_default())).await?;
    let page = parse_aside(answer, rows::connections).await?;
    Ok(Payload::Connections(api.bounded(host, page).await))
}

/// All channels that the node of `host` shows this user.
pub(super) async fn channels(api: &Api, host: &HostName) -> Result<Payload, SourceFailure> {
    let answer = list(api, host, CHANNELS).await?;
    let page = parse_aside(answer, rows::channels).await?;
    Ok(Payload::Channels(api.bounded(host, page).await))
}

async fn list(api: &Api, host: &HostName, path: &str) -> Result<Answer, SourceFailure> {
    let limit = SourceKind::Connections.spec().limit;
    let listed = api.get_within(host, path, limit, None);
    expect_ok(listed.await?)
}
