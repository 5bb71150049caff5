//! Owns the properties of a republished message: removes those that would take effect a second
//! time, and the dead-letter history. Pure.

use crate::amqp::short_strings::StandIns;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::protocol::basic::gen_properties;
use lapin::types::{AMQPValue, FieldArray, FieldTable, ShortString};
use rmqtop_forecast::Size;
use rmqtop_model::queues::migration::HOLDING;
use rmqtop_model::{Death, MessageDigest, QueueName};
use std::time::Duration;

/// Headers that would have an effect again, such as `CC`, or that the broker adds itself.
const SPENT: [&str; 4] = ["CC", "BCC", "x-delivery-count", "x-acquired-count"];
/// The headers of a dead letter. They are removed when it is republished, because consumers use
/// them to count failures.
const DEATH: &str = "x-death";
const DEATHS: [&str; 2] = ["x-first-death-", "x-last-death-"];
const DELIVERY_TIME: &str = "x-opt-delivery-time";
const PARKED_DELIVERY_TIME: &str = "x-rmqtop-delivery-time";

/// Removes the properties that would take effect again. A broker refuses any user name other than
/// the publisher's, `user`; with `None` the name is always removed.
pub(super) fn unspent(properties: &BasicProperties, user: Option<&str>) -> BasicProperties {
    let mut kept = without(properties, |name| SPENT.contains(&name));
    let named = kept.user_id().as_ref().map(ShortString::as_str);
    if named.is_some() && named != user {
        kept = all_but(&kept, "user_id");
    }
    kept
}

/// Keeps a holding queue, which is a quorum queue, from delaying a message: there it has its delivery time under
/// another name.
pub(super) fn scheduled_for(queue: &QueueName, properties: BasicProperties) -> BasicProperties {
    let (old, new) = if queue.0.raw().starts_with(HOLDING) {
        (DELIVERY_TIME, PARKED_DELIVERY_TIME)
    } else {
        (PARKED_DELIVERY_TIME, DELIVERY_TIME)
    };
    let headers = properties.headers().as_ref();
    let Some(time) = headers
        .and_then(|headers| headers.inner().get(old))
        .cloned()
    else {
        return properties;
    };
    let others = without(&properties, |name| name == old);
    let mut headers = others.headers().clone().unwrap_or_default();
    headers.insert(new.into(), time);
    others.with_headers(headers)
}

/// The digest of all that stays the same when a message is put back.
pub(super) fn digest(delivery: &Delivery) -> MessageDigest {
    let lasting = without(&delivery.properties, |name| SPENT.contains(&name));
    // A delivery count may have been its first header.
    let headers = lasting.headers().clone().unwrap_or_default();
    let envelope = (
        &delivery.exchange,
        &delivery.routing_key,
        lasting.with_headers(headers),
    );
    MessageDigest::of(&format!("{envelope:?}"), &delivery.data)
}

/// The properties without the headers of a dead letter.
pub(super) fn reborn(properties: &BasicProperties) -> BasicProperties {
    let is_of_death = |name: &str| DEATHS.iter().any(|start| name.starts_with(start));
    without(properties, |name| name == DEATH || is_of_death(name))
}

/// Whether the message names further routing keys.
pub(super) fn has_cc(properties: &BasicProperties) -> bool {
    let headers = properties.headers().as_ref();
    headers.is_some_and(|headers| headers.inner().contains_key("CC"))
}

/// Adds the other routing keys that the message was addressed to.
pub(super) fn copied(
    properties: BasicProperties,
    death: &Death,
    stand_ins: &StandIns,
) -> BasicProperties {
    let others = death.keys.iter().skip(1);
    let others = others.map(|key| stand_ins.bytes(key.raw().as_bytes()).into_owned());
    with_keys(properties, "CC", others.collect())
}

/// Adds a queue as a routing key that its consumers do not see.
pub(super) fn hidden(properties: BasicProperties, queue: &QueueName) -> BasicProperties {
    with_keys(properties, "BCC", vec![queue.0.raw().into()])
}

