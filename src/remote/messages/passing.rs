//! Moves messages. Each is published, confirmed by the broker, and only then acknowledged in the
//! source queue, so an interruption never loses one. A message that was confirmed but not yet
//! acknowledged ends up in both places.

use super::looking::letter;
use super::properties::{copied, digest, reborn, unspent};
use super::source::{Settled, Source};
use super::{CLOSE, Ended};
use crate::invocation::messages::{Destination, HELD, MessageMove, WINDOW};
use crate::model::message::copies;
use crate::model::name::MessageDigest;
use crate::remote::Printed;
use futures_util::future::join_all;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicPublishOptions, ConfirmSelectOptions, ExchangeDeclareOptions,
};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Channel, Confirmation, Connection, ExchangeKind};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};

/// The time limit for moving one window of messages.
const ANSWER: Duration = Duration::from_secs(30);
/// The shortest and the longest time between two progress lines. The interval grows, because a run
/// keeps 200 lines and may take an hour.
const REPORT_PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// How long messages that stay are held: `consumer_timeout` is 30 minutes.
const HELD_FOR: Duration = Duration::from_secs(20 * 60);

const BY_THE_OPERATOR: &str = "the operator stopped it";

/// A move in progress.
pub(super) struct Transfer<'a> {
    call: &'a MessageMove,
    source: Source,
    user: &'a str,
    moved: u64,
    /// How many of them were reported.
    reported: u64,
    /// Messages that were published, and that the source queue may still have.
    unsettled: usize,
    /// What the source queue showed after the last window.
    settled: Settled,
    /// Messages that cannot be moved. They are held until the end, or they would be fetched
    /// repeatedly.
    stay: Vec<(Delivery, String)>,
    /// The chosen messages that were not found yet.
    sought: Vec<MessageDigest>,
    /// Messages that were not chosen; they are held too.
    others: Vec<Delivery>,
    /// Whether these exchanges exist.
    exchanges: BTreeMap<String, bool>,
    /// The channel for publishing. The broker closes it if a message may not be published.
    out: Option<Channel>,
    printed: &'a Printed,
    begun: Instant,
    reported_at: Instant,
}

/// How far a move got that met no fault.
pub(super) enum Moved {
    All,
    /// The operator stopped it; the text says how many are left.
    UntilStopped(String),
}

/// Where one message goes, and with which properties.
struct Parcel {
    exchange: String,
    key: String,
    properties: BasicProperties,
}

impl<'a> Transfer<'a> {
    pub(super) fn new(
        call: &'a MessageMove,
        source: Source,
        user: &'a str,
        printed: &'a Printed,
    ) -> Self {
        Self {
            call,
            source,
            user,
            moved: 0,
            reported: 0,
            unsettled: 0,
            settled: Settled::Yes,
            stay: Vec::new(),
            sought: call.only.clone(),
            others: Vec::new(),
            exchanges: BTreeMap::new(),
            out: None,
            printed,
            begun: Instant::now(),
            reported_at: Instant::now(),
        }
    }

    /// Moves the messages. If nobody reads the progress any more, it stops after those in flight.
    pub(super) async fn go(
        &mut self,
        connection: &Connection,
        end: Instant,
    ) -> Result<Moved, Ended> {
        let is_one_queue = matches!(self.call.to, Destination::Queue(_));
        let held = Instant::now();
        let mut is_empty = false;
        // Send the first message alone, to see whether publishing works at all.
        let (mut window, mut cut_short) = (1, None);
        while self.left() > 0 {
            // A broker closes a channel that holds messages for half an hour.
            if self.held() >= HELD || (self.held() > 0 && held.elapsed() > HELD_FOR) {
                break;
            }
            let is_late = (Instant::now() + ANSWER > end).then_some("the time for this step is up");
            cut_short = is_late.or(self.printed.is_closed().then_some(BY_THE_OPERATOR));
            if cut_short.is_some() {
                break;
            }
            let most = window.min(usize::try_from(self.left()).unwrap_or(WINDOW));
            let most = most.min(HELD - self.held());
            // The broker's host may have died without closing the connection.
            let round = timeout(ANSWER, self.round(connection, most)).await;
            let round = round.unwrap_or_else(mute);
            if matches!(round, Err(Ended::Lost(_))) {
                // Closing the channel would drop those that are on their last delivery.
                let _tried = timeout(CLOSE, self.restore()).await;
            }
            is_empty = round?;
            if is_empty {
                break;
            }
            // If several were published at once, we could not tell which one was returned.
            window = if is_one_queue && self.moved > 0 {
                WINDOW
            } else {
                1
            };
            let pause = (self.begun.elapsed() / 5).clamp(REPORT_PAUSE.0, REPORT_PAUSE.1);
            if self.reported_at.elapsed() >= pause {
                self.report();
            }
        }
        self.finish(cut_short, is_empty).await
    }

