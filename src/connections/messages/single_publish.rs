//! Publishes one message as mandatory, and waits for the broker's confirm.

use super::Ended;
use super::file::record::properties_of;
use super::migration::declarations::typed;
use crate::amqp::large_headers::can_be_published;
use crate::amqp::short_strings::StandIns;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Confirmation, Connection};
use rmqtop_commands::Publication;
use rmqtop_model::Keys;

pub(super) async fn publish(
    (connection, channel): (&Connection, &Channel),
    call: &Publication,
    stand_ins: &StandIns,
) -> Result<(), Ended> {
    let refused = |words: &str| Ended::Refused(words.to_owned());
    let content = call
        .content
        .0
        .as_ref()
        .ok_or_else(|| refused("no journal keeps a message; publish it again"))?;
    let properties = content.properties.clone().into_iter().collect();
    let mut properties = properties_of(&properties, stand_ins).map_err(Ended::Refused)?;
    if !content.headers.is_empty() {
        properties =
            properties.with_headers(typed(&content.headers, &small_integers(&content.headers)));
    }
    if !can_be_published(&properties, connection.configuration().frame_max()) {
        return Err(refused(
            "its headers exceed what a client may publish (frame_max)",
        ));
    }
    channel
        .confirm_select(ConfirmSelectOptions::default())
        .await?;
    let options = BasicPublishOptions {
        mandatory: !call.is_always_returned,
        ..BasicPublishOptions::default()
    };
    let (exchange, key) = (call.exchange.as_str().into(), call.key.as_str().into());
    let answer = async {
        channel
            .basic_publish(exchange, key, options, &content.body, properties)
            .await?
            .await
    };
    match answer.await {
        Ok(Confirmation::Ack(None)) => Ok(()),
        Ok(Confirmation::Ack(Some(_))) => {
            Err(refused("the broker returned the message: no queue has it"))
        }
        Ok(Confirmation::Nack(_)) if call.queues.len() == 1 => Err(refused(
            "its queue rejected the message: it is full, or down",
        )),
        Ok(Confirmation::Nack(_)) => Err(refused(
            "a queue rejected the message: it is full, or down; the others have it",
        )),
        Ok(Confirmation::NotRequested) => Err(Ended::Lost("the broker sent no confirm".to_owned())),
        Err(error) if error.is_amqp_soft_error() => {
            Err(Ended::Refused(format!("no queue has the message: {error}")))
        }
        Err(error) => Err(error.into()),
    }
}

/// The integers that fit into 32 bits, which is how most clients send them.
fn small_integers(headers: &Keys) -> FieldTable {
    let mut table = FieldTable::default();
    for (name, value) in headers {
        if let Some(small) = value.as_i64().and_then(|it| i32::try_from(it).ok()) {
            table.insert(name.as_str().into(), AMQPValue::LongInt(small));
        }
    }
    table
}
