//! Why a queue does not drain: one answer from the brokers' samples and logs, for the findings and for the
//! queue's details. Each cause has evidence that rules out the others.

pub(crate) mod balance;
pub(crate) mod consumer;
mod history;
pub(crate) mod past;
mod reported;

pub use history::{MessageRates, Repeats};
pub(crate) use reported::Reported;

use super::row::{QueueRow, QueueType};
use crate::logs::client_errors::{ClientError, ErrorReason};
use crate::metrics::flow::{ConsumingClient, QueueFlow, SampleSeries};
use crate::model::{Model, freshness_limit};
use crate::moment::Moment;
use crate::readings::source::SourceKind;
use crate::text::Shown;
use history::{QueueSamples, Wait};
use std::borrow::Cow;
use std::time::Duration;

/// Most consumers finish a message within this time.
const STALLS: Duration = Duration::from_secs(180);

/// A consumer that restarts is back within this many seconds.
const RETURNS: u64 = 120;
/// Consumers that work through requeued messages finish one within this many seconds.
const LOOPS: u64 = 30;
/// For this many seconds, a healthy queue may show no acknowledgement.
const BRIEF: u64 = 20;

/// Why messages wait.
#[derive(Debug, Clone, PartialEq)]
pub enum DrainObstacle {
    NoConsumer,
    /// The broker keeps closing the channels or connections of its consumers.
    TurnedAway(Box<ClientError>),
    /// Its consumers acknowledge nothing, and take no more.
    Holding,
    /// Its consumers take one message after the other, and acknowledge none.
    Hoarding,
    Loop(Repeats),
    Slow(MessageRates),
    /// Its consumers finish messages, but spend much of their time on the same ones.
    Rework(MessageRates),
    /// It grows, and the samples fit no cause.
    Unknown,
}

/// What has lasted long enough to be reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Symptom {
    Deserted,
    Looping,
    Stalled,
    Growing,
}

/// A queue that does not drain.
#[derive(Debug, Clone)]
pub struct Undrained<'a> {
    pub queue: Cow<'a, QueueFlow>,
    pub obstacle: DrainObstacle,
    /// `None` while it may still be normal.
    pub symptom: Option<Symptom>,
    /// For how long no message has been finished, at least.
    pub waited: Duration,
    /// Messages per second, lately.
    pub growth: f64,
    /// The redeliveries since the last acknowledgement.
    pub redelivered: u64,
    /// Whether only an earlier report keeps the symptom.
    is_carried: bool,
}

/// One queue, with all that bears on it.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Case<'a> {
    queue: &'a QueueFlow,
    history: QueueSamples,
    errors: &'a [ClientError],
    /// An alarm or its length limit keeps it from growing.
    is_blocked: bool,
    earlier: Option<Symptom>,
    /// rmqtop has seen a consumer wait on it.
    had_consumer: bool,
    /// A VIP has lately changed hands. Each connection that this breaks gives its messages back.
    follows_failover: bool,
}

impl QueueFlow {
    pub fn has_uncounted_consumers(&self) -> bool {
        self.close_look
            .as_ref()
            .is_some_and(|look| look.has_uncounted_consumers)
    }

    pub fn clients(&self) -> &[ConsumingClient] {
        self.close_look.as_ref().map_or(&[], |look| &look.clients)
    }

    /// The names of the consuming connections beyond `clients`.
    pub fn other_connections(&self) -> &[Shown] {
        self.close_look
            .as_ref()
            .map_or(&[], |look| &look.other_connections)
    }

    /// Streams keep what was read, and messages in a delay queue are meant to wait.
    pub(crate) fn is_meant_to_fill(&self) -> bool {
        self.queue_type == Some(QueueType::Stream)
            || self.name.0.raw().starts_with("rmqtop.")
            || (self.is_unread() && self.settings().ttl.is_some())
    }

    /// A sleeping device collects a few messages by design; a backend that is away collects many.
    fn is_offline_session(&self) -> bool {
        self.figures.consumers == Some(0)
            && self.name.0.raw().starts_with("mqtt-subscription-")
            && self.minutes.ready.increase(5) <= 60
    }

    fn is_unread(&self) -> bool {
        self.figures.consumers == Some(0) && !self.was_consumed
    }

    /// A queue whose messages have their own TTL looks like one whose consumer has never got in.
    pub fn may_delay(&self) -> bool {
        self.is_unread() && self.settings().dead_letter.is_some()
    }

