//! Declares and deletes the exchanges of `routing::detour`.

use super::publisher::try_publish;
use lapin::options::{ExchangeDeclareOptions, ExchangeDeleteOptions, QueueBindOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, ExchangeKind};
use rmqtop_model::QueueName;
use std::collections::BTreeMap;

/// The detours that a move has asked for, and whether each leads to its queue.
#[derive(Default)]
pub(super) struct Detours(BTreeMap<String, bool>);

impl Detours {
    /// Whether `exchange` leads to `queue` now, and takes our messages. The user may lack the permissions for that.
    pub(crate) async fn open(
        &mut self,
        connection: &Connection,
        exchange: &str,
        queue: &QueueName,
    ) -> bool {
        if let Some(is_open) = self.0.get(exchange) {
            return *is_open;
        }
        let is_open = declare(connection, exchange, queue).await.is_ok();
        self.0.insert(exchange.to_owned(), is_open);
        is_open
    }

    /// One that stays does no harm, and goes with its queue or with the next move.
    pub(super) async fn remove(&mut self, connection: &Connection) {
        for exchange in std::mem::take(&mut self.0).into_keys() {
            let _tried = delete(connection, &exchange).await;
        }
    }
}

async fn declare(
    connection: &Connection,
    exchange: &str,
    queue: &QueueName,
) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    declare_on(&channel, exchange, queue).await?;
    channel.close(200, "done".into()).await?;
    try_publish(connection, (exchange, ""), &[]).await
}

/// The broker closes `channel` if the user lacks a permission.
pub(super) async fn declare_on(
    channel: &Channel,
    exchange: &str,
    queue: &QueueName,
) -> Result<(), lapin::Error> {
    let options = ExchangeDeclareOptions {
        durable: true,
        auto_delete: true,
        ..ExchangeDeclareOptions::default()
    };
    let none = FieldTable::default;
    channel
        .exchange_declare(exchange.into(), ExchangeKind::Fanout, options, none())
        .await?;
    let (queue, options) = (queue.0.raw().into(), QueueBindOptions::default());
    channel
        .queue_bind(queue, exchange.into(), "".into(), options, none())
        .await
}

pub(super) async fn delete(connection: &Connection, exchange: &str) -> Result<(), lapin::Error> {
    let channel = connection.create_channel().await?;
    channel
        .exchange_delete(exchange.into(), ExchangeDeleteOptions::default())
        .await?;
    channel.close(200, "done".into()).await
}
