//! How a message waits in a holding queue: its address and its TTL travel in a header, so that it cannot
//! expire there, and gets both back.

use super::properties::{all_but, without};
use super::short_strings::StandIns;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldArray};
use std::collections::BTreeSet;

const HEADER: &str = "rmqtop-parked";

/// The direction of a migration's move.
#[derive(Debug, Clone, Copy)]
pub(super) enum Leg<'a> {
    Out,
    /// With the exchanges through which rmqtop may publish.
    Back(&'a BTreeSet<String>),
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
    all_but(properties, "expiration").with_headers(headers)
}

/// The exchange, routing key and properties that a message had. One that came by a binding still has them.
pub(super) fn unpark(
    delivery: &Delivery,
    properties: BasicProperties,
    stand_ins: &StandIns,
) -> (String, String, BasicProperties) {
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
