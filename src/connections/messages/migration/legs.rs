//! Moves the messages of a queue to its holding queue and back, and waits for those that could expire into it.

use super::ROUNDS;
use super::declarations::{Declarer, IDLE_WITHIN};
use super::ledger::Entry;
use super::replacement::Replacer;
use crate::link::MoveWatch;
use crate::messages::Ended;
use crate::messages::destinations::Destinations;
use crate::messages::parking::Leg;
use crate::messages::passing::Transfer;
use crate::messages::source::Source;
use lapin::options::BasicGetOptions;
use rmqtop_commands::{Destination, MessageMove, Taking};
use rmqtop_forecast::Topology;
use rmqtop_model::queues::migration::FEEDER_WAIT;
use rmqtop_model::{Feeder, QueueMigration, QueueUsage};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

const LONGEST_LEG: Duration = Duration::from_hours(12);
/// A move of fewer messages is over before anybody could read its progress.
const REPORTED: u64 = 500;

impl Replacer<'_> {
    /// Moves messages until the source is empty.
    pub(super) async fn transfer(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
        leg: Leg<'_>,
    ) -> Result<(), Ended> {
        let (migration, is_back) = (self.migrator.call, matches!(leg, Leg::Back(..)));
        let (from, to) = if is_back {
            (queue.holding(), queue.name.clone())
        } else {
            (queue.name.clone(), queue.holding())
        };
        for round in 0..ROUNDS {
            let count = declarer.idle_count(&from).await?;
            if count == 0 {
                return Ok(());
            }
            // In a pause these are dead letters. Otherwise they may be from a client that would lose some.
            if round > 0 && !is_back && migration.pause.is_none() {
                break;
            }
            let (there, _) = declarer.count(&to).await?;
            let ends = [(&from, count), (&to, there)];
            let topology = self.topology.of_move((&migration.vhost, queue), ends);
            let call = MessageMove {
                vhost: migration.vhost.clone(),
                from: from.clone(),
                to: Destination::Queue(to.clone()),
                count,
                only: Vec::new(),
                taking: Taking {
                    delivery_limit: queue.delivery_limit.filter(|_| !is_back),
                    failure_limit: None,
                    is_quorum: is_back || self.live.get(&from).is_some_and(|it| !it.is_classic),
                },
                had: count,
                keeps_keys: true,
            };
            let heading = (count >= REPORTED).then(|| format!("from {from} to {to}:"));
            Box::pin(self.pass((&call, topology), leg, heading.as_deref())).await?;
        }
        Err(Ended::Refused(format!("messages keep arriving in {from}")))
    }

    /// The mover reports to a channel of its own: it would stop once the operator's closes, with a queue divided.
    async fn pass(
        &self,
        (call, topology): (&MessageMove, Topology),
        leg: Leg<'_>,
        heading: Option<&str>,
    ) -> Result<(), Ended> {
        let (progress, mut lines) = watch::channel(String::new());
        let watch = MoveWatch {
            topology: watch::channel(Arc::new(topology)).1,
            ..MoveWatch::blind()
        };
        let (connection, migrator) = (self.connection, self.migrator);
        let target = (call, migrator.at.user.as_str());
        let mut to = Destinations::new(connection, target, &migrator.stand_ins, watch);
        to.leg = Some(leg);
        let source = Source::open(connection, &call.from, call.taking).await?;
        let mut transfer = Transfer::new(call, source, to, &progress);
        let repeat = || {
            if let Some(heading) = heading {
                let start = call.progress(0);
                let text = progress.borrow();
                let last = text.lines().last().unwrap_or(start.trim_end());
                self.ledger().say(&format!("{heading} {last}"));
            }
        };
        repeat();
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

    /// A feeder whose turn is still to come gives up its messages early: they cannot expire while they are
    /// parked. Any other is waited for.
    pub(super) async fn await_feeders(
        &self,
        declarer: &mut Declarer<'_>,
        queue: &QueueMigration,
    ) -> Result<(), Ended> {
        let end = Instant::now() + FEEDER_WAIT + IDLE_WITHIN;
        for feeder in &queue.feeders {
            loop {
                let alone = self.looking.lock().await;
                let Some(ttl) = self.next_expiry(declarer, feeder).await? else {
                    break;
                };
                let waiting = self.waiting(feeder);
                if Instant::now() > end || (waiting.is_none() && ttl > FEEDER_WAIT) {
                    return Err(Ended::Refused(format!(
                        "{0} has messages that could expire into it while it is replaced: wait until {0} \
                         is empty",
                        feeder.name
                    )));
                } else if let Some(waiting) = waiting {
                    self.park(declarer, waiting).await?;
                } else {
                    drop(alone);
                    sleep(Duration::from_millis(250)).await;
                }
            }
        }
        Ok(())
    }

    /// The migration of a feeder that has not had its turn.
    fn waiting(&self, feeder: &Feeder) -> Option<&QueueMigration> {
        let mut queues = self.migrator.call.queues.iter();
        let queue = queues.find(|it| it.name == feeder.name)?;
        let is_idle = self.old(queue)?.state != Some(QueueUsage::Busy);
        (is_idle && !self.ledger().has(Entry::Begun, &queue.name)).then_some(queue)
    }

    /// The TTL of the first message, the only one that can expire; zero if the queue sets one.
    /// A quorum queue would count a look at it as a delivery.
    async fn next_expiry(
        &self,
        declarer: &mut Declarer<'_>,
        feeder: &Feeder,
    ) -> Result<Option<Duration>, Ended> {
        let is_replaced = self.ledger().has(Entry::Replaced, &feeder.name);
        let live = self.live.get(&feeder.name);
        let is_classic = match live {
            _ if is_replaced => !self.migrator.call.goal.is_quorum(),
            Some(live) if live.state != Some(QueueUsage::Down) => live.is_classic,
            Some(_) | None => return Ok(None),
        };
        if !feeder.has_ttl && !is_classic {
            return Ok(None);
        }
        let ready = match declarer.count(&feeder.name).await {
            Err(Ended::Refused(words)) if words.contains("NOT_FOUND") => 0,
            counted => counted?.0,
        };
        if feeder.has_ttl || ready == 0 {
            return Ok((ready > 0).then_some(Duration::ZERO));
        }
        let channel = self.connection.create_channel().await?;
        let name = feeder.name.0.raw().into();
        let first = channel.basic_get(name, BasicGetOptions::default()).await?;
        channel.close(200, "done".into()).await?;
        let ttl = first.and_then(|it| it.properties.expiration().clone());
        Ok(ttl.map(|it| Duration::from_millis(it.as_str().parse().unwrap_or(0))))
    }
}
