//! What a migration does over AMQP: it counts, moves and deletes.

use super::super::destinations::Destinations;
use super::super::parking::Leg;
use super::super::passing::Transfer;
use super::super::source::Source;
use super::super::{count, delete};
use super::declarations::Declared;
use super::{Ended, Migrator, ROUNDS};
use crate::invocation::messages::{CheckedDelete, Destination, MessageMove, Taking};
use crate::model::fate::migration::{FEEDER_WAIT, Feeder, QueueMigration};
use crate::model::name::{QueueName, VhostName};
use crate::model::queue::Condition;
use crate::remote::Watch;
use lapin::Connection;
use lapin::options::{BasicGetOptions, QueueDeleteOptions};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// How long the broker may take to notice that a consumer has gone.
const IDLE_WITHIN: Duration = Duration::from_secs(15);
const LONGEST_LEG: Duration = Duration::from_secs(12 * 3600);

/// The messages of a queue, once no consumer holds any.
pub(super) async fn idle_count(connection: &Connection, queue: &QueueName) -> Result<u64, Ended> {
    let (channel, begun) = (connection.create_channel().await?, Instant::now());
    while begun.elapsed() < IDLE_WITHIN {
        let found = count(&channel, &queue.0.raw().into()).await?;
        if found.consumer_count() == 0 {
            channel.close(200, "done".into()).await?;
            return Ok(found.message_count().into());
        }
        sleep(begun.elapsed() / 4).await;
    }
    Err(Ended::Refused(format!("{queue} has a consumer")))
}

/// Returns whether the queue was empty and unused, and so is gone.
pub(super) async fn delete_classic(
    connection: &Connection,
    queue: &QueueName,
) -> Result<bool, Ended> {
    let options = QueueDeleteOptions {
        if_empty: true,
        if_unused: true,
        nowait: false,
    };
    let channel = connection.create_channel().await?;
    match channel.queue_delete(queue.0.raw().into(), options).await {
        Ok(_) => Ok(true),
        Err(error) if error.to_string().contains("PRECONDITION") => Ok(false),
        Err(error) => Err(error.into()),
    }
}

pub(super) async fn delete_holding(
    connection: &Connection,
    vhost: &VhostName,
    queue: QueueName,
) -> Result<(), Ended> {
    let call = CheckedDelete {
        vhost: vhost.clone(),
        queue,
        only: vec![Condition::IfEmpty, Condition::IfUnused],
    };
    delete(connection, &mut connection.create_channel().await?, &call).await
}

impl Migrator<'_> {
    /// Statistics show a publisher only after some seconds.
    pub(super) async fn refuse_publishers(&self, connection: &Connection) -> Result<(), Ended> {
        let mut before = Vec::new();
        for queue in &self.call.queues {
            before.push((&queue.name, idle_count(connection, &queue.name).await?));
        }
        sleep(Duration::from_secs(1)).await;
        for (name, messages) in before {
            if idle_count(connection, name).await? > messages {
                return Err(Ended::Refused(format!(
                    "{name} is in use: messages arrive in it"
                )));
            }
        }
        Ok(())
    }

    /// Moves messages until the source is empty.
    pub(super) async fn transfer(
        &mut self,
        connection: &Connection,
        queue: &QueueMigration,
        leg: Leg<'_>,
    ) -> Result<(), Ended> {
        let is_quorum = matches!(leg, Leg::Back(_));
        let (from, to) = if is_quorum {
            (queue.holding(), queue.name.clone())
        } else {
            (queue.name.clone(), queue.holding())
        };
        for round in 0..ROUNDS {
            let count = idle_count(connection, &from).await?;
            if count == 0 {
                return Ok(());
            }
            // In a pause these are dead letters. Otherwise they may be from a client that would lose some.
            if round > 0 && !is_quorum && self.call.pause.is_none() {
                break;
            }
            let there = idle_count(connection, &to).await?;
            let topology = Arc::make_mut(&mut self.topology);
            topology.enter(queue, &from, count);
            topology.enter(queue, &to, there);
            self.say(&format!("from {from} to {to}:"));
            let call = MessageMove {
                vhost: self.call.vhost.clone(),
                from: from.clone(),
                to: Destination::Queue(to.clone()),
                count,
                only: Vec::new(),
                taking: Taking {
                    delivery_limit: None,
                    is_quorum,
                },
                had: count,
            };
            Box::pin(self.pass(connection, &call, leg)).await?;
        }
        Err(Ended::Refused(format!("messages keep arriving in {from}")))
    }

    /// The mover reports to a channel of its own: it would stop once the operator's closes, with a queue divided.
    async fn pass(
        &self,
        connection: &Connection,
        call: &MessageMove,
        leg: Leg<'_>,
    ) -> Result<(), Ended> {
        let (progress, mut lines) = watch::channel(String::new());
        let watch = Watch {
            topology: watch::channel(Arc::clone(&self.topology)).1,
            accepted: Vec::new(),
        };
        let mut to = Destinations::new(
            connection,
            (&call.to, &self.at.user),
            &self.stand_ins,
            watch,
        );
        to.leg = Some(leg);
        let mut transfer = Transfer::new(
            call,
            Source::open(connection, &call.from, call.taking).await?,
            to,
            &progress,
        );
        let repeat = || {
            progress
                .borrow()
                .lines()
                .last()
                .into_iter()
                .for_each(|line| self.say(line));
        };
        let mut moving = Box::pin(transfer.go(connection, Instant::now() + LONGEST_LEG));
        let moved = loop {
            tokio::select! {
                moved = &mut moving => break moved,
                Ok(()) = lines.changed() => repeat(),
            }
        };
        drop(moving);
        transfer.report();
        repeat();
        moved.map(drop)
    }

    pub(super) async fn await_feeders(
        &self,
        connection: &Connection,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        let end = Instant::now() + FEEDER_WAIT + IDLE_WITHIN;
        for feeder in &queue.feeders {
            while self.may_expire(connection, feeder).await? {
                if Instant::now() > end {
                    return Err(Ended::Refused(format!(
                        "{} has messages that could expire into {} while it is replaced",
                        feeder.name, queue.name
                    )));
                }
                sleep(Duration::from_millis(250)).await;
            }
        }
        Ok(())
    }

    /// Only the first message of a queue can expire. A quorum queue would count a look at it as a delivery.
    async fn may_expire(&self, connection: &Connection, feeder: &Feeder) -> Result<bool, Ended> {
        let Some(declared) = self.declared(&feeder.name).await? else {
            return Ok(false);
        };
        let (channel, name) = (
            connection.create_channel().await?,
            feeder.name.0.raw().into(),
        );
        let may = if feeder.has_ttl {
            count(&channel, &name).await?.message_count() > 0
        } else {
            declared == Declared::Classic
                && channel
                    .basic_get(name, BasicGetOptions::default())
                    .await?
                    .is_some_and(|it| it.properties.expiration().is_some())
        };
        channel.close(200, "done".into()).await?;
        Ok(may)
    }
}
