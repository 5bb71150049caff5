//! Owns the last half hour: snapshots of the console, taken every few seconds, and stepping through
//! them. While a snapshot is on screen, nothing can be changed.

use super::App;
use super::timeline::{Changes, DeepestQueues};
use crate::panes::overview::ranking::Ranking;
use rmqtop_diagnosis::Finding;
use rmqtop_model::{Demand, Model, Moment, Snapshot};
use std::collections::VecDeque;
use std::time::Duration;

/// How far back the operator can go.
pub(super) const SPAN: Duration = Duration::from_mins(30);
/// The time between two snapshots.
const EVERY: Duration = Duration::from_secs(10);
/// Of older snapshots only every second one is kept.
const RECENT: Duration = Duration::from_mins(10);
/// Queues, clients and other resources may be many, so their lists are kept less often …
const LISTS_EVERY: Duration = Duration::from_secs(60);
/// … and not at all if they are longer than this.
const LONGEST_LIST: usize = 3000;

/// The Overview may stay open for days, and keeps no more clients than this.
const IDLE_CLIENTS: usize = 300;
/// A wall screen shows the Logs pane again and again, and keeps only this many entries.
const WALL_LOG_ENTRIES: usize = 1000;

/// The longest time after a pause until every source has been polled again.
const CATCHES_UP: Duration = Duration::from_secs(15);

/// The snapshots, the latest last.
#[derive(Debug, Clone, Default)]
pub(super) struct Past {
    kept: VecDeque<Kept>,
    /// When a snapshot last included the lists.
    lists_at: Option<Moment>,
    away: Option<Away>,
}

/// One snapshot.
#[derive(Debug, Clone)]
struct Kept {
    at: Moment,
    model: Snapshot,
    findings: Vec<Finding>,
    depth: DeepestQueues,
}

/// The live state, set aside while a snapshot is on screen.
#[derive(Debug, Clone)]
struct Away {
    /// The position of the snapshot on screen.
    place: usize,
    model: Model,
    findings: Vec<Finding>,
    changes: Changes,
}

/// A direction in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// Towards the start of the session.
    Earlier,
    /// Towards now.
    Later,
}

impl App {
    /// Takes a snapshot if the last one is old enough.
    pub(super) fn keep_moment(&mut self, now: Moment) {
        let knows_any = self.model.views(now).next().is_some();
        let is_idle = self.pane() == self.panes.home && self.modals.is_empty();
        let kept = &mut self.past.kept;
        if kept.is_empty() && !knows_any {
            // The session has only just begun.
            return;
        }
        if kept.back().is_some_and(|last| now.since(last.at) < EVERY) {
            return;
        }
        if self.wall.is_some() {
            self.model.logs.keep_latest(WALL_LOG_ENTRIES);
        }
        let mut model = self.model.clone();
        let lists_at = self.past.lists_at.filter(|at| now.since(*at) < LISTS_EVERY);
        model.drop_lists(LONGEST_LIST);
        if is_idle {
            model.drop_client_lists(IDLE_CLIENTS);
        }
        let lacks_queues = |last: &&Kept| !last.model.has_queues() && model.queues.last().is_some();
        if let Some(last) = kept
            .back()
            .filter(|last| lists_at.is_some() && !lacks_queues(last))
        {
            // Unchanged lists are shared, so they need no more memory.
            last.model.share_lists(&mut model);
        } else {
            self.past.lists_at = Some(now);
        }
        kept.push_back(Kept {
            at: now,
            model: Snapshot::new(model, kept.back().map(|last| &last.model)),
            findings: self.findings.clone(),
            depth: self.changes.depth.shown(),
        });
        while kept.front().is_some_and(|first| now.since(first.at) > SPAN) {
            kept.pop_front();
        }
        let mut old = kept
            .iter()
            .enumerate()
            .rev()
            .filter(|(_, it)| now.since(it.at) > RECENT);
        if let (Some((place, last)), Some((_, before))) = (old.next(), old.next())
            && last.at.since(before.at) < EVERY * 2
        {
            kept.remove(place);
        }
    }

