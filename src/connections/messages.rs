//! Owns the AMQP connection over which messages are moved or inspected: the login, the time limits,
//! and what a broken connection means. `operations` leads to what is done over it.

mod candidate;
pub(crate) mod coverage;
mod deletion;
mod destinations;
mod detours;
pub mod file;
mod importing;
mod looking;
mod migration;
mod operations;
mod parking;
mod passing;
mod properties;
mod publisher;
mod scanning;
mod single_publish;
mod source;
mod tap;

use crate::amqp::connection::{self, AmqpLogin, ConnectError};
use crate::amqp::short_strings::StandIns;
use crate::http::identity::Identity;
use crate::http::management::ApiWriter;
use crate::link::outcome::{CommandOutcome, Output, RemoteError};
use crate::link::{MoveWatch, Printed};
use lapin::options::QueueDeclareOptions;
use lapin::protocol::{AMQPErrorKind, AMQPSoftError};
use lapin::types::{FieldTable, ShortString};
use lapin::{Channel, Connection, ErrorKind, Queue};
use operations::{Open, Operation};
use rmqtop_commands::{AmqpAddress, DistantQueue, MessageCall, Permit};
use rmqtop_model::{FailureKind, Shown, VhostName};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::error::Elapsed;
use tokio::time::timeout;

/// How long closing the connection may take.
pub(crate) const CLOSE: Duration = Duration::from_secs(3);

/// Moves and inspects messages over AMQP.
#[derive(Debug)]
pub(crate) struct Courier {
    pub(crate) login: AmqpLogin,
    /// The management API of the same host, whose cluster each connection must belong to.
    pub(crate) api: ApiWriter,
}

/// Why an operation ended early.
enum Ended {
    /// The broker answered, and all messages in flight are back where they were.
    Refused(String),
    /// The connection broke: messages in flight may be in two places.
    Lost(String),
}

impl From<lapin::Error> for Ended {
    fn from(error: lapin::Error) -> Self {
        Self::Lost(error.to_string())
    }
}

impl Courier {
    /// Runs `call` on up to as many messages as it specifies. A move sends messages only to queues that
    /// `watch` knows.
    pub(crate) async fn send(
        &self,
        permit: &Permit,
        call: &MessageCall,
        at: &AmqpAddress,
        limit: Duration,
        (printed, watch): (&Printed, MoveWatch),
    ) -> CommandOutcome {
        let stand_ins = Arc::new(StandIns::default());
        let opened = self.open(permit, (call.vhost(), at), &stand_ins, &watch);
        let connection = match Box::pin(opened).await {
            Ok(connection) => connection,
            Err(error) => return CommandOutcome::NotSent(error),
        };
        let distant = call.taken().and_then(|taken| taken.to.elsewhere());
        let mut outbound = None;
        if let Some(DistantQueue { vhost, at, .. }) = distant {
            match Box::pin(self.open(permit, (vhost, at), &stand_ins, &watch)).await {
                Ok(second) => outbound = Some(second),
                Err(error) => {
                    close(&connection).await;
                    return CommandOutcome::NotSent(error);
                }
            }
        }
        let mut operation = Operation {
            connection: &connection,
            outbound: outbound.as_ref().unwrap_or(&connection),
            api: (&self.api, permit),
            user: &distant.map_or(at, |distant| &distant.at).user,
            stand_ins: &stand_ins,
            printed,
            limit,
            open: Open::default(),
        };
        let done = tokio::select! {
            done = timeout(limit + CLOSE, Box::pin(operation.run(call, watch))) => done.unwrap_or_else(late),
            () = connection::broken(&connection) => Err(Ended::Lost("the connection broke".to_owned())),
        };
        let on_their_way = operation.cost(call);
        // Closing the connection requeues all unacknowledged messages.
        close(&connection).await;
        if let Some(outbound) = &outbound {
            close(outbound).await;
        }
        done.unwrap_or_else(|early| match early {
            Ended::Refused(reason) => ended(1, printed, &reason),
            Ended::Lost(reason) => {
                CommandOutcome::Lost(fault(at, FailureKind::Lost, &(reason + &on_their_way)))
            }
        })
    }

    /// Connects with the login of the cluster to which `at` belongs.
    async fn open(
        &self,
        permit: &Permit,
        (vhost, at): (&VhostName, &AmqpAddress),
        stand_ins: &Arc<StandIns>,
        watch: &MoveWatch,
    ) -> Result<Connection, RemoteError> {
        let failed = |error: ConnectError| fault(at, error.kind(), &error.to_string());
        let other = at.other_cluster.as_ref().map(|other| self.of_other(other));
        let other = other.transpose().map_err(failed)?;
        let connecting =
            other
                .as_ref()
                .unwrap_or(self)
                .connect(permit, (vhost, "rmqtop"), at, stand_ins);
        let (connection, identity) = connecting.await.map_err(failed)?;
        if identity == Identity::Unknown {
            watch.coverage.believe(at.to_string());
        }
        Ok(connection)
    }
}

async fn close(connection: &Connection) {
    let _closed = timeout(CLOSE, connection.close(200, "done".into())).await;
}

fn fault(at: &AmqpAddress, kind: FailureKind, words: &str) -> RemoteError {
    RemoteError {
        destination: Shown::new(&at.to_string()),
        kind,
        message: Shown::new(words),
    }
}

fn late<T>(_elapsed: Elapsed) -> Result<T, Ended> {
    Err(Ended::Lost("it did not end in time".to_owned()))
}

fn ended(code: i32, printed: &Printed, reason: &str) -> CommandOutcome {
    CommandOutcome::Ended(Output {
        code: Some(code),
        stdout: printed.borrow().clone(),
        stderr: reason.to_owned(),
    })
}

fn is_locked(error: &lapin::Error) -> bool {
    let locked = AMQPErrorKind::Soft(AMQPSoftError::RESOURCELOCKED);
    matches!(error.kind(), ErrorKind::ProtocolError(error) if *error.kind() == locked)
}

/// Asks a queue itself for its ready messages and its consumers.
async fn count(channel: &Channel, queue: &ShortString) -> Result<Queue, lapin::Error> {
    let passive = QueueDeclareOptions {
        passive: true,
        ..QueueDeclareOptions::default()
    };
    channel
        .queue_declare(queue.clone(), passive, FieldTable::default())
        .await
}

/// Whether this count may be the broker's guess. It reports zero for both if the leader of a quorum queue
/// does not answer within 250 ms (`rabbit_quorum_queue:stat`).
fn may_be_mute(found: &Queue) -> bool {
    found.message_count() == 0 && found.consumer_count() == 0
}
