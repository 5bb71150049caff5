//! How often the console evaluates its findings and redraws: at once for news, and otherwise every second. A console
//! that nobody uses *rests*: it polls less often, and redraws once for each poll of the brokers.

use crate::details::navigation;
use crate::dialogs::Modal;
use crate::state::App;
use crate::state::timeline::News;
use rmqtop_diagnosis::{Finding, Severity};
use rmqtop_model::{Demand, Moment, Observation, Pace, Payload, SourceKind};
use std::collections::BTreeSet;
use std::time::Duration;

/// The console rests after this long without a key or news.
const RESTS_AFTER: Duration = Duration::from_secs(5);
/// Somebody who has opened the queues may watch them for this long without a key.
const READS_FOR: Duration = Duration::from_secs(60);

/// At rest, a frame this old is replaced even if the brokers have sent no new figures.
pub(crate) const OLDEST_FRAME: Duration = Duration::from_millis(5500);

impl App {
    /// A wall screen and an incident keep redrawing every second, even at rest.
    pub fn redraws_only_on_polls(&self) -> bool {
        self.asked.pace == Pace::Resting
            && self.wall.is_none()
            && self.urgent_findings().next().is_none()
    }

    /// Whether the console may rest: no key or news for a while, and no dialog, filter or notice on screen.
    pub(crate) fn is_idle(&self, now: Moment) -> bool {
        self.last_activity
            .is_some_and(|at| now.since(at) >= RESTS_AFTER)
            && self.is_live_without_run()
            && self.modals.is_empty()
            && self.filter.is_none()
            && self.notice(now).is_none()
    }

    /// Whether somebody has lately used the console, and its list of queues is open. Of very many queues, only the rows on
    /// screen are polled.
    pub(crate) fn are_queues_read(&self, now: Moment) -> bool {
        self.pane().name() == navigation::QUEUES
            && !self.model.counts_apart
            && self.wall.is_none()
            && self.last_input.is_some_and(|at| now.since(at) < READS_FOR)
    }

    fn urgent_findings(&self) -> impl Iterator<Item = &Finding> {
        self.findings
            .iter()
            .filter(|finding| matches!(finding.severity, Severity::Critical | Severity::Unknown))
    }

    /// The sources that keep their pace at rest, because an incident's findings rely on them.
    pub(super) fn incident_sources(&self) -> BTreeSet<SourceKind> {
        let mut kinds = BTreeSet::new();
        if self.asked.pace != Pace::Resting {
            return kinds;
        }
        for finding in self.urgent_findings() {
            for evidence in &finding.evidence_ages {
                // A source that is normally read rarely would otherwise be read with every poll.
                let spec = evidence.source.spec();
                if spec.demand == Demand::Always && spec.interval <= RESTS_AFTER {
                    kinds.insert(evidence.source);
                }
            }
        }
        kinds
    }

    /// When the screen must be drawn again even if nothing happens: at the next second of the
    /// clock, or when a confirmation starts to accept keys. At rest, the clock moves with the polls.
    pub fn wake_after(&self, now: Moment) -> Duration {
        if self.redraws_only_on_polls() {
            return OLDEST_FRAME;
        }
        let has_nothing_to_animate = !self.is_in_past()
            && self.modals.is_empty()
            && self.notice(now).is_none()
            && self.under_way().is_none();
        if has_nothing_to_animate && let Some(since) = self.frozen {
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
    /// second, and evaluating the findings after each answer would be most of the work of an idle console. A failure,
    /// a recovery, a moved address and anything that the operator is waiting for cannot wait.
    pub fn can_wait(&self, seen: &Observation) -> bool {
        let source = &seen.source;
        let model = &self.model;
        let last_poll_succeeded = model
            .sources
            .get(&source.key())
            .is_some_and(|state| state.failure.is_none());
        let is_routine = match &seen.outcome {
            Ok(Payload::Vip(report)) => {
                model
                    .addresses
                    .get(&source.host)
                    .and_then(|reading| reading.last())
                    == Some(report)
            }
            Ok(Payload::Queues(_)) if self.asked.pace != Pace::Resting => false,
            Ok(_) if self.list().asks(self).contains(&source.kind) => false,
            Ok(_) => matches!(source.kind.spec().demand, Demand::Always | Demand::Watchers),
            Err(_) => false,
        };
        last_poll_succeeded && is_routine && self.is_live_without_run()
    }

    /// Whether the last batch of observations needs a frame of its own.
    pub fn news(&self) -> News {
        self.news
    }

    /// Whether the screen is live, and no run is under way.
    fn is_live_without_run(&self) -> bool {
        self.frozen.is_none() && self.resumed.is_none() && self.under_way().is_none()
    }
}