    /// Whether its last minutes are reason enough to ask the broker for more.
    pub fn deserves_close_look(&self) -> bool {
        let history = QueueSamples::by_minute(self);
        let is_used = self.was_consumed || self.figures.consumers > Some(0);
        let ready = self.minutes.ready.tail(2);
        let rises = ready.first() < ready.last();
        let is_stuck = self.minutes.finished.increase(1) == 0 || !history.wait().0.is_empty();
        !self.is_offline_session()
            && !self.is_meant_to_fill()
            && (rises || self.may_hide_stalled_consumer() || (is_used && is_stuck))
    }

    fn is_at_limit(&self) -> bool {
        let settings = self.settings();
        let reaches = |size: Option<u64>, most: Option<u64>| {
            size.zip(most)
                .is_some_and(|(size, most)| size >= most - most / 50)
        };
        reaches(self.figures.ready, settings.max_length)
            || reaches(self.ready_bytes, settings.max_bytes)
    }
}

impl Case<'_> {
    fn has_consumers(&self) -> bool {
        self.queue.figures.consumers > Some(0)
    }

    /// A client that polls is no consumer to the broker, but it can hold messages too.
    fn has_takers(&self) -> bool {
        let figures = self.queue.figures;
        self.has_consumers() || (self.queue.is_polled && figures.unacknowledged > figures.ready)
    }

    fn was_served(&self) -> bool {
        self.had_consumer || self.shows_service()
    }

    /// A client that polls keeps up by the minute, but not from one sample to the next.
    fn shows_service(&self) -> bool {
        self.history.was_served() || QueueSamples::by_minute(self.queue).was_served()
    }

    /// Whether it has grown steadily for minutes, or did until something hid that.
    fn keeps_growing(&self) -> bool {
        let queue = self.queue;
        let until_blocked = |ready: &SampleSeries| {
            let steps = ready.steps(ready.0.len()).rev();
            let still = steps.take_while(|(before, after)| after <= before).count();
            let samples = ready.0.iter().take(ready.0.len() - still);
            SampleSeries(samples.copied().collect()).growth().is_some()
        };
        let hour = queue.close_look.iter().map(|look| &look.hour.ready);
        let is_short = queue.figures.ready <= Some(queue.minutes.delivered.increase(1) / 4);
        let grows = queue.minutes.ready.growth().is_some()
            || (self.is_blocked && hour.chain([&queue.minutes.ready]).any(until_blocked))
            || self.history.has_grown_since_restart();
        grows && !is_short
    }

    /// The logged error that hits its consumers. One that names no queue must fit its redeliveries and
    /// its clients.
    fn error(&self) -> Option<&ClientError> {
        let queue = self.queue;
        let lately = self
            .history
            .last(self.history.wait().seconds().max(60) + 20);
        let returns = lately.iter().filter(|step| step.redelivered > 0).count() as u64;
        let fits = |error: &ClientError, client: &ConsumingClient| {
            let is_same_user = error.user.is_none() || error.user == client.user;
            // A connection that was there before the first error has survived them all.
            let is_new = client.connected_at >= Some(error.first.as_second());
            let names = error.application.as_ref().zip(client.application.as_ref());
            let is_same_protocol = client.is_mqtt || !error.latest.is_mqtt_keepalive();
            is_same_user
                && is_same_protocol
                && names.map_or(is_new, |(logged, seen)| logged == seen)
        };
        self.errors.iter().find(|error| {
            let is_here = error.vhost.as_ref().is_none_or(|it| *it == queue.vhost);
            let takes_messages_back = matches!(
                error.reason,
                ErrorReason::ConsumerTimeout
                    | ErrorReason::MissedHeartbeats
                    | ErrorReason::UnknownDeliveryTag
            ) || (error.queue.is_none()
                && error
                    .latest
                    .operation
                    .as_ref()
                    .is_some_and(|name| matches!(name.raw(), "basic.consume" | "basic.qos")));
            let hits_others = matches!(
                error.reason,
                ErrorReason::MessageTooLarge | ErrorReason::QueueCrashed
            );
            let clients = queue.clients();
            is_here
                && !hits_others
                && match &error.queue {
                    Some(name) => {
                        *name == queue.name && (takes_messages_back || !self.has_consumers())
                    }
                    None if !takes_messages_back => false,
                    None if returns == 0 || returns > error.count.saturating_mul(2) + 1 => false,
                    None if clients.is_empty() => error.vhost.is_some() || returns >= 2,
                    None => clients.iter().any(|client| fits(error, client)),
                }
        })
    }

    /// Whether its consumers have lately neither got nor held a message.
    fn has_idle_consumers(&self) -> bool {
        self.has_consumers()
            && self.queue.figures.unacknowledged == Some(0)
            && self
                .history
                .leading(|step| step.delivered == 0 && step.held.1 == 0)
                .len()
                >= 2
    }

    /// Somebody who searches a queue causes redeliveries too, but few, and at no fixed pace.
    fn looping(&self) -> Option<Repeats> {
        let is_loop = |repeats: &Repeats| {
            let Repeats {
                times, is_regular, ..
            } = *repeats;
            if self.earlier == Some(Symptom::Looping) {
                times >= 2
            } else if self.follows_failover {
                times >= 5
            } else if self.has_consumers() {
                let held = self.queue.figures.unacknowledged.unwrap_or(0);
                let are_held = repeats.gap >= LOOPS && repeats.count <= times * held;
                times >= 5 || (times >= 3 && is_regular) || (times >= 2 && are_held)
            } else if self.was_served() {
                times >= 4 || (times == 3 && is_regular && repeats.gap >= LOOPS)
            } else {
                times >= 5 && is_regular && !self.queue.is_polled
            }
        };
        let stuck = self.history.repeats();
        let stuck = stuck.filter(|repeats| repeats.seconds >= LOOPS && is_loop(repeats));
        stuck.or_else(|| self.history.spin())
    }

    fn judge(&self) -> Option<(DrainObstacle, Option<Symptom>)> {
        let (queue, wait) = (self.queue, self.history.wait());
        queue.figures.consumers?;
        let is_growing = self.keeps_growing();
        let growing = is_growing.then_some(Symptom::Growing);
        if let Some(error) = self.error() {
            let symptom = if wait.seconds() < BRIEF {
                growing
            } else if wait.sum(|step| step.redelivered) > 0 && !self.has_idle_consumers() {
                Some(Symptom::Looping)
            } else if self.has_consumers() {
                Some(Symptom::Stalled)
            } else {
                (wait.seconds() >= self.history.longest_absence()).then_some(Symptom::Deserted)
            };
            if symptom.is_some() {
                return Some((DrainObstacle::TurnedAway(Box::new(error.clone())), symptom));
            }
        }
        if let Some(repeats) = self.looping() {
            return Some((DrainObstacle::Loop(repeats), Some(Symptom::Looping)));
        }
        let is_polled = queue.is_polled && wait.seconds() < RETURNS && self.was_served();
        if !self.has_takers() && !is_polled {
            return Some((DrainObstacle::NoConsumer, self.desertion(wait, is_growing)));
        }
        let is_counted = !queue.has_uncounted_consumers();
        let holding = self.holding(wait, is_growing).filter(|_| is_counted);
        let pace = self.history.pace(self.is_blocked).filter(|_| is_counted);
        match (holding, pace) {
            (Some(due @ (_, Some(_))), _) => Some(due),
            (_, Some(pace)) if self.works(wait) && pace.redelivered * 2.0 >= pace.finished => {
                Some((DrainObstacle::Rework(pace), growing))
            }
            (_, Some(pace)) if self.works(wait) => Some((DrainObstacle::Slow(pace), growing)),
            (Some(holding), _) => Some(holding),
            (None, _) => (is_growing && self.history.growth() > 0.0)
                .then_some((DrainObstacle::Unknown, growing)),
        }
    }

    /// Whether the present pause is no longer than the consumers' usual ones.
    fn works(&self, wait: Wait<'_>) -> bool {
        wait.seconds() < BRIEF.max(self.history.longest_job() * 2)
    }

    /// An application that stops as a whole leaves its last messages behind. It was at work until then, unlike
    /// an idle consumer that has gone before a message came.
    fn has_ended(&self, wait: Wait<'_>) -> bool {
        let before = self.history.0.get(wait.0.len());
        let was_working = self.shows_service()
            || before.map_or(wait.seconds() > RETURNS * 3, |step| step.finished > 0);
        let mut later = wait.0.iter().filter(|step| step.ago + 60 < wait.seconds());
        was_working
            && later.all(|step| step.published == 0 && step.messages().1 <= step.messages().0)
    }

    fn desertion(&self, wait: Wait<'_>, is_growing: bool) -> Option<Symptom> {
        if wait.seconds() < self.history.longest_absence() * 2 {
            return None;
        }
        let has_grown = wait
            .messages_before()
            .is_some_and(|before| Some(before) < self.queue.figures.messages)
            || wait.sum(|step| step.published) > 0;
        let was_served = self.earlier == Some(Symptom::Deserted) || self.was_served();

        if was_served && has_grown && !self.has_ended(wait) && wait.seconds() >= RETURNS {
            return Some(Symptom::Deserted);
        }
        is_growing.then_some(Symptom::Growing)
    }

    fn holding(
        &self,
        wait: Wait<'_>,
        is_growing: bool,
    ) -> Option<(DrainObstacle, Option<Symptom>)> {
        let is_counted = !self.queue.minutes.delivered.0.is_empty();
        if !is_counted || !self.has_takers() || wait.0.len() < 2 || self.history.is_rejecting() {
            return None;
        }
        let takes_more = wait.0.iter().filter(|step| step.held.1 > step.held.0);
        let hoards = takes_more.count() >= 3 && self.queue.figures.ready == Some(0);
        let mut lately = wait.0.iter().take_while(|step| step.ago < 60);
        let others_wait = lately.all(|step| step.ready.1 > 0);
        let least = if is_growing && self.history.has_grown_since_restart() {
            BRIEF
        } else {
            STALLS.as_secs()
        };
        // A message that came back was not held all the time.
        let unbroken = wait.0.iter().take_while(|step| step.redelivered == 0);
        let held_for = unbroken.last().map_or(0, |step| step.ago);
        let is_due = held_for >= least.max(self.history.longest_job() * 2);
        let obstacle = if hoards {
            DrainObstacle::Hoarding
        } else {
            DrainObstacle::Holding
        };
        Some((
            obstacle,
            (is_due && (hoards || others_wait)).then_some(Symptom::Stalled),
        ))
    }
}

