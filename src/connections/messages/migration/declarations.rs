//! Declares, binds and deletes the queues of a migration. It does so over AMQP, where arguments keep their
//! types.

use crate::amqp::short_strings::StandIns;
use crate::messages::deletion::delete;
use crate::messages::looking::plain_table;
use crate::messages::{self, Ended, count};
use lapin::options::{QueueBindOptions, QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::generation::gen_field_table;
use lapin::types::parsing::parse_field_table;
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Connection};
use rmqtop_commands::CheckedDelete;
use rmqtop_model::{DeleteCondition, Encoded, IntoTree, Keys, QueueName, TypedBinding, VhostName};
use serde_json::Value;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// A silent member holds up every declaration until the others give it up.
const ANSWER: Duration = Duration::from_secs(120);
/// How long the broker may take to notice that a consumer has gone.
pub(super) const IDLE_WITHIN: Duration = Duration::from_secs(15);

pub(super) fn table(encoded: Option<&Encoded>) -> Result<FieldTable, Ended> {
    let parsed = encoded.and_then(Encoded::bytes).and_then(|bytes| {
        let length = u32::try_from(bytes.len()).ok()?.to_be_bytes();
        let framed = [length.as_slice(), &bytes].concat();
        parse_field_table(framed.as_slice())
            .ok()
            .map(|(_, table)| table)
    });
    // lapin reads a name with a NUL, but does not send one.
    let parsed = parsed.filter(|table| gen_field_table(table)(Vec::new().into()).is_ok());
    parsed.ok_or_else(|| {
        Ended::Refused("its arguments, or those of a binding, cannot be declared again".to_owned())
    })
}

/// These arguments, with the values of `types` where that has them. The queue's type is never the old one.
pub(crate) fn typed(arguments: &Keys, types: &FieldTable) -> FieldTable {
    let mut table = FieldTable::default();
    for (name, value) in arguments {
        let exact = types
            .inner()
            .get(name.as_str())
            .filter(|_| name != "x-queue-type");
        table.insert(
            name.as_str().into(),
            exact.cloned().unwrap_or_else(|| from_json(value)),
        );
    }
    table
}

/// The arguments of a queue as the management API shows them.
pub(super) fn plain(arguments: Option<&Encoded>) -> Keys {
    table(arguments).map_or_default(|it| plain_table(&it).into_iter().into_map())
}

fn from_json(value: &Value) -> AMQPValue {
    match value {
        Value::Null => AMQPValue::Void,
        Value::Bool(it) => AMQPValue::Boolean(*it),
        Value::Number(it) => it.as_i64().map_or_else(
            || AMQPValue::Double(it.as_f64().unwrap_or_default()),
            AMQPValue::LongLongInt,
        ),
        Value::String(it) => AMQPValue::LongString(it.as_str().into()),
        Value::Array(all) => {
            AMQPValue::FieldArray(all.iter().map(from_json).collect::<Vec<_>>().into())
        }
        Value::Object(all) => {
            let keys: Keys = all.clone().into_iter().into_map();
            AMQPValue::FieldTable(typed(&keys, &FieldTable::default()))
        }
    }
}

/// A refusal closes only its channel, and has changed nothing.
async fn answer<T>(request: impl Future<Output = Result<T, lapin::Error>>) -> Result<T, Ended> {
    match timeout(ANSWER, request).await {
        Ok(Err(error)) if error.is_amqp_soft_error() => Err(Ended::Refused(error.to_string())),
        Ok(answer) => Ok(answer?),
        Err(_elapsed) => Err(Ended::Lost("the broker does not answer".to_owned())),
    }
}

fn short(queue: &QueueName) -> ShortString {
    queue.0.raw().into()
}

/// The channel of one queue's migration.
pub(super) struct Declarer<'a> {
    connection: &'a Connection,
    stand_ins: &'a StandIns,
    channel: Option<Channel>,
}

impl<'a> Declarer<'a> {
    pub(super) fn new(connection: &'a Connection, stand_ins: &'a StandIns) -> Self {
        Self {
            connection,
            stand_ins,
            channel: None,
        }
    }