fn with_keys(properties: BasicProperties, header: &str, keys: Vec<Vec<u8>>) -> BasicProperties {
    if keys.is_empty() {
        return properties;
    }
    let keys: Vec<AMQPValue> = keys
        .into_iter()
        .map(|key| AMQPValue::LongString(key.into()))
        .collect();
    let mut headers = properties.headers().clone().unwrap_or_default();
    headers.insert(header.into(), AMQPValue::FieldArray(FieldArray::from(keys)));
    properties.with_headers(headers)
}

/// The TTL that a message had before `death`; dead-lettering moves it into the history.
pub(super) fn original_ttl(properties: &BasicProperties, death: &Death) -> Option<Duration> {
    let deaths = properties
        .headers()
        .as_ref()?
        .inner()
        .get(DEATH)?
        .as_array()?;
    let mut tables = deaths
        .as_slice()
        .iter()
        .filter_map(AMQPValue::as_field_table);
    tables.find_map(|table| {
        let text = |name: &str| Some(table.inner().get(name)?.as_long_string()?.to_string());
        let ttl = text("original-expiration")
            .filter(|_| text("queue").as_deref() == Some(death.queue.raw()));
        ttl?.parse().ok().map(Duration::from_millis)
    })
}

/// The size of a message that is sent with these properties. A broker may add a few bytes of its own.
pub(super) fn size(delivery: &Delivery, properties: &BasicProperties) -> Size {
    let written = gen_properties(properties)(Vec::new().into());
    Size {
        body: delivery.data.len() as u64,
        properties: written.map_or(0, |it| it.position),
    }
}

pub(super) fn without(
    properties: &BasicProperties,
    unwanted: impl Fn(&str) -> bool,
) -> BasicProperties {
    let Some(headers) = properties.headers() else {
        return properties.clone();
    };
    let mut kept = FieldTable::default();
    for (key, value) in headers {
        if !unwanted(key.as_str()) {
            kept.insert(key.clone(), value.clone());
        }
    }
    properties.clone().with_headers(kept)
}

/// The library cannot unset a property, so all the others are copied.
pub(super) fn all_but(from: &BasicProperties, unwanted: &str) -> BasicProperties {
    let mut to = BasicProperties::default();
    macro_rules! keep {
        ($($field:ident => $with:ident),*) => {
            $(if let Some(value) = from.$field().clone().filter(|_| stringify!($field) != unwanted) { to = to.$with(value); })*
        };
    }
    keep!(
        content_type => with_content_type, content_encoding => with_content_encoding,
        headers => with_headers, delivery_mode => with_delivery_mode, priority => with_priority,
        correlation_id => with_correlation_id, reply_to => with_reply_to,
        expiration => with_expiration, message_id => with_message_id, timestamp => with_timestamp,
        kind => with_type, app_id => with_app_id, user_id => with_user_id, cluster_id => with_cluster_id
    );
    to
}

/// The TTL that its publisher gave the message.
pub(super) fn own_ttl(properties: &BasicProperties) -> Option<Duration> {
    let millis = properties.expiration().as_ref()?.as_str().parse().ok()?;
    Some(Duration::from_millis(millis))
}

#[cfg(test)]
mod tests {
    use super::{reborn, unspent};
    use lapin::BasicProperties;
    use lapin::types::{AMQPValue, FieldTable};

    #[test]
    fn a_moved_message_loses_headers_that_would_take_effect_again() {
        let mut headers = FieldTable::default();
        for name in [
            "CC",
            "x-delivery-count",
            "x-death",
            "x-first-death-queue",
            "own",
        ] {
            headers.insert(name.into(), AMQPValue::Boolean(true));
        }
        let sent = BasicProperties::default()
            .with_headers(headers)
            .with_user_id("shop".into())
            .with_message_id("7".into());
        let names = |properties: &BasicProperties| {
            let headers = properties.headers().clone().unwrap();
            let names = headers.inner().keys();
            names.map(ToString::to_string).collect::<Vec<_>>()
        };
        let moved = unspent(&sent, Some("guest"));
        assert_eq!(names(&moved), ["own", "x-death", "x-first-death-queue"]);
        assert_eq!(names(&reborn(&moved)), ["own"]);
        // A broker refuses the name of another user.
        assert!(moved.user_id().is_none());
        assert_eq!(moved.message_id().as_ref().unwrap().as_str(), "7");
        assert_eq!(unspent(&sent, Some("shop")).user_id(), sent.user_id());
    }
}
