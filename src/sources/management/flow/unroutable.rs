//! Who publishes the messages that reach no queue, and which keys would reach one. Used by the flow source.

use super::{CLIENT, Member, client};
use crate::management::wire::{count_at, text_at};
use futures_util::future::join_all;
use rmqtop_commands::broker::api::encoded;
use rmqtop_model::metrics::flow::UNROUTABLE_SPAN;
use rmqtop_model::{
    ConsumingClient, ExchangeFlow, FlowReport, Ordered, SampleSeries, SourceFailure, Version,
};
use serde_json::Value;

/// How many exchanges and clients are looked at.
const MOST: usize = 5;

pub(super) async fn list_keys(member: Member<'_>, report: &mut FlowReport) {
    if report.totals.unroutable() == (0, 0) {
        return;
    }
    let lossy = report
        .exchanges
        .iter_mut()
        .filter(|it| it.lost() > 0 && !it.name.is_empty());
    join_all(
        lossy
            .take(MOST)
            .map(|exchange| add_keys(member, exchange))
            .collect::<Vec<_>>(),
    )
    .await;
}

async fn add_keys(member: Member<'_>, exchange: &mut ExchangeFlow) {
    let (vhost, name) = (
        encoded(exchange.vhost.0.raw()),
        encoded(exchange.name.raw()),
    );
    let path = format!("exchanges/{vhost}/{name}/bindings/source?columns=routing_key");
    exchange.keys = member
        .rows(&path, |row| text_at(row, "/routing_key"))
        .await
        .ok();
}

pub(super) async fn name_publishers(
    member: Member<'_>,
    report: &mut FlowReport,
) -> Result<(), SourceFailure> {
    let counter = match report.totals.unroutable() {
        (0, 0) => return Ok(()),
        (dropped, returned) if dropped >= returned => "message_stats.drop_unroutable",
        _ => "message_stats.return_unroutable",
    };
    // Sorted by this counter, the channels that lack it would come first.
    let path =
        format!("channels?columns=vhost,connection_details.name,{counter},{counter}_details.rate");
    let pointer = format!("/{}", counter.replace('.', "/"));
    let losing = |row: &Value| {
        count_at(row, &pointer).filter(|count| *count > 0)?;
        let rate = row
            .pointer(&format!("{pointer}_details/rate"))
            .and_then(Value::as_f64);
        Some((
            rate > Some(0.0),
            text_at(row, "/vhost")?,
            text_at(row, "/connection_details/name")?,
        ))
    };
    let mut connections = member.rows(&path, losing).await?;
    // A habit in one virtual host must not crowd out the culprit in another.
    connections.retain(|(_, vhost, _)| {
        report.unrouted.is_empty() || report.unrouted.keys().any(|known| known.0 == *vhost)
    });
    let current: Vec<_> = connections
        .iter()
        .filter(|(goes_on, ..)| *goes_on)
        .map(|(_, vhost, _)| vhost.clone())
        .collect();
    connections.retain(|(goes_on, vhost, _)| *goes_on || !current.contains(vhost));
    connections.order_by_cached_key(|(_, vhost, _)| {
        current.iter().filter(|other| *other == vhost).count()
    });
    connections.dedup();
    for (_, vhost, connection) in connections.into_iter().take(MOST) {
        let path = format!("connections/{}?columns={CLIENT}", encoded(connection.raw()));
        let row = member.object(&path).await.ok();
        let name = row
            .as_ref()
            .and_then(client)
            .unwrap_or_else(|| ConsumingClient {
                connection,
                ..ConsumingClient::default()
            });
        if report.unrouted_by.contains(&name) {
            continue;
        }
        for exchange in report.exchanges.iter_mut().filter(|it| it.vhost.0 == vhost) {
            exchange.publishers.push(name.clone());
        }
        report.unrouted_by.push(name);
    }
    Ok(())
}

/// No list shows a consumer of direct replies, so they are told by their server: it consumes, and has had about one unroutable
/// message for each delivery ever since it connected.
pub(super) async fn find_direct_replies(
    member: Member<'_>,
    overview: &Value,
    report: &mut FlowReport,
) {
    let version = text_at(overview, "/rabbitmq_version").map(|text| Version::parse(text.raw()));
    if version.is_none_or(|version| version.series() >= (4, 2)) {
        return;
    }
    let counts = |row: &Value| {
        let counted = |name: &str| count_at(row, &format!("/message_stats/{name}")).unwrap_or(0);
        let is_new = count_at(row, "/consumer_count") > Some(0) && counted("deliver_get") == 0;
        let lost = counted("drop_unroutable") + counted("return_unroutable");
        Some((
            text_at(row, "/connection_details/name")?,
            lost,
            if is_new { lost } else { counted("deliver_get") },
            counted("publish"),
        ))
    };
    for exchange in report
        .exchanges
        .iter()
        .filter(|exchange| exchange.name.is_empty() && exchange.lost() > 2)
        .take(MOST)
        .collect::<Vec<_>>()
    {
        let Some(unrouted) = report.unrouted.get_mut(&exchange.vhost) else {
            continue;
        };
        let path = format!(
            "vhosts/{}/channels?columns=connection_details.name,consumer_count,message_stats",
            encoded(exchange.vhost.0.raw())
        );
        let Ok(channels) = member.rows(&path, counts).await else {
            continue;
        };
        let mut losing = channels.iter().filter(|(_, lost, ..)| *lost > 0).peekable();
        // A server that has left shows only in its requests.
        let has_requests = losing.peek().is_some() || exchange.routed * 10 >= exchange.lost() * 9;
        unrouted.has_direct_replies = has_requests
            && losing.all(|(connection, lost, _, published)| {
                let delivered: u64 = channels
                    .iter()
                    .filter(|(other, ..)| other == connection)
                    .map(|(_, _, delivered, _)| delivered)
                    .sum();
                delivered > 0
                    && (lost == published
                        || (*published > delivered * 3 / 2
                            && lost.abs_diff(delivered) <= delivered / 10))
            });
    }
}

/// How many messages an exchange has routed. Its two counters are read a moment apart, so a small gap between them counts
/// only if it stays.
pub(super) fn routed(incoming: &SampleSeries, outgoing: &SampleSeries) -> u64 {
    let [came, went] = [incoming, outgoing].map(|counter| counter.increase_within(UNROUTABLE_SPAN));
    let gaps: Vec<i128> = incoming
        .0
        .iter()
        .zip(&outgoing.0)
        .map(|(came, went)| i128::from(*came) - i128::from(*went))
        .collect();
    let jitter = gaps
        .iter()
        .zip(gaps.iter().skip(1))
        .map(|(before, after)| before - after)
        .fold(2, i128::max);
    let median = |mut five: [i128; 5]| *five.select_nth_unstable(2).1;
    match gaps.first_chunk().zip(gaps.last_chunk()) {
        Some((first, last)) if went > 0 && i128::from(came.abs_diff(went)) <= jitter => {
            came.saturating_sub(u64::try_from(median(*last) - median(*first)).unwrap_or(0))
        }
        _ => went,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[rstest::rstest]
    #[case::in_flight(29, 290)]
    #[case::lost(20, 289)]
    fn one_missing_message_counts_if_it_stays_missing(#[case] from: u64, #[case] expected: u64) {
        let incoming = SampleSeries((0..30).map(|step| step * 10).collect());
        let outgoing = SampleSeries(
            (0..30)
                .map(|step| step * 10 - u64::from(step >= from))
                .collect(),
        );
        assert_eq!(routed(&incoming, &outgoing), expected);
    }
}