    /// Puts back the messages that stay. `cut_short` is why the move ended early, if it did.
    async fn finish(&mut self, cut_short: Option<&str>, is_empty: bool) -> Result<Moved, Ended> {
        timeout(ANSWER, self.prove_empty())
            .await
            .unwrap_or_else(mute)?;
        if cut_short == Some(BY_THE_OPERATOR) && self.unsettled == 0 && self.stay.is_empty() {
            self.restore().await?;
            return Ok(Moved::UntilStopped(format!("{} left to move", self.left())));
        }
        let unproved = "the source queue did not show that it removed the last messages, or has a new consumer";
        let cut_short = cut_short.or((self.unsettled > 0).then_some(unproved));
        let cut_short = cut_short.map(|reason| format!("{reason}{}", self.in_both()));
        let stay = self.stay.first().map(|(_, reason)| {
            let (count, from) = (self.stay.len(), &self.call.from);
            format!(
                "{count} stay in {from}; reason for the first: {reason}{}",
                self.in_both()
            )
        });
        match cut_short.or(stay).or_else(|| self.missing(is_empty)) {
            None => self.restore().await.map(|()| Moved::All),
            Some(reason) => Err(self.give_up(reason).await),
        }
    }

    /// Checks that a source queue which looks empty has a leader that says so.
    async fn prove_empty(&mut self) -> Result<(), Ended> {
        if self.settled == Settled::Seemingly {
            self.others.extend(self.source.fetch().await?);
            if self.source.settled(self.held()).await? != Settled::Unproved {
                self.unsettled = 0;
            }
        }
        Ok(())
    }

    /// How many more messages are to be fetched and moved.
    fn left(&self) -> u64 {
        self.call.count - self.moved - self.stay.len() as u64
    }

    fn held(&self) -> usize {
        self.stay.len() + self.others.len()
    }

    /// Says how many of the chosen messages were not found.
    fn missing(&self, saw_all: bool) -> Option<String> {
        let (left, from) = (self.left(), &self.call.from);
        let place = if saw_all {
            format!("no longer ready in {from}")
        } else {
            format!("not among the first {} in {from}", self.held())
        };
        (left > 0 && !self.call.only.is_empty())
            .then(|| format!("{left} of the chosen messages: {place}{}", self.in_both()))
    }

    /// Whether this message is to be moved. Each digest stands for one message.
    fn picks(&mut self, delivery: &Delivery) -> bool {
        if self.call.only.is_empty() {
            return true;
        }
        let digest = digest(delivery);
        let place = self.sought.iter().position(|it| *it == digest);
        place.map(|place| self.sought.swap_remove(place)).is_some()
    }

    /// Moves up to `most` messages; returns `true` if there were none to take.
    async fn round(&mut self, connection: &Connection, most: usize) -> Result<bool, Ended> {
        let taken = self.source.take(most, self.held()).await?;
        if taken.is_empty() {
            return Ok(true);
        }
        let mut parcels = Vec::with_capacity(taken.len());
        for delivery in taken {
            if !self.picks(&delivery) {
                self.others.push(delivery);
                continue;
            }
            match self.parcel(connection, &delivery).await? {
                Ok(parcel) => parcels.push((delivery, parcel)),
                Err(reason) => self.stay.push((delivery, reason)),
            }
        }
        self.pass_on(connection, parcels).await?;
        Ok(false)
    }