    /// Whether a snapshot is on screen.
    pub fn is_in_past(&self) -> bool {
        self.past.away.is_some()
    }

    /// Whether there is a snapshot in this direction.
    pub(crate) fn can_travel(&self, step: Step) -> bool {
        match step {
            Step::Earlier => self.earlier().is_some(),
            Step::Later => self.is_in_past(),
        }
    }

    /// The position of the snapshot before the one on screen.
    fn earlier(&self) -> Option<usize> {
        let shown = self.frozen;
        let is_earlier = |kept: &Kept| shown.is_none_or(|shown| kept.at < shown);
        self.past.kept.iter().rposition(is_earlier)
    }

    /// The position of the latest snapshot that is clearly older than now.
    fn before(&self, now: Moment) -> Option<usize> {
        let is_past = |kept: &Kept| now.since(kept.at) >= EVERY / 2;
        self.past.kept.iter().rposition(is_past)
    }

    /// Shows the next snapshot in this direction.
    pub(crate) fn travel(&mut self, step: Step, now: Moment) {
        let was_live = self.frozen.is_none();
        let place = match (step, &self.past.away) {
            // From the present, the first step must show a difference.
            (Step::Earlier, None) if was_live => self.before(now).or_else(|| self.earlier()),
            (Step::Earlier, _) => self.earlier(),
            (Step::Later, Some(away)) => Some(away.place + 1),
            (Step::Later, None) => return,
        };
        let Some(kept) = place.and_then(|place| self.past.kept.get(place)).cloned() else {
            return self.go_on(now);
        };
        let away = self.past.away.as_ref();
        let past = kept
            .model
            .restore(away.map_or(&self.model, |away| &away.model));
        let model = std::mem::replace(&mut self.model, past);
        let findings = self.replace_findings(kept.findings);
        let away = self.past.away.take().unwrap_or_else(|| Away {
            place: 0,
            model,
            findings,
            changes: self.changes.clone(),
        });
        self.changes = away.changes.until(kept.at, kept.depth);
        self.past.away = Some(Away {
            place: place.unwrap_or_default(),
            ..away
        });
        self.frozen = Some(kept.at);
        self.show_anew(kept.at);
    }

    /// Returns to the live view.
    pub(crate) fn go_on(&mut self, now: Moment) {
        if let Some(away) = self.past.away.take() {
            (self.model, self.changes) = (away.model, away.changes);
            self.replace_findings(away.findings);
            self.show_anew(now);
        }
        self.frozen = None;
        self.resumed = Some(now);
        let held = std::mem::take(&mut self.held);
        self.observed(held, now);
    }

    /// Whether some sources have not been polled since the pause ended.
    pub(super) fn catches_up(&mut self, now: Moment) -> bool {
        let Some(at) = self.resumed else { return false };
        let mut polled = self.model.sources.values().filter(|status| {
            let spec = self.model.spec_of(status.source.kind);
            spec.demand == Demand::Always && spec.interval <= CATCHES_UP
        });
        let is_behind = polled.any(|status| status.attempted_at < at);
        if !is_behind || now.since(at) > CATCHES_UP {
            self.resumed = None;
        }
        self.resumed.is_some()
    }

    /// Recomputes all derived data after the model was swapped.
    fn show_anew(&mut self, at: Moment) {
        self.read_policies(at);
        self.judged += 1;
        self.ranking = Ranking::default();
        for list in self.lists.values_mut() {
            list.forget_index();
        }
    }

    /// The live model, even while the screen shows the past.
    pub(super) fn model_now(&mut self) -> &mut Model {
        match &mut self.past.away {
            Some(away) => &mut away.model,
            None => &mut self.model,
        }
    }

    /// The live history of changes, even while the screen shows the past.
    pub(crate) fn changes_now(&mut self) -> &mut Changes {
        match &mut self.past.away {
            Some(away) => &mut away.changes,
            None => &mut self.changes,
        }
    }
}
