//! Balances a queue's samples: what came in, less what was consumed, less its growth, has left some other way. Also judges
//! consumers whose deliveries the broker does not count. Used by the findings and the queue's details.

use super::history::{QueueSamples, SampleStep, Wait};
use crate::cluster::node::NodeState;
use crate::metrics::flow::QueueFlow;
use crate::model::Model;
use crate::moment::Moment;
use crate::queues::retention::{Overflow, Settings};
use crate::queues::row::QueueType;
use std::time::Duration;

/// In steps. A small share needs a long window to stand out from the noise.
const WINDOWS: [usize; 4] = [30, 12, 6, 3];

/// How messages leave a queue without being consumed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageExit {
    DeliveryLimit(u64),
    Rejected,
    Overflow,
    Refused,
    Ttl(Duration),
    /// A message's own expiration, or repeated purges.
    Unknown,
}

#[derive(Debug, Clone, Copy)]
pub struct Deficit {
    pub missing: u64,
    pub finished: u64,
    pub redelivered: u64,
    /// The time of these counts, in seconds.
    pub span: u64,
    /// For how many seconds it has lasted, at least.
    pub since: u64,
    /// Whether consumers finished all messages before that.
    pub is_new: bool,
    pub exit: MessageExit,
}

/// A backlog that has only grown.
#[derive(Debug, Clone, Copy)]
pub struct GrowingBacklog {
    pub seconds: u64,
    pub grown: u64,
}

impl Wait<'_> {
    pub(super) fn span(self) -> u64 {
        self.sum(|step| step.seconds)
    }

    pub(super) fn finished(self) -> u64 {
        self.sum(|step| step.finished)
    }

    pub(super) fn most(self, figure: fn(&SampleStep) -> u64) -> u64 {
        self.0.iter().map(figure).max().unwrap_or(0)
    }

    pub(super) fn messages_after(self) -> u64 {
        self.0.first().map_or(0, |step| step.messages().1)
    }

    fn stored_before(self) -> u64 {
        self.0.last().map_or(0, |step| step.stored().0)
    }

    fn stored_after(self) -> u64 {
        self.0.first().map_or(0, |step| step.stored().1)
    }

    /// The messages that consumers got and did not finish, including those that they still hold.
    fn unfinished(self) -> u64 {
        let held = self.0.last().map_or(0, |step| step.held.0);
        (self.sum(|step| step.delivered) + held)
            .saturating_sub(self.sum(|step| step.redelivered) + self.finished())
    }

    /// This needs no count of the publishers.
    fn lost_after_delivery(self) -> u64 {
        self.unfinished().saturating_sub(self.stored_after())
    }

    fn unaccounted(self) -> u64 {
        (self.sum(|step| step.published) + self.stored_before())
            .saturating_sub(self.finished() + self.stored_after())
    }

    pub(super) fn missing(self) -> u64 {
        self.unaccounted().max(self.lost_after_delivery())
    }

    /// Whether its last steps have lost their part.
    fn goes_on(self, lost: fn(Self) -> u64) -> bool {
        let (all, steps) = (lost(self), self.0.len() as u64);
        all < steps || lost(Wait(self.0.get(..3).unwrap_or_default())) * steps >= all
    }

    /// Whether it loses in bursts, and the next one is not overdue.
    fn is_between_bursts(self, lost: fn(Self) -> u64) -> bool {
        let all = lost(self);
        let is_lossy = |step| lost(Wait(step)) * self.0.len() as u64 >= all;
        let steps: Vec<bool> = self.0.chunks(1).map(is_lossy).collect();
        let mut pauses = steps.split(|is_lossy| *is_lossy).map(<[bool]>::len);
        let silence = pauses.next().unwrap_or(0);
        // The oldest pause may have begun before these steps.
        pauses
            .rev()
            .skip(1)
            .filter(|pause| *pause >= silence.max(1))
            .count()
            >= 2
    }

    /// Whether it keeps losing, evenly or in bursts, and in all more than `noise`.
    fn is_steady(self, lost: fn(Self) -> u64, noise: u64) -> bool {
        let all = lost(self);
        let mut thirds = self.0.chunks(self.0.len() / 3);
        let is_even = self.goes_on(lost) && thirds.all(|third| lost(Wait(third)) * 8 >= all);
        all > noise + 4 && (is_even || self.is_between_bursts(lost))
    }

    /// Channels and queues report at different moments, so their figures may be a step apart. For `unreported` steps
    /// the depth is only an estimate.
    fn has_deficit(self, horizon: u64, unreported: usize) -> bool {
        let traffic = self.most(|step| {
            step.published
                .max(step.finished)
                .max(step.stored().0.abs_diff(step.stored().1))
        });
        self.is_steady(
            Self::lost_after_delivery,
            self.most(|step| step.held.1) * 2 + traffic / 10,
        ) || (self.span() <= horizon
            && self.is_steady(
                Self::unaccounted,
                traffic * 3 / 2 + traffic * unreported as u64,
            ))
    }
}

