//! Owns how often the console judges and draws: news at once, figures and ages every second, and at
//! rest once for each poll of the brokers. In between, only the clock moves.

use super::App;
use super::changes::News;
use super::modal::Modal;
use crate::findings::Severity;
use crate::model::moment::Moment;
use crate::model::observation::{Observation, Payload, SourceKind};
use crate::model::source::Demand;
use std::time::Duration;

/// The console rests after this long without a key or news.
const RESTS_AFTER: Duration = Duration::from_secs(5);
/// At rest, a frame this old is replaced even if the brokers have sent no new figures.
const OLDEST_FRAME: Duration = Duration::from_millis(5500);

/// What the next second of the clock needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tick {
    /// Only the clock is drawn; the answers that wait confirm what is known.
    Clock,
    /// The answers that wait are judged; if they bring no news, only the clock is drawn.
    Judge,
    /// The answers that wait are judged, and everything is drawn.
    Frame,
}

impl App {
    /// Whether nobody works here and nothing needs attention.
    pub fn rests(&self, now: Moment) -> bool {
        let is_left = self.modals.is_empty() && self.filter.is_none() && self.wall.is_none();
        let mut severities = self.findings.iter().map(|finding| finding.severity);
        self.stirred.is_some_and(|at| now.since(at) >= RESTS_AFTER)
            && self.is_calm()
            && is_left
            && self.notice(now).is_none()
            && !severities.any(|it| matches!(it, Severity::Critical | Severity::Unknown))
    }

    /// What a tick needs, given the answers that wait for it and the time of the last frame.
    pub fn tick(&self, waiting: &[Observation], drawn_at: Moment, now: Moment) -> Tick {
        let mut kinds = waiting.iter().map(|seen| seen.source.kind);
        let has_figures = |kind| matches!(kind, SourceKind::Totals | SourceKind::Queues);
        let is_outdated = kinds.clone().any(has_figures) || now.since(drawn_at) >= OLDEST_FRAME;
        // The last frame before the rest may still show a message that has since expired.
        if is_outdated || !self.rests(now) || !self.rests(drawn_at) {
            Tick::Frame
        } else if kinds.all(|kind| kind == SourceKind::Vip) {
            Tick::Clock
        } else {
            Tick::Judge
        }
    }

    /// When the screen must be drawn again even if nothing happens: at the next second of the
    /// clock, or when a confirmation starts to accept keys.
    pub fn wake_after(&self, now: Moment) -> Duration {
        let stands_still = !self.is_in_past()
            && self.modals.is_empty()
            && self.notice(now).is_none()
            && self.under_way().is_none();
        if let Some(since) = self.frozen.filter(|_| stands_still) {
            // A paused screen counts only minutes.
            return Duration::from_secs(60 - now.since(since).as_secs() % 60);
        }
        let nanos = u64::try_from(now.wall.subsec_nanosecond()).unwrap_or(0);
        let second = Duration::from_secs(1).saturating_sub(Duration::from_nanos(nanos));
        match self.modals.last() {
            Some(Modal::Confirm(confirm)) if !confirm.arms_in(now).is_zero() => {
                second.min(confirm.arms_in(now))
            }
            _ => second,
        }
    }

    /// Whether an observation can wait for the next tick. A healthy cluster answers several times a
    /// second, and judging it after each answer would be most of the work of an idle console. A failure,
    /// a recovery, a moved address and anything that the operator is waiting for cannot wait.
    pub fn can_wait(&self, seen: &Observation) -> bool {
        let (source, model) = (&seen.source, &self.model);
        let answered = model
            .sources
            .get(&source.key())
            .is_some_and(|it| it.failure.is_none());
        let is_routine = match &seen.outcome {
            Ok(Payload::Vip(report)) => {
                model.addresses.get(&source.host).and_then(|it| it.last()) == Some(report)
            }
            Ok(_) if self.list().asks(self).contains(&source.kind) => false,
            Ok(_) => matches!(source.kind.spec().demand, Demand::Always | Demand::Watchers),
            Err(_) => false,
        };
        answered && is_routine && self.is_calm()
    }

    /// Whether the last batch of observations needs a frame of its own.
    pub fn news(&self) -> News {
        self.news
    }

    /// Whether the screen is live, and no run is under way.
    fn is_calm(&self) -> bool {
        self.frozen.is_none() && self.resumed.is_none() && self.under_way().is_none()
    }
}