    async fn channel(&mut self) -> Result<Channel, Ended> {
        let open = self.channel.take().filter(|it| it.status().connected());
        let channel = match open {
            Some(channel) => channel,
            None => answer(self.connection.create_channel()).await?,
        };
        Ok(self.channel.insert(channel).clone())
    }

    pub(super) async fn close(self) {
        if let Some(channel) = self.channel.filter(|it| it.status().connected()) {
            let _closed = answer(channel.close(200, "done".into())).await;
        }
    }

    pub(super) async fn declare(
        &mut self,
        queue: &QueueName,
        arguments: FieldTable,
    ) -> Result<(), Ended> {
        let (channel, options) = (self.channel().await?, QueueDeclareOptions::durable());
        answer(channel.queue_declare(short(queue), options, arguments)).await?;
        Ok(())
    }

    /// The exchange and the key of a binding.
    fn address(&self, binding: &TypedBinding) -> [ShortString; 2] {
        [&binding.source, &binding.key].map(|it| {
            let bytes = it.bytes().unwrap_or_default();
            self.stand_ins.text(&bytes).as_ref().into()
        })
    }

    /// An exchange that was deleted has taken its bindings along.
    pub(super) async fn bind(
        &mut self,
        queue: &QueueName,
        bindings: &[TypedBinding],
    ) -> Result<(), Ended> {
        for binding in bindings {
            let ([exchange, key], arguments) =
                (self.address(binding), table(binding.arguments.as_ref())?);
            let (channel, options) = (self.channel().await?, QueueBindOptions::default());
            match answer(channel.queue_bind(short(queue), exchange, key, options, arguments)).await
            {
                Err(Ended::Refused(words)) if words.contains("NOT_FOUND - no exchange") => {}
                bound => bound?,
            }
        }
        Ok(())
    }

    pub(super) async fn unbind(
        &mut self,
        queue: &QueueName,
        bindings: &[TypedBinding],
    ) -> Result<(), Ended> {
        for binding in bindings {
            let ([exchange, key], arguments) =
                (self.address(binding), table(binding.arguments.as_ref())?);
            let channel = self.channel().await?;
            answer(channel.queue_unbind(short(queue), exchange, key, arguments)).await?;
        }
        Ok(())
    }

    /// The ready messages and the consumers of a queue.
    pub(super) async fn count(&mut self, queue: &QueueName) -> Result<(u64, u32), Ended> {
        let found = answer(count(&self.channel().await?, &short(queue))).await?;
        Ok((found.message_count().into(), found.consumer_count()))
    }

    /// The messages of a queue, once no consumer holds any.
    pub(super) async fn idle_count(&mut self, queue: &QueueName) -> Result<u64, Ended> {
        let begun = Instant::now();
        while begun.elapsed() < IDLE_WITHIN {
            if let (messages, 0) = self.count(queue).await? {
                return Ok(messages);
            }
            sleep(begun.elapsed() / 4).await;
        }
        Err(Ended::Refused(format!(
            "{queue} is in use: it has a consumer"
        )))
    }

    /// Returns whether the classic queue was empty and unused, and so is gone.
    pub(super) async fn delete_classic(&mut self, queue: &QueueName) -> Result<bool, Ended> {
        let options = QueueDeleteOptions {
            if_empty: true,
            if_unused: true,
            nowait: false,
        };
        match answer(self.channel().await?.queue_delete(short(queue), options)).await {
            Err(Ended::Refused(words)) if words.contains("PRECONDITION") => Ok(false),
            deleted => deleted.map(|_| true),
        }
    }

    /// Deletes a quorum queue if it is empty and unused. It takes no such conditions itself.
    pub(super) async fn delete_quorum(
        &mut self,
        vhost: &VhostName,
        queue: &QueueName,
    ) -> Result<(), Ended> {
        let call = CheckedDelete {
            vhost: vhost.clone(),
            queue: queue.clone(),
            only: vec![DeleteCondition::IfEmpty, DeleteCondition::IfUnused],
        };
        let mut channel = answer(self.connection.create_channel()).await?;
        let deleted = timeout(ANSWER, delete(self.connection, &mut channel, &call)).await;
        // This returns a message that the check has fetched.
        let _closed = answer(channel.close(200, "done".into())).await;
        deleted.unwrap_or_else(messages::late)
    }
}