pub(super) fn exit(queue: &QueueFlow, settings: &Settings, window: Wait<'_>) -> MessageExit {
    let missing = window.missing();
    let redelivered = window.sum(|step| step.redelivered);
    let were_delivered = window
        .unfinished()
        .saturating_sub(window.0.first().map_or(0, |step| step.held.1))
        * 2
        >= missing;
    match (settings.delivery_limit, settings.ttl) {
        (Some(limit), _)
            if were_delivered && redelivered * 3 >= missing.saturating_mul(limit) * 2 =>
        {
            MessageExit::DeliveryLimit(limit)
        }
        _ if were_delivered && redelivered <= missing * 2 => MessageExit::Rejected,
        _ if queue.is_at_limit()
            || (settings.is_bounded()
                && settings.ttl.is_none()
                && is_near_limit(queue, settings, window)) =>
        {
            if settings.overflow == Overflow::DropHead {
                MessageExit::Overflow
            } else {
                MessageExit::Refused
            }
        }
        (_, Some(ttl)) => MessageExit::Ttl(ttl),
        _ if were_delivered => MessageExit::Rejected,
        _ => MessageExit::Unknown,
    }
}

/// Bursts can overflow a queue between two samples.
fn is_near_limit(queue: &QueueFlow, settings: &Settings, window: Wait<'_>) -> bool {
    settings
        .max_length
        .is_some_and(|most| window.most(|step| step.ready.1 + step.published) >= most)
        || settings
            .max_bytes
            .is_some_and(|most| queue.ready_bytes >= Some(most / 2))
}

impl QueueFlow {
    /// Streams keep what was read, and the other types keep nothing.
    fn is_work_queue(&self) -> bool {
        matches!(
            self.queue_type,
            None | Some(QueueType::Classic | QueueType::Quorum)
        ) && !self.name.0.raw().starts_with("rmqtop.")
    }

    fn lacks_rates(&self) -> bool {
        self.figures.consumers != Some(0)
            && self.close_look.as_ref().is_none_or(|look| {
                look.has_uncounted_consumers || look.recent.delivered.0.is_empty()
            })
    }

    pub fn uncounted_backlog(&self) -> Option<GrowingBacklog> {
        self.lacks_rates().then(|| self.backlog())?
    }

    /// What has piled up in a queue that nobody has ever consumed.
    pub fn unread_backlog(&self) -> Option<GrowingBacklog> {
        (self.is_unread() && !self.is_meant_to_fill() && !self.is_offline_session())
            .then(|| self.backlog())?
    }

    /// Messages per second, if its backlog has grown in nearly every step of the last minute.
    pub fn recent_growth(&self) -> Option<f64> {
        let ready = &self.close_look.as_ref()?.recent.ready;
        let grown = ready.0.last()?.checked_sub(*ready.tail(6).first()?)?;
        let is_steady = ready
            .steps(6)
            .filter(|(before, after)| after > before)
            .count()
            >= 5;
        (is_steady && grown >= 20 && !self.is_meant_to_fill() && !self.may_delay())
            .then(|| QueueSamples::of(self).growth())
    }

