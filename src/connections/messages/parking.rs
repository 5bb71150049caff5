//! How a message waits in a holding queue: its address and its TTL travel in headers, so that it cannot
//! expire there or reach other queues, and it gets both back.

use super::properties::{all_but, without};
use crate::amqp::short_strings::StandIns;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldArray};
use rmqtop_forecast::Topology;
use std::collections::BTreeSet;

const HEADER: &str = "rmqtop-parked";

const COPIES: &str = "rmqtop-parked-cc";

/// A move that keeps the address of each message.
#[derive(Debug, Clone, Copy)]
pub(super) enum Leg<'a> {
    /// With the broker's `max_message_size`.
    Out(Option<u64>),
    /// With the routes, and the exchanges through which rmqtop may publish.
    Back(&'a Topology, &'a BTreeSet<String>),
    /// From a file, by a user who may have few permissions.
    Import,
}

fn header<'d>(delivery: &'d Delivery, name: &str) -> Option<&'d AMQPValue> {
    delivery.properties.headers().as_ref()?.inner().get(name)
}

/// The `CC` header of a message, or the one that it had before it was parked.
pub(super) fn copies(delivery: &Delivery) -> Option<&AMQPValue> {
    header(delivery, COPIES).or_else(|| header(delivery, "CC"))
}

pub(super) fn park(
    delivery: &Delivery,
    properties: &BasicProperties,
    stand_ins: &StandIns,
) -> BasicProperties {
    let ttl = properties
        .expiration()
        .as_ref()
        .map_or("", |it| it.as_str());
    let fields = [
        delivery.exchange.as_str(),
        delivery.routing_key.as_str(),
        ttl,
    ];
    let fields =
        fields.map(|it| AMQPValue::LongString(stand_ins.bytes(it.as_bytes()).into_owned().into()));
    let mut headers = properties.headers().clone().unwrap_or_default();
    headers.insert(
        HEADER.into(),
        AMQPValue::FieldArray(FieldArray::from(fields.to_vec())),
    );
    if let Some(keys) = copies(delivery) {
        headers.insert(COPIES.into(), keys.clone());
    }
    all_but(properties, "expiration").with_headers(headers)
}

/// The exchange, routing key and properties that a message had. One that came by a binding still has them.
pub(super) fn unpark(
    delivery: &Delivery,
    properties: &BasicProperties,
    stand_ins: &StandIns,
) -> (String, String, BasicProperties) {
    let mut properties = without(properties, |name| name == COPIES);
    if let Some(keys) = copies(delivery) {
        let mut headers = properties.headers().clone().unwrap_or_default();
        headers.insert("CC".into(), keys.clone());
        properties = properties.with_headers(headers);
    }
    let fields = properties
        .headers()
        .as_ref()
        .and_then(|it| it.inner().get(HEADER)?.as_array());
    let fields = fields
        .iter()
        .flat_map(|it| it.as_slice())
        .filter_map(AMQPValue::as_long_string);
    let fields: Vec<String> = fields
        .map(|it| stand_ins.text(it.as_bytes()).into_owned())
        .collect();
    let Ok([exchange, key, ttl]) = <[String; 3]>::try_from(fields) else {
        return (
            delivery.exchange.to_string(),
            delivery.routing_key.to_string(),
            properties,
        );
    };
    let mut own = without(&properties, |name| name == HEADER);
    if own
        .headers()
        .as_ref()
        .is_some_and(|it| it.inner().is_empty())
    {
        own = all_but(&own, "headers");
    }
    (
        exchange,
        key,
        if ttl.is_empty() {
            own
        } else {
            own.with_expiration(ttl.into())
        },
    )
}
