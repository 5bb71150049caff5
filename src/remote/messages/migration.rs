//! Turns classic queues into quorum queues. Every decision follows from what the broker has now, so a
//! migration that was killed is simply sent again. A queue's holding queue exists from before its first
//! message leaves until its last one is back, and has its bindings while it is replaced.

mod admission;
mod declarations;
mod legs;

use super::parking::Leg;
use super::short_strings::StandIns;
use super::{CLOSE, Courier, Ended, ended};
use crate::guard::Permit;
use crate::invocation::messages::{AmqpAddress, STOPPED};
use crate::invocation::migration::{Migration, finished};
use crate::model::fate::migration::QueueMigration;
use crate::model::fate::topology::Topology;
use crate::model::queue::settings::Keys;
use crate::remote::api::{Session, SessionError, Writer};
use crate::remote::outcome::CommandOutcome;
use crate::remote::{Operate, Printed, Watch};
use declarations::Declared;
use lapin::Connection;
use std::sync::Arc;
use tokio::time::timeout;

/// How often a queue is emptied again, because messages arrived meanwhile.
const ROUNDS: usize = 20;

struct Migrator<'a> {
    courier: &'a Courier,
    call: &'a Migration,
    at: &'a AmqpAddress,
    api: Session<'a>,
    host: &'a dyn Operate,
    permit: &'a Permit,
    printed: &'a Printed,
    stand_ins: Arc<StandIns>,
    topology: Arc<Topology>,
    /// The name of its connection.
    name: String,
}

impl From<SessionError> for Ended {
    fn from(error: SessionError) -> Self {
        Self::Refused(error.to_string())
    }
}

impl Courier {
    pub(in crate::remote) async fn migrate(
        &self,
        permit: &Permit,
        (call, at): (&Migration, &AmqpAddress),
        (api, host): (&Writer, &dyn Operate),
        (printed, watch): (&Printed, Watch),
    ) -> CommandOutcome {
        let api = match api.session(permit).await {
            Ok(api) => api,
            Err(error) => return CommandOutcome::NotSent(error),
        };
        let topology = Arc::clone(&watch.topology.borrow());
        let name = format!("rmqtop migration {}", crate::clock::now().wall);
        let mut migrator = Migrator {
            courier: self,
            call,
            at,
            api,
            host,
            permit,
            printed,
            stand_ins: Arc::default(),
            topology,
            name,
        };
        let (code, reason) = match Box::pin(migrator.run()).await {
            Ok(0) => return ended(0, printed, ""),
            Ok(left) => (STOPPED, format!("queues left to migrate: {left}")),
            Err(Ended::Refused(reason) | Ended::Lost(reason)) => (1, reason),
        };
        let state = migrator
            .wind_up()
            .await
            .unwrap_or_else(|_| "the state of the queues is not known: resume the run".to_owned());
        ended(code, printed, &format!("{reason}; {state}"))
    }
}

impl Migrator<'_> {
    fn say(&self, line: &str) {
        self.printed.send_modify(|text| text.extend([line, "\n"]));
    }

    /// Returns how many queues are left, which is not 0 if the operator stopped it.
    async fn run(&mut self) -> Result<usize, Ended> {
        self.mute(false).await?;
        // Before any client can get in, every queue has to be in its place.
        for queue in self.unfinished().await? {
            self.replace(queue).await?;
        }
        let connection = self.enter().await?;
        let left = self.each(&connection).await;
        let _closed = timeout(CLOSE, connection.close(200, "done".into())).await;
        left
    }

    async fn each(&mut self, connection: &Connection) -> Result<usize, Ended> {
        if self.call.pause.is_none() {
            self.refuse_publishers(connection).await?;
        }
        self.quiet().await?;
        for (done, queue) in self.call.queues.iter().enumerate() {
            if self.printed.is_closed() && self.declared(&queue.holding()).await?.is_none() {
                return Ok(self.call.queues.len() - done);
            }
            Box::pin(self.one(connection, queue)).await?;
            self.say(&finished(&queue.name));
        }
        Ok(0)
    }

    async fn one(&mut self, connection: &Connection, queue: &QueueMigration) -> Result<(), Ended> {
        let (name, holding) = (&queue.name, queue.holding());
        match self.declared(name).await? {
            None => return Err(Ended::Refused(format!("{name} no longer exists"))),
            Some(Declared::Classic) => self.vacate(connection, queue).await?,
            Some(Declared::Quorum) if self.declared(&holding).await?.is_none() => return Ok(()),
            Some(Declared::Quorum) => {}
        }
        if self.replace(queue).await? == Declared::Classic {
            return Err(Ended::Refused(format!(
                "a client has declared {name} as a classic queue again"
            )));
        }
        self.transfer(connection, queue, Leg::Back(&self.call.exchanges))
            .await?;
        legs::delete_holding(connection, &self.call.vhost, holding).await
    }

    /// Moves the messages and bindings of a classic queue to its holding queue, and deletes it.
    async fn vacate(
        &mut self,
        connection: &Connection,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        let (name, holding) = (&queue.name, queue.holding());
        self.await_feeders(connection, queue).await?;
        let messages = legs::idle_count(connection, name).await?;
        if queue.max_length.is_some_and(|most| messages > most) {
            return Err(Ended::Refused(format!(
                "{name} has {messages} messages now, more than its max-length"
            )));
        }
        self.declare(
            &holding,
            &Keys::from([("x-queue-type".to_owned(), "quorum".into())]),
        )
        .await?;
        self.transfer(connection, queue, Leg::Out).await?;
        self.copy_bindings(name, &holding).await?;
        for _ in 0..ROUNDS {
            self.await_feeders(connection, queue).await?;
            if legs::delete_classic(connection, name).await? {
                return Ok(());
            }
            self.transfer(connection, queue, Leg::Out).await?;
        }
        Err(Ended::Refused(format!("messages keep arriving in {name}")))
    }

    /// After an early end: lets clients in again if every queue is whole, and says how things are.
    async fn wind_up(&self) -> Result<String, Ended> {
        self.mute(false).await?;
        Ok(match (self.unfinished().await?.first(), self.call.pause) {
            (Some(queue), pause) => format!(
                "messages of {} wait in {}{} until the run is resumed",
                queue.name,
                queue.holding(),
                pause.map_or("", |_| ", and clients are kept out,")
            ),
            (None, Some(pause)) => {
                self.limit(pause.limit).await?;
                "every queue has its messages, and the connection limit is as before".to_owned()
            }
            (None, None) => "every queue has its messages".to_owned(),
        })
    }
}
