//! Moves messages, a window at a time. Each is published only where there is room for it, confirmed by
//! the broker, and only then acknowledged in the source queue, so an interruption never loses one. A
//! message that was confirmed but not yet acknowledged ends up in both places.

mod extent;
mod goal;
mod window;

use super::coverage::Coverage;
use super::destinations::Destinations;
use super::publisher::Publisher;
use super::scanning::Scan;
use super::source::{Held, Settled, Source, holds};
use super::{CLOSE, Ended};
use crate::link::Printed;
use lapin::Connection;
use rmqtop_commands::messages::{self, HELD};
use rmqtop_commands::{MessageMove, Outlet};
use rmqtop_model::messages::copies;
use rmqtop_model::text::format::{age, rate};
use rmqtop_model::{Duplicates, Looked, MessageDigest, Ordered, clock};
use std::time::Duration;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};

/// The time limit for moving one window of messages.
pub(super) const ANSWER: Duration = Duration::from_secs(45);
/// The shortest and the longest time between two progress lines. The interval grows, because a run
/// keeps 200 lines and may take an hour.
const REPORT_PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// How long messages that stay are held: `consumer_timeout` is 30 minutes.
const HELD_FOR: Duration = Duration::from_mins(20);
/// How many bytes a window holds, if its messages are no larger than those before.
pub(super) const WINDOW_BYTES: usize = 8 << 20;
/// The first message goes alone, to see whether publishing works at all. Each window is this many times
/// as wide as the last, unless that took longer than `SLOW`.
const WIDENING: usize = 25;
const SLOW: Duration = Duration::from_secs(5);

const BY_THE_OPERATOR: &str = "the operator stopped it";