impl Model {
    /// The sampled queues. One poll that fails, as while a member stops, ends no finding.
    pub fn sampled_queues(&self, now: Moment) -> &[QueueFlow] {
        let limit = freshness_limit(SourceKind::Flow);
        let is_fresh = self.flow.age(now).is_some_and(|age| age <= limit);
        let flow = self.flow.last().filter(|_| is_fresh);
        flow.map_or(&[], |flow| &flow.queues)
    }

    /// Every sampled queue that does not drain, whether or not that is still normal.
    pub fn undrained_queues(&self, now: Moment) -> Vec<Undrained<'_>> {
        let queues = self.sampled_queues(now);
        if queues.is_empty() {
            return Vec::new();
        }
        let (errors, has_alarm) = (
            self.client_errors(now).unwrap_or_default(),
            self.has_alarm(now),
        );
        let judge = |queue| self.judge_drain(Cow::Borrowed(queue), &errors, has_alarm, now);
        queues.iter().filter_map(judge).collect()
    }

    /// Why the queue of this row, which is newer than the samples, does not drain.
    pub fn why_undrained(&self, row: &QueueRow, now: Moment) -> Option<Undrained<'_>> {
        let mut sampled = self.sampled_queues(now).iter();
        let mut queue = sampled
            .find(|it| it.name == row.name && it.vhost == row.vhost)?
            .clone();
        if row.figures().consumers.is_some() {
            queue.figures = row.figures();
        }
        let errors = self.client_errors(now).unwrap_or_default();
        self.judge_drain(Cow::Owned(queue), &errors, self.has_alarm(now), now)
    }

    fn has_alarm(&self, now: Moment) -> bool {
        self.alarms(now)
            .iter()
            .any(|alarm| alarm.resource.has_limit())
    }

    fn judge_drain<'a>(
        &'a self,
        queue: Cow<'a, QueueFlow>,
        errors: &[ClientError],
        has_alarm: bool,
        now: Moment,
    ) -> Option<Undrained<'a>> {
        let earlier = self.undrained.recall(&queue, now);
        if queue.figures.messages.is_none() {
            // Its leader is away.
            return earlier.map(Undrained::carried);
        }
        let is_known = earlier.is_some() || self.undrained.had_consumer(&queue);
        if queue.figures.messages == Some(0)
            || queue.is_offline_session()
            || (!is_known && queue.is_meant_to_fill())
        {
            return None;
        }
        let case = Case {
            queue: &queue,
            history: QueueSamples::of(&queue),
            errors,
            is_blocked: has_alarm || queue.is_at_limit(),
            follows_failover: self.has_lately_failed_over(now),
            earlier: earlier.and_then(|it| it.symptom),
            had_consumer: self.undrained.had_consumer(&queue),
        };
        let (judged, wait) = (case.judge(), case.history.wait());
        let (obstacle, symptom) = judged.unwrap_or((DrainObstacle::Unknown, None));
        let (waited, redelivered) = (wait.seconds(), wait.sum(|step| step.redelivered));
        let (growth, is_blocked) = (case.history.growth(), case.is_blocked);
        let mut found = Undrained {
            queue,
            obstacle,
            symptom,
            waited: Duration::from_secs(waited),
            growth,
            redelivered,
            is_carried: false,
        };
        if let Some(earlier) = earlier {
            found.follow(earlier, is_blocked);
        }
        (found.symptom.is_some() || found.obstacle != DrainObstacle::Unknown).then_some(found)
    }
}
