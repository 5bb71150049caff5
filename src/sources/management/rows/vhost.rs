//! Owns the parsing of the lists that describe a whole virtual host. A row that cannot be read fails
//! its list, because the missing queue or binding may be the one that loses messages.

use super::queue::{ReusedValues, listed};
use super::report::keys;
use super::{Flow, rate};
use crate::http::Answer;
use crate::management::wire;
use rmqtop_model::{
    BindingRow, Bound, ConsumerRow, ExchangeRow, ExposedQueue, QueueFacts, QueueId, QueueName,
    QueueReport, QueueType, SourceFailure,
};
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use std::collections::BTreeMap;
use std::fmt;

wire!(Queue {
    arguments,
    effective_policy_definition,
    auto_delete,
    messages_persistent,
    messages_ready_returned,
    message_stats
});
wire!(Named {
    name,
    user,
    message_stats
});
wire!(Fetches {
    get,
    get_no_ack,
    get_empty
});
wire!(Consumer {
    queue,
    channel_details,
    exclusive,
    ack_required,
    prefetch_count,
    arguments
});
wire!(Exchange { name, kind as "type", arguments, policy, internal, auto_delete, durable });
wire!(Binding {
    source,
    destination,
    destination_type,
    routing_key,
    arguments
});

pub(crate) fn vhost_queues(
    answer: &Answer,
) -> Result<Vec<(QueueName, QueueReport)>, SourceFailure> {
    let all = exposed_queues(answer)?.into_iter();
    Ok(all.map(|((_, name), it)| (name, it.report)).collect())
}

pub(crate) fn exposed_queues(
    answer: &Answer,
) -> Result<BTreeMap<QueueId, ExposedQueue>, SourceFailure> {
    let mut known = ReusedValues::default();
    wire::every_row(answer, |raw| {
        let (row, more): (_, Queue<'_>) = (listed(raw, &mut known)?, wire::exactly(raw)?);
        let report = QueueReport {
            facts: QueueFacts::clone(&row),
            figures: row.figures(),
            arguments: keys(more.arguments),
            effective: keys(more.effective_policy_definition),
            auto_delete: wire::flag(more.auto_delete),
            returned: wire::count(more.messages_ready_returned),
            acknowledged: rate(wire::object::<Flow<'_>>(more.message_stats).ack),
            ..QueueReport::default()
        };
        // Quorum queues store every message, whatever they report.
        let persistent = wire::count(more.messages_persistent)
            .filter(|_| row.queue_type != Some(QueueType::Quorum));
        let transient = report
            .figures
            .messages
            .zip(persistent)
            .map_or(0, |(all, it)| all.saturating_sub(it));
        Some((
            (row.vhost.clone(), row.name),
            ExposedQueue {
                report,
                transient,
                unsampled: 0,
            },
        ))
    })
    .map(BTreeMap::from_iter)
}

pub(crate) fn exchanges(answer: &Answer) -> Result<Vec<ExchangeRow>, SourceFailure> {
    wire::every_row(answer, |raw| {
        let row: Exchange<'_> = wire::exactly(raw)?;
        Some(ExchangeRow {
            name: wire::exactly(row.name)?,
            kind: wire::string(row.kind)?,
            arguments: keys(row.arguments),
            policy: wire::text(row.policy),
            is_transient: wire::flag(row.durable) == Some(false),
            is_internal: wire::flag(row.internal) == Some(true),
            is_auto_delete: wire::flag(row.auto_delete) == Some(true),
        })
    })
}

pub(crate) fn bindings(answer: &Answer) -> Result<Vec<BindingRow>, SourceFailure> {
    let mut all = wire::every_row(answer, |raw| {
        let row: Binding<'_> = wire::exactly(raw)?;
        let name: String = wire::exactly(row.destination)?;
        Some(BindingRow {
            source: wire::exactly(row.source)?,
            to: match wire::string(row.destination_type)?.as_str() {
                "queue" => Bound::Queue(QueueName::new(&name)),
                _ => Bound::Exchange(name),
            },
            key: wire::exactly(row.routing_key)?,
            arguments: keys(row.arguments),
        })
    })?;
    all.retain(|binding| !binding.source.is_empty());
    Ok(all)
}

/// The queues that have answered a `basic.get`.
pub(crate) fn polled_queues(answer: &Answer) -> Result<Vec<QueueName>, SourceFailure> {
    let all = wire::every_row(answer, |raw| {
        let row: Named<'_> = wire::exactly(raw)?;
        let counts: Fetches<'_> = wire::object(row.message_stats);
        let mut counts = [counts.get, counts.get_no_ack, counts.get_empty].into_iter();
        let name = QueueName::new(&wire::exactly::<String>(row.name)?);
        Some(counts.any(|it| wire::count(it) > Some(0)).then_some(name))
    })?;
    Ok(all.into_iter().flatten().collect())
}

pub(crate) fn vhost_consumers(answer: &Answer) -> Result<Vec<ConsumerRow>, SourceFailure> {
    wire::every_row(answer, |raw| {
        let row: Consumer<'_> = wire::exactly(raw)?;
        let name = |raw| wire::exactly::<String>(wire::object::<Named<'_>>(raw).name);
        Some(ConsumerRow {
            queue: QueueName::new(&name(row.queue)?),
            channel: name(row.channel_details).unwrap_or_default(),
            user: wire::text(wire::object::<Named<'_>>(row.channel_details).user),
            is_exclusive: wire::flag(row.exclusive) == Some(true),
            is_unlimited: wire::flag(row.ack_required) == Some(true)
                && wire::count(row.prefetch_count) == Some(0),
            arguments: keys(row.arguments),
        })
    })
}