    fn backlog(&self) -> Option<GrowingBacklog> {
        self.close_look.as_ref().filter(|_| self.is_work_queue())?;
        let history = QueueSamples::of(self);
        let steps = history
            .leading(|step| step.messages().1 >= step.messages().0 && step.held.1 >= step.held.0);
        let rises = |step: &SampleStep| step.messages().1 > step.messages().0;
        let run = Wait(steps.get(..=steps.iter().rposition(rises)?)?);
        let grown = run.messages_after().checked_sub(run.messages_before()?)?;
        let takes_some = run.sum(|step| step.published) > grown + grown / 4 + 5;
        let goes_on = self.figures.messages >= Some(run.messages_after());
        (run.0.iter().filter(|step| rises(step)).count() >= 4
            && grown >= 10
            && goes_on
            && !takes_some)
            .then(|| GrowingBacklog {
                seconds: run.seconds(),
                grown,
            })
    }
}

impl Model {
    /// For how many seconds all members have been counting. Each counts its own channels, and forgets that when it stops.
    pub(crate) fn counted_for(&self, now: Moment) -> u64 {
        let nodes = self.nodes(now);
        if !self.uncounted_members(now).is_empty()
            || nodes.iter().any(|node| node.state != NodeState::Running)
        {
            return 0;
        }
        nodes
            .iter()
            .filter_map(|node| node.stats?.uptime_ms)
            .min()
            .map_or(u64::MAX, |millis| (millis / 1000).saturating_sub(20))
    }

    /// The messages that keep leaving this queue without being consumed.
    pub fn deficit(&self, queue: &QueueFlow, now: Moment) -> Option<Deficit> {
        if !queue.is_work_queue() || queue.lacks_rates() || queue.stuck_letters > 0 {
            return None;
        }
        let history = QueueSamples::of(queue);
        // Between two reports the depths are estimates.
        let unreported = queue
            .close_look
            .as_ref()
            .map_or(0, |look| look.unreported_steps);
        let windows = WINDOWS
            .iter()
            .filter(|steps| **steps >= 2 * unreported)
            .filter_map(|steps| history.0.get(..*steps).map(Wait));
        let window = windows.rev().find(|window| {
            (queue.close_look.is_some() || self.statistics_delay() == 0)
                && window.has_deficit(u64::MAX, unreported)
                && window.has_deficit(self.counted_for(now), unreported)
        })?;
        let size = (window.0.len() / 3).max(2);
        let is_lossy = |steps: &[SampleStep]| {
            Wait(steps).missing() * window.span() * 4 > window.missing() * Wait(steps).span()
        };
        let lasted = (history
            .0
            .chunks(size)
            .take_while(|steps| is_lossy(steps))
            .count()
            * size)
            .clamp(window.0.len(), history.0.len());
        let (during, before) = history.0.split_at(lasted);
        let kept_up = |steps: &[SampleStep]| {
            let pair = Wait(steps);
            steps.iter().all(|step| step.finished > 0)
                && !is_lossy(steps)
                && pair.messages_after() <= pair.finished() / 8
        };
        let settings = Settings::of(
            queue.queue_type.as_ref(),
            &queue.arguments,
            &queue.policies,
            self.series(now),
        );
        let exit = exit(queue, &settings, window);
        // The limit or the TTL that took them may be gone.
        let began = now.earlier(Duration::from_secs(window.span())).wall;
        let has_changed = self
            .changes
            .has_new_policy(&queue.vhost, &queue.name, began);
        if exit == MessageExit::Unknown && (has_changed || !window.goes_on(Wait::missing)) {
            return None;
        }
        Some(Deficit {
            missing: window.missing(),
            finished: window.finished(),
            redelivered: window.sum(|step| step.redelivered),
            span: window.span(),
            since: Wait(during).span(),
            is_new: before.windows(2).any(kept_up),
            exit,
        })
    }
}
