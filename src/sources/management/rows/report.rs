//! Owns the parsing of a single queue's details: its wire types, consumers and bindings.

use super::queue::single;
use super::{Flow, rate};
use crate::http::Answer;
use crate::management::wire::{self, Raw};
use rmqtop_model::{Binding, Consumer, Ends, Keys, QueueFacts, QueueReport, SourceFailure};
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::fmt;

wire!(Queue {
    arguments,
    effective_policy_definition,
    auto_delete,
    consumer_details,
    messages_details,
    messages_ready_returned,
    message_stats,
});
wire!(History { samples });
wire!(Sample { sample });
wire!(ConsumerWire {
    consumer_tag,
    channel_details,
    prefetch_count,
    ack_required,
    active,
});
wire!(Channel {
    name,
    user,
    node,
    connection_name
});
wire!(BindingWire {
    source,
    routing_key,
    arguments
});

/// One queue, with its bindings.
pub(crate) fn queue(
    queue: &Answer,
    history: &Answer,
    bindings: &Answer,
) -> Result<QueueReport, SourceFailure> {
    let row: Queue<'_> = wire::whole(queue)?;
    let flow: Flow<'_> = wire::object(row.message_stats);
    let consumers: Option<Vec<&RawValue>> = wire::exactly(row.consumer_details);
    let history: Queue<'_> = wire::whole(history)?;
    let past: Flow<'_> = wire::object(history.message_stats);
    let listed = single(queue)?;
    let mut report = QueueReport {
        figures: listed.figures(),
        facts: QueueFacts::clone(&listed),
        arguments: keys(row.arguments),
        effective: keys(row.effective_policy_definition),
        auto_delete: wire::flag(row.auto_delete),
        returned: wire::count(row.messages_ready_returned),
        consumers: consumers.map(|rows| rows.into_iter().filter_map(consumer).collect()),
        bindings: wire::every_row(bindings, |row| Some(binding(&wire::exactly(row)?)))?,
        published: increases(past.publish),
        delivered: increases(past.deliver),
        acknowledged: rate(flow.ack),
        depths: samples(history.messages_details),
    };
    if report.has_uncounted_consumers() {
        report.figures.delivered.take_if(|rate| *rate <= 0.0);
        report.acknowledged.take_if(|rate| *rate <= 0.0);
    }
    Ok(report)
}

/// The history of a metric, oldest first.
fn samples(details: Raw<'_>) -> Vec<u64> {
    let history: History<'_> = wire::object(details);
    let samples: Vec<Sample<'_>> = wire::exactly(history.samples).unwrap_or_default();
    let oldest_first = samples.iter().rev();
    oldest_first
        .filter_map(|it| wire::count(it.sample))
        .collect()
}

/// How much a counter grew from each sample to the next.
fn increases(details: Raw<'_>) -> Vec<u64> {
    let totals = samples(details);
    let pairs = totals.iter().zip(totals.iter().skip(1));
    pairs.map(|(one, next)| next.saturating_sub(*one)).collect()
}

/// Parses an object. Some releases send an empty one as a list or an empty string.
pub(super) fn keys(raw: Raw<'_>) -> Keys {
    wire::exactly(raw).unwrap_or_default()
}

fn consumer(row: &RawValue) -> Option<Consumer> {
    let row: ConsumerWire<'_> = wire::exactly(Some(row))?;
    let channel: Channel<'_> = wire::object(row.channel_details);
    Some(Consumer {
        tag: wire::text(row.consumer_tag).unwrap_or_default(),
        channel: wire::text(channel.name),
        user: wire::text(channel.user),
        node: wire::node(channel.node),
        ends: wire::string(channel.connection_name).and_then(|name| Ends::from_name(&name)),
        prefetch: wire::count(row.prefetch_count),
        acknowledges: wire::flag(row.ack_required),
        active: wire::flag(row.active),
    })
}

fn binding(row: &BindingWire<'_>) -> Binding {
    Binding {
        source: wire::text(row.source).unwrap_or_default(),
        key: wire::text(row.routing_key).unwrap_or_default(),
        arguments: keys(row.arguments),
    }
}

#[cfg(test)]
mod tests {
    use crate::http::Answer;
    use crate::management::rows::queue;
    use rmqtop_model::QueueType;

    fn answer(body: &str) -> Answer {
        Answer {
            status: reqwest::StatusCode::OK,
            body: body.to_owned(),
            subject: "queue".to_owned(),
        }
    }

    /// The answer is from 4.3.6, without the unused fields.
    #[test]
    fn queue_details_include_consumers_bindings_and_history() {
        let body = r#"{"vhost":"/","name":"q","messages":7,"type":"quorum",
            "arguments":{"x-max-length":100},"auto_delete":false,"message_bytes":490,
            "effective_policy_definition":{"max-length":40},"policy":"orders","operator_policy":null,
            "consumer_details":[{"ack_required":true,"active":true,"consumer_tag":"worker",
                "prefetch_count":10,"channel_details":{"user":"shop","node":"rabbit@mq1",
                "connection_name":"192.168.0.1:38438 -> 192.168.0.12:5672",
                "name":"192.168.0.1:38438 -> 192.168.0.12:5672 (1)"}}],
            "message_stats":{"publish_details":{"rate":2.5,
                "samples":[{"sample":175},{"sample":100},{"sample":90}]}},
            "messages_details":{"samples":[{"sample":50,"timestamp":2},{"sample":7,"timestamp":1}]}}"#;
        let bindings = r#"[{"source":"","routing_key":"q","arguments":{}},
            {"source":"amq.topic","routing_key":"paid.#","arguments":{"a":1}}]"#;
        // The rate of a history is that of its last step.
        let history = answer(&body.replace("2.5", "0.0"));
        let report = queue(&answer(body), &history, &answer(bindings)).unwrap();
        assert_eq!(report.depths, [7, 50]);
        assert_eq!(report.figures.messages, Some(7));
        assert_eq!(report.facts.queue_type, Some(QueueType::Quorum));
        let figures = report.figures;
        assert_eq!((figures.published, figures.delivered), (Some(2.5), None));
        assert_eq!(report.published, [10, 75]);
        let consumers = report.consumers.unwrap();
        let [consumer] = consumers.as_slice() else {
            panic!("{consumers:?}");
        };
        assert_eq!(
            (consumer.prefetch, consumer.acknowledges),
            (Some(10), Some(true))
        );
        let client = consumer.ends.unwrap().client;
        assert_eq!(client.to_string(), "192.168.0.1:38438");
        assert_eq!(report.bindings.len(), 2);
        assert_eq!(report.bindings[1].arguments["a"], 1);
    }

    /// A row without statistics, with empty values as older releases write them.
    #[test]
    fn missing_fields_are_unknown() {
        let body = r#"{"vhost":"/","name":"q","arguments":[],"effective_policy_definition":"",
            "policy":""}"#;
        let report = queue(&answer(body), &answer(body), &answer("[]")).unwrap();
        assert_eq!(
            (report.consumers, report.figures.bytes, report.facts.policy),
            (None, None, None)
        );
        assert!(report.arguments.is_empty() && report.effective.is_empty());
    }
}