/// A move in progress.
pub(super) struct Transfer<'a> {
    /// Its count grows if all messages are wanted, and there are more than planned.
    call: MessageMove,
    coverage: Coverage,
    /// How many messages were ready when it began; `None` until it has taken the first.
    ready: Option<u64>,
    source: Source,
    destinations: Destinations<'a>,
    publisher: Publisher,
    moved: u64,
    /// How many more the source queue has at the end of a replay than it should.
    returned: u64,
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
    duplicates: Duplicates,
    /// Messages that were not chosen; they are held too.
    others: Vec<Held>,
    /// Set unless it is a plain move.
    scan: Option<Scan<'a>>,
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
    pub(crate) fn new(
        call: &'a MessageMove,
        mut source: Source,
        destinations: Destinations<'a>,
        printed: &'a Printed,
    ) -> Self {
        // The end of a subscription would delete a queue that deletes itself.
        let queue = destinations.source(&call.from);
        if call.only.is_empty() && queue.is_some_and(|it| it.auto_delete == Some(false)) {
            source.prefer_subscribing();
        }
        Self {
            call: call.clone(),
            coverage: Coverage::default(),
            ready: None,
            source,
            destinations,
            publisher: Publisher::default(),
            moved: 0,
            returned: 0,
            unsettled: 0,
            doubtful: 0,
            settled: Settled::Yes,
            stay: Vec::new(),
            sought: call.only.clone(),
            duplicates: Duplicates::default(),
            others: Vec::new(),
            scan: None,
            largest: 1,
            printed,
            begun: Instant::now(),
            reported_at: Instant::now(),
        }
    }

    pub(super) fn scanning(mut self, scan: Option<Scan<'a>>) -> Self {
        if scan.as_ref().is_some_and(|it| it.call.may_subscribe) {
            self.source.subscribe_beside_others();
        }
        self.scan = scan;
        self
    }

    /// Whether its messages go to other queues.
    fn publishes(&self) -> bool {
        self.scan
            .as_ref()
            .is_none_or(|it| it.call.outlet == Outlet::Broker)
    }

    /// How many more messages a scan may take, if it holds them.
    fn reach(&self) -> Option<u64> {
        self.scan.as_ref()?.reach()
    }

    /// The messages that it has found for the screen.
    pub(super) fn looked(&mut self) -> Option<Looked> {
        let scan = self
            .scan
            .as_mut()
            .filter(|it| it.call.outlet == Outlet::Screen)?;
        Duplicates::tell_apart(&mut scan.found);
        Some(Looked {
            vhost: self.call.vhost.clone(),
            queue: self.call.from.clone(),
            at: clock::now().wall,
            messages: std::mem::take(&mut scan.found),
            replaced: scan.replaced,
        })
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
            let holds_enough =
                self.held() >= HELD || (self.held() > 0 && self.begun.elapsed() > HELD_FOR);
            if self
                .reach()
                .map_or(holds_enough, |it| it == 0 || self.stay.len() >= HELD)
            {
                break;
            }
            let is_late = (Instant::now() + ANSWER > end).then_some("the time for this step is up");
            let is_late = is_late.or_else(|| self.scan.as_ref()?.must_stop(self.backlog()));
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
                _ if self.moved == 0 && self.reach().is_none() => 1,
                took if took > SLOW => width.div_ceil(2),
                _ => (width * WIDENING).min(messages::window(self.extent())),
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
            let left = format!("{} left to move", self.left());
            return Ok(Moved::UntilStopped(
                self.reach()
                    .map_or(left, |it| format!("{it} left to look at")),
            ));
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
        let gap = self.gap().filter(|_| !is_empty);
        self.restore().await?;
        if let Some(gap) = gap {
            self.leave_out(gap)?;
        }
        if let Some(scan) = &mut self.scan {
            scan.complete()?;
            if let Some(unjudged) = scan.unjudged.describe() {
                self.coverage
                    .report(format!("in {}, {unjudged}", self.call.from));
            }
            if !self.is_replay() {
                return Ok(Moved::All);
            }
        }
        timeout(ANSWER, self.prove_goal(connection))
            .await
            .unwrap_or_else(mute)
    }

    /// Checks that a source queue which looks empty has a leader that says so.
    async fn prove_empty(&mut self, connection: &Connection) -> Result<(), Ended> {
        self.await_settled().await?;
        if self.settled == Settled::Seemingly && self.held() == 0 {
            self.others.extend(self.source.probe(connection).await?);
            if self.source.settled(self.holds()).await? != Settled::Unproved {
                self.unsettled = 0;
            }
        }
        Ok(())
    }

    /// How many more messages are to be fetched and moved.
    fn left(&self) -> u64 {
        let has_all = !self.call.only.is_empty() && self.sought.is_empty();
        let left = self.call.count - self.moved - self.stay.len() as u64;
        if has_all { 0 } else { left }
    }

    /// How many messages it may take in all.
    fn extent(&self) -> u64 {
        let is_search = self.scan.as_ref().is_some_and(Scan::is_search);
        if is_search {
            self.call.had
        } else {
            self.call.count
        }
    }

    fn held(&self) -> usize {
        self.stay.len() + self.others.len()
    }

    fn holds(&self) -> usize {
        holds(self.stay.iter().map(|(held, _)| held).chain(&self.others))
    }

    /// Says how many of the chosen messages were not found.
    fn missing(&self, saw_all: bool) -> Option<String> {
        let (left, from) = (self.sought.len(), &self.call.from);
        let seen = self.scan.as_ref().map_or(self.held() as u64, |it| it.seen);
        let place = if saw_all {
            format!("no longer ready in {from}")
        } else {
            format!("not among the first {seen} in {from}")
        };
        (left > 0).then(|| format!("{left} of the chosen messages: {place}{}", self.in_both()))
    }

    /// Returns the messages that are held to their source queue, in their order.
    async fn restore(&mut self) -> Result<(), Ended> {
        self.others.extend(self.source.unsubscribe().await?);
        let stay = self.stay.drain(..).map(|(held, _)| held);
        let mut held: Vec<Held> = stay.chain(self.others.drain(..)).collect();
        held.order_by_key(|held| held.delivery_tag);
        let earlier = self.scan.as_ref().map_or(0, |it| it.replaced);
        let replaced = earlier + self.source.restore(&held).await?;
        if replaced > 0 {
            self.printed
                .send_modify(|text| text.extend([&copies(replaced), "\n"]));
        }
        Ok(())
    }

    /// Ends the move because no more messages can go.
    async fn stop_short(&mut self, reason: &str) -> Ended {
        if let Err(ended) = self.await_settled().await {
            return ended;
        }
        let (left, from) = (self.call.count - self.moved, &self.call.from);
        let left = self
            .reach()
            .map_or_else(|| left.to_string(), |_| "the others".to_owned());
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
        let search = self.scan.as_ref().filter(|it| it.is_search());
        let search = search.map(|it| it.seen).zip(self.reach());
        let (done, left) = search.unwrap_or((self.moved, self.left()));
        let per_second = done as f64 / self.begun.elapsed().as_secs_f64();
        let Ok(left) = Duration::try_from_secs_f64((left as f64 / per_second).ceil()) else {
            return;
        };
        self.reported_at = Instant::now();
        let mut parts = Vec::from_iter(self.progress().map(|it| it.trim_end().to_owned()));
        parts.extend(self.reach().map(|_| format!("{done} read")));
        let line = format!(
            "{}, {}, {} left\n",
            parts.join(", "),
            rate(per_second),
            age(left)
        );
        self.printed.send_modify(|text| text.push_str(&line));
    }

    /// The line from which a resumed run goes on; none if the messages stay.
    fn progress(&self) -> Option<String> {
        let removes = self.scan.as_ref().is_none_or(|it| it.call.outlet.removes());
        removes.then(|| self.call.progress(self.moved))
    }

    /// Reports how many have moved in all.
    pub(super) fn report(&self) {
        let progress = self.progress().filter(|_| self.moved > 0);
        let progress = progress.map(|line| line + &self.replayed());
        let summary = self.scan.as_ref().map(|it| it.summary(self.moved));
        if progress.is_some() || summary.is_some() {
            self.printed
                .send_modify(|text| text.extend(progress.into_iter().chain(summary)));
        }
    }

    /// How many messages were moved, and how many may be in both places, as the end of a sentence.
    pub(super) fn in_both(&self) -> String {
        match self.unsettled.max(self.doubtful) {
            _ if self.progress().is_none() => "; it removes no message".to_owned(),
            0 => format!("; {} moved", self.moved),
            some => format!(
                "; {} moved, and up to {some} may be in both places",
                self.moved
            ),
        }
    }
}

pub(super) fn mute<T>(_elapsed: Elapsed) -> Result<T, Ended> {
    Err(Ended::Lost("the broker no longer answers".to_owned()))
}