    /// Where a message goes, or why it cannot be moved.
    async fn parcel(
        &mut self,
        connection: &Connection,
        delivery: &Delivery,
    ) -> Result<Result<Parcel, String>, Ended> {
        let properties = unspent(&delivery.properties, Some(self.user));
        if let Destination::Queue(to) = &self.call.to {
            return Ok(Ok(Parcel {
                exchange: String::new(),
                key: to.0.raw().to_owned(),
                properties,
            }));
        }
        let letter = letter(delivery);
        let Some(death) = letter.first_death() else {
            return Ok(Err("it was never dead-lettered".to_owned()));
        };
        let properties = reborn(&properties);
        if self.call.to == Destination::OwnQueue {
            return Ok(Ok(Parcel {
                exchange: String::new(),
                key: death.queue.raw().to_owned(),
                properties,
            }));
        }
        let exchange = death.exchange.raw().to_owned();
        if !self.exists(connection, &exchange).await? {
            let words = format!("there is no exchange {} any more", death.exchange);
            return Ok(Err(words));
        }
        let key = death.keys.first().map_or("", |key| key.raw()).to_owned();
        Ok(Ok(Parcel {
            exchange,
            key,
            properties: copied(properties, death),
        }))
    }

    /// Whether the exchange exists: publishing to a missing one closes the channel.
    async fn exists(&mut self, connection: &Connection, exchange: &str) -> Result<bool, Ended> {
        if exchange.is_empty() {
            return Ok(true);
        }
        if let Some(exists) = self.exchanges.get(exchange) {
            return Ok(*exists);
        }
        let channel = connection.create_channel().await?;
        let options = ExchangeDeclareOptions {
            passive: true,
            ..ExchangeDeclareOptions::default()
        };
        let kind = ExchangeKind::Direct;
        let declared =
            channel.exchange_declare(exchange.into(), kind, options, FieldTable::default());
        let exists = declared.await.is_ok();
        self.exchanges.insert(exchange.to_owned(), exists);
        Ok(exists)
    }

    /// Publishes the messages, and acknowledges those that the broker confirms. The others are put
    /// back.
    async fn pass_on(
        &mut self,
        connection: &Connection,
        parcels: Vec<(Delivery, Parcel)>,
    ) -> Result<(), Ended> {
        if parcels.is_empty() {
            return Ok(());
        }
        self.unsettled = parcels.len();
        let published = self.publish(connection, &parcels).await;
        let mut refused = None;
        match published {
            Ok(confirmed) => {
                // lapin attaches a returned message to the next confirmation, which may belong to
                // another message: then none of them counts as moved.
                let is_doubtful = parcels.len() > 1 && confirmed.iter().any(came_back);
                for ((delivery, _), confirmation) in parcels.into_iter().zip(confirmed) {
                    let reason = reason_of(&confirmation);
                    if reason.is_none() && !is_doubtful {
                        delivery.acker.ack(BasicAckOptions::default()).await?;
                        self.moved += 1;
                    } else {
                        self.keep(delivery, reason, &mut refused);
                    }
                }
                if is_doubtful {
                    refused = refused.map(|reason| format!("{reason}{}", self.in_both()));
                }
            }
            // One of the messages made the broker close the channel; we know which only if there
            // was just one.
            Err(error) if connection.status().connected() => {
                self.out = None;
                for (delivery, _) in parcels {
                    let reason = Some(error.to_string());
                    self.keep(delivery, reason, &mut refused);
                }
            }
            Err(error) => return Err(error.into()),
        }
        self.settled = self.source.settled(self.held()).await?;
        if self.settled == Settled::Yes {
            self.unsettled = 0;
        }
        let Some(reason) = refused else { return Ok(()) };
        let reason = format!("a message cannot be published: {reason}");
        Err(self.give_up(reason).await)
    }

