//! Moves messages, a window at a time. Each is published only where there is room for it, confirmed by
//! the broker, and only then acknowledged in the source queue, so an interruption never loses one. A
//! message that was confirmed but not yet acknowledged ends up in both places.

use super::destinations::{Destinations, Parcel, Stay};
use super::properties::digest;
use super::publisher::{Publisher, Receipt};
use super::source::{Held, Settled, Source, holds};
use super::{CLOSE, Ended};
use crate::invocation::messages::{Destination, HELD, MessageMove, window};
use crate::model::format::{age, rate};
use crate::model::message::copies;
use crate::model::name::MessageDigest;
use crate::remote::Printed;
use lapin::Connection;
use std::time::Duration;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};

/// The time limit for moving one window of messages.
const ANSWER: Duration = Duration::from_secs(45);
/// The shortest and the longest time between two progress lines. The interval grows, because a run
/// keeps 200 lines and may take an hour.
const REPORT_PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// How long messages that stay are held: `consumer_timeout` is 30 minutes.
const HELD_FOR: Duration = Duration::from_secs(20 * 60);
/// How many bytes a window holds, if its messages are no larger than those before.
const WINDOW_BYTES: usize = 8 << 20;
/// The first message goes alone, to see whether publishing works at all. Each window is this many times
/// as wide as the last, unless that took longer than `SLOW`.
const WIDENING: usize = 25;
const SLOW: Duration = Duration::from_secs(5);

const BY_THE_OPERATOR: &str = "the operator stopped it";

/// A move in progress.
pub(super) struct Transfer<'a> {
    call: &'a MessageMove,
    source: Source,
    destinations: Destinations<'a>,
    publisher: Publisher,
    moved: u64,
    /// Messages that were published, and that the source queue may still have.
    unsettled: usize,
    /// Messages that stay, though a queue may have got them.
    doubtful: usize,
    /// What the source queue showed after the last window.
    settled: Settled,
    /// Messages that cannot be moved. They are held until the end, or they would be fetched
    /// repeatedly.
    stay: Vec<(Held, String)>,
    /// The chosen messages that were not found yet.
    sought: Vec<MessageDigest>,
    /// Messages that were not chosen; they are held too.
    others: Vec<Held>,
    /// The length of the longest body so far.
    largest: usize,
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

