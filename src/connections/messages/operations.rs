//! Carries out one operation on messages over an open connection, and says how it ended.

use super::deletion::delete;
use super::destinations::Destinations;
use super::importing::Import;
use super::parking::Leg;
use super::passing::{Moved, Transfer};
use super::scanning::Scan;
use super::source::Source;
use super::tap::{self, Outlet};
use super::{CLOSE, Ended, ended, late, looking, single_publish};
use crate::amqp::short_strings::StandIns;
use crate::http::management::ApiWriter;
use crate::link::outcome::CommandOutcome;
use crate::link::{MoveWatch, Printed};
use lapin::options::QueueDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection};
use rmqtop_commands::messages::STOPPED;
use rmqtop_commands::{MessageCall, MessageImport, MessageMove, MessageScan, NewQueue, Permit};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// An operation with its channels. They must outlive the connection: a dropped channel starts closing itself;
/// lapin then drops the connection without a closing handshake, and the broker logs a warning.
pub(super) struct Operation<'a> {
    pub(crate) connection: &'a Connection,
    /// The connection to the target of a move. If that breaks, the move still puts back what it holds.
    pub(crate) outbound: &'a Connection,
    pub(crate) api: (&'a ApiWriter, &'a Permit),
    /// Who publishes.
    pub(crate) user: &'a str,
    pub(crate) stand_ins: &'a StandIns,
    pub(super) printed: &'a Printed,
    pub(super) limit: Duration,
    pub(super) open: Open<'a>,
}

#[derive(Default)]
pub(super) struct Open<'a> {
    channel: Option<Channel>,
    source: Option<Source>,
    transfer: Option<Transfer<'a>>,
    import: Option<Import<'a>>,
}

impl<'a> Operation<'a> {
    pub(super) async fn run(
        &mut self,
        call: &'a MessageCall,
        watch: MoveWatch,
    ) -> Result<CommandOutcome, Ended> {
        let (connection, open) = (self.connection, &mut self.open);
        match call {
            MessageCall::Look(call) => if let Some(start) = call.stream {
                let channel = open.channel.insert(connection.create_channel().await?);
                looking::at_stream(channel, call, start).await
            } else {
                let opened = Source::open(connection, &call.queue, call.taking).await?;
                looking::at_queue(connection, open.source.insert(opened), call).await
            }
            .map(CommandOutcome::Looked),
            MessageCall::Migrate(_) => Err(Ended::Refused("it needs the API".to_owned())),
            MessageCall::Delete(call) => {
                let channel = open.channel.insert(connection.create_channel().await?);
                delete(connection, channel, call).await?;
                Ok(ended(0, self.printed, ""))
            }
            MessageCall::Declare(call) => {
                declare(
                    open.channel.insert(connection.create_channel().await?),
                    call,
                )
                .await?;
                Ok(ended(0, self.printed, ""))
            }
            MessageCall::Publish(call) => {
                let channel = open.channel.insert(connection.create_channel().await?);
                single_publish::publish((connection, channel), call, self.stand_ins).await?;
                self.printed.send_modify(|text| {
                    text.push_str("the broker confirmed the message, and did not return it\n");
                });
                Ok(ended(0, self.printed, ""))
            }
            MessageCall::Tap(call) => {
                let channel = open.channel.insert(connection.create_channel().await?);
                let api = self
                    .api
                    .0
                    .session(self.api.1)
                    .await
                    .map_err(|it| Ended::Refused(it.to_string()))?;
                let outlet = Outlet::open(call, self.stand_ins, (self.printed, watch.coverage))?;
                Box::pin(tap::run((channel, &api), call, outlet)).await?;
                Ok(ended(0, self.printed, ""))
            }
            MessageCall::Move(call) => Box::pin(self.transfer((call, None), watch)).await,
            MessageCall::Scan(scan) => {
                Box::pin(self.transfer((&scan.taken, Some(scan)), watch)).await
            }
            MessageCall::Import(call) => Box::pin(self.import(call, watch)).await,
        }
    }

    /// What a broken connection has cost `call`, as the end of a sentence.
    pub(super) fn cost(&self, call: &MessageCall) -> String {
        let taking = match call {
            MessageCall::Look(look) => Some((&look.queue, look.taking)),
            MessageCall::Move(taken) | MessageCall::Scan(MessageScan { taken, .. }) => {
                Some((&taken.from, taken.taking))
            }
            MessageCall::Delete(_)
            | MessageCall::Migrate(_)
            | MessageCall::Import(_)
            | MessageCall::Publish(_)
            | MessageCall::Tap(_)
            | MessageCall::Declare(_) => None,
        };
        let moved = self
            .open
            .transfer
            .as_ref()
            .filter(|_| call.taken().is_some());
        let returned = taking.map(|(queue, taking)| {
            if taking.is_quorum {
                format!(
                    "; the messages that rmqtop held return to {queue} in any order, and that counts as a delivery: \
                     those at its delivery limit are dropped or dead-lettered"
                )
            } else {
                format!("; the messages that rmqtop held return to {queue}")
            }
        });
        moved
            .map(Transfer::in_both)
            .into_iter()
            .chain(returned)
            .collect()
    }

    fn outcome(&self, moved: Moved) -> CommandOutcome {
        match moved {
            Moved::All => ended(0, self.printed, ""),
            Moved::UntilStopped(words) => ended(STOPPED, self.printed, &words),
        }
    }

    async fn transfer(
        &mut self,
        (call, scan): (&'a MessageMove, Option<&'a MessageScan>),
        watch: MoveWatch,
    ) -> Result<CommandOutcome, Ended> {
        let (connection, end) = (self.connection, Instant::now() + self.limit);
        let source = Source::open(connection, &call.from, call.taking).await?;
        let scan = scan.map(|it| Scan::open(it, self.stand_ins, source.began_with()));
        let coverage = watch.coverage.clone();
        let to = Destinations::new(self.outbound, (call, self.user), self.stand_ins, watch);
        let transfer = Transfer::new(call, source, to, self.printed).scanning(scan.transpose()?);
        let transfer = self.open.transfer.insert(transfer.covering(coverage));
        let moved = timeout(self.limit, transfer.go(connection, end)).await;
        transfer.report();
        let moved = moved.unwrap_or_else(late)?;
        Ok(match transfer.looked() {
            Some(looked) => CommandOutcome::Looked(looked),
            None => self.outcome(moved),
        })
    }

    async fn import(
        &mut self,
        call: &'a MessageImport,
        watch: MoveWatch,
    ) -> Result<CommandOutcome, Ended> {
        let mut to = Destinations::new(
            self.connection,
            (&call.taken, self.user),
            self.stand_ins,
            watch,
        );
        to.leg = Some(Leg::Import);
        let import = Import::open(call, to, (self.stand_ins, self.printed))?;
        let import = self.open.import.insert(import);
        let moved = Box::pin(import.go(self.connection)).await;
        let _tried = timeout(CLOSE, import.destinations.remove_detours()).await;
        Ok(self.outcome(moved?))
    }
}

async fn declare(channel: &Channel, call: &NewQueue) -> Result<(), Ended> {
    let mut arguments = FieldTable::default();
    let kind = AMQPValue::LongString(call.queue_type.as_str().into());
    arguments.insert("x-queue-type".into(), kind);
    let declared = channel.queue_declare(
        call.queue.0.raw().into(),
        QueueDeclareOptions::durable(),
        arguments,
    );
    declared
        .await
        .map(drop)
        .map_err(|it| Ended::Refused(format!("{} was not declared: {it}", call.queue)))
}
