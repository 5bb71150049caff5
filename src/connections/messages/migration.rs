//! One attempt of a migration: it pauses the clients, replaces the queues several at a time, and lets clients
//! in again unless a queue or a binding is missing. Every decision follows from what the broker has now and
//! from the journal, so an attempt that was killed is simply followed by another.

mod admission;
mod counting;
pub(crate) mod declarations;
mod ledger;
mod legs;
mod markers;
mod replacement;

use super::{CLOSE, Courier, Ended, ended};
use crate::amqp::short_strings::StandIns;
use crate::http::management::{ApiWriter, Session, SessionError};
use crate::link::outcome::CommandOutcome;
use crate::link::{MoveWatch, Operate, Printed};
use counting::Counts;
use futures_util::{FutureExt, StreamExt, stream};
use lapin::Connection;
use lapin::options::BasicQosOptions;
use ledger::Ledger;
use replacement::Replacer;
use rmqtop_commands::messages::STOPPED;
use rmqtop_commands::messages::migration::TRY_AGAIN;
use rmqtop_commands::{AmqpAddress, Migration, Permit};
use rmqtop_forecast::Topology;
use rmqtop_model::clock;
use rmqtop_model::queues::migration::{LANES, waves};
use rmqtop_model::text::words::some;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How often a queue is emptied again, because messages arrived meanwhile.
const ROUNDS: usize = 20;
/// How often the progress is reported, and the connection is tried.
const BEAT: Duration = Duration::from_secs(2);
/// A host that loses power closes no connection.
const SILENCE: Duration = Duration::from_secs(20);

struct Migrator<'a> {
    courier: &'a Courier,
    call: &'a Migration,
    at: &'a AmqpAddress,
    api: Session<'a>,
    host: &'a dyn Operate,
    permit: &'a Permit,
    stand_ins: Arc<StandIns>,
    ledger: Ledger<'a>,
    counts: Counts,
    /// The name of its connection.
    name: String,
}

impl From<SessionError> for Ended {
    fn from(error: SessionError) -> Self {
        match error {
            SessionError::Unanswered(..) => Self::Lost(error.to_string()),
            SessionError::Absent(_) | SessionError::Refused(..) => Self::Refused(error.to_string()),
        }
    }
}

impl Courier {
    pub(crate) async fn migrate(
        &self,
        permit: &Permit,
        (call, at): (&Migration, &AmqpAddress),
        (api, host): (&ApiWriter, &dyn Operate),
        (printed, watch): (&Printed, MoveWatch),
    ) -> CommandOutcome {
        let api = match api.session(permit).await {
            Ok(api) => api,
            Err(error) => return CommandOutcome::NotSent(error),
        };
        let topology = Topology::clone(&watch.topology.borrow());
        let migrator = Migrator {
            courier: self,
            call,
            at,
            api,
            host,
            permit,
            stand_ins: Arc::default(),
            ledger: Ledger::new(call, printed),
            counts: Counts::default(),
            name: format!("rmqtop migration {}", clock::now().wall),
        };
        let (code, words) = Box::pin(migrator.attempt(topology)).await;
        ended(code, printed, &words)
    }
}

impl Migrator<'_> {
    /// The exit code, and what went wrong.
    async fn attempt(&self, topology: Topology) -> (i32, String) {
        let fault = self.run(topology).await.err();
        let ledger = &self.ledger;
        ledger.report();
        let may_pass = matches!(fault, Some(Ended::Lost(_))) || ledger.may_pass();
        let fault = fault.map(|(Ended::Lost(words) | Ended::Refused(words))| words);
        let fault = fault.or_else(|| ledger.failures());
        if let Some(fault) = fault.clone().filter(|_| may_pass && !ledger.is_last()) {
            return (TRY_AGAIN, fault);
        }
        let state = match self.wind_up().await {
            Ok(state) => state,
            Err(Ended::Lost(words) | Ended::Refused(words)) => {
                let code = if ledger.is_last() { 1 } else { TRY_AGAIN };
                let fault = fault.unwrap_or(words);
                return (
                    code,
                    format!("{fault}; clients may still be kept out: resume the run"),
                );
            }
        };
        match (fault, ledger.left()) {
            (Some(fault), _) => (1, format!("{fault}; {state}")),
            (None, 0) => (0, String::new()),
            (None, left) => (STOPPED, format!("queues left to migrate: {left}; {state}")),
        }
    }

    async fn run(&self, topology: Topology) -> Result<(), Ended> {
        self.mute(false).await?;
        self.mark().await?;
        let connection = self.enter().await?;
        let ended = tokio::select! {
            ended = Box::pin(self.replace_all(&connection, topology)) => ended,
            silent = self.keep_watch(&connection) => silent,
        };
        let _closed = timeout(CLOSE, connection.close(200, "done".into())).await;
        ended
    }

    /// Reports the progress until the broker no longer answers.
    async fn keep_watch(&self, connection: &Connection) -> Result<(), Ended> {
        let silent = |_| Ended::Lost(format!("{} no longer answers", self.call.node));
        let channel = timeout(SILENCE, connection.create_channel()).await;
        let channel = channel.map_err(silent)??;
        loop {
            sleep(BEAT).await;
            self.ledger.report();
            let answer = timeout(SILENCE, channel.basic_qos(0, BasicQosOptions::default())).await;
            answer.map_err(silent)??;
        }
    }

    async fn replace_all(&self, connection: &Connection, topology: Topology) -> Result<(), Ended> {
        let live = self.quiet().await?;
        let mut replacer = Replacer::new(self, connection, topology, live);
        replacer.count_quorum_queues().await;
        let replacer = &replacer;
        let gaps = self
            .call
            .queues
            .iter()
            .filter(|it| self.ledger.is_gap(&it.name));
        let repairs: Vec<_> = gaps.map(|it| replacer.repair(it).boxed()).collect();
        stream::iter(repairs).buffer_unordered(LANES).count().await;
        self.ledger.begin();
        for wave in waves(&self.call.queues) {
            let each: Vec<_> = wave
                .into_iter()
                .map(|it| replacer.migrate(it).boxed())
                .collect();
            // Waiting for the total of a holding queue takes no lane.
            let migrated = stream::iter(each).buffer_unordered(LANES);
            let finished = migrated.for_each_concurrent(None, |it| replacer.finish(it).boxed());
            finished.boxed().await;
        }
        Ok(())
    }

    /// Lets clients in again if that loses nothing, and says how things are.
    async fn wind_up(&self) -> Result<String, Ended> {
        self.mute(false).await?;
        if !self.ledger.is_surveyed() {
            self.survey().await?;
        }
        let (gaps, held, pause) = (self.ledger.gaps(), self.ledger.held(), self.call.pause);
        if !gaps.is_empty() {
            let closed = pause.map_or("", |_| ", so clients are kept out,");
            let names = some(gaps);
            return Ok(format!(
                "{names} may be missing or unbound{closed} until the run is resumed"
            ));
        }
        if let Some(pause) = pause {
            self.limit(pause.limit).await?;
            self.ledger.say(&format!(
                "the connection limit of vhost {} is as before",
                self.call.vhost
            ));
        }
        self.unmark().await?;
        let messages = if held.is_empty() {
            "every queue has its messages".to_owned()
        } else {
            format!(
                "messages of {} wait in holding queues until the run is resumed",
                some(held)
            )
        };
        Ok(messages + pause.map_or("", |_| ", and the connection limit is as before"))
    }
}