impl<'a> Transfer<'a> {
    pub(super) fn new(
        call: &'a MessageMove,
        mut source: Source,
        destinations: Destinations<'a>,
        printed: &'a Printed,
    ) -> Self {
        // The end of a subscription would delete a queue that deletes itself.
        let queue = destinations.topology().queue(&call.from);
        if call.only.is_empty() && queue.is_some_and(|it| it.auto_delete == Some(false)) {
            source.prefer_subscribing();
        }
        Self {
            call,
            source,
            destinations,
            publisher: Publisher::default(),
            moved: 0,
            unsettled: 0,
            doubtful: 0,
            settled: Settled::Yes,
            stay: Vec::new(),
            sought: call.only.clone(),
            others: Vec::new(),
            largest: 1,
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
        let moved = Box::pin(self.windows(connection, end)).await;
        let _tried = timeout(CLOSE, self.destinations.remove_detours()).await;
        moved
    }

    async fn windows(&mut self, connection: &Connection, end: Instant) -> Result<Moved, Ended> {
        let (mut width, mut is_empty, mut cut_short) = (1, false, None);
        while self.left() > 0 && !is_empty {
            // A broker closes a channel that holds messages for half an hour.
            if self.held() >= HELD || (self.held() > 0 && self.begun.elapsed() > HELD_FOR) {
                break;
            }
            let is_late = (Instant::now() + ANSWER > end).then_some("the time for this step is up");
            cut_short = is_late.or(self.printed.is_closed().then_some(BY_THE_OPERATOR));
            if cut_short.is_some() {
                break;
            }
            let began = Instant::now();
            // The broker's host may have died without closing the connection.
            let round = timeout(ANSWER, self.round(connection, width)).await;
            let round = round.unwrap_or_else(mute);
            if matches!(round, Err(Ended::Lost(_))) {
                // Closing the channel would drop those that are on their last delivery.
                let _tried = timeout(CLOSE, self.restore()).await;
            }
            is_empty = round?;
            width = match began.elapsed() {
                _ if self.moved == 0 => 1,
                took if took > SLOW => width.div_ceil(2),
                _ => (width * WIDENING).min(window(self.call.count)),
            };
            let pause = (self.begun.elapsed() / 5).clamp(REPORT_PAUSE.0, REPORT_PAUSE.1);
            if self.reported_at.elapsed() >= pause && self.left() > 0 {
                self.report_pace();
            }
        }
        self.finish(connection, cut_short, is_empty).await
    }

    /// Puts back the messages that stay. `cut_short` is why the move ended early, if it did.
    async fn finish(
        &mut self,
        connection: &Connection,
        cut_short: Option<&str>,
        is_empty: bool,
    ) -> Result<Moved, Ended> {
        timeout(ANSWER, self.prove_empty(connection))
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
        if let Some(reason) = cut_short.or(stay).or_else(|| self.missing(is_empty)) {
            return Err(self.give_up(reason).await);
        }
        self.restore().await?;
        timeout(ANSWER, self.prove_goal())
            .await
            .unwrap_or_else(mute)
    }

    /// Checks that a source queue which looks empty has a leader that says so.
    async fn prove_empty(&mut self, connection: &Connection) -> Result<(), Ended> {
        if self.settled == Settled::Seemingly && self.held() == 0 {
            self.others.extend(self.source.probe(connection).await?);
            if self.source.settled(self.holds()).await? != Settled::Unproved {
                self.unsettled = 0;
            }
        }
        Ok(())
    }

    /// Checks the end condition of the step by what the queues themselves count: the source has fewer
    /// messages, or their destinations have got them.
    async fn prove_goal(&mut self) -> Result<Moved, Ended> {
        let (from, moved) = (&self.call.from, self.moved);
        let now = self.destinations.count(from).await.map(|(ready, _)| ready);
        let Some((before, now)) = self.source.began_with().zip(now) else {
            return Ok(Moved::All);
        };
        if now <= before.saturating_sub(moved) || self.destinations.have_got(moved).await {
            return Ok(Moved::All);
        }
        Err(Ended::Refused(format!(
            "{moved} moved, but {from} has {now} messages, {before} before, and their destination does \
             not show them: they came back, or new ones have arrived"
        )))
    }

    /// How many more messages are to be fetched and moved.
    fn left(&self) -> u64 {
        self.call.count - self.moved - self.stay.len() as u64
    }

    fn held(&self) -> usize {
        self.stay.len() + self.others.len()
    }

    fn holds(&self) -> usize {
        holds(self.stay.iter().map(|(held, _)| held).chain(&self.others))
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
    fn picks(&mut self, held: &Held) -> bool {
        if self.call.only.is_empty() {
            return true;
        }
        let digest = digest(held);
        let place = self.sought.iter().position(|it| *it == digest);
        place.map(|place| self.sought.swap_remove(place)).is_some()
    }

    /// Moves up to `width` messages; returns `true` if there were none to take.
    async fn round(&mut self, connection: &Connection, width: usize) -> Result<bool, Ended> {
        self.destinations.begin_window();
        let places = match self.destinations.places(self.left()).await {
            Ok(places) => usize::try_from(places).unwrap_or(width),
            Err(full) => return Err(self.stop_short(&full.to_string()).await),
        };
        let most = width.min(places).min((WINDOW_BYTES / self.largest).max(1));
        let most = if self.held() > 0 {
            most.min(HELD - self.held())
        } else {
            most
        };
        let taken = self.source.take(connection, most, self.holds()).await?;
        if taken.is_empty() {
            return Ok(true);
        }
        let (mut parcels, mut full) = (Vec::with_capacity(taken.len()), None);
        for held in taken {
            self.largest = self.largest.max(held.data.len());
            // Smaller messages must not overtake one that did not fit.
            if full.is_some() || !self.picks(&held) {
                self.others.push(held);
                continue;
            }
            match self.destinations.admit(&self.call.from, &held).await {
                Ok(parcel) => parcels.push((held, parcel)),
                Err(Stay::NoRoom(reason)) if self.has_one_target() => {
                    full = Some(reason.to_string());
                    self.others.push(held);
                }
                Err(reason) => self.stay.push((held, reason.to_string())),
            }
        }
        match self.pass_on(connection, parcels).await?.or(full) {
            Some(reason) => Err(self.stop_short(&reason).await),
            None => Ok(false),
        }
    }

    fn has_one_target(&self) -> bool {
        matches!(self.call.to, Destination::Queue(_))
    }

    /// Publishes the messages, and acknowledges those that the broker confirms; the others stay.
    /// Returns why the move cannot go on, if it cannot. Dead letters go to different places, so one that
    /// is plainly refused does not stop the others.
    async fn pass_on(
        &mut self,
        connection: &Connection,
        parcels: Vec<(Held, Parcel)>,
    ) -> Result<Option<String>, Ended> {
        if parcels.is_empty() {
            return Ok(None);
        }
        self.unsettled = parcels.len();
        let bodies: Vec<_> = parcels
            .iter()
            .map(|(held, parcel)| (held.data.as_slice(), parcel))
            .collect();
        let receipts = self.publisher.send(connection, &bodies).await?;
        let (mut confirmed, mut fault) = (Vec::new(), None);
        for ((held, _), receipt) in parcels.into_iter().zip(receipts) {
            let is_doubtful = matches!(receipt, Receipt::Doubtful(_));
            match receipt {
                Receipt::Confirmed => confirmed.push(held),
                Receipt::Refused(reason) | Receipt::Doubtful(reason) => {
                    self.doubtful += usize::from(is_doubtful);
                    if is_doubtful || self.has_one_target() {
                        fault.get_or_insert_with(|| {
                            format!("a message cannot be published: {reason}")
                        });
                    }
                    self.stay.push((held, reason));
                }
            }
        }
        Source::acknowledge(&confirmed, self.held()).await?;
        self.moved += confirmed.len() as u64;
        self.settled = self.source.settled(self.holds()).await?;
        if self.settled == Settled::Yes {
            self.unsettled = 0;
        }
        Ok(fault)
    }

    /// Returns the messages that are held to their source queue, in their order.
    async fn restore(&mut self) -> Result<(), Ended> {
        let stay = self.stay.drain(..).map(|(held, _)| held);
        let mut held: Vec<Held> = stay.chain(self.others.drain(..)).collect();
        held.sort_by_key(|held| held.delivery_tag);
        let replaced = self.source.restore(&held).await?;
        if replaced > 0 {
            self.printed
                .send_modify(|text| text.extend([&copies(replaced), "\n"]));
        }
        Ok(())
    }

    /// Ends the move because no more messages can go.
    async fn stop_short(&mut self, reason: &str) -> Ended {
        let (left, from) = (self.call.count - self.moved, &self.call.from);
        self.give_up(format!("{reason}; {left} stay in {from}{}", self.in_both()))
            .await
    }

    /// Ends the move for `reason`.
    async fn give_up(&mut self, reason: String) -> Ended {
        match self.restore().await {
            Ok(()) => Ended::Refused(reason),
            Err(Ended::Refused(more)) => Ended::Refused(format!("{reason}; {more}")),
            Err(Ended::Lost(more)) => Ended::Lost(format!("{reason}; {more}")),
        }
    }

    /// Reports how many have moved, how fast, and how long the rest will take.
    fn report_pace(&mut self) {
        let per_second = self.moved as f64 / self.begun.elapsed().as_secs_f64();
        let Ok(left) = Duration::try_from_secs_f64((self.left() as f64 / per_second).ceil()) else {
            return;
        };
        self.reported_at = Instant::now();
        let progress = self.call.progress(self.moved);
        let line = format!(
            "{}, {}, {} left\n",
            progress.trim_end(),
            rate(per_second),
            age(left)
        );
        self.printed.send_modify(|text| text.push_str(&line));
    }

    /// Reports how many have moved in all.
    pub(super) fn report(&self) {
        if self.moved > 0 {
            let line = self.call.progress(self.moved);
            self.printed.send_modify(|text| text.push_str(&line));
        }
    }

    /// How many messages were moved, and how many may be in both places, as the end of a sentence.
    pub(super) fn in_both(&self) -> String {
        match self.unsettled.max(self.doubtful) {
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