    /// Publishes the messages, and waits until the broker has confirmed or returned each.
    async fn publish(
        &mut self,
        connection: &Connection,
        parcels: &[(Delivery, Parcel)],
    ) -> Result<Vec<Confirmation>, lapin::Error> {
        let out = if let Some(out) = &self.out {
            out.clone()
        } else {
            let out = connection.create_channel().await?;
            out.confirm_select(ConfirmSelectOptions::default()).await?;
            self.out.insert(out).clone()
        };
        let mut confirms = Vec::with_capacity(parcels.len());
        for (delivery, parcel) in parcels {
            let options = BasicPublishOptions {
                mandatory: true,
                ..BasicPublishOptions::default()
            };
            let (exchange, key) = (parcel.exchange.as_str(), parcel.key.as_str());
            let properties = parcel.properties.clone();
            let sent = out.basic_publish(
                exchange.into(),
                key.into(),
                options,
                &delivery.data,
                properties,
            );
            confirms.push(sent.await?);
        }
        join_all(confirms).await.into_iter().collect()
    }

    /// Holds a message until the end, when it returns to its source queue. Dead letters go to different
    /// places, so the others can still be moved; else the move is `refused`.
    fn keep(&mut self, delivery: Delivery, reason: Option<String>, refused: &mut Option<String>) {
        if matches!(self.call.to, Destination::Queue(_)) {
            *refused = refused.take().or(reason.clone());
        }
        self.stay.push((delivery, reason.unwrap_or_default()));
    }

    /// Returns the messages that are held to their source queue, in their order.
    async fn restore(&mut self) -> Result<(), Ended> {
        let stay = self.stay.drain(..).map(|(delivery, _)| delivery);
        let mut held: Vec<Delivery> = stay.chain(self.others.drain(..)).collect();
        held.sort_by_key(|delivery| delivery.delivery_tag);
        let replaced = self.source.restore(&held).await?;
        if replaced > 0 {
            self.printed
                .send_modify(|text| text.extend([&copies(replaced), "\n"]));
            // The progress must be the last line.
            self.reported = 0;
        }
        Ok(())
    }

    /// Ends the move for `reason`.
    async fn give_up(&mut self, reason: String) -> Ended {
        match self.restore().await {
            Ok(()) => Ended::Refused(reason),
            Err(Ended::Refused(more)) => Ended::Refused(format!("{reason}; {more}")),
            Err(Ended::Lost(more)) => Ended::Lost(format!("{reason}; {more}")),
        }
    }

    /// Reports how many have moved since the last report.
    pub(super) fn report(&mut self) {
        if self.reported == self.moved {
            return;
        }
        (self.reported_at, self.reported) = (Instant::now(), self.moved);
        let line = self.call.progress(self.moved);
        self.printed.send_modify(|text| text.push_str(&line));
    }

    /// How many messages were moved, and how many may be in both places, as the end of a sentence.
    pub(super) fn in_both(&self) -> String {
        match self.unsettled {
            0 => format!("; {} moved", self.moved),
            some => format!(
                "; {} moved, and up to {some} may be in both places",
                self.moved
            ),
        }
    }
}

fn mute<T>(_elapsed: Elapsed) -> Result<T, Ended> {
    Err(Ended::Lost("the broker no longer answers".to_owned()))
}

/// Whether a confirmation came with a returned, unroutable message.
fn came_back(confirmation: &Confirmation) -> bool {
    matches!(
        confirmation,
        Confirmation::Ack(Some(_)) | Confirmation::Nack(Some(_))
    )
}

/// Why a message was not accepted; `None` if it was.
fn reason_of(confirmation: &Confirmation) -> Option<String> {
    match confirmation {
        Confirmation::Ack(None) => None,
        Confirmation::Ack(Some(returned)) | Confirmation::Nack(Some(returned)) => {
            Some(returned.reply_text.to_string())
        }
        Confirmation::Nack(None) => Some("the queue does not accept it: it may be full".to_owned()),
        Confirmation::NotRequested => Some("the broker sends no publisher confirms".to_owned()),
    }
}
